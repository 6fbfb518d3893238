//! The measures and the groups of events, judged by the names and the values of their fields.
//!
//! Only a sample is judged, so the expressions accept any value: an odd cell must not cost its event.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Decimal, Log, Timestamp, Value};

use super::draft::plain;
use super::fields::{SeenValues, sampled_values};
use super::meaning::{NumberMeaning, is_quantity, rank};

const MAX_MEASURES: usize = 6;
const MAX_GROUPS: usize = 6;

/// Words in the names of groups that people look at first.
const CATEGORIES: &str =
    "type category payment status product region country channel department symbol";

/// Words for amounts that already are the product of a price and a quantity.
const LINE_TOTALS: &str = "revenue sale turnover total amount subtotal umsatz betrag";

/// The columns that are worth showing, the most telling first.
#[derive(Default)]
pub(super) struct DataProfile {
    pub(super) measures: Vec<MeasureColumn>,
    pub(super) groups: Vec<GroupColumn>,
}

/// A column of numbers. Its name tells a board whether it has a total.
pub(super) struct MeasureColumn {
    pub(super) name: String,
    pub(super) sql: String,
    /// Most events lack it.
    is_sparse: bool,
}

/// A column whose values repeat.
pub(super) struct GroupColumn {
    pub(super) name: String,
    pub(super) sql: String,
    pub(super) distinct: usize,
    pub(super) is_number: bool,
    /// The reasons against showing this group, the strongest first.
    doubts: [bool; 6],
}

impl MeasureColumn {
    pub(super) fn meaning(&self) -> NumberMeaning {
        NumberMeaning::of(&self.name)
    }
}

impl DataProfile {
    /// Judges the events of one type, or of [`EVERY`](super::EVERY).
    pub(super) fn of(log: &Log, event_type: &str) -> Self {
        let (events, fields) = sampled_values(log, event_type);
        let mut profile = Self::default();
        let mut names = BTreeSet::from(["time", "position", "key", "events"].map(String::from));
        for (index, field) in fields.iter().enumerate() {
            let is_copy = fields[..index].iter().any(|other| other.values == field.values);
            let mut name = column_name(&field.path);
            if name.is_empty() || is_copy && numbers(field).is_none() {
                continue;
            }
            let measured = numbers(field).filter(|numbers| is_measure(&name, numbers));
            // Money that only rises is rather a growing business, or a table that is sorted by it.
            let is_count = NumberMeaning::of(&name).is_amount()
                && name != "total"
                && rank(&name, "revenue sale amount cost fare cent").is_none();
            if is_count && measured.as_ref().is_some_and(|it| is_cumulative(it, &fields)) {
                name = format!("cumulative_{name}");
            }
            while !names.insert(name.clone()) {
                name = format!("data_{name}");
            }
            if measured.is_some() {
                let is_sparse = field.values.len() * 2 < events;
                profile.measures.push(MeasureColumn { name, is_sparse, sql: number_sql(field) });
            } else {
                profile.groups.extend(group(name, field, events));
            }
        }
        profile.measures.extend(profile.product().filter(|it| !names.contains(&it.name)));
        profile.measures.sort_by_key(|it| (!it.meaning().is_amount(), it.is_sparse, it.meaning()));
        profile.measures.truncate(MAX_MEASURES);
        profile.groups.sort_by_key(|group| group.doubts);
        profile.groups.truncate(MAX_GROUPS);
        profile
    }

    /// Returns quantity times price, unless a column has that already.
    fn product(&self) -> Option<MeasureColumn> {
        let amounts = || self.measures.iter().filter(|it| it.meaning().is_amount());
        let is_line_total = |name: &str| {
            rank(name, LINE_TOTALS).is_some()
                && rank(name, "tax discount shipping").is_none()
                && !is_quantity(name)
        };
        if amounts().any(|it| is_line_total(&it.name)) {
            return None;
        }
        let quantity = amounts().find(|it| is_quantity(&it.name))?;
        let prices = self.measures.iter().filter(|it| it.meaning() == NumberMeaning::Price);
        let price = prices.min_by_key(|it| it.name.contains("cost"))?;
        let stem = if price.name.contains("cost") { "total_cost" } else { "revenue" };
        let units =
            price.name.split('_').filter(|word| rank(word, "cent pence eur usd gbp").is_some());
        let name = [stem].into_iter().chain(units).collect::<Vec<_>>().join("_");
        Some(MeasureColumn {
            name,
            is_sparse: price.is_sparse,
            sql: format!("{} * {}", quantity.sql, price.sql),
        })
    }
}

/// Returns the last name of a path in snake case. Names in other scripts keep their letters.
fn column_name(path: &str) -> String {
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

/// Returns the numbers of a field, if at least four values in five are numbers, also in texts.
fn numbers(field: &SeenValues) -> Option<Vec<Decimal>> {
    let number = |value: &Value| match (value, currency_sign(value)) {
        (Value::Text(text), Some(sign)) => text.replace([sign, ',', ' '], "").parse().ok(),
        (Value::Text(text), None) if matches!(text.as_bytes(), [b'0', b'0'..=b'9', ..]) => None,
        (Value::Text(text), None) => text.trim_start_matches('+').parse().ok(),
        (other, _) => other.to_string().parse().ok(),
    };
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
    let is_sorted = numbers.is_sorted() || numbers.iter().rev().is_sorted();
    let is_label = integers.first().zip(integers.last()).is_some_and(|(least, most)| {
        let is_year = 1_900 <= *least && *most <= 2_100;
        // Long serial numbers and times differ only in their last digits.
        let is_long = 1_000_000 <= *least && most - least < least / 5;
        let is_serial = is_sorted && 10 <= integers.len();
        let is_flag = 0 <= *least && *most <= 1;
        is_year || is_long || is_serial || is_flag
    });
    match meaning {
        NumberMeaning::Label => false,
        NumberMeaning::Unknown => !is_label && 1 < distinct.len(),
        NumberMeaning::Level => 1 < distinct.len(),
        NumberMeaning::Amount(_) | NumberMeaning::Price => true,
    }
}

/// Returns true for running totals: they nearly only rise, in all rows or within the groups
/// of a field.
fn is_cumulative(numbers: &[Decimal], fields: &[SeenValues]) -> bool {
    let is_monotonic = |groups: &[Value]| {
        let mut previous = BTreeMap::new();
        let mut rises = 0;
        let mut falls = 0;
        for (row, number) in numbers.iter().enumerate() {
            let before = previous.insert(groups.get(row), number).unwrap_or(number);
            rises += usize::from(before < number);
            falls += usize::from(number < before);
        }
        (numbers.len() / 4).max(30) <= rises && falls * 50 <= rises
    };
    let is_aligned = |field: &&SeenValues| {
        field.values.len() == numbers.len() && matches!(field.values[..], [Value::Text(_), ..])
    };
    is_monotonic(&[]) || fields.iter().filter(is_aligned).any(|field| is_monotonic(&field.values))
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
    for value in &field.values {
        *counts.entry(value).or_default() += 1;
    }
    let distinct = counts.len();
    let is_number = numbers(field).is_some();
    // The rows without a value are a group too.
    let is_varied = 1 < distinct || field.values.len() < events;
    let is_repeated = distinct * 4 <= field.values.len() * 3;
    let is_axis = is_number
        && rank(&name, "time timestamp date day minute lat latitude lon lng long longitude")
            .is_some();
    if !is_varied || !is_repeated || is_axis || field.values.iter().take(10).all(is_time) {
        return None;
    }
    let is_sparse = field.values.len() * 2 < events;
    let is_lopsided = counts.values().any(|count| events * 19 < count * 20);
    let is_code = is_number || rank(&name, "id no code").is_some();
    let is_unknown = rank(&name, CATEGORIES).is_none();
    let doubts = [is_sparse, is_code, is_lopsided, 60 < distinct, is_unknown, 12 < distinct];
    let path = &field.path;
    // As a text, a code is neither totalled nor printed with separators.
    let is_text = field.values.iter().all(|value| matches!(value, Value::Text(_)));
    let sql = if is_text { path.clone() } else { format!("CAST({path} AS TEXT)") };
    Some(GroupColumn { name, sql, distinct, is_number, doubts })
}
