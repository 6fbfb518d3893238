//! The history of a row.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::engine::{Engine, FoldStrategy};
use crate::{Delta, Position, ReadError, Row, Value};

/// The changes of a row by events, up to the playhead.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowHistory {
    /// The names of the columns.
    pub columns: Arc<[String]>,
    /// The events that changed the row, in order.
    pub written: Vec<Written>,
    /// True if there are earlier changes than were asked for.
    pub has_earlier: bool,
}

/// The change of a row by one event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// The position of the event.
    pub position: Position,
    /// The row before and after. [`Delta::columns`] are the cells that changed.
    pub delta: Delta,
}

/// Joins the steps by which a first state was loaded, since they never happened. The row begins as they left it.
fn begin_at(earliest: Position, written: &mut VecDeque<Written>) {
    let loading = written.partition_point(|it| it.position <= earliest);
    let last = written.drain(..loading).next_back();
    if let Some(Written { delta, .. }) = last.filter(|it| it.delta.after.is_some()) {
        written.push_front(Written { position: earliest, delta: Delta { before: None, ..delta } });
    }
}

impl Engine {
    /// Returns the `latest` latest changes of the row with this key, up to the playhead. A row that
    /// never existed has no history.
    ///
    /// For a table view, this takes time for the events of the row. A derived view is taken back
    /// event by event, together with what it reads, until enough changes are found.
    ///
    /// ```
    /// use everview::engine::{Clause, Definitions, Engine, Epoch, TableDefinition, ViewDefinition};
    /// use everview::{NewEvent, Position};
    ///
    /// let set = Clause { set: vec![("total".into(), "data.cents".into())], ..Clause::default() };
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![(
    ///         "orders".into(),
    ///         ViewDefinition::Table(TableDefinition {
    ///             key: vec!["subject".into()],
    ///             on: vec![("Priced".into(), set)],
    ///             ..TableDefinition::default()
    ///         }),
    ///     )],
    ///     ..Definitions::default()
    /// })?;
    /// for (id, order, cents) in [("1", "a", 17), ("2", "b", 5), ("3", "a", 19)] {
    ///     engine.append(
    ///         Epoch::new(1),
    ///         &NewEvent {
    ///             id: id.into(),
    ///             source: "/shop".into(),
    ///             event_type: "Priced".into(),
    ///             subject: order.into(),
    ///             time: None,
    ///             data: format!(r#"{{"cents":{cents}}}"#),
    ///             attributes: Vec::new(),
    ///         },
    ///     )?;
    /// }
    /// let history = engine.history("orders", &["a".into()], 10)?;
    /// let positions: Vec<_> = history.written.iter().map(|written| written.position).collect();
    /// assert_eq!(positions, [Position::new(1), Position::new(3)]);
    /// let last = &history.written[1].delta;
    /// assert_eq!(last.columns().collect::<Vec<_>>(), [1]);
    /// assert_eq!(last.before.as_ref().unwrap()[1], 17.into());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if spilled data cannot be read back.
    pub fn history(
        &mut self,
        view: &str,
        key: &[Value],
        latest: usize,
    ) -> Result<RowHistory, ReadError> {
        let number = self.views.number(view)?;
        let columns = Arc::clone(&self.views.all[number].table.columns);
        self.require_past(Position::START);
        let wanted = latest.saturating_add(1);
        let mut written = match &self.views.all[number].fold {
            FoldStrategy::Query { .. } => self.derived_history(number, key, wanted),
            FoldStrategy::Declared(_)
            | FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_) => self.table_history(number, key, wanted),
        };
        self.log.check()?;
        self.views.check(number)?;
        begin_at(self.log.earliest(), &mut written);
        let has_earlier = written.len() > latest;
        if has_earlier {
            written.pop_front();
        }
        Ok(RowHistory { columns, written: written.into(), has_earlier })
    }

    fn table_history(&self, view: usize, key: &[Value], latest: usize) -> VecDeque<Written> {
        let table = &self.views.all[view].table;
        let dictionary = &self.views.dictionary;
        let values = |row: Option<Vec<_>>| row.map(|row| dictionary.values::<Row>(&row));
        let mut all = VecDeque::<Written>::new();
        // A row that was removed may have come back in another spelling.
        for slot in table.find_spellings(key, dictionary) {
            let key = dictionary.values(table.key(slot));
            for (event, before, after) in table.row_history(slot).take(latest) {
                let position = self.timeline.position_of(event);
                let delta =
                    Delta { key: Arc::clone(&key), before: values(before), after: values(after) };
                let place = all.partition_point(|written| written.position < position);
                all.insert(place, Written { position, delta });
            }
        }
        all.drain(..all.len().saturating_sub(latest));
        all
    }

    /// Takes the view back event by event and notes the changes of the row.
    fn derived_history(&mut self, view: usize, key: &[Value], latest: usize) -> VecDeque<Written> {
        let mut position = self.timeline.position;
        let base = self.log.base();
        self.scoped_seek(view, base, |scoped_seek| {
            let mut written = VecDeque::new();
            while position > base && written.len() < latest {
                scoped_seek.seek(position.previous());
                let table = &scoped_seek.views.all[view].table;
                let dictionary = &scoped_seek.views.dictionary;
                let slots = table.find_spellings(key, dictionary);
                let changes = || table.changes().filter(|(slot, ..)| slots.contains(slot));
                // The least spelling shows a group, so one slot may lose the row to another.
                if let Some((slot, ..)) = changes().max_by_key(|(_, after, _)| after.is_some()) {
                    let values = |row: Option<&[_]>| row.map(|row| dictionary.values(row));
                    let delta = Delta {
                        key: dictionary.values(table.key(slot)),
                        before: values(changes().find_map(|(.., before)| before)),
                        after: values(changes().find_map(|(_, after, _)| after)),
                    };
                    written.push_front(Written { position, delta });
                }
                position = position.previous();
            }
            written
        })
    }
}
