//! The clients that follow a node, and where those of a lost node have gone.
//!
//! Clients have no ids. One is recognised by its login, its program and the data that it follows.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use everview_core::Position;
use everview_sync::wire::FollowerStatus;

use super::{lag, lock, millis, shortened};
use crate::feed::CommitFeed;
use crate::services::Services;

/// A follower that is back within this time has not moved. Each new term ends all connections.
const RETURN: Duration = Duration::from_secs(5);

/// The maximum number of characters of a name, and the maximum number of groups, that are kept of a
/// follower.
const MAX_NAME_CHARS: usize = 64;
const MAX_GROUPS: usize = 4;

/// The position of a follower that has been sent all that it asked for.
const CURRENT: u64 = u64::MAX;

/// The sender of a request, as far as the node knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClientIdentity {
    name: Option<String>,
    groups: Vec<String>,
    client: String,
}

/// A visitor, and the data that it follows.
type FollowerSignature = (ClientIdentity, String);

#[derive(Debug)]
struct ListedFollower {
    kind: FollowerSignature,
    since: Instant,
    position: AtomicU64,
}

#[derive(Debug, Default)]
pub(super) struct FollowerRegistry(Arc<Mutex<RegistryState>>);

#[derive(Debug, Default)]
struct RegistryState {
    next: u64,
    connected: BTreeMap<u64, Arc<ListedFollower>>,
    /// For those that have just left, the times at which they had come and have left.
    left: BTreeMap<FollowerSignature, Vec<(Instant, Instant)>>,
}

/// Lists a follower until it is dropped.
#[derive(Debug)]
pub(crate) struct FollowerRegistration {
    number: u64,
    follower: Arc<ListedFollower>,
    register: Arc<Mutex<RegistryState>>,
}

impl ClientIdentity {
    /// `agent` is the header `User-Agent`.
    pub(crate) fn new(name: Option<&str>, groups: &[String], agent: &str) -> Self {
        let browsers = [
            ("Edg/", "Edge"),
            ("Firefox/", "Firefox"),
            ("Chrome/", "Chrome"),
            ("Safari/", "Safari"),
        ];
        let browser = browsers.into_iter().find(|(sign, _)| agent.contains(sign));
        let client = browser.map_or(agent.split(' ').next().unwrap_or_default(), |(_, name)| name);
        Self {
            name: name.map(|name| shortened(name, MAX_NAME_CHARS)),
            groups: groups
                .iter()
                .take(MAX_GROUPS)
                .map(|it| shortened(it, MAX_NAME_CHARS))
                .collect(),
            client: shortened(client, MAX_NAME_CHARS / 2),
        }
    }
}

impl Services {
    /// Lists a follower of some data, which has the events up to a position.
    pub(crate) fn connect(
        &self,
        visitor: ClientIdentity,
        reads: &str,
        position: Position,
    ) -> FollowerRegistration {
        self.status.followers.add(
            (visitor, shortened(reads, MAX_NAME_CHARS)),
            position,
            Instant::now(),
        )
    }
}

impl FollowerRegistration {
    /// Records that the connection has taken the events up to a position.
    pub(crate) fn record_position(&self, position: Position) {
        self.follower.position.store(position.get(), Relaxed);
    }

    /// Records that it has taken all that it asked for, and that the node waits for more.
    pub(crate) fn wait(&self) {
        self.follower.position.store(CURRENT, Relaxed);
    }
}

impl Drop for FollowerRegistration {
    fn drop(&mut self) {
        let mut register = lock(&self.register);
        register.connected.remove(&self.number);
        let times = (self.follower.since, Instant::now());
        register.left.entry(self.follower.kind.clone()).or_default().push(times);
    }
}

impl FollowerRegistry {
    fn add(
        &self,
        kind: FollowerSignature,
        position: Position,
        now: Instant,
    ) -> FollowerRegistration {
        let mut register = lock(&self.0);
        let earlier = register.left.get_mut(&kind).and_then(Vec::pop);
        let since = earlier.filter(|(_, left)| now - *left < RETURN).map_or(now, |(came, _)| came);
        let follower = Arc::new(ListedFollower { kind, since, position: position.get().into() });
        register.next += 1;
        let number = register.next;
        register.connected.insert(number, Arc::clone(&follower));
        FollowerRegistration { number, follower, register: Arc::clone(&self.0) }
    }

    /// Forgets the followers that left long ago, or before the time at which all nodes were still
    /// heard. Otherwise a similar follower of a node that is lost later would pass for one of them.
    pub(super) fn forget_old(&self, now: Instant, all_heard: Instant) {
        lock(&self.0).left.retain(|_, times| {
            times.retain(|(_, left)| now - *left < RETURN && all_heard <= *left);
            !times.is_empty()
        });
    }

    pub(super) fn count(&self) -> u64 {
        lock(&self.0).connected.len() as u64
    }

    /// Returns the number of followers that have come after a time.
    pub(super) fn come_after(&self, time: Instant) -> u64 {
        lock(&self.0).connected.values().filter(|follower| time <= follower.since).count() as u64
    }

    /// Returns the followers that are furthest behind, and then those that came last.
    pub(super) fn list(&self, feed: &CommitFeed, most: usize, now: Instant) -> Vec<FollowerStatus> {
        let head = feed.head().get();
        let placed =
            |one: &Arc<ListedFollower>| (one.position.load(Relaxed).min(head), Arc::clone(one));
        let mut all: Vec<_> = lock(&self.0).connected.values().map(placed).collect();
        all.sort_by_key(|(position, follower)| (*position, Reverse(follower.since)));
        let status_of = |(position, follower): &(u64, Arc<ListedFollower>)| {
            let (ClientIdentity { name, groups, client }, reads) = follower.kind.clone();
            let mut status = FollowerStatus::default();
            status.name = name;
            status.groups = groups;
            status.client = client;
            status.reads = reads;
            status.lag = lag(feed, *position, now);
            status.connected_ms = millis(now - follower.since);
            status
        };
        all.iter().take(most).map(status_of).collect()
    }
}

/// Marks the followers that have come from a node that has been silent for so long, and adds those
/// that it `had` and that have come nowhere.
pub(super) fn trace(
    all: &mut Vec<FollowerStatus>,
    node: &str,
    silent_ms: u64,
    had: &[FollowerStatus],
) {
    let mut newcomers: BTreeSet<usize> = (0..all.len())
        .filter(|at| all[*at].from.is_none() && all[*at].connected_ms <= silent_ms)
        .collect();
    for lost in had {
        let is_same = |at: &usize| {
            let one = &all[*at];
            (&one.name, &one.reads, &one.client) == (&lost.name, &lost.reads, &lost.client)
        };
        if let Some(at) = newcomers.iter().copied().find(is_same) {
            newcomers.remove(&at);
            all[at].from = Some(node.into());
        } else {
            let mut lost = lost.clone();
            lost.node = None;
            lost.from = Some(node.into());
            all.push(lost);
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    fn on(node: &str, name: &str, connected_ms: u64) -> FollowerStatus {
        let mut follower = FollowerStatus::default();
        follower.node = Some(node.into());
        follower.name = Some(name.into());
        follower.connected_ms = connected_ms;
        follower
    }

    #[test]
    fn only_a_follower_that_came_after_a_node_fell_silent_has_moved_from_it() {
        let mut all = vec![on("A", "depot", 60_000), on("B", "shop", 900), on("B", "new", 10)];
        let had = [on("C", "depot", 5_000), on("C", "shop", 5_000), on("C", "shop", 5_000)];

        trace(&mut all, "C", 2_000, &had);

        let told = |it: &FollowerStatus| {
            [&it.name, &it.from, &it.node].map(|it| it.as_deref().unwrap_or("-")).join(" ")
        };
        let all: Vec<_> = all.iter().map(told).collect();
        assert_eq!(all, ["depot - A", "shop C B", "new - B", "depot C -", "shop C -"]);
    }

    #[test]
    fn a_follower_that_connects_again_at_once_is_no_newcomer() {
        let followers = FollowerRegistry::default();
        let start = Instant::now();
        let add = |name, seconds| {
            let kind = (ClientIdentity::new(Some(name), &[], "node"), String::new());
            followers.add(kind, Position::START, start + Duration::from_secs(seconds))
        };
        drop([add("back", 0), add("late", 0)]);

        let _connected = [add("back", 2), add("new", 2), add("late", 3_600)];

        assert_eq!(followers.come_after(start + Duration::from_secs(1)), 2);
    }

    #[test]
    fn those_furthest_behind_are_listed_first() {
        let followers = FollowerRegistry::default();
        let now = Instant::now();
        let add = |agent, position| {
            followers.add(
                (ClientIdentity::new(None, &[], agent), String::new()),
                Position::new(position),
                now,
            )
        };
        let all = [add("curl/8.5", 70), add("Mozilla/5.0 Chrome/1 Safari/2", 20), add("node", 0)];
        all[2].wait();

        let listed = followers.list(
            &CommitFeed::new(crate::log::FollowerHistories::default(), Position::new(100), 0),
            2,
            now,
        );

        let listed: Vec<_> = listed.iter().map(|it| (&*it.client, it.lag.events)).collect();
        assert_eq!(listed, [("Chrome", 80), ("curl/8.5", 30)]);
    }
}
