use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use proptest::prelude::{Just, ProptestConfig, Strategy, any, prop};
use proptest::{prop_assert, prop_assert_eq, prop_oneof, proptest};

use super::{definitions, engine, happen, indexes, pages, place, read, shop};
use crate::{Answer, Delta, Engine, IndexDefinition, Key, Position, Read, Row, ScanStep, Value};

fn apply(rows: &mut BTreeMap<Key, Row>, deltas: &[Delta]) {
    for delta in deltas {
        assert_eq!(rows.get(&delta.key), delta.before.as_ref());
        match &delta.after {
            Some(row) => drop(rows.insert(delta.key.clone(), row.clone())),
            None => drop(rows.remove(&delta.key)),
        }
    }
}

/// Returns the rows that a check of every row finds. Each way to the rows must give the same.
fn naive(engine: &Engine, view: &str, filter: &[Comparison], order: &[(usize, bool)]) -> Vec<Row> {
    let passes = |row: &Row| filter.iter().all(|part| part.holds(row));
    sort(engine.view(view).unwrap().rows().filter(passes).collect(), order)
}

const COLUMNS: [&str; 3] = ["subject", "region", "total"];

#[derive(Debug, Clone)]
struct Comparison {
    column: usize,
    operator: &'static str,
    constants: Vec<Value>,
}

type Comparisons = Vec<Comparison>;

impl Comparison {
    fn text(&self) -> String {
        let Self { column, operator, constants } = self;
        let column = COLUMNS[*column];
        let constant = |value: &Value| match value {
            Value::Text(text) => format!("'{text}'"),
            value => value.to_string(),
        };
        let all: Vec<String> = constants.iter().map(constant).collect();
        match *operator {
            "IN" => format!("{column} IN ({})", all.join(", ")),
            "OR" => format!("({column} < {} OR {column} = {})", all[0], all[all.len() - 1]),
            "BETWEEN" => format!("{column} BETWEEN {} AND {}", all[0], all[all.len() - 1]),
            "IS NULL" => format!("{column} IS NULL"),
            "IS NOT NULL" => format!("{column} IS NOT NULL"),
            "mirrored" => format!("{} < {column}", all[0]),
            "unserved" => format!("coalesce({column}, 0) = {}", all[0]),
            _ => format!("{column} {operator} {}", all[0]),
        }
    }

    /// Booleans count as 0 and 1 here, because they stand beside numbers. Ordering a text against a
    /// number fails, which leaves the row out.
    fn holds(&self, row: &Row) -> bool {
        let plain = |value: &Value| match value {
            Value::Bool(truth) => Value::Int(i64::from(*truth)),
            value => value.clone(),
        };
        let value = plain(&row[self.column]);
        let all: Vec<Value> = self.constants.iter().map(plain).collect();
        let first = &all[0];
        let last = &all[all.len() - 1];
        let known = !value.is_null();
        let is_number = |value: &Value| matches!(value, Value::Int(_) | Value::Decimal(_));
        let fails = |constant: &Value| match (&row[self.column], constant) {
            (Value::Text(_), other) | (other, Value::Text(_)) => is_number(other),
            _ => false,
        };
        match self.operator {
            "<" | "<=" | ">" | ">=" | "mirrored" | "OR" | "BETWEEN"
                if fails(&self.constants[0]) =>
            {
                false
            }
            "BETWEEN" if fails(&self.constants[all.len() - 1]) => false,
            "IN" => known && all.contains(&value),
            "OR" => known && (value < *first && !first.is_null() || value == *last),
            "BETWEEN" => known && !first.is_null() && value >= *first && value <= *last,
            "IS NULL" => !known,
            "IS NOT NULL" => known,
            "unserved" => !first.is_null() && *first == if known { value } else { 0.into() },
            _ if !known || first.is_null() => false,
            "=" => value == *first,
            "<>" => value != *first,
            "<" => value < *first,
            "<=" => value <= *first,
            ">" | "mirrored" => value > *first,
            _ => value >= *first,
        }
    }
}

fn constant() -> impl Strategy<Value = Value> {
    prop_oneof![
        3 => (-2_i64..6).prop_map(Value::Int),
        1 => Just(Value::Bool(true)),
        1 => Just(Value::Bool(false)),
        1 => Just(Value::Decimal("1.5".parse().unwrap())),
        1 => Just(Value::Decimal("1.0".parse().unwrap())),
        1 => Just(Value::Null),
        3 => "[a-d]".prop_map(|text| Value::text(&text)),
    ]
}

fn part() -> impl Strategy<Value = Comparison> {
    let operator = prop::sample::select(vec![
        "=",
        "=",
        "<>",
        "<",
        "<=",
        ">",
        ">=",
        "IN",
        "OR",
        "BETWEEN",
        "IS NULL",
        "IS NOT NULL",
        "mirrored",
        "unserved",
    ]);
    (0_usize..3, operator, prop::collection::vec(constant(), 1..4))
        .prop_map(|(column, operator, constants)| Comparison { column, operator, constants })
}

fn order() -> impl Strategy<Value = Vec<(usize, bool)>> {
    prop::collection::vec((0_usize..3, any::<bool>()), 0..3)
}

#[derive(Debug, Clone)]
enum EngineStep {
    Place(String, String, String),
    Gone(String),
    Seek(u64),
    Rewind(u64),
    Define,
    Query(Comparisons, Vec<(usize, bool)>, usize),
}

fn step() -> impl Strategy<Value = EngineStep> {
    let region = prop_oneof![
        Just("null".to_string()),
        Just("true".to_string()),
        Just("1".to_string()),
        "[a-c]".prop_map(|text| format!("\"{text}\"")),
    ];
    let total = prop_oneof![
        4 => (-2_i64..6).prop_map(|total| total.to_string()),
        1 => Just("1.0".to_string()),
        1 => Just("1.5".to_string()),
        1 => Just("false".to_string()),
        1 => Just("null".to_string()),
    ];
    prop_oneof![
        12 => ("[a-j]", region, total).prop_map(|(order, region, total)| EngineStep::Place(order, region, total)),
        3 => "[a-j]".prop_map(EngineStep::Gone),
        1 => (0_u64..40).prop_map(EngineStep::Seek),
        1 => (0_u64..40).prop_map(EngineStep::Rewind),
        1 => Just(EngineStep::Define),
        6 => (prop::collection::vec(part(), 0..4), order(), 1_usize..5)
            .prop_map(|(filter, order, limit)| EngineStep::Query(filter, order, limit)),
    ]
}

fn query(filter: &[Comparison], order: &[(usize, bool)]) -> Read {
    let parts: Vec<String> = filter.iter().map(Comparison::text).collect();
    let term = |&(column, downwards): &(usize, bool)| {
        format!("{}{}", COLUMNS[column], if downwards { " DESC" } else { "" })
    };
    let order: Vec<String> = order.iter().map(term).collect();
    read("orders", &parts.join(" AND "), &order.join(", "))
}

fn take(engine: &mut Engine, step: &EngineStep, indexes: &[IndexDefinition]) {
    match step {
        EngineStep::Place(order, region, total) => {
            place(engine, order, &format!(r#"{{"region":{region},"total":{total}}}"#));
        }
        EngineStep::Gone(order) => happen(engine, "Gone", order, "{}"),
        EngineStep::Seek(position) => engine.seek(Position::new(*position)),
        EngineStep::Rewind(position) => engine.rewind(Position::new(*position)),
        EngineStep::Define => engine.define(&definitions(indexes.to_vec())).unwrap(),
        EngineStep::Query(..) => {}
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, ..ProptestConfig::default() })]

    #[test]
    fn a_query_through_any_index_is_a_look_at_every_row(steps in prop::collection::vec(step(), 1..60)) {
        let mut engine = engine(indexes());
        for step in &steps {
            take(&mut engine, step, &indexes());
            let EngineStep::Query(filter, order, limit) = step else { continue };
            let whole = query(filter, order);
            let expected = naive(&engine, "orders", filter, order);
            let answer = engine.query(&whole, None).unwrap();
            prop_assert_eq!(&answer.rows, &expected, "{:?} {}", whole, answer.explain);
            let paged = Read { limit: Some(*limit), ..whole };
            let pages = pages(&mut engine, &paged, |_| {});
            let rows: Vec<Row> = pages.iter().flat_map(|page| page.rows.clone()).collect();
            prop_assert_eq!(rows, expected, "{:?} {}", paged, pages[0].explain);
        }
    }

    #[test]
    fn a_scan_gives_the_answer_of_its_beginning_whatever_happens_between_its_steps(
        steps in prop::collection::vec(step(), 30..90),
        (filter, order) in (prop::collection::vec(part(), 0..3), order()),
        (limit, has_indexes) in (0_usize..6, any::<bool>()),
    ) {
        let indexes = if has_indexes { indexes() } else { Vec::new() };
        let mut engine = engine(indexes.clone());
        let mut steps = steps.iter();
        for step in steps.by_ref().take(30) {
            take(&mut engine, step, &indexes);
        }
        let mut read = Read { limit: Some(limit), ..query(&filter, &order) };
        while let Some(mut scan) = engine.begin_scan(&read, 1).unwrap() {
            let expected = engine.query(&read, None).unwrap();
            let scanned = loop {
                match engine.scan(&mut scan, 2).unwrap() {
                    ScanStep::Partly => steps.next().into_iter().for_each(|it| take(&mut engine, it, &indexes)),
                    scanned => break scanned,
                }
            };
            let ScanStep::Done(answer) = scanned else { continue };
            // A scan also meets rows that fail beyond the page, at which a sorted index has stopped.
            let errors = answer.errors.clone();
            prop_assert_eq!(&*answer, &Answer { explain: answer.explain.clone(), errors, ..expected });
            let Some(next) = answer.next else { break };
            read.after = Some(next);
        }
    }

    #[test]
    fn pages_go_on_while_rows_come_and_go(
        steps in prop::collection::vec(step(), 1..60),
        filter in prop::collection::vec(part(), 0..2),
        order in order(),
    ) {
        let mut engine = engine(indexes());
        let mut steps = steps.iter();
        for step in steps.by_ref().take(20) {
            take(&mut engine, step, &indexes());
        }
        let mut paged = Read { limit: Some(2), ..query(&filter, &order) };
        let mut last: Option<Row> = None;
        for step in steps {
            // The rows after the last one that was read, in the view as it is now.
            let mut rows = naive(&engine, "orders", &filter, &order);
            if let Some(last) = &last {
                let mut with = rows.clone();
                with.push(last.clone());
                let sorted = sort(with, &order);
                let at = sorted.iter().rposition(|row| row == last).unwrap();
                rows = sorted[at + 1..].to_vec();
            }
            let page = engine.query(&paged, None).unwrap();
            prop_assert_eq!(&page.rows, &rows[..rows.len().min(2)], "{:?} {}", paged, page.explain);
            last = page.rows.last().cloned().or(last);
            paged.after = page.next.or(paged.after);
            if rows.len() <= 2 {
                break;
            }
            take(&mut engine, step, &indexes());
        }
    }

    #[test]
    fn the_deltas_of_a_subscription_make_the_new_answer_of_the_old(
        steps in prop::collection::vec(step(), 1..60),
        filter in prop::collection::vec(part(), 0..3),
        order in order(),
        limit in prop::option::of(0_usize..4),
        polls in any::<u64>(),
    ) {
        let mut engine = engine(indexes());
        let followed = Read { limit, ..query(&filter, &order) };
        let mut subscriptions = Vec::new();
        for (number, step) in steps.iter().enumerate() {
            if number % 16 == 0 {
                let both = [(); 2].map(|()| engine.subscribe(&followed).unwrap());
                subscriptions.push((both, BTreeMap::new()));
            }
            take(&mut engine, step, &indexes());
            for (index, ([subscription, twin], known)) in subscriptions.iter_mut().enumerate() {
                if polls >> ((number * 3 + index) % 64) & 1 == 0 {
                    continue;
                }
                let batch = engine.poll(*subscription, None).unwrap();
                prop_assert_eq!(engine.poll_changed(*twin), Ok(!batch.deltas.is_empty()));
                prop_assert!(batch.deltas.is_sorted_by(|a, b| a.key < b.key));
                // `1` and `1.0` are equal, but not the same.
                let shown = |row: &Option<Row>| alloc::format!("{row:?}");
                prop_assert!(batch.deltas.iter().all(|delta| shown(&delta.before) != shown(&delta.after)));
                apply(known, &batch.deltas);
                let answer = engine.query(&followed, None).unwrap().rows;
                let rows: BTreeMap<Key, Row> =
                    answer.into_iter().map(|row| (Key::from([row[0].clone()]), row)).collect();
                prop_assert_eq!(&*known, &rows);
            }
        }
    }

    #[test]
    fn no_text_makes_a_query_panic(text in "\\PC{0,60}", order in "\\PC{0,20}") {
        let mut engine = shop();
        let _ = engine.query(&Read { after: Some(text.clone()), ..read("orders", "", "") }, None);
        let _ = engine.query(&read("orders", &text, &order), None);
        let _ = engine.aggregate(&read("orders", "", ""), &text, None);
    }
}

fn sort(mut rows: Vec<Row>, order: &[(usize, bool)]) -> Vec<Row> {
    rows.sort_by(|a, b| {
        let by = order.iter().map(|&(column, downwards)| {
            let upwards = a[column].cmp(&b[column]);
            if downwards { upwards.reverse() } else { upwards }
        });
        by.chain([a[0].cmp(&b[0])]).find(|is| is.is_ne()).unwrap_or(core::cmp::Ordering::Equal)
    });
    rows
}
