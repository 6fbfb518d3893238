//! The lines that a running node writes for its operator. They have no secret and no event data.
//!
//! The macros are those of `tracing`, with two additions. A line that repeats is rate-limited. And in a
//! program without a subscriber it goes to standard error, where `tracing` would drop it.

pub mod stderr;

use std::io::Write as _;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use tracing::subscriber::NoSubscriber;
use tracing::{Dispatch, dispatcher};

/// The target of all lines, by which programs filter them. It is older than this crate.
pub const TARGET: &str = "everview_server";

/// The lines that one place in the code may write at once.
pub const BURST: u32 = 10;

/// The time after which it may write one more.
const REFILL_INTERVAL: Duration = Duration::from_secs(15);

/// Lets some lines pass at once, and then one after each pause.
#[derive(Debug)]
pub struct LogRateLimiter {
    burst: u32,
    /// The time at which the whole burst is allowed again.
    rested: Option<Instant>,
    left_out: u64,
}

impl LogRateLimiter {
    pub const fn new(burst: u32) -> Self {
        Self { burst, rested: None, left_out: 0 }
    }

    /// Returns the number of lines that were left out before this one, or none if it is too.
    pub fn admit(&mut self, now: Instant) -> Option<u64> {
        let admitted = self.take(now);
        self.left_out += u64::from(admitted.is_none());
        admitted
    }

    /// Returns the number of lines that were left out, if there are some and a line may say so.
    pub(crate) fn take_suppressed(&mut self, now: Instant) -> Option<u64> {
        if self.left_out == 0 { None } else { self.take(now) }
    }

    fn take(&mut self, now: Instant) -> Option<u64> {
        let rested = self.rested.map_or(now, |rested| rested.max(now)) + REFILL_INTERVAL;
        (rested <= now + self.burst * REFILL_INTERVAL).then(|| {
            self.rested = Some(rested);
            std::mem::take(&mut self.left_out)
        })
    }
}

/// Writes a line to the program's subscriber, or else to standard error. A global subscriber of our
/// own would keep the program from installing one later.
pub fn with_subscriber(write: impl FnOnce()) {
    static FALLBACK: LazyLock<Dispatch> = LazyLock::new(stderr::fallback);
    if dispatcher::get_default(Dispatch::is::<NoSubscriber>) {
        dispatcher::with_default(&FALLBACK, write);
    } else {
        write();
    }
}

/// Writes a line at a level. The caller sees to it that there are few.
#[doc(hidden)]
#[macro_export]
macro_rules! unpaced {
    ($level:ident, $($line:tt)+) => {
        $crate::platform::logging::with_subscriber(|| tracing::event!(target: $crate::platform::logging::TARGET, tracing::Level::$level, $($line)+))
    };
}

/// Writes a line at a level, unless this place has written too many. `left_out` counts those.
#[doc(hidden)]
#[macro_export]
macro_rules! paced {
    ($level:ident, $($line:tt)+) => {{
        use std::sync::{Mutex, PoisonError};

        use $crate::platform::logging::{BURST, LogRateLimiter};

        static PACE: Mutex<LogRateLimiter> = Mutex::new(LogRateLimiter::new(BURST));
        let now = std::time::Instant::now();
        let admitted = PACE.lock().unwrap_or_else(PoisonError::into_inner).admit(now);
        if let Some(left_out) = admitted {
            let left_out = (0 < left_out).then_some(left_out);
            $crate::platform::logging::unpaced!($level, left_out, $($line)+);
        }
    }};
}

/// Logs a change.
#[doc(hidden)]
#[macro_export]
macro_rules! info {
    ($($line:tt)+) => { $crate::platform::logging::paced!(INFO, $($line)+) };
}

/// Logs something that may need an operator.
#[doc(hidden)]
#[macro_export]
macro_rules! warning {
    ($($line:tt)+) => { $crate::platform::logging::paced!(WARN, $($line)+) };
}

/// Logs something that keeps the node from its work, or a loss.
#[doc(hidden)]
#[macro_export]
macro_rules! error {
    ($($line:tt)+) => { $crate::platform::logging::paced!(ERROR, $($line)+) };
}

// A macro that is defined as `warn` cannot be exported, since an attribute has that name.
pub use {error, info, paced, unpaced, warning as warn};

/// Escapes control characters, because a terminal would act on those in the text of an event.
pub fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_control() {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown
}

/// Writes a line to standard error. A closed standard error is ignored.
pub fn eprint_line(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_becomes_a_burst_and_then_a_line_with_its_count_after_each_pause() {
        let mut limiter = LogRateLimiter::new(3);
        let start = Instant::now();
        let admitted: Vec<_> = (0..1_000).filter_map(|_| limiter.admit(start)).collect();
        assert_eq!(admitted, [0, 0, 0]);
        assert_eq!(limiter.take_suppressed(start + REFILL_INTERVAL / 2), None);

        assert_eq!([0; 2].map(|_| limiter.admit(start + REFILL_INTERVAL)), [Some(997), None]);
        assert_eq!(
            [0; 2].map(|_| limiter.take_suppressed(start + 9 * REFILL_INTERVAL)),
            [Some(1), None]
        );
        assert_eq!((0..9).filter_map(|_| limiter.admit(start + 99 * REFILL_INTERVAL)).count(), 3);
    }
}
