//! The followers of the index, and the changes that they take.

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use everview_core::Position;
use everview_sync::wire::SliceSum;

use super::{
    ClaimedEvents, IndexedStream, PendingChanges, SliceChange, SliceFollower, SliceIndex, start_of,
};
use crate::slices::{AccessScope, FollowerSignal};

impl SliceIndex {
    /// Adds a follower whose patterns are loaded, and returns its first change.
    pub(in crate::slices) fn follow(
        &mut self,
        number: usize,
        scope: Arc<AccessScope>,
        signal: Arc<FollowerSignal>,
        held: &ClaimedEvents,
    ) -> SliceChange {
        let groups = self.groups_of(&scope);
        let cursor = if let ClaimedEvents::UpTo(cursor) = held { *cursor } else { Position::START };
        let mut slice: Vec<usize> = self.streams_of(&scope, &groups, cursor).collect();
        scope.streams.iter().for_each(|pattern| self.by_start.add(start_of(pattern), number));
        slice.sort_unstable();
        slice.dedup();
        for group in &groups {
            self.by_group.add(group, number);
        }
        scope.user.iter().for_each(|user| self.by_user.add(user, number));
        let sum = if scope.user.is_some() { self.catalogue.sum } else { SliceSum::default() };
        let journaled = self.catalogue.changes;
        let mut follower =
            SliceFollower { scope, groups, noted: BTreeMap::new(), journaled, sum, signal };
        let mut change = SliceChange { position: self.position, ..SliceChange::default() };
        for stream in slice.into_iter().map(|it| &self.streams[it]) {
            let IndexedStream { name, version, last, .. } = stream;
            if !follower.has_by_catalogue(stream) {
                follower.sum.add(name, *version);
            }
            let had = match held {
                ClaimedEvents::UpTo(cursor) => (last <= cursor).then_some(version),
                ClaimedEvents::Listed(counts) => counts.get(&**name).filter(|had| *had <= version),
            };
            let had = had.copied().unwrap_or_default();
            // Only the log can tell whether the listed events are those of an earlier row.
            let is_in_doubt =
                0 < had.min(stream.hidden) && matches!(held, ClaimedEvents::Listed(_));
            if had < *version || is_in_doubt {
                change.missing.push(stream.missing(had, None));
            }
        }
        if let ClaimedEvents::Listed(counts) = held {
            let stays = |name, had| {
                self.stream(name)
                    .is_some_and(|stream| follower.has(stream) && had <= stream.version)
            };
            let left = counts.iter().filter(|(name, had)| !stays(name.as_str(), **had));
            change.left.extend(left.map(|(name, _)| Arc::from(name.as_str())));
        }
        change.sum = follower.sum;
        self.followers.insert(number, follower);
        change
    }

    /// Returns the change of a follower's slice since its last one, or none if it is too far behind.
    pub(in crate::slices) fn take_change(&mut self, number: usize) -> Option<SliceChange> {
        let follower = self.followers.get_mut(&number)?;
        if follower.is_user() && !self.catalogue.catch_up(follower) {
            return None;
        }
        follower.signal.has_lost.store(false, Ordering::Release);
        let mut change = SliceChange { position: self.position, ..SliceChange::default() };
        for (name, PendingChanges { mut had, hidden, positions, .. }) in take(&mut follower.noted) {
            let stream = self.numbers.get(&name).map(|number| &self.streams[*number]);
            let stream = stream.filter(|it| follower.has(it));
            // A stream loses events if it is erased, or if its row is inserted again.
            let goes_on = stream.is_some_and(|it| had <= it.version && hidden == it.hidden);
            if !goes_on {
                follower.sum.remove(&name, had);
                change.left.extend((take(&mut had) > 0).then_some(name));
            }
            if let Some(stream) = stream.filter(|it| had < it.version) {
                follower.sum.add(&stream.name, stream.version - had);
                let are_all = goes_on && had + positions.len() as u64 == stream.version;
                change.missing.push(stream.missing(had, are_all.then_some(positions)));
            }
        }
        change.sum = follower.sum;
        Some(change)
    }

    /// Removes a follower, and wakes it so that its connection ends.
    pub(super) fn end_follower(&mut self, number: usize) {
        if let Some(follower) = self.followers.get(&number) {
            follower.end();
        }
        self.unfollow(number);
    }

    pub(in crate::slices) fn unfollow(&mut self, number: usize) {
        let Some(SliceFollower { scope, groups, .. }) = self.followers.remove(&number) else {
            return;
        };
        for group in &groups {
            self.by_group.remove(group, number);
        }
        scope.user.iter().for_each(|user| self.by_user.remove(user, number));
        scope.streams.iter().for_each(|pattern| self.by_start.remove(start_of(pattern), number));
    }
}
