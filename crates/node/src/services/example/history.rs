//! The past days of the shop, which is busy by day and quiet by night.

use std::collections::VecDeque;

use everview_core::orders::{Generated, OrderEvent, OrderStream};
use everview_core::{Position, Timestamp};

use super::{SEED, command_interval, placed};
use crate::node::Node;
use crate::platform::{clock, logging};
use crate::writer::{AppendRequest, as_line};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// The share of the full rate at each full hour in UTC, and on each day of the week from Thursday,
/// in percent.
const HOURS: [u8; 24] = [
    16, 12, 10, 10, 11, 13, 18, 32, 58, 82, 95, 100, 94, 88, 90, 96, 100, 97, 90, 82, 70, 54, 38,
    24,
];
const DAYS: [u8; 7] = [98, 90, 66, 74, 94, 96, 100];

/// The events that are appended together.
const BATCH: usize = 2_000;

/// The generated shops that are mixed. The bursts of a single one would hide the rhythm of the day.
const BRANCHES: u64 = 9;

/// The commands among which the next step of an order is looked for.
const LOOKAHEAD: usize = 1_000;

/// Lets the items and the payment of an order follow it at once. At this shop's rate they would take hours, and
/// today's orders would always seem to bring less than yesterday's.
fn paid_soon(mut all: OrderStream) -> impl Iterator<Item = Generated> + Send {
    let mut waiting = VecDeque::new();
    let mut next = 0;
    std::iter::from_fn(move || {
        waiting.extend(all.by_ref().take(LOOKAHEAD - waiting.len()));
        let step: Generated = waiting.remove(next)?;
        let is_unpaid =
            matches!(step.event, OrderEvent::OrderPlaced { .. } | OrderEvent::ItemAdded { .. });
        let following = || waiting.iter().position(|later| later.stream == step.stream);
        next = is_unpaid.then(following).flatten().unwrap_or(0);
        Some(step)
    })
}

/// Returns the commands of all branches in turn.
pub(super) fn orders() -> impl Iterator<Item = Generated> + Send {
    let mut branches: Vec<_> =
        (0..BRANCHES).map(|branch| paid_soon(OrderStream::new(SEED + branch))).collect();
    (0..branches.len()).cycle().map_while(move |branch| {
        let mut generated = branches[branch].next()?;
        generated.stream = format!("{}{}", generated.stream, branch + 1);
        Some(generated)
    })
}

/// Returns true if the log has the first of [`orders`], so that the shop has to go on with those.
pub(super) async fn has_begun(node: &Node) -> bool {
    let Some(first) = orders().next() else { return false };
    node.readers.version(first.stream, node.feed.head()).await.is_ok_and(|events| 0 < events)
}

/// Returns the share of its full rate at which the shop works at a time.
pub(super) fn busyness(time: Timestamp) -> f64 {
    let share = |shares: &[u8], count: i64| {
        let index = usize::try_from(count).unwrap_or_default() % shares.len();
        f64::from(shares[index]) / 100.0
    };
    let hour = time.millis() / HOUR_MS;
    let within = time.millis() % HOUR_MS;
    let late = f64::from(i32::try_from(within).unwrap_or_default()) / 3_600_000.0;
    let of_hour = share(&HOURS, hour) * (1.0 - late) + share(&HOURS, hour + 1) * late;
    of_hour * share(&DAYS, hour / 24)
}

/// Appends the events from the last one in the log up to now, from midnight so many days ago at the earliest.
pub(super) async fn fill(node: &Node, rate: f64, days: u16) {
    let last = node.views.run_on_latest(|engine| {
        let log = engine.log();
        // The audit of this start is no order.
        let events = (log.base().get() + 1..=log.head().get()).rev();
        let mut events = events.filter_map(|at| log.get(Position::new(at)));
        events.find(|event| event.subject.starts_with("order-")).and_then(|event| event.time)
    });
    let today = clock::now().millis() / DAY_MS;
    let earliest = Timestamp::from_millis((today - i64::from(days)) * DAY_MS);
    let mut time = last.await.ok().flatten().map_or(earliest, |last| last.max(earliest));
    let done = usize::try_from(placed(node).await).unwrap_or(usize::MAX);
    let mut orders = orders().skip(done).map(|generated| generated.to_event());
    let mut last_reported = None;
    loop {
        let mut events = Vec::new();
        let now = clock::now();
        let days_left = today - time.millis() / DAY_MS;
        if last_reported.replace(days_left) != Some(days_left) {
            logging::info!(days_left, "the example shop writes its past orders");
        }
        while events.len() < BATCH {
            let gap = command_interval(rate * busyness(time)).as_millis().max(1);
            let next = time.plus_millis(i64::try_from(gap).unwrap_or(HOUR_MS));
            let Some(mut event) = (next <= now).then(|| orders.next()).flatten() else { break };
            time = next;
            event.time = Some(next);
            events.extend(as_line(&event));
        }
        let is_last = events.len() < BATCH;
        // A node that takes no writes leaves the shop to the leader.
        if events.is_empty()
            || node.writer.append(AppendRequest { events, expected: None }).await.is_err()
            || is_last
        {
            return;
        }
    }
}
