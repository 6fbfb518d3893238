//! Takes in the blocks that a link gets while it is far behind, or that it has kept.

use alloc::boxed::Box;
use alloc::vec::Vec;

use everview_cluster::{Entry, FollowerInput, FollowerOutput, Lineage, Session};
use everview_core::{Epoch, Position, StoredBlock, Timestamp};

use super::filtered_log::SliceStreams;
use super::receive::EventError;
use super::{Link, LinkAction};
use crate::wire::chunk::EventChunk;
use crate::wire::transaction;

impl Link {
    pub(super) fn receive_block(
        &mut self,
        now: Timestamp,
        lineage: Lineage,
        block: Box<StoredBlock>,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), EventError> {
        let positions = block.positions();
        let is_next =
            self.are_next(positions) && !self.slice().is_some_and(SliceStreams::is_waiting);
        let (&[first, .., last], true) = (positions, is_next) else {
            return self.receive_one_by_one(now, lineage, &block, out);
        };
        let entry = self.entry(lineage, last, block.json(positions.len() - 1))?;
        let epoch = entry.epoch;
        let is_end = transaction::is_end(&entry.event.data);
        // The follower checks the epoch and remembers the last event. It need not see the others.
        if self.show_to_follower(now, entry, out) {
            let append = self.append_block(epoch, block);
            self.deliver(append, first, is_end, out);
            self.release_at(self.head, out);
        }
        Ok(())
    }

    /// Notes the events of a block as the next ones, and returns the action that appends them.
    pub(super) fn append_block(&mut self, epoch: Epoch, block: Box<StoredBlock>) -> LinkAction {
        let mut last = block.positions().last().copied().unwrap_or_default();
        if let Some(filtered) = &mut self.filtered {
            for (index, position) in block.positions().iter().enumerate() {
                last = filtered.push(*position, &block.stream(index));
            }
        }
        LinkAction::Block { epoch, last, block }
    }

    /// Moves the follower on to an event, without passing the event on. Returns false if the follower refuses it.
    fn show_to_follower(
        &mut self,
        now: Timestamp,
        entry: Entry,
        out: &mut Vec<LinkAction>,
    ) -> bool {
        let position = entry.position;
        let epoch = self.history.epoch();
        if self.follower.epoch() <= epoch {
            self.follower.pass_over(position.previous());
        }
        let mut outputs = Vec::new();
        let input = FollowerInput::Event { session: Session(self.request), epoch, entry };
        self.follower.step(now, input, &mut outputs);
        outputs.retain(|output| !matches!(output, FollowerOutput::Apply(_)));
        self.carry_out(outputs, out);
        self.follower.position() == position
    }

    fn receive_one_by_one(
        &mut self,
        now: Timestamp,
        lineage: Lineage,
        block: &StoredBlock,
        out: &mut Vec<LinkAction>,
    ) -> Result<(), EventError> {
        let request = self.request;
        let received = self.slice().map(|slice| slice.received);
        self.receive_chunk(now, &EventChunk::of_block(lineage, self.head, block), out)?;
        // The sum of a slice covers only events that came as JSON, since a block has a checksum.
        if let (Some(received), true) = (received, request == self.request)
            && let Some(slice) = self.followed_slice()
        {
            slice.received = received;
        }
        Ok(())
    }

    /// Returns true if events at these positions go on from the follower's, in order.
    pub(super) fn are_next(&self, positions: &[Position]) -> bool {
        let mut before = self.follower.position();
        positions.iter().all(|position| {
            let before = core::mem::replace(&mut before, *position);
            before < *position && (self.filtered.is_some() || before == position.previous())
        })
    }
}
