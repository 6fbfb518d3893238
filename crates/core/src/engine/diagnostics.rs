//! Explains why rows may be missing or wrong.
//!
//! A bad event or row does not stop its view, and events need no schema against which definitions
//! could be checked. So mistakes would go unnoticed without these checks:
//!
//! - [`stale`] finds the rows that could differ once all quarantined events are folded and all rows
//!   can be computed. Deciders, reactions and permissions rely on it. A request goes down to the
//!   table views, and their stale rows come up through the operators of the derived views.
//! - [`unmatched_names`] finds event types and fields that the definitions name and no event has.
//! - [`warning`] finds valid SQL that probably does not mean what its author intended.
//!
//! Invariants:
//!
//! - Stale rows are computed on demand. A table view stores only what its quarantined events would
//!   do (`table/quarantine_effects.rs`), and a derived view only its errors. So folding pays
//!   nothing while all is well, and rewinds and eviction need no further state.
//! - The search for stale rows is conservative: a condition over an unknown value lets a row pass.
//!   Warnings, in contrast, may rest on samples and miss a mistake.

mod event_readers;
pub(super) mod stale;
pub(super) mod unmatched_names;
pub(super) mod warning;
