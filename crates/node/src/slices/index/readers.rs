//! The groups that only read a stream. All users count as the group [`ALL_USERS`].

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{IndexedStream, SliceIndex, count, pattern_followers};
use crate::slices::{ALL_USERS, AccessScope};

impl IndexedStream {
    pub(super) fn is_for_everyone(&self) -> bool {
        self.readers.first().is_some_and(|group| **group == *ALL_USERS)
    }

    /// Returns true if a user with some groups is among its readers.
    pub(super) fn is_read_by(&self, groups: &BTreeSet<String>) -> bool {
        // Either list may have thousands.
        self.is_for_everyone()
            || if self.readers.len() <= groups.len() {
                self.readers.iter().any(|group| groups.contains(&**group))
            } else {
                groups.iter().any(|group| contains(&self.readers, group))
            }
    }
}

fn contains(sorted: &[Arc<str>], group: &str) -> bool {
    sorted.binary_search_by(|it| (**it).cmp(group)).is_ok()
}

impl SliceIndex {
    /// Returns true if a user is among the readers of a stream.
    pub(in crate::slices) fn is_reader(&self, scope: &AccessScope, name: &str) -> bool {
        scope.user.is_some()
            && self.stream(name).is_some_and(|it| it.is_read_by(&self.groups_of(scope)))
    }

    /// Returns true if the group of a stream is all that keeps a user from writing to it.
    pub(in crate::slices) fn may_cross_to(&self, scope: &AccessScope, name: &str) -> bool {
        scope.streams.is_empty()
            && self.stream(name).is_some_and(|stream| stream.group.is_some())
            && !self.is_reader(scope, name)
    }

    /// Adds or removes a row that lets a group read a stream. [`SliceIndex::settle`] must follow.
    pub(crate) fn count_reader(&mut self, name: &str, group: &str, is_added: bool) {
        let Some(number) = self.enter_with_row(name) else { return };
        let rows = self.reader_rows.entry(number).or_default();
        self.reader_pairs -= rows.len();
        count(rows, group, is_added);
        self.reader_pairs += rows.len();
        if rows.is_empty() {
            self.reader_rows.remove(&number);
        }
        self.unsettled_readers.insert(number);
    }

    /// Removes the rows of readers with some groups. [`SliceIndex::settle`] must follow.
    pub(crate) fn clear_readers(&mut self, is_gone: fn(&str) -> bool) {
        self.unsettled_readers.extend(self.reader_rows.keys());
        self.reader_rows.retain(|_, rows| {
            rows.retain(|(group, _)| !is_gone(group));
            !rows.is_empty()
        });
        self.reader_pairs = self.reader_rows.values().map(Vec::len).sum();
    }

    pub(super) fn settle_readers(&mut self, number: usize) {
        let stream = &mut self.streams[number];
        let groups = self.reader_rows.get(&number).into_iter().flatten().map(|(group, _)| group);
        let readers: Box<[_]> =
            groups.filter(|group| !self.closed.has_reader(&stream.name, group)).cloned().collect();
        let mut concerned = Vec::new();
        for lost in stream.readers.iter().filter(|group| !contains(&readers, group)) {
            self.read_by.remove(lost, number);
            concerned.extend(self.by_group.get(lost));
        }
        for gained in readers.iter().filter(|group| !contains(&stream.readers, group)) {
            if **gained == *ALL_USERS {
                // The catalogue takes it that a user without a note lacks the stream.
                let groups = stream.group.iter().chain(&stream.readers);
                concerned.extend(groups.flat_map(|group| self.by_group.get(group)));
                concerned.extend(pattern_followers(&self.by_start, &stream.name));
            } else {
                self.read_by.add(gained, number);
                concerned.extend(self.by_group.get(gained));
            }
        }
        for follower in &concerned {
            if let Some(follower) = self.followers.get_mut(follower) {
                follower.note(stream);
            }
        }
        self.catalogue.edit(number, stream, |stream| stream.readers = readers);
        let concerned = concerned.iter().filter_map(|follower| self.followers.get(follower));
        for follower in concerned.filter(|follower| !follower.has(stream)) {
            follower.lose();
        }
    }
}
