//! The measures and the groups of events, judged by the names and the values of their fields.
//!
//! Only a sample is judged, so the expressions accept any value: an odd cell must not cost its event.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cell::LazyCell;

use everview_core::{Decimal, Log, Timestamp, Value};

use super::draft::plain;
use super::fields::{SeenValues, sampled_values};
use super::meaning::{CURRENCIES, NumberMeaning, rank};
use super::running_total::StreamSample;
use super::units::{Dimension, UnitField, currency_name, units_of};

const MAX_MEASURES: usize = 8;
const MAX_GROUPS: usize = 6;

/// The maximum number of units in which a measure gets a total.
const MAX_UNITS: usize = 6;

/// The number of groups that can be taken in at a glance.
const FEW_GROUPS: usize = 12;

/// The columns that are worth showing, the most telling first.
#[derive(Default)]
pub(super) struct DataProfile {
    pub(super) measures: Vec<MeasureColumn>,
    pub(super) groups: Vec<GroupColumn>,
}

/// A column of numbers.
#[derive(Clone)]
pub(super) struct MeasureColumn {
    pub(super) name: String,
    pub(super) sql: String,
    /// Nine events in ten have it.
    pub(super) is_common: bool,
    /// Its name and its values say that its sum means something, within each unit.
    pub(super) has_total: bool,
    unit: Option<UnitField>,
}

/// A column whose values repeat.
pub(super) struct GroupColumn {
    pub(super) name: String,
    pub(super) sql: String,
    pub(super) distinct: usize,
    pub(super) is_number: bool,
    /// The reasons against showing this group, the strongest first.
    doubts: [bool; 6],
    /// For each sampled value, the first event that has it. It is the same for the id and the name of a thing.
    partition: Vec<usize>,
}

impl MeasureColumn {
    pub(super) fn meaning(&self) -> NumberMeaning {
        NumberMeaning::of(&self.name)
    }

    /// Returns true if its numbers come in several units.
    pub(super) fn is_mixed(&self) -> bool {
        self.unit.as_ref().is_some_and(UnitField::is_mixed)
    }

    /// Returns a column for the total in each unit, such as `amount_in_USD`. There are none if the unit of some
    /// number is not known.
    pub(super) fn by_unit(&self) -> Vec<Self> {
        let Some(field) = self.unit.as_ref().filter(|it| it.is_certain && self.has_total) else {
            return Vec::new();
        };
        let part = |unit: &String| {
            let word = currency_name(unit).unwrap_or(unit);
            word.chars().all(char::is_alphanumeric).then(|| Self {
                name: format!("{}_in_{word}", self.name),
                sql: format!("iif({}, {}, NULL)", field.condition(unit), self.sql),
                unit: None,
                ..*self
            })
        };
        field.units.iter().filter_map(part).take(MAX_UNITS).collect()
    }
}

impl DataProfile {
    /// Judges the events of a log, without those of its audit.
    pub(super) fn of(log: &Log) -> Self {
        let (events, fields) = sampled_values(log, u64::MAX);
        let mut units = units_of(&fields, log);
        let streams = LazyCell::new(|| StreamSample::of(log));
        let mut profile = Self::default();
        let mut names = BTreeSet::from(["time", "position", "key", "events"].map(String::from));
        for (index, field) in fields.iter().enumerate() {
            let is_copy = fields[..index].iter().any(|other| other.values == field.values);
            let mut name = column_name(&field.path);
            if name.is_empty() || is_copy && numbers(field).is_none() {
                continue;
            }
            let measured = numbers(field).filter(|numbers| is_measure(&name, numbers));
            while !names.insert(name.clone()) {
                name = format!("data_{name}");
            }
            if let Some(numbers) = measured {
                profile.measures.push(MeasureColumn {
                    has_total: NumberMeaning::of(&name).has_total()
                        && !has_several_signs(field)
                        && !streams.is_restated(&field.path),
                    unit: units.remove(&field.path),
                    is_common: events * 9 <= numbers.len() * 10,
                    sql: number_sql(field),
                    name,
                });
            } else {
                profile.groups.extend(group(name, field, events));
            }
        }
        profile.measures.extend(profile.product().filter(|it| !names.contains(&it.name)));
        profile.measures.sort_by_key(|it| (!it.has_total, !it.is_common, it.meaning()));
        profile.measures.truncate(MAX_MEASURES);
        profile.groups.sort_by_key(|group| group.doubts);
        // Two fields with few values may divide the sample alike by chance.
        let mut partitions = BTreeSet::new();
        profile
            .groups
            .retain(|it| it.distinct <= FEW_GROUPS || partitions.insert(it.partition.clone()));
        profile.groups.truncate(MAX_GROUPS);
        profile
    }

    /// Returns quantity times price, unless a column has that already.
    fn product(&self) -> Option<MeasureColumn> {
        let find = |meaning| self.measures.iter().find(|it| it.meaning() == meaning);
        let quantity = find(NumberMeaning::Quantity)?;
        let price = find(NumberMeaning::Price)?;
        // Amounts of a lower rank, such as a tax, are only a part of it.
        if self.measures.iter().any(|it| it.meaning() <= NumberMeaning::of("subtotal")) {
            return None;
        }
        let units = price.name.split('_').filter(|word| rank(word, CURRENCIES).is_some());
        Some(MeasureColumn {
            name: ["revenue"].into_iter().chain(units).collect::<Vec<_>>().join("_"),
            sql: format!("{} * {}", quantity.sql, price.sql),
            is_common: quantity.is_common && price.is_common,
            has_total: true,
            unit: price.unit.clone().filter(|unit| unit.dimension == Dimension::Currency),
        })
    }
}

/// Returns the last name of a path in snake case, and `repo_name` for `data.repo.name`. Names in other scripts keep
/// their letters.
fn column_name(path: &str) -> String {
    if let Some((owner, last @ ("name" | "id"))) = path.rsplit_once('.')
        && owner != "data"
    {
        return format!("{}_{last}", column_name(owner));
    }
    let quoted = path.strip_suffix('"').and_then(|rest| rest.rsplit_once(".\""));
    let name = quoted.or_else(|| path.rsplit_once('.')).map_or(path, |(_, name)| name);
    let name = name.replace('%', " percent");
    let words: Vec<&str> =
        name.split(|sign: char| !sign.is_alphanumeric()).filter(|it| !it.is_empty()).collect();
    if name.is_ascii() && !words.is_empty() { plain(&name) } else { words.join("_").to_lowercase() }
}

/// Returns the sign before an amount such as `$1,200.50`. These currencies are written with a decimal point.
fn currency_sign(value: &Value) -> Option<char> {
    let Value::Text(text) = value else { return None };
    text.trim_start_matches([' ', '-']).chars().next().filter(|sign| "$£".contains(*sign))
}

/// Returns true if the values carry the signs of several currencies, as `$5` and `4 €` do.
fn has_several_signs(field: &SeenValues) -> bool {
    let sign = |value: &Value| {
        let Value::Text(text) = value else { return None };
        text.chars().find_map(|sign| currency_name(sign.encode_utf8(&mut [0; 4])))
    };
    1 < field.values.iter().filter_map(sign).collect::<BTreeSet<_>>().len()
}

/// Returns the number in a value, also in a text.
pub(super) fn number(value: &Value) -> Option<Decimal> {
    match (value, currency_sign(value)) {
        (Value::Text(text), Some(sign)) => text.replace([sign, ',', ' '], "").parse().ok(),
        (Value::Text(text), None) if matches!(text.as_bytes(), [b'0', b'0'..=b'9', ..]) => None,
        (Value::Text(text), None) => text.trim_start_matches('+').parse().ok(),
        (other, _) => other.to_string().parse().ok(),
    }
}

/// Returns the numbers of a field, if at least four values in five are numbers.
fn numbers(field: &SeenValues) -> Option<Vec<Decimal>> {
    let numbers: Vec<Decimal> = field.values.iter().filter_map(number).collect();
    // A total without such values as `1,200` would be wrong.
    let is_misread = |value: &Value| {
        matches!(value, Value::Text(text) if text.contains(',')) && number(value).is_none()
    };
    (field.values.len() * 4 <= numbers.len() * 5 && !field.values.iter().any(is_misread))
        .then_some(numbers)
}

/// Returns the expression for a field's number. It is NULL for a text such as `n/a`, which is larger than any number.
fn number_sql(field: &SeenValues) -> String {
    let mut value = field.path.clone();
    if let Some(sign) = field.values.iter().find_map(currency_sign) {
        value = format!("trim(replace(replace({value}, '{sign}', ''), ',', ''))");
    }
    if field.values.iter().any(|value| matches!(value, Value::Text(text) if text.starts_with('+')))
    {
        value = format!("ltrim({value}, '+')");
    }
    format!("iif({value} < 1e30, CAST({value} AS DECIMAL), NULL)")
}

/// Returns false for ids, years, times, flags and constants.
fn is_measure(name: &str, numbers: &[Decimal]) -> bool {
    let meaning = NumberMeaning::of(name);
    let distinct: BTreeSet<&Decimal> = numbers.iter().collect();
    let integers: Option<Vec<i64>> = distinct.iter().map(|number| number.to_i64()).collect();
    let integers = integers.unwrap_or_default();
    let is_label = integers.first().zip(integers.last()).is_some_and(|(least, most)| {
        let is_year = 1_900 <= *least && *most <= 2_100;
        // Long serial numbers and times differ only in their last digits.
        let is_long = 1_000_000 <= *least && most - least < least / 5;
        let is_flag = 0 <= *least && *most <= 1;
        is_year || is_long || is_flag
    });
    match meaning {
        NumberMeaning::Label => false,
        NumberMeaning::Unknown => !is_label && 1 < distinct.len(),
        NumberMeaning::Amount(_) | NumberMeaning::Quantity | NumberMeaning::Price => true,
    }
}

/// Returns true for a date or a time of day, also if the order of its numbers is unclear.
fn is_time(value: &Value) -> bool {
    let Value::Text(text) = value else { return false };
    let numbers =
        text.split(|sign: char| !sign.is_ascii_digit()).filter(|it| !it.is_empty()).count();
    text.parse::<Timestamp>().is_ok()
        || text.starts_with(|sign: char| sign.is_ascii_digit())
            && (numbers == 3 || text.contains(':'))
}

fn group(name: String, field: &SeenValues, events: usize) -> Option<GroupColumn> {
    let mut counts = BTreeMap::<&Value, usize>::new();
    let mut firsts = BTreeMap::new();
    let mut partition = Vec::new();
    for (index, value) in field.values.iter().enumerate() {
        *counts.entry(value).or_default() += 1;
        partition.push(*firsts.entry(value).or_insert(index));
    }
    let is_type = field.path == "type";
    let distinct = counts.len();
    let is_number = numbers(field).is_some();
    // The rows without a value are a group too.
    let is_varied = 1 < distinct || field.values.len() < events;
    let is_repeated = distinct * 4 <= field.values.len() * 3;
    let is_axis = is_number
        && rank(&name, "time timestamp date day minute lat latitude lon lng long longitude")
            .is_some();
    let is_dated = field.values.iter().take(10).all(is_time);
    if !is_varied || !is_type && (!is_repeated || is_axis || is_dated) {
        return None;
    }
    let is_sparse = field.values.len() * 2 < events;
    let is_lopsided = counts.values().any(|count| events * 19 < count * 20);
    let is_many = FEW_GROUPS < distinct;
    // A few codes, such as those of a status, are as telling as names.
    let is_code = is_many && (is_number || rank(&name, "id no code").is_some());
    let doubts = [!is_type, is_sparse, is_code, is_lopsided, 60 < distinct, is_many];
    let path = &field.path;
    // As a text, a code is neither totalled nor printed with separators.
    let is_text = field.values.iter().all(|value| matches!(value, Value::Text(_)));
    let sql = if is_text { path.clone() } else { format!("CAST({path} AS TEXT)") };
    Some(GroupColumn { name, sql, distinct, is_number, doubts, partition })
}
