mod specs;

use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{Engine, Epoch, Position, Read, Timestamp};

use super::*;
use everview_sync::definitions;

const HOUR: i64 = 3_600_000;

/// Returns a shop whose orders take about a week.
fn shop(views: &str) -> Engine {
    let mut engine = Engine::default();
    engine.define(&definitions::parse(views).unwrap()).unwrap();
    let start = "2026-03-02T08:00:00Z".parse::<Timestamp>().unwrap();
    for (index, mut event) in (0..).zip(OrderStream::new(5).events().take(3_000)) {
        event.time = Some(start.plus_millis(index * 200_000));
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine
}

fn tile(kind: Kind, view: &str, column: Option<&str>, by: Option<&str>, reach: Reach) -> TileSpec {
    let column = column.map(Into::into);
    let by = by.map(Into::into);
    let measure = Measure { view: view.into(), column, by, per: Divisor::One };
    TileSpec { kind, measure, reach, size: Size::Medium, ..TileSpec::default() }
}

fn sql(text: &str) -> TileSpec {
    TileSpec { kind: Kind::Query, sql: text.into(), size: Size::Large, ..TileSpec::default() }
}

fn read_until(
    reader: &mut TileReader,
    engine: &mut Engine,
    tiles: &[TileSpec],
    is_due: bool,
) -> BoardReading {
    let question = TileQuestion::Read { tiles: tiles.into(), range: BoardRange::default() };
    match reader.answer(engine, &question, &mut || is_due) {
        TileAnswer::Reading(reading) => reading,
        other => panic!("{other:?}"),
    }
}

fn read(reader: &mut TileReader, engine: &mut Engine, tiles: &[TileSpec]) -> Vec<TileContent> {
    let reading = read_until(reader, engine, tiles, false);
    assert!(reading.is_complete);
    reading.tiles.into_iter().map(|tile| tile.content).collect()
}

fn shown(engine: &mut Engine, tile: TileSpec) -> TileContent {
    read(&mut TileReader::default(), engine, &[tile]).remove(0)
}

fn proposed(engine: &mut Engine, is_live: bool) -> Vec<TileSpec> {
    Outline::of(engine, is_live, None).proposed.tiles
}

#[test]
fn lines_reach_into_yesterday_just_after_midnight() {
    let mut engine = shop(VIEWS);
    let (last, _) = engine.log().latest_up_to(engine.position()).unwrap();
    let midnight = last.millis() - last.millis() % (24 * HOUR) - 24 * HOUR;
    for (hour, expected) in [(1, midnight - 24 * HOUR), (12, midnight)] {
        let at = engine.log().at_time(Timestamp::from_millis(midnight + hour * HOUR)).unwrap();
        engine.seek(at.position);
        let chart = tile(Kind::Lines, "orders", Some("total_cents"), None, Reach::Period);
        let TileContent::Lines { times, lines, .. } = shown(&mut engine, chart) else { panic!() };
        assert_eq!((times, lines[0].points[0].0), ((expected, midnight + 24 * HOUR), expected));
    }
}

#[test]
fn a_reader_that_has_been_elsewhere_answers_like_a_new_one() {
    let mut engine = shop(VIEWS);
    let mut tiles = proposed(&mut engine, true);
    tiles.extend(proposed(&mut engine, false));
    tiles.push(tile(Kind::Bars, "orders", Some("items"), Some("customer"), Reach::Period));
    let mut reader = TileReader::default();
    for position in [3_000, 2_990, 0, 1, 1_500, 1_501, 1_420, 2_700] {
        engine.seek(Position::new(position));
        let reading = read(&mut reader, &mut engine, &tiles);
        let new = read(&mut TileReader::default(), &mut engine, &tiles);
        assert_eq!(reading, new, "at {position}");
        assert!(
            !reading.iter().any(|shown| matches!(shown, TileContent::Problem(_))),
            "{reading:?}"
        );
    }
}

#[test]
fn after_the_first_reading_a_seek_reads_only_the_rows_that_differ() {
    let mut engine = shop(VIEWS);
    let mut reader = TileReader::default();
    let tiles = [tile(Kind::Lines, "orders", None, Some("status"), Reach::Total)];
    assert_eq!(
        read_until(&mut reader, &mut engine, &tiles, true).tiles[0].content,
        TileContent::Later
    );
    read(&mut reader, &mut engine, &tiles);
    engine.seek(Position::new(2_960));
    assert!(read_until(&mut reader, &mut engine, &tiles, true).is_complete);
}

#[test]
fn the_board_of_a_shop_is_about_its_revenue() {
    let tiles = proposed(&mut shop(VIEWS), true);
    let kinds: Vec<Kind> = tiles.iter().map(|tile| tile.kind).collect();
    let numbers = [Kind::Number, Kind::Lines, Kind::Number, Kind::Number];
    assert_eq!(kinds, [numbers, [Kind::Bars, Kind::Columns, Kind::Table, Kind::Bars]].concat());
    let revenue = tile(
        Kind::Lines,
        "revenue_by_region",
        Some("revenue_cents"),
        Some("region"),
        Reach::Period,
    );
    assert_eq!(tiles[1].measure, revenue.measure);
    assert_eq!(tiles[2].measure.per, Divisor::Column("orders".into()));
    assert_eq!(tiles[4].measure.by.as_deref(), Some("status"));
}

#[test]
fn any_views_get_a_board_whose_tiles_show_something() {
    let plain = "[views.last]\nkey = 'type'\non.'*'.set = { stream = 'subject' }";
    for views in [definitions::ANY_STREAM, plain] {
        let mut engine = shop(views);
        let tiles = proposed(&mut engine, false);
        let reading = read(&mut TileReader::default(), &mut engine, &tiles);
        assert!(3 <= tiles.len());
        assert!(
            !reading.iter().any(|shown| matches!(shown, TileContent::Problem(_))),
            "{reading:?}"
        );
    }
    assert_eq!(proposed(&mut Engine::default(), true), []);
}

#[test]
fn a_tile_says_what_it_lacks() {
    let mut engine = shop(VIEWS);
    let number = |view, column| tile(Kind::Number, view, Some(column), None, Reach::Total);
    for (tile, told) in [
        (number("gone", "items"), "no view `gone`"),
        (number("orders", "gone"), "no column `gone`"),
        (number("orders", "region"), "The query fails"),
        (tile(Kind::Table, "orders", Some("gone"), None, Reach::Total), "no column `gone`"),
        (tile(Kind::Lines, "top_customers", None, None, Reach::Period), "have no time"),
        (sql("SELECT * FROM gone"), "There are orders, revenue_by_region"),
        (sql("SELECT region,\n  gone FROM orders"), "in line 2"),
        (sql("SELECT 1 / (items - items) AS share FROM orders"), "zero"),
        (sql(" "), "Write a SELECT"),
    ] {
        let shown = shown(&mut engine, tile);
        assert!(
            matches!(&shown, TileContent::Problem(problem) if problem.contains(told)),
            "{shown:?}"
        );
    }
}

#[test]
fn a_query_has_the_rows_of_a_view_with_its_text_at_every_position() {
    let text =
        "SELECT o.region, COUNT(*) AS waiting, AVG(total_cents) AS mean, MAX(subject) AS last
        FROM orders o JOIN revenue_by_region r ON o.region = r.region GROUP BY o.region ORDER BY 1";
    let mut engine = shop(&format!("{VIEWS}\n[views.same]\nsql = '''{text}'''"));
    let tiles = [
        sql(text),
        TileSpec { size: Size::Large, ..tile(Kind::Table, "same", None, None, Reach::Total) },
    ];
    let mut reader = TileReader::default();
    for position in [3_000, 2_900, 1_400, 1_401, 0] {
        engine.seek(Position::new(position));
        let cells = |shown: TileContent| match shown {
            TileContent::Table(table) => {
                table.rows.into_iter().map(|row| row.cells).collect::<Vec<_>>()
            }
            other => panic!("{other:?}"),
        };
        let both: Vec<_> = read(&mut reader, &mut engine, &tiles).into_iter().map(cells).collect();
        assert_eq!((both[0].is_empty(), &both[0]), (position == 0, &both[1]));
    }
}

#[test]
fn a_figure_is_explained_by_its_last_events_and_a_query_by_its_rows() {
    let mut engine = shop(VIEWS);
    let bars =
        tile(Kind::Bars, "revenue_by_region", Some("revenue_cents"), Some("region"), Reach::Period);
    let bars = TileSpec { time: Some(TileTime::Events), ..bars };
    let TileContent::Bars { bars: mut figures, .. } = shown(&mut engine, bars.clone()) else {
        panic!()
    };
    let Figure { group, value, .. } = figures.remove(0);
    let mut explained = |tile, figure| {
        let question = TileQuestion::Why { tile, range: BoardRange::default(), figure };
        match TileReader::default().answer(&mut engine, &question, &mut || false) {
            TileAnswer::Why { why, .. } => why,
            other => panic!("{other:?}"),
        }
    };
    let changes = explained(bars, TileFigure::Group(group));
    let total = sql("SELECT SUM(total_cents) AS total FROM orders");
    let sources = explained(total, TileFigure::Cell { row: 0, column: "total".into() });

    assert_eq!(changes.value.parse().ok(), value);
    assert!(!changes.causes.is_empty());
    for cause in changes.causes {
        assert!(["OrderPaid", "OrderCancelled"].contains(&&*cause.event_type));
    }
    let largest =
        engine.query(&Read::new("orders").order("total_cents DESC").limit(1), None).unwrap();
    let row = &sources.contributions[0].rows[0];
    assert_eq!(row.key, largest.rows[0][0].to_string().trim_matches('\''));
    assert_eq!(row.view, "orders");
}

#[test]
fn an_alert_has_a_row_for_each_group_beyond_its_limit() {
    for (by, is_above, limit, rows) in [
        (Some("region"), true, 0, 4),
        (Some("region"), false, 0, 0),
        (None, true, 0, 1),
        (None, false, 5, 0),
    ] {
        let tile = tile(Kind::Bars, "orders", Some("total_cents"), by, Reach::Total);
        let url = "http://a/\"b".into();
        let threshold = Threshold { is_above, limit: limit.to_string(), url, title: String::new() };
        let question = TileQuestion::Alert { tile, range: BoardRange::default(), threshold };
        let added_to = |views: &str| match TileReader::default().answer(
            &mut shop(views),
            &question,
            &mut || false,
        ) {
            TileAnswer::Alert { name, toml } => (format!("{views}\n{toml}"), name),
            other => panic!("{other:?}"),
        };
        let (once, first) = added_to(VIEWS);
        let (twice, second) = added_to(&once);
        assert_ne!(first, second);
        assert_eq!(definitions::reactions::parse(&twice).unwrap().unwrap().len(), 2);
        assert_eq!(shop(&twice).view(&second).unwrap().len().min(4), rows);
    }
}

#[test]
fn periods_follow_the_calendar() {
    let time = |text: &str| text.parse::<Timestamp>().unwrap().millis();
    let now = time("2024-03-31T15:20:00Z");
    assert_eq!(Period::Week.start(now), time("2024-03-25"));
    assert_eq!(
        (Period::Month.start(now), Period::Month.end(now)),
        (time("2024-03-01"), time("2024-04-01"))
    );
    assert_eq!(Period::Month.earlier(now), time("2024-03-01") - 1);
    assert_eq!(Period::Year.end(now), time("2025-01-01"));
    assert_eq!(Period::Day.earlier(time("1969-12-31T01:00:00Z")), time("1969-12-30T01:00:00Z"));
}

#[test]
fn boards_need_names_of_their_own() {
    let board = |name: &str| BoardSpec { name: name.into(), ..BoardSpec::default() };
    assert_eq!(BoardSpec::check(&[board("a"), board("b")]), Ok(()));
    assert_eq!(BoardSpec::check(&[board("a"), board("a")]), Err(BoardsError::Repeated("a".into())));
    assert_eq!(BoardSpec::check(&[board(" ")]), Err(BoardsError::Name(0)));
    let full = BoardSpec { tiles: vec![TileSpec::default(); 25], ..board("a") };
    assert_eq!(BoardSpec::check(&[full]), Err(BoardsError::Tiles(25)));
}
