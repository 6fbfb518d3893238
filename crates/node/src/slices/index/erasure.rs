//! The effects of an erasure on the index: the permissions that it would add, and the streams that leave.

use std::collections::BTreeMap;

use everview_core::Delta;

use super::{RelationRows, SliceIndex, count};
use crate::log::ERASED_STREAM;
use crate::slices::ALL_USERS;
use crate::slices::closing::{ClosedPermissions, pair_of};

/// A permission that an erasure would add.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum GainedPermission {
    #[error("the user `{user}` would gain the group `{group}`")]
    User { user: String, group: String },
    #[error("the stream `{stream}` would gain the group `{group}`")]
    Stream { stream: String, group: String },
    #[error("the group `{group}` would come to read the stream `{stream}`")]
    Reader { stream: String, group: String },
    #[error("all users would come to read the stream `{stream}`")]
    Everyone { stream: String },
}

/// The rights after an erasure, as changes of the relations.
pub(crate) struct PermissionsAfter<'a> {
    pub(crate) streams: Vec<&'a Delta>,
    pub(crate) members: Vec<&'a Delta>,
    pub(crate) readers: Vec<&'a Delta>,
    pub(crate) closed: &'a ClosedPermissions,
}

impl SliceIndex {
    /// Takes an erased stream from the followers that have it. [`SliceIndex::settle`] must follow.
    pub(crate) fn erase(&mut self, name: &str) {
        self.patterns.restart_scan();
        let Some(&number) = self.numbers.get(name) else { return };
        let stream = &mut self.streams[number];
        for follower in self.followers.values_mut().filter(|it| it.has(stream)) {
            follower.note(stream);
            follower.lose();
        }
        self.catalogue.edit(number, stream, |stream| stream.version = 0);
        stream.lacks_version = false;
        self.unsettled.push(number);
    }

    /// Returns a permission that is new, or that is closed now and open afterwards. A new one counts also
    /// while it is closed, since it would show when the data is mended.
    pub(crate) fn gained_permission(
        &self,
        after: &PermissionsAfter<'_>,
        is_erased: impl Fn(&str) -> bool,
    ) -> Option<GainedPermission> {
        self.gained_by_user(after)
            .or_else(|| self.gained_by_stream(after, &is_erased))
            .or_else(|| self.gained_by_reader(after, &is_erased))
    }

    fn gained_by_reader(
        &self,
        after: &PermissionsAfter<'_>,
        is_erased: impl Fn(&str) -> bool,
    ) -> Option<GainedPermission> {
        let before = |name: &str| {
            self.numbers
                .get(name)
                .and_then(|it| self.reader_rows.get(it))
                .cloned()
                .unwrap_or_default()
        };
        let changed = changed_rows(&after.readers, before);
        let may_open = (self.closed != *after.closed).then(|| self.reader_rows.keys());
        let may_open = may_open.into_iter().flatten().map(|number| &*self.streams[*number].name);
        let names = changed.keys().map(String::as_str).chain(may_open);
        names.filter(|name| !is_erased(name) && !name.starts_with(ERASED_STREAM)).find_map(|name| {
            let had = before(name);
            let (group, _) = changed.get(name).unwrap_or(&had).iter().find(|(group, _)| {
                had.binary_search_by(|(it, _)| it.cmp(group)).is_err()
                    || self.closed.has_reader(name, group) && !after.closed.has_reader(name, group)
            })?;
            Some(match &**group {
                ALL_USERS => GainedPermission::Everyone { stream: name.into() },
                group => GainedPermission::Reader { stream: name.into(), group: group.into() },
            })
        })
    }

    fn gained_by_user(&self, after: &PermissionsAfter<'_>) -> Option<GainedPermission> {
        let before = |user: &str| self.members.get(user).cloned().unwrap_or_default();
        let mut users = changed_rows(&after.members, before);
        let opens = |user: &str, group: &str| {
            self.closed.has_member(user, group) && !after.closed.has_member(user, group)
        };
        if self.closed != *after.closed {
            let opened = self
                .members
                .iter()
                .filter(|(user, rows)| rows.iter().any(|(group, _)| opens(user, group)));
            for (user, rows) in opened {
                users.entry(user.clone()).or_insert_with(|| rows.clone());
            }
        }
        // Nobody is an erased user. The group of an erased name has no streams, unless these gain it.
        users.into_iter().filter(|(user, _)| !user.starts_with(ERASED_STREAM)).find_map(
            |(user, rows)| {
                let had = before(&user);
                let (group, _) = rows.iter().find(|(group, _)| {
                    let is_empty = group.starts_with(ERASED_STREAM)
                        && self.in_group.get(group).chain(self.read_by.get(group)).next().is_none();
                    !is_empty && (had.iter().all(|(it, _)| it != group) || opens(&user, group))
                })?;
                Some(GainedPermission::User { user, group: group.to_string() })
            },
        )
    }

    fn gained_by_stream(
        &self,
        after: &PermissionsAfter<'_>,
        is_erased: impl Fn(&str) -> bool,
    ) -> Option<GainedPermission> {
        let before = |name: &str| self.stream(name).map_or_default(|it| it.rows.clone());
        let changed = changed_rows(&after.streams, before);
        let names = changed.keys().map(String::as_str).chain(self.reopened_streams(after.closed));
        names.filter(|name| !is_erased(name) && !name.starts_with(ERASED_STREAM)).find_map(|name| {
            let had = before(name);
            let [(group, _)] = &changed.get(name).unwrap_or(&had)[..] else { return None };
            let is_new = !matches!(&had[..], [(it, _)] if it == group);
            let opens =
                self.closed.has_stream(name, group) && !after.closed.has_stream(name, group);
            (is_new || opens)
                .then(|| GainedPermission::Stream { stream: name.into(), group: group.to_string() })
        })
    }

    /// Returns the streams that may be closed now and open afterwards.
    fn reopened_streams<'a>(
        &'a self,
        after: &'a ClosedPermissions,
    ) -> impl Iterator<Item = &'a str> {
        self.streams_closed_otherwise(after).into_iter().map(|it| &*self.streams[it].name)
    }
}

/// Returns the rows of each stream or user that some changes of a relation concern, after them.
fn changed_rows(
    deltas: &[&Delta],
    before: impl Fn(&str) -> RelationRows,
) -> BTreeMap<String, RelationRows> {
    let mut changed = BTreeMap::<String, RelationRows>::new();
    for delta in deltas {
        for (row, is_added) in [(&delta.before, false), (&delta.after, true)] {
            if let Some((name, group)) = row.as_deref().and_then(pair_of) {
                count(
                    changed.entry(name).or_insert_with_key(|name| before(name)),
                    &group,
                    is_added,
                );
            }
        }
    }
    changed
}
