//! Views that are proposed for a log, by what its events contain.
//!
//! A profile of the events names their measures and groups. For a table of limited length,
//! [`propose_table`] puts those into one view with a row for each event, which a board can filter by
//! any column. For a log that may grow without end, [`propose`] keeps only totals.
//!
//! The dashboard's view builder is here too. [`fields()`] samples the fields of each event type,
//! and a [`ViewDraft`] or [`Recipe`] holds the user's choices among them. Every result is ordinary
//! text for a definitions file. The builder stores nothing else: [`Recipe::find`] recovers the
//! choices from the text.

mod draft;
pub(crate) mod fields;
mod meaning;
mod profile;
mod recipe;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Log, Position, Timestamp};

use crate::definitions::ANY_STREAM;
use crate::wire::AUDIT_TYPE;
use draft::toml;
use profile::{DataProfile, GroupColumn};

pub use draft::{EVERY, Group, ViewDraft, Work, field_name, groups};
pub use fields::{fields, fields_of};
pub(crate) use meaning::NumberMeaning;
pub use recipe::{Comparison, Duration, Recipe, Unit, Way};

/// The events whose times are compared.
const TIMES: u64 = 500;

/// The name of the view with a row for each event.
pub(crate) const RECORDS: &str = "records";

/// The maximum number of types of events in which an amount is looked for.
const MAX_TYPES: usize = 12;

/// The maximum number of values of a field by which a growing log is totalled.
const MAX_GROUP_VALUES: usize = 50;

/// Returns definitions for a table: the view `records` with the time, the measures and the groups of
/// each event, and [`ANY_STREAM`] if there are streams or types.
pub fn propose_table(log: &Log) -> String {
    let profile = DataProfile::of(log, EVERY);
    let column = |name: &str, sql: &str| format!("{} = {}\n", recipe::table(name), toml(sql));
    let time = span_ms(log).map(|_| column("time", "time"));
    let measures = profile.measures.iter().map(|it| column(&it.name, &it.sql));
    let groups = profile.groups.iter().map(|it| column(&it.name, &it.sql));
    let columns: String = time.into_iter().chain(measures).chain(groups).collect();
    // Events without a stream are in that of their source.
    let has_streams = log.get(log.head()).is_none_or(|event| event.subject != event.source);
    let generic = if has_streams || 1 < log.streams().count().max(log.types().count()) {
        ANY_STREAM
    } else {
        ""
    };
    format!(
        "# A row for each record. `iif` leaves a cell empty that is no number.\n\n\
         [views.{RECORDS}]\nkey = \"position\"\n[views.{RECORDS}.on.\"*\".set]\n{columns}\n{generic}"
    )
}

/// Returns definitions for a log: up to three views of its own, and [`ANY_STREAM`]. The log is
/// `longer` times as long as what it has so far.
pub fn propose(log: &Log, longer: u64) -> String {
    let longer = i64::try_from(longer).unwrap_or(i64::MAX);
    let span = span_ms(log).map(|span| span.saturating_mul(longer));
    let is_own = |name: &str| !name.starts_with(AUDIT_TYPE) && !name.contains(',');
    let mut types: Vec<_> = log.types().filter(|(name, _)| is_own(name)).collect();
    types.sort_by_key(|(name, count)| (u64::MAX - count, *name));
    let profiles: Vec<_> =
        types.iter().take(MAX_TYPES).map(|(name, _)| (*name, DataProfile::of(log, name))).collect();
    let amounts =
        profiles.iter().filter_map(|(name, profile)| Some((*name, profile.measures.first()?)));
    let amount =
        amounts.filter(|(_, it)| it.meaning().is_amount()).min_by_key(|(_, it)| it.meaning());
    let mut views = BTreeMap::new();
    let mut add_view = |event_type: &str, group: &str, key: &str, set: &str| {
        let (stem, column, value) = match amount.filter(|(name, _)| *name == event_type) {
            Some((_, amount)) => (amount.name.clone(), &*amount.name, &*amount.sql),
            None if event_type == EVERY => ("events".into(), "events", "1"),
            None => (draft::plain(event_type), "events", "1"),
        };
        let name = recipe::table(&format!("{stem}_by_{group}"));
        // A view refuses an event whose key is NULL.
        let text = format!(
            "[views.{name}]\nkey = {}\n\n[views.{name}.on.{}]\n{set}add = {{ {} = {} }}\n\n",
            toml(&format!("coalesce({key}, '(none)')")),
            toml(event_type),
            recipe::table(column),
            toml(value),
        );
        views.entry(name).or_insert(text);
    };
    if let Some(period) = span.map(Group::of_span) {
        for event_type in amount.map(|(name, _)| name).into_iter().chain([EVERY]) {
            add_view(event_type, &period.name(), period.key(), "");
        }
    }
    // Numbers that repeat in the first events are mostly counters, whose view would grow with the log.
    let is_bounded =
        |it: &&GroupColumn| !it.is_number && (2..=MAX_GROUP_VALUES).contains(&it.distinct);
    let grouped = profiles
        .iter()
        .filter_map(|(name, profile)| Some((*name, profile.groups.iter().find(is_bounded)?)));
    if let Some((name, group)) =
        grouped.min_by_key(|(name, _)| amount.is_none_or(|(of, _)| of != *name))
    {
        // A computed key is only called `key`, so a column gives the group its name.
        let set = format!("set = {{ {} = {} }}\n", recipe::table(&group.name), toml(&group.sql));
        add_view(name, &group.name, &group.sql, &set);
    }
    views.into_values().collect::<String>() + ANY_STREAM
}

/// Returns the milliseconds from the earliest event to the latest, if they have times.
fn span_ms(log: &Log) -> Option<i64> {
    let first = log.base().next().get();
    let last = log.head().get();
    let distance = last.saturating_sub(first);
    let positions = (0..=TIMES).map(|part| first + distance * part / TIMES);
    let times = positions.filter_map(|position| log.time(Position::new(position)));
    let times: Vec<i64> = times.map(Timestamp::millis).collect();
    Some(times.iter().max()?.saturating_sub(*times.iter().min()?))
}
