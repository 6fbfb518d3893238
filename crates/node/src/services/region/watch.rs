//! The task by which each node of a region follows the conflicts and the other region.

use std::collections::{BTreeSet, VecDeque};
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use everview_cluster::Role;
use everview_core::{Engine, Position};
use tokio::sync::watch;

use super::comparison::{PeerReport, RegionDigests, counts};
use super::conflict_events::unpublished;
use super::conflicts::ConflictTracker;
use super::deciding_region::PeerAccess;
use crate::platform::logging;
use crate::services::Services;
use crate::views::PastError;

/// The least and the longest time between two turns.
const TURN_INTERVAL: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(20);

/// The time between two comparisons, and the age of the position that the other region gets for its own.
const COMPARISON_INTERVAL: Duration = Duration::from_secs(2);

/// What a node knows of both regions, as of its last turn.
#[derive(Debug, Clone, Default)]
pub(crate) struct RegionSummary {
    /// Why the events of the other region do not arrive.
    pub(crate) problem: Option<String>,
    pub(crate) total: u64,
    pub(crate) open: u64,
    /// The number of streams that the other region has yet to erase.
    pub(crate) unerased: u64,
    pub(crate) peer: Option<PeerReport>,
    pub(crate) digests: Option<RegionDigests>,
}

/// The last response of the other region.
#[derive(Debug, Clone)]
pub(super) struct PeerAnswer {
    pub(super) region: u8,
    pub(super) heard_ms: i64,
    pub(super) digests: RegionDigests,
}

/// The numbers of rewrites of the log and of changes of the definitions.
type Generation = (u64, u64);

/// The state that requests, the exchange and the task share.
#[derive(Default)]
pub(crate) struct RegionState {
    /// Locked only on the thread of the views.
    tracker: Arc<Mutex<(Generation, ConflictTracker)>>,
    summary: Mutex<RegionSummary>,
    pub(super) peer_access: OnceLock<PeerAccess>,
    pub(super) peer_answer: watch::Sender<Option<PeerAnswer>>,
    /// The streams that the other region has asked to erase.
    asked_erasures: Mutex<BTreeSet<String>>,
    /// The number of rewrites after which the other region was last found to have no erased stream.
    pub(super) peer_clean_since: watch::Sender<Option<u64>>,
}

impl RegionState {
    pub(super) fn summary(&self) -> MutexGuard<'_, RegionSummary> {
        self.summary.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn asked_erasures(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.asked_erasures.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the task remembers between its turns.
#[derive(Default)]
struct WatchHistory {
    generation: Generation,
    /// The heads of the log at the last two comparisons.
    heads: VecDeque<(Instant, Position)>,
    /// The time of the answer that was last compared.
    compared_ms: Option<i64>,
}

impl Services {
    pub(crate) fn region_summary(&self) -> RegionSummary {
        self.region.summary().clone()
    }

    fn generation(&self) -> Generation {
        (self.node.feed.rewrites(), self.node.views.state().redefinitions)
    }

    /// Runs a closure on the thread of the views, with the conflicts of all events so far.
    pub(super) async fn with_conflicts<T: Send + 'static>(
        &self,
        task: impl FnOnce(&ConflictTracker, &mut Engine) -> T + Send + 'static,
    ) -> Result<T, PastError> {
        let (shared, generation) = (Arc::clone(&self.region.tracker), self.generation());
        let run = move |engine: &mut Engine| {
            let (known, tracker) = &mut *shared.lock().unwrap_or_else(PoisonError::into_inner);
            if std::mem::replace(known, generation) != generation {
                *tracker = ConflictTracker::default();
            }
            if let Err(error) = tracker.update(engine) {
                logging::error!("the conflicts between the regions are not known: {error}");
            }
            task(tracker, engine)
        };
        self.node.views.run(run).await
    }

    /// Runs until the node stops.
    pub(crate) async fn watch_regions(self: Arc<Self>) {
        let mut history = WatchHistory::default();
        let mut problem = None;
        loop {
            let start = Instant::now();
            let erased = self.erase_for_peer().await.err().map(|error| {
                format!("the other region has erased streams, and this one cannot: {error}")
            });
            let watched = self.take_turn(&mut history).await.err();
            let found =
                erased.or(watched.map(|error| format!("conflicts are not up to date: {error}")));
            if let Some(new) = found.as_ref().filter(|_| found != problem) {
                logging::warn!("{new}");
            }
            problem = found;
            // After a long partition, a search must leave the views time for other work.
            let pause = (2 * start.elapsed()).clamp(TURN_INTERVAL, MAX_PAUSE);
            tokio::time::sleep(pause).await;
        }
    }

    async fn take_turn(
        &self,
        history: &mut WatchHistory,
    ) -> Result<(), Box<dyn Error + Send + Sync>> {
        let has_void = self.compare_regions(history).await?;
        let region = self.node.region.unwrap_or_default();
        if self.node.node_heartbeat().role != Role::Leader {
            return Ok(());
        }
        if has_void {
            self.end_void_conflicts().await?;
        }
        let start = Instant::now();
        while start.elapsed() < COMPARISON_INTERVAL {
            let found =
                self.with_conflicts(move |tracker, engine| unpublished(tracker, engine, region));
            let found = found.await?;
            if found.events.is_empty() {
                break;
            }
            self.node.writer.append_own(found).await?;
        }
        Ok(())
    }

    /// Brings the summary up to date. Returns true if there are void conflicts.
    async fn compare_regions(&self, history: &mut WatchHistory) -> Result<bool, PastError> {
        let generation = self.generation();
        let region = self.node.region.unwrap_or_default();
        let RegionSummary { mut peer, mut digests, .. } = self.region_summary();
        if std::mem::replace(&mut history.generation, generation) != generation {
            peer.iter_mut().for_each(PeerReport::forget_rows);
            history.heads.clear();
        }
        let is_due = history.heads.back().is_none_or(|(at, _)| COMPARISON_INTERVAL <= at.elapsed());
        let offered = is_due.then(|| {
            history.heads.push_back((Instant::now(), self.node.feed.head()));
            history.heads.drain(..history.heads.len().saturating_sub(2));
            history.heads[0].1
        });
        let answer = self.region.peer_answer.borrow().clone();
        // An old answer says nothing about what the other region has become since.
        let heard_ms = answer.as_ref().map(|answer| answer.heard_ms);
        let compares = (is_due || peer.is_none())
            && std::mem::replace(&mut history.compared_ms, heard_ms) != heard_ms;
        let parsed = self.node.parsed_definitions().await;
        let found = self.with_conflicts(move |tracker, engine| {
            digests =
                offered.map(|at| RegionDigests::new(tracker, engine, &parsed, at)).or(digests);
            if let Some(digests) = &mut digests {
                digests.counts = counts(tracker);
            }
            if let Some(PeerAnswer { region: number, heard_ms, digests: theirs }) = answer {
                let peer = peer.get_or_insert_default();
                (peer.region, peer.heard_ms) = (number, heard_ms);
                peer.count(tracker, region, &theirs);
                if compares {
                    peer.compare(tracker, engine, &parsed, &theirs);
                }
            }
            (tracker.conflicts.len(), tracker.open(), !tracker.void.is_empty(), peer, digests)
        });
        let (total, open, has_void, peer, digests) = found.await?;
        // Otherwise the rows may be those after an erasure, and the digest of the events that before it.
        if self.generation() == generation {
            let summary = &mut *self.region.summary();
            (summary.total, summary.open) = (total as u64, open as u64);
            (summary.peer, summary.digests) = (peer, digests);
        }
        Ok(has_void)
    }
}
