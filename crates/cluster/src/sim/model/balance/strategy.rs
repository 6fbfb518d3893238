//! The strategies for choosing a target.

use core::cmp::Reverse;

use everview_core::{Rng, Timestamp};

use super::BalancerConfig;
use super::member::Member;
use crate::ServerId;

/// The way a target is chosen among those that serve and have room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Strategy {
    /// Each target in turn, whatever its weight.
    #[default]
    RoundRobin,
    /// Each target in turn, as often as its weight says and evenly spread: weights of 3 and 1 give
    /// `A A B A`, not `A A A B`.
    Weighted,
    /// The target with the fewest requests in flight relative to its weight. Among equals, the one
    /// that was picked longest ago.
    LeastLoaded,
    /// The same target for the same key (rendezvous hashing). Each target draws as many lots for
    /// the key as its weight, and the highest lot wins. When a target goes, only its keys move;
    /// when one comes, only the keys that it wins. A target without room passes a key on to the
    /// next one. Requests without a key are spread by weight.
    Affinity,
}

impl Strategy {
    /// All strategies.
    pub const ALL: [Self; 4] =
        [Self::RoundRobin, Self::Weighted, Self::LeastLoaded, Self::Affinity];

    /// Returns the name used in scenarios.
    pub const fn name(self) -> &'static str {
        match self {
            Self::RoundRobin => "round-robin",
            Self::Weighted => "weighted",
            Self::LeastLoaded => "least-loaded",
            Self::Affinity => "affinity",
        }
    }

    /// Returns the index of the chosen candidate, all of which must have a share.
    pub(super) fn choose(
        self,
        now: Timestamp,
        config: &BalancerConfig,
        candidates: &mut [&mut Member],
        key: Option<u64>,
    ) -> Option<usize> {
        let share = |member: &Member| member.share(now, config);
        let weight = |member: &Member| u32::from(member.target.weight);
        match (self, key) {
            (Self::RoundRobin, _) => in_turn(candidates, |member| share(member) / weight(member)),
            (Self::LeastLoaded, _) => {
                let indices = 0..candidates.len();
                indices.min_by(|a, b| {
                    let a = &*candidates[*a];
                    let b = &*candidates[*b];
                    // Compares (in flight + 1) / share by cross-multiplication.
                    let load = |one: &Member, other: &Member| {
                        u64::from(one.in_flight + 1) * u64::from(share(other))
                    };
                    load(a, b).cmp(&load(b, a)).then(a.last_turn.cmp(&b.last_turn))
                })
            }
            (Self::Affinity, Some(key)) => {
                let lot = |member: &Member| {
                    let lots = share(member).div_ceil(100);
                    (0..lots).map(|lot| draw(key, member.server(), lot)).max()
                };
                let indices = 0..candidates.len();
                indices.max_by_key(|index| (lot(candidates[*index]), Reverse(*index)))
            }
            (Self::Weighted | Self::Affinity, _) => in_turn(candidates, share),
        }
    }
}

/// Smooth weighted round-robin: every candidate is credited with its share, and the one with the
/// most credit is chosen and pays the sum of all shares.
fn in_turn(candidates: &mut [&mut Member], share: impl Fn(&Member) -> u32) -> Option<usize> {
    let mut total = 0;
    for member in &mut *candidates {
        let share = i64::from(share(member));
        member.credit += share;
        total += share;
    }
    let indices = 0..candidates.len();
    let best = indices.max_by_key(|index| (candidates[*index].credit, Reverse(*index)))?;
    candidates[best].credit -= total;
    Some(best)
}

/// Returns one of the lots that a server draws for a key.
const fn draw(key: u64, server: ServerId, lot: u32) -> u64 {
    let ticket = (server.get() as u64 + 1) << 32 | lot as u64;
    Rng::new(Rng::new(key).next_u64() ^ Rng::new(ticket).next_u64()).next_u64()
}
