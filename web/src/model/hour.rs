//! The last hour of a node as three plots, each 100 wide and 100 high.

use core::fmt::Write as _;

use everview_sync::wire::{HistoryReport, Sample};

use super::axis::float;
use super::format::{duration, grouped};

#[cfg(test)]
mod tests;

const MINUTE_MS: u64 = 60_000;

/// The minutes that the plots may span, each with the minutes between two ticks. A node that has just
/// started gets the shortest.
const SPANS: [(u64, u64); 3] = [(10, 2), (30, 5), (60, 10)];

/// The maximum number of bars.
const MAX_BARS: u64 = 60;

/// The powers of ten that the plot of lag spans, from a millisecond.
const LAG_DECADES: f64 = 4.8;

/// The least height between two labels.
const LABEL_HEIGHT: f64 = 20.0;

/// Outlines, and the horizontal lines behind them with their heights and labels.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Plot {
    /// The last one is drawn in ink.
    pub(crate) lines: Vec<Stroke>,
    pub(crate) levels: Vec<(f64, String)>,
}

/// An outline.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Stroke {
    pub(crate) name: String,
    pub(crate) path: String,
    /// The place and the height of its highest point.
    peak: (f64, f64),
    /// The point beside which its name stands.
    pub(crate) label: Option<(f64, f64)>,
}

/// The plots of writes, response times and lag.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct HourPlots {
    from_ms: u64,
    to_ms: u64,
    pub(crate) writes: Plot,
    pub(crate) latency: Plot,
    pub(crate) lag: Plot,
    /// The starts and widths of the times in which the node did not count.
    pub(crate) gaps: Vec<(f64, f64)>,
    /// The places and times of the ticks.
    pub(crate) ticks: Vec<(f64, u64)>,
    /// The microseconds within which 99 of 100 writes were answered in the last minute.
    pub(crate) latency_us: Option<u64>,
}

impl HourPlots {
    pub(crate) fn new(report: &HistoryReport) -> Option<Self> {
        let samples = &report.hour;
        let to_ms = report.now_ms;
        let age = to_ms.saturating_sub(samples.first()?.at_ms);
        let (span, step) = SPANS.into_iter().find(|it| age <= it.0 * MINUTE_MS).unwrap_or(SPANS[2]);
        let from_ms = to_ms.saturating_sub(span * MINUTE_MS);
        let step = step * MINUTE_MS;
        let mut hour = Self { from_ms, to_ms, ..Self::default() };
        let ticks = (from_ms.div_ceil(step)..=to_ms / step).map(|tick| tick * step);
        hour.ticks = ticks.map(|at| (hour.x(at), at)).collect();
        hour.writes = hour.bars(samples, (span * MINUTE_MS / MAX_BARS).max(Sample::MS));
        hour.latency = hour.latency_lines(samples);
        hour.lag = hour.lag_lines(samples);
        let mut end = from_ms;
        for sample in samples.iter().filter(|sample| 0 < sample.counted_ms) {
            if end < sample.at_ms {
                hour.gaps.push((hour.x(end), hour.x(sample.at_ms) - hour.x(end)));
            }
            end = sample.at_ms + Sample::MS;
        }
        if end + Sample::MS / 10 < to_ms {
            hour.gaps.push((hour.x(end), 100.0 - hour.x(end)));
        }
        let recent = samples.iter().filter(|sample| to_ms < sample.at_ms + MINUTE_MS);
        hour.latency_us = recent.filter_map(|sample| Some(sample.answer_us?.1)).max();
        Some(hour)
    }

    /// Returns the place of a time, if the plots have it.
    pub(crate) fn place(&self, at_ms: u64) -> Option<f64> {
        (self.from_ms <= at_ms).then(|| self.x(at_ms))
    }

    fn x(&self, at_ms: u64) -> f64 {
        let at_ms = at_ms.clamp(self.from_ms, self.to_ms);
        float(at_ms - self.from_ms) / float((self.to_ms - self.from_ms).max(1)) * 100.0
    }

    fn bars(&self, samples: &[Sample], width_ms: u64) -> Plot {
        let bars = samples.chunk_by(|one, next| one.at_ms / width_ms == next.at_ms / width_ms);
        let bar = |parts: &[Sample]| {
            let (written, ms) =
                parts.iter().fold((0, 0), |sum, it| (sum.0 + it.written, sum.1 + it.counted_ms));
            // One event in the first moment of a bar is no high rate.
            (parts[0].at_ms / width_ms * width_ms, per_second(written, ms.max(5_000)))
        };
        let bars: Vec<_> = bars.map(bar).filter(|(_, rate)| 0.0 < *rate).collect();
        let (level, top) = scale(bars.iter().map(|(_, rate)| *rate));
        let mut path = String::new();
        for (at, rate) in bars {
            let left = self.x(at);
            let right = self.x(at + width_ms * 7 / 10);
            // Writing to a String cannot fail.
            let _ = write!(
                path,
                "M{left:.2} 100V{:.1}H{right:.2}V100z",
                100.0 - (rate / top * 100.0).max(1.5)
            );
        }
        let levels =
            vec![(0.0, "0".into()), (level / top * 100.0, format!("{} /s", rate_text(level)))];
        Plot { lines: vec![Stroke { path, ..Stroke::default() }], levels }
    }

    fn latency_lines(&self, samples: &[Sample]) -> Plot {
        let (level, top) =
            scale(samples.iter().filter_map(|it| Some(float(it.answer_us?.1) / 1e3)));
        let line = |name: &str, pick: fn((u64, u64)) -> u64| {
            self.line(name, samples, &|it| Some(float(pick(it.answer_us?)) / top / 10.0))
        };
        let lines = [line("median", |it| it.0), line("p99", |it| it.1)];
        let mut lines: Vec<_> = lines.into_iter().flatten().collect();
        if let [half, most] = &mut lines[..] {
            half.label.take_if(|(_, y)| most.label.is_some_and(|it| it.1 < *y + LABEL_HEIGHT));
        }
        let label = if level < 1e3 {
            format!("{} ms", rate_text(level))
        } else {
            format!("{} s", rate_text(level / 1e3))
        };
        let levels = vec![(0.0, "0".into()), (level / top * 100.0, label)];
        Plot { lines, levels }
    }

    fn lag_lines(&self, samples: &[Sample]) -> Plot {
        let height = |ms: u64| (float(ms.max(1)).log10() / LAG_DECADES * 100.0).min(100.0);
        let mut names: Vec<&str> = Vec::new();
        for (name, _) in samples.iter().flat_map(|sample| &sample.lag_ms) {
            if !names.contains(&name.as_str()) {
                names.push(name);
            }
        }
        let line = |name: &str| {
            self.line(name, samples, &|it| {
                Some(height(it.lag_ms.iter().find(|it| it.0 == name)?.1))
            })
        };
        let levels = [(1, "1 ms"), (100, "0.1 s"), (10_000, "10 s")];
        let levels = levels.map(|(ms, label)| (height(ms), label.into())).into();
        let mut lines: Vec<_> = names.into_iter().filter_map(line).collect();
        lines.sort_by(|one, other| one.peak.1.total_cmp(&other.peak.1));
        // Only the node that was furthest behind is named, where it was.
        let worst = lines.len().checked_sub(1).filter(|worst| 0 < *worst);
        for (at, line) in lines.iter_mut().enumerate() {
            line.label = Some(line.peak).filter(|(_, y)| Some(at) == worst && 0.0 < *y);
        }
        Plot { lines, levels }
    }

    /// Returns a line that breaks where a sample has no height. A point on its own is a dot.
    fn line(
        &self,
        name: &str,
        samples: &[Sample],
        height: &dyn Fn(&Sample) -> Option<f64>,
    ) -> Option<Stroke> {
        let mut line = Stroke { name: name.into(), ..Stroke::default() };
        let mut last = None::<u64>;
        for sample in samples {
            let Some(y) = height(sample) else { continue };
            let is_joined = last.is_some_and(|at| at + Sample::MS == sample.at_ms);
            let x = self.x(sample.at_ms + Sample::MS);
            let (begin, end) = if is_joined { ("L", "") } else { ("M", "h0") };
            // Writing to a String cannot fail.
            let _ = write!(line.path, "{begin}{x:.2} {:.1}{end}", 100.0 - y);
            line.label.get_or_insert((x, y));
            if line.peak.1 <= y {
                line.peak = (x, y);
            }
            last = Some(sample.at_ms);
        }
        last.map(|_| line)
    }
}

/// Returns a round value for a horizontal line, and the value at the top of the plot.
fn scale(values: impl Iterator<Item = f64>) -> (f64, f64) {
    let most = values.reduce(f64::max).filter(|most| 0.0 < *most).unwrap_or(1.0);
    let power = 10_f64.powf(most.log10().floor());
    let level = [5.0, 2.0].into_iter().find(|step| step * power <= most).unwrap_or(1.0) * power;
    (level, most.max(level * 1.25))
}

/// Returns the events in a second.
pub(crate) fn per_second(events: u64, ms: u64) -> f64 {
    float(events) * 1e3 / float(ms.max(1_000))
}

/// Returns a number with two digits or more: `0.05`, `1.6`, `12,000`.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "rates are small")]
pub(crate) fn rate_text(rate: f64) -> String {
    if 10.0 <= rate {
        return grouped(rate.round() as u64);
    }
    let text = if rate < 1.0 { format!("{rate:.2}") } else { format!("{rate:.1}") };
    text.trim_end_matches('0').trim_end_matches('.').into()
}

/// Returns a time in microseconds: `0.45 ms`, `12 ms`, `1.4 s`.
pub(crate) fn micros_text(micros: u64) -> String {
    if micros < 10_000 {
        format!("{} ms", rate_text(float(micros) / 1e3))
    } else {
        duration(micros / 1_000)
    }
}
