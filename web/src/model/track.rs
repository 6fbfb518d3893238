//! The density of the events along a line, as an outline.

use core::fmt::Write as _;

use super::line::TimeScale;

#[cfg(test)]
mod tests;

/// The density of the events in stretches of the log.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Density {
    /// The ends of the stretches: each is the start of the next one.
    pub(crate) edges: Vec<u64>,
    /// The height of each stretch, from 0 to 1.
    pub(crate) heights: Vec<f32>,
}

impl Density {
    /// Returns the times between events instead, which are high where the density is low.
    pub(crate) fn gaps(&self) -> Self {
        let turned = |height: &f32| if 0.0 < *height { 1.1 - height } else { 0.0 };
        Self { edges: self.edges.clone(), heights: self.heights.iter().map(turned).collect() }
    }

    /// Returns the outline of an area 100 wide and 100 high, with the stretches as on a line.
    pub(crate) fn outline(&self, line: &TimeScale) -> String {
        let mut path = String::from("M0 100");
        let mut right = 0.0;
        for (pair, height) in self.edges.windows(2).zip(&self.heights) {
            let &[from, to] = pair else { continue };
            if from == to || !line.meets(from, to) {
                continue;
            }
            let left = line.percent(from);
            let top = 100.0 - height.clamp(0.0, 1.0) * 96.0;
            right = line.percent(to);
            // Writing to a String cannot fail.
            let _ = write!(path, "L{left:.2} {top:.1}L{right:.2} {top:.1}");
        }
        // Writing to a String cannot fail.
        let _ = write!(path, "L{right:.2} 100Z");
        path
    }
}
