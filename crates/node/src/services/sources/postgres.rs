//! Reads `PostgreSQL` by logical replication.
//!
//! There is one repair. A table whose changes may be incomplete is *stale*, and is reconciled: it is
//! read in a snapshot, and what differs from the log is appended. Meanwhile nothing new is shown,
//! until the table is *isolated*. Then the others go on, and it is reconciled beside the stream. Where
//! the stream cannot go on without the table, all tables are *blocked*, and readers see them as stale.

mod array;
mod batch;
mod bindings;
mod cancel;
mod catalog;
mod check;
mod column_types;
mod compare;
mod database;
mod enums;
mod error;
mod fitness;
mod guard;
mod hosting;
mod label_swap;
mod login;
mod meaning;
mod monitor;
mod old_slots;
mod progress;
mod proposal;
mod publication;
mod reconcile;
mod replication;
mod row_filter;
mod session;
mod shape;
mod skipped_events;
mod slot;
mod snapshot;
mod stream;
mod table;
mod text_types;
mod unknown;
mod values;
mod worker;

pub use check::remove;
pub(crate) use check::{check, check_draft};
pub(crate) use column_types::with_column_types;
pub(crate) use database::check_settings;
pub(crate) use enums::{with_enums, with_enums_for_check};
pub use error::SourceError;
pub(crate) use text_types::{check_comparisons, check_first_comparisons, comparison_errors};
pub(crate) use worker::run;
