//! What somebody who runs a plan wants otherwise than it says.

use super::super::executors;
use super::{RawDuration, RawExecutor, RawMap, RawPlan, RawWorkflow};

/// Options of executors with other values; `None`: as the plan says.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Changes {
    /// `vus`.
    pub vus: Option<u32>,
    /// `duration`.
    pub duration: Option<RawDuration>,
    /// `iterations`, of every workflow.
    pub iterations: Option<u64>,
    /// `max_rps` of the plan.
    pub max_rps: Option<u64>,
    /// Without its thresholds.
    pub no_thresholds: bool,
    /// No workflow waits for its `start_time`.
    pub at_once: bool,
}

impl RawPlan {
    /// Gives every workflow whose executor has such an option the other value. What somebody might
    /// not expect of that is told in words.
    ///
    /// # Errors
    /// No workflow has one of the options; the plan is changed in part.
    pub fn change(&mut self, changes: &Changes) -> Result<Vec<String>, String> {
        let mut told = Vec::new();
        self.max_rps = changes.max_rps.or(self.max_rps);
        self.thresholds = self.thresholds.take().filter(|_| !changes.no_thresholds);
        for (_, workflow) in self.workflows.iter_mut().flat_map(RawMap::iter_mut) {
            workflow.start_time = workflow.start_time.filter(|_| !changes.at_once);
        }
        if let Some(iterations) = changes.iterations {
            self.count(iterations, changes.vus);
        } else if let (Some(vus), Some(duration)) = (changes.vus, changes.duration) {
            // As in k6, both together are a test of their own.
            self.steady(vus, duration, &mut told);
        }
        if let Some(vus) = changes.vus {
            self.each("vus", |workflow| workflow.vus = Some(vus))?;
        }
        if let Some(duration) = changes.duration {
            self.each("duration", |workflow| workflow.duration = Some(duration))?;
        }
        Ok(told)
    }

    /// Every workflow does so many iterations in all, whatever its executor was: what somebody
    /// wants who tries a plan.
    fn count(&mut self, iterations: u64, vus: Option<u32>) {
        for (_, workflow) in self.workflows.iter_mut().flat_map(RawMap::iter_mut) {
            let takes = |executor| executors::options(executor).contains(&"iterations");
            let own = workflow.vus.filter(|_| workflow.executor.is_some_and(takes));
            let most = u32::try_from(iterations).unwrap_or(u32::MAX).max(1);
            let vus = vus.or(own).unwrap_or(1).min(most);
            *workflow = RawWorkflow {
                executor: Some(RawExecutor::SharedIterations),
                iterations: Some(iterations),
                vus: Some(vus),
                ..plain(std::mem::take(workflow))
            };
        }
    }

    /// Every workflow that has no such options becomes one with so many VUs for so long.
    fn steady(&mut self, vus: u32, duration: RawDuration, told: &mut Vec<String>) {
        for (name, workflow) in self.workflows.iter_mut().flat_map(RawMap::iter_mut) {
            let has_both = |executor| {
                let options = executors::options(executor);
                options.contains(&"vus") && options.contains(&"duration")
            };
            let arrives = |executor| executors::options(executor).contains(&"pre_allocated_vus");
            if workflow.executor.is_some_and(arrives) {
                told.push(format!(
                    "`{name}` has VUs now that ask as fast as they are answered, and no rate: \
                     `--max-rps` limits it"
                ));
            }
            if !workflow.executor.is_some_and(has_both) {
                *workflow = RawWorkflow {
                    executor: Some(RawExecutor::ConstantVus),
                    vus: Some(vus),
                    duration: Some(duration),
                    max_duration: None,
                    ..plain(std::mem::take(workflow))
                };
            }
        }
    }

    fn each(&mut self, name: &str, set: impl Fn(&mut RawWorkflow)) -> Result<(), String> {
        let takes = |executor| executors::options(executor).contains(&name);
        let mut has_any = false;
        for (_, workflow) in self.workflows.iter_mut().flat_map(RawMap::iter_mut) {
            if workflow.executor.is_some_and(takes) {
                set(workflow);
                has_any = true;
            }
        }
        let all = RawExecutor::ALL.into_iter().filter(|executor| takes(*executor));
        let owners = || all.map(RawExecutor::name).collect::<Vec<_>>().join(", ");
        let wrong = || {
            let owners = owners();
            format!(
                "`{name}` is an option of {owners}: no workflow is one; `--vus` and `--duration` \
                 together are taken for any"
            )
        };
        if has_any { Ok(()) } else { Err(wrong()) }
    }
}

/// A workflow without what is said of its load.
fn plain(of: RawWorkflow) -> RawWorkflow {
    RawWorkflow {
        executor: None,
        vus: None,
        iterations: None,
        duration: None,
        max_duration: of.max_duration,
        stages: None,
        rate: None,
        time_unit: None,
        max_vus: None,
        start_vus: None,
        start_rate: None,
        pre_allocated_vus: None,
        graceful_ramp_down: None,
        warm_up: None,
        ..of
    }
}
