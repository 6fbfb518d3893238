//! Warns when the latest key of a log has encrypted so much that another one should follow.
//!
//! AES-GCM allows 2^32 random nonces for a key. In a cluster an event may take four: its own, and
//! those of its receipt, its entry and the notice of that.

use everview_core::Position;
use rusqlite::Connection;

/// The events after which a key is worn, and those between two warnings.
const WORN_EVENTS: u64 = if cfg!(test) { 100 } else { 500_000_000 };
const WARNING_EVENTS: u64 = WORN_EVENTS / 50;

/// The position at which the latest key is looked at next.
#[derive(Debug, Default)]
pub(super) struct KeyWear(u64);

impl KeyWear {
    /// Returns the number of events of the latest key, if a warning is due.
    pub(super) fn check(&mut self, log: &Connection, head: Position) -> Option<u64> {
        let head = Some(head.get()).filter(|head| self.0 < *head)?;
        // The next write tries again.
        let events = events_of_latest_key(log, head).ok()?;
        self.0 = head + WORN_EVENTS.checked_sub(events).unwrap_or(WARNING_EVENTS);
        (WORN_EVENTS < events).then_some(events)
    }
}

fn events_of_latest_key(log: &Connection, head: u64) -> rusqlite::Result<u64> {
    let key_at = |position: u64| {
        let select = "SELECT key FROM events WHERE position = ?1";
        log.query_row(select, [position.cast_signed()], |row| row.get::<_, Option<u32>>(0))
    };
    let Some(latest) = key_at(head)? else { return Ok(0) };
    let mut before = 0;
    let mut first = head;
    while before + 1 < first {
        let middle = before.midpoint(first);
        if key_at(middle)? == Some(latest) { first = middle } else { before = middle }
    }
    Ok(head - before)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(key_at: impl Fn(u32) -> Option<u32>) -> Vec<(u32, u64)> {
        let log = Connection::open_in_memory().unwrap();
        let mut wear = KeyWear::default();
        log.execute("CREATE TABLE events (position INTEGER PRIMARY KEY, key)", []).unwrap();
        let append = |head: u32| {
            log.execute("INSERT INTO events VALUES (?1, ?2)", (head, key_at(head))).unwrap();
            Some((head, wear.check(&log, Position::new(head.into()))?))
        };
        (1..=210).filter_map(append).collect()
    }

    #[test]
    fn a_worn_key_is_told_until_another_one_follows() {
        let told = warnings(|position| Some(if position < 106 { 1 } else { 2 }));

        assert_eq!(told, [(101, 101), (104, 104), (206, 101), (209, 104)]);
        assert_eq!(warnings(|_| None), []);
    }
}
