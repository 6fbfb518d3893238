//! A scan whose steps another thread asks for, so that this thread can pause between them.
//!
//! A `Scan` cannot leave the views thread. So it stays there, and its owner has only its number.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use everview_core::{Engine, Scan};

use super::{NodeStopped, ViewsHandle, ViewsMessage};

pub(super) type SteppedScans = BTreeMap<u64, Option<Scan>>;
pub(super) type ScanTask = Box<dyn FnOnce(&mut Engine, &mut SteppedScans) + Send>;

/// The place of a scan on the views thread. Dropping this ends the scan.
pub(crate) struct SteppedScan {
    views: ViewsHandle,
    number: u64,
}

impl SteppedScan {
    pub(crate) fn new(views: ViewsHandle) -> Self {
        static NEXT_NUMBER: AtomicU64 = AtomicU64::new(0);
        Self { views, number: NEXT_NUMBER.fetch_add(1, Ordering::Relaxed) }
    }

    /// Runs a closure on the latest rows, with the scan that the previous closure has left.
    pub(crate) async fn step<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut Engine, &mut Option<Scan>) -> T + Send + 'static,
    ) -> Result<T, NodeStopped> {
        let number = self.number;
        let stepped = self.views.ask(|reply| {
            ViewsMessage::Scan(Box::new(move |engine, scans| {
                drop(reply.send(step(engine, scans.entry(number).or_default())));
            }))
        });
        stepped.await
    }
}

impl Drop for SteppedScan {
    fn drop(&mut self) {
        let number = self.number;
        let end = ViewsMessage::Scan(Box::new(move |_, scans| drop(scans.remove(&number))));
        // If the thread has ended, the node is stopping.
        let _ = self.views.messages.send(end);
    }
}
