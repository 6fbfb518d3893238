//! An erasure never widens a right.

use std::thread;

use everview_server::Server;
use serde_json::{Value, json};

use super::{Shop, admin};

const VIEWS: &str = r#"
[views.members]
key = ["data.user", "data.project"]
on.Added = {}
on.Removed = { delete = true }
[views.links]
key = ["data.issue", "data.project"]
on.Linked = {}
[views."slices.members"]
sql = "SELECT user, project FROM members"
[views."slices.streams"]
sql = "SELECT issue, project FROM links"
"#;

fn append(shop: &Shop, stream: &str, event_type: &str, data: &Value) {
    let event = json!({
        "specversion": "1.0", "id": format!("{stream}/{event_type}"), "source": "/test",
        "type": event_type, "subject": stream, "data": data,
    });
    assert_eq!(shop.json(&admin(), "POST /events", "", &event.to_string()).0, 201);
}

fn erase(shop: &Shop, stream: &str) -> (u16, String) {
    let (status, answer) = shop.json(&admin(), &format!("DELETE /streams/{stream}"), "", "");
    (status, answer["detail"].as_str().unwrap_or_default().into())
}

#[test]
fn a_removal_is_erased_only_when_another_stream_has_it_too() {
    let shop = Shop::start("", VIEWS);
    let right = json!({ "user": "bob", "project": "p" });
    append(&shop, "grant", "Added", &right);
    append(&shop, "removal", "Removed", &right);

    let (status, detail) = erase(&shop, "removal");
    assert!(status == 409 && detail.contains("user `bob` would gain the group `p`"), "{detail}");

    append(&shop, "again", "Removed", &right);
    assert_eq!(
        ["removal", "again", "grant", "again", "none"].map(|stream| erase(&shop, stream).0),
        [200, 409, 200, 200, 404]
    );
}

#[test]
fn a_second_group_and_a_quarantined_removal_are_not_erased() {
    let shop = Shop::start("", VIEWS);
    append(&shop, "one", "Linked", &json!({ "issue": "i", "project": "p" }));
    append(&shop, "two", "Linked", &json!({ "issue": "i", "project": "q" }));
    append(&shop, "grant", "Added", &json!({ "user": "bob", "project": "r" }));
    append(&shop, "bob", "Removed", &json!({ "project": "r" }));

    for (stream, right) in [("two", "stream `i` would gain the group `p`"), ("bob", "user `bob`")] {
        let (status, detail) = erase(&shop, stream);

        assert!(status == 409 && detail.contains(right), "{detail}");
    }
}

#[test]
fn a_right_that_would_come_back_counts_also_while_it_is_closed() {
    let shop = Shop::start("", VIEWS);
    let right = json!({ "user": "bob", "project": "p" });
    append(&shop, "grant", "Added", &right);
    append(&shop, "removal", "Removed", &right);
    append(&shop, "p", "Added", &json!({}));

    assert_eq!(erase(&shop, "removal").0, 409);
}

#[test]
fn upcasters_in_rust_take_part_in_the_check() {
    let folder = Shop::start("", VIEWS).stop();
    let server = Server::new(folder.path().join("data")).listen(([127, 0, 0, 1], 0).into());
    let server = server.log_keys(folder.path().join("log.keys")).views(|engine| {
        engine.upcast("Kicked", "Removed", |event| Ok(event.data.to_string())).unwrap();
    });
    let shop = Shop { running: server.first_definitions(VIEWS).start().unwrap(), folder };
    let right = json!({ "user": "bob", "project": "p" });
    append(&shop, "grant", "Added", &right);
    append(&shop, "removal", "Kicked", &right);

    assert_eq!(["removal", "grant", "grant"].map(|stream| erase(&shop, stream).0), [409, 200, 410]);
}

#[test]
fn streams_are_checked_together_and_erased_all_or_none() {
    let shop = Shop::start("", VIEWS);
    let right = json!({ "user": "bob", "project": "p" });
    for (stream, event_type) in [("grant", "Added"), ("one", "Removed"), ("two", "Removed")] {
        append(&shop, stream, event_type, &right);
    }
    let erase_all = |streams: &[&str]| {
        let body = json!({ "streams": streams }).to_string();
        shop.json(&admin(), "POST /erasures", "content-type: application/json\r\n", &body)
    };

    assert_eq!(erase_all(&["one", "two"]).1["code"], "erasure-widens");
    assert_eq!([erase_all(&["one", "misspelt"]).0, erase_all(&[]).0], [404, 400]);
    assert_eq!(erase(&shop, "one").0, 200);
    let (_, answer) = erase_all(&["two", "one", "grant", "two"]);

    let are_new: Vec<_> =
        answer["streams"].as_array().unwrap().iter().map(Value::is_string).collect();
    assert_eq!(are_new, [true, false, true, false]);
    assert_eq!([&answer["events"], &answer["unreached"]], [&json!(2), &json!([])]);
    assert!(!shop.ask(&admin(), "GET /events", "", "").contains("bob"));
    assert!(shop.ask(&admin(), "GET /metrics", "", "").contains("everview_quarantined_events 0"));
}

#[test]
fn of_erasures_at_the_same_time_only_the_last_removal_is_refused() {
    let shop = Shop::start("", VIEWS);
    let right = json!({ "user": "bob", "project": "p" });
    append(&shop, "grant", "Added", &right);
    let removals = ["a", "b", "c", "d", "e", "f"];
    for stream in removals {
        append(&shop, stream, "Removed", &right);
    }

    let sent = removals.map(|it| shop.begin(&admin(), &format!("DELETE /streams/{it}"), "", ""));

    let mut statuses = sent.map(|answer| super::rest_of(answer)[9..12].to_owned());
    statuses.sort();
    assert_eq!(statuses, ["200", "200", "200", "200", "200", "409"]);
}

#[test]
fn a_busy_stream_is_erased_unless_it_gets_a_removal_meanwhile() {
    let shop = Shop::start("", VIEWS);
    let post = |body: Value| shop.json(&admin(), "POST /events", "", &body.to_string()).0;
    let event = |id: usize, stream: &str, event_type: &str| {
        json!({ "id": id.to_string(), "source": stream, "type": event_type, "subject": stream,
            "data": { "user": "bob", "project": "p" } })
    };
    assert_eq!(post((0..5_000).map(|id| event(id, "grant", "Added")).collect()), 201);
    for (stream, event_type) in [("quiet", "Pinged"), ("loud", "Removed")] {
        assert_eq!(post(event(0, stream, "Pinged")), 201);
        thread::scope(|scope| {
            let erasing = scope.spawn(|| erase(&shop, stream).0);
            let ids = (1..100_000).take_while(|_| !erasing.is_finished());
            let accepted = ids.filter(|id| post(event(*id, stream, event_type)) == 201).count();

            let has_removal = event_type == "Removed" && 0 < accepted;
            assert_eq!(erasing.join().unwrap(), if has_removal { 409 } else { 200 });
        });
    }
}
