//! Views that are proposed for a log, by what its events contain.

mod draft;
mod fields;
mod recipe;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Log, Position, Timestamp};

use crate::definitions::ANY_STREAM;
use crate::wire::AUDIT_TYPE;

pub use draft::{EVERY, Group, ViewDraft, Work, field_name, groups};
pub use fields::{fields, fields_of};
pub use recipe::{Comparison, Duration, Recipe, Unit, Way};

/// The events whose times are compared.
const TIMES: u64 = 500;

/// Returns definitions for a log: up to three views of its own, and [`ANY_STREAM`]. The log is
/// `longer` times as long as what it has so far.
pub fn propose(log: &Log, longer: u64) -> String {
    let longer = i64::try_from(longer).unwrap_or(i64::MAX);
    let span = span_ms(log).map(|span| span.saturating_mul(longer));
    let mut types = fields(log);
    types.retain(|known| !known.event_type.starts_with(AUDIT_TYPE));
    let drafts = ViewDraft::proposed(&types, span);
    let own: String = drafts.iter().map(|draft| draft.text() + "\n").collect();
    format!("{own}{ANY_STREAM}")
}

/// Returns the milliseconds from the earliest event to the latest, if they have times.
fn span_ms(log: &Log) -> Option<i64> {
    let (first, last) = (log.base().next().get(), log.head().get());
    let distance = last.saturating_sub(first);
    let positions = (0..=TIMES).map(|part| first + distance * part / TIMES);
    let times = positions.filter_map(|position| log.time(Position::new(position)));
    let times: Vec<i64> = times.map(Timestamp::millis).collect();
    Some(times.iter().max()?.saturating_sub(*times.iter().min()?))
}
