//! The notices of a replay about times and budgets.

use std::fmt::Write as _;
use std::path::Path;

use super::{Run, replay_of, written};

const VIEWS: &str = r#"
[views.t]
key = "subject"
on.T.set = { g = "1" }
[views.a]
sql = "SELECT a.subject, b.subject AS other FROM t a JOIN t b USING (g)"
"#;

/// Replays an event of its own stream for each day of January.
fn replay(name: &str, days: impl IntoIterator<Item = u32>, more: &[&str]) -> Run {
    let mut lines = String::new();
    for (id, day) in days.into_iter().enumerate() {
        let envelope = format!(r#""specversion":"1.0","id":"{id}","source":"/s","type":"T""#);
        writeln!(lines, r#"{{{envelope},"subject":"s{id}","time":"2026-01-{day:02}T08:00:00Z"}}"#)
            .unwrap();
    }
    replay_of(&[Path::new("-")], &written(name, VIEWS.as_bytes()), more, lines.as_bytes())
}

#[test]
fn views_at_a_time_tell_of_late_events_which_sorting_brings_in() {
    assert_eq!(replay("at-time.toml", [1, 9, 2], &[]).code, 0, "the last rows are the same");
    assert_eq!(replay("at-time.toml", [1, 9, 2], &["--at", "2026-01-05"]).code, 2);

    let as_is = replay("at-time.toml", [1, 9, 2], &["--at", "2026-01-05", "--file-order"]);
    assert_eq!(as_is.json()["position"], 1);
    assert!(as_is.err.contains("1 event up to that time is left out"), "{}", as_is.err);
    assert!(as_is.err.contains("--by-time"), "{}", as_is.err);

    let sorted = replay("at-time.toml", [1, 9, 2], &["--at", "2026-01-05", "--by-time", "--quiet"]);
    assert_eq!((&sorted.json()["position"], &*sorted.err), (&2.into(), ""));
}

#[test]
fn a_view_that_outgrows_its_budget_is_named_and_the_others_are_written() {
    for more in [&["--view-budget", "1"][..], &["--view-budget", "1", "--by-time"]] {
        let run = replay("budget.toml", [1; 300], more);
        assert!(run.err.contains("the view `a` has failed: it needs more memory"), "{}", run.err);
        assert_eq!((run.code, run.rows("t").as_array().unwrap().len()), (4, 300));
        assert!(run.json()["views"].get("a").is_none());
    }
    let alone = replay("budget.toml", [1; 300], &["--view-budget=1", "--view=a", "--format=csv"]);
    assert_eq!((alone.code, &*alone.out), (4, ""));
}
