//! The wire format of Protocol Buffers, as far as two messages need it that are only ever written.
//! Generated types would bring a build step or their decoders.

const VARINT: u64 = 0;
const FIXED64: u64 = 1;
const DELIMITED: u64 = 2;

/// Fields, each by its number.
#[derive(Debug, Default)]
pub(super) struct Message(pub(super) Vec<u8>);

impl Message {
    /// `uint64`, `uint32`, `bool`, an enum, or an `int64` that is not negative.
    pub(super) fn uint(&mut self, field: u64, value: u64) -> &mut Self {
        varint(self.key(field, VARINT), value);
        self
    }

    /// `sint64` or `sint32`.
    pub(super) fn sint(&mut self, field: u64, value: i64) -> &mut Self {
        self.uint(field, zigzag(value))
    }

    pub(super) fn fixed(&mut self, field: u64, value: u64) -> &mut Self {
        self.key(field, FIXED64).extend(value.to_le_bytes());
        self
    }

    pub(super) fn double(&mut self, field: u64, value: f64) -> &mut Self {
        self.fixed(field, value.to_bits())
    }

    pub(super) fn text(&mut self, field: u64, text: &str) -> &mut Self {
        self.delimited(field, text.as_bytes())
    }

    pub(super) fn nested(&mut self, field: u64, message: &Self) -> &mut Self {
        self.delimited(field, &message.0)
    }

    pub(super) fn packed(&mut self, field: u64, values: impl Iterator<Item = u64>) -> &mut Self {
        let mut bytes = Vec::new();
        values.for_each(|value| varint(&mut bytes, value));
        self.delimited(field, &bytes)
    }

    fn delimited(&mut self, field: u64, bytes: &[u8]) -> &mut Self {
        varint(self.key(field, DELIMITED), bytes.len() as u64);
        self.0.extend(bytes);
        self
    }

    fn key(&mut self, field: u64, wire_type: u64) -> &mut Vec<u8> {
        varint(&mut self.0, field << 3 | wire_type);
        &mut self.0
    }
}

/// One without fields.
pub(super) fn message() -> Message {
    Message::default()
}

pub(super) fn varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// The varint with which `bytes` begin, and what follows it.
pub(super) fn after_varint(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let last = bytes.iter().take(10).position(|byte| byte & 0x80 == 0)?;
    let (own, rest) = bytes.split_at(last + 1);
    Some((own.iter().rev().fold(0, |value, byte| value << 7 | u64::from(byte & 0x7f)), rest))
}

pub(super) const fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)).cast_unsigned()
}
