//! A reaction that posts when the total of a measure passes a limit.

use alloc::format;
use alloc::string::String;

use everview_core::json::quote;
use everview_core::{Decimal, quote_name};

use super::{Divisor, Measure};

/// A wish to be told when the total of a measure, or of one of its groups, passes a limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alert {
    /// The measure.
    pub measure: Measure,
    /// True for totals above the limit, false for those below.
    pub is_above: bool,
    /// The limit, in the numbers of the view.
    pub limit: Decimal,
    /// The address to post to.
    pub address: String,
}

impl Alert {
    /// Returns a definitions file in TOML with a further view and its reaction, and their name. The
    /// view has a row for each group that is beyond the limit.
    pub fn added_to(&self, definitions: &str) -> (String, String) {
        let Self { measure: Measure { view, column, per, by }, is_above, limit, address } = self;
        let value = match (column.as_deref().map(quote_name), per) {
            (None, _) => "COUNT(*)".into(),
            (Some(column), Divisor::One) => format!("COALESCE(SUM({column}), 0)"),
            (Some(column), Divisor::Rows) => format!("AVG({column})"),
            (Some(column), Divisor::Column(other)) => {
                format!("SUM({column}) * 1.0 / NULLIF(SUM({}), 0)", quote_name(other))
            }
        };
        let (sign, side) = if *is_above { ('>', "above") } else { ('<', "below") };
        let by = by.as_deref().map(quote_name);
        let sql = format!(
            "SELECT {}{value} AS alert_value FROM {}{} HAVING {value} {sign} {limit}",
            by.as_ref().map(|by| format!("{by}, ")).unwrap_or_default(),
            quote_name(view),
            by.map(|by| format!(" GROUP BY {by}")).unwrap_or_default(),
        );
        let stem = format!("alert_{}_{side}", column.as_ref().unwrap_or(view));
        let stem = stem.replace(|sign: char| !sign.is_ascii_alphanumeric(), "_");
        let mut name = stem.clone();
        for number in 2.. {
            if !definitions.contains(&name) {
                break;
            }
            name = format!("{stem}_{number}");
        }
        let mut text = format!("{}\n\n[views.{name}]\nsql = ", definitions.trim_end());
        quote(&sql, &mut text);
        let mut text =
            format!("{text}\n\n[reactions.{name}]\nview = \"{name}\"\nold = true\npost = ");
        quote(address, &mut text);
        (text + "\n", name)
    }
}
