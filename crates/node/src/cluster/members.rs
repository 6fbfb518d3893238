//! The nodes of a cluster as one of them sees them: who is alive, who leads, whose turn it is.
//!
//! It reads no clock, and nothing in it decides what gets into the log.

mod blockage;
mod failover_timeout;
mod roster;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_cluster::{NodeId, Timing};
use everview_sync::wire::{ClusterReport, Liveness, MemberReport, MemberRole};
use serde::{Deserialize, Serialize};

use super::erasures::{ClusterErasures, ErasureNotice};
use super::store::StoreObservation;
use super::{Mode, StatusGossip};
use crate::log::LogError;
use crate::platform::metrics::Fact;
use blockage::BlockageTracker;
pub(crate) use roster::Roster;

/// The longest that a node leaves the next entry to one that was refused before.
const TURN_TIMEOUT: Duration = Duration::from_millis(100);

/// The time without a response of the store after which a node sends its followers elsewhere.
const MAX_STALENESS: Duration = Duration::from_secs(2);

/// The time after which the last heartbeat of a node is forgotten, with its URL.
const FORGOTTEN: Duration = Duration::from_hours(1);

/// The time that the other nodes get to connect again after the store was away.
const RECONNECT_GRACE: Duration = Duration::from_secs(3);

/// The maximum number of status messages that wait for the observer.
const MAX_UNREAD: usize = 256;

/// The holders of a lease as a node tells them apart: itself, and any other.
pub(super) const THIS_NODE: NodeId = NodeId::new(0);
const ANOTHER_NODE: NodeId = NodeId::new(1);

/// The time at which a process started, and a random number. It tells nodes of one name apart.
pub(super) type ProcessStart = (i64, u32);

/// A message to all nodes, as JSON. It may be lost.
#[derive(Debug, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "messages are handled at once, and not stored")]
pub(super) enum Gossip {
    Heartbeat {
        #[serde(flatten)]
        report: MemberReport,
        started: ProcessStart,
        erasure: ErasureNotice,
    },
    /// A node has appended the entry with this number.
    Appended(String, u64),
    /// A node has been waiting to append since the entry with this number.
    Waiting(String, u64),
    Bulletin(Box<StatusGossip>),
}

/// Another node, as it was last seen.
#[derive(Debug)]
pub(crate) struct PeerState {
    pub(crate) report: MemberReport,
    pub(crate) at: Instant,
    pub(crate) state: Liveness,
    pub(crate) gossip: Option<(Arc<StatusGossip>, Instant)>,
}

/// The state of a cluster.
#[derive(Debug)]
pub(crate) struct ClusterMembers {
    pub(crate) mode: Mode,
    /// This node. It has no name until it listens.
    pub(crate) own: MemberReport,
    pub(super) started: ProcessStart,
    /// The leader of the latest term.
    pub(crate) leader: Option<String>,
    /// The report of the cluster, without its nodes.
    pub(crate) facts: ClusterReport,
    /// The servers of the store.
    pub(crate) store: StoreObservation,
    pub(crate) blockage: BlockageTracker,
    /// True while this node's copy is made anew.
    pub(crate) is_copying_anew: bool,
    /// True while the log fails this node, and another node says that it is ready.
    pub(crate) has_ready_peer: bool,
    /// This node's next status message.
    pub(crate) unsent: Option<StatusGossip>,
    /// The takeovers, promotions and lost events that the observer has not recorded yet.
    pub(crate) new_facts: Vec<Fact>,
    /// The number of events that this node had since its start, and the store has lost.
    pub(crate) all_lost: u64,
    /// The streams that this node has erased again, until the audit has them.
    pub(crate) erased_again: Vec<String>,
    pub(crate) erasures: ClusterErasures,
    /// The number of the latest entry that a node has announced.
    pub(super) announced: u64,
    /// The last time at which this node had the whole log.
    pub(crate) touched: Option<Instant>,
    /// Since when this node could have received the leader's heartbeats.
    pub(super) listening: Instant,
    /// It has this node's own name while another node has a better right to that.
    others: BTreeMap<String, (MemberReport, Instant)>,
    /// The other nodes that the log lists, and the time since which they have been silent at least.
    listed: BTreeMap<String, (MemberReport, Instant)>,
    /// The URLs of the listed nodes that ran within the last hour.
    listed_urls: Vec<String>,
    created: Instant,
    waiting: BTreeMap<String, (u64, Instant)>,
    /// Since when the store has answered this node without a gap.
    pub(super) connected: Instant,
    /// The last status message of each other node, and those that the observer has not seen.
    gossips: BTreeMap<String, (Arc<StatusGossip>, Instant)>,
    unread: Vec<Arc<StatusGossip>>,
}

/// Returns a time of the [`Timing`] that the simulator uses.
pub(super) fn timing(field: impl Fn(Timing) -> i64) -> Duration {
    Duration::from_millis(field(Timing::default()).unsigned_abs())
}

pub(super) fn millis(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}

impl ClusterMembers {
    pub(super) fn new(mode: Mode, now: Instant) -> Self {
        Self {
            mode,
            own: MemberReport::default(),
            started: ProcessStart::default(),
            leader: None,
            facts: ClusterReport::default(),
            store: StoreObservation::default(),
            blockage: BlockageTracker::default(),
            is_copying_anew: false,
            has_ready_peer: false,
            unsent: None,
            new_facts: Vec::new(),
            all_lost: 0,
            erased_again: Vec::new(),
            erasures: ClusterErasures::default(),
            announced: 0,
            touched: None,
            listening: now,
            others: BTreeMap::new(),
            listed: BTreeMap::new(),
            listed_urls: Vec::new(),
            created: now,
            waiting: BTreeMap::new(),
            connected: now,
            gossips: BTreeMap::new(),
            unread: Vec::new(),
        }
    }

    pub(super) fn receive(&mut self, message: Gossip, now: Instant) {
        match message {
            // A name belongs to the node that started first, unless this one does not listen yet.
            Gossip::Heartbeat { report, started, .. }
                if report.node == self.own.node
                    && self.started <= started
                    && !self.own.lineage.is_empty() => {}
            Gossip::Heartbeat { report, erasure, .. } => {
                self.others.retain(|_, (_, received_at)| now - *received_at < FORGOTTEN);
                let notices = &mut self.erasures.others;
                notices.retain(|node, _| self.others.contains_key(node));
                notices.insert(report.node.clone(), erasure);
                self.others.insert(report.node.clone(), (report, now));
            }
            Gossip::Appended(node, number) => {
                self.waiting.remove(&node);
                self.announced = self.announced.max(number);
            }
            Gossip::Waiting(node, since) => drop(self.waiting.insert(node, (since, now))),
            Gossip::Bulletin(gossip) if gossip.node == self.own.node => {}
            Gossip::Bulletin(gossip) => {
                let gossip: Arc<StatusGossip> = gossip.into();
                self.gossips.retain(|_, (_, received_at)| now - *received_at < FORGOTTEN);
                self.gossips.insert(gossip.node.clone(), (Arc::clone(&gossip), now));
                self.unread.truncate(MAX_UNREAD);
                self.unread.push(gossip);
            }
        }
    }

    /// Returns the status messages that have come since the last call.
    pub(crate) fn take_gossips(&mut self) -> Vec<Arc<StatusGossip>> {
        std::mem::take(&mut self.unread)
    }

    /// Returns for how long the store has not answered, if that is longer than usual.
    pub(crate) fn store_silence(&self, now: Instant) -> Option<Duration> {
        Some(self.staleness(now)).filter(|silence| self.silence_timeout(now) < *silence)
    }

    /// Returns the other nodes by name. One is down only if it was silent while the store answered.
    pub(crate) fn peer_states(&self, now: Instant) -> Vec<PeerState> {
        let touched = self.touched.filter(|_| self.store_silence(now).is_none());
        let timeout = self.silence_timeout(now);
        // A write that waits ends its connection, so a heartbeat on the one before counts too.
        let allowance = self.waiting_allowance(now);
        let peer_state = |(report, at): &(MemberReport, Instant)| {
            let state =
                match touched {
                    Some(touched)
                        if self.connected <= *at + allowance
                            && self.others.contains_key(&report.node) =>
                    {
                        if timeout < touched - *at { Liveness::Down } else { Liveness::Running }
                    }
                    Some(touched) if RECONNECT_GRACE < touched - self.connected => Liveness::Down,
                    _ => Liveness::Unknown,
                };
            let mut report = report.clone();
            report.role = self.role_by_term(&report);
            let gossip = self.gossips.get(&report.node).cloned();
            PeerState { report, at: *at, state, gossip }
        };
        self.known(now).map(peer_state).collect()
    }

    /// Returns the role of another node. Its last heartbeat may be older than the term.
    fn role_by_term(&self, node: &MemberReport) -> MemberRole {
        match node.role {
            MemberRole::Active | MemberRole::Reader => node.role,
            _ if self.leader.as_ref() == Some(&node.node) => MemberRole::Leader,
            _ => MemberRole::Standby,
        }
    }

    /// Returns the role of this node or of another one that is alive.
    pub(crate) fn role_of(&self, name: &str, now: Instant) -> Option<MemberRole> {
        let other = || self.alive(now).find(|node| node.node == name).map(|node| node.role);
        (name == self.own.node).then(|| self.role()).or_else(other)
    }

    /// Returns an error while another node has the name of this one.
    pub(super) fn check_name(&mut self, now: Instant) -> Result<(), LogError> {
        let name = &self.own.node;
        match self.others.get(name) {
            Some((other, received_at)) if now - *received_at < MAX_STALENESS => {
                Err(LogError::Unsuitable(format!(
                    "the node at {} is named {name} too: give each node a --name of its own",
                    other.address.as_deref().unwrap_or_default()
                )))
            }
            Some(_) => {
                self.others.remove(name);
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Returns a node that takes writes in the other mode.
    pub(super) fn in_other_mode(&self, now: Instant) -> Option<&MemberReport> {
        self.alive(now).find(|node| match self.mode {
            Mode::ActiveActive => matches!(node.role, MemberRole::Leader | MemberRole::Standby),
            Mode::ActivePassive => node.role == MemberRole::Active,
            Mode::ReadOnly => false,
        })
    }

    /// Returns true unless another node has been waiting for longer. Without turns, the node that
    /// wrote last would always be the first to write again.
    pub(super) fn is_own_turn(&self, since: u64, now: Instant) -> bool {
        self.waiting.iter().all(|(node, (other, received_at))| {
            *node == self.own.node
                || TURN_TIMEOUT < now - *received_at
                || (since, &self.own.node) < (*other, node)
        })
    }

    /// Records that this node has the whole log.
    pub(super) fn touch(&mut self, now: Instant) {
        // A node that was frozen or cut off cannot tell whether the leader was silent.
        if self.store_silence(now).is_some() {
            self.listening = now;
            self.connected = now;
        }
        self.touched = Some(now);
        self.is_copying_anew = false;
    }

    pub(super) fn staleness(&self, now: Instant) -> Duration {
        self.touched.map_or(FORGOTTEN, |touched| now - touched)
    }

    /// Returns true if this node had the whole log a moment ago.
    pub(crate) fn is_in_sync(&self, now: Instant) -> bool {
        self.staleness(now) < MAX_STALENESS
    }

    pub(crate) fn role(&self) -> MemberRole {
        match self.mode {
            _ if self.others.contains_key(&self.own.node) => MemberRole::Reader,
            Mode::ActiveActive => MemberRole::Active,
            Mode::ReadOnly => MemberRole::Reader,
            Mode::ActivePassive if self.leader.as_ref() == Some(&self.own.node) => {
                MemberRole::Leader
            }
            Mode::ActivePassive => MemberRole::Standby,
        }
    }

    /// Returns the time of a node's last heartbeat, unless it has come back as one that cannot lead.
    fn last_heartbeat(&self, node: &str) -> Option<Instant> {
        self.others
            .get(node)
            .filter(|(node, _)| node.role != MemberRole::Reader)
            .map(|(_, received_at)| *received_at)
    }

    /// Returns the other nodes that have missed no heartbeat, by name.
    pub(crate) fn alive(&self, now: Instant) -> impl Iterator<Item = &MemberReport> {
        let timeout = 2 * timing(|of| of.heartbeat_ms);
        self.others
            .values()
            .filter(move |(_, received_at)| now - *received_at < timeout)
            .map(|(node, _)| node)
    }

    /// Returns the address of another node that takes writes.
    pub(crate) fn writer(&self, now: Instant) -> Option<String> {
        let writes = |node: &&MemberReport| {
            node.role == MemberRole::Active || self.leader.as_ref() == Some(&node.node)
        };
        self.alive(now).filter(|node| node.role != MemberRole::Reader).find(writes)?.address.clone()
    }

    /// Returns true if the node at an address is silent, and another one takes writes.
    pub(crate) fn is_replaced(&self, address: &str, now: Instant) -> bool {
        self.alive(now).all(|node| node.address.as_deref() != Some(address))
            && (self.role() == MemberRole::Leader || self.writer(now).is_some())
    }

    /// Returns the addresses of the nodes that ran when this one last had the log. That of an earlier node may
    /// belong to another cluster by now.
    pub(crate) fn last_peer_addresses(&self) -> Vec<String> {
        let touched = self.touched.unwrap_or(self.created);
        let recent = self.others.values().filter(|(_, at)| touched - *at < MAX_STALENESS);
        recent.filter_map(|(node, _)| node.address.clone()).collect()
    }

    /// Returns true if the address of a node has this origin. It may have a path after that.
    pub(crate) fn has_origin(&self, origin: &str) -> bool {
        let addresses = self.others.values().filter_map(|(node, _)| node.address.as_deref());
        let addresses = addresses.chain(self.listed_urls.iter().map(String::as_str));
        let mut paths = addresses.filter_map(|address| address.strip_prefix(origin));
        origin.contains("://") && paths.any(|path| path.is_empty() || path.starts_with('/'))
    }

    pub(crate) fn report(&self, now: Instant) -> ClusterReport {
        let mut own = self.own.clone();
        own.role = self.role();
        own.is_down = !self.is_in_sync(now);
        let others = self.known(now).cloned().map(|(mut node, received_at)| {
            node.silent_ms = millis(now - received_at);
            node.is_down = self.silence_timeout(now) < now - received_at
                || !self.others.contains_key(&node.node);
            node
        });
        let mut report = self.facts.clone();
        let silent = own.is_down.then(|| "The log does not answer this node: writes wait".into());
        report.caveats.splice(..0, silent.into_iter().chain(self.store.all_caveats()));
        report.nodes = [own].into_iter().chain(others).collect();
        report
    }
}

#[cfg(test)]
mod tests {
    use everview_core::Epoch;
    use serde_json::json;

    use super::*;
    use crate::cluster::store::BlockedWrites;

    #[test]
    fn gossip_keeps_the_spelling_in_which_releases_send_it() {
        let resent = |sent| json!(serde_json::from_value::<Gossip>(sent).unwrap());
        for sent in [json!({"Appended": ["A", 1]}), json!({"Waiting": ["A", 1]})] {
            assert_eq!(resent(sent.clone()), sent);
        }
        let heartbeat = json!({
            "node": "A", "address": "http://a", "epoch": 1, "lineage": "1", "head": 2, "position": 2,
            "version": "0.1.1", "digest": "0", "started": [1, 2], "erasure": {"wanted": null, "prepared": null},
        });
        let status = json!({
            "node": "A", "position": 2, "write_trouble": "full", "trouble": "slow", "has_no_slices": true,
            "connected": 1, "followers": [], "arrived": [["B", 1]], "answers": {"3": 1},
            "uptime": {"up": [], "down": [], "facts": []}, "source": null,
        });
        for (kind, sent) in [("Heartbeat", heartbeat), ("Bulletin", status)] {
            let resent = resent(json!({kind: sent}));
            for (field, value) in sent.as_object().unwrap() {
                assert_eq!(resent[kind].get(field), Some(value), "{kind}.{field}");
            }
        }
    }

    /// Returns the standby B, which has just heard its leader A, and a clock in milliseconds.
    fn standby() -> (ClusterMembers, impl Fn(u64) -> Instant) {
        let start = Instant::now();
        let mut leader = MemberReport::default();
        let mut members = ClusterMembers::new(Mode::ActivePassive, start);
        members.own.node = "B".into();
        leader.node = "A".into();
        members.leader = Some("A".into());
        members.receive(
            Gossip::Heartbeat {
                report: leader,
                started: (0, 0),
                erasure: ErasureNotice::default(),
            },
            start,
        );
        members.touch(start);
        (members, move |millis| start + Duration::from_millis(millis))
    }

    fn is_free(members: &ClusterMembers, now: Instant) -> bool {
        members.lease(Epoch::new(1), now).grant.is_none()
    }

    #[test]
    fn a_lease_expires_only_while_the_standby_listens() {
        let (mut members, at) = standby();
        assert!(!is_free(&members, at(1_349)) && is_free(&members, at(1_350)));

        members.touch(at(5_000));
        assert!(!is_free(&members, at(6_349)) && is_free(&members, at(6_350)));
    }

    #[test]
    fn a_leader_that_comes_back_as_a_reader_renews_nothing() {
        let (mut members, at) = standby();
        let mut reader = members.others["A"].0.clone();
        reader.role = MemberRole::Reader;
        members.receive(
            Gossip::Heartbeat {
                report: reader,
                started: (0, 0),
                erasure: ErasureNotice::default(),
            },
            at(1_400),
        );

        assert!(is_free(&members, at(1_500)));
    }

    #[test]
    fn a_node_gives_way_to_an_older_one_of_its_name_while_it_hears_that() {
        let (mut members, at) = standby();
        members.started = (5, 0);
        members.own.lineage = "1".into();
        let report = members.own.clone();
        for started in [(5, 0), (6, 0)] {
            members.receive(
                Gossip::Heartbeat {
                    report: report.clone(),
                    started,
                    erasure: ErasureNotice::default(),
                },
                at(0),
            );
        }
        assert!(members.check_name(at(1)).is_ok());

        members.receive(
            Gossip::Heartbeat { report, started: (4, 9), erasure: ErasureNotice::default() },
            at(1),
        );
        assert!(members.check_name(at(2_000)).is_err() && members.role() == MemberRole::Reader);
        assert!(members.check_name(at(2_001)).is_ok() && members.role() == MemberRole::Standby);
    }

    #[test]
    fn a_node_is_down_only_if_it_was_silent_while_the_store_answered() {
        let (mut members, at) = standby();
        let mut state_after = |touches: &[u64], now| {
            for touch in touches {
                members.touch(at(*touch));
            }
            members.peer_states(at(now))[0].state
        };

        assert_eq!(state_after(&[250], 1_200), Liveness::Running);
        assert_eq!(state_after(&[], 1_300), Liveness::Unknown);
        assert_eq!(state_after(&[9_000, 10_000], 10_000), Liveness::Unknown);
        assert_eq!(state_after(&[11_000, 12_000, 12_250], 12_250), Liveness::Down);
    }

    fn blocked(waited_ms: u64) -> BlockedWrites {
        BlockedWrites { waited: Duration::from_millis(waited_ms), awaits_replica: false }
    }

    #[test]
    fn a_leader_that_waits_for_the_store_runs_and_keeps_its_lease_until_it_is_lost_itself() {
        let (mut members, at) = standby();
        assert!(!members.suspects_blockage(at(250)) && members.suspects_blockage(at(500)));
        let mut state_at = |ms| {
            members.blockage.report(Some(blocked(ms)), at(ms));
            members.touch(at(ms));
            (members.peer_states(at(ms))[0].state, is_free(&members, at(ms)))
        };

        for ms in [500, 2_900, 5_000] {
            assert_eq!(state_at(ms), (Liveness::Running, false));
        }
        assert_eq!(state_at(5_400), (Liveness::Down, true));
    }

    #[test]
    fn a_node_whose_write_has_ended_its_connection_still_counts_the_others() {
        let (mut members, at) = standby();
        members.touch(at(1_300));
        assert_eq!(members.peer_states(at(1_300))[0].state, Liveness::Unknown);

        members.blockage.report(Some(blocked(1_100)), at(1_300));

        assert_eq!(members.peer_states(at(1_300))[0].state, Liveness::Running);
    }

    #[test]
    fn a_lock_blocks_the_store_until_the_next_entry_and_a_replica_until_it_is_back() {
        let (mut members, at) = standby();
        members.blockage.report(Some(blocked(800)), at(1_000));
        members.blockage.report(None, at(1_500));
        members.blockage.report(Some(blocked(800)), at(2_800));
        assert_eq!(members.blockage.current(at(3_000)).map(|it| it.since), Some(at(200)));
        members.blockage.note_entry(at(3_000));
        assert_eq!(members.blockage.current(at(3_000)), None);
        assert!(members.silence_timeout(at(4_000)) < members.silence_timeout(at(3_900)));

        let no_replica = BlockedWrites { awaits_replica: true, ..blocked(0) };
        members.blockage.report(Some(no_replica), at(5_000));
        members.blockage.report(None, at(5_250));
        assert_eq!(members.blockage.current(at(5_250)), None);
    }

    #[test]
    fn the_node_that_has_waited_longest_writes_next_unless_it_is_gone() {
        let (mut members, at) = standby();
        members.receive(Gossip::Waiting("A".into(), 7), at(0));

        assert!(members.is_own_turn(6, at(1)) && !members.is_own_turn(7, at(1)));
        assert!(members.is_own_turn(8, at(101)));
        members.receive(Gossip::Appended("A".into(), 9), at(2));
        assert!(members.is_own_turn(8, at(3)));
    }
}
