//! The snapshot of a slice. It is folded from the slice's events for each request, and never kept.
//! So it has nothing of other streams, and outlasts no change of permissions and no erasure.
//!
//! A slice may have any number of events. Its engine goes on from a snapshot of itself from time to time, which drops
//! the events so far. Long slices wait for a permit of their own, so that they delay no short one.

use std::sync::Arc;
use std::time::Duration;

use everview_core::{Definitions, Digest, Engine, Limits, Position};
use everview_sync::wire::{EventStamp, Merger};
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

/// The number of events above which a slice is long.
const LONG_EVENTS: u64 = 500_000;

/// The number of events, and the bytes of their JSON, after which an engine drops its events.
const RETAINED_EVENTS: u64 = if cfg!(test) { 50 } else { LONG_EVENTS };
const RETAINED_BYTES: usize = 256 << 20;

/// The maximum memory of the rows of a snapshot.
const MAX_VIEW_BYTES: u64 = 256 << 20;

/// The maximum number of events that are read at a time, and their bytes.
const STEP_EVENTS: usize = 2_000;
const STEP_BYTES: usize = 1 << 20;

/// The time for which a short and a long slice wait for their turn. After that, the events are the quicker way.
const SHORT_TIMEOUT: Duration = Duration::from_secs(2);
const LONG_TIMEOUT: Duration = Duration::from_secs(30);

/// Lets two short slices and a long one be folded at a time.
#[derive(Debug)]
pub(crate) struct SnapshotPermits {
    short: Semaphore,
    long: Semaphore,
}

impl Default for SnapshotPermits {
    fn default() -> Self {
        Self { short: Semaphore::new(2), long: Semaphore::new(1) }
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
    #[error("the rows of the slice take more than {} MiB", MAX_VIEW_BYTES >> 20)]
    TooLarge,
    #[error("the slice is long, and has events of two regions")]
    TwoRegions,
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
        lease.is_ok() && self.exceeds(WORTHWHILE_EVENTS)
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
        let permit = if self.exceeds(LONG_EVENTS) {
            timeout(LONG_TIMEOUT, permits.long.acquire()).await
        } else {
            timeout(SHORT_TIMEOUT, permits.short.acquire()).await
        };
        let _permit = permit.map_err(|_| NoSnapshot::Busy)?;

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
    while !unread.is_empty() {
        let wanted = unread.iter().take(STEP_EVENTS).cloned().collect();
        let records = readers.at(wanted, STEP_BYTES).await?;
        unread = &unread[records.len()..];
        // The folding has failed, and returns the reason.
        if steps.send(records).await.is_err() {
            break;
        }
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
    let mut retained_bytes = 0;
    while let Some(records) = steps.blocking_recv() {
        let retained = engine.head().get() - engine.log().base().get();
        if RETAINED_EVENTS <= retained || RETAINED_BYTES <= retained_bytes {
            let rows = engine.uncompressed_snapshot_of_views();
            engine.resume(&rows).map_err(|_| NoSnapshot::Unfolded)?;
            retained_bytes = 0;
        }
        // A late event of the other region may belong before those that were dropped.
        let is_stamped = |record: &Record| EventStamp::of(&record.json).is_some();
        if Position::START < engine.log().base()
            && (merger.has_stamps() || records.iter().any(is_stamped))
        {
            return Err(NoSnapshot::TwoRegions);
        }
        fold(&mut engine, &mut merger, &records);
        if MAX_VIEW_BYTES < engine.views_bytes() {
            return Err(NoSnapshot::TooLarge);
        }
        retained_bytes += records.iter().map(|record| record.json.len()).sum::<usize>();
        position = records.last().map_or(position, |last| last.position);
    }

    let bytes = (engine.head().get() == count).then(|| engine.uncompressed_snapshot_of_views());
    let bytes = bytes.filter(|bytes| !bytes.is_empty()).ok_or(NoSnapshot::Unfolded)?;
    Ok(SliceSnapshot { position, digest: engine.digest(), bytes })
}

#[cfg(test)]
mod tests {
    use everview_core::Epoch;
    use everview_sync::definitions;

    use super::*;

    const VIEWS: &str = "[views.sums]\nkey = 'subject'\non.Added.add.n = 'data.n * stream_version'";

    /// Returns the events of seven streams. One of them is quarantined early, which holds its row.
    fn records() -> Vec<Record> {
        let record = |number: u64| {
            let n = if number == 9 { "\"nine\"".into() } else { number.to_string() };
            let envelope = format!(r#""id":"{number}","source":"/s","subject":"s-{}""#, number % 7);
            let json = format!(r#"{{{envelope},"type":"Added","data":{{"n":{n}}}}}"#);
            Record { position: Position::new(3 * number), epoch: Epoch::new(1), version: 0, json }
        };
        (1..=400).map(record).collect()
    }

    fn folded(records: &[Record], step_events: usize) -> Result<SliceSnapshot, NoSnapshot> {
        let (sender, steps) = mpsc::channel(records.len());
        for step in records.chunks(step_events) {
            sender.try_send(step.into()).unwrap();
        }
        drop(sender);
        fold_steps(&definitions::parse(VIEWS).unwrap(), steps, records.len() as u64)
    }

    #[test]
    fn dropping_events_on_the_way_changes_no_snapshot() {
        let [at_once, in_steps] = [400, 30].map(|step_events| {
            let snapshot = folded(&records(), step_events).unwrap();
            let views = definitions::parse(VIEWS).unwrap();
            let engine = Engine::restore(&snapshot.bytes, &views, Limits::default()).unwrap();
            let streams = format!("{:?}", engine.log().streams().collect::<Vec<_>>());
            (snapshot.position.get(), snapshot.digest, streams, engine.quarantined("sums"))
        });

        assert_eq!(in_steps, at_once);
        assert!(at_once.0 == 1_200 && at_once.3 > 0, "{at_once:?}");
    }

    #[test]
    fn a_long_slice_of_two_regions_has_no_snapshot() {
        let mut records = records();
        records[300].json = EventStamp { time: 1, region: 1, seen: 0 }.on(&records[300].json);

        assert!(matches!(folded(&records, 30), Err(NoSnapshot::TwoRegions)));
    }
}
