//! The measurements of a node for whoever is on call: health, followers, uptime and incidents.
//!
//! No node sees a whole failover: the old leader is dead, and a node that was frozen cannot tell its
//! own pause from that of the store. So a node records only [`Fact`](crate::platform::metrics::Fact)s that it
//! has seen, such as "I missed A from 12:00:01", and all nodes merge these.
//!
//! ```text
//! observer ─► recorder ─► observations ─► incidents ─► history ─► /status/history, /cluster
//!                          ▲    ▲    ▲
//!      other nodes (gossip)┘    │    └ this node's previous run (uptime_file)
//!                         the log (saved)
//! ```
//!
//! The [`observer`] samples the node and its peers ten times a second. A write only reads the clock
//! and adds to counters ([`WriteLatency`](crate::platform::metrics::WriteLatency)).
//!
//! Invariant: an incident is never stored. It is derived from the observations, like the uptime and
//! the time at which a node was last heard. So these cannot disagree, and a node that comes back
//! with observations of its own corrects the story on all nodes. Before that, [`promotions`] takes
//! out what nodes observed on a primary of `PostgreSQL` that had been replaced.
//!
//! The heartbeat of a node that takes writes counts as proof that they are accepted, unless the store itself has
//! said that it took none at that time.

mod followers;
mod gauges;
mod history;
mod hour;
mod incidents;
mod log_growth;
mod membership;
mod observer;
mod promotions;
mod recorder;
mod report;
mod saved;
mod uptime_file;

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use everview_core::Position;
use everview_sync::wire::Lag;

use crate::feed::CommitFeed;
use crate::platform::{clock, logging};
use crate::writer::WriteError;
pub(crate) use followers::{ClientIdentity, FollowerRegistration};
pub(crate) use gauges::metrics_text;

/// The longest time between two heartbeats or samples that counts as no interruption. Heartbeats
/// come four times as often.
const MAX_GAP_MS: u64 = 1_000;
const MAX_GAP: Duration = Duration::from_millis(MAX_GAP_MS);

/// The name that a node without a cluster has in observations. Its URL may change with each start.
const SINGLE_NODE: &str = "The server";

/// The measurements that a node's requests share with its observer.
#[derive(Debug, Default)]
pub(crate) struct StatusState {
    followers: followers::FollowerRegistry,
    hour: Mutex<hour::LastHour>,
    log_growth: Mutex<log_growth::LogGrowth>,
    observations: Mutex<saved::KnownObservations>,
    /// True once the observations in the log were read.
    has_observations: tokio::sync::watch::Sender<bool>,
    record_cursor: tokio::sync::Mutex<saved::RecordCursor>,
    uptime_file: tokio::sync::Mutex<uptime_file::UptimeFileWriter>,
    analysis: tokio::sync::Mutex<Option<Arc<history::UptimeAnalysis>>>,
    /// True if the next gossip message must not wait for its time.
    has_urgent_news: AtomicBool,
    /// True if the store has a new timeline, whose records of observations may be others than those read so far.
    has_new_timeline: AtomicBool,
    awake: Mutex<observer::AwakeTime>,
    /// The reason why writes have not been answered for long.
    stall: Mutex<Option<String>>,
    refused: Mutex<report::RefusedEventsCache>,
    /// True once the members were read from the log.
    has_roster: tokio::sync::watch::Sender<bool>,
    /// Locked by the observer. A program may listen at several addresses, and each starts one.
    task_lock: tokio::sync::Mutex<()>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn now_ms() -> u64 {
    clock::now().millis().unsigned_abs()
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}

/// Returns the events that a reader at a position lacked at a time.
fn lag(feed: &CommitFeed, position: u64, at: Instant) -> Lag {
    let events = feed.head().get().saturating_sub(position);
    if events == 0 {
        return Lag { events, ms: Some(0) };
    }
    let Some((since, last)) = feed.published_between(Position::new(position), at) else {
        return Lag { events, ms: None };
    };
    let ms = Some(millis(at.saturating_duration_since(since)));
    Lag { events: last.get().saturating_sub(position), ms }
}

/// Returns the beginning of a text from outside, so that a gossip message stays small.
fn shortened(text: &str, max_chars: usize) -> String {
    text.chars().take(max_chars).collect()
}

/// Logs a fault of the log in a metadata record that the next turn tries again. Other errors are
/// outages, which have their own lines.
fn log_failure(record: &str, result: Result<(), WriteError>) {
    if let Err(WriteError::Log(error)) = result {
        logging::warn!("{record} cannot be kept in the log: {error}");
    }
}
