//! End users: their slices, their commands and their rows.

mod differences;
mod follower;
mod readers;

use std::io::{BufRead as _, BufReader};

use everview_core::Position;
use everview_sync::client::Status;
use serde_json::{Value, json};

use super::{PLACE, Shop, admin, rest_of, token};
use follower::Follower;

const VIEWS: &str = r#"
[views.members]
key = ["subject", "data.user"]
on.Joined = {}
on.Left.delete = true
[views.orders]
key = "subject"
group = "region"
on.OrderPlaced.set.region = "data.region"
on.Moved.set.region = "data.region"
on.ItemAdded.add.items = "data.quantity"
[views.all]
sql = "SELECT COUNT(*) AS n FROM orders"
[slices]
streams = "SELECT subject, region FROM orders UNION SELECT subject, subject AS region FROM members"
members = "SELECT user, subject FROM members"
"#;

const ITEM: &str = r#"{"sku":"tea","quantity":1,"price_cents":450}"#;

fn user(name: &str) -> String {
    token(json!({ "sub": name, "role": "user" }))
}

impl Shop {
    /// Appends events such as `a1 OrderPlaced o-1 north`: id, type, stream, and a region or user.
    fn add(&self, events: &[&str]) {
        let event = |words: &&str| {
            let [id, kind, stream, name] = words.split(' ').collect::<Vec<_>>()[..] else {
                panic!()
            };
            let name = name.parse::<i64>().map_or(json!(name), Value::from);
            let data = json!({ "user": name, "region": name, "quantity": name });
            json!({ "id": id, "source": "/test", "type": kind, "subject": stream, "data": data })
        };
        let events = events.iter().map(event).collect::<Value>().to_string();
        assert_eq!(self.json(&admin(), "POST /events", "", &events).0, 201);
    }

    fn follow(&self, path: &str, token: String) -> Follower {
        Follower::new(format!("http://{}{path}", self.running.address()), token)
    }

    fn status(&self, key: &str, request: &str) -> u16 {
        self.ask(key, request, "", "")[9..12].parse().unwrap()
    }

    fn orders(&self, key: &str, query: &str) -> Vec<String> {
        let (status, answer) = self.json(key, &format!("GET /views/orders{query}"), "", "");
        assert_eq!(status, 200, "{answer}");
        let rows = answer["rows"].as_array().unwrap().iter();
        rows.map(|row| row["subject"].as_str().unwrap().into()).collect()
    }
}

/// Returns a node on which Ann has the north, and Bob the south.
fn start() -> Shop {
    let shop = Shop::start("", VIEWS);
    shop.add(&["n Joined north ann", "s Joined south bob"]);
    shop.add(&["n1 OrderPlaced o-1 north", "s2 OrderPlaced o-2 south", "i1 ItemAdded o-1 2"]);
    shop
}

#[test]
fn no_command_of_a_user_follows_their_removal_although_both_are_sent_at_once() {
    let shop = start();
    let ann = user("ann");
    for round in 0..20 {
        shop.add(&[&format!("join-{round} Joined north ann")]);
        let add = || shop.begin(&ann, "POST /commands/AddItem?stream=o-1", "", ITEM);
        let left = json!({ "id": format!("leave-{round}"), "source": "/test", "type": "Left",
            "subject": "north", "data": { "user": "ann" } });
        let mut sent = vec![add(), shop.begin(&admin(), "POST /events", "", &left.to_string())];
        sent.extend([add(), add(), add()]);
        let position = |answer: String| {
            let body: Value = serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()?;
            body["positions"][0].as_u64()
        };
        let positions: Vec<_> = sent.into_iter().map(rest_of).map(position).collect();
        assert_eq!(positions.iter().max(), Some(&positions[1]), "{positions:?}");
        assert!(positions[1].is_some());
    }
    shop.stop();
}

#[test]
fn streams_enter_with_their_past_and_leave_whether_the_follower_is_there_or_away() {
    for is_away in [false, true] {
        let shop = start();
        let mut ann = shop.follow("/events", user("ann"));
        ann.reach(&["n", "n1", "i1"]);
        let steps: [(&[&str], &[&str]); 6] = [
            (&["x ItemAdded o-2 1", "i2 ItemAdded o-1 1"], &["n", "n1", "i1", "i2"]),
            (&["m2 Moved o-2 north"], &["n", "n1", "s2", "i1", "x", "i2", "m2"]),
            (&["secret-1 Moved o-1 south"], &["n", "s2", "x", "m2"]),
            (&["w Joined west ann", "w3 OrderPlaced o-3 west"], &["n", "s2", "x", "m2", "w", "w3"]),
            // The stream is hers only between two events of one write.
            (&["secret-2 OrderPlaced o-4 north", "secret-3 Left north ann"], &["w", "w3"]),
            (&["secret-4 Left west ann"], &[]),
        ];
        for (number, (events, ids)) in steps.into_iter().enumerate() {
            if is_away {
                ann.go_away();
            }
            shop.add(events);
            ann.reach(ids);
            let has_listed = ann.asked.iter().any(|asked| asked.starts_with("POST"));
            assert_eq!(has_listed, is_away && number > 0, "{number}: {:?}", ann.asked);
        }
        assert!(!ann.bytes.contains("secret") && !ann.bytes.contains("everview."), "{}", ann.bytes);
        assert_eq!(ann.bytes.matches("\"id\":\"n\"").count(), 1, "no event comes twice");
        assert_eq!(ann.client.reloads(), 0);
    }
}

#[test]
fn a_follower_knows_the_servers_positions_and_folds_without_the_relations() {
    let shop = start();
    let mut bob = shop.follow("", user("bob"));
    bob.reach(&["s", "s2"]);
    let position = |own| bob.client.link().unwrap().server_position(Position::new(own));
    let events = shop.ask(&admin(), "GET /events", "", "");
    let line =
        events.lines().filter(|line| line.starts_with('{')).position(|it| it.contains("\"s2\""));
    assert_eq!(position(2).map(Position::get), line.map(|line| line as u64 + 1));
    assert_eq!([position(0), position(3)], [None, None]);
    let names: Vec<_> = bob.engine.views().map(|view| (view.name(), view.len())).collect();
    assert_eq!(names, [("members", 1), ("orders", 1), ("all", 1)]);
    assert_eq!(bob.client.identity().name.as_deref(), Some("bob"));
}

#[test]
fn a_follower_that_got_other_events_than_were_sent_loads_anew() {
    for change in [("\"quantity\":7", "\"quantity\":8"), ("\nid: ", "\nevent: lost\nid: ")] {
        let shop = start();
        let mut ann = shop.follow("", user("ann"));
        ann.reach(&["n", "n1", "i1"]);
        ann.change = Some(change);
        shop.add(&["i2 ItemAdded o-1 7", "i3 ItemAdded o-1 7"]);
        ann.run_until(|ann| ann.client.reloads() == 1);
        ann.reach(&["n", "n1", "i1", "i2", "i3"]);
        let row = ann.engine.view("orders").unwrap().rows().next().unwrap();
        assert_eq!(row[2], 16.into());
    }
}

#[test]
fn groups_come_from_claims_and_patterns_need_no_definitions() {
    let shop = start();
    shop.add(&["g OrderPlaced o-7 7"]);
    let claims = json!({ "sub": "cy", "role": "user", "teams": ["south", 7], "streams": ["o-1"] });
    let mut cy = shop.follow("", token(claims));
    cy.reach(&["s", "n1", "s2", "i1", "g"]);
    assert_eq!(shop.orders(&cy.token, ""), ["o-2", "o-7"]);
    cy.token = user("ann");
    cy.go_away();
    cy.reach(&["n", "n1", "i1"]);
    cy.token = admin();
    cy.go_away();
    cy.run_until(|cy| cy.client.status() == Status::Live && cy.ids().len() > 6);

    let plain = Shop::start("", crate::serve::ORDERS);
    plain.add(&["a Noted ann-1 x", "b Noted bob-1 x"]);
    let mut viewer =
        plain.follow("", token(json!({ "role": "viewer", "streams": ["ann-*", "$*"] })));
    viewer.reach(&["a"]);
    plain.add(&["c Noted bob-2 x", "d Noted ann-2 x"]);
    viewer.reach(&["a", "d"]);
    plain.follow("", user("ann")).reach(&[]);
    assert_eq!(plain.command(&user("ann"), "PlaceOrder?stream=new", "", PLACE).0, 403);
}

#[test]
fn doubtful_rights_are_closed_until_new_definitions_mend_them() {
    let shop = start();
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| shop.follow("", user(name)));
    ann.reach(&["n", "n1", "i1"]);
    shop.add(&["both Joined o-2 cy"]);
    bob.reach(&["s"]);
    let keyless = r#"{"id":"gone","source":"/test","type":"Left","subject":"north","data":{}}"#;
    assert_eq!(shop.json(&admin(), "POST /events", "", keyless).0, 201);
    ann.reach(&[]);
    let notices = shop.json(&admin(), "GET /views", "", "").1["notices"].to_string();
    for told in ["the stream `north` in the group `north`", "several groups", "`o-2`"] {
        assert!(notices.contains(told), "{notices}");
    }

    let mended = VIEWS.replace("on.Left.delete = true\n", "");
    assert_eq!(shop.json(&admin(), "PUT /definitions", "", &mended).0, 202);
    ann.reach(&["n", "n1", "i1", "gone"]);
    let without = VIEWS.split("[slices]").next().unwrap();
    assert_eq!(shop.json(&admin(), "PUT /definitions", "", without).0, 202);
    ann.reach(&[]);
}

#[test]
fn an_erased_stream_leaves_its_slices_and_nobody_gets_an_event_again() {
    for is_away in [false, true] {
        let shop = start();
        let [mut ann, mut bob] = ["ann", "bob"].map(|name| shop.follow("", user(name)));
        let mut cy = shop.follow("", token(json!({ "role": "viewer", "streams": ["o-*"] })));
        ann.reach(&["n", "n1", "i1"]);
        bob.reach(&["s", "s2"]);
        cy.reach(&["n1", "s2", "i1"]);
        for follower in [&mut ann, &mut bob, &mut cy] {
            follower.bytes.clear();
            if is_away {
                follower.go_away();
            }
        }

        assert_eq!(shop.status(&admin(), "DELETE /streams/o-1"), 200);
        shop.add(&["i2 ItemAdded o-2 1"]);

        ann.reach(&["n"]);
        bob.reach(&["s", "s2", "i2"]);
        cy.reach(&["s2", "i2"]);
        assert_eq!([&ann, &bob, &cy].map(|it| it.bytes.matches("\"source\"").count()), [0, 1, 1]);
    }
}

#[test]
fn a_slice_is_whole_after_an_erasure_and_after_a_start_from_a_snapshot() {
    let shop = start();
    let mut ann = shop.follow("", user("ann"));
    shop.add(&["n3 OrderPlaced o-3 north"]);
    ann.reach(&["n", "n1", "i1", "n3"]);
    assert_eq!(shop.status(&admin(), "DELETE /streams/o-1"), 200);
    ann.reach(&["n", "n3"]);

    let others: Vec<_> = (0..20_000).map(|id| format!("{id} Noted other-{} x", id / 100)).collect();
    shop.add(&others.iter().map(String::as_str).collect::<Vec<_>>());
    let folder = shop.stop();
    assert!(folder.path().join("data/views.snapshots").read_dir().unwrap().next().is_some());
    let shop = Shop::open(folder, VIEWS);
    let mut ann = shop.follow("", user("ann"));
    ann.reach(&["n", "n3"]);
    shop.add(&["i3 ItemAdded o-3 1"]);
    ann.reach(&["n", "n3", "i3"]);
    assert_eq!(ann.client.reloads(), 0);
}

#[test]
fn an_error_in_a_row_from_before_the_snapshot_closes_only_its_stream() {
    let views = VIEWS
        .replace("FROM orders UNION", "FROM orders WHERE 1 / (COALESCE(items, 0) - 5) < 9 UNION");
    let shop = Shop::start("", &views);
    shop.add(&["n Joined north ann", "n1 OrderPlaced o-1 north", "n2 OrderPlaced o-2 north"]);
    let others: Vec<_> = (0..20_000).map(|id| format!("{id} Noted other-{} x", id / 100)).collect();
    shop.add(&others.iter().map(String::as_str).collect::<Vec<_>>());
    let shop = Shop::open(shop.stop(), &views);
    let mut ann = shop.follow("", user("ann"));
    ann.reach(&["n", "n1", "n2"]);

    shop.add(&["i1 ItemAdded o-1 5"]);
    ann.reach(&["n", "n2"]);
}

#[test]
fn a_user_sends_commands_to_own_and_new_streams_with_keys_of_their_own() {
    let shop = start();
    let [ann, bob] = ["ann", "bob"].map(user);
    let place = |by: &str, stream, key: &str| {
        shop.command(by, &format!("PlaceOrder?stream={stream}"), key, PLACE)
    };
    let add =
        |by: &str, stream, key| shop.command(by, &format!("AddItem?stream={stream}"), key, ITEM);
    assert_eq!(place(&bob, "b", "k-0").0, 403, "the order is in the north");
    shop.add(&["j Joined north bob", "c Joined north cy"]);
    assert_eq!([place(&ann, "a", "k-1").0, place(&bob, "b", "k-1").0], [200, 200]);
    assert_eq!(place(&admin(), "c", "k-1").0, 200);
    let (_, reused) = place(&ann, "d", "k-1");
    assert_eq!(reused["code"], "key-reused");
    assert!(reused["detail"].as_str().unwrap().contains("`k-1`"), "{reused}");
    let (_, too_long) = place(&ann, "d", &"k".repeat(234));
    assert!(too_long["detail"].as_str().unwrap().contains("256, with the 22 bytes"), "{too_long}");
    shop.add(&["g Left north bob"]);
    assert_eq!([add(&bob, "b", "k-2").0, add(&bob, "a", "").0], [403, 403]);
    shop.add(&["b Joined north bob"]);
    assert_eq!(add(&bob, "b", "k-2").0, 403, "a late attempt of a refused command is refused too");
    let [first, second] = [add(&ann, "a", "k-2"), add(&bob, "a", "k-2")];
    assert_eq!([&first.1["version"], &second.1["version"]], [2, 3]);

    shop.add(&["l Left north ann"]);
    assert_eq!(add(&ann, "a", "k-2"), first, "a repeated command gets its receipt");
    assert_eq!(add(&ann, "a", "k-3").1["code"], "not-allowed");
    let bound = token(json!({ "sub": "cy", "role": "user", "streams": ["cy-*"] }));
    assert_eq!([place(&bound, "cy-1", "").0, place(&bound, "e", "").0], [200, 403]);
    for request in [
        "POST /events",
        "POST /streams/o-2/events",
        "POST /streams/new/events",
        "DELETE /streams/o-2",
        "PUT /definitions",
        "GET /events",
        "GET /snapshot",
        "GET /metrics",
        "GET /views/all",
        "GET /views/slices.members",
        "GET /views/views.orders.group/changes",
        "GET /streams/$audit/events",
        "GET /streams/missing/events",
    ] {
        assert_eq!(shop.status(&bob, request), 403, "{request}");
    }
}

#[test]
fn the_address_of_one_stream_ends_when_it_leaves_the_slice() {
    let shop = start();
    let ann = user("ann");
    assert_eq!(
        ["o-1", "o-2"].map(|it| shop.status(&ann, &format!("GET /streams/{it}/events"))),
        [200, 403]
    );
    let open = shop.begin(&ann, "GET /streams/o-1/events", "accept: text/event-stream\r\n", "");
    let mut lines = BufReader::new(open.try_clone().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("\"i1\"")));
    shop.add(&["secret Moved o-1 south"]);
    let rest = rest_of(open);
    assert!(rest.contains("not-allowed") && !rest.contains("secret"), "{rest}");
}

#[test]
fn a_user_reads_the_rows_of_their_groups_with_the_rights_of_the_head() {
    let shop = start();
    let ann = user("ann");
    shop.add(&["n3 OrderPlaced o-3 north", "q Joined o'brien ann", "q4 OrderPlaced o-4 o'brien"]);
    let (_, page) = shop.json(&ann, "GET /views/orders?limit=2", "", "");
    let before = &page["position"];
    let next = page["next"].as_str().unwrap();
    assert_eq!(shop.orders(&ann, &format!("?cursor={next}")), ["o-4"]);
    assert_eq!(page["digest"], "0".repeat(32));
    assert!(next.contains(&"0".repeat(32)));
    assert_eq!(shop.orders(&ann, "?where=items%20%3E%200%20OR%20region%20%3D%20'south'"), ["o-1"]);
    assert_eq!(shop.orders(&user("nobody"), ""), [""; 0]);
    let granted = token(json!({ "sub": "nobody", "role": "user", "views": ["orders"] }));
    assert_eq!(shop.orders(&granted, "").len(), 4);
    let listed = shop.json(&ann, "GET /views", "", "").1;
    assert_eq!(
        listed["views"],
        json!([{ "name": "orders", "columns": ["subject", "region", "items"] }])
    );

    let changes = shop.begin(&ann, "GET /views/orders/changes", "", "");
    let lines = BufReader::new(changes).lines().map(Result::unwrap);
    let mut events = lines.filter(|line| line.starts_with("data: "));
    assert!(events.next().is_some_and(|rows| rows.contains("o-1") && !rows.contains("o-2")));
    shop.add(&["x ItemAdded o-2 1", "i4 ItemAdded o-4 1"]);
    assert!(events.next().is_some_and(|rows| rows.contains("o-4") && !rows.contains("o-2")));
    shop.add(&["l Left north ann", "secret OrderPlaced o-5 north"]);
    let reset = events.next().unwrap();
    assert!(reset.contains("\"reset\":true") && reset.matches("\"key\"").count() == 1, "{reset}");
    assert_eq!(shop.orders(&ann, &format!("?at={before}")), ["o-4"]);

    let many: Vec<_> = (0..5_000).map(|number| format!("j{number} Joined {number} cy")).collect();
    shop.add(
        &many.iter().map(String::as_str).chain(["c OrderPlaced o-6 4999"]).collect::<Vec<_>>(),
    );
    assert_eq!(shop.orders(&user("cy"), ""), ["o-6"]);
}

#[test]
fn followers_of_the_whole_log_get_slices_as_views_and_operators_the_original() {
    let shop = start();
    let mut whole = shop.follow("", admin());
    whole.run_until(|whole| whole.client.check().is_some_and(|(at, ..)| at.get() > 5));
    let (_, own, theirs) = whole.client.check().unwrap();
    assert_eq!(own, theirs);
    assert!(!whole.bytes.contains("[slices]") && whole.engine.view("slices.members").is_some());
    assert!(shop.ask(&admin(), "GET /definitions?original=true", "", "").ends_with(VIEWS));
    assert!(!shop.ask(&user("ann"), "GET /definitions?original=true", "", "").contains("slices"));
}
