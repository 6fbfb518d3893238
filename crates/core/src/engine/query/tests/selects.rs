//! A `SELECT` outside the definitions: what it leaves in the engine, and what it tells of its sources.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{definitions, happen, place, shop};
use crate::{Engine, Position, ReadError, Rng, Selection, ViewDefinition};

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

fn lines(engine: &mut Engine, selection: &Selection) -> Vec<String> {
    let rows = engine.find(selection, None).unwrap().rows;
    rows.iter()
        .map(|row| row.iter().map(|it| format!("{it}")).collect::<Vec<_>>().join(" "))
        .collect()
}

#[test]
fn changes_have_the_row_before_and_after_each_event() {
    let mut engine = shop();
    place(&mut engine, "a", r#"{"region":"west","total":9}"#);
    happen(&mut engine, "Gone", "a", "{}");
    let sql = "SELECT change_position, second(change_time), change_sign, orders.region, total, ':order' AS name
        FROM changes(orders) WHERE subject = :order";

    assert_eq!(
        lines(&mut engine, &Selection::select(sql).bind("order", &"a".into())),
        [
            "1 0 1 north 5 :order",
            "6 5 -1 north 5 :order",
            "6 5 1 west 9 :order",
            "7 6 -1 west 9 :order"
        ],
    );
}

#[test]
fn changes_add_up_to_the_rows_through_steps_seeks_and_rewinds() {
    let of_rows = Selection::select("SELECT region, COUNT(*), SUM(total) FROM orders GROUP BY 1");
    let of_changes = Selection::select(
        "SELECT region, SUM(change_sign) AS n, SUM(change_sign * total) FROM changes(orders) GROUP BY 1 HAVING n > 0",
    );
    let kept = of_rows.clone().explained();
    let mut engine = shop();
    let mut rng = Rng::new(54);
    let lists = [of_changes.clone().explained(), of_changes, of_rows]
        .map(|it| engine.open_list(&it).unwrap());
    for round in 0..3_000 {
        let order = format!("o-{}", rng.below(150));
        let near = Position::new(engine.head().get().saturating_sub(rng.below(20)));
        match rng.below(40) {
            0 => engine.rewind(near),
            1 => engine.seek(Position::new(rng.below(engine.head().get() + 1))),
            2..8 => engine.seek(engine.head()),
            8..12 => happen(&mut engine, "Gone", &order, "{}"),
            _ => place(
                &mut engine,
                &order,
                &format!(r#"{{"region":"r{}","total":{round}}}"#, rng.below(3)),
            ),
        }
        for list in &lists {
            engine.advance_list(list, 3).unwrap();
            if rng.below(9) == 0 {
                let rows = engine.read_list(list, 0..9).unwrap().rows;
                assert_eq!(rows, engine.find(&kept, None).unwrap().rows, "round {round}");
            }
        }
    }
}

#[test]
fn groups_take_no_memory_for_their_rows_and_changes_need_all_events() {
    let mut engine = shop();
    for order in 0..20_000 {
        place(&mut engine, &format!("o-{order}"), r#"{"total":1}"#);
    }
    let count =
        |from: &str| Selection::select(format!("SELECT COUNT(total) FROM {from}")).budget(100_000);

    assert_eq!(lines(&mut engine, &count("orders")), ["20005"]);
    assert_eq!(lines(&mut engine, &count("changes(orders)")), ["20005"]);
    let derived = engine.find(&count("changes(top)"), None).unwrap_err();
    assert!(derived.to_string().contains("name the table view"), "{derived}");
    assert!(engine.forget_up_to(Position::new(10_000)));
    let forgotten = ReadError::ChangesForgotten { view: "orders".into() };
    assert_eq!(engine.find(&count("changes(orders)"), None), Err(forgotten));
}
