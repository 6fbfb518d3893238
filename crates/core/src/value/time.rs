//! Timestamps, and how they are read from text and printed. Nothing here reads a clock: callers
//! pass in the current time.

mod date;
mod format;
pub(crate) mod loose;
mod minute_cache;
pub(crate) mod moment;
pub(crate) mod parse;
pub(crate) mod zone;

use alloc::string::{String, ToString as _};
use core::fmt;

pub use date::{Date, DateError};
pub(crate) use format::{
    DateOrder, TimeUnit, digits, has_other_epoch, is_far_future, number_in, whole,
};
pub use format::{TimeFormat, TimeFormatError, TimeProblem};
pub(crate) use minute_cache::MinuteCache;
pub(crate) use parse::{DateNumbers, WrittenTime};

/// A moment in microseconds since 1970-01-01T00:00:00Z, within the years 0000 to 9999.
///
/// Digits finer than a microsecond are cut off when a text is read. The event keeps the original
/// text.
///
/// ```
/// use everview::values::Timestamp;
///
/// let time: Timestamp = "2011-10-11 13:45:40.276000+02:00".parse()?;
/// assert_eq!(time.to_string(), "2011-10-11T11:45:40.276Z");
/// # Ok::<(), everview_core::TimestampError>(())
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp(i64);

const MICROS_PER_MINUTE: i64 = 60_000_000;
const MICROS_PER_DAY: i64 = 86_400_000_000;

impl Timestamp {
    /// The first moment of the year 0000.
    pub const MIN: Self = Self(-62_167_219_200_000_000);
    /// The last microsecond of the year 9999.
    pub const MAX: Self = Self(253_402_300_799_999_999);

    /// Returns the moment `millis` milliseconds after 1970-01-01T00:00:00Z, limited to
    /// [`Timestamp::MIN`] and [`Timestamp::MAX`].
    pub const fn from_millis(millis: i64) -> Self {
        // This compares first instead of using a checked multiplication, which needs 128 bits.
        // WebAssembly multiplies only 64 bits at once.
        if millis < Self::MIN.millis() {
            Self::MIN
        } else if millis > Self::MAX.millis() {
            Self::MAX
        } else {
            Self(millis * 1_000)
        }
    }

    /// Returns the moment `micros` microseconds after 1970-01-01T00:00:00Z, limited to
    /// [`Timestamp::MIN`] and [`Timestamp::MAX`].
    pub const fn from_micros(micros: i64) -> Self {
        if micros < Self::MIN.0 {
            Self::MIN
        } else if micros > Self::MAX.0 {
            Self::MAX
        } else {
            Self(micros)
        }
    }

    /// Returns the whole milliseconds since 1970-01-01T00:00:00Z.
    pub const fn millis(self) -> i64 {
        self.0.div_euclid(1_000)
    }

    /// Returns the microseconds since 1970-01-01T00:00:00Z.
    pub const fn micros(self) -> i64 {
        self.0
    }

    /// Returns the moment `millis` milliseconds later, limited to [`Timestamp::MIN`] and
    /// [`Timestamp::MAX`].
    pub const fn plus_millis(self, millis: i64) -> Self {
        Self::from_micros(self.0.saturating_add(millis.saturating_mul(1_000)))
    }

    /// Returns the milliseconds from `earlier` to this moment. They are negative if this moment is
    /// the earlier one.
    pub const fn millis_since(self, earlier: Self) -> i64 {
        (self.0 - earlier.0).div_euclid(1_000)
    }
}

/// A text that is not a date or time.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("expected a time such as 2026-11-22T10:00:00Z, found `{found}`")]
pub struct TimestampError {
    /// The text.
    pub found: String,
}

impl core::str::FromStr for Timestamp {
    type Err = TimestampError;

    /// Reads RFC 3339, also with a space instead of the `T`. The fraction, the seconds, the offset
    /// and the time of day may be missing: UTC and midnight are the defaults. Other texts are read
    /// if they are unambiguous, such as `Fri, 02 Jan 2026 15:17:31 GMT` or `2026/01/02 15:17`.
    fn from_str(text: &str) -> Result<Self, TimestampError> {
        let other = || match parse::read(text.as_bytes()) {
            Some(WrittenTime::Moment(time)) => Some(time),
            _ => None,
        };
        let time = Self::from_plain(text.as_bytes()).or_else(other);
        time.ok_or_else(|| TimestampError { found: text.to_string() })
    }
}

impl Timestamp {
    /// Reads a text in RFC 3339 or nearly so.
    #[inline]
    pub(crate) fn from_plain(text: &[u8]) -> Option<Self> {
        match text.try_into() {
            Ok(text) => parse_usual(text).or_else(|| parse(text)),
            Err(_) => parse(text),
        }
    }

    /// Reads a text only if the moment is printed exactly so.
    #[inline]
    pub(crate) fn from_printed(text: &[u8]) -> Option<Self> {
        let [b'.', _, _, _, micros @ .., b'Z'] = text.get(19..)? else { return None };
        let has_fraction = micros.is_empty() || micros.len() == 3 && micros != b"000";
        // A leap second is read as the one before it.
        (has_fraction && text[10] == b'T' && text[17] != b'6').then(|| Self::from_plain(text))?
    }
}

/// Reads a text such as `2026-11-22T10:00:00.000Z`, as most are. Returns none for any other, which
/// [`parse`] may still read.
#[inline]
fn parse_usual(text: &[u8; 24]) -> Option<Timestamp> {
    // Each byte of a result is its digit times ten, plus the next digit.
    let pairs = |at: usize, pattern: &[u8; 8], room: u64| {
        let digits = u64::from_le_bytes(text.as_chunks().0[at]) ^ u64::from_le_bytes(*pattern);
        let is_right = (digits.wrapping_add(room) | digits) & 0x8080_8080_8080_8080 == 0;
        is_right.then(|| (digits * 10 + (digits >> 8)).to_le_bytes())
    };
    // Up to 9 may be added to 0x76, and nothing to 0x7f, without setting the highest bit.
    let [century, _, year, _, _, month, ..] = pairs(0, b"0000-00-", 0x7f76_767f_7676_7676)?;
    let [day, _, _, hour, _, _, minute, _] = pairs(1, b"00T00:00", 0x7676_7f76_767f_7676)?;
    let [_, second, _, tenths, _, millis, ..] = pairs(2, b":00.000Z", 0x7f76_7676_7f76_767f)?;
    let year = i64::from(century) * 100 + i64::from(year);
    let month = month.into();
    let day = day.into();
    // [`parse`] reads leap seconds.
    if !(1..=12).contains(&month)
        || day == 0
        || 28 < day && days_in_month(year, month) < day
        || hour > 23
        || minute > 59
        || second > 59
    {
        return None;
    }
    let seconds = (i64::from(hour) * 60 + i64::from(minute)) * 60 + i64::from(second);
    let millis = seconds * 1_000 + i64::from(tenths) * 100 + i64::from(millis);
    Some(Timestamp(days_from_civil(year, month, day) * MICROS_PER_DAY + millis * 1_000))
}

fn parse(text: &[u8]) -> Option<Timestamp> {
    let year = number(text, 0, 4)?;
    let month = number(text, 5, 2)?;
    let day = number(text, 8, 2)?;
    if text[4] != b'-' || text[7] != b'-' || !(1..=12).contains(&month) {
        return None;
    }
    if day < 1 || day > days_in_month(year, month) {
        return None;
    }
    let midnight = days_from_civil(year, month, day) * MICROS_PER_DAY;
    let micros = match text.get(10) {
        None => midnight,
        Some(b'T' | b't' | b' ') => midnight.checked_add(time_of_day(text.get(11..)?)?)?,
        Some(_) => return None,
    };
    (Timestamp::MIN.0..=Timestamp::MAX.0).contains(&micros).then_some(Timestamp(micros))
}

/// Returns the microseconds since midnight UTC of a text such as `13:45:40.276+02:00`.
fn time_of_day(text: &[u8]) -> Option<i64> {
    let hour = number(text, 0, 2)?;
    let minute = number(text, 3, 2)?;
    if text[2] != b':' || hour > 23 || minute > 59 {
        return None;
    }
    Some((hour * 60 + minute) * MICROS_PER_MINUTE + after_minute(&text[5..])?)
}

/// Returns the microseconds that the end of a text adds to its minute, such as `:40.276+02:00`.
#[inline]
fn after_minute(text: &[u8]) -> Option<i64> {
    let [b':', _, _, rest @ ..] = text else {
        return Some(-offset_minutes(text)? * MICROS_PER_MINUTE);
    };
    // Timestamps have no leap seconds, so one is read as the second before it.
    let second = number(text, 1, 2).filter(|second| *second <= 60)?.min(59);
    let (micros, zone) = match rest {
        [b'.', digits @ ..] => fraction(digits)?,
        _ => (0, rest),
    };
    Some(second * 1_000_000 + micros - offset_minutes(zone)? * MICROS_PER_MINUTE)
}

/// Returns the microseconds of the digits after a point, and the text after these digits.
#[inline]
fn fraction(text: &[u8]) -> Option<(i64, &[u8])> {
    const WEIGHTS: [i64; 6] = [100_000, 10_000, 1_000, 100, 10, 1];
    let mut micros = 0;
    let mut len = 0;
    while let Some(digit @ b'0'..=b'9') = text.get(len) {
        micros += i64::from(digit - b'0') * WEIGHTS.get(len).unwrap_or(&0);
        len += 1;
    }
    (0 < len).then(|| (micros, &text[len..]))
}

#[inline]
fn offset_minutes(text: &[u8]) -> Option<i64> {
    match text {
        [] | [b'Z' | b'z'] => Some(0),
        [sign @ (b'+' | b'-'), rest @ ..] => {
            let hours = number(rest, 0, 2)?;
            let minutes = match rest.len() {
                2 => 0,
                4 => number(rest, 2, 2)?,
                5 if rest[2] == b':' => number(rest, 3, 2)?,
                _ => return None,
            };
            if hours > 23 || minutes > 59 {
                return None;
            }
            let total = hours * 60 + minutes;
            Some(if *sign == b'-' { -total } else { total })
        }
        _ => None,
    }
}

#[inline]
fn number(text: &[u8], start: usize, digits: usize) -> Option<i64> {
    let mut number = 0;
    for byte in text.get(start..start + digits)? {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        number = number * 10 + i64::from(digit);
    }
    Some(number)
}

fn days_in_month(year: i64, month: i64) -> i64 {
    match month {
        4 | 6 | 9 | 11 => 30,
        2 if year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) => 29,
        2 => 28,
        _ => 31,
    }
}

/// Returns the days since 1970-01-01 in the proleptic Gregorian calendar. Years are counted from
/// March, so the leap day comes last.
fn days_from_civil(year: i64, month: i64, day: i64) -> i64 {
    let (year, month) = if month <= 2 { (year - 1, month + 9) } else { (year, month - 3) };
    let centuries = year.div_euclid(100);
    // Months have 30.6 days on average.
    let day_of_year = ((979 * month + 18) >> 5) + day - 1;
    year * 365 + (year >> 2) - centuries + (centuries >> 2) + day_of_year - 719_468
}

/// Returns the year, month and day of a number of days since 1970-01-01, which a timestamp in
/// microseconds can have. It divides numbers of 32 bits, which is much quicker than with 64.
fn civil_from_days(days: i64) -> (i64, i64, i64) {
    let shifted = i32::try_from(days + 719_468).unwrap_or_default();
    let era = shifted.div_euclid(146_097);
    let day_of_era = shifted.rem_euclid(146_097).cast_unsigned();
    let year_of_era =
        (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted_month = (5 * day_of_year + 2) / 153;
    let month = (shifted_month + 2) % 12 + 1;
    let day = day_of_year - (153 * shifted_month + 2) / 5 + 1;
    let year = i64::from(era) * 400 + i64::from(year_of_era + u32::from(month <= 2));
    (year, month.into(), day.into())
}

/// A date and a time of day in UTC.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CivilTime {
    pub(crate) year: i64,
    pub(crate) month: i64,
    pub(crate) day: i64,
    /// Microseconds since midnight.
    pub(crate) micros: i64,
}

impl CivilTime {
    /// Returns the date and time of a number of microseconds since 1970.
    pub(crate) fn of(micros: i64) -> Self {
        let (year, month, day) = civil_from_days(micros.div_euclid(MICROS_PER_DAY));
        Self { year, month, day, micros: micros.rem_euclid(MICROS_PER_DAY) }
    }

    fn days(self) -> i64 {
        days_from_civil(self.year, self.month, self.day)
    }

    /// Returns the microseconds since 1970.
    pub(crate) fn micros_since_1970(self) -> i64 {
        self.days() * MICROS_PER_DAY + self.micros
    }

    /// Returns the day of the week. Sunday is 0.
    pub(crate) fn weekday(self) -> i64 {
        (self.days() + 4).rem_euclid(7)
    }

    /// Returns the day of the year. The first of January is 1.
    pub(crate) fn day_of_year(self) -> i64 {
        self.days() - days_from_civil(self.year, 1, 1) + 1
    }
}

/// The length of the longest text that is printed, with microseconds.
pub(crate) const TEXT_BYTES: usize = 27;

impl Timestamp {
    /// Writes the moment into `text` and returns the part that is used.
    pub(crate) fn write(self, text: &mut [u8; TEXT_BYTES]) -> &str {
        core::str::from_utf8(self.write_bytes(text)).unwrap_or_default()
    }

    /// Does the same, and returns bytes.
    pub(crate) fn write_bytes(self, text: &mut [u8; TEXT_BYTES]) -> &[u8] {
        let days = self.0.div_euclid(MICROS_PER_DAY);
        let (year, month, day) = civil_from_days(days);
        let micros = self.0 - days * MICROS_PER_DAY;
        let seconds = micros / 1_000_000;
        let short = |number| u32::try_from(number).unwrap_or_default();
        let year = short(year);
        let fraction = short(micros % 1_000_000);
        let seconds = short(seconds);
        *text = *b"0000-00-00T00:00:00.000000Z";
        // This writes two digits at a time, because views print the times of many events.
        let mut write = |at: usize, number: u32| {
            let tens = (number * 103) >> 10;
            let digits = (tens | (number - tens * 10) << 8 | 0x3030).to_le_bytes();
            [text[at], text[at + 1], ..] = digits;
        };
        write(0, year / 100);
        write(2, year % 100);
        write(5, short(month));
        write(8, short(day));
        write(11, seconds / 3_600);
        write(14, seconds / 60 % 60);
        write(17, seconds % 60);
        write(20, fraction / 10_000);
        write(22, fraction / 100 % 100);
        write(24, fraction % 100);
        let mut length = text.len();
        if fraction % 1_000 == 0 {
            length -= 3;
            text[length - 1] = b'Z';
        }
        &text[..length]
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.write(&mut [0; TEXT_BYTES]))
    }
}

#[cfg(test)]
mod tests {
    use super::Timestamp;
    use alloc::string::ToString as _;

    #[test]
    fn a_text_counts_as_printed_only_if_it_comes_back() {
        for text in [&b"2026-11-22T10:00:50.100Z"[..], b"2026-11-22T10:00:50.100200Z"] {
            for (at, byte) in (0..text.len()).flat_map(|at| (0..128).map(move |byte| (at, byte))) {
                let mut text = text.to_vec();
                text[at] = byte;
                let read = Timestamp::from_plain(&text);
                let expected = read.filter(|time| time.to_string().as_bytes() == text);
                assert_eq!(Timestamp::from_printed(&text), expected, "{text:?}");
            }
        }
    }

    #[test]
    fn a_time_is_printed_as_it_was_read() {
        for text in [
            "1970-01-01T00:00:00.000Z",
            "2024-02-29T23:59:59.999Z",
            "0000-01-01T00:00:00.000Z",
            "9999-12-31T23:59:59.999999Z",
        ] {
            assert_eq!(text.parse::<Timestamp>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn a_moment_may_be_written_in_several_ways() {
        let moment: Timestamp = "2011-10-11T11:45:00.000Z".parse().unwrap();
        for text in [
            "2011-10-11 13:45+02:00",
            "2011-10-11T11:45",
            "2011-10-11t13:45:00.0+0200",
            "2011-10-11T12:45:00+01",
        ] {
            assert_eq!(text.parse::<Timestamp>(), Ok(moment), "{text}");
        }
        assert_eq!(
            "2011-10-11".parse::<Timestamp>().unwrap().to_string(),
            "2011-10-11T00:00:00.000Z"
        );
    }

    #[test]
    fn a_text_that_is_not_a_time_is_refused_and_quoted() {
        for text in [
            "",
            "today",
            "2023-02-29",
            "2011-13-01",
            "2011-10-11T24:00",
            "2011-10-11T10:00:00.Z",
            "2011-10-11T10:00:00+2",
            "0000-01-01T00:00:00+01:00",
            "２011-10-11",
        ] {
            assert_eq!(text.parse::<Timestamp>().unwrap_err().found, text);
        }
    }

    #[test]
    fn the_usual_form_is_read_like_any_other_whichever_byte_is_changed() {
        for usual in
            [b"2024-02-29T23:59:59.999Z", b"0000-01-31T00:00:00.001Z", b"2100-12-29T19:09:10.120Z"]
        {
            assert!(super::parse_usual(usual).is_some());
            for (at, byte) in (0..24).flat_map(|at| (0..=u8::MAX).map(move |byte| (at, byte))) {
                let mut text = *usual;
                text[at] = byte;
                assert_eq!(Timestamp::from_plain(&text), super::parse(&text), "{text:?}");
            }
        }
    }
}
