//! Ingestion: the ways in which events enter an engine.
//!
//! - [`append`] takes events that a program has made.
//! - [`input`] takes chunks of bytes, which a `Reader` splits into records.
//! - [`stored`] takes events in Everview's binary format.
//! - [`late_events`] and [`sort_by_time`] rearrange the log. The views are rewound to the first
//!   changed position and replayed, so they look as if the log had always had that order.
//!
//! Events always reach the log first, which detects duplicates and assigns positions and versions.
//! Folding is a separate step: a seek to the new head. So a caller can receive many chunks and fold
//! them together, or run `IngestStage` and `FoldStage` on two threads ([`stages`]).
//!
//! Invariants:
//!
//! - The playhead follows appended events only if it was at the head. So new events do not disturb
//!   a reader of the past.
//! - A bad record is refused alone and counted in `Intake` ([`counters`]). Only the first refusals
//!   are retained, because input is untrusted and may have any length.
//! - Appending, inserting and reading stored events are atomic: if the log refuses one event, it
//!   gets none.

mod append;
pub(super) mod counters;
mod input;
pub(super) mod late_events;
mod sort_by_time;
pub(super) mod stages;
mod stored;
