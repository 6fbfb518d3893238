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
        let (mut ours, mut theirs) = (String::new(), String::new());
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
