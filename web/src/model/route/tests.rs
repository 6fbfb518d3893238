use everview_core::Rng;
use everview_protocol::board::{BoardFilter, BoardSpan, MAX_FILTERS, Period, TileFigure};

use super::*;

pub(crate) fn some_text(rng: &mut Rng) -> String {
    const CHARS: [char; 16] =
        ['a', 'Z', '0', ' ', '&', '=', '?', '#', '/', '%', '+', '-', 'é', '✓', '"', '\u{1F600}'];
    let length = rng.below(8) + 1;
    (0..length).map(|_| CHARS[usize::try_from(rng.below(16)).unwrap()]).collect()
}

fn some_choice(rng: &mut Rng) -> BoardChoice {
    let within_ms = (rng.below(2) == 0).then(|| rng.below(1 << 41).cast_signed());
    let range = match rng.below(5) {
        0 => None,
        1 => Some(RangeChoice::Span(BoardSpan::LastHours(24))),
        2 => Some(RangeChoice::Span(BoardSpan::LastDays(90))),
        3 => RangeChoice::of_dates("2026-03-02", "2026-03-04"),
        _ => Some(RangeChoice::Calendar { period: Period::Month, within_ms }),
    };
    let filters = (0..rng.below(3))
        .map(|index| BoardFilter::new(&format!("{index}:{}", some_text(rng)), &some_text(rng)));
    let filters = filters.collect();
    let measure = match rng.below(4) {
        0 => None,
        1 => Some(MeasureChoice::Count),
        2 => Some(MeasureChoice::Sum(some_text(rng))),
        _ => Some(MeasureChoice::Average(some_text(rng))),
    };
    BoardChoice { range, filters, measure }
}

fn some_figure(rng: &mut Rng) -> Option<SelectedFigure> {
    let figure = match rng.below(5) {
        0 => return None,
        1 => TileFigure::Group(None),
        2 => TileFigure::Group(Some(format!("a:{}", some_text(rng)))),
        3 => TileFigure::Column(rng.next_u64().cast_signed()),
        _ => TileFigure::Cell { row: 3, column: some_text(rng) },
    };
    Some(SelectedFigure { tile: usize::try_from(rng.below(20)).unwrap(), figure })
}

pub(crate) fn some_route(rng: &mut Rng) -> Route {
    let page = match rng.below(11) {
        0 => Page::Overview,
        1 => Page::Streams,
        2 => Page::Views,
        3 => Page::View(some_text(rng)),
        4 => Page::Definitions,
        5 => Page::Commands,
        6 => Page::Chaos,
        7 => Page::Settings,
        8 => Page::Build,
        9 => Page::Queries,
        _ => Page::Cluster(ClusterSection::ALL[usize::try_from(rng.below(8)).unwrap()]),
    };
    let source = match rng.below(9) {
        7 => Some(SourceLink::Page("http://localhost:5173".into())),
        0 => None,
        4 => Some(SourceLink::Capsule(some_text(rng))),
        1 => Some(SourceLink::Simulation(rng.next_u64())),
        6 => Some(SourceLink::Played(rng.next_u64(), vec![(7, "kill A for 5 s".into())])),
        2 => Some(SourceLink::Scenario(format!("seed 7\nat 1 s kill {}\n", some_text(rng)))),
        3 => Some(SourceLink::File(some_text(rng))),
        5 => Some(SourceLink::Server(format!("http://127.0.0.1:4300/{}", some_text(rng)))),
        _ => Some(SourceLink::Url(format!("https://example.org/{}", some_text(rng)))),
    };
    let filter = Filter {
        types: (0..rng.below(3)).map(|_| some_text(rng)).collect(),
        stream: (rng.below(2) == 0).then(|| some_text(rng)),
        text: if rng.below(2) == 0 { String::new() } else { some_text(rng) },
    };
    let sort = (rng.below(2) == 0)
        .then(|| Sort { column: some_text(rng), is_descending: rng.below(2) == 0 });
    let selected = (rng.below(2) == 0).then(|| SelectedRow {
        key: some_text(rng),
        column: (rng.below(2) == 0).then(|| some_text(rng)),
    });
    let mut positions: Vec<u64> = (0..rng.below(3)).map(|_| rng.next_u64()).collect();
    positions.sort_unstable();
    let mut bookmark = |position| Bookmark { position, name: some_text(rng) };
    let bookmarks = positions.into_iter().map(&mut bookmark).collect();
    let mut breakpoint = |()| Breakpoint { view: some_text(rng), condition: some_text(rng) };
    let breakpoints = [(), ()].into_iter().map(&mut breakpoint).collect();
    Route {
        page,
        selected,
        board: some_choice(rng),
        figure: some_figure(rng),
        is_explained: rng.below(2) == 0,
        bookmarks,
        breakpoints,
        edited: (rng.below(2) == 0).then(|| some_text(rng)),
        refused: (rng.below(2) == 0).then(|| rng.next_u64()),
        at: (rng.below(2) == 0).then(|| rng.next_u64()),
        fork: (rng.below(2) == 0).then(|| rng.next_u64()),
        marks: Marks {
            a: (rng.below(2) == 0).then(|| rng.next_u64()),
            b: (rng.below(2) == 0).then(|| rng.next_u64()),
        },
        is_diff: rng.below(2) == 0,
        source,
        filter,
        axis: AxisKind::ALL[usize::try_from(rng.below(3)).unwrap()],
        zoom: (rng.below(2) == 0).then(|| (rng.next_u64(), rng.next_u64())),
        event: (rng.below(2) == 0).then(|| rng.next_u64()),
        sort,
        rows: if rng.below(2) == 0 { String::new() } else { some_text(rng) },
        incident: (rng.below(2) == 0).then(|| rng.next_u64()),
        form: ViewForm::ALL[usize::try_from(rng.below(3)).unwrap()].0,
    }
}

#[test]
fn every_address_is_read_back_from_its_text() {
    let mut rng = Rng::new(7);
    for _ in 0..2_000 {
        let route = some_route(&mut rng);
        let text = route.to_string();
        assert_eq!(Route::from(text.as_str()), route, "{text}");
    }
}

#[test]
fn a_link_reads_like_what_it_shows() {
    let route = Route::from("#/views/orders?at=12345&sort=-total&src=sim:42");
    assert_eq!(route.to_string(), "#/views/orders?src=sim:42&at=12345&sort=-total");
}

#[test]
fn a_link_to_a_cell_and_what_is_marked_reads_like_it() {
    let text = "#/views/orders?sel=row:order-1&cell=total&tab=why&bookmark=7:start&break=orders:total%20%3E%205";
    let route = Route::from(text);
    assert_eq!(route.selected.as_ref().unwrap().column.as_deref(), Some("total"));
    assert_eq!(route.breakpoints[0].condition, "total > 5");
    assert_eq!(route.to_string(), text);
    let other = route.on_cell("revenue", "north", None);
    let text =
        "#/views/revenue?sel=row:north&tab=why&bookmark=7:start&break=orders:total%20%3E%205";
    assert_eq!(other.to_string(), text);
    assert_eq!(
        Route::from("#/?bookmark=x:y&bookmark=9&bookmark=9:z&break=x&cell=c&tab=x&sel=y"),
        Route {
            bookmarks: vec![Bookmark { position: 9, name: String::new() }],
            ..Route::default()
        }
    );
}

#[test]
fn the_bookmarks_of_a_workspace_replace_its_earlier_ones_and_not_those_of_a_link() {
    let at = |position| super::Bookmark { position, name: String::new() };
    let mut route = Route { bookmarks: vec![at(5), at(9)], ..Route::default() };
    route.show_bookmarks(&[at(9)], &[at(3)]);
    let positions: Vec<u64> = route.bookmarks.iter().map(|known| known.position).collect();
    assert_eq!(positions, [3, 5]);
}

#[test]
fn unknown_parts_of_an_address_are_ignored() {
    assert_eq!(Route::from("#/nowhere?at=x&colour=red&src=sim:x"), Route::default());
    assert_eq!(Route::from(""), Route::default());
    assert_eq!(Route::from("#/streams?q=100%").filter.text, "100%");
}

#[test]
fn another_page_keeps_the_session_and_forgets_the_order_of_rows() {
    let route = Route::from("#/views/orders?src=sim:1&at=5&type=a&event=3&sort=-x&rows=y");
    assert_eq!(
        route.on(Page::Cluster(ClusterSection::Map)).to_string(),
        "#/cluster?src=sim:1&at=5&type=a"
    );
}

#[test]
fn a_mark_is_set_moved_and_removed() {
    let mut marks = Marks::default();
    marks.toggle(Mark::A, 5);
    marks.toggle(Mark::B, 0);
    assert_eq!((marks.get(Mark::A), marks.get(Mark::B)), (Some(5), Some(0)));
    marks.toggle(Mark::A, 7);
    marks.toggle(Mark::B, 0);
    assert_eq!(marks, Marks { a: Some(7), b: None });
}

#[test]
fn a_link_has_no_invalid_range_and_a_bounded_number_of_filters() {
    for range in ["0d", "99999h", "2026-02-30..2026-03-01", "..", "decade"] {
        assert_eq!(Route::from(format!("#/?range={range}").as_str()), Route::default());
    }
    let filters: Vec<_> = (0..100).map(|value| format!("where=a:{value}")).collect();
    let route = Route::from(format!("#/?{}", filters.join("&")).as_str());
    assert_eq!(route.board.filters.len(), MAX_FILTERS + 1);
}
