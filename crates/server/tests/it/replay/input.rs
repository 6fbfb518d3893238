//! Forms of input, and mappings.

use std::path::Path;

use serde_json::json;

use super::{fixture, gzipped, replay, replay_of, shop, written};

fn shop_bytes() -> Vec<u8> {
    std::fs::read(fixture("shop.ndjson")).unwrap()
}

#[test]
fn standard_input_is_read_like_a_file() {
    let run = replay_of(&[Path::new("-")], &fixture("shop.toml"), &[], &shop_bytes());
    assert_eq!((run.code, run.json()), (0, shop(&[]).json()));
}

#[test]
fn gzip_is_unpacked_whatever_the_name() {
    let file = written("shop-packed", &gzipped(&shop_bytes()));
    assert_eq!(replay(&file, &fixture("shop.toml"), &[]).json(), shop(&[]).json());
    let packed = gzipped(&shop_bytes());
    let run = replay_of(&[Path::new("-")], &fixture("shop.toml"), &[], &packed);
    assert_eq!(run.json(), shop(&[]).json());
}

#[test]
fn several_gzips_in_one_file_are_all_unpacked() {
    let bytes = shop_bytes();
    let (head, tail) = bytes.split_at(700);
    let file = written("shop-two-members.gz", &[gzipped(head), gzipped(tail)].concat());
    assert_eq!(replay(&file, &fixture("shop.toml"), &[]).json(), shop(&[]).json());
}

#[test]
fn a_json_array_means_the_same_as_lines() {
    let lines = String::from_utf8(shop_bytes()).unwrap();
    let array = format!("[\n{}\n]\n", lines.trim_end().replace('\n', ",\n"));
    let file = written("shop.json", array.as_bytes());
    assert_eq!(replay(&file, &fixture("shop.toml"), &[]).json(), shop(&[]).json());
}

#[test]
fn several_files_make_one_log() {
    let bytes = shop_bytes();
    let lines: Vec<&[u8]> = bytes.split_inclusive(|byte| *byte == b'\n').collect();
    let head = lines[..2].concat();
    let tail = lines[2..].concat();
    let head = written("shop-1.ndjson", &head);
    let tail = written("shop-2.gz", &gzipped(&tail));
    let run = replay_of(&[&head, &tail], &fixture("shop.toml"), &[], b"");
    assert_eq!((run.code, run.json()), (0, shop(&[]).json()));
}

#[test]
fn definitions_may_be_json() {
    let views = written(
        "shop-views.json",
        br#"{"views":{"types":{"key":"type","on":{"*":{"add":{"events":"1"}}}}}}"#,
    );
    let run = replay(&fixture("shop.ndjson"), &views, &[]);
    assert_eq!(run.rows("types")[0], json!({"type": "ItemAdded", "events": 2}));
}

#[test]
fn a_file_that_is_not_cloudevents_asks_for_a_mapping_and_offers_one() {
    let run = replay(&fixture("plain.csv"), &fixture("plain.toml"), &[]);
    assert_eq!((run.code, run.out.as_str()), (2, ""));
    let offer = "  --map type=activity --map subject=case --map time=when\n";
    assert!(run.err.contains(offer), "{}", run.err);
}

#[test]
fn a_mapping_opens_a_file_that_is_not_cloudevents() {
    let maps = ["--map", "type=activity", "--map", "subject=case", "--map", "time=when"];
    let run = replay(&fixture("plain.csv"), &fixture("plain.toml"), &maps);
    assert_eq!(
        run.rows("cases"),
        json!([
            {"subject": "c-1", "last": "Say \"yes\"", "by": "Ana", "steps": 2},
            {"subject": "c-2", "last": "Receive, stamp", "by": "Ben", "steps": 1},
        ])
    );
    assert_eq!(run.code, 0, "{}", run.err);
}

#[test]
fn unknown_fields_are_listed_when_no_mapping_can_be_guessed() {
    let file = written("letters.ndjson", b"{\"a\":1,\"b\":2}");
    let run = replay(&file, &fixture("plain.toml"), &[]);
    assert_eq!(run.code, 2);
    assert!(run.err.contains("The fields are: a, b"), "{}", run.err);
}

#[test]
fn an_invalid_mapping_is_refused() {
    for (map, problem) in [
        ("type", "expected FIELD=PATH"),
        ("kind=a", "expected one of id, source, type, subject, time, sequence, data"),
        ("type=", "expected the path of a field"),
        ("type=a..b", "`a..b`"),
    ] {
        let run = replay(&fixture("plain.csv"), &fixture("plain.toml"), &["--map", map]);
        assert_eq!((run.code, run.out.as_str()), (2, ""), "{map}");
        assert!(run.err.contains(problem), "{map}: {}", run.err);
    }
}

#[test]
fn a_missing_file_is_an_error_with_its_name() {
    let run = replay(Path::new("nowhere.ndjson"), &fixture("shop.toml"), &[]);
    assert_eq!((run.code, run.out.as_str()), (1, ""));
    assert!(run.err.contains("nowhere.ndjson: "), "{}", run.err);
    let run = replay(&fixture("shop.ndjson"), Path::new("nowhere.toml"), &[]);
    assert_eq!((run.code, run.out.as_str()), (1, ""));
    assert!(run.err.contains("nowhere.toml: "), "{}", run.err);
}

#[test]
fn standard_input_is_read_once() {
    let dash = Path::new("-");
    let run = replay_of(&[dash, dash], &fixture("shop.toml"), &[], &shop_bytes());
    assert_eq!(run.code, 2);
    assert!(run.err.contains("standard input"), "{}", run.err);
}

#[test]
fn a_long_file_gives_the_same_answer_whether_or_not_its_events_are_kept() {
    let views =
        written("long.toml", b"[views.v]\nkey = 'type'\non.T.add = { n = 'data.n', m = 'data.m' }");
    let line = |(id, n, hour)| {
        format!(
            r#"{{"specversion":"1.0","id":"{id}","source":"/s","type":"T","subject":"s{id}","time":"2026-01-01T{hour}:00:00.000Z","data":{{"n":{n}}}}}"#
        ) + "\n"
    };
    let usual: String = (0..80_000).map(|id| (id, 1, 11)).map(line).collect();
    let early = line((70_000, 1, 10)).replacen("70000", "early", 1);
    for (end, notice) in [
        (String::new(), "data.m"),
        (line((70_000, 2, 11)), "other content"),
        (early, "80001 events"),
    ] {
        let (first, rest) = usual.split_at(usual.find(&line((9_000, 1, 11))).unwrap());
        let file = written("long.ndjson", [first, "{\n", rest, &end].concat().as_bytes());
        let dropped = replay(&file, &views, &[]);
        let kept = replay(&file, &views, &["--at", &dropped.json()["position"].to_string()]);
        // The last line has the time that it took.
        let told = |err: &str| err.trim().rsplit_once('\n').unwrap().0.to_owned();

        assert_eq!((&dropped.out, told(&dropped.err)), (&kept.out, told(&kept.err)));
        assert!(dropped.err.contains(notice), "{}", dropped.err);
    }
}

#[test]
fn the_output_is_the_same_for_any_number_of_threads() {
    let event = |number: u64| {
        let [order, price] = [number / 4, number % 977];
        let envelope = format!(r#""specversion":"1.0","id":"{number}","source":"/shop""#);
        let data = format!(r#"{{"quantity":2,"price_cents":{price}}}"#);
        format!(
            r#"{{{envelope},"type":"ItemAdded","subject":"o-{order}","time":"2026-01-01T10:00:00.000Z","data":{data}}}"#
        )
    };
    let mut lines: Vec<_> = (0..80_000).map(event).collect();
    lines[50_000] = "{broken".into();
    lines[60_000] = event(3);
    lines.push(event(70));
    let file = written("long.ndjson", lines.join("\n").as_bytes());

    let [one, others @ ..] = ["1", "2", "7"].map(|threads| {
        let run = replay(&file, &fixture("shop.toml"), &["--threads", threads]);
        // The summary has the speed.
        let (problems, summary) = run.err.trim_end().rsplit_once('\n').unwrap();
        assert!(summary.ends_with("2 duplicates dropped, 1 record refused"), "{summary}");
        (run.code, run.json(), problems.to_owned())
    });

    let cents = (0..80_000_u64).filter(|it| ![50_000, 60_000].contains(it)).map(|it| it % 977 * 2);
    let rows = one.1["views"]["orders"]["rows"].as_array().unwrap();
    assert_eq!(
        rows.iter().map(|row| row["total_cents"].as_u64().unwrap()).sum::<u64>(),
        cents.sum::<u64>()
    );
    assert!(one.2.contains("line 50001"), "{}", one.2);
    assert!(others.iter().all(|other| *other == one));
}
