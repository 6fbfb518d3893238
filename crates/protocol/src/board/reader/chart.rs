//! The content of numbers, lines, columns and bars.

use alloc::rc::Rc;
use alloc::vec::Vec;

use everview_core::Value;

use super::{Pass, Times};
use crate::board::levels::{Level, Miss, view};
use crate::board::{Divisor, Figure, Measure, Point, Reach, Series, TileContent};
use crate::inquiry::rows::text;

/// The most points of a chart over the whole log, and of the small curve of a number.
const CHART_POINTS: i64 = 160;
const CURVE_POINTS: i64 = 40;

/// The most lines, columns and bars of a tile.
const LINES: usize = 4;
const COLUMNS: usize = 14;
const BARS: usize = 12;

/// A level at a position, and the one since which growth is counted.
#[derive(Clone)]
struct Growth {
    level: Rc<Level>,
    since: Option<(i64, Rc<Level>)>,
    positions: (u64, u64),
}

impl Growth {
    fn new((to, level): (u64, Rc<Level>), since: Option<(i64, (u64, Rc<Level>))>) -> Self {
        let from = since.as_ref().map_or(0, |(_, (position, _))| *position);
        Self { level, since: since.map(|(time, (_, level))| (time, level)), positions: (from, to) }
    }

    fn value(&self, measure: &Measure, group: Option<&Value>) -> Option<f64> {
        let before = self.since.as_ref().map(|(_, level)| level.of(group));
        self.level.of(group).with(before.unwrap_or_default(), false).value(measure)
    }

    fn figure(&self, measure: &Measure, group: Option<&Value>) -> Figure {
        Figure {
            group: group.map(text),
            value: self.value(measure, group),
            since_ms: self.since.as_ref().map(|(time, _)| *time),
            positions: self.positions,
        }
    }

    /// Returns the groups, or only all rows together if the measure has none.
    fn groups(&self, measure: &Measure) -> Vec<Option<&Value>> {
        if measure.by.is_none() {
            return [None].into();
        }
        let earlier = self.since.iter().flat_map(|(_, level)| level.0.keys());
        let gone = earlier.filter(|group| !self.level.0.contains_key(group));
        self.level.0.keys().chain(gone).map(Some).collect()
    }
}

/// The time from which the points of a curve count growth.
#[derive(Clone, Copy)]
enum Since {
    Beginning,
    Time(i64),
    /// So many milliseconds before each point.
    Window(i64),
}

impl Since {
    const fn time(self, point: i64) -> Option<i64> {
        match self {
            Self::Beginning => None,
            Self::Time(time) => Some(time),
            Self::Window(window) => Some(point - window),
        }
    }
}

/// Returns the times from `from` up to `to`, a step apart.
fn steps(from: i64, to: i64, step: i64) -> Vec<i64> {
    (0..=(to - from).div_euclid(step)).map(|count| from + count * step).collect()
}

/// Returns up to `most` times over the whole log, as far as the playhead. They stay the same while
/// the log grows, until it is twice as long.
fn over_log(times: Times, most: i64) -> Vec<i64> {
    let mut step = times.period.step_ms();
    while most < (times.last - times.first) / step {
        step *= 2;
    }
    steps(times.first - times.first.rem_euclid(step) + step, times.now, step)
}

/// Returns the time from which a figure counts growth; none for a total.
fn counted_from(reach: Reach, times: Option<Times>) -> Option<i64> {
    times.filter(|_| reach != Reach::Total).map(|times| times.start(times.now))
}

fn points(curve: &[(i64, Growth)], measure: &Measure, group: Option<&Value>) -> Vec<Point> {
    curve.iter().filter_map(|(time, growth)| Some((*time, growth.value(measure, group)?))).collect()
}

impl Pass<'_> {
    /// Returns the growth up to a position, or the total if the log has forgotten the time.
    fn growth(&mut self, measure: &Measure, since: Option<i64>, to: u64) -> Result<Growth, Miss> {
        let level = self.level(measure, to)?;
        let from = since.and_then(|time| Some((time, self.before(time)?.min(to))));
        let since = from.map(|(time, from)| Ok((time, (from, self.level(measure, from)?))));
        Ok(Growth::new((to, level), since.transpose()?))
    }

    /// Returns the growth before a time if it is known, and otherwise notes it as wanted.
    fn sampled(&mut self, measure: &Measure, since: Option<i64>, time: i64) -> Option<Growth> {
        let level = self.sample(measure, time);
        let since = match since {
            Some(since) => Some((since, self.sample(measure, since)?)),
            None => None,
        };
        Some(Growth::new(level?, since))
    }

    /// Returns the growth before some times, and then `last`. Returns nothing while a part is
    /// wanted, since a straight line would stand for it.
    fn curve(
        &mut self,
        measure: &Measure,
        (times, since): (Vec<i64>, Since),
        last: (i64, &Growth),
    ) -> Vec<(i64, Growth)> {
        let (mut curve, mut is_whole) = (Vec::new(), true);
        for time in times {
            match self.sampled(measure, since.time(time), time) {
                Some(growth) => curve.push((time, growth)),
                None => is_whole &= self.before(since.time(time).unwrap_or(time)).is_none(),
            }
        }
        curve.push((last.0, last.1.clone()));
        if is_whole { curve } else { Vec::new() }
    }

    pub(super) fn number(
        &mut self,
        measure: &Measure,
        reach: Reach,
        times: Option<Times>,
    ) -> Result<TileContent, Miss> {
        let start = counted_from(reach, times);
        let now = self.growth(measure, start, self.playhead)?;
        let mut line = Series { figure: now.figure(measure, None), points: Vec::new() };
        let Some(times) = times else {
            return Ok(TileContent::Number { line, earlier: None, before: Vec::new() });
        };
        let (start, then) = (line.figure.since_ms, times.earlier());
        let earlier_start = start.map(|_| times.start(then));
        let position = self.before(then + 1).filter(|_| times.first <= then);
        let earlier = position.map(|position| self.growth(measure, earlier_start, position));
        let earlier = earlier.transpose()?.filter(|it| it.since.is_some() == start.is_some());
        let step = 2 * times.period.step_ms();
        let within = |start: i64, end: i64| (steps(start, end, step), Since::Time(start));
        let grid = start.map(|start| within(start, times.now));
        let grid = grid.unwrap_or_else(|| (over_log(times, CURVE_POINTS), Since::Beginning));
        line.points = points(&self.curve(measure, grid, (times.now, &now)), measure, None);
        let mut before = Vec::new();
        if let (Some(start), Some(from), Some(earlier)) = (start, earlier_start, &earlier) {
            self.prepare(measure, times, 1);
            before =
                points(&self.curve(measure, within(from, then), (then, earlier)), measure, None);
            for (time, _) in &mut before {
                *time += start - from;
            }
        }
        let earlier = earlier.and_then(|earlier| earlier.value(measure, None));
        Ok(TileContent::Number { line, earlier, before })
    }

    pub(super) fn lines(
        &mut self,
        measure: &Measure,
        reach: Reach,
        times: Times,
    ) -> Result<TileContent, Miss> {
        let window = match reach {
            Reach::Total => None,
            Reach::Period => Some(times.period.window_ms()),
            Reach::EachPeriod => Some(times.period.length_ms()),
        };
        let now = self.growth(measure, window.map(|window| times.now - window), self.playhead)?;
        let window_ms = window.filter(|_| now.since.is_some());
        let (ends, grid) = if reach == Reach::Period {
            self.prepare(measure, times, now.level.0.len());
            let (start, end, step) = (times.start(times.now), times.end(), times.period.step_ms());
            // A period that has just begun would leave the chart almost empty.
            let is_young = times.first < start && times.now - start < (end - start) / 4;
            let back = if is_young { (end - start) * 2 / 3 / step * step } else { 0 };
            ((start - back, end - back), steps(start - back, times.now, step))
        } else {
            ((times.first, times.last), over_log(times, CHART_POINTS))
        };
        let since = window_ms.map_or(Since::Beginning, Since::Window);
        let curve = self.curve(measure, (grid, since), (times.now, &now));
        // By their totals, so that a line keeps its look while others cross it.
        let mut groups = now.groups(measure);
        groups.sort_by_key(|group| core::cmp::Reverse(now.level.of(*group).sum));
        let rest = groups.len().saturating_sub(LINES) as u64;
        let line = |group: Option<&Value>| Series {
            figure: now.figure(measure, group),
            points: points(&curve, measure, group),
        };
        let lines = groups.into_iter().take(LINES).map(line).collect();
        Ok(TileContent::Lines { times: ends, window_ms, lines, rest })
    }

    pub(super) fn columns(
        &mut self,
        measure: &Measure,
        reach: Reach,
        times: Times,
    ) -> Result<TileContent, Miss> {
        let since = |start: i64| (reach != Reach::Total).then_some(start);
        let mut start = times.start(times.now);
        let now = self.growth(measure, since(start), self.playhead)?;
        let (mut columns, mut is_whole) = (Vec::from([(start, now.figure(measure, None))]), true);
        while columns.len() < COLUMNS && times.first < start {
            let end = start;
            start = times.start(end - 1);
            if self.before(start).is_none() {
                break;
            }
            let growth = self.sampled(measure, since(start), end);
            is_whole &= growth.is_some();
            columns.push((start, growth.map(|it| it.figure(measure, None)).unwrap_or_default()));
        }
        columns.reverse();
        if is_whole { Ok(TileContent::Columns(columns)) } else { Err(Miss::Later) }
    }

    pub(super) fn bars(
        &mut self,
        measure: &Measure,
        reach: Reach,
        times: Option<Times>,
    ) -> Result<TileContent, Miss> {
        let now = match self.growth(measure, counted_from(reach, times), self.playhead) {
            Err(Miss::Many) => {
                let view = view(self.engine, &measure.view)?;
                self.allowance.spend(view.len() as u64)?;
                Growth::new((self.playhead, Rc::new(Level::scan(view, measure)?)), None)
            }
            other => other?,
        };
        let value = |group| (now.value(measure, group).unwrap_or(f64::NEG_INFINITY), group);
        let mut groups: Vec<_> = now.groups(measure).into_iter().map(value).collect();
        groups.sort_by(|one, other| other.0.total_cmp(&one.0));
        let has_shares = measure.per == Divisor::One && groups.iter().all(|group| 0.0 <= group.0);
        Ok(TileContent::Bars {
            bars: groups.iter().take(BARS).map(|(_, group)| now.figure(measure, *group)).collect(),
            rest: groups.len().saturating_sub(BARS) as u64,
            whole: now.value(measure, None).filter(|_| has_shares),
        })
    }
}
