//! Chooses the time that puts the rows of a tile into periods.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Engine, View, sql_name};

use super::{MeasureFormula, NamedExpression, TilePlan, column, table, view, writes};
use crate::board::calendar::{Calendar, TimeGrain};
use crate::board::error::TileError;
use crate::board::times::{TimeColumn, TimeForm, time_columns};
use crate::board::{Reach, TileSpec, TileTime};

/// The names of columns that show that a row is one case, such as an order, whose amounts belong to its start.
const STATES: [&str; 4] = ["status", "state", "stage", "phase"];

/// Words in the names of times that move on, so that their rows would leave past periods.
const MOVING: [&str; 5] = ["last", "latest", "updated", "changed", "modified"];

/// The time of a plan.
#[derive(Debug, Clone)]
pub(in crate::board) struct TimeBasis {
    pub(in crate::board) time: TileTime,
    pub(in crate::board) sql: String,
    form: TimeForm,
}

/// Returns true if a column with times is neither rounded nor moves on.
pub(in crate::board) fn is_exact_time(engine: &Engine, view: View<'_>, name: &String) -> bool {
    // A key such as `date(time)` knows neither hours nor time zones.
    let is_rounded = table(engine, view.name())
        .is_some_and(|it| it.key.iter().any(|part| part.contains('(')))
        && view.columns()[..view.key_columns()].contains(name);
    !is_rounded && !MOVING.iter().any(|word| name.to_lowercase().contains(word))
}

impl TilePlan {
    /// Returns the times by which it can group, the most suitable first.
    pub(in crate::board) fn times(&self, engine: &Engine, tile: &TileSpec) -> Vec<TileTime> {
        let Some(view) = engine.view(&self.view) else { return Vec::new() };
        let table = table(engine, &self.view);
        let names = time_columns(view, None).into_iter().map(|column| column.name);
        let (exact, others): (Vec<_>, Vec<_>) =
            names.partition(|name| is_exact_time(engine, view, name));
        let summed = view.columns().iter().find(|name| {
            matches!(&self.formula, MeasureFormula::Sum(sql) | MeasureFormula::Ratio(sql, _) if *sql == sql_name(name))
        });
        let is_added = table
            .zip(summed)
            .is_some_and(|(it, name)| writes(it, name, |it| &it.add).next().is_some());
        let is_counter =
            is_added && !view.columns().iter().any(|name| STATES.contains(&name.as_str()));
        let place = if is_counter || tile.reach == Reach::Total { 0 } else { exact.len() };
        let mut times: Vec<_> = exact.into_iter().chain(others).map(TileTime::Column).collect();
        if self.can_read_changes(view) {
            times.insert(place, TileTime::Events);
        }
        times
    }

    /// The changes of old rows would add to a sum, but not to the number of rows by which it is divided.
    fn can_read_changes(&self, view: View<'_>) -> bool {
        let is_ratio_of_sums = matches!(&self.formula, MeasureFormula::Ratio(_, by) if by != "1");
        !view.is_derived() && (self.is_sum() || is_ratio_of_sums)
    }

    /// Adds the time that a tile has chosen, or the most suitable one, if it needs any.
    pub(in crate::board) fn date(
        self,
        engine: &Engine,
        tile: &TileSpec,
        calendar: &Calendar,
    ) -> Result<Self, TileError> {
        if !tile.needs_time() {
            return Ok(self);
        }
        let view = view(engine, &self.view)?;
        let chosen = tile.time.clone().or_else(|| self.times(engine, tile).into_iter().next());
        let chosen = chosen.ok_or_else(|| TileError::NoTime(self.view.clone()))?;
        let time_basis = match &chosen {
            TileTime::Events if !self.can_read_changes(view) => return Err(TileError::NoChanges),
            TileTime::Events => {
                TimeBasis { time: chosen, sql: "change_time".into(), form: TimeForm::Moment }
            }
            TileTime::Column(name) => {
                let sql = column(view, name)?;
                let found = time_columns(view, Some(name)).into_iter().find(|it| it.name == *name);
                let TimeColumn { form, .. } =
                    found.ok_or_else(|| TileError::NotTimes(name.clone()))?;
                TimeBasis { time: chosen, sql: calendar.moment_sql(&sql, form), form }
            }
        };
        Ok(Self { time_basis: Some(time_basis), ..self })
    }

    /// Returns the start of a row's period.
    pub(in crate::board) fn period(
        &self,
        calendar: &Calendar,
        grain: TimeGrain,
    ) -> Result<NamedExpression, TileError> {
        match &self.time_basis {
            None => Err(TileError::NoTime(self.view.clone())),
            Some(TimeBasis { time: TileTime::Column(name), form: TimeForm::Date, .. })
                if !grain.has_whole_days() =>
            {
                Err(TileError::OnlyDates(name.clone()))
            }
            Some(time_basis) => Ok(NamedExpression {
                sql: calendar.start_sql(grain, &time_basis.sql),
                name: "period_start".into(),
            }),
        }
    }
}
