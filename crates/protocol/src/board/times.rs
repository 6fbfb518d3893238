//! The times in the rows of a view and in a log, judged from samples.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{ColumnType, Log, Position, Row, Timestamp, Value, View};

use super::calendar::TimeSpan;

/// The number of rows or events in a sample.
const SAMPLE: u8 = 100;

/// A column with times.
#[derive(Debug, Clone)]
pub(super) struct TimeColumn {
    pub(super) name: String,
    pub(super) form: TimeForm,
    /// Some of its times, in milliseconds since 1970.
    pub(super) sample: Vec<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimeForm {
    Date,
    /// A time of day without an offset.
    Local,
    Moment,
}

/// Returns the time in a cell, in milliseconds since 1970.
pub(super) fn time_of(value: &Value) -> Option<i64> {
    let Value::Text(text) = value else { return None };
    let is_date = text.as_bytes().get(4) == Some(&b'-') && text.len() >= 10;
    is_date.then(|| text.parse().ok().map(Timestamp::millis))?
}

fn form_of(value: &Value) -> TimeForm {
    match value {
        Value::Text(text) if text.len() == 10 => TimeForm::Date,
        Value::Text(text) if !text.bytes().skip(10).any(|it| b"Zz+-".contains(&it)) => {
            TimeForm::Local
        }
        _ => TimeForm::Moment,
    }
}

/// Returns the columns that are declared as times or have only times. `wanted` also counts while it has no value.
pub(super) fn time_columns(view: View<'_>, wanted: Option<&str>) -> Vec<TimeColumn> {
    let rows: Vec<Row> = view.sample(SAMPLE.into()).collect();
    let mut columns = Vec::new();
    for (index, (name, declared)) in view.columns().iter().zip(view.column_types()).enumerate() {
        let cells = || rows.iter().map(|row| &row[index]).filter(|cell| !cell.is_null());
        let Some(sample) = cells().map(time_of).collect::<Option<Vec<_>>>() else { continue };
        if !sample.is_empty() || declared == Some(ColumnType::Time) || wanted == Some(name) {
            let form = cells().map(form_of).max().unwrap_or(TimeForm::Moment);
            columns.push(TimeColumn { name: name.clone(), form, sample });
        }
    }
    columns
}

/// Returns the times of some events, from the first one to the last.
pub(super) fn log_sample(log: &Log) -> Vec<i64> {
    let first = log.base().next().get();
    let events = log.head().get().saturating_sub(first);
    let parts = events.clamp(1, SAMPLE.into());
    let positions = (0..=parts).map(|part| Position::new(first + events * part / parts));
    positions.filter_map(|position| log.time(position)).map(Timestamp::millis).collect()
}

/// Returns the span of some times, without the outermost ones, which may come from a wrong clock.
pub(super) fn usual_span(mut times: Vec<i64>) -> Option<TimeSpan> {
    times.sort_unstable();
    let outermost = (times.len() + 20) / 30;
    Some(TimeSpan { from: *times.get(outermost)?, to: times[times.len() - 1 - outermost] })
}

/// Returns the latest time of the events up to a position. A time far beyond all others does not count.
pub(super) fn time_at(log: &Log, position: Position) -> Option<i64> {
    const WEEK: i64 = super::Period::Week.length_ms();
    let position = position.max(log.base().next());
    let usual = usual_span(log_sample(log));
    let Some((latest, _)) = log.latest_up_to(position) else { return usual.map(|it| it.from) };
    let limit = usual.map_or(i64::MAX, |it| it.to + (it.to - it.from).max(WEEK));
    let recent = (0..SAMPLE).map(|back| Position::new(position.get().saturating_sub(back.into())));
    let times = recent.filter_map(|position| log.time(position)).chain([latest]);
    times.map(Timestamp::millis).filter(|time| *time <= limit).max().or(Some(latest.millis()))
}
