//! A simulated disk, and what is left on it after a crash.
//!
//! A node's changes are written at once and synced later, and its messages about them wait for the
//! sync. One sync covers everything that was written before it began. After a crash of the process,
//! everything written is left; after a loss of power, only what was synced. A torn write leaves a
//! part, whose broken end is cut off when the node starts again.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use everview_core::{Epoch, Position, Rng};

use crate::{Durable, Entry, History, Output};

/// The length, history and promise of a log, to compare it without reading it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct LogMark {
    head: Position,
    history: History,
    promised: Epoch,
}

impl LogMark {
    pub(super) fn of(durable: &Durable) -> Self {
        let history = durable.history.clone();
        let promised = durable.promised;
        Self { head: durable.log.head(), history, promised }
    }

    fn is_of(&self, durable: &Durable) -> bool {
        self.head == durable.log.head()
            && self.promised == durable.promised
            && self.history == durable.history
    }
}

/// A write that is not synced yet.
#[derive(Debug)]
struct PendingWrite {
    before: LogMark,
    /// The events removed from the log, to undo that.
    forgot: Vec<Entry>,
    /// The outputs to release after the sync.
    outputs: Vec<Output>,
    /// The committed position that the node knew after it.
    committed: Position,
}

/// The outputs that a sync releases.
#[derive(Debug)]
pub(super) struct ReleasedOutputs {
    pub(super) outputs: Vec<Output>,
    pub(super) committed: Position,
}

/// A disk.
#[derive(Debug, Default)]
pub(super) struct SimDisk {
    /// The state after the last write.
    written: LogMark,
    waiting: VecDeque<PendingWrite>,
    /// The number of waiting writes that the running sync covers.
    covered: usize,
    /// The number of the running sync. A crash or a stall changes it, which cancels the sync.
    number: u64,
    is_stalled: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Crash {
    /// Its process dies.
    Process,
    /// Its machine loses power.
    Power,
    /// Its machine loses power during a write. With `is_kept`, the broken end counts as whole,
    /// which breaks a rule on purpose.
    Torn { is_kept: bool },
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Damage {
    /// The last position up to which the log is unchanged.
    pub(super) kept: Position,
    /// The number of unsynced events that were lost.
    pub(super) unsynced: u64,
    /// Whether an unsynced promise was lost.
    pub(super) lost_promise: bool,
    /// Whether a torn event was cut off.
    pub(super) is_torn: bool,
    /// Whether removed events came back.
    pub(super) came_back: bool,
}

impl SimDisk {
    /// Begins with the state that was read from the disk.
    pub(super) fn begin(&mut self, durable: &Durable) {
        self.written = LogMark::of(durable);
    }

    pub(super) const fn is_stalled(&self) -> bool {
        self.is_stalled
    }

    /// Returns true if everything written is synced.
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && !self.is_stalled
    }

    /// Writes the changes of a step. Returns its outputs if they need not wait for a sync.
    pub(super) fn write(
        &mut self,
        durable: &Durable,
        forgot: Vec<Entry>,
        released: ReleasedOutputs,
    ) -> Option<ReleasedOutputs> {
        let ReleasedOutputs { outputs, committed } = released;
        if forgot.is_empty() && self.written.is_of(durable) {
            let Some(last) = self.waiting.back_mut() else {
                return Some(ReleasedOutputs { outputs, committed });
            };
            // The outputs may depend on unsynced writes, and must not overtake earlier ones.
            last.outputs.extend(outputs);
            last.committed = committed;
            return None;
        }
        let before = core::mem::replace(&mut self.written, LogMark::of(durable));
        self.waiting.push_back(PendingWrite { before, forgot, outputs, committed });
        None
    }

    /// Begins a sync if there is something to sync and none is running. Returns its number and its
    /// length in microseconds.
    pub(super) fn begin_sync(&mut self, rng: &mut Rng) -> Option<(u64, u64)> {
        if self.is_stalled || self.covered > 0 || self.waiting.is_empty() {
            return None;
        }
        self.covered = self.waiting.len();
        self.number += 1;
        Some((self.number, rng.between(100, 1_200)))
    }

    /// Ends the sync with this number, and returns the outputs that it releases, in order.
    pub(super) fn synced(&mut self, number: u64) -> Vec<ReleasedOutputs> {
        if number != self.number || self.is_stalled {
            return Vec::new();
        }
        let covered = core::mem::take(&mut self.covered);
        let done = self.waiting.drain(..covered);
        done.map(|PendingWrite { outputs, committed, .. }| ReleasedOutputs { outputs, committed })
            .collect()
    }

    /// Stops all syncs until [`SimDisk::resume`].
    pub(super) fn stall(&mut self) {
        self.is_stalled = true;
        self.covered = 0;
        self.number += 1;
    }

    pub(super) fn resume(&mut self) {
        self.is_stalled = false;
    }

    /// Applies a crash to the node's state. The waiting outputs are lost.
    pub(super) fn crash(&mut self, durable: &mut Durable, crash: Crash, rng: &mut Rng) -> Damage {
        let head = durable.log.head();
        let promised = durable.promised;
        let mut damage = Damage { kept: head, ..Damage::default() };
        let survive = match crash {
            Crash::Process => self.waiting.len(),
            Crash::Power => 0,
            Crash::Torn { .. } => {
                let count = self.waiting.len() as u64;
                usize::try_from(rng.below(count.max(1))).unwrap_or(0)
            }
        };
        while survive < self.waiting.len()
            && let Some(write) = self.waiting.pop_back()
        {
            let is_last = self.waiting.len() == survive;
            damage.kept = damage.kept.min(base(&write));
            damage.came_back |= !write.forgot.is_empty();
            match crash {
                Crash::Torn { is_kept } if is_last => {
                    damage.is_torn = tear(durable, &write, is_kept, rng);
                }
                _ => undo(durable, write),
            }
        }
        damage.unsynced = head.get().saturating_sub(durable.log.head().get());
        damage.lost_promise = durable.promised < promised;
        self.waiting.clear();
        self.covered = 0;
        self.number += 1;
        damage
    }
}

/// Returns the end of the log after the removals of a write, before its appends.
fn base(write: &PendingWrite) -> Position {
    let first = write.forgot.first();
    first.map_or(write.before.head, |first| first.position.previous().min(write.before.head))
}

fn undo(durable: &mut Durable, write: PendingWrite) {
    durable.truncate(base(&write));
    put_back(durable, &write.forgot);
    durable.history = write.before.history;
    durable.promised = write.before.promised;
}

/// Keeps the first events of a write. Returns true if one of them was torn.
fn tear(durable: &mut Durable, write: &PendingWrite, is_kept: bool, rng: &mut Rng) -> bool {
    let base = base(write);
    let appended = durable.log.head().get().saturating_sub(base.get());
    let torn = Position::new(base.get() + 1 + rng.below(appended.max(1)));
    let Some(event) = durable.log.get(torn).map(Entry::from) else { return false };
    durable.truncate(torn.previous());
    durable.history = durable.history.until(torn.previous());
    if is_kept {
        let mut broken = (*event.event).clone();
        broken.data = "null".into();
        put_back(durable, &[Entry { event: Arc::new(broken), ..event }]);
    }
    true
}

fn put_back(durable: &mut Durable, entries: &[Entry]) {
    for entry in entries {
        // The same events were there before, in this order.
        let appended = durable.append(entry);
        debug_assert_eq!(appended, Ok(()));
    }
}
