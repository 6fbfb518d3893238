//! The oracle of the index: an index that has every stream of the log, and never drops one.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::mem::{replace, take};
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use everview_core::Position;
use everview_sync::wire::SliceSum;

use crate::log::is_reserved;
use crate::slices::closing::ClosedPermissions;
use crate::slices::index::catalogue::MAX_CHANGES;
use crate::slices::index::{
    ClaimedEvents, MissingEvents, PendingChanges, RelationRows, SliceChange, count,
    pattern_followers, start_of,
};
use crate::slices::lists::NamedSets;
use crate::slices::{ALL_USERS, AccessScope, FollowerSignal, matches};

#[derive(Debug, Default)]
pub(super) struct WholeIndex {
    pub(super) position: Position,
    streams: Vec<WholeStream>,
    /// The place of each stream in that list, in the order in which patterns find them.
    numbers: BTreeMap<Arc<str>, usize>,
    /// The streams whose rows have changed since they were last given their group.
    unsettled: Vec<usize>,
    in_group: NamedSets,
    /// The rows of readers by stream.
    reader_rows: BTreeMap<usize, RelationRows>,
    unsettled_readers: BTreeSet<usize>,
    /// The streams that each group is a reader of.
    read_by: NamedSets,
    catalogue: WholeCatalogue,
    /// For each user, the number of rows with each group.
    members: HashMap<String, RelationRows>,
    /// The users whose rows have changed since their followers were last given their groups.
    moved_users: BTreeSet<String>,
    closed: ClosedPermissions,
    followers: BTreeMap<usize, WholeFollower>,
    /// The followers by group, by user, and by the part of a pattern before its `*`.
    by_group: NamedSets,
    by_user: NamedSets,
    by_start: NamedSets,
}

#[derive(Debug, Default)]
struct WholeStream {
    name: Arc<str>,
    version: u64,
    /// The position of its last event, or a later one.
    last: Position,
    rows: RelationRows,
    /// None if it has no group or several, or is closed.
    group: Option<Arc<str>>,
    /// The groups that read it, sorted, without closed ones.
    readers: Box<[Arc<str>]>,
    /// The number of the catalogue's changes after the last one of this stream.
    journaled: u64,
}

#[derive(Debug)]
struct WholeFollower {
    scope: Arc<AccessScope>,
    groups: BTreeSet<String>,
    /// The streams that may have changed.
    noted: BTreeMap<usize, PendingChanges>,
    /// The number of the catalogue's changes that it has noted.
    journaled: u64,
    sum: SliceSum,
    signal: Arc<FollowerSignal>,
}

impl WholeFollower {
    fn is_user(&self) -> bool {
        self.scope.user.is_some()
    }

    fn has_by_catalogue(&self, stream: &WholeStream) -> bool {
        self.is_user() && stream.is_for_everyone()
    }

    fn has(&self, stream: &WholeStream) -> bool {
        stream.group.as_ref().is_some_and(|group| self.groups.contains(&**group))
            || self.is_user() && stream.is_read_by(&self.groups)
            || matches(&self.scope.streams, &stream.name)
    }

    /// Notes a stream that is about to change, or whose permission is.
    fn note(&mut self, number: usize, stream: &WholeStream) -> &mut PendingChanges {
        let had = if self.has(stream) { stream.version } else { 0 };
        self.signal.news.notify_one();
        let new =
            PendingChanges { had, hidden: 0, journaled: stream.journaled, positions: Vec::new() };
        self.noted.entry(number).or_insert(new)
    }

    fn lose(&self) {
        self.signal.has_lost.store(true, Ordering::Release);
    }
}

/// Changes by the thread of the views.
impl WholeIndex {
    /// Returns the number of a stream. The node's own streams are in no slice, and have none.
    fn number(&mut self, name: &str) -> Option<usize> {
        if let Some(number) = self.numbers.get(name) {
            return Some(*number);
        }
        if is_reserved(name) {
            return None;
        }
        let name = Arc::<str>::from(name);
        let number = self.streams.len();
        self.numbers.insert(Arc::clone(&name), number);
        self.streams.push(WholeStream { name, ..WholeStream::default() });
        Some(number)
    }

    /// Adds events of a stream, the last of them at or before a position. [`WholeIndex::announce`] must
    /// follow.
    pub(super) fn add_events(&mut self, name: &str, events: u64, position: Position) {
        let Some(number) = self.number(name) else { return };
        let stream = &mut self.streams[number];
        let groups = stream.group.iter().chain(&stream.readers);
        let of_groups = groups.flat_map(|group| self.by_group.get(group));
        for follower in of_groups.chain(pattern_followers(&self.by_start, name)) {
            if let Some(follower) = self.followers.get_mut(&follower)
                && !follower.has_by_catalogue(stream)
                && follower.has(stream)
            {
                follower.note(number, stream).add(position);
            }
        }
        self.catalogue.edit(number, stream, |stream| {
            stream.version += events;
            stream.last = position;
        });
    }

    /// Wakes all users if the streams that they all read have changed.
    pub(super) fn announce(&mut self) {
        self.catalogue.announce(self.followers.values());
    }

    /// Adds or removes a row that gives a stream a group. [`WholeIndex::settle`] must follow.
    pub(super) fn count_stream(&mut self, name: &str, group: &str, is_added: bool) {
        if let Some(number) = self.number(name) {
            count(&mut self.streams[number].rows, group, is_added);
            self.unsettled.push(number);
        }
    }

    /// Adds or removes a row that gives a user a group. [`WholeIndex::settle`] must follow.
    pub(super) fn count_member(&mut self, user: &str, group: &str, is_added: bool) {
        let rows = self.members.entry(user.into()).or_default();
        count(rows, group, is_added);
        if rows.is_empty() {
            self.members.remove(user);
        }
        self.moved_users.insert(user.into());
    }

    /// Gives streams and followers the groups that the rows say, apart from what is closed.
    pub(super) fn settle(&mut self, closed: ClosedPermissions) {
        let users = take(&mut self.moved_users);
        let mut followers: Vec<_> = users.iter().flat_map(|user| self.by_user.get(user)).collect();
        if closed != self.closed {
            self.unsettled_readers.extend(self.reader_rows.keys());
            self.unsettled.extend(0..self.streams.len());
            followers = self.followers.keys().copied().collect();
            self.closed = closed;
        }
        for number in take(&mut self.unsettled) {
            self.settle_stream(number);
        }
        for number in take(&mut self.unsettled_readers) {
            self.settle_readers(number);
        }
        for number in followers {
            self.settle_follower(number);
        }
    }

    fn settle_stream(&mut self, number: usize) {
        let stream = &mut self.streams[number];
        let group = match &stream.rows[..] {
            [(group, _)] if !self.closed.has_stream(&stream.name, group) => Some(Arc::clone(group)),
            _ => None,
        };
        if group == stream.group {
            return;
        }
        for concerned in group.iter().chain(&stream.group).flat_map(|it| self.by_group.get(it)) {
            let Some(follower) = self.followers.get_mut(&concerned) else { continue };
            follower.note(number, stream);
            if group.as_ref().is_none_or(|group| !follower.groups.contains(&**group)) {
                follower.lose();
            }
        }
        if let Some(old) = &stream.group {
            self.in_group.remove(old, number);
        }
        if let Some(new) = &group {
            self.in_group.add(new, number);
        }
        stream.group = group;
    }

    fn settle_follower(&mut self, number: usize) {
        let Some(groups) = self.followers.get(&number).map(|it| self.groups_of(&it.scope)) else {
            return;
        };
        let Some(follower) = self.followers.get_mut(&number) else { return };
        let changed: Vec<String> = groups.symmetric_difference(&follower.groups).cloned().collect();
        for group in &changed {
            for stream in self.in_group.get(group).chain(self.read_by.get(group)) {
                follower.note(stream, &self.streams[stream]);
            }
            if groups.contains(group) {
                self.by_group.add(group, number);
            } else {
                self.by_group.remove(group, number);
                follower.lose();
            }
        }
        follower.groups = groups;
    }
}

/// Permission checks.
impl WholeIndex {
    /// Returns the groups of a user that are not closed.
    pub(super) fn groups_of(&self, scope: &AccessScope) -> BTreeSet<String> {
        let Some(user) = scope.user.as_ref().filter(|_| !self.closed.is_all) else {
            return BTreeSet::new();
        };
        let rows = self.members.get(user).into_iter().flatten().map(|(group, _)| group.to_string());
        let open = rows.filter(|group| !self.closed.has_member(user, group));
        open.chain(scope.groups.iter().cloned()).collect()
    }

    fn stream(&self, name: &str) -> Option<&WholeStream> {
        self.numbers.get(name).map(|number| &self.streams[*number])
    }

    /// Returns the streams of a slice, some of them twice. Those of the catalogue may be left out
    /// unless they have events after a position.
    fn streams_of(
        &self,
        scope: &AccessScope,
        groups: &BTreeSet<String>,
        after: Position,
    ) -> impl Iterator<Item = usize> {
        let of_groups =
            groups.iter().flat_map(|it| self.in_group.get(it).chain(self.read_by.get(it)));
        let of_patterns = scope.streams.iter().flat_map(|pattern| {
            let range = (Bound::Included(start_of(pattern)), Bound::Unbounded);
            let later = self.numbers.range::<str, _>(range);
            let pattern = std::slice::from_ref(pattern);
            later.take_while(|(name, _)| matches(pattern, name)).map(|(_, number)| *number)
        });
        of_groups
            .chain(of_patterns)
            .chain(scope.user.iter().flat_map(move |_| self.catalogue.after(after)))
    }
}

/// Followers.
impl WholeIndex {
    /// Adds a follower, and returns its first change.
    pub(super) fn follow(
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
            WholeFollower { scope, groups, noted: BTreeMap::new(), journaled, sum, signal };
        let mut change = SliceChange { position: self.position, ..SliceChange::default() };
        for stream in slice.into_iter().map(|it| &self.streams[it]) {
            let WholeStream { name, version, last, .. } = stream;
            if !follower.has_by_catalogue(stream) {
                follower.sum.add(name, *version);
            }
            let had = match held {
                ClaimedEvents::UpTo(cursor) => (last <= cursor).then_some(version),
                ClaimedEvents::Listed(counts) => counts.get(&**name).filter(|had| *had <= version),
            };
            let had = had.copied().unwrap_or_default();
            if had < *version {
                change.missing.push(MissingEvents {
                    stream: Arc::clone(name),
                    had,
                    positions: None,
                    since_insert: None,
                });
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
    pub(super) fn take_change(&mut self, number: usize) -> Option<SliceChange> {
        let follower = self.followers.get_mut(&number)?;
        if follower.is_user() && !self.catalogue.catch_up(follower) {
            return None;
        }
        follower.signal.has_lost.store(false, Ordering::Release);
        let mut change = SliceChange { position: self.position, ..SliceChange::default() };
        for (stream, PendingChanges { had, positions, .. }) in take(&mut follower.noted) {
            let stream = &self.streams[stream];
            let name = Arc::clone(&stream.name);
            // Only an erased stream loses events.
            if !follower.has(stream) || stream.version < had {
                follower.sum.remove(&name, had);
                change.left.extend((had > 0).then_some(name));
            } else if had < stream.version {
                follower.sum.add(&name, stream.version - had);
                let are_all = had + positions.len() as u64 == stream.version;
                let positions = are_all.then_some(positions);
                change.missing.push(MissingEvents {
                    stream: name,
                    had,
                    positions,
                    since_insert: None,
                });
            }
        }
        change.sum = follower.sum;
        Some(change)
    }

    pub(super) fn unfollow(&mut self, number: usize) {
        let Some(WholeFollower { scope, groups, .. }) = self.followers.remove(&number) else {
            return;
        };
        for group in &groups {
            self.by_group.remove(group, number);
        }
        scope.user.iter().for_each(|user| self.by_user.remove(user, number));
        scope.streams.iter().for_each(|pattern| self.by_start.remove(start_of(pattern), number));
    }
}

impl WholeStream {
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

impl WholeIndex {
    /// Adds or removes a row that lets a group read a stream. [`WholeIndex::settle`] must follow.
    pub(super) fn count_reader(&mut self, name: &str, group: &str, is_added: bool) {
        let Some(number) = self.number(name) else { return };
        let rows = self.reader_rows.entry(number).or_default();
        count(rows, group, is_added);
        if rows.is_empty() {
            self.reader_rows.remove(&number);
        }
        self.unsettled_readers.insert(number);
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
                follower.note(number, stream);
            }
        }
        self.catalogue.edit(number, stream, |stream| stream.readers = readers);
        let concerned = concerned.iter().filter_map(|follower| self.followers.get(follower));
        for follower in concerned.filter(|follower| !follower.has(stream)) {
            follower.lose();
        }
    }
}

#[derive(Debug, Default)]
struct WholeCatalogue {
    /// The numbers of its streams, by the positions of their last events.
    streams: BTreeSet<(Position, usize)>,
    sum: SliceSum,
    journal: VecDeque<WholeChange>,
    /// The number of changes so far, with those that the journal has dropped.
    changes: u64,
    /// The number at the last waking of the followers.
    announced: u64,
    /// True if a stream has left since then.
    has_lost: bool,
}

#[derive(Debug)]
struct WholeChange {
    stream: usize,
    /// The number of its events that all users had before.
    had: u64,
    /// The position of a new event; none if the stream has entered or left.
    event: Option<Position>,
}

impl WholeCatalogue {
    /// Changes a stream, which may be in the catalogue before or afterwards.
    fn edit(
        &mut self,
        number: usize,
        stream: &mut WholeStream,
        edit: impl FnOnce(&mut WholeStream),
    ) {
        let shared = |it: &WholeStream| if it.is_for_everyone() { it.version } else { 0 };
        let version = stream.version;
        let had = shared(stream);
        if had > 0 {
            self.streams.remove(&(stream.last, number));
            self.sum.remove(&stream.name, had);
        }
        edit(stream);
        let has = shared(stream);
        if has > 0 {
            self.streams.insert((stream.last, number));
            self.sum.add(&stream.name, has);
        }
        if has == had {
            return;
        }
        if self.journal.len() == MAX_CHANGES {
            self.journal.pop_front();
        }
        let event = (version < stream.version).then_some(stream.last);
        self.journal.push_back(WholeChange { stream: number, had, event });
        self.has_lost |= has < had;
        self.changes += 1;
        stream.journaled = self.changes;
    }

    /// Returns the streams that may have events after a position.
    fn after(&self, position: Position) -> impl Iterator<Item = usize> {
        self.streams.range((position, usize::MAX)..).map(|(_, number)| *number)
    }

    /// Wakes the users among some followers, if the journal has grown.
    fn announce<'a>(&mut self, followers: impl Iterator<Item = &'a WholeFollower>) {
        if replace(&mut self.announced, self.changes) == self.changes {
            return;
        }
        let has_lost = take(&mut self.has_lost);
        for follower in followers.filter(|it| it.is_user()) {
            if has_lost {
                follower.lose();
            }
            follower.signal.news.notify_one();
        }
    }

    /// Lets a user note the changes that they have not read. Returns false if some are dropped.
    fn catch_up(&self, follower: &mut WholeFollower) -> bool {
        let unread = usize::try_from(self.changes - follower.journaled).unwrap_or(usize::MAX);
        let Some(first) = self.journal.len().checked_sub(unread) else { return false };
        for (journaled, change) in (follower.journaled..).zip(self.journal.range(first..)) {
            let new =
                PendingChanges { had: change.had, hidden: 0, journaled, positions: Vec::new() };
            let noted = follower.noted.entry(change.stream).or_insert(new);
            // Only the earliest note says what the follower has.
            if journaled < noted.journaled {
                noted.had = change.had;
                noted.journaled = journaled;
            }
            if let Some(position) = change.event {
                noted.add(position);
            }
        }
        follower.journaled = self.changes;
        true
    }
}
