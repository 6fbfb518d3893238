//! Following the rows of a view.

use std::io::{BufRead as _, BufReader};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Node, ORDERS, event};

/// Returns a node with one order, and its changes after the first event.
fn followed(path: &str) -> (Node, impl Iterator<Item = (String, Value)> + use<>) {
    let node = Node::start();
    node.post("/events", &event("1", "OrderPlaced", r#"{"region":"north"}"#));
    let parsed = |(name, _, data): (_, _, String)| (name, serde_json::from_str(&data).unwrap());
    let mut events = node.follow(path).map(parsed);
    let (_, first): (String, Value) = events.next().unwrap();
    assert_eq!(first["reset"], true, "{first}");
    (node, events)
}

#[test]
fn only_an_event_with_all_rows_says_so_and_names_the_columns() {
    let (node, mut events) = followed("/views/orders/changes");
    node.post("/events", &event("2", "ItemAdded", r#"{"price":7}"#));
    let (_, change) = events.next().unwrap();
    assert!(change.get("reset").is_none() && change.get("columns").is_none(), "{change}");

    // The row has left this query, which only an event without rows can tell.
    let request = node.agent.get(node.address("/views/orders/changes?where=total%20IS%20NULL"));
    let again = request.header("last-event-id", "1").call().unwrap();

    assert_eq!(again.headers()["x-accel-buffering"], "no");
    let lines = BufReader::new(again.into_body().into_reader()).lines().map(Result::unwrap);
    let lines: Vec<String> = lines.take(4).collect();
    assert!((1_000..3_000).contains(&lines[0]["retry: ".len()..].parse().unwrap()), "{lines:?}");
    assert_eq!(lines[1..3], ["event: changes", "id: 2"]);
    let end = r#""reset":true,"columns":["subject","region","total"],"changes":[]}"#;
    assert!(lines[3].ends_with(end), "{lines:?}");
}

#[test]
fn all_rows_come_again_when_columns_move_or_are_renamed() {
    let (node, mut events) = followed("/views/orders/changes");
    let renamed = ORDERS.replace("region =", "area =");
    let moved = ORDERS.replace("region =", "kind = 'type', region =");

    for (definitions, columns, row) in [
        (renamed, json!(["subject", "area", "total"]), json!(["o-1", "north", null])),
        (
            moved,
            json!(["subject", "kind", "region", "total"]),
            json!(["o-1", "OrderPlaced", "north", null]),
        ),
    ] {
        assert_eq!(node.put("/definitions", &definitions).0, 202);
        let (_, all) = events.next().unwrap();
        assert_eq!((&all["reset"], &all["columns"]), (&json!(true), &columns));
        assert_eq!(all["changes"], json!([{ "key": ["o-1"], "before": null, "after": row }]));
    }
}

#[test]
fn a_client_is_told_why_its_query_ends() {
    for (definitions, code) in [
        (ORDERS.replace("views.orders", "views.sales"), "not-found"),
        (ORDERS.replace("region =", "area ="), "query-invalid"),
    ] {
        let (node, events) = followed("/views/orders/changes?where=region%3D'north'");

        assert_eq!(node.put("/definitions", &definitions).0, 202);

        let rest: Vec<_> = events.map(|(name, data)| (name, data["code"].clone())).collect();
        assert_eq!(rest, [("problem".into(), json!(code))]);
    }
}

#[test]
fn a_new_query_of_a_derived_view_reaches_its_clients_without_an_event() {
    let (node, _) = followed("/views/orders/changes");
    let define = |sql| node.put("/definitions", &format!("{ORDERS}[views.all]\nsql = '{sql}'")).0;
    assert_eq!(define("SELECT COUNT(*) AS n FROM orders"), 202);
    let mut events = node.follow("/views/all/changes").map(|(_, _, data)| data);
    assert!(events.next().unwrap().contains(r#""after":[1]"#));

    assert_eq!(define("SELECT COUNT(*) + 1 AS n FROM orders"), 202);

    assert!(events.next().unwrap().contains(r#""after":[2]"#));
}

#[test]
fn a_quiet_view_is_kept_alive_while_the_log_is_busy() {
    let node = Node::start();
    let quiet = node.agent.get(node.address("/views/orders/changes?heartbeat=500")).call().unwrap();
    let mut lines = BufReader::new(quiet.into_body().into_reader()).lines();
    let alive = std::thread::spawn(move || lines.any(|line| line.unwrap() == ": alive"));

    let start = Instant::now();
    for id in (0..u32::MAX).take_while(|_| !alive.is_finished()) {
        assert_eq!(node.post("/events", &event(&id.to_string(), "Noted", "{}")).0, 201);
        assert!(start.elapsed() < Duration::from_secs(10));
    }

    assert!(alive.join().unwrap());
}

#[test]
fn a_list_keeps_its_order_and_limit_and_sends_only_new_rows() {
    let (node, mut events) = followed("/views/orders/changes?order=region%20DESC&limit=3");
    let place = |id: &str, region: &str| {
        let placed = event(id, "OrderPlaced", &format!(r#"{{"region":"{region}"}}"#));
        node.post("/events", &placed.replace("o-1", &format!("o-{id}")));
    };
    let mut next = || events.next().map(|(name, data)| (name, data["rows"].clone())).unwrap();
    let same = |from, to| json!({ "from": from, "to": to });

    place("2", "south");
    assert_eq!(next(), ("rows".into(), json!([["o-2", "south", null], same(0, 1)])));
    place("3", "east");
    assert_eq!(next().1, json!([same(0, 2), ["o-3", "east", null]]));
    // This one is beyond the limit.
    place("4", "alps");
    place("5", "rim");
    assert_eq!(next().1, json!([same(0, 1), ["o-5", "rim", null], same(1, 2)]));
}

#[test]
fn a_change_of_only_the_number_of_stale_rows_is_sent() {
    for path in ["/views/orders/changes", "/views/orders/changes?list=true"] {
        let (node, mut events) = followed(path);

        node.post("/events", &event("2", "ItemAdded", r#"{"price":"5 EUR"}"#));
        assert_eq!(events.next().unwrap().1["stale"], 1, "{path}");
        let (.., first) = node.follow(path).next().unwrap();
        assert!(first.ends_with(r#","stale":1}"#), "{first}");
        assert_eq!(node.get("/views/orders?format=csv").1["code"], "rows-in-doubt");
        let others = node.address("/views/orders?format=csv&where=subject='o-2'");
        let csv = node.agent.get(others).call().unwrap();
        assert_eq!(csv.headers()["everview-stale"], "1");

        assert_eq!(node.put("/definitions", &ORDERS.replace("ItemAdded", "Other")).0, 202);
        assert_eq!(events.next().unwrap().1.get("stale"), None, "{path}");
    }
}
