//! The rows of a view as bars.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use everview_core::{Engine, Key, Row, Timestamp, Value, ViewDefinition};

use super::key::text_from_key;
use super::rows::{is_identifier, text};
use crate::board::mixed_units::MixedUnits;
use crate::session::{Bar, ChartPage, ChartQuery};

#[cfg(test)]
mod tests;

/// The maximum number of rows of a view that is drawn.
const MAX_ROWS: usize = 20_000;

/// The maximum number of bars of a chart over time.
const MAX_TIME_BARS: usize = 2_000;

/// The maximum number of bars of other charts.
const MAX_GROUP_BARS: usize = 12;

/// The time between the bars if there is only one.
const DAY_MS: i64 = 86_400_000;

/// Returns a view as a chart: over time if its first column has times, or else the rows with the
/// largest numbers. Returns nothing if there are no numbers, too many rows, or a row for each of many
/// streams, whose names say nothing.
pub fn chart(engine: &Engine, query: &ChartQuery) -> Option<ChartPage> {
    let view = engine.view(&query.view).filter(|view| view.len() <= MAX_ROWS)?;
    let has_events = is_keyed_by(engine, &query.view, "position");
    if is_keyed_by(engine, &query.view, "subject") && MAX_GROUP_BARS < view.len() {
        return None;
    }
    let columns = view.columns();
    let rows: Vec<_> = view.keyed(0, MAX_ROWS).collect();
    let names = view.key_columns().max(1);
    // A derived view does not say which columns are its key. If the first one is not enough, the key names a bar.
    let firsts: BTreeSet<_> = rows.iter().map(|(_, row)| row.get(..names)).collect();
    let is_ambiguous = firsts.len() < rows.len();
    let is_key = |column: usize| {
        is_ambiguous && rows.iter().all(|(key, row)| key.get(column) == row.get(column))
    };
    let has_numbers = |column: &usize| {
        let known =
            rows.iter().filter_map(|(_, row)| row.get(*column)).find(|cell| !cell.is_null());
        known.is_some_and(|cell| number(cell).is_some())
            && !is_key(*column)
            && !is_identifier(&columns[*column])
    };
    let wanted = columns.iter().position(|name| Some(name) == query.column.as_ref());
    // `revenue_by_region` is about `revenue_cents`.
    let is_named =
        |column: &usize| columns[*column].split('_').next() == query.view.split('_').next();
    let in_rows = MixedUnits::in_rows(view, &rows.iter().map(|(_, row)| row));
    let units = MixedUnits::new(engine);
    // Bars of yen beside bars of dollars would compare nothing.
    let has_one_unit = |column: &usize| in_rows.is_empty() || !units.has(view, *column, &in_rows);
    let proposed = (names..columns.len()).filter(is_named).chain(names..columns.len());
    let column = wanted.into_iter().chain(proposed).filter(has_numbers).find(has_one_unit)?;
    let bar = |(key, row): &(Key, Row)| {
        let value = row.get(column)?;
        let leading = row.get(..names)?;
        let further = key.iter().filter(|part| is_ambiguous && !leading.contains(part));
        let label = leading.iter().chain(further).map(text).collect::<Vec<_>>().join(", ");
        Some(Bar {
            key: text_from_key(key),
            time_ms: row.first().filter(|_| names == 1 && !is_ambiguous).and_then(time),
            label: if has_events { format!("Event #{label}") } else { label },
            value: number(value)?,
            text: text(value),
        })
    };
    let mut bars: Vec<Bar> = rows.iter().filter_map(bar).collect();
    let unit_ms = unit(&bars);
    let most = if unit_ms.is_some() {
        bars.sort_by_key(|bar| bar.time_ms);
        MAX_TIME_BARS
    } else {
        bars.sort_by(|one, other| other.value.total_cmp(&one.value));
        MAX_GROUP_BARS
    };
    // Of a long time, the end is drawn.
    let rest = bars.len().saturating_sub(most);
    if unit_ms.is_some() {
        bars.drain(..rest);
    } else {
        bars.truncate(most);
    }
    Some(ChartPage { column: columns.get(column)?.clone(), unit_ms, bars, rest: rest as u64 })
}

fn is_keyed_by(engine: &Engine, view: &str, key: &str) -> bool {
    engine.definitions().views.iter().any(|(name, definition)| {
        name == view && matches!(definition, ViewDefinition::Table(it) if it.key == [key])
    })
}

/// Returns the least time between two bars, or nothing unless all of them have a time.
fn unit(bars: &[Bar]) -> Option<i64> {
    let mut times = bars.iter().map(|bar| bar.time_ms).collect::<Option<Vec<i64>>>()?;
    times.sort_unstable();
    times.dedup();
    let gaps = times.windows(2).map(|pair| pair[1] - pair[0]);
    (!times.is_empty()).then(|| gaps.min().unwrap_or(DAY_MS))
}

fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Int(_) | Value::Decimal(_) => value.to_string().parse().ok(),
        _ => None,
    }
}

/// Reads a month, a day, an hour, a minute or a moment.
fn time(value: &Value) -> Option<i64> {
    let Value::Text(text) = value else { return None };
    let is_date = text.len() >= 7 && text.as_bytes().get(4) == Some(&b'-');
    let whole = match text.len() {
        7 => format!("{text}-01"),
        13 => format!("{text}:00"),
        _ => text.to_string(),
    };
    let time = whole.parse::<Timestamp>().ok().filter(|_| is_date);
    time.map(Timestamp::millis)
}
