//! Nodes of different minors: what a message becomes on its way from one to another.
//!
//! A process of a life runs as an earlier minor, as this one, or as the next. The machine is the
//! present one in all of them; the border of the process is the frozen codec of its minor: an older
//! process says only what that minor can say, and hears only what it could read. A newer one says,
//! beside what everybody knows, kinds that nobody but its like has heard of.

use hyperscale_core::digest;
use hyperscale_core::ids::JobId;
use hyperscale_core::input::Input;
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::limits::FRAME_MAX;
use hyperscale_core::wire::version::{Feature, Heard, VERSION, hear, kinds, say};
use hyperscale_core::wire::{Message, codec, v1_0};

use super::{Cargo, Flight};
use crate::case::Case;
use crate::faults::Class;
use crate::hosts::Hosts;
use crate::ids::HostIx;
use crate::streams::{Stream, Streams};
use crate::truth::Truth;
use crate::world::Stage;

/// The minor that comes after this one.
const NEXT: u16 = VERSION.minor + 1;

/// Two processes, one of which speaks to the other, with their minors.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pair {
    /// Who speaks.
    pub(crate) from: (HostIx, u16),
    /// Who hears.
    pub(crate) to: (HostIx, u16),
}

/// The minor that a life of a process runs as.
pub(crate) fn minor_of_life(case: &Case, (host, life): (HostIx, u32), is_calm: bool) -> u16 {
    if !case.has(Class::Skew) || is_calm && upgrades(case) {
        return VERSION.minor;
    }
    let mut cursor = Streams::new(case.seed).cursor(Stream::Boot, 1 << 40 | u64::from(host));
    let draws = (0..life).map(|_| cursor.draw().below(20));
    match draws.last() {
        Some(0..8) => 0,
        Some(8..10) => 1,
        Some(10..15) | None => VERSION.minor,
        Some(_) => NEXT,
    }
}

/// Whether the builds of a minor read the newest format of entries and snapshots.
pub(crate) fn reads_newest(minor: u16) -> bool {
    minor >= Feature::Formats.since()
}

/// Whether every process is of this minor at the end.
pub(crate) fn upgrades(case: &Case) -> bool {
    let draw = Streams::new(case.seed).draw(Stream::Boot, 1 << 41, 0);
    case.has(Class::Skew) && draw.chance(500_000)
}

impl Pair {
    /// Two nodes, if the layout has both.
    pub(crate) fn of(hosts: &Hosts, from: HostIx, to: HostIx) -> Option<Self> {
        let with_minor = |ix| hosts.get(ix).map(|host| (ix, host.status().minor));
        Some(Self { from: with_minor(from)?, to: with_minor(to)? })
    }

    /// What leaves a process as a message, and what a newer one says beside that.
    ///
    /// # Errors
    /// The codec of a minor refuses it.
    pub(crate) fn say(
        self,
        stage: &mut Stage,
        truth: &mut Truth,
        msg: Box<Message>,
        digest: u64,
    ) -> Result<[Option<Flight>; 2], Violation> {
        let (from, to) = (self.from.0.into(), self.to.0.into());
        let cargo = self.translate(stage, truth, msg)?;
        let said = cargo.map(|cargo| Flight { from, to, cargo, digest });
        Ok([said, self.add_news(stage)])
    }

    /// A message in the form that the peer reads; nothing, if the speaker cannot say it.
    fn translate(
        self,
        stage: &mut Stage,
        truth: &mut Truth,
        msg: Box<Message>,
    ) -> Result<Option<Cargo>, Violation> {
        if !stage.case.has(Class::Skew) {
            return Ok(Some(Cargo::Message(msg)));
        }
        let (mine, theirs) = (self.from.1, self.to.1);
        if mine == 0 && v1_0::Message::of(&msg).is_none() {
            return Ok(None);
        }
        let said = say(&msg, mine.min(theirs), FRAME_MAX)
            .map_err(|error| Violation::new(Inv::CompatibleOnly, format!("{error}: {msg:?}")))?;
        if codec::variant(&said.payload).is_some_and(|kind| kind >= kinds(mine)) {
            return Ok(None);
        }
        if said.minor < VERSION.minor {
            stage.tally.older_frames += 1;
            thinned(&msg).into_iter().for_each(|job| truth.on_thinned(job));
        }
        Ok(Some(Cargo::Frame(said.minor, said.payload)))
    }

    /// Now and then, something that only the next minor understands.
    fn add_news(self, stage: &mut Stage) -> Option<Flight> {
        let (from, to) = (self.from.0, self.to.0);
        if self.from.1 != NEXT || self.to.1 == NEXT {
            return None;
        }
        stage.tally.news += 1;
        let (streams, ordinal) = (stage.streams(), stage.tally.news * 4);
        let link = 1 << 42 | u64::from(from) << 16 | u64::from(to);
        let draw = |n| streams.draw(Stream::Boot, link, ordinal + n);
        if !draw(0).chance(50_000) {
            return None;
        }
        let mut payload = vec![(Message::KINDS + draw(1).below(20) as u32) as u8];
        payload.extend(draw(2).bits().to_le_bytes());
        payload.truncate(1 + draw(3).below(9) as usize);
        let digest = digest::of(&payload);
        Some(Flight {
            from: from.into(),
            to: to.into(),
            cargo: Cargo::Frame(NEXT, payload),
            digest,
        })
    }
}

/// The job of which a message says what was measured, if the form of the oldest minor has no room
/// for all of that.
fn thinned(msg: &Message) -> Option<JobId> {
    let job = match msg {
        Message::Report(report) => report.run.shard.job,
        Message::Final(end) => end.run.shard.job,
        Message::PartReport(report) => report.part.job,
        _ => return None,
    };
    let heard = v1_0::Message::of(msg).map(Message::from);
    (heard.as_ref() != Some(msg)).then_some(job)
}

/// What a process of the minor `mine` makes of a message or frame; nothing, if it came back as one
/// that knows what this is, whatever it is.
///
/// # Errors
/// It takes the frame for damaged.
pub(crate) fn heard(from: HostIx, cargo: Cargo, mine: u16) -> Result<Option<Input>, Violation> {
    let from = from.node_id();
    let (minor, payload) = match cargo {
        Cargo::Message(msg) => return Ok(Some(Input::Received { from, msg })),
        Cargo::Frame(NEXT, _) if mine == NEXT => return Ok(None),
        Cargo::Frame(minor, payload) => (minor, payload),
        Cargo::Call(..) | Cargo::Reply(..) | Cargo::File(_) => return Ok(None),
    };
    match hear(&payload, minor, mine) {
        Ok(Heard::Message(msg)) => Ok(Some(Input::Received { from, msg })),
        Ok(Heard::Unknown) => Ok(Some(Input::Unknown { from })),
        Err(error) => {
            let detail = format!("a message of minor {minor} is damage to {mine}: {error}");
            Err(Violation::new(Inv::CompatibleOnly, detail))
        }
    }
}
