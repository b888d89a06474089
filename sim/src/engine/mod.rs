//! The load model of a worker: runs driven by the core's `Pacer` with drawn service times.
//!
//! It obeys `Start`, `Permit` and `Stop` as the real engine does: it compares its own clock with
//! `until` before every request, needs no node task to stop, lives on while the task is paused, and
//! dies with the process. Nothing here decides what is issued.

pub mod cap;
pub mod duty;
pub mod meter;
pub mod reader;
pub mod run;
pub mod target;
mod turns;
pub mod user;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hyperscale_core::effect::{Effect, Permit};
use hyperscale_core::ids::{FileHash, RunId};
use hyperscale_core::input::{EngineEvent, Input};
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::plan::Slice;
use hyperscale_core::time::Instant;

use crate::host::Clock;
use crate::ids::{DatacenterIx, HostIx};
use crate::streams::{Stream, Streams};
use crate::truth::{Truth, WorkerLife};
use crate::world::queue::Event;
use crate::world::{Stage, Timer};
use run::Run;
use target::{Answer, Asked};
use user::User;

pub use target::{Brownout, Stall, Target};

/// What a run needs of the world while it is advanced.
pub struct Scene<'a> {
    /// The worker's clock.
    pub clock: Clock,
    /// Where everything that is issued is written down.
    pub truth: &'a mut Truth,
    /// Where service times come from.
    pub streams: Streams,
    /// How the target behaves.
    pub target: Target,
}

impl Scene<'_> {
    /// The target has a session of a run open whose permit is over: its successor may begin.
    fn on_outlasted(&mut self, run: RunId) {
        let detail = format!("{run:?} keeps a session open without a permit");
        self.truth.broken.push(Violation::new(Inv::RunExclusive, detail));
    }

    /// Writes down how a run did its duty. The last hunger that was written down may have gone on.
    fn on_duty(&mut self, place: usize, duty: &duty::Duty) {
        let clock = self.clock;
        let truth = &mut self.truth.runs[place];
        truth.shape = duty.shape();
        truth.hungers.pop();
        let news = duty.hungers().iter().skip(truth.hungers.len());
        let true_at = |local: u64| clock.true_at(Instant::from_nanos(local));
        truth.hungers.extend(news.map(|(from, until)| (true_at(*from), true_at(*until))));
    }

    /// The true time of a local instant.
    pub fn true_at(&self, local: u64) -> u64 {
        self.clock.true_at(Instant::from_nanos(local))
    }

    /// What comes of a request.
    pub fn answer(&mut self, asked: Asked) -> Answer {
        let answer = self.target.answer(self.streams, asked);
        for class in answer.moods.into_iter().flatten() {
            *self.truth.moods.entry(class).or_default() += 1;
        }
        answer
    }

    /// How long a think step takes, at steps that keep histograms small.
    pub fn think(&self, run: RunId, index: u64, span_us: (u64, u64)) -> u64 {
        let entity = run.shard.job.get() << 16 | u64::from(run.shard.workflow.get());
        let draw = self.streams.draw(Stream::Load, entity, index << 6 | 63);
        span_us.0 + (span_us.1 - span_us.0) / 8 * draw.below(9)
    }

    /// What the response that a VU heard gives to those who capture.
    pub fn captured(&self, run: RunId, user: &User) -> u64 {
        let entity = run.shard.job.get() << 16 | u64::from(run.shard.workflow.get());
        let key = (user.draws.index << 6).wrapping_add(user.nth());
        self.streams.bits(Stream::Load, 1 << 53 | entity, key)
    }

    /// The pacer gave a VU that is busy.
    pub fn slot_taken(&mut self, run: RunId, slot: u32) {
        self.truth.broken.push(Violation::new(
            Inv::PlanCeiling,
            format!("{run:?} started an iteration on VU slot {slot}, which has one open"),
        ));
    }
}

/// The engine of a worker.
#[derive(Debug)]
pub struct Engine {
    life: WorkerLife,
    clock: Clock,
    runs: BTreeMap<RunId, Run>,
    outbox: VecDeque<(u64, EngineEvent)>,
    told: Vec<EngineEvent>,
    ordinal: u64,
    timer: Timer,
    /// Runs whose files are missing, with those.
    unsupplied: BTreeMap<RunId, BTreeSet<FileHash>>,
    /// Since when a file is missing, true time; until it came.
    missing: BTreeMap<FileHash, u64>,
}

impl Engine {
    /// The engine of this worker of a datacenter, before its first life.
    pub fn new(host: HostIx, datacenter: DatacenterIx, clock: Clock) -> Self {
        Self {
            life: WorkerLife { host, datacenter, life: 0 },
            clock,
            runs: BTreeMap::new(),
            outbox: VecDeque::new(),
            told: Vec::new(),
            ordinal: 0,
            timer: Timer::default(),
            unsupplied: BTreeMap::new(),
            missing: BTreeMap::new(),
        }
    }

    /// The process beside it starts.
    pub fn begin_life(&mut self, life: u32) {
        (self.life.life, self.ordinal) = (life, 0);
    }

    /// Does what the process wants of it; other effects are nothing to it.
    pub fn obey(&mut self, stage: &mut Stage, truth: &mut Truth, effect: Effect) {
        let (host, now) = (self.life.host, self.clock.local(stage.now()));
        match effect {
            Effect::Start { run, slice, .. } => {
                stage.note(host, || format!("start {run:?} first {}", slice.first));
                self.start(now, run, &slice, &mut self.scene(stage, truth));
            }
            Effect::Permit { run, permit, .. } => {
                stage.note(host, || format!("permit {run:?} {permit:?}"));
                self.permit(now, run, permit, &mut self.scene(stage, truth));
            }
            Effect::Stop { run } => {
                stage.note(host, || format!("stop {run:?}"));
                self.stop(now, run, &mut self.scene(stage, truth));
            }
            Effect::Send { .. }
            | Effect::Reply { .. }
            | Effect::Publish { .. }
            | Effect::Append { .. }
            | Effect::Checkpoint { .. }
            | Effect::File(_)
            | Effect::Halt { .. } => return,
        }
        self.plan(stage);
    }

    /// A run is not ready before these files are there.
    pub fn hold_back(&mut self, now: u64, run: RunId, files: BTreeSet<FileHash>) {
        let before = self.outbox.len();
        self.outbox.retain(|(_, event)| files.is_empty() || !is_ready(event, run));
        if self.outbox.len() < before {
            files.iter().for_each(|file| {
                self.missing.entry(*file).or_insert(now);
            });
            self.unsupplied.insert(run, files);
        }
    }

    /// A file is there.
    pub fn on_file(&mut self, stage: &mut Stage, file: FileHash) {
        self.missing.remove(&file);
        self.unsupplied.values_mut().for_each(|files| {
            files.remove(&file);
        });
        let now = self.clock.local(stage.now()).as_nanos();
        for (run, _) in self.unsupplied.extract_if(.., |_, files| files.is_empty()) {
            stage.tally.supplied += 1;
            self.told.push(EngineEvent::Prepared { run });
        }
        self.post(now);
        self.plan(stage);
    }

    /// Files that runs wait for, and since when.
    pub fn awaited(&self) -> impl Iterator<Item = (FileHash, u64)> {
        let wanted = |file: &FileHash| self.unsupplied.values().any(|files| files.contains(file));
        self.missing.iter().filter(move |(file, _)| wanted(file)).map(|(file, at)| (*file, *at))
    }

    /// Its timer went off: everything happens that was due. False, if nobody waited for it.
    pub fn on_timer(&mut self, stage: &Stage, truth: &mut Truth, timer: u32) -> bool {
        let is_due = self.timer.goes_off(timer);
        if is_due {
            self.advance(self.clock.local(stage.now()), &mut self.scene(stage, truth));
        }
        is_due
    }

    /// The next thing that it says, if it is time; otherwise its timer is set.
    pub fn hear(&mut self, stage: &mut Stage) -> Option<Input> {
        let now = self.clock.local(stage.now()).as_nanos();
        if self.outbox.front().is_none_or(|(at, _)| *at > now) {
            self.plan(stage);
            return None;
        }
        self.outbox.pop_front().map(|(_, event)| Input::Engine(Box::new(event)))
    }

    /// Its machine's process dies, and it with it: what was issued before was issued.
    pub fn die(&mut self, stage: &Stage, truth: &mut Truth) {
        let now = self.clock.local(stage.now());
        let mut scene = self.scene(stage, truth);
        self.advance(now, &mut scene);
        let over = scene.true_at(now.as_nanos());
        for run in self.runs.values() {
            scene.truth.runs[run.place()].over.get_or_insert(over);
        }
        self.runs.clear();
        self.outbox.clear();
        self.unsupplied.clear();
        self.missing.clear();
        self.timer.cancel();
    }

    fn scene<'a>(&self, stage: &Stage, truth: &'a mut Truth) -> Scene<'a> {
        let (streams, target) = (stage.streams(), stage.case.target);
        Scene { clock: self.clock, truth, streams, target }
    }

    /// Schedules when it has something to do or to say.
    fn plan(&mut self, stage: &mut Stage) {
        let runs = self.runs.values().map(Run::next).min().unwrap_or(u64::MAX);
        let said = self.outbox.front().map_or(u64::MAX, |(at, _)| *at);
        let next = runs.min(said);
        if next == u64::MAX {
            return;
        }
        let at = self.clock.true_at(Instant::from_nanos(next)).max(stage.now());
        if let Some(timer) = self.timer.set(at) {
            stage.queue.push(at, Event::Engine { host: self.life.host, timer });
        }
    }

    /// Runs that it holds.
    pub fn runs(&self) -> usize {
        self.runs.len()
    }

    /// Prepares a run; the answer comes after a drawn delay.
    fn start(&mut self, now: Instant, run: RunId, slice: &Slice, scene: &mut Scene<'_>) {
        let entity = 1 << 50 | u64::from(self.life.host) << 32 | u64::from(self.life.life);
        let draw = |n| scene.streams.draw(Stream::Load, entity, n);
        let fails = draw(self.ordinal).chance(scene.target.unprepared_ppm);
        let delay = draw(self.ordinal + 1).within(100_000, 30_000_000);
        self.ordinal += 2;
        let at = scene.true_at(now.as_nanos());
        let event = if fails {
            scene.truth.refused.push((run.shard, self.life.datacenter, at));
            let reason = "the target's name does not resolve".to_owned();
            EngineEvent::PrepareFailed { run, reason }
        } else {
            let place = scene.truth.on_prepared(run, slice, self.life, at);
            self.runs.insert(run, Run::new(run, slice, place, now));
            EngineEvent::Prepared { run }
        };
        self.outbox.push_back((now.as_nanos() + delay, event));
    }

    /// New bounds for a run.
    fn permit(&mut self, now: Instant, run: RunId, permit: Permit, scene: &mut Scene<'_>) {
        let Some(held) = self.runs.get_mut(&run) else { return };
        held.advance(now.as_nanos(), scene, &mut self.told);
        held.is_announced |= permit.closes;
        let at = scene.true_at(now.as_nanos());
        let is_mine = |stall: &Stall| stall.strikes(self.life.host);
        let stall = scene.target.stall.filter(is_mine);
        if stall.is_some_and(|stall| (stall.from..stall.from + stall.span).contains(&at)) {
            scene.truth.stalled += 1;
            return self.post(now.as_nanos());
        }
        if !held.is_over {
            held.permit(permit);
            let (from, until) = (scene.true_at(now.as_nanos()), scene.clock.true_at(permit.until));
            scene.truth.on_permitted(held.place(), from, until);
            if let Some(vus) = permit.vus.or(held.first_vus) {
                scene.truth.on_told(held.place(), from, vus);
            }
        }
        self.post(now.as_nanos());
    }

    /// Ends a run.
    fn stop(&mut self, now: Instant, run: RunId, scene: &mut Scene<'_>) {
        let Some(held) = self.runs.get_mut(&run) else { return };
        held.advance(now.as_nanos(), scene, &mut self.told);
        if !held.is_over {
            scene.truth.runs[held.place()].hasty = held.is_hasty();
            held.finish(false, scene, &mut self.told);
        }
        self.unsupplied.remove(&run);
        let unsupplied = &self.unsupplied;
        self.missing.retain(|file, _| unsupplied.values().any(|files| files.contains(file)));
        self.outbox.retain(|(_, event)| !is_ready(event, run));
        self.post(now.as_nanos());
    }

    /// Everything that happened up to `now`.
    fn advance(&mut self, now: Instant, scene: &mut Scene<'_>) {
        for run in self.runs.values_mut() {
            run.advance(now.as_nanos(), scene, &mut self.told);
        }
        self.post(now.as_nanos());
    }

    fn post(&mut self, now: u64) {
        for event in self.told.drain(..) {
            self.outbox.push_back((now, event));
        }
        self.runs.retain(|_, run| !run.is_over);
        self.outbox.make_contiguous().sort_by_key(|(at, _)| *at);
    }
}

fn is_ready(event: &EngineEvent, of: RunId) -> bool {
    matches!(event, EngineEvent::Prepared { run } if *run == of)
}
