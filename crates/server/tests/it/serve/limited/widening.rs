//! An erasure never widens a right.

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
    let (shop, right) = (Shop::start("", VIEWS), json!({ "user": "bob", "project": "p" }));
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
    let (shop, right) = (Shop::start("", VIEWS), json!({ "user": "bob", "project": "p" }));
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
