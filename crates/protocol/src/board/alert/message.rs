//! The columns of an alert that are meant for people. A webhook has only the row, so the view formats the value.

use alloc::format;
use alloc::string::{String, ToString as _};

use everview_core::{Decimal, Value, sql_literal};

use crate::board::error::TileError;
use crate::board::reader::ReadPass;
use crate::board::{Threshold, Unit};

impl Unit {
    /// Returns the signs before and after a number, and the number in a view that is shown as 1.
    pub const fn signs(self) -> (&'static str, &'static str, f64) {
        match self {
            Self::Plain | Self::Money => ("", "", 1.0),
            Self::Cents => ("", "", 100.0),
            Self::Euro => ("€", "", 1.0),
            Self::EuroCents => ("€", "", 100.0),
            Self::Dollar => ("$", "", 1.0),
            Self::DollarCents => ("$", "", 100.0),
            Self::Pound => ("£", "", 1.0),
            Self::Pence => ("£", "", 100.0),
            Self::Percent => ("", " %", 1.0),
            Self::Share => ("", " %", 0.01),
            Self::Seconds => ("", " s", 1.0),
            Self::Milliseconds => ("", " s", 1_000.0),
        }
    }
}

/// Returns the `SELECT` of some `columns` of `rows`, and of their `alert_value` with its unit, such as `€1,280.90`.
fn with_value_text(rows: &str, columns: &str, unit: Unit) -> String {
    let (before, after, one) = unit.signs();
    let places = if unit.is_money() { 2 } else { 4 };
    let size = format!("abs(alert_value * 1.0 / {one})");
    // The digits are padded to 15 before the point, so that the commas have fixed places.
    let digits = format!("lpad(round({size} * 1e{places}), {}, '0')", 15 + places);
    let thousands = [1, 4, 7, 10].map(|at| format!("substr(alert_digits, {at}, 3)")).join(", ");
    let whole = format!(
        "ltrim(concat_ws(',', {thousands}, substr(alert_digits, 13, 2)), '0,') || substr(alert_digits, 15, 1)"
    );
    let mut fraction = String::from("'.' || substr(alert_digits, 16)");
    if !unit.is_money() {
        fraction = format!("rtrim({fraction}, '0.')");
    }
    format!(
        "SELECT {columns}alert_value,\n  concat(iif(alert_value < 0, '−', ''), '{before}', \
         iif({size} < 1e14, {whole} || {fraction}, {size}), '{after}') AS alert_value_text\n\
         FROM (SELECT *, {digits} AS alert_digits FROM ({rows}))"
    )
}

/// The title and the limit that an alert posts with each value.
pub(super) struct AlertMessage {
    /// The items of a `SELECT`, each with a comma after it.
    constants: String,
    unit: Unit,
}

impl AlertMessage {
    pub(super) fn new(
        pass: &mut ReadPass<'_>,
        threshold: &Threshold,
        limit: Decimal,
        unit: Unit,
    ) -> Result<Self, TileError> {
        let found =
            pass.select(&with_value_text(&format!("SELECT {limit} AS alert_value"), "", unit), 1)?;
        let shown = found.rows.first().ok_or(TileError::Gone)?[1].to_string();
        let constants = format!(
            "{} AS alert_title, {limit} AS alert_limit, '{} {shown}' AS alert_limit_text, ",
            sql_literal(&Value::text(&threshold.title)),
            super::side(threshold.is_above),
        );
        Ok(Self { constants, unit })
    }

    /// Adds the message to a `SELECT` that has `alert_value` after some `columns`, each with a comma after it.
    pub(super) fn add_to(&self, rows: &str, columns: &str) -> String {
        with_value_text(rows, &format!("{}{columns}", self.constants), self.unit)
    }
}
