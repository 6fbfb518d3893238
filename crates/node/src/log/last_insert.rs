//! The event with which the row of a source's table has last begun.
//!
//! The row `pricing` of the table `pages` has the stream `pages/pricing`. If its key is used again after a
//! deletion, the stream has several events `pages.inserted`, and those before the last one are another row's.

use everview_core::Position;

use super::{LogError, LogReader, Record};

/// The number of events that are read at a time.
const PAGE_EVENTS: usize = 1_024;

/// Returns the table of a stream, if that is the stream of a row.
pub(crate) fn table_of(stream: &str) -> Option<&str> {
    Some(stream.split_once('/')?.0)
}

/// Returns true if an event begins a row, provided that its stream is that of a row.
pub(crate) fn is_insert(stream: &str, event_type: &str) -> bool {
    event_type.strip_suffix(".inserted").is_some_and(|table| table_of(stream) == Some(table))
}

/// Returns the last insert of a stream after the first position, up to the second.
pub(crate) fn last_insert(
    log: &mut dyn LogReader,
    stream: &str,
    (mut after, until): (Position, Position),
) -> Result<Option<Record>, LogError> {
    let mut last = None;
    while after < until {
        let records = log.stream(stream, after, PAGE_EVENTS)?;
        after = records.last().map_or(until, |record| record.position);
        for record in records.into_iter().rev().filter(|record| record.position <= until) {
            if is_insert(stream, &record.stored_event()?.event_type) {
                last = Some(record);
                break;
            }
        }
    }
    Ok(last)
}
