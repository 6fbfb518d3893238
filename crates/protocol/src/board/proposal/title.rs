//! Titles for measures whose names promise more than their views count.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Engine, RollupKind, View};

use crate::board::plan::{rollup, table};
use crate::board::{Divisor, Kind, MOST_CHARACTERS, Measure, TileSpec};

/// The part of all things that a measure counts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum CountedPart {
    /// Those in some states, such as `paid or shipped`.
    States(String),
    /// Those that only the definition of this view tells.
    InView(String),
}

impl CountedPart {
    /// Returns none if the name of a measure says what it counts.
    pub(super) fn of(engine: &Engine, measure: &Measure) -> Option<Self> {
        let column = measure.column.as_deref()?;
        let in_view = || Self::InView(measure.view.clone());
        if let Some(table) = table(engine, &measure.view) {
            let has_all = table.on.iter().any(|(types, _)| types == "*");
            let is_filtered = table.on.iter().all(|(_, clause)| clause.when.is_some());
            return (is_filtered || !has_all && measure.name() == "events").then(in_view);
        }
        let Some(rollup) = rollup(engine, &measure.view) else {
            return engine.view(column).map(|_| in_view());
        };
        let filter = rollup.filter.as_deref()?;
        // A sum with a name of its own, such as `revenue`, is defined by its condition.
        let has_column = |view: View<'_>| view.columns().iter().any(|name| name == column);
        let is_count = rollup.column(column)?.kind == RollupKind::Sum("1".into());
        if !is_count && !engine.view(&rollup.view).is_some_and(has_column) {
            return None;
        }
        match states(filter) {
            Some(states) if column.contains(&states) => None,
            Some(states) => Some(Self::States(states)),
            None => Some(in_view()),
        }
    }
}

/// Returns `paid or shipped` for `status IN ('paid', 'shipped')`, and none for other kinds of conditions.
fn states(condition: &str) -> Option<String> {
    let parts = || condition.split('\'');
    let shape = parts().step_by(2).collect::<String>().to_lowercase().replace([' ', '\n', ','], "");
    let column = shape.strip_suffix("in()").or_else(|| shape.strip_suffix('='))?;
    super::STEPS
        .contains(&column)
        .then(|| parts().skip(1).step_by(2).collect::<Vec<_>>().join(" or "))
}

/// Gives a tile a title if the name of its measure would mislead.
pub(super) fn titled(engine: &Engine, tile: TileSpec) -> TileSpec {
    let measure = &tile.measure;
    let name = measure.name().replace("_cents", "");
    let name = match CountedPart::of(engine, measure).filter(|_| measure.per == Divisor::One) {
        None => return tile,
        Some(CountedPart::States(states)) => format!("{states} {name}"),
        Some(CountedPart::InView(view)) => format!("{name} in “{view}”"),
    };
    let text = match (tile.kind, &measure.by) {
        (Kind::Table | Kind::Query, _) => return tile,
        (Kind::Lines | Kind::Columns, _) => format!("{name} over time"),
        (Kind::Bars, Some(by)) => format!("{name} by {by}"),
        _ => name,
    };
    let mut letters = text.chars().map(|letter| if letter == '_' { ' ' } else { letter });
    let capital = letters.next().into_iter().flat_map(char::to_uppercase);
    TileSpec { title: capital.chain(letters).take(MOST_CHARACTERS).collect(), ..tile }
}
