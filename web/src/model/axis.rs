//! Converts between positions of the log and places on a line.

use std::sync::Arc;

use everview_protocol::session::Moment;

#[cfg(test)]
pub(crate) mod tests;

/// The place of each position on a line, as a share of its length, interpolated between knots.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Axis {
    /// Positions and shares, both increasing: from 0 before the first event to 1 at the head.
    knots: Arc<[(f64, f64)]>,
    idle: Arc<[IdleGap]>,
}

/// A long time between two events that is drawn short.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct IdleGap {
    /// The event before it.
    pub(crate) after: u64,
    /// Its length in milliseconds.
    pub(crate) ms: u64,
}

/// The position before the first event in the log, and that of the last event.
pub(crate) type LogBounds = (u64, u64);

/// The scale of a line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum AxisKind {
    /// Every event has the same width.
    #[default]
    Position,
    /// The recorded time, with idle times shortened.
    Clock,
    /// Every event has the same width, and the outline shows the times between them.
    Gap,
}

impl AxisKind {
    pub(crate) const ALL: [Self; 3] = [Self::Position, Self::Clock, Self::Gap];

    /// Returns its name on the page and in routes.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Position => "position",
            Self::Clock => "clock",
            Self::Gap => "gap",
        }
    }

    /// Returns the kind with this name.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }

    pub(crate) const fn next(self) -> Self {
        match self {
            Self::Position => Self::Clock,
            Self::Clock => Self::Gap,
            Self::Gap => Self::Position,
        }
    }
}

/// The share of a time axis that all events divide evenly, so that simultaneous ones lie apart.
const SPREAD: f64 = 0.02;

/// The share of a time axis that an idle time takes.
const IDLE: f64 = 0.04;

/// The largest share that all idle times take together.
const ALL_IDLE: f64 = 0.4;

/// The maximum number of idle times.
const MAX_IDLE: usize = 50;

/// The shortest idle time, as a multiple of the mean time between other events.
const LONG: u64 = 10;

/// The shortest idle time, as a fraction of the whole time: one part in this many.
const LARGE: u64 = 100;

impl Axis {
    /// An axis on which every event has the same width.
    pub(crate) fn even((base, head): LogBounds) -> Self {
        Self { knots: [(float(base), 0.0), (float(head), 1.0)].into(), idle: [].into() }
    }

    /// An axis on which events lie at their times, except that idle times are short. Events after
    /// the last known time are spaced evenly.
    pub(crate) fn of_times(moments: &[Moment], (base, head): LogBounds) -> Self {
        let Some(first) = moments.first() else { return Self::even((base, head)) };
        let mut latest = first.time_ms;
        // Files are not always in order of time. The line begins at the time of the first event.
        let in_order = moments
            .iter()
            .filter(|moment| (base + 1..=head).contains(&moment.position))
            .map(|moment| {
                latest = latest.max(moment.time_ms);
                (moment.position, latest)
            });
        let points: Vec<(u64, i64)> = [(base, first.time_ms)].into_iter().chain(in_order).collect();
        let times = || points.windows(2).map(|pair| pair[0].1.abs_diff(pair[1].1));
        let is_idle = idle_times(&points);
        let idle = is_idle.iter().filter(|is_idle| **is_idle).count();
        let each = IDLE.min(ALL_IDLE / float(idle as u64));
        let busy: u64 =
            times().zip(&is_idle).filter(|(_, is_idle)| !**is_idle).map(|(time, _)| time).sum();
        let last = points.last().map_or(base, |last| last.0);
        if busy == 0 || last <= base {
            return Self::even((base, head));
        }
        let all = float(last - base);
        let known = all / float(head - base);
        let rest = 1.0 - SPREAD - if idle == 0 { 0.0 } else { each * float(idle as u64) };
        let mut share = 0.0;
        let mut knots = vec![(float(base), 0.0)];
        for ((pair, time), &is_idle) in points.windows(2).zip(times()).zip(&is_idle) {
            let events = float(pair[1].0 - pair[0].0) / all;
            let clock = if is_idle { each } else { float(time) / float(busy) * rest };
            share += SPREAD * events + clock;
            knots.push((float(pair[1].0), share * known));
        }
        // Sums have rounding errors, so the end is set exactly.
        if let Some(end) = knots.last_mut() {
            end.1 = known;
        }
        if last < head {
            knots.push((float(head), 1.0));
        }
        let long = points.windows(2).zip(times()).zip(&is_idle).filter(|(_, is_idle)| **is_idle);
        let idle = long.map(|((pair, ms), _)| IdleGap { after: pair[0].0, ms });
        Self { knots: knots.into(), idle: idle.collect() }
    }

    /// Returns the times that are drawn short.
    pub(crate) fn idle(&self) -> &[IdleGap] {
        &self.idle
    }

    /// Returns the position before the first event.
    pub(crate) fn base(&self) -> f64 {
        self.knots.first().map_or(0.0, |first| first.0)
    }

    /// Returns the last position.
    pub(crate) fn head(&self) -> f64 {
        self.knots.last().map_or(0.0, |last| last.0)
    }

    /// Returns the place of a position, as a share of the line.
    pub(crate) fn share(&self, position: f64) -> f64 {
        self.between(position, |knot| *knot)
    }

    /// Returns the position at a share of the line, which may be a fraction.
    pub(crate) fn position(&self, share: f64) -> f64 {
        self.between(share, |knot| (knot.1, knot.0))
    }

    /// Interpolates between knots. `turned` returns a knot with the known coordinate first.
    fn between(&self, at: f64, turned: impl Fn(&(f64, f64)) -> (f64, f64)) -> f64 {
        let next = self.knots.partition_point(|knot| turned(knot).0 <= at);
        let knot = |index: usize| self.knots.get(index).map(&turned);
        match (next.checked_sub(1).and_then(knot), knot(next)) {
            (Some((left, low)), Some((right, high))) => {
                low + (at - left) / (right - left) * (high - low)
            }
            (Some((_, end)), None) | (None, Some((_, end))) => end,
            (None, None) => 0.0,
        }
    }
}

/// Returns true for each time between points that is idle: it lies between two consecutive events,
/// is far longer than the others, and would take much of the line.
fn idle_times(points: &[(u64, i64)]) -> Vec<bool> {
    let time = |pair: &[(u64, i64)]| pair[0].1.abs_diff(pair[1].1);
    let mut gaps: Vec<(u64, usize)> = points
        .windows(2)
        .enumerate()
        .filter(|(_, pair)| pair[0].0 + 1 == pair[1].0)
        .map(|(index, pair)| (time(pair), index))
        .collect();
    gaps.sort_unstable_by(|one, other| other.cmp(one));
    let mut rest: u64 = points.windows(2).map(time).sum();
    let mut others = points.last().map_or(0, |last| last.0 - points[0].0);
    let mut is_idle = vec![false; points.len().saturating_sub(1)];
    for (time, index) in gaps.into_iter().take(MAX_IDLE) {
        let without = rest - time;
        others = others.saturating_sub(1);
        let is_long = without.saturating_mul(LONG) < time.saturating_mul(others);
        if without == 0 || !is_long || time.saturating_mul(LARGE) < rest {
            break;
        }
        is_idle[index] = true;
        rest = without;
    }
    is_idle
}

/// Converts a position, which is exact below 2^53, far more events than a log has.
#[expect(clippy::cast_precision_loss, reason = "a log has fewer than 2^53 events")]
pub(crate) fn float(position: u64) -> f64 {
    position as f64
}
