//! Tells from which version on a stream of two regions has the order of its log.
//!
//! A decider sees events in the order of their stamps. An event is *late* if it belongs before one that the log had
//! already, as only those of the other region can. Up to the last late event, a state has to be folded anew. The
//! events after it only extend that state, as in a single region.

use std::collections::HashMap;

use everview_sync::wire::EventStamp;

use super::WriterThread;
use super::commit_batch::CommitBatch;
use crate::log::{EventLog, LogError};

/// The maximum number of streams whose order is known. It exceeds that of the cached states.
const MAX_STREAMS: usize = 100_000;

/// The orders of the streams that commands have lately had.
#[derive(Default)]
pub(super) struct StreamOrders {
    known: HashMap<String, StreamOrder>,
    /// The generation of the cached states, which end for the same causes.
    generation: u64,
    /// The number of replaced events at that time.
    replacements: usize,
}

#[derive(Debug, Clone, Copy, Default)]
struct StreamOrder {
    version: u64,
    latest: Option<EventStamp>,
    /// The version of the last late event, or 0.
    last_late: u64,
}

impl StreamOrder {
    fn add(&mut self, json: &str) {
        self.version += 1;
        // An event without a stamp stays where it has arrived.
        let stamp = EventStamp::of(json).or(self.latest);
        if stamp < self.latest {
            self.last_late = self.version;
        }
        self.latest = self.latest.max(stamp);
    }
}

impl<L: AsMut<dyn EventLog>> WriterThread<L> {
    /// Returns the version of a stream's last late event, or 0. Reads only the events since the last call.
    pub(super) fn last_late(&mut self, group: &CommitBatch, stream: &str) -> Result<u64, LogError> {
        if self.clock.is_none() {
            return Ok(0);
        }
        let StreamOrders { known, generation, replacements } = &mut self.orders;
        let replaced = self.log.as_mut().replaced_events(*replacements).len();
        if 0 < replaced {
            *replacements += replaced;
            self.rules.forget(&self.bus);
        }
        if *generation != self.rules.generation() || MAX_STREAMS <= known.len() {
            *generation = self.rules.generation();
            known.clear();
        }
        let mut order = known.get(stream).copied().unwrap_or_default();
        for record in self.reader.stream_after(stream, order.version)? {
            order.add(&record.json);
        }
        known.insert(stream.into(), order);
        group.stream(stream).for_each(|(_, draft)| order.add(&draft.json));
        Ok(order.last_late)
    }
}
