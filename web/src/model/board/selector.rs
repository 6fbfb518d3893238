//! Switches a proposed board between the count of its events and the sum or the average of a column.

use everview_protocol::board::{BoardSpec, ColumnKind, Divisor, Kind, Measure, Outline, ViewFacts};

use crate::model::route::MeasureChoice;
use crate::model::unit::{capital, words};

/// The column in which a view of totals counts events.
const EVENTS: &str = "events";

/// The measures to which a proposed board can be switched.
pub(crate) struct MeasureSelector<'a> {
    outline: &'a Outline,
    /// The measure of the first tile, and its view.
    lead: &'a Measure,
    view: &'a ViewFacts,
    /// True if the rows are totals, so that it is their column `events` that counts.
    has_totals: bool,
}

impl<'a> MeasureSelector<'a> {
    /// Returns none if the board is about a view whose rows cannot be counted, such as revenue by region.
    pub(crate) fn of(outline: &'a Outline) -> Option<Self> {
        let lead = &outline.proposed.tiles.first()?.measure;
        let view = outline.views.iter().find(|view| view.name == lead.view)?;
        let has_events = view.columns.first().is_some_and(|key| key.name == "position");
        let has_rows = has_events || view.has_streams || lead.column.is_none();
        let has_totals = !has_rows && view.name == "events_by_type";
        (has_rows || has_totals).then_some(Self { outline, lead, view, has_totals })
    }

    /// Returns the measures with their names.
    pub(crate) fn options(&self) -> Vec<(MeasureChoice, String)> {
        let numbers = self.view.columns.iter().skip(1).filter(|column| {
            matches!(column.kind, ColumnKind::Amount | ColumnKind::Number)
                && !column.has_mixed_units
                && !(self.has_totals && column.name == EVENTS)
        });
        let mut all = vec![(MeasureChoice::Count, "Count".to_owned())];
        for column in numbers {
            let name = words(&column.name);
            let average = if self.has_totals {
                capital(&format!("{name} per event"))
            } else {
                format!("Average of {name}")
            };
            all.push((MeasureChoice::Sum(column.name.clone()), format!("Sum of {name}")));
            all.push((MeasureChoice::Average(column.name.clone()), average));
        }
        all
    }

    /// Returns the index of the option that is shown. A link may name a column that the view lacks.
    pub(crate) fn shown(&self, chosen: Option<&MeasureChoice>) -> usize {
        let options = self.options();
        let preselected =
            || options.iter().position(|it| is_alike(&self.measure(&it.0), self.lead));
        options.iter().position(|it| Some(&it.0) == chosen).or_else(preselected).unwrap_or_default()
    }

    fn measure(&self, choice: &MeasureChoice) -> Measure {
        let events = self.has_totals.then(|| EVENTS.to_owned());
        let (column, per) = match choice {
            MeasureChoice::Count => (events, Divisor::One),
            MeasureChoice::Sum(column) => (Some(column.clone()), Divisor::One),
            MeasureChoice::Average(column) => {
                (Some(column.clone()), events.map_or(Divisor::Rows, Divisor::Column))
            }
        };
        Measure { column, per, ..self.lead.clone() }
    }

    /// Returns the board with another measure in the tiles that have the preselected one, if that is an option.
    pub(crate) fn board(&self, choice: &MeasureChoice) -> Option<BoardSpec> {
        let chosen = self.measure(choice);
        if is_alike(&chosen, self.lead) || self.options().iter().all(|it| it.0 != *choice) {
            return None;
        }
        let has_column = |name: &String| {
            let views = self.outline.views.iter().filter(|view| view.name == *name);
            views.flat_map(|view| &view.columns).any(|it| Some(&it.name) == chosen.column.as_ref())
        };
        let mut board = self.outline.proposed.clone();
        for tile in &mut board.tiles {
            let is_own = tile.measure.view == self.lead.view;
            let follows = is_own || self.has_totals && has_column(&tile.measure.view);
            let next = match () {
                () if follows && is_alike(&tile.measure, self.lead) => &chosen,
                // Otherwise two numbers would be the same.
                () if is_own && tile.kind == Kind::Number && is_alike(&tile.measure, &chosen) => {
                    self.lead
                }
                () => continue,
            };
            tile.title.clear();
            tile.measure.column.clone_from(&next.column);
            if tile.kind != Kind::Table {
                tile.measure.per = next.per.clone();
            }
        }
        Some(board)
    }
}

/// Returns true if two measures differ at most in their views and groups.
fn is_alike(one: &Measure, other: &Measure) -> bool {
    one.column == other.column && one.per == other.per
}
