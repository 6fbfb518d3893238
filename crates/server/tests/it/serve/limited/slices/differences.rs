//! Rows that differ in a slice: the notices of the node, and the outdated views of a client.

use super::{Shop, VIEWS, admin, user};

/// Only the views whose names begin with `bad` have rows that a page would take for the node's.
const MORE: &str = r#"
readers = "SELECT subject, region FROM shares"
[views]
shares = { key = ["subject", "data.region"], on.Shared = {} }
legs = { key = ["subject", "data.region"], on.Sent.add.n = "1" }
counts = { sql = "SELECT region, COUNT(*) AS n FROM orders GROUP BY 1", group = "region" }
sizes.sql = "SELECT items, COUNT(*) AS n FROM orders GROUP BY 1"
latest.sql = "SELECT subject FROM orders ORDER BY subject DESC LIMIT 1"
placed = { key = "subject", on.OrderPlaced.set.at = "position" }
stamped = { key = "subject", on."*".set = { at = "time", who = "caused_by", n = "stream_version" } }
sent = { key = "subject", on.Sent.set.region = "data.region", group = "region" }
bad_cell = { key = "data.region", on.Sent.add.n = "1" }
bad_deleted = { key = "data.region", on.Sent = {}, on.Closed.delete = true }
bad_missing = { key = "data.region", on.Closed = {}, group = "region" }
bad_sum.sql = "SELECT region, SUM(n) AS n FROM legs GROUP BY 1"
"#;

fn differing(shop: &Shop) -> Vec<String> {
    let (_, views) = shop.json(&admin(), "GET /views", "", "");
    let notices = views["notices"].as_array().unwrap().iter().filter_map(|it| it.as_str());
    let differing = notices.filter(|notice| notice.contains("outside that slice"));
    differing.map(|notice| notice.split('`').nth(1).unwrap().into()).collect()
}

#[test]
fn rows_that_events_of_other_groups_have_made_are_told_until_these_are_shared() {
    let shop = Shop::start("", &[VIEWS, MORE].concat());
    shop.add(&["n Joined north ann", "n1 OrderPlaced o-1 south", "m Moved o-1 north"]);
    shop.add(&["s2 OrderPlaced o-2 south", "s3 OrderPlaced o-3 south"]);
    shop.add(&["a Sent o-1 north", "b Sent o-2 north", "c Closed o-2 north"]);
    let mut ann = shop.follow("", user("ann"));

    ann.run_until(|_| !differing(&shop).is_empty());
    assert_eq!(differing(&shop), ["bad_cell", "bad_deleted", "bad_missing", "bad_sum"]);
    ann.run_until(|ann| {
        ann.client.outdated_views() == ["bad_cell", "bad_deleted", "bad_missing", "bad_sum"]
    });
    assert!(ann.client.problem().unwrap().contains("outside the slice"));

    shop.add(&["d Shared o-2 north"]);
    ann.run_until(|ann| differing(&shop).is_empty() && ann.client.outdated_views().is_empty());
}
