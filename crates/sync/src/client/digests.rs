//! Compares the rows of a follower of the whole log with the digests in heartbeats.
//!
//! A projector whose rows differ is of another version, which no reload of the log would repair. So
//! such views, and those that read them, are reported apart from all others.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Digest, Engine, Position, View};

use crate::wire::NodeHeartbeat;
use crate::wire::digests::ViewDigests;

/// The maximum number of positions whose digests are remembered.
const MAX_POSITIONS: usize = 500;

/// The digests of an engine's views at its latest positions. A node reports its own when more
/// events have arrived already.
#[derive(Debug, Default)]
pub(super) struct DigestHistory {
    /// The views that are compared, each with true if a projector computes it.
    views: Vec<(String, bool)>,
    /// The digests of these views, in their order.
    positions: VecDeque<(Position, Vec<Digest>)>,
}

/// The result of comparing the views that both sides have.
#[derive(Debug, Default)]
pub(super) struct RowComparison {
    /// The views of projectors that differ, and those that read them. `None` if no projector was compared.
    pub(super) outdated: Option<Vec<String>>,
    /// One digest of the other views, here and on the node. `None` if there are no such views.
    pub(super) sums: Option<(Digest, Digest)>,
}

impl DigestHistory {
    /// Records the digests of an engine, if it shows exactly the node's events up to `position`.
    pub(super) fn record(&mut self, engine: &Engine, position: Position, with_declared: bool) {
        let is_projected = |view: View<'_>| engine.definitions().view(view.name()).is_none();
        let views = || engine.views().filter(|view| with_declared || is_projected(*view));
        if !views().map(View::name).eq(self.views.iter().map(|(name, _)| name)) {
            self.views = views().map(|view| (view.name().into(), is_projected(view))).collect();
            self.positions.clear();
        }
        let is_current = engine.position() == position && engine.head() == position;
        if is_current && self.positions.back().is_none_or(|(last, _)| *last != position) {
            if self.positions.len() == MAX_POSITIONS {
                self.positions.pop_front();
            }
            self.positions.push_back((position, views().map(View::digest).collect()));
        }
    }

    /// Compares with a heartbeat. Returns `None` if nothing was recorded at its position.
    pub(super) fn compare(
        &self,
        engine: &Engine,
        heartbeat: &NodeHeartbeat,
        theirs: Option<&ViewDigests>,
    ) -> Option<RowComparison> {
        let (_, digests) = self.positions.iter().rfind(|(at, _)| *at == heartbeat.position)?;
        let views = || self.views.iter().zip(digests.iter().copied());
        let Some(theirs) = theirs else {
            let sum = |with_projected: bool| {
                let chosen =
                    views().filter(|((_, is_projected), _)| with_projected || !is_projected);
                chosen.fold(Digest::default(), |sum, ((name, _), own)| sum.with(summand(name, own)))
            };
            // The projectors here are the page's own, unless the node is of a release that lists no digests.
            let sums = Some((sum(sum(true) == heartbeat.digest), heartbeat.digest));
            let sums = sums.filter(|_| engine.absent_views().is_empty());
            return Some(RowComparison { outdated: Some(Vec::new()), sums });
        };
        let mut differing: Option<Vec<String>> = None;
        for ((name, is_projected), own) in views() {
            if let Some(other) = theirs.get(name).filter(|_| *is_projected) {
                differing.get_or_insert_default().extend((own != other).then(|| name.clone()));
            }
        }
        let outdated = differing.map(|views| super::outdated::with_readers(engine, &views));
        let mut sums: Option<(Digest, Digest)> = None;
        for ((name, _), own) in views() {
            let is_outdated = outdated.as_ref().is_some_and(|views| views.contains(name));
            if let Some(other) = theirs.get(name).filter(|_| !is_outdated) {
                let (here, there) = sums.unwrap_or_default();
                sums = Some((here.with(summand(name, own)), there.with(summand(name, other))));
            }
        }
        Some(RowComparison { outdated, sums })
    }
}

/// Returns what a view adds to [`Engine::digest`].
fn summand(view: &str, digest: Digest) -> Digest {
    Digest::of(&[&digest.to_u128().to_le_bytes(), view.as_bytes()].concat())
}
