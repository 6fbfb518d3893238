//! The group of each stream, the groups of each user, and what each follower lacks.
//!
//! Before a stream or a right changes, the followers that it concerns note how many events they have
//! of it. Only when one takes its change are the rights looked at. So a slow follower costs no more
//! than its slice, and never gets a stream that it has had a right to only in between.

mod closed;
mod erasure;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem::take;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use everview_core::Position;
use everview_protocol::definitions::slices::STREAMS;
use everview_protocol::wire::SliceSum;

use super::closing::Closed;
use super::lists::Lists;
use super::{Reach, Signal, matches};
use crate::writer::check_unreserved;
pub(crate) use erasure::GainedRight;
pub(super) use erasure::RightsAfter;

/// The most positions that a follower notes for a stream. With more, it asks the log.
const MAX_NOTED: usize = 256;

/// The bytes of a stream or a user with one group, roughly.
const ENTRY_BYTES: u64 = 250;

/// The events that a follower says it has.
#[derive(Debug)]
pub(crate) enum Held {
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
    pub(crate) missing: Vec<Missing>,
    /// The sum over all events of the slice.
    pub(crate) sum: SliceSum,
}

/// A stream of which a follower lacks the last events.
#[derive(Debug)]
pub(crate) struct Missing {
    pub(crate) stream: Arc<str>,
    /// The number of events that the follower has; 0 also if it has only named a position.
    pub(crate) had: u64,
    /// The positions of the others, if they are known.
    pub(crate) positions: Option<Vec<Position>>,
}

#[derive(Debug, Default)]
pub(super) struct Index {
    pub(super) position: Position,
    /// True if the definitions say which group a stream has.
    pub(super) has_groups: bool,
    streams: Vec<Stream>,
    /// The place of each stream in that list, in the order in which patterns find them.
    numbers: BTreeMap<Arc<str>, usize>,
    /// The streams whose rows have changed since they were last given their group.
    unsettled: Vec<usize>,
    /// The streams that have several groups.
    ambiguous: BTreeSet<usize>,
    in_group: Lists,
    /// For each user, the number of rows with each group.
    members: HashMap<String, Rows>,
    /// The users whose rows have changed since their followers were last given their groups.
    moved_users: BTreeSet<String>,
    closed: Closed,
    /// The groups that have closed streams.
    closed_groups: BTreeSet<String>,
    followers: BTreeMap<usize, Follower>,
    /// The followers by group, by user, and by the part of a pattern before its `*`.
    by_group: Lists,
    by_user: Lists,
    by_start: Lists,
}

#[derive(Debug)]
struct Stream {
    name: Arc<str>,
    version: u64,
    /// The position of its last event, or a later one.
    last: Position,
    rows: Rows,
    /// None if it has no group or several, or is closed.
    group: Option<Arc<str>>,
}

/// The groups in the rows of a relation for one stream or user, each with the number of its rows.
type Rows = Vec<(Arc<str>, usize)>;

#[derive(Debug)]
struct Follower {
    reach: Arc<Reach>,
    groups: BTreeSet<String>,
    /// The streams that may have changed, each with the number of events that the follower has, and
    /// the positions of later ones.
    noted: BTreeMap<usize, (u64, Vec<Position>)>,
    sum: SliceSum,
    signal: Arc<Signal>,
}

impl Follower {
    fn has(&self, stream: &Stream) -> bool {
        stream.group.as_ref().is_some_and(|group| self.groups.contains(&**group))
            || matches(&self.reach.streams, &stream.name)
    }

    /// Notes a stream that is about to change, or whose right is.
    fn note(&mut self, number: usize, stream: &Stream) -> &mut Vec<Position> {
        let had = if self.has(stream) { stream.version } else { 0 };
        self.signal.news.notify_one();
        &mut self.noted.entry(number).or_insert((had, Vec::new())).1
    }

    fn lose(&self) {
        self.signal.has_lost.store(true, Ordering::Release);
    }
}

fn count(rows: &mut Rows, group: &str, is_added: bool) {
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

/// Changes by the thread of the views.
impl Index {
    /// Returns its memory in bytes, roughly.
    pub(super) fn bytes(&self) -> u64 {
        (self.streams.len() + self.members.len()) as u64 * ENTRY_BYTES
    }

    /// Returns the number of a stream. The node's own streams are in no slice, and have none.
    fn number(&mut self, name: &str) -> Option<usize> {
        if let Some(number) = self.numbers.get(name) {
            return Some(*number);
        }
        check_unreserved(name).ok()?;
        let (name, number) = (Arc::<str>::from(name), self.streams.len());
        self.numbers.insert(Arc::clone(&name), number);
        let (version, last, rows) = (0, Position::START, Rows::new());
        self.streams.push(Stream { name, version, last, rows, group: None });
        Some(number)
    }

    /// Adds events of a stream, the last of them at or before a position.
    pub(super) fn add_events(&mut self, name: &str, events: u64, position: Position) {
        let Some(number) = self.number(name) else { return };
        let stream = &mut self.streams[number];
        let of_group = stream.group.iter().flat_map(|group| self.by_group.get(group));
        let ends = if self.by_start.is_empty() { 0..0 } else { 0..name.len() + 1 };
        let starts = ends.filter_map(|end| name.get(..end));
        for follower in of_group.chain(starts.flat_map(|start| self.by_start.get(start))) {
            let Some(follower) = self.followers.get_mut(&follower).filter(|it| it.has(stream))
            else {
                continue;
            };
            let positions = follower.note(number, stream);
            if positions.len() < MAX_NOTED && positions.last() != Some(&position) {
                positions.push(position);
            }
        }
        (stream.version, stream.last) = (stream.version + events, position);
    }

    /// Adds or removes a row that gives a stream a group. [`Index::settle`] must follow.
    pub(super) fn count_stream(&mut self, name: &str, group: &str, is_added: bool) {
        if let Some(number) = self.number(name) {
            count(&mut self.streams[number].rows, group, is_added);
            self.unsettled.push(number);
        }
    }

    /// Adds or removes a row that gives a user a group. [`Index::settle`] must follow.
    pub(super) fn count_member(&mut self, user: &str, group: &str, is_added: bool) {
        let rows = self.members.entry(user.into()).or_default();
        count(rows, group, is_added);
        if rows.is_empty() {
            self.members.remove(user);
        }
        self.moved_users.insert(user.into());
    }

    /// Removes the rows of the relation of streams. [`Index::settle`] must follow.
    pub(super) fn clear_streams(&mut self) {
        self.streams.iter_mut().for_each(|stream| stream.rows = Rows::new());
        self.unsettled.extend(0..self.streams.len());
    }

    /// Removes the rows of the relation of members. [`Index::settle`] must follow.
    pub(super) fn clear_members(&mut self) {
        self.moved_users.extend(take(&mut self.members).into_keys());
    }

    /// Gives streams and followers the groups that the rows say, apart from what is closed.
    pub(super) fn settle(&mut self, closed: Closed) {
        let users = take(&mut self.moved_users);
        let mut followers: Vec<_> = users.iter().flat_map(|user| self.by_user.get(user)).collect();
        if closed != self.closed {
            self.unsettled.extend(self.streams_closed_otherwise(&closed));
            (followers, self.closed) = (self.followers.keys().copied().collect(), closed);
        }
        for number in take(&mut self.unsettled) {
            self.settle_stream(number);
        }
        for number in followers {
            self.settle_follower(number);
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
        let Some(groups) = self.followers.get(&number).map(|it| self.groups_of(&it.reach)) else {
            return;
        };
        let Some(follower) = self.followers.get_mut(&number) else { return };
        let changed: Vec<String> = groups.symmetric_difference(&follower.groups).cloned().collect();
        for group in &changed {
            for stream in self.in_group.get(group) {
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

/// Questions about rights.
impl Index {
    /// Returns the groups of a user that are not closed.
    pub(super) fn groups_of(&self, reach: &Reach) -> BTreeSet<String> {
        let Some(user) = reach.user.as_ref().filter(|_| !self.closed.is_all) else {
            return BTreeSet::new();
        };
        let rows = self.members.get(user).into_iter().flatten().map(|(group, _)| group.to_string());
        let open = rows.filter(|group| !self.closed.has_member(user, group));
        open.chain(reach.groups.iter().cloned()).collect()
    }

    fn stream(&self, name: &str) -> Option<&Stream> {
        self.numbers.get(name).map(|number| &self.streams[*number])
    }

    /// Returns true if a stream is in a slice, or will be with its first event.
    pub(super) fn has(&self, reach: &Reach, name: &str) -> bool {
        let group = self.stream(name).and_then(|stream| stream.group.as_ref());
        matches(&reach.streams, name) && check_unreserved(name).is_ok()
            || group.is_some_and(|group| self.groups_of(reach).contains(&**group))
    }

    /// Returns true if a user may begin a stream that is not in their slice. Patterns also say which
    /// names they may take.
    pub(super) fn may_begin(&self, reach: &Reach, name: &str) -> bool {
        let is_free = self.stream(name).is_none_or(|stream| stream.rows.is_empty())
            && self.closed.missing(STREAMS, name).next().is_none();
        self.has_groups && reach.streams.is_empty() && is_free
    }

    pub(super) fn notices(&self) -> Vec<(String, String)> {
        let ambiguous = self.ambiguous.first().map(|first| {
            let (Stream { name, rows, .. }, count) = (&self.streams[*first], self.ambiguous.len());
            let text = format!(
                "streams with several groups are in no user's slice: {count}, such as `{name}` in \
                 `{}` and `{}`",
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

/// Followers.
impl Index {
    /// Adds a follower, and returns its first change.
    pub(super) fn follow(
        &mut self,
        (number, reach, signal): (usize, Arc<Reach>, Arc<Signal>),
        held: &Held,
    ) -> SliceChange {
        let groups = self.groups_of(&reach);
        let mut slice: Vec<usize> = groups.iter().flat_map(|it| self.in_group.get(it)).collect();
        for pattern in &reach.streams {
            let start = start_of(pattern);
            let after = self.numbers.range::<str, _>((Bound::Included(start), Bound::Unbounded));
            let pattern = std::slice::from_ref(pattern);
            slice.extend(after.take_while(|(name, _)| matches(pattern, name)).map(|(_, it)| it));
            self.by_start.add(start, number);
        }
        slice.sort_unstable();
        slice.dedup();
        for group in &groups {
            self.by_group.add(group, number);
        }
        reach.user.iter().for_each(|user| self.by_user.add(user, number));
        let (noted, sum) = (BTreeMap::new(), SliceSum::default());
        let mut follower = Follower { reach, groups, noted, sum, signal };
        let mut change = SliceChange { position: self.position, ..SliceChange::default() };
        for Stream { name, version, last, .. } in slice.into_iter().map(|it| &self.streams[it]) {
            follower.sum.add(name, *version);
            let had = match held {
                Held::UpTo(cursor) => Some(version).filter(|_| last <= cursor),
                Held::Listed(counts) => counts.get(&**name).filter(|had| *had <= version),
            };
            let had = had.copied().unwrap_or_default();
            if had < *version {
                change.missing.push(Missing { stream: Arc::clone(name), had, positions: None });
            }
        }
        if let Held::Listed(counts) = held {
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

    /// Returns the change of a follower's slice since its last one.
    pub(super) fn take_change(&mut self, number: usize) -> Option<SliceChange> {
        let follower = self.followers.get_mut(&number)?;
        follower.signal.has_lost.store(false, Ordering::Release);
        let mut change = SliceChange { position: self.position, ..SliceChange::default() };
        for (stream, (had, positions)) in take(&mut follower.noted) {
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
                change.missing.push(Missing { stream: name, had, positions });
            }
        }
        change.sum = follower.sum;
        Some(change)
    }

    pub(super) fn unfollow(&mut self, number: usize) {
        let Some(Follower { reach, groups, .. }) = self.followers.remove(&number) else { return };
        for group in &groups {
            self.by_group.remove(group, number);
        }
        reach.user.iter().for_each(|user| self.by_user.remove(user, number));
        reach.streams.iter().for_each(|pattern| self.by_start.remove(start_of(pattern), number));
    }
}

impl Drop for Index {
    fn drop(&mut self) {
        for follower in self.followers.values() {
            follower.lose();
            follower.signal.news.notify_one();
        }
    }
}
