//! The order of an enum in clauses, indexes and pages. The tests of a source compare its SQL with `PostgreSQL`.

use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use super::{clause, found, index, pages, place, read};
use crate::{Definitions, Engine, Read, Selection, TableDefinition, ViewDefinition};

#[test]
fn an_enum_has_its_order_in_clauses_and_queries() {
    let mut raised =
        clause(&[("former", "previous.level"), ("level", "enum(data, 'low', 'medium', 'high')")]);
    raised.when = Some("level IS NULL OR level < data".into());
    let alarms = TableDefinition {
        key: vec!["subject".into()],
        on: vec![("Placed".into(), raised)],
        ..TableDefinition::default()
    };
    let definitions = Definitions {
        views: vec![("alarms".into(), ViewDefinition::Table(alarms))],
        indexes: vec![index("alarms", &["level"], false)],
        ..Definitions::default()
    };
    let mut engine = Engine::default();
    engine.define(&definitions).unwrap();
    for (alarm, level) in
        [("a", "high"), ("a", "low"), ("b", "low"), ("c", "acute"), ("d", "medium")]
    {
        place(&mut engine, alarm, &["\"", level, "\""].concat());
    }

    assert_eq!(found(&mut engine, &read("alarms", "level >= 'medium'", "level")).0, "d a c");
    let paged = Read { limit: Some(1), ..read("alarms", "", "level DESC") };
    let rows = pages(&mut engine, &paged, |_| {}).into_iter().flat_map(|page| page.rows);
    assert_eq!(rows.map(|row| row[0].to_string()).collect::<Vec<_>>(), ["c", "a", "d", "b"]);
    let least = engine.find(&Selection::select("SELECT min(level) FROM alarms"), None).unwrap();
    assert_eq!(least.rows[0][0].to_string(), "low");
    for (condition, problem) in
        [("former > 'lwo'", "a label"), ("level < enum('a', 'a')", "two enums")]
    {
        let error = engine.query(&read("alarms", condition, ""), None).unwrap_err().to_string();
        assert!(error.contains(problem), "{error}");
    }
}
