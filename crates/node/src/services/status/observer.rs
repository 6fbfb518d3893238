//! The task that samples a node and its peers, and gossips what it has found.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use everview_sync::wire::{Liveness, MemberRole, ServerState, Takeover};

use super::recorder::{ClusterSample, ObservationRecorder};
use super::report::ObservedPeer;
use super::{MAX_GAP, SINGLE_NODE, lock, millis, now_ms, shortened};
use crate::cluster::StatusGossip;
use crate::node::AuditAction;
use crate::platform::logging;
use crate::platform::metrics::{Fact, LatencyCounts, TimeInterval, UptimeRecord};
use crate::services::Services;

pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

const GOSSIP_INTERVAL: Duration = Duration::from_secs(1);

/// The time after a freeze or a broken line in which heartbeats may come from a buffer, and so be old.
const BUFFER_DRAIN_TIME: Duration = Duration::from_millis(250);

/// How long before the first heartbeat the observations of a node begin. Their times are rounded.
const START_MARGIN_MS: u64 = 10;

/// The time without any response after which waiting writes count as not accepted.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of bytes of a gossip message. `PostgreSQL` passes on 8,000, which has them in
/// Base64.
const MAX_GOSSIP_BYTES: usize = 5_600;
const GOSSIP_FOLLOWERS: usize = 50;

/// The maximum number of bytes of observations in a gossip message. The others follow once these
/// are in the log.
const GOSSIP_OBSERVATION_BYTES: usize = 2_000;

/// Measures for how long the process has run without a freeze.
#[derive(Debug)]
pub(super) struct AwakeTime {
    since: Instant,
    sampled: Instant,
}

impl Default for AwakeTime {
    fn default() -> Self {
        Self { since: Instant::now(), sampled: Instant::now() }
    }
}

impl AwakeTime {
    pub(super) fn at(&mut self, now: Instant) -> Duration {
        if MAX_GAP < now - self.sampled {
            self.since = now;
        }
        self.sampled = self.sampled.max(now);
        now - self.since
    }
}

/// The state of the task.
struct StatusObserver {
    services: Arc<Services>,
    name: String,
    recorder: ObservationRecorder,
    /// The time and the head of the log at the last sample.
    sampled: Instant,
    head: u64,
    /// The time from which a heartbeat that arrives proves that its sender runs.
    trusts_heartbeats_from: Instant,
    /// The last time at which a write was answered, or none waited.
    last_progress: Instant,
    /// The write latencies that have not been sent to the other nodes.
    unsent_latencies: LatencyCounts,
    last_gossip: Instant,
    /// True if the last gossip message said that the log refuses this node's writes.
    sent_write_failure: bool,
}

impl Services {
    /// Observes the node for as long as it listens.
    pub(crate) async fn observe(self: Arc<Self>) {
        let _task_lock = self.status.task_lock.lock().await;
        let now = Instant::now();
        // The node has listened to the others while it started. If a fault follows at once, only
        // those heartbeats show that the cluster was up.
        let oldest_heartbeat = self.oldest_heartbeat(now);
        let listened_ms = oldest_heartbeat.map_or(0, |at| millis(now - at) + START_MARGIN_MS);
        let started_ms = now_ms().saturating_sub(listened_ms);
        let name = self.observed_name();
        *lock(&self.status.awake) = AwakeTime::default();
        self.read_uptime_file(started_ms).await;
        let started = Fact::Started { node: name.clone() };
        lock(&self.status.observations).all.add(started, TimeInterval::at(started_ms));
        let mut observer = StatusObserver {
            services: Arc::clone(&self),
            recorder: ObservationRecorder::new(name.clone(), started_ms),
            name,
            sampled: now,
            head: self.node.feed.head().get(),
            trusts_heartbeats_from: oldest_heartbeat.unwrap_or(now),
            last_progress: now,
            unsent_latencies: LatencyCounts::default(),
            last_gossip: now,
            sent_write_failure: false,
        };
        let supervisor = &self.node.supervisor;
        tokio::spawn(supervisor.watch("uptime", Arc::clone(&self).sync_observations(started_ms)));
        tokio::spawn(supervisor.watch("uptime file", Arc::clone(&self).keep_uptime_file()));
        tokio::spawn(supervisor.watch("roster", Arc::clone(&self).keep_roster()));
        tokio::spawn(supervisor.watch("log growth", Arc::clone(&self).measure_log()));
        loop {
            observer.sample(Instant::now(), now_ms());
            tokio::time::sleep(SAMPLE_INTERVAL).await;
        }
    }

    /// Returns when the oldest of the other running nodes' latest heartbeats was received.
    fn oldest_heartbeat(&self, now: Instant) -> Option<Instant> {
        let others = self.node.cluster.as_ref()?.members().peer_states(now);
        others.iter().filter(|other| other.state == Liveness::Running).map(|other| other.at).min()
    }

    /// Returns the name that this node has in observations.
    pub(super) fn observed_name(&self) -> String {
        let cluster = self.node.cluster.as_ref();
        cluster.map_or_else(|| SINGLE_NODE.into(), |cluster| cluster.members().own.node.clone())
    }

    /// Returns true if this is the first by name of the nodes that accept writes.
    pub(super) fn saves_uptime(&self) -> bool {
        let peers = self.peers(Instant::now());
        let first = peers.iter().filter(|peer| peer.accepts()).min_by_key(|it| &it.status.node);
        first.is_some_and(|first| first.is_own) && self.node.is_in_sync()
    }
}

impl StatusObserver {
    fn sample(&mut self, now: Instant, now_ms: u64) {
        let services = Arc::clone(&self.services);
        let (mut latencies, is_waiting) = services.node.metrics.write_latency.take();
        if !is_waiting || !latencies.is_empty() {
            self.last_progress = now;
        }
        *lock(&services.status.stall) = (STALL_TIMEOUT < now - self.last_progress)
            .then(|| format!("no write was answered for more than {STALL_TIMEOUT:?}"));
        self.unsent_latencies.add(&latencies);
        let news = services.node.cluster.as_ref().map(|cluster| cluster.members().take_gossips());
        let peers = services.peers(now);
        for gossip in news.iter().flatten() {
            latencies.add(&gossip.answers);
            lock(&services.status.observations).all.merge(&gossip.uptime, now_ms);
        }
        let elapsed = now - std::mem::replace(&mut self.sampled, now);
        let head = services.node.feed.head().get();
        let written = head.saturating_sub(std::mem::replace(&mut self.head, head));
        let is_interrupted = MAX_GAP < elapsed || services.store_silence(now).is_some();
        if is_interrupted {
            self.trusts_heartbeats_from = now + BUFFER_DRAIN_TIME;
        }
        self.record_store_facts(now, now_ms);
        self.record_blockage(now, now_ms);
        let facts = self.node_facts(&peers, now, now_ms);
        let cluster = services.node.cluster.as_ref();
        let heartbeat_gap_ms =
            millis(cluster.map_or(MAX_GAP, |it| it.members().silence_timeout(now)));
        let sample =
            ClusterSample { now_ms, elapsed_ms: millis(elapsed), head, heartbeat_gap_ms, facts };
        self.recorder.record(sample, &mut lock(&services.status.observations).all);
        let mut hour = lock(&services.status.hour);
        // After an interruption, the new events may be those of any time before.
        if !is_interrupted {
            hour.count(now_ms, written, millis(elapsed));
        }
        hour.add_latencies(now_ms, &latencies);
        for ObservedPeer { status, .. } in
            peers.iter().filter(|it| it.status.state != Liveness::Unknown)
        {
            if let Some(ms) = status.lag.ms {
                hour.add_lag(now_ms, &status.node, ms);
            }
        }
        drop(hour);
        let all_heard = peers.iter().map(|peer| peer.heard).min().unwrap_or(now);
        services.status.followers.forget_old(now, all_heard);
        // The others take this node's heartbeats as proof of accepted writes, until it says otherwise.
        let has_write_failure = peers.first().is_some_and(|own| own.status.write_trouble.is_some());
        let is_urgent = services.status.has_urgent_news.swap(false, Ordering::Relaxed)
            || has_write_failure != self.sent_write_failure;
        if is_urgent || GOSSIP_INTERVAL <= now - self.last_gossip {
            self.last_gossip = now;
            self.sent_write_failure = has_write_failure;
            services.record_follower_moves(&peers, now, now_ms);
            if let Some(cluster) = &services.node.cluster {
                let gossip = self.gossip(&peers, now);
                cluster.members().unsent = gossip;
                cluster.wake();
            }
        }
    }

    /// Returns the facts about this node and its peers, each with the time of its latest evidence.
    fn node_facts(&self, peers: &[ObservedPeer], now: Instant, now_ms: u64) -> Vec<(Fact, u64)> {
        let awake = lock(&self.services.status.awake).at(now);
        let mut facts = Vec::new();
        if self.services.store_silence(now).is_some() {
            return facts;
        }
        for peer in peers {
            let node = if peer.is_own { &self.name } else { &peer.status.node }.clone();
            let is_trusted = peer.is_own || self.trusts_heartbeats_from <= peer.heard;
            let age = if peer.is_own { awake.min(now - peer.heard) } else { now - peer.heard };
            let heard_ms = now_ms.saturating_sub(millis(age));
            match peer.status.state {
                Liveness::Down => {
                    facts.push((Fact::Missed { node, by: self.name.clone() }, now_ms));
                }
                Liveness::Running if is_trusted => {
                    facts.push((Fact::Heard { node: node.clone() }, heard_ms));
                    if let Some(zone) = peer.status.zone.clone() {
                        facts.push((Fact::InZone { node: node.clone(), zone }, heard_ms));
                    }
                    if peer.accepts() {
                        facts.push((Fact::Writes { node }, heard_ms));
                    } else if peer.writes() {
                        facts.push((Fact::Refused { node }, heard_ms));
                    }
                }
                Liveness::Running | Liveness::Unknown => {}
            }
        }
        facts
    }

    /// Records a store that does not respond, and what the replica has found in the shared log.
    fn record_store_facts(&self, now: Instant, now_ms: u64) {
        let Some(cluster) = &self.services.node.cluster else { return };
        let facts = std::mem::take(&mut cluster.members().new_facts);
        let silence = self.services.store_silence_while_awake(now);
        let observations = &mut lock(&self.services.status.observations).all;
        if let Some(silence) = silence {
            let cut_off = TimeInterval::new(now_ms.saturating_sub(millis(silence)), now_ms);
            observations.add(Fact::CutOff { node: self.name.clone() }, cut_off);
        }
        for mut fact in facts {
            let mut at_ms = now_ms;
            if let Fact::Arrived(arrival) = &mut fact {
                arrival.node.clone_from(&self.name);
                self.services.status.has_new_timeline.store(true, Ordering::Relaxed);
                if arrival.has_earlier_copy {
                    logging::warn!(
                        timeline = arrival.timeline,
                        "a replica of the log was promoted"
                    );
                }
            }
            if let Fact::TookOver(takeover) = &fact {
                at_ms = takeover.at_ms;
                let old_leader = observations.of(&Fact::Writes { node: takeover.from.clone() });
                self.announce(takeover, old_leader.end_ms());
            }
            observations.add(fact, TimeInterval::at(at_ms));
        }
    }

    /// Records a store that takes no writes, up to the last time at which it said so.
    fn record_blockage(&self, now: Instant, now_ms: u64) {
        let Some(cluster) = &self.services.node.cluster else { return };
        let members = cluster.members();
        let Some(blockage) = members.blockage.lasting(MAX_GAP, now) else { return };
        let servers = members.store.status.servers.iter();
        let failed =
            servers.filter(|it| matches!(it.state, ServerState::Down | ServerState::Behind));
        let replicas = blockage.awaits_replica.then(|| failed.map(|it| it.name.clone()).collect());
        drop(members);
        let ms = |at: Instant| now_ms.saturating_sub(millis(now - at));
        let interval = TimeInterval::new(ms(blockage.since), ms(blockage.seen));
        let fact = Fact::Blocked { node: self.name.clone(), replicas };
        lock(&self.services.status.observations).all.add(fact, interval);
    }

    /// Logs and audits that this node has taken over from a leader that was last heard at a time.
    fn announce(&self, takeover: &Takeover, last_heard_ms: Option<u64>) {
        let Takeover { from, to, at_ms, claimed_ms, .. } = takeover.clone();
        let what = if claimed_ms.is_some() { "fell silent" } else { "handed over, as planned" };
        let cause = format!("{from} {what}");
        let ms = last_heard_ms.map(|heard_ms| at_ms.saturating_sub(heard_ms));
        logging::warn!(from = &*from, to = &*to, ms, cause = &*cause, "a failover is complete");
        let services = Arc::clone(&self.services);
        let action = AuditAction::LeaderChanged { from, to, cause };
        tokio::spawn(async move { services.node.audit.record(&action).await });
    }

    fn observations_to_gossip(&self) -> UptimeRecord {
        let known = lock(&self.services.status.observations);
        let mut bytes = 0;
        let fitting = known.latest_up().chain(known.news(now_ms())).take_while(|observation| {
            bytes += serde_json::json!(observation).to_string().len() + 1;
            bytes <= GOSSIP_OBSERVATION_BYTES
        });
        fitting.collect()
    }

    fn gossip(&mut self, peers: &[ObservedPeer], now: Instant) -> Option<StatusGossip> {
        let status = &self.services.status;
        let own = &peers.first()?.status;
        let short = |failure: &Option<String>| failure.as_deref().map(|it| shortened(it, 200));
        let down = peers.iter().filter(|peer| peer.status.state == Liveness::Down);
        let arrived =
            |it: &ObservedPeer| (it.status.node.clone(), status.followers.come_after(it.heard));
        let views = self.services.node.views.state();
        let own_definitions =
            self.services.node.own_definitions.borrow().as_ref().map(|own| own.content.digest());
        let mut gossip = StatusGossip {
            node: own.node.clone(),
            position: own.position,
            write_trouble: short(&own.write_trouble),
            trouble: short(&own.trouble),
            has_no_slices: views.closing_cause.is_some()
                || !views.is_current
                || self.services.node.has_unreadable_definitions(),
            connected: own.followers,
            followers: Vec::new(),
            arrived: down.map(arrived).take(8).collect(),
            answers: std::mem::take(&mut self.unsent_latencies),
            uptime: self.observations_to_gossip(),
            source: self.services.source.own_status().map(|mut source| {
                source.problem = source.problem.map(|problem| shortened(&problem, 600));
                source.notices =
                    source.notices.iter().take(4).map(|it| shortened(it, 200)).collect();
                source
            }),
            own_definitions: Some(own_definitions.unwrap_or_default()),
        };
        let mut bytes = serde_json::to_vec(&gossip).ok()?.len();
        gossip.followers = status.followers.list(&self.services.node.feed, GOSSIP_FOLLOWERS, now);
        gossip.followers.retain(|follower| {
            bytes += serde_json::to_vec(follower).map_or(MAX_GOSSIP_BYTES, |json| json.len() + 1);
            bytes <= MAX_GOSSIP_BYTES
        });
        Some(gossip)
    }
}

impl ObservedPeer {
    /// Returns true if it runs, and its role is to take writes.
    pub(super) fn writes(&self) -> bool {
        self.status.state == Liveness::Running
            && matches!(self.status.role, MemberRole::Leader | MemberRole::Active)
    }

    fn accepts(&self) -> bool {
        self.writes() && self.status.write_trouble.is_none()
    }
}
