//! The measurements of a node for whoever is on call: its followers, the last hour and the uptime.
//!
//! One task looks at the node ten times a second ([`observer`]). A write only reads the clock and
//! adds to counters ([`answers`]). Nodes tell each other what they see in a [`Bulletin`].

mod answers;
mod followers;
mod hour;
mod observer;
mod report;
mod saved;
mod uptime;

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use everview_core::Position;
use everview_protocol::wire::{FollowerStatus, Lag};
use serde::{Deserialize, Serialize};

use crate::clock;
use crate::feed::Feed;
pub(crate) use answers::AnswerTimes;
pub(crate) use followers::{Connected, Visitor};

/// The measurements that a node's requests share with its observer.
#[derive(Debug, Default)]
pub(crate) struct Status {
    followers: followers::Followers,
    hour: Mutex<hour::Hour>,
    uptime: Mutex<uptime::Uptime>,
    /// The reason why writes have not been answered for long.
    stall: Mutex<Option<String>>,
    refused: Mutex<report::Refused>,
    saved: tokio::sync::Mutex<saved::Saved>,
    /// Locked by the observer. A program may listen at several addresses, and each starts one.
    seat: tokio::sync::Mutex<()>,
}

/// The news that a node sends the others once a second. The first release ignores it, and sends none.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Bulletin {
    pub(crate) node: String,
    /// The position of its views.
    position: u64,
    write_trouble: Option<String>,
    trouble: Option<String>,
    /// The number of its followers, and as many of them as fit, those furthest behind first.
    connected: u64,
    followers: Vec<FollowerStatus>,
    /// For each node that is down, the number of followers that have come since.
    arrived: Vec<(String, u64)>,
    /// The writes that it has answered since its last bulletin.
    answers: answers::Counts,
    /// The end of the uptime that it knows.
    uptime: uptime::Uptime,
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
