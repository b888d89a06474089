//! Machines that run `hyperscale serve` as README has it: each with a network and a home of its
//! own, and no flag that a user would not need.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use hyperscale_runtime::trust::{Anchor, client_of_gates};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use sim::scenario::{Load, Node, Topology};
use tokio::runtime::Runtime;

use crate::files;
use crate::harness::{counter, declared, program, until};
use crate::network::Network;
use crate::real::runtime_in;
use crate::target::Target;

pub(crate) const LIMIT: Duration = Duration::from_secs(60);

/// Machines by their numbers; they end with this value.
#[derive(Debug)]
pub(crate) struct Fleet {
    processes: BTreeMap<u16, Child>,
    /// Machines that have another build than that under test.
    pub(crate) builds: BTreeMap<u16, String>,
    /// Descriptors that a machine may have.
    pub(crate) descriptors: u32,
    pub(crate) target: Target,
    runtime: Runtime,
    pub(crate) network: Network,
    pub(crate) dir: tempfile::TempDir,
}

impl Fleet {
    /// Places for so many; none runs.
    pub(crate) fn new(count: u16) -> Self {
        let topology =
            Topology { gates: 0, datacenters: 1, managers: 0, workers: count, cores: 1, room: 800 };
        let network = Network::new(topology);
        let runtime = runtime_in(&network);
        let target = Target::start(runtime.handle(), network.hub());
        let dir = tempfile::tempdir().unwrap();
        Self {
            processes: BTreeMap::new(),
            builds: BTreeMap::new(),
            descriptors: 4096,
            target,
            runtime,
            network,
            dir,
        }
    }

    /// Founds a cluster on a machine; gives what follows `serve` in the line that it prints.
    pub(crate) fn found(&mut self, machine: u16, args: &[&str]) -> Vec<String> {
        let before = self.log(machine).len();
        self.start(machine, args);
        until("the line for the others", LIMIT, || {
            let log = self.log(machine);
            assert!(!log[before..].contains("error: "), "{log}");
            let line = log[before..]
                .lines()
                .find_map(|line| line.trim().strip_prefix("hyperscale serve "))?;
            Some(line.split(' ').map(str::to_owned).collect())
        })
    }

    /// Starts `serve` with these arguments.
    pub(crate) fn start(&mut self, machine: u16, args: &[impl AsRef<str>]) {
        self.kill(machine);
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.home(machine).with_extension("log"))
            .unwrap();
        let mut command = self.command(machine);
        command
            .arg("serve")
            .args(args.iter().map(AsRef::as_ref))
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        self.processes.insert(machine, command.spawn().unwrap());
    }

    pub(crate) fn kill(&mut self, machine: u16) {
        // One that is frozen would not notice that its parent has ended.
        if self.processes.contains_key(&machine) {
            for child in self.children(machine) {
                let _ = kill_process(child, Signal::Cont);
            }
        }
        if let Some(mut child) = self.processes.remove(&machine) {
            let _ = child.kill();
            child.wait().unwrap();
        }
    }

    /// To all its processes, as a terminal or systemd does it.
    pub(crate) fn signal(&self, machine: u16, signal: Signal) {
        for child in self.children(machine) {
            let _ = kill_process(child, signal);
        }
        kill_process(Pid::from_child(&self.processes[&machine]), signal).unwrap();
    }

    /// The processes that it has started.
    pub(crate) fn children(&self, machine: u16) -> Vec<Pid> {
        let parent = format!("\nPPid:\t{}\n", self.processes[&machine].id());
        let all = fs::read_dir("/proc").unwrap().flatten().filter(|process| {
            fs::read_to_string(process.path().join("status")).is_ok_and(|of| of.contains(&parent))
        });
        all.filter_map(|of| Pid::from_raw(of.file_name().to_str()?.parse().ok()?)).collect()
    }

    /// Its exit code, once it has ended.
    pub(crate) fn ended(&mut self, machine: u16) -> Option<i32> {
        self.processes
            .get_mut(&machine)?
            .try_wait()
            .unwrap()
            .map(|status| status.code().unwrap_or(-1))
    }

    /// Its memory, in KiB.
    pub(crate) fn resident(&self, machine: u16) -> u64 {
        let status =
            fs::read_to_string(format!("/proc/{}/status", self.processes[&machine].id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    /// The command line, on a machine; words stand between spaces.
    pub(crate) fn tried(&self, machine: u16, line: &str) -> Output {
        self.command(machine).args(line.split(' ')).output().unwrap()
    }

    /// What it prints, when it succeeds.
    pub(crate) fn said(&self, machine: u16, line: &str) -> String {
        let output = self.tried(machine, line);
        assert!(output.status.success(), "{line}: {output:?}\n{}", self.log(machine));
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    /// What it complains of, when it fails.
    pub(crate) fn refused(&self, machine: u16, line: &str) -> String {
        let output = self.tried(machine, line);
        assert!(!output.status.success(), "{line}: {output:?}");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    }

    /// Waits until a machine's cluster has so many, and all are well.
    pub(crate) fn settled(&self, machine: u16, count: u16) -> String {
        let state = self.folder(machine).join("machine.json");
        until("it has joined", LIMIT, || state.exists().then_some(()));
        self.said(machine, &format!("machines wait --count {count} --timeout 60"))
    }

    /// Writes a plan of 100 numbered requests a second, and gives its file.
    pub(crate) fn plan(&self, key: &str, seconds: u64) -> String {
        let load = Load { rate: 100, seconds: seconds as u32, datacenters: 0, vus: 0 };
        self.file(&format!("{key}.yaml"), &files::plan(key, &load, &self.target.url()))
    }

    pub(crate) fn file(&self, name: &str, text: &str) -> String {
        fs::write(self.dir.path().join(name), text).unwrap();
        name.to_owned()
    }

    /// Waits for the first requests of a plan.
    pub(crate) fn running(&self, key: &str) {
        until("load runs", LIMIT, || (self.target.paths(key).len() > 20).then_some(()));
    }

    /// Holds the result of a job against what the target saw: nothing twice, and nothing that is
    /// neither reported nor declared. Gives the result.
    pub(crate) fn judged(&self, machine: u16, job: &str, key: &str, seconds: u64) -> Value {
        let output =
            self.tried(machine, &format!("watch {job} --quiet --summary json --timeout 120"));
        let result: Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        let served = self.target.served(key, Instant::now());
        let once: BTreeSet<_> = served.iter().map(|arrival| arrival.index).collect();
        assert_eq!(once.len(), served.len(), "{job}: a request came twice");
        let (seen, reported) = (served.len() as u64, counter(&result, "http_reqs"));
        let unsure = declared(&result, "unreported")
            .saturating_add(counter(&result, "http_reqs_interrupted"));
        assert!(
            seen <= seconds * 100 && seen <= reported.saturating_add(unsure),
            "{job}: {seen} came: {result}"
        );
        let missing = ["parked", "unserved"].map(|kind| declared(&result, kind)).into_iter();
        let told =
            missing.fold(reported + counter(&result, "dropped_iterations"), u64::saturating_add);
        let is_explained =
            told.saturating_add(unsure) >= seconds * 100 || result["status"] != "completed";
        assert!(is_explained, "{job}: {told} are accounted for: {result}");
        result
    }

    /// Runs where clients live.
    pub(crate) fn within<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> T {
        self.runtime.block_on(self.runtime.spawn(future)).unwrap()
    }

    /// The sum of the series of a machine whose lines begin so and have that in them.
    pub(crate) fn metric(&self, machine: u16, name: &str, label: &str) -> f64 {
        let client = client_of_gates(Anchor::default()).unwrap().no_proxy().build().unwrap();
        let request = client.get(format!("http://{}/metrics", self.addr(machine, 7403)));
        let text = self.within(async { request.send().await.unwrap().text().await.unwrap() });
        let lines = text
            .lines()
            .filter(|line| line.starts_with(&format!("hyperscale_{name}")) && line.contains(label));
        lines.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).sum()
    }

    pub(crate) fn addr(&self, machine: u16, port: u16) -> SocketAddr {
        SocketAddr::new(self.network.addr(Self::node(machine)), port)
    }

    /// Its place in the network.
    pub(crate) const fn node(machine: u16) -> Node {
        Node::Worker(0, machine)
    }

    pub(crate) fn folder(&self, machine: u16) -> PathBuf {
        self.home(machine).join(".local/state/hyperscale")
    }

    pub(crate) fn log(&self, machine: u16) -> String {
        fs::read_to_string(self.home(machine).with_extension("log")).unwrap_or_default()
    }

    fn home(&self, machine: u16) -> PathBuf {
        self.dir.path().join(format!("m{machine}"))
    }

    pub(crate) fn command(&self, machine: u16) -> Command {
        let mut command = self.network.command(Self::node(machine), "sh");
        command.args([
            "-c",
            &format!("ulimit -n {} && exec \"$0\" \"$@\"", self.descriptors),
            self.builds.get(&machine).map_or(program(), String::as_str),
        ]);
        command
            .env_clear()
            .env("PATH", std::env::var("PATH").unwrap())
            .env("HOME", self.home(machine));
        // All have the same host name, and share two cores.
        command.env("HYPERSCALE_NAME", format!("m{machine}")).env("HYPERSCALE_CORES", "1");
        if !self.network.has_cuts() {
            command.env("HYPERSCALE_LISTEN", self.addr(machine, 0).ip().to_string());
        }
        command.current_dir(self.dir.path()).stdin(Stdio::null());
        command
    }
}

impl Drop for Fleet {
    fn drop(&mut self) {
        for machine in self.processes.keys().copied().collect::<Vec<_>>() {
            self.kill(machine);
            if std::thread::panicking() {
                let log = self.log(machine);
                let last: Vec<_> = log.lines().rev().take(25).collect();
                println!("--- m{machine}, from its end\n{}", last.join("\n"));
            }
        }
    }
}
