//! Copies the changes of an engine's log and of its relations into the index.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use everview_core::{Definitions, Delta, Engine, Log, Position, Read, Row, SwapDiff, View};
use everview_sync::definitions::slices::{EVERYONE, MEMBERS, OWNED, READERS, STREAMS};
use everview_sync::definitions::sources::is_table_view;

use super::FoldError;
use crate::log::is_insert;
use crate::platform::logging;
use crate::slices::closing::{
    ClosedPermissions, ClosingCause, RELATIONS, has_permissions, pair_of,
};
use crate::slices::index::{GainedPermission, PatternError, PermissionsAfter, SliceIndex};
use crate::slices::{ALL_USERS, Slices, SlicesState, TypeEffect};
use crate::views::{ErasurePlan, ViewArchive};

/// The time between two searches for patterns that nobody uses.
const UNUSED_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The part of the slices that lives on the thread of the views.
#[derive(Default)]
pub(crate) struct SliceRelations {
    slices: Arc<Slices>,
    /// The position and the definitions of the engine as the index has them.
    seen: Option<(Position, Definitions)>,
    /// The subscriptions to the [`RELATIONS`].
    subscriptions: [Option<u64>; RELATIONS.len()],
    /// True if the engine may know more now, at the same position.
    is_stale: bool,
    /// The number of failed views at the last update. A view can fail between two events.
    failed_views: usize,
    bytes: u64,
    closing_cause: Option<ClosingCause>,
    unused_checked: Option<Instant>,
}

impl SliceRelations {
    pub(crate) fn new(slices: Arc<Slices>) -> Self {
        Self { slices, ..Self::default() }
    }

    pub(crate) const fn has_index(&self) -> bool {
        self.seen.is_some()
    }

    /// Makes the next update inspect the engine, also without new events.
    pub(crate) const fn mark_stale(&mut self) {
        self.is_stale = true;
    }

    /// Returns the memory that the rows of the relations take in the index, roughly in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns why all slices are closed, if they are.
    pub(crate) const fn closing_cause(&self) -> Option<ClosingCause> {
        self.closing_cause
    }

    /// Drops the index, which ends its followers. The next update builds another one.
    pub(crate) fn forget(&mut self, engine: &mut Engine) {
        let _dropped_without_the_lock = self.slices.state().index.take();
        for number in self.subscriptions.iter_mut().filter_map(Option::take) {
            engine.unsubscribe(number);
        }
        self.seen = None;
        self.bytes = 0;
        self.closing_cause = None;
    }

    /// Returns a permission that an erasure would add. The `SwapDiff` has compared all relations.
    pub(crate) fn gained_permission(
        &self,
        plan: &ErasurePlan,
        swap_diff: &SwapDiff,
        closed: &ClosedPermissions,
    ) -> Option<GainedPermission> {
        let [streams, members, readers, everyone]: [Vec<_>; 4] =
            RELATIONS.map(|view| swap_diff.deltas(view).into_iter().flatten().collect());
        let after =
            PermissionsAfter { streams, members, readers: [readers, everyone].concat(), closed };
        self.slices
            .state()
            .index
            .as_ref()?
            .gained_permission(&after, |name| plan.slots.contains_key(name))
    }

    /// Takes erased streams out of all slices.
    pub(crate) fn erase(&mut self, plan: &ErasurePlan) {
        if let Some(index) = &mut self.slices.state().index {
            plan.slots.keys().for_each(|stream| index.erase(stream));
        }
        self.mark_stale();
    }

    /// Brings the index up to the engine, if the node has slices.
    ///
    /// # Errors
    ///
    /// When the streams of evicted events cannot be read. The index is incomplete then.
    pub(crate) fn update(
        &mut self,
        engine: &mut Engine,
        archive: &mut ViewArchive,
    ) -> Result<(), FoldError> {
        if self.seen.as_ref().is_some_and(|(position, _)| *position < engine.log().base()) {
            self.forget(engine);
        }
        let is_redefined = self.seen.as_ref().is_none_or(|(_, it)| it != engine.definitions());
        if is_redefined
            && self.has_index()
            && self.with_index(|it| it.depends_on_tables(&tables(engine)))
        {
            self.forget(engine);
        }
        let head = engine.head();
        let has_groups = engine.view(STREAMS).is_some();
        let is_wanted = self.seen.is_some() || self.slices.is_wanted.load(Ordering::Acquire);
        if !is_wanted && !has_permissions(engine) || engine.position() != head {
            return Ok(());
        }
        let failed_views = engine.views().filter(|view| view.failure().is_some()).count();
        self.is_stale |= std::mem::replace(&mut self.failed_views, failed_views) != failed_views;
        let after = self.seen.as_ref().map(|(position, _)| *position);
        match &mut self.seen {
            Some((position, _)) if !is_redefined => {
                if std::mem::replace(position, head) == head && !self.is_stale {
                    return Ok(());
                }
            }
            seen => {
                self.slices.state().effects.clear();
                *seen = Some((head, engine.definitions().clone()));
            }
        }
        self.is_stale = false;
        let [streams, members, readers, everyone] = &mut self.subscriptions;
        let streams = poll(engine, STREAMS, streams);
        let members = poll(engine, MEMBERS, members);
        let readers = poll(engine, READERS, readers);
        let everyone = poll(engine, EVERYONE, everyone);
        let closed = ClosedPermissions::of(engine);
        self.closing_cause = closed.cause();

        let mut state = self.slices.state();
        let SlicesState { index, effects, .. } = &mut *state;
        let index = index.get_or_insert_default();
        if is_redefined {
            index.tables = tables(engine);
        }
        match streams {
            Some(deltas) => count(index, &deltas, SliceIndex::count_stream),
            None => index.clear_streams(),
        }
        match members {
            Some(deltas) => count(index, &deltas, SliceIndex::count_member),
            None => index.clear_members(),
        }
        match readers {
            Some(deltas) => count(index, &deltas, SliceIndex::count_reader),
            None => index.clear_readers(|group| group != ALL_USERS),
        }
        match everyone {
            Some(deltas) => count(index, &deltas, SliceIndex::count_reader),
            None => index.clear_readers(|group| group == ALL_USERS),
        }
        give_versions(index, engine.log(), after.unwrap_or(head), archive)?;
        index.set_has_owners(engine.view(OWNED).is_some());
        index.settle(closed);
        if let Some(after) = after {
            for event in engine.log().after(after) {
                if is_insert(event.subject, event.event_type) && index.is_row(event.subject) {
                    index.add_insert(event.subject, event.position);
                } else {
                    index.add_event(event.subject, event.position);
                }
                if !effects.contains_key(event.event_type) {
                    let reads = |view| engine.basis(&[view]).reads(event.event_type);
                    let effect =
                        TypeEffect { on_members: reads(MEMBERS), on_streams: reads(STREAMS) };
                    effects.insert(event.event_type.into(), effect);
                }
            }
        }
        index.position = head;
        index.has_groups = has_groups;
        index.announce();
        self.bytes = index.bytes();
        self.slices.moved.notify_all();
        Ok(())
    }
}

/// The patterns of keys and tokens.
impl SliceRelations {
    fn with_index<T: Default>(&self, task: impl FnOnce(&mut SliceIndex) -> T) -> T {
        self.slices.state().index.as_mut().map_or_default(task)
    }

    pub(crate) fn has_patterns(&self) -> bool {
        self.with_index(|index| index.has_patterns())
    }

    /// Returns the memory of the streams that only patterns need, roughly in bytes.
    pub(crate) fn pattern_bytes(&self) -> u64 {
        self.with_index(|index| index.pattern_bytes)
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.with_index(|index| index.is_loading())
    }

    /// Takes a step towards the streams of the waiting patterns. A failure concerns only their users.
    pub(crate) fn load_patterns(&self, window: &Log, archive: &mut ViewArchive) {
        let is_current = self.with_index(|index| index.position == window.head());
        let loaded = if is_current {
            self.load_step(window, archive)
                .map_err(|error| PatternError::Unreadable(error.to_string()))
        } else {
            Err(PatternError::NotReady)
        };
        if let Err(error) = loaded {
            self.with_index(|index| index.cancel_loading(&error));
        }
    }

    /// Reads the disk without the lock of the index, which requests and the writer need.
    fn load_step(&self, window: &Log, archive: &mut ViewArchive) -> Result<(), FoldError> {
        let names = self.with_index(|index| index.waiting_names());
        let versions = archive.versions(window, &names)?;
        let rows = self.with_index(|index| {
            let rows = names.iter().zip(&versions).filter(|(name, _)| index.is_row(name));
            rows.map(|(name, (version, _))| (Arc::clone(name), *version)).collect()
        });
        let hidden = archive.events_before_inserts(window, rows)?;
        let next_block = self.with_index(|index| {
            for (name, (version, last)) in names.iter().zip(versions) {
                index.load_name(name, version, last);
            }
            index.hide(hidden);
            index.next_block()
        });
        let Some(number) = next_block else { return Ok(()) };
        let block = archive.stream_block(window, number)?;
        self.with_index(|index| index.scan_block(&block.streams, block.last));
        if window.head() <= block.last {
            let rows = self.with_index(|index| index.scanned_rows());
            let hidden = archive.events_before_inserts(window, rows)?;
            self.with_index(|index| {
                index.hide(hidden);
                index.finish_scan();
            });
        }
        Ok(())
    }

    /// Unloads the patterns that nobody uses, and those that do not fit into so many bytes.
    pub(crate) fn limit_patterns(&mut self, free_bytes: u64) {
        let now = Instant::now();
        if self.unused_checked.is_none_or(|checked| checked + UNUSED_CHECK_INTERVAL <= now) {
            self.unused_checked = Some(now);
            self.with_index(|index| index.unload_unused(now));
        }
        let patterns = self.with_index(|index| index.limit_patterns(free_bytes));
        if 0 < patterns {
            logging::warn!(
                patterns,
                "slices are refused, since the streams of their patterns do not fit: raise --memory"
            );
        }
    }
}

/// Gives the streams that enter the index the versions that they had at its position, `after`.
fn give_versions(
    index: &mut SliceIndex,
    window: &Log,
    after: Position,
    archive: &mut ViewArchive,
) -> Result<(), FoldError> {
    let mut rows = Vec::new();
    if index.wants_versions() {
        for event in window.after(after) {
            let version = event.version.saturating_sub(1);
            if index.set_version(event.subject, version, after) && 1 < version {
                rows.push((event.subject.into(), version));
            }
        }
    }
    // The other streams have had no event since.
    let names = index.take_entering();
    for (name, (version, last)) in names.iter().zip(archive.versions(window, &names)?) {
        if index.set_version(name, version, last) && 1 < version {
            rows.push((Arc::clone(name), version));
        }
    }
    index.hide(archive.events_before_inserts(window, rows)?);
    Ok(())
}

/// Returns the names of the plain tables of the source.
fn tables(engine: &Engine) -> BTreeSet<String> {
    let names = engine.views().map(View::name);
    names.filter(|name| is_table_view(engine, name)).map(Into::into).collect()
}

/// Returns the changes of a relation, or none if it is gone or has failed since the last call.
fn poll(engine: &mut Engine, view: &str, subscription: &mut Option<u64>) -> Option<Vec<Delta>> {
    if subscription.is_none() && engine.view(view).is_some() {
        *subscription = engine.subscribe(&Read::new(view)).ok();
    }
    let Some(number) = *subscription else { return Some(Vec::new()) };
    let polled = engine.poll(number, None).ok();
    if polled.is_none() {
        engine.unsubscribe(number);
        *subscription = None;
    }
    // A row of the wrong width must not pass for one of another relation.
    let width = if view == EVERYONE { 1 } else { 2 };
    let fit = |row: Option<Row>| row.filter(|row| row.len() == width);
    let fitting = |it: Delta| Delta { key: it.key, before: fit(it.before), after: fit(it.after) };
    polled.map(|batch| batch.deltas.into_iter().map(fitting).collect())
}

fn count(index: &mut SliceIndex, deltas: &[Delta], count: fn(&mut SliceIndex, &str, &str, bool)) {
    for Delta { before, after, .. } in deltas {
        for (row, is_added) in [(before, false), (after, true)] {
            if let Some((one, group)) = row.as_deref().and_then(pair_of) {
                count(index, &one, &group, is_added);
            }
        }
    }
}
