//! The table of header fields that both ends of a connection have: what everybody knows, and what
//! was said on this connection, newest first (RFC 7541, section 2.3).

use std::collections::VecDeque;

/// Bytes that an entry counts beside its name and value.
const OVERHEAD: usize = 32;

/// What everybody knows, from index 1 on (RFC 7541, Appendix A).
const STATIC: [(&str, &str); 61] = [
    (":authority", ""),
    (":method", "GET"),
    (":method", "POST"),
    (":path", "/"),
    (":path", "/index.html"),
    (":scheme", "http"),
    (":scheme", "https"),
    (":status", "200"),
    (":status", "204"),
    (":status", "206"),
    (":status", "304"),
    (":status", "400"),
    (":status", "404"),
    (":status", "500"),
    ("accept-charset", ""),
    ("accept-encoding", "gzip, deflate"),
    ("accept-language", ""),
    ("accept-ranges", ""),
    ("accept", ""),
    ("access-control-allow-origin", ""),
    ("age", ""),
    ("allow", ""),
    ("authorization", ""),
    ("cache-control", ""),
    ("content-disposition", ""),
    ("content-encoding", ""),
    ("content-language", ""),
    ("content-length", ""),
    ("content-location", ""),
    ("content-range", ""),
    ("content-type", ""),
    ("cookie", ""),
    ("date", ""),
    ("etag", ""),
    ("expect", ""),
    ("expires", ""),
    ("from", ""),
    ("host", ""),
    ("if-match", ""),
    ("if-modified-since", ""),
    ("if-none-match", ""),
    ("if-range", ""),
    ("if-unmodified-since", ""),
    ("last-modified", ""),
    ("link", ""),
    ("location", ""),
    ("max-forwards", ""),
    ("proxy-authenticate", ""),
    ("proxy-authorization", ""),
    ("range", ""),
    ("referer", ""),
    ("refresh", ""),
    ("retry-after", ""),
    ("server", ""),
    ("set-cookie", ""),
    ("strict-transport-security", ""),
    ("transfer-encoding", ""),
    ("user-agent", ""),
    ("vary", ""),
    ("via", ""),
    ("www-authenticate", ""),
];

/// The last index of those.
pub(super) const STATIC_LEN: usize = STATIC.len();

/// One direction's table.
#[derive(Debug)]
pub(super) struct Table {
    /// The bytes of what was said, oldest first; some before the first field are of none any more.
    bytes: Vec<u8>,
    said: VecDeque<Field>,
    size: usize,
    max: usize,
}

/// Where in the bytes a field stands, its name first.
#[derive(Debug, Clone, Copy)]
struct Field {
    start: usize,
    value: usize,
    end: usize,
}

impl Table {
    /// One that holds so many bytes.
    pub(super) fn new(max: usize) -> Self {
        Self { bytes: Vec::new(), said: VecDeque::new(), size: 0, max }
    }

    /// The most bytes that it holds.
    pub(super) fn max(&self) -> usize {
        self.max
    }

    /// The name and the value at an index.
    pub(super) fn field(&self, index: usize) -> Option<(&[u8], &[u8])> {
        let place = index.checked_sub(1)?;
        match STATIC.get(place) {
            Some((name, value)) => Some((name.as_bytes(), value.as_bytes())),
            None => self.said.get(place - STATIC.len()).map(|field| self.parts(*field)),
        }
    }

    fn parts(&self, field: Field) -> (&[u8], &[u8]) {
        (&self.bytes[field.start..field.value], &self.bytes[field.value..field.end])
    }

    /// The index of a field, if it has one; that of its name, if not.
    pub(super) fn find(&self, name: &[u8], value: &[u8]) -> Result<usize, Option<usize>> {
        let said = self.said.iter().position(|field| self.parts(*field) == (name, value));
        if let Some(place) = said {
            return Ok(place + STATIC.len() + 1);
        }
        let first = STATIC.iter().position(|(known, _)| known.as_bytes() == name);
        let Some(first) = first else { return Err(None) };
        let same = STATIC[first..].iter().take_while(|(known, _)| known.as_bytes() == name);
        let place = same.map(|(_, known)| known.as_bytes()).position(|known| known == value);
        place.map(|place| first + place + 1).ok_or(Some(first + 1))
    }

    /// A field was said. One that is larger than the table empties it.
    pub(super) fn add(&mut self, name: &[u8], value: &[u8]) {
        let size = name.len() + value.len() + OVERHEAD;
        self.shrink(self.max.saturating_sub(size));
        if size > self.max {
            return;
        }
        let old = self.said.back().map_or(self.bytes.len(), |oldest| oldest.start);
        if old > self.max / 4 {
            self.bytes.drain(..old);
            for field in &mut self.said {
                field.start -= old;
                field.value -= old;
                field.end -= old;
            }
        }
        let start = self.bytes.len();
        self.bytes.extend_from_slice(name);
        self.bytes.extend_from_slice(value);
        let value = start + name.len();
        self.said.push_front(Field { start, value, end: self.bytes.len() });
        self.size += size;
    }

    /// The table holds so many bytes from now on.
    pub(super) fn resize(&mut self, max: usize) {
        self.max = max;
        self.shrink(max);
    }

    fn shrink(&mut self, size: usize) {
        while self.size > size
            && let Some(field) = self.said.pop_back()
        {
            self.size -= field.end - field.start + OVERHEAD;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_and_the_oldest_make_room() {
        let mut table = Table::new(100);
        assert_eq!(table.find(b":path", b"/index.html"), Ok(5));
        assert_eq!(table.find(b":path", b"/a"), Err(Some(4)));
        assert_eq!(table.find(b"x", b""), Err(None));
        assert_eq!(table.field(61), Some((&b"www-authenticate"[..], &b""[..])));
        table.add(b"a", b"1");
        table.add(b"b", b"2");
        assert_eq!((table.find(b"a", b"1"), table.find(b"b", b"2")), (Ok(63), Ok(62)));
        table.add(b"c", b"3");
        assert_eq!(
            (table.find(b"a", b"1"), table.field(63)),
            (Err(None), Some((&b"b"[..], &b"2"[..])))
        );
        table.add(b"d", &[b'4'; 68]);
        assert_eq!((table.size, table.field(62)), (0, None), "larger than the table");
        table.add(b"e", b"5");
        table.resize(33);
        assert_eq!((table.size, table.field(62), table.field(0)), (0, None, None));
    }
}
