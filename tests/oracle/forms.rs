//! The forms of SQL that people bring from other databases.

use everview_core::Rng;

use super::dialects::Sql;
use super::generate::Statement;
use super::world::World;

/// Checks a statement against `SQLite`'s answer to another one, in the worlds with these seeds.
fn check(ours: &str, theirs: &str, seeds: std::ops::Range<u64>) {
    let sql = Sql { ours: ours.into(), theirs: theirs.into() };
    let statement = Statement { sql, kinds: Vec::new(), is_ordered: false };
    for seed in seeds {
        let world = World { statements: vec![statement.clone()], ..World::generate(seed) };
        if let Err(failure) = world.check() {
            panic!("seed {seed}: {}", world.shrunk(failure));
        }
    }
}

fn pick<T: Copy>(rng: &mut Rng, among: &[T]) -> T {
    among[usize::try_from(rng.below(among.len() as u64)).unwrap()]
}

/// Each line is a statement and, after `=>`, the same for `SQLite` if that differs.
#[test]
fn forms_of_other_databases_have_the_rows_that_sqlite_returns() {
    for line in include_str!("forms.txt").lines() {
        let (ours, theirs) = line.split_once(" => ").unwrap_or((line, line));
        check(ours, theirs, 0..6);
    }
}

#[test]
fn intersect_binds_more_tightly_than_union_and_except() {
    let selects = [
        "SELECT g, t FROM l",
        "SELECT g, t FROM r",
        "SELECT DISTINCT g, NULL FROM r WHERE n > 1",
        "SELECT * FROM (SELECT g, t FROM l ORDER BY id LIMIT 2)",
        "SELECT COUNT(*), MIN(t) FROM r GROUP BY g",
        "SELECT DISTINCT COUNT(*), MAX(t) FROM l GROUP BY g",
        "SELECT RANK() OVER (ORDER BY g), t FROM l",
        "SELECT 1, 'a'",
    ];
    for seed in 0..150 {
        let rng = &mut Rng::new(seed);
        let mut ours = String::new();
        let mut theirs = String::new();
        for number in 0..=rng.below(3) {
            let operator = pick(rng, &[" UNION ", " UNION ALL ", " EXCEPT ", " EXCEPT "]);
            let operator = if number == 0 { "" } else { operator };
            let operands: Vec<&str> = (0..=rng.below(3) / 2).map(|_| pick(rng, &selects)).collect();
            let operands = operands.join(" INTERSECT ");
            ours = format!("{ours}{operator}{operands}");
            theirs = format!("{theirs}{operator}SELECT * FROM ({operands})");
        }
        check(&ours, &theirs, seed..seed + 1);
    }
}

#[test]
fn a_long_row_of_operators_has_the_value_that_sqlite_computes() {
    for (operators, term) in [
        (&[" OR "][..], "g = {}"),
        (&[" AND "], "n <> {}"),
        (&[" + ", " - "], "g * {}"),
        (&[" || "], "substr(t, {})"),
    ] {
        for length in [65, 66, 67, 500] {
            let rng = &mut Rng::new(length);
            let mut row = term.replace("{}", "1");
            for number in 2..=length {
                row += pick(rng, operators);
                row += &term.replace("{}", &number.to_string());
            }
            let sql = format!("SELECT id, {row} AS c FROM l");
            check(&sql, &sql, 0..2);
        }
    }
}

#[test]
fn right_and_full_joins_have_the_rows_that_sqlite_returns() {
    for seed in 0..400 {
        let rng = &mut Rng::new(seed);
        let all = &["a", "b", "c", "d"][..pick(rng, &[2, 3, 3, 4])];
        let condition = |rng: &mut Rng, own: &str, others: &[&str]| {
            let forms = [
                "x.g = y.g",
                "x.g = y.g",
                "x.id = y.id",
                "x.n < y.g",
                "x.g = y.g AND x.n > 1",
                "x.g = y.g AND y.n > 1",
                "x.g = y.g AND x.n <= y.n",
                "(x.g = y.g OR x.t = y.t)",
                "coalesce(x.g, 1) = coalesce(y.g, 1)",
                "x.t IS NULL",
                "y.g IS NULL",
            ];
            let other = pick(rng, others);
            pick(rng, &forms).replace("x.", &format!("{own}.")).replace("y.", &format!("{other}."))
        };
        let mut from = "l a".to_owned();
        for (count, own) in all.iter().enumerate().skip(1) {
            let kind = pick(rng, &["FULL", "FULL", "RIGHT", "LEFT", ""]);
            let view = pick(rng, &["l", "r"]);
            let on = condition(rng, own, &all[..count]);
            from = format!("{from} {kind} JOIN {view} {own} ON {on}");
        }
        if rng.chance(500_000) {
            let own = pick(rng, all);
            from = format!("{from} WHERE {}", condition(rng, own, all));
        }
        let ids: Vec<String> = all.iter().map(|view| format!("{view}.id AS {view}_id")).collect();
        let sql = if rng.chance(700_000) {
            format!("SELECT {}, b.t FROM {from}", ids.join(", "))
        } else {
            format!("SELECT b.g, COUNT(*), SUM(a.g) FROM {from} GROUP BY b.g")
        };
        check(&sql, &sql, seed..seed + 1);
    }
}
