//! A `SELECT` outside the definitions: what it leaves in the engine, and what it tells of its sources.

use alloc::format;
use alloc::vec::Vec;

use super::{definitions, place, shop};
use crate::{Engine, Selection, ViewDefinition};

#[test]
fn a_select_leaves_no_text_view_or_memory_behind() {
    let mut engine = shop();
    let traces = |engine: &mut Engine| {
        let views: Vec<_> = engine.views().map(crate::View::digest).collect();
        (format!("{:?}", engine.views.dictionary.mark()), views, engine.memory().rows)
    };
    let before = traces(&mut engine);
    let select = Selection::select("SELECT upper(region) || '!' AS loud FROM orders");

    let rows = engine.find(&select, None).unwrap().rows;
    let list = engine.open_list(&select).unwrap();
    let edits = engine.poll_list(&list).unwrap().unwrap().edits;
    let during = traces(&mut engine);
    drop(list);

    assert_eq!((rows.len(), edits.len()), (5, 5));
    assert_eq!((&during.0, &during.1), (&before.0, &before.1));
    assert!(during.2 > before.2);
    assert_eq!(traces(&mut engine), before);
}

#[test]
fn rows_that_a_source_lacks_are_told_once_by_all_that_read_it() {
    let mut engine = shop();
    let mut definitions = definitions(Vec::new());
    for (name, sql) in [
        ("shares", "SELECT subject, 10 / (length(subject) - 1) AS share FROM orders"),
        ("counted", "SELECT COUNT(*) AS n FROM shares"),
    ] {
        definitions.views.push((name.into(), ViewDefinition::Query(sql.into())));
    }
    engine.define(&definitions).unwrap();
    let both = Selection::select("SELECT n FROM counted UNION ALL SELECT COUNT(*) FROM shares");
    let list = engine.open_list(&both).unwrap();
    let mut lacking = |selection| engine.find(&selection, None).unwrap().left_out.map(|it| it.rows);

    assert_eq!(lacking(Selection::new("counted")), Some(5));
    assert_eq!(lacking(both), Some(5));
    assert_eq!(lacking(Selection::select("SELECT * FROM regions")), None);
    engine.poll_list(&list).unwrap();
    place(&mut engine, "f", "{}");
    let update = engine.poll_list(&list).unwrap().unwrap();
    assert_eq!(update.left_out.map(|it| it.rows), Some(6));
}
