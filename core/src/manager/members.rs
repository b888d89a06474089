//! The managers and workers of the datacenter as members: which worker to prefer for something new.
//! No run ends because of it.

use std::time::Duration;

use crate::config::ManagerConfig;
use crate::ids::{BootId, NodeId};
use crate::lease::FOLLOWERS_HEAR_EVERY;
use crate::machine::{Cx, Machine as _};
use crate::membership::{Input, MemberRole, Membership, Narrator, Standing};
use crate::time::Instant;
use crate::wire::Message;

/// Workers that are known to live have sent a heartbeat within so many of their intervals.
const BEATS_MISSED: u32 = 30;

/// Whether the files of workers name this manager.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Listing {
    /// Nothing tells.
    Unknown,
    /// Since then a worker lives, as members say, and none has beaten.
    Doubted(Instant),
    /// That has lasted too long.
    Missing,
    /// One has beaten.
    Listed,
}

/// What is known of who lives.
#[derive(Debug)]
pub(super) struct Members {
    pub(super) all: Membership,
    /// How often a worker beats.
    beats: Duration,
    listing: Listing,
    narrator: Narrator,
}

impl Members {
    /// As a follower begins.
    pub(super) fn new(config: &ManagerConfig, boot: BootId) -> Self {
        let me = (config.node, MemberRole::Manager, boot);
        let peers = (config.consensus.peers.clone(), MemberRole::Manager);
        let beats = config.lease.heartbeat_interval();
        let all = Membership::new(config.membership, me, peers);
        Self {
            all: all.with_beats(beats * FOLLOWERS_HEAR_EVERY),
            beats,
            listing: Listing::Unknown,
            narrator: Narrator::default(),
        }
    }

    /// Takes an input.
    pub(super) fn handle(&mut self, cx: &mut Cx<'_>, input: Input) {
        for event in self.all.handle(cx, input) {
            self.narrator.tell(cx.now(), event);
        }
    }

    /// A message came directly from a node; a worker's heartbeat names its life.
    pub(super) fn on_heard(&mut self, cx: &mut Cx<'_>, node: NodeId, msg: &Message) {
        let mut life = None;
        if let Message::Heartbeat(beat) = msg {
            life = Some((MemberRole::Worker, beat.boot));
            self.listing = Listing::Listed;
        }
        if life.is_some() || self.all.standing(node).is_some() {
            self.handle(cx, Input::Heard { node, life });
        }
    }

    /// Time has passed.
    pub(super) fn on_wake(&mut self, now: Instant) {
        let has_workers = || {
            self.all
                .members()
                .any(|one| one.role == MemberRole::Worker && one.standing == Standing::Alive)
        };
        self.listing = match self.listing {
            Listing::Listed => Listing::Listed,
            _ if !has_workers() => Listing::Unknown,
            Listing::Unknown => Listing::Doubted(now),
            Listing::Doubted(since) if now.since(since) > self.beats * BEATS_MISSED => {
                tracing::error!(
                    "no worker talks to this manager: add it to the `managers` of each"
                );
                Listing::Missing
            }
            lasting @ (Listing::Doubted(_) | Listing::Missing) => lasting,
        };
    }

    /// Whether workers live and none talks to this manager: as the leader it would stop all load.
    pub(super) fn is_unlisted(&self) -> bool {
        self.listing == Listing::Missing
    }

    /// How often a worker's heartbeat reaches this node from here on.
    pub(super) fn on_leader_changed(&mut self, cx: &mut Cx<'_>, is_led: bool) {
        let every = if is_led { self.beats } else { self.beats * FOLLOWERS_HEAR_EVERY };
        self.handle(cx, Input::Beats(every));
    }
}
