//! The state of a node that survives a crash.

use alloc::collections::VecDeque;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use everview_core::command::{
    Command, CommandBus, DispatchError, EventStore as _, Outcome, StoreError,
};
use everview_core::{AppendError, Epoch, Log, NewEvent, Position, Rng, Timestamp};

use crate::{Entry, History, Lineage, Term};

/// The state of a node that survives a crash: its log, the log's history, and the epoch below which
/// it has promised to accept nothing.
#[derive(Debug, Clone, Default)]
pub struct Durable {
    pub(crate) log: Log,
    pub(crate) history: History,
    pub(crate) promised: Epoch,
    /// The last events, ready to be sent: every follower wants them at once.
    tail: VecDeque<Entry>,
}

/// The number of events that are kept ready to be sent.
const TAIL: usize = 256;

/// A rewind: the events after `to`, up to `from`, were removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rewound {
    /// The last position before the rewind.
    pub from: Position,
    /// The last position after it.
    pub to: Position,
}

/// The state on which events were decided, which must still hold when they are appended.
pub(super) struct AppendCondition<'a> {
    /// The epoch of the leader whose log was read.
    pub(super) epoch: Epoch,
    pub(super) stream: &'a str,
    /// The number of events in the stream.
    pub(super) version: u64,
}

/// The events that a rewind removed from a log.
pub(super) struct TruncatedEvents {
    pub(super) rewound: Rewound,
    pub(super) entries: Vec<Entry>,
}

impl Durable {
    /// Creates the state from what was read from disk.
    pub const fn new(log: Log, history: History, promised: Epoch) -> Self {
        Self { log, history, promised, tail: VecDeque::new() }
    }

    /// Returns the log.
    pub const fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the history of the log.
    pub const fn history(&self) -> &History {
        &self.history
    }

    /// Returns the epoch below which nothing is accepted.
    pub const fn promised(&self) -> Epoch {
        self.promised
    }

    /// Returns at most `limit` events after one position and up to another.
    pub(crate) fn entries(&self, after: Position, until: Position, limit: usize) -> Vec<Entry> {
        if let Some(first) = self.tail.front().filter(|first| first.position <= after.next()) {
            let skipped = after.next().get() - first.position.get();
            let tail = self.tail.iter().skip(usize::try_from(skipped).unwrap_or(usize::MAX));
            return tail.take_while(|entry| entry.position <= until).take(limit).cloned().collect();
        }
        let events = self.log.after(after).take_while(|event| event.position <= until);
        events.take(limit).map(Entry::from).collect()
    }

    pub(crate) fn append(&mut self, entry: &Entry) -> Result<(), AppendError> {
        self.log.append(entry.epoch, &entry.event)?;
        self.push_tail(entry.clone());
        Ok(())
    }

    pub(crate) fn truncate(&mut self, last: Position) {
        self.log.truncate(last);
        while self.tail.pop_back_if(|entry| last < entry.position).is_some() {}
    }

    pub(super) fn decide(
        &mut self,
        bus: &mut CommandBus,
        now: Timestamp,
        command: &Command,
    ) -> Result<Outcome, DispatchError> {
        let head = self.log.head();
        let decided = bus.dispatch(&mut self.log, self.promised, now, command);
        self.push_tail_after(head);
        decided
    }

    /// Appends events that were decided elsewhere, if the condition still holds: the same term, and
    /// the same version of the stream.
    pub(super) fn append_decided(
        &mut self,
        condition: &AppendCondition<'_>,
        events: &[NewEvent],
    ) -> Result<Outcome, DispatchError> {
        let AppendCondition { epoch, stream, version } = *condition;
        if epoch != self.promised {
            return Err(AppendError::Fenced { expected: self.promised, found: epoch }.into());
        }
        let found = self.log.version(stream);
        if version != found {
            let stream = stream.into();
            return Err(DispatchError::Conflict { stream, expected: version, found });
        }
        let head = self.log.head();
        let positions =
            self.log.append_all(epoch, version, events).map_err(|error| match error {
                StoreError::Append(error) => error.into(),
                error => DispatchError::Undecided {
                    command_type: alloc::string::String::new(),
                    problem: error.to_string(),
                },
            })?;
        self.push_tail_after(head);
        Ok(Outcome::Accepted { positions, version: self.log.version(stream) })
    }

    fn push_tail_after(&mut self, head: Position) {
        let appended: Vec<_> = self.log.after(head).map(Entry::from).collect();
        for entry in appended {
            self.push_tail(entry);
        }
    }

    fn push_tail(&mut self, entry: Entry) {
        if self.tail.len() == TAIL {
            self.tail.pop_front();
        }
        self.tail.push_back(entry);
    }

    /// Opens a term of this node at the epoch it has promised.
    pub(super) fn open_term(&mut self, rng: &mut Rng) -> Term {
        let lineage = Lineage::mint(rng);
        let first = self.log.head().next();
        let term = Term { lineage, epoch: self.promised, first };
        self.history = self.history.followed_by(term);
        term
    }

    /// Removes the events that the log with `history` lacks, so that this one is its beginning.
    pub(super) fn rewind_to_shared(&mut self, history: &History) -> Option<TruncatedEvents> {
        let from = self.log.head();
        let to = self.history.parting(from, history);
        let forgotten = (to < from).then(|| {
            let entries = self.entries(to, from, usize::MAX);
            self.truncate(to);
            TruncatedEvents { rewound: Rewound { from, to }, entries }
        });
        self.history = history.until(to);
        forgotten
    }

    /// Appends the entries that this log lacks. It must already be a beginning of the log with
    /// `history`, and reach up to the first entry.
    ///
    /// # Errors
    ///
    /// Returns the reason why an entry was refused. Those before it were appended.
    pub(super) fn extend(
        &mut self,
        history: &History,
        entries: &[Entry],
    ) -> Result<(), AppendError> {
        let head = self.log.head();
        let appended = entries
            .iter()
            .filter(|entry| head < entry.position)
            .try_for_each(|entry| self.append(entry));
        self.history = history.until(self.log.head());
        appended
    }
}
