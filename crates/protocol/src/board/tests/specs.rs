//! Tiles with all choices, on small logs whose numbers can be seen.

use everview_core::{Engine, Epoch, NewEvent, Timestamp};
use serde_json::{Value, json};

use crate::board::{TileContent, TileReader};
use everview_sync::definitions;

const VIEWS: &str = r#"
[views.sales]
key = "id"
on.Sold.set = { till = "subject", sold_at = "time", day = "date(time)", cents = "data.cents" }
[views.tills]
key = "subject"
on.Sold = { add = { cents = "data.cents" }, max = { best = "data.cents" } }
[views.by_till]
sql = """SELECT upper(s.till) AS till, ROUND(AVG(cents), 1) AS average, SUM(cents) AS cents
FROM sales s WHERE cents > 0 -- no refunds
GROUP BY 1"""
[views.busy]
sql = """SELECT till, AVG(cents) a, MAX(cents) hi, COUNT(DISTINCT day) d, SUM(cents) / COUNT(*) r, COUNT(*) n
FROM sales GROUP BY 1 HAVING n > 1"""
[views.inverse]
key = "id"
on.Sold.set.n = "1 / (data.cents - 1)"
[views.best]
sql = "SELECT till, AVG(cents) AS average FROM sales GROUP BY 1 LIMIT 5"
"#;

fn time(text: &str) -> i64 {
    format!("2026-{text}:00Z").parse::<Timestamp>().unwrap().millis()
}

/// Berlin's 25 October has 25 hours, from 22:00 to 23:00 in UTC.
fn engine(more_views: &str) -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions::parse(&format!("{VIEWS}{more_views}")).unwrap()).unwrap();
    let sales = [
        ("a", "10-25T22:30", 1),
        ("a", "10-24T22:30", 2),
        ("a", "10-25T01:30", 30),
        ("b", "10-25T00:30", 400),
        ("b", "10-24T04:00", 5_000),
        ("b", "10-24T21:00", -7),
    ];
    for (till, at, cents) in sales {
        let event = NewEvent {
            id: at.into(),
            source: "/shop".into(),
            event_type: "Sold".into(),
            subject: till.into(),
            time: Some(Timestamp::from_millis(time(at))),
            data: json!({ "cents": cents }).to_string(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

fn berlin() -> Value {
    json!({ "period": "day", "zone": "Europe/Berlin", "clock_ms": time("10-25T12:00") })
}

fn ask(question: Value) -> Value {
    let question = serde_json::from_value(question).unwrap();
    json!(TileReader::default().answer(&mut engine(""), &question, &mut || false))
}

/// Returns the figures of a tile in words.
fn shown(tile: &Value, range: &Value) -> String {
    let answer = ask(json!({ "read": { "tiles": [tile], "range": range } }));
    let content = serde_json::from_value(answer["reading"]["tiles"][0]["content"].clone());
    let numbers: Vec<f64> = match content.unwrap() {
        TileContent::Number { line, earlier, .. } => {
            line.figure.value.into_iter().chain(earlier).collect()
        }
        TileContent::Columns(columns) => columns.iter().filter_map(|it| it.1.value).collect(),
        TileContent::Bars { bars, .. } => bars.iter().filter_map(|it| it.value).collect(),
        TileContent::Lines { lines, .. } => lines[0].points.iter().map(|it| it.1).collect(),
        TileContent::Table(table) => return table.rows[0].cells.join(" "),
        other => return format!("{other:?}"),
    };
    numbers.iter().map(f64::to_string).collect::<Vec<_>>().join(" ")
}

fn tile(view: &str, column: &str, mut choices: Value) -> Value {
    choices["measure"]["view"] = view.into();
    choices["measure"]["column"] = column.into();
    choices
}

#[test]
fn a_day_is_that_of_the_zone_by_rows_and_by_events_in_any_order() {
    for view in ["sales", "tills"] {
        let of = |kind, reach| tile(view, "cents", json!({ "kind": kind, "reach": reach }));
        assert_eq!(
            shown(&of("number", "period"), &berlin()),
            "433",
            "a sale is dated later that day"
        );
        let mut late = berlin();
        late["clock_ms"] = time("10-25T22:45").into();
        assert_eq!(shown(&of("number", "period"), &late), "433 4993");
        assert_eq!(shown(&of("columns", "period"), &berlin()), "4993 433");
        assert_eq!(shown(&of("columns", "total"), &berlin()), "4993 5426");
        assert_eq!(
            shown(&of("lines", "period"), &berlin()),
            format!("2 0 400 30 {}1", "0 ".repeat(20))
        );
        let behind = json!({ "period": "day", "ahead_minutes": -60 });
        assert_eq!(shown(&of("columns", "period"), &behind), "5395 31");
    }
}

#[test]
fn the_range_says_which_period_and_a_query_gets_its_bounds() {
    let mut range = berlin();
    range["within_ms"] = time("10-24T12:00").into();
    let sql = "SELECT SUM(cents) FROM sales WHERE sold_at >= :from AND sold_at < :to";
    assert_eq!(shown(&json!({ "kind": "query", "sql": sql }), &range), "4993");
    assert_eq!(shown(&tile("sales", "cents", json!({ "reach": "period" })), &range), "4993");
}

/// Returns a shop with a sale every so many minutes, the last one on 20 March at nine.
fn steady_shop(sales: i64, minutes: i64) -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    for back in (0..sales).rev() {
        let event = NewEvent {
            id: back.to_string(),
            source: "/shop".into(),
            event_type: "Sold".into(),
            subject: "a".into(),
            time: Some(Timestamp::from_millis(time("03-20T09:00") - back * minutes * 60_000)),
            data: r#"{"cents":2}"#.into(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

/// Returns the state of the comparison of the last seven days, and the earlier number.
fn compared(reader: &mut TileReader, engine: &mut Engine, now: &str, is_due: bool) -> Value {
    let range = json!({ "span": { "last_days": 7 }, "clock_ms": time(now) });
    let question =
        json!({ "read": { "tiles": [tile("sales", "cents", json!({}))], "range": range } });
    let question = serde_json::from_value(question).unwrap();
    let answer = json!(reader.answer(engine, &question, &mut || is_due));
    let shown = &answer["reading"]["tiles"][0];
    json!([shown["comparison"], shown["content"]["number"]["earlier"]])
}

#[test]
fn nothing_is_compared_with_days_before_the_log() {
    let after = |days| {
        compared(&mut TileReader::default(), &mut steady_shop(days, 24 * 60), "03-20T12:00", false)
    };
    let from_ms = time("03-07T00:00");
    for days in [1, 8, 13] {
        assert_eq!(after(days), json!([{ "not_covered": { "from_ms": from_ms } }, null]));
    }
    let known = json!({ "known": { "from_ms": from_ms, "to_ms": time("03-13T12:01") } });
    assert_eq!(after(14), json!([known, 14.0]));
}

#[test]
fn a_comparison_is_pending_while_its_new_bound_is_read() {
    let mut engine = steady_shop(6_000, 5);
    let mut reader = TileReader::default();
    compared(&mut reader, &mut engine, "03-20T12:00", false);
    assert_eq!(compared(&mut reader, &mut engine, "03-20T12:05", true), json!(["pending", null]));
    let sales = 6 * 24 * 12 + 12 * 12 + 2;
    assert_eq!(compared(&mut reader, &mut engine, "03-20T12:05", false)[1], f64::from(2 * sales));
}

#[test]
fn averages_and_extremes_are_computed_anew_and_never_added_up() {
    for (tile, expected) in [
        (tile("by_till", "average", json!({})), "1086.6"),
        (tile("by_till", "average", json!({ "filter": "till = 'A' OR till = 'C'" })), "11"),
        (tile("by_till", "cents", json!({ "reach": "period", "kind": "columns" })), "5000 433"),
        (tile("by_till", "cents", json!({ "reach": "period", "time": "events" })), "433"),
        (tile("tills", "best", json!({})), "5000"),
        (tile("sales", "cents", json!({ "is_median": true })), "16"),
        (
            tile("sales", "cents", json!({ "reach": "period", "time": { "column": "day" } })),
            "431 4995",
        ),
        (
            tile(
                "best",
                "average",
                json!({ "kind": "bars", "measure": { "by": "till" }, "filter": "till < 'b'" }),
            ),
            "11",
        ),
    ] {
        assert_eq!(shown(&tile, &berlin()), expected, "{tile}");
    }
}

#[test]
fn what_cannot_be_computed_is_said() {
    for (tile, told) in [
        (tile("best", "average", json!({})), "whose sum means nothing"),
        (tile("tills", "cents", json!({ "reach": "period", "is_median": true })), "have no time"),
        (
            tile(
                "sales",
                "cents",
                json!({ "reach": "period", "is_median": true, "time": "events" }),
            ),
            "Only sums",
        ),
        (tile("sales", "cents", json!({ "kind": "lines", "is_median": true })), "running total"),
        (
            tile(
                "sales",
                "cents",
                json!({ "kind": "lines", "reach": "period", "time": { "column": "day" } }),
            ),
            "only dates",
        ),
        (
            tile("sales", "cents", json!({ "reach": "period", "time": { "column": "till" } })),
            "Expected times",
        ),
        (tile("by_till", "average", json!({ "filter": "cents > 5" })), "whole groups"),
    ] {
        let shown = shown(&tile, &berlin());
        assert!(shown.contains(told), "{tile}: {shown}");
    }
}

#[test]
fn why_lists_the_rows_or_the_events_of_the_period() {
    let why = |view| {
        let tile = tile(view, "cents", json!({ "kind": "columns", "reach": "period" }));
        let figure = json!({ "column": time("10-23T22:00") });
        ask(json!({ "why": { "tile": tile, "range": berlin(), "figure": figure } }))["why"]["why"]
            .take()
    };
    let all = |list: &Value, field| {
        list.as_array().unwrap().iter().map(|it| it[field].clone()).collect::<Value>()
    };
    assert_eq!(all(&why("sales")["contributions"], "amount"), json!(["5000", "-7"]));
    assert_eq!(all(&why("tills")["causes"], "after"), json!(["4993", "5000"]));
}

#[test]
fn an_alert_has_a_row_for_each_period_beyond_its_limit_from_the_present_one_on() {
    const TODAY: &str = "2026-10-24T22:00:00.000Z 2026-10-25T23:00:00.000Z";
    const TOMORROW: &str = "2026-10-25T23:00:00.000Z 2026-10-26T23:00:00.000Z";
    for (view, by) in [("sales", "till"), ("tills", "subject")] {
        let rows = |kind: &str, is_above: bool| {
            let tile = tile(
                view,
                "cents",
                json!({ "kind": kind, "reach": "period", "measure": { "by": by } }),
            );
            let threshold =
                json!({ "is_above": is_above, "limit": "100", "url": "http://localhost/told" });
            let answer = ask(
                json!({ "alert": { "tile": tile, "range": berlin(), "threshold": threshold } }),
            );
            let toml = answer["alert"]["toml"].as_str().unwrap_or_else(|| panic!("{answer}"));
            assert_eq!(toml.contains(r#"at = "period_end""#), !is_above);
            let engine = engine(toml);
            let rows = engine.view(answer["alert"]["name"].as_str().unwrap()).unwrap().rows();
            rows.map(|row| row.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "))
                .collect::<Vec<_>>()
        };
        assert_eq!(rows("number", true), [format!("{TODAY} 433")]);
        assert_eq!(rows("bars", true), [format!("{TODAY} b 400")]);
        assert_eq!(rows("number", false), [format!("{TOMORROW} 0")]);
        assert_eq!(
            rows("bars", false),
            [format!("{TODAY} a 33"), format!("{TOMORROW} a 0"), format!("{TOMORROW} b 0")]
        );
    }
}

#[test]
fn only_sums_and_counts_of_some_groups_have_a_total_whatever_their_names() {
    for column in ["a", "hi", "d", "r"] {
        let shown = shown(&tile("busy", column, json!({})), &berlin());
        assert!(shown.contains("sum means nothing"), "{column}: {shown}");
    }
    assert_eq!(shown(&tile("busy", "n", json!({})), &berlin()), "6");
}

#[test]
fn a_filter_cannot_leave_its_period() {
    let tile = tile("sales", "cents", json!({ "reach": "period", "filter": "1=1) OR (1=1" }));
    assert!(shown(&tile, &berlin()).contains("without a `(`"));
}

#[test]
fn a_tile_names_the_events_that_its_views_have_refused() {
    let query = json!({ "kind": "query", "sql": "SELECT SUM(n) FROM inverse" });
    let tiles = [tile("inverse", "n", json!({})), query, tile("sales", "cents", json!({}))];
    let answer = ask(json!({ "read": { "tiles": tiles, "range": berlin() } }));
    let refused = json!(["Without 1 event that inverse has refused."]);
    let caveats = [0, 1, 2].map(|index| &answer["reading"]["tiles"][index]["caveats"]);
    assert_eq!(caveats, [&refused, &refused, &json!([])]);
}

#[test]
fn a_running_total_says_that_it_lacks_events_without_a_time() {
    let mut engine = engine("");
    let undated = NewEvent {
        id: "undated".into(),
        source: "/shop".into(),
        event_type: "Sold".into(),
        subject: "a".into(),
        time: None,
        data: r#"{"cents":60000}"#.into(),
        attributes: Vec::new(),
    };
    engine.append(Epoch::new(1), &undated).unwrap();
    let tile = tile("tills", "cents", json!({ "kind": "columns" }));
    let question = json!({ "read": { "tiles": [tile], "range": berlin() } });
    let question = serde_json::from_value(question).unwrap();
    let answer = json!(TileReader::default().answer(&mut engine, &question, &mut || false));
    let shown = &answer["reading"]["tiles"][0];
    assert_eq!(shown["content"]["columns"][1][1]["value"], 5426.0);
    assert_eq!(shown["caveats"], json!(["Without the part that has no time."]));
}

fn reading(more_views: &str, tile: &Value, range: &Value) -> Value {
    let question =
        serde_json::from_value(json!({ "read": { "tiles": [tile], "range": range } })).unwrap();
    json!(TileReader::default().answer(&mut engine(more_views), &question, &mut || false))["reading"]["tiles"][0].take()
}

/// Returns the name and the definitions of an alert for values above a limit.
fn alert(tile: &Value, limit: &str, heading: &str) -> [String; 2] {
    let threshold = json!({ "is_above": true, "limit": limit, "url": "http://localhost/told", "title": heading });
    let answer =
        ask(json!({ "alert": { "tile": tile, "range": berlin(), "threshold": threshold } }));
    ["name", "toml"]
        .map(|field| answer["alert"][field].as_str().unwrap_or_else(|| panic!("{answer}")).into())
}

#[test]
fn an_alert_posts_its_title_its_limit_and_its_formatted_value() {
    for (unit, limit, limit_text, value_text) in [
        ("euro_cents", "5", "€0.05", "€54.26"),
        ("dollar", "-1000000.999", "−$1,000,001.00", "$5,426.00"),
        ("plain", "0", "0", "5,426"),
        ("share", "0.125", "12.5 %", "542,600 %"),
        ("milliseconds", "100", "0.1 s", "5.426 s"),
        ("plain", "-9000000000000000000", "−9000000000000000000", "5,426"),
    ] {
        let [name, toml] =
            alert(&tile("sales", "cents", json!({ "unit": unit })), limit, "Ann's \"till\"");
        let row = engine(&toml).view(&name).unwrap().rows().next().unwrap();
        let cells: Vec<_> = row.iter().map(ToString::to_string).collect();
        assert_eq!(
            cells,
            ["Ann's \"till\"", limit, &format!("above {limit_text}"), "5426", value_text]
        );
    }
}

#[test]
fn an_alert_shows_on_the_tile_whose_figures_it_watches_and_on_no_other() {
    let tiles = [
        tile("sales", "cents", json!({})),
        tile("sales", "cents", json!({ "filter": "cents > 5" })),
        tile("sales", "cents", json!({ "reach": "period" })),
        tile("sales", "cents", json!({ "reach": "period", "time": { "column": "day" } })),
        tile(
            "sales",
            "cents",
            json!({ "reach": "period", "kind": "bars", "measure": { "by": "till" } }),
        ),
        tile("tills", "cents", json!({ "reach": "period" })),
        tile(
            "tills",
            "cents",
            json!({ "reach": "period", "kind": "bars", "measure": { "by": "subject" } }),
        ),
    ];
    let elsewhere =
        json!({ "span": { "last_days": 7 }, "filters": [{ "column": "till", "value": "a" }] });
    for (watched, heading) in tiles.iter().flat_map(|tile| [(tile, ""), (tile, "day > 1")]) {
        let [name, toml] = alert(watched, "-2.5", heading);
        let period = watched.get("reach").map(|_| "day");
        let expected = json!({ "name": name, "is_above": true, "limit": "-2.5", "period": period });
        for tile in &tiles {
            let expected = Vec::from_iter((tile == watched).then_some(&expected));
            assert_eq!(
                reading(&toml, tile, &elsewhere)["alerts"],
                json!(expected),
                "{tile} {toml}"
            );
        }
    }
}

#[test]
fn a_filter_reaches_a_query_or_is_named_as_ignored() {
    let range = json!({ "filters": [{ "column": "till", "value": "a" }] });
    for (sql, expected, is_reached) in [
        ("SELECT SUM(cents) FROM \"sales\" -- all", "33", true),
        ("SELECT COUNT(*) FROM sales WHERE(cents IS DISTINCT FROM 1)LIMIT 1;", "2", true),
        ("SELECT MAX(best) FROM tills, sales AS s WHERE s.till = subject", "30", true),
        ("SELECT COUNT(*) AS sales FROM tills", "2", false),
        ("WITH sales AS (SELECT 1 AS n) SELECT n FROM sales", "1", false),
        ("SELECT COUNT(*) FROM sales UNION ALL SELECT 7", "6", false),
    ] {
        let tile = json!({ "kind": "query", "sql": sql });
        assert_eq!(shown(&tile, &range), expected, "{sql}");
        assert_eq!(reading("", &tile, &range)["ignored_filters"] == json!([]), is_reached, "{sql}");
    }
}

#[test]
fn a_filter_means_the_groups_of_a_view_and_never_its_sums() {
    let total = |column, value| {
        shown(
            &tile("by_till", "cents", json!({})),
            &json!({ "filters": [{ "column": column, "value": value }] }),
        )
    };
    assert_eq!(total("till", "A"), "33");
    assert_eq!(total("cents", "30"), "30");
}

#[test]
fn ids_and_groups_are_no_numbers() {
    let sql =
        "SELECT cents + 9 AS size, MAX(cents) AS order_id, COUNT(*) AS n FROM sales GROUP BY 1";
    let shown = reading("", &json!({ "kind": "query", "sql": sql }), &berlin());
    assert_eq!(
        shown["content"]["table"]["columns"],
        json!([["size", false], ["order_id", false], ["n", true]])
    );
}

#[test]
fn a_span_may_be_the_whole_calendar_and_is_refused_if_it_is_none() {
    let dates = |first| json!({ "span": { "dates": { "first": first, "last": "0000-01-01" } } });
    assert_eq!(shown(&tile("sales", "cents", json!({})), &dates("9999-12-31")), "5426");
    let answer = ask(json!({ "read": { "tiles": [], "range": dates("2026-02-30") } }));
    assert_eq!(answer["problem"], "Expected a date such as 2026-01-31, found `2026-02-30`.");
}
