//! The reports on a node and on the peers whose gossip it receives.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::Position;
use everview_sync::wire::{
    FollowerStatus, FollowersReport, Liveness, NodeStatus, SourceStatus, StatusReport, StoreStatus,
};

use super::followers::trace;
use super::incidents::{FollowerMoves, follower_moves, losses};
use super::observer::SAMPLE_INTERVAL;
use super::promotions::promotions;
use super::{MAX_GAP, lag, lock, millis, now_ms};
use crate::cluster::{PeerState, StatusGossip};
use crate::node::NodeFailure;
use crate::platform::metrics::{Fact, TimeInterval};
use crate::platform::version::VERSION;
use crate::services::Services;

/// The maximum number of followers of its own that a node lists.
const MAX_LISTED: usize = 500;

/// A node that runs sends a gossip message each second. After this time, its last one says nothing.
const GOSSIP_LIFE: Duration = Duration::from_secs(3);

/// How long a report waits for views that are busy.
const VIEWS_TIMEOUT: Duration = Duration::from_millis(250);

/// The maximum number of refused events that are told apart. Beyond it, one that two views refuse
/// counts twice.
const MAX_DISTINCT_REFUSED: usize = 10_000;

const DAY_MS: u64 = 86_400_000;

const NO_WRITES_TAKEN: &str = "the log takes no writes";

/// This node or another one.
#[derive(Debug)]
pub(super) struct ObservedPeer {
    pub(super) status: NodeStatus,
    pub(super) is_own: bool,
    /// The last time at which it is known to have had the whole log.
    pub(super) heard: Instant,
    gossip: Option<(Arc<StatusGossip>, Instant)>,
}

/// The events that views have refused, as they were last looked up.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RefusedEventsCache {
    events: u64,
    first: Option<u64>,
}

impl Services {
    /// Returns for how long the shared log has not answered, if it does not.
    pub(super) fn store_silence(&self, now: Instant) -> Option<Duration> {
        self.node.cluster.as_ref()?.members().store_silence(now)
    }

    /// Returns the part of that silence in which this node ran. Its own freeze says nothing about the store.
    pub(super) fn store_silence_while_awake(&self, now: Instant) -> Option<Duration> {
        let awake = lock(&self.status.awake).at(now);
        self.store_silence(now).filter(|_| MAX_GAP < awake).map(|silence| silence.min(awake))
    }

    /// Waits until a node that has just started or woken up knows whether the store responds.
    async fn wait_for_store_verdict(&self) {
        let is_open = |now| {
            self.store_silence(now).is_some() && self.store_silence_while_awake(now).is_none()
        };
        while is_open(Instant::now()) {
            tokio::time::sleep(SAMPLE_INTERVAL).await;
        }
    }

    /// Returns this node, and then the others by name.
    pub(super) fn peers(&self, now: Instant) -> Vec<ObservedPeer> {
        let mut own = NodeStatus::default();
        own.node = self.node.node_heartbeat().node;
        own.state = Liveness::Running;
        own.version = Some(VERSION.into());
        own.position = self.node.views.state().position.get();
        own.lag = lag(&self.node.feed, own.position, now);
        own.followers = self.status.followers.count();
        own.write_trouble = self
            .node
            .writer
            .failure()
            .or_else(|| lock(&self.status.stall).clone())
            .or_else(|| self.unfinished_transaction());
        own.is_stopping = self.node.is_draining();
        // These have fields of their own.
        let is_other = |it: &&NodeFailure| {
            !matches!(it, NodeFailure::Writes(_) | NodeFailure::OutOfTouch | NodeFailure::Draining)
        };
        own.trouble =
            self.node.health().worst_failure().filter(is_other).map(NodeFailure::to_string);
        let mut heard = now;
        let mut others = Vec::new();
        let mut blockage = None;
        if let Some(cluster) = &self.node.cluster {
            let members = cluster.members();
            own.role = members.role();
            own.address.clone_from(&members.own.address);
            own.zone.clone_from(&members.own.zone);
            heard = members.touched.unwrap_or(now);
            others = members.peer_states(now);
            blockage = members.blockage.lasting(MAX_GAP, now);
        }
        let own = ObservedPeer { status: own, is_own: true, heard, gossip: None };
        let mut all = vec![own];
        all.extend(others.into_iter().map(|other| self.peer(other, now)));
        // A node that gets no writes would not notice by itself.
        for peer in all.iter_mut().filter(|peer| blockage.is_some() && peer.writes()) {
            peer.status.write_trouble.get_or_insert_with(|| NO_WRITES_TAKEN.into());
        }
        let latest = all.iter().map(|peer| peer.status.position).max().unwrap_or_default();
        if self.node.feed.head().get() < latest && all[0].status.lag.events == 0 {
            // Its copy of the log lacks them, so it cannot know their age.
            all[0].status.lag.events = latest - all[0].status.position;
            all[0].status.lag.ms = None;
        }
        all
    }

    /// Returns the source as the node that reads it has reported it.
    pub(crate) fn source_of_others(&self) -> Option<SourceStatus> {
        let heard = self.node.cluster.as_ref()?.members().peer_states(Instant::now());
        let running = heard.into_iter().filter(|node| node.state == Liveness::Running);
        let gossips = running.filter_map(|node| node.gossip);
        gossips
            .filter(|(_, received)| received.elapsed() < GOSSIP_LIFE)
            .find_map(|(it, _)| it.source.clone())
    }

    fn peer(
        &self,
        PeerState { report, at, state, gossip }: PeerState,
        now: Instant,
    ) -> ObservedPeer {
        let gossip = gossip.filter(|(_, received)| at - *received < GOSSIP_LIFE);
        let mut status = NodeStatus::default();
        status.node = report.node;
        status.address = report.address;
        status.role = report.role;
        status.version = report.version;
        status.zone = report.zone;
        status.is_stopping = report.is_stopping;
        status.state = state;
        status.silent_ms = millis(now - at);
        status.position = report.head.saturating_sub(report.lag);
        status.followers = report.followers;
        // A node that runs is compared with the log as it was when the node reported its position.
        let mut compared = (status.position, at);
        if let Some((gossip, received)) = &gossip {
            status.write_trouble.clone_from(&gossip.write_trouble);
            status.trouble.clone_from(&gossip.trouble);
            status.position = status.position.max(gossip.position);
            status.followers = gossip.connected;
            compared = (gossip.position, *received);
        }
        if state != Liveness::Running {
            compared = (status.position, now);
        }
        status.lag = lag(&self.node.feed, compared.0, compared.1);
        ObservedPeer { status, is_own: false, heard: at, gossip }
    }

    /// Returns the followers that the nodes list, and those that nodes that are down had.
    fn traced(&self, peers: &[ObservedPeer], now: Instant) -> Vec<FollowerStatus> {
        let mut all = Vec::new();
        for peer in peers.iter().filter(|peer| peer.status.state == Liveness::Running) {
            let (listed, age) = match &peer.gossip {
                _ if peer.is_own => {
                    (self.status.followers.list(&self.node.feed, MAX_LISTED, now), 0)
                }
                Some((gossip, received)) => (gossip.followers.clone(), millis(now - *received)),
                None => continue,
            };
            all.extend(listed.into_iter().map(|mut follower| {
                follower.node = Some(peer.status.node.clone());
                follower.connected_ms = follower.connected_ms.saturating_add(age);
                follower
            }));
        }
        for peer in peers.iter().filter(|peer| peer.status.state == Liveness::Down) {
            if let Some((gossip, _)) = &peer.gossip {
                trace(&mut all, &peer.status.node, peer.status.silent_ms, &gossip.followers);
            }
        }
        all
    }

    /// Returns the nodes that the followers of one that is down came to. If it had more than it
    /// listed, all that have come since count as its own.
    fn moved(
        &self,
        lost: &ObservedPeer,
        peers: &[ObservedPeer],
        traced: &[FollowerStatus],
    ) -> Vec<(String, u64)> {
        let name = &lost.status.node;
        let mut moved = BTreeMap::new();
        let listed = lost.gossip.as_ref().map_or(0, |(it, _)| it.followers.len() as u64);
        if listed == lost.status.followers {
            let came = traced.iter().filter(|follower| follower.from.as_ref() == Some(name));
            for node in came.filter_map(|follower| follower.node.clone()) {
                *moved.entry(node).or_default() += 1;
            }
            return moved.into_iter().collect();
        }
        let mut left = lost.status.followers;
        for peer in peers.iter().filter(|peer| peer.status.state == Liveness::Running) {
            let mut reported = peer.gossip.iter().flat_map(|(gossip, _)| &gossip.arrived);
            let reported = reported.find(|(node, _)| node == name).map_or(0, |(_, count)| *count);
            let came =
                if peer.is_own { self.status.followers.come_after(lost.heard) } else { reported };
            moved.insert(peer.status.node.clone(), came.min(left));
            left -= came.min(left);
        }
        moved.into_iter().filter(|(_, count)| 0 < *count).collect()
    }

    /// Records where the followers of lost nodes are, whenever more of them have moved.
    pub(super) fn record_follower_moves(&self, peers: &[ObservedPeer], now: Instant, now_ms: u64) {
        // Of a member that only the log lists, the followers are not known.
        let is_lost =
            |it: &&ObservedPeer| it.status.state == Liveness::Down && it.status.address.is_some();
        for lost in peers.iter().filter(is_lost) {
            let node = lost.status.node.clone();
            let had = lost.status.followers;
            let silence = TimeInterval::new(now_ms.saturating_sub(lost.status.silent_ms), now_ms);
            let recorded = follower_moves(&lock(&self.status.observations).all, &node, silence);
            let recorded = recorded.map(|moves| moves.total());
            if Some(had) <= recorded {
                continue;
            }
            let moves =
                FollowerMoves { had, moved: self.moved(lost, peers, &self.traced(peers, now)) };
            if recorded < Some(moves.total()) {
                let fact = Fact::Followers { node, had, moved: moves.moved };
                lock(&self.status.observations).all.add(fact, TimeInterval::at(now_ms));
            }
        }
    }

    /// Completes the status of a silent node from the observations, so that it agrees with its incident.
    fn with_observations(&self, mut status: NodeStatus, now_ms: u64) -> NodeStatus {
        let observations = &lock(&self.status.observations).all;
        let heard_ms = observations.of(&Fact::Heard { node: status.node.clone() }).end_ms();
        status.last_heard_ms =
            heard_ms.filter(|ms| status.state != Liveness::Running && *ms <= now_ms);
        let Some(heard_ms) = status.last_heard_ms else { return status };
        status.silent_ms = now_ms - heard_ms;
        let silence = TimeInterval::new(heard_ms, now_ms);
        if let Some(moves) = follower_moves(observations, &status.node, silence) {
            status.followers = moves.had;
            status.moved = moves.moved;
        }
        status
    }

    /// Returns the events that views have refused. While those are busy, it is an earlier count.
    async fn refused(&self) -> RefusedEventsCache {
        let refusals = self.node.views.state().quarantined;
        if refusals == 0 {
            return RefusedEventsCache::default();
        }
        let found =
            self.node.views.run_on_latest(|it| it.set_aside(Position::START, MAX_DISTINCT_REFUSED));
        if let Ok(Ok(positions)) = tokio::time::timeout(VIEWS_TIMEOUT, found).await {
            let is_all = positions.len() < MAX_DISTINCT_REFUSED;
            let events = if is_all { positions.len() as u64 } else { refusals };
            *lock(&self.status.refused) =
                RefusedEventsCache { events, first: positions.first().map(|it| it.get()) };
        }
        let known = *lock(&self.status.refused);
        if known.events == 0 { RefusedEventsCache { events: refusals, first: None } } else { known }
    }

    /// Returns the health of the nodes. A limited key learns nothing of the events of others.
    pub(crate) async fn status_report(&self, is_limited: bool) -> StatusReport {
        self.wait_for_roster().await;
        self.wait_for_store_verdict().await;
        let mut report = StatusReport::default();
        if !is_limited {
            let RefusedEventsCache { events, first } = self.refused().await;
            report.refused = events;
            report.first_refused = first;
        }
        let now = Instant::now();
        let now_ms = now_ms();
        let peers = self.peers(now);
        report.is_limited = is_limited;
        if let Some(cluster) = &self.node.cluster {
            let silence = self.store_silence_while_awake(now);
            let members = cluster.members();
            let mut store = StoreStatus::default();
            if !is_limited {
                store = members.store.status.clone();
                store.name = members.facts.store.clone().unwrap_or_default();
                let incidents = members.facts.incidents.iter();
                let recent =
                    incidents.filter(|it| now_ms.saturating_sub(it.failover.at_ms) < DAY_MS);
                report.lost = recent.map(|it| it.course.lost).sum::<u64>();
                report.has_faults = members.facts.faults.is_some();
            }
            store.silent_ms = silence.map(millis);
            store.has_second_copy = store.has_second_copy.filter(|_| silence.is_none());
            report.store = Some(store);
        }
        if is_limited {
            report.nodes = peers.into_iter().map(|peer| discreet(peer.status)).collect();
            return report;
        }
        self.record_follower_moves(&peers, now, now_ms);
        report.nodes =
            peers.into_iter().map(|it| self.with_observations(it.status, now_ms)).collect();
        let losses = losses(&lock(&self.status.observations).all);
        let recent = losses.iter().filter(|loss| now_ms.saturating_sub(loss.at_ms) < DAY_MS);
        // A node of an earlier release may have reported the same loss.
        report.lost = report.lost.max(recent.fold(0, |sum, loss| loss.events.saturating_add(sum)));
        report.unreported = self.unreported_nodes(now_ms);
        report.definitions_notice = self.node.definitions_notice();
        report.now_ms = now_ms;
        (report.written, report.counted_ms) = lock(&self.status.hour).last_minute();
        report.source = self.source_status();
        report.log = self.log_status();
        report.failed_views = self.node.views.state().failed;
        report.reactions = self.reactions.summary().statuses();
        report.region = self.node.region;
        let regions = self.region_summary();
        report.is_apart = regions.problem.is_some();
        report.region_difference = regions.peer.and_then(|peer| peer.difference().map(Into::into));
        report.open_conflicts = regions.open;
        report
    }

    /// Returns the nodes that may have lost writes in a promotion of the last day, and have not reported since.
    pub(super) fn unreported_nodes(&self, now_ms: u64) -> Vec<String> {
        let all = promotions(&lock(&self.status.observations).all).into_iter().map(|it| it.report);
        let recent = all.filter(|it| now_ms.saturating_sub(it.at_ms) < DAY_MS);
        recent.flat_map(|it| it.unreported).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Returns the followers of all nodes, with or without their names and groups.
    pub(crate) fn followers_report(&self, has_names: bool) -> FollowersReport {
        let now = Instant::now();
        let mut report = FollowersReport::default();
        let peers = self.peers(now);
        let running = peers.iter().filter(|peer| peer.status.state == Liveness::Running);
        report.total = running.fold(0, |sum, peer| sum.saturating_add(peer.status.followers));
        report.followers = self.traced(&peers, now);
        if !has_names {
            for follower in &mut report.followers {
                follower.name = None;
                follower.groups = Vec::new();
            }
        }
        report.followers.sort_by_cached_key(|it| {
            let order = (it.node.is_some(), it.from.is_none(), Reverse(it.lag.events));
            (order, it.name.clone(), it.node.clone(), Reverse(it.connected_ms))
        });
        report
    }
}

/// Returns the part of a node's status that `/cluster` and `/readyz` tell a limited key too.
fn discreet(status: NodeStatus) -> NodeStatus {
    let mut limited = NodeStatus::default();
    limited.node = status.node;
    limited.address = status.address;
    limited.role = status.role;
    limited.state = status.state;
    limited.silent_ms = status.silent_ms;
    limited.write_trouble = status.write_trouble.map(|_| NO_WRITES_TAKEN.into());
    limited
}
