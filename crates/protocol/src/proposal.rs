//! Views that are proposed for a log, by what its events contain.
//!
//! A profile of the events names their measures and groups. For a table of limited length,
//! [`propose_table`] puts those into one view with a row for each event, which a board can filter by
//! any column. For a log that may grow without end, [`propose`] keeps only totals. An amount is never
//! totalled across currencies or units: `units` finds the field that names them, and each gets a column.
//!
//! In the table, a quantity and a price without a total also give `revenue`. The six most frequent units get a column,
//! such as `amount_in_USD`, and a running total gets none. The totals are `events_by_type`, `streams`, and one view each
//! for the time and for up to three groups. They total an amount that has a unit only under such names.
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
mod running_total;
mod units;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Definitions, Log, Position, Timestamp, ViewDefinition};

use draft::toml;
use everview_sync::definitions::ANY_STREAM;
use profile::{DataProfile, GroupColumn, MeasureColumn};

pub use draft::{EVERY, Group, ViewDraft, Work, field_name, groups};
pub use fields::{fields, fields_of};
pub(crate) use meaning::NumberMeaning;
pub use recipe::{Comparison, Duration, Recipe, Unit, Way};
pub(crate) use units::{Dimension, UnitField, has_own_unit};

/// The line of the views of [`ANY_STREAM`] that counts an event.
const ADD_EVENT: &str = "add = { events = \"1\" }";

/// The events whose times are compared.
const TIMES: u64 = 500;

/// The name of the view with a row for each event.
pub(crate) const RECORDS: &str = "records";

/// The names of the views of [`ANY_STREAM`].
pub(crate) const GENERIC_VIEWS: [&str; 2] = ["streams", "events_by_type"];

/// The beginning of the names of the views with totals.
pub(crate) const TOTALS_PREFIX: &str = "events_by_";

/// The maximum number of fields by which a growing log is totalled.
const MAX_TOTALLED_GROUPS: usize = 3;

/// The maximum number of values of a field by which a growing log is totalled.
const MAX_GROUP_VALUES: usize = 50;

/// Returns definitions for a table: the view `records` with the time, the measures and the groups of
/// each event, and [`ANY_STREAM`] if there are streams or types.
pub fn propose_table(log: &Log) -> String {
    let profile = DataProfile::of(log);
    let column = |name: &str, sql: &str| format!("{} = {}\n", recipe::table(name), toml(sql));
    let time = span_ms(log).map(|_| column("time", "time"));
    let mixed = profile.measures.iter().filter(|it| it.is_mixed());
    let parts: Vec<_> = mixed.flat_map(MeasureColumn::by_unit).collect();
    let measures = profile.measures.iter().chain(&parts).map(|it| column(&it.name, &it.sql));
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

/// Returns definitions for a log: its events and their amounts by time, by up to three groups, and as in
/// [`ANY_STREAM`]. The log is `longer` times as long as what it has so far.
pub fn propose(log: &Log, longer: u64) -> String {
    let longer = i64::try_from(longer).unwrap_or(i64::MAX);
    let profile = DataProfile::of(log);
    let sum = |it: MeasureColumn| format!(", {} = {}", recipe::table(&it.name), toml(&it.sql));
    // Later events may bring another unit, so even a single one is spelled out.
    let totals = |measure: &MeasureColumn| match measure.by_unit() {
        parts if parts.is_empty() && measure.has_total && !measure.is_mixed() => {
            Vec::from([measure.clone()])
        }
        parts => parts,
    };
    let sums: String = profile.measures.iter().flat_map(totals).map(sum).collect();
    let add = format!("add = {{ events = \"1\"{sums} }}");
    let mut views = BTreeMap::new();
    let mut add_view = |group: &str, key: &str, set: &str| {
        let name = recipe::table(&format!("{TOTALS_PREFIX}{group}"));
        // A view refuses an event whose key is NULL.
        let key = toml(&format!("coalesce({key}, '(none)')"));
        let text = format!("[views.{name}]\nkey = {key}\n[views.{name}.on.\"*\"]\n{set}{add}\n\n");
        views.entry(name).or_insert(text);
    };
    if let Some(period) = span_ms(log).map(|span| Group::of_span(span.saturating_mul(longer))) {
        add_view(&period.name(), period.key(), "");
    }
    // Numbers that repeat in the first events are mostly counters, whose view would grow with the log.
    let is_bounded =
        |it: &&GroupColumn| !it.is_number && (2..=MAX_GROUP_VALUES).contains(&it.distinct);
    let groups = profile.groups.iter().filter(|it| it.name != "type").filter(is_bounded);
    for group in groups.take(MAX_TOTALLED_GROUPS) {
        // A computed key is only called `key`, so a column gives the group its name.
        let set = format!("set = {{ {} = {} }}\n", recipe::table(&group.name), toml(&group.sql));
        add_view(&group.name, &group.sql, &set);
    }
    views.into_values().collect::<String>() + &ANY_STREAM.replace(ADD_EVENT, &add)
}

/// Returns true if a view is one of those that are proposed for any log, and not a user's own.
pub fn is_proposed(definitions: &Definitions, view: &str) -> bool {
    let Some(ViewDefinition::Table(table)) = definitions.view(view) else { return false };
    // A table has no totals but those by type.
    let is_total = view.starts_with(TOTALS_PREFIX) && definitions.view(RECORDS).is_none();
    (view == RECORDS || GENERIC_VIEWS.contains(&view) || is_total)
        && table.on.iter().all(|(types, _)| types == "*")
}

/// The columns of the proposed views for an amount that nearly all events have, and whose sum means something.
#[derive(Default)]
pub(crate) struct PlainAmount {
    /// The columns that may have all of it, if it has at most one unit.
    pub(crate) whole: Vec<String>,
    /// Its columns for each unit, if it has several.
    pub(crate) parts: Vec<String>,
}

impl PlainAmount {
    pub(crate) fn of(log: &Log) -> Self {
        let mut measures = DataProfile::of(log).measures.into_iter();
        let found = measures.find(|it| it.meaning().is_amount() && it.has_total && it.is_common);
        let Some(amount) = found else { return Self::default() };
        let mut names: Vec<String> = amount.by_unit().into_iter().map(|it| it.name).collect();
        if amount.is_mixed() {
            return Self { whole: Vec::new(), parts: names };
        }
        names.push(amount.name);
        Self { whole: names, parts: Vec::new() }
    }
}

/// Returns the paths of the numbers that the latest events have in several units, each with the field that names these.
pub(crate) fn mixed_fields(log: &Log) -> Vec<(String, UnitField)> {
    let (_, fields) = fields::sampled_values(log, units::MAX_SEARCHED);
    units::units_of(&fields, log).into_iter().filter(|(_, unit)| unit.is_mixed()).collect()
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
