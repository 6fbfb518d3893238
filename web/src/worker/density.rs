//! The density of the events along a log.

use everview_core::{Log, Position, Timestamp};

/// The maximum number of stretches that are measured, since a line has no more pixels.
const MAX_RANGES: usize = 4_096;

/// Returns the events per second between consecutive edges, on a logarithmic scale from 0.1 to 1.
/// Stretches without events or times have 0.
pub(super) fn density(log: &Log, edges: &[u64]) -> Vec<f32> {
    let time = |position: u64| log.time(Position::new(position).max(log.base().next()));
    density_by(&|position| time(position).map(Timestamp::millis), edges)
}

/// Does the same, given the time at each edge in milliseconds.
pub(super) fn density_by(time: &dyn Fn(u64) -> Option<i64>, edges: &[u64]) -> Vec<f32> {
    let rate = |pair: &[u64]| match *pair {
        [from, to] if from < to => rate(time, from, to),
        _ => None,
    };
    let rates: Vec<Option<f32>> = edges.windows(2).take(MAX_RANGES).map(rate).collect();
    let known = || rates.iter().flatten().copied();
    let least = known().fold(f32::MAX, f32::min);
    let most = known().fold(f32::MIN, f32::max);
    let scale = |rate: f32| {
        if most <= least { 0.5 } else { 0.1 + 0.9 * (rate - least) / (most - least) }
    };
    rates.into_iter().map(|rate| rate.map_or(0.0, scale)).collect()
}

/// Returns the logarithm of the event rate after `from` up to `to`.
#[expect(clippy::cast_precision_loss, reason = "it is drawn a few dozen pixels high")]
fn rate(time: &dyn Fn(u64) -> Option<i64>, from: u64, to: u64) -> Option<f32> {
    // Files are not always in order of time, and many events may have the same one.
    let milliseconds = time(from)?.abs_diff(time(to)?).max(1);
    Some(((to - from) as f32 / milliseconds as f32).ln())
}
