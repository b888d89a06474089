//! What a cluster meets over weeks: disks that fill, files that are edited, machines that crawl,
//! and the day on which everything is stopped.

use super::shapes::MS;
use super::{Class, Fault, Faults, Ground};
use crate::ids::{HostIx, HostRange, Place};
use crate::streams::{Cursor, Stream};

/// The faults of one such class.
pub(super) fn faults(ground: Ground, class: Class, list: &mut Faults) {
    let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 45 | class as u64);
    let at = cursor.within(1_500 * MS, ground.until * 2 / 3);
    let mut spell = Spell { ground, class, cursor, at };
    list.extend(match class {
        Class::HungDisk | Class::SlowDisk => spell.drags(),
        Class::Retune => [spell.exiles(), spell.restarts()].concat(),
        Class::Clog | Class::Narrow | Class::Lifo => spell.around_one(),
        Class::Reset => spell.around_all(5, 300),
        Class::Withhold | Class::Pct => spell.around_all(500, 5_000),
        Class::Starve => spell.starvation(),
        Class::Relapse => spell.relapses(),
        Class::Shutdown => spell.shutdown(),
        _ => Vec::new(),
    });
}

/// One class at work, from a true time on.
struct Spell {
    ground: Ground,
    class: Class,
    cursor: Cursor,
    at: u64,
}

impl Spell {
    fn drags(&mut self) -> Faults {
        let (layout, class, at) = (self.ground.layout, self.class, self.at);
        let mut list = Vec::new();
        for members in layout.groups().take(2).map(|group| layout.members(group)) {
            let span = self.span(2_000, 9_000);
            let each = if class == Class::HungDisk { span } else { self.span(500, 2_000) };
            // The founder leads, unless something has happened to it.
            let one =
                if self.cursor.chance(600_000) { members.at(0) } else { self.any(members.clone()) };
            let is_shared = self.cursor.chance(200_000);
            let struck = members.filter(|host| is_shared || *host == one);
            list.extend(struck.map(|host| (at, Fault::Drag { host, span, each, class })));
        }
        list
    }

    /// Founders lead whatever their timers are. Cut off, they are succeeded by quicker members.
    fn exiles(&mut self) -> Faults {
        let (layout, class, at) = (self.ground.layout, self.class, 3_000 * MS);
        let exile = |members: HostRange| {
            let founder = members.at(0).into();
            let links = members
                .skip(1)
                .flat_map(|other| [(founder, other.into()), (other.into(), founder)]);
            (
                at.min(self.at),
                Fault::Cut { links: links.collect(), span: self.span(2_000, 4_000), class },
            )
        };
        let groups = layout.groups().map(|group| layout.members(group));
        groups.filter(|members| members.len() > 1).map(exile).collect()
    }

    /// One voter after the other reads its file again, and some workers.
    fn restarts(&mut self) -> Faults {
        let (mut list, class) = (Vec::new(), self.class);
        for host in self.ground.layout.hosts() {
            if !self.ground.layout.is_worker(host) || self.cursor.chance(200_000) {
                let at = self.cursor.within(1_500 * MS, self.ground.until);
                let down = Some(self.span(1, 200));
                list.push((at, Fault::Crash { host, between: false, down, class }));
            }
        }
        list
    }

    /// All links, for between so many milliseconds.
    fn around_all(&mut self, least: u64, most: u64) -> Faults {
        let all = (0..self.ground.places).map(Place::new);
        let links = all.clone().flat_map(|from| all.clone().map(move |to| (from, to)));
        let (links, span) =
            (links.filter(|(from, to)| from != to).collect(), self.span(least, most));
        vec![(self.at, Fault::Cut { links, span, class: self.class })]
    }

    /// The links to one node.
    fn around_one(&mut self) -> Faults {
        let all = self.ground.layout.hosts();
        let deaf = self.any(all.clone());
        let links = all.filter(|host| *host != deaf).map(|host| (host.into(), deaf.into()));
        let (links, span) = (links.collect(), self.span(300, 6_000));
        vec![(self.at, Fault::Cut { links, span, class: self.class })]
    }

    fn starvation(&mut self) -> Faults {
        let (host, span) = (self.any(self.ground.layout.hosts()), self.span(40, 400));
        let turns = (self.at..self.at + self.span(1_000, 5_000)).step_by((span + MS) as usize);
        turns.map(|at| (at, Fault::Pause { host, span })).collect()
    }

    fn relapses(&mut self) -> Faults {
        let (host, class) = (self.any(self.ground.layout.voters()), self.class);
        let relapse = |_| {
            let (at, down) = (self.at, self.cursor.within(MS, 100 * MS));
            // Within the first sync of its boot, or soon after it.
            self.at += down + self.cursor.pick(&[10_000, 300_000, 3 * MS, 60 * MS]);
            (at, Fault::Crash { host, between: false, down: Some(down), class })
        };
        (0..5).map(relapse).collect()
    }

    fn shutdown(&mut self) -> Faults {
        let (mut list, patience) = (Vec::new(), self.span(900, 3_000));
        for host in self.ground.layout.hosts() {
            let (at, down) = (self.at + self.span(0, 100), self.span(200, 1_500));
            list.push((at, Fault::Drain { host, patience, down }));
            list.push((at + patience * 2 / 3, Fault::Quit { host }));
        }
        list
    }

    fn any(&mut self, of: HostRange) -> HostIx {
        of.at(self.cursor.draw().below(of.len() as u64))
    }

    /// Between so many milliseconds, and over before faults stop.
    fn span(&mut self, least: u64, most: u64) -> u64 {
        self.cursor.within(least * MS, most * MS).min(self.ground.until - self.at)
    }
}
