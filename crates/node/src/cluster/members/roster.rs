//! The members that the log lists, also those that this node has never seen.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use everview_protocol::wire::{Liveness, MemberReport, MemberRole};
use serde::{Deserialize, Serialize};

use super::{ClusterMembers, FORGOTTEN, millis};

/// The members of a cluster by name.
pub(crate) type Roster = BTreeMap<String, ListedMember>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ListedMember {
    /// A leader is listed as a standby.
    role: MemberRole,
    /// The time of its last heartbeat, once it has been down for a while.
    silent_since_ms: Option<u64>,
    /// It lets a restarted node accept the dashboard that this member has served. Clients are not
    /// told it, since they must not take their keys to a URL that may be long given up.
    url: Option<String>,
}

impl ListedMember {
    fn running(role: MemberRole, url: Option<String>) -> Self {
        let role = if role == MemberRole::Leader { MemberRole::Standby } else { role };
        Self { role, silent_since_ms: None, url }
    }
}

/// The silence from which the log records it. Restarts and pauses would only fill the log.
const LASTING: Duration = Duration::from_secs(10);

impl ClusterMembers {
    /// Takes in the list of the log. `now_ms` is `now` by the wall clock.
    pub(crate) fn set_roster(&mut self, roster: &Roster, now: Instant, now_ms: u64) {
        let before = std::mem::take(&mut self.listed);
        self.listed_urls.clear();
        for removed in before.keys().filter(|name| !roster.contains_key(*name)) {
            self.forget(removed, now);
        }
        for (name, member) in roster.iter().filter(|(name, _)| **name != self.own.node) {
            let age =
                member.silent_since_ms.map(|ms| Duration::from_millis(now_ms.saturating_sub(ms)));
            let last_seen = age.and_then(|age| now.checked_sub(age)).unwrap_or(self.created);
            self.listed_urls.extend(member.url.clone().filter(|_| now - last_seen < FORGOTTEN));
            let mut report = MemberReport::default();
            report.node.clone_from(name);
            report.role = member.role;
            self.listed.insert(name.clone(), (report, last_seen));
        }
    }

    /// Forgets a node, unless it runs.
    pub(crate) fn forget(&mut self, name: &str, now: Instant) {
        if self.role_of(name, now).is_none() {
            self.others.remove(name);
        }
    }

    /// Adds this node to a list, or corrects its entry.
    pub(crate) fn add_own_node(&self, roster: &mut Roster) {
        let member = ListedMember::running(self.role(), self.own.address.clone());
        roster.insert(self.own.node.clone(), member);
    }

    /// Adds the nodes that run to a list, and notes since when others are down.
    pub(crate) fn update_roster(&self, roster: &mut Roster, now: Instant, now_ms: u64) {
        self.add_own_node(roster);
        for node in self.peer_states(now) {
            if node.state == Liveness::Running {
                let member = ListedMember::running(node.report.role, node.report.address);
                roster.insert(node.report.node, member);
            } else if let Some(member) = roster.get_mut(&node.report.node)
                && node.state == Liveness::Down
                && LASTING < now - node.at
            {
                member.silent_since_ms.get_or_insert(now_ms.saturating_sub(millis(now - node.at)));
            }
        }
    }

    /// Returns the other nodes by name, each as it was last seen or else as it is listed.
    pub(super) fn known(&self, now: Instant) -> impl Iterator<Item = &(MemberReport, Instant)> {
        let recent = self.others.iter().filter(|(_, (_, at))| now - *at < FORGOTTEN);
        let mut all: BTreeMap<_, _> = self.listed.iter().collect();
        all.extend(recent);
        all.into_values()
    }
}
