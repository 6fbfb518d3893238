//! Divides events that come from another log between their transactions. Everybody sees the state after
//! each write.

use everview_sync::wire::transaction::is_end;

/// The bytes after which a batch ends also within a transaction. The events may all be marked, as
/// those of an export with a filter.
pub const MAX_BATCH_BYTES: usize = 8 << 20;

/// Returns true if a batch with so many bytes may end with this event.
pub fn may_end_batch(json: &str, bytes: usize) -> bool {
    is_end(json) || MAX_BATCH_BYTES <= bytes
}

/// Divides two or more events near their middle, and between transactions if they are of several.
pub fn halves<T>(events: &[T], json: impl Fn(&T) -> &str) -> (&[T], &[T]) {
    let middle = events.len() / 2;
    let ends = (1..events.len()).filter(|count| is_end(json(&events[count - 1])));
    events.split_at(ends.min_by_key(|count| count.abs_diff(middle)).unwrap_or(middle))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::erased_json;

    #[test]
    fn events_are_halved_within_a_transaction_only_if_there_is_no_other() {
        let more = r#"{"id":"1","everviewmore":true}"#;
        let last = r#"{"id":"2","data":{"n":1,"everviewmore":true}}"#;
        let erased = erased_json(3, 0, "T", None);
        let first_half = |events: &[&str]| halves(events, |json| json).0.len();

        assert_eq!(first_half(&[last, more, &erased, more, more, last]), 1);
        assert_eq!(first_half(&[more, more, more, last]), 2);
    }
}
