//! The views for a log without definitions.

use everview_core::{Log, orders};
use everview_protocol::proposal::{propose, propose_table};
use everview_sync::definitions::ANY_STREAM;

/// The views over the rows of regions with a log each. They read the merged log.
pub(super) const REGIONS: &str = r#"# Rows as the merged log has them. Every region comes to the same, once it knows the same changes.
# Which of two changes at once is kept, and why, the page of conflicts tells by the rule of the field.

[views.rows]
key = "subject"
[[views.rows.on.Written]]
set = { last_field = "data.field", last_value = "data.value", last_by = "source", last_time = "time" }
add = { writes = "1" }
[[views.rows.on.Written]]
when = "data.field = 'note'"
set = { note = "data.value" }

[views.writes]
key = ["source", "data.field"]
[views.writes.on.Written]
set = { last_time = "time" }
add = { writes = "1" }
"#;

/// The event type that every log of orders contains.
const ORDER_PLACED: &str = "OrderPlaced";

/// The maximum number of records of a file that get a row each. A longer one gets totals, which take less memory.
const MAX_TABLE_ROWS: u64 = 1_000_000;

/// Returns the definitions for a log. `has_orders` is true if it contains orders.
pub(super) fn proposal(has_orders: bool) -> String {
    if has_orders {
        format!("{}\n\n{ANY_STREAM}", orders::VIEWS.trim_end())
    } else {
        ANY_STREAM.into()
    }
}

/// Returns the definitions for a log by what its first events say. It is `longer` times as long.
pub(super) fn proposal_for(log: &Log, longer: u64) -> String {
    if log.types().any(|(name, _)| name == ORDER_PLACED) {
        return proposal(true);
    }
    if log.head().get().saturating_mul(longer) <= MAX_TABLE_ROWS {
        propose_table(log)
    } else {
        propose(log, longer)
    }
}
