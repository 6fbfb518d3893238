//! A list that is read again whenever its subscription says so equals a fresh query, as a sequence.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{definitions, found, happen, index, place, read};
use crate::{Definitions, Engine, Position, Read, Rng, Row, ViewDefinition};

/// `DIR` is a direction, which new definitions change.
pub(super) const LISTS: [&str; 9] = [
    "SELECT subject FROM orders ORDER BY total DIR",
    "SELECT subject FROM orders ORDER BY total DIR LIMIT 4",
    "SELECT subject FROM orders ORDER BY total DIR LIMIT 3 OFFSET 2",
    "SELECT subject, total FROM orders ORDER BY total DIR",
    "SELECT region FROM orders ORDER BY total DIR, subject",
    "SELECT region FROM orders GROUP BY region ORDER BY SUM(total) DIR",
    "SELECT json_object('s', subject) AS o FROM orders ORDER BY total DIR",
    "SELECT a.subject FROM orders a JOIN regions r ON a.region = r.region ORDER BY r.orders DIR",
    "SELECT region FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY region ORDER BY at) = 1 \
     ORDER BY total DIR",
];

pub(super) fn with_list(sql: &str, direction: &str) -> Definitions {
    let mut all = definitions(Vec::new());
    all.views.push(("list".into(), ViewDefinition::Query(sql.replace("DIR", direction))));
    all
}

pub(super) fn take_step(engine: &mut Engine, sql: &str, rng: &mut Rng) {
    let order = format!("o{}", rng.below(8));
    let position = Position::new(rng.below(engine.head().get() + 1));
    match rng.below(24) {
        0 => happen(engine, "Gone", &order, "{}"),
        1 => engine.seek(position),
        2..=4 => engine.seek(engine.head()),
        5 => engine.rewind(position),
        6 => engine.define(&with_list(sql, "ASC")).unwrap(),
        7 => engine.define(&with_list(sql, "DESC")).unwrap(),
        _ => {
            let data = format!(r#"{{"region":"r{}","total":{}}}"#, rng.below(3), rng.below(6));
            place(engine, &order, &data);
        }
    }
}

/// A subscriber that reads its rows again when it is told to.
struct Follower {
    read: Read,
    subscription: u64,
    rows: Vec<Row>,
}

impl Follower {
    fn new(engine: &mut Engine, read: Read) -> Self {
        Self { subscription: engine.subscribe(&read).unwrap(), read, rows: Vec::new() }
    }

    /// Returns true if it has read the rows again.
    fn poll(&mut self, engine: &mut Engine) -> bool {
        let has_changed = engine.has_news(self.subscription).unwrap()
            && engine.poll_changed(self.subscription).unwrap();
        if has_changed {
            self.rows = engine.query(&self.read, None).unwrap().rows;
        }
        has_changed
    }
}

#[test]
fn a_followed_list_equals_a_fresh_query_after_events_seeks_rewinds_and_new_definitions() {
    for (seed, sql) in (0..90).zip(LISTS.iter().cycle()) {
        let mut rng = Rng::new(seed);
        let mut engine = Engine::default();
        engine.define(&with_list(sql, "DESC")).unwrap();
        let first = &engine.view("list").unwrap().columns()[0];
        let filter: String = format!("{first} NOT LIKE '%1%'");
        let all = read("list", "", "");
        let mut followers = [all.clone(), all.clone().limit(2), all.filter(filter).limit(3)]
            .map(|read| Follower::new(&mut engine, read));
        for step in 0..80 {
            take_step(&mut engine, sql, &mut rng);
            for follower in followers.iter_mut().filter(|_| rng.below(3) != 0) {
                follower.poll(&mut engine);
                let fresh = engine.query(&follower.read, None).unwrap().rows;
                assert_eq!(follower.rows, fresh, "seed {seed}, step {step}: {sql}");
            }
        }
    }
}

#[test]
fn a_hidden_sort_column_is_news_only_if_a_row_moves() {
    let mut engine = Engine::default();
    engine.define(&with_list(LISTS[0], "DESC")).unwrap();
    let mut follower = Follower::new(&mut engine, read("list", "", ""));

    let told = [("a", 5), ("b", 1), ("b", 4), ("b", 6), ("b", 7)].map(|(order, total)| {
        place(&mut engine, order, &format!(r#"{{"total":{total}}}"#));
        follower.poll(&mut engine)
    });

    assert_eq!(told, [true, true, false, true, false]);
}

#[test]
fn an_index_leaves_the_order_by_a_hidden_column_alone() {
    let mut all = with_list("SELECT subject, region FROM orders ORDER BY total DIR", "DESC");
    all.indexes.push(index("list", &["region"], false));
    let mut engine = Engine::default();
    engine.define(&all).unwrap();
    for (order, region, total) in [("a", "r", 1), ("b", "r", 3), ("c", "s", 9), ("d", "r", 2)] {
        place(&mut engine, order, &format!(r#"{{"region":"{region}","total":{total}}}"#));
    }
    let read = read("list", "region = 'r'", "");

    assert_eq!(found(&mut engine, &read).0, "b d a");
    assert_eq!(found(&mut engine, &read.limit(2)).0, "b d");
}
