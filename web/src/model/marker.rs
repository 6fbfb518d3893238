//! The markers on the line of the log.

use super::line::TimeScale;
use super::route::{Mark, Route};

#[cfg(test)]
mod tests;

/// The number of places on a line: markers in the same place could not be told apart.
const PLACES: u32 = 200;

/// A marked position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Marker {
    pub(crate) position: u64,
    pub(crate) kind: MarkerKind,
}

/// The kind of a marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MarkerKind {
    A,
    B,
    Bookmark,
    /// A position at which a breakpoint stops.
    Breakpoint,
    /// An event that a view refused.
    Refusal,
    /// The last event of a conflict between regions.
    Conflict,
    /// The last event before a fault in the cluster. Faults are drawn in their own lane.
    Fault,
}

impl MarkerKind {
    /// The kinds that are drawn on the line itself, the last on top.
    const DRAWN: [Self; 6] =
        [Self::Conflict, Self::Refusal, Self::Breakpoint, Self::Bookmark, Self::B, Self::A];

    /// Returns its symbol.
    pub(crate) const fn sign(self) -> &'static str {
        match self {
            Self::A => "A",
            Self::B => "B",
            Self::Bookmark => "☆",
            Self::Breakpoint => "◆",
            Self::Refusal => "✕",
            Self::Conflict => "≠",
            Self::Fault => "⚡",
        }
    }
}

/// Returns all markers, in order.
pub(crate) fn markers<'a>(
    route: &Route,
    hits: impl Iterator<Item = (MarkerKind, &'a [u64])>,
    faults: impl Iterator<Item = u64>,
) -> Vec<Marker> {
    let at = |kind| move |position| Marker { position, kind };
    let mut all: Vec<Marker> =
        hits.flat_map(|(kind, hits)| hits.iter().copied().map(at(kind))).collect();
    all.extend(route.bookmarks.iter().map(|known| known.position).map(at(MarkerKind::Bookmark)));
    all.extend(route.marks.get(Mark::A).map(at(MarkerKind::A)));
    all.extend(route.marks.get(Mark::B).map(at(MarkerKind::B)));
    all.extend(faults.map(at(MarkerKind::Fault)));
    all.sort_unstable();
    all.dedup();
    all
}

/// Returns the position of the next marker, or of the previous one.
pub(crate) fn beside(markers: &[Marker], position: u64, is_forward: bool) -> Option<u64> {
    let mut positions = markers.iter().map(|marker| marker.position);
    if is_forward {
        positions.find(|&marked| position < marked)
    } else {
        positions.rfind(|&marked| marked < position)
    }
}

/// Returns the markers to draw on a line: in each place the first of every kind.
pub(crate) fn drawn(markers: &[Marker], line: &TimeScale) -> Vec<Marker> {
    let first_at = |position| markers.partition_point(|marker| marker.position < position);
    let edge = |place: u32| match place {
        PLACES => line.position(1.0) + 1,
        place => line.position(f64::from(place) / f64::from(PLACES)),
    };
    let mut drawn = Vec::new();
    for place in 0..PLACES {
        let from = first_at(edge(place));
        let to = first_at(edge(place + 1));
        let here = markers.get(from..to).unwrap_or_default();
        let first = |kind| here.iter().find(|marker| marker.kind == kind);
        drawn.extend(MarkerKind::DRAWN.into_iter().filter_map(first).copied());
    }
    drawn
}
