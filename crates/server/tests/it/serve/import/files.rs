//! Importing event files.

use std::io::Write as _;
use std::process::Stdio;
use std::thread;

use everview_core::Position;
use everview_node::log::SqliteLog;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

use super::{ORDERS, Site, add, item};

fn lines(events: &[String]) -> String {
    events.join("\n") + "\n"
}

#[test]
fn large_integers_large_events_and_attributes_arrive_as_they_are_written() {
    let events = lines(&[
        item(
            "a",
            "1",
            r#"{"price":9007199254740993, "exact":1.10,"long":123456789012345678901234567890123456789012}"#,
        ),
        item("b", "2", &format!(r#"{{"text":"{}"}}"#, "é".repeat(1 << 20))),
        item("a", "3", r#"null,"tenant":"north","time":"2026-01-01T10:00:00.123456789+01:00""#),
    ]);
    let site = Site::new();
    site.write("events", &events);
    let running = site.start("running");

    for target in ["--data stopped".into(), format!("--node {}", running.address("/"))] {
        site.expect(&format!("import events {target}"), 0, "imported 3 events\n");
        site.expect(&format!("import events {target}"), 0, "0 events, 3 events were there already");
    }

    assert!(running.text("/events") == events && site.start("stopped").text("/events") == events);
    site.expect("import events --data running", 1, "send events to its address with --node");
}

#[test]
fn every_form_gives_the_views_of_a_replay() {
    let events = [item("a", "1", r#"{"price":2}"#), item("b", "2", r#""{\"price\":3}""#)];
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(lines(&events).as_bytes()).unwrap();
    let table =
        "kind;order;at;price\nItemAdded;b;14/02/2026;9007199254740993\nItemAdded;a;13/02/2026;1\n";
    let logged = r#"INFO {"kind":"ItemAdded","order":7,"shop":"north","body":{"price":4}}"#;
    let map = " --map type=kind --map subject=order";
    let forms = [
        (
            format!("[\n{}\n]", events.join(",\n").replace(",\"", ",\n\"")).into_bytes(),
            String::new(),
        ),
        (packed.finish().unwrap(), String::new()),
        (
            lines(&events).encode_utf16().flat_map(u16::to_le_bytes).collect(),
            " --encoding utf-16le".into(),
        ),
        (events[0].replace(r#""subject":"a""#, r#""shop":"south""#).into(), String::new()),
        (table.into(), format!("{map} --map time=at --by-time")),
        (logged.into(), format!("{map} --map data=body")),
    ];
    let site = Site::new();
    let columns =
        r#"set = { at = "time", last = "id", shop = "extension.shop", place = "position" }"#;
    site.write("views.toml", format!("{ORDERS}{columns}"));
    let views = |what: &str| {
        let output = site.command(&format!("replay {what} --views views.toml")).output().unwrap();
        assert!(output.status.success(), "{what}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    for (number, (content, options)) in forms.into_iter().enumerate() {
        site.write("file", content);
        site.run(&format!("import file --data {number}{options}"));

        assert_eq!(views(&number.to_string()), views(&format!("file{options}")), "{number}");
    }
}

#[test]
fn records_that_a_log_cannot_take_are_named_and_the_others_arrive() {
    let site = Site::new();
    let stamped = item("a", "stamped", "{}").replacen('{', r#"{"everviewstamp":"1.1.0","#, 1);
    let audit = item("$audit", "own", "{}");
    let events =
        [item("a", "taken", "{}"), "{broken".into(), item("", "empty", "{}"), audit, stamped];
    site.write("events", lines(&events));
    let running = site.start("running");
    add(&running, "a", "taken");
    add(&site.start("stopped"), "a", "taken");

    for target in ["--data stopped".into(), format!("--node {}", running.address(""))] {
        let line = format!("import events {target}");
        site.expect(&line, 4, "imported 1 event, 1 event of a node itself left out, 3 refused");
        for part in ["`taken` of `/shop` is refused: event #1", "events, line 2", "`empty` of"] {
            site.expect(&line, 4, part);
        }
    }

    for node in [running, site.start("stopped")] {
        assert_eq!(node.text("/events?after=1"), lines(&[item("a", "stamped", "{}")]));
    }
}

#[test]
fn a_mapped_file_that_needs_a_guess_imports_nothing_and_a_dropped_record_fails_the_import() {
    let site = Site::new();
    site.write("steps.csv", "order,step,at\no-1,paid,2026-01-06\no-1,placed,2026-01-05\n");
    let import = "import steps.csv --data log --map type=step --map time=at --map subject=";

    site.expect(&format!("{import}odrer"), 2, "no record has `odrer`");
    site.expect(&format!("{import}order"), 2, "--by-time");
    site.expect(&format!("{import}order --file-order"), 0, "imported 2 events\n");

    site.write("events", lines(&[item("a", "1", "{}"), item("b", "1", "{}")]));
    site.expect("import events --data log", 4, "but other content");
}

#[test]
fn a_killed_import_goes_on_and_doubles_nothing() {
    let site = Site::new();
    let data = json!({ "text": "x".repeat(1_000) }).to_string();
    let events: Vec<_> = (0..1_500).map(|id| item("a", &id.to_string(), &data)).collect();
    site.write("events", lines(&events));
    let mut import = site.command("import - --data data").stdin(Stdio::piped()).spawn().unwrap();
    import.stdin.as_mut().unwrap().write_all(lines(&events[..1_000]).as_bytes()).unwrap();
    let read = || SqliteLog::read(&site.path("data"))?.read(Position::START, 1);
    while !read().is_ok_and(|first| !first.is_empty()) {
        assert_eq!(import.try_wait().unwrap(), None);
        thread::yield_now();
    }
    import.kill().unwrap();
    import.wait().unwrap();

    site.expect("import events --data data", 0, "events were there already");

    assert_eq!(site.start("data").text("/events"), lines(&events));
}

#[test]
fn a_guarded_node_needs_a_key_and_notes_its_user() {
    let site = Site::new();
    let key = site.command("key ann --role writer").output().unwrap().stdout;
    let key = String::from_utf8(key).unwrap();
    let node = site.start_with("data", |server| server.access(site.path("access.toml")));
    site.write("events", item("a", "1", "{}"));
    let line = format!("import events --node {}", node.address(""));

    site.expect(&line, 1, "EVERVIEW_KEY");
    assert!(site.command(&line).env("EVERVIEW_KEY", &key).status().unwrap().success());

    let request = node.agent.get(node.address("/streams/a/events"));
    let answer = request.header("authorization", format!("Bearer {}", key.trim())).call();
    let event: Value = super::super::read(answer.unwrap()).1;
    assert_eq!(event["everviewuser"], "ann");
}

#[test]
fn wrong_arguments_import_nothing() {
    let site = Site::new();
    site.write("events", item("a", "1", "{}"));
    site.write("table.csv", "kind,order\nItemAdded,a\n");
    site.run("import events --data log");

    site.expect("import events missing --data new", 1, "missing: ");
    site.expect("import events log --data new", 2, "found log among others");
    site.expect("import events --until 1 --data new", 2, "--until is for a log");
    site.expect("import log --by-time --data new", 2, "are for files");
    site.expect("import . --data new", 1, "expected a log or a backup at .");
    assert!(!site.path("new").exists());
    site.expect("import table.csv --data new", 2, "--map type=kind");
}
