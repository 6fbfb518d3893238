use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::UseKind;
use crate::{
    Clause, Definitions, Engine, Lineage, TableDefinition, Upcaster, Value, ViewDefinition,
};

const FIELDS: [&str; 3] = ["status", "team", "note"];

fn definitions(sql: &str) -> Definitions {
    let table = |name: &str| {
        let set = FIELDS.map(|field| (field.into(), format!("data.{field}"))).into();
        let on = [(name.into(), Clause { set, ..Clause::default() })].into();
        let table =
            TableDefinition { key: ["data.id".into()].into(), on, ..TableDefinition::default() };
        (name.into(), ViewDefinition::Table(table))
    };
    let query = |name: &str, sql: &str| (name.into(), ViewDefinition::Query(sql.into()));
    let joined = query("joined", "SELECT a.*, b.note AS other FROM a LEFT JOIN b ON b.id = a.team");
    Definitions {
        views: [table("a"), table("b"), joined, query("v", sql)].into(),
        ..Definitions::default()
    }
}

fn lineage_of(definitions: &Definitions) -> Lineage {
    let mut engine = Engine::default();
    engine.define(definitions).unwrap();
    engine.lineage()
}

fn read(lineage: &Lineage) -> String {
    let all = ["a", "b"].into_iter().flat_map(|table| FIELDS.map(|field| (table, field)));
    let read = all.filter(|(table, field)| lineage.reads("v", table, field));
    read.map(|(table, field)| format!("{table}.{field}")).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_field_is_read_only_where_its_own_column_is() {
    for (sql, expected) in [
        (
            "SELECT a.id FROM a JOIN b ON b.id = a.team WHERE a.status = 'b.status'",
            "a.status a.team",
        ),
        ("SELECT id FROM joined -- status", "a.team"),
        ("SELECT other FROM joined", "a.team b.note"),
        ("SELECT count(*) FROM (SELECT * FROM b) GROUP BY team", "b.team"),
        ("SELECT id FROM a WHERE NOT EXISTS (SELECT * FROM b WHERE b.team = a.id)", "b.team"),
        ("SELECT id FROM a ORDER BY note LIMIT 1", "a.note"),
        ("SELECT rank() OVER (PARTITION BY team ORDER BY status) FROM b", "b.status b.team"),
        ("SELECT e.value FROM a, json_each(a.note) e", "a.note"),
    ] {
        assert_eq!(read(&lineage_of(&definitions(sql))), expected, "{sql}");
    }
}

#[test]
fn an_order_says_whether_it_is_that_of_an_enum() {
    for (sql, expected) in [
        ("SELECT id FROM a ORDER BY status LIMIT 1", false),
        ("SELECT id FROM a ORDER BY enum(status, 'low', 'high') LIMIT 1", true),
        ("SELECT id FROM a WHERE enum(status, 'low', 'high') > 'low'", true),
        ("SELECT max(enum(status, 'low', 'high')) FROM a", true),
    ] {
        let lineage = lineage_of(&definitions(sql));
        let orders = lineage.uses("v", "a", "status").filter(|it| it.kind == UseKind::Ordered);
        assert_eq!(orders.map(|it| it.is_enum).min(), Some(expected), "{sql}");
    }
}

#[test]
fn behind_an_upcaster_every_field_is_read() {
    let mut upcast = definitions("SELECT id FROM a");
    upcast.upcasters.push(("b".into(), Upcaster { to: "a".into(), ..Upcaster::default() }));
    assert_eq!(read(&lineage_of(&upcast)), "b.status b.team b.note");
}

#[test]
fn a_use_has_its_kind_and_its_constants_under_any_name() {
    let sql = "SELECT team, s FROM (SELECT team, status AS s, note FROM joined)
        WHERE s NOT IN ('x', 'y') AND note IS NOT NULL ORDER BY 1";
    let lineage = lineage_of(&definitions(sql));
    let uses = |field| {
        let uses = lineage.uses("v", "a", field);
        uses.map(|it| (it.kind, it.constants.clone())).collect::<Vec<_>>()
    };

    assert_eq!(uses("status"), [(UseKind::Compared, ["x", "y"].map(Value::text).into())]);
    assert_eq!(uses("team"), [(UseKind::Ordered, Vec::new())]);
    assert_eq!(uses("note"), []);
    assert!(lineage.decides_by("v", "a", "note") && !lineage.decides_by("joined", "a", "note"));
}

#[test]
fn only_the_optional_side_of_a_join_is_cleared_from_a_key() {
    let full = "SELECT a.id FROM a FULL JOIN b ON b.id = a.team";
    for (sql, key, expected) in [
        ("SELECT id /* it's */ FROM joined WHERE team > 1", "12", "1_"),
        (
            "SELECT a.id FROM a LEFT JOIN (SELECT team FROM b GROUP BY team) USING (team)",
            "12",
            "1_",
        ),
        ("SELECT j.id FROM joined j JOIN b ON b.id = j.status", "123", "1_3"),
        ("SELECT b.id FROM b LEFT JOIN joined j ON j.id = b.team", "123", "1__"),
        ("SELECT a.id FROM a RIGHT JOIN b ON b.id = a.team", "121", "_21"),
        (full, "121", "1__"),
        (full, "_21", "_21"),
        ("SELECT id FROM joined UNION ALL SELECT a.id FROM a, b", "012", "01_"),
        ("SELECT id FROM joined UNION ALL SELECT a.id FROM a, b", "112", "112"),
        ("SELECT id, team FROM joined GROUP BY id, team", "12", "12"),
        ("SELECT 'left join', (SELECT max(id) FROM b WHERE b.team = a.team) FROM a", "1", "1"),
    ] {
        let values = |text: &str| -> Vec<Value> {
            let value = |it: char| it.to_digit(10).map_or(Value::Null, |it| Value::Int(it.into()));
            text.chars().map(value).collect()
        };
        let mut engine = Engine::default();
        engine.define(&definitions(sql)).unwrap();
        let mut key = values(key);

        engine.key_layout("v").clear_optional_parts(&mut key);

        assert_eq!(key, values(expected), "{sql}");
    }
}
