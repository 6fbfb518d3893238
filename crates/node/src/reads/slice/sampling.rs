//! Compares the slices of the latest users with the node's views, in the background.
//!
//! The definitions cannot tell whether a row gets events of several groups: that depends on the data.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use everview_core::{Definitions, Engine, Position};
use tokio::time::{Instant, sleep, sleep_until};

use super::comparison::PageRows;
use crate::log::{LogError, ReaderPool, Record};
use crate::slices::closing::has_permissions;
use crate::slices::{ClaimedEvents, Slice, SliceChange, SliceSubscription};
use crate::views::ViewsHandle;

/// The events, and the bytes of their JSON, of the largest slice that is compared.
pub(super) const MAX_EVENTS: u64 = 20_000;
pub(super) const MAX_BYTES: usize = 8 << 20;

/// The delay before each round.
const ROUND_DELAY: Duration = Duration::from_secs(1);

/// A comparison is paid for with a pause that is this many times as long. Up to `CREDIT` of earlier
/// rest counts, so that a developer with a small log is warned at once.
const COST_FACTOR: u32 = 100;
const CREDIT: Duration = Duration::from_mins(1);

/// Compares slices after the views or the users have changed, until the node stops.
pub(crate) async fn sample_slices(views: ViewsHandle, readers: ReaderPool) {
    let slices = &views.slices;
    let mut states = views.states();
    let mut paid_until = Instant::now();
    loop {
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            () = slices.joined.notified() => {}
        }
        sleep(ROUND_DELAY).await;
        let round = slices.state().samples.round();
        for scope in round {
            let start = Instant::now();
            let slice = Slice { slices: Arc::clone(slices), scope: Arc::clone(&scope) };
            match compare(&views, &readers, slice).await {
                Some(Comparison::Made(notices)) => {
                    slices.state().samples.record(&scope, Some(notices));
                }
                Some(Comparison::Impossible) => slices.state().samples.record(&scope, None),
                None => {}
            }
            paid_until = paid_until.max(start) + start.elapsed() * COST_FACTOR;
            sleep_until(paid_until.checked_sub(CREDIT).unwrap_or(start)).await;
        }
    }
}

/// A slice that is followed while it is folded, to learn whether it has changed.
struct SliceSample {
    definitions: Definitions,
    following: SliceSubscription,
    whole: SliceChange,
}

impl SliceSample {
    /// Returns `None` if the slice is too large to compare, Rust code computes views, or a permission
    /// is closed.
    fn take(engine: &Engine, slice: &Slice) -> Option<Self> {
        if !has_permissions(engine) || engine.has_code() || !slice.slices.notices().is_empty() {
            return None;
        }
        slice.slices.state().index.as_ref().filter(|it| !it.exceeds(&slice.scope, MAX_EVENTS))?;
        let (following, whole) = slice.add_follower(&ClaimedEvents::UpTo(Position::START))?;
        Some(Self { definitions: engine.definitions().clone(), following, whole })
    }

    fn is_current(&self, engine: &Engine) -> bool {
        let is_same =
            |it: SliceChange| it.sum == self.whole.sum && it.position == engine.position();
        self.definitions == *engine.definitions() && self.following.next().is_some_and(is_same)
    }
}

/// Returns the position and the stream of each event of a whole slice, in the order of the log.
pub(super) async fn events_of(
    whole: &SliceChange,
    readers: &ReaderPool,
) -> Result<Vec<(Position, Arc<str>)>, LogError> {
    let streams: Vec<_> = whole.missing.iter().map(|it| Arc::clone(&it.stream)).collect();
    let mut found = readers.positions(streams.clone(), (Position::START, whole.position)).await?;
    for (missing, positions) in whole.missing.iter().zip(&mut found) {
        missing.retain_in_slice(positions);
    }
    // With millions of events, this would hold up other requests on this thread.
    let sort = move || {
        let mut events = Vec::with_capacity(found.iter().map(Vec::len).sum());
        for (stream, positions) in streams.iter().zip(found) {
            events.extend(positions.into_iter().map(|it| (it, Arc::clone(stream))));
        }
        events.sort_unstable_by_key(|(position, _)| *position);
        events
    };
    tokio::task::spawn_blocking(sort).await.map_err(|error| LogError::Other(error.into()))
}

/// Returns the events of a whole slice in the order of the log, unless they are too large or cannot be read.
pub(super) async fn records_of(whole: &SliceChange, readers: &ReaderPool) -> Option<Vec<Record>> {
    let wanted = events_of(whole, readers).await.ok()?;
    let count = wanted.len();
    readers.at(wanted, MAX_BYTES).await.ok().filter(|records| records.len() == count)
}

enum Comparison {
    /// A notice for each view that differs.
    Made(BTreeMap<String, String>),
    Impossible,
}

/// Returns none if the slice or the log has changed meanwhile.
async fn compare(views: &ViewsHandle, readers: &ReaderPool, slice: Slice) -> Option<Comparison> {
    // The patterns of a user who has left are loaded again only to learn whether a notice still holds.
    let has_notice = slice.slices.state().samples.has_notice(&slice.scope);
    let _lease = if has_notice { Some(slice.load_patterns(views).await.ok()?) } else { None };
    let sampled = slice.clone();
    let sample = views.run_on_latest(move |engine| SliceSample::take(engine, &sampled));
    let Some(sample) = sample.await.ok()? else { return Some(Comparison::Impossible) };
    let Some(records) = records_of(&sample.whole, readers).await else {
        return Some(Comparison::Impossible);
    };
    let definitions = sample.definitions.clone();
    let rows =
        tokio::task::spawn_blocking(move || PageRows::fold(definitions, &records)).await.ok()?;
    let compared =
        move |engine: &mut Engine| sample.is_current(engine).then(|| rows.compare(engine, &slice));
    views.run_on_latest(compared).await.ok()?.map(Comparison::Made)
}
