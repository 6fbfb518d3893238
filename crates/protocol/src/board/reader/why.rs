//! Explains a figure by its largest rows or, if it adds up changes, by its latest events.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Position, Selection, Timestamp, Value};

use super::table::{TablePlan, room};
use super::{ReadPass, in_calendar};
use crate::board::error::TileError;
use crate::board::plan::{MeasureFormula, NamedExpression, TilePlan};
use crate::board::{Size, TileAnswer, TileFigure, TileSpec};
use crate::inquiry::row::contribution;
use crate::inquiry::rows::text;
use crate::session::{CauseRow, SourceRow, WhyPage};

/// The maximum number of rows or events that are listed.
const MAX_LISTED: usize = 20;

/// The events before the last one among which they are looked for. Each takes memory.
const SEARCH_WINDOW: i64 = 20_000;

impl ReadPass<'_> {
    pub(in crate::board) fn why(
        &mut self,
        tile: &TileSpec,
        figure: &TileFigure,
    ) -> Result<TileAnswer, TileError> {
        let plan = match figure {
            TileFigure::Cell { row, column } => {
                let TablePlan { selection, sql, .. } = self.table_plan(tile)?;
                let why = self.rows_behind(selection, &sql, *row as usize, column)?;
                return Ok(TileAnswer::Why { sql, why });
            }
            TileFigure::Column(start) => {
                let span = self.column_span(in_calendar(*start));
                self.plan_in(tile, Some(span))?.ungrouped()
            }
            TileFigure::Group(group) => {
                self.of_group(&self.plan_in(tile, self.span(tile)?)?, group.as_deref())?
            }
        };
        let sql = plan.select(None);
        let mut why = if plan.reads_changes() {
            self.events_behind(&plan)?
        } else {
            self.rows_behind(self.selection(&sql, 1), &sql, 0, &plan.value_name)?
        };
        if plan.is_sum() && why.value == text(&Value::Null) {
            why.value = "0".into();
        }
        Ok(TileAnswer::Why { sql, why })
    }

    /// Returns the plan for the group that is shown with a name, or for all rows.
    fn of_group(&mut self, plan: &TilePlan, name: Option<&str>) -> Result<TilePlan, TileError> {
        let Some(name) = name else { return Ok(plan.ungrouped()) };
        let rows = self.ranking(plan)?.rows;
        let row = rows.iter().find(|row| text(&row[0]) == name).ok_or(TileError::Gone)?;
        Ok(plan.of_groups(&row[..1]).ungrouped())
    }

    fn page(&self, column: &str, value: &Value) -> WhyPage {
        WhyPage {
            columns: Vec::new(),
            column: column.into(),
            value: text(value),
            position: self.engine.position().get(),
            causes: Vec::new(),
            earlier: 0,
            since: 0,
            contributions: Vec::new(),
            rest: 0,
        }
    }

    fn rows_behind(
        &mut self,
        selection: Selection,
        sql: &str,
        row: usize,
        column: &str,
    ) -> Result<WhyPage, TileError> {
        let selection = selection.limit(room(Size::Large)).explained();
        let found = self.find(&selection, sql)?;
        let key = found.keys.get(row).ok_or(TileError::Gone)?;
        let list = self.selects.list(&selection).ok_or(TileError::Gone)?;
        let (mut contributions, rest) =
            self.engine.list_contributions(list, key, column, MAX_LISTED)?;
        for contribution in &mut contributions {
            // The others are rows of nested SELECTs, which have no page.
            contribution.rows.retain(|row| self.engine.view(&row.view).is_some());
        }
        let index = found.columns.names().iter().position(|name| name == column);
        let value = &found.rows[row][index.ok_or(TileError::Gone)?];
        let contributions = contributions.iter().map(contribution).collect();
        Ok(WhyPage { contributions, rest: rest as u64, ..self.page(column, value) })
    }

    fn cell(&mut self, plan: &TilePlan) -> Result<Value, TileError> {
        Ok(self.ranking(plan)?.rows.first().map_or(Value::Null, |row| row[0].clone()))
    }

    /// Lists the latest events with the sum before and after each. Of a ratio, that is the sum that is divided.
    fn events_behind(&mut self, plan: &TilePlan) -> Result<WhyPage, TileError> {
        let value = self.cell(plan)?;
        let mut why = self.page(&plan.value_name, &value);
        let mut summed = plan.clone();
        summed.formula = MeasureFormula::Other("MAX(change_position)".into());
        let Value::Int(last) = self.cell(&summed)? else { return Ok(why) };
        if let MeasureFormula::Sum(sql) | MeasureFormula::Ratio(sql, _) = &plan.formula {
            summed.formula = MeasureFormula::Sum(sql.clone());
        }
        let mut after = self.cell(&summed)?.as_decimal().unwrap_or_default();
        // In whole steps, since each new bound starts the SELECT anew.
        let since = (last / SEARCH_WINDOW - 1).max(0) * SEARCH_WINDOW;
        let position =
            NamedExpression { sql: "change_position".into(), name: "change_position".into() };
        let each = summed.and(Some(format!("change_position > {since}"))).select(Some(&position));
        let found = self.select(
            &format!("{each}\nHAVING {} <> 0 ORDER BY 1 DESC", summed.value()),
            MAX_LISTED,
        )?;
        for row in &found.rows {
            let Value::Int(position) = row[0] else { continue };
            let position = Position::new(position.unsigned_abs());
            let event = self.engine.log().get(position).ok_or(TileError::Forgotten)?;
            let before = row[1].as_decimal().and_then(|by| after.checked_sub(by));
            let before = before.ok_or_else(|| TileError::NotNumber(text(&row[1])))?;
            why.causes.push(CauseRow {
                position: position.get(),
                time_ms: event.time.map(Timestamp::millis),
                event_type: event.event_type.into(),
                stream: event.subject.into(),
                epoch: self.engine.log().epoch_at(position).get(),
                origin: Vec::new(),
                row: SourceRow {
                    view: plan.view.clone(),
                    key: String::new(),
                    column: Some(plan.value_name.clone()),
                },
                before: before.to_string(),
                after: after.to_string(),
                clause: None,
            });
            after = before;
        }
        let earlier = (found.matching.unwrap_or(0) - found.rows.len()) as u64;
        Ok(WhyPage { earlier, since: since.unsigned_abs(), ..why })
    }
}
