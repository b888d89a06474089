//! Rows of a stored CSV file, looked up where they stand.
//!
//! Memory: the file itself, which others may hold too, and four bytes for each row.

use std::borrow::Cow;

use bytes::Bytes;

/// A CSV file with its rows found.
#[derive(Debug)]
pub struct Table {
    bytes: Bytes,
    /// Where each row begins.
    starts: Vec<u32>,
}

impl Table {
    /// Finds the rows of a file whose first line names columns. Lines without any value are none.
    pub fn of(bytes: Bytes) -> Self {
        let (mut starts, mut start, mut is_quoted) = (Vec::new(), 0, false);
        let end = bytes.len();
        let marks = memchr::memchr2_iter(b'"', b'\n', &bytes).chain([end]);
        for at in marks {
            if at < end && bytes[at] == b'"' {
                is_quoted = !is_quoted;
            } else if !is_quoted || at == end {
                let line = &bytes[start..at];
                if !line.iter().all(|byte| matches!(byte, b',' | b'\r')) {
                    starts.push(start as u32);
                }
                start = at + 1;
            }
        }
        if !starts.is_empty() {
            starts.remove(0);
        }
        Self { bytes, starts }
    }

    /// How many rows there are.
    pub fn rows(&self) -> u64 {
        self.starts.len() as u64
    }

    /// A value; empty where there is none.
    pub fn field(&self, row: usize, column: usize) -> Cow<'_, str> {
        let start = self.starts.get(row).map(|start| *start as usize);
        let end = self.starts.get(row + 1).map_or(self.bytes.len(), |end| *end as usize);
        let bytes = start.and_then(|start| self.bytes.get(start..end)).unwrap_or_default();
        let text = str::from_utf8(bytes).unwrap_or_default();
        if !text.contains('"') {
            // Behind it may be lines that are no rows.
            let line = text.split(['\r', '\n']).next().unwrap_or_default();
            return Cow::Borrowed(line.split(',').nth(column).unwrap_or_default());
        }
        let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(text.as_bytes());
        let record = reader.records().next().and_then(Result::ok).unwrap_or_default();
        Cow::Owned(record.get(column).unwrap_or_default().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(text: &str) -> Table {
        Table::of(Bytes::copy_from_slice(text.as_bytes()))
    }

    #[test]
    fn fields_are_found_where_they_stand() {
        let table = table("a,b\n1,2\r\n,\r\n\r\n\"x,\"\"y\"\"\nz\",4\n\n5,\n");
        let field = |row, column| table.field(row, column).into_owned();
        assert_eq!(table.rows(), 3);
        assert_eq!([field(0, 0), field(0, 1)], ["1", "2"]);
        assert_eq!([field(1, 0), field(1, 1)], ["x,\"y\"\nz", "4"]);
        assert_eq!([field(2, 0), field(2, 1), field(3, 0)], ["5", "", ""]);
    }

    #[test]
    fn the_last_line_needs_no_end_and_the_first_is_no_row() {
        assert_eq!(table("a\n1\n2").rows(), 2);
        assert_eq!(table("a\n1\n2").field(1, 0), "2");
        assert_eq!([table("").rows(), table("a").rows(), table("a\n").rows()], [0; 3]);
    }
}
