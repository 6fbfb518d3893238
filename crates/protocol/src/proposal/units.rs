//! Finds the fields that name the currency or unit of a number. Yen and dollars have no common total.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cmp::Reverse;

use everview_core::{Log, Position, Value, sql_literal};

use super::draft::{field_name, plain};
use super::fields::{SeenValues, values_of};
use super::meaning::{AMOUNTS, NumberMeaning, rank};
use crate::board::Unit;

/// The number of latest events that are searched for a unit that is too rare for the sample.
pub(crate) const MAX_SEARCHED: u64 = 50_000;

const CURRENCY_NAMES: &str = "currency ccy curr waehrung währung devise moneda valuta";
const UNIT_NAMES: &str = "unit units uom einheit unit_of_measure unit_of_measurement";

const CURRENCY_CODES: &str = "usd eur jpy gbp cny aud cad chf hkd sgd sek krw nok nzd inr mxn twd zar brl dkk pln \
    thb ils idr czk aed try huf clp sar php myr cop rub ron ars egp ngn kes uah vnd isk btc eth";
const UNIT_SYMBOLS: &str = "mg kg lb lbs oz ml gal mm cm km ft mi ms sec min wh kwh mwh kw kb mb gb tb pcs \
    °c °f celsius fahrenheit hpa psi";

/// These are also sizes, grades and genders, so they count only beside a longer symbol.
const UNIT_LETTERS: &str = "g t l m s h w c f k %";

/// The kind of unit that a field names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dimension {
    Currency,
    /// Such as a weight, a length or a number of pieces.
    Physical,
}

impl Dimension {
    /// Judges a field or a column by its name and its values.
    pub(crate) fn of(name: &str, values: &[impl AsRef<str>]) -> Option<Self> {
        let name = if name.is_ascii() { plain(name) } else { name.to_lowercase() };
        let stem = ["_code", "_iso", "_id", "_symbol"]
            .into_iter()
            .fold(&*name, |name, end| name.strip_suffix(end).unwrap_or(name));
        let values: Vec<String> = values.iter().map(|it| it.as_ref().to_lowercase()).collect();
        let count = |list| values.iter().filter(|value| is_among(value, list)).count();
        let signs = values.iter().filter(|value| currency_name(value).is_some()).count();
        let has_numbers = values.iter().any(|value| value.parse::<f64>().is_ok());
        let symbols = count(UNIT_SYMBOLS);
        if is_among(stem.rsplit('_').next()?, CURRENCY_NAMES)
            || values.len() < 2 * (count(CURRENCY_CODES) + signs)
        {
            Some(Self::Currency)
        } else {
            let has_symbols = 0 < symbols && values.len() < 2 * (symbols + count(UNIT_LETTERS));
            (has_symbols || is_among(stem, UNIT_NAMES) && !has_numbers).then_some(Self::Physical)
        }
    }

    /// Returns true if the name of a column says that its numbers are in such a unit.
    pub(crate) fn measures(self, column: &str) -> bool {
        let meaning = NumberMeaning::of(column);
        let has = |list| rank(&plain(column), list).is_some();
        let is_such = match self {
            Self::Currency => {
                Unit::of_column(column).is_money() || has(AMOUNTS) || has("balance debit credit")
            }
            Self::Physical => meaning == NumberMeaning::Quantity || has("amount reading weight"),
        };
        !has_own_unit(column) && (is_such || meaning == NumberMeaning::Price || has("value"))
    }

    /// Returns true unless the name of a column says that its numbers are in no such unit.
    pub(super) fn may_measure(self, column: &str) -> bool {
        self.measures(column)
            || NumberMeaning::of(column) == NumberMeaning::Unknown && !has_own_unit(column)
    }

    fn normalised(self, value: &Value) -> String {
        match self {
            Self::Currency => value.to_string().trim().to_uppercase(),
            Self::Physical => value.to_string().trim().to_lowercase(),
        }
    }
}

fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// Returns the word for the sign of a currency.
pub(super) fn currency_name(sign: &str) -> Option<&'static str> {
    let names = [("$", "dollars"), ("€", "euros"), ("£", "pounds"), ("¥", "yen"), ("₹", "rupees")];
    names.into_iter().find(|(known, _)| *known == sign).map(|(_, name)| name)
}

/// Returns true for a name such as `amount_usd`, `weight_kg` or `amount_in_points`.
pub(crate) fn has_own_unit(column: &str) -> bool {
    let name = plain(column);
    let is_unit = |word| is_among(word, CURRENCY_CODES) || is_among(word, UNIT_SYMBOLS);
    name.split('_').skip(1).any(is_unit)
        || name.rsplit('_').nth(1) == Some("in") && !name.ends_with("cents")
        || !matches!(Unit::of_column(column), Unit::Plain | Unit::Money | Unit::Cents)
}

/// The field that names the unit of a measure.
#[derive(Debug, Clone)]
pub(crate) struct UnitField {
    pub(crate) path: String,
    pub(crate) dimension: Dimension,
    /// Its values, the most frequent first.
    pub(super) units: Vec<String>,
    /// False if the measure may be in the unit of another field, or comes in events without this one.
    pub(super) is_certain: bool,
}

impl UnitField {
    pub(crate) const fn is_mixed(&self) -> bool {
        1 < self.units.len()
    }

    /// Returns the condition for the events in a unit.
    pub(super) fn condition(&self, unit: &str) -> String {
        let case = if self.dimension == Dimension::Currency { "upper" } else { "lower" };
        format!("{case}(trim(CAST({} AS TEXT))) = {}", self.path, sql_literal(&Value::text(unit)))
    }

    fn of(field: &SeenValues, log: &Log) -> Option<Self> {
        let first: Vec<String> = field.values.iter().take(200).map(Value::to_string).collect();
        let dimension = Dimension::of(&field_name(&field.path), &first)?;
        let mut counts = BTreeMap::<String, usize>::new();
        for value in &field.values {
            *counts.entry(dimension.normalised(value)).or_default() += 1;
        }
        if counts.len() == 1 {
            let name = field_name(&field.path);
            let latest = (log.base().next().get()..=log.head().get()).rev().zip(0..MAX_SEARCHED);
            let events = latest.filter_map(|(position, _)| log.get(Position::new(position)));
            // Few events have to be parsed.
            for event in events.filter(|it| it.data.contains(&name) && !it.data.contains(&first[0]))
            {
                if let Some(value) = values_of(&event.data).get(&field.path) {
                    counts.entry(dimension.normalised(value)).or_default();
                }
            }
        }
        let mut units: Vec<String> = counts.keys().filter(|it| !it.is_empty()).cloned().collect();
        units.sort_by_key(|unit| Reverse(counts[unit]));
        let path = field.path.clone();
        (!units.is_empty()).then_some(Self { path, dimension, units, is_certain: false })
    }

    /// Returns the beginning of the paths that it is about: `data.fee` for `data.fee_currency`.
    fn scope(&self) -> String {
        let path = self.path.to_lowercase().replace('"', "");
        let named = CURRENCY_NAMES.split(' ').chain(["unit", "uom"]).find_map(|it| path.rfind(it));
        let end = named.or_else(|| path.rfind('.')).unwrap_or_default();
        path[..end].trim_end_matches(['.', '_', ' ']).into()
    }
}

/// Returns the unit of each field with numbers that has one, by the field's path.
pub(super) fn units_of(fields: &[SeenValues], log: &Log) -> BTreeMap<String, UnitField> {
    let units: Vec<_> =
        fields.iter().filter_map(|it| Some((it, UnitField::of(it, log)?))).collect();
    let is_measure = |field: &&SeenValues| {
        field.values.iter().any(|value| super::profile::number(value).is_some())
            && units.iter().all(|(_, unit)| unit.path != field.path)
    };
    let measures: Vec<_> = fields.iter().filter(is_measure).collect();
    let unit_in = |measure: &SeenValues, dimension: Dimension| {
        let name = field_name(&measure.path);
        // A unit is that of something, even if no name tells of what.
        let is_taken = measures.iter().any(|it| dimension.measures(&field_name(&it.path)));
        if !dimension.measures(&name) && (is_taken || !dimension.may_measure(&name)) {
            return None;
        }
        let path = measure.path.to_lowercase().replace('"', "");
        let closeness = |unit: &UnitField| Some(unit.scope()).filter(|it| path.starts_with(it));
        let candidates = units.iter().filter(|(_, unit)| unit.dimension == dimension);
        let (field, unit) =
            candidates.max_by_key(|(_, unit)| (closeness(unit), unit.is_mixed()))?;
        let is_beside = measure.events.iter().all(|it| field.events.binary_search(it).is_ok());
        Some(UnitField { is_certain: is_beside && closeness(unit).is_some(), ..unit.clone() })
    };
    let unit_of = |measure: &&SeenValues| {
        let both = [Dimension::Currency, Dimension::Physical].map(|it| unit_in(measure, it));
        let unit = both.into_iter().flatten().min_by_key(|unit| !unit.is_mixed())?;
        Some((measure.path.clone(), unit))
    };
    measures.iter().filter_map(unit_of).collect()
}
