//! The time of events that the node creates. The core has no clock and gets it as an argument.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use everview_core::Timestamp;

/// The time at which `everview/testing` has stopped the clock, or [`RUNNING`].
static STOPPED_MS: AtomicI64 = AtomicI64::new(RUNNING);
const RUNNING: i64 = i64::MIN;

/// Returns the current time.
pub fn now() -> Timestamp {
    stopped().unwrap_or_else(|| {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Timestamp::from_millis(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
    })
}

pub(crate) fn stopped() -> Option<Timestamp> {
    Some(STOPPED_MS.load(Ordering::Relaxed)).filter(|it| *it != RUNNING).map(Timestamp::from_millis)
}

/// Stops the clock of the process. Tokens still expire by that of the system.
pub fn stop_at(time: Timestamp) {
    STOPPED_MS.store(time.millis(), Ordering::Relaxed);
}
