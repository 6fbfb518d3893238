//! Places the tiles of a board on a grid, and lets them grow into the cells that would stay empty.

use core::ops::Range;

use everview_protocol::board::Size;

/// The columns of the grid, which two, three or four tiles can share evenly.
pub(super) const GRID_COLUMNS: usize = 12;

/// The cells of a tile, counted from 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TileArea {
    pub(crate) rows: Range<usize>,
    pub(crate) columns: Range<usize>,
}

const fn overlap(one: &Range<usize>, other: &Range<usize>) -> bool {
    one.start < other.end && other.start < one.end
}

impl TileArea {
    /// Returns it as a value of `grid-area`.
    pub(crate) fn to_css(&self) -> String {
        let Self { rows, columns } = self;
        [rows.start, columns.start, rows.end, columns.end]
            .map(|line| (line + 1).to_string())
            .join(" / ")
    }

    fn is_free(&self, taken: &[Self]) -> bool {
        self.columns.end <= GRID_COLUMNS
            && !taken
                .iter()
                .any(|it| overlap(&it.rows, &self.rows) && overlap(&it.columns, &self.columns))
    }
}

/// Returns the area of each tile, on a board that has room for so many small tiles side by side.
pub(crate) fn arrange(sizes: &[Size], across: usize) -> Vec<TileArea> {
    let mut areas = Vec::new();
    for size in sizes {
        areas.push(first_free(*size, across, &areas));
    }
    let mut areas: Vec<_> = areas.iter().map(|area| spread(area, &areas)).collect();
    let height = areas.iter().map(|area| area.rows.end).max().unwrap_or(0);
    let below = |it: &TileArea| TileArea { rows: it.rows.end..it.rows.end + 1, ..it.clone() };
    let beside =
        |it: &TileArea| TileArea { columns: it.columns.end..it.columns.end + 1, ..it.clone() };
    for index in 0..areas.len() {
        while beside(&areas[index]).is_free(&areas) {
            areas[index].columns.end += 1;
        }
    }
    for index in 0..areas.len() {
        while areas[index].rows.end < height && below(&areas[index]).is_free(&areas) {
            areas[index].rows.end += 1;
        }
    }
    areas
}

fn first_free(size: Size, across: usize, taken: &[TileArea]) -> TileArea {
    let (width, height) = match size {
        Size::Small => (1, 1),
        Size::Medium => (1, 2),
        Size::Wide => (2, 2),
        Size::Large => (3, 3),
        Size::Full => (4, 2),
    };
    let width = across.min(width) * GRID_COLUMNS / across;
    let mut cell = 0;
    loop {
        let top = cell / GRID_COLUMNS;
        let left = cell % GRID_COLUMNS;
        let area = TileArea { rows: top..top + height, columns: left..left + width };
        if area.is_free(taken) {
            return area;
        }
        cell += GRID_COLUMNS / across;
    }
}

/// Gives a tile its share of the whole width, if all tiles beside it have the same rows.
fn spread(area: &TileArea, all: &[TileArea]) -> TileArea {
    let neighbours = || all.iter().filter(|it| overlap(&it.rows, &area.rows));
    let used = neighbours()
        .map(|it| it.columns.end)
        .max()
        .filter(|_| neighbours().all(|it| it.rows == area.rows));
    let scaled = |line: usize| line * GRID_COLUMNS / used.unwrap_or(GRID_COLUMNS);
    TileArea { columns: scaled(area.columns.start)..scaled(area.columns.end), ..area.clone() }
}
