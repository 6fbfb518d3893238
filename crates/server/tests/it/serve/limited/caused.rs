//! Events say who caused them.

use serde_json::{Value, json};

use super::super::{Node, event};
use super::{PLACE, Shop, admin};

const BOB: &str = "everview_bob";
const VIEWS: &str = r#"
[views.last]
key = "subject"
on."*".set = { who = "caused_by" }
[views.own]
key = "subject"
on.Noted.set = { caused_by = "'column'" }
on.Copied.set = { copy = "caused_by" }
"#;

fn forged(id: &str, event_type: &str) -> String {
    let names = r#"{"everviewuser":"eve","everview\u0075ser":"eve","#;
    event(id, event_type, r#"{"everviewuser":1}"#).replacen('{', names, 1)
}

fn rows(shop: &Shop, view: &str) -> Value {
    shop.json(&admin(), &format!("GET /views/{view}"), "", "").1["rows"].take()
}

#[test]
fn the_node_names_the_sender_of_each_event_until_it_is_erased() {
    let hash = blake3::hash(BOB.as_bytes());
    let shop = Shop::start(&format!("[keys.bob]\ndigest = '{hash}'\nrole = 'writer'\n"), VIEWS);
    let append =
        |key: &str, path: &str, body: &str| shop.json(key, &format!("POST {path}"), "", body).0;

    assert_eq!(append(&admin(), "/events", &forged("1", "Noted")), 201);
    assert_eq!(append(&admin(), "/streams/o-1/events", &forged("2", "Copied")), 201);
    assert_eq!(append(BOB, "/events", &forged("2", "Copied")), 200);
    assert_eq!(shop.command(BOB, "PlaceOrder?stream=o-2", "k", PLACE).0, 200);

    let users = |shop: &Shop| {
        let rows = rows(shop, "last");
        let user = |row: &Value| row["who"].as_str().map(|who| format!("{} {who}", row["subject"]));
        rows.as_array().unwrap().iter().filter_map(user).collect::<Vec<_>>()
    };
    assert_eq!(users(&shop), [r#""o-1" ann"#, r#""o-2" bob"#]);
    assert_eq!(rows(&shop, "own")[0]["copy"], "column");
    let events = shop.ask(&admin(), "GET /streams/o-1/events", "", "");
    assert!(!events.contains("\"eve\"") && events.contains(r#"{"everviewuser":1}"#), "{events}");
    let shop = Shop::open(shop.stop(), VIEWS);
    assert_eq!(shop.json(&admin(), "DELETE /streams/o-2", "", "").0, 200);
    assert_eq!(users(&shop), [r#""o-1" ann"#]);
}

#[test]
fn a_node_without_an_access_file_removes_the_user() {
    let node = Node::without_definitions();
    assert_eq!(node.put("/definitions", VIEWS).0, 202);

    assert_eq!(node.post("/events", &forged("1", "Noted")).0, 201);

    assert_eq!(node.text("/events").trim(), event("1", "Noted", r#"{"everviewuser":1}"#));
    assert_eq!(node.get("/views/last").1["rows"], json!([{ "subject": "o-1", "who": null }]));
}
