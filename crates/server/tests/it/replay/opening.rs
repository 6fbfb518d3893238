//! Files that are not written for Everview, such as logs and exports.

use std::path::PathBuf;

use serde_json::json;

use super::{Run, replay, replay_of, written};

/// Writes the definition of a view that works for any events.
fn streams() -> PathBuf {
    written(
        "streams.toml",
        b"[views.streams]\nkey = \"subject\"\n[views.streams.on.\"*\"]\nset = { last = \"type\" }\nadd = { events = \"1\" }\n",
    )
}

fn event(id: u32, event_type: &str, more: &str) -> String {
    format!(
        "{{\"specversion\":\"1.0\",\"id\":\"{id}\",\"source\":\"/shop\",\"type\":\"{event_type}\",\"subject\":\"o-1\"{more}}}\n"
    )
}

#[track_caller]
fn check_errors(run: &Run, code: i32, parts: &[&str]) {
    assert_eq!(run.code, code, "{}", run.err);
    for part in parts {
        assert!(run.err.contains(part), "expected `{part}` in:\n{}", run.err);
    }
}

#[test]
fn an_ordinary_file_gives_no_warnings() {
    let file = written("quiet.ndjson", (event(1, "Placed", "") + &event(2, "Paid", "")).as_bytes());
    let run = replay(&file, &streams(), &[]);
    assert_eq!(run.rows("streams"), json!([{"subject": "o-1", "last": "Paid", "events": 2}]));
    assert_eq!((run.code, run.err.lines().count()), (0, 1), "{}", run.err);
}

#[test]
fn an_html_page_is_refused() {
    let file = written("page.ndjson", b"<!DOCTYPE html>\n<html>Sign in</html>\n");
    let run = replay(&file, &streams(), &[]);
    check_errors(&run, 1, &["page.ndjson: ", "HTML"]);
    assert_eq!(run.out, "");
}

#[test]
fn equal_records_in_different_files_are_all_counted() {
    let line =
        |user: &str| format!("{{\"source\":\"web\",\"event\":\"login\",\"user\":\"{user}\"}}\n");
    let monday = written("monday.ndjson", (line("ada") + &line("ada")).as_bytes());
    let tuesday = written("tuesday.ndjson", (line("ada") + &line("ben")).as_bytes());
    let maps = ["--map", "source=source", "--map", "type=event", "--map", "subject=user"];
    let run = replay_of(&[&monday, &tuesday], &streams(), &maps, b"");
    assert_eq!(
        run.rows("streams"),
        json!([
            {"subject": "ada", "last": "login", "events": 3},
            {"subject": "ben", "last": "login", "events": 1},
        ])
    );
    check_errors(&run, 0, &[]);
}

#[test]
fn a_file_whose_rows_depend_on_its_order_is_refused_until_an_option_decides() {
    let at = |day: u32| format!(",\"time\":\"2026-01-0{day}T10:00:00Z\"");
    let lines =
        event(3, "Shipped", &at(3)) + &event(2, "Paid", &at(2)) + &event(1, "Placed", &at(1));
    let file = written("newest-first.ndjson", lines.as_bytes());
    let run = replay(&file, &streams(), &[]);
    check_errors(&run, 2, &["the view `streams`", "--by-time", "--file-order"]);
    assert_eq!(run.out, "");
    for (option, last) in [("--by-time", "Shipped"), ("--file-order", "Placed")] {
        let run = replay(&file, &streams(), &[option]);
        assert_eq!(run.rows("streams")[0]["last"], last);
        assert_eq!((run.code, run.err.lines().count()), (0, 1), "{}", run.err);
    }

    let counts = written("counts.toml", b"[views.n]\nkey = 'subject'\non.'*'.add.events = '1'");
    let run = replay(&file, &counts, &[]);
    assert_eq!((run.code, run.rows("n")), (0, json!([{"subject": "o-1", "events": 3}])));
}

#[test]
fn a_file_that_needs_a_guess_gives_no_rows_until_an_option_decides() {
    let views = written("sums.toml", b"[views.v]\nkey = 'subject'\non.'*'.add.n = 'data.n'");
    let file = written("stock.csv", b"item;at;n\nnails;05.02.26;1.500\nnails;06.02.26;2\n");
    let run = |options: &str| replay(&file, &views, &options.split(' ').collect::<Vec<_>>());

    for (options, told) in [
        ("--map subject=itme --decimal-mark comma", "no record has `itme`"),
        ("--map subject=item", "--decimal-mark"),
        ("--map time=at --decimal-mark comma", "--time-format"),
    ] {
        let run = run(options);
        check_errors(&run, 2, &[told]);
        assert_eq!(run.out, "");
    }
    for (mark, sum) in [("comma", json!(1502)), ("point", json!(3.5))] {
        let run = run(&format!("--map time=at --time-format day-first --decimal-mark {mark}"));
        assert_eq!((run.code, &run.rows("v")[0]["n"]), (0, &sum));
    }
}

#[test]
fn a_mapping_is_proposed_for_a_long_list_within_an_object() {
    let rows = vec![r#"{"at":"2026-01-02","amount":2}"#; 9_000].join(",");
    let file = written("rows.json", format!("{{\"rows\":[{rows}]}}").as_bytes());
    check_errors(&replay(&file, &streams(), &[]), 2, &["--map time=at"]);
}

#[test]
fn both_columns_of_one_name_can_be_read() {
    let views = b"[views.v]\nkey = 'type'\non.'*'.add = { km = 'data.n', m = 'data.n_2' }";
    let twice = written("twice.csv", b"kind,n,n\nRan,2,2000\n");
    let run = replay(&twice, &written("twice.toml", views), &["--map", "type=kind"]);
    check_errors(&run, 0, &["the second one is read as `n_2`"]);
    assert_eq!(run.rows("v"), json!([{"type": "Ran", "km": 2, "m": 2000}]));
}

#[test]
fn a_file_in_another_encoding_is_refused_until_the_option_names_it() {
    let run = |bytes: &[u8], options: &[&str]| {
        let options = [&["--map", "subject=city"], options].concat();
        replay(&written("cities.csv", bytes), &streams(), &options)
    };
    let polish = b"city,n\n\xa3\xf3d\x9f,1\n";
    check_errors(&run(polish, &[]), 4, &["line 2", "not UTF-8", "--encoding windows-1252"]);
    check_errors(&run(polish, &["--encoding", "polish"]), 2, &["expected a label"]);
    check_errors(
        &run(polish, &["--encoding", "euc-jp"]),
        1,
        &["expected EUC-JP, found other bytes at byte 10"],
    );

    let marked = "\u{feff}city,n\nŁódź,1\n";
    let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [&polish[..], marked.as_bytes(), &wide] {
        let run = run(bytes, &["--encoding", "windows-1250"]);
        assert_eq!(
            (run.code, &run.rows("streams")[0]["subject"]),
            (0, &json!("Łódź")),
            "{}",
            run.err
        );
    }
}

#[test]
fn a_dropped_record_and_a_view_that_was_emptied_fail_the_replay() {
    let other =
        written("other.ndjson", (event(1, "Placed", "") + &event(1, "Paid", "")).as_bytes());
    check_errors(&replay(&other, &streams(), &[]), 4, &["but other content"]);

    let at = |id, year: u32| event(id, "Seen", &format!(",\"time\":\"{year}-01-01T00:00:00Z\""));
    let file = written("far.ndjson", (at(1, 2026) + &at(2, 2099)).as_bytes());
    let recent =
        written("recent.toml", b"[views.v]\nkey = 'id'\nretain.time = '30 days'\non.Seen = {}");
    check_errors(&replay(&file, &recent, &[]), 4, &["far ahead"]);
}

#[test]
fn the_events_of_a_server_itself_reach_only_clauses_that_name_them() {
    let lines = event(1, "Placed", "") + &event(2, "everview.ViewedAs", "");
    let file =
        written("audit.ndjson", (lines + &event(3, "everview.AccessChanged", "")).as_bytes());
    let views = "[views.v]\nkey = 'subject'\non.'*'.add.events = '1'\non.'everview.ViewedAs'.add.looks = '1'";
    let run = replay(&file, &written("audit.toml", views.as_bytes()), &[]);
    assert_eq!(run.rows("v"), json!([{"subject": "o-1", "events": 1, "looks": 1}]));
}

#[test]
fn a_name_that_no_event_has_is_reported_with_a_similar_one_and_such_a_field_fails() {
    let file =
        written("prices.ndjson", event(1, "order_placed", ",\"data\":{\"price\":7}").as_bytes());
    let views = written(
        "prise.toml",
        b"[views.a]\nkey = \"subject\"\n[views.a.on.OrderPlaced]\nset = { x = \"1\" }\n[views.b]\nkey = \"subject\"\n[views.b.on.\"*\"]\nadd = { total = \"data.prise\" }\n",
    );
    let run = replay(&file, &views, &[]);
    check_errors(&run, 4, &["no event has `OrderPlaced`; there is `order_placed`"]);
    check_errors(&run, 4, &["on.*.add.total: no event has `data.prise`; there is `data.price`"]);
}

#[test]
fn an_event_type_that_is_nearly_a_defined_one_is_reported() {
    let views = written(
        "placed.toml",
        b"[views.v]\nkey = \"subject\"\n[views.v.on.OrderPlaced]\nadd = { n = \"1\" }\n[views.v.on.OrderPaid]\nadd = { n = \"1\" }\n",
    );
    let lines = event(1, "OrderPlaced", "") + &event(2, "Order placed", "");
    let run = replay(&written("otherwise.ndjson", lines.as_bytes()), &views, &[]);
    check_errors(
        &run,
        0,
        &["an event is left out that is a `Order placed`; there is `OrderPlaced`"],
    );
    // `OrderPaid` is not reported, because no event has a similar type.
    assert_eq!(run.err.lines().count(), 2, "{}", run.err);
}

#[test]
fn an_extension_attribute_is_read_in_a_view() {
    let file = written("tenants.ndjson", event(1, "Placed", ",\"tenantid\":\"t-9\"").as_bytes());
    for name in ["tenantid", "extension.tenantid"] {
        let views = format!(
            "[views.v]\nkey = \"subject\"\n[views.v.on.\"*\"]\nset = {{ tenant = \"{name}\" }}\n"
        );
        let run = replay(&file, &written("tenants.toml", views.as_bytes()), &[]);
        assert_eq!(run.rows("v")[0]["tenant"], "t-9", "{}", run.err);
    }
}

#[test]
fn a_name_that_needs_quotes_is_refused_with_the_quoted_name() {
    let file = written("one.ndjson", event(1, "Placed", "").as_bytes());
    for (name, views, problem) in [
        (
            "dots.toml",
            "[views.v]\nkey = \"subject\"\n[views.v.on.com.shop.placed]\nset = { a = \"1\" }\n",
            "on.\"com.shop.placed\"",
        ),
        (
            "hyphen.toml",
            "[views.v]\nkey = \"subject\"\n[views.v.on.Placed]\nset = { a = \"data.order-id\" }\n",
            "data.\"order-id\"",
        ),
    ] {
        check_errors(&replay(&file, &written(name, views.as_bytes()), &[]), 3, &[name, problem]);
    }
}

#[test]
fn a_file_that_is_nearly_cloudevents_asks_for_a_mapping() {
    let lines = b"{\"id\":\"1\",\"source\":\"shop\",\"type\":\"Placed\",\"timestamp\":\"2026-01-01T10:00:00Z\",\"payload\":{\"total\":1}}\n";
    let run = replay(&written("nearly.ndjson", lines), &streams(), &[]);
    check_errors(&run, 2, &["--map time=timestamp", "--map data=payload"]);
}

#[test]
fn an_access_log_needs_no_mapping_and_an_option_changes_one_field() {
    let line = |client: &str, request: &str| {
        format!(
            "{client} - - [02/Mar/2026:10:05:01 +0000] \"{request} HTTP/1.1\" 200 5 \"-\" \"a, b\"\n"
        )
    };
    let file = written("access.log", (line("::1", "GET /a") + &line("::1", "PUT /a?b")).as_bytes());
    for (options, subject) in [(&[][..], "::1"), (&["--map", "subject=path"], "/a")] {
        let rows = replay(&file, &streams(), options).rows("streams");
        assert_eq!(rows, json!([{"subject": subject, "last": "PUT", "events": 2}]));
    }
}

#[test]
fn a_single_public_view_is_the_only_view() {
    let views = written("public.toml", b"[views.v]\nkey = 'subject'\non.Sold = {}\npublic = true");
    let file = written("sold.ndjson", event(1, "Sold", "").as_bytes());
    let run = replay(&file, &views, &["--format", "csv"]);
    assert!(run.out.starts_with("subject"), "{}", run.err);
}
