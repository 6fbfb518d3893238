//! Where the parts of a chart lie. Places are in percent of its width and height.
//!
//! This module computes SVG paths and labels: bars here, and lines in `lines`. `component/chart.rs`
//! draws them.

use core::fmt::Write as _;

use everview_protocol::board::Unit;
use everview_protocol::session::{Bar, ChartPage};

use super::axis::float;
use super::date::{DAY_MS, Date};
use super::tick::dates;
use super::unit::{cell, short, signs_for, words};

pub(crate) mod lines;
#[cfg(test)]
mod tests;

/// The share of its place that a bar fills.
const FILLED: f64 = 0.76;

/// The days over which the line averages, and the fewest bars with a line.
const AVERAGED: usize = 7;
const LINE: usize = 30;

/// The fewest places of a chart, so that few bars are not broad.
const FEWEST: usize = 5;

/// The least distance between two texts below the chart.
const APART: f64 = 8.0;

/// The place from which on the words of a bar or a flag stand to its left.
pub(crate) const LATE: f64 = 60.0;

/// A chart, ready to be drawn.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Chart {
    /// The outline of all bars but the one that is pointed out.
    pub(crate) bars: String,
    /// The outline of that one.
    pub(crate) here: String,
    /// The average of the days around each bar.
    pub(crate) average: Option<String>,
    /// Lines over time: each over the periods that have ended, and on to the one that has not.
    pub(crate) lines: Vec<[String; 2]>,
    /// The colour of each line.
    pub(crate) colours: Vec<usize>,
    /// Round values, with their heights from the top.
    pub(crate) values: Vec<(f64, String)>,
    /// Dates, with their places.
    pub(crate) names: Vec<(f64, String)>,
    /// The place from which on the log has not been read yet.
    pub(crate) not_yet: Option<f64>,
    /// The bar that is pointed out.
    pub(crate) pointed: Option<LabelledBar>,
}

/// The way in which the texts of a chart are written and placed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LabelStyle {
    pub(crate) unit: Unit,
    /// The least distance between two texts below the chart.
    pub(crate) apart: f64,
    /// The milliseconds by which the time zone is ahead of UTC.
    pub(crate) ahead: i64,
}

/// A bar with its words.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct LabelledBar {
    pub(crate) key: String,
    pub(crate) name: String,
    pub(crate) value: String,
    /// Its place.
    pub(crate) at: f64,
    /// True if its words stand to its left.
    pub(crate) is_late: bool,
}

/// The place of each bar.
struct BarPlaces {
    /// The left end of the first place and the width of one.
    from: i64,
    unit: i64,
    count: f64,
    is_time: bool,
}

impl BarPlaces {
    fn of(page: &ChartPage, end_ms: Option<i64>) -> Self {
        let times = page.bars.first().zip(page.bars.last());
        let times = times.and_then(|(first, last)| Some((first.time_ms?, last.time_ms?)));
        if let (Some(unit), Some((from, to))) = (page.unit_ms, times) {
            let unit = unit.max(1);
            let last = to.max(end_ms.unwrap_or(to));
            let count = (last - from).div_euclid(unit) + 1;
            Self { from, unit, count: float(count.unsigned_abs()), is_time: true }
        } else {
            let count = page.bars.len().max(FEWEST) as u64;
            Self { from: 0, unit: 1, count: float(count), is_time: false }
        }
    }

    fn left(&self, bar: &Bar, index: usize) -> f64 {
        let place = match bar.time_ms.filter(|_| self.is_time) {
            Some(time) => {
                float((time - self.from).unsigned_abs()) / float(self.unit.unsigned_abs())
            }
            None => float(index as u64),
        };
        place / self.count * 100.0
    }

    fn width(&self) -> f64 {
        100.0 / self.count
    }
}

impl Chart {
    /// Lays out a chart. `end_ms` is the time of the log's last event, and `key` that of the row to
    /// point out; without it, this is the one with the largest value.
    pub(crate) fn new(page: &ChartPage, end_ms: Option<i64>, key: Option<&str>) -> Self {
        let unit = Unit::of_column(&page.column);
        Self::with_label_style(page, end_ms, key, LabelStyle { unit, apart: APART, ahead: 0 })
    }

    /// Does the same with another unit, or for another size.
    pub(crate) fn with_label_style(
        page: &ChartPage,
        end_ms: Option<i64>,
        key: Option<&str>,
        label_style: LabelStyle,
    ) -> Self {
        let places = BarPlaces::of(page, end_ms);
        let values = page.bars.iter().map(|bar| bar.value);
        let most = values.clone().fold(0.0, f64::max);
        let least = values.fold(0.0, f64::min);
        let height = (most - least).max(f64::MIN_POSITIVE);
        let top = |value: f64| (most - value) / height * 100.0;
        let chosen = page.bars.iter().position(|bar| Some(bar.key.as_str()) == key);
        let chosen = chosen.or_else(|| largest(page));
        let mut chart =
            Self { values: round_values((least, most), label_style.unit, top), ..Self::default() };
        for (index, bar) in page.bars.iter().enumerate() {
            let left = places.left(bar, index) + places.width() * (1.0 - FILLED) / 2.0;
            let right = left + places.width() * FILLED;
            let outline = if Some(index) == chosen { &mut chart.here } else { &mut chart.bars };
            // Writing to a String cannot fail.
            let _ = write!(
                outline,
                "M{left:.2} {:.1}V{:.1}H{right:.2}V{:.1}z",
                top(0.0),
                top(bar.value),
                top(0.0)
            );
        }
        chart.pointed =
            chosen.and_then(|index| Some((index, page.bars.get(index)?))).map(|(index, bar)| {
                let at = places.left(bar, index) + places.width() / 2.0;
                let name = name(bar, page.unit_ms);
                LabelledBar {
                    key: bar.key.clone(),
                    name,
                    value: cell(&bar.text, label_style.unit),
                    at,
                    is_late: LATE < at,
                }
            });
        if page.unit_ms == Some(DAY_MS) && LINE <= page.bars.len() {
            chart.average = Some(average(page, &places, top));
        }
        if let Some(last) = page.bars.last().filter(|_| places.is_time) {
            let end = places.left(last, 0) + places.width();
            chart.not_yet = (end_ms.is_some() && end < 99.0).then_some(end);
        }
        if places.is_time {
            #[expect(clippy::cast_possible_truncation, reason = "a few thousand places")]
            let end = places.from + places.unit * (places.count as i64);
            chart.names = time_names(places.from, end, places.unit.min(DAY_MS), label_style.apart);
        }
        chart
    }

    /// Returns the bar at a place.
    pub(crate) fn bar_at(page: &ChartPage, end_ms: Option<i64>, percent: f64) -> Option<String> {
        let places = BarPlaces::of(page, end_ms);
        let far = |bar: &(usize, &Bar)| {
            (places.left(bar.1, bar.0) + places.width() / 2.0 - percent).abs()
        };
        let nearest =
            page.bars.iter().enumerate().min_by(|one, other| far(one).total_cmp(&far(other)));
        nearest.map(|(_, bar)| bar.key.clone())
    }
}

/// Returns the index of the largest value, the first one of several.
fn largest(page: &ChartPage) -> Option<usize> {
    let largest = page.bars.iter().enumerate().rev();
    largest.max_by(|(_, one), (_, other)| one.value.total_cmp(&other.value)).map(|(index, _)| index)
}

/// Returns the sentence that a chart is about.
pub(crate) fn sentence(page: &ChartPage) -> Option<(String, String)> {
    let largest = page.bars.get(largest(page)?)?;
    if page.bars.len() < 2 {
        return None;
    }
    let column = words(&page.column);
    let name = name(largest, page.unit_ms);
    let is_tied = page.bars.iter().filter(|bar| largest.value <= bar.value).count() > 1;
    let verb = if is_tied { "ties for" } else { "has" };
    Some((
        format!("{name} {verb} the most {column}:"),
        cell(&largest.text, Unit::of_column(&page.column)),
    ))
}

/// Returns the name of the time from one bar to the next.
pub(crate) const fn unit_name(unit_ms: i64) -> &'static str {
    match unit_ms {
        ..3_600_000 => "minute",
        3_600_000..DAY_MS => "hour",
        DAY_MS..604_800_000 => "day",
        604_800_000..2_419_200_000 => "week",
        _ => "month",
    }
}

/// Returns the name of a bar: its date, or that of its row.
pub(crate) fn name(bar: &Bar, unit_ms: Option<i64>) -> String {
    match (bar.time_ms, unit_ms) {
        (Some(time), Some(unit)) if unit < DAY_MS => {
            let date = Date::of(time);
            format!("{}, {}", date.short(), date.minute())
        }
        (Some(time), Some(unit)) if unit < 28 * DAY_MS => Date::of(time).long(),
        (Some(time), Some(_)) => {
            let date = Date::of(time);
            format!("{} {}", date.month_name(), date.year)
        }
        _ => bar.label.clone(),
    }
}

/// Returns the average of the days up to each bar, as a line.
fn average(page: &ChartPage, places: &BarPlaces, top: impl Fn(f64) -> f64) -> String {
    let mut line = String::new();
    let Some(first) = page.bars.first().and_then(|bar| bar.time_ms) else { return line };
    let of_day = |day: i64| {
        let found = page.bars.binary_search_by_key(&Some(day), |bar| bar.time_ms);
        found.ok().and_then(|index| page.bars.get(index)).map_or(0.0, |bar| bar.value)
    };
    let last = page.bars.last().and_then(|bar| bar.time_ms).unwrap_or(first);
    let mut day = first + (AVERAGED as u64).cast_signed() * DAY_MS - DAY_MS;
    while day <= last {
        let days = (0..AVERAGED as u64).map(|back| of_day(day - back.cast_signed() * DAY_MS));
        let mean = days.sum::<f64>() / float(AVERAGED as u64);
        let at = (float((day - places.from).unsigned_abs()) / float(places.unit.unsigned_abs())
            + 0.5)
            / places.count
            * 100.0;
        let step = if line.is_empty() { 'M' } else { 'L' };
        // Writing to a String cannot fail.
        let _ = write!(line, "{step}{at:.2} {:.1}", top(mean));
        day += DAY_MS;
    }
    line
}

/// Returns the distance between up to four values that are round in the unit in which they are shown.
fn round_step(least: f64, most: f64, unit: Unit) -> f64 {
    let reach = most.max(-least);
    let (.., one) = signs_for(reach, unit);
    if reach <= 0.0 {
        return one;
    }
    let size = 10_f64.powf((reach / one).log10().floor()) * one;
    let mut steps = [0.2, 0.5, 1.0, 2.0, 5.0].into_iter().map(|times| times * size);
    // A count has no halves.
    let is_whole = |step: f64| 1.0 <= step || reach.fract() != 0.0;
    steps.find(|step| (most - least) / step <= 4.0 && is_whole(*step)).unwrap_or(10.0 * size)
}

/// Returns these values with their heights.
fn round_values(
    (least, most): (f64, f64),
    unit: Unit,
    top: impl Fn(f64) -> f64,
) -> Vec<(f64, String)> {
    let reach = most.max(-least);
    if reach <= 0.0 {
        return vec![(100.0, short(0.0, 0.0, unit))];
    }
    let step = round_step(least, most, unit);
    let first = (least / step).ceil();
    let values = (0..6).map(|number| (first + f64::from(number)) * step);
    values
        .filter(|value| *value <= most)
        .map(|value| (top(value), short(value, reach, unit)))
        .collect()
}

/// Returns dates between two times with their places, so many that they are `apart`. None lies
/// within a `unit`, the time of a bar.
fn time_names(from: i64, to: i64, unit: i64, apart: f64) -> Vec<(f64, String)> {
    let place = |start: i64| float(start.abs_diff(from)) / float(to.abs_diff(from).max(1)) * 100.0;
    let mut names: Vec<(f64, String)> = Vec::new();
    for (start, text) in
        dates(from - 1, to).into_iter().filter(|(start, _)| (start - from) % unit == 0)
    {
        let at = place(start);
        if at < 100.0 - apart / 2.0 && names.last().is_none_or(|(last, _)| apart <= at - last) {
            names.push((at, text));
        }
    }
    names
}

/// Returns a line through values that change in steps, and the area below it. `points` are places
/// and values in order.
pub(crate) fn curve(points: &[(f64, f64)]) -> Option<(String, String)> {
    let (from, _) = points.first()?;
    let (to, _) = points.last()?;
    let values = || points.iter().map(|point| point.1);
    let least = values().fold(0.0, f64::min);
    let most = values().fold(0.0, f64::max);
    if points.len() < 3 || to <= from || most <= least {
        return None;
    }
    let top = |value: f64| (most - value) / (most - least) * 100.0;
    let mut line = String::new();
    for (place, value) in points {
        let at = (place - from) / (to - from) * 100.0;
        let height = top(*value);
        // Writing to a String cannot fail.
        let _ = if line.is_empty() {
            write!(line, "M{at:.1} {height:.1}")
        } else {
            write!(line, "H{at:.1}V{height:.1}")
        };
    }
    let area = format!("{line}V{:.1}H0z", top(0.0));
    Some((line, area))
}
