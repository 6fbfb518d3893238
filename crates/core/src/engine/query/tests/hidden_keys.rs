//! A reader without the sources of a view gets an order that says nothing about its keys.

use alloc::format;
use alloc::vec;

use super::{definitions, index, place};
use crate::{Engine, Selection, ViewDefinition};

const VIEWS: [(&str, &str); 5] = [
    ("plain", "SELECT total, region FROM orders"),
    ("sorted", "SELECT total, region FROM orders ORDER BY total DESC"),
    ("computed", "SELECT total, region FROM orders ORDER BY -total"),
    ("joined", "SELECT a.total, b.region FROM orders a JOIN orders b ON b.subject = a.subject"),
    ("shown", "SELECT a.subject, r.region FROM orders a JOIN regions r ON r.region = a.region"),
];

/// Returns an engine with 50 totals, each in 8 regions. `name` chooses the key of each order.
fn engine(name: fn(u64) -> u64) -> Engine {
    let mut all =
        definitions(vec![index("plain", &["total"], false), index("joined", &["total"], false)]);
    all.views.extend(VIEWS.map(|(view, sql)| (view.into(), ViewDefinition::Query(sql.into()))));
    let mut engine = Engine::default();
    engine.define(&all).unwrap();
    for number in 0..400 {
        let data = format!(r#"{{"total":{},"region":"r{}"}}"#, number / 8, number % 8);
        place(&mut engine, &format!("o{}", 1_000 + name(number)), &data);
    }
    engine
}

#[test]
fn pages_do_not_depend_on_hidden_keys_and_read_little_more_than_their_ties() {
    let mut engines = [engine(|number| number), engine(|number| 400 - number)];
    let limited = |view| Selection::new(view).without_sources();
    let selections = [
        limited("plain"),
        limited("plain").filter("region <> 'r3'").order("total DESC"),
        limited("sorted"),
        limited("computed"),
        limited("joined").order("total DESC"),
    ];

    for selection in selections {
        let all = engines[0].find(&selection, None).unwrap().rows;
        for (skipped, count) in [(0, 1), (0, 8), (3, 9), (15, 2)] {
            for engine in &mut engines {
                let page =
                    engine.find(&selection.clone().skip(skipped).limit(count), None).unwrap();

                assert_eq!(page.rows, all[skipped..][..count], "{selection:?}");
                assert!(page.hides_key && page.next.is_some(), "{selection:?}");
                assert!(page.explain.examined < 100, "{:?} for {selection:?}", page.explain);
            }
        }
    }
    assert!(!engines[0].hides_key(&limited("shown")));
}
