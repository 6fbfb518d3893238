//! A view that outgrows its budget fails alone, and new views are built in steps.

use everview_core::{DefineProblem, Engine, OverBudget, Position, Read, ReadError, Rng};

use crate::comparisons::{append, definitions, engine, query};

const BUDGET: u64 = 1 << 18;
const PAIRS: &str = "SELECT a.subject AS x, b.subject AS y FROM t a JOIN t b ON a.w = b.w";
const NO_ROWS: [&str; 0] = [];

fn limited(views: &str) -> Engine {
    let mut engine = engine(views, &NO_ROWS);
    engine.set_view_budget(BUDGET);
    engine
}

fn grow(engine: &mut Engine, rows: u64) {
    for _ in 0..rows {
        let number = engine.head().get();
        append(engine, &format!("s{number}"), &format!(r#"{{"v":{number},"w":1}}"#));
    }
}

fn failure(engine: &Engine, view: &str) -> Option<OverBudget> {
    engine.view(view).unwrap().failure()
}

#[test]
fn a_view_fails_alone_whatever_grows_in_it() {
    let memory = OverBudget::Memory { bytes: BUDGET };
    let text = "[views.a]\nkey = \"type\"\non.T.set.seen = \"concat(seen, data.v)\"\n";
    let list = format!(
        "[views.a]\nkey = \"type\"\non.T.append.all = {{ value = \"'{}' || data.v\", limit = 9 }}\n",
        "x".repeat(500)
    );
    for (views, reason) in [
        (query("a", PAIRS), memory),
        (query("a", &format!("{PAIRS} ORDER BY x LIMIT 1")), memory),
        (query("a", &format!("SELECT COUNT(*) FROM ({PAIRS}) p")), memory),
        (query("a", "SELECT COUNT(*) FROM t a, t b, t c WHERE c.v = -1 - a.v - b.v"), memory),
        (query("a", "SELECT COUNT(DISTINCT a.v * 1000 + b.v) FROM t a, t b"), memory),
        (query("a", "SELECT COUNT(a.subject || b.subject) FROM t a, t b"), memory),
        (query("a", "SELECT SUM(a.v / 0) FROM t a, t b"), memory),
        (query("a", "SELECT COUNT(*) FROM t a, t b"), OverBudget::Pairs { pairs: BUDGET }),
        (text.to_owned(), memory),
        (list, memory),
        (
            query("a", "SELECT COUNT(*) FROM t a, t b WHERE a.v < b.v + 1000"),
            OverBudget::Pairs { pairs: BUDGET },
        ),
    ] {
        let others = query("b", "SELECT COUNT(*) FROM a") + &query("n", "SELECT COUNT(*) FROM t");
        let mut engine = limited(&(views.clone() + &others));
        let subscription = engine.subscribe(&Read::new("a")).unwrap();
        grow(&mut engine, 5);
        engine.poll(subscription, None).unwrap();
        grow(&mut engine, 595);

        assert_eq!(failure(&engine, "a"), Some(reason), "{views}");
        assert_eq!(failure(&engine, "b"), Some(OverBudget::Source));
        let failed = ReadError::Failed { view: "a".into(), reason };
        assert_eq!(engine.query(&Read::new("a"), None), Err(failed.clone()));
        assert_eq!(engine.has_news(subscription), Ok(true));
        assert_eq!(engine.poll(subscription, None).unwrap_err(), failed);
        assert_eq!(engine.warnings()[0].to_string(), failed.to_string());
        for position in [3, 600, 20] {
            engine.seek(Position::new(position));
            let count = engine.query(&Read::new("n"), None).unwrap().rows[0][0].to_string();
            assert_eq!(count, position.to_string());
        }

        engine.rewind(Position::new(5));
        engine.define(&engine.definitions().clone()).unwrap();
        let mut fresh = limited(&(views + &others));
        grow(&mut fresh, 5);
        assert_eq!((failure(&engine, "a"), engine.digest()), (None, fresh.digest()));
    }
}

#[test]
fn of_views_that_are_too_large_together_the_largest_fails() {
    let views: String = ["a", "b", "c", "d"].map(|name| query(name, PAIRS)).concat();
    let mut engine = engine(&views, &NO_ROWS);
    engine.set_view_budget(4 << 20);
    grow(&mut engine, 175);

    let failures: Vec<_> = engine.views().filter_map(everview_core::View::failure).collect();
    assert_eq!(failures, [OverBudget::Together { bytes: 8 << 20 }; 2]);
}

#[test]
fn definitions_that_cannot_be_built_leave_the_views_as_they_are() {
    let mut engine = limited(&query("a", "SELECT COUNT(*) FROM t"));
    grow(&mut engine, 200);
    let before = engine.digest();
    let large = definitions(&query("a", PAIRS));

    let error = engine.define(&large).unwrap_err();
    let problem = DefineProblem::OverBudget(OverBudget::Memory { bytes: BUDGET });
    assert_eq!((&*error.view, &error.problem), ("a", &problem));
    engine.begin_define(&large).unwrap();
    while engine.building().is_some() {
        engine.build_step(1);
    }
    assert_eq!((engine.build_error(), engine.digest()), (Some(&error), before));
    assert_ne!(engine.definitions(), &large);
}

#[test]
fn a_table_view_that_has_failed_is_in_no_snapshot() {
    let mut engine = limited("[views.a]\nkey = \"type\"\non.T.set.seen = \"concat(seen, data)\"\n");
    grow(&mut engine, 300);

    assert!(failure(&engine, "a").is_some());
    assert!(engine.snapshot().is_empty());
}

#[test]
fn views_that_are_built_in_steps_while_the_log_changes_equal_those_built_at_once() {
    let views = [
        "[views.u]\nkey = \"data.w\"\non.T.add = { n = \"data.v\" }\n".to_owned(),
        query(
            "a",
            "SELECT a.subject, b.v FROM t a LEFT JOIN t b ON b.v BETWEEN a.v + 1 AND a.v + 2",
        ),
        query(
            "b",
            "SELECT u.w, COUNT(*) AS c, MAX(a.v) AS m FROM a JOIN u ON a.v % 5 = u.w GROUP BY u.w",
        ),
        query(
            "c",
            "SELECT subject FROM t WHERE v > (SELECT AVG(m) - 30 FROM b) ORDER BY v LIMIT 9",
        ),
        query("d", "SELECT w, SUM(n) OVER (ORDER BY w) AS s FROM u"),
        query("e", "SELECT COUNT(*) FROM t a JOIN t b ON abs(a.v - b.v) < 2"),
    ];
    let next = definitions(&views.concat());
    for seed in 0..20 {
        let mut rng = Rng::new(seed);
        let mut engine = engine("", &NO_ROWS);
        let mut change = |engine: &mut Engine| match (rng.below(12), engine.head().get()) {
            (0, head) => engine.rewind(Position::new(head.saturating_sub(rng.below(4)))),
            (1, head) => engine.seek(Position::new(rng.below(2 * head + 1))),
            _ => {
                let [key, v, w] = [90, 60, 5].map(|most| rng.below(most));
                append(engine, &format!("s{key}"), &format!(r#"{{"v":{v},"w":{w}}}"#));
            }
        };
        (0..150).for_each(|_| change(&mut engine));
        engine.seek(engine.head());
        engine.begin_define(&next).unwrap();
        let mut steps_at_the_end = 0;
        while engine.building().is_some() {
            change(&mut engine);
            let progress = engine.build_step(4);
            assert_eq!(progress.done < progress.total, engine.building().is_some());
            steps_at_the_end += u64::from(progress.done + 1 == progress.total);
        }
        assert!(steps_at_the_end > 3, "seed {seed}: {steps_at_the_end}");

        let mut whole = Engine::default();
        whole.define(&next).unwrap();
        whole.read_stored(&engine.store(Position::START)).unwrap();
        for position in [engine.position(), engine.head(), Position::new(40)] {
            engine.seek(position);
            whole.seek(position);
            assert_eq!(engine.digest(), whole.digest(), "seed {seed} at {position}");
        }
    }
}
