//! The task that looks at a node: for proof that writes are accepted, and for the last hour.

use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_protocol::wire::{Liveness, MemberRole};

use super::report::Peer;
use super::{lock, millis, now_ms, shortened};
use crate::cluster::Bulletin;
use crate::metrics::{Counts, Uptime};
use crate::node::Node;

const TICK: Duration = Duration::from_millis(100);

/// The longest time between two proofs that counts as up, and between two looks that counts as
/// observed. Heartbeats come four times as often.
pub(super) const GAP: Duration = Duration::from_secs(1);

const BULLETIN_PAUSE: Duration = Duration::from_secs(1);

/// The time without any answer after which waiting writes count as not accepted.
const STALL: Duration = Duration::from_secs(10);

/// The most bytes of a bulletin. `PostgreSQL` passes on 8,000, which has them in Base64.
const BULLETIN_BYTES: usize = 5_600;
const BULLETIN_FOLLOWERS: usize = 50;
const BULLETIN_PERIODS: usize = 4;

/// The result of a look for a node that accepts writes.
#[derive(Debug)]
enum Finding {
    /// This node did so, so many milliseconds ago.
    Proof(String, u64),
    /// None does, for this reason.
    Trouble(&'static str),
    Nobody,
}

/// Turns findings into periods.
#[derive(Debug, Default)]
struct Judge {
    /// The time of the last look.
    looked_ms: u64,
    /// The time up to which there is a verdict, and the node that accepted writes then.
    settled_ms: u64,
    writer: Option<String>,
    /// The first trouble since then.
    trouble: Option<&'static str>,
}

impl Judge {
    fn record(&mut self, finding: Finding, now_ms: u64, uptime: &mut Uptime) {
        let looked_ms = std::mem::replace(&mut self.looked_ms, now_ms);
        // A node that was frozen, or whose clock has jumped, cannot tell what happened meanwhile.
        if !(looked_ms..=looked_ms + millis(GAP)).contains(&now_ms) {
            *self = Self { looked_ms: now_ms, settled_ms: now_ms, ..Self::default() };
        }
        let (end_ms, next) = match finding {
            Finding::Proof(node, age_ms) if self.settled_ms + age_ms < now_ms => {
                // The last heartbeat of a new leader may be from before its term.
                let is_heir =
                    self.writer.as_ref() != Some(&node) && millis(GAP) < now_ms - self.settled_ms;
                (if is_heir { now_ms } else { now_ms - age_ms }, Some(node))
            }
            Finding::Trouble(trouble) => {
                self.trouble.get_or_insert(trouble);
                (now_ms, None)
            }
            _ => (now_ms, None),
        };
        if millis(GAP) < end_ms - self.settled_ms {
            uptime.add_down(self.settled_ms, end_ms, self.cause(next.as_deref()));
        } else if next.is_some() && self.writer.is_some() {
            uptime.add_up(self.settled_ms, end_ms);
        }
        if next.is_some() {
            (self.settled_ms, self.writer, self.trouble) = (end_ms, next, None);
        }
    }

    fn cause(&self, next: Option<&str>) -> String {
        match (self.trouble, self.writer.as_deref(), next) {
            (Some(trouble), ..) => trouble.into(),
            (None, Some(from), Some(to)) if from != to => {
                format!("{from} fell silent, {to} took over")
            }
            (None, Some(from), _) => format!("{from} fell silent"),
            (None, None, _) => "No node took writes".into(),
        }
    }
}

/// The state of the task.
struct Observer {
    node: Arc<Node>,
    judge: Judge,
    /// The time and the head of the log at the last look.
    last: (Instant, u64),
    /// The last time at which a write was answered, or none waited.
    answered: Instant,
    /// The answers that the other nodes have not been told.
    untold: Counts,
    told: Instant,
}

impl Node {
    /// Observes the node for as long as it listens.
    pub(crate) async fn observe(self: Arc<Self>) {
        let _seat = self.status.seat.lock().await;
        let now = Instant::now();
        let mut observer = Observer {
            node: Arc::clone(&self),
            judge: Judge::default(),
            last: (now, self.feed.head().get()),
            answered: now,
            untold: Counts::default(),
            told: now,
        };
        tokio::spawn(self.supervisor.watch("uptime", Arc::clone(&self).keep_uptime()));
        tokio::spawn(self.supervisor.watch("roster", Arc::clone(&self).keep_roster()));
        loop {
            observer.look(Instant::now(), now_ms());
            tokio::time::sleep(TICK).await;
        }
    }

    /// Returns true if this is the first by name of the nodes that accept writes.
    pub(super) fn saves_uptime(&self) -> bool {
        let peers = self.peers(Instant::now());
        let first = peers.iter().filter(|peer| peer.accepts()).min_by_key(|it| &it.status.node);
        first.is_some_and(|first| first.is_own) && self.is_in_touch()
    }
}

impl Observer {
    fn look(&mut self, now: Instant, now_ms: u64) {
        let node = Arc::clone(&self.node);
        let (mut answers, is_waiting) = node.metrics.answers.take();
        if !is_waiting || !answers.is_empty() {
            self.answered = now;
        }
        *lock(&node.status.stall) = (STALL < now - self.answered)
            .then(|| format!("no write was answered for more than {STALL:?}"));
        self.untold.add(&answers);
        let news = node.cluster.as_ref().map(|cluster| cluster.members().take_bulletins());
        let peers = node.peers(now);
        {
            let mut uptime = lock(&node.status.uptime);
            for bulletin in news.iter().flatten() {
                answers.add(&bulletin.answers);
                uptime.merge(&bulletin.uptime, now_ms);
            }
            self.judge.record(self.find(&peers, now), now_ms, &mut uptime);
        }
        let head = node.feed.head().get();
        let (looked, before) = std::mem::replace(&mut self.last, (now, head));
        let mut hour = lock(&node.status.hour);
        // After a pause, the new events may be those of any time before.
        if now - looked <= GAP && node.store_silence(now).is_none() {
            hour.count(now_ms, head.saturating_sub(before), millis(now - looked));
        }
        hour.add_answers(now_ms, &answers);
        for Peer { status, .. } in peers.iter().filter(|it| it.status.state != Liveness::Unknown) {
            if let Some(ms) = status.lag.ms {
                hour.add_lag(now_ms, &status.node, ms);
            }
        }
        drop(hour);
        if BULLETIN_PAUSE <= now - self.told {
            self.told = now;
            node.status.followers.forget_old(now);
            if let Some(cluster) = &node.cluster {
                let bulletin = self.bulletin(&peers, now);
                cluster.members().unsent = bulletin;
                cluster.wake();
            }
        }
    }

    fn find(&self, peers: &[Peer], now: Instant) -> Finding {
        if self.node.store_silence(now).is_some() {
            return Finding::Trouble("The log did not answer");
        }
        let latest = peers.iter().filter(|peer| peer.accepts()).max_by_key(|peer| peer.heard);
        let refuses = |peer: &Peer| peer.writes() && peer.status.write_trouble.is_some();
        match latest {
            Some(peer) => Finding::Proof(peer.status.node.clone(), millis(now - peer.heard)),
            None if peers.iter().any(refuses) => Finding::Trouble("The log took no writes"),
            None => Finding::Nobody,
        }
    }

    fn bulletin(&mut self, peers: &[Peer], now: Instant) -> Option<Bulletin> {
        let (status, own) = (&self.node.status, &peers.first()?.status);
        let short = |trouble: &Option<String>| trouble.as_deref().map(|it| shortened(it, 200));
        let down = peers.iter().filter(|peer| peer.status.state == Liveness::Down);
        let arrived = |it: &Peer| (it.status.node.clone(), status.followers.come_after(it.heard));
        let views = self.node.views.state();
        let mut bulletin = Bulletin {
            node: own.node.clone(),
            position: own.position,
            write_trouble: short(&own.write_trouble),
            trouble: short(&own.trouble),
            has_no_slices: views.closing_cause.is_some() || !views.is_current,
            connected: own.followers,
            followers: Vec::new(),
            arrived: down.map(arrived).take(8).collect(),
            answers: std::mem::take(&mut self.untold),
            uptime: lock(&status.uptime).since(0, BULLETIN_PERIODS),
            source: self.node.source.own_status().map(|mut source| {
                source.problem = source.problem.map(|problem| shortened(&problem, 600));
                source.notices =
                    source.notices.iter().take(4).map(|it| shortened(it, 200)).collect();
                source
            }),
        };
        let mut bytes = serde_json::to_vec(&bulletin).ok()?.len();
        bulletin.followers = status.followers.list(&self.node.feed, BULLETIN_FOLLOWERS, now);
        bulletin.followers.retain(|follower| {
            bytes += serde_json::to_vec(follower).map_or(BULLETIN_BYTES, |json| json.len() + 1);
            bytes <= BULLETIN_BYTES
        });
        Some(bulletin)
    }
}

impl Peer {
    /// Returns true if it runs, and its role is to take writes.
    fn writes(&self) -> bool {
        self.status.state == Liveness::Running
            && matches!(self.status.role, MemberRole::Leader | MemberRole::Active)
    }

    fn accepts(&self) -> bool {
        self.writes() && self.status.write_trouble.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the periods after a look at each of these tenths of a second.
    fn observed(
        tenths: impl IntoIterator<Item = u64>,
        find: impl Fn(u64) -> Finding,
    ) -> (Vec<(u64, u64)>, Vec<String>) {
        let (mut judge, mut uptime) = (Judge::default(), Uptime::default());
        for now_ms in tenths.into_iter().map(|tenth| tenth * 100) {
            judge.record(find(now_ms), now_ms, &mut uptime);
        }
        let outages = uptime.outages().into_iter();
        let outages = outages.map(|it| format!("{}..{} {}", it.from_ms, it.to_ms, it.cause));
        (uptime.up.iter().map(|it| (it.from_ms, it.to_ms)).collect(), outages.collect())
    }

    #[test]
    fn an_outage_lasts_from_the_last_heartbeat_until_another_node_leads() {
        let (up, down) = observed(100..=200, |now_ms| match now_ms {
            ..=15_000 => Finding::Proof("A".into(), 0),
            15_001..=16_000 => Finding::Proof("A".into(), now_ms - 15_000),
            16_001..16_400 => Finding::Nobody,
            _ => Finding::Proof("B".into(), if now_ms == 16_400 { 200 } else { 0 }),
        });

        assert_eq!(up, [(10_100, 15_000), (16_400, 20_000)]);
        assert_eq!(down, ["15000..16400 A fell silent, B took over"]);
    }

    #[test]
    fn the_time_in_which_a_node_was_frozen_is_unknown() {
        let (up, down) = observed((100..=120).chain(500..=520), |_| Finding::Proof("A".into(), 0));

        assert_eq!((up, down), (vec![(10_100, 12_000), (50_100, 52_000)], Vec::new()));
    }

    #[test]
    fn an_outage_counts_while_it_goes_on() {
        let (up, down) = observed(100..=200, |now_ms| match now_ms {
            ..=12_000 => Finding::Proof("A".into(), 0),
            _ => Finding::Trouble("The log did not answer"),
        });

        assert_eq!(up, [(10_100, 12_000)]);
        assert_eq!(down, ["12000..20000 The log did not answer"]);
    }
}
