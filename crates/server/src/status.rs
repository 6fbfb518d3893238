//! The measurements of a node for whoever is on call: its followers, the last hour and the uptime.
//!
//! One task looks at the node ten times a second ([`observer`]). A write only reads the clock and
//! adds to counters ([`AnswerTimes`](crate::metrics::AnswerTimes)). Nodes tell each other what they see in a [`Bulletin`](crate::cluster::Bulletin).

mod followers;
mod gauges;
mod hour;
mod membership;
mod observer;
mod report;
mod saved;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use everview_core::Position;
use everview_protocol::wire::Lag;

use crate::clock;
use crate::feed::Feed;
use crate::logging;
use crate::metrics::Uptime;
use crate::writer::WriteError;
pub(crate) use followers::{Connected, Visitor};
pub(crate) use gauges::metrics_text;

/// The measurements that a node's requests share with its observer.
#[derive(Debug, Default)]
pub(crate) struct Status {
    followers: followers::Followers,
    hour: Mutex<hour::Hour>,
    uptime: Mutex<Uptime>,
    /// The reason why writes have not been answered for long.
    stall: Mutex<Option<String>>,
    refused: Mutex<report::Refused>,
    saved: tokio::sync::Mutex<saved::Saved>,
    /// True once the members were read from the log.
    has_roster: tokio::sync::watch::Sender<bool>,
    /// Locked by the observer. A program may listen at several addresses, and each starts one.
    seat: tokio::sync::Mutex<()>,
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
fn lag(feed: &Feed, position: u64, at: Instant) -> Lag {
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

/// Returns the beginning of a text from outside, so that a bulletin stays small.
fn shortened(text: &str, most: usize) -> String {
    text.chars().take(most).collect()
}

/// Logs a fault of the log in a memo that the next turn tries again. Other errors are outages, which have their own lines.
fn log_failure(memo: &str, result: Result<(), WriteError>) {
    if let Err(WriteError::Log(error)) = result {
        logging::warn!("{memo} cannot be kept in the log: {error}");
    }
}
