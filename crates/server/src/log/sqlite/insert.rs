//! Inserts many rows with one statement. Starting a statement takes about as long as inserting a row.

use rusqlite::{Connection, Statement};

/// The rows of a statement. Fewer than these are inserted one by one.
const ROWS: usize = 32;

/// Inserts rows. `start` is the statement up to its values, of which a row has `columns`. `bind`
/// sets the parameters of a row, and gets the number of the first.
pub(super) fn insert_rows<T>(
    connection: &Connection,
    (start, columns): (&str, usize),
    rows: &[T],
    bind: impl Fn(&mut Statement<'_>, usize, &T) -> rusqlite::Result<()>,
) -> rusqlite::Result<()> {
    let (together, single) = rows.split_at(rows.len() / ROWS * ROWS);
    for (rows, count) in [(together, ROWS), (single, 1)] {
        if rows.is_empty() {
            continue;
        }
        let row = format!(",(?{})", ",?".repeat(columns - 1));
        let text = format!("{start} VALUES {}", &row.repeat(count)[1..]);
        let mut statement = connection.prepare_cached(&text)?;
        for rows in rows.chunks(count) {
            for (number, row) in rows.iter().enumerate() {
                bind(&mut statement, 1 + number * columns, row)?;
            }
            statement.raw_execute()?;
        }
    }
    Ok(())
}
