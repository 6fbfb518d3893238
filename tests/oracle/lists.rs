//! Lists, objects and `json_each` over random rows, rewinds and seeks.

use super::dialects::Sql;
use super::generate::Statement;
use super::world::World;

/// Statements that may read those before them as `q0` and so on. `SQLite` leaves the order of ties
/// open, so `{…}` has the terms that only it needs. `<…>` is JSON, which it forgets between SELECTs.
/// No list has `n`, since `SQLite` writes `1.0` for what is `1` here.
const STATEMENTS: [&str; 21] = [
    "SELECT g, json_group_array(json_object('id', id, 't', t){ ORDER BY id}) AS rows_ FROM l GROUP BY g",
    "SELECT json_group_array(json_object('g', g, 'rows', <rows_>){ ORDER BY g}) AS all_ FROM q0",
    "SELECT group_concat(t ORDER BY n DESC{, id}) AS a, string_agg(g, t ORDER BY m NULLS LAST{, id}) AS b FROM l WHERE t <> ''",
    "SELECT g, group_concat(DISTINCT id || t{ ORDER BY id || t}) AS a, json_group_array(DISTINCT t ORDER BY t DESC) AS b FROM r GROUP BY g",
    "SELECT t, json_group_object(id, json_array(g, m){ ORDER BY id}) FILTER (WHERE g > 0) AS a FROM r GROUP BY t",
    "SELECT l.id, json_group_array(r.t{ ORDER BY r.id}) FILTER (WHERE r.id IS NOT NULL) AS a FROM l LEFT JOIN r ON r.g = l.g GROUP BY l.id",
    "SELECT group_concat(l.id || r.id{ ORDER BY l.id, r.id}) AS a FROM l JOIN r ON r.g = l.g",
    "SELECT id, json_object('lines', <(SELECT json_group_array(json_array(r.id, r.t) ORDER BY r.n{, r.id}) FROM r WHERE r.g = l.g)>) AS a FROM l",
    "SELECT id, (SELECT group_concat(r.id{ ORDER BY r.id}) FROM r WHERE r.t = l.t) AS a FROM l",
    "SELECT g, e.key, e.value ->> 'id' AS id, e.type, e.atom FROM q0, json_each(q0.rows_) AS e",
    "SELECT e.key AS place, f.key, f.value, f.type FROM q0, json_each(q0.rows_) e JOIN json_each(e.value) f",
    "SELECT q4.t, e.key, e.value FROM q4 LEFT JOIN json_each(q4.a) e ON e.key <> 'a'",
    "SELECT value, COUNT(*) AS n FROM l, json_each(json_array(g, t, 'x')) GROUP BY value",
    "SELECT id FROM q5 WHERE EXISTS (SELECT 1 FROM json_each(q5.a) WHERE value = 'a')",
    "SELECT id, (SELECT COUNT(*) FROM json_each(q5.a) e WHERE e.value IS NULL) AS n, json_array_length(a) AS all_ FROM q5",
    "SELECT q5.id, json_group_array(e.value{ ORDER BY e.key}) AS a FROM q5, json_each(q5.a) e GROUP BY q5.id",
    "SELECT r.id, e.value FROM r JOIN q7 ON q7.id = r.id, json_each(q7.a, '$.lines') e WHERE e.key < 2",
    "SELECT id FROM q5 WHERE 'Ab' NOT IN (SELECT value FROM json_each(a))",
    "SELECT id FROM l WHERE g IN (SELECT value FROM json_each('[1, 2]'))",
    "SELECT id, (SELECT json_group_array(r.id{ ORDER BY r.id}) FROM r WHERE r.n < l.n) AS a FROM l",
    "SELECT id FROM q5 WHERE EXISTS (SELECT 1 FROM json_each(a) e WHERE e.value < q5.id)",
];

fn statement(text: &str) -> Statement {
    let ours: String = text.split(['{', '}']).step_by(2).collect();
    let marked = |text: &str, open: &str, close: &str| {
        let text =
            text.replace("<rows_", &format!("{open}rows_")).replace("<(", &format!("{open}("));
        text.replace(">)", &format!("{close})"))
    };
    let ours = marked(&ours, "", "");
    let theirs = marked(&text.replace(['{', '}'], ""), "json(", ")");
    Statement { sql: Sql { ours, theirs }, kinds: Vec::new(), is_ordered: false }
}

#[test]
fn nested_rows_are_those_that_sqlite_returns() {
    for seed in 0..crate::sample(160).into() {
        let world = World { statements: STATEMENTS.map(statement).into(), ..World::generate(seed) };
        if let Err(failure) = world.check() {
            panic!("seed {seed}: {}", world.shrunk(failure));
        }
    }
}
