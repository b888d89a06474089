//! One exchange: what is sent, and what it came to.
//!
//! Every moment between the start and the end belongs to one phase. Request and response may
//! overlap; sending ends with the last byte written or the first byte read, whichever is earlier.

use bytes::Bytes;

use super::failure::Failure;
use super::response::Asked;

/// What to send and what to read of the answer.
#[derive(Debug, Clone, Copy)]
pub struct Outgoing<'a> {
    /// The request without its stored files.
    pub bytes: &'a [u8],
    /// Those, in order, each with how many of `bytes` follow it.
    pub files: &'a [(usize, Bytes)],
    /// Bytes that may leave before the server says `100 Continue`; all of them unless the request
    /// expects that.
    pub head_start: usize,
    /// The request says that it is the connection's last.
    pub closes: bool,
    /// What the response is read for.
    pub asked: &'a Asked,
}

impl Outgoing<'_> {
    /// How many bytes are sent.
    pub fn size(&self) -> usize {
        self.bytes.len() + self.files.iter().map(|(_, file)| file.len()).sum::<usize>()
    }

    /// What is sent from one place on and lies there in one piece, up to another place.
    pub fn piece(&self, from: usize, upto: usize) -> &[u8] {
        // Where the piece that is looked at begins, in what is sent and in `bytes`.
        let (mut start, mut read) = (0, 0);
        for (after, file) in self.files {
            let before = self.bytes.len() - after;
            let end = start + before - read;
            if from < end {
                return &self.bytes[read + from - start..before.min(read + upto - start)];
            }
            if from < end + file.len() {
                return &file[from - end..file.len().min(upto - end)];
            }
            (start, read) = (end + file.len(), before);
        }
        &self.bytes[read + from - start..read + upto - start]
    }
}

/// One exchange, ended. Times are in nanoseconds; `ended` is on the clock of `started`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exchange {
    /// The status of a complete response.
    pub result: Result<u16, Failure>,
    /// From the start to having a connection; includes `connecting` and `tls_handshaking`.
    pub blocked: u64,
    /// Opening the TCP connection, 0 when one was open.
    pub connecting: u64,
    /// Securing it, 0 when it was or need not be.
    pub tls_handshaking: u64,
    /// Writing the request.
    pub sending: u64,
    /// From the last byte written to the first byte read.
    pub waiting: u64,
    /// From the first byte read to the last.
    pub receiving: u64,
    /// When it ended, in whatever way.
    pub ended: u64,
    /// Bytes written.
    pub sent: u64,
    /// Bytes read, heads included.
    pub received: u64,
    /// It was sent twice: the connection that it left on at first was being closed.
    pub was_resent: bool,
}

impl Exchange {
    /// One that nothing was done for yet.
    pub fn begun(started: u64) -> Self {
        Self {
            result: Ok(0),
            blocked: 0,
            connecting: 0,
            tls_handshaking: 0,
            sending: 0,
            waiting: 0,
            receiving: 0,
            ended: started,
            sent: 0,
            received: 0,
            was_resent: false,
        }
    }

    /// One that failed before anything was done.
    pub fn unsent(failure: Failure, ended: u64) -> Self {
        Self { result: Err(failure), ..Self::begun(ended) }
    }

    /// What was sent counts for nothing, and is sent once more.
    pub(crate) fn begin_again(&mut self) {
        let Self { connecting, tls_handshaking, was_resent, .. } = *self;
        *self = Self { connecting, tls_handshaking, was_resent, ..Self::begun(self.ended) };
    }

    /// k6's `http_req_duration`: sending, waiting and receiving.
    pub fn duration(&self) -> u64 {
        self.sending + self.waiting + self.receiving
    }

    /// Charges the time since the last mark to the phase that failed.
    pub(crate) fn on_failure(&mut self, now: u64, was_written: bool) {
        let since = now.saturating_sub(self.ended);
        self.ended += since;
        match (self.received, self.sent) {
            (0, 0) => self.blocked += since,
            (0, _) if !was_written => self.sending += since,
            (0, _) => self.waiting += since,
            _ => self.receiving += since,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_stand_where_they_belong_however_the_rest_is_cut() {
        let asked = Asked::default();
        let (one, two) = (Bytes::from_static(b"FILE"), Bytes::from_static(b"XY"));
        let files = [(5, one.clone()), (5, two.clone()), (0, one)];
        let whole = b"head:FILEXYbody.FILE";
        let out = Outgoing {
            bytes: b"head:body.",
            files: &files,
            head_start: 0,
            closes: false,
            asked: &asked,
        };
        assert_eq!(out.size(), whole.len());
        for upto in 0..=whole.len() {
            for from in 0..upto {
                let mut sent = Vec::<u8>::new();
                while from + sent.len() < upto {
                    let piece = out.piece(from + sent.len(), upto);
                    assert!(!piece.is_empty(), "{from}..{upto}");
                    sent.extend(piece);
                }
                assert_eq!(sent, whole[from..upto]);
            }
            assert!(out.piece(upto, upto).is_empty());
        }
    }
}
