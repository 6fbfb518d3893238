//! Detects how the times of an input are written, from the first of them.

use alloc::string::String;
use core::cmp::Ordering;
use core::ops::Range;

use super::csv_columns::is_missing;
use super::suggest_mapping::words;
use super::{NoticeKind, RefuseReason, UnlikelyForm};
use crate::encoding::json::Json;
use crate::value::time::{
    DateNumbers, DateOrder, TimeUnit, WrittenTime, digits, has_other_epoch, is_far_future, loose,
    number_in, parse, whole,
};
use crate::{Decimal, TimeFormat, TimeProblem, Timestamp, TimestampError};

/// The years 2500 to 2699, which are 1957 to 2156 if they are Thai.
const THAI_YEARS_MS: Range<i64> = 16_725_225_600_000..23_036_572_800_000;

/// How the times of an input are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(super) struct TimeDetector {
    pub(super) format: TimeFormat,
    /// The format was given, not detected.
    is_given: bool,
    is_decided: bool,
    /// All dates could have their year at either end.
    is_year_guessed: bool,
    /// Times in the far future are refused. CloudEvents have a standard, which allows them.
    pub(super) doubts_future: bool,
    /// The order of the file before this one.
    pub(super) earlier_order: Option<DateOrder>,
}

impl TimeDetector {
    pub(super) fn set_format(&mut self, format: TimeFormat) {
        self.format = format;
        self.is_given = true;
    }

    /// Returns true if later records cannot change the format.
    pub(super) const fn is_decided(self) -> bool {
        self.is_decided
    }

    pub(super) const fn is_given(self) -> bool {
        self.is_given
    }

    /// Ends the detection with the format as it is.
    pub(super) const fn close(&mut self) {
        self.is_decided = true;
    }

    /// Returns the notice for a format that the times do not prove.
    pub(super) fn guess(self) -> Option<NoticeKind> {
        let is_first = self.format.order == Some(DateOrder::Year);
        self.is_year_guessed.then_some(NoticeKind::UnclearYear { is_first })
    }

    /// Returns the format of a time that stands alone.
    fn of_single(value: Json<'_>) -> Self {
        let mut seen = SeenTimes::default();
        seen.add(value);
        let mut times = Self::default();
        times.decide(&seen, false);
        times
    }

    /// Detects the format from the first times of an input. A given format stays.
    ///
    /// While the day or the month may come first, a later call can decide it. Only the times of a
    /// table can be days as spreadsheets count them.
    pub(super) fn decide(&mut self, seen: &SeenTimes, is_table: bool) {
        self.is_decided = self.format.order.is_some() || !seen.is_open();
        self.is_year_guessed |=
            self.format.order.is_none() && !seen.is_open() && seen.years.fit_both_ends();
        self.format.order = self.format.order.or(seen.order());
        self.format.unit = self.format.unit.or(seen.numbers.unit(is_table));
    }

    /// Takes the order of the earlier file for dates that tell nothing of their own.
    pub(super) fn fall_back(&mut self, seen: &SeenTimes) {
        if self.earlier_order.is_some() && 0 < seen.either && seen.day_first + seen.month_first == 0
        {
            self.format.order = self.earlier_order;
            self.is_decided = true;
        }
    }

    /// Returns the moment of a value. `field` returns the name of its field, for errors.
    pub(super) fn read(
        self,
        value: Json<'_>,
        field: impl FnOnce() -> String,
    ) -> Result<Timestamp, RefuseReason> {
        let text = value.as_str();
        let number = match &text {
            Some(text) => number_in(text.as_bytes()),
            None => value.text().parse::<Decimal>().ok(),
        };
        let is_other = |number: Decimal| !self.is_given && !self.format.suits(whole(number));
        let found = || text.as_deref().unwrap_or(value.text()).chars().take(100).collect();
        let result = match (&text, number) {
            (_, Some(number)) if is_other(number) => Err(TimeProblem::OtherUnit),
            (Some(text), _) if has_ambiguous_zone(text) => {
                let expected =
                    "a time with an offset, since CST is ambiguous between China and Chicago";
                return Err(RefuseReason::Field { field: field(), expected, found: found() });
            }
            (Some(text), _) => self.format.read(text.as_bytes()),
            (None, Some(number)) => self.format.read_number(number).ok_or(TimeProblem::NoTime),
            (None, None) => Err(TimeProblem::NoTime),
        };
        let epoch = number.and_then(|number| other_epoch(whole(number))).filter(|_| !self.is_given);
        let form = epoch.or_else(|| self.far_form(result.ok()?));
        match (result, form) {
            (_, Some(form)) => {
                Err(RefuseReason::UnlikelyTime { field: field(), found: found(), form })
            }
            (Ok(time), None) => Ok(time),
            (Err(TimeProblem::NoTime), None) => {
                Err(RefuseReason::Time { field: field(), error: TimestampError { found: found() } })
            }
            (Err(problem), None) => {
                Err(RefuseReason::UnclearTime { field: field(), found: found(), problem })
            }
        }
    }

    fn far_form(self, time: Timestamp) -> Option<UnlikelyForm> {
        match time.millis() {
            _ if !self.doubts_future => None,
            // Its format may have been given only for the order of day and month.
            millis if THAI_YEARS_MS.contains(&millis) => Some(UnlikelyForm::Thai),
            _ => (!self.is_given && is_far_future(time)).then_some(UnlikelyForm::FarFuture),
        }
    }
}

impl Timestamp {
    /// Reads a time by itself that a [`Reader`](crate::Reader) reads in the light of the other times
    /// of its input, such as `13/01/2026` or `20260113`. Returns none for any other value, such as
    /// RFC 3339 or milliseconds, and if it is not clear which moment is meant.
    ///
    /// ```
    /// use everview::values::Timestamp;
    /// use everview::values::json::Json;
    ///
    /// let time = Timestamp::from_formatted(Json::parse("20260113")?);
    /// assert_eq!(time, Some("2026-01-13T00:00:00Z".parse()?));
    /// assert_eq!(Timestamp::from_formatted(Json::parse("1767225600000")?), None);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn from_formatted(value: Json<'_>) -> Option<Self> {
        let times = TimeDetector::of_single(value);
        let written = value.as_str().and_then(|text| parse::read(text.as_bytes()));
        let has_format = times.format != TimeFormat::default()
            || matches!(written, Some(WrittenTime::Numbers(_)));
        has_format.then(|| times.read(value, String::new).ok()).flatten()
    }
}

const fn other_epoch(number: i64) -> Option<UnlikelyForm> {
    match number {
        _ if !has_other_epoch(number) => None,
        ..116_444_736_000_000_000 => Some(UnlikelyForm::Chrome),
        116_444_736_000_000_000..500_000_000_000_000_000 => Some(UnlikelyForm::FileTime),
        _ => Some(UnlikelyForm::Ticks),
    }
}

/// Returns true if a time shows its format by itself.
pub(super) fn is_evident(value: Json<'_>) -> bool {
    let mut seen = SeenTimes::default();
    seen.add(value);
    let is_sized = seen.numbers.units.contains(&1) && seen.numbers.dates == 0;
    let is_moment =
        |text: &str| matches!(parse::read(text.as_bytes()), Some(WrittenTime::Moment(_)));
    is_sized || seen.either == 0 && value.as_str().is_some_and(|text| is_moment(&text))
}

/// Returns true if a time has `CST` without an offset, in another form than that of RFC 2822, which defines it as Chicago's.
fn has_ambiguous_zone(text: &str) -> bool {
    if memchr::memchr(b'C', text.as_bytes()).is_none() {
        return false;
    }
    let mut words = text.split_ascii_whitespace().rev();
    let is_of_mail = words.next() == Some("CST")
        && words.nth(2).is_some_and(|month| month.starts_with(char::is_alphabetic))
        && words.next().is_some_and(|day| day.starts_with(|it: char| it.is_ascii_digit()));
    let has_offset = |before: &str| {
        let digits = before.trim_end_matches([' ', '(']);
        let sign = digits.trim_end_matches(|it: char| it.is_ascii_digit() || it == ':');
        sign.ends_with(['+', '-']) && sign.contains(':')
    };
    !is_of_mail && text.split_once("CST").is_some_and(|(before, _)| !has_offset(before))
}

/// Returns true if a value stands for a missing time.
pub(super) fn is_none(value: Json<'_>) -> bool {
    value.is_null() || value.as_str().is_some_and(|text| is_missing(&text))
}

/// Returns true if a value may be a time, even if it is not clear which one.
pub(super) fn is_time(value: Json<'_>) -> bool {
    let read = TimeDetector::of_single(value).read(value, String::new);
    matches!(
        read,
        Ok(_) | Err(RefuseReason::UnclearTime { .. } | RefuseReason::UnlikelyTime { .. })
    )
}

/// Returns true if a text is a time only with unusual separators, so that it may be a code as well.
pub(super) fn is_loose(text: &str) -> bool {
    parse::read(text.as_bytes()).is_none() && loose::read(text.as_bytes()).is_some()
}

/// Returns true if a number has the size of a moment, in any unit, or the digits of a date.
pub(super) fn is_time_sized(number: Decimal) -> bool {
    let mut seen = SeenNumbers::default();
    seen.add(number);
    0 < seen.dates + seen.days || TimeUnit::of(whole(number)).is_some()
}

/// Returns true if the name of a field says that its numbers are years.
pub(super) fn is_year_field(name: &str) -> bool {
    words(name).last().is_some_and(|word| word == "year")
}

pub(super) fn is_year(number: Decimal) -> bool {
    number.to_i64().and_then(|year| parse::start_of_month(year, 1)).is_some()
}

/// Counts of the first times, by how they are written.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SeenTimes {
    count: usize,
    numbers: SeenNumbers,
    /// The number of dates that can only have the day first.
    day_first: usize,
    month_first: usize,
    either: usize,
    /// The number of times with unusual separators at the start of the input.
    loose: usize,
    years: YearOrderEvidence,
}

/// Evidence of whether dates such as `26/01/13` begin with their year. Events lie close together, so the
/// reading with the shorter time from the first to the last of them is the right one.
#[derive(Debug, Clone, Copy, Default)]
struct YearOrderEvidence {
    /// The earliest and the latest date if the year comes first, and the same if it comes last.
    first: Option<(Timestamp, Timestamp)>,
    last: Option<(Timestamp, Timestamp)>,
    /// Some dates can only end with their year.
    is_last: bool,
    /// Some dates can only begin with their year.
    is_first: bool,
    /// Points separate the numbers. The year mostly comes last then.
    is_dotted: bool,
}

impl YearOrderEvidence {
    fn add(&mut self, first: Option<Timestamp>, last: Option<Timestamp>) {
        self.is_last |= first.is_none();
        self.is_first |= last.is_none();
        for (span, time) in [(&mut self.first, first), (&mut self.last, last)] {
            if let Some(time) = time {
                let (earliest, latest) = span.unwrap_or((time, time));
                *span = Some((earliest.min(time), latest.max(time)));
            }
        }
    }

    const fn fit_both_ends(&self) -> bool {
        self.first.is_some() && !self.is_first && !self.is_last
    }

    /// Returns true if the dates begin with their year, or none if that is not clear.
    fn are_first(&self) -> Option<bool> {
        let length = |span: Option<(Timestamp, Timestamp)>| {
            span.map_or(0, |(earliest, latest)| latest.millis_since(earliest))
        };
        match (self.is_first, self.is_last) {
            (_, true) => Some(false),
            (true, false) => Some(true),
            (false, false) if self.first.is_none() => Some(false),
            (false, false) => match length(self.first).cmp(&length(self.last)) {
                Ordering::Less => Some(true),
                Ordering::Equal => self.is_dotted.then_some(false),
                Ordering::Greater => Some(false),
            },
        }
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct SeenNumbers {
    count: usize,
    /// The number of times in each of the [`UNITS`], judged by their size.
    units: [usize; 4],
    /// The number of times that are the digits of a date from 1900 to 2100.
    dates: usize,
    /// The number of times that are days of a spreadsheet from 1990 to 2050.
    days: usize,
    /// Four digits count as a date, since the field is named like a year.
    accepts_years: bool,
}

const UNITS: [TimeUnit; 4] =
    [TimeUnit::Seconds, TimeUnit::Milliseconds, TimeUnit::Microseconds, TimeUnit::Nanoseconds];

impl SeenTimes {
    pub(super) fn of_field(name: &str) -> Self {
        let numbers = SeenNumbers { accepts_years: is_year_field(name), ..SeenNumbers::default() };
        Self { numbers, ..Self::default() }
    }

    pub(super) fn add(&mut self, value: Json<'_>) {
        self.count += usize::from(!is_none(value));
        match value.as_str() {
            Some(text) => self.add_text(text.as_bytes()),
            None => self.add_number(value.text()),
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.count == 0
    }

    fn add_number(&mut self, text: &str) {
        if let Ok(number) = text.parse() {
            self.numbers.add(number);
        }
    }

    fn add_text(&mut self, text: &[u8]) {
        if Timestamp::from_plain(text).is_some() {
            return;
        }
        if let Some(number) = number_in(text) {
            return self.numbers.add(number);
        }
        let mut written = parse::read(text);
        // After usual times, an unusual one is rather damaged.
        if written.is_none() && self.loose + 1 == self.count && !loose::may_end_with_zone(text) {
            written = loose::read(text).map(WrittenTime::Numbers);
            self.loose += usize::from(written.is_some());
        }
        let Some(WrittenTime::Numbers(numbers)) = written else {
            // `01/01/2026` is clear by itself, but does not tell how the next day is written.
            let mut parts = text.split(|byte| b"/-".contains(byte));
            self.either += usize::from(parts.next() == parts.next() && text.len() >= 6);
            return;
        };
        let DateNumbers { day_first, month_first, year_first, is_dotted } = numbers;
        self.years.is_dotted |= is_dotted;
        self.years.add(year_first, day_first.or(month_first));
        match (day_first, month_first) {
            // With points, the day comes first unless the format says otherwise.
            (Some(_), Some(_)) if is_dotted => {}
            (Some(one), Some(other)) => self.either += usize::from(one != other),
            (Some(_), None) => self.day_first += 1,
            (None, Some(_)) => self.month_first += 1,
            (None, None) => {}
        }
    }

    fn is_open(&self) -> bool {
        let is_either = self.either > 0 && (self.day_first == 0) == (self.month_first == 0);
        match self.years.are_first() {
            Some(is_first) => !is_first && is_either,
            None => true,
        }
    }

    fn order(&self) -> Option<DateOrder> {
        match (self.years.are_first(), self.day_first, self.month_first) {
            (Some(true), ..) => Some(DateOrder::Year),
            (Some(false), 1.., 0) => Some(DateOrder::Day),
            (Some(false), 0, 1..) => Some(DateOrder::Month),
            _ => None,
        }
    }
}

impl SeenNumbers {
    fn add(&mut self, number: Decimal) {
        self.count += 1;
        let unit = TimeUnit::of(whole(number));
        for (count, _) in self.units.iter_mut().zip(UNITS).filter(|(_, of)| unit == Some(*of)) {
            *count += 1;
        }
        // From 1900 to 2100, also as Thai years, so that these are refused as such.
        let is_ours = |date: Timestamp| {
            [-2_208_988_800_000..4_102_444_800_000, THAI_YEARS_MS]
                .iter()
                .any(|it| it.contains(&date.millis()))
        };
        self.dates += usize::from(number.to_i64().and_then(digits).is_some_and(is_ours));
        self.dates += usize::from(self.accepts_years && is_year(number));
        self.days += usize::from((32_874..54_789).contains(&whole(number)));
    }

    /// Returns the unit of the numbers, or none for milliseconds.
    fn unit(self, is_table: bool) -> Option<TimeUnit> {
        if self.count > 0 && self.dates == self.count {
            return Some(TimeUnit::Digits);
        }
        if is_table && self.count > 0 && self.days == self.count {
            return Some(TimeUnit::Days);
        }
        let most = self.units.iter().zip(UNITS).max_by_key(|(count, _)| **count);
        let unit = most.filter(|(count, _)| **count > 0).map(|(_, unit)| unit);
        unit.filter(|unit| *unit != TimeUnit::Milliseconds)
    }
}
