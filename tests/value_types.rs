//! The type of a result follows from the expression and the declarations, and never from digits.

use everview_core::{Engine, Epoch, NewEvent, Position, Read, Selection, Value};

use crate::comparisons::{append, definitions, engine, query, require, rows, select};

const TYPED: &str = r#"
[views.typed]
key = "subject"
columns = { whole.type = "integer", half.type = "integer", price.type = "decimal" }
on.T.set = { whole = "data.v", half = "data.v / 2", price = "data.v", open = "data.v / 2", place = "(position + 6) / 2" }
on.T.add = { events = "7" }
"#;

#[test]
fn a_quotient_is_truncated_only_between_known_integers() {
    for (sql, expected) in [
        ("SELECT v / 2 FROM t", "3.5"),
        ("SELECT SUM(v) / 2 FROM t", "3.5"),
        ("SELECT trunc(v / 2) FROM t", "3"),
        ("SELECT CAST(v AS INTEGER) / 2 FROM t", "3"),
        ("SELECT 7 / 2", "3"),
        ("SELECT (COUNT(*) + 6) / 2 FROM t", "3"),
        ("SELECT 7 / (2 * ROW_NUMBER() OVER (ORDER BY v)) FROM t", "3"),
        ("SELECT n / 2 FROM (SELECT 7 * COUNT(*) AS n FROM t)", "3"),
        ("SELECT n / 2 FROM (SELECT whole AS n FROM typed UNION ALL SELECT v FROM t)", "3.5 3.5"),
        ("SELECT (SELECT MAX(whole) FROM typed) / 2", "3"),
        ("SELECT whole / 2 FROM typed GROUP BY whole / 2", "3"),
        ("SELECT price / 2 FROM typed GROUP BY price", "3.5"),
        ("SELECT SUM(whole / 2) FROM typed", "3"),
        ("SELECT whole + 0 AS n FROM typed WHERE n / 2 = 3", "7"),
        ("SELECT coalesce(whole, 0.5) / 2 FROM typed", "3.5"),
        ("SELECT events / 2 FROM typed", "3"),
        ("SELECT half || ' ' || open || ' ' || place FROM typed", "3 3.5 3"),
    ] {
        let mut engine = engine(&(query("q", sql) + TYPED), &[r#"{"v":7}"#]);
        assert_eq!(rows(&mut engine, &Read::new("q")), expected, "{sql}");
        let found = engine.find(&Selection::select(sql), None).unwrap();
        let cells: Vec<_> = found.rows.iter().map(|row| row[0].to_string()).collect();
        assert_eq!(cells.join(" "), expected, "{sql}");
    }
}

#[test]
fn conditions_and_aggregates_of_queries_divide_as_views_do() {
    require("/ 2 = 3.5", &[r#"{"v":7}"#, r#"{"v":7.0}"#, r#"{"v":6}"#], "s0 s1");
    let mut engine = engine(TYPED, &[r#"{"v":7}"#]);
    assert_eq!(rows(&mut engine, &Read::new("typed").filter("whole / 2 = 3")), "s0");
    let sums = engine.aggregate(&Read::new("typed"), "SUM(whole) / 2, SUM(price) / 2", None);
    assert_eq!(
        sums.unwrap().rows[0].iter().map(ToString::to_string).collect::<Vec<_>>(),
        ["3", "3.5"]
    );
}

#[test]
fn an_upcaster_keeps_the_fraction_of_a_field() {
    let views = "[upcasters.T]\nto = 'U'\ncompute = { a = 'data.v / 2', b = '7 / 2' }\n\
                 [views.u]\nkey = \"data.a || ' ' || data.b\"\non.U = {}";
    assert_eq!(rows(&mut engine(views, &[r#"{"v":7}"#]), &Read::new("u")), "3.5 3");
}

#[test]
fn ordering_a_word_against_a_number_is_an_error_with_and_without_an_index() {
    let data = [r#"{"v":50,"w":50}"#, r#"{"v":"N/A","w":"N/A"}"#, r#"{"v":250,"w":250}"#];
    let mut engine = engine("", &data);
    for column in ["v", "w"] {
        for (condition, found, failed) in
            [("> 100", 1, 1), ("< 100", 1, 1), ("> 'A'", 1, 2), ("= 100", 0, 0), ("<> 50", 2, 0)]
        {
            let read = Selection::from(Read::new("t").filter(format!("{column} {condition}")));
            let result = engine.find(&read, None).unwrap();
            assert_eq!(
                (result.rows.len(), result.errors.len()),
                (found, failed),
                "{column} {condition}"
            );
        }
    }
    assert_eq!(select("SELECT SUM(nullif(v, 'N/A')) FROM t", &data), "300");
}

#[test]
fn no_word_passes_as_the_greatest_number_or_vanishes_from_a_sum() {
    let data = [r#"{"v":50}"#, r#"{"v":"N/A"}"#];
    for value in ["MAX(v)", "MIN(v)", "SUM(v)", "AVG(v)", "greatest(v, 1)"] {
        let engine = engine(&query("q", &format!("SELECT {value} FROM t")), &data);
        assert_eq!(engine.view("q").unwrap().errors().count(), 1, "{value}");
    }
    let top = "[views.top]\nkey = 'type'\non.T.max = { v = 'data.v' }";
    assert_eq!(engine(top, &data).quarantine().count(), 1);
    let engine = engine(top, &[r#"{"v":50}"#, r#"{"v":"7"}"#]);
    assert_eq!(engine.view("top").unwrap().rows().next().unwrap()[1], 50.into());
}

#[test]
fn values_that_are_equal_form_one_group_under_their_least_spelling() {
    let values =
        [r#""42""#, "42", r#""2026-01-02T10:00:00Z""#, r#""2026-01-02T11:00:00+01:00""#, r#""7""#];
    let data = values.map(|value| format!(r#"{{"v":{value},"w":1}}"#));
    let data: Vec<&str> = data.iter().map(String::as_str).collect();
    let grouped = "SELECT json_quote(v) || COUNT(*) || SUM(w) FROM t GROUP BY v";
    assert_eq!(select(grouped, &data), r#"4222 "2026-01-02T10:00:00Z"22 "7"11"#);
    assert_eq!(select("SELECT DISTINCT v FROM t", &data), "42 2026-01-02T10:00:00Z 7");
    assert_eq!(select("SELECT COUNT(DISTINCT v) FROM t", &data), "3");
    assert_eq!(select("SELECT COUNT(*) OVER (PARTITION BY v) FROM t", &data), "2 2 2 2 1");

    let mut engine = engine(&query("q", grouped), &data[..2]);
    let why = engine.why("q", &[42.into()], &engine.view("q").unwrap().columns()[0].clone(), 10);
    assert_eq!(why.unwrap().causes.len(), 2);
    append(&mut engine, "s1", r#"{"v":"42","w":5}"#);
    for (position, expected) in [(3, r#""42"26"#), (1, r#""42"11"#), (2, "4222")] {
        engine.seek(Position::new(position));
        assert_eq!(rows(&mut engine, &Read::new("q")), expected, "at {position}");
    }
}

#[test]
fn a_value_keeps_its_spelling_where_no_other_occurs() {
    for value in [r#""10115""#, r#""2026-01-02""#, "true"] {
        let row = format!(r#"{{"v":{value}}}"#);
        for source in [
            "SELECT DISTINCT v FROM t",
            "SELECT v FROM t UNION SELECT v FROM t",
            "SELECT v FROM t INTERSECT SELECT v FROM t",
            "SELECT v FROM t GROUP BY v",
            "SELECT DISTINCT ON (v) v FROM t",
            "SELECT v, COUNT(*) OVER (PARTITION BY v) FROM t LIMIT 1",
            "SELECT json_group_array(DISTINCT v) ->> 0 AS v FROM t",
        ] {
            let sql = format!("SELECT json_quote(v) FROM ({source})");
            assert_eq!(select(&sql, &[&row, &row]), value, "{source}");
        }
    }
}

const MEMBERS: &str = r#"
[views.members]
key = ["data.team", "data.user"]
on.T = [{ when = "data.n IS NULL", delete = true }, { when = "data.n IS NOT NULL", add = { n = "data.n" } }]
"#;

/// Returns an engine after events with a user and an amount. Without an amount, the user leaves.
fn members(views: &str, events: &[(&str, &str)]) -> Engine {
    let data = events.iter().map(|(user, n)| format!(r#"{{"team":"a","user":{user},"n":{n}}}"#));
    engine(&(views.to_owned() + MEMBERS), &data.collect::<Vec<_>>())
}

#[test]
fn equal_keys_name_one_row_in_the_spelling_that_created_it() {
    let listed = query("q", "SELECT json_quote(user) || ':' || n FROM members");
    for (one, other, is_equal) in [
        ("42", r#""42""#, true),
        ("1.5", r#""1.5""#, true),
        ("12345678901234567890123", r#""12345678901234567890123""#, true),
        (r#""2026-01-02T10:00:00Z""#, r#""2026-01-02T11:00:00+01:00""#, true),
        (r#""2026-01-02T10:00:00.000000001Z""#, r#""2026-01-02T11:00:00.000000001+01:00""#, true),
        (r#""042""#, r#""42""#, false),
        (r#""1.10""#, r#""1.1""#, false),
    ] {
        for (one, other) in [(one, other), (other, one)] {
            let mut engine =
                members(&listed, &[(one, "1"), (other, "2"), (other, "null"), (other, "5")]);
            let [added, left, back] = [2, 3, 4].map(|position| {
                engine.seek(Position::new(position));
                rows(&mut engine, &Read::new("q"))
            });
            if is_equal {
                assert_eq!(
                    [added, left, back],
                    [format!("{one}:3"), String::new(), format!("{other}:5")]
                );
            } else {
                assert_eq!((added.split(' ').count(), left), (2, format!("{one}:1")));
            }
        }
    }
}

#[test]
fn a_row_is_found_and_explained_under_any_spelling_of_its_key() {
    let views = query("all", "SELECT * FROM members")
        + &query("sums", "SELECT SUM(n) AS n FROM members GROUP BY team, user");
    let mut engine = members(&views, &[("42", "1"), ("42", "null"), (r#""42""#, "2"), ("42", "3")]);
    for view in ["members", "all", "sums"] {
        for user in [Value::Int(42), Value::text("42")] {
            let key = [Value::text("a"), user];
            let row = engine.view(view).unwrap().get(&key).unwrap();
            assert_eq!(row.last(), Some(&Value::Int(5)), "{view}");
            assert_eq!(engine.history(view, &key, 10).unwrap().written.len(), 4, "{view}");
            assert_eq!(
                engine.history(view, &key, 3).unwrap().written[0].position,
                Position::new(2)
            );
            assert!(!engine.why(view, &key, "n", 10).unwrap().causes.is_empty(), "{view}");
        }
        assert_eq!(engine.view(view).unwrap().get(&["a".into(), "042".into()]), None);
    }
}

#[test]
fn a_quarantined_event_holds_back_every_spelling_of_its_key() {
    let bad = (r#""42""#, r#""x""#);
    for events in [&[("42", "1"), bad, ("42", "1")][..], &[bad, ("42", "1")]] {
        let engine = members(&query("all", "SELECT * FROM members"), events);
        assert_eq!(engine.quarantined("members"), 2);
        for view in ["members", "all"] {
            let is_stale = |user| engine.row_with(view, &["a".into(), user]).is_err();
            assert_eq!([42.into(), "42".into(), 7.into()].map(is_stale), [true, true, false]);
        }
    }
}

#[test]
fn streams_whose_names_are_one_moment_keep_their_own_rows() {
    let mut engine = engine("", &[r#"{"v":0}"#]);
    append(&mut engine, "2026-01-02", r#"{"v":1}"#);
    append(&mut engine, "2026-01-02T00:00:00Z", r#"{"v":2}"#);
    let value = |stream: &str| engine.view("t").unwrap().get(&[stream.into()]).unwrap()[1].clone();
    assert_eq!(["2026-01-02", "2026-01-02T00:00:00Z"].map(value), [1.into(), 2.into()]);
}

#[test]
fn a_whole_numeric_of_postgres_keeps_its_fraction_as_a_key_and_in_a_group() {
    let table = "[views.p]\nkey = ['data.id', 'data.size']\n\
                 on.'p.inserted, p.updated'.set = { price = 'data.price', count = 'data.count' }\n";
    for (sql, expected) in [
        ("SELECT size / 2 FROM p", "3.5"),
        ("SELECT id / 2 FROM p WHERE size = 7 AND id = 7", "3"),
        ("SELECT price / 2 FROM p GROUP BY price", "3.5"),
        ("SELECT count / 2 FROM p GROUP BY count", "3"),
        ("SELECT n / 2 FROM (SELECT price AS n FROM p GROUP BY 1)", "3.5"),
        ("SELECT price / 2 FROM (SELECT DISTINCT price FROM p)", "3.5"),
        ("SELECT price / 2 FROM (SELECT price FROM p UNION SELECT count FROM p)", "3.5"),
        ("SELECT price / 2 FROM (SELECT price FROM p INTERSECT SELECT price FROM p)", "3.5"),
        ("SELECT (SUM(DISTINCT price) / 2) || ' ' || (SUM(DISTINCT count) / 2) FROM p", "3.5 3"),
    ] {
        let mut engine = engine(&(query("q", sql) + table), &[""; 0]);
        let event = NewEvent {
            id: "1".into(),
            source: "postgres/p".into(),
            event_type: "p.inserted".into(),
            subject: "p/7/7".into(),
            time: None,
            data: r#"{"id":7,"size":7.0,"price":7.0,"count":7}"#.into(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
        assert_eq!(rows(&mut engine, &Read::new("q")), expected, "{sql}");
        let found = engine.find(&Selection::select(sql), None).unwrap();
        assert_eq!(found.rows[0][0].to_string(), expected, "{sql}");
    }
}

#[test]
fn the_views_that_an_upgrade_may_change_are_named_with_their_readers() {
    let views = query("halves", "SELECT v / 2 AS v FROM t")
        + &query("total", "SELECT SUM(v) FROM halves")
        + &query("names", "SELECT lower(v) FROM t")
        + &query("same", "SELECT COUNT(*) / 2, SUM(v) / 100.0 FROM t WHERE v > 0")
        + MEMBERS
        + "[views.numbered]\nkey = 'data.v'\ncolumns.v.type = 'integer'\non.T = {}";
    let mut engine = Engine::default();
    engine.define(&definitions(&views)).unwrap();
    let changed = engine.views_changed_by_upgrade(false);
    let mut names: Vec<&str> = changed.iter().map(|(name, _)| *name).collect();
    names.sort_unstable();
    assert_eq!(names, ["halves", "members", "names", "total"]);
}
