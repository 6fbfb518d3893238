//! The snapshot of a slice. It is folded from the slice's events for each request, and never kept.
//! So it has nothing of other streams, and outlasts no change of permissions and no erasure.

use std::sync::Arc;
use std::time::Duration;

use everview_core::{Definitions, Digest, Engine, Limits, Position};
use everview_protocol::wire::Merger;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::sampling::events_of;
use crate::log::{LogError, ReaderPool, Record};
use crate::slices::closing::fold;
use crate::slices::{ClaimedEvents, PatternError, Slice};
use crate::views::{NodeStopped, ViewsHandle};

/// The number of events above which a snapshot saves more time than its requests take.
const WORTHWHILE_EVENTS: u64 = 10_000;

/// The events, and the bytes of their JSON, of the largest slice that gets one.
const MAX_EVENTS: u64 = 500_000;
const MAX_BYTES: usize = 256 << 20;

/// The maximum number of events that are read at a time, and their bytes.
const STEP_EVENTS: usize = 2_000;
const STEP_BYTES: usize = 1 << 20;

/// The time for which a request waits for its turn. After that, the events are the quicker way.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Lets two snapshots be folded at a time.
#[derive(Debug)]
pub(crate) struct SnapshotPermits(Semaphore);

impl Default for SnapshotPermits {
    fn default() -> Self {
        Self(Semaphore::new(2))
    }
}

pub(crate) struct SliceSnapshot {
    /// The position of the slice's last event in the node's log.
    pub(crate) position: Position,
    pub(crate) digest: Digest,
    pub(crate) bytes: Vec<u8>,
}

/// The reason why a slice gets no snapshot.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoSnapshot {
    #[error("the slice has more than {MAX_EVENTS} events or {} MiB", MAX_BYTES >> 20)]
    TooLarge,
    #[error("the node is busy with other snapshots")]
    Busy,
    #[error("the slice has changed meanwhile")]
    Changed,
    #[error("the node has other definitions by now")]
    OtherDefinitions,
    #[error("the events of the slice do not go into the views")]
    Unfolded,
    #[error(transparent)]
    Patterns(#[from] PatternError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Stopped(#[from] NodeStopped),
}

impl Slice {
    /// Returns true if a page without events would have its rows sooner with a snapshot.
    pub(crate) async fn gains_from_snapshot(&self, views: &ViewsHandle) -> bool {
        let lease = self.load_patterns(views).await;
        lease.is_ok() && self.exceeds(WORTHWHILE_EVENTS) && !self.exceeds(MAX_EVENTS)
    }

    fn exceeds(&self, events: u64) -> bool {
        self.slices.state().index.as_ref().is_some_and(|index| index.exceeds(&self.scope, events))
    }

    /// Returns a snapshot of the table views of some definitions.
    pub(crate) async fn snapshot(
        &self,
        definitions: &Definitions,
        views: &ViewsHandle,
        readers: &ReaderPool,
        permits: &SnapshotPermits,
    ) -> Result<SliceSnapshot, NoSnapshot> {
        let _lease = self.load_patterns(views).await?;
        let permit = timeout(TIMEOUT, permits.0.acquire()).await;
        let _permit = permit.map_err(|_| NoSnapshot::Busy)?;
        if self.exceeds(MAX_EVENTS) {
            return Err(NoSnapshot::TooLarge);
        }

        let followed = self.add_follower(&ClaimedEvents::UpTo(Position::START));
        let (following, whole) = followed.ok_or(NoSnapshot::Changed)?;
        let events = events_of(&whole, readers).await?;
        let count = events.len() as u64;
        let tables = definitions.tables();
        let (sender, steps) = mpsc::channel(1);
        let folding = spawn_blocking(move || fold_steps(&tables, steps, count));
        read(&events, readers, sender).await?;
        let snapshot = folding.await.map_err(|_| NodeStopped)?;

        views.run_on_latest(|_| ()).await?;
        if following.has_lost() { Err(NoSnapshot::Changed) } else { snapshot }
    }
}

/// Passes on the events in steps, until the folding ends.
async fn read(
    mut unread: &[(Position, Arc<str>)],
    readers: &ReaderPool,
    steps: mpsc::Sender<Vec<Record>>,
) -> Result<(), NoSnapshot> {
    let mut bytes = 0;
    while !unread.is_empty() {
        let wanted = unread.iter().take(STEP_EVENTS).cloned().collect();
        let records = readers.at(wanted, STEP_BYTES).await?;
        unread = &unread[records.len()..];
        bytes += records.iter().map(|record| record.json.len()).sum::<usize>();
        if MAX_BYTES < bytes {
            return Err(NoSnapshot::TooLarge);
        }
        steps.send(records).await.map_err(|_| NoSnapshot::Unfolded)?;
    }
    Ok(())
}

/// Returns the snapshot after all steps, if they have a number of events.
fn fold_steps(
    tables: &Definitions,
    mut steps: mpsc::Receiver<Vec<Record>>,
    count: u64,
) -> Result<SliceSnapshot, NoSnapshot> {
    // The log has no duplicates, and each remembered id would add 16 bytes.
    let mut engine = Engine::new(Limits { duplicate_window: 1, ..Limits::default() });
    engine.define(tables).map_err(|_| NoSnapshot::Unfolded)?;
    let mut merger = Merger::new(engine.limits());
    let mut position = Position::START;
    while let Some(records) = steps.blocking_recv() {
        fold(&mut engine, &mut merger, &records);
        position = records.last().map_or(position, |last| last.position);
    }

    let bytes = (engine.head().get() == count).then(|| engine.uncompressed_snapshot_of_views());
    let bytes = bytes.filter(|bytes| !bytes.is_empty()).ok_or(NoSnapshot::Unfolded)?;
    Ok(SliceSnapshot { position, digest: engine.digest(), bytes })
}
