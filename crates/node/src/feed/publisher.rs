//! Passes the changes of the log to views and followers.
//!
//! A transaction that is written in parts is held back until its last part, so the head that a node
//! announces always ends a transaction. The hold is stored in metadata records, for other nodes and for the next start.

use std::collections::BTreeSet;
use std::iter::successors;
use std::sync::Arc;

use everview_core::Position;
use tokio::sync::watch;

use super::{Commit, LogGaps, StaleTablesRecord};
use crate::log::metadata::{PARTS, metadata_key};
use crate::log::{Draft, EventLog, FollowerHistories, LogError};
use crate::platform::logging;
use crate::platform::traces::Spans;

/// A change of the log.
pub(crate) enum LogChange {
    Appended(Arc<Commit>),
    /// Events up to this position count now, and have to be read from the log. They were held back, or
    /// are too large to keep in memory.
    Released(Position),
    /// The log lacks this of its source, and nothing else.
    SourceGaps(LogGaps),
    /// A term has begun, and the log has these histories now.
    Term(FollowerHistories),
    /// A compacted log with these histories and this head has replaced the old one. The views know that already.
    Replaced(FollowerHistories, Position),
    /// Events of the past have changed, and the log has these histories and this head now.
    Rewritten {
        histories: FollowerHistories,
        head: Position,
        /// The new names of the streams, if their erasure is all that has changed.
        erased: BTreeSet<String>,
    },
}

/// The last of the metadata records [`PARTS`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TransactionHold {
    number: u64,
    /// The position after which events are held back, if any are.
    after: Option<Position>,
}

impl TransactionHold {
    pub(crate) fn of(log: &mut dyn EventLog) -> Self {
        Self::from_metadata(PARTS.last(&mut |name| log.answer(&metadata_key(name))))
            .unwrap_or_default()
    }

    fn next(self, log: &mut dyn EventLog) -> Option<Self> {
        let number = self.number + 1;
        let record = log.answer(&metadata_key(&PARTS.name(number)));
        Self::from_metadata(record.map(|text| Some((number, text?))))
    }

    /// An error is only logged, since a damaged log still serves the events that it can read.
    fn from_metadata(record: Result<Option<(u64, String)>, LogError>) -> Option<Self> {
        let (number, text) = record.unwrap_or_else(|error| {
            logging::error!("a large transaction may show in parts: {error}");
            None
        })?;
        Some(Self { number, after: text.parse().ok().map(Position::new) })
    }

    pub(crate) const fn is_on(self) -> bool {
        self.after.is_some()
    }

    /// Returns the last event of a log that is not held back.
    pub(crate) fn head(self, log: &dyn EventLog) -> Position {
        self.after.map_or(log.head(), |after| after.min(log.head()))
    }

    /// Returns the metadata record that begins a hold after this head, or ends the one that is on.
    pub(crate) fn toggle(self, head: Position) -> (String, String) {
        let text = if self.is_on() { "end".into() } else { head.get().to_string() };
        (PARTS.name(self.number + 1), text)
    }
}

/// Gets each change of the log, before the requests are answered.
pub(crate) struct CommitPublisher {
    send: Box<dyn FnMut(LogChange) + Send>,
    hold: watch::Sender<TransactionHold>,
    stale_record: StaleTablesRecord,
    /// The gaps that were sent last.
    gaps: LogGaps,
    /// True while these may still have the gaps of an earlier record.
    has_new_record: bool,
    /// The number of replaced events that views and followers know of.
    replacements: usize,
}

impl CommitPublisher {
    pub(crate) fn new(hold: TransactionHold, send: impl FnMut(LogChange) + Send + 'static) -> Self {
        Self {
            send: Box::new(send),
            hold: watch::Sender::new(hold),
            stale_record: StaleTablesRecord::default(),
            gaps: LogGaps::default(),
            has_new_record: false,
            replacements: 0,
        }
    }

    /// Begins with the record and the number of replacements that the views have begun with.
    pub(crate) fn after(self, stale_record: StaleTablesRecord, replacements: usize) -> Self {
        Self { gaps: stale_record.gaps(), stale_record, replacements, ..self }
    }

    /// A table is stale before the events that come with its record.
    fn add_stale_tables(&mut self, record: StaleTablesRecord) {
        let LogGaps { stale, coming, .. } = record.gaps();
        let mut gaps = LogGaps { coming, ..self.gaps.clone() };
        gaps.stale.extend(stale);
        self.send_gaps(gaps);
        self.stale_record = record;
        self.has_new_record = true;
    }

    /// A table is repaired only after the views have got the events of its repair.
    fn remove_repaired_tables(&mut self) {
        if !self.hold.borrow().is_on() && std::mem::take(&mut self.has_new_record) {
            self.send_gaps(self.stale_record.gaps());
        }
    }

    fn send_gaps(&mut self, gaps: LogGaps) {
        if self.gaps != gaps {
            self.gaps = gaps.clone();
            (self.send)(LogChange::SourceGaps(gaps));
        }
    }

    pub(crate) fn holds(&self) -> watch::Receiver<TransactionHold> {
        self.hold.subscribe()
    }

    /// Takes the group that the log ends with.
    pub(crate) fn appended(&mut self, log: &mut dyn EventLog, events: Vec<Draft>, spans: Spans) {
        if !log.replaced_events(self.replacements).is_empty() {
            return self.rewritten(log, []);
        }
        if let Some(record) = successors(self.stale_record.next(log), |it| it.next(log)).last() {
            self.add_stale_tables(record);
        }
        let before = *self.hold.borrow();
        // An import of a log brings several of these metadata records at once.
        if let Some(hold) = successors(before.next(log), |hold| hold.next(log)).last() {
            if !hold.is_on() {
                (self.send)(LogChange::Released(log.head()));
            }
            self.hold.send_replace(hold);
        } else if !before.is_on() && !Commit::fits(&events) {
            drop(events);
            (self.send)(LogChange::Released(log.head()));
        } else if !before.is_on()
            && !events.is_empty()
            && let Some(term) = log.history().last()
        {
            let after = Position::new(log.head().get() - events.len() as u64);
            (self.send)(LogChange::Appended(Arc::new(Commit::new(after, term, events, spans))));
        }
        self.remove_repaired_tables();
    }

    pub(crate) fn begin_term(&mut self, log: &dyn EventLog) {
        (self.send)(LogChange::Term(FollowerHistories::of(log)));
    }

    /// Takes a compacted log.
    pub(crate) fn replaced(&mut self, log: &dyn EventLog) {
        self.stale_record.renumber();
        (self.send)(LogChange::Replaced(FollowerHistories::of(log), log.head()));
        self.hold.send_replace(TransactionHold::default());
    }

    /// Takes a log whose past has changed, with the new names of erased streams.
    pub(crate) fn rewritten(
        &mut self,
        log: &mut dyn EventLog,
        erased: impl IntoIterator<Item = String>,
    ) {
        self.replacements = log.replaced_events(0).len();
        self.add_stale_tables(StaleTablesRecord::of(log));
        let hold = TransactionHold::of(log);
        (self.send)(LogChange::Rewritten {
            histories: FollowerHistories::of(log),
            head: hold.head(log),
            erased: erased.into_iter().collect(),
        });
        self.hold.send_replace(hold);
        self.remove_repaired_tables();
    }
}
