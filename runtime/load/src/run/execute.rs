//! The life of a run on its thread: prepare, wait for permits, pace until done or stopped, end.

use std::future::pending;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use hyperscale_core::ids::RunId;
use hyperscale_core::input::{EngineEvent, Input, Progress};
use hyperscale_core::plan::Slice;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use super::alarm::Alarm;
use super::cap::Part;
use super::meter::Meter;
use super::routes::{renew, routes};
use super::supplies::supplies;
use super::{NAP_NS, Prepared, Run};
use crate::clock::now_ns;
use crate::engine::{Control, Fuse, Start};
use crate::flow::sites::Sites;
use crate::flow::{Flow, nanos};
use crate::http::deadline::TICK_NS;
use crate::http::failure::explained;
use crate::shelf::Shelf;
use crate::sources::Sources;

/// How often the node hears how far a run is.
const PROGRESS_NS: u64 = 100_000_000;

/// How late the executor's own timers ring on an idle thread. They cost no system call, and many
/// runs share a thread.
const COARSE_NS: u64 = 2_000_000;

/// Why a run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Completed,
    Stopped,
    /// Nobody is interested any more.
    Abandoned,
}

/// Executes one run from `Start` to `Ended`.
pub(crate) async fn run(start: Start, events: mpsc::Sender<Input>) {
    let _fuse = Fuse;
    let Start { run: id, mut slice, demo, mut control, room, caps, files, sources } = start;
    slice.http.targets.exempt = demo;
    let all = slice.max_rps.unwrap_or(0).saturating_mul(1_000_000);
    let part = slice.max_rps_micro.map(|own| caps.part(id.shard.job, (own, all)));
    let base_url = demo.map_or_else(|| slice.base_url.clone(), |shop| format!("http://{shop}"));
    let sites = Sites::named(&slice, &base_url).map_err(|error| error.to_string());
    let claim = sites.as_ref().map_or_else(
        |error| Err(error.clone()),
        |sites| room.claim(&slice, sites, if demo.is_some() { 2 } else { 1 }),
    );
    let requests = slice.workflow.requests().count();
    let supplied = (&files, sources);
    let prepared = tokio::select! {
        biased;
        end = stopped(&mut control) => Err(end),
        prepared = prepare((id, slice, part), sites, supplied, events.clone()) => Ok(prepared),
    };
    let (_claim, prepared) = match claim {
        Ok(claim) => (Some(claim), prepared),
        Err(reason) => (None, prepared.map(|_| Err(reason))),
    };
    let event = match prepared {
        Err(End::Abandoned) => return,
        Err(_) => never_started(id, requests),
        Ok(Err(reason)) => {
            tracing::info!(run = ?id, reason, "a run cannot begin on this machine");
            EngineEvent::PrepareFailed { run: id, reason }
        }
        Ok(Ok((run, alarm))) => {
            tell(&events, EngineEvent::Prepared { run: id }).await;
            let end = pace(&run, &mut control, alarm).await;
            let event = run.end(end == End::Completed).await;
            if end == End::Abandoned {
                return;
            }
            event
        }
    };
    tell(&events, event).await;
}

async fn tell(events: &mpsc::Sender<Input>, event: EngineEvent) {
    // A closed queue belongs to a node that is gone.
    drop(events.send(Input::Engine(Box::new(event))).await);
}

async fn stopped(control: &mut watch::Receiver<Control>) -> End {
    match control.wait_for(|control| control.stop).await {
        Ok(_) => End::Stopped,
        Err(_) => End::Abandoned,
    }
}

fn never_started(run: RunId, requests: usize) -> EngineEvent {
    let totals = Box::new(Meter::new(requests, 0).totals(0));
    let progress = Progress::default();
    EngineEvent::Ended { run, at: None, completed: false, progress, totals }
}

async fn prepare(
    (id, slice, part): (RunId, Slice, Option<Part>),
    sites: Result<Sites, String>,
    (files, sources): (&Shelf, Arc<Sources>),
    events: mpsc::Sender<Input>,
) -> Result<(Rc<Run>, Alarm), String> {
    let sites = sites?;
    let supplies = supplies(&slice, files).await?;
    let flow = Flow::compile(&slice, sites, supplies).map_err(|error| error.to_string())?;
    let routes = routes(&flow, &slice.http).await?;
    let alarm = Alarm::new().map_err(|error| explained(error).to_string())?;
    Ok((Run::new(Prepared { id, slice, part, flow, routes, events, sources }), alarm))
}

/// Paces a run until it is done or stopped.
async fn pace(run: &Rc<Run>, control: &mut watch::Receiver<Control>, mut alarm: Alarm) -> End {
    let mut next_progress = 0;
    let mut next_tick = 0;
    let ttl = run.slice.http.names.ttl.as_ref().map_or(u64::MAX, nanos);
    let mut next_lookup = now_ns().saturating_add(ttl);
    control.mark_changed();
    loop {
        let now = now_ns();
        if now >= next_tick {
            next_tick = next_multiple(now, TICK_NS);
            run.shared.deadlines.expire(now);
            run.on_tick(now);
            if now >= next_lookup {
                next_lookup = now.saturating_add(ttl);
                tokio::task::spawn_local(renew(run.clone()));
            }
        }
        if run.has_lapsed(now) {
            // A thread that was stalled may have a newer permit waiting.
            if control.has_changed().unwrap_or(true)
                && let Err(end) = obey(run, control)
            {
                return end;
            }
            if run.has_lapsed(now) {
                run.interrupt().await;
            }
        }
        let mut wake = run.pump(now);
        if wake <= now {
            // A batch is out: let it leave before the clock is looked at again.
            tokio::task::yield_now().await;
            if control.has_changed().unwrap_or(true)
                && let Err(end) = obey(run, control)
            {
                return end;
            }
            continue;
        }
        if now >= next_progress && run.is_permitted() {
            next_progress = next_multiple(now, PROGRESS_NS);
            run.report_progress();
        }
        if run.is_done() {
            let ends = run.issuing_ends().saturating_add(nanos(&run.slice.workflow.graceful_stop));
            if !run.is_busy() || now >= ends {
                return if run.is_closed() { End::Stopped } else { End::Completed };
            }
            wake = wake.min(ends);
        }
        let lapses = if run.is_present() { run.permitted_until() } else { u64::MAX };
        wake = wake.min(lapses).min(next_tick).max(now + NAP_NS);
        run.arm(wake);
        let is_tick = wake == next_tick;
        tokio::select! {
            biased;
            _ = control.changed() => {
                if let Err(end) = obey(run, control) {
                    return end;
                }
            }
            () = run.attention() => {}
            () = sleep(Duration::from_nanos(wake - now)), if is_tick => {
                run.on_woken(wake + COARSE_NS, now_ns());
            }
            () = rung(&mut alarm, wake), if !is_tick => run.on_woken(wake, now_ns()),
        }
    }
}

/// The next instant at which all runs of the thread look at the clock, so that it wakes once.
fn next_multiple(now: u64, every: u64) -> u64 {
    (now / every + 1) * every
}

/// Takes over the newest orders, or says that the run is over.
fn obey(run: &Rc<Run>, control: &mut watch::Receiver<Control>) -> Result<(), End> {
    if control.has_changed().is_err() {
        return Err(End::Abandoned);
    }
    let Control { permit, stop } = *control.borrow_and_update();
    if stop {
        return Err(End::Stopped);
    }
    permit.into_iter().for_each(|permit| run.on_permit(permit));
    Ok(())
}

async fn rung(alarm: &mut Alarm, at: u64) {
    if let Err(error) = alarm.reached(at).await {
        tracing::error!(%error, "the timer of a run failed");
        pending::<()>().await;
    }
}
