//! What a seed draws for the files of nodes.

use std::time::Duration;

use hyperscale_core::config::{
    AdmissionConfig, FilesConfig, GateConfig, LeaseConfig, ManagerConfig, MembershipConfig,
};
use hyperscale_core::consensus::ConsensusConfig;
use hyperscale_core::health::HealthConfig;
use hyperscale_core::plan::THREAD_ROOM;

use crate::faults::Class;
use crate::ids::{DatacenterIx, HostIx};
use crate::streams::{Cursor, Stream, Streams};

/// Files come in several windows.
const FILES: FilesConfig =
    FilesConfig { bytes_max: 5_000, window: 800, kept_for: Duration::from_secs(5) };

/// Who speaks once a second by a clock at half its speed is silent for three by a fast one.
pub(super) const UNHEARD: Duration = Duration::from_secs(10);

pub(super) fn configs(
    streams: Streams,
    top: &mut Cursor,
    lease: LeaseConfig,
) -> (GateConfig, ManagerConfig) {
    let ms = |top: &mut Cursor, of: &[u64]| Duration::from_millis(top.pick(of));
    let mut gate = GateConfig::new(HostIx::new(0).node_id(), Vec::new());
    gate.resend_after = ms(top, &[200, 500]);
    gate.checkpoint_entries = top.pick(&[4, 20, 10_000]);
    let mut patience = streams.cursor(Stream::Topology, 4);
    let (is_hasty, is_curt) = (patience.chance(50_000), patience.chance(40_000));
    gate.accept_within = Duration::from_millis(if is_hasty { 2_000 } else { 30_000 });
    gate.result_grace = Duration::from_millis(if is_curt { 1_500 } else { 60_000 });
    slow(&mut gate.consensus, top.pick(&[1, 1, 2, 4]));
    let mut manager =
        ManagerConfig::new(HostIx::new(0).node_id(), DatacenterIx::new(0).to_string());
    manager.lease = lease;
    if is_hasty || is_curt {
        // What no gate wants any more is given up before the case is over.
        manager.begin_within = Duration::from_millis(6_000);
    }
    manager.start_delay = ms(top, &[20, 100]);
    manager.prepare_timeout = ms(top, &[2_000, 5_000]);
    manager.replace_wait = ms(top, &[500, 3_000, 10_000]);
    manager.cores_wait = ms(top, &[20_000, 60_000]);
    manager.resend_after = ms(top, &[200, 500]);
    manager.checkpoint_entries = top.pick(&[8, 40, 10_000]);
    slow(&mut manager.consensus, top.pick(&[1, 1, 1, 2]));
    // On a cursor of their own, so that no other draw shifts.
    let mut roles = streams.cursor(Stream::Topology, 3);
    manager.gate_silence = ms(&mut roles, &[1_500, 4_000, 300_000]);
    manager.stuck_after = ms(&mut roles, &[1_500, 4_000, 120_000]);
    gate.alone_after = ms(&mut roles, &[2_500, 2_500, 10_000]);
    manager.alone_after = gate.alone_after;
    gate.health = health(streams);
    gate.admission = admission(streams);
    manager.reports_per_second =
        streams.cursor(Stream::Pressure, 0).pick(&[5_000, 5_000, 5_000, 1, 2, 4, 8]);
    let mut members = streams.cursor(Stream::Topology, 1 << 33);
    (gate.files, manager.files) = (FILES, FILES);
    (gate.membership, manager.membership) = (membership(&mut members), membership(&mut members));

    (gate, manager)
}

/// Drawn plans are light: only where cores offer little is room short.
pub(super) fn room(streams: Streams) -> u32 {
    let drawn = streams.cursor(Stream::Topology, 5).pick(&[THREAD_ROOM, 12, 5, 2, 1, 1]);
    if Class::is_sparse(streams) { THREAD_ROOM } else { drawn }
}

/// What gates take from clients.
fn admission(streams: Streams) -> AdmissionConfig {
    let mut cursor = streams.cursor(Stream::Flow, 1 << 32);
    AdmissionConfig {
        jobs_running_max: cursor.pick(&[1, 1, 1, 2, 64]),
        submissions: cursor.pick(&[0, 1, 2, 50]),
        questions: cursor.pick(&[0, 10, 30, 500]),
        lists: cursor.pick(&[5, 100]),
        queue_patience: Duration::from_millis(cursor.pick(&[500, 3_000, 30_000])),
    }
}

/// How patiently gates judge datacenters: as in production, or faster, so that short cases see it.
fn health(streams: Streams) -> HealthConfig {
    let mut cursor = streams.cursor(Stream::Topology, 3);
    let mut ms = |of: &[u64]| Duration::from_millis(cursor.pick(of));
    HealthConfig {
        probe_every: ms(&[500, 1_000]),
        suspect_after: ms(&[2_000, 3_000]),
        unreachable_after: ms(&[4_000, 4_000, 10_000]),
        failure_lasts: ms(&[1_000, 5_000]),
        recovery_step: ms(&[1_000, 10_000]),
        flap_hold: ms(&[5_000, 60_000]),
        correlated_hold: ms(&[10_000, 60_000]),
        circuit_open: ms(&[2_000, 10_000]),
        route_hold: ms(&[1_000, 30_000]),
        spill_wait: ms(&[1_000, 60_000]),
        ..HealthConfig::default()
    }
}

fn membership(cursor: &mut Cursor) -> MembershipConfig {
    let ms = Duration::from_millis;
    let period = cursor.pick(&[500, 1_000, 1_000, 2_000]);
    let suspicion_min = cursor.pick(&[400, 750, 1_500]);
    MembershipConfig {
        period: ms(period),
        probe_timeout: ms(period / 2),
        resend_after: ms(period / 8),
        proxies: cursor.pick(&[0, 1, 3, 3]),
        suspicion_min: ms(suspicion_min),
        suspicion_max: ms(suspicion_min * cursor.pick(&[1, 4, 8])),
        confirmations: cursor.pick(&[1, 3, 3]),
        dead_kept: ms(cursor.pick(&[20_000, 120_000])),
    }
}

/// A group whose members are far from each other takes longer timers.
fn slow(consensus: &mut ConsensusConfig, factor: u32) {
    consensus.heartbeat *= factor;
    consensus.silence *= factor;
    consensus.election_min *= factor;
    consensus.election_max *= factor;
}

/// Where files differ, the timers of a life are those of its case or so many times shorter.
pub(super) const RETUNED: u32 = 3;

/// The timers that promises rest on, as long as any file has them. Oracles judge by these.
pub(super) fn lengthen(gate: &mut GateConfig, manager: &mut ManagerConfig) {
    for consensus in [&mut gate.consensus, &mut manager.consensus] {
        *consensus = ConsensusConfig::default();
        slow(consensus, RETUNED);
    }
    manager.lease.ttl = Duration::from_secs(1) * RETUNED;
    gate.session_ttl = Duration::from_secs(1) * RETUNED;
}
