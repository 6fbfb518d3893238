//! The table of terms. Each row also has the end of the log in that term.

use everview_cluster::{History, Lineage, Term};
use everview_core::{Epoch, Position};
use rusqlite::{Connection, OptionalExtension as _, Row, params};

use super::fingerprint::{Fingerprint, FingerprintKind};
use crate::log::LogError;

/// The end of a log: its last event, and the checksum of all events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct LogTail {
    pub(super) position: Position,
    pub(super) checksum: Fingerprint,
}

/// Reads the terms of a log and its end.
///
/// # Errors
///
/// When a term is damaged, or the file cannot be read.
pub(super) fn read(connection: &Connection) -> Result<(History, LogTail), LogError> {
    // A transaction reads both tables in the same state, even if another process writes.
    let _transaction = connection.unchecked_transaction()?;
    let select = "SELECT epoch, lineage, first, last, end, checksum FROM terms ORDER BY epoch";
    let mut statement = connection.prepare(select)?;
    let mut rows = statement.query([])?;
    let mut terms = Vec::new();
    let mut end = LogTail::default();
    while let Some(row) = rows.next()? {
        let (term, its_end) = from_row(row)?;
        if row.get::<_, Fingerprint>(5)? != checksum(term, its_end)
            || term.first != end.position.next()
        {
            let detail = format!("the term after event {} is damaged", end.position);
            return Err(LogError::Corrupt { detail });
        }
        terms.push(term);
        end = its_end;
    }
    let events = "SELECT ifnull(max(position), 0) FROM events";
    let last = connection.query_row(events, [], |row| row.get(0).map(i64::cast_unsigned))?;
    if end.position.get() < last {
        let detail =
            format!("the last term ends at event {}, but the last event is {last}", end.position);
        return Err(LogError::Corrupt { detail });
    }
    Ok((terms.into_iter().collect(), end))
}

fn from_row(row: &Row<'_>) -> rusqlite::Result<(Term, LogTail)> {
    let number = |column| row.get(column).map(i64::cast_unsigned);
    let term = Term {
        lineage: Lineage::new(u128::from_be_bytes(row.get(1)?)),
        epoch: Epoch::new(number(0)?),
        first: Position::new(number(2)?),
    };
    Ok((term, LogTail { position: Position::new(number(3)?), checksum: row.get(4)? }))
}

/// Writes a new term at the end of the log, and returns the history with it. It replaces a last
/// term that has no events.
pub(super) fn begin(
    connection: &Connection,
    history: &History,
    term: Term,
    end: LogTail,
) -> rusqlite::Result<History> {
    let first = term.first.get().cast_signed();
    connection.execute("DELETE FROM terms WHERE first = ?1", [first])?;
    write(connection, term, end)?;
    Ok(followed_by(history, term))
}

/// Returns a history with a new term, which replaces a last one that has no events.
pub(super) fn followed_by(history: &History, term: Term) -> History {
    let used = history.terms().iter().filter(|other| other.first < term.first);
    used.copied().chain([term]).collect()
}

/// Writes a term and the current end of the log.
pub(super) fn write(connection: &Connection, term: Term, end: LogTail) -> rusqlite::Result<()> {
    let insert = "INSERT OR REPLACE INTO terms (epoch, lineage, first, last, end, checksum) \
                  VALUES (?1, ?2, ?3, ?4, ?5, ?6)";
    connection.prepare_cached(insert)?.execute(params![
        term.epoch.get().cast_signed(),
        term.lineage.get().to_be_bytes(),
        term.first.get().cast_signed(),
        end.position.get().cast_signed(),
        end.checksum,
        checksum(term, end),
    ])?;
    Ok(())
}

/// Deletes all events and receipts after `end`.
pub(super) fn cut(
    connection: &mut Connection,
    history: &History,
    end: LogTail,
) -> rusqlite::Result<()> {
    let transaction = connection.transaction()?;
    for delete in
        ["DELETE FROM events WHERE ?1 < position", "DELETE FROM answers WHERE ?1 < position"]
    {
        transaction.execute(delete, [end.position.get().cast_signed()])?;
    }
    if let Some(term) = history.last() {
        write(&transaction, term, end)?;
    }
    transaction.commit()
}

fn checksum(term: Term, end: LogTail) -> Fingerprint {
    let numbers = [term.epoch.get(), term.first.get(), end.position.get()];
    let [epoch, first, last] = numbers.map(u64::to_le_bytes);
    let lineage = term.lineage.get().to_le_bytes();
    Fingerprint::of(FingerprintKind::Term, &[&lineage, &epoch, &first, &last, end.checksum.bytes()])
}

/// Writes the terms of a copy that ends at `end`, and returns them. Terms without events are left
/// out.
pub(super) fn copy(history: &History, end: LogTail, to: &Connection) -> rusqlite::Result<History> {
    let terms = history.terms().iter().copied();
    let terms: Vec<_> = terms.take_while(|term| term.first <= end.position).collect();
    for (number, term) in terms.iter().enumerate() {
        let last = terms.get(number + 1).map_or(end.position, |next| next.first.previous());
        let select = "SELECT checksum FROM events WHERE position = ?1";
        let checksum = to.query_row(select, [last.get().cast_signed()], |row| row.get(0))?;
        write(to, *term, LogTail { position: last, checksum })?;
    }
    Ok(terms.into_iter().collect())
}

/// Checks that the last event of each term has the checksum that the term has.
///
/// # Errors
///
/// When one differs, or the file cannot be read.
pub(super) fn verify(connection: &Connection) -> Result<(), LogError> {
    read(connection)?;
    let select = "SELECT last FROM terms JOIN events ON events.position = last \
                  WHERE events.checksum <> end LIMIT 1";
    let wrong = connection.query_row(select, [], |row| row.get(0)).optional()?;
    wrong.map_or(Ok(()), |position| {
        let position = Position::new(i64::cast_unsigned(position));
        Err(LogError::Damaged {
            position,
            detail: "its checksum is not that of the end of its term".into(),
        })
    })
}
