//! The content of numbers, lines, columns and bars.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Found, Row, Timestamp, Value, sql_name};

use super::{BoardTimes, ReadPass};
use crate::board::calendar::{TimeGrain, TimeSpan};
use crate::board::error::TileError;
use crate::board::plan::TilePlan;
use crate::board::times::time_of;
use crate::board::{
    Figure, Kind, Period, Point, Reach, Series, TileComparison, TileContent, TileSpec,
};
use crate::inquiry::rows::text;

/// The maximum number of lines, columns and bars of a tile.
pub(in crate::board) const MAX_LINES: usize = 4;
const MAX_COLUMNS: i64 = 14;
const MAX_BARS: usize = 12;

/// The maximum number of periods of lines over the whole log.
const MAX_PERIODS: i64 = 400;

/// The maximum number of rows that are read for the points of a chart.
const MAX_POINTS: usize = 20_000;

/// The time by which the clock of a writer may be ahead, without its rows counting as future ones.
const CLOCK_SKEW_MS: i64 = 60_000;

/// The values of one group, by the starts of their periods.
type SeriesValues = BTreeMap<i64, Option<f64>>;

/// Returns the number in the last column of a row. The sum of no rows is 0.
fn value_of(plan: &TilePlan, row: &[Value]) -> Result<Option<f64>, TileError> {
    match row.last().unwrap_or(&Value::Null) {
        Value::Null => Ok(plan.is_sum().then_some(0.0)),
        number @ (Value::Int(_) | Value::Decimal(_)) => Ok(number.to_string().parse().ok()),
        other => Err(TileError::NotNumber(text(other))),
    }
}

/// Returns the `SELECT` of the groups, the largest first.
fn ranking_sql(plan: &TilePlan) -> String {
    plan.select(None) + if plan.group.is_some() { "\nORDER BY 2 DESC" } else { "" }
}

fn points(values: &SeriesValues) -> Vec<Point> {
    values.iter().filter_map(|(start, value)| Some((*start, (*value)?))).collect()
}

impl ReadPass<'_> {
    /// Returns the times that the figures of a tile cover, or its chart. That is none for a total.
    pub(super) fn span(&self, tile: &TileSpec) -> Result<Option<TimeSpan>, TileError> {
        if !tile.needs_time() {
            return Ok(None);
        }
        let BoardTimes { now, last, range } = self.times()?;
        let ending =
            |count, time| self.calendar.ending(TimeGrain::Period(self.period), count, time);
        // A period that has just begun would leave the chart almost empty.
        let is_young = (range.from..range.from + self.period.length_ms() / 4).contains(&now);
        Ok(Some(match (tile.kind, tile.reach) {
            _ if self.chosen_span.is_some() => range,
            (Kind::Columns, _) => ending(MAX_COLUMNS, range.from),
            (Kind::Lines, Reach::Period) if is_young => ending(2, range.from),
            (Kind::Lines, Reach::Total | Reach::EachPeriod) => ending(MAX_PERIODS, last),
            _ => range,
        }))
    }

    /// Returns the plan for the rows that a tile counts in a span.
    pub(super) fn plan_in(
        &self,
        tile: &TileSpec,
        span: Option<TimeSpan>,
    ) -> Result<TilePlan, TileError> {
        let plan = self.plan(tile)?;
        let Some(span) = span else { return Ok(plan) };
        plan.period(&self.calendar, self.bounds_grain())?;
        Ok(match tile.reach {
            Reach::Total if !plan.is_sum() => return Err(TileError::NoRunningTotal),
            Reach::Total => plan.before(span.to),
            _ if span == self.times()?.range => plan.bounded(">=", ":from").bounded("<", ":to"),
            _ => plan.within(span),
        })
    }

    /// Returns the largest groups with their numbers, or a row with the number of all rows.
    pub(super) fn ranking(&mut self, plan: &TilePlan) -> Result<Found, TileError> {
        self.select(&ranking_sql(plan), MAX_BARS)
    }

    pub(in crate::board) fn value(&mut self, plan: &TilePlan) -> Result<Option<f64>, TileError> {
        value_of(plan, self.ranking(&plan.ungrouped())?.rows.first().map_or(&[], |row| row))
    }

    fn figure(&self, tile: &TileSpec, span: Option<TimeSpan>, value: Option<f64>) -> Figure {
        let playhead = self.engine.position().get();
        let before = |time: i64| {
            let found = self.engine.log().at_time(Timestamp::from_millis(time - 1));
            found.map_or(0, |at| at.position.get().min(playhead))
        };
        let since_ms = span.filter(|_| tile.reach != Reach::Total).map(|span| span.from);
        let positions = (since_ms.map_or(0, before), span.map_or(playhead, |span| before(span.to)));
        Figure { group: None, value, since_ms, positions }
    }

    /// Returns the `SELECT` with a row for each period and group.
    fn periods_sql(
        &self,
        plan: &TilePlan,
        grain: TimeGrain,
        reach: Reach,
    ) -> Result<String, TileError> {
        let each = plan.select(Some(&plan.period(&self.calendar, grain)?));
        if reach != Reach::Total {
            return Ok(each);
        }
        let group = plan.group.as_ref().map(|group| sql_name(&group.name));
        Ok(format!(
            "SELECT period_start,{}\n  SUM({value}) OVER ({}ORDER BY period_start) AS {value}\nFROM ({each})",
            group.as_ref().map_or_default(|group| format!(" {group},")),
            group.as_ref().map_or_default(|group| format!("PARTITION BY {group} ")),
            value = sql_name(&plan.value_name),
        ))
    }

    /// Returns the values of each group. Without groups, the only one is NULL.
    fn periods(
        &mut self,
        plan: &TilePlan,
        sql: &str,
    ) -> Result<BTreeMap<Value, SeriesValues>, TileError> {
        let found = self.select(sql, MAX_POINTS)?;
        if Some(MAX_POINTS) < found.matching {
            return Err(TileError::Points(MAX_POINTS));
        }
        let mut groups = BTreeMap::<Value, SeriesValues>::new();
        for row in &found.rows {
            let group = if plan.group.is_some() { row[1].clone() } else { Value::Null };
            let start = time_of(&row[0]).ok_or_else(|| TileError::NotTimes(text(&row[0])))?;
            groups.entry(group).or_default().insert(start, value_of(plan, row)?);
        }
        Ok(groups)
    }

    pub(super) fn number(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        let span = self.span(tile)?;
        let plan = self.plan_in(tile, span)?;
        self.shown_sql = plan.select(None);
        let value = self.value(&plan);
        let Some(range) = span else {
            let line = Series { figure: self.figure(tile, span, value?), points: Vec::new() };
            return Ok(TileContent::Number { line, earlier: None, before: Vec::new() });
        };
        let plan = self.plan(tile)?;
        let grain = self.inner_grain();
        let now = self.times()?.now.min(range.to);
        let mut previous = match self.chosen_span {
            Some(_) => TimeSpan { from: self.earlier(range, range.from), to: range.from },
            None => self.calendar.around(TimeGrain::Period(self.period), range.from - 1),
        };
        // If the range begins within a step of the curve, that step would mix its rows with earlier ones.
        let has_earlier_curve = self.calendar.start(grain, range.from) == range.from;
        let from = if has_earlier_curve { previous.from } else { range.from };
        let both = plan.within(TimeSpan { from, to: range.to });
        if now < range.to {
            // Each new bound starts the SELECT anew, so it moves on by whole minutes or seconds.
            let step = grain.length_ms().min(Period::Minute.length_ms());
            let then = self.earlier(range, now);
            previous.to = (then - then.rem_euclid(step) + step).clamp(previous.from, previous.to);
        }
        let (mut comparison, mut earlier) = self.compare(&plan, previous);
        let sql = self.periods_sql(&both, grain, tile.reach);
        let values = sql.and_then(|sql| self.periods(&both, &sql));
        // Only the curves tell whether rows are dated later than now.
        if earlier.is_some() && values == Err(TileError::Later) {
            (comparison, earlier) = (Some(TileComparison::Pending), None);
        }
        let values = values.unwrap_or_default().remove(&Value::Null);
        let last_start = values.as_ref().and_then(|values| values.keys().next_back());
        if last_start.is_some_and(|start| now + CLOCK_SKEW_MS < *start) {
            self.caveats
                .push("Not compared, since it counts rows that are dated later than now.".into());
            (comparison, earlier) = (None, None);
            previous.to = previous.from;
        } else if matches!(comparison, Some(TileComparison::NotCovered { .. })) {
            previous.to = previous.from;
        }
        let curve = |span, last| Some(self.curve(&plan, values.as_ref()?, span, last));
        let value = value?;
        let points = curve(TimeSpan { from: range.from, to: now }, value).unwrap_or_default();
        let mut before = curve(previous, earlier)
            .filter(|_| has_earlier_curve && previous.from < previous.to)
            .unwrap_or_default();
        for (time, _) in &mut before {
            *time = (*time + range.from - previous.from).min(now);
        }
        before.retain(|(time, _)| points.last().is_some_and(|(last, _)| time <= last));
        self.comparison = comparison;
        Ok(TileContent::Number {
            line: Series { figure: self.figure(tile, span, value), points },
            earlier,
            before,
        })
    }

    /// Returns the small curve of a number. That of a sum rises to `last`.
    fn curve(
        &self,
        plan: &TilePlan,
        values: &SeriesValues,
        span: TimeSpan,
        last: Option<f64>,
    ) -> Vec<Point> {
        let starts = self.calendar.starts(self.inner_grain(), span);
        let value = |start| values.get(&start).copied().flatten();
        if !plan.is_sum() {
            return starts.filter_map(|start| Some((start, value(start)?))).collect();
        }
        let sums = starts.scan(0.0, |sum, start| {
            Some((start, core::mem::replace(sum, *sum + value(start).unwrap_or(0.0))))
        });
        sums.chain(last.map(|last| (span.to, last))).collect()
    }

    pub(super) fn lines(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        let mut span = self.span(tile)?.ok_or(TileError::Undated)?;
        let mut plan = self.plan_in(tile, Some(span))?;
        let grain = self.grain(tile);
        self.shown_sql = self.periods_sql(&plan, grain, tile.reach)?;
        self.note_undated(tile)?;
        let Found { mut rows, matching, .. } = self.ranking(&plan)?;
        rows.truncate(MAX_LINES);
        // By their names, so that a line keeps its place in the legend while others overtake it.
        rows.sort();
        let group_of = |row: &Row| row[..row.len() - 1].first().cloned();
        if Some(MAX_BARS) < matching {
            plan = plan.of_groups(&rows.iter().filter_map(group_of).collect::<Vec<_>>());
        }
        let mut groups = self.periods(&plan, &self.periods_sql(&plan, grain, tile.reach)?)?;
        let now = self.times()?.now;
        let starts = || groups.values().flat_map(SeriesValues::keys).copied();
        if tile.reach != Reach::Period && self.chosen_span.is_none() {
            span.from = starts().min().unwrap_or(self.calendar.start(grain, now)).max(span.from);
            let latest = self.engine.log().time(self.engine.position());
            if latest.is_some_and(|time| span.to <= time.millis()) {
                self.caveats.push("Some events are dated after the end of this chart.".into());
            }
        }
        let drawn =
            TimeSpan { from: span.from, to: (starts().fold(now, i64::max) + 1).min(span.to) };
        let starts: Vec<i64> = self.calendar.starts(grain, drawn).collect();
        let whole = self.figure(tile, Some(span), None);
        let line = |row: &Row| {
            let group = group_of(row);
            let values = groups.remove(group.as_ref().unwrap_or(&Value::Null)).unwrap_or_default();
            let figure =
                Figure { group: group.as_ref().map(text), value: value_of(&plan, row)?, ..whole };
            Ok(Series { figure, points: points(&filled(values, &starts, &plan, tile.reach)) })
        };
        Ok(TileContent::Lines {
            times: (span.from, span.to),
            window_ms: (tile.reach != Reach::Total).then_some(grain.length_ms()),
            lines: rows.iter().map(line).collect::<Result<_, TileError>>()?,
            rest: (matching.unwrap_or(0) - rows.len()) as u64,
        })
    }

    /// Notes it if a running total does not end at the total, because a part of that has no time.
    fn note_undated(&mut self, tile: &TileSpec) -> Result<(), TileError> {
        if tile.reach == Reach::Total {
            let undated = self.value(&self.plan(tile)?.bounded("IS", "NULL"));
            if undated.is_ok_and(|sum| sum != Some(0.0)) {
                self.caveats.push("Without the part that has no time.".into());
            }
        }
        Ok(())
    }

    /// Returns the time that each point, column or figure of a tile covers.
    pub(in crate::board) fn grain(&self, tile: &TileSpec) -> TimeGrain {
        let is_within = tile.kind == Kind::Lines && tile.reach == Reach::Period;
        if is_within { self.inner_grain() } else { TimeGrain::Period(self.period) }
    }

    pub(super) fn columns(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        let mut span = self.span(tile)?.ok_or(TileError::Undated)?;
        let plan = self.plan_in(tile, Some(span))?;
        let grain = self.grain(tile);
        let sql = self.periods_sql(&plan, grain, tile.reach)?;
        self.shown_sql.clone_from(&sql);
        self.note_undated(tile)?;
        let values = self.periods(&plan, &sql)?.remove(&Value::Null).unwrap_or_default();
        if self.chosen_span.is_none() {
            span.from = values.keys().next().map_or(span.from, |first| span.from.max(*first));
        }
        let starts: Vec<i64> = self.calendar.starts(grain, span).collect();
        let columns = filled(values, &starts, &plan, tile.reach)
            .into_iter()
            .map(|(start, value)| (start, self.figure(tile, Some(self.column_span(start)), value)));
        Ok(TileContent::Columns(columns.collect()))
    }

    pub(super) fn bars(&mut self, tile: &TileSpec) -> Result<TileContent, TileError> {
        let span = self.span(tile)?;
        let plan = self.plan_in(tile, span)?;
        self.shown_sql = ranking_sql(&plan);
        let Found { rows, matching, .. } = self.ranking(&plan)?;
        let all = self.figure(tile, span, None);
        let bar = |row: &Row| {
            let group = plan.group.is_some().then(|| text(&row[0]));
            Ok(Figure { group, value: value_of(&plan, row)?, ..all })
        };
        let bars: Vec<Figure> = rows.iter().map(bar).collect::<Result<_, TileError>>()?;
        let rest = (matching.unwrap_or(0) - rows.len()) as u64;
        let shown: f64 = bars.iter().filter_map(|bar| bar.value).sum();
        let whole = match rest {
            _ if !plan.is_sum() || bars.iter().any(|bar| bar.value < Some(0.0)) => None,
            0 => Some(shown),
            _ => self.value(&plan)?.filter(|whole| shown <= *whole),
        };
        Ok(TileContent::Bars { bars, rest, whole })
    }
}

/// Returns the values from the first start on, also for the periods without rows.
fn filled(mut values: SeriesValues, starts: &[i64], plan: &TilePlan, reach: Reach) -> SeriesValues {
    for start in starts {
        let running = values.range(..start).next_back().filter(|_| reach == Reach::Total);
        let missing = running.map_or(plan.is_sum().then_some(0.0), |(_, value)| *value);
        values.entry(*start).or_insert(missing);
    }
    values.split_off(starts.first().unwrap_or(&i64::MAX))
}
