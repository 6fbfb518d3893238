//! With a reader's filters and range, every figure, its Why and its CSV equal what SQLite computes.
//!
//! SQLite filters the sales first and groups them afterwards, and finds days by their local dates.

use everview_core::{Engine, Epoch, NewEvent, Position, Rng, Timestamp};
use everview_protocol::board::{TileAnswer, TileContent, TileReader, TileReading};
use everview_sync::definitions;
use rusqlite::{Connection, params};
use serde_json::{Value, json};

use super::{DAY, HOUR, Untidy, node_with, rows};

/// On 29 March 2026, Berlin's clocks go forward.
const SUMMER: i64 = 20_541 * DAY + HOUR;
const NOW: i64 = SUMMER + 2 * DAY + 14 * HOUR + 59_999;

const VIEWS: &str = r#"
[views.sales]
key = "subject"
on.Sold.set = { region = "data.region", till = "data.till", gift = "data.gift", cents = "data.cents", sold_at = "time" }
[views.tills]
key = "data.till"
on.Sold.add = { cents = "data.cents" }
[views.revenue]
sql = "SELECT region, SUM(cents) AS cents FROM sales s WHERE s.cents > 500 OR s.cents < 0 GROUP BY 1"
[views.best]
sql = """SELECT till, SUM(cents) AS cents FROM sales -- the 'best' (tills
WHERE cents > 500 OR cents < 0 GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 2;"""
[views.doubled]
sql = "SELECT t.till, 2 * t.cents AS cents FROM best AS t"
"#;

const JOIN: &str = "SELECT t.till, COUNT(*) AS n FROM tills t LEFT JOIN sales s ON s.till = t.till GROUP BY 1 ORDER BY 1";

fn pick<T: Clone>(rng: &mut Rng, all: &[T]) -> T {
    all[usize::try_from(rng.below(all.len() as u64)).unwrap()].clone()
}

fn some_value(rng: &mut Rng, column: &str) -> Value {
    let all = match column {
        "region" => json!([null, "", "o'er \"there\"", "x') OR (1=1 -- :from"]),
        "till" => json!([537_632, -1, 2.5, "007"]),
        _ => json!([true, false, null]),
    };
    pick(rng, all.as_array().unwrap())
}

fn sales(rng: &mut Rng) -> Vec<NewEvent> {
    let sale = |id: u32| {
        let mut data = json!({ "cents": rng.below(9_000).cast_signed() - 1_000 });
        for column in ["region", "till", "gift"] {
            data[column] = some_value(rng, column);
        }
        let days = pick(rng, &[3, 15, 200]);
        let time = NOW - 59_999 - rng.below(days * 48).cast_signed() * HOUR / 2;
        NewEvent {
            id: id.to_string(),
            source: "/shop".into(),
            event_type: "Sold".into(),
            subject: format!("sale-{id}"),
            time: Some(Timestamp::from_millis(time)),
            data: data.to_string(),
            attributes: Vec::new(),
        }
    };
    (0..600).map(sale).collect()
}

/// A reader's choices, and SQLite with the sales that they keep.
struct ReaderCase {
    range: Value,
    sqlite: Connection,
    /// The columns of the filters that `tills` lacks.
    foreign_columns: Vec<&'static str>,
}

impl ReaderCase {
    fn new(rng: &mut Rng, events: &[NewEvent]) -> Self {
        let sqlite = Connection::open_in_memory().unwrap();
        sqlite
            .execute_batch("CREATE TABLE events (t, data); CREATE TABLE filters (name, value)")
            .unwrap();
        for event in events {
            sqlite
                .execute(
                    "INSERT INTO events VALUES (?1, ?2)",
                    params![event.time.map(Timestamp::millis), event.data],
                )
                .unwrap();
        }
        let mut filters = Vec::new();
        let mut foreign_columns = Vec::new();
        for column in ["gift", "region", "region", "till"] {
            let value = some_value(rng, column);
            if rng.below(3) == 0 {
                sqlite
                    .execute("INSERT INTO filters VALUES (?1, ?2)", [column, &value.to_string()])
                    .unwrap();
                let text = value
                    .as_str()
                    .map_or_else(|| value.to_string().replace("null", "–"), Into::into);
                filters.push(json!({ "column": column, "value": text }));
                foreign_columns.extend((column != "till").then_some(column));
            }
        }
        foreign_columns.dedup();
        let berlin = format!("iif(t < {SUMMER}, 60, 120)");
        let (zone, ahead) =
            pick(rng, &[("UTC", "0"), ("Asia/Kolkata", "330"), ("Europe/Berlin", berlin.as_str())]);
        let (span, within, before) = some_span(rng);
        let kept = "NOT EXISTS (SELECT 1 FROM filters f WHERE data -> f.name NOT IN (SELECT value FROM filters WHERE name = f.name)";
        let views = format!(
            "CREATE VIEW sold AS SELECT *, data ->> 'region' AS region, data ->> 'till' AS till, data ->> 'cents' AS cents,
                datetime(t / 1000 + 60 * {ahead}, 'unixepoch') AS local FROM events;
            CREATE VIEW sales AS SELECT * FROM sold WHERE {within} AND {kept});
            CREATE VIEW earlier AS SELECT * FROM sold WHERE {before} AND {kept});
            CREATE VIEW older AS SELECT * FROM sold WHERE NOT ({within} OR {before}) AND t < {NOW} - 100 * {DAY};
            CREATE VIEW tills AS SELECT * FROM sold WHERE {within} AND {kept} AND f.name = 'till');
            CREATE VIEW revenue AS SELECT * FROM sales WHERE cents NOT BETWEEN 0 AND 500;
            CREATE VIEW ranked AS SELECT till, sum(cents) AS cents FROM sold WHERE {within} AND {kept} AND f.name <> 'till')
                AND cents NOT BETWEEN 0 AND 500 GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 2;
            CREATE VIEW best AS SELECT * FROM ranked WHERE till IN (SELECT till FROM tills) ORDER BY 2 DESC, 1;
            CREATE VIEW clock AS SELECT datetime(t / 1000 + 60 * {ahead}, 'unixepoch') AS now FROM (SELECT {NOW} AS t);"
        );
        sqlite.execute_batch(&views).unwrap();
        let range = json!({ "period": "day", "clock_ms": NOW, "zone": zone, "span": span, "filters": filters });
        Self { range, sqlite, foreign_columns }
    }

    fn number(&self, sql: &str) -> Option<f64> {
        rows(&self.sqlite, sql)[0][0].parse().ok()
    }

    /// Checks that each point has the sales up to the next one, and that none is missing.
    fn check_points(&self, points: &[(i64, f64)]) {
        let ends = points.iter().skip(1).map(|point| point.0).chain([i64::MAX]);
        for ((start, value), end) in points.iter().zip(ends) {
            let sql = format!("SELECT total(cents) FROM sales WHERE t >= {start} AND t < {end}");
            assert_eq!(Some(*value), self.number(&sql), "{sql}");
        }
        assert_eq!(
            Some(points.iter().map(|point| point.1).sum()),
            self.number("SELECT total(cents) FROM sales")
        );
    }

    fn check(&self, shown: &TileReading, sql: &str) {
        let text = |value: Option<f64>| value.unwrap().to_string();
        let found: Vec<Vec<String>> = match &shown.content {
            TileContent::Number { line, earlier, .. } => {
                vec![vec![text(line.figure.value), earlier.map_or("–".into(), |it| it.to_string())]]
            }
            TileContent::Bars { bars, .. } => {
                bars.iter().map(|bar| vec![bar.group.clone().unwrap(), text(bar.value)]).collect()
            }
            TileContent::Table(table) => table.rows.iter().map(|row| row.cells.clone()).collect(),
            TileContent::Lines { lines, .. } => return self.check_points(&lines[0].points),
            TileContent::Columns(columns) => {
                let points = columns.iter().map(|(start, figure)| (*start, figure.value.unwrap()));
                return self.check_points(&points.collect::<Vec<_>>());
            }
            other => panic!("{other:?}: {}", shown.sql),
        };
        assert_eq!(found, rows(&self.sqlite, sql), "{}", shown.sql);
    }
}

/// Returns a span, with SQLite's conditions for it and for the times with which it is compared.
fn some_span(rng: &mut Rng) -> (Value, String, String) {
    let back = |days: u64| format!("(SELECT datetime(now, '-{days} days') FROM clock)");
    let dates = |first: &str, last: &str, days: u64| {
        (
            json!({ "dates": { "first": first, "last": last } }),
            format!("date(local) BETWEEN '{first}' AND '{last}'"),
            format!("date(local, '{days} days') BETWEEN '{first}' AND '{last}'"),
        )
    };
    let last_days = |days: u64| {
        (
            json!({ "last_days": days }),
            format!("date(local) > date({})", back(days)),
            format!("date(local) > date({}) AND local <= {}", back(2 * days), back(days)),
        )
    };
    pick(
        rng,
        &[
            (Value::Null, "1".into(), "0".into()),
            (
                json!({ "last_hours": 24 }),
                format!("({NOW} - t) / {DAY} = 0"),
                format!("({NOW} - t) / {DAY} = 1"),
            ),
            last_days(7),
            last_days(30),
            dates("2026-03-29", "2026-03-29", 1),
            dates("2025-12-03", "2026-03-25", 113),
        ],
    )
}

fn tile(kind: &str, view: &str, by: Option<&str>) -> Value {
    let reach = if matches!(kind, "lines" | "columns") { "each_period" } else { "total" };
    json!({ "kind": kind, "size": "wide", "reach": reach, "measure": { "view": view, "column": "cents", "by": by } })
}

/// Returns tiles, each with SQLite's `SELECT` of its figures.
fn tiles(has_span: bool) -> Vec<(Value, &'static str)> {
    let mut all = vec![
        (
            tile("bars", "revenue", Some("region")),
            "SELECT region, sum(cents) FROM revenue GROUP BY 1 ORDER BY 2 DESC, 1",
        ),
        (
            tile("table", "revenue", None),
            "SELECT region, sum(cents) FROM revenue GROUP BY 1 ORDER BY 2 DESC, 1",
        ),
        (
            tile("bars", "tills", Some("till")),
            "SELECT till, sum(cents) FROM tills GROUP BY 1 ORDER BY 2 DESC, 1",
        ),
        (
            json!({ "kind": "table", "size": "wide", "measure": { "view": "best" } }),
            "SELECT * FROM best",
        ),
        (tile("table", "doubled", None), "SELECT till, 2 * cents FROM best ORDER BY 2 DESC, 1"),
        (
            json!({ "kind": "query", "size": "wide", "sql": JOIN }),
            "SELECT till, count(*) FROM sales GROUP BY 1 ORDER BY 1",
        ),
        (tile("lines", "sales", None), ""),
    ];
    if has_span {
        all.push((
            tile("number", "sales", None),
            "SELECT total(cents), (SELECT (SELECT total(cents) FROM earlier) FROM older LIMIT 1) FROM sales",
        ));
        all.push((tile("columns", "sales", None), ""));
    } else {
        all.push((tile("number", "doubled", None), "SELECT 2 * total(cents), NULL FROM best"));
    }
    all
}

fn check(case: &ReaderCase, ask: &mut dyn FnMut(Value) -> TileAnswer) {
    let range = &case.range;
    let (tiles, selects): (Vec<_>, Vec<_>) = tiles(!range["span"].is_null()).into_iter().unzip();
    let answer = ask(json!({ "read": { "tiles": tiles, "range": range } }));
    let TileAnswer::Reading(reading) = answer else { panic!("{answer:?}") };
    for ((tile, sql), shown) in tiles.iter().zip(selects).zip(&reading.tiles) {
        case.check(shown, sql);
        let ignored: &[&str] =
            if tile["measure"]["view"] == "tills" { &case.foreign_columns } else { &[] };
        assert_eq!(shown.ignored_filters, ignored, "{tile}");
    }

    let mut why = |tile: &Value, figure: Value| match ask(
        json!({ "why": { "tile": tile, "range": range, "figure": figure } }),
    ) {
        TileAnswer::Why { why, .. } => {
            vec![why.value, (why.contributions.len() as u64 + why.rest).to_string()]
        }
        other => panic!("{other:?}"),
    };
    let groups = rows(
        &case.sqlite,
        "SELECT region, sum(cents), count(*) FROM revenue GROUP BY 1 ORDER BY 2 DESC, 1",
    );
    let is_narrowed = !range["span"].is_null() || range["filters"] != json!([]);
    for (row, group) in groups.iter().enumerate() {
        // Without a filter or range, a bar is one row of the view, which has a Why of its own.
        let listed = if is_narrowed { &group[2] } else { "1" };
        assert_eq!(why(&tiles[0], json!({ "group": group[0] })), [&group[1], listed]);
        if reading.tiles[1].is_recomputed {
            assert_eq!(
                why(&tiles[1], json!({ "cell": { "row": row, "column": "cents" } })),
                group[1..]
            );
        }
    }

    let mut csv = |tile: &Value| match ask(json!({ "csv": { "tile": tile, "range": range } })) {
        TileAnswer::Csv(text) => text.lines().map(String::from).collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };
    let lines = rows(
        &case.sqlite,
        "SELECT till || ',' || sum(cents) FROM tills GROUP BY till ORDER BY sum(cents) DESC, till",
    );
    assert_eq!(csv(&tiles[2]), [vec!["till,cents".to_owned()], lines.concat()].concat());
    assert_eq!(
        csv(&tile("table", "sales", None)).len(),
        1 + rows(&case.sqlite, "SELECT t FROM sales").len()
    );
}

#[test]
fn tiles_with_filters_and_ranges_equal_sqlite_at_any_position() {
    let events = sales(&mut Rng::new(1));
    let node = node_with(VIEWS, &events, Untidy::Shuffled);
    let mut tab = Engine::default();
    tab.define(&definitions::parse(VIEWS).unwrap()).unwrap();
    for event in &events {
        tab.append(Epoch::new(1), event).unwrap();
    }
    let mut reader = TileReader::default();
    for seed in 0..if std::env::var_os("EVERVIEW_FULL").is_some() { 200 } else { 20 } {
        let mut rng = Rng::new(seed);
        let position = pick(&mut rng, &[events.len(), 300]);
        let case = ReaderCase::new(&mut rng, &events[..position]);
        println!("seed {seed}: {}", case.range);
        tab.seek(Position::new(position as u64));
        check(&case, &mut |question| {
            reader.answer(&mut tab, &serde_json::from_value(question).unwrap(), &mut || false)
        });
        let path = format!("/boards/tiles?at={position}");
        check(&case, &mut |question| {
            serde_json::from_value(node.post(&path, &question.to_string()).1).unwrap()
        });
    }
}
