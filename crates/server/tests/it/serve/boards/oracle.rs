//! Every number of every proposed tile equals what SQLite computes from the events, in a tab and on a node.
//!
//! SQLite does not run the `SELECT`s of the tiles, but has its own account of what each view means.

mod narrowed;

use everview_core::{Engine, Epoch, NewEvent, Rng, Timestamp};
use everview_protocol::board::{
    BoardSpec, Divisor, Figure, Kind, Reach, TileAnswer, TileContent, TileReader, TileSpec,
    TileTable, TileTime,
};
use everview_sync::definitions;
use rusqlite::types::Value as Cell;
use rusqlite::{Connection, params};
use serde_json::{Value, json};

use crate::serve::Node;

const HOUR: i64 = 3_600_000;
const DAY: i64 = 24 * HOUR;

/// The last millisecond of a minute, in the afternoon of all the time zones here.
const NOW: i64 = 20_500 * DAY + 15 * HOUR + 59_999;

/// Views with a time in their rows.
const SHOP: &str = r#"
[views.orders]
key = "subject"
columns.status = { default = "'open'" }
on.Placed.set = { region = "data.region", placed_at = "time" }
on.Added.add = { total_cents = "data.cents" }
on.Paid.set = { status = "'paid'" }
[views.revenue]
sql = "SELECT region, COUNT(*) AS paid, SUM(total_cents) AS revenue_cents FROM orders WHERE status = 'paid' GROUP BY 1"
"#;

/// A view without one.
const TILLS: &str = r#"
[views.tills]
key = "data.region"
on.Added.add = { cents = "data.cents", items = "1" }
"#;

/// Each view, and as `dated_…` the things that it adds up, each with its time `t`.
const SCHEMA: &str = "
CREATE TABLE events (id PRIMARY KEY, type, subject, t, region, cents);
CREATE VIEW dated_orders AS SELECT subject, iif(max(type = 'Paid'), 'paid', 'open') AS status, region,
    min(t) FILTER (WHERE type = 'Placed') AS t, sum(cents) FILTER (WHERE type = 'Added') AS total_cents FROM events GROUP BY 1;
CREATE VIEW orders AS SELECT subject, status, region, strftime('%Y-%m-%dT%H:%M:%fZ', t / 1000.0, 'unixepoch') AS placed_at,
    total_cents FROM dated_orders;
CREATE VIEW dated_revenue AS SELECT region, 1 AS paid, total_cents AS revenue_cents, t FROM dated_orders WHERE status = 'paid';
CREATE VIEW revenue AS SELECT region, sum(paid) AS paid, sum(revenue_cents) AS revenue_cents FROM dated_revenue GROUP BY 1;
CREATE VIEW dated_tills AS SELECT region, cents, 1 AS items, t FROM events WHERE type = 'Added';
CREATE VIEW tills AS SELECT region, sum(cents) AS cents, sum(items) AS items FROM dated_tills GROUP BY 1;";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Untidy {
    Shuffled,
    ImportedTwice,
    Quiet,
    LongerThanWindow,
}

/// Returns a week of orders by time. Each has events on several days, and one a clock that is a year ahead.
fn orders(rng: &mut Rng, shop: &str, end: i64) -> Vec<NewEvent> {
    let mut events = Vec::new();
    for order in 0..150 {
        let region = ["north", "south", "o'er", "west", "east"][order % 5];
        let placed = if order == 7 {
            end + 365 * DAY
        } else {
            end - rng.below(7 * 96).cast_signed() * HOUR / 4 - 59_999
        };
        for (step, event_type) in
            (0..2 + rng.below(4).cast_signed()).zip(["Placed", "Added", "Paid", "Added", "Added"])
        {
            events.push(NewEvent {
                id: format!("{shop}-{order}-{step}"),
                source: "/shop".into(),
                event_type: event_type.into(),
                subject: format!("{shop}-{order}"),
                time: Some(Timestamp::from_millis((placed + step * 9 * HOUR).min(end.max(placed)))),
                data: json!({ "region": region, "cents": rng.below(90_000).cast_signed() - 5_000 })
                    .to_string(),
                attributes: Vec::new(),
            });
        }
    }
    events.sort_by_key(|event| event.time);
    events
}

fn log(untidy: Untidy, rng: &mut Rng) -> Vec<NewEvent> {
    let mut events = orders(rng, "a", if untidy == Untidy::Quiet { NOW - 5 * DAY } else { NOW });
    if untidy == Untidy::Shuffled {
        events.sort_by_cached_key(|_| rng.below(u64::MAX));
    } else if untidy == Untidy::ImportedTwice {
        events.extend([orders(rng, "b", NOW), events.clone()].concat());
    }
    events
}

fn rows(sqlite: &Connection, sql: &str) -> Vec<Vec<String>> {
    let mut statement = sqlite.prepare(sql).unwrap();
    let width = statement.column_count();
    let text = |cell| match cell {
        Cell::Integer(number) => number.to_string(),
        Cell::Real(number) => number.to_string(),
        Cell::Text(text) => text,
        Cell::Null | Cell::Blob(_) => "–".into(),
    };
    let rows = statement.query_map([], |row| (0..width).map(|at| row.get(at).map(text)).collect());
    rows.unwrap().map(Result::unwrap).collect()
}

struct Oracle {
    sqlite: Connection,
    midnight: i64,
}

impl Oracle {
    fn new(events: &[NewEvent], ahead_minutes: i64) -> Self {
        let sqlite = Connection::open_in_memory().unwrap();
        sqlite.execute_batch(SCHEMA).unwrap();
        for it in events {
            let insert = "INSERT OR IGNORE INTO events VALUES (?1, ?2, ?3, ?4, ?5 ->> 'region', ?5 ->> 'cents')";
            sqlite
                .execute(
                    insert,
                    params![
                        it.id,
                        it.event_type,
                        it.subject,
                        it.time.map(Timestamp::millis),
                        it.data
                    ],
                )
                .unwrap();
        }
        Self { sqlite, midnight: NOW - NOW % DAY - ahead_minutes * 60_000 }
    }

    /// Returns the groups with their values, the largest first.
    fn groups(&self, tile: &TileSpec, times: Option<[i64; 2]>) -> Vec<(String, Option<f64>)> {
        let view = &tile.measure.view;
        let column = tile.measure.column.as_deref().unwrap_or("1");
        let value = match &tile.measure.per {
            Divisor::One => format!("total({column})"),
            Divisor::Rows => format!("avg({column})"),
            Divisor::Column(other) => format!("total({column}) / sum({other})"),
        };
        let from = times.map_or(view.clone(), |[from, to]| {
            format!("dated_{view} WHERE t >= {from} AND t < {to}")
        });
        let sql = format!(
            "SELECT {}, {value} FROM {from} GROUP BY 1 ORDER BY 2 DESC, 1",
            tile.split_by().unwrap_or("''")
        );
        rows(&self.sqlite, &sql)
            .into_iter()
            .map(|row| (row[0].clone(), row[1].parse().ok()))
            .collect()
    }

    fn check_value(
        &self,
        tile: &TileSpec,
        figure: &Figure,
        times: Option<[i64; 2]>,
        shown: Option<f64>,
    ) {
        let name = figure.group.clone().unwrap_or_default();
        let found =
            self.groups(tile, times).into_iter().find(|group| group.0 == name).and_then(|it| it.1);
        let expected = found.or((tile.measure.per == Divisor::One).then_some(0.0));
        let rounded = |value: Option<f64>| value.map(|value| format!("{value:.6}"));
        assert_eq!(rounded(shown), rounded(expected), "{tile:?} {name} {times:?}");
    }

    /// Checks the small curve of a number. Its values are from so many milliseconds before their points.
    fn check_curve(&self, tile: &TileSpec, figure: &Figure, points: &[(i64, f64)], back: i64) {
        for &(time, value) in points.iter().filter(|point| point.0 < NOW) {
            let is_sum = tile.measure.per == Divisor::One;
            let times = if is_sum { [self.midnight, time] } else { [time, time + HOUR] };
            self.check_value(tile, figure, Some(times.map(|it| it - back)), Some(value));
        }
    }

    fn check(&self, tile: &TileSpec, content: &TileContent) {
        let midnight = self.midnight;
        let range = (tile.reach != Reach::Total).then_some([midnight, midnight + DAY]);
        match content {
            TileContent::Number { line, earlier, before } => {
                self.check_value(tile, &line.figure, range, line.figure.value);
                if range.is_some() {
                    self.check_value(
                        tile,
                        &line.figure,
                        Some([midnight - DAY, NOW + 1 - DAY]),
                        *earlier,
                    );
                }
                self.check_curve(tile, &line.figure, &line.points, 0);
                self.check_curve(tile, &line.figure, before, DAY);
            }
            TileContent::Lines { times, window_ms, lines, .. } => {
                let mut largest = self.groups(tile, Some([times.0, midnight + DAY]));
                largest.truncate(4);
                largest.sort_by_key(|group| group.0.clone());
                assert!(
                    lines
                        .iter()
                        .map(|it| (it.figure.group.clone().unwrap(), it.figure.value))
                        .eq(largest)
                );
                for line in lines {
                    assert_eq!(
                        Some(line.points.iter().map(|point| point.1).sum()),
                        line.figure.value
                    );
                    for (time, value) in &line.points {
                        self.check_value(
                            tile,
                            &line.figure,
                            Some([*time, time + window_ms.unwrap()]),
                            Some(*value),
                        );
                    }
                }
            }
            TileContent::Columns(columns) => {
                assert!(7 <= columns.len());
                for (back, (start, figure)) in (0..).zip(columns.iter().rev()) {
                    assert_eq!(*start, midnight - back * DAY);
                    self.check_value(tile, figure, Some([*start, start + DAY]), figure.value);
                }
            }
            TileContent::Bars { bars, .. } => {
                let shown: Vec<_> =
                    bars.iter().map(|it| (it.group.clone().unwrap(), it.value)).collect();
                assert_eq!(shown, self.groups(tile, range));
            }
            TileContent::Table(TileTable { rows, total, .. }) => {
                let order = tile.measure.column.as_deref().unwrap_or("NULL");
                let of_view =
                    format!("SELECT * FROM {} ORDER BY {order} DESC, 1", tile.measure.view);
                let expected = self::rows(
                    &self.sqlite,
                    if tile.kind == Kind::Query { &tile.sql } else { &of_view },
                );
                assert_eq!(
                    rows.iter().map(|row| row.cells.clone()).collect::<Vec<_>>(),
                    expected[..rows.len().max(1)]
                );
                assert_eq!(*total, expected.len() as u64);
            }
            other => panic!("{tile:?}: {other:?}"),
        }
    }
}

fn node_with(views: &str, events: &[NewEvent], untidy: Untidy) -> Node {
    let mut node = Node::without_definitions();
    assert_eq!(node.put("/definitions", views).0, 202);
    node.restart_with(|server| server.memory(64 << 20));
    let post = |events: &[NewEvent]| {
        let lines: String = events.iter().map(|event| event.to_json() + "\n").collect();
        let (status, response) =
            node.post_with("/events", &lines, |it| it.content_type("application/x-ndjson"));
        assert!(status < 300, "{response}");
    };
    events.chunks(100).for_each(post);
    if untidy == Untidy::LongerThanWindow {
        // Events that no view reads push the orders out of the node's memory.
        let mut rng = Rng::new(1);
        let mut filler = |id: usize| NewEvent {
            id: format!("filler-{id}"),
            event_type: "Noted".into(),
            data: json!([(); 32].map(|()| [(); 3].map(|()| rng.below(u64::MAX)))).to_string(),
            ..events[id % events.len()].clone()
        };
        (0..9_000).map(&mut filler).collect::<Vec<_>>().chunks(250).for_each(post);
    }
    node
}

fn check(untidy: Untidy) {
    let seeds = if std::env::var_os("EVERVIEW_FULL").is_some() { 12 } else { 2 };
    for (seed, views) in (0..seeds).zip([SHOP, TILLS].into_iter().cycle()) {
        println!("seed {seed}");
        let mut rng = Rng::new(seed);
        let events = log(untidy, &mut rng);
        let ahead_minutes = rng.below(24).cast_signed() * 15 - 120;
        let oracle = Oracle::new(&events, ahead_minutes);
        let node = node_with(views, &events, untidy);
        let mut tab = Engine::default();
        tab.define(&definitions::parse(views).unwrap()).unwrap();
        // The engine refuses those that come a second time.
        assert!(
            400 < events.iter().filter(|event| tab.append(Epoch::new(1), event).is_ok()).count()
        );
        let mut in_tab = |question: &Value| {
            TileReader::default().answer(
                &mut tab,
                &serde_json::from_value(question.clone()).unwrap(),
                &mut || false,
            )
        };
        let on_node = |question: &Value| {
            serde_json::from_value(node.post("/boards/tiles", &question.to_string()).1).unwrap()
        };
        for is_live in [true, false] {
            let question = json!({ "outline": { "is_live": is_live, "clock_ms": NOW } });
            let TileAnswer::Outline(outline) = in_tab(&question) else { panic!() };
            let BoardSpec { tiles, period, .. } = outline.proposed;
            assert!(tiles.iter().any(|tile| tile.kind == Kind::Lines), "{tiles:?}");
            assert_eq!(tiles[0].reach == Reach::Period, is_live && untidy != Untidy::Quiet);
            let range =
                json!({ "period": period, "clock_ms": NOW, "ahead_minutes": ahead_minutes });
            let question = json!({ "read": { "tiles": tiles, "range": range } });
            for (answer, has_forgotten) in [
                (in_tab(&question), false),
                (on_node(&question), untidy == Untidy::LongerThanWindow),
            ] {
                let TileAnswer::Reading(reading) = answer else { panic!("{answer:?}") };
                for (tile, shown) in tiles.iter().zip(reading.tiles) {
                    if has_forgotten && shown.time == Some(TileTime::Events) {
                        assert!(
                            matches!(shown.content, TileContent::Problem(it) if it.contains("needs all events"))
                        );
                    } else {
                        oracle.check(tile, &shown.content);
                    }
                }
            }
        }
    }
}

#[test]
fn tiles_of_a_shuffled_log_equal_sqlite() {
    check(Untidy::Shuffled);
}

#[test]
fn tiles_of_a_log_that_was_imported_twice_equal_sqlite() {
    check(Untidy::ImportedTwice);
}

#[test]
fn tiles_of_a_quiet_log_equal_sqlite() {
    check(Untidy::Quiet);
}

#[test]
fn tiles_of_a_log_longer_than_the_window_equal_sqlite_or_say_what_they_lack() {
    check(Untidy::LongerThanWindow);
}
