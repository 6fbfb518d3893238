//! Window functions over partitions of hundreds of rows, and limits on their ranks.

use everview_core::Rng;

use super::dialects::Sql;
use super::generate::Statement;
use super::world::{Step, World};

/// Returns steps that add, change and remove rows anywhere in the order, and go back and forth.
fn steps(seed: u64, rows: u64) -> Vec<Step> {
    let mut rng = Rng::new(seed);
    let keys: Vec<&'static str> = (0..rows).map(|key| &*format!("k{key}").leak()).collect();
    let event = |rng: &mut Rng| {
        let key = keys[usize::try_from(rng.below(rows)).unwrap()];
        if rng.chance(250_000) {
            return ("l-".to_owned(), key, format!(r#"{{"id":"{key}"}}"#));
        }
        let g = rng.below(8) / 7;
        let t = rng.below(5);
        let n = if rng.chance(100_000) { "null".into() } else { rng.below(rows / 2).to_string() };
        ("l+".to_owned(), key, format!(r#"{{"id":"{key}","g":{g},"n":{n},"t":"t{t}"}}"#))
    };
    let mut steps = vec![Step::Append((0..2 * rows).map(|_| event(&mut rng)).collect())];
    for _ in 0..12 {
        steps.push(match rng.below(6) {
            0 => Step::Rewind(900 + rng.below(100)),
            1 => Step::Seek(rng.below(1_000)),
            _ => Step::Append((0..=rng.below(3)).map(|_| event(&mut rng)).collect()),
        });
    }
    steps
}

fn check(statements: &[String]) {
    let statement =
        |sql: &String| Statement { sql: Sql::same(sql), kinds: Vec::new(), is_ordered: false };
    let small = (0..crate::sample(24)).map(|seed| (seed, 14));
    for (seed, rows) in small.chain((0..crate::sample(4)).map(|seed| (seed, 500))) {
        let statements = statements.iter().map(statement).collect();
        let world = World { statements, steps: steps(seed.into(), rows), lacks: None };
        assert_eq!(world.check().map(drop), Ok(()), "seed {seed}, {rows} rows");
    }
}

#[test]
fn window_functions_follow_changes_anywhere_in_a_partition() {
    let select = |functions: &[&str], window: &str| {
        let columns = (0..).zip(functions).map(|(n, it)| format!("{it} OVER ({window}) AS c{n}"));
        format!("SELECT id, {} FROM l", columns.collect::<Vec<_>>().join(", "))
    };
    let aggregates = ["SUM(n)", "COUNT(n)", "COUNT(*)", "AVG(n)", "MIN(n)", "MAX(n)"];
    let mut statements = Vec::new();
    for peers in ["PARTITION BY g", "ORDER BY t", "PARTITION BY g ORDER BY n DESC"] {
        statements.push(select(&[&aggregates[..], &["RANK()", "DENSE_RANK()"]].concat(), peers));
    }
    statements.push(select(&["LAST_VALUE(t)", "FIRST_VALUE(t)"], "PARTITION BY g ORDER BY t"));
    let framed = [&aggregates[..], &["FIRST_VALUE(n)", "LAST_VALUE(n)"]].concat();
    for rows in ["0", "3", "UNBOUNDED"] {
        statements
            .push(select(&framed, &format!("PARTITION BY g ORDER BY t, id ROWS {rows} PRECEDING")));
    }
    let beside =
        ["ROW_NUMBER()", "LAG(n)", "LEAD(n, 3)", "LAG(n, 0)", "LAG(n, 2, -1)", "LEAD(n, 1, t)"];
    statements.push(select(&beside, "PARTITION BY g ORDER BY t DESC, id"));
    statements
        .push("SELECT t, LAG(SUM(n), 1, COUNT(*)) OVER (ORDER BY t) AS c FROM l GROUP BY t".into());
    check(&statements);
}

#[test]
fn a_limit_on_a_rank_hides_only_rows_that_nothing_reads() {
    let ranked = "WITH w AS (SELECT id, g, t, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC, id) AS p, \
                  RANK() OVER (ORDER BY n) AS r, DENSE_RANK() OVER (ORDER BY n) AS d, \
                  SUM(n) OVER (ORDER BY n) AS s FROM l)";
    let statements = [
        "SELECT * FROM w WHERE p <= 3",
        "SELECT * FROM w WHERE 3 > P AND t <> 't1'",
        "SELECT * FROM w WHERE r BETWEEN 2 AND 5",
        "SELECT * FROM w WHERE d IN (1, 3) OR 2 = d",
        "SELECT * FROM w WHERE d < 4 AND p <= 6",
        "SELECT * FROM w WHERE p < 1",
        "SELECT id, p FROM w WHERE p = 1 OR t = 't1'",
        "SELECT id, p FROM w WHERE 3 < p",
        "SELECT id FROM w WHERE p = 1 UNION ALL SELECT id FROM w WHERE p <= 4",
        "SELECT id, (SELECT COUNT(*) FROM w) AS c FROM w WHERE p = 1",
        "SELECT a.id, b.p FROM w a JOIN w b ON a.id = b.id WHERE a.d = 2",
        "SELECT l.id, w.p FROM l LEFT JOIN w ON w.id = l.id AND w.p <= 2",
        "SELECT w.id, l.n FROM w LEFT JOIN l ON w.id = l.id AND w.p <= 2",
        "SELECT l.id, w.p FROM l LEFT JOIN w ON w.id = l.id WHERE p <= 2",
        "SELECT * FROM (SELECT id, r AS p, p AS r FROM w WHERE t <> 't2') WHERE p <= 3",
        ", x (id, g, t, r, p, d, s) AS (SELECT * FROM w) SELECT * FROM x WHERE p <= 3",
        "SELECT * FROM (SELECT * FROM w ORDER BY id LIMIT 5) WHERE p <= 3",
        "SELECT * FROM (SELECT p, COUNT(*) OVER () AS c FROM w) WHERE p <= 3",
    ];
    check(&statements.map(|select| format!("{ranked} {select}")));
}
