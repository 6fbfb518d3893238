//! The time of events that the node creates. The core has no clock and gets it as an argument.

use std::time::{SystemTime, UNIX_EPOCH};

use everview_core::Timestamp;

/// Returns the current time.
pub(crate) fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
