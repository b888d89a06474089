//! A cluster as `cluster` prints it.

use hyperscale_runtime::api::view;

/// How the gate that answers copes, and what it refused since it started.
fn flow_lines(flow: &view::Flow) -> Vec<String> {
    let view::Flow { level, waiting, running, running_max, queued, delay_ms, .. } = flow;
    let (cpu, memory) = (flow.cpu_per_mille / 10, flow.memory_per_mille / 10);
    let mut lines = vec![
        format!("  jobs             {running}/{running_max} running, {waiting} waiting"),
        format!(
            "  load             {level}, {queued} inputs waiting, {delay_ms} ms late, \
             {cpu} % cpu, {memory} % memory, {} calls rate-limited",
            flow.limited
        ),
    ];
    for class in &flow.classes {
        let view::FlowClass { name, open, shed, dropped } = class;
        if *open > 0 || *shed > 0 || *dropped > 0 {
            lines.push(format!(
                "    {name:<14} {open} calls open, {shed} shed, {dropped} messages dropped"
            ));
        }
    }
    lines
}

pub(super) fn cluster_lines(cluster: &view::Cluster) -> Vec<String> {
    let ready = if cluster.ready { "ready" } else { "not ready" };
    let leader = cluster.leader.map_or("none known".to_owned(), |node| format!("n{node}"));
    let view::Cluster { gate, term, .. } = cluster;
    let mut lines = vec![format!("gate n{gate} {ready}, leader {leader}, term {term}")];
    for member in &cluster.members {
        let view::Member { node, disk, votes, standing } = member;
        let votes = if *votes { "voter" } else { "learner" };
        let session = cluster.sessions.iter().find(|session| session.gate == *node);
        let session = session.map_or("no session".to_owned(), |session| {
            format!("session {}, {} jobs", session.session, session.jobs)
        });
        let gate = format!("gate n{node}");
        lines.push(format!("  {gate:<16} {votes:<12} {standing}, {session}, disk {disk}"));
    }
    for datacenter in &cluster.datacenters {
        lines.extend(datacenter_lines(datacenter));
    }
    lines.extend(flow_lines(&cluster.flow));
    lines
}

/// What it has, and how it stands with the gate.
fn datacenter_lines(datacenter: &view::Datacenter) -> Vec<String> {
    let view::Datacenter { name, class, why, registration, reachability, circuit, .. } = datacenter;
    let view::Datacenter { workers, cores, leader, .. } = datacenter;
    let room =
        [datacenter.busy_per_mille, datacenter.promised_per_mille, datacenter.free_per_mille];
    let [busy, promised, free] = room.map(|per_mille| per_mille / 10);
    let room = format!("{busy} % busy, {promised} % promised, {free} % free");
    let leader = leader.map_or(String::new(), |leader| format!(", led by n{leader}"));
    let rtt = datacenter.rtt_p50_ms.zip(datacenter.rtt_p99_ms);
    let rtt = rtt.map_or("no round trip yet".to_owned(), |(half, most)| {
        format!("round trip {half} ms, p99 {most} ms")
    });
    let wait = datacenter.wait_ms.filter(|wait| *wait > 0);
    let wait = wait.map_or(String::new(), |ms| format!(", room in {} s", ms.div_ceil(1_000)));
    let draining = if datacenter.draining { ", draining" } else { "" };
    let mut lines = vec![
        format!("  {name:<16} {class:<12} {workers} workers, {cores} cores: {room}{wait}{leader}"),
        format!(
            "  {:<16} {reachability}, {registration}{draining}, {rtt}, circuit {circuit}: {why}",
            ""
        ),
    ];
    lines.extend(datacenter.rooms.iter().map(worker_line));
    let told = u32::try_from(datacenter.rooms.len()).unwrap_or(u32::MAX);
    if told > 0 && *workers > told {
        lines.push(format!("    and {} more workers", workers - told));
    }
    lines
}

fn worker_line(room: &view::Room) -> String {
    let view::Room { node, cores, draining, .. } = room;
    let worker = format!("worker n{node}");
    let [busy, promised, free] =
        [room.busy_per_mille, room.promised_per_mille, room.free_per_mille].map(|part| part / 10);
    let draining = if *draining { ", draining" } else { "" };
    let parts = format!("{busy} % busy, {promised} % promised, {free} % free");
    format!("    {worker:<14} {cores} cores: {parts}{draining}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn busy() -> view::Flow {
        view::Flow {
            level: "busy".to_owned(),
            waiting: 3,
            running: 64,
            running_max: 64,
            queued: 12,
            delay_ms: 230,
            cpu_per_mille: 720,
            memory_per_mille: 45,
            limited: 450,
            clients: 2,
            classes: vec![
                view::FlowClass { name: "control".to_owned(), open: 0, shed: 0, dropped: 0 },
                view::FlowClass { name: "telemetry".to_owned(), open: 1, shed: 9, dropped: 2 },
            ],
        }
    }

    #[test]
    fn a_cluster_is_shown_with_its_members_sessions_and_datacenters() {
        let alive = || "alive".to_owned();
        let cluster = view::Cluster {
            ready: true,
            gate: 1,
            leader: Some(2),
            term: 7,
            members: vec![
                view::Member { node: 1, disk: "d5".to_owned(), votes: true, standing: alive() },
                view::Member {
                    node: 3,
                    disk: "d6".to_owned(),
                    votes: false,
                    standing: "dead".into(),
                },
            ],
            sessions: vec![view::Session { gate: 1, session: 9, jobs: 2 }],
            datacenters: vec![view::Datacenter {
                name: "dc1".to_owned(),
                reachable: true,
                class: "healthy".to_owned(),
                why: "it has room".to_owned(),
                registration: "ready".to_owned(),
                reachability: "reachable".to_owned(),
                circuit: "closed".to_owned(),
                rtt_p50_ms: Some(12),
                rtt_p99_ms: Some(30),
                workers: 3,
                cores: 6,
                free: 5,
                busy_per_mille: 100,
                promised_per_mille: 20,
                free_per_mille: 880,
                leader: Some(11),
                rooms: vec![view::Room {
                    node: 21,
                    cores: 2,
                    busy_per_mille: 100,
                    promised_per_mille: 20,
                    free_per_mille: 880,
                    draining: true,
                }],
                ..view::Datacenter::default()
            }],
            flow: busy(),
        };
        let expected = [
            "gate n1 ready, leader n2, term 7",
            "  gate n1          voter        alive, session 9, 2 jobs, disk d5",
            "  gate n3          learner      dead, no session, disk d6",
            "  dc1              healthy      3 workers, 6 cores: 10 % busy, 2 % promised, \
             88 % free, led by n11",
            "                   reachable, ready, round trip 12 ms, p99 30 ms, circuit closed: \
             it has room",
            "    worker n21     2 cores: 10 % busy, 2 % promised, 88 % free, draining",
            "    and 2 more workers",
            "  jobs             64/64 running, 3 waiting",
            "  load             busy, 12 inputs waiting, 230 ms late, 72 % cpu, 4 % memory, \
             450 calls rate-limited",
            "    telemetry      1 calls open, 9 shed, 2 messages dropped",
        ];
        assert_eq!(cluster_lines(&cluster), expected);
    }
}
