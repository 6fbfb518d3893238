//! The times of events at a few positions, chosen to show idle times.

use alloc::collections::BinaryHeap;
use alloc::vec::Vec;

use everview_core::{Log, Position, Timestamp};

use crate::session::Moment;

#[cfg(test)]
mod tests;

/// The number of positions at equal distances with which a stretch begins.
const EVEN: u64 = 512;

/// The maximum number of positions of a stretch. The longest times between positions are halved
/// until there are as many, which finds the two events around an idle time without looking at all
/// others.
const MAX_POSITIONS: usize = 2_000;

/// Returns the times of some events of the log in order, and of more events in a stretch. Events
/// without a time are left out. With each comes the latest event up to it, so that the page knows the
/// time of its position.
pub fn moments(log: &Log, closer: Option<(u64, u64)>) -> Vec<Moment> {
    let mut time = |position| log.time(Position::new(position)).map(Timestamp::millis);
    let mut all = moments_by(&mut time, (log.earliest().next().get(), log.head().get()), closer);
    let latest = |moment: &Moment| {
        let (time, position) = log.latest_up_to(Position::new(moment.position))?;
        Some(Moment { position: position.get(), time_ms: time.millis() })
    };
    let latest: Vec<Moment> = all.iter().filter_map(latest).collect();
    all.extend(latest);
    all.sort_unstable();
    all.dedup();
    all
}

/// Does the same without the latest events, given the time at each position from `first` to `last`.
pub fn moments_by(
    time: &mut dyn FnMut(u64) -> Option<i64>,
    (first, last): (u64, u64),
    closer: Option<(u64, u64)>,
) -> Vec<Moment> {
    let mut all = stretch(time, first, last);
    if let Some((from, to)) = closer {
        all.extend(stretch(time, from.max(first), to.min(last)));
    }
    all.sort_unstable();
    all.dedup();
    all
}

fn stretch(time: &mut dyn FnMut(u64) -> Option<i64>, from: u64, to: u64) -> Vec<Moment> {
    if to < from {
        return Vec::new();
    }
    let mut moment = |position| Some(Moment { position, time_ms: time(position)? });
    let steps = EVEN.min(to - from);
    let place = |step: u64| from + (to - from) * step / steps.max(1);
    let mut found: Vec<Moment> = (0..=steps).filter_map(|step| moment(place(step))).collect();
    let between = |left: Moment, right: Moment| {
        let can_be_halved = left.position + 1 < right.position;
        can_be_halved.then(|| (left.time_ms.abs_diff(right.time_ms), left, right))
    };
    let mut longest: BinaryHeap<_> =
        found.windows(2).filter_map(|pair| between(pair[0], pair[1])).collect();
    while found.len() < MAX_POSITIONS
        && let Some((_, left, right)) = longest.pop()
    {
        let Some(middle) = moment(left.position.midpoint(right.position)) else { continue };
        found.push(middle);
        longest.extend(between(left, middle));
        longest.extend(between(middle, right));
    }
    found
}
