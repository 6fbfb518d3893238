//! Objects and lists in rows, `json_each`, and exact statistics. The oracle compares them with `SQLite`.

use everview_core::{Decimal, Engine, Limits, OverBudget, Position, Read, Rng, Value};
use serde_json::json;

use crate::comparisons::{append, definitions, engine, query};

const NO_ROWS: [&str; 0] = [];

fn rows(engine: &Engine, view: &str) -> String {
    let line = |row: &[Value]| row.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    engine.view(view).unwrap().rows().map(|row| line(&row)).collect::<Vec<_>>().join("; ")
}

fn select(sql: &str, data: &[&str]) -> String {
    rows(&engine(&query("q", sql), data), "q")
}

/// Returns aggregates over these values of `v`.
fn over(aggregates: &str, values: &str) -> String {
    let data: Vec<_> = values.split_whitespace().map(|v| format!(r#"{{"v":{v}}}"#)).collect();
    rows(&engine(&query("q", &format!("SELECT {aggregates} FROM t")), &data), "q")
}

#[test]
fn the_order_of_a_list_does_not_depend_on_that_of_the_events() {
    let sql = "SELECT json_group_array(v) AS a, group_concat(v, '' ORDER BY w DESC) AS b, \
               string_agg(DISTINCT v, '-') AS c, json_group_object(v, w ORDER BY w NULLS LAST) AS d \
               FROM t";
    let mut data = [("a", "z", "1"), ("b", "x", "null"), ("c", "y", "1"), ("d", "x", "2")];
    for _ in 0..data.len() {
        data.rotate_left(1);
        let mut engine = engine(&query("q", sql), &NO_ROWS);
        for (key, v, w) in data {
            append(&mut engine, key, &format!(r#"{{"v":"{v}","w":{w}}}"#));
        }
        assert_eq!(
            rows(&engine, "q"),
            r#"["z","x","y","x"] xzyx x-y-z {"z":1,"y":1,"x":2,"x":null}"#
        );
    }
}

#[test]
fn a_list_has_the_order_of_a_sorted_source() {
    let data = [r#"{"v":1}"#, r#"{"v":3}"#, r#"{"v":2}"#];
    let sql = "SELECT json_group_array(v) FROM (SELECT v FROM t ORDER BY v DESC)";
    assert_eq!(select(sql, &data), "[3,2,1]");
}

#[test]
fn lists_have_the_names_of_other_databases() {
    let all = "json_agg(v) AS a, array_agg(v ORDER BY v) AS b, jsonb_object_agg(v, v) AS c, \
               listagg(v, '+') WITHIN GROUP (ORDER BY v) AS d, group_concat(v SEPARATOR ';') AS e, \
               coalesce(jsonb_agg(json_build_object('v', v)), '[]'::jsonb) AS f";
    assert_eq!(over(all, "2 1"), r#"[2,1] [1,2] {"2":2,"1":1} 1+2 2;1 [{"v":2},{"v":1}]"#);
    assert_eq!(over(all, ""), "NULL NULL NULL NULL NULL []");
}

#[test]
fn json_nests_through_other_views_and_a_text_never_does() {
    let views = query("a", "SELECT w, json_group_array(v) AS vs FROM t GROUP BY w")
        + &query("b", "SELECT * FROM a UNION ALL SELECT 0, NULL FROM a WHERE w IS NULL")
        + &query(
            "c",
            "SELECT json_object('vs', vs, 'first', vs -> 0, 'n', RANK() OVER (ORDER BY w)) AS o, \
             vs ->> 0 AS text, LAG(vs) OVER (ORDER BY w) AS before FROM b",
        );
    let engine = engine(&views, &[r#"{"v":"[1]","w":1}"#]);
    assert_eq!(rows(&engine, "c"), r#"{"vs":["[1]"],"first":"[1]","n":1} [1] NULL"#);
    assert_eq!(engine.nested_columns("c"), [0, 2]);
    assert_eq!(engine.nested_aggregates("a", "COUNT(*), json_group_array(vs)"), [1]);
}

#[test]
fn table_views_nest_and_older_forms_stay_texts() {
    let views = r#"
        [views.a]
        key = "subject"
        on.T.set = { v = "json(data.v)", part = "data.v -> 0" }
        on.T.append.texts = { value = "data.w", limit = 2 }
        on.T.append.lines = { value = "json_object('w', data.w)", limit = 2 }
    "#;
    let views = views.to_owned() + &query("b", "SELECT json_array(v, part, texts, lines) FROM a");
    let engine = engine(&views, &[r#"{"v":[ {"a b" : "\" \\"} ],"w":1}"#]);
    assert_eq!(rows(&engine, "b"), r#"[[{"a b":"\" \\"}],{"a b":"\" \\"},[1],[{"w":1}]]"#);
    let view = engine.view("a").unwrap();
    let names: Vec<_> = view.nested_columns().iter().map(|at| &*view.columns()[*at]).collect();
    assert_eq!(names, ["v", "lines"]);
}

#[test]
fn an_element_keeps_its_row_while_its_list_grows() {
    let sql = "SELECT t.*, e.* FROM t, json_each(t.w) AS e";
    let columns = ["subject", "v", "w", "key", "value", "type", "atom"];
    assert_eq!(engine(&query("q", sql), &NO_ROWS).view("q").unwrap().columns(), columns);

    let mut engine = engine(&query("q", "SELECT key, value FROM t, json_each(v)"), &NO_ROWS);
    append(&mut engine, "a", r#"{"v":["x","y"]}"#);
    engine.drain_deltas("q");
    append(&mut engine, "a", r#"{"v":["x","y",true]}"#);
    assert_eq!(engine.drain_deltas("q").len(), 1);
    assert_eq!(rows(&engine, "q"), "0 x; 1 y; 2 true");
    append(&mut engine, "a", r#"{"v":"no JSON"}"#);
    let (_, error) = engine.view("q").unwrap().errors().next().unwrap();
    assert_eq!(error.to_string(), "`json_each` expected JSON, found 'no JSON'");
    assert_eq!(rows(&engine, "q"), "");
}

#[test]
fn lists_statistics_and_elements_are_explained_and_restored() {
    let views =
        query("a", "SELECT group_concat(w) FILTER (WHERE w > 1) AS ws, median(w) AS m FROM t")
            + &query("b", "SELECT value FROM t, json_each(t.v)");
    let mut engine = engine(&views, &[r#"{"w":1}"#, r#"{"w":2,"v":[7]}"#, r#"{"w":3}"#]);
    let element = engine.view("b").unwrap().keyed(0, 1).next().unwrap().0;
    for (view, key, column, expected) in
        [("a", &[][..], "ws", "2 3"), ("a", &[], "m", "1 2 3"), ("b", &element, "value", "2")]
    {
        let why = engine.why(view, key, column, 10).unwrap();
        let mut ids: Vec<_> = why.causes.iter().map(|cause| &*cause.id).collect();
        ids.dedup();
        assert_eq!(ids.join(" "), expected, "{column}");
    }
    let snapshot = engine.snapshot();
    let restored = Engine::restore(&snapshot, &definitions(&views), Limits::default()).unwrap();
    assert_eq!(restored.digest(), engine.digest());
    let read = Read::new("t").filter("w > 1");
    let answer = engine.aggregate(&read, "median(w), json_group_array(w)", None).unwrap();
    assert_eq!(format!("{} {}", answer.rows[0][0], answer.rows[0][1]), "2.5 [2,3]");
}

#[test]
fn earlier_versions_of_a_list_take_little_memory() {
    let sql = "SELECT json_object('all', json_group_array(w ORDER BY v)) AS a, \
               group_concat(w ORDER BY v DESC) AS b FROM t";
    let mut engine = engine(&query("q", sql), &NO_ROWS);
    let mut rng = Rng::new(1);
    let mut digests = vec![engine.digest()];
    let mut written = 0;
    for number in 0..400 {
        let word = [(); 8].map(|()| rng.below(u64::MAX).to_string()).join("é");
        let data = format!(r#"{{"v":{},"w":"{word}"}}"#, rng.below(1_000));
        append(&mut engine, &number.to_string(), &data);
        digests.push(engine.digest());
        written += 3 * word.len() * (number + 1);
    }
    let taken = engine.memory().dictionary;
    assert!(taken < written / 20, "{taken} bytes for texts of {written}");
    for position in [3, 250, 399] {
        engine.seek(Position::new(position as u64));
        assert_eq!(engine.digest(), digests[position]);
    }
    let text = engine.view("q").unwrap().rows().next().unwrap()[1].to_string();
    let found = engine.query(&Read::new("q").filter(format!("b = '{text}'")), None).unwrap();
    assert_eq!((found.rows.len(), text.split(',').count()), (1, 399));
}

#[test]
fn lists_and_elements_are_bounded() {
    let long = format!(r#"{{"v":"{}"}}"#, "x".repeat(400_000));
    let engine_of = |sql| engine(&query("q", sql), &[&long, &long, &long]);
    for sql in ["SELECT json_group_array(v) FROM t", "SELECT json_array(v, v, v) FROM t"] {
        let engine = engine_of(sql);
        let (_, error) = engine.view("q").unwrap().errors().next().unwrap();
        assert!(error.to_string().ends_with("more than 1048576 bytes"), "{error}");
    }
    let mut engine = engine(&query("q", "SELECT COUNT(*) FROM t, json_each(v)"), &NO_ROWS);
    engine.set_view_budget(1 << 18);
    append(&mut engine, "a", &format!(r#"{{"v":[{}0]}}"#, "0,".repeat(5_000)));
    assert!(matches!(
        engine.view("q").unwrap().failure(),
        Some(OverBudget::Memory { .. } | OverBudget::Source)
    ));
}

#[test]
fn percentiles_interpolate_or_choose() {
    let all = "median(v), quantile_cont(v, 0.25), percentile(v, 90), quantile_disc(v, 0.6), \
               percentile_disc(v, 0.6), percentile_disc(0.5) WITHIN GROUP (ORDER BY v DESC), \
               percentile_cont(0.25) WITHIN GROUP (ORDER BY v DESC) FILTER (WHERE v > 10)";
    assert_eq!(over(all, "40 10 null 30 20"), "25 17.5 37 30 20 30 35");
    assert_eq!(over(all, "null"), "NULL NULL NULL NULL NULL NULL NULL");
    assert_eq!(
        over("median(v)", "9223372036854775807 9223372036854775806"),
        "9223372036854775806.5"
    );
    assert_eq!(over("quantile_disc(v, 1)", r#""b" "a""#), "b");
}

/// The expected digits are those of Python's `decimal` module.
#[test]
fn a_spread_is_rounded_only_once() {
    let all = "variance(v), var_pop(v), stddev(v), stddev_pop(v)";
    for (values, expected) in [
        ("", "NULL NULL NULL NULL"),
        ("7", "NULL 0 NULL 0"),
        (
            "1 2 4",
            "2.333333333333333333 1.555555555555555556 1.527525231651946669 1.247219128924647129",
        ),
        ("-0.1 0.25 -3", "3.1825 2.121666666666666667 1.783956277491127303 1.456594201096059103"),
        (
            "1000000000000000001 1000000000000000002 1000000000000000004",
            "2.333333333333333333 1.555555555555555556 1.527525231651946669 1.247219128924647129",
        ),
        ("0 0.000000000000000001", "0 0 0.000000000000000001 0"),
        ("0 0.000000000000000003", "0 0 0.000000000000000002 0.000000000000000002"),
        (
            "-9e27 9e27 1",
            "8.1e55 5.4e55 9000000000000000000000000000 7348469228349534294591852224.1176741759",
        ),
    ] {
        assert_eq!(over(all, values), expected, "{values}");
    }
}

#[test]
fn statistics_follow_changes_and_seeks() {
    let sql = "SELECT quantile_disc(v, 0.9), median(v) * 2, var_pop(v) FROM t";
    let mut engine = engine(&query("q", sql), &NO_ROWS);
    let mut rng = Rng::new(2);
    let mut values = [None; 40];
    let mut seen = vec![rows(&engine, "q")];
    for _ in 0..1_000 {
        let key = usize::try_from(rng.below(40)).unwrap();
        values[key] = rng.chance(800_000).then(|| rng.below(30).cast_signed() - 10);
        append(&mut engine, &key.to_string(), &json!({ "v": values[key] }).to_string());
        seen.push(rows(&engine, "q"));
        let mut sorted: Vec<i64> = values.iter().flatten().copied().collect();
        sorted.sort_unstable();
        let (count, Some(last)) = (sorted.len(), sorted.len().checked_sub(1)) else { continue };
        let sum = sorted.iter().sum::<i64>();
        let n = i64::try_from(count).unwrap();
        let spread = n * sorted.iter().map(|v| v * v).sum::<i64>() - sum * sum;
        let variance = Decimal::from(spread).checked_div((n * n).into()).unwrap();
        let high = sorted[(9 * count).div_ceil(10) - 1];
        let twice = sorted[last / 2] + sorted[count / 2];
        assert_eq!(seen[seen.len() - 1], format!("{high} {twice} {variance}"));
    }
    for _ in 0..30 {
        let position = rng.below(1_000);
        engine.seek(Position::new(position));
        assert_eq!(rows(&engine, "q"), seen[usize::try_from(position).unwrap()]);
    }
}

#[test]
fn refused_forms_say_what_to_write() {
    for (sql, hint) in [
        ("SELECT median(v) OVER () FROM t", "write it with GROUP BY"),
        ("SELECT stddev(DISTINCT v) FROM t", "write SELECT DISTINCT"),
        ("SELECT quantile_cont(v, 95) FROM t", "from 0 to 1,"),
        ("SELECT percentile(v, w) FROM t", "from 0 to 100"),
        ("SELECT percentile_cont(0.5) FROM t", "WITHIN GROUP"),
        ("SELECT json_object('a') FROM t", "pairs of a name and a value"),
        ("SELECT json_group_object(v) FROM t", "a name and a value"),
        ("SELECT group_concat(v) FROM (SELECT v FROM t ORDER BY w)", "ORDER BY inside"),
        ("SELECT 1 FROM t a, t b, json_each(v)", "the name of that view"),
        ("SELECT 1 FROM t, unnest(v)", "a view, json_each"),
        ("WITH e AS (SELECT key FROM json_each(t.v)) SELECT v FROM t", "one view before it"),
    ] {
        let error = Engine::default().define(&definitions(&query("q", sql))).unwrap_err();
        assert!(error.to_string().contains(hint), "{sql}: {error}");
    }
}
