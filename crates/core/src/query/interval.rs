//! Sets of values as intervals, for conditions on one column.

use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Ordering;

use crate::collections::sort;
use crate::sql::Operator;
use crate::value::cell::{Cell, Dictionary};
use crate::value::time::moment;
use crate::value::{amount_of, number_of};
use crate::{CivilTime, Timestamp, Value};

/// A boundary between values in the order of all values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum IntervalCut {
    Below(Cell),
    Above(Cell),
    End,
}

impl IntervalCut {
    const START: Self = Self::Below(Cell::NULL);
    const ABOVE_NULL: Self = Self::Above(Cell::NULL);

    pub(super) fn compare(self, other: Self, dictionary: &Dictionary) -> Ordering {
        let (a, b) = match (self, other) {
            (Self::End, Self::End) => return Ordering::Equal,
            (Self::End, _) => return Ordering::Greater,
            (_, Self::End) => return Ordering::Less,
            (Self::Below(a) | Self::Above(a), Self::Below(b) | Self::Above(b)) => (a, b),
        };
        let side = |cut: Self| matches!(cut, Self::Above(_));
        dictionary.compare(a, b).then(side(self).cmp(&side(other)))
    }

    /// Returns true if a value lies before the boundary.
    pub(super) fn is_after(self, cell: Cell, dictionary: &Dictionary) -> bool {
        match self {
            Self::Below(bound) => dictionary.compare(cell, bound).is_lt(),
            Self::Above(bound) => dictionary.compare(cell, bound).is_le(),
            Self::End => true,
        }
    }
}

/// The values between two boundaries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ValueInterval {
    pub(super) low: IntervalCut,
    pub(super) high: IntervalCut,
}

impl ValueInterval {
    /// All values, including NULL.
    pub(super) const WHOLE: Self = Self { low: IntervalCut::START, high: IntervalCut::End };

    const fn point(cell: Cell) -> Self {
        Self { low: IntervalCut::Below(cell), high: IntervalCut::Above(cell) }
    }

    /// Returns the value if the interval contains only that value and its equals.
    pub(super) fn value(self) -> Option<Cell> {
        match (self.low, self.high) {
            (IntervalCut::Below(low), IntervalCut::Above(high)) if low == high => Some(low),
            _ => None,
        }
    }

    pub(super) fn is_empty(self, dictionary: &Dictionary) -> bool {
        self.low.compare(self.high, dictionary).is_ge()
    }

    /// Returns the part of the interval from `low` on.
    pub(super) fn from(self, low: IntervalCut, dictionary: &Dictionary) -> Self {
        let keep = self.low.compare(low, dictionary).is_ge();
        Self { low: if keep { self.low } else { low }, ..self }
    }

    /// Returns the part of the interval up to `high`.
    pub(super) fn up_to(self, high: IntervalCut, dictionary: &Dictionary) -> Self {
        let keep = self.high.compare(high, dictionary).is_le();
        Self { high: if keep { self.high } else { high }, ..self }
    }
}

/// Sorted intervals that do not touch each other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct IntervalSet(pub(super) Vec<ValueInterval>);

impl IntervalSet {
    pub(super) fn whole() -> Self {
        Self(vec![ValueInterval::WHOLE])
    }

    pub(super) fn is_whole(&self) -> bool {
        *self.0 == [ValueInterval::WHOLE]
    }

    /// Returns NULL alone, or all values except NULL.
    pub(super) fn null(is_null: bool) -> Self {
        let some = ValueInterval { low: IntervalCut::ABOVE_NULL, high: IntervalCut::End };
        Self(vec![if is_null { ValueInterval::point(Cell::NULL) } else { some }])
    }

    /// Returns the values for which a comparison with a constant holds. It compares as expressions
    /// do, so a boolean beside a number counts as 0 or 1. Booleans come before numbers in the order
    /// of values and have intervals of their own.
    ///
    /// The intervals also have all values of the [`OpenKinds`].
    pub(super) fn compared(
        operator: Operator,
        constant: Cell,
        dictionary: &mut Dictionary,
    ) -> Option<Self> {
        let holds = operator.comparison()?;
        let mut intervals = Vec::new();
        let first = match dictionary.value(constant) {
            Value::Null => return Some(Self(intervals)),
            Value::Text(_) => IntervalCut::ABOVE_NULL,
            value => {
                let number = value.as_decimal();
                for truth in [false, true] {
                    let boolean = Value::Bool(truth).as_decimal();
                    if holds(boolean.cmp(&number)) {
                        intervals.push(ValueInterval::point(truth.into()));
                    }
                }
                IntervalCut::Above(Cell::TRUE)
            }
        };
        let written = constant;
        let twin = twin(constant, dictionary);
        let constant = match constant {
            Cell::FALSE => dictionary.integer(0),
            Cell::TRUE => dictionary.integer(1),
            other => other,
        };
        let (below, above) = around(constant, dictionary);
        let between = |low, high| ValueInterval { low, high };
        match (holds(Ordering::Less), holds(Ordering::Equal), holds(Ordering::Greater)) {
            (true, false, true) => {
                intervals.extend([between(first, below), between(above, IntervalCut::End)]);
            }
            (true, false, false) => intervals.push(between(first, below)),
            (true, true, _) => intervals.push(between(first, above)),
            (false, false, _) => intervals.push(between(above, IntervalCut::End)),
            (false, true, true) => intervals.push(between(below, IntervalCut::End)),
            (false, true, false) => intervals.push(between(below, above)),
        }
        let intervals = Self(intervals).tidy(dictionary);
        if operator.is_ordering() {
            return intervals.with_amounts(operator, written, dictionary);
        }
        let Some(twin) = twin else { return Some(intervals) };
        let point = Self(vec![ValueInterval::point(twin)]);
        if holds(Ordering::Equal) {
            return Some(intervals.or(point, dictionary));
        }
        let others = [
            between(IntervalCut::START, IntervalCut::Below(twin)),
            between(IntervalCut::Above(twin), IntervalCut::End),
        ];
        Some(intervals.and(&Self(others.into()), dictionary))
    }

    /// Corrects the intervals of `<` and its like, for which a text with a number is that number
    /// beside another one.
    fn with_amounts(
        self,
        operator: Operator,
        constant: Cell,
        dictionary: &mut Dictionary,
    ) -> Option<Self> {
        let low = IntervalCut::Above(Cell::TRUE);
        let high = IntervalCut::Below(dictionary.text(""));
        let open = OpenKinds::of(operator, constant, dictionary);
        if open != OpenKinds::NONE {
            let texts = ValueInterval { low: high, high: IntervalCut::End };
            let kind = if open.texts { texts } else { ValueInterval { low, high } };
            return Some(self.or(Self(vec![kind]), dictionary));
        }
        let Value::Text(text) = dictionary.value(constant) else { return Some(self) };
        let Some(amount) = amount_of(&text) else { return Some(self) };
        let numbers = Self::compared(operator, dictionary.cell(&amount.into()), dictionary)?;
        let numbers = numbers.and(&Self(vec![ValueInterval { low, high }]), dictionary);
        let others = vec![
            ValueInterval { low: IntervalCut::START, high: low },
            ValueInterval { low: high, high: IntervalCut::End },
        ];
        Some(self.and(&Self(others), dictionary).or(numbers, dictionary))
    }

    /// Returns an interval that contains all texts with a prefix, and possibly others. Texts with a
    /// date and a time are in the order of their moments, so one with the prefix may sort into the
    /// day before or after.
    pub(super) fn prefixed(prefix: &str, dictionary: &mut Dictionary) -> Self {
        let mut low = prefix.to_string();
        let mut high = after_prefix(prefix);
        if let Some((first, last)) = days_around(prefix) {
            low = low.min(first);
            high = high.map(|high| high.max(last));
        }
        let low = IntervalCut::Below(dictionary.text(&low));
        let high = high.map_or(IntervalCut::End, |text| IntervalCut::Below(dictionary.text(&text)));
        Self(vec![ValueInterval { low, high }])
    }

    /// Returns the values in either set.
    pub(super) fn or(mut self, other: Self, dictionary: &Dictionary) -> Self {
        self.0.extend(other.0);
        self.tidy(dictionary)
    }

    /// Returns the set of these values.
    pub(super) fn points(cells: &[Cell], dictionary: &Dictionary) -> Self {
        Self(cells.iter().copied().map(ValueInterval::point).collect()).tidy(dictionary)
    }

    /// Returns the values in both sets.
    pub(super) fn and(&self, other: &Self, dictionary: &Dictionary) -> Self {
        let both = |a: &ValueInterval, b: &ValueInterval| {
            a.from(b.low, dictionary).up_to(b.high, dictionary)
        };
        let all = self.0.iter().flat_map(|a| other.0.iter().map(move |b| both(a, b))).collect();
        Self(all).tidy(dictionary)
    }

    fn tidy(self, dictionary: &Dictionary) -> Self {
        let mut all = self.0;
        all.retain(|interval| !interval.is_empty(dictionary));
        sort::sort(&mut all, |a, b| a.low.compare(b.low, dictionary));
        let mut tidy: Vec<ValueInterval> = Vec::with_capacity(all.len());
        for next in all {
            match tidy.last_mut() {
                Some(last) if last.high.compare(next.low, dictionary).is_ge() => {
                    if last.high.compare(next.high, dictionary).is_lt() {
                        last.high = next.high;
                    }
                }
                _ => tidy.push(next),
            }
        }
        Self(tidy)
    }

    /// Returns true if there is at most one value.
    pub(super) fn is_single(&self) -> bool {
        self.is_points() && self.0.len() <= 1
    }

    /// Returns true if a column with only one kind of values (booleans, numbers or texts) has at
    /// most one of these. `1`, `true` and `'1'` are equal but of different kinds.
    pub(super) fn may_be_single(&self) -> bool {
        let kind = |interval: &ValueInterval| match interval.value() {
            Some(Cell::TRUE | Cell::FALSE) => 0,
            Some(cell) if !cell.is_text() => 1,
            _ => 2,
        };
        self.is_points() && self.0.windows(2).all(|pair| kind(&pair[0]) < kind(&pair[1]))
    }

    /// Returns true if all intervals are single values.
    pub(super) fn is_points(&self) -> bool {
        self.0.iter().all(|interval| interval.value().is_some())
    }
}

/// The kinds of values for which intervals cannot tell whether a comparison holds. Texts are not in
/// the order of the numbers in them, and ordering any other text against a number is an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct OpenKinds {
    texts: bool,
    numbers: bool,
}

impl OpenKinds {
    pub(super) const NONE: Self = Self { texts: false, numbers: false };

    /// Returns those of a comparison with a constant.
    pub(super) fn of(operator: Operator, constant: Cell, dictionary: &Dictionary) -> Self {
        if !operator.is_ordering() {
            return Self::NONE;
        }
        let is_word =
            matches!(dictionary.value(constant), Value::Text(text) if amount_of(&text).is_none());
        Self { texts: constant.is_number(), numbers: is_word }
    }

    pub(super) const fn or(self, other: Self) -> Self {
        Self { texts: self.texts || other.texts, numbers: self.numbers || other.numbers }
    }

    pub(super) fn has(self, cell: Cell) -> bool {
        self.texts && cell.is_text() || self.numbers && cell.is_number()
    }
}

/// Returns the boundaries around a constant and the values of its kind that equal it. Different
/// texts can name the same moment.
fn around(constant: Cell, dictionary: &mut Dictionary) -> (IntervalCut, IntervalCut) {
    let text = dictionary.value(constant);
    let edges = if let Value::Text(text) = &text { moment::edges(text) } else { None };
    match edges {
        Some((first, after)) => (
            IntervalCut::Below(dictionary.text(&first)),
            IntervalCut::Below(dictionary.text(&after)),
        ),
        None => (IntervalCut::Below(constant), IntervalCut::Above(constant)),
    }
}

/// Returns the text that equals a number, or the number that equals a text.
fn twin(constant: Cell, dictionary: &mut Dictionary) -> Option<Cell> {
    match dictionary.value(constant) {
        Value::Text(text) => number_of(&text).map(|number| dictionary.cell(&number)),
        Value::Null | Value::Bool(_) => None,
        number => Some(dictionary.text(&number.canonical().to_string())),
    }
}

/// Returns two days that enclose all moments whose texts begin with `prefix`, if there can be any.
fn days_around(prefix: &str) -> Option<(String, String)> {
    const FIRST: &[u8; 10] = b"0000-00-00";
    let start = &prefix.as_bytes()[..prefix.len().min(10)];
    let is_digit = |(byte, like): (&u8, &u8)| {
        if *like == b'-' { *byte == b'-' } else { byte.is_ascii_digit() }
    };
    if start.is_empty() || !start.iter().zip(FIRST).all(is_digit) {
        return None;
    }
    let number = |from: usize, to: usize, fill: u8| {
        let digits = (from..to).map(|at| start.get(at).copied().unwrap_or(fill) - b'0');
        digits.fold(0, |number, digit| number * 10 + i64::from(digit))
    };
    // If the month or day is incomplete, the range covers all of them.
    let (first_month, last_month) =
        if start.len() < 7 { (1, 12) } else { (number(5, 7, b'0'), number(5, 7, b'0')) };
    let (first_day, last_day) =
        if start.len() < 10 { (1, 31) } else { (number(8, 10, b'0'), number(8, 10, b'0')) };
    let day = |year, month, day, later: i64| {
        let civil = CivilTime { year, month, day, micros: 0 };
        let micros = civil.micros_since_1970().saturating_add(later * DAY);
        Timestamp::from_micros(micros).to_string()[..10].to_string()
    };
    let first = day(number(0, 4, b'0'), first_month, first_day, -1);
    Some((first, day(number(0, 4, b'9'), last_month, last_day, 2)))
}

const DAY: i64 = 86_400_000_000;

/// Returns the first text after all those with a prefix, if there is one.
fn after_prefix(prefix: &str) -> Option<String> {
    let mut rest = prefix.chars();
    while let Some(last) = rest.next_back() {
        // Code points have a gap for surrogates.
        let next =
            if last == '\u{d7ff}' { Some('\u{e000}') } else { char::from_u32(last as u32 + 1) };
        if let Some(next) = next {
            return Some(rest.chain([next]).collect());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{IntervalSet, OpenKinds, after_prefix};
    use crate::Value;
    use crate::sql::{Operator, binary};
    use crate::value::cell::{Cell, Dictionary};
    use alloc::vec::Vec;

    fn contains(intervals: &IntervalSet, cell: Cell, dictionary: &Dictionary) -> bool {
        intervals.0.iter().any(|interval| {
            !interval.low.is_after(cell, dictionary) && interval.high.is_after(cell, dictionary)
        })
    }

    #[test]
    fn intervals_agree_with_comparisons() {
        let mut dictionary = Dictionary::default();
        let decimal = |text: &str| Value::Decimal(text.parse().unwrap());
        let values = [
            Value::Null,
            false.into(),
            true.into(),
            (-1).into(),
            0.into(),
            decimal("0.5"),
            1.into(),
            decimal("1.0"),
            i64::MAX.into(),
            "".into(),
            "a".into(),
            "0.5".into(),
            "1".into(),
            "-2.50".into(),
            "0.50".into(),
            "007".into(),
            "2026-01-02".into(),
            "2026-01-02T00:00:00.000Z".into(),
            "2026-01-01T23:00-01:00".into(),
            "2026-01-02T03:04:05.678Z".into(),
            "2026-01-02T03:04:05.678001Z".into(),
            "2026-01-02T05:04:05.678+02:00".into(),
            "2026-01-02 03:04:05".into(),
            "b".into(),
        ];
        let cells: Vec<Cell> = values.iter().map(|value| dictionary.cell(value)).collect();
        for operator in [
            Operator::Equal,
            Operator::NotEqual,
            Operator::Less,
            Operator::LessOrEqual,
            Operator::Greater,
            Operator::GreaterOrEqual,
        ] {
            for constant in &cells {
                let intervals =
                    IntervalSet::compared(operator, *constant, &mut dictionary).unwrap();
                for cell in &cells {
                    let holds = binary(operator, *cell, *constant, &mut dictionary);
                    let x = dictionary.value(*cell);
                    let y = dictionary.value(*constant);
                    let is_in = contains(&intervals, *cell, &dictionary);
                    let is_checked =
                        is_in && OpenKinds::of(operator, *constant, &dictionary).has(*cell);
                    assert!(
                        holds == Ok(is_in.into())
                            || holds == Ok(Cell::NULL) && !is_in
                            || is_checked,
                        "{x} {} {y}: {intervals:?}",
                        operator.symbol()
                    );
                }
            }
        }
    }

    #[test]
    fn a_prefix_ends_before_the_next_text_that_does_not_begin_with_it() {
        assert_eq!(after_prefix("ab").as_deref(), Some("ac"));
        assert_eq!(after_prefix("a\u{10ffff}").as_deref(), Some("b"));
        assert_eq!(after_prefix("\u{d7ff}").as_deref(), Some("\u{e000}"));
        assert_eq!(after_prefix("\u{10ffff}"), None);
        assert_eq!(after_prefix(""), None);
    }
}
