//! Says in sentences why a slice has a stream or not.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_core::Position;
use everview_sync::definitions::slices::PERSONAL_GROUP_PREFIX;

use super::{IndexedStream, SliceIndex};
use crate::log::is_reserved;
use crate::slices::{AccessScope, matches};

/// The maximum number of groups that a sentence names.
const MAX_NAMED_GROUPS: usize = 10;

fn listed<'a>(groups: impl ExactSizeIterator<Item = &'a Arc<str>>) -> String {
    let more = groups.len().saturating_sub(MAX_NAMED_GROUPS);
    let named = groups.take(MAX_NAMED_GROUPS).map(|group| &**group).collect::<Vec<_>>().join(", ");
    if more == 0 { named } else { format!("{named} and {more} more") }
}

impl SliceIndex {
    /// Returns the number of streams with events in a slice.
    pub(crate) fn count_streams(&self, scope: &AccessScope) -> u64 {
        let groups = self.groups_of(scope);
        let streams = self.streams_of(scope, &groups, Position::START);
        streams.filter(|it| 0 < self.streams[*it].version).collect::<BTreeSet<_>>().len() as u64
    }

    pub(crate) fn reasons(&self, scope: &AccessScope, name: &str) -> Vec<String> {
        if is_reserved(name) {
            return vec!["The node's own streams are in no slice.".into()];
        }
        let mut reasons = Vec::new();
        let stream = self.stream(name);
        if stream.is_none_or(|stream| stream.version == 0) {
            reasons.push(format!("{name} has no events: it is misspelt, not begun or erased."));
        }
        if !scope.streams.is_empty() || scope.user.is_none() {
            let verb = if matches(&scope.streams, name) { "is" } else { "is not" };
            reasons.push(format!(
                "It {verb} among the streams of their key or token: [{}].",
                scope.streams.join(", ")
            ));
        }
        if let (Some(stream), Some(user)) = (stream, &scope.user) {
            reasons.push(self.by_own_group(stream, user, scope));
            reasons.extend(self.by_readers(stream, scope));
        }
        if !self.may_write(scope, name)
            && !self.is_reader(scope, name)
            && !self.closed.notices.is_empty()
        {
            let verb = if self.may_open(scope, name) {
                "Their permission is"
            } else {
                "Some permissions are"
            };
            reasons.push(format!(
                "{verb} closed until a view is repaired: {}.",
                self.closed.notices[0]
            ));
        }
        reasons
    }

    fn by_own_group(
        &self,
        IndexedStream { name, rows, .. }: &IndexedStream,
        user: &str,
        scope: &AccessScope,
    ) -> String {
        let is_member =
            |group| self.members.get(user).into_iter().flatten().any(|(it, _)| it == group);
        match &rows[..] {
            [] if !self.has_groups => {
                "The definitions have no slices.streams, so no stream has a group.".into()
            }
            [] => format!("{name} is in no group: slices.streams has no row for it."),
            [(group, _)]
                if self.has_owners
                    && let Some(owner) = group.strip_prefix(PERSONAL_GROUP_PREFIX) =>
            {
                format!("{name} is owned by {owner}.")
            }
            [(group, _)] if scope.groups.iter().any(|own| **own == **group) => {
                format!("{name} is in the group {group}, which the last token of {user} named.")
            }
            [(group, _)] if is_member(group) => {
                format!("{name} is in the group {group}, and {user} is a member of it.")
            }
            [(group, _)] => {
                format!(
                    "{name} is in the group {group}, and {user} is not: slices.members has no such row."
                )
            }
            several => {
                let groups = listed(several.iter().map(|(group, _)| group));
                format!(
                    "slices.streams gives {name} several groups, so it counts for none: {groups}."
                )
            }
        }
    }

    fn by_readers(&self, stream: &IndexedStream, scope: &AccessScope) -> Option<String> {
        let groups = self.groups_of(scope);
        Some(match stream.readers.iter().find(|group| groups.contains(&***group)) {
            _ if stream.is_for_everyone() => "slices.everyone lets all users read it.".into(),
            Some(group) => format!("slices.readers lets their group {group} read it."),
            None if stream.readers.is_empty() => return None,
            None => format!(
                "They are in none of the groups that slices.readers gives it: {}.",
                listed(stream.readers.iter())
            ),
        })
    }
}
