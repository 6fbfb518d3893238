//! The number of stale rows that readers get is that of a model, which knows nothing of the search.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use super::stale::append;
use super::{definitions, query, table};
use crate::{Engine, LiveList, Position, Rng, Selection, Value};

const TOTAL: &str = "SELECT SUM(n) AS n FROM accounts";

fn bank() -> Engine {
    let clauses: [(&str, &[&str]); 1] = [("Added", &["add n = data.n", "set team = data.team"])];
    let views = [
        ("accounts", table("subject", &clauses)),
        ("other", table("subject", &[("Added", &["add n = 1"])])),
        ("total", query(TOTAL)),
        ("teams", query("SELECT team, SUM(n) AS n FROM accounts GROUP BY team")),
        ("twice", query("SELECT a.n - t.n AS n FROM accounts a, total t")),
        ("first", query("SELECT n FROM accounts WHERE team = 0")),
        (
            "ranks",
            query("SELECT team, RANK() OVER (PARTITION BY team ORDER BY n) AS r FROM accounts"),
        ),
        ("broken", query("SELECT 1 / (n - n) AS n FROM other")),
    ];
    let mut engine = Engine::default();
    engine.define(&definitions(&views)).unwrap();
    engine
}

/// An event: its account, and whether its amount is no number. An account is in the team `account % 3`.
type Deposit = (u64, bool);

/// Returns selections, each with its number of stale rows after some events.
fn expected(log: &[Deposit]) -> Vec<(Selection, usize)> {
    let stale: BTreeSet<u64> = log.iter().filter(|it| it.1).map(|it| it.0).collect();
    let mut has_row = BTreeMap::new();
    for (account, is_bad) in log {
        has_row.entry(*account).or_insert(!is_bad);
    }
    let in_team = |team| stale.iter().filter(|account| *account % 3 == team).count();
    let within = |view, teams: &[i64]| {
        Selection::new(view).within("team", teams.iter().copied().map(Value::Int))
    };
    // Any rank of a team may change. Its missing rows have no known key, and count as one.
    let ranks =
        has_row.iter().filter(|(account, has_row)| *account % 3 == 1 && **has_row).count() + 1;
    alloc::vec![
        (Selection::new("accounts"), stale.len()),
        (Selection::new("accounts").filter("team = 1").limit(1), stale.len()),
        (Selection::new("total"), stale.len()),
        (Selection::new("twice"), stale.len()),
        (Selection::select(TOTAL), stale.len()),
        (Selection::new("first"), if in_team(0) > 0 { stale.len() } else { 0 }),
        (Selection::new("other"), 0),
        (Selection::new("broken"), 0),
        (Selection::select("SELECT n FROM other"), 0),
        (Selection::new("first").without_sources(), in_team(0)),
        (within("accounts", &[1]), in_team(1)),
        (within("accounts", &[0, 2]), in_team(0) + in_team(2)),
        (within("accounts", &[]), 0),
        (within("teams", &[1]), in_team(1).min(1)),
        (within("ranks", &[1]), if in_team(1) > 0 { ranks } else { 0 }),
    ]
}

#[test]
fn queries_scans_and_lists_have_the_number_of_stale_rows_after_any_events_seeks_and_rewinds() {
    for seed in 0..10 {
        let mut rng = Rng::new(seed);
        let mut engine = bank();
        let mut log: Vec<Deposit> = Vec::new();
        let open = |(selection, _): &(Selection, usize)| (engine.open_list(selection).unwrap(), 0);
        let mut lists: Vec<(LiveList, usize)> = expected(&[]).iter().map(open).collect();
        for step in 0..40 {
            let earlier = Position::new(rng.below(log.len() as u64 + 1));
            engine.seek(engine.head());
            match rng.below(10) {
                0 => engine.seek(earlier),
                1 => engine.rewind(earlier),
                _ => {
                    let account = rng.below(9);
                    let is_bad = rng.below(6) == 0;
                    let amount = if is_bad { "\"5 EUR\"" } else { "5" };
                    let fields = format!(r#""n":{amount},"team":{}"#, account % 3);
                    append(&mut engine, "Added", &format!("a{account}"), &fields);
                    log.push((account, is_bad));
                }
            }
            log.truncate(usize::try_from(engine.head().get()).unwrap());
            let shown = &log[..usize::try_from(engine.position().get()).unwrap()];
            for ((selection, count), (list, sent)) in expected(shown).into_iter().zip(&mut lists) {
                *sent = engine.poll_list(list).unwrap().map_or(*sent, |update| update.stale);
                let found = [
                    *sent,
                    engine.read_list(list, 0..1).unwrap().stale,
                    engine.find(&selection, None).unwrap().stale,
                    engine.find_aggregates(&selection, "COUNT(*)", None).unwrap().stale,
                    scanned(&mut engine, &selection).unwrap_or(count),
                ];
                assert_eq!(found, [count; 5], "seed {seed}, step {step}: {selection:?}");
            }
        }
    }
}

/// Returns the number that a query in steps has, if the selection can be read so.
fn scanned(engine: &mut Engine, selection: &Selection) -> Option<usize> {
    let mut scan = engine.begin_find(selection, 1).unwrap()?;
    loop {
        if let crate::ScanStep::Found(found) = engine.find_step(&mut scan, 2).unwrap() {
            return Some(found.stale);
        }
    }
}
