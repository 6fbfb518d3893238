//! A restore or an import up to a position or a time brings back one moment.

use std::time::{SystemTime, UNIX_EPOCH};

use everview_core::Timestamp;
use serde_json::{Value, json};

use super::{Node, Site, add, item};

fn module(number: u64) -> String {
    format!(
        "export default {{ views: {{ v{number}: {{ key: 'subject', on: {{ Added: {{ set: {{ n: 'data.n' }} }} }} }} }},
  deciders: [{{ source: '/app', initial: () => 0, evolve: () => 0,
    decide: {{ Add: () => [{{ type: 'Added', data: {{ n: {number} }} }}] }} }}] }};"
    )
}

/// Publishes a module, and saves boards.
fn publish(node: &Node, number: u64) {
    assert_eq!(node.put("/app", &module(number)).0, 202);
    let boards = json!({ "version": number - 1, "boards": [{ "name": "b", "tiles": [] }] });
    assert_eq!(node.post("/boards", &boards.to_string()).0, 200);
}

fn command(node: &Node) -> Value {
    let (status, answer) = node.post("/commands/Add?stream=a", "{}");
    assert_eq!(status, 200, "{answer}");
    answer["positions"][0].clone()
}

/// Returns a time after all that has happened, and before all that follows.
fn now() -> Timestamp {
    let millis = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    let now = millis();
    while millis() == now {
        std::thread::yield_now();
    }
    Timestamp::from_millis(now.try_into().unwrap())
}

#[track_caller]
fn assert_version(node: &Node, number: u64, events: usize) {
    assert_eq!(node.text("/streams/a/events").lines().count(), events);
    assert_eq!(node.get("/definitions/versions").1["versions"][0]["version"], number);
    assert_eq!(node.get("/boards").1["version"], number);
    let after = command(node);
    assert_eq!(node.get(&format!("/views/v{number}?after={after}")).1["rows"][0]["n"], number);
}

#[test]
fn events_rules_versions_and_boards_are_of_one_moment() {
    for keys in ["", " --log-keys keys"] {
        let site = Site::new();
        site.run("log-key keys");
        site.write("app.js", module(1));
        let start = |data: &str| {
            site.start_with(data, |server| {
                let server = server.app(site.path("app.js"));
                if keys.is_empty() { server } else { server.log_keys(site.path("keys")) }
            })
        };
        let node = start("data");
        publish(&node, 1);
        command(&node);
        publish(&node, 2);
        let position = command(&node);
        let before_third = now();
        publish(&node, 3);
        let after_third = now();
        publish(&node, 4);
        command(&node);
        site.run("backup backup --data data");
        drop(node);
        site.run(&format!("restore backup --data unstarted --until {position}"));
        site.run(&format!("verify unstarted{keys}"));
        site.run("backup second --data unstarted");

        for (data, line, version, events) in [
            ("data", format!("restore backup --replace --until {position}"), 2, 2),
            ("data", "restore data/log.1/log.sqlite --replace".into(), 4, 3),
            ("again", "restore second".into(), 2, 2),
            ("imported", format!("import backup --until {position}{keys}"), 2, 2),
            ("before", format!("restore backup --until {before_third}{keys}"), 2, 2),
            ("after", format!("restore backup --until {after_third}{keys}"), 3, 2),
            ("whole", format!("restore backup --until {}{keys}", now()), 4, 3),
        ] {
            site.run(&format!("{line} --data {data}"));
            println!("{line}");
            assert_version(&start(data), version, events);
        }
    }
}

#[test]
fn a_moment_before_the_first_definitions_has_proposed_ones() {
    let site = Site::new();
    let node = site.start("data");
    add(&node, "a", "1");
    site.run("backup early --data data");
    add(&node, "a", "2");
    publish(&node, 1);
    site.run("backup backup --data data");
    drop(node);

    for line in ["restore backup --until 1", "restore early"] {
        site.run(&format!("{line} --data data --replace"));

        let node = site.start("data");
        assert_eq!(node.get("/definitions/versions").1["versions"], json!([]), "{line}");
        assert_eq!(node.get("/views/v1").0, 404);
        publish(&node, 1);
    }
}

#[test]
fn times_that_do_not_tell_the_moment_are_reported() {
    let site = Site::new();
    let node = site.start("data");
    for year in ["2001", "2005", "2002"] {
        let dated = item("a", year, &format!(r#"{{}},"time":"{year}-01-01T00:00:00Z""#));
        assert_eq!(node.post("/events", &dated).0, 201);
    }
    add(&node, "a", "undated");
    site.run("backup backup --data data");
    site.run("log-key keys");
    site.run("restore backup --data sealed --log-keys keys");
    let line =
        |file, year| format!("restore {file} --data new --replace --until {year}-01-01T00:00:00Z");

    site.expect(&line("backup", 2003), 0, "1 event up to that time is left out");
    site.expect("verify new", 0, "whole: 1 event");
    site.expect(&line("backup", 2006), 1, "from #4 to #4 have no time");
    site.expect(&line("sealed/log/log.sqlite", 2003), 1, "--log-keys");
}
