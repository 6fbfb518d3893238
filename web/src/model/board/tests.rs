use everview_protocol::board::{BoardSpec, Divisor, Kind, Measure, Period, Reach, Tile, TileSpec};

use super::{difference, keywords, merge, title};

fn board(name: &str, tiles: usize) -> BoardSpec {
    BoardSpec::new(name.into(), vec![TileSpec::default(); tiles])
}

#[test]
fn changes_of_different_boards_are_joined() {
    let base = [board("a", 1), board("b", 1), board("c", 1)];
    let mine = [board("a", 2), board("b", 1), board("new", 0)];
    let theirs = [board("a", 1), board("b", 3), board("c", 1)];
    let joined = vec![board("a", 2), board("b", 3), board("new", 0)];
    assert_eq!(merge(&base, &mine, &theirs), (joined, vec![]));
}

#[test]
fn two_changes_of_one_board_are_disputed_also_if_one_deletes_it() {
    let base = [board("a", 1)];
    assert_eq!(
        merge(&base, &[board("a", 2)], &[board("a", 3)]),
        (vec![board("a", 2)], vec!["a".into()])
    );
    assert_eq!(merge(&base, &[], &[board("a", 3)]), (vec![], vec!["a".into()]));
    assert_eq!(merge(&[], &[board("a", 2)], &[board("a", 3)]).1, ["a"]);
    assert!(merge(&base, &[board("a", 2)], &[board("a", 2)]).1.is_empty());
}

#[test]
fn a_tile_is_named_after_what_it_shows() {
    let (column, by) = (Some("revenue_cents".into()), Some("region".into()));
    let measure = Measure { view: "sales".into(), column, by, per: Divisor::One };
    let mut tile = TileSpec::from(Tile {
        kind: Kind::Lines,
        measure,
        reach: Reach::Period,
        ..Tile::default()
    });
    assert_eq!(title(&tile, Period::Day, Some(3_600_000)), "Revenue by hour and region");
    assert_eq!(difference(&tile, 105.4, 100.0), "+5.4 %");
    assert_eq!(difference(&tile, 250.0, 0.0), "+€2.50");
    (tile.kind, tile.measure.per) = (Kind::Number, Divisor::Column("orders".into()));
    assert_eq!(title(&tile, Period::Day, None), "Revenue per order");
    assert_eq!(difference(&tile, 3_695.0, 3_953.0), "−€2.58");
}

#[test]
fn keywords_are_found_outside_of_texts() {
    let pieces = keywords("select 'from é, from_day");
    assert_eq!(pieces, [("select".into(), true), (" 'from é, from_day".into(), false)]);
}
