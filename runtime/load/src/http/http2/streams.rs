//! The streams of one connection, and what may be sent on them (RFC 9113, sections 5.1 and 5.2).
//!
//! What a target sends is taken at once, so its windows open again when half of them is used. A
//! stream is here until whoever asked forgets it.

use super::client::Broken;
use super::frame::Code;

/// Data that may be on the way for one request, and for all: as much as k6 allows.
pub(super) const STREAM_WINDOW: i64 = 4 << 20;
pub(super) const WINDOW: i64 = 1 << 30;
/// What every window is before anybody says otherwise.
pub(super) const WINDOW_FIRST: i64 = 65_535;
const WINDOW_MAX: i64 = (1 << 31) - 1;

#[derive(Debug)]
pub(super) struct Streams {
    /// By id.
    all: Vec<Stream>,
    next_id: u32,
    /// What may be sent, and what the target may send.
    window: i64,
    open: i64,
}

#[derive(Debug)]
pub(super) struct Stream {
    pub(super) id: u32,
    window: i64,
    open: i64,
    /// The head of its response was read.
    pub(super) has_head: bool,
    /// All of the request was sent, or need not be.
    is_sent: bool,
    /// Nothing more comes.
    pub(super) is_over: bool,
}

impl Stream {
    /// Both ends are done with it.
    pub(super) fn close(&mut self) {
        (self.is_sent, self.is_over) = (true, true);
    }

    /// Whether more of the request is to be sent.
    pub(super) fn is_sending(&self) -> bool {
        !self.is_sent
    }
}

impl Default for Streams {
    fn default() -> Self {
        Self { all: Vec::new(), next_id: 1, window: WINDOW_FIRST, open: WINDOW }
    }
}

impl Streams {
    /// How many there are.
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// Whether there is a number for another one.
    pub(super) fn has_next(&self) -> bool {
        i64::from(self.next_id) <= WINDOW_MAX
    }

    /// Whether this number was used.
    pub(super) fn was_opened(&self, id: u32) -> bool {
        id % 2 == 1 && id < self.next_id
    }

    /// All from an id on.
    pub(super) fn above(&mut self, id: u32) -> &mut [Stream] {
        let first = self.all.partition_point(|stream| stream.id <= id);
        &mut self.all[first..]
    }

    pub(super) fn of(&mut self, id: u32) -> Option<&mut Stream> {
        let place = self.place(id)?;
        self.all.get_mut(place)
    }

    fn place(&self, id: u32) -> Option<usize> {
        self.all.binary_search_by_key(&id, |stream| stream.id).ok()
    }

    /// Opens one, on which the target takes `window` bytes. Without a body it `ends` at once.
    pub(super) fn open(&mut self, window: i64, ends: bool) -> u32 {
        let id = self.next_id;
        self.next_id += 2;
        let (open, has_head, is_over) = (STREAM_WINDOW, false, false);
        self.all.push(Stream { id, window, open, has_head, is_sent: ends, is_over });
        id
    }

    /// Forgets one. Whether the target does not know that it is over.
    pub(super) fn forget(&mut self, id: u32) -> bool {
        let stream = self.place(id).map(|place| self.all.remove(place));
        stream.is_some_and(|stream| !(stream.is_sent && stream.is_over))
    }

    /// How many bytes may be sent now.
    pub(super) fn room(&self, id: u32) -> usize {
        let stream = self.place(id).map_or(0, |place| self.all[place].window);
        usize::try_from(self.window.min(stream)).unwrap_or(0)
    }

    /// So many were sent.
    pub(super) fn on_sent(&mut self, id: u32, size: usize, ends: bool) {
        self.window -= size as i64;
        if let Some(stream) = self.of(id) {
            stream.window -= size as i64;
            stream.is_sent = ends;
        }
    }

    /// The windows of all streams are this much larger, or smaller.
    pub(super) fn on_resized(&mut self, more: i64) {
        self.all.iter_mut().for_each(|stream| stream.window += more);
    }

    /// The target opens a window, that of the connection if `id` is 0.
    ///
    /// # Errors
    /// By nothing, or too far.
    pub(super) fn on_opened(&mut self, id: u32, more: u32) -> Result<(), Broken> {
        let window = match self.place(id) {
            Some(place) => &mut self.all[place].window,
            None if id == 0 => &mut self.window,
            None => return Ok(()),
        };
        *window += i64::from(more & !(1 << 31));
        if *window > WINDOW_MAX {
            return Err(Broken::Rules(Code::FLOW_CONTROL_ERROR, "a window is opened too far"));
        }
        if more == 0 {
            return Err(Broken::Rules(Code::PROTOCOL_ERROR, "a window is opened by nothing"));
        }
        Ok(())
    }

    /// So many bytes of data come. By how much the window of the stream and that of the connection
    /// open again: they are read at once, so there is always room.
    pub(super) fn on_data(&mut self, id: u32, size: usize) -> [Option<u32>; 2] {
        let stream = self.of(id).and_then(|stream| take(&mut stream.open, size, STREAM_WINDOW));
        [stream, take(&mut self.open, size, WINDOW)]
    }
}

/// Takes from a window; by how much it opens again.
fn take(open: &mut i64, size: usize, all: i64) -> Option<u32> {
    *open -= size as i64;
    (*open < all / 2).then(|| (all - std::mem::replace(open, all)) as u32)
}
