//! A case: everything a seed draws before the first event.

mod epochs;
mod settings;

use std::time::Duration;

use hyperscale_core::config::{
    DatacenterConfig, GateConfig, LeaseConfig, ManagerConfig, MembershipConfig, WorkerConfig,
};
use hyperscale_core::consensus::ConsensusConfig;
use hyperscale_core::flow::WINDOW;
use hyperscale_core::ids::Boot;
use hyperscale_core::invariant::Inv;
use hyperscale_core::lease::grantor_wait;
use hyperscale_core::plan::{Plan, THREAD_ROOM};

use crate::client_profile::ClientProfile;
use crate::engine::{Stall, Target};
use crate::faults::{self, Class, Fault, Faults, Ground};
use crate::host::Clock;
use crate::ids::{ClientIx, DatacenterIx, HostIx, Place};
use crate::jobs::{self, JobSpec, SideRequest};
use crate::layout::Layout;
use crate::network::Weather;
use crate::plans;
use crate::streams::{Cursor, Stream, Streams};
use crate::world::Director;

pub use epochs::EPOCHS;
use settings::{RETUNED, UNHEARD, configs, room};

const MS: u64 = 1_000_000;

/// Everything drawn for a seed.
#[derive(Clone, Debug)]
pub struct Case {
    /// The seed.
    pub seed: u64,
    /// Who decides what happens.
    pub director: Director,
    /// Who stands where.
    pub layout: Layout,
    /// Fault classes that are on.
    pub classes: Vec<Class>,
    /// Cores of each worker.
    pub cores: Vec<u16>,
    /// Thousandths of each core for runs.
    pub room: u32,
    /// Clients.
    pub clients: u16,
    /// A clock per node.
    pub clocks: Vec<Clock>,
    /// Confirmations.
    pub lease: LeaseConfig,
    /// What the network does while faults go on.
    pub weather: Weather,
    /// An ordinary sync takes so long, nanoseconds: shortest and longest.
    pub sync_ns: (u64, u64),
    /// How the target behaves.
    pub target: Target,
    /// What clients submit.
    pub jobs: Vec<JobSpec>,
    /// What else is asked about their jobs.
    pub side_requests: Vec<SideRequest>,
    /// Faults in the order of their times.
    pub faults: Faults,
    /// A death between effects comes before the one at this place; `None`: it is drawn.
    pub fatal_effect: Option<usize>,
    /// When faults stop, true time.
    pub calm_from: u64,
    /// What every gate's configuration has in common.
    pub gate: GateConfig,
    /// What every manager's configuration has in common.
    pub manager: ManagerConfig,
}

impl Case {
    /// What `seed` draws, without some classes.
    pub fn drawn(seed: u64, without: &[Class]) -> Self {
        Self::lasting(seed, without, None)
    }

    /// The same as a case that ages for so many epochs; `None`: if the seed draws that.
    pub fn lasting(seed: u64, without: &[Class], epochs: Option<u16>) -> Self {
        let streams = Streams::new(seed);
        let mut top = streams.cursor(Stream::Topology, 2);
        let least = 1 + u16::from(Class::is_sparse(streams));
        let workers = top.pick(&[1, 2, 3, 3, 4, 5, 5, 6, 8, 12, 20]).max(least);
        let workers = if Class::is_lonely(streams) { 1 } else { workers };
        let layout = match Layout::drawn(streams, workers) {
            // The worker that dies must have had something to do.
            several if Class::is_sparse(streams) => several.first_datacenter(),
            layout => layout,
        };
        let is_aged = ClientProfile::of(streams, layout) == ClientProfile::Aged;
        let mut case = epochs::aged(
            Self::of_layout(seed, without, layout),
            epochs.or(is_aged.then_some(EPOCHS)),
        );
        case.jobs
            .extend(jobs::rested(streams, case.calm_from).filter(|_| !Class::is_sparse(streams)));
        case.jobs.extend(case.rivals());
        case.clients = case.jobs.len() as u16;
        case
    }

    /// Where every run takes a core, jobs come together once faults have long stopped, each of
    /// which wants all cores but one. Gates do not see that in time; the datacenter has to.
    fn rivals(&self) -> Vec<JobSpec> {
        let cores: u16 = self.cores.iter().sum();
        let is_tight = self.room == 1 && self.layout.datacenters().len() == 1;
        let are_taken = self.gate.admission.jobs_running_max > 1 && !self.has(Class::Skew);
        if !is_tight || !are_taken || !(3..=12).contains(&cores) {
            return Vec::new();
        }
        let patience = self.manager.alone_after + self.gate.session_ttl;
        let at = self.calm_from + patience.as_nanos() as u64 + 3_000 * MS;
        let plan = plans::abreast(cores - 1);
        let job =
            |n| JobSpec { at, key: format!("rival-{n}"), plan: plan.clone(), cancel_at: None };
        (0..3).map(job).collect()
    }

    /// What `seed` draws beside its layout.
    pub fn of_layout(seed: u64, without: &[Class], layout: Layout) -> Self {
        let streams = Streams::new(seed);
        let classes = Class::of_seed(streams, without);
        let mut top = streams.cursor(Stream::Topology, 0);
        let least = 1 + u16::from(Class::is_sparse(streams));
        let workers = layout.all_workers().len();
        let cores: Vec<u16> =
            (0..workers).map(|_| top.pick(&[1_u16, 1, 2, 3, 4]).max(least)).collect();
        let calm_from = top.within(9_000, 20_000) * MS;
        let mut jobs = jobs::drawn(streams, layout, calm_from);
        if Class::is_sparse(streams) {
            jobs.truncate(1);
            let steady = lone_plan(&mut top);
            jobs[0].plan = ClientProfile::of(streams, layout).first_plan(streams).unwrap_or(steady);
            jobs[0].cancel_at = None;
        }
        let clients = jobs.len() as u16;
        let lease = LeaseConfig {
            ttl: Duration::from_millis(top.pick(&[1_000, 2_000, 3_000])),
            drift_ppm: top.pick(&[10_000, 50_000, 200_000, 200_000]),
        };
        let (mut gate, mut manager) = configs(streams, &mut top, lease);
        if classes.contains(&Class::Retune) {
            settings::lengthen(&mut gate, &mut manager);
        }
        let profile = ClientProfile::of(streams, layout);
        if profile == ClientProfile::GatesCutOff {
            manager.gate_silence = Duration::from_millis(1_500);
        } else if profile == ClientProfile::Frozen {
            manager.stuck_after = Duration::from_millis(1_500);
        }
        if classes.contains(&Class::DriftBeyond) {
            (gate.alone_after, manager.alone_after) = (UNHEARD, UNHEARD);
        }
        let ground = Ground {
            streams,
            layout,
            places: layout.hosts().len() as u16 + clients,
            until: calm_from - 500 * MS,
            ttl: lease.ttl.as_nanos() as u64,
        };
        Self {
            seed,
            director: Director::Seed,
            clocks: Clock::drawn(streams, &classes, layout, lease),
            layout,
            weather: Weather::drawn(streams, &classes),
            sync_ns: top.pick(&[(50_000, 400_000), (500_000, 4 * MS), (3 * MS, 25 * MS)]),
            target: Target {
                stall: Stall::drawn(streams, layout),
                ..Target::drawn(streams, &classes, calm_from)
            },
            side_requests: jobs::side_requests(streams, profile, &jobs, calm_from),
            jobs,
            faults: faults::schedule(&classes, ground),
            fatal_effect: None,
            calm_from,
            classes,
            cores,
            room: room(streams),
            clients,
            lease: manager.lease,
            gate,
            manager,
        }
    }

    /// The reference cluster: 5 workers, 500 arrivals per second for 60 s, the faults of a median
    /// seed.
    pub fn reference(seed: u64) -> Self {
        let mut case = Self::drawn(seed, &[]);
        case.classes = vec![Class::Loss, Class::Dup, Class::Pause, Class::Offset, Class::Drift];
        let streams = Streams::new(seed);
        let ttl = Duration::from_secs(3);
        case.lease = LeaseConfig { ttl, drift_ppm: 10_000 };
        case.layout = Layout::new(1, &[(1, 5)]);
        let manager = case.layout.managers(DatacenterIx::new(0)).at(0);
        case.manager = ManagerConfig::new(manager.node_id(), DatacenterIx::new(0).to_string());
        case.gate = GateConfig::new(HostIx::new(0).node_id(), Vec::new());
        case.cores = vec![1; 5];
        case.room = THREAD_ROOM;
        case.clients = 1;
        case.side_requests = Vec::new();
        case.clocks = Clock::drawn(streams, &case.classes, case.layout, case.lease);
        let (delay_min, delay_max) = (100_000, MS);
        case.weather =
            Weather { delay_min, delay_max, loss_ppm: 5_000, dup_ppm: 5_000, ..Weather::default() };
        case.sync_ns = (500_000, 4 * MS);
        case.target = Target { fastest: 4, spread: 6, failing_ppm: 1_000, ..Target::default() };
        let plan = plans::steady(500, 60);
        case.jobs =
            vec![JobSpec { at: 1_000 * MS, key: "reference".into(), plan, cancel_at: None }];
        case.calm_from = 62_000 * MS;
        let class = Class::CrashWorker;
        case.faults = vec![
            (
                12_000 * MS,
                Fault::Crash { host: HostIx::new(3), between: true, down: Some(500 * MS), class },
            ),
            (25_000 * MS, Fault::Pause { host: HostIx::new(4), span: 900 * MS }),
            (40_000 * MS, Fault::Pause { host: manager, span: 400 * MS }),
        ];
        case
    }

    /// Nodes and clients; a scenario is one of them.
    pub fn places(&self) -> u16 {
        let scenario = u16::from(self.director != Director::Seed);
        self.layout.hosts().len() as u16 + self.clients + scenario
    }

    /// Where a client is.
    pub fn place_of(&self, client: ClientIx) -> Place {
        Place::new(self.layout.hosts().len() as u16 + client.get())
    }

    /// Who is at a client's place.
    pub fn client_at(&self, place: Place) -> ClientIx {
        ClientIx::new(place.get() - self.layout.hosts().len() as u16)
    }

    /// A node that no configuration and no log names.
    pub fn stranger(&self) -> HostIx {
        HostIx::new(self.places() + 1)
    }

    /// Whether a fault class is on.
    pub fn has(&self, class: Class) -> bool {
        self.classes.contains(&class)
    }

    /// Whether what the ground truth finds broken by itself counts, given the clocks.
    pub fn owes(&self, inv: Inv) -> bool {
        !matches!(inv, Inv::RunExclusive | Inv::IndexOnce) || !self.has(Class::DriftBeyond)
    }

    /// Cores of the worker at this place.
    pub fn cores_of(&self, host: HostIx) -> u16 {
        self.cores[usize::from(host) - self.layout.voters().len()]
    }

    /// The configuration of the gate at this place.
    pub fn gate_config(&self, host: HostIx, boot: Boot) -> GateConfig {
        // The worst for sessions: the founder has every timer long, whoever succeeds it short.
        let worst = Boot { entropy: if host.get() == 0 { 0 } else { u64::MAX }, ..boot };
        let boot = if Streams::new(self.seed).draw(Stream::Boot, 1 << 43, 0).chance(400_000) {
            worst
        } else {
            boot
        };
        let datacenters = self.layout.datacenters().map(|datacenter| DatacenterConfig {
            name: datacenter.to_string(),
            managers: self.layout.managers(datacenter).map(HostIx::node_id).collect(),
        });
        GateConfig {
            node: host.node_id(),
            datacenters: datacenters.collect(),
            consensus: self.consensus(host, boot, &self.gate.consensus),
            session_ttl: self.gate.session_ttl / self.haste(boot, 0),
            ..self.gate.clone()
        }
    }

    /// The configuration of the manager at this place of a datacenter.
    pub fn manager_config(
        &self,
        host: HostIx,
        boot: Boot,
        datacenter: DatacenterIx,
    ) -> ManagerConfig {
        ManagerConfig {
            node: host.node_id(),
            datacenter: datacenter.to_string(),
            consensus: self.consensus(host, boot, &self.manager.consensus),
            lease: self.lease_of(boot, self.manager.lease),
            ..self.manager.clone()
        }
    }

    /// What a member knows of its group from the start.
    fn consensus(&self, host: HostIx, boot: Boot, common: &ConsensusConfig) -> ConsensusConfig {
        let group = self.layout.group_of(host);
        let members = group.map(|group| self.layout.members(group)).unwrap_or_default();
        let peers = members.filter(|member| *member != host).map(HostIx::node_id).collect();
        let haste = self.haste(boot, 1);
        ConsensusConfig {
            peers,
            heartbeat: common.heartbeat / haste,
            silence: common.silence / haste,
            election_min: common.election_min / haste,
            election_max: common.election_max / haste,
            drift_ppm: self.lease.drift_ppm,
            ..common.clone()
        }
    }

    fn lease_of(&self, boot: Boot, common: LeaseConfig) -> LeaseConfig {
        LeaseConfig { ttl: common.ttl / self.haste(boot, 0), ..common }
    }

    /// How many times shorter one of its settings is in the file that a life reads.
    fn haste(&self, boot: Boot, setting: u32) -> u32 {
        if self.has(Class::Retune) && boot.entropy >> setting & 1 == 1 { RETUNED } else { 1 }
    }

    /// An operator writes into all files that a node is gone for good.
    pub fn retire(&mut self, host: HostIx) {
        self.gate.consensus.retired.push(host.node_id());
        self.manager.consensus.retired.push(host.node_id());
    }

    /// The configuration of the worker at this place of a datacenter.
    pub fn worker_config(
        &self,
        host: HostIx,
        boot: Boot,
        datacenter: DatacenterIx,
    ) -> WorkerConfig {
        WorkerConfig {
            node: host.node_id(),
            cores: self.cores_of(host),
            room: self.room,
            managers: self.layout.managers(datacenter).map(HostIx::node_id).collect(),
            lease: self.lease_of(boot, self.lease),
            membership: self.manager.membership,
            files: self.manager.files,
        }
    }

    /// How long, in true nanoseconds, after the faults stop every job must be terminal and
    /// forgotten. Computed from configured timeouts and the plans; clocks may be slow by the
    /// bound.
    pub fn liveness_bound(&self) -> u64 {
        let manager = &self.manager;
        let wait = grantor_wait(self.lease.ttl, self.lease.drift_ppm);
        let resend = manager.resend_after.max(self.gate.resend_after) * 16;
        let per_workflow =
            manager.prepare_timeout * 2 + manager.cores_wait + manager.replace_wait + wait * 3;
        // A part may find no datacenter for as long as an offer may go unanswered.
        let placing = self.gate.accept_within * 2;
        let mut bound = resend * 6 + wait * 2 + self.gate.result_grace + placing + WINDOW * 6;
        bound += Duration::from_nanos(self.target.stall.map_or(0, |stall| stall.span));
        for job in &self.jobs {
            for workflow in job.plan.workflows.iter() {
                bound += workflow.executor.planned_duration() + workflow.graceful_stop;
                bound += per_workflow + workflow.start_time;
            }
            bound += job.plan.cleanup_timeout;
        }
        let slow = 1_000_000 - u128::from(self.worst_drift_ppm()).min(900_000);
        (bound.as_nanos() * 1_000_000 / slow) as u64
    }

    /// How long, in true nanoseconds, after the faults stop every group has one leader that all of
    /// its members know. A member that joins or lost its disk has to catch up first.
    pub fn agreement_bound(&self) -> u64 {
        let slowest = |config: &ConsensusConfig| config.election_max * 20 + config.heartbeat * 40;
        let bound = slowest(&self.gate.consensus).max(slowest(&self.manager.consensus));
        let delay = Duration::from_nanos(self.weather.delay_max) * 200;
        (bound + delay).as_nanos() as u64 * 2
    }

    /// How long, in true nanoseconds, after the faults stop every member takes those for living
    /// that live. Local health has to recover first, period by stretched period.
    pub fn members_bound(&self) -> u64 {
        let members = self.layout.hosts().len() as u32 * 4 + 100;
        let slowest =
            |config: &MembershipConfig| config.period * members + config.suspicion_max * 2;
        let bound = slowest(&self.gate.membership).max(slowest(&self.manager.membership));
        bound.as_nanos() as u64 * 2
    }

    /// The largest deviation of a clock of this case or its configuration, millionths.
    pub fn worst_drift_ppm(&self) -> u32 {
        let clocks = self.clocks.iter().map(|clock| clock.drift_ppm.unsigned_abs()).max();
        clocks.unwrap_or(0).max(self.lease.drift_ppm)
    }
}

/// What the only job of a case runs. More than 1,000 arrivals per second are several shards.
fn lone_plan(top: &mut Cursor) -> Plan {
    let rate = top.within(20, 300);
    let rate = if rate > 200 { rate * 10 } else { rate };
    plans::steady(rate, top.within(8, 12))
}
