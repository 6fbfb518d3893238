//! Users and limited keys on a node with little memory: what they make it hold lets no view fail.

use std::io::{self, BufRead as _, BufReader};
use std::net::TcpStream;
use std::ops::Range;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{PLACE, Shop, admin, token};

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

/// The pairs of some 90 notes of one team take 1 MiB.
const PAIRS: &str = r#"
[views.pairs]
sql = "SELECT a.n, b.n AS other FROM notes a JOIN notes b ON a.team = b.team"
"#;

const NOTES: &str = r#"
[views.notes]
key = "data.n"
on.Noted.set = { team = "data.team", text = "data.text" }
on.Dropped.delete = true
[views.visits]
key = "data.n"
on.Visited = {}
"#;

const FOLLOWING: &str = "accept: text/event-stream\r\n";

fn user() -> String {
    token(json!({ "role": "user", "teams": ["a"] }))
}

/// Returns an event for each number, with a text of its own of at least so many bytes.
fn notes(event_type: &str, numbers: Range<usize>, bytes: usize) -> Vec<Value> {
    let event = |n| {
        json!({ "id": format!("{event_type}-{n}"), "source": "/test", "type": event_type,
            "data": { "n": n, "team": "a", "text": format!("{n}{}", "x".repeat(bytes)) } })
    };
    numbers.map(event).collect()
}

impl Shop {
    fn with_small_budget(views: &str) -> Self {
        Self::open_with(Self::folder(""), views, |server| server.view_budget(1 << 20))
    }

    /// Appends events with a key for one stream. Returns false if the views have no room for them.
    fn admits(&self, sender: &str, events: &[Value]) -> bool {
        let key = token(json!({ "sub": sender, "streams": [sender] }));
        let request = format!("POST /streams/{sender}/events");
        is_admitted(&self.json(&key, &request, "", &json!(events).to_string()))
    }

    /// Adds notes in batches until one is refused, and returns the number of those before it.
    fn fill(&self, sender: &str, batch: usize, bytes: usize) -> usize {
        let mut firsts = (0..20_000).step_by(batch);
        firsts.find(|n| !self.admits(sender, &notes("Noted", *n..n + batch, bytes))).unwrap()
    }

    /// Returns the number of all rows of a view, which must not have failed.
    fn total(&self, view: &str) -> usize {
        let (status, rows) =
            self.json(&admin(), &format!("GET /views/{view}?limit=0&count=true"), "", "");
        assert_eq!(status, 200, "{rows}");
        rows["count"].as_u64().unwrap().try_into().unwrap()
    }

    fn metric(&self, name: &str) -> f64 {
        let text = self.ask(&admin(), "GET /metrics", "", "");
        text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap()
    }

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

fn is_admitted((status, response): &(u16, Value)) -> bool {
    if 300 <= *status {
        assert_eq!((*status, &response["code"]), (422, &json!("views-full")), "{response}");
        // The names and sizes of views are not for limited senders.
        assert!(!response["detail"].to_string().contains(['`', '%']), "{response}");
    }
    *status < 300
}

#[test]
fn a_key_that_fills_a_table_view_is_refused_while_others_carry_on() {
    let shop = Shop::with_little_memory(NOTES);

    let written = shop.fill("ann", 20, 1_000);

    assert_eq!(shop.total("notes"), written);
    assert!((1_700..2_400).contains(&written), "{written}");
    assert!((0.7..0.76).contains(&shop.metric("everview_views_budget_ratio")));
    assert!(
        shop.ask(&admin(), "GET /metrics", "", "")
            .contains("everview_views_full_refusals_total 1\n")
    );
    // Small writes end too, and leave the reserve to others.
    let single = |n: usize| notes("Noted", n..n + 1, 1_000);
    assert!((written..written + 200).any(|n| !shop.admits("ann", &single(n))));
    assert!(shop.admits("bob", &single(30_000)));
    assert!(shop.admits("ann", &notes("Noted", 0..20, 1_000)), "a repeated request");
    assert!(shop.admits("ann", &notes("Unread", 0..100, 1_000)));
    let unlimited = json!(notes("Noted", 40_000..40_020, 1_000)).to_string();
    assert_eq!(shop.json(&admin(), "POST /streams/root/events", "", &unlimited).0, 201);
    shop.stop();
}

#[test]
fn a_key_that_removes_rows_of_full_views_may_add_others() {
    let shop = Shop::with_little_memory(NOTES);
    let written = shop.fill("ann", 20, 1_000);

    assert!(shop.admits("ann", &notes("Dropped", 0..1_400, 0)));

    assert!(shop.admits("ann", &notes("Noted", written..written + 400, 1_000)));
    assert_eq!(shop.total("notes"), written - 1_000);
    shop.stop();
}

#[test]
fn rows_that_come_and_go_never_fill_a_join() {
    let shop = Shop::with_small_budget(&[NOTES, PAIRS].concat());

    for n in 0..400 {
        assert!(shop.admits("ann", &notes("Noted", n..n + 1, 0)), "{n}");
        assert!(n < 40 || shop.admits("ann", &notes("Dropped", n - 40..n - 39, 0)), "{n}");
    }

    assert_eq!(shop.total("pairs"), 40 * 40);
    shop.stop();
}

#[test]
fn single_requests_that_would_make_a_view_fail_leave_nothing_behind() {
    let shop = Shop::with_little_memory(&[NOTES, PAIRS].concat());
    assert!(shop.admits("bob", &notes("Noted", 0..10, 0)));
    let many_pairs = notes("Noted", 10..400, 0);
    let passing_pairs = [many_pairs.clone(), notes("Dropped", 10..400, 0)].concat();
    let long_text = notes("Noted", 10..11, 4 << 20);
    let mut long_sources = notes("Unread", 0..400, 10_000);
    for event in &mut long_sources {
        event["source"] = event["data"]["text"].take();
    }

    for events in [&many_pairs, &passing_pairs, &long_text, &long_sources] {
        assert!(!shop.admits("ann", events));
    }

    assert!(shop.admits("ann", &notes("Noted", 10..20, 0)));
    assert_eq!(shop.total("pairs"), 20 * 20);
    assert!(shop.metric("everview_views_budget_ratio") < 0.1);
    // A key without limits shows what was prevented.
    let unlimited = json!(many_pairs[10..]).to_string();
    assert_eq!(shop.json(&admin(), "POST /streams/root/events", "", &unlimited).0, 201);
    assert_eq!(shop.count(&admin(), "pairs"), "view-failed");
    assert!(shop.admits("ann", &notes("Noted", 500..510, 0)));
    shop.stop();
}

#[test]
fn concurrent_writes_cannot_outgrow_a_join_together() {
    let shop = Shop::with_small_budget(&[NOTES, PAIRS].concat());
    let write = |number: usize| {
        let sender = format!("key-{number}");
        let numbers = 8 * number..8 * number + 8;
        let is_admitted = shop.admits(&sender, &notes("Noted", numbers.clone(), 0));
        assert!(shop.admits(&sender, &notes("Visited", numbers, 0)));
        8 * usize::from(is_admitted)
    };

    let written: usize = std::thread::scope(|scope| {
        let writers: Vec<_> = (0..32).map(|number| scope.spawn(move || write(number))).collect();
        writers.into_iter().map(|writer| writer.join().unwrap()).sum()
    });

    assert!((56..96).contains(&written), "{written}");
    let shop = Shop::open_with(shop.stop(), &[NOTES, PAIRS].concat(), |server| {
        server.view_budget(1 << 20)
    });
    assert_eq!([shop.total("pairs"), shop.total("visits")], [written * written, 256]);
    shop.stop();
}

#[test]
fn commands_are_refused_before_they_close_all_slices() {
    let views = r#"
        [views.orders]
        key = "subject"
        on.OrderPlaced.set.team = "data.region"
        on.OrderCancelled.delete = true
        [views.pairs]
        sql = "SELECT a.subject, b.subject AS other, a.team FROM orders a JOIN orders b ON a.team = b.team"
        [slices]
        streams = "SELECT DISTINCT subject, team FROM pairs"
    "#;
    let shop = Shop::with_small_budget(views);
    let user = token(json!({ "role": "user", "teams": ["north"] }));
    let place = |by: &str, n: usize| {
        is_admitted(&shop.command(
            by,
            &format!("PlaceOrder?stream=o-{n}"),
            &format!("k-{n}"),
            PLACE,
        ))
    };

    let placed = (0..200).find(|n| !place(&user, *n)).unwrap();

    assert!(!place(&token(json!({ "streams": ["o-*"] })), placed));
    assert!(place(&user, 0), "a repeated command");
    assert_eq!(shop.total("pairs"), placed * placed);
    for n in 0..10 {
        let cancel = format!("CancelOrder?stream=o-{n}");
        assert!(is_admitted(&shop.command(&user, &cancel, "", r#"{"reason":"late"}"#)));
    }
    assert!(place(&user, placed), "the refusal is not stored");
    shop.stop();
}

#[test]
fn the_work_that_a_key_gives_to_a_reaction_makes_no_view_fail() {
    let views = r#"
        [views.due]
        key = "data.n"
        on.Noted.set = { subject = "subject", due = "'2999-01-01T00:00:00Z'" }
        [reactions.cancel]
        view = "due"
        at = "due"
        command = "CancelOrder"
    "#;
    let shop = Shop::with_little_memory(views);

    let written = shop.fill("ann", 200, 0);

    // Each row has 1,200 bytes of work.
    assert!((600..2_400).contains(&written), "{written}");
    assert_eq!(shop.total("due"), written);
    shop.stop();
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
    let shop = Shop::with_small_budget(TICKETS);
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
