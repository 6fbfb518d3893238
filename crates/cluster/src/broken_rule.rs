//! Rules that a simulated cluster can break on purpose, to show that the checks notice.

use alloc::format;
use core::fmt;

use everview_core::Position;
use everview_core::command::Command;

use crate::Replication;

/// A rule that a simulated cluster can break on purpose.
///
/// Only the simulator can set one. A real node, follower or server has no way to do so.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weakness {
    /// Nodes accept writes of deposed leaders.
    NoFencing,
    /// An event counts as committed when only the leader has it.
    AckBeforeQuorum,
    /// Messages are sent before the state that they promise is on disk.
    AckBeforeSync,
    /// A repeated command is decided again.
    NoDeduplication,
    /// A candidate adopts the longest log, even of an older term.
    OldLogAdopted,
    /// A confirmation from an older term counts for the current one.
    StaleAckCounted,
    /// Events of earlier terms count as committed before a quorum has all of them.
    OldTermCounted,
    /// A restarted node has forgotten its promise.
    PromiseForgotten,
    /// A candidate leads without the events that it lacks.
    NoCatchUp,
    /// A candidate leads without any promise.
    NoPromise,
    /// A standby keeps events that its leader lacks.
    TailKept,
    /// A torn write counts as whole after a restart.
    TornWriteKept,
    /// A follower accepts an event although the one before it is missing.
    GapSkipped,
    /// A follower accepts an event that it already has.
    RepeatTaken,
    /// A follower keeps events that its leader lacks.
    RewindIgnored,
    /// A region appends changes of others to its merged log in the order of arrival.
    MergedByArrival,
    /// A region accepts a change although one of its causes is missing.
    CausesIgnored,
    /// A synchronous leader commits events that half of the replicas have.
    FewerReplicas,
    /// A server's events are appended although the stream has changed since its decision.
    VersionIgnored,
    /// A node lets a client continue although it no longer sends the events that the client lacks.
    HorizonIgnored,
    /// A client continues from a snapshot that could not be restored.
    DamagedSnapshotTaken,
}

impl Weakness {
    /// All rules.
    pub const ALL: [Self; 21] = [
        Self::NoFencing,
        Self::AckBeforeQuorum,
        Self::AckBeforeSync,
        Self::NoDeduplication,
        Self::OldLogAdopted,
        Self::StaleAckCounted,
        Self::OldTermCounted,
        Self::PromiseForgotten,
        Self::NoCatchUp,
        Self::NoPromise,
        Self::TailKept,
        Self::TornWriteKept,
        Self::GapSkipped,
        Self::RepeatTaken,
        Self::RewindIgnored,
        Self::MergedByArrival,
        Self::CausesIgnored,
        Self::FewerReplicas,
        Self::VersionIgnored,
        Self::HorizonIgnored,
        Self::DamagedSnapshotTaken,
    ];

    /// Returns the name used in reports.
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoFencing => "no fencing",
            Self::AckBeforeQuorum => "acknowledged before the quorum",
            Self::AckBeforeSync => "acknowledged before the sync",
            Self::NoDeduplication => "no deduplication",
            Self::OldLogAdopted => "an old term's log adopted",
            Self::StaleAckCounted => "a stale acknowledgement counted",
            Self::OldTermCounted => "an old term's events counted too soon",
            Self::PromiseForgotten => "a promise forgotten",
            Self::NoCatchUp => "leading without catching up",
            Self::NoPromise => "leading without a promise",
            Self::TailKept => "a standby's tail kept",
            Self::TornWriteKept => "a torn write kept",
            Self::GapSkipped => "a gap skipped",
            Self::RepeatTaken => "a repeated event accepted",
            Self::RewindIgnored => "a rewind ignored",
            Self::MergedByArrival => "changes merged in order of arrival",
            Self::CausesIgnored => "a change before its causes",
            Self::FewerReplicas => "fewer replicas than promised",
            Self::VersionIgnored => "an append for another version accepted",
            Self::HorizonIgnored => "events skipped that are no longer sent",
            Self::DamagedSnapshotTaken => "a damaged snapshot used",
        }
    }
}

/// The rule that a node, a follower, a server or a region breaks; outside of the simulator, none.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct BrokenRule(pub(crate) Option<Weakness>);

impl BrokenRule {
    fn is(self, rule: Weakness) -> bool {
        self.0 == Some(rule)
    }

    pub(crate) fn accepts_deposed_leader(self) -> bool {
        self.is(Weakness::NoFencing)
    }

    /// Returns how many of `nodes` must have an event, the leader included.
    pub(crate) const fn confirmations(self, replication: Replication, nodes: usize) -> usize {
        match self.0 {
            Some(Weakness::AckBeforeQuorum) => 1,
            Some(Weakness::FewerReplicas) => Replication::Quorum.confirmations(nodes),
            _ => replication.confirmations(nodes),
        }
    }

    /// Changes a command's idempotency key, so that a repeated command is decided again.
    pub(crate) fn change_key(self, command: &mut Command, head: Position) {
        if self.is(Weakness::NoDeduplication)
            && let Some(key) = &mut command.idempotency_key
        {
            *key = format!("{key}@{head}");
        }
    }

    pub(crate) fn adopts_longest_log(self) -> bool {
        self.is(Weakness::OldLogAdopted)
    }

    pub(crate) fn counts_old_confirmation(self) -> bool {
        self.is(Weakness::StaleAckCounted)
    }

    pub(crate) fn commits_old_term_early(self) -> bool {
        self.is(Weakness::OldTermCounted)
    }

    pub(crate) fn leads_without_catching_up(self) -> bool {
        self.is(Weakness::NoCatchUp)
    }

    pub(crate) fn leads_without_promises(self) -> bool {
        self.is(Weakness::NoPromise)
    }

    pub(crate) fn keeps_tail(self) -> bool {
        self.is(Weakness::TailKept)
    }

    pub(crate) fn accepts_gap(self) -> bool {
        self.is(Weakness::GapSkipped)
    }

    pub(crate) fn accepts_repeated_event(self) -> bool {
        self.is(Weakness::RepeatTaken)
    }

    pub(crate) fn ignores_rewind(self) -> bool {
        self.is(Weakness::RewindIgnored)
    }

    pub(crate) fn merges_by_arrival(self) -> bool {
        self.is(Weakness::MergedByArrival)
    }

    pub(crate) fn ignores_causes(self) -> bool {
        self.is(Weakness::CausesIgnored)
    }

    pub(crate) fn ignores_version(self) -> bool {
        self.is(Weakness::VersionIgnored)
    }

    pub(crate) fn skips_events(self) -> bool {
        self.is(Weakness::HorizonIgnored)
    }

    pub(crate) fn uses_damaged_snapshot(self) -> bool {
        self.is(Weakness::DamagedSnapshotTaken)
    }
}

impl fmt::Display for Weakness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
