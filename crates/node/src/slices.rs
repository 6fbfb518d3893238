//! Decides which streams a key or token may read and write, and notifies followers of changes.
//!
//! A slice is the part of the log that one caller sees. It follows from the caller's `AccessScope`
//! (user, groups and stream patterns) and from four views of the definitions, the relations:
//! `streams` (stream to group), `members` (user to group), `readers` (stream to reading group) and
//! `everyone` (the streams that all users read). So permissions are themselves folded from events.
//! With `owned`, each user also has a personal group, which is in no row of `members`.
//!
//! `Slices` holds the node's one `SliceIndex`, which exists only once the node has slices. The views thread
//! updates the index after each commit and before each task. Readers and the writer query it through a
//! `Slice`. A follower holds a `SliceSubscription`, from which it takes one `SliceChange` at a time.
//!
//! # Invariants
//!
//! - **No event of a slice leaves the node before the relations have folded it**, since that event may
//!   itself change a permission.
//! - **Permissions fail closed.** Without an index, a slice has no streams. A permission whose row is stale
//!   is *closed*, which means suspended, since the quarantined event may be its removal (`closing`).
//! - **A slice has the stream of a source's row only from its last insert on**, since the earlier events are
//!   those of a deleted row, maybe of another tenant.
//! - **A returning follower says which events it has** (`ClaimedEvents`). The node could not derive that
//!   from the past of the relations: the token, the definitions or the history may have changed meanwhile,
//!   and each query of the past moves the whole engine.

pub(crate) mod closing;
pub(crate) mod index;
mod lists;
mod logins;
mod samples;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use everview_core::Position;
use everview_sync::definitions::slices::PERSONAL_GROUP_PREFIX;
use tokio::sync::Notify;

pub(crate) use closing::{ClosingCause, name_of, values_of};
use index::SliceIndex;
pub(crate) use index::{
    ClaimedEvents, ENTRY_BYTES, GainedPermission, PatternError, PatternLease, SliceChange,
};
use logins::RecentLogins;
use samples::SampledUsers;

/// The group that reads the streams of `slices.everyone`. No value of a view and no claim can name it,
/// since an empty text is no name there.
pub(crate) const ALL_USERS: &str = "";

/// How long the writer waits for the index. It also renews the lease, so it cannot wait long.
const WRITER_TIMEOUT: Duration = Duration::from_millis(100);

/// The sources of a slice, as a key or token has them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct AccessScope {
    /// The name of an end user. Other roles have no groups.
    pub(crate) user: Option<String>,
    /// The groups in the token.
    pub(crate) groups: Vec<String>,
    /// Names, or beginnings of names before a `*`.
    pub(crate) streams: Vec<String>,
    pub(crate) views: Vec<String>,
}

/// Returns true if a name equals a pattern, or begins with the part before its `*`.
pub(crate) fn matches(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| match pattern.strip_suffix('*') {
        Some(start) => name.starts_with(start),
        None => pattern == name,
    })
}

/// Returns true for the group of a user's owned streams. No row and no token makes anybody its member.
pub(crate) fn is_personal(group: &str) -> bool {
    group.starts_with(PERSONAL_GROUP_PREFIX)
}

/// The slices of a node.
#[derive(Debug, Default)]
pub(crate) struct Slices {
    state: Mutex<SlicesState>,
    /// Notified when the index has moved on.
    pub(crate) moved: Condvar,
    /// Notified when a user begins to follow.
    pub(crate) joined: Notify,
    /// True once somebody has asked for a slice.
    pub(crate) is_wanted: AtomicBool,
}

#[derive(Debug, Default)]
pub(crate) struct SlicesState {
    pub(crate) index: Option<SliceIndex>,
    pub(crate) samples: SampledUsers,
    logins: RecentLogins,
    /// The number of the latest follower. Those of an earlier index never return.
    followers: usize,
    /// The position that the writer has last waited for in vain.
    missed: Option<Position>,
    /// For the types of events that the relations have folded, which of the two read them.
    pub(crate) effects: BTreeMap<String, TypeEffect>,
}

#[derive(Debug)]
pub(crate) struct TypeEffect {
    pub(crate) on_members: bool,
    pub(crate) on_streams: bool,
}

impl Slices {
    pub(crate) fn state(&self) -> MutexGuard<'_, SlicesState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the slice of a key or token. The views have an index for it from their next task on.
    pub(crate) fn of(self: &Arc<Self>, scope: AccessScope) -> Slice {
        self.is_wanted.store(true, Ordering::Release);
        Slice { slices: Arc::clone(self), scope: Arc::new(scope) }
    }

    /// Returns a sentence for each view whose rows were found to differ in the slice of a user.
    pub(crate) fn differences(&self) -> Vec<String> {
        self.state().samples.notices()
    }

    /// Returns a sentence for each thing that closes streams or groups, after a name for it.
    pub(crate) fn notices(&self) -> Vec<(String, String)> {
        self.state().index.as_ref().map_or_default(SliceIndex::notices)
    }
}

/// The streams that one key or token may read. Without an index, these are none.
#[derive(Debug, Clone)]
pub(crate) struct Slice {
    pub(crate) slices: Arc<Slices>,
    pub(crate) scope: Arc<AccessScope>,
}

impl Slice {
    /// Returns true if the permissions are known up to a position.
    pub(crate) fn is_at(&self, head: Position) -> bool {
        self.slices.state().index.as_ref().is_some_and(|index| head <= index.position)
    }

    /// Returns true if a stream is in the slice.
    pub(crate) fn has(&self, stream: &str) -> bool {
        let has = |it: &SliceIndex| {
            it.may_write(&self.scope, stream) || it.is_reader(&self.scope, stream)
        };
        self.slices.state().index.as_ref().is_some_and(has)
    }

    /// Returns the position of the permissions, if a stream is that of a source's row.
    pub(crate) fn position_for_row(&self, stream: &str) -> Option<Position> {
        let state = self.slices.state();
        state.index.as_ref().filter(|index| index.is_row(stream)).map(|index| index.position)
    }

    /// Returns true if a stream is in the slice, but takes no commands of its user.
    pub(crate) fn is_read_only(&self, stream: &str) -> bool {
        let is = |it: &SliceIndex| {
            it.is_reader(&self.scope, stream) && !it.may_write(&self.scope, stream)
        };
        self.slices.state().index.as_ref().is_some_and(is)
    }

    /// Returns true if the definitions give streams their groups, and give this one none.
    pub(crate) fn lacks_group(&self, stream: &str) -> bool {
        self.slices.state().index.as_ref().is_some_and(|index| index.lacks_group(stream))
    }

    /// Returns the groups of its user.
    pub(crate) fn groups(&self) -> BTreeSet<String> {
        let state = self.slices.state();
        state.index.as_ref().map_or_default(|index| index.groups_of(&self.scope))
    }

    /// Returns the number of rows that make its user a member of a group.
    pub(crate) fn member_rows(&self, group: &str) -> usize {
        self.slices.state().index.as_ref().map_or(0, |it| it.member_rows(&self.scope, group))
    }

    /// Returns true if its user has a group, or may have it after a repair of the views.
    pub(crate) fn may_have_group(&self, group: &str) -> bool {
        self.slices.state().index.as_ref().is_none_or(|it| it.may_have_group(&self.scope, group))
    }

    /// Returns true if its user may send a command to a stream, with the permissions at `head`. Returns
    /// none if the views do not get there soon.
    pub(crate) fn may_send(&self, stream: &str, is_new: bool, head: Position) -> Option<bool> {
        let is_behind =
            |state: &SlicesState| state.index.as_ref().is_none_or(|it| it.position < head);
        let waits = |state: &mut SlicesState| is_behind(state) && state.missed != Some(head);
        let waited =
            self.slices.moved.wait_timeout_while(self.slices.state(), WRITER_TIMEOUT, waits);
        let (mut state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        if is_behind(&state) {
            state.missed = Some(head);
            return None;
        }
        let index = state.index.as_ref()?;
        Some(index.may_write(&self.scope, stream) || is_new && index.may_begin(&self.scope, stream))
    }

    /// Returns true if a stream takes no commands of its user only because permissions are closed, or has
    /// come to take them just now.
    pub(crate) fn may_open(&self, stream: &str, crosses_groups: bool) -> bool {
        self.slices.state().index.as_ref().is_none_or(|index| {
            index.may_open(&self.scope, stream) || crosses_groups && index.is_closed_stream(stream)
        })
    }

    /// Returns true if a command that crosses groups may write to a stream outside of the slice.
    pub(crate) fn may_cross_to(&self, stream: &str) -> bool {
        self.slices
            .state()
            .index
            .as_ref()
            .is_some_and(|index| index.may_cross_to(&self.scope, stream))
    }

    /// Returns true if events of some types may change the groups of users, or if events of the
    /// `own` types may change the group of their stream.
    pub(crate) fn may_change<'a>(
        &self,
        mut all: impl Iterator<Item = &'a str>,
        mut own: impl Iterator<Item = &'a str>,
    ) -> bool {
        let state = self.slices.state();
        let effect = |event_type| state.effects.get(event_type);
        all.any(|it| effect(it).is_none_or(|effect| effect.on_members))
            || own.any(|it| effect(it).is_none_or(|effect| effect.on_streams))
    }

    /// Begins to follow the slice. Returns the first change, or none without an index that has
    /// [loaded](Self::load_patterns) its patterns.
    pub(crate) fn follow(&self, held: &ClaimedEvents) -> Option<(SliceSubscription, SliceChange)> {
        if self.scope.user.is_some() {
            self.slices.state().samples.add(&self.scope);
            self.slices.joined.notify_one();
        }
        self.add_follower(held)
    }

    pub(crate) fn add_follower(
        &self,
        held: &ClaimedEvents,
    ) -> Option<(SliceSubscription, SliceChange)> {
        let mut state = self.slices.state();
        let signal = Arc::<FollowerSignal>::default();
        state.followers += 1;
        let number = state.followers;
        let index = state.index.as_mut()?;
        let lease = index.lease_loaded(&self.scope.streams)?;
        let change = index.follow(number, Arc::clone(&self.scope), Arc::clone(&signal), held);
        let slices = Arc::clone(&self.slices);
        let scope = Arc::clone(&self.scope);
        Some((SliceSubscription { slices, scope, number, signal, _lease: lease }, change))
    }
}

/// The way by which the index wakes a follower.
#[derive(Debug, Default)]
struct FollowerSignal {
    news: Notify,
    /// True if a stream may have left the slice since the last change was taken.
    has_lost: AtomicBool,
}

/// A follower that the index knows until this is dropped.
#[derive(Debug)]
pub(crate) struct SliceSubscription {
    slices: Arc<Slices>,
    scope: Arc<AccessScope>,
    number: usize,
    signal: Arc<FollowerSignal>,
    _lease: PatternLease,
}

impl SliceSubscription {
    /// Waits until the slice may have changed.
    pub(crate) async fn news(&self) {
        self.signal.news.notified().await;
    }

    /// Returns the change since the last one, or none if the index was dropped or no longer has it.
    pub(crate) fn next(&self) -> Option<SliceChange> {
        self.slices.state().index.as_mut()?.take_change(self.number)
    }

    /// Returns true if a part of the slice is closed until the views are repaired.
    pub(crate) fn is_closed(&self) -> bool {
        self.slices.state().index.as_ref().is_some_and(|index| index.is_closed_for(self.number))
    }

    /// Returns the views in which the slice of a user gives other rows than the node has.
    pub(crate) fn differing_views(&self) -> Vec<String> {
        let user = self.scope.user.as_deref();
        user.map_or_default(|user| self.slices.state().samples.differing_for(user))
    }

    /// Returns true if the last change may have streams that are no longer in the slice.
    pub(crate) fn has_lost(&self) -> bool {
        self.signal.has_lost.load(Ordering::Acquire)
    }
}

impl Drop for SliceSubscription {
    fn drop(&mut self) {
        if let Some(index) = &mut self.slices.state().index {
            index.unfollow(self.number);
        }
    }
}
