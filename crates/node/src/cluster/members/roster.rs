//! The members that the log lists, also those that this node has never seen.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use everview_sync::wire::{Liveness, MemberReport, MemberRole};
use serde::{Deserialize, Serialize};

use super::{ClusterMembers, FORGOTTEN, millis, timing};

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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    zone: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_ephemeral: bool,
}

impl ListedMember {
    fn running(role: MemberRole, report: &MemberReport) -> Self {
        Self {
            role: if role == MemberRole::Leader { MemberRole::Standby } else { role },
            silent_since_ms: None,
            url: report.address.clone(),
            zone: report.zone.clone(),
            is_ephemeral: report.is_ephemeral,
        }
    }

    /// Returns true for an ephemeral node that has crashed long ago, and so could not remove itself.
    fn has_expired(&self, now_ms: u64) -> bool {
        let is_old = |since_ms| millis(FORGOTTEN) < now_ms.saturating_sub(since_ms);
        self.is_ephemeral && self.silent_since_ms.is_some_and(is_old)
    }
}

const fn is_leaving(node: &MemberReport) -> bool {
    node.is_ephemeral && node.is_stopping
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
            report.zone.clone_from(&member.zone);
            report.is_ephemeral = member.is_ephemeral;
            self.listed.insert(name.clone(), (report, last_seen));
        }
    }

    /// Forgets a node, unless it runs.
    pub(crate) fn forget(&mut self, name: &str, now: Instant) {
        if self.role_of(name, now).is_none() {
            self.others.remove(name);
        }
    }

    /// Adds this node to a list or corrects its entry. If it is leaving, this removes it.
    pub(crate) fn update_own_entry(&self, roster: &mut Roster) {
        if is_leaving(&self.own) {
            roster.remove(&self.own.node);
        } else {
            roster.insert(self.own.node.clone(), ListedMember::running(self.role(), &self.own));
        }
    }

    /// Adds the nodes that run to a list, notes since when others are down, and removes those that have left.
    pub(crate) fn update_roster(&self, roster: &mut Roster, now: Instant, now_ms: u64) {
        for node in self.peer_states(now) {
            if node.state == Liveness::Running {
                let member = ListedMember::running(node.report.role, &node.report);
                roster.insert(node.report.node, member);
            } else if let Some(member) = roster.get_mut(&node.report.node)
                && node.state == Liveness::Down
                && LASTING < now - node.at
            {
                member.silent_since_ms.get_or_insert(now_ms.saturating_sub(millis(now - node.at)));
            }
        }
        let has_left = |name: &str| self.others.get(name).is_some_and(|(node, _)| is_leaving(node));
        roster.retain(|name, member| !has_left(name) && !member.has_expired(now_ms));
        self.update_own_entry(roster);
    }

    /// Returns the other nodes by name, each as it was last seen or else as it is listed.
    pub(super) fn known(&self, now: Instant) -> impl Iterator<Item = &(MemberReport, Instant)> {
        let recent = self.others.iter().filter(|(_, (_, at))| now - *at < FORGOTTEN);
        let mut all: BTreeMap<_, _> = self.listed.iter().collect();
        all.extend(recent);
        // One that has left is gone before it would count as down.
        let max_silence = timing(|of| of.suspicion_ms);
        all.into_values().filter(move |(node, at)| !is_leaving(node) || now - *at < max_silence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Mode;

    #[test]
    fn only_an_ephemeral_member_is_removed_an_hour_after_its_crash() {
        let stored = r#"{
            "fixed": {"role": "active", "silent_since_ms": 0, "url": null},
            "pod": {"role": "active", "silent_since_ms": 0, "url": null, "zone": "b", "is_ephemeral": true}
        }"#;
        let now = Instant::now();
        let mut members = ClusterMembers::new(Mode::ActiveActive, now);
        members.own.node = "own".into();
        let names_at = |now_ms| {
            let mut roster: Roster = serde_json::from_str(stored).unwrap();
            members.update_roster(&mut roster, now, now_ms);
            roster.into_keys().collect::<Vec<_>>()
        };

        assert_eq!(names_at(3_600_000), ["fixed", "own", "pod"]);
        assert_eq!(names_at(3_600_001), ["fixed", "own"]);
    }
}
