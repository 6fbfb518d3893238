//! The number of stale rows that readers get is that of a model, which knows nothing of the search. A result has a
//! doubt only if such a row may match.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::stale::append;
use super::{definitions, query, table};
use crate::{Engine, Found, LiveList, Position, Rng, Selection, Value};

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
        ("shares", query("SELECT subject, 100 / (n - 1) AS share FROM other")),
        ("all_shares", query("SELECT SUM(share) AS share FROM shares")),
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
                    scanned(&mut engine, &selection).map_or(count, |found| found.stale),
                ];
                assert_eq!(found, [count; 5], "seed {seed}, step {step}: {selection:?}");
            }
        }
    }
}

/// Returns the result of a query in steps, if the selection can be read so.
fn scanned(engine: &mut Engine, selection: &Selection) -> Option<Found> {
    let mut scan = engine.begin_find(selection, 1).unwrap()?;
    loop {
        if let crate::ScanStep::Found(found) = engine.find_step(&mut scan, 2).unwrap() {
            return Some(*found);
        }
    }
}

/// Returns a bank in which the account `ann` of team 0 is stale, and the share of `cy` divides by zero.
fn troubled_bank() -> Engine {
    let mut engine = bank();
    let deposits = [
        ("ann", "5", 0),
        ("ann", "\"5 EUR\"", 0),
        ("bob", "5", 1),
        ("bob", "5", 1),
        ("cy", "0", 2),
    ];
    for (account, amount, team) in deposits {
        append(&mut engine, "Added", account, &format!(r#""n":{amount},"team":{team}"#));
    }
    engine
}

#[test]
fn a_result_has_a_doubt_only_if_a_stale_or_failed_row_may_match() {
    let of = |view, condition| Selection::new(view).filter(condition);
    let select = Selection::select;
    let team = |team| Selection::new("accounts").within("team", [Value::Int(team)]);
    let cases = [
        (Selection::new("accounts"), true),
        (Selection::new("total"), true),
        (of("accounts", "subject = 'ann'"), true),
        (of("accounts", "n > 1000"), true),
        (of("accounts", "subject IN ('bob', 'cy') AND n > 0"), false),
        (of("accounts", "subject > 'b'"), false),
        (of("accounts", "subject IN (SELECT subject FROM other WHERE n = 1)"), false),
        (of("accounts", "subject IN (SELECT subject FROM other WHERE n = 2)"), true),
        (of("teams", "team = 0"), true),
        (of("teams", "team = 1"), false),
        (team(0), true),
        (team(0).filter("subject = 'dan'"), false),
        (team(1), false),
        (select(TOTAL), true),
        (select("SELECT SUM(n) AS n FROM accounts WHERE team <> 0"), false),
        (select("SELECT COUNT(*) AS n FROM accounts"), false),
        (select("SELECT team, SUM(n) AS n FROM accounts GROUP BY team").filter("team = 2"), false),
        (select("SELECT n FROM changes(accounts) WHERE subject = 'ann'"), true),
        (select("SELECT n FROM changes(accounts) WHERE subject = 'bob'"), false),
        (Selection::new("shares"), true),
        (Selection::new("all_shares"), true),
        (of("shares", "subject = 'bob'"), false),
        (of("other", "10 / (n - 1) > 0"), true),
        (select("SELECT SUM(share) AS n FROM shares WHERE subject <> 'cy'"), false),
        (select("SELECT subject, 1 / (n - 1) AS x FROM other"), true),
        (select("SELECT subject, 1 / (n - 1) AS x FROM other").filter("subject = 'bob'"), false),
    ];
    let mut engine = troubled_bank();
    for (selection, is_doubtful) in cases {
        let list = engine.open_list(&selection).unwrap();
        let doubts = [
            engine.find(&selection, None).unwrap().doubt.is_some(),
            engine.find_aggregates(&selection, "COUNT(*)", None).unwrap().doubt.is_some(),
            scanned(&mut engine, &selection).map_or(is_doubtful, |found| found.doubt.is_some()),
            engine.poll_list(&list).unwrap().unwrap().doubt.is_some(),
            engine.read_list(&list, 0..1).unwrap().doubt.is_some(),
        ];
        assert_eq!(doubts, [is_doubtful; 5], "{selection:?}");
    }
}

#[test]
fn a_doubt_names_its_cause_and_is_absent_before_it() {
    let mut engine = troubled_bank();
    let total = Selection::new("total");

    let refused = engine.find(&total, None).unwrap().certain().unwrap_err().to_string();

    assert!(refused.contains("since the view `accounts` has quarantined event"), "{refused}");
    assert_eq!(engine.find_at(Position::new(1), &total, None).unwrap().doubt, None);
}

#[test]
fn a_limited_reader_cannot_guess_the_values_of_a_missing_row() {
    let mut engine = bank();
    append(&mut engine, "Added", "ann", r#""n":"5 EUR","team":0"#);
    let mut has_doubt = |selection| engine.find(&selection, None).unwrap().doubt.is_some();
    let guess = Selection::new("accounts").filter("subject = 'bob'");

    assert_eq!([has_doubt(guess.clone()), has_doubt(guess.without_sources())], [false, true]);
}
