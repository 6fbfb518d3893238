//! A file of made-up orders, for those who have no events at hand. It brings its own views and board.

use everview_core::orders::{OrderStream, VIEWS};
use everview_sync::definitions::ANY_STREAM;

use super::opening::OwnViews;

#[cfg(test)]
mod tests;

/// Its name.
pub(super) const EXAMPLE: &str = "example-orders.ndjson";

const EVENTS: usize = 12_000;

/// The factor by which time passes more slowly than in the busy shop, so that the orders take some
/// weeks.
const SLOWER: i64 = 1_700;

/// Returns the definitions of the made-up shop, which the simulation runs too.
pub(super) fn shop_definitions() -> String {
    format!("{}\n\n{ANY_STREAM}", VIEWS.trim_end())
}

/// Returns the views and the board that come with the file.
pub(super) fn example_views() -> OwnViews {
    OwnViews { definitions: shop_definitions(), boards: include_str!("example/boards.json").into() }
}

/// Returns the file: a line of CloudEvents for each event.
pub(super) fn example() -> String {
    let events = || OrderStream::new(11).events().take(EVENTS);
    let start = events().next().and_then(|event| event.time);
    let mut text = String::new();
    for mut event in events() {
        event.time = start.zip(event.time).map(|(start, time)| {
            start.plus_millis(time.millis_since(start).saturating_mul(SLOWER))
        });
        text.push_str(&event.to_json());
        text.push('\n');
    }
    text
}
