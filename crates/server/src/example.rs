//! Simulates a shop that sends commands, so that a new node has events to show.

mod history;

use std::sync::Arc;
use std::time::Duration;

use everview_core::command::Message as _;
use everview_core::orders::{OrderEvent, OrderStream};

use crate::node::Node;
use crate::writer::WriteError;
use crate::{clock, logging};

/// The seed of the simulated orders. It is the same on every node, and so are the orders.
const SEED: u64 = 7;

/// Sends `rate` commands a second until the node stops. After a restart it continues with the next
/// order. With `days`, it first makes up for the past, and keeps to the rhythm of the day.
pub(crate) async fn run(node: Arc<Node>, rate: f64, days: Option<u16>) {
    if let Some(days) = days {
        history::fill(&node, rate, days).await;
        // `cargo xtask demo` waits for this line.
        let events = placed(&node).await;
        logging::info!(events, "the example shop opens");
    }
    let mut turn = tokio::time::interval(pause(rate));
    let mut done = placed(&node).await;
    let orders: Box<dyn Iterator<Item = _> + Send> = match days {
        Some(_) => Box::new(history::orders()),
        None => Box::new(OrderStream::new(SEED)),
    };
    for (index, generated) in (0..).zip(orders) {
        while done <= index {
            tokio::select! {
                _ = turn.tick() => {}
                () = node.stopping() => return,
            }
            if days.is_some() {
                turn.reset_after(pause(rate * history::busyness(clock::now())));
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

/// Returns the number of the shop's events in the log.
async fn placed(node: &Node) -> u64 {
    let count = node.views.run_on_latest(|engine| {
        let types = engine.log().types();
        types.filter(|(name, _)| OrderEvent::TYPES.contains(name)).map(|(_, count)| count).sum()
    });
    count.await.unwrap_or_default()
}

/// Returns the time between two commands, from 100 µs to 100 s. Programs may pass any rate, even 0.
fn pause(rate: f64) -> Duration {
    let (shortest, longest) = (Duration::from_micros(100), Duration::from_secs(100));
    Duration::try_from_secs_f64(1.0 / rate).unwrap_or(longest).clamp(shortest, longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_rate_gives_a_pause() {
        assert_eq!(pause(5.0), Duration::from_millis(200));
        assert_eq!(pause(f64::INFINITY), Duration::from_micros(100));
        for rate in [0.0, -1.0, f64::NAN] {
            assert_eq!(pause(rate), Duration::from_secs(100), "{rate}");
        }
    }
}
