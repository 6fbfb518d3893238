//! Every row that a repair changes is stale before it, and few others are.

use alloc::format;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{definitions, table};
use crate::command::{Fields, RowRange};
use crate::encoding::json::Json;
use crate::projection::{AnyProjector, ProjectorInput, Rows};
use crate::{
    Engine, Epoch, Event, EventStore as _, NewEvent, Position, ProjectError, Rng, Selection, Value,
    ViewDefinition,
};

/// `N(x)` fails for a text, until it is repaired.
const QUERIES: [&str; 20] = [
    "SELECT subject, v FROM t WHERE v > 1",
    "SELECT g, SUM(v) AS total FROM t GROUP BY g",
    "SELECT g FROM t GROUP BY g HAVING COUNT(*) > 1",
    "SELECT DISTINCT g FROM t",
    "SELECT g FROM t UNION SELECT v FROM t",
    "SELECT subject, g FROM t UNION ALL SELECT 'all', MAX(v) FROM t",
    "SELECT a.subject, b.v FROM t a JOIN t b ON a.v = b.g",
    "SELECT a.g, b.v FROM t a LEFT JOIN t b ON a.g = b.g AND a.v < b.v",
    "SELECT a.g, b.v FROM t a FULL JOIN t b ON a.v = b.g AND a.g = b.v",
    "SELECT a.v, b.g FROM t a, t b, t c WHERE a.g = c.v AND b.subject = c.subject",
    "SELECT subject FROM t a WHERE NOT EXISTS (SELECT 1 FROM t b WHERE b.v = a.g)",
    "SELECT subject FROM t WHERE v > (SELECT AVG(v) FROM t)",
    "SELECT subject, v FROM t ORDER BY v LIMIT 2 OFFSET 1",
    "SELECT g, subject FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY g ORDER BY v) = 1",
    "SELECT g, SUM(v) OVER (PARTITION BY g ORDER BY subject) AS s FROM t",
    "SELECT t.subject, e.value FROM t, json_each(json_array(t.g, t.v)) e",
    "SELECT g, SUM(N(w)) AS total FROM t GROUP BY g",
    "SELECT a.g, b.v FROM t a LEFT JOIN t b ON a.g = N(b.w)",
    "SELECT a.g, b.v FROM t a LEFT JOIN t b ON a.g = b.g AND a.v <> N(b.w)",
    "SELECT COUNT(*) AS n FROM (SELECT subject FROM t WHERE N(w) > 1) x",
];

fn engine(key: &str, sql: &str, is_repaired: bool) -> Engine {
    let written = |text: &str| {
        let Some((before, rest)) = text.split_once("N(") else { return text.into() };
        let end = if is_repaired { " AS INTEGER)" } else { " * 1)" };
        [before, if is_repaired { "CAST(" } else { "(" }, &rest.replacen(')', end, 1)].concat()
    };
    let set: String = written("set v = N(data.v)");
    let clauses: [(&str, &[&str]); 5] = [
        ("Set", &[&set, "set g = data.g", "set w = data.w"]),
        ("Add", &["add v = 1"]),
        ("Move", &["when v > 1", "set g = data.g"]),
        ("Drop", &["when v = 0", "delete"]),
        ("Gone", &["delete"]),
    ];
    let mut engine = Engine::default();
    let views = [("t", table(key, &clauses)), ("q", ViewDefinition::Query(written(sql)))];
    assert_eq!(engine.define(&definitions(&views)), Ok(()), "{sql}");
    let lift = move |event: &Event<'_>| {
        if is_repaired { Ok(event.data.to_string()) } else { Err("no".into()) }
    };
    Engine::upcast(&mut engine, "Old", "Set", lift).unwrap();
    engine
}

pub(super) fn append(engine: &mut Engine, event_type: &str, subject: &str, fields: &str) {
    let event = NewEvent {
        id: engine.head().to_string(),
        source: "/test".into(),
        event_type: event_type.into(),
        subject: subject.into(),
        time: None,
        data: format!("{{{fields}}}"),
        attributes: Vec::new(),
    };
    engine.append(Epoch::new(1), &event).unwrap();
}

/// Returns those of the keys `a` to `e` whose rows are stale.
fn stale(engine: &Engine, view: &str) -> String {
    let keys = ["a", "b", "c", "d", "e"].into_iter();
    keys.filter(|key| engine.stale_row(view, &[Value::text(key)]).is_some()).collect()
}

fn restored(engine: &mut Engine) -> Engine {
    let mut restored = engine.blank().unwrap();
    restored.resume(&engine.snapshot()).unwrap();
    restored
}

/// Returns the number of rows that differ.
fn check(broken: &Engine, repaired: &Engine, about: &str) -> usize {
    // Rows that the query cannot compute are left out, and not counted as stale.
    let has_errors = broken.view("q").unwrap().errors().next().is_some();
    let mut count = 0;
    for name in ["t", "q"] {
        let views = [broken, repaired].map(|engine| engine.view(name).unwrap());
        for (key, row) in views.iter().flat_map(|view| view.keyed(0, usize::MAX)) {
            if views[0].get(&key) != views[1].get(&key) {
                let cells = views[0].columns().iter().zip(row.iter().cloned());
                let range = cells
                    .fold(RowRange::new(name), |range, (column, value)| range.eq(column, value));
                assert!(broken.stale_row(name, &key).is_some(), "{about}: {name} {key:?}");
                assert!(broken.stale_range(&range).is_some(), "{about}: {name} {row:?}");
                for selection in [Selection::new(name), Selection::new(name).without_sources()] {
                    assert!(has_errors || broken.count_stale(&selection) > 0, "{about}: {name}");
                }
                count += 1;
            }
        }
    }
    count
}

#[test]
fn each_row_that_a_repair_changes_is_stale() {
    let mut rng = Rng::new(1);
    for sql in QUERIES {
        let mut differences = 0;
        for round in 0..5 {
            let mut engines = [false, true].map(|it| engine("subject", sql, it));
            for step in 0..30 {
                let kinds = ["Set", "Set", "Set", "Add", "Move", "Drop", "Gone"];
                let kind = kinds[usize::try_from(rng.below(7)).unwrap()];
                let kind = if rng.below(40) == 0 { "Old" } else { kind };
                let [v, w] = [(); 2].map(|()| {
                    let quote = if rng.below(7) == 0 { "\"" } else { "" };
                    format!("{quote}{}{quote}", rng.below(4))
                });
                let fields = format!(r#""v":{v},"w":{w},"g":{}"#, rng.below(4));
                let subject = format!("s{}", rng.below(6));
                for engine in &mut engines {
                    append(engine, kind, &subject, &fields);
                    if step == 20 {
                        engine.rewind(Position::new(15));
                    }
                }
                differences += check(&engines[0], &engines[1], &format!("{sql}, {round}, {step}"));
            }
            check(&restored(&mut engines[0]), &engines[1], sql);
            assert!(engines[1].stale_rows("q").is_empty());
        }
        assert!(differences > 0, "{sql}");
    }
}

#[test]
fn a_bad_value_makes_only_the_rows_stale_that_it_can_reach() {
    for (sql, expected) in [
        ("SELECT g, SUM(v) AS total FROM t GROUP BY g", "ac"),
        ("SELECT g, COUNT(*) AS n FROM t GROUP BY g", "c"),
        ("SELECT subject, g FROM t", "d"),
        ("SELECT subject, v FROM t WHERE g = 'a'", "a"),
        ("SELECT g, SUM(N(w)) AS total FROM t GROUP BY g", "bc"),
        ("SELECT x.g, MAX(y.v) AS v FROM t x JOIN t y ON y.subject = x.g GROUP BY 1", "a"),
    ] {
        let mut engine = engine("subject", sql, false);
        append(&mut engine, "Set", "a", r#""g":"a","v":1"#);
        append(&mut engine, "Set", "b", r#""g":"b","v":1,"w":"x""#);
        append(&mut engine, "Set", "a", r#""g":"a","v":"x""#);
        append(&mut engine, "Set", "d", r#""g":"c","v":"x""#);
        append(&mut engine, "Set", "$erased-1", r#""g":"e","v":"x""#);
        append(&mut engine, "Set", "$erased-2", r#""g":"e","w":"x""#);

        assert_eq!([stale(&engine, "t"), stale(&engine, "q")], ["ad", expected], "{sql}");
        let among =
            |group| engine.stale_range(&RowRange::new("t").eq("g", Value::text(group)))?.event;
        assert_eq!(["b", "c"].map(among), [None, Some(Position::new(4))]);
        assert!(engine.row("t", &["a".into()]).unwrap_err().contains("quarantined event #3"));
        assert_eq!(stale(&restored(&mut engine), "t"), "ad");
        engine.seek(Position::new(3));
        assert_eq!(stale(&engine, "t"), "a");
        engine.rewind(Position::new(2));
        assert_eq!(stale(&engine, "t"), "");
    }
}

#[test]
fn an_event_without_a_key_reaches_the_rows_of_its_stream_and_those_that_it_names() {
    let mut engine = engine("data.k", "SELECT k FROM t", false);
    append(&mut engine, "Set", "one", r#""k":"a""#);
    append(&mut engine, "Set", "two", r#""k":"b""#);

    append(&mut engine, "Add", "one", r#""g":"b""#);
    append(&mut engine, "Old", "three", r#""k":"c""#);
    assert_eq!([stale(&engine, "t"), stale(&restored(&mut engine), "t")], ["ac", "ac"]);
    append(&mut engine, "Add", "one", r#""key":"d""#);
    assert_eq!(stale(&engine, "t"), "acd");
    engine.rewind(Position::new(4));
    append(&mut engine, "Add", "one", r#""key":"e""#);
    assert_eq!(stale(&engine, "t"), "ace");
}

#[test]
fn a_total_leaves_with_a_part_whose_deletion_waits() {
    for (sql, expected) in [
        ("SELECT subject, v FROM t", "a"),
        ("SELECT 'all' AS name, COUNT(*) AS n FROM t", "all"),
        ("SELECT g, COUNT(*) AS n FROM t GROUP BY g", "x"),
        ("SELECT g, json_agg(subject) AS list FROM t GROUP BY g ORDER BY g LIMIT 5", "x"),
        ("SELECT g, COUNT(*) FILTER (WHERE subject <> 'a') AS n FROM t GROUP BY g", ""),
        ("SELECT g FROM (SELECT g, COUNT(*) AS n FROM t GROUP BY g) c", ""),
        ("SELECT DISTINCT g FROM t", ""),
        ("SELECT subject, (SELECT COUNT(*) FROM t b WHERE b.g = a.g) AS n FROM t a", "ab"),
        ("SELECT a.subject, COUNT(b.g) FROM t a LEFT JOIN t b ON a.g = b.g GROUP BY 1", "ab"),
        ("SELECT subject, g, v, COUNT(*) OVER (PARTITION BY g) AS n FROM t", "ab"),
        ("SELECT subject, RANK() OVER (ORDER BY g) AS n FROM t", "a"),
    ] {
        let mut engine = engine("subject", sql, false);
        for (subject, group) in [("a", "x"), ("b", "x"), ("c", "y")] {
            append(&mut engine, "Set", subject, &format!(r#""g":"{group}","v":1"#));
        }
        append(&mut engine, "Set", "a", r#""g":"x","v":"bad""#);
        append(&mut engine, "Set", "c", r#""g":"y","v":"bad""#);
        assert_eq!(leaving(&engine, "q"), "", "{sql}");

        append(&mut engine, "Gone", "a", "");

        assert_eq!(leaving(&engine, "q"), expected, "{sql}");
    }
}

#[test]
fn a_counter_leaves_while_a_decrement_waits() {
    for decrement in ["add n = -1", "set n = n - 1"] {
        let clauses: [(&str, &[&str]); 3] =
            [("Up", &["add n = 1"]), ("Down", &[decrement]), ("Rated", &["add v = data.v"])];
        let unread = ViewDefinition::Query("SELECT subject, v FROM t".into());
        let mut engine = Engine::default();
        engine.define(&definitions(&[("t", table("subject", &clauses)), ("q", unread)])).unwrap();

        for (subject, last) in [("a", "Down"), ("b", "Up")] {
            for event_type in ["Up", "Rated", last] {
                append(&mut engine, event_type, subject, r#""v":"bad""#);
            }
        }

        assert_eq!([leaving(&engine, "t"), leaving(&engine, "q")], ["a", ""], "{decrement}");
    }
}

/// Returns the texts in the first column of the rows that would leave a view.
fn leaving(engine: &Engine, view: &str) -> String {
    let rows = engine.leaving_rows(view);
    rows.iter().map(|row| if let Value::Text(text) = &row[0] { &**text } else { "?" }).collect()
}

#[test]
fn one_bad_element_makes_the_rows_of_all_elements_stale() {
    let ViewDefinition::Table(mut stock) = table("item.k", &[("Sold", &["add n = item.n"])]) else {
        return;
    };
    stock.each = Some("data.lines".into());
    let mut engine = Engine::default();
    engine.define(&definitions(&[("t", ViewDefinition::Table(stock))])).unwrap();

    append(&mut engine, "Sold", "1", r#""lines":[{"k":"a","n":1},{"k":"b","n":"x"}]"#);
    append(&mut engine, "Sold", "2", r#""lines":[{"k":"c","n":1},{"k":"a","n":1}]"#);
    append(&mut engine, "Sold", "3", r#""lines":[{"k":"d","n":1}]"#);
    assert_eq!(stale(&engine, "t"), "abc");
    append(&mut engine, "Sold", "3", r#""lines":7"#);
    assert_eq!(stale(&engine, "t"), "abcd");
}

/// A view with a row for each letter whose number an event has.
#[derive(Debug)]
struct Letters;

impl AnyProjector for Letters {
    fn columns(&self) -> Vec<String> {
        ["letter".into()].into()
    }

    fn key_columns(&self) -> usize {
        1
    }

    fn event_types(&self) -> &[&'static str] {
        &["Letter"]
    }

    fn aliases(&self) -> &[&'static str] {
        &[]
    }

    fn fold(
        &self,
        _: usize,
        input: &ProjectorInput<'_>,
        mut rows: Rows<'_>,
    ) -> Result<(), ProjectError> {
        let number = |event: &Event<'_>| Fields::of(Json::from_checked(&event.data)).integer("n");
        rows.put(&[Value::text(&format!("{:x}", input.with_event(number).unwrap()?))], &[])
    }
}

#[test]
fn a_view_in_rust_is_stale_in_the_rows_of_the_stream_that_waits() {
    let mut engine = Engine::default();
    engine.add_projector("t", Rc::new(Letters)).unwrap();

    for (stream, number) in [("one", "10"), ("two", "11"), ("one", "null"), ("one", "12")] {
        append(&mut engine, "Letter", stream, &format!(r#""n":{number}"#));
    }

    assert_eq!(stale(&engine, "t"), "ac");
}
