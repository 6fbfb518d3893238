//! The queue of future simulation events, by time and then in the order of scheduling.

use alloc::collections::BinaryHeap;
use alloc::vec::Vec;
use core::cmp::Reverse;

use everview_core::Timestamp;

use super::SimEvent;

#[derive(Debug)]
pub(super) struct EventQueue<H = SimEvent> {
    order: BinaryHeap<Reverse<(Timestamp, u64, usize)>>,
    decided_on: u64,
    /// The events. The heap holds only their indices, so that it moves little data.
    sim_events: Vec<Option<H>>,
    free: Vec<usize>,
}

impl<H> Default for EventQueue<H> {
    fn default() -> Self {
        Self { order: BinaryHeap::new(), decided_on: 0, sim_events: Vec::new(), free: Vec::new() }
    }
}

impl<H> EventQueue<H> {
    pub(super) fn add(&mut self, at: Timestamp, sim_event: H) {
        self.decided_on += 1;
        let place = self.free.pop().unwrap_or(self.sim_events.len());
        if place == self.sim_events.len() {
            self.sim_events.push(Some(sim_event));
        } else {
            self.sim_events[place] = Some(sim_event);
        }
        self.order.push(Reverse((at, self.decided_on, place)));
    }

    /// Removes and returns the next event, if its time has come by `to`.
    pub(super) fn take(&mut self, to: Timestamp) -> Option<(Timestamp, H)> {
        let Reverse((at, ..)) = self.order.peek()?;
        if to < *at {
            return None;
        }
        let Reverse((at, _, place)) = self.order.pop()?;
        self.free.push(place);
        Some((at, self.sim_events[place].take()?))
    }
}

impl EventQueue {
    /// Returns the time of the first event that `is_such` accepts.
    pub(super) fn next(&self, is_such: impl Fn(&SimEvent) -> bool) -> Option<Timestamp> {
        let such = self
            .order
            .iter()
            .filter(|Reverse((.., place))| self.sim_events[*place].as_ref().is_some_and(&is_such));
        such.map(|Reverse((at, ..))| *at).min()
    }

    /// Shifts the times of the cluster's own events, when idle time is skipped.
    pub(super) fn shift(&mut self, millis: i64) {
        let order = core::mem::take(&mut self.order).into_iter();
        self.order = order
            .map(|Reverse((mut at, number, place))| {
                if let Some(sim_event) = &mut self.sim_events[place] {
                    sim_event.shift(&mut at, millis);
                }
                Reverse((at, number, place))
            })
            .collect();
    }
}
