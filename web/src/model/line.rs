//! The part of the log that the time bar shows, and the places of positions on it.

use super::axis::{Axis, IdleGap, float};

#[cfg(test)]
mod tests;

/// The factor by which one press zooms in.
pub(crate) const CLOSER: f64 = 0.5;

/// The length by which one press pans, as a share of the line.
pub(crate) const PANNED: f64 = 0.25;

/// The distance from the ends of the line at which a revealed position lies, at least.
const MARGIN: f64 = 0.1;

/// The fewest positions that are shown, unless the log has fewer.
const FEWEST: f64 = 10.0;

/// A part of the log. Its ends may lie between positions.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct LogRange {
    /// Its start.
    pub(crate) from: f64,
    /// Its end.
    pub(crate) to: f64,
}

impl LogRange {
    /// Returns the positions nearest to its ends.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a log has no position below 0, and none that is too large"
    )]
    pub(crate) fn rounded(self) -> (u64, u64) {
        (self.from.round() as u64, self.to.round() as u64)
    }
}

impl From<(u64, u64)> for LogRange {
    fn from((from, to): (u64, u64)) -> Self {
        Self { from: float(from), to: float(to) }
    }
}

/// A change of the part that is shown.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum ViewportChange {
    /// Zooms.
    Zoom {
        /// The share of the line that stays where it is.
        at: f64,
        /// The factor for the length of the shown part: less than 1 zooms in.
        times: f64,
    },
    /// Pans by this many lengths of the line; back if negative.
    Pan(f64),
    /// Shows this part.
    At(LogRange),
    /// Shows the whole log.
    Fit,
}

/// A line on which a part of the log is drawn.
///
/// The part is kept as positions, so it stays the same when the log grows or the axis changes.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct TimeScale {
    axis: Axis,
    shown: Option<LogRange>,
}

impl TimeScale {
    /// Creates a line that shows a part of an axis, or all of it.
    pub(crate) fn new(axis: Axis, shown: Option<LogRange>) -> Self {
        let base = axis.base();
        let head = axis.head();
        let within = |shown: LogRange| {
            let shown = LogRange { from: shown.from.clamp(base, head), to: shown.to.min(head) };
            (FEWEST <= shown.to - shown.from).then_some(shown)
        };
        Self { axis, shown: shown.and_then(within) }
    }

    /// Returns the part of the log that is shown.
    pub(crate) fn shown(&self) -> LogRange {
        self.shown.unwrap_or(LogRange { from: self.axis.base(), to: self.axis.head() })
    }

    /// Returns true if the whole log is shown.
    pub(crate) fn is_whole(&self) -> bool {
        self.shown.is_none()
    }

    /// Returns true if a position is on the line.
    pub(crate) fn shows(&self, position: u64) -> bool {
        self.meets(position, position)
    }

    /// Returns true if a range of positions overlaps the line.
    pub(crate) fn meets(&self, from: u64, to: u64) -> bool {
        let shown = self.shown();
        float(from) <= shown.to && shown.from <= float(to)
    }

    /// Returns the place of a position in percent. Outside the line, it is the nearer end.
    pub(crate) fn percent(&self, position: u64) -> f64 {
        self.place(float(position))
    }

    /// Returns the place of a position that may lie between two events, in percent.
    pub(crate) fn place(&self, position: f64) -> f64 {
        let (from, length) = self.extent();
        ((self.axis.share(position) - from) / length * 100.0).clamp(0.0, 100.0)
    }

    /// Returns the position at a share of the line.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "an axis has no position below 0, and none that is too large"
    )]
    pub(crate) fn position(&self, share: f64) -> u64 {
        let (from, length) = self.extent();
        self.axis.position(from + share.clamp(0.0, 1.0) * length).round() as u64
    }

    /// Returns the position to which a key moves the playhead: a hundredth of the line away.
    pub(crate) fn leapt(&self, key: &str, position: u64) -> Option<u64> {
        let place = self.percent(position) / 100.0;
        match key {
            "PageUp" => {
                Some(self.position(place + 0.01).max(position + 1).min(self.whole().position(1.0)))
            }
            "PageDown" => Some(self.position(place - 0.01).min(position.saturating_sub(1))),
            _ => None,
        }
    }

    /// Returns the part that is shown after a change, or `None` for the whole log.
    pub(crate) fn range_after(&self, change: ViewportChange) -> Option<LogRange> {
        let (from, length) = self.extent();
        match change {
            ViewportChange::Zoom { at, times } => {
                let at = at.clamp(0.0, 1.0);
                let zoomed = length * times;
                self.stretch(from + at * (length - zoomed), zoomed)
            }
            ViewportChange::Pan(by) => self.stretch(from + by * length, length),
            ViewportChange::At(shown) => {
                let [from, to] = [shown.from, shown.to].map(|place| self.axis.share(place));
                self.stretch(from, to - from)
            }
            ViewportChange::Fit => None,
        }
    }

    /// Returns the part to show so that a position is on the line, not too close to its ends.
    pub(crate) fn revealing(&self, position: u64) -> Option<LogRange> {
        let (from, length) = self.extent();
        let place = self.axis.share(float(position));
        let margin = length * MARGIN;
        self.stretch(from.clamp(place + margin - length, place - margin), length)
    }

    /// Returns the part of the axis with this start and length, moved to lie within the log. If it
    /// is too short, the shown part stays.
    fn stretch(&self, from: f64, length: f64) -> Option<LogRange> {
        if 1.0 <= length {
            return None;
        }
        let from = from.clamp(0.0, 1.0 - length);
        let [from, to] = [from, from + length].map(|share| self.axis.position(share));
        if to - from < FEWEST { self.shown } else { Some(LogRange { from, to }) }
    }

    /// Returns the idle times that overlap the line.
    pub(crate) fn idle(&self) -> Vec<IdleGap> {
        let is_shown = |idle: &&IdleGap| self.meets(idle.after, idle.after + 1);
        self.axis.idle().iter().filter(is_shown).copied().collect()
    }

    /// Returns a line that shows the whole log.
    pub(crate) fn whole(&self) -> Self {
        Self { axis: self.axis.clone(), shown: None }
    }

    /// Returns the start and the length of the shown part, as shares of the whole log.
    pub(crate) fn extent(&self) -> (f64, f64) {
        let LogRange { from, to } = self.shown();
        let from = self.axis.share(from);
        let to = self.axis.share(to);
        if self.shown.is_none() { (0.0, 1.0) } else { (from, to - from) }
    }
}
