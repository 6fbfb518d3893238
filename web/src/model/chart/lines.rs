//! Lines over time, and the small curve of a number.

use core::fmt::Write as _;

use everview_protocol::board::{Point, Series};

use super::{Chart, LabelStyle, float, round_step, round_values, time_names};

/// The ranges of times and values that a chart covers.
#[derive(Debug, Clone, Copy)]
struct ChartDomain {
    times: (i64, i64),
    values: (f64, f64),
}

impl ChartDomain {
    fn place(self, (time, value): Point) -> (f64, f64) {
        let (from, to) = self.times;
        let (least, most) = self.values;
        let left = float(time.max(from).abs_diff(from)) / float(to.abs_diff(from).max(1));
        let top = if least < most { (most - value) / (most - least) } else { 1.0 };
        (left.min(1.0) * 100.0, top * 100.0)
    }

    fn path(self, points: &[Point]) -> String {
        let mut path = String::new();
        for (left, top) in points.iter().map(|point| self.place(*point)) {
            // Writing to a String cannot fail.
            let _ = write!(path, "{}{left:.2} {top:.1}", if path.is_empty() { 'M' } else { 'L' });
        }
        path
    }

    /// Returns the area between a line and a value.
    fn area(self, points: &[Point], floor: f64) -> String {
        let Some((first, _)) = points.first() else { return String::new() };
        let (left, top) = self.place((*first, floor));
        format!("{}V{top:.1}H{left:.2}z", self.path(points))
    }
}

impl Chart {
    /// Lays out lines between two times. The period after `open_after` has not ended, so the step to it is drawn apart.
    pub(crate) fn of_lines(
        lines: &[Series],
        times: (i64, i64),
        open_after: i64,
        label_style: LabelStyle,
    ) -> Self {
        let values = || lines.iter().flat_map(|line| &line.points).map(|point| point.1);
        let least = values().fold(0.0, f64::min);
        let most = values().fold(0.0, f64::max);
        // Half steps, so that the scale does not move with every event.
        let half = round_step(least, most, label_style.unit) / 2.0;
        let frame = ChartDomain { times, values: (least, (most / half).ceil() * half) };
        let paths = |Series { points, .. }: &Series| {
            let ended = points.partition_point(|point| point.0 <= open_after);
            // A step of no length shows a single point.
            [&points[..ended], &points[ended.saturating_sub(1)..]]
                .map(|part| frame.path(part) + if part.len() == 1 { "h0" } else { "" })
        };
        Self {
            lines: lines.iter().map(paths).collect(),
            values: round_values(frame.values, label_style.unit, |value| frame.place((0, value)).1),
            names: time_names(
                times.0 + label_style.ahead,
                times.1 + label_style.ahead,
                1,
                label_style.apart,
            ),
            ..Self::default()
        }
    }
}

/// The small curve of a number.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SparklineShape {
    pub(crate) line: String,
    pub(crate) area: String,
    /// The line of the previous period.
    pub(crate) before: String,
    /// The height of the line's end, from the top.
    pub(crate) end: f64,
}

impl SparklineShape {
    /// Lays out a curve, unless it covers no time. It shows a shape, so it need not begin at zero.
    pub(crate) fn new(points: &[Point], before: &[Point]) -> Option<Self> {
        let first = points.first()?;
        let newest = points.last()?;
        let values = || points.iter().chain(before).map(|point| point.1);
        let least = values().fold(newest.1, f64::min);
        let most = values().fold(newest.1, f64::max);
        let from = before.first().map_or(first.0, |point| point.0.min(first.0));
        let room = if least < most { (most - least) / 10.0 } else { 1.0 };
        let frame = ChartDomain { times: (from, newest.0), values: (least - room, most + room) };
        (from < newest.0).then(|| Self {
            line: frame.path(points),
            area: frame.area(points, least - room),
            before: frame.path(before),
            end: frame.place(*newest).1,
        })
    }
}
