//! The periods of a time zone, in Rust and in SQL. Times are milliseconds since 1970.

use alloc::format;
use alloc::string::{String, ToString as _};
use core::iter::successors;

use everview_core::{TimeZone, Timestamp, Value, sql_literal};

use super::error::TileError;
use super::times::TimeForm;
use super::{BoardRange, Period};

/// The time that a point or a column of a chart covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TimeGrain {
    Second,
    Period(Period),
}

impl TimeGrain {
    /// Returns the grain of a chart within a period.
    pub(super) const fn within(period: Period) -> Self {
        Self::Period(match period {
            Period::Minute => return Self::Second,
            Period::Hour => Period::Minute,
            Period::Day => Period::Hour,
            Period::Week | Period::Month => Period::Day,
            Period::Year => Period::Month,
        })
    }

    pub(super) const fn name(self) -> &'static str {
        if let Self::Period(period) = self { period.name() } else { "second" }
    }

    /// Returns its usual length.
    pub(super) const fn length_ms(self) -> i64 {
        if let Self::Period(period) = self { period.length_ms() } else { 1_000 }
    }

    pub(super) const fn has_whole_days(self) -> bool {
        Period::Day.length_ms() <= self.length_ms()
    }

    /// Returns a time that leads from a start into the next period, also from a long day or month.
    pub(super) const fn stride_ms(self) -> i64 {
        self.length_ms() * 3 / 2
    }
}

/// The times from `from` up to before `to`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TimeSpan {
    pub(super) from: i64,
    pub(super) to: i64,
}

/// Returns a time as views have it.
pub(super) fn moment(time: i64) -> Value {
    Value::text(&Timestamp::from_millis(time).to_string())
}

#[derive(Debug, Clone)]
pub(super) enum Calendar {
    /// A zone, and its name in SQL.
    Zone(TimeZone, String),
    /// The minutes by which it is ahead of UTC.
    Offset(i16),
}

impl Calendar {
    pub(super) fn of(range: &BoardRange) -> Result<Self, TileError> {
        let Some(name) = &range.zone else { return Ok(Self::Offset(range.ahead_minutes)) };
        let zone = TimeZone::named(name).ok_or_else(|| TileError::Zone(name.clone()))?;
        Ok(Self::Zone(zone, sql_literal(&Value::text(name))))
    }

    pub(super) fn local(&self, time: i64) -> i64 {
        match self {
            Self::Zone(zone, _) => zone.local(Timestamp::from_millis(time)).millis(),
            Self::Offset(minutes) => time + i64::from(*minutes) * 60_000,
        }
    }

    pub(super) fn first_moment(&self, local: i64) -> i64 {
        match self {
            Self::Zone(zone, _) => zone.first_moment(Timestamp::from_millis(local)).millis(),
            Self::Offset(minutes) => local - i64::from(*minutes) * 60_000,
        }
    }

    /// Returns the start of the period with a time.
    pub(super) fn start(&self, grain: TimeGrain, time: i64) -> i64 {
        match grain {
            TimeGrain::Period(period) if grain.has_whole_days() => {
                self.first_moment(period.start(self.local(time)))
            }
            // An hour that the clocks repeat is two periods.
            _ => time - self.local(time).rem_euclid(grain.length_ms()),
        }
    }

    /// Returns the period with a time.
    pub(super) fn around(&self, grain: TimeGrain, time: i64) -> TimeSpan {
        let from = self.start(grain, time);
        TimeSpan { from, to: self.start(grain, from + grain.stride_ms()) }
    }

    /// Returns so many periods, of which the last has a time.
    pub(super) fn ending(&self, grain: TimeGrain, count: i64, time: i64) -> TimeSpan {
        let TimeSpan { from, to } = self.around(grain, time);
        let first = from - (count - 1) * grain.length_ms() + grain.length_ms() / 2;
        TimeSpan { from: self.start(grain, first), to }
    }

    /// Returns the starts of the periods that overlap a span.
    pub(super) fn starts(&self, grain: TimeGrain, span: TimeSpan) -> impl Iterator<Item = i64> {
        let next = move |start: &i64| Some(self.around(grain, *start).to).filter(|it| start < it);
        successors(Some(self.start(grain, span.from)), next)
            .take_while(move |start| *start < span.to)
    }

    /// Returns the same time of the previous period.
    pub(super) fn earlier(&self, period: Period, time: i64) -> i64 {
        if TimeGrain::Period(period).has_whole_days() {
            self.first_moment(period.earlier(self.local(time)))
        } else {
            time - period.length_ms()
        }
    }

    /// Returns SQL for the start of the period with a time.
    pub(super) fn start_sql(&self, grain: TimeGrain, time: &str) -> String {
        let unit = grain.name();
        match self {
            Self::Zone(_, name) => format!("date_trunc('{unit}', {time}, {name})"),
            Self::Offset(0) => format!("date_trunc('{unit}', {time})"),
            Self::Offset(minutes) => {
                let ahead = i32::from(*minutes);
                format!("date_trunc('{unit}', {time}{}){}", plus(ahead), plus(-ahead))
            }
        }
    }

    /// Returns SQL for a time as a moment. A date, or a time without an offset, is a local one.
    pub(super) fn moment_sql(&self, local: &str, form: TimeForm) -> String {
        match self {
            _ if form == TimeForm::Moment => local.into(),
            Self::Zone(_, name) => format!("({local} AT TIME ZONE {name})"),
            Self::Offset(0) => format!("{local}::TIMESTAMPTZ"),
            Self::Offset(minutes) => {
                format!("({local}::TIMESTAMPTZ{})", plus(-i32::from(*minutes)))
            }
        }
    }
}

fn plus(minutes: i32) -> String {
    format!(" {} INTERVAL '{} minutes'", if minutes < 0 { '-' } else { '+' }, minutes.abs())
}
