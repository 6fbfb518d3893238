//! The views for a log without definitions.

use everview_core::Log;
use everview_protocol::proposal::{propose, propose_table};

/// The maximum number of records of a file that get a row each. A longer one gets totals, which take less memory.
const MAX_TABLE_ROWS: u64 = 1_000_000;

/// Returns the definitions for a log by what its first events say. It is `longer` times as long.
pub(super) fn proposal_for(log: &Log, longer: u64) -> String {
    if log.head().get().saturating_mul(longer) <= MAX_TABLE_ROWS {
        propose_table(log)
    } else {
        propose(log, longer)
    }
}
