//! The rows that events wrote, also where they changed nothing.

use alloc::vec::Vec;

use crate::engine::Engine;
use crate::projection::DeclaredProjection;
use crate::{Key, Position, ReadError, Row};

/// A row to which clauses of a table view applied for an event.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RowWrite {
    /// The position of the event.
    pub position: Position,
    /// The key of the row.
    pub key: Key,
    /// The cells after the event. They have no meaning if it deleted the row.
    pub row: Row,
    /// The indexes in [`TableDefinition::on`](crate::TableDefinition::on) of the clauses, as they applied.
    pub clauses: Vec<usize>,
}

impl Engine {
    /// Returns the rows of a declared table view that the events at some ascending positions wrote. Other
    /// views have none. Unlike a [diff](Engine::diff), this has a cell that was set to its old value.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if spilled data cannot be read back.
    #[doc(hidden)]
    pub fn row_writes(
        &mut self,
        view: &str,
        positions: &[Position],
    ) -> Result<Vec<RowWrite>, ReadError> {
        let number = self.views.number(view)?;
        let (Some(first), Some(last)) = (positions.first(), positions.last()) else {
            return Ok(Vec::new());
        };
        self.fold_up_to(self.within_log(*last));
        let mut found = Vec::new();
        self.scoped_seek(number, self.within_log(first.previous()), |before| {
            let log = before.log;
            for &position in positions.iter().filter(|it| log.base() < **it && **it <= log.head()) {
                before.seek(position.previous());
                let writes =
                    before.views.with_event(log, position, number, DeclaredProjection::writes);
                let dictionary = &before.views.dictionary;
                found.extend(writes.into_iter().flatten().map(|write| RowWrite {
                    position,
                    key: dictionary.values(&write.key),
                    row: dictionary.values(&write.row),
                    clauses: write.clauses,
                }));
            }
        });
        self.log.check()?;
        self.views.check(number)?;
        Ok(found)
    }
}
