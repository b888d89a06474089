//! Fault classes, each on or off per seed, and the schedule of faults that a seed draws.
//!
//! Every class draws from its own streams, keyed by node, so that switching one off moves no fault
//! of another.

mod lies;
mod overload;
mod schedule;
mod shapes;
mod strangers;
mod wear;

pub use lies::{FORGED, JOBS_AHEAD, lies};
pub use overload::Slowness;
pub use schedule::schedule;
pub use strangers::strange;

use hyperscale_core::input::Sample;

use crate::ids::{HostIx, HostRange, Place};
use crate::layout::{Group, Layout};
use crate::streams::{Stream, Streams};

macro_rules! classes {
    ($($(#[$doc:meta])* $name:ident = $id:literal, $ppm:literal;)*) => {
        /// A kind of fault.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Class { $($(#[$doc])* $name,)* }

        impl Class {
            /// All of them.
            pub const ALL: &[Class] = &[$(Class::$name,)*];

            /// What the command line calls it.
            pub const fn id(self) -> &'static str {
                match self { $(Class::$name => $id,)* }
            }

            /// How many seeds in a million have it.
            const fn ppm(self) -> u32 {
                match self { $(Class::$name => $ppm,)* }
            }
        }
    };
}

classes! {
    /// Messages are lost.
    Loss = "loss", 500_000;
    /// Messages arrive twice.
    Dup = "dup", 450_000;
    /// Messages overtake each other.
    Reorder = "reorder", 450_000;
    /// Some messages are very slow.
    Spike = "spike", 450_000;
    /// Bits flip on the wire.
    Damage = "damage", 450_000;
    /// Links are cut: both ways, one way, flapping, between sets of nodes.
    Partition = "partition", 450_000;
    /// Gates die and start again.
    CrashGate = "crash-gate", 480_000;
    /// Managers die and start again.
    CrashManager = "crash-manager", 480_000;
    /// Workers die and start again.
    CrashWorker = "crash-worker", 450_000;
    /// A worker dies for good, and of every group at most a minority.
    Gone = "gone", 420_000;
    /// Everything dies at once and starts again.
    Blackout = "blackout", 270_000;
    /// Two sides that see each other only by way of one node.
    Bridge = "bridge", 270_000;
    /// Every node sees only its neighbours.
    Ring = "ring", 270_000;
    /// Links come and go.
    Flap = "flap", 290_000;
    /// A datacenter is cut off from the gates.
    Apart = "apart", 290_000;
    /// A member's disk is lost; it comes back with another.
    Wipe = "wipe", 500_000;
    /// An operator puts a new member in the place of another.
    Change = "change", 450_000;
    /// A node is asked to leave, and started again.
    Drain = "drain", 330_000;
    /// Processes stand still, some for longer than a confirmation lasts; engines go on.
    Pause = "pause", 450_000;
    /// Clocks start anywhere.
    Offset = "offset", 800_000;
    /// Clocks run at other rates, within the bound.
    Drift = "drift", 700_000;
    /// A clock runs beyond the bound, or steps: promises that rest on clocks are waived.
    DriftBeyond = "drift-beyond", 340_000;
    /// A crash tears what was not synced.
    Torn = "torn", 850_000;
    /// A crash loses what was not synced.
    LostWrites = "lost-writes", 850_000;
    /// Some syncs take very long.
    SlowSync = "slow-sync", 400_000;
    /// A sync fails, which ends the process.
    FailSync = "fail-sync", 420_000;
    /// A leader is asked to leave and hears nothing any more of its group.
    Depose = "depose", 400_000;
    /// A leader is cut off from one member, and then from the others while they start again.
    Amnesia = "amnesia", 400_000;
    /// Gates do not cope, and are asked far more than they take.
    Overload = "overload", 420_000;
    /// Processes run as an older or a newer minor, and come back as another.
    Skew = "skew", 300_000;
    /// The machines of workers run out of processor or memory.
    Strain = "strain", 420_000;
    /// A node that is no member of a group talks to its members, and others lie to its leader.
    Stranger = "stranger", 300_000;
    /// Stored files are lost, or bits of them turn.
    Spoil = "spoil", 450_000;
    /// The target answers some requests with errors.
    Errors = "errors", 450_000;
    /// The target takes seconds for some requests.
    Tail = "tail", 350_000;
    /// The target never answers some requests.
    Hang = "hang", 350_000;
    /// The target is slow, or refuses everything, for a while.
    Brownout = "brownout", 600_000;
    /// The target is slower the more is asked of it.
    Crowd = "crowd", 350_000;
    /// A disk is full or hangs: no sync ends for many seconds.
    HungDisk = "hung-disk", 620_000;
    /// Every sync of a disk, or of all of a group, takes a second or two.
    SlowDisk = "slow-disk", 580_000;
    /// Nodes come back with files that have other timers, and that retire who is gone.
    Retune = "retune", 560_000;
    /// A node accepts and does not read: what is sent to it arrives later, all at once.
    Clog = "clog", 580_000;
    /// A node gets the processor only now and then.
    Starve = "starve", 560_000;
    /// A node dies again and again while it starts.
    Relapse = "relapse", 580_000;
    /// Everybody is asked to leave at once, and started again.
    Shutdown = "shutdown", 560_000;
    /// Clocks that were fast become as slow, and the other way round.
    Swerve = "swerve", 560_000;
    /// What a disk held is not what it holds: see `host::disk::damage`.
    Rot = "rot", 900_000;
    /// Every connection breaks at once, those of clients too.
    Reset = "reset", 370_000;
    /// The links to a node carry few bytes a second.
    Narrow = "narrow", 370_000;
    /// Messages of one kind are held back, while all others pass.
    Withhold = "withhold", 380_000;
    /// Of the messages to a node, the newest arrives first.
    Lifo = "lifo", 370_000;
    /// Nodes hear in the order of drawn priorities, which change at a few points (PCT).
    Pct = "pct", 370_000;
}

impl Class {
    /// The class that the command line calls so.
    pub fn named(id: &str) -> Option<Class> {
        Class::ALL.iter().copied().find(|class| class.id() == id)
    }

    /// Whether the seed is one of those with few faults.
    pub fn is_sparse(streams: Streams) -> bool {
        streams.draw(Stream::Swarm, 1 << 40, 0).chance(100_000)
    }

    /// Whether the seed may have the classes from [`Class::HungDisk`] on; the others have those
    /// from [`Class::Rot`] on. Together they would leave no job alone.
    pub fn is_worn(streams: Streams) -> bool {
        !Self::is_sparse(streams) && streams.draw(Stream::Swarm, 1 << 40, 2).chance(400_000)
    }

    /// Whether the only worker of a sparse seed dies.
    pub fn is_lonely(streams: Streams) -> bool {
        let is_drawn = streams.draw(Stream::Swarm, 1 << 40, 1).chance(250_000);
        Self::is_sparse(streams) && is_drawn
    }

    /// The classes of a seed. One seed in ten has nothing but dying workers and clocks, so that
    /// bounds which hold only when nothing else is in the way are judged, too.
    pub fn of_seed(streams: Streams, without: &[Class]) -> Vec<Class> {
        let sparse = Self::is_sparse(streams);
        let is_worn = Self::is_worn(streams);
        let is_on = |class: &&Class| {
            let drawn = streams.draw(Stream::Swarm, **class as u64, 0).chance(class.ppm());
            let on = match class {
                Class::CrashWorker => drawn || sparse,
                Class::Gone | Class::Offset | Class::Drift => drawn,
                _ if **class >= Class::Rot => drawn && !sparse && !is_worn,
                _ => drawn && !sparse && (is_worn || **class < Class::HungDisk),
            };
            on && !without.contains(class)
        };
        Class::ALL.iter().filter(is_on).copied().collect()
    }
}

/// A directed link: from where to where.
pub type Link = (Place, Place);

/// Both directions of the links between a node and others.
pub fn both_ways(
    host: HostIx,
    others: impl IntoIterator<Item = HostIx>,
) -> impl Iterator<Item = Link> {
    let pairs = others.into_iter().map(move |other| (Place::from(host), Place::from(other)));
    pairs.flat_map(|(host, other)| [(host, other), (other, host)])
}

/// One fault, at a true time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fault {
    /// A process dies.
    Crash {
        /// Which node.
        host: HostIx,
        /// Between two effects of its next step that has some, rather than between steps.
        between: bool,
        /// How long it stays dead; `None`: for good.
        down: Option<u64>,
        /// The class it belongs to.
        class: Class,
    },
    /// The leader of a group dies.
    CrashLeader {
        /// Which group.
        group: Group,
        /// How long it stays dead.
        down: u64,
        /// The class it belongs to.
        class: Class,
    },
    /// A member dies and comes back with an empty disk that wants the place of the old one, if its
    /// group can bear that.
    Replace {
        /// Which node.
        host: HostIx,
        /// How long it stays dead.
        down: u64,
        /// The class it belongs to.
        class: Class,
    },
    /// The leader of a group is asked to leave, and from then on hears nothing of the others.
    Depose {
        /// Which group.
        group: Group,
        /// How long it hears nothing.
        span: u64,
        /// How long it has to leave.
        patience: u64,
        /// How long it stays dead then.
        down: u64,
    },
    /// The leader of a group is cut off from one member; later the others die and start again, cut
    /// off from the leader as well.
    Forget {
        /// Which group.
        group: Group,
        /// Which of the members that are led is cut off first.
        first: u16,
        /// How long until the others are.
        after: u64,
        /// How long all are.
        span: u64,
        /// How long the others stay dead.
        down: u64,
    },
    /// A node is asked to leave.
    Drain {
        /// Which node.
        host: HostIx,
        /// How long it has to do so.
        patience: u64,
        /// How long it stays dead then.
        down: u64,
    },
    /// A drained node, or one that ran out of time, ends.
    Leave {
        /// Which node.
        host: HostIx,
        /// Of which life.
        life: u32,
        /// How long it stays dead.
        down: u64,
    },
    /// A process stands still, its engine does not.
    Pause {
        /// Which node.
        host: HostIx,
        /// For how long.
        span: u64,
    },
    /// Links are cut for a while.
    Cut {
        /// Directed.
        links: Vec<Link>,
        /// For how long.
        span: u64,
        /// The class it belongs to.
        class: Class,
    },
    /// The links of an earlier cut are healed.
    Heal {
        /// Directed.
        links: Vec<Link>,
    },
    /// The next sync of a disk that begins takes so long.
    SlowSync {
        /// Which node.
        host: HostIx,
        /// How long.
        span: u64,
    },
    /// For a while every sync of a disk takes longer, whichever process begins it.
    Drag {
        /// Which node.
        host: HostIx,
        /// For how long.
        span: u64,
        /// How much longer.
        each: u64,
        /// The class it belongs to.
        class: Class,
    },
    /// The time of a node that was asked to leave is nearly up.
    Quit {
        /// Which node.
        host: HostIx,
    },
    /// A worker's process learns how busy its machine is.
    Strain {
        /// Which node.
        host: HostIx,
        /// How busy.
        sample: Sample,
    },
    /// The next sync of a disk fails.
    FailSync {
        /// Which node.
        host: HostIx,
        /// How long the process stays dead then.
        down: u64,
    },
    /// A node that is no member says something to one; if that leads, it is lied to as well.
    Accost {
        /// To which.
        host: HostIx,
        /// What it says is drawn from these.
        bits: u64,
    },
    /// A stored file of a node is lost or damaged, if it has any.
    Spoil {
        /// Which node.
        host: HostIx,
        /// Which file, and how, is drawn from these.
        bits: u64,
    },
    /// A gate does not cope at this moment.
    Slow {
        /// Which gate.
        host: HostIx,
        /// How badly.
        slowness: Slowness,
    },
    /// An operator is sure that everybody is upgraded, and rolls no voter back from here on.
    Operate {
        /// At which gate.
        host: HostIx,
        /// They finalize the upgrade, or want something that only the newest format has.
        finalizes: bool,
    },
}

impl Fault {
    /// What a fault of whoever leads a group does, given who does: faults of nodes and links, each
    /// after so long.
    pub fn aimed(self, leader: HostIx, members: HostRange) -> Faults {
        let led = members.filter(|host| *host != leader);
        match self {
            Fault::CrashLeader { down, class, .. } => {
                vec![(0, Fault::Crash { host: leader, between: false, down: Some(down), class })]
            }
            // Whom it tells to lead can be elected before it knows.
            Fault::Depose { span, patience, down, .. } => {
                let links = led.map(|host| (host.into(), leader.into())).collect();
                let cut = Fault::Cut { links, span, class: Class::Depose };
                vec![(0, cut), (0, Fault::Drain { host: leader, patience, down })]
            }
            // The one that is alone would stand; what the others promised before they started again
            // must hold them back.
            Fault::Forget { first, after, span, down, .. } => {
                let mut led: Vec<HostIx> = led.collect();
                let alone = led.remove(usize::from(first) % led.len());
                let class = Class::Amnesia;
                let cut = |others: &[HostIx], span| {
                    let links = both_ways(leader, others.iter().copied()).collect();
                    Fault::Cut { links, span, class }
                };
                let mut faults = vec![(0, cut(&[alone], after + span)), (after, cut(&led, span))];
                let crash = |host| Fault::Crash { host, between: false, down: Some(down), class };
                faults.extend(led.into_iter().map(|host| (after, crash(host))));
                faults
            }
            other => vec![(0, other)],
        }
    }
}

/// Faults with their true times.
pub type Faults = Vec<(u64, Fault)>;

/// Who is there and how long faults go on.
#[derive(Clone, Copy, Debug)]
pub struct Ground {
    /// What the seed draws.
    pub streams: Streams,
    /// Who stands where.
    pub layout: Layout,
    /// Nodes and clients.
    pub places: u16,
    /// No fault begins after this true time.
    pub until: u64,
    /// How long a confirmation lasts.
    pub ttl: u64,
}
