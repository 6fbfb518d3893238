//! Keeps requests from seeing two logs, when a compacted one replaces the node's own.
//!
//! A position means another event after the switch. So the switch waits for the requests that change something, and
//! interrupts those that only read. New requests wait until it is over. Followers need none of this, since their
//! connections end with the log's history.

use std::pin::pin;

use tokio::sync::{Notify, RwLock, RwLockWriteGuard, watch};

use super::Node;
use crate::log::EventLog;
use crate::log::metadata::{CompactionRecord, metadata_key};
use crate::platform::logging;

#[derive(Debug)]
pub(crate) struct LogSwitch {
    /// Each request holds this lock for reading.
    requests: RwLock<()>,
    begun: Notify,
    pub(crate) compaction: watch::Sender<Option<CompactionRecord>>,
}

impl LogSwitch {
    pub(super) fn new(log: &mut dyn EventLog) -> Self {
        let record = CompactionRecord::read(&mut |name| log.answer(&metadata_key(name)));
        // A damaged log still serves the events that it can read.
        let record = record.unwrap_or_else(|error| {
            logging::error!("the log does not say whether it was compacted: {error}");
            None
        });
        Self {
            requests: RwLock::default(),
            begun: Notify::new(),
            compaction: watch::Sender::new(record),
        }
    }

    /// Runs a request before or after a switch.
    pub(crate) async fn run_once<T>(&self, request: impl Future<Output = T>) -> T {
        let _request = self.requests.read().await;
        request.await
    }

    /// Runs a request that only reads, and begins it again if a switch comes in between.
    pub(crate) async fn run_repeatable<F: Future>(
        &self,
        mut request: impl FnMut() -> F,
    ) -> F::Output {
        loop {
            let mut begun = pin!(self.begun.notified());
            begun.as_mut().enable();
            tokio::select! {
                biased;
                response = self.run_once(request()) => return response,
                () = begun => {}
            }
        }
    }

    /// Waits until no request runs. None begins until the guard is dropped.
    pub(crate) async fn exclude_requests(&self) -> RwLockWriteGuard<'_, ()> {
        // The lock is fair, and is asked for first. So interrupted requests queue behind it.
        tokio::join!(biased; self.requests.write(), async { self.begun.notify_waiters() }).0
    }
}

impl Node {
    /// Returns the record of the compaction that has written the node's log, if one has.
    pub(crate) fn compaction(&self) -> Option<CompactionRecord> {
        *self.log_switch.compaction.borrow()
    }

    /// Waits until no erasure runs and no definitions are being replaced. Neither begins until the result is dropped.
    pub(crate) async fn exclude_erasures_and_releases(&self) -> impl Send + '_ {
        (self.erasures.running.lock().await, self.definitions.lock().await)
    }
}
