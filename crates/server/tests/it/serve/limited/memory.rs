//! Users and limited keys on a node with little memory: what they make it hold lets no view fail.

use std::io::{self, BufRead as _, BufReader};
use std::net::TcpStream;
use std::ops::Range;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Shop, admin, token};

/// It leaves the views 3 MiB.
const MEMORY: u64 = 8 << 20;

const TICKETS: &str = r#"
[views.open]
key = "subject"
group = "team"
on.Opened.set.team = "data.team"
on.Closed.delete = true
[slices]
streams = "SELECT subject, team FROM open"
"#;

const FOLLOWING: &str = "accept: text/event-stream\r\n";

fn user() -> String {
    token(json!({ "role": "user", "teams": ["a"] }))
}

impl Shop {
    fn with_little_memory(views: &str) -> Self {
        Self::open_with(Self::folder(""), views, |server| server.memory(MEMORY))
    }

    /// Appends an event of a type to each of some tickets.
    fn add_to_tickets(&self, event_type: &str, numbers: Range<usize>) {
        let event = |number| {
            json!({ "id": format!("{event_type}-{number}"), "source": "/test", "type": event_type,
                "subject": format!("ticket-{number}"), "data": { "team": "a" } })
        };
        for batch in numbers.map(event).collect::<Vec<_>>().chunks(2_000) {
            assert_eq!(self.json(&admin(), "POST /events", "", &json!(batch).to_string()).0, 201);
        }
    }

    /// Returns the number of rows of a view, or the code of the error.
    fn count(&self, key: &str, query: &str) -> Value {
        let (_, response) = self.json(key, &format!("GET /views/{query}"), "", "");
        response["rows"].as_array().map_or_else(|| response["code"].clone(), |it| it.len().into())
    }

    /// Follows a route. Returns the connection, and its lines up to the first one with a text.
    fn follow_until(&self, key: &str, route: &str, text: &str) -> (BufReader<TcpStream>, String) {
        let mut reader = BufReader::new(self.begin(key, &format!("GET {route}"), FOLLOWING, ""));
        let mut lines = String::new();
        while !lines.contains(text) {
            assert_ne!(reader.read_line(&mut lines).unwrap(), 0, "{lines}");
        }
        (reader, lines)
    }

    fn wait_until(&self, is_reached: impl Fn(&Self) -> bool) {
        let start = Instant::now();
        while !is_reached(self) {
            assert!(start.elapsed() < Duration::from_mins(1));
            std::thread::sleep(Duration::from_millis(10));
        }
    }
}

#[test]
fn neither_closed_streams_nor_a_pattern_for_them_make_a_view_fail() {
    let shop = Shop::with_little_memory(TICKETS);
    shop.add_to_tickets("Opened", 0..100);
    let all = token(json!({ "streams": ["ticket-*"] }));
    let (mut early, _) = shop.follow_until(&all, "/slice", "Opened-99");
    let early = std::thread::spawn(move || io::copy(&mut early, &mut io::sink()).unwrap());

    shop.add_to_tickets("Closed", 100..20_000);

    // The connection ends when its streams no longer fit.
    shop.wait_until(|_| early.is_finished());
    early.join().unwrap();
    assert_eq!(shop.json(&all, "GET /slice", FOLLOWING, "").1["code"], "slice-too-large");
    let few = token(json!({ "streams": ["ticket-1999*", "ticket-500"] }));
    let (_, lines) = shop.follow_until(&few, "/slice", "Closed-19999");
    assert_eq!(lines.matches("Closed-").count(), 12);
    // A closed stream returns with its past.
    shop.add_to_tickets("Opened", 777..778);
    assert!(shop.follow_until(&user(), "/slice", "Opened-777").1.contains("Closed-777"));
    assert_eq!(shop.count(&user(), "open"), 101);
    assert!(shop.ask("", "GET /readyz", "", "").ends_with("ready\n"));
    shop.stop();
}

#[test]
fn the_constants_of_live_queries_make_no_view_fail() {
    let shop = Shop::with_little_memory(TICKETS);
    shop.add_to_tickets("Opened", 0..100);
    let follow = |number| {
        let constant = format!("{number}{}", "x".repeat(28_000));
        let route = format!("/views/open/changes?where=team%3D%27{constant}%27");
        shop.follow_until(&user(), &route, "reset").0
    };

    let _followers: Vec<_> = (0..160).map(follow).collect();

    for round in 1..6 {
        shop.add_to_tickets("Opened", 100 * round..100 * round + 100);
        assert_eq!(shop.count(&admin(), "open"), 100 * round + 100);
    }
    shop.stop();
}

#[test]
fn a_view_that_was_too_large_in_the_past_fails_only_for_the_user_who_reads_it_there() {
    let shop = Shop::open_with(Shop::folder(""), TICKETS, |server| server.view_budget(1 << 20));
    shop.add_to_tickets("Opened", 0..400);
    let crowded = shop.json(&admin(), "GET /views", "", "").1["position"].clone();
    shop.add_to_tickets("Closed", 3..400);
    let pairs = "[views.pairs]\ngroup = 'team'\n\
        sql = 'SELECT a.subject, b.subject AS other, a.team FROM open a JOIN open b ON a.team = b.team'";
    assert_eq!(shop.json(&admin(), "PUT /definitions", "", &[TICKETS, pairs].concat()).0, 202);
    shop.wait_until(|shop| shop.count(&user(), "pairs") == 9);

    assert_eq!(shop.count(&user(), &format!("pairs?at={crowded}")), "view-failed");
    assert_eq!(shop.count(&user(), &format!("open?at={crowded}")), 400);
    let key = token(json!({ "views": ["pairs"] }));
    assert_eq!(shop.count(&key, &format!("pairs?at={crowded}")), "view-failed");
    let question = format!("GET /inquiry?question=%22playhead%22&at={crowded}");
    assert_eq!(shop.json(&key, &question, "", "").0, 200);

    assert_eq!(shop.count(&admin(), "pairs"), 9);
    shop.stop();
}

#[test]
fn a_node_whose_memory_closes_all_slices_is_not_ready_until_it_is_repaired() {
    let shop = Shop::with_little_memory(TICKETS);
    let metrics = || shop.ask(&admin(), "GET /metrics", "", "");
    assert!(metrics().contains("everview_all_slices_closed 0\n"));

    shop.add_to_tickets("Opened", 0..12_000);

    shop.wait_until(|shop| shop.ask("", "GET /readyz", "", "").starts_with("HTTP/1.1 503"));
    assert!(shop.ask(&admin(), "GET /readyz", "", "").contains("all slices are closed"));
    assert!(metrics().contains("everview_all_slices_closed 1\n"));
    let narrower = TICKETS.replace("on.Opened", "on.Reopened");
    assert_eq!(shop.json(&admin(), "PUT /definitions", "", &narrower).0, 202);
    shop.wait_until(|shop| shop.ask("", "GET /readyz", "", "").ends_with("ready\n"));
    shop.stop();
}

#[test]
fn open_work_counts_for_the_view_of_its_reaction() {
    let views = r#"
        [views.all]
        key = "subject"
        on.Opened.set = { id = "id", team = "data.team", type = "type", source = "source" }
        [views.due]
        key = "subject"
        on.Opened.set.due = "'2999-01-01T00:00:00Z'"
        [reactions.cancel]
        view = "due"
        at = "due"
        command = "CancelOrder"
    "#;
    let shop = Shop::with_little_memory(views);

    shop.add_to_tickets("Opened", 0..3_000);

    shop.wait_until(|shop| shop.count(&admin(), "due?limit=1") == "view-failed");
    assert_eq!(shop.count(&admin(), "all?limit=1"), 1);
    shop.stop();
}
