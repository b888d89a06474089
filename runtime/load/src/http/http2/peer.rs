//! What the target says about itself: its `SETTINGS` (RFC 9113, section 6.5.2).

use super::client::Broken;
use super::frame::{Code, PAYLOAD_MAX};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Peer {
    /// It has said something.
    pub(super) is_known: bool,
    /// Requests that it takes at a time: any number until it says otherwise. What it refuses by
    /// then is sent again.
    pub(super) streams: usize,
    /// How much of a body may be sent before it says more.
    pub(super) window: i64,
    /// The largest piece of a body.
    pub(super) frame: usize,
    /// What its table of header fields holds.
    pub(super) table: usize,
}

impl Default for Peer {
    fn default() -> Self {
        let (is_known, streams) = (false, usize::MAX);
        Self { is_known, streams, window: 65_535, frame: PAYLOAD_MAX, table: 4096 }
    }
}

impl Peer {
    /// Takes over what a frame says.
    ///
    /// # Errors
    /// It says what nobody can.
    pub(super) fn on_settings(&mut self, payload: &[u8]) -> Result<(), Broken> {
        let (settings, rest) = payload.as_chunks::<6>();
        if !rest.is_empty() {
            let why = "a frame has not the size of its kind";
            return Err(Broken::Rules(Code::FRAME_SIZE_ERROR, why));
        }
        self.is_known = true;
        for [a, b, value @ ..] in settings {
            let value = u32::from_be_bytes(*value);
            let size = value as usize;
            let code = Code::PROTOCOL_ERROR;
            match u16::from_be_bytes([*a, *b]) {
                1 => self.table = size,
                2 if value > 0 => return Err(Broken::Rules(code, "a server cannot be pushed to")),
                3 => self.streams = size,
                4 if value > i32::MAX as u32 => {
                    let code = Code::FLOW_CONTROL_ERROR;
                    return Err(Broken::Rules(code, "a window is opened too far"));
                }
                4 => self.window = i64::from(value),
                5 if !(PAYLOAD_MAX..1 << 24).contains(&size) => {
                    return Err(Broken::Rules(code, "frames of that size are not allowed"));
                }
                // Larger pieces would only be copied in one go.
                5 => self.frame = size.min(4 * PAYLOAD_MAX),
                _ => {}
            }
        }
        Ok(())
    }
}
