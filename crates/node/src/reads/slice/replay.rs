//! Folds a slice with the node's projectors, to learn which rows its follower should have.
//!
//! Projectors cannot leave the views thread, so a replay engine is folded there, in short steps
//! between other tasks. One replay runs at a time, and together they get a twentieth of the time.
//! The engine has only events of the slice, so its digests reveal nothing of other users.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use everview_core::{Digest, Engine, Position};
use everview_sync::wire::{Merger, SliceSum};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::sampling::{MAX_BYTES, MAX_EVENTS, events_of};
use crate::log::{ReaderPool, Record};
use crate::slices::closing::fold;
use crate::slices::{ClaimedEvents, Slice};
use crate::views::ViewsHandle;

/// The events of one step.
const STEP_EVENTS: usize = 128;

/// The maximum memory of the replay engine's views.
const MAX_VIEW_BYTES: u64 = 32 << 20;

/// The longest wait for an earlier replay, and the longest replay.
const TIMEOUT: Duration = Duration::from_secs(2);

/// A replay is paid for with this many times its duration. None begins while `MAX_DEBT` is unpaid.
const COST_FACTOR: u32 = 20;
const MAX_DEBT: Duration = Duration::from_secs(30);

thread_local! {
    /// The engine of the running replay, on the views thread.
    static REPLAY: RefCell<Option<(Engine, Merger)>> = const { RefCell::new(None) };
}

/// The time at which all replays so far are paid for. It is locked during a replay.
#[derive(Debug, Default)]
pub(crate) struct ReplayBudget(Mutex<Option<Instant>>);

/// Pays for a replay and frees its engine, also if the client hangs up.
struct ReplayGuard<'a> {
    views: &'a ViewsHandle,
    paid_at: &'a mut Instant,
    start: Instant,
}

impl Drop for ReplayGuard<'_> {
    fn drop(&mut self) {
        *self.paid_at = self.start.max(*self.paid_at) + self.start.elapsed() * COST_FACTOR;
        self.views.run_detached_on_latest(|_| REPLAY.set(None));
    }
}

impl Slice {
    /// Returns the digests of the views in Rust, folded from the slice's events up to `position`.
    /// Returns `None` if these events have another sum, are too many, or the node has no time.
    pub(crate) async fn replay(
        &self,
        position: Position,
        sum: SliceSum,
        views: &ViewsHandle,
        readers: &ReaderPool,
        budget: &ReplayBudget,
    ) -> Option<BTreeMap<String, Digest>> {
        // A projector may rely on events outside the slice, and its panic must not end the node.
        if cfg!(panic = "abort") {
            return None;
        }
        let mut budget = timeout(TIMEOUT, budget.0.lock()).await.ok()?;
        let start = Instant::now();
        let paid_at = budget.get_or_insert(start);
        if start + MAX_DEBT < *paid_at {
            return None;
        }
        let _guard = ReplayGuard { views, paid_at, start };
        let replay =
            async { fold_in_steps(self.records(position, sum, readers).await?, views).await };
        timeout(TIMEOUT, replay).await.ok()?
    }

    async fn records(
        &self,
        last: Position,
        sum: SliceSum,
        readers: &ReaderPool,
    ) -> Option<Vec<Record>> {
        self.slices.state().index.as_ref().filter(|it| !it.exceeds(&self.scope, MAX_EVENTS))?;
        let (_, whole) = self.add_follower(&ClaimedEvents::UpTo(Position::START))?;
        let mut events = events_of(&whole, readers).await.ok()?;
        events.retain(|(position, _)| *position <= last);
        let mut found = SliceSum::default();
        for (_, stream) in &events {
            found.add(stream, 1);
        }
        let count = (found == sum).then_some(events.len())?;
        readers.at(events, MAX_BYTES).await.ok().filter(|records| records.len() == count)
    }
}

async fn fold_in_steps(
    records: Vec<Record>,
    views: &ViewsHandle,
) -> Option<BTreeMap<String, Digest>> {
    views.run_on_latest(|serving| REPLAY.set(projectors_of(serving))).await.ok()?;
    let count = records.len() as u64;
    let mut records = records.into_iter();
    while !records.as_slice().is_empty() {
        let chunk: Vec<Record> = records.by_ref().take(STEP_EVENTS).collect();
        let step = move |_: &mut Engine| {
            let (mut engine, mut merger) = REPLAY.take()?;
            fold(&mut engine, &mut merger, &chunk);
            (engine.views_bytes() <= MAX_VIEW_BYTES).then(|| REPLAY.set(Some((engine, merger))))
        };
        views.run_on_latest(step).await.ok()??;
    }
    let finish = move |_: &mut Engine| {
        let (engine, _) = REPLAY.take().filter(|(engine, _)| engine.head().get() == count)?;
        let views = engine.views().filter(|view| view.failure().is_none());
        Some(views.map(|view| (view.name().into(), view.digest())).collect())
    };
    views.run_on_latest(finish).await.ok()?
}

/// Returns an empty engine with only the projectors and upcasters of another.
fn projectors_of(serving: &Engine) -> Option<(Engine, Merger)> {
    let mut definitions = serving.definitions().clone();
    definitions.views.clear();
    definitions.indexes.clear();
    let mut engine = serving.blank().ok()?;
    engine.define(&definitions).ok()?;
    let merger = Merger::new(engine.limits());
    Some((engine, merger))
}
