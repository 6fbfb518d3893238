//! The past of the cluster: its state at earlier moments, and its leaders.

use everview_cluster::sim::{NodeStatus, Status};
use everview_cluster::{Health, NodeId};
use everview_core::{Epoch, Position, Timestamp};

use super::reader::RegionsSeen;

#[cfg(test)]
mod tests;

/// The maximum number of moments that are kept.
const MAX_MOMENTS: usize = 4_096;

/// The longest time between two kept moments, in milliseconds, even if nothing changes.
const MAX_GAP_MS: i64 = 1_000;

/// The maximum number of terms that are kept, since more could not be told apart on a line.
const MAX_TERMS: usize = 200;

/// The recorded past of the cluster.
#[derive(Debug, Default)]
pub(super) struct ClusterPast {
    /// Sorted by time, and so by position.
    moments: Vec<Moment>,
    terms: Vec<Term>,
}

/// The state of the cluster at a moment.
#[derive(Debug, Clone)]
pub(super) enum ObservedCluster {
    /// Nodes that share one log.
    OneLog(Status),
    /// Regions with a log each.
    PerRegion(RegionsSeen),
}

impl ObservedCluster {
    pub(super) const fn now(&self) -> Timestamp {
        match self {
            Self::OneLog(status) => status.now,
            Self::PerRegion(seen) => seen.now,
        }
    }

    /// Returns the health of the page's client: if its data is current.
    pub(super) fn health(&self) -> Option<Health> {
        match self {
            // The page is the first client.
            Self::OneLog(status) => status.followers.first().map(|follower| follower.health),
            Self::PerRegion(seen) => Some(seen.health()),
        }
    }

    /// Returns the last event that the page's client has.
    fn position(&self) -> Position {
        match self {
            Self::OneLog(status) => {
                status.followers.first().map_or(Position::START, |follower| follower.position)
            }
            Self::PerRegion(seen) => seen.position,
        }
    }

    /// Returns true if anything but time and events has changed since `before`.
    fn differs_from(&self, before: &Self) -> bool {
        match (before, self) {
            (Self::OneLog(before), Self::OneLog(now)) => nodes_differ(before, now),
            (Self::PerRegion(before), Self::PerRegion(now)) => regions_differ(before, now),
            _ => true,
        }
    }
}

#[derive(Debug)]
pub(super) struct Moment {
    pub(super) observed: ObservedCluster,
    /// The last event that the page's client had then and still has. For regions with a log each,
    /// the last event that was made until then.
    pub(super) position: Position,
    /// True if anything but time and events had changed.
    is_change: bool,
}

/// A term of a leader, or a time without one. It lasts until the next term.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Term {
    pub(super) leader: Option<NodeId>,
    pub(super) epoch: Epoch,
    pub(super) since: Timestamp,
    pub(super) position: Position,
}

impl ClusterPast {
    /// Records the present state of the cluster.
    pub(super) fn note(&mut self, observed: ObservedCluster) {
        let position = observed.position();
        let now = observed.now();
        // Events that were removed cannot be shown, so their moments move to the last one left.
        let later = |at: Position| position < at;
        let moments = self.moments.iter_mut().rev().take_while(|moment| later(moment.position));
        moments.for_each(|moment| moment.position = position);
        let terms = self.terms.iter_mut().rev().take_while(|term| later(term.position));
        terms.for_each(|term| term.position = position);

        let last = self.moments.last();
        let is_change = last.is_none_or(|last| observed.differs_from(&last.observed));
        let is_news = last.is_none_or(|last| {
            last.position != position || MAX_GAP_MS <= now.millis_since(last.observed.now())
        });
        if let ObservedCluster::OneLog(status) = &observed {
            self.note_term(status, position);
        }
        if is_change || is_news {
            self.moments.push(Moment { observed, position, is_change });
            self.thin();
        }
    }

    /// Finds the positions of moments again after the log was reordered.
    pub(super) fn relocate(&mut self, position_at: impl Fn(Timestamp) -> Position) {
        for moment in &mut self.moments {
            moment.position = position_at(moment.observed.now());
        }
    }

    fn note_term(&mut self, status: &Status, position: Position) {
        let is_same = |term: &Term| {
            term.leader == status.leader && (term.leader.is_none() || term.epoch == status.epoch)
        };
        if self.terms.last().is_some_and(is_same) {
            return;
        }
        let since = status.leads_since.unwrap_or(status.now);
        self.terms.push(Term { leader: status.leader, epoch: status.epoch, since, position });
        let surplus = self.terms.len().saturating_sub(MAX_TERMS);
        self.terms.drain(..surplus);
    }

    /// Drops moments if there are too many: half of those at which only time or events had changed
    /// and, if that is not enough, the oldest.
    fn thin(&mut self) {
        if self.moments.len() <= MAX_MOMENTS {
            return;
        }
        let mut is_kept = false;
        self.moments.retain(|moment| {
            is_kept ^= !moment.is_change;
            moment.is_change || is_kept
        });
        let surplus = self.moments.len().saturating_sub(MAX_MOMENTS / 2);
        let surplus = if self.moments.len() < MAX_MOMENTS { 0 } else { surplus };
        self.moments.drain(..surplus);
    }

    /// Returns the first moment at which the client had an event as its last, or with `by`, the
    /// last such moment that is not later.
    pub(super) fn at(&self, position: Position, by: Option<Timestamp>) -> Option<&Moment> {
        let (first, end) = self.span(position);
        let span = self.moments.get(first..end)?;
        let wanted = by.map_or(0, |by| {
            span.partition_point(|moment| moment.observed.now() <= by).saturating_sub(1)
        });
        span.get(wanted)
    }

    /// Returns the times at which the client got an event and the next one, as far as known.
    pub(super) fn times(&self, position: Position) -> Option<(Timestamp, Timestamp)> {
        let (first, end) = self.span(position);
        let until = self.moments.get(end).or_else(|| self.moments.last())?;
        Some((self.moments.get(first)?.observed.now(), until.observed.now()))
    }

    /// Returns the range of moments of an event. Not every event has one, so it may be that of the
    /// next event that has, or the last of all.
    fn span(&self, position: Position) -> (usize, usize) {
        let last = self.moments.last().map_or(position, |last| last.position);
        let position = position.min(last);
        let first = self.moments.partition_point(|moment| moment.position < position);
        let known = self.moments.get(first).map_or(position, |moment| moment.position);
        (first, self.moments.partition_point(|moment| moment.position <= known))
    }

    /// Returns the last event that the client had at a time.
    pub(super) fn position_at(&self, time: Timestamp) -> Position {
        let next = self.moments.partition_point(|moment| moment.observed.now() <= time);
        let moment = next.checked_sub(1).and_then(|last| self.moments.get(last));
        moment.map_or_else(Position::default, |moment| moment.position)
    }

    /// Returns the moments from one time to another, as far as they are kept.
    pub(super) fn between(&self, from: Timestamp, to: Timestamp) -> &[Moment] {
        let first = self.moments.partition_point(|moment| moment.observed.now() < from);
        let end = self.moments.partition_point(|moment| moment.observed.now() <= to);
        self.moments.get(first..end).unwrap_or_default()
    }

    /// Returns the terms, the oldest first.
    pub(super) fn terms(&self) -> &[Term] {
        &self.terms
    }
}

/// Returns true if anything but time and events has changed.
fn nodes_differ(before: &Status, now: &Status) -> bool {
    let follows = |status: &Status| {
        let follower = status.followers.first();
        follower.map(|one| (one.node, one.epoch, matches!(one.health, Health::Live)))
    };
    let plays = |node: &NodeStatus| (node.state, node.role, node.epoch, node.leader);
    let suspects = |node: &NodeStatus| {
        node.peers.iter().filter(|peer| peer.is_suspected).map(|peer| peer.id).collect::<Vec<_>>()
    };
    let pairs = || before.nodes.iter().zip(&now.nodes);
    before.leader != now.leader
        || before.epoch != now.epoch
        || follows(before) != follows(now)
        || pairs().any(|(before, now)| plays(before) != plays(now))
        || pairs().any(|(before, now)| suspects(before) != suspects(now))
}

fn regions_differ(before: &RegionsSeen, now: &RegionsSeen) -> bool {
    let pairs = before.regions.iter().zip(&now.regions);
    before.at != now.at
        || before.silent_since != now.silent_since
        || pairs
            .into_iter()
            .any(|(before, now)| (before.state, &before.links) != (now.state, &now.links))
}
