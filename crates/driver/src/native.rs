//! Tasks and clocks on tokio.

#[cfg(feature = "http")]
mod http;
#[cfg(not(feature = "http"))]
mod no_http;

use std::sync::LazyLock;
use std::time::{Duration, Instant, UNIX_EPOCH};

use everview_core::Timestamp;

#[cfg(feature = "http")]
pub(crate) use http::{NativeError, NativeNetwork, NativeResponse};
#[cfg(not(feature = "http"))]
pub(crate) use no_http::{
    NoHttp as NativeError, NoNetwork as NativeNetwork, NoResponse as NativeResponse,
};

/// Returns the time of a clock that is never set.
pub fn now() -> Timestamp {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    timestamp(START.elapsed())
}

/// Returns the time since 1970.
pub fn date() -> Timestamp {
    timestamp(UNIX_EPOCH.elapsed().unwrap_or_default())
}

fn timestamp(time: Duration) -> Timestamp {
    Timestamp::from_millis(time.as_millis().try_into().unwrap_or_default())
}

pub(crate) fn spawn(task: impl Future<Output = ()> + 'static) {
    tokio::task::spawn_local(task);
}

/// Waits for some milliseconds.
pub async fn sleep(milliseconds: u32) {
    tokio::time::sleep(Duration::from_millis(milliseconds.into())).await;
}

/// Only browsers limit the connections to a host.
pub(crate) struct NoStreamLimit;

#[expect(clippy::unused_self, reason = "that of a browser has a state")]
impl NoStreamLimit {
    pub(crate) const fn new() -> Self {
        Self
    }

    pub(crate) const fn note_use(&self) {}

    pub(crate) const fn must_poll(&self, _: &str) -> bool {
        false
    }

    pub(crate) const fn leave(&self) {}
}

/// Only browsers have Web Locks. Programs that share stored commands all push them.
pub(crate) struct NoPushLocks;

#[expect(clippy::unused_self, reason = "that of a browser has a state")]
impl NoPushLocks {
    pub(crate) const fn new() -> Self {
        Self
    }

    pub(crate) fn push_once<F: Future>(&self, _name: String, push: F) -> F {
        push
    }
}
