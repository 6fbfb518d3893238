//! The group of each stream, the groups of each user, and what each follower lacks.
//!
//! Before a stream or a permission changes, the followers that it concerns note how many events they have
//! of it. Permissions are checked only when a follower takes its change. So a slow follower costs no more
//! than its slice, and never gets a stream that it was permitted to read only in between.
//!
//! The index has only the streams that are in some slice: see [`retention`]. Of the stream of a table's row, it
//! counts only the events from the last insert on: see [`rows`].

mod catalogue;
mod closed;
mod erasure;
mod followers;
mod patterns;
mod readers;
mod reasons;
mod retention;
mod rows;
mod table;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem::take;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use everview_core::Position;
use everview_sync::definitions::slices::PERSONAL_GROUP_PREFIX;
use everview_sync::wire::SliceSum;

use super::closing::ClosedPermissions;
use super::lists::NamedSets;
use super::{AccessScope, FollowerSignal, is_personal, matches};
use crate::log::is_reserved;
use catalogue::PublicStreams;
pub(crate) use erasure::{GainedPermission, PermissionsAfter};
use patterns::StreamPatterns;
pub(crate) use patterns::{PatternError, PatternLease};
use table::StreamTable;

/// The maximum number of positions that a follower notes for a stream. With more, it asks the log.
const MAX_NOTED: usize = 256;

/// The bytes of a stream or a user with one group, roughly.
pub(crate) const ENTRY_BYTES: u64 = 275;

/// The bytes of each group that reads a stream, roughly.
const READER_BYTES: u64 = 150;

/// The events that a follower says it has.
#[derive(Debug)]
pub(crate) enum ClaimedEvents {
    /// Those of its slice up to a position.
    UpTo(Position),
    /// A number of the first events of each of these streams.
    Listed(HashMap<String, u64>),
}

/// The difference between a follower's events and its slice at a position.
#[derive(Debug, Default)]
pub(crate) struct SliceChange {
    pub(crate) position: Position,
    /// The streams that it has to drop.
    pub(crate) left: Vec<Arc<str>>,
    pub(crate) missing: Vec<MissingEvents>,
    /// The sum over all events of the slice.
    pub(crate) sum: SliceSum,
}

/// A stream of which a follower lacks the last events.
#[derive(Debug)]
pub(crate) struct MissingEvents {
    pub(crate) stream: Arc<str>,
    /// The number of events that the follower has; 0 also if it has only named a position.
    pub(crate) had: u64,
    /// The positions of the others, if they are known.
    pub(crate) positions: Option<Vec<Position>>,
    /// The number of the stream's events in the slice, if the log also has those of an earlier row.
    pub(crate) since_insert: Option<u64>,
}

#[derive(Debug, Default)]
pub(crate) struct SliceIndex {
    pub(crate) position: Position,
    /// True if the definitions say which group a stream has.
    pub(crate) has_groups: bool,
    /// True if the definitions have owned streams, so that each user has a personal group.
    has_owners: bool,
    /// The plain tables of the source.
    pub(crate) tables: BTreeSet<String>,
    streams: StreamTable,
    /// The place of each stream in that table, in the order in which patterns find them.
    numbers: BTreeMap<Arc<str>, usize>,
    /// The streams that have got rows while they lacked their versions.
    entering: BTreeSet<usize>,
    streams_with_rows: usize,
    /// The number of streams that have left so far.
    removed: usize,
    patterns: StreamPatterns,
    /// The memory of the streams without rows, which only patterns need.
    pub(crate) pattern_bytes: u64,
    /// The streams whose rows have changed since they were last given their group.
    unsettled: Vec<usize>,
    /// The streams that have several groups.
    ambiguous: BTreeSet<usize>,
    in_group: NamedSets,
    /// The rows of readers by stream, and the number of their pairs of stream and group.
    reader_rows: BTreeMap<usize, RelationRows>,
    reader_pairs: usize,
    unsettled_readers: BTreeSet<usize>,
    /// The streams that each group is a reader of.
    read_by: NamedSets,
    catalogue: PublicStreams,
    /// For each user, the number of rows with each group.
    members: HashMap<String, RelationRows>,
    /// The users whose rows have changed since their followers were last given their groups.
    moved_users: BTreeSet<String>,
    closed: ClosedPermissions,
    /// The groups that have closed streams.
    closed_groups: BTreeSet<String>,
    followers: BTreeMap<usize, SliceFollower>,
    /// The followers by group, by user, and by the part of a pattern before its `*`.
    by_group: NamedSets,
    by_user: NamedSets,
    by_start: NamedSets,
}

#[derive(Debug, Default)]
struct IndexedStream {
    name: Arc<str>,
    /// The number of its events that slices have, and that of the earlier ones.
    version: u64,
    hidden: u64,
    /// True until `version` counts all of its events. No follower has the stream meanwhile.
    lacks_version: bool,
    /// True if a relation had a row for it when it was last settled.
    has_rows: bool,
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

/// The groups in the rows of a relation for one stream or user, each with the number of its rows.
type RelationRows = Vec<(Arc<str>, usize)>;

#[derive(Debug)]
struct SliceFollower {
    scope: Arc<AccessScope>,
    groups: BTreeSet<String>,
    /// The streams that may have changed.
    noted: BTreeMap<Arc<str>, PendingChanges>,
    /// The number of the catalogue's changes that it has noted.
    journaled: u64,
    sum: SliceSum,
    signal: Arc<FollowerSignal>,
}

#[derive(Debug)]
struct PendingChanges {
    /// The number of the stream's events that the follower has.
    had: u64,
    /// The number of the stream's events before these.
    hidden: u64,
    /// The stream's changes in the catalogue below this number are older than the note.
    journaled: u64,
    /// The positions of later events, in any order.
    positions: Vec<Position>,
}

impl PendingChanges {
    fn add(&mut self, position: Position) {
        if self.positions.len() < MAX_NOTED && self.positions.last() != Some(&position) {
            self.positions.push(position);
        }
    }
}

impl SliceFollower {
    fn is_user(&self) -> bool {
        self.scope.user.is_some()
    }

    fn has_by_catalogue(&self, stream: &IndexedStream) -> bool {
        self.is_user() && stream.is_for_everyone()
    }

    fn has(&self, stream: &IndexedStream) -> bool {
        stream.group.as_ref().is_some_and(|group| self.groups.contains(&**group))
            || self.is_user() && stream.is_read_by(&self.groups)
            || matches(&self.scope.streams, &stream.name)
    }

    /// Notes a stream that is about to change, or whose permission is.
    fn note(&mut self, stream: &IndexedStream) -> &mut PendingChanges {
        let had = if self.has(stream) { stream.version } else { 0 };
        self.signal.news.notify_one();
        let new = PendingChanges {
            had,
            hidden: stream.hidden,
            journaled: stream.journaled,
            positions: Vec::new(),
        };
        self.noted.entry(Arc::clone(&stream.name)).or_insert(new)
    }

    fn lose(&self) {
        self.signal.has_lost.store(true, Ordering::Release);
    }

    fn end(&self) {
        self.lose();
        self.signal.news.notify_one();
    }
}

fn count(rows: &mut RelationRows, group: &str, is_added: bool) {
    match (rows.binary_search_by(|(known, _)| (**known).cmp(group)), is_added) {
        (Ok(at), true) => rows[at].1 += 1,
        (Ok(at), false) if rows[at].1 > 1 => rows[at].1 -= 1,
        (Ok(at), false) => drop(rows.remove(at)),
        (Err(at), true) => {
            // Most have one row, and there may be millions of streams.
            rows.reserve_exact(usize::from(rows.is_empty()));
            rows.insert(at, (group.into(), 1));
        }
        (Err(_), false) => {}
    }
}

fn start_of(pattern: &str) -> &str {
    pattern.strip_suffix('*').unwrap_or(pattern)
}

/// Returns the followers with a pattern that a name may match.
fn pattern_followers(by_start: &NamedSets, name: &str) -> impl Iterator<Item = usize> {
    let ends = if by_start.is_empty() { 0..0 } else { 0..name.len() + 1 };
    ends.filter_map(|end| name.get(..end)).flat_map(|start| by_start.get(start))
}

/// Changes by the thread of the views.
impl SliceIndex {
    /// Returns the memory that the rows of the relations take here, roughly in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        (self.streams_with_rows + self.members.len()) as u64 * ENTRY_BYTES
            + self.reader_pairs as u64 * READER_BYTES
    }

    /// Adds an event to its stream, if the index has that. [`SliceIndex::announce`] must follow.
    pub(crate) fn add_event(&mut self, name: &str, position: Position) {
        let Some(&number) = self.numbers.get(name) else { return };
        let stream = &mut self.streams[number];
        let groups = stream.group.iter().chain(&stream.readers);
        let of_groups = groups.flat_map(|group| self.by_group.get(group));
        for follower in of_groups.chain(pattern_followers(&self.by_start, name)) {
            if let Some(follower) = self.followers.get_mut(&follower)
                && !follower.has_by_catalogue(stream)
                && follower.has(stream)
            {
                follower.note(stream).add(position);
            }
        }
        self.catalogue.edit(number, stream, |stream| {
            stream.version += 1;
            stream.last = position;
        });
    }

    /// Wakes all users if the streams that they all read have changed.
    pub(crate) fn announce(&mut self) {
        self.catalogue.announce(self.followers.values());
    }

    /// Adds or removes a row that gives a stream a group. [`SliceIndex::settle`] must follow.
    pub(crate) fn count_stream(&mut self, name: &str, group: &str, is_added: bool) {
        if let Some(number) = self.enter_with_row(name) {
            count(&mut self.streams[number].rows, group, is_added);
            self.unsettled.push(number);
        }
    }

    /// Adds or removes a row that gives a user a group. [`SliceIndex::settle`] must follow.
    pub(crate) fn count_member(&mut self, user: &str, group: &str, is_added: bool) {
        if is_personal(group) {
            return;
        }
        let rows = self.members.entry(user.into()).or_default();
        count(rows, group, is_added);
        if rows.is_empty() {
            self.members.remove(user);
        }
        self.moved_users.insert(user.into());
    }

    /// Gives all users their personal groups, or takes them. [`SliceIndex::settle`] must follow.
    pub(crate) fn set_has_owners(&mut self, has_owners: bool) {
        if std::mem::replace(&mut self.has_owners, has_owners) != has_owners {
            self.moved_users.extend(self.followers.values().filter_map(|it| it.scope.user.clone()));
        }
    }

    /// Removes the rows of the relation of streams. [`SliceIndex::settle`] must follow.
    pub(crate) fn clear_streams(&mut self) {
        for &number in self.numbers.values() {
            self.streams[number].rows = RelationRows::new();
            self.unsettled.push(number);
        }
    }

    /// Removes the rows of the relation of members. [`SliceIndex::settle`] must follow.
    pub(crate) fn clear_members(&mut self) {
        self.moved_users.extend(take(&mut self.members).into_keys());
    }

    /// Gives streams and followers the groups that the rows say, apart from what is closed.
    pub(crate) fn settle(&mut self, closed: ClosedPermissions) {
        let users = take(&mut self.moved_users);
        let mut followers: Vec<_> = users.iter().flat_map(|user| self.by_user.get(user)).collect();
        if closed != self.closed {
            self.unsettled_readers.extend(self.reader_rows.keys());
            self.unsettled.extend(self.streams_closed_otherwise(&closed));
            followers = self.followers.keys().copied().collect();
            self.closed = closed;
        }
        let mut streams = take(&mut self.unsettled);
        for &number in &streams {
            self.settle_stream(number);
        }
        for number in take(&mut self.unsettled_readers) {
            self.settle_readers(number);
            streams.push(number);
        }
        for number in followers {
            self.settle_follower(number);
        }
        for number in streams {
            self.retain_if_needed(number);
        }
        self.closed_groups = self.find_closed_groups();
    }

    fn settle_stream(&mut self, number: usize) {
        let stream = &mut self.streams[number];
        let group = match &stream.rows[..] {
            [(group, _)] if !self.closed.has_stream(&stream.name, group) => Some(Arc::clone(group)),
            _ => None,
        };
        if stream.rows.len() > 1 {
            self.ambiguous.insert(number);
        } else {
            self.ambiguous.remove(&number);
        }
        if group == stream.group {
            return;
        }
        for concerned in group.iter().chain(&stream.group).flat_map(|it| self.by_group.get(it)) {
            let Some(follower) = self.followers.get_mut(&concerned) else { continue };
            follower.note(stream);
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
                follower.note(&self.streams[stream]);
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
impl SliceIndex {
    /// Returns the groups of a user that are not closed.
    pub(crate) fn groups_of(&self, scope: &AccessScope) -> BTreeSet<String> {
        let Some(user) = scope.user.as_ref().filter(|_| !self.closed.is_all) else {
            return BTreeSet::new();
        };
        let rows = self.members.get(user).into_iter().flatten().map(|(group, _)| group.to_string());
        let open = rows.filter(|group| !self.closed.has_member(user, group));
        open.chain(scope.groups.iter().cloned()).chain(self.personal_group(user)).collect()
    }

    pub(super) fn member_rows(&self, scope: &AccessScope, group: &str) -> usize {
        let mut rows = scope.user.iter().filter_map(|user| self.members.get(user)).flatten();
        rows.find(|(name, _)| **name == *group).map_or(0, |(_, count)| *count)
    }

    fn personal_group(&self, user: &str) -> Option<String> {
        self.has_owners.then(|| [PERSONAL_GROUP_PREFIX, user].concat())
    }

    pub(super) fn lacks_group(&self, name: &str) -> bool {
        self.has_groups && self.stream(name).is_none_or(|stream| stream.rows.is_empty())
    }

    fn stream(&self, name: &str) -> Option<&IndexedStream> {
        self.numbers.get(name).map(|number| &self.streams[*number])
    }

    pub(crate) fn group_of(&self, stream: &str) -> Option<Arc<str>> {
        self.stream(stream)?.group.clone()
    }

    /// Returns the streams of a slice, some of them twice. Those of the catalogue may be left out
    /// unless they have events after a position. The patterns of the slice must be loaded.
    fn streams_of(
        &self,
        scope: &AccessScope,
        groups: &BTreeSet<String>,
        after: Position,
    ) -> impl Iterator<Item = usize> {
        let of_groups =
            groups.iter().flat_map(|it| self.in_group.get(it).chain(self.read_by.get(it)));
        let of_patterns = scope.streams.iter().flat_map(|pattern| self.matching(pattern));
        of_groups
            .chain(of_patterns)
            .chain(scope.user.iter().flat_map(move |_| self.catalogue.after(after)))
    }

    /// Returns true if a slice may have more than a number of events.
    pub(crate) fn exceeds(&self, scope: &AccessScope, events: u64) -> bool {
        let take = |left: u64, number: usize| left.checked_sub(self.streams[number].version);
        self.streams_of(scope, &self.groups_of(scope), Position::START)
            .try_fold(events, take)
            .is_none()
    }

    /// Returns true if a stream is in a slice by its own group or by a pattern, or will be with its
    /// first event.
    pub(super) fn may_write(&self, scope: &AccessScope, name: &str) -> bool {
        let group = self.stream(name).and_then(|stream| stream.group.as_ref());
        matches(&scope.streams, name) && !is_reserved(name)
            || group.is_some_and(|group| self.groups_of(scope).contains(&**group))
    }

    /// Returns true if a user may begin a stream that is not in their slice. Patterns also say which
    /// names they may take.
    pub(super) fn may_begin(&self, scope: &AccessScope, name: &str) -> bool {
        let is_free = self.numbers.get(name).is_none_or(|number| {
            self.streams[*number].rows.is_empty() && !self.reader_rows.contains_key(number)
        });
        self.has_groups
            && scope.streams.is_empty()
            && is_free
            && !self.closed.may_lack_row(name)
            && !self.is_foreign_group(scope, name)
    }

    /// Returns true for a group with streams that is neither a user's nor named after them. Whoever
    /// begins a stream of that name would seem to found the group, and become its member.
    fn is_foreign_group(&self, scope: &AccessScope, name: &str) -> bool {
        self.in_group.get(name).chain(self.read_by.get(name)).next().is_some()
            && scope.user.as_deref() != Some(name)
            && !self.groups_of(scope).contains(name)
    }

    pub(crate) fn notices(&self) -> Vec<(String, String)> {
        let ambiguous = self.ambiguous.first().map(|first| {
            let IndexedStream { name, rows, .. } = &self.streams[*first];
            let count = self.ambiguous.len();
            let text = format!(
                "streams with several groups are in no user's slice: {count}, such as `{name}` in \
                 `{}` and `{}`. For groups that only read, use `slices.readers`",
                rows[0].0, rows[1].0
            );
            ("several groups".into(), text)
        });
        self.closed
            .notices
            .iter()
            .map(|text| (text.clone(), text.clone()))
            .chain(ambiguous)
            .collect()
    }
}

impl Drop for SliceIndex {
    fn drop(&mut self) {
        self.followers.values().for_each(SliceFollower::end);
    }
}

#[cfg(test)]
mod tests;
