//! Server-sent events out of a byte stream, however it is cut.

use memchr::memchr2;

/// An event.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Event {
    /// Its kind; empty if nothing is said of that.
    pub name: String,
    /// Its lines of data.
    pub data: String,
    /// What a client names that goes on after it.
    pub id: Option<String>,
}

/// The event is larger than it may be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooLarge;

/// Takes bytes, gives events.
#[derive(Debug)]
pub struct Parser {
    line: Vec<u8>,
    event: Event,
    filled: bool,
    /// The last byte ended a line, and a line feed after it is no other.
    has_returned: bool,
    most: usize,
}

impl Parser {
    /// Events have at most so many bytes.
    pub fn new(most: usize) -> Self {
        let (line, event) = (Vec::new(), Event::default());
        Self { line, event, filled: false, has_returned: false, most }
    }

    /// Takes the next bytes; the events that end in them.
    ///
    /// # Errors
    /// An event is too large; the rest means nothing.
    pub fn push(&mut self, mut bytes: &[u8]) -> Result<Vec<Event>, TooLarge> {
        let mut events = Vec::new();
        while let Some((first, after)) = bytes.split_first() {
            if std::mem::take(&mut self.has_returned) && *first == b'\n' {
                bytes = after;
                continue;
            }
            let end = memchr2(b'\n', b'\r', bytes);
            let (line, rest) = bytes.split_at(end.unwrap_or(bytes.len()));
            if self.line.len() + line.len() + self.event.data.len() > self.most {
                return Err(TooLarge);
            }
            self.line.extend_from_slice(line);
            let Some((end, rest)) = rest.split_first() else { break };
            self.has_returned = *end == b'\r';
            let line = std::mem::take(&mut self.line);
            events.extend(self.on_line(&String::from_utf8_lossy(&line)));
            bytes = rest;
        }
        Ok(events)
    }

    fn on_line(&mut self, line: &str) -> Option<Event> {
        if line.is_empty() {
            let event = std::mem::take(&mut self.event);
            return std::mem::take(&mut self.filled).then_some(event);
        }
        let (field, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "event" => value.clone_into(&mut self.event.name),
            "id" => self.event.id = Some(value.to_owned()),
            "data" => {
                if self.filled {
                    self.event.data.push('\n');
                }
                self.event.data.push_str(value);
                self.filled = true;
            }
            _ => {}
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = ": hello\n\nevent: update\nid: 7\ndata: {\"a\":\ndata:1}\r\n\r\n\
                        event: truncated\rdata: {}\r\rid: 9\n\ndata: cut";

    fn event(name: &str, data: &str, id: Option<&str>) -> Event {
        Event { name: name.to_owned(), data: data.to_owned(), id: id.map(str::to_owned) }
    }

    #[test]
    fn events_are_the_same_however_the_bytes_are_cut() {
        let expected = [event("update", "{\"a\":\n1}", Some("7")), event("truncated", "{}", None)];
        for size in 1..=TEXT.len() {
            let mut parser = Parser::new(1 << 10);
            let mut events = Vec::new();
            for part in TEXT.as_bytes().chunks(size) {
                events.extend(parser.push(part).expect("small"));
            }
            assert_eq!(events, expected, "parts of {size}");
        }
    }

    #[test]
    fn a_line_without_end_is_refused() {
        let mut parser = Parser::new(1 << 10);
        let part = vec![b'a'; 513];
        assert_eq!(parser.push(&part), Ok(Vec::new()));
        assert_eq!(parser.push(&part), Err(TooLarge));
    }
}
