//! Numbers with their units, as people read them.

use everview_core::Decimal;
use everview_protocol::board::Unit;

use super::figure::{difference, figure, places};

#[cfg(test)]
mod tests;

/// All units, with their names.
pub(crate) const UNITS: [(Unit, &str); 13] = [
    (Unit::Plain, "Plain number"),
    (Unit::EuroCents, "Euro, from cents"),
    (Unit::Euro, "Euro"),
    (Unit::DollarCents, "Dollar, from cents"),
    (Unit::Dollar, "Dollar"),
    (Unit::Pence, "Pound, from pence"),
    (Unit::Pound, "Pound"),
    (Unit::Cents, "Other money, from cents"),
    (Unit::Money, "Other money"),
    (Unit::Percent, "Percent"),
    (Unit::Share, "Percent, from a share"),
    (Unit::Seconds, "Duration, from seconds"),
    (Unit::Milliseconds, "Duration, from ms"),
];

/// The units of durations, with their seconds.
const DURATIONS: [(f64, &str); 5] =
    [(86_400.0, " d"), (3_600.0, " h"), (60.0, " min"), (1.0, " s"), (0.001, " ms")];

/// Returns the signs and the size of the unit in which a value is best shown.
pub(crate) fn signs_for(value: f64, unit: Unit) -> (&'static str, &'static str, f64) {
    let (before, after, one) = unit.signs();
    let is_duration = matches!(unit, Unit::Seconds | Unit::Milliseconds) && value != 0.0;
    let fits = DURATIONS.into_iter().find(|(seconds, _)| 2.0 * seconds <= value.abs() / one);
    let (seconds, name) = fits.unwrap_or(DURATIONS[4]);
    if is_duration { (before, name, one * seconds) } else { (before, after, one) }
}

/// Returns a value in two parts, of which the second matters less: `€461,390` and `.40`.
pub(crate) fn parts(value: f64, unit: Unit) -> (String, String) {
    let (before, after, one) = signs_for(value, unit);
    let size = (value / one).abs();
    let digits = match () {
        () if unit.is_money() => format!("{size:.2}"),
        () if !after.is_empty() => format!("{size:.1}"),
        () => {
            let places = if size < 1.0 { 4 } else { 2 };
            format!("{size:.places$}").trim_end_matches('0').trim_end_matches('.').to_owned()
        }
    };
    let is_negative = value < 0.0 && digits.contains(|digit| ('1'..='9').contains(&digit));
    let text = format!("{}{before}{}", if is_negative { "−" } else { "" }, figure(&digits, 0));
    match text.split_once('.').filter(|_| unit.is_money()) {
        Some((whole, cents)) => (whole.to_owned(), format!(".{cents}")),
        None => (text, after.to_owned()),
    }
}

/// Returns a value with its unit: `€461,390.40`, `63.6 min`.
pub(crate) fn amount(value: f64, unit: Unit) -> String {
    let (most, rest) = parts(value, unit);
    most + &rest
}

/// Returns a value with its unit, and a large sum of money without cents.
pub(crate) fn rounded(value: f64, unit: Unit) -> String {
    let (.., one) = unit.signs();
    let is_large = unit.is_money() && 1_000.0 * one <= value.abs();
    if is_large { parts((value / one).round() * one, unit).0 } else { amount(value, unit) }
}

/// Returns a change with its sign: `+€67.90`.
pub(crate) fn change(by: f64, unit: Unit) -> String {
    format!("{}{}", if by < 0.0 { "" } else { "+" }, amount(by, unit))
}

/// Returns the text of a cell with its unit. Without one, it keeps all its digits.
pub(crate) fn cell(text: &str, unit: Unit) -> String {
    let value = text.parse().ok().filter(|value: &f64| unit != Unit::Plain && value.abs() < 1e15);
    value.map_or_else(|| figure(text, 0), |value| amount(value, unit))
}

/// Returns a number of a column: money as in charts, and others with so many places.
pub(crate) fn in_column(text: &str, column: &str, places: usize) -> String {
    let unit = Unit::of_column(column);
    if unit.is_money() && unit != Unit::Money { cell(text, unit) } else { figure(text, places) }
}

/// Returns the cells of a tile's column with equal decimals, so that their points are below each other.
pub(crate) fn rounded_column(cells: &[String], unit: Unit) -> Vec<String> {
    let is_small = |text: &String| text.trim_start_matches('-').starts_with("0.");
    let wanted = match cells.iter().map(|text| places(text)).max().unwrap_or(0) {
        exact @ ..=4 => exact,
        _ if cells.iter().any(is_small) => 4,
        _ => 2,
    };
    let shown = |text: &String| match text.parse::<f64>() {
        _ if unit != Unit::Plain => cell(text, unit),
        Ok(value) if wanted < places(text) => figure(&format!("{value:.wanted$}"), wanted),
        _ => figure(text, wanted),
    };
    cells.iter().map(shown).collect()
}

/// Returns the change from one text of a cell to another, if both are numbers.
pub(crate) fn cell_change(before: &str, after: &str, unit: Unit) -> Option<String> {
    let plain = difference(before, after)?;
    let by = plain.replace(',', "").replace('−', "-").parse().ok().filter(|_| unit != Unit::Plain);
    Some(by.map_or(plain, |by| change(by, unit)))
}

/// Returns a value in a few signs, for an axis that reaches up to `most`: `€20k`.
pub(crate) fn short(value: f64, most: f64, unit: Unit) -> String {
    let (before, after, one) = signs_for(most, unit);
    let shown = (value / one).abs();
    let sizes = [(1e12, "T"), (1e9, "B"), (1e6, "M"), (1e3, "k")];
    let (size, name) = sizes.into_iter().find(|(size, _)| *size <= shown).unwrap_or((1.0, ""));
    let digits = format!("{:.4}", shown / size);
    let digits = digits.trim_end_matches('0').trim_end_matches('.');
    format!("{}{before}{digits}{name}{after}", if value < 0.0 { "−" } else { "" })
}

/// Reads a number as it is shown, and returns it as the view has it: 1050 for `€10.50` from cents.
pub(crate) fn read(text: &str, unit: Unit) -> Option<Decimal> {
    let (before, after, one) = unit.signs();
    let text = text.replace('−', "-").replace(before, "");
    let text = text.trim().trim_end_matches(after.trim()).trim();
    // `1,5` is no fifteen.
    let is_grouped =
        text.split(',').skip(1).all(|part| part.split('.').next().map(str::len) == Some(3));
    let number: Decimal = text.replace(',', "").parse().ok().filter(|_| is_grouped)?;
    number.checked_mul(one.to_string().parse().ok()?)
}

/// Returns the name of a view or column in words, without its unit: `revenue` for `revenue_cents`.
pub(crate) fn words(name: &str) -> String {
    // Its numbers are shown in whole units.
    let name = if name == "cents" { "amount" } else { super::inspected::column_title(name) };
    let ends = ["_cents", "_pence", "_eur", "_usd", "_gbp", "_seconds", "_ms"];
    let stem = ends.into_iter().fold(name, |name, end| name.strip_suffix(end).unwrap_or(name));
    // In `value_in_ms`, the unit tells the column from its neighbours.
    let stem = if stem.ends_with("_in") { name } else { stem };
    stem.replace("_cents_in_", "_in_").replace('_', " ")
}

/// Returns a text with a capital at its start.
pub(crate) fn capital(text: &str) -> String {
    let mut signs = text.chars();
    signs.next().into_iter().flat_map(char::to_uppercase).chain(signs).collect()
}
