//! Limits some work to a share of the time, by pausing between its steps.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::{Instant, sleep_until};

/// Shorter pauses add up first, since a timer cannot keep them.
const MIN_PAUSE: Duration = Duration::from_millis(10);

/// The time in which a step passes between threads or reaches a socket, roughly. The step cannot measure it.
const STEP_OVERHEAD: Duration = Duration::from_micros(25);

/// The time of writing and compressing a byte, roughly.
const BYTE_TIME: Duration = Duration::from_nanos(10);

#[derive(Debug)]
pub(super) struct Pacer {
    /// The work gets one of so many parts of the time.
    parts: u32,
    /// The moment at which the work so far is within that share.
    settled_at: Arc<Mutex<Instant>>,
}

/// The permission for one step. No other step begins until it is dropped.
pub(super) struct PacerTurn {
    parts: u32,
    settled_at: OwnedMutexGuard<Instant>,
}

impl Pacer {
    pub(super) fn new(parts: u32) -> Self {
        Self { parts, settled_at: Arc::new(Mutex::new(Instant::now())) }
    }

    /// Waits for a turn, in the order of arrival.
    pub(super) async fn turn(&self) -> PacerTurn {
        let mut settled_at = Arc::clone(&self.settled_at).lock_owned().await;
        if Instant::now() + MIN_PAUSE < *settled_at {
            sleep_until(*settled_at).await;
        }
        *settled_at = Instant::now().max(*settled_at);
        PacerTurn { parts: self.parts, settled_at }
    }
}

impl PacerTurn {
    pub(super) fn charge(mut self, work: Duration) {
        *self.settled_at += (work + STEP_OVERHEAD) * self.parts;
    }

    pub(super) fn charge_bytes(self, bytes: usize) {
        self.charge(BYTE_TIME * bytes.try_into().unwrap_or(u32::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn short_steps_together_stay_within_their_share() {
        let pacer = Pacer::new(4);
        let start = Instant::now();

        for _ in 0..200 {
            pacer.turn().await.charge(Duration::from_micros(100));
        }
        pacer.turn().await;

        assert!(Duration::from_millis(80) <= start.elapsed() + MIN_PAUSE);
    }
}
