//! The edits of a live list keep a copy equal to a fresh query, and cost what has changed.

use alloc::format;
use alloc::vec::Vec;

use super::sequences::{LISTS, take_step, with_list};
use super::{engine, happen, place};
use crate::{Engine, ListEdit, LiveList, Rng, Row, Selection};

/// A reader that knows its rows only from the edits.
struct Reader {
    selection: Selection,
    list: LiveList,
    rows: Vec<Row>,
    matching: Option<usize>,
    left_out: Option<usize>,
}

impl Reader {
    fn new(engine: &mut Engine, selection: Selection) -> Self {
        let list = engine.open_list(&selection).unwrap();
        Self { selection, list, rows: Vec::new(), matching: None, left_out: None }
    }

    /// Returns the number of rows that were sent.
    fn poll(&mut self, engine: &mut Engine) -> usize {
        let Some(update) = engine.poll_list(&self.list).unwrap() else { return 0 };
        let before = core::mem::take(&mut self.rows);
        for edit in &update.edits {
            match edit {
                ListEdit::Keep(range) => self.rows.extend_from_slice(&before[range.clone()]),
                ListEdit::Insert(row) => self.rows.push(row.clone()),
            }
        }
        self.matching = update.matching;
        self.left_out = update.left_out.map(|it| it.rows);
        update.edits.iter().filter(|edit| matches!(edit, ListEdit::Insert(_))).count()
    }

    fn check(&mut self, engine: &mut Engine, case: &str) {
        self.poll(engine);
        let fresh = engine.find(&self.selection, None).unwrap();
        assert_eq!(self.rows, fresh.rows, "{case}: {:?}", self.selection);
        assert_eq!(self.matching, fresh.matching, "{case}: {:?}", self.selection);
        if fresh.matching.is_some() {
            let left_out = fresh.left_out.map(|it| it.rows);
            assert_eq!(self.left_out, left_out, "{case}: {:?}", self.selection);
        }
    }
}

fn selections(sql: &str) -> [Selection; 10] {
    let orders = || Selection::new("orders");
    [
        Selection::new("list"),
        Selection::new("list").skip(1).limit(2).counted(),
        Selection::select(sql.replace("DIR", "DESC")),
        Selection::select(sql.replace("DIR", "ASC")).limit(3).counted(),
        Selection::new("regions").order("orders DESC").limit(2),
        Selection::new("top"),
        orders().order("total DESC").limit(3),
        orders().filter("total > 1").order("region").skip(2).limit(3).counted(),
        orders().filter("6 / total > 1").counted(),
        orders().containing("R1").order("total").counted(),
    ]
}

#[test]
fn edits_give_the_rows_of_a_fresh_query() {
    for (seed, sql) in (0..).zip(LISTS) {
        let mut engine = Engine::default();
        let mut rng = Rng::new(seed);
        engine.define(&with_list(sql, "ASC")).unwrap();
        let mut readers = selections(sql).map(|it| Reader::new(&mut engine, it));
        for step in 0..200 {
            take_step(&mut engine, sql, &mut rng);
            // A reader that skips polls gets the net change.
            for reader in readers.iter_mut().filter(|_| rng.below(3) > 0) {
                reader.check(&mut engine, &format!("seed {seed}, step {step}"));
            }
        }
    }
}

fn with_orders(count: usize) -> Engine {
    let mut engine = engine(Vec::new());
    for number in 0..count {
        place(&mut engine, &format!("o{number}"), &format!(r#"{{"total":{number}}}"#));
    }
    engine
}

#[test]
fn a_top_list_stays_right_when_more_rows_leave_than_it_has_in_reserve() {
    let mut engine = with_orders(700);
    let top = Selection::new("orders").order("total DESC").limit(5);
    let mut reader = Reader::new(&mut engine, top);
    for number in (0..700).rev() {
        reader.check(&mut engine, &format!("before o{number} leaves"));
        happen(&mut engine, "Gone", &format!("o{number}"), "{}");
    }
    reader.check(&mut engine, "the end");
    assert!(reader.rows.is_empty());
}

#[test]
fn one_changed_row_of_ten_thousand_is_the_only_one_sent() {
    let mut engine = with_orders(10_000);
    let mut reader = Reader::new(&mut engine, Selection::new("orders").order("total"));
    assert_eq!(reader.poll(&mut engine), 10_000);
    place(&mut engine, "o17", r#"{"total":5000}"#);
    assert_eq!(reader.poll(&mut engine), 1);
    reader.check(&mut engine, "after the move");
}

#[test]
fn a_hundred_times_the_rows_make_a_top_list_look_at_no_more_than_twice_as_many() {
    let examined = |count: usize| {
        let mut engine = with_orders(count);
        let top = Selection::new("orders").order("total DESC").limit(50);
        let mut reader = Reader::new(&mut engine, top);
        reader.poll(&mut engine);
        let first = engine.read_list(&reader.list, 0..0).unwrap().explain.examined;
        for step in 0..200 {
            let data = format!(r#"{{"total":{}}}"#, count + step);
            place(&mut engine, &format!("o{}", step * 3), &data);
            assert_eq!(reader.poll(&mut engine), 1);
        }
        engine.read_list(&reader.list, 0..0).unwrap().explain.examined - first
    };
    let few = examined(1_000);
    let many = examined(100_000);
    assert!(few > 0 && many <= 2 * few, "{few} against {many}");
}
