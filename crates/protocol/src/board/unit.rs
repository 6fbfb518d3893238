//! The units of numbers.

use serde::{Deserialize, Serialize};

/// Words in the names of columns with money.
const MONEY: [&str; 8] =
    ["revenue", "price", "cost", "costs", "turnover", "profit", "fee", "salary"];

/// The meaning of the numbers in a column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// None.
    #[default]
    Plain,
    /// Money of an unnamed currency.
    Money,
    /// Hundredths of an unnamed currency.
    Cents,
    /// Euros.
    Euro,
    /// Hundredths of a euro.
    EuroCents,
    /// Dollars.
    Dollar,
    /// Hundredths of a dollar.
    DollarCents,
    /// Pounds.
    Pound,
    /// Hundredths of a pound.
    Pence,
    /// Hundredths.
    Percent,
    /// A share, of which 1 is the whole.
    Share,
    /// Seconds.
    Seconds,
    /// Milliseconds.
    Milliseconds,
}

impl Unit {
    /// Returns the unit that the name of a column suggests.
    pub fn of_column(name: &str) -> Self {
        let name = name.to_ascii_lowercase();
        let words = || name.split(|sign: char| !sign.is_ascii_alphanumeric());
        let has = |wanted: &[&str]| words().any(|word| wanted.contains(&word));
        let is_cents = has(&["cents", "cent"]);
        let is_dollar = has(&["usd", "dollars"]);
        let is_euro = has(&["eur", "euro", "euros"]);
        match () {
            () if has(&["count", "id"]) => Self::Plain,
            () if has(&["pence"]) || is_cents && has(&["gbp"]) => Self::Pence,
            () if is_cents && is_dollar => Self::DollarCents,
            () if is_cents && is_euro => Self::EuroCents,
            () if is_cents => Self::Cents,
            () if is_dollar => Self::Dollar,
            () if has(&["gbp"]) => Self::Pound,
            () if is_euro => Self::Euro,
            () if has(&["percent", "pct"]) => Self::Percent,
            () if has(&["seconds", "secs"]) => Self::Seconds,
            () if has(&["ms", "millis", "milliseconds"]) => Self::Milliseconds,
            () if has(&MONEY) => Self::Money,
            () => Self::Plain,
        }
    }

    /// Returns true if it is money.
    pub const fn is_money(self) -> bool {
        !matches!(
            self,
            Self::Plain | Self::Percent | Self::Share | Self::Seconds | Self::Milliseconds
        )
    }
}
