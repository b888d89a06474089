//! Counts the messages of a stream as its bytes come, and keeps none.

/// Where in a stream the next byte is.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counter {
    /// Bytes of the message's prefix that have come.
    prefix: usize,
    /// Its length as far as that is read; then what is left of it.
    left: u32,
}

impl Counter {
    /// How many messages end in these bytes.
    pub(crate) fn on_bytes(&mut self, mut bytes: &[u8]) -> u64 {
        let mut ended = 0;
        while let [first, rest @ ..] = bytes {
            if self.prefix < super::PREFIX {
                // The first of the five is a flag, and is shifted out by the others.
                (self.prefix, self.left) = (self.prefix + 1, self.left << 8 | u32::from(*first));
                bytes = rest;
            } else {
                let taken = bytes.len().min(self.left as usize);
                (self.left, bytes) = (self.left - taken as u32, &bytes[taken..]);
            }
            if (self.prefix, self.left) == (super::PREFIX, 0) {
                (self.prefix, ended) = (0, ended + 1);
            }
        }
        ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_messages_count_however_they_arrive() {
        let stream = b"\0\0\0\0\x02ab\0\0\0\0\0\x01\0\0\0\x01z\0\0\0\0\x09cut";
        for size in 1..=stream.len() {
            let mut counter = Counter::default();
            assert_eq!(stream.chunks(size).map(|bytes| counter.on_bytes(bytes)).sum::<u64>(), 3);
        }
    }
}
