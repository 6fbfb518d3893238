//! Decides whether each column of a CSV file holds numbers or strings, from its first values.
//!
//! A column of numbers may also have empty cells and a few odd ones, such as `#DIV/0!`, which are
//! noted. If numbers would lose something of how they are written, the whole column holds strings:
//! `01000` beside `75001`, or `1.10` beside `1.1`.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use super::NoticeKind;
use super::amounts::{Amount, has_country_sign};
use super::suggest_mapping::words;
use crate::encoding::json::{Json, quote};

/// The character before the fraction of a number. The other one may separate thousands.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum DecimalMark {
    /// As in `1,234.50`.
    #[default]
    Point,
    /// As in `1.234,50`.
    Comma,
}

/// The kind of values in a column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum ColumnKind {
    /// Not decided, because the column had no value yet.
    #[default]
    Open,
    Texts,
    /// Only integers so far. The first other number shows the decimal mark.
    Integers,
    /// Integers that name something. In any other spelling, such as `1.10`, a value stays a text.
    Codes,
    Numbers(DecimalMark),
}

/// The columns of a CSV file.
#[derive(Debug, Clone, Default)]
pub(super) struct CsvColumns {
    /// The kind of each column. It is none before the first records were seen: all values are
    /// strings then.
    kinds: Option<Vec<ColumnKind>>,
    /// The decimal mark for the values that leave it open, if the caller knows it.
    pub(super) given: Option<DecimalMark>,
    /// The decimal mark of the file.
    usual: DecimalMark,
    /// Another column clearly has decimal commas.
    has_commas: bool,
    /// No column of the first records showed the decimal mark.
    is_mark_unknown: bool,
    /// Values since the last call of [`Self::take_notices`] that are not numbers in a column of
    /// numbers, each with its column.
    odd: Vec<(usize, String)>,
    /// A value of each column whose point or comma may be a decimal mark or a thousands separator,
    /// with its column.
    unclear: Vec<(usize, String)>,
    /// The currency sign of each column's first amounts.
    currencies: Vec<Option<char>>,
    /// The same for the files before this one, by the names of their columns.
    earlier_currencies: Vec<(String, char)>,
    /// The [`ColumnSample::written`] of each column.
    spellings: Vec<BTreeMap<String, usize>>,
    /// Later numbers that differ from one of the first only in the zeros at their end, each with its
    /// column. They stay numbers, since a text would break the sums of the rows before it.
    respelled: Vec<(usize, String)>,
}

/// Texts that stand for a missing value in a column of numbers.
const MISSING: [&str; 9] = ["null", "nan", "n/a", "na", "#n/a", "none", "-", "--", "\\n"];

/// The digits that a decimal keeps.
const MAX_DIGITS: usize = 38;

/// The last words in the names of columns whose values only look like numbers.
const CODES: [&str; 13] = [
    "id",
    "code",
    "sku",
    "zip",
    "postcode",
    "phone",
    "telephone",
    "tel",
    "fax",
    "ip",
    "isbn",
    "section",
    "build",
];

pub(super) fn is_missing(field: &str) -> bool {
    let field = field.trim_ascii();
    field.is_empty() || MISSING.iter().any(|missing| field.eq_ignore_ascii_case(missing))
}

impl CsvColumns {
    /// Decides the kinds of the columns from the first records, whose values are still strings. A
    /// file with semicolons as separators probably comes from a country that writes decimal commas.
    pub(super) fn decide(&mut self, records: &[String], has_semicolons: bool) {
        if self.kinds.is_some() {
            return;
        }
        let mut columns: Vec<ColumnSample> = Vec::new();
        for record in records {
            let Ok(json) = Json::parse(record) else { continue };
            for (index, (name, value)) in json.members().enumerate() {
                if columns.len() == index {
                    let earlier = self.earlier_currencies.iter().find(|(known, _)| *known == name);
                    let currency = earlier.map(|(_, sign)| *sign);
                    columns.push(ColumnSample { currency, ..ColumnSample::new(&name) });
                }
                if let (Some(text), Some(column)) = (value.as_str(), columns.get_mut(index)) {
                    column.add(&text);
                }
            }
        }
        let is_shown = |mark| columns.iter().any(|column| column.mark() == Some(mark));
        let has = |mark| self.given.map_or_else(|| is_shown(mark), |given| given == mark);
        let has_commas = has(DecimalMark::Comma);
        let has_points = has(DecimalMark::Point);
        let usual = if has_commas || has_semicolons && !has_points {
            DecimalMark::Comma
        } else {
            DecimalMark::Point
        };
        // With semicolons and no other number to compare with, `1.234` may be either.
        self.is_mark_unknown = !has_commas && !has_points;
        if has_semicolons && self.is_mark_unknown {
            let examples = columns.iter().map(|column| column.unclear.clone());
            self.unclear = (0..).zip(examples).filter_map(|(n, text)| Some((n, text?))).collect();
        }
        self.usual = usual;
        self.has_commas = has_commas;
        self.kinds = Some(columns.iter().map(|column| column.kind(usual, has_commas)).collect());
        self.currencies = columns.iter().map(|column| column.currency).collect();
        self.spellings = columns.into_iter().map(|column| column.written).collect();
    }

    /// Takes the currencies of an earlier file of the same log, whose columns have these names.
    pub(super) fn follow(&mut self, earlier: &Self, names: &[String]) {
        let own = names.iter().zip(&earlier.currencies);
        self.earlier_currencies.clone_from(&earlier.earlier_currencies);
        for (name, sign) in own.filter_map(|(name, sign)| Some((name, (*sign)?))) {
            if self.earlier_currencies.iter().all(|(known, _)| known != name) {
                self.earlier_currencies.push((name.clone(), sign));
            }
        }
    }

    /// Appends a field to `out` as a JSON value.
    pub(super) fn put(&mut self, column: usize, field: &str, out: &mut String) {
        if field.is_empty() {
            return out.push_str("null");
        }
        let Some(kinds) = &mut self.kinds else { return quote(field, out) };
        if kinds.len() <= column {
            kinds.resize(column + 1, ColumnKind::Open);
        }
        let kind = &mut kinds[column];
        let is_whole = matches!(kind, ColumnKind::Integers | ColumnKind::Codes);
        if is_whole && is_integer(field) {
            return out.push_str(field);
        }
        if matches!(kind, ColumnKind::Open | ColumnKind::Integers) {
            let mut first = ColumnSample::default();
            first.add(field);
            let found = first.kind(self.usual, self.has_commas);
            // After integers, `1.500` may well be one too.
            let mark = if field.contains(',') { DecimalMark::Comma } else { DecimalMark::Point };
            let is_doubted = *kind == ColumnKind::Integers || self.usual == DecimalMark::Comma;
            if is_doubted && self.is_mark_unknown && found == ColumnKind::Numbers(mark) {
                self.unclear.extend(first.unclear.map(|value| (column, value)));
            }
            if *kind == ColumnKind::Open || matches!(found, ColumnKind::Numbers(_)) {
                *kind = found;
            }
        }
        if matches!(kind, ColumnKind::Numbers(_))
            && field.ends_with('0')
            && let Some(spellings) = self.spellings.get(column)
            && spellings.get(field.trim_end_matches('0')).is_some_and(|len| *len != field.len())
        {
            self.respelled.push((column, field.chars().take(60).collect()));
        }
        let mark = match *kind {
            ColumnKind::Open | ColumnKind::Texts => return quote(field, out),
            ColumnKind::Numbers(DecimalMark::Point) if is_plain(field) => {
                return out.push_str(field);
            }
            ColumnKind::Numbers(mark) => Some(mark),
            ColumnKind::Codes if !is_integer(field.trim_ascii()) => None,
            ColumnKind::Integers | ColumnKind::Codes => Some(self.usual),
        };
        if let Some(number) = mark.and_then(|mark| CsvNumber::parse(field, mark)) {
            return number.write(out);
        }
        let amount = Amount::of(field);
        if self.currencies.len() <= column {
            self.currencies.resize(column + 1, None);
        }
        // Amounts in another currency must not be added to those before them.
        let is_same =
            amount.currency.is_none_or(|it| it == *self.currencies[column].get_or_insert(it));
        match mark.filter(|_| is_same).and_then(|mark| CsvNumber::parse(&amount.text, mark)) {
            Some(number) => number.write(out),
            None if is_missing(field) => out.push_str("null"),
            None => {
                self.odd.push((column, field.chars().take(60).collect()));
                quote(field, out);
            }
        }
    }

    /// Returns the notices about the values since the last call, for columns of these names.
    pub(super) fn take_notices(&mut self, names: &[String]) -> Vec<NoticeKind> {
        let name = |column: usize| names.get(column).cloned().unwrap_or_default();
        let mut notices = Vec::new();
        for (column, value) in self.unclear.drain(..) {
            notices.push(NoticeKind::UnclearNumber { value, column: name(column) });
        }
        for (column, value) in self.odd.drain(..) {
            notices.push(NoticeKind::OddValue { value, column: name(column) });
        }
        for (column, value) in self.respelled.drain(..) {
            notices.push(NoticeKind::TrailingZeros { value, column: name(column) });
        }
        notices
    }
}

pub(super) fn is_number(field: &str) -> bool {
    let amount = Amount::of(field);
    [DecimalMark::Point, DecimalMark::Comma]
        .iter()
        .any(|it| CsvNumber::parse(&amount.text, *it).is_some())
}

fn is_integer(field: &str) -> bool {
    is_plain(field) && !field.contains('.')
}

/// Returns true if a field is a number as JSON writes it, which most numbers are.
#[inline]
fn is_plain(field: &str) -> bool {
    let digits = field.strip_prefix('-').unwrap_or(field).as_bytes();
    let whole = digits.iter().take_while(|byte| byte.is_ascii_digit()).count();
    if whole == 0 || MAX_DIGITS < whole || whole > 1 && digits[0] == b'0' {
        return false;
    }
    match &digits[whole..] {
        [] => true,
        [b'.', fraction @ ..] => !fraction.is_empty() && fraction.iter().all(u8::is_ascii_digit),
        _ => false,
    }
}

/// The parts of a number in a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct CsvNumber<'a> {
    is_negative: bool,
    /// It may have separators between the thousands.
    whole: &'a str,
    fraction: &'a str,
    /// The exponent with its letter and sign.
    exponent: &'a str,
}

impl<'a> CsvNumber<'a> {
    /// Reads a number. Returns none for digits that are rather a name or a code, such as those with
    /// leading zeros.
    fn parse(field: &'a str, mark: DecimalMark) -> Option<Self> {
        let text = field.trim_ascii();
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let at = unsigned.find(['e', 'E']).unwrap_or(unsigned.len());
        let (digits, exponent) = unsigned.split_at(at);
        let separator = if mark == DecimalMark::Point { '.' } else { ',' };
        let (whole, fraction) = match digits.split_once(separator) {
            Some((_, "")) => return None,
            Some(parts) => parts,
            None => (digits, ""),
        };
        let all_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        let is_whole = all_digits(whole) && !(whole.is_empty() && fraction.is_empty())
            || is_grouped(whole, if mark == DecimalMark::Point { ',' } else { '.' });
        let has_zeros = whole.len() > 1 && whole.starts_with('0');
        // `12e4` is rather a code: programs write an exponent with its sign and after a single
        // digit.
        let is_exponent = match exponent.as_bytes() {
            [] => true,
            [_, b'+' | b'-', power @ ..] => {
                whole.len() == 1
                    && (1..=3).contains(&power.len())
                    && power.iter().all(u8::is_ascii_digit)
            }
            _ => false,
        };
        // More digits than a decimal keeps are rather a code too.
        let is_number = is_whole
            && all_digits(fraction)
            && !has_zeros
            && is_exponent
            && whole.len() <= MAX_DIGITS;
        let is_negative = unsigned.len() < text.len();
        is_number.then_some(Self { is_negative, whole, fraction, exponent })
    }

    fn write(self, out: &mut String) {
        if self.is_negative {
            out.push('-');
        }
        if self.whole.is_empty() {
            out.push('0');
        }
        out.extend(self.whole.chars().filter(char::is_ascii_digit));
        if !self.fraction.is_empty() {
            out.push('.');
            out.push_str(self.fraction);
        }
        out.push_str(self.exponent);
    }
}

/// Returns true if the digits are in groups of three, with the same separator, space or apostrophe
/// between all groups.
fn is_grouped(whole: &str, separator: char) -> bool {
    let is_between = |c: char| c == separator || " '’\u{a0}\u{202f}".contains(c);
    let Some(between) = whole.chars().find(|c| is_between(*c)) else { return false };
    let mut groups = whole.split(between);
    let is_group = |group: &str| group.bytes().all(|byte| byte.is_ascii_digit());
    groups.next().is_some_and(|first| (1..=3).contains(&first.len()) && is_group(first))
        && groups.all(|group| group.len() == 3 && is_group(group))
}

/// The common form of the first values of a column.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
struct ColumnSample {
    /// Its name says that its values are versions, or other codes.
    is_version: bool,
    is_code: bool,
    /// The number of plain integers, also as pandas writes them: `17850.0`.
    integers: usize,
    /// The number of values that could be IPv4 addresses.
    addresses: usize,
    /// The number of values that begin as numbers do, and of the other ones. Missing values are not
    /// counted.
    values: usize,
    others: usize,
    /// The number of values that are numbers with a decimal point, and with a decimal comma. An
    /// integer is both.
    points: usize,
    commas: usize,
    /// Some value begins as numbers do, and is none with either mark.
    has_near_number: bool,
    /// Some values contain a point, and some a comma.
    has_marks: [bool; 2],
    /// The first value whose point or comma may be a decimal mark or a thousands separator.
    unclear: Option<String>,
    /// The numbers with a fraction, without the zeros at their end, each with its original length.
    written: BTreeMap<String, usize>,
    /// Two numbers differ only in the zeros at their end, so these zeros mean something.
    has_meaningful_zeros: bool,
    /// The first currency sign, and whether another one follows.
    currency: Option<char>,
    has_other_currency: bool,
}

impl ColumnSample {
    fn new(name: &str) -> Self {
        let lower = name.to_ascii_lowercase();
        let is_version = ["version", "release", "firmware"].iter().any(|word| lower.contains(word));
        let is_code = words(name)
            .iter()
            .rfind(|word| *word != "number")
            .is_some_and(|word| CODES.contains(&word.as_str()));
        Self { is_version, is_code, ..Self::default() }
    }

    fn add(&mut self, field: &str) {
        if is_missing(field) {
            return;
        }
        let amount = Amount::of(field);
        self.has_other_currency |=
            amount.currency.is_some_and(|it| it != *self.currency.get_or_insert(it));
        let text = amount.text.trim_ascii();
        if !text
            .trim_start_matches(['-', '+', '.'])
            .starts_with(|first: char| first.is_ascii_digit())
        {
            self.others += 1;
            self.has_other_currency |= has_country_sign(field);
            return;
        }
        self.values += 1;
        self.integers += usize::from(is_integer(text.strip_suffix(".0").unwrap_or(text)));
        self.addresses +=
            usize::from(text.split('.').map(|part| part.parse::<u8>().is_ok()).eq([true; 4]));
        let [has_point, has_comma] = &mut self.has_marks;
        *has_point |= text.contains('.');
        *has_comma |= text.contains(',');
        let numbers =
            [DecimalMark::Point, DecimalMark::Comma].map(|mark| CsvNumber::parse(text, mark));
        self.points += usize::from(numbers[0].is_some());
        self.commas += usize::from(numbers[1].is_some());
        self.has_near_number |= numbers.iter().all(Option::is_none);
        let has_fraction =
            |number: &CsvNumber<'_>| !number.fraction.is_empty() && number.exponent.is_empty();
        if numbers.iter().all(Option::is_some) && text.contains(['.', ',']) {
            self.unclear.get_or_insert_with(|| text.into());
        }
        if numbers.iter().flatten().any(has_fraction) {
            let short = text.trim_end_matches('0').into();
            self.has_meaningful_zeros |=
                *self.written.entry(short).or_insert(text.len()) != text.len();
        }
    }

    /// Returns true if the points and spaces in the values are a part of them.
    const fn is_spelled_code(&self) -> bool {
        (self.is_code || self.is_version) && self.integers < self.values
            || self.addresses == self.values
    }

    /// Returns the decimal mark of the column, if four in five of the numbers that show one agree.
    fn mark(&self) -> Option<DecimalMark> {
        let only_points = self.values - self.commas;
        let only_commas = self.values - self.points;
        if self.is_spelled_code() || self.has_near_number || only_points + only_commas == 0 {
            None
        } else if only_commas * 4 <= only_points {
            Some(DecimalMark::Point)
        } else {
            (only_points * 4 <= only_commas).then_some(DecimalMark::Comma)
        }
    }

    /// Returns the kind of the column. `usual` is the decimal mark of the file. `has_commas` says
    /// that another column clearly has decimal commas.
    fn kind(&self, usual: DecimalMark, has_commas: bool) -> ColumnKind {
        if self.values + self.others == 0 {
            return ColumnKind::Open;
        }
        if self.others * 4 > self.values || self.is_spelled_code() || self.has_other_currency {
            return ColumnKind::Texts;
        }
        let is_number = self.points == self.values || self.commas == self.values;
        let [has_point, has_comma] = self.has_marks;
        let mark = match self.mark() {
            Some(mark) => mark,
            None if !is_number || has_point && has_comma => return ColumnKind::Texts,
            // `1,234` may be between one and two, and `1.234` more than a thousand.
            None if has_comma => usual,
            None if has_point && has_commas => DecimalMark::Comma,
            None if has_point => DecimalMark::Point,
            None if self.is_code || self.is_version => return ColumnKind::Codes,
            None => return ColumnKind::Integers,
        };
        let is_code = self.has_meaningful_zeros || self.is_version && !self.written.is_empty();
        if is_code { ColumnKind::Texts } else { ColumnKind::Numbers(mark) }
    }
}

#[cfg(test)]
mod tests {
    use super::CsvColumns;
    use crate::encoding::json::quote;
    use alloc::format;
    use alloc::string::String;
    use alloc::vec::Vec;

    /// Returns the JSON values of a column with this name and these fields.
    fn column(name: &str, values: &[&str], has_semicolons: bool) -> String {
        let mut columns = CsvColumns::default();
        let record = |value: &&str| {
            let mut record = format!("{{\"{name}\":");
            quote(value, &mut record);
            record + "}"
        };
        let records: Vec<String> = values.iter().map(record).collect();
        columns.decide(&records, has_semicolons);
        let mut out = String::new();
        for value in values {
            columns.put(0, value, &mut out);
            out.push(' ');
        }
        out
    }

    #[test]
    fn a_column_is_of_one_kind() {
        for (name, values, expected) in [
            ("cost", &["10", "-2.5", "", "0"][..], "10 -2.5 null 0 "),
            ("cost", &["10", "n/a", "NaN", "7"], "10 null null 7 "),
            ("cost", &["10.00", "2.50", "12.5"], "10.00 2.50 12.5 "),
            ("cost", &["1,234.50", "7", "12,345,678"], "1234.50 7 12345678 "),
            ("cost", &["1 234,50", "7"], "1234.50 7 "),
            ("cost", &["1'234.50", "7"], "1234.50 7 "),
            ("cost", &["$1,201.00", "-$12.75", "($4.50)", "3"], "1201.00 -12.75 -4.50 3 "),
            ("cost", &["1.201,00 €", "−12,75 €", "4,50-"], "1201.00 -12.75 -4.50 "),
            ("cost", &["+1.201,00", "–12,75", "+ 4,50 €"], "1201.00 -12.75 4.50 "),
            ("cost", &["$1.50", "€2.50"], "\"$1.50\" \"€2.50\" "),
            ("cost", &["$1", "$2", "$3", "$4", "CA$5"], "\"$1\" \"$2\" \"$3\" \"$4\" \"CA$5\" "),
            ("note", &["(1)", "18-"], "\"(1)\" \"18-\" "),
            ("zip", &["75001", "01000"], "\"75001\" \"01000\" "),
            ("customer", &["42", "abc"], "\"42\" \"abc\" "),
            ("code", &["12e4", "7"], "\"12e4\" \"7\" "),
            ("phone", &["+491234", "7"], "\"+491234\" \"7\" "),
            ("v", &["1.1", "1.10", "1.9"], "\"1.1\" \"1.10\" \"1.9\" "),
            ("v", &["1,1", "1,10"], "\"1,1\" \"1,10\" "),
            ("v", &["1.1", "1.10.1"], "\"1.1\" \"1.10.1\" "),
            ("cost", &["1.5", "#DIV/0!", "2.5", "3", "4"], "1.5 \"#DIV/0!\" 2.5 3 4 "),
            ("cost", &["1,5", "2,5", "3.5", "4,5", "5,5"], "1.5 2.5 \"3.5\" 4.5 5.5 "),
            ("cost", &["1.5", "2,5", "3", "4", "5"], "\"1.5\" \"2,5\" \"3\" \"4\" \"5\" "),
            ("cost", &["1.5", "about 2", "3"], "\"1.5\" \"about 2\" \"3\" "),
            ("app_version", &["1.0", "2.0"], "\"1.0\" \"2.0\" "),
            ("host", &["192.168.100.200"], "\"192.168.100.200\" "),
            ("Phone Number", &["555 123 456"], "\"555 123 456\" "),
            ("icd_code", &["250.10", "401.9"], "\"250.10\" \"401.9\" "),
            ("sku", &["1E-5", "7"], "\"1E-5\" \"7\" "),
            ("CustomerID", &["17850.0"], "17850.0 "),
            ("version", &["1", "2"], "1 2 "),
            (
                "score",
                &["0.30000000000000004", "1e-07", "1.5E+300", ".5"],
                "0.30000000000000004 1e-07 1.5E+300 0.5 ",
            ),
            ("amount", &["649686000000001631.440", "3.5"], "649686000000001631.440 3.5 "),
            ("id", &["12345678901234567890", "1"], "12345678901234567890 1 "),
            ("day", &["2026-01-02", "2026-01-03"], "\"2026-01-02\" \"2026-01-03\" "),
            ("note", &["n/a", "-"], "\"n/a\" \"-\" "),
        ] {
            assert_eq!(column(name, values, false), expected, "{values:?}");
        }
    }

    #[test]
    fn a_comma_means_the_same_in_all_columns_of_a_file() {
        assert_eq!(column("cost", &["1,234", "5,678"], false), "1234 5678 ");
        assert_eq!(column("cost", &["1,234", "5,678"], true), "1.234 5.678 ");
        assert_eq!(column("cost", &["1.234", "5.678"], true), "1.234 5.678 ");
        for (record, unclear) in [
            ("{\"a\":\"1.234\"}", &[(0, "1.234".into())][..]),
            ("{\"a\":\"1.234\",\"b\":\"0.5\"}", &[]),
        ] {
            let mut columns = CsvColumns::default();
            columns.decide(&[record.into()], true);
            assert_eq!(columns.unclear, unclear, "{record}");
        }
        assert_eq!(column("cost", &["1.234", "5.678,5"], true), "1234 5678.5 ");
        let records = ["{\"a\":\"1.234\",\"b\":\"7,5\"}".into()];
        let mut columns = CsvColumns::default();
        columns.decide(&records, true);
        let mut out = String::new();
        columns.put(0, "1.234", &mut out);
        assert_eq!(out, "1234");
    }

    #[test]
    fn a_later_value_that_does_not_fit_is_noted_and_stays_a_string() {
        let mut columns = CsvColumns::default();
        columns.decide(&["{\"a\":\"1\",\"b\":null}".into()], false);
        let mut out = String::new();
        for (column, field) in
            [(0, "2"), (0, "two"), (0, "03"), (1, "x"), (1, "5"), (2, "7"), (2, "8")]
        {
            columns.put(column, field, &mut out);
            out.push(' ');
        }
        assert_eq!(out, "2 \"two\" \"03\" \"x\" \"5\" 7 8 ");
        assert_eq!(columns.odd, [(0, "two".into()), (0, "03".into())]);
        assert_eq!(columns.take_notices(&[]).len(), 2);
        assert_eq!(columns.take_notices(&[]), []);
    }
}
