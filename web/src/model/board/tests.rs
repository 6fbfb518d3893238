use everview_protocol::board::{BoardSpec, Divisor, Kind, Measure, Period, Reach, Size, TileSpec};

use super::alert::without_alert;
use super::colours::GroupColours;
use super::comparison::difference;
use super::layout::{GRID_COLUMNS, arrange};
use super::{keywords, merge, title};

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
    let column = Some("revenue_eur_cents".into());
    let by = Some("region".into());
    let measure = Measure { view: "sales".into(), column, by, per: Divisor::One };
    let mut tile =
        TileSpec { kind: Kind::Lines, measure, reach: Reach::Period, ..TileSpec::default() };
    assert_eq!(title(&tile, Period::Day, Some(3_600_000), &[]), "Revenue by hour and region");
    assert_eq!(difference(&tile, 105.4, 100.0), "+5.4 %");
    assert_eq!(difference(&tile, 64.2, 100.0), "−36 %");
    assert_eq!(difference(&tile, 250.0, 0.0), "+€2.50");
    tile.kind = Kind::Number;
    tile.measure.per = Divisor::Column("orders".into());
    assert_eq!(title(&tile, Period::Day, None, &[]), "Revenue per order");
    assert_eq!(difference(&tile, 3_695.0, 3_953.0), "−€2.58");
    tile.is_median = true;
    assert_eq!(title(&tile, Period::Day, None, &["region".into()]), "Median revenue per region");
}

#[test]
fn a_group_keeps_its_colour_and_shares_it_with_no_other_line() {
    let mut colours = GroupColours::default();
    assert_eq!(colours.assign("region", &["east", "north", "south", "west"]), [0, 1, 2, 3]);
    assert_eq!(colours.assign("region", &["south"]), [2]);
    assert_eq!(colours.assign("wind", &["south"]), [0]);
    assert_eq!(colours.assign("region", &["islands"]), [0]);
    assert_eq!(colours.assign("region", &["east", "islands", "north", "west"]), [0, 2, 1, 3]);
}

#[test]
fn keywords_are_found_outside_of_texts() {
    let chunks = keywords("select 'from é, from_day");
    assert_eq!(chunks, [("select".into(), true), (" 'from é, from_day".into(), false)]);
}

#[test]
fn up_to_four_tiles_of_any_sizes_cover_each_cell_once() {
    const SIZES: [Size; 5] = [Size::Small, Size::Medium, Size::Wide, Size::Large, Size::Full];
    for number in 0..625 {
        let sizes = [1, 5, 25, 125].map(|digit| SIZES[number / digit % 5]);
        for areas in (1..=4).flat_map(|count| [2, 4].map(|across| arrange(&sizes[..count], across)))
        {
            let height = areas.iter().map(|area| area.rows.end).max().unwrap();
            for cell in 0..height * GRID_COLUMNS {
                let covering = areas.iter().filter(|it| {
                    it.rows.contains(&(cell / GRID_COLUMNS))
                        && it.columns.contains(&(cell % GRID_COLUMNS))
                });
                assert_eq!(covering.count(), 1, "{sizes:?}: {areas:?}");
            }
        }
    }
}

#[test]
fn ending_an_alert_leaves_the_other_definitions_as_they_are() {
    let before = "[views.sales]\nkey = 'id'\n\n";
    let alert = "[views.a_periods]\nkey = 'id'\n[[views.a_periods.on.Sold]]\n[views.a]\nsql = ''\n[reactions.a]\nview = 'a'\n";
    let after = "# The second alert.\n[views.a_2]\nsql = ''\n";
    assert_eq!(
        without_alert(&[before, alert, after].concat(), "a"),
        Some([before, after].concat())
    );
    assert_eq!(without_alert(after, "a"), None);
}
