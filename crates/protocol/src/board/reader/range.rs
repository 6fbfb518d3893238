//! Turns the range that a reader has chosen into bounds, and decides which tiles follow it.

use everview_core::{Position, Timestamp};

use super::{ReadPass, in_calendar};
use crate::board::calendar::{Calendar, TimeGrain, TimeSpan};
use crate::board::error::TileError;
use crate::board::plan::{TilePlan, table};
use crate::board::{BoardSpan, Kind, Period, Reach, TileSpec};

const MINUTE: i64 = Period::Minute.length_ms();
const HOUR: i64 = Period::Hour.length_ms();
const DAY: i64 = Period::Day.length_ms();

/// Returns the bounds of a span.
pub(super) fn bounds(
    span: &BoardSpan,
    calendar: &Calendar,
    now: i64,
) -> Result<TimeSpan, TileError> {
    let midnight = |date: &str| {
        let time = date.parse().ok().filter(|_| date.len() == "2026-01-31".len());
        time.map(Timestamp::millis).ok_or_else(|| TileError::NotDate(date.into()))
    };
    let TimeSpan { from, to } = match span {
        BoardSpan::LastHours(0) | BoardSpan::LastDays(0) => return Err(TileError::EmptySpan),
        // Each new bound starts the SELECTs anew, so the bounds move on by whole minutes.
        BoardSpan::LastHours(hours) => {
            let to = now - now.rem_euclid(MINUTE) + MINUTE;
            TimeSpan { from: to - i64::from(*hours) * HOUR, to }
        }
        BoardSpan::LastDays(days) => {
            calendar.ending(TimeGrain::Period(Period::Day), (*days).into(), now)
        }
        BoardSpan::Dates { first, last } => {
            let first = midnight(first)?;
            let last = midnight(last)?;
            TimeSpan {
                from: calendar.first_moment(first.min(last)),
                to: calendar.first_moment(first.max(last) + DAY),
            }
        }
    };
    Ok(TimeSpan { from: in_calendar(from), to: in_calendar(to) })
}

/// Returns the period into which charts divide a span.
pub(super) const fn step(span: TimeSpan) -> Period {
    match days(span) {
        ..2 => Period::Hour,
        2..100 => Period::Day,
        100..400 => Period::Week,
        400..4_000 => Period::Month,
        _ => Period::Year,
    }
}

/// Returns the nearest number of days, since a day may have 23 or 25 hours.
const fn days(span: TimeSpan) -> i64 {
    (span.to - span.from + DAY / 2) / DAY
}

impl ReadPass<'_> {
    /// Returns the time that each point within the range covers.
    pub(super) const fn inner_grain(&self) -> TimeGrain {
        if self.chosen_span.is_some() {
            TimeGrain::Period(self.period)
        } else {
            TimeGrain::within(self.period)
        }
    }

    /// Returns the precision that the times of rows need, to be inside or outside of the range.
    pub(super) const fn bounds_grain(&self) -> TimeGrain {
        TimeGrain::Period(match self.chosen_span {
            None => self.period,
            Some(BoardSpan::LastHours(_)) => Period::Minute,
            Some(_) => Period::Day,
        })
    }

    /// Returns the same time of the range before this one.
    pub(super) fn earlier(&self, range: TimeSpan, time: i64) -> i64 {
        match self.chosen_span {
            None => self.calendar.earlier(self.period, time),
            Some(BoardSpan::LastHours(_)) => time - (range.to - range.from),
            Some(_) => self.calendar.first_moment(self.calendar.local(time) - days(range) * DAY),
        }
    }

    /// Returns the times that a column covers. A span may cut its first and its last one short.
    pub(super) fn column_span(&self, start: i64) -> TimeSpan {
        let whole = self.calendar.around(TimeGrain::Period(self.period), start);
        let range = self.times.filter(|_| self.chosen_span.is_some()).map_or(whole, |it| it.range);
        TimeSpan { from: whole.from.max(range.from), to: whole.to.min(range.to) }
    }

    /// Returns a tile as it is read: within a span, a total covers only that span if its rows can be dated.
    pub(super) fn in_range(&self, tile: &TileSpec) -> TileSpec {
        let limited = TileSpec { reach: Reach::Period, ..tile.clone() };
        let is_limited = self.chosen_span.is_some()
            && self.times.is_some()
            && match tile.kind {
                Kind::Number | Kind::Bars => {
                    self.plan(&limited).is_ok_and(|plan| self.can_limit(&plan))
                }
                Kind::Lines | Kind::Columns => tile.reach != Reach::Total,
                Kind::Table | Kind::Query => false,
            };
        if is_limited { limited } else { tile.clone() }
    }

    fn can_limit(&self, plan: &TilePlan) -> bool {
        // Streams move from group to group, so the changes of a group are no part of its total.
        let is_part = !plan.conditions.is_empty()
            || plan.group.as_ref().is_some_and(|group| group.name != "subject");
        let has_moving_rows =
            is_part && table(self.engine, &plan.view).is_some_and(|it| it.key == ["subject"]);
        let lacks_events = self.engine.log().earliest() != Position::START;
        plan.period(&self.calendar, self.bounds_grain()).is_ok()
            && !(plan.reads_changes() && (has_moving_rows || lacks_events))
    }
}
