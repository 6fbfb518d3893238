//! Which steps an undo takes back, and a redo brings back.
//!
//! Joined steps go and come together. A step that is kept out of undo stays, and moves down into the place of those
//! before it. But its decider has seen these, so a step that it shares a stream with can no longer be undone.

use alloc::vec::Vec;

use everview_core::{Engine, Log, Position};

use super::record::Undoing;
use super::{LocalLog, Step, event_lines};

/// Returns true if a stream has events after a position up to `end`, and later ones too. Either side may be a long
/// import, so this goes through the shorter one.
fn shares_stream(log: &Log, after: Position, end: Position) -> bool {
    let neighbour = |position, skipped: i64| {
        let event = log.get(Position::new(position))?;
        let version = event.version.checked_add_signed(skipped)?;
        Some(log.stream_page(event.subject, version, 1).pop()?.position)
    };
    if end.get() - after.get() < log.head().get() - end.get() {
        (after.get() + 1..=end.get()).any(|at| neighbour(at, 0).is_some_and(|next| end < next))
    } else {
        let is_within = |previous| after < previous && previous <= end;
        (end.get() + 1..=log.head().get()).any(|at| neighbour(at, -2).is_some_and(is_within))
    }
}

impl LocalLog {
    /// Returns true if there is a step to undo.
    pub fn can_undo(&self, log: &Log) -> bool {
        self.next_undo(log).is_some()
    }

    /// Returns the first record that an undo takes back.
    pub(super) fn next_undo(&self, log: &Log) -> Option<u32> {
        let last = self
            .done
            .iter()
            .rposition(|step| step.undoing != Undoing::Never)
            .filter(|_| self.is_writable())?;
        let first = self.done[..=last].iter().rposition(|step| step.undoing != Undoing::Joined)?;
        let Step { record, after, .. } = self.done[first];
        let Some(end) = self.done.get(last + 1).map(|step| step.after) else { return Some(record) };
        (!shares_stream(log, after, end)).then_some(record)
    }

    /// Returns the numbers of the records whose steps a redo brings back, in their order.
    pub fn next_redo(&self) -> Vec<u32> {
        let undone = self.undone.iter().rev().enumerate().filter(|_| self.is_writable());
        let own = undone.take_while(|(at, (_, undoing))| *at == 0 || *undoing == Undoing::Joined);
        own.map(|(_, (record, _))| *record).collect()
    }

    const fn is_writable(&self) -> bool {
        self.damage.is_none() && self.seal.is_none()
    }

    pub(super) fn undo(&mut self, engine: &mut Engine, record: u32) {
        let mut staying = Vec::new();
        // These are exactly the last steps, unless records are unreadable.
        while let Some(step) = self.done.pop_if(|step| record <= step.record) {
            if step.undoing == Undoing::Never {
                staying.push((step, event_lines(engine, step.after, engine.head())));
            } else {
                self.undone.push((step.record, step.undoing));
            }
            engine.rewind(step.after);
            self.rewound_to = Some(self.rewound_to.unwrap_or(step.after).min(step.after));
            self.later_after = self.later_after.filter(|after| *after < step.after);
        }
        while let Some((step, lines)) = staying.pop() {
            self.push(Step { after: engine.head(), ..step });
            engine.receive(&mut self.reader.clone(), lines.as_bytes());
        }
        self.edition += 1;
    }
}
