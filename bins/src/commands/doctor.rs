//! `doctor`: what this machine lacks for making load, and the command that mends it. It changes
//! nothing, and says of what it cannot read that it does not know.

use std::path::Path;

use hyperscale_runtime::host::Host;
use hyperscale_runtime::load::http::failure::{local_ports, open_files_max};
use hyperscale_runtime::summary::{Sheet, Tone, several};

use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

/// Fewer files or ports than this end a test long before a core does.
const CONNECTIONS: u64 = 25_000;
const CLOCK: &str = "sys/devices/system/clocksource/clocksource0/current_clocksource";
const GOVERNOR: &str = "sys/devices/system/cpu/cpu0/cpufreq/scaling_governor";
const REUSE: &str = "proc/sys/net/ipv4/tcp_tw_reuse";

/// Something that a machine has, well or badly.
struct Finding {
    name: &'static str,
    /// What it is, and whether that will do.
    found: Option<(String, bool)>,
    /// What comes of it if not.
    harm: &'static str,
    fix: &'static str,
}

pub(super) fn print(color: bool) -> Result<Exit, Failure> {
    let mut sheet = Sheet::new(color);
    sheet.line(Tone::Plain, &machine());
    sheet.gap();
    tell(&mut sheet, findings(Path::new("/"), open_files_max(), local_ports()));
    sheet.gap();
    sheet.line(Tone::Plain, "What one plan needs: hyperscale run --dry-run PLAN");
    output::text(&sheet.into_text()).map(|()| Exit::Ok)
}

/// This machine in a few words.
pub(super) fn machine() -> String {
    let cores = several(Host::default().allowance().cores.into(), "core");
    format!("{} {} with {cores}", std::env::consts::OS, std::env::consts::ARCH)
}

fn findings(root: &Path, files: u64, ports: Option<u64>) -> [Finding; 5] {
    let enough = |count: u64| (count.to_string(), count >= CONNECTIONS);
    let setting = |path: &str, is_good: fn(&str) -> bool| {
        let text = std::fs::read_to_string(root.join(path)).ok()?;
        Some((text.trim().to_owned(), is_good(text.trim())))
    };
    [
        Finding {
            name: "open files",
            found: Some(enough(files)),
            harm: "there can be no more VUs than that",
            fix: match cfg!(target_os = "macos") {
                true => "sudo launchctl limit maxfiles 65536 200000 && ulimit -n 65536",
                false => "sudo prlimit --pid $$ --nofile=250000",
            },
        },
        Finding {
            name: "local ports",
            found: ports.map(enough),
            harm: "there can be no more connections to one host",
            fix: "sudo sysctl -w net.ipv4.ip_local_port_range='10000 65535'",
        },
        Finding {
            name: "reuse of ports",
            found: setting(REUSE, |value| value == "1"),
            harm: "some hundred new connections a second use them up",
            fix: "sudo sysctl -w net.ipv4.tcp_tw_reuse=1",
        },
        Finding {
            name: "clock source",
            found: setting(CLOCK, |name| !["hpet", "acpi_pm", "jiffies", "xen"].contains(&name)),
            harm: "reading it may cost more than a request",
            fix: "echo tsc | sudo tee /sys/devices/system/clocksource/*/current_clocksource",
        },
        Finding {
            name: "CPU governor",
            found: setting(GOVERNOR, |name| name == "performance"),
            harm: "cores change their speed, and so do runs",
            fix: "sudo cpupower frequency-set -g performance",
        },
    ]
}

fn tell(sheet: &mut Sheet, findings: [Finding; 5]) {
    for Finding { name, found, harm, fix } in findings {
        match found {
            None => sheet.marked(Tone::Plain, &format!("{name}: not known here")),
            Some((value, true)) => sheet.marked(Tone::Good, &format!("{name}: {value}")),
            Some((value, false)) => {
                sheet.marked(Tone::Doubtful, &format!("{name}: {value}; {harm}"));
                sheet.line(Tone::Plain, &format!("    {fix}"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_lacking_has_a_command() {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in [(CLOCK, "hpet\n"), (REUSE, "1\n")] {
            std::fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            std::fs::write(root.path().join(path), text).unwrap();
        }
        let mut sheet = Sheet::new(false);
        tell(&mut sheet, findings(root.path(), 1024, Some(28_232)));
        let text = sheet.into_text();
        for said in ["! open files: 1024", "✓ local ports", "! clock source: hpet", "- CPU gov"] {
            assert!(text.contains(said), "{said}: {text}");
        }
        assert_eq!(text.matches("sudo").count(), 2, "{text}");
    }
}
