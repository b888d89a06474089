//! The fields of a response as the head that HTTP/1.1 would have: whoever reads responses needs to
//! know one form only.

use crate::http::response::ResponseError;

/// Fields that are about an HTTP/1.1 connection and mean nothing here.
const PASSED_OVER: [&[u8]; 5] =
    [b"connection", b"keep-alive", b"proxy-connection", b"transfer-encoding", b"upgrade"];

/// A head that is being made. What is wrong with it is known at its end: the other fields of a
/// block must be read in any case.
#[derive(Debug)]
pub(super) struct Head<'a> {
    text: &'a mut Vec<u8>,
    most: usize,
    is_trailer: bool,
    fault: Option<ResponseError>,
}

impl<'a> Head<'a> {
    /// Of at most so many bytes, in `text`.
    pub(super) fn new(text: &'a mut Vec<u8>, most: usize, is_trailer: bool) -> Self {
        text.clear();
        Self { text, most, is_trailer, fault: None }
    }

    pub(super) fn field(&mut self, name: &[u8], value: &[u8]) {
        if self.fault.is_none() {
            self.fault = self.take(name, value).err();
        }
    }

    fn take(&mut self, name: &[u8], value: &[u8]) -> Result<(), ResponseError> {
        let malformed = |why| Err(ResponseError::Malformed(why));
        if value.iter().any(|b| matches!(b, b'\r' | b'\n' | 0)) {
            return malformed("a header has a line break or a NUL");
        }
        if name.starts_with(b":") {
            if name != b":status" || self.is_trailer || !self.text.is_empty() {
                return malformed("`:status` is not where it belongs, or not alone");
            }
            if value.len() != 3 || !value.iter().all(u8::is_ascii_digit) {
                return malformed("its status is no number of three digits");
            }
            return self.append(&[b"HTTP/1.1 ", value, b" \r\n"]);
        }
        if self.text.is_empty() && !self.is_trailer {
            return malformed("it has no `:status`");
        }
        let is_token = |b: &u8| b.is_ascii_graphic() && !b.is_ascii_uppercase() && *b != b':';
        if name.is_empty() || !name.iter().all(is_token) {
            return malformed("the name of a header is not in small letters");
        }
        if PASSED_OVER.contains(&name) {
            return Ok(());
        }
        self.append(&[name, b": ", value, b"\r\n"])
    }

    fn append(&mut self, parts: &[&[u8]]) -> Result<(), ResponseError> {
        parts.iter().for_each(|part| self.text.extend_from_slice(part));
        if self.text.len() <= self.most {
            return Ok(());
        }
        // Few bytes on the wire can stand for many.
        *self.text = Vec::new();
        Err(ResponseError::TooLarge { part: "head", max: self.most })
    }

    /// Ends the head.
    pub(super) fn end(self) -> Result<(), ResponseError> {
        match self.fault {
            Some(fault) => {
                self.text.clear();
                Err(fault)
            }
            None if self.text.is_empty() && !self.is_trailer => {
                Err(ResponseError::Malformed("it has no `:status`"))
            }
            None => {
                self.text.extend_from_slice(b"\r\n");
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn made(fields: &[(&str, &str)], is_trailer: bool) -> Result<String, ResponseError> {
        let mut text = b"old".to_vec();
        let mut head = Head::new(&mut text, 60, is_trailer);
        fields.iter().for_each(|(name, value)| head.field(name.as_bytes(), value.as_bytes()));
        head.end().map(|()| String::from_utf8(text).unwrap())
    }

    #[test]
    fn it_is_what_http_1_says_or_refused() {
        let good = made(&[(":status", "200"), ("a", "1"), ("connection", "close")], false);
        assert_eq!(good.as_deref(), Ok("HTTP/1.1 200 \r\na: 1\r\n\r\n"));
        assert_eq!(made(&[("a", "1")], true).as_deref(), Ok("a: 1\r\n\r\n"));
        let long = "x".repeat(60);
        let wrong: [&[(&str, &str)]; 9] = [
            &[],
            &[("a", "1"), (":status", "200")],
            &[(":status", "200"), (":status", "200")],
            &[(":status", "20")],
            &[(":status", "200"), (":path", "/")],
            &[(":status", "200"), ("A", "1")],
            &[(":status", "200"), ("a b", "1")],
            &[(":status", "200"), ("a", "1\r\nb: 2")],
            &[(":status", "200"), ("a", &long), ("b", "1")],
        ];
        for fields in wrong {
            assert!(made(fields, false).is_err(), "{fields:?}");
        }
        assert!(made(&[(":status", "200")], true).is_err());
    }
}
