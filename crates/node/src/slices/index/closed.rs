//! The streams and users that closed permissions concern.

use std::collections::BTreeSet;

use everview_sync::definitions::slices::{MEMBERS, READERS, STREAMS};

use super::SliceIndex;
use crate::slices::closing::ClosedPermissions;
use crate::slices::{ALL_USERS, AccessScope};

impl SliceIndex {
    /// Returns the streams that may be closed now and open with `other`, or the reverse.
    pub(super) fn streams_closed_otherwise(&self, other: &ClosedPermissions) -> Vec<usize> {
        match self.closed.differing_streams(other) {
            Some(names) => names.iter().filter_map(|it| self.numbers.get(*it)).copied().collect(),
            None => self.numbers.values().copied().collect(),
        }
    }

    /// Returns the groups of a user, with the closed ones.
    fn all_groups<'a>(&'a self, user: &str, scope: &'a AccessScope) -> BTreeSet<&'a str> {
        let rows = self.members.get(user).into_iter().flatten().map(|(group, _)| &**group);
        rows.chain(scope.groups.iter().map(String::as_str)).collect()
    }

    /// Returns true if a user has a group, or may have it after a repair of the views.
    pub(in crate::slices) fn may_have_group(&self, scope: &AccessScope, group: &str) -> bool {
        let Some(user) = scope.user.as_ref().filter(|_| group != ALL_USERS) else { return false };
        self.all_groups(user, scope).contains(group)
            || self.personal_group(user).is_some_and(|it| it == group)
            || self.closed.missing(MEMBERS, user).any(|it| it.is_none_or(|it| it == group))
    }

    /// Returns true if a repair of the views may let a user write a stream.
    pub(in crate::slices) fn may_open(&self, scope: &AccessScope, name: &str) -> bool {
        if scope.user.is_none() {
            return false;
        }
        let rows = self.stream(name).map_or(&[][..], |stream| &stream.rows);
        // With two groups that are certain, it is in no slice.
        let certain = rows.iter().filter(|(group, _)| !self.closed.has(STREAMS, name, group));
        let is_own = |group: &str| self.may_have_group(scope, group);
        self.closed.is_all
            || certain.count() < 2
                && (rows.iter().any(|(group, _)| is_own(group))
                    || self.closed.missing(STREAMS, name).any(|group| group.is_none_or(is_own)))
    }

    /// Returns true if a repair of the views may give a stream a group, of any user.
    pub(in crate::slices) fn is_closed_stream(&self, name: &str) -> bool {
        let rows = self.stream(name).map_or(&[][..], |stream| &stream.rows);
        rows.iter().any(|(group, _)| self.closed.has(STREAMS, name, group))
            || self.closed.missing(STREAMS, name).next().is_some()
    }

    /// Returns true if a part of a follower's slice is closed.
    pub(in crate::slices) fn is_closed_for(&self, follower: usize) -> bool {
        let follower = self.followers.get(&follower).filter(|_| !self.closed.notices.is_empty());
        let Some(scope) = follower.map(|follower| &follower.scope) else { return false };
        let Some(user) = &scope.user else { return false };
        let is_closed = |group: &&str| {
            self.closed_groups.contains(*group)
                || self.closed.has_member(user, group) && scope.groups.iter().all(|it| it != group)
        };
        self.closed.is_all
            || self.closed_groups.contains(ALL_USERS)
            || self.personal_group(user).is_some_and(|it| self.closed_groups.contains(&it))
            || self.closed.missing(MEMBERS, user).next().is_some()
            || self.all_groups(user, scope).iter().any(is_closed)
    }

    /// Returns the groups that have closed streams, or may lack some.
    pub(super) fn find_closed_groups(&self) -> BTreeSet<String> {
        let mut groups = BTreeSet::new();
        for permission in self.closed.of_streams() {
            groups.extend(permission.group.clone());
            let named = permission.name.as_deref().and_then(|name| self.stream(name));
            let all = (permission.name.is_none() && permission.group.is_none())
                .then(|| self.streams.iter());
            let closed = named
                .into_iter()
                .chain(all.into_iter().flatten())
                .filter(|stream| stream.group.is_none());
            groups.extend(closed.flat_map(|it| &it.rows).map(|(group, _)| group.to_string()));
        }
        if self.closed.of_streams().any(|it| it.relation == READERS && it.group.is_none()) {
            for (number, rows) in &self.reader_rows {
                let name = &self.streams[*number].name;
                let closed = rows.iter().filter(|(group, _)| self.closed.has_reader(name, group));
                groups.extend(closed.map(|(group, _)| group.to_string()));
            }
        }
        groups
    }
}
