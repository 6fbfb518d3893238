//! Polls a reaction's view for rows added or removed since its cursor. Runs on the views thread.
//!
//! A row may leave and come back within a commit, or while no node works. So the views go back to the
//! cursor, and on from there event by event. Only the rows at the ends of transactions count.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::{
    Delta, Digest, Engine, Key, NewEvent, Position, Read, ReadError, Row, Stale, Timestamp, Value,
};
use everview_sync::definitions::reactions::Reaction;

use super::chain::CausationChain;
use super::columns::ReactionColumns;
use super::id::HashedId;
use super::imports::event_id;
use super::missing::{MissingRow, MissingRows};
use super::skipped_rows::{KnownRows, oldest_first};
use super::transaction::{OpenTransaction, RowChange};
use crate::log::ERASED_STREAM;
use crate::views::{FoldError, RewoundViews};

/// How long the views follow events before other tasks get their turn.
const TIME_SLICE: Duration = Duration::from_millis(10);

/// Returns the name of a row's key.
pub(super) fn key_id(salt: &[u8; 32], key: &[Value]) -> HashedId {
    let mut text = String::new();
    for value in key {
        // `1` and `1.0` are one key.
        let whole = if let Value::Decimal(number) = value { number.to_i64() } else { None };
        whole.map(Value::Int).as_ref().unwrap_or(value).write_json(false, &mut text);
        text.push(',');
    }
    HashedId::of(salt, text.as_bytes())
}

/// Returns the rows that have these [names](ReactionColumns::names).
pub(super) fn locate(
    engine: &Engine,
    view: &str,
    columns: &ReactionColumns,
    salt: &[u8; 32],
    wanted: &BTreeSet<HashedId>,
) -> BTreeMap<HashedId, (Key, Row)> {
    let mut found = BTreeMap::new();
    for (key, row) in all_rows(engine, view) {
        for name in columns.names(salt, &key, &row).filter(|name| wanted.contains(name)) {
            found.insert(name, (Key::clone(&key), Row::clone(&row)));
        }
        if found.len() == wanted.len() {
            break;
        }
    }
    found
}

pub(super) fn all_rows<'a>(
    engine: &'a Engine,
    view: &str,
) -> impl Iterator<Item = (Key, Row)> + use<'a> {
    let rows = engine.view(view).into_iter().flat_map(|view| view.keyed(0, usize::MAX));
    rows.filter(move |(key, row)| !is_erased(engine, key, row))
}

/// Returns true if a row names an erased stream.
fn is_erased(engine: &Engine, key: &[Value], row: &[Value]) -> bool {
    key.iter().chain(row).any(|value| {
        matches!(value, Value::Text(name) if name.starts_with(ERASED_STREAM) && 0 < engine.log().version(name))
    })
}

/// The event that changed a row.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct CausingEvent {
    /// 0 for an old row.
    pub(super) position: u64,
    pub(super) rank: Option<u64>,
    pub(super) time: Option<Timestamp>,
    /// The work whose command caused the event.
    pub(super) parent: Option<(HashedId, CausationChain)>,
    pub(super) is_erased: bool,
    /// The digest of its stream.
    pub(super) stream: Option<Digest>,
    /// Names its source and id.
    pub(super) event: HashedId,
    name: EventName,
    /// True if a transaction ends with it.
    is_end: bool,
}

impl CausingEvent {
    /// Returns the cause of an old or skipped row, which has this place among its like.
    pub(super) fn unknown(rank: u64) -> Self {
        Self { rank: Some(rank), ..Self::default() }
    }

    /// Returns a name that it has at any position, and that no other event gets after a restore.
    pub(super) fn name(self) -> String {
        format!("{}@{}", self.name.id, self.name.millis)
    }
}

/// The part of a job's id that comes from its event.
#[derive(Debug, Clone, Copy, Default)]
struct EventName {
    id: HashedId,
    /// Its time if its command had no key, so that its id only counts the events of its stream.
    millis: i64,
}

impl EventName {
    fn of(event: &NewEvent) -> Self {
        let time = event.time.filter(|_| event.id.starts_with("stream/"));
        Self { id: event_id(&event.source, &event.id), millis: time.map_or(0, Timestamp::millis) }
    }
}

/// One reaction's poll of its view. The views thread fills in the result.
#[derive(Debug)]
pub(super) struct ViewPoll {
    pub(super) reaction: Arc<Reaction>,
    /// Moves on with `changes`.
    pub(super) cursor: u64,
    /// The events after the cursor that were followed already.
    pub(super) open: OpenTransaction,
    /// True if the rows at the cursor are wanted.
    pub(super) wants_old: bool,
    /// The rows that are not skipped, if the others are wanted.
    pub(super) known: Option<KnownRows>,
    /// The keys of open work, if its rows must be searched.
    pub(super) sought: Option<BTreeSet<HashedId>>,
    /// Positions at which the rows that appear are wanted, in order.
    pub(super) revisited: Vec<u64>,
    /// The work whose time may have come, with its key.
    pub(super) due: Vec<(HashedId, Key)>,
    /// The cursor before this poll, or none if the rows there are work too.
    pub(super) start: Option<u64>,
    pub(super) poll_result: PollResult,
    /// Why the view cannot be followed. Nothing else counts then.
    pub(super) problem: Option<String>,
}

/// The result of a poll.
#[derive(Debug, Default)]
pub(super) struct PollResult {
    pub(super) columns: ReactionColumns,
    /// The rows that appeared, left, or got another time or stream, in order.
    pub(super) changes: Vec<RowChange>,
    /// The rows at the cursor before these changes.
    pub(super) old: Option<Vec<(Key, Row)>>,
    pub(super) head: u64,
    /// The rows at the head that are not among the known ones, or may not be after `changes`.
    pub(super) unknown: Option<Vec<(Key, Row)>>,
    /// The rows that appear at the first of the revisited positions.
    pub(super) appeared: Vec<(CausingEvent, Vec<Key>)>,
    /// True if the cursor has reached the head. Only then are there `found` and `rows`.
    pub(super) is_at_head: bool,
    pub(super) found: BTreeMap<HashedId, (Key, Row)>,
    /// The row of each due job, unless it is stale.
    pub(super) rows: Vec<Result<Option<Row>, Stale>>,
    /// The rows that may be missing at the head, and those of them that are new work.
    pub(super) missing: MissingRows,
    pub(super) gone_missing: Vec<(CausingEvent, MissingRow)>,
}

/// Why a reaction's view could not be polled.
#[derive(Debug, thiserror::Error)]
enum PollError {
    #[error(transparent)]
    Fold(#[from] FoldError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The subscription to each view that has reactions.
#[derive(Debug, Default)]
pub(super) struct ViewSubscriptions(BTreeMap<String, u64>);

impl ViewSubscriptions {
    /// Ends the subscriptions that these polls do not need.
    pub(super) fn keep_for(&mut self, polls: &[ViewPoll], engine: &mut Engine) {
        let is_idle =
            |view: &String| polls.iter().all(|view_poll| view_poll.reaction.view != *view);
        for (_, number) in self.0.extract_if(.., |view, _| is_idle(view)) {
            engine.unsubscribe(number);
        }
    }

    /// Fills in the results of polls until the time slice ends.
    pub(super) fn run_polls(
        &mut self,
        polls: &mut [ViewPoll],
        past: &mut RewoundViews<'_>,
        salt: &[u8; 32],
    ) {
        self.keep_for(polls, past.engine());
        for view_poll in &mut *polls {
            match ReactionColumns::of(&view_poll.reaction, past.engine()) {
                Ok(columns) => view_poll.poll_result.columns = columns,
                Err(invalid) => view_poll.problem = Some(invalid.problem),
            }
            view_poll.poll_result.head = past.head.get();
            view_poll.check_budget(past.engine());
        }
        // An engine that has forgotten the events after a cursor gets them back later.
        let known = past.engine().log().base().get()..=past.head.get();
        let place =
            |view_poll: &ViewPoll| view_poll.problem.is_none().then_some(view_poll.open.reached());
        polls.sort_by_key(place);
        for group in polls.chunk_by_mut(|one, other| place(one) == place(other)) {
            if place(&group[0]).is_some_and(|cursor| known.contains(&cursor))
                && let Err(problem) = self.follow(group, past)
            {
                for view_poll in group {
                    view_poll.problem = Some(problem.to_string());
                }
            }
        }
        for view_poll in polls.iter_mut().filter(|view_poll| view_poll.problem.is_none()) {
            let seen = self.revisit(view_poll, past).and_then(|()| Ok(past.go_to(past.head)?));
            let seen = seen.and_then(|()| Ok(view_poll.find_missing(past, salt)?));
            view_poll.problem = seen.err().map(|error| error.to_string());
            view_poll.check_budget(past.engine());
            if view_poll.cursor == past.head.get() && view_poll.problem.is_none() {
                view_poll.read_rows(past.engine(), salt);
            }
        }
    }

    /// Follows the events after the cursor that some polls share.
    fn follow(
        &mut self,
        polls: &mut [ViewPoll],
        past: &mut RewoundViews<'_>,
    ) -> Result<(), PollError> {
        let mut cursor = polls[0].open.reached();
        let start = Instant::now();
        for view_poll in polls.iter_mut().filter(|view_poll| view_poll.wants_old) {
            past.go_to(Position::new(cursor))?;
            view_poll.poll_result.old = {
                let rows = all_rows(past.engine(), &view_poll.reaction.view).collect();
                Some(if view_poll.start.is_none() {
                    oldest_first(past.engine(), &view_poll.reaction.view, rows)
                } else {
                    rows
                })
            };
            view_poll.wants_old = false;
        }
        let views: BTreeSet<String> =
            polls.iter().map(|view_poll| view_poll.reaction.view.clone()).collect();
        let views: Vec<&str> = views.iter().map(String::as_str).collect();
        let mut is_read = BTreeMap::new();
        let mut allowed = None;
        while cursor < past.head.get() {
            cursor += 1;
            let (event_type, cause) = cause_at(past, cursor)?;
            let reads = |event_type: &String| past.engine().basis(&views).reads(event_type);
            if *is_read.entry(event_type).or_insert_with_key(reads) {
                if allowed.is_none() {
                    self.begin_at(past, &views, cursor - 1)?;
                    for ViewPoll { open, poll_result, reaction, .. } in &mut *polls {
                        open.index_rows(&poll_result.columns, past.engine().view(&reaction.view));
                    }
                    // A long way back must not be all that a turn does.
                    allowed = Some(TIME_SLICE + 3 * start.elapsed());
                }
                past.go_to(Position::new(cursor))?;
                for view in &views {
                    let deltas = self.poll(past.engine(), view)?;
                    let mut cause = cause;
                    // If the other region has run this job, its row appeared there by that event.
                    if deltas.iter().any(|delta| delta.before.is_none())
                        && let Some(twin) = past.concurrent_twin(Position::new(cursor))
                    {
                        cause.name = EventName::of(&twin);
                    }
                    for view_poll in
                        polls.iter_mut().filter(|view_poll| view_poll.reaction.view == *view)
                    {
                        view_poll.open.add(&view_poll.poll_result.columns, cause, &deltas);
                    }
                }
            }
            for view_poll in &mut *polls {
                view_poll.open.events += 1;
                if cause.is_end {
                    view_poll.end_transaction(past.engine());
                }
            }
            if allowed.unwrap_or(TIME_SLICE) < start.elapsed() {
                break;
            }
        }
        Ok(())
    }

    fn revisit(
        &mut self,
        view_poll: &mut ViewPoll,
        past: &mut RewoundViews<'_>,
    ) -> Result<(), PollError> {
        let view = &*view_poll.reaction.view;
        let base = past.engine().log().base().get();
        let mut start = None;
        for &position in view_poll.revisited.iter().take_while(|position| base < **position) {
            let (_, cause) = cause_at(past, position)?;
            self.begin_at(past, &[view], position - 1)?;
            past.go_to(Position::new(position))?;
            let added =
                self.poll(past.engine(), view)?.into_iter().filter(|it| it.before.is_none());
            view_poll.poll_result.appeared.push((cause, added.map(|delta| delta.key).collect()));
            if TIME_SLICE < start.get_or_insert_with(Instant::now).elapsed() {
                break;
            }
        }
        Ok(())
    }

    /// Goes to a position, from which the next polls report the changes.
    fn begin_at(
        &mut self,
        past: &mut RewoundViews<'_>,
        views: &[&str],
        at: u64,
    ) -> Result<(), PollError> {
        past.go_to(Position::new(at))?;
        for view in views {
            let number = self.number(past.engine(), view)?;
            past.engine().poll_changed(number)?;
        }
        Ok(())
    }

    fn poll(&mut self, engine: &mut Engine, view: &str) -> Result<Vec<Delta>, ReadError> {
        let number = self.number(engine, view)?;
        Ok(engine.poll(number, None)?.deltas)
    }

    fn number(&mut self, engine: &mut Engine, view: &str) -> Result<u64, ReadError> {
        if let Some(number) = self.0.get(view) {
            return Ok(*number);
        }
        let number = engine.subscribe(&Read::new(view))?;
        self.0.insert(view.into(), number);
        Ok(number)
    }
}

/// Returns the type of an event, and the event as a cause.
pub(super) fn cause_at(
    past: &mut RewoundViews<'_>,
    position: u64,
) -> Result<(String, CausingEvent), FoldError> {
    let (event, is_end) = past.event(Position::new(position))?;
    let cause = CausingEvent {
        position,
        rank: None,
        time: event.time,
        parent: CausationChain::of_event(&event.id),
        is_erased: event.subject.starts_with(ERASED_STREAM),
        stream: Some(Digest::of(event.subject.as_bytes())),
        event: event_id(&event.source, &event.id),
        name: EventName::of(&event),
        is_end,
    };
    Ok((event.event_type, cause))
}

impl ViewPoll {
    /// Returns the position after which it needs the events.
    pub(super) fn first(&self) -> Position {
        let revisited = self.revisited.first().map(|position| position.saturating_sub(1));
        Position::new(revisited.map_or(self.cursor, |position| position.min(self.cursor)))
    }

    /// Returns the [doubtful subjects](ReactionColumns::doubtful_subject) of the rows that may become work.
    pub(super) fn doubtful_subjects(&self) -> impl Iterator<Item = String> {
        let PollResult { columns, changes, old, unknown, .. } = &self.poll_result;
        let changed = changes.iter().filter_map(|it| Some((it.delta.after.as_ref()?, it.cause)));
        let others = old.iter().filter(|_| self.start.is_none()).chain(unknown).flatten();
        let rows = changed.chain(others.map(|(_, row)| (row, CausingEvent::default())));
        rows.filter_map(|(row, cause)| columns.doubtful_subject(row, cause))
    }

    /// A view that has failed has no rows, and yet they have not left.
    fn check_budget(&mut self, engine: &Engine) {
        if let Some(view) = engine.basis(&[&self.reaction.view]).failed() {
            self.problem = Some(format!("the view `{view}` has outgrown its budget"));
        }
    }

    fn end_transaction(&mut self, engine: &Engine) {
        let PollResult { columns, changes, .. } = &mut self.poll_result;
        let matters = |RowChange { cause, delta, former, .. }: &RowChange| match (
            &delta.before,
            &delta.after,
        ) {
            (Some(before), Some(after)) => former.is_some() || columns.differ(before, after),
            (None, Some(row)) => !cause.is_erased && !is_erased(engine, &delta.key, row),
            (_, None) => true,
        };
        let view = engine.view(&self.reaction.view);
        changes.extend(self.open.end(columns, view).into_iter().filter(matters));
        self.cursor = self.open.after;
    }

    fn read_rows(&mut self, engine: &Engine, salt: &[u8; 32]) {
        let Self { reaction, sought, known, due, poll_result, .. } = self;
        poll_result.unknown = known.as_ref().map(|known| {
            // The ledger has yet to follow the changes of this poll, which may make it forget their rows.
            let changed: BTreeSet<_> = poll_result.changes.iter().map(|it| &it.delta.key).collect();
            let rows = all_rows(engine, &reaction.view).filter(|(key, row)| {
                let mut names = poll_result.columns.names(salt, key, row);
                changed.contains(key) || names.any(|name| !known.contains(&name.short()))
            });
            oldest_first(engine, &reaction.view, rows.collect())
        });
        let view = engine.view(&reaction.view);
        let row = |(_, key): &(HashedId, Key)| match engine.stale_row(&reaction.view, key) {
            Some(stale) => Err(stale),
            None => {
                Ok(view.and_then(|it| it.get_exact(key)).filter(|row| !is_erased(engine, key, row)))
            }
        };
        poll_result.is_at_head = true;
        poll_result.rows = due.iter().map(row).collect();
        if let Some(sought) = sought.as_ref().filter(|sought| !sought.is_empty()) {
            poll_result.found = locate(engine, &reaction.view, &poll_result.columns, salt, sought);
        }
    }
}

#[cfg(test)]
mod tests {
    use everview_core::{Epoch, Limits};
    use everview_sync::definitions::{self, reactions};

    use super::*;

    #[test]
    fn a_known_row_that_changes_during_a_count_may_be_skipped() {
        let text = "views.tasks = { key = 'subject', on.Opened = {} }\n\
                    reactions.r = { view = 'tasks', command = 'Close' }";
        let reaction = Arc::new(reactions::parse(text).unwrap().unwrap().remove(0));
        let mut engine = Engine::new(Limits::default());
        engine.define(&definitions::parse(text).unwrap()).unwrap();
        for subject in ["known", "changed", "unknown"] {
            let event = NewEvent {
                id: subject.into(),
                source: "/tasks".into(),
                event_type: "Opened".into(),
                subject: subject.into(),
                time: None,
                data: "{}".into(),
                attributes: Vec::new(),
            };
            engine.append(Epoch::new(1), &event).unwrap();
        }
        let salt = [0; 32];
        let key_of = |subject: &str| Key::from([Value::from(subject)]);
        let known = ["known", "changed"].map(|it| key_id(&salt, &key_of(it)).short());
        let change = RowChange {
            cause: CausingEvent::default(),
            delta: Delta { key: key_of("changed"), before: None, after: None },
            former: None,
            sibling: None,
            earlier_cause: None,
        };
        let columns = ReactionColumns::of(&reaction, &engine).unwrap();
        let mut view_poll = ViewPoll {
            reaction,
            cursor: 3,
            open: OpenTransaction::default(),
            wants_old: false,
            known: Some(Arc::new(known.into())),
            sought: None,
            revisited: Vec::new(),
            due: Vec::new(),
            start: Some(0),
            poll_result: PollResult { columns, changes: vec![change], ..PollResult::default() },
            problem: None,
        };

        view_poll.read_rows(&engine, &salt);

        let found = view_poll.poll_result.unknown.unwrap().into_iter().map(|(key, _)| key);
        assert_eq!(found.collect::<Vec<_>>(), ["changed", "unknown"].map(key_of));
    }
}
