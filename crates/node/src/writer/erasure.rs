//! Looks up the streams of an erasure, and checks it once more right before its commit.

use std::sync::Arc;
use std::time::Duration;

use super::{WriteError, Writer, WriterJob, WriterThread};
use crate::log::{Erasure, EventLog, LogError};
use crate::views::{ErasureObjection, ErasurePlan, ErasurePreparation};

/// The number of streams that are looked up between other writes.
const LOOKUP_STREAMS: usize = 32;

/// A request to commit an erasure that is prepared.
#[derive(Debug)]
pub(super) struct EraseRequest {
    pub(super) plan: Arc<ErasurePlan>,
    /// How long the writer waits for the views.
    timeout: Duration,
}

/// The erased streams in the order of the plan, or why none was erased.
pub(super) type EraseOutcome = Result<Vec<Erasure>, ErasureObjection>;

/// The streams of a request as the log has them. Those that are erased already are left out.
#[derive(Debug, Default)]
pub(crate) struct FoundStreams {
    pub(crate) plan: ErasurePlan,
    pub(crate) unknown: Vec<String>,
}

impl Writer {
    /// Looks up streams that are to be erased.
    pub(crate) async fn find_streams(
        &self,
        streams: &[String],
    ) -> Result<FoundStreams, WriteError> {
        let mut found = FoundStreams::default();
        for some in streams.chunks(LOOKUP_STREAMS) {
            let names = some.to_vec();
            let slots: Vec<_> = self
                .read_only(move |_, log| names.iter().map(|it| log.erased_number(it)).collect())
                .await?;
            for (stream, slot) in some.iter().cloned().zip(slots) {
                match slot {
                    Ok(Some(slot)) => drop(found.plan.slots.insert(stream, slot)),
                    Ok(None) => found.unknown.push(stream),
                    Err(LogError::Erased) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(found)
    }

    /// Lets the views prepare an erasure, with a reader of their own.
    pub(crate) async fn prepare_erasure(
        &self,
        plan: &Arc<ErasurePlan>,
    ) -> Result<ErasurePreparation, WriteError> {
        let log = self.reader().await?;
        Ok(self.views.prepare_erasure(plan, log))
    }

    /// Erases all streams of a plan or none. Other writes wait for the views up to `timeout`.
    pub(crate) async fn erase(
        &self,
        plan: &Arc<ErasurePlan>,
        timeout: Duration,
    ) -> Result<EraseOutcome, WriteError> {
        self.wait_for_release().await?;
        self.send(|reply| WriterJob::Erase(EraseRequest { plan: Arc::clone(plan), timeout }, reply))
            .await
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Returns an objection unless an erasure may be the next change of the log.
    pub(super) fn check_erasure(&mut self, erase: &EraseRequest) -> Result<(), ErasureObjection> {
        if self.hold.borrow().is_on() {
            return Err(ErasureObjection::Late);
        }
        let log = self.log.as_mut();
        // An error of the log comes again when the plan is made anew.
        if !erase
            .plan
            .slots
            .iter()
            .all(|(stream, slot)| log.erased_number(stream).is_ok_and(|it| it == Some(*slot)))
        {
            return Err(ErasureObjection::Outdated);
        }
        self.views.views.check_erasure(&erase.plan, log.head(), erase.timeout)
    }
}
