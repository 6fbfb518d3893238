//! Searches for positions at which a condition holds or something happened.
//!
//! A search goes from one position to another, forwards or backwards, and stops at the first match.
//! Backwards, that is the last one. It takes time for the events on the way, so a long log can be
//! searched in chunks.

use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use crate::engine::{Engine, RustCode, Timeline, ViewSet};
use crate::query::CompiledQuery;
use crate::table::ChangedRow;
use crate::value::cell::{Cell, Dictionary};
use crate::{
    Clause, DefineError, Definitions, Position, Read, ReadError, TableDefinition, Value,
    ViewDefinition,
};

/// The number of events that [`Engine::next_event`] looks at together.
const CHUNK_EVENTS: u64 = 4_096;

impl Engine {
    /// Returns the first position on the way from `from` to `to`, both included, at which a row of
    /// the view meets the condition. Forwards, the condition began to hold there; backwards, it
    /// held there last. The playhead stays where it is.
    ///
    /// ```
    /// use everview::engine::{Clause, Definitions, Engine, Epoch, TableDefinition, ViewDefinition};
    /// use everview::{NewEvent, Position};
    ///
    /// let set = Clause { set: vec![("level".into(), "data.level".into())], ..Clause::default() };
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![(
    ///         "stock".into(),
    ///         ViewDefinition::Table(TableDefinition {
    ///             key: vec!["subject".into()],
    ///             on: vec![("Counted".into(), set)],
    ///             ..TableDefinition::default()
    ///         }),
    ///     )],
    ///     ..Definitions::default()
    /// })?;
    /// for (id, level) in [("1", 5), ("2", -1), ("3", -2), ("4", 7)] {
    ///     engine.append(
    ///         Epoch::new(1),
    ///         &NewEvent {
    ///             id: id.into(),
    ///             source: "/shop".into(),
    ///             event_type: "Counted".into(),
    ///             subject: "nails".into(),
    ///             time: None,
    ///             data: format!(r#"{{"level":{level}}}"#),
    ///             attributes: Vec::new(),
    ///         },
    ///     )?;
    /// }
    /// let (start, head) = (Position::START, engine.head());
    /// assert_eq!(engine.bisect("stock", "level < 0", start, head)?, Some(Position::new(2)));
    /// assert_eq!(engine.bisect("stock", "level < 0", head, start)?, Some(Position::new(3)));
    /// assert_eq!(engine.bisect("stock", "level > 9", start, head)?, None);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if the condition is invalid.
    pub fn bisect(
        &mut self,
        view: &str,
        condition: &str,
        from: Position,
        to: Position,
    ) -> Result<Option<Position>, ReadError> {
        let number = self.views.number(view)?;
        let mut holds = self.condition_counter(number, condition)?;
        self.walk(number, from, to, |views, is_first| holds.poll(views, is_first))
    }

    /// Returns the events after `after` and up to `to` with which a condition begins to hold:
    /// before the event no row of the view meets it, and after it one does. A player with a
    /// breakpoint stops there.
    ///
    /// ```
    /// use everview::engine::{Clause, Definitions, Engine, Epoch, TableDefinition, ViewDefinition};
    /// use everview::{NewEvent, Position};
    ///
    /// let set = Clause { set: vec![("level".into(), "data.level".into())], ..Clause::default() };
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![(
    ///         "stock".into(),
    ///         ViewDefinition::Table(TableDefinition {
    ///             key: vec!["subject".into()],
    ///             on: vec![("Counted".into(), set)],
    ///             ..TableDefinition::default()
    ///         }),
    ///     )],
    ///     ..Definitions::default()
    /// })?;
    /// for (id, level) in [("1", 5), ("2", -1), ("3", -2), ("4", 7), ("5", -3)] {
    ///     engine.append(
    ///         Epoch::new(1),
    ///         &NewEvent {
    ///             id: id.into(),
    ///             source: "/shop".into(),
    ///             event_type: "Counted".into(),
    ///             subject: "nails".into(),
    ///             time: None,
    ///             data: format!(r#"{{"level":{level}}}"#),
    ///             attributes: Vec::new(),
    ///         },
    ///     )?;
    /// }
    /// let onsets = engine.onsets("stock", "level < 0", Position::START, engine.head())?;
    /// assert_eq!(onsets, [Position::new(2), Position::new(5)]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if the condition is invalid.
    pub fn onsets(
        &mut self,
        view: &str,
        condition: &str,
        after: Position,
        to: Position,
    ) -> Result<Vec<Position>, ReadError> {
        let number = self.views.number(view)?;
        let mut holds = self.condition_counter(number, condition)?;
        let mut onsets = Vec::new();
        let mut held = true;
        let mut position = self.within_past(after);
        if self.within_past(to) <= position {
            return Ok(onsets);
        }
        self.walk(number, position, to, |views, is_first| {
            let holds_now = holds.poll(views, is_first);
            if !is_first {
                position = position.next();
                if holds_now && !held {
                    onsets.push(position);
                }
            }
            held = holds_now;
            false
        })?;
        Ok(onsets)
    }

    fn condition_counter(
        &mut self,
        view: usize,
        condition: &str,
    ) -> Result<ConditionCounter, ReadError> {
        let name = self.views.all[view].name.clone();
        let read = Read { view: name, filter: Some(condition.to_string()), ..Read::default() };
        let condition = self.views.compile_selection(view, &read.into())?;
        Ok(ConditionCounter { view, condition, rows: 0 })
    }

    /// Returns the next event on the way from `from` to `to` that changes the view or, with a key,
    /// that row of it. The search begins beside `from`: forwards with the event after it, backwards
    /// with the one before.
    ///
    /// ```
    /// # use everview_core::{Engine, Position};
    /// let (start, head) = (Position::START, Position::new(9));
    /// let refused = Engine::default().next_change("orders", None, start, head).unwrap_err();
    /// assert_eq!(refused.to_string(), "no view `orders`; there are none");
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view.
    pub fn next_change(
        &mut self,
        view: &str,
        key: Option<&[Value]>,
        from: Position,
        to: Position,
    ) -> Result<Option<Position>, ReadError> {
        let number = self.views.number(view)?;
        let from = self.within_past(from);
        let to = self.within_past(to);
        let is_back = to < from;
        // The change by an event shows between the position before it and its own.
        let from = if is_back { from.previous() } else { from };
        let to = if is_back { to.previous() } else { to };
        if is_back && from <= to {
            return Ok(None);
        }
        let found = self.walk(number, from, to, |views, is_first| {
            let table = &views.all[number].table;
            let dictionary = &views.dictionary;
            let slots = key.map(|key| table.find_spellings(key, dictionary));
            let is_row =
                |(slot, ..): ChangedRow<'_>| slots.as_ref().is_none_or(|it| it.contains(&slot));
            !is_first && table.changes().any(is_row)
        })?;
        Ok(found.map(|position| if is_back { position.next() } else { position }))
    }

    /// Returns the next event on the way from `from` to `to` that meets a condition, such as
    /// `type = 'OrderPaid' AND data.total > 100` or `time >= '2026-01-02T03:04:05Z'`. The condition
    /// sees the event as it was recorded, before any upcaster. The search begins beside `from`:
    /// forwards with the event after it, backwards with the one before.
    ///
    /// ```
    /// use everview::engine::{Engine, Epoch};
    /// use everview::{NewEvent, Position};
    ///
    /// let mut engine = Engine::default();
    /// for (id, total) in [("1", 50), ("2", 150), ("3", 70)] {
    ///     engine.append(
    ///         Epoch::new(1),
    ///         &NewEvent {
    ///             id: id.into(),
    ///             source: "/shop".into(),
    ///             event_type: "OrderPaid".into(),
    ///             subject: format!("order-{id}"),
    ///             time: None,
    ///             data: format!(r#"{{"total":{total}}}"#),
    ///             attributes: Vec::new(),
    ///         },
    ///     )?;
    /// }
    /// let large = "type = 'OrderPaid' AND data.total > 100";
    /// let next = engine.next_event(large, Position::START, engine.head())?;
    /// assert_eq!(next, Some(Position::new(2)));
    /// assert_eq!(engine.next_event(large, Position::new(2), engine.head())?, None);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the condition is invalid. The error speaks of a view called `events`,
    /// which has a row for each event that is found.
    pub fn next_event(
        &mut self,
        condition: &str,
        from: Position,
        to: Position,
    ) -> Result<Option<Position>, DefineError> {
        let from = self.within_log(from);
        let to = self.within_log(to);
        let mark = self.views.dictionary.mark();
        let mut views = ViewSet::new(self.limits);
        let definitions = matching(condition);
        let compile =
            |views: &mut ViewSet| views.compile_definitions(&definitions, &RustCode::default());
        let compiled = self.views.lend_to(&mut views, compile);
        let found = compiled.map(|()| {
            let log = &self.log;
            self.views.lend_to(&mut views, |views| {
                windows(from, to).find_map(|(after, last)| {
                    let mut timeline = Timeline::new(after);
                    while timeline.folded < last && log.failure().is_none() {
                        timeline.folded = views.fold(log, &timeline, last);
                    }
                    let keys = views.all[0].table.rows().map(|(slot, ..)| slot);
                    let slot = if to < from { keys.last() } else { keys.into_iter().next() };
                    let key = views.all[0].table.key(slot?);
                    let position = key.first()?.small_integer()?;
                    Some(Position::new(position.unsigned_abs()))
                })
            })
        });
        self.views.dictionary.forget_since(mark);
        self.check_defined()?;
        found
    }

    /// Takes a view and what it reads from one position to another, event by event, until
    /// `is_found` returns true. Returns that position. The second argument of `is_found` is true at
    /// the first position, where nothing has changed yet.
    fn walk(
        &mut self,
        view: usize,
        from: Position,
        to: Position,
        mut is_found: impl FnMut(&mut ViewSet, bool) -> bool,
    ) -> Result<Option<Position>, ReadError> {
        let from = self.within_past(from);
        let to = self.within_past(to);
        self.fold_up_to(from.max(to));
        let found = self.scoped_seek(view, from.min(to), |scoped_seek| {
            let mut position = from;
            loop {
                scoped_seek.seek(position);
                if is_found(scoped_seek.views, position == from) {
                    return Some(position);
                }
                if position == to {
                    return None;
                }
                position = if to < from { position.previous() } else { position.next() };
            }
        });
        self.log.check()?;
        self.views.check(view)?;
        Ok(found)
    }
}

/// Counts the rows of a view that meet a condition, while the view moves from position to position.
struct ConditionCounter {
    view: usize,
    condition: CompiledQuery,
    rows: i64,
}

impl ConditionCounter {
    /// Returns true if any row meets the condition. Looks at all rows first, and then at the
    /// changed ones.
    fn poll(&mut self, views: &mut ViewSet, is_first: bool) -> bool {
        let ViewSet { all, dictionary, .. } = views;
        let passes = |row: Option<&[Cell]>, dictionary: &mut Dictionary| {
            i64::from(row.is_some_and(|row| self.condition.passes(row, dictionary)))
        };
        let table = &all[self.view].table;
        if is_first {
            self.rows = table.rows().map(|(.., row)| passes(row, dictionary)).sum();
        } else {
            for (_, before, after) in table.changes() {
                self.rows += passes(after, dictionary) - passes(before, dictionary);
            }
        }
        self.rows > 0
    }
}

/// Splits the events on the way from one position to another into chunks. Each chunk is given by
/// the position before its first event and that of its last.
fn windows(from: Position, to: Position) -> impl Iterator<Item = (Position, Position)> {
    let is_back = to < from;
    let mut at = if is_back { from.previous().get() } else { from.get() };
    // Backwards, the event at `to` is the last one.
    let end = if is_back { to.previous().get() } else { to.get() };
    core::iter::from_fn(move || {
        if is_back {
            let last = at;
            at = last.saturating_sub(CHUNK_EVENTS).max(end);
            (at < last).then_some((Position::new(at), Position::new(last)))
        } else {
            let after = at;
            at = after.saturating_add(CHUNK_EVENTS).min(end);
            (after < at).then_some((Position::new(after), Position::new(at)))
        }
    })
}

/// Defines a view that has a row for each event that meets a condition.
fn matching(condition: &str) -> Definitions {
    let clause = Clause {
        when: Some(condition.to_string()),
        set: vec![("matches".to_string(), "TRUE".to_string())],
        ..Clause::default()
    };
    let table = TableDefinition::of_events(clause);
    let views = vec![("events".to_string(), ViewDefinition::Table(table))];
    Definitions { views, ..Definitions::default() }
}
