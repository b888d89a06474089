//! The lines to one host that some share: the visitors of a VU, or all VUs of a thread.
//!
//! A request rides on the first line with room. Where there is none another is opened, and whoever
//! comes meanwhile waits for it, as far as it will have room.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use tokio::sync::Notify;

use super::line::Line;
use crate::http::failure::Failure;

#[derive(Debug)]
pub(crate) struct Pool {
    /// A line carries so many requests at a time, unless its target takes fewer.
    most: usize,
    lines: RefCell<Vec<Rc<Line>>>,
    opening: RefCell<Vec<Rc<Opening>>>,
}

/// A line that somebody opens.
#[derive(Debug, Default)]
struct Opening {
    expected: Cell<usize>,
    ended: RefCell<Option<Opened>>,
    changed: Notify,
}

/// What came of it.
#[derive(Debug, Clone)]
pub(crate) enum Opened {
    /// A line, or nobody knows: look again.
    Line,
    /// The target speaks HTTP/1.1.
    Alone,
    Failed(Failure),
}

/// How a request comes to its line.
#[derive(Debug)]
pub(crate) enum Way {
    Ride(Rc<Line>),
    Wait(Wait),
    Open(Opener),
}

/// Somebody else opens a line.
#[derive(Debug)]
pub(crate) struct Wait(Rc<Opening>);

impl Wait {
    /// What came of it.
    pub(crate) async fn ended(self) -> Opened {
        loop {
            let changed = self.0.changed.notified();
            if let Some(ended) = &*self.0.ended.borrow() {
                return ended.clone();
            }
            changed.await;
        }
    }
}

/// Whoever has this opens a line; if it gives up, the others look again.
#[derive(Debug)]
pub(crate) struct Opener {
    pool: Rc<Pool>,
    opening: Rc<Opening>,
}

impl Opener {
    /// There is a line.
    pub(crate) fn on_line(self, line: Rc<Line>) {
        self.pool.lines.borrow_mut().push(line);
    }

    /// There is none, and why.
    pub(crate) fn on_none(self, why: Opened) {
        self.opening.ended.replace(Some(why));
    }
}

impl Drop for Opener {
    fn drop(&mut self) {
        self.pool.opening.borrow_mut().retain(|opening| !Rc::ptr_eq(opening, &self.opening));
        self.opening.ended.borrow_mut().get_or_insert(Opened::Line);
        self.opening.changed.notify_waiters();
    }
}

impl Pool {
    /// One whose lines carry `most` requests at a time; `None`: as many as their target takes.
    pub(crate) fn new(most: Option<u16>) -> Rc<Self> {
        let most = most.map_or(usize::MAX, usize::from);
        Rc::new(Self { most, lines: RefCell::default(), opening: RefCell::default() })
    }

    /// An open line with room.
    pub(crate) fn open(&self) -> Option<Rc<Line>> {
        self.lines.borrow().iter().find(|line| line.has_room(self.most)).cloned()
    }

    /// How the next request comes to its line.
    pub(crate) fn way(self: &Rc<Self>) -> Way {
        self.lines.borrow_mut().retain(|line| line.is_open());
        if let Some(line) = self.open() {
            return Way::Ride(line);
        }
        let mut all = self.opening.borrow_mut();
        if let Some(opening) = all.iter().find(|opening| opening.expected.get() < self.most) {
            opening.expected.update(|expected| expected + 1);
            return Way::Wait(Wait(opening.clone()));
        }
        let opening = Rc::<Opening>::default();
        opening.expected.set(1);
        all.push(opening.clone());
        Way::Open(Opener { pool: self.clone(), opening })
    }

    /// Closes all lines at once.
    pub(crate) fn close(&self) {
        self.lines.take().iter().for_each(|line| line.close());
    }
}
