//! Formats of the output, and the choice of views.

use everview_client::Everview;
use everview_core::NewEvent;
use everview_core::orders::OrderStream;
use serde_json::json;

use super::{fixture, replay, replay_of, shop};

#[test]
fn views_are_written_as_json_with_their_rows_in_order() {
    let run = shop(&[]);
    assert_eq!(run.code, 0, "{}", run.err);
    let json = run.json();
    assert_eq!(json["position"], 6);
    assert_eq!(
        json["views"].as_object().unwrap().keys().collect::<Vec<_>>(),
        ["orders", "revenue"]
    );
    assert_eq!(
        run.rows("orders"),
        json!([
            {"subject": "order-1", "customer": "Ada", "region": "north", "status": "paid",
             "total_cents": 4070, "weight_kg": 0.3},
            {"subject": "order-2", "customer": "Grace <b>\"G\"</b>", "region": "south, far",
             "status": "cancelled", "total_cents": null, "weight_kg": null},
        ])
    );
    assert_eq!(run.rows("revenue"), json!([{"region": "north", "orders": 1, "cents": 4070}]));
    for view in ["orders", "revenue"] {
        let digest = json["views"][view]["digest"].as_str().unwrap().to_owned();
        assert_eq!(digest.len(), 32);
        assert!(digest.bytes().all(|byte| byte.is_ascii_hexdigit()), "{digest}");
    }
}

#[test]
fn numbers_are_written_exactly() {
    let run = shop(&["--view", "orders"]);
    assert!(run.out.contains(r#""total_cents":4070,"weight_kg":0.3}"#), "{}", run.out);
}

#[test]
fn selected_views_are_written_in_the_order_of_the_arguments() {
    let run = shop(&["--view", "revenue", "--view", "orders", "--view", "revenue"]);
    let json = run.json();
    assert_eq!(
        json["views"].as_object().unwrap().keys().collect::<Vec<_>>(),
        ["revenue", "orders"]
    );
}

#[test]
fn views_can_be_seen_at_any_position() {
    let empty = shop(&["--at", "0"]);
    assert_eq!((empty.json()["position"].clone(), empty.rows("orders")), (json!(0), json!([])));
    let early = shop(&["--at", "3", "--view", "revenue"]);
    assert_eq!(
        early.rows("revenue"),
        json!([
            {"region": "north", "orders": 1, "cents": 2580},
            {"region": "south, far", "orders": 1, "cents": null},
        ])
    );
}

#[test]
fn a_position_after_the_last_event_is_refused() {
    let run = shop(&["--at", "7"]);
    assert_eq!((run.code, run.out.as_str()), (2, ""));
    assert!(run.err.contains("expected a position up to #6, found #7"), "{}", run.err);
}

#[test]
fn one_view_is_written_as_csv() {
    let run = shop(&["--format", "csv", "--view", "orders"]);
    assert_eq!(
        run.out,
        "subject,customer,region,status,total_cents,weight_kg\r\n\
         order-1,Ada,north,paid,4070,0.3\r\n\
         order-2,\"Grace <b>\"\"G\"\"</b>\",\"south, far\",cancelled,,\r\n"
    );
    assert_eq!(run.code, 0);
}

#[test]
fn several_views_are_not_written_as_csv() {
    let run = shop(&["--format", "csv"]);
    assert_eq!((run.code, run.out.as_str()), (2, ""));
    assert!(run.err.contains("one view"), "{}", run.err);
}

#[test]
fn tables_show_digest_and_rows() {
    let run = shop(&["--format", "table"]);
    assert_eq!(run.code, 0);
    assert!(run.out.starts_with("orders: 2 rows at #6, digest "), "{}", run.out);
    assert!(run.out.contains("┆        4070 ┆"), "{}", run.out);
    assert!(run.out.contains("revenue: 1 row at #6"), "{}", run.out);
}

#[test]
fn tables_escape_control_characters() {
    let file = super::written(
        "escape.ndjson",
        br#"{"id":"1","source":"/s","type":"OrderPlaced","subject":"o","data":{"customer":"\u001b[31mred\n"}}"#,
    );
    let run = replay(&file, &fixture("shop.toml"), &["--format", "table"]);
    assert!(run.out.contains(r"\u{1b}[31mred\n"), "{}", run.out);
    assert!(!run.out.contains('\u{1b}'));
}

#[test]
fn an_unknown_view_is_refused_with_the_names_of_the_others() {
    let run = shop(&["--view", "order"]);
    assert_eq!((run.code, run.out.as_str()), (2, ""));
    assert!(run.err.contains("no view `order`, there are `orders`, `revenue`"), "{}", run.err);
}

#[test]
#[cfg(unix)]
fn a_closed_output_is_not_an_error() {
    use std::process::{Command, Stdio};

    let events: Vec<String> =
        OrderStream::new(1).events().take(50_000).map(|event| event.to_json()).collect();
    let file = super::written("many.ndjson", events.join("\n").as_bytes());
    for format in ["json", "csv", "table"] {
        let mut child = Command::new(env!("CARGO_BIN_EXE_everview"))
            .args(["replay", "--view", "orders", "--format", format, "--views"])
            .args([&fixture("shop.toml"), &file])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        drop(child.stdout.take());
        let output = child.wait_with_output().unwrap();
        let err = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(0), "{format}: {err}");
        // The second line reports that no event has the weight which the view sums.
        assert_eq!(err.lines().count(), 2, "{format}: {err}");
    }
}

#[test]
fn rows_are_written_as_lines_or_turned_and_quietly() {
    let lines = shop(&["--view", "revenue", "--format", "ndjson", "--quiet"]);
    assert_eq!(
        (&*lines.out, &*lines.err),
        ("{\"region\":\"north\",\"orders\":1,\"cents\":4070}\n", "")
    );
    assert_eq!(shop(&["--format", "ndjson"]).code, 2);
    let list = shop(&["--format", "list"]).out;
    assert!(list.contains("\n\nregion  north\norders  1\ncents   4070\n"), "{list}");
}

#[test]
fn definitions_come_from_standard_input_and_their_mistakes_are_never_quiet() {
    let views =
        std::fs::read_to_string(fixture("shop.toml")).unwrap().replace("OrderPaid", "OrderPayd");

    let run = replay_of(&[&fixture("shop.ndjson")], "-".as_ref(), &["--quiet"], views.as_bytes());

    assert_eq!(run.rows("revenue")[0]["cents"], 4070);
    assert!(run.err.contains("OrderPayd") && run.err.contains("OrderPaid"), "{}", run.err);
}

#[test]
fn the_log_of_a_program_is_replayed_and_packed_with_its_own_views() {
    let folder = tempfile::tempdir().unwrap();
    let text = |name| std::fs::read_to_string(fixture(name)).unwrap();
    let mut program = Everview::open(folder.path().join("shop.log")).unwrap();
    program.define_toml(&text("shop.toml")).unwrap();
    program
        .append(text("shop.ndjson").lines().map(|line| NewEvent::from_json(line).unwrap()))
        .unwrap();
    let run = |words: &str| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_everview"));
        let output = command.current_dir(&folder).args(words.split(' ')).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };

    assert_eq!(run("replay shop.log --at 3"), (0, shop(&["--at", "3"]).out));
    assert_eq!([(); 2].map(|()| run("capsule make shop.log --out shop.everview").0), [0, 1]);
    assert!(run("capsule shop.everview").1.starts_with("shop: 6 events, 0 forks\n✓ reproduced"));
}
