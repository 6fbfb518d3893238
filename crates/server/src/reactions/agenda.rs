//! The worker's plan for one reaction: which row each piece of work has, and when it is due.
//!
//! None of it is stored. It is made anew from the ledger and the view.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use everview_core::{Delta, Key, Row, Stale, Timestamp};
use everview_protocol::definitions::reactions::Reaction;

use super::action::{DueWork, Ending};
use super::chain::{Chain, ChainCounts};
use super::journal::Journal;
use super::ledger::{Id, LedgerChange, Outcome, Work, WorkState, WorkTrouble, shortened};
use super::look::{Cause, Columns, Look, Sight, key_id};
use super::missing::MissingRows;
use super::transaction::OpenTransaction;

/// The most work of a reaction that is under way at a time. Each command may need a commit of its own,
/// and the writes of clients wait behind them.
const AT_ONCE: usize = 16;

/// Work that is due this long after its event begins a new chain, so that schedules may go on.
const NEW_CHAIN_MILLIS: i64 = 60_000;

/// The pause after the first failure, which doubles with each one, and the longest.
const FIRST_PAUSE_MILLIS: i64 = 1_000;
const LONGEST_PAUSE_MILLIS: i64 = 3_600_000;

/// The pause of work that the node could not try.
const POSTPONED_MILLIS: i64 = 100;

/// The pause before a stale row is looked at again. New definitions end it at once.
const STALE_MILLIS: i64 = 2_000;

/// The most events that are revisited in a turn.
const REVISITS: usize = 1_000;

const LOST: &str = "its row cannot be found since the definitions changed: restore the view and \
                    retry it, or discard it";

/// The things that all agendas need in a turn.
pub(super) struct Turn<'a> {
    pub(super) journal: &'a mut Journal,
    pub(super) chains: &'a mut ChainCounts,
    pub(super) salt: [u8; 32],
    /// The digest of the definitions of the views.
    pub(super) definitions: [u8; 32],
    /// In milliseconds since 1970.
    pub(super) now: i64,
}

/// The time of work, and the position that orders work of one time.
type Slot = (i64, u64);

#[derive(Debug, Default)]
pub(super) struct Agenda {
    name: String,
    /// It may be ahead of the ledger's, over events that made no work.
    pub(super) cursor: u64,
    open: OpenTransaction,
    pub(super) problem: Option<String>,
    is_at_head: bool,
    /// True if the last look got further, but not to its end.
    pub(super) is_under_way: bool,
    /// True if all open work is in `rows` or `lost`, or has failed.
    is_located: bool,
    /// The key of each piece of work, and its place in the queue.
    rows: BTreeMap<Id, (Key, Option<Slot>)>,
    queue: BTreeSet<(Slot, Id)>,
    /// Work whose key the view no longer has, by the position of its event.
    lost: BTreeMap<u64, Vec<Id>>,
    /// The work that is under way, by its key.
    flights: BTreeMap<Id, Id>,
}

impl Agenda {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    /// Forgets the rows, since the ledger or the view may have others now.
    pub(super) fn forget(&mut self) {
        let flights = std::mem::take(&mut self.flights);
        *self = Self { cursor: self.cursor, flights, ..Self::new(&self.name) };
    }

    /// Follows the events after a position again, and those of an open transaction in any case.
    pub(super) fn rewind(&mut self, position: u64) {
        self.cursor = self.cursor.min(position);
        self.open = OpenTransaction::after(self.cursor);
    }

    /// Returns the time at which a look has something to do without further events, if there is one.
    pub(super) fn wake(&self) -> Option<i64> {
        if self.is_under_way || self.is_at_head && !self.is_located {
            return Some(i64::MIN);
        }
        let is_free = self.is_at_head && self.flights.len() < AT_ONCE;
        self.queue.first().filter(|_| is_free).map(|((time, _), _)| *time)
    }

    /// Returns the next question to the views. Only with `may_act` does it ask for due work.
    pub(super) fn ask(
        &mut self,
        reaction: &Arc<Reaction>,
        turn: &mut Turn<'_>,
        may_act: bool,
    ) -> Look {
        let ledger = turn.journal.ledger(&self.name);
        let saved = ledger.cursor.unwrap_or_default();
        self.cursor = if ledger.wants_old { saved } else { self.cursor.max(saved) };
        if self.open.after != self.cursor || ledger.wants_old {
            self.open = OpenTransaction::after(self.cursor);
        }
        let free = AT_ONCE.saturating_sub(self.flights.len());
        let due = self.queue.iter().take_while(|((time, _), _)| *time <= turn.now);
        let due = due.filter_map(|(_, id)| Some((*id, Arc::clone(&self.rows.get(id)?.0))));
        let seeks = self.is_at_head && !self.is_located;
        Look {
            reaction: Arc::clone(reaction),
            cursor: self.cursor,
            open: std::mem::take(&mut self.open),
            wants_old: ledger.wants_old,
            sought: seeks.then(|| ledger.by_key.keys().copied().collect()),
            revisited: self.lost.keys().copied().take(REVISITS).collect(),
            due: due.take(if may_act && self.is_located { free } else { 0 }).collect(),
            start: (!ledger.wants_old).then_some(self.cursor),
            sight: Sight::default(),
            problem: None,
        }
    }

    /// Takes in the answer of the views. Returns the work to do once the journal is saved.
    pub(super) fn take(&mut self, look: Look, turn: &mut Turn<'_>) -> Vec<DueWork> {
        let Look { reaction, cursor, open, wants_old, sought, due, sight, problem, .. } = look;
        if problem.is_some() {
            self.forget();
            self.problem = problem;
            return Vec::new();
        }
        let Sight { columns, changes, appeared, is_at_head, found, rows, missing, gone_missing } =
            sight;
        let view = Id::of(&turn.definitions, reaction.view.as_bytes());
        let has_moved = self.cursor < open.reached();
        self.open = open;
        self.is_under_way = !is_at_head && has_moved || !appeared.is_empty();
        (self.problem, self.is_at_head) = (None, is_at_head);
        for (cause, delta) in changes {
            self.follow(turn, (&columns, view), cause, delta);
        }
        self.cursor = cursor;
        self.note_missing(turn, view, gone_missing);
        if turn.journal.ledger(&self.name).wants_old && !wants_old {
            turn.journal.change(&self.name, LedgerChange::Cursor(cursor));
        }
        for (cause, keys) in appeared {
            self.find_again(turn, view, cause, &keys);
        }
        if is_at_head && sought.is_some() {
            self.locate(turn, (&columns, view), &found, &missing);
        }
        let columns = Arc::new(columns);
        let start = |((id, _), row)| self.start(turn, (&reaction, &columns), id, row);
        due.into_iter().zip(rows).filter_map(start).collect()
    }

    fn follow(&mut self, turn: &mut Turn<'_>, view: (&Columns, Id), cause: Cause, delta: Delta) {
        let key = key_id(&turn.salt, &delta.key);
        let open = turn.journal.ledger(&self.name).by_key.get(&key).copied();
        if let (Some(_), Some(row)) = (&delta.before, &delta.after) {
            if let Some(id) = open {
                self.plan(turn, view.0, id, (delta.key, row));
            }
            return;
        }
        if let Some(id) = open {
            self.leave(turn, (key, id), cause);
        }
        let Some(row) = &delta.after else { return };
        // Old rows have no event, so the position at which the reaction began names them.
        let position = if cause.position == 0 { self.cursor } else { cause.position };
        let id = Id::of(&turn.salt, format!("{key} {position} {}", self.name).as_bytes());
        let time = cause.time.map_or(turn.now, Timestamp::millis);
        let due = view.0.due(row).ok().flatten();
        let waits = due.is_some_and(|due| NEW_CHAIN_MILLIS <= due.millis().saturating_sub(time));
        let parent = cause.parent.filter(|_| view.0.stream.is_some() && !waits);
        let (chain, trouble) = match parent.map(|(_, chain)| turn.chains.next(chain)) {
            Some(Ok(chain)) => (chain, None),
            Some(Err(reason)) => {
                (Chain::begun_by(id), Some(WorkTrouble::new(WorkState::Failed, &reason)))
            }
            None => (Chain::begun_by(id), None),
        };
        let (key, position) = (Some(key), cause.position);
        let work = Work { key, position, time, view: view.1, chain, trouble };
        turn.journal.change(&self.name, LedgerChange::Note(id, work));
        self.plan(turn, view.0, id, (delta.key, row));
    }

    /// Makes work of rows that may be missing. Like old rows, they have no event that made them appear.
    fn note_missing(&mut self, turn: &mut Turn<'_>, view: Id, rows: MissingRows) {
        for (key, row) in rows {
            if !turn.journal.ledger(&self.name).by_key.contains_key(&key) {
                let name = format!("{key} missing {} {}", self.cursor, self.name);
                let id = Id::of(&turn.salt, name.as_bytes());
                let chain = Chain::begun_by(id);
                let work = Work {
                    key: Some(key),
                    position: 0,
                    time: turn.now,
                    view,
                    chain,
                    trouble: None,
                };
                turn.journal.change(&self.name, LedgerChange::Note(id, work));
                self.rows.insert(id, (row.key, None));
                self.hold(turn, id, &row.cause);
            }
        }
    }

    /// Lets work wait for a stale row.
    fn hold(&mut self, turn: &mut Turn<'_>, id: Id, stale: &Stale) {
        let work = self.work(turn, id).filter(|work| work.state() != WorkState::Failed);
        let Some(work) = work else { return };
        // The journal keeps the reason, and must not have values.
        let held = WorkTrouble::new(WorkState::Held, &format!("a row is stale, since {stale:#}"));
        if work.trouble.is_none_or(|known| known.reason != held.reason) {
            let held = WorkTrouble { next: turn.now, ..held };
            turn.journal.change(&self.name, LedgerChange::Trouble(id, Some(held)));
        }
        self.enqueue(id, Some((turn.now + STALE_MILLIS, work.position)));
    }

    fn leave(&mut self, turn: &mut Turn<'_>, (key, id): (Id, Id), cause: Cause) {
        if cause.parent.is_some_and(|(parent, _)| parent == id) {
            self.finish(turn, id, Outcome::Done);
        } else if self.flights.get(&key) == Some(&id)
            && let Some(work) = self.work(turn, id)
        {
            // The receiver may have removed the row itself, so its answer decides.
            turn.journal.change(&self.name, LedgerChange::Note(id, Work { key: None, ..work }));
        } else {
            self.finish(turn, id, Outcome::Left);
        }
    }

    fn work(&self, turn: &mut Turn<'_>, id: Id) -> Option<Work> {
        turn.journal.ledger(&self.name).open.get(&id).cloned()
    }

    fn finish(&mut self, turn: &mut Turn<'_>, id: Id, outcome: Outcome) {
        self.enqueue(id, None);
        self.rows.remove(&id);
        turn.journal.change(&self.name, LedgerChange::Finish(id, outcome));
    }

    fn enqueue(&mut self, id: Id, slot: Option<Slot>) {
        let Some((_, known)) = self.rows.get_mut(&id) else { return };
        if let Some(known) = std::mem::replace(known, slot) {
            self.queue.remove(&(known, id));
        }
        self.queue.extend(slot.map(|slot| (slot, id)));
    }

    /// Queues work for the time that its row has now. Returns that time, unless the work has to wait
    /// for something else.
    fn plan(
        &mut self,
        turn: &mut Turn<'_>,
        columns: &Columns,
        id: Id,
        (key, row): (Key, &Row),
    ) -> Option<i64> {
        let work = self.work(turn, id)?;
        self.enqueue(id, None);
        self.rows.insert(id, (key, None));
        // The end of the work under way for this key queues it, which keeps their order.
        if work.state() == WorkState::Failed || self.flights.contains_key(&work.key?) {
            return None;
        }
        let due = columns.due(row);
        let held = due.as_ref().err().map(|reason| WorkTrouble::new(WorkState::Held, reason));
        // Only the next attempt shows whether a row is still stale.
        let may_be_stale = work.is_stale()
            && matches!(due, Ok(due) if due.is_none_or(|due| due.millis() <= turn.now));
        let is_released = work.state() == WorkState::Held && !may_be_stale;
        if held != work.trouble && (held.is_some() || is_released) {
            turn.journal.change(&self.name, LedgerChange::Trouble(id, held));
        }
        let time = due.ok()?.map_or(0, Timestamp::millis);
        let time = time.max(work.trouble.map_or(0, |trouble| trouble.next));
        self.enqueue(id, Some((time, work.position)));
        Some(time)
    }

    /// Gives all open work its row.
    fn locate(
        &mut self,
        turn: &mut Turn<'_>,
        view: (&Columns, Id),
        found: &BTreeMap<Id, (Key, Row)>,
        missing: &MissingRows,
    ) {
        let open = turn.journal.ledger(&self.name).open.keys();
        let unknown: Vec<Id> = open.filter(|id| !self.rows.contains_key(id)).copied().collect();
        self.lost.clear();
        for id in unknown {
            let Some(work) = self.work(turn, id) else { continue };
            if let Some((key, row)) = work.key.and_then(|key| found.get(&key)) {
                self.plan(turn, view.0, id, (Arc::clone(key), row));
            } else if self.flights.values().any(|flying| *flying == id) {
                // Its end is recorded when it comes.
            } else if let Some(row) = work.key.and_then(|key| missing.get(&key)) {
                self.rows.insert(id, (Arc::clone(&row.key), None));
                self.hold(turn, id, &row.cause);
            } else if work.key.is_none() || work.view == view.1 {
                // Only an erasure removes a row without an event.
                self.finish(turn, id, Outcome::Left);
            } else if work.state() == WorkState::Failed {
                // The operator knows of it.
            } else if work.position == 0 && work.is_stale() {
                // The repair has shown that there is no such row.
                self.finish(turn, id, Outcome::Left);
            } else if work.position == 0 {
                self.lose(turn, id);
            } else {
                self.lost.entry(work.position).or_default().push(id);
            }
        }
        (self.is_located, self.is_under_way) = (true, !self.lost.is_empty());
    }

    fn lose(&self, turn: &mut Turn<'_>, id: Id) {
        turn.journal.change(
            &self.name,
            LedgerChange::Trouble(id, Some(WorkTrouble::new(WorkState::Failed, LOST))),
        );
    }

    /// Gives lost work the row that its event makes appear now, if there is no doubt which that is.
    fn find_again(&mut self, turn: &mut Turn<'_>, view: Id, cause: Cause, keys: &[Key]) {
        let lost = self.lost.remove(&cause.position).unwrap_or_default();
        let names: BTreeSet<Id> = keys.iter().map(|key| key_id(&turn.salt, key)).collect();
        for &id in &lost {
            let Some(work) = self.work(turn, id) else { continue };
            // Events that were quarantined before have removed its row, or kept it from appearing.
            let has_left = work.key.is_some_and(|key| names.contains(&key))
                || keys.is_empty() && work.is_stale();
            match keys {
                _ if cause.is_erased || has_left => self.finish(turn, id, Outcome::Left),
                [key] if lost.len() == 1 => {
                    let name = key_id(&turn.salt, key);
                    if turn.journal.ledger(&self.name).by_key.contains_key(&name) {
                        // The row has left and come back since.
                        self.finish(turn, id, Outcome::Left);
                        continue;
                    }
                    let work = Work { key: Some(name), view, ..work };
                    turn.journal.change(&self.name, LedgerChange::Note(id, work));
                    self.is_located = false;
                }
                _ => self.lose(turn, id),
            }
        }
    }

    /// Returns the task for a piece of work, if it is due by its row at the head.
    fn start(
        &mut self,
        turn: &mut Turn<'_>,
        (reaction, columns): (&Arc<Reaction>, &Arc<Columns>),
        id: Id,
        row: Result<Option<Row>, Stale>,
    ) -> Option<DueWork> {
        let (key, work) = (Arc::clone(&self.rows.get(&id)?.0), self.work(turn, id)?);
        let Some(row) = row.map_err(|stale| self.hold(turn, id, &stale)).ok()? else {
            self.enqueue(id, None);
            self.rows.remove(&id);
            self.is_located = false;
            return None;
        };
        self.plan(turn, columns, id, (Arc::clone(&key), &row)).filter(|time| *time <= turn.now)?;
        self.enqueue(id, None);
        self.flights.insert(work.key?, id);
        let (reaction, columns) = (Arc::clone(reaction), Arc::clone(columns));
        Some(DueWork { reaction, columns, id, work, key, row })
    }

    /// Notes that work is no longer under way.
    pub(super) fn release(&mut self, task: &DueWork) {
        task.work.key.and_then(|key| self.flights.remove(&key));
    }

    /// Records how an attempt has ended. After `most` failures, the work waits for an operator.
    pub(super) fn land(&mut self, turn: &mut Turn<'_>, task: &DueWork, ending: &Ending, most: u32) {
        let (id, mut next) = (task.id, turn.now);
        match (ending, self.work(turn, id)) {
            (_, None) => {}
            (Ending::Done, _) => self.finish(turn, id, Outcome::Done),
            (Ending::Rejected(reason), _) => {
                turn.journal.change(&self.name, LedgerChange::Rejection(shortened(reason)));
                self.finish(turn, id, Outcome::Rejected);
            }
            (_, Some(Work { key: None, .. })) => self.finish(turn, id, Outcome::Left),
            (Ending::Postponed, _) => next += POSTPONED_MILLIS,
            (Ending::Stale(stale), _) => {
                self.hold(turn, id, stale);
                next += STALE_MILLIS;
            }
            (Ending::Failed { reason, wait }, Some(work)) => {
                let attempts = work.trouble.map_or(0, |trouble| trouble.attempts) + 1;
                let wait = wait.filter(|_| attempts < most);
                next += pause(id, attempts).max(wait.unwrap_or_default()).min(LONGEST_PAUSE_MILLIS);
                let state = if wait.is_some() { WorkState::Retrying } else { WorkState::Failed };
                let trouble = WorkTrouble { attempts, next, ..WorkTrouble::new(state, reason) };
                turn.journal.change(&self.name, LedgerChange::Trouble(id, Some(trouble)));
            }
        }
        // This is the same work again, or that of a row which has come back meanwhile.
        let ledger = turn.journal.ledger(&self.name);
        if let Some(&open) = task.work.key.and_then(|key| ledger.by_key.get(&key)) {
            self.enqueue(open, Some((next, ledger.open[&open].position)));
            self.is_located &= self.rows.contains_key(&open);
        }
    }
}

/// Returns the milliseconds to wait after a number of failures. Up to a quarter is added by the
/// work's name, so that all which failed together does not come back together.
fn pause(id: Id, attempts: u32) -> i64 {
    let pause = FIRST_PAUSE_MILLIS << attempts.saturating_sub(1).min(20);
    pause + pause * i64::from(id.0.to_le_bytes()[0]) / 1_024
}
