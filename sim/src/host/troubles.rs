//! Faults that strike a process in the middle of something, and wait for that.

use hyperscale_core::effect::Effect;

use crate::faults::{Class, Fault};
use crate::ids::HostIx;
use crate::streams::Stream;
use crate::world::Stage;

/// A death between two effects.
#[derive(Clone, Copy, Debug)]
pub struct Death {
    /// How long the process stays dead; `None`: for good.
    pub down: Option<u64>,
    /// The class it belongs to.
    pub class: Class,
}

impl Death {
    /// Before which effect of a step it comes, if there is something to die between. A node with a
    /// journal waits for a step that writes, so that the crash finds something unsynced.
    pub fn place(stage: &Stage, (host, step): (HostIx, u64), effects: &[Effect]) -> Option<usize> {
        let writes = effects.iter().position(|effect| matches!(effect, Effect::Append { .. }));
        let from = match (!stage.case.layout.is_worker(host), writes) {
            (true, None) => return None,
            (true, Some(first)) => first as u64,
            (false, _) if effects.is_empty() => return None,
            (false, _) => 0,
        };
        let entity = 1 << 40 | u64::from(host);
        let draw = stage.streams().draw(Stream::Crash, entity, step);
        let drawn = draw.within(from, effects.len() as u64) as usize;
        Some(stage.case.fatal_effect.unwrap_or(drawn))
    }
}

/// What waits for a process.
#[derive(Debug, Default)]
pub struct Troubles {
    /// It dies between two effects of the next step that has some.
    pub death: Option<Death>,
    /// The next sync that begins takes so much longer.
    pub slow_sync: Option<u64>,
    /// The next sync fails, and the process stays dead so long.
    pub fail_sync: Option<u64>,
    /// Until this true time, each sync takes so much longer.
    drag: Option<(u64, u64, Class)>,
}

impl Troubles {
    /// A fault waits for its moment; others strike at once and are nothing to it.
    pub fn add(&mut self, now: u64, fault: &Fault) {
        match fault {
            Fault::Crash { down, class, .. } => {
                self.death = Some(Death { down: *down, class: *class });
            }
            Fault::SlowSync { span, .. } => self.slow_sync = Some(*span),
            Fault::FailSync { down, .. } => self.fail_sync = Some(*down),
            Fault::Drag { span, each, class, .. } => self.drag = Some((now + span, *each, *class)),
            _ => {}
        }
    }

    /// What outlives the process.
    pub fn lasting(&self) -> Self {
        Self { drag: self.drag, ..Self::default() }
    }

    /// How much longer a sync takes that begins now.
    pub fn drag(&self, stage: &mut Stage, host: HostIx) -> u64 {
        let Some((until, each, class)) = self.drag.filter(|(until, ..)| *until > stage.now())
        else {
            return 0;
        };
        let span = each.min(until - stage.now());
        stage.tally.drags.push(class);
        stage.note(host, || format!("waits {} ms for its disk", span / 1_000_000));
        span
    }
}
