//! Simulates a shop that sends commands, so that a new node has events to show.

mod history;

use std::sync::Arc;
use std::time::Duration;

use everview_core::command::Message as _;
use everview_core::orders::{OrderEvent, OrderStream};
use everview_sync::wire::AUDIT_STREAM;

use crate::node::Node;
use crate::platform::{clock, logging};
use crate::writer::WriteError;

/// The seed of the simulated orders. It is the same on every node, and so are the orders.
const SEED: u64 = 7;

/// The days and the peak rate of [`ExamplePast::WeekIfNew`], as in the demo. That is less than
/// 200,000 events, which a tab loads quickly.
const WEEK_DAYS: u16 = 7;
const WEEK_RATE: f64 = 0.5;

/// The past orders that the shop writes before it opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExamplePast {
    None,
    /// A week, if the node is new and runs alone.
    WeekIfNew,
    /// The orders since the last one, for so many days at most. The shop then keeps to the rhythm
    /// of the day.
    Days(u16),
}

/// Writes the past, and then sends `rate` commands a second until the node stops. After a restart
/// it continues with the next order.
pub(crate) async fn run(node: Arc<Node>, rate: f64, past: ExamplePast) {
    match past {
        ExamplePast::Days(days) => history::fill(&node, rate, days).await,
        ExamplePast::WeekIfNew if can_begin_with_week(&node).await => {
            history::fill(&node, WEEK_RATE, WEEK_DAYS).await;
        }
        ExamplePast::WeekIfNew | ExamplePast::None => {}
    }
    let has_history = history::has_begun(&node).await;
    // At a higher rate than that of its week, the present hour would dwarf the past in every chart.
    let continues_week = has_history && past == ExamplePast::WeekIfNew;
    let rate = if continues_week { WEEK_RATE } else { rate };
    let has_rhythm = continues_week || matches!(past, ExamplePast::Days(_));
    let mut ticks = tokio::time::interval(command_interval(rate));
    let mut done = placed(&node).await;
    // `cargo xtask demo` waits for this line.
    logging::info!(events = done, "the example shop opens");
    let orders: Box<dyn Iterator<Item = _> + Send> = if has_rhythm || has_history {
        Box::new(history::orders())
    } else {
        Box::new(OrderStream::new(SEED))
    };
    for (index, generated) in (0..).zip(orders) {
        while done <= index {
            tokio::select! {
                _ = ticks.tick() => {}
                () = node.stopping() => return,
            }
            if has_rhythm {
                ticks.reset_after(command_interval(rate * history::busyness(clock::now())));
            }
            done = match node.writer.dispatch(generated.to_command()).await {
                // The leader runs the shop, and this node goes on from there if it takes over.
                Err(WriteError::Elsewhere(_)) => placed(&node).await,
                // An order that is refused, as by a full disk, is lost.
                _ => index + 1,
            };
        }
    }
}

/// Returns true if past orders that nobody asked for can do no harm. Other nodes would write their
/// orders between them, and reactions would call a webhook for each.
async fn can_begin_with_week(node: &Node) -> bool {
    let is_alone = node.cluster.is_none() && node.region.is_none();
    let head = node.feed.head();
    let audited = node.readers.version(AUDIT_STREAM.into(), head).await;
    let is_empty = audited.is_ok_and(|events| events == head.get());
    is_alone && is_empty && node.parsed_definitions().await.reactions.is_empty()
}

/// Returns the number of the shop's events in the log.
async fn placed(node: &Node) -> u64 {
    let count = node.views.run_on_latest(|engine| {
        let types = engine.log().types();
        types.filter(|(name, _)| OrderEvent::TYPES.contains(name)).map(|(_, count)| count).sum()
    });
    count.await.unwrap_or_default()
}

/// Returns the time between two commands, from 100 µs to 100 s. Programs may pass any rate, even 0.
fn command_interval(rate: f64) -> Duration {
    let shortest = Duration::from_micros(100);
    let longest = Duration::from_secs(100);
    Duration::try_from_secs_f64(1.0 / rate).unwrap_or(longest).clamp(shortest, longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_rate_gives_a_pause() {
        assert_eq!(command_interval(5.0), Duration::from_millis(200));
        assert_eq!(command_interval(f64::INFINITY), Duration::from_micros(100));
        for rate in [0.0, -1.0, f64::NAN] {
            assert_eq!(command_interval(rate), Duration::from_secs(100), "{rate}");
        }
    }
}
