//! Every series of `/metrics`. Those of a node have the labels `role` and `node`.

use std::fmt;

use hyperscale_core::flow::Class;
use hyperscale_core::ids::NodeId;
use hyperscale_core::stat::Stat;
use hyperscale_core::vitals::GroupVitals;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, text};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use super::{Sight, Source, Watched};
use crate::driver::Pulse;
use crate::outputs::Delivery;
use crate::transport::Cause;

type Labels = Vec<(&'static str, String)>;
type Series = (Labels, Box<dyn EncodeMetric>);
/// A name, its help, and a node's value if it has one.
type Gauge = (&'static str, &'static str, fn(&Seen<'_>) -> Option<f64>);

const GAUGES: [Gauge; 11] = [
    ("ready", "1 unless the node is in trouble.", |of| flag(of.sight.vitals.trouble.is_none())),
    ("work", "Live jobs of gates, parts of managers, runs of a worker.", |of| {
        Some(of.sight.vitals.work as f64)
    }),
    ("inbox_depth", "Inputs that wait for the node.", |of| Some(of.sight.queued as f64)),
    ("hold_depth", "Effects that wait for its disk.", |of| Some(of.sight.held as f64)),
    ("peers_connected", "Nodes that it has a link to.", |of| Some(of.sight.reached as f64)),
    ("group_leader", "1 while it leads its group.", |of| flag(of.group()?.leads)),
    ("group_term", "Its term.", |of| Some(of.group()?.term.get() as f64)),
    ("group_committed_index", "Its last committed entry.", |of| {
        Some(of.group()?.committed.get() as f64)
    }),
    ("group_voters", "Members of its group that vote.", |of| {
        Some(of.group()?.members.iter().filter(|(_, votes)| *votes).count() as f64)
    }),
    ("lease_margin_seconds", "Until the first confirmation of a worker's runs ends.", |of| {
        Some(of.sight.vitals.lease_margin?.as_secs_f64())
    }),
    ("certificate_expiry_timestamp_seconds", "When its certificate ends.", |of| {
        Some(of.sight.expires?.as_secs_f64())
    }),
];

/// One node at one instant.
struct Seen<'a> {
    node: NodeId,
    source: &'a Source,
    sight: Sight,
}

pub(super) fn text(watched: Watched) -> String {
    let (mut registry, mut out) = (Registry::with_prefix("hyperscale"), String::new());
    registry.register_collector(Box::new(watched));
    // A string takes everything.
    let _ = text::encode(&mut out, &registry);
    out
}

impl Collector for Watched {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let nodes = self.nodes.iter().map(|(node, source)| Seen {
            node: *node,
            source,
            sight: source.sight(),
        });
        let nodes: Vec<_> = nodes.collect();
        let out = &mut encoder;
        let version = vec![("version", env!("CARGO_PKG_VERSION").to_owned())];
        family(out, "build_info", "Always 1.", vec![(version, gauge(1.0))])?;
        let answers =
            self.answers.iter().map(|(code, n)| (vec![("code", code.to_string())], count(*n)));
        family(out, "api_requests", "Answers of the API.", answers.collect())?;
        let displaced = vec![(Labels::new(), count(self.displaced))];
        family(
            out,
            "api_displaced",
            "Connections of the API that made room for others.",
            displaced,
        )?;
        let silent = self.silent.map(|silent| (Labels::new(), gauge(silent as f64)));
        family(
            out,
            "machines_silent",
            "Machines that this gate does not hear.",
            Vec::from_iter(silent),
        )?;
        let lost = self.workers_lost.map(|lost| (Labels::new(), count(lost)));
        family(
            out,
            "worker_restarts",
            "Processes of its worker that were lost.",
            Vec::from_iter(lost),
        )?;
        outputs(out, &self.outputs.deliveries())?;

        let mut of_nodes = |name: &str, help, series: &dyn Fn(&Seen<'_>) -> Vec<Series>| {
            family(out, name, help, nodes.iter().flat_map(series).collect())
        };
        for (name, help, value) in GAUGES {
            of_nodes(name, help, &|of| Vec::from_iter(value(of).map(|is| of.plain(gauge(is)))))?;
        }
        of_nodes("trouble", "1 for what keeps a node from being ready.", &|of| {
            Vec::from_iter(of.sight.vitals.trouble.map(|why| of.by("reason", why, gauge(1.0))))
        })?;
        of_nodes("messages_dropped", "Messages for which there was no link or no room.", &|of| {
            let all = Class::ALL.into_iter().zip(of.sight.dropped);
            all.map(|(class, n)| of.by("class", class, count(n))).collect()
        })?;
        of_nodes("peers_refused", "Connections of peers that were turned away.", &|of| {
            let all = Cause::ALL.into_iter().zip(of.sight.refused);
            all.map(|(cause, n)| of.by("reason", cause, count(n))).collect()
        })?;
        of_nodes("fsync_duration_seconds", "Writes to the journal, with their sync.", &|of| {
            Vec::from_iter(of.member().map(|pulse| of.plain(Box::new(pulse.syncs.clone()))))
        })?;
        of_nodes("commit_duration_seconds", "From an entry in the log to its commit.", &|of| {
            Vec::from_iter(of.member().map(|pulse| of.plain(Box::new(pulse.commits.clone()))))
        })?;
        Stat::ALL.iter().enumerate().try_for_each(|(place, stat)| {
            let counted = |of: &Seen<'_>| {
                Vec::from_iter(of.sight.counters.get(place).map(|n| of.plain(count(*n))))
            };
            of_nodes(stat.name(), stat.help(), &counted)
        })
    }
}

impl Seen<'_> {
    fn group(&self) -> Option<&GroupVitals> {
        self.sight.vitals.group.as_ref()
    }

    /// Of a node that has a group.
    fn member(&self) -> Option<&Pulse> {
        match self.source {
            Source::Here(_, pulse) => self.group().map(|_| pulse),
            Source::Child(_) => None,
        }
    }

    fn plain(&self, metric: Box<dyn EncodeMetric>) -> Series {
        (vec![("role", self.source.role().to_string()), ("node", self.node.to_string())], metric)
    }

    /// With one more label, whose value is the name of a variant.
    fn by(
        &self,
        label: &'static str,
        of: impl fmt::Debug,
        metric: Box<dyn EncodeMetric>,
    ) -> Series {
        let (mut labels, metric) = self.plain(metric);
        labels.push((label, format!("{of:?}").to_lowercase()));
        (labels, metric)
    }
}

/// By their places among the outputs: where they go is a name.
fn outputs(out: &mut DescriptorEncoder<'_>, all: &[Delivery]) -> fmt::Result {
    let counts = |of: fn(&Delivery) -> u64| {
        let labels = |at: usize| vec![("output", at.to_string()), ("kind", all[at].kind.clone())];
        all.iter().enumerate().map(|(at, one)| (labels(at), count(of(one)))).collect()
    };
    family(out, "output_sent", "Rows, writes or files that an output took.", counts(|of| of.sent))?;
    family(out, "output_dropped", "Those that it will never get.", counts(|of| of.dropped))
}

fn family(
    out: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    all: Vec<Series>,
) -> fmt::Result {
    let Some((_, first)) = all.first() else { return Ok(()) };
    let mut family = out.encode_descriptor(name, help, None, first.metric_type())?;
    all.iter().try_for_each(|(labels, metric)| metric.encode(family.encode_family(labels)?))
}

fn gauge(value: f64) -> Box<dyn EncodeMetric> {
    Box::new(ConstGauge::new(value))
}

fn count(value: u64) -> Box<dyn EncodeMetric> {
    Box::new(ConstCounter::new(value))
}

fn flag(is: bool) -> Option<f64> {
    Some(u8::from(is).into())
}
