//! An erasure brings no row back unless its view is named, and counts the rows of other streams that change.

use std::collections::BTreeMap;

use everview_core::Rng;
use serde_json::{Value, json};

use super::{Shop, admin, token};

const VIEWS: &str = r#"
[views.subscribers]
key = "subject"
on.Subscribed.set = { who = "subject", plan = "data.plan" }
on.StatusChanged = { when = "data.status = 'cancelled'", delete = true }
[views.invitations]
key = "data.guest"
on.Invited.add.count = "1"
[views.active]
sql = "SELECT COUNT(*) AS n FROM subscribers"
"#;

const JSON: &str = "content-type: application/json\r\n";

fn append(shop: &Shop, events: &[(&str, &str, Value)]) {
    let events = events.iter().enumerate().map(|(id, (stream, event_type, data))| {
        json!({
            "specversion": "1.0", "id": id.to_string(), "source": stream,
            "type": event_type, "subject": stream, "data": data,
        })
    });
    let body = events.collect::<Value>().to_string();
    assert_eq!(shop.json(&admin(), "POST /events", JSON, &body).0, 201);
}

/// Returns the views for which an erasure is refused, after checking that its dry run says the same.
fn refused_for(shop: &Shop, body: &Value) -> Value {
    let [tried, done] = ["POST /erasures/dry-run", "POST /erasures"].map(|request| {
        let (status, answer) = shop.json(&admin(), request, JSON, &body.to_string());
        assert!(status == 200 || answer["code"] == "erasure-widens", "{answer}");
        answer["may_change"].clone()
    });
    assert_eq!(tried, done);
    done
}

fn views_named_by(shop: &Shop, request: &str, streams: &[&str]) -> Value {
    let body = json!({ "streams": streams, "may_change": ["subscribers"] });
    let (status, body) = shop.json(&admin(), request, JSON, &body.to_string());
    assert_eq!(status, 200, "{body}");
    body["views"].clone()
}

fn effect(view: &str, [appeared, changed, removed]: [usize; 3]) -> Value {
    json!({ "view": view, "appeared": appeared, "changed": changed, "removed": removed })
}

fn rows(shop: &Shop, view: &str) -> Vec<Value> {
    shop.json(&admin(), &format!("GET /views/{view}"), "", "").1["rows"].as_array().unwrap().clone()
}

fn with_a_cancelled_subscriber() -> Shop {
    let shop = Shop::start("", VIEWS);
    append(
        &shop,
        &[
            ("p-1", "Subscribed", json!({ "plan": "pro" })),
            ("p-2", "Subscribed", json!({ "plan": "pro" })),
            ("p-1", "StatusChanged", json!({ "status": "cancelled" })),
        ],
    );
    shop
}

#[test]
fn an_erasure_that_brings_a_row_back_is_refused_until_the_view_matches_erased_data() {
    let shop = with_a_cancelled_subscriber();

    let (status, answer) = shop.json(&admin(), "DELETE /streams/p-1", "", "");
    assert_eq!((status, &answer["code"]), (409, &json!("erasure-widens")));
    let detail = answer["detail"].as_str().unwrap();
    assert!(detail.contains("`--may-change subscribers`"), "{detail}");
    for body in [
        json!({ "streams": ["p-2", "p-1"] }),
        json!({ "streams": ["p-1"], "may_change": ["invitations"] }),
    ] {
        assert_eq!(refused_for(&shop, &body), json!(["subscribers"]));
    }
    assert_eq!(
        rows(&shop, "subscribers"),
        [json!({ "subject": "p-2", "plan": "pro", "who": "p-2" })]
    );

    let mended = VIEWS.replace("'cancelled'", "'cancelled' OR data.status IS NULL");
    assert_eq!(shop.json(&admin(), "PUT /definitions", "", &mended).0, 202);

    assert_eq!(shop.json(&admin(), "DELETE /streams/p-1", "", "").0, 200);
    assert_eq!(rows(&shop, "active"), [json!({ "n": 1 })]);
}

#[test]
fn a_moderator_is_erased_once_another_stream_hides_the_post() {
    let views = r#"
        views.posts = { key = "subject", on.Posted.set.text = "data.text" }
        views.hidden = { key = "data.post", on.Hidden = {} }
        views.joined.sql = "SELECT p.subject, text, post FROM posts p LEFT JOIN hidden ON post = p.subject"
        views.anti.sql = "SELECT subject FROM joined WHERE post IS NULL"
        [views.blanked]
        sql = "SELECT CASE WHEN post IS NULL THEN text ELSE '[removed]' END AS text FROM joined"
        public = true
        [views.masked]
        sql = "SELECT subject, CASE WHEN post IS NULL THEN text END AS text FROM joined"
        group = "subject"
        [slices]
        streams = "SELECT subject, subject AS team FROM posts"
        [views.feed]
        sql = "SELECT text FROM posts WHERE subject NOT IN (SELECT post FROM hidden) ORDER BY text LIMIT 1"
        public = true
    "#;
    let shop = Shop::start("", views);
    let posted = |post, text: &str| (post, "Posted", json!({ "text": text }));
    let hidden = |by| (by, "Hidden", json!({ "post": "a" }));
    append(&shop, &[posted("a", "first"), posted("b", "second"), posted("c", "third")]);
    append(&shop, &[hidden("moderator")]);
    let erasure = json!({ "streams": ["moderator"] });

    assert_eq!(refused_for(&shop, &erasure), json!(["anti", "blanked", "masked", "feed"]));
    let [own, other] =
        ["a", "moderator"].map(|it| shop.ask(&admin(), &format!("DELETE /streams/{it}"), "", ""));
    assert!(
        own.contains("without their data") && other.contains("a stream that stays"),
        "{own} {other}"
    );

    append(&shop, &[hidden("office")]);
    assert_eq!(refused_for(&shop, &erasure), Value::Null);
    assert_eq!(rows(&shop, "feed"), [json!({ "text": "second" })]);
}

#[test]
fn a_new_key_that_was_never_deleted_or_hidden_refuses_nothing() {
    let views = r#"
        views.people = { key = "subject", on.Joined.set = { plan = "data.plan", seen = "1" }, on.Left.delete = true }
        views.orders = { key = "subject", on.Placed.set.buyer = "data.buyer" }
        views.origins = { key = "COALESCE(data.plan, 'none')", on.Joined.add.n = "1" }
        views.buckets.sql = "SELECT COALESCE(plan, 'none') AS bucket, COUNT(*) AS n FROM people GROUP BY 1"
        views.plans.sql = "SELECT seen, plan, COUNT(*) AS n FROM people WHERE seen = 1 GROUP BY seen, plan"
        views.kinds.sql = "SELECT DISTINCT plan FROM people WHERE seen = 1"
        [views.names]
        sql = "SELECT subject FROM people WHERE seen = 1 UNION ALL SELECT subject FROM orders"
        [views.bought]
        sql = "SELECT o.subject, COALESCE(plan, 'gone') AS plan FROM orders o LEFT JOIN people p ON p.subject = buyer"
        public = true
        [views.top]
        sql = "SELECT subject FROM people WHERE plan IS NOT NULL ORDER BY plan LIMIT 1"
        public = true
    "#;
    let shop = Shop::start("", views);
    let joined = |person, plan: &str| (person, "Joined", json!({ "plan": plan }));
    let order = ("o-1", "Placed", json!({ "buyer": "ann" }));
    append(&shop, &[joined("ann", "basic"), joined("bob", "pro"), order]);

    assert_eq!(refused_for(&shop, &json!({ "streams": ["ann"] })), Value::Null);
    assert_eq!(rows(&shop, "top"), [json!({ "subject": "bob" })]);
}

#[test]
fn a_row_that_may_come_back_is_in_the_dry_run_the_response_and_the_audit() {
    let shop = with_a_cancelled_subscriber();
    let expected = json!([effect("subscribers", [1, 0, 0]), effect("active", [0, 1, 0])]);

    assert_eq!(views_named_by(&shop, "POST /erasures/dry-run", &["p-1"]), expected);
    assert_eq!(shop.json(&admin(), "DELETE /streams/p-1?dry_run=true", "", "").0, 400);
    assert_eq!(rows(&shop, "active"), [json!({ "n": 1 })]);

    assert_eq!(views_named_by(&shop, "POST /erasures", &["p-1"]), expected);
    let audit = shop.ask(&admin(), "GET /streams/$audit/events", "", "");
    assert!(audit.contains(&expected.to_string()), "{audit}");
    assert_eq!(views_named_by(&shop, "POST /erasures", &["p-2"]), json!([]));
}

#[test]
fn a_row_of_another_stream_counts_although_its_key_is_the_erased_name() {
    let views = r#"
        [views.consent]
        key = "data.user"
        on.SignedUp.set.agrees = "TRUE"
        on.OptedOut.set.agrees = "FALSE"
    "#;
    let shop = Shop::start("", views);
    let user = json!({ "user": "u-1" });
    append(&shop, &[("form-1", "SignedUp", user.clone()), ("u-1", "OptedOut", user)]);

    let named = views_named_by(&shop, "POST /erasures", &["u-1"]);

    assert_eq!(rows(&shop, "consent"), [json!({ "user": "u-1", "agrees": true })]);
    assert_eq!(named, json!([effect("consent", [0, 1, 0])]));
}

#[test]
fn a_limited_admin_learns_nothing_of_the_views() {
    let shop = with_a_cancelled_subscriber();
    let limited = token(json!({ "streams": ["p-*"] }));

    assert_eq!(
        shop.json(&limited, "POST /erasures/dry-run", JSON, r#"{"streams":["p-1"]}"#).0,
        403
    );
    let refusal = shop.ask(&limited, "DELETE /streams/p-1", "", "");
    assert!(refusal.contains("--may-change") && !refusal.contains("subscribers"), "{refusal}");
    let (status, body) = shop.json(&limited, "DELETE /streams/p-2", "", "");

    assert_eq!((status, &body["views"]), (200, &Value::Null));
}

#[test]
fn the_effects_are_the_differences_between_the_rows_before_and_after() {
    let shop = Shop::start("", VIEWS);
    let mut rng = Rng::new(3);
    let people: Vec<String> = (0..12).map(|number| format!("p-{number}")).collect();
    let events = people.iter().cycle().take(48).map(|person| match rng.below(3) {
        0 => (&**person, "Subscribed", json!({ "plan": "pro" })),
        1 => (&**person, "StatusChanged", json!({ "status": "cancelled" })),
        _ => (&**person, "Invited", json!({ "guest": rng.below(8) })),
    });
    append(&shop, &events.collect::<Vec<_>>());
    let read = || {
        let counts = rows(&shop, "invitations").into_iter();
        let counts = counts.map(|row| (row["guest"].to_string(), row["count"].clone()));
        (rows(&shop, "subscribers").len(), counts.collect::<BTreeMap<_, _>>())
    };

    for pair in people.chunks(2) {
        let streams = [&*pair[0], &*pair[1]];
        let (subscribers, guests) = read();
        let preview = views_named_by(&shop, "POST /erasures/dry-run", &streams);
        let reported = views_named_by(&shop, "POST /erasures", &streams);
        let (subscribers_after, guests_after) = read();

        let revived = subscribers_after - subscribers;
        let changed = guests_after.iter().filter(|(guest, count)| guests[*guest] != **count);
        let expected = [
            ("subscribers", [revived, 0, 0]),
            ("invitations", [0, changed.count(), guests.len() - guests_after.len()]),
            ("active", [0, revived.min(1), 0]),
        ];
        let expected = expected.into_iter().filter(|(_, counts)| *counts != [0; 3]);
        assert_eq!(
            reported,
            expected.map(|(view, counts)| effect(view, counts)).collect::<Value>()
        );
        assert_eq!(preview, reported);
    }
}
