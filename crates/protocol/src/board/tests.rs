#![expect(deprecated, reason = "a release offered it")]

mod specs;

use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{Engine, Epoch, Position, Read, Timestamp};

use super::*;
use crate::definitions;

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

fn tile(kind: Kind, view: &str, column: Option<&str>, by: Option<&str>, reach: Reach) -> Tile {
    let column = column.map(Into::into);
    let by = by.map(Into::into);
    let measure = Measure { view: view.into(), column, by, per: Divisor::One };
    Tile { kind, measure, reach, size: Size::Medium, ..Tile::default() }
}

fn sql(text: &str) -> Tile {
    Tile { kind: Kind::Query, sql: text.into(), size: Size::Large, ..Tile::default() }
}

fn read_once(
    reader: &mut BoardReader,
    engine: &mut Engine,
    tiles: &[Tile],
    effort: Effort,
) -> Reading {
    let query = BoardQuery { tiles: tiles.into(), is_thorough: true, ..BoardQuery::default() };
    match reader.answer(engine, &Question::Read(query), effort) {
        BoardAnswer::Reading(reading) => reading,
        other => panic!("{other:?}"),
    }
}

fn read(reader: &mut BoardReader, engine: &mut Engine, tiles: &[Tile]) -> Reading {
    read_once(reader, engine, tiles, Effort::Unbounded);
    assert!(!reader.work(engine, &mut || false));
    let reading = read_once(reader, engine, tiles, Effort::Unbounded);
    assert!(reading.is_complete);
    reading
}

fn shown(engine: &mut Engine, tile: Tile) -> TileContent {
    read(&mut BoardReader::default(), engine, &[tile]).tiles.remove(0)
}

fn proposed(engine: &mut Engine, is_live: bool) -> Vec<Tile> {
    match BoardReader::default().answer(engine, &Question::Outline { is_live }, Effort::Unbounded) {
        BoardAnswer::Outline(outline) => outline.proposed.tiles,
        other => panic!("{other:?}"),
    }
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
    let mut reader = BoardReader::default();
    for position in [3_000, 2_990, 0, 1, 1_500, 1_501, 1_420, 2_700] {
        engine.seek(Position::new(position));
        let reading = read(&mut reader, &mut engine, &tiles);
        let new = read(&mut BoardReader::default(), &mut engine, &tiles);
        assert_eq!(reading.tiles, new.tiles, "at {position}");
        assert!(
            !reading.tiles.iter().any(|shown| matches!(shown, TileContent::Problem(_))),
            "{reading:?}"
        );
        reader.work_ahead(&mut engine, &mut || false);
    }
}

#[test]
fn after_the_first_reading_a_seek_reads_only_the_rows_that_differ() {
    let mut engine = shop(VIEWS);
    let mut reader = BoardReader::default();
    let tiles = [tile(Kind::Lines, "orders", None, Some("status"), Reach::Total)];
    assert_eq!(
        read_once(&mut reader, &mut engine, &tiles, Effort::Rows(50)).tiles,
        [TileContent::Later]
    );
    read(&mut reader, &mut engine, &tiles);
    engine.seek(Position::new(2_960));
    assert!(read_once(&mut reader, &mut engine, &tiles, Effort::Rows(50)).is_complete);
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
        let reading = read(&mut BoardReader::default(), &mut engine, &tiles);
        assert!(3 <= tiles.len());
        assert!(
            !reading.tiles.iter().any(|shown| matches!(shown, TileContent::Problem(_))),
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
        Tile { size: Size::Large, ..tile(Kind::Table, "same", None, None, Reach::Total) },
    ];
    let mut reader = BoardReader::default();
    for position in [3_000, 2_900, 1_400, 1_401, 0] {
        engine.seek(Position::new(position));
        let cells = |shown: TileContent| match shown {
            TileContent::Table(table) => {
                table.rows.into_iter().map(|row| row.cells).collect::<Vec<_>>()
            }
            other => panic!("{other:?}"),
        };
        let both: Vec<_> =
            read(&mut reader, &mut engine, &tiles).tiles.into_iter().map(cells).collect();
        assert_eq!((both[0].is_empty(), &both[0]), (position == 0, &both[1]));
    }
}

#[test]
fn a_figure_is_explained_by_its_last_events_and_a_query_by_its_rows() {
    let mut engine = shop(VIEWS);
    let bars =
        tile(Kind::Bars, "revenue_by_region", Some("revenue_cents"), Some("region"), Reach::Total);
    let measure = bars.measure.clone();
    let TileContent::Bars { mut bars, .. } = shown(&mut engine, bars) else { panic!() };
    let Figure { group, positions, value, .. } = bars.remove(0);
    let mut explained =
        |question| match BoardReader::default().answer(&mut engine, &question, Effort::Unbounded) {
            BoardAnswer::Explanation(explanation) => explanation,
            other => panic!("{other:?}"),
        };
    let changes = explained(Question::Changes { measure, group, positions });
    let text = "SELECT SUM(total_cents) AS total FROM orders".into();
    let sources = explained(Question::Sources { sql: text, row: 0, column: "total".into() });

    assert_eq!(changes.sum, value);
    assert!(!changes.parts.is_empty());
    for part in changes.parts {
        let event = engine.log().get(Position::new(part.position.unwrap())).unwrap();
        assert!(["OrderPaid", "OrderCancelled"].contains(&event.event_type));
    }
    let largest =
        engine.query(&Read::new("orders").order("total_cents DESC").limit(1), None).unwrap();
    assert_eq!(sources.parts[0].name, largest.rows[0][0].to_string().trim_matches('\''));
    assert_eq!(sources.parts[0].cell, Some(("orders".into(), Some("total_cents".into()))));
}

#[test]
fn an_alert_has_a_row_for_each_group_beyond_its_limit() {
    for (by, is_above, limit, rows) in [
        (Some("region"), true, 0, 4),
        (Some("region"), false, 0, 0),
        (None, true, 0, 1),
        (None, false, 5, 0),
    ] {
        let measure = tile(Kind::Bars, "orders", Some("total_cents"), by, Reach::Total).measure;
        let alert =
            Alert { measure, is_above, limit: limit.into(), address: "http://a/\"b".into() };
        let (once, first) = alert.added_to(VIEWS);
        let (twice, second) = alert.added_to(&once);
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
    let board = |name: &str| Board { name: name.into(), ..Board::default() };
    assert_eq!(check(&[board("a"), board("b")]), Ok(()));
    assert_eq!(check(&[board("a"), board("a")]), Err(BoardsError::Repeated("a".into())));
    assert_eq!(check(&[board(" ")]), Err(BoardsError::Name(0)));
    let full = Board { tiles: vec![Tile::default(); 25], ..board("a") };
    assert_eq!(check(&[full]), Err(BoardsError::Tiles(25)));
}
