//! Differences of a view between two positions.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::collections::sort;
use crate::engine::{Engine, ViewSet};
use crate::{Delta, Position, ReadError};

/// The differences between a view at one position and at another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diff {
    /// The position of the rows before.
    pub from: Position,
    /// The position of the rows after.
    pub to: Position,
    /// The names of the columns.
    pub columns: Arc<[String]>,
    /// The rows that differ, in the order of their keys.
    pub deltas: Vec<Delta>,
}

impl Diff {
    /// Returns the number of added rows.
    pub fn added(&self) -> usize {
        self.deltas.iter().filter(|delta| delta.before.is_none()).count()
    }

    /// Returns the number of removed rows.
    pub fn removed(&self) -> usize {
        self.deltas.iter().filter(|delta| delta.after.is_none()).count()
    }

    /// Returns the number of changed rows.
    pub fn changed(&self) -> usize {
        self.deltas.len() - self.added() - self.removed()
    }
}

impl Engine {
    /// Returns the differences between a view at one position and at another. The playhead stays
    /// where it is, before, between or after them. A position outside the log means the nearest one
    /// inside, as in [`Engine::seek`].
    ///
    /// The view and the views that it reads go to both positions from the nearest checkpoints. The
    /// time depends on the differences and on some thousand events, not on the size of the log or
    /// the view.
    ///
    /// ```
    /// use everview::engine::{Clause, Definitions, Engine, Epoch, TableDefinition, ViewDefinition};
    /// use everview::values::Value;
    /// use everview::{NewEvent, Position};
    ///
    /// let add = Clause { add: vec![("total".into(), "data.cents".into())], ..Clause::default() };
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![(
    ///         "orders".into(),
    ///         ViewDefinition::Table(TableDefinition {
    ///             key: vec!["subject".into()],
    ///             on: vec![("ItemAdded".into(), add)],
    ///             ..TableDefinition::default()
    ///         }),
    ///     )],
    ///     ..Definitions::default()
    /// })?;
    /// for (id, order, cents) in [("1", "a", 500), ("2", "b", 700), ("3", "a", 250)] {
    ///     engine.append(
    ///         Epoch::new(1),
    ///         &NewEvent {
    ///             id: id.into(),
    ///             source: "/shop".into(),
    ///             event_type: "ItemAdded".into(),
    ///             subject: order.into(),
    ///             time: None,
    ///             data: format!(r#"{{"cents":{cents}}}"#),
    ///             attributes: Vec::new(),
    ///         },
    ///     )?;
    /// }
    /// let diff = engine.diff("orders", Position::new(1), Position::new(3))?;
    /// assert_eq!((diff.added(), diff.changed(), diff.removed()), (1, 1, 0));
    /// let a = &diff.deltas[0];
    /// assert_eq!(a.columns().map(|column| &*diff.columns[column]).collect::<Vec<_>>(), ["total"]);
    /// assert_eq!(a.after.as_ref().unwrap()[1], Value::Int(750));
    /// assert_eq!(engine.position(), Position::new(3));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if spilled data cannot be read back.
    pub fn diff(&mut self, view: &str, from: Position, to: Position) -> Result<Diff, ReadError> {
        let number = self.views.number(view)?;
        let from = self.within_past(from);
        let to = self.within_past(to);
        self.fold_up_to(from.max(to));
        let playhead = self.timeline.position;
        let distance = |position: Position| position.get().abs_diff(playhead.get());
        let is_turned = distance(to) < distance(from);
        let (first, second) = if is_turned { (to, from) } else { (from, to) };
        let mut deltas: Vec<Delta> = self.scoped_seek(number, from.min(to), |scoped_seek| {
            scoped_seek.seek(first);
            scoped_seek.seek(second);
            let ViewSet { all, dictionary, .. } = &*scoped_seek.views;
            let table = &all[number].table;
            let values = |row: Option<&[_]>| row.map(|row| dictionary.values(row));
            let delta = |(slot, before, after)| {
                let (before, after) = if is_turned { (after, before) } else { (before, after) };
                let key = dictionary.values(table.key(slot));
                Delta { key, before: values(before), after: values(after) }
            };
            table.changes().map(delta).collect()
        });
        self.log.check()?;
        self.views.check(number)?;
        let columns = Arc::clone(&self.views.all[number].table.columns);
        sort::sort(&mut deltas, |a, b| a.key.cmp(&b.key));
        Ok(Diff { from, to, columns, deltas })
    }
}
