//! Inserts many rows with one statement. Starting a statement takes about as long as inserting a row.

use rusqlite::{Connection, Statement};

/// The rows of a statement. Fewer than these are inserted one by one.
const ROWS: usize = 32;

/// Returns the statements for [`ROWS`] rows and for one, from the text before the values and that of a row.
macro_rules! statements {
    ($start:literal, $row:literal) => {
        [concat!($start, " VALUES ", statements!(@double $row, 2 4 8 16 32)), concat!($start, " VALUES ", $row)]
    };
    (@double $rows:expr,) => { $rows };
    (@double $rows:expr, $count:tt $($further:tt)*) => {
        statements!(@double concat!($rows, ",", $rows), $($further)*)
    };
}
pub(super) use statements;

/// Inserts rows with [`statements`]. `bind` sets the parameters of a row, and gets the number of the first.
pub(super) fn insert_rows<T>(
    connection: &Connection,
    [many, one]: [&'static str; 2],
    rows: &[T],
    bind: impl Fn(&mut Statement<'_>, usize, &T) -> rusqlite::Result<()>,
) -> rusqlite::Result<()> {
    let (together, single) = rows.split_at(rows.len() / ROWS * ROWS);
    for (rows, text, count) in [(together, many, ROWS), (single, one, 1)] {
        if rows.is_empty() {
            continue;
        }
        let mut statement = connection.prepare_cached(text)?;
        let columns = statement.parameter_count() / count;
        for rows in rows.chunks(count) {
            for (number, row) in rows.iter().enumerate() {
                bind(&mut statement, 1 + number * columns, row)?;
            }
            statement.raw_execute()?;
        }
    }
    Ok(())
}
