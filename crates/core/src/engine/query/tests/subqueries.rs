//! A condition with a subquery gives the rows of the same condition with the subquery's values.

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::{engine, happen, indexes, place, read, shop};
use crate::{Engine, Read, Rng, Row, ScanStep, Selection, sql_literal};

const IN_NORTH: &str = "subject IN (SELECT subject FROM orders WHERE region = 'north')";

fn rows(engine: &mut Engine, selection: &Selection) -> Vec<Row> {
    engine.find(selection, None).unwrap().rows
}

fn rows_in_steps(engine: &mut Engine, selection: &Selection) -> Vec<Row> {
    let mut scan = engine.begin_find(selection, 2).unwrap().unwrap();
    loop {
        if let ScanStep::Found(found) = engine.find_step(&mut scan, 2).unwrap() {
            return found.rows;
        }
    }
}

fn rows_in_pages(engine: &mut Engine, read: &Read) -> Vec<Row> {
    let mut page = read.clone().limit(2);
    let mut all = Vec::new();
    loop {
        let answer = engine.query(&page, None).unwrap();
        all.extend(answer.rows);
        let Some(next) = answer.next else { return all };
        page.after = Some(next);
    }
}

#[test]
fn reads_steps_pages_and_lists_equal_a_condition_with_literals() {
    let mut engine = engine(indexes());
    let mut rng = Rng::new(84);
    let correlated =
        "EXISTS (SELECT 1 FROM orders o WHERE o.subject = top.subject AND region = 'north') -- !";
    let reads = [
        read("orders", IN_NORTH, ""),
        read("orders", IN_NORTH, "total DESC"),
        read("top", IN_NORTH, ""),
        read("top", correlated, ""),
        read("odd", IN_NORTH, "subject"),
    ];
    let lists = reads.clone().map(|read| engine.open_list(&read.into()).unwrap());
    for _ in 0..100 {
        let region = if rng.below(3) == 0 { "south" } else { "north" };
        let data = format!(r#"{{"region":"{region}","total":{}}}"#, rng.below(6));
        place(&mut engine, &format!("o{}", rng.below(15)), &data);
        happen(&mut engine, "Gone", &format!("o{}", rng.below(50)), "{}");
        let north = rows(&mut engine, &Selection::new("orders").filter("region = 'north'"));
        let literals: Vec<_> = north.iter().map(|row| sql_literal(&row[0]) + ",").collect();
        let plain = format!("subject IN ({} '')", literals.concat());

        for (read, list) in reads.iter().zip(&lists) {
            let selection = Selection::from(read.clone());
            let expected = rows(&mut engine, &selection.clone().filter(&plain));
            assert_eq!(rows(&mut engine, &selection), expected, "{read:?}");
            assert_eq!(rows_in_steps(&mut engine, &selection), expected, "{read:?}");
            assert_eq!(rows_in_pages(&mut engine, read), expected, "{read:?}");
            assert_eq!(engine.read_list(list, 0..99).unwrap().rows, expected, "{read:?}");
        }
        let select =
            Selection::select("SELECT subject, total FROM orders ORDER BY 2 DESC, 1 LIMIT 7");
        assert_eq!(
            rows(&mut engine, &select.clone().filter(IN_NORTH)),
            rows(&mut engine, &select.filter(plain))
        );
    }
}

#[test]
fn a_limited_reader_learns_nothing_of_other_groups_or_views() {
    let mut engine = shop();
    let own = Selection::new("orders").within("region", ["north".into()]);
    let others = own.clone().filter("NOT EXISTS (SELECT 1 FROM orders WHERE region <> 'north')");
    assert_eq!(rows(&mut engine, &others), rows(&mut engine, &own));

    for limited in [own, Selection::new("orders").without_sources()] {
        let errors = ["regions", "missing", "changes(orders)"].map(|view| {
            let selection = limited.clone().filter(format!("EXISTS (SELECT 1 FROM {view})"));
            engine.find(&selection, None).unwrap_err().to_string()
        });
        let refusal = "where: a subquery over this view is not supported at byte 22; name one that you may read";
        assert_eq!(errors, [refusal; 3]);
    }
}

#[test]
fn mistakes_have_their_place_in_the_condition() {
    for (view, condition, expected) in [
        ("orders", "subject IN (SELECT nothing FROM top)", "at byte 19"),
        ("orders", "TRUE) UNION SELECT * FROM orders WHERE (TRUE", "at byte 4"),
        ("odd", IN_NORTH, "give the query an order"),
    ] {
        let error = shop().query(&read(view, condition, ""), None).unwrap_err().to_string();
        assert!(error.starts_with("where: ") && error.ends_with(expected), "{error}");
    }
}
