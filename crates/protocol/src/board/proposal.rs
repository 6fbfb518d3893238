//! The board that is proposed for some views: three numbers beside a chart, and four tiles below.

use alloc::format;
use alloc::vec::Vec;

use super::{
    Board, ColumnKind, Divisor, Kind, Measure, Reach, Size, Tile, Unit, ViewFacts, sql_name,
};

/// The most rows of a view that a proposed query reads.
const QUERIED_ROWS: u64 = 100_000;

/// The names of columns whose groups are the steps that a row goes through.
const STEPS: [&str; 5] = ["status", "state", "stage", "phase", "last_type"];

impl ViewFacts {
    /// Returns the names of the columns of a kind.
    pub fn named(&self, kind: ColumnKind) -> impl Iterator<Item = &str> {
        self.columns.iter().filter(move |it| it.kind == kind).map(|it| it.name.as_str())
    }

    /// Returns the measure that the view is most likely about.
    pub fn measure(&self) -> Measure {
        let money = self.named(ColumnKind::Amount).find(|name| Unit::of_column(name).is_money());
        let column = money.or_else(|| self.named(ColumnKind::Amount).next());
        Measure { column: column.map(Into::into), by: self.group(), ..self.count() }
    }

    fn count(&self) -> Measure {
        Measure { view: self.name.clone(), ..Measure::default() }
    }

    fn group(&self) -> Option<alloc::string::String> {
        // The names of a few streams are no groups.
        let mut groups = self.named(ColumnKind::Group);
        groups.find(|name| !self.has_streams || *name != "subject").map(Into::into)
    }
}

fn is_money(measure: &Measure) -> bool {
    measure.column.as_deref().is_some_and(|column| Unit::of_column(column).is_money())
}

/// Returns the sums and counts that the views offer, the most telling first and each name once.
fn sums(views: &[ViewFacts]) -> Vec<(&ViewFacts, Measure)> {
    let mut sums = Vec::new();
    for view in views.iter().filter(|view| !view.is_ranking) {
        let sum = |name: Option<&str>| {
            (view, Measure { column: name.map(Into::into), by: view.group(), ..view.count() })
        };
        let is_counted = view.has_streams || view.named(ColumnKind::Amount).next().is_none();
        sums.extend(is_counted.then(|| sum(None)));
        sums.extend(view.named(ColumnKind::Amount).map(Some).map(sum));
    }
    // Views that sum up come first: they are small, so a node reads them at once.
    let has_money = sums.iter().any(|(view, measure)| !view.has_streams && is_money(measure));
    sums.sort_by_key(|(view, measure)| {
        let leads = is_money(measure) && !(has_money && view.has_streams);
        (
            !leads,
            view.has_streams,
            measure.column.is_none() != view.has_streams,
            measure.by.is_none(),
        )
    });
    let mut names = Vec::new();
    sums.retain(|(_, measure)| {
        let name = measure.name();
        let is_new = !names.contains(&name);
        names.push(name);
        is_new
    });
    sums
}

fn tile(kind: Kind, measure: &Measure, reach: Reach, size: Size) -> Tile {
    Tile { kind, measure: measure.clone(), reach, size, ..Tile::default() }
}

/// Returns a board for some views. That of a live log shows the present period, and that of a file
/// all of it.
pub(super) fn propose(views: &[ViewFacts], is_live: bool, has_times: bool) -> Board {
    let mut board = Board { name: "Main board".into(), ..Board::default() };
    let sums = sums(views);
    let Some((view, main)) = sums.first() else { return board };
    let reach = if is_live { Reach::Period } else { Reach::Total };
    let mut numbers = Vec::from([main.clone()]);
    let count = view.named(ColumnKind::Amount).find(|name| !Unit::of_column(name).is_money());
    if let Some(count) = count.filter(|_| is_money(main)) {
        let per = if view.has_streams { Divisor::Rows } else { Divisor::Column(count.into()) };
        numbers.push(Measure { per, ..main.clone() });
    }
    numbers.extend(sums.iter().skip(1).map(|(_, measure)| measure.clone()));
    numbers.truncate(3);
    board
        .tiles
        .extend(numbers.iter().map(|measure| tile(Kind::Number, measure, reach, Size::Small)));
    let large = match () {
        () if is_live => tile(Kind::Lines, main, Reach::Period, Size::Large),
        () if has_times => tile(Kind::Lines, main, Reach::EachPeriod, Size::Large),
        () if main.by.is_some() => tile(Kind::Bars, main, Reach::Total, Size::Large),
        () => tile(Kind::Table, main, Reach::Total, Size::Large),
    };
    let mut below = below(views, main, is_live || has_times);
    below.retain(|tile| (tile.kind, &tile.measure) != (large.kind, &large.measure));
    below.truncate(4);
    let sizes: &[Size] = match below.len() {
        1 => &[Size::Full],
        2 => &[Size::Wide, Size::Wide],
        3 => &[Size::Medium, Size::Wide],
        _ => &[],
    };
    below.iter_mut().zip(sizes).for_each(|(tile, size)| tile.size = *size);
    // The chart is as high as three numbers.
    if numbers.len() < 3 {
        board.tiles[0].size = Size::Medium;
    }
    board.tiles.insert(1, large);
    board.tiles.extend(below);
    board
}

/// Returns the tiles for the row below the chart, the most telling first.
fn below(views: &[ViewFacts], main: &Measure, has_times: bool) -> Vec<Tile> {
    let medium = |kind, measure: &Measure| tile(kind, measure, Reach::Total, Size::Medium);
    let streams = || views.iter().filter(|view| view.has_streams);
    let steps = streams().find_map(|view| {
        let by = view.named(ColumnKind::Group).find(|name| STEPS.contains(name))?;
        Some(Measure { by: Some(by.into()), ..view.count() })
    });
    let grouped = views.iter().filter(|view| !view.is_ranking && !view.has_streams);
    let grouped = grouped.map(ViewFacts::measure).filter(|measure| measure.by.is_some());
    let mut bars = steps.into_iter().chain(grouped).map(|measure| medium(Kind::Bars, &measure));
    let mut tiles: Vec<Tile> = bars.next().into_iter().collect();
    tiles.extend(has_times.then(|| tile(Kind::Columns, main, Reach::Period, Size::Medium)));
    let ranked = views.iter().find(|view| view.is_ranking).or_else(|| streams().next());
    tiles.extend(ranked.or(views.first()).map(|view| {
        let measure = if view.is_ranking { view.count() } else { view.measure() };
        medium(Kind::Table, &measure)
    }));
    tiles.extend(streams().filter(|view| view.rows <= QUERIED_ROWS).find_map(query));
    tiles.extend(bars);
    tiles
}

/// Returns a query that groups the rows of a view with money.
fn query(view: &ViewFacts) -> Option<Tile> {
    let Measure { column, by, .. } = view.measure();
    let column = column.filter(|column| Unit::of_column(column).is_money())?;
    let (group, name) = (sql_name(by.as_ref()?), sql_name(&view.name));
    let sql = format!(
        "SELECT {group}, COUNT(*) AS {name},\n  SUM({0}) AS {0}\nFROM {name} GROUP BY 1 ORDER BY 3 DESC",
        sql_name(&column)
    );
    let title = format!("All {} by {}", view.name, by?).replace('_', " ");
    let title = title.chars().take(super::MOST_CHARACTERS).collect();
    Some(Tile { title, sql, ..tile(Kind::Query, &view.count(), Reach::Total, Size::Medium) })
}
