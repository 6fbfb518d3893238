//! The range, the filters and the measure of a board. They belong to its reader, so they are in the link and never saved.

use core::fmt;

use everview_core::Timestamp;
use everview_protocol::board::{BoardFilter, BoardSpan, MAX_FILTERS, Period, TileFigure};

/// The choices of a board's reader.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BoardChoice {
    /// The range; none for the present period of the board's own length.
    pub(crate) range: Option<RangeChoice>,
    pub(crate) filters: Vec<BoardFilter>,
    /// The measure of a proposed board; none for the one that is preselected.
    pub(crate) measure: Option<MeasureChoice>,
}

/// A figure of a tile. Its text is `0:all`, `0:group:north`, `0:column:1772668800000` or `0:cell:3:fare`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SelectedFigure {
    /// The index of the tile.
    pub(crate) tile: usize,
    pub(crate) figure: TileFigure,
}

impl SelectedFigure {
    pub(super) fn from_text(text: &str) -> Option<Self> {
        let (tile, text) = text.split_once(':')?;
        let figure = match text.split_once(':') {
            None if text == "all" => TileFigure::Group(None),
            Some(("group", name)) => TileFigure::Group(Some(name.into())),
            Some(("column", start)) => TileFigure::Column(start.parse().ok()?),
            Some(("cell", cell)) => {
                let (row, column) = cell.split_once(':')?;
                TileFigure::Cell { row: row.parse().ok()?, column: column.into() }
            }
            _ => return None,
        };
        Some(Self { tile: tile.parse().ok()?, figure })
    }
}

impl fmt::Display for SelectedFigure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.tile)?;
        match &self.figure {
            TileFigure::Group(Some(name)) => write!(f, "group:{name}"),
            TileFigure::Column(start) => write!(f, "column:{start}"),
            TileFigure::Cell { row, column } => write!(f, "cell:{row}:{column}"),
            _ => f.write_str("all"),
        }
    }
}

/// A measure. Its text is `count`, `sum:fare` or `average:fare`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MeasureChoice {
    Count,
    Sum(String),
    Average(String),
}

impl MeasureChoice {
    pub(super) fn from_text(text: &str) -> Option<Self> {
        match text.split_once(':') {
            Some(("sum", column)) => Some(Self::Sum(column.into())),
            Some(("average", column)) => Some(Self::Average(column.into())),
            _ => (text == "count").then_some(Self::Count),
        }
    }
}

impl fmt::Display for MeasureChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count => f.write_str("count"),
            Self::Sum(column) => write!(f, "sum:{column}"),
            Self::Average(column) => write!(f, "average:{column}"),
        }
    }
}

/// A range. Its text is `day`, `day@2026-03-05T12:00:00.000Z`, `24h`, `7d` or `2026-03-02..2026-03-04`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RangeChoice {
    /// The period of the calendar that has a time, or the present one.
    Calendar {
        period: Period,
        within_ms: Option<i64>,
    },
    Span(BoardSpan),
}

impl BoardChoice {
    pub(crate) const fn span(&self) -> Option<&BoardSpan> {
        if let Some(RangeChoice::Span(span)) = &self.range { Some(span) } else { None }
    }

    /// Adds a filter that is not there yet. One too many is kept, so that the tiles say what is wrong.
    pub(super) fn add_filter(&mut self, filter: BoardFilter) {
        if self.filters.len() <= MAX_FILTERS && !self.filters.contains(&filter) {
            self.filters.push(filter);
        }
    }

    /// Adds a filter, or removes it if it is there.
    pub(crate) fn toggle_filter(&mut self, filter: &BoardFilter) {
        if self.filters.contains(filter) {
            self.filters.retain(|other| other != filter);
        } else {
            self.add_filter(filter.clone());
        }
    }
}

impl RangeChoice {
    pub(super) fn from_text(text: &str) -> Option<Self> {
        let count = |unit: char| text.strip_suffix(unit)?.parse().ok().filter(|count| 0 < *count);
        if let Some(span) =
            count('h').map(BoardSpan::LastHours).or(count('d').map(BoardSpan::LastDays))
        {
            return Some(Self::Span(span));
        } else if let Some((first, last)) = text.split_once("..") {
            return Self::of_dates(first, last);
        }
        let (name, time) = text.split_once('@').unwrap_or((text, ""));
        let period = Period::ALL.into_iter().find(|period| period.name() == name)?;
        Some(Self::Calendar { period, within_ms: time.parse().ok().map(Timestamp::millis) })
    }

    /// Returns the range of two dates such as `2026-01-31`, if both are valid.
    pub(crate) fn of_dates(first: &str, last: &str) -> Option<Self> {
        let is_date =
            |text: &str| text.len() == "2026-01-31".len() && text.parse::<Timestamp>().is_ok();
        (is_date(first) && is_date(last))
            .then(|| Self::Span(BoardSpan::Dates { first: first.into(), last: last.into() }))
    }
}

impl fmt::Display for RangeChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Calendar { period, within_ms: None } => f.write_str(period.name()),
            Self::Calendar { period, within_ms: Some(time) } => {
                write!(f, "{}@{}", period.name(), Timestamp::from_millis(*time))
            }
            Self::Span(BoardSpan::LastHours(hours)) => write!(f, "{hours}h"),
            Self::Span(BoardSpan::LastDays(days)) => write!(f, "{days}d"),
            Self::Span(BoardSpan::Dates { first, last }) => write!(f, "{first}..{last}"),
            Self::Span(_) => Ok(()),
        }
    }
}
