//! Exact decimal numbers.

mod operators;

use alloc::format;
use alloc::string::String;
use core::cmp::Ordering;
use core::str::FromStr;
use core::{fmt, iter};

/// The maximum number of digits after the point. Finer ones are rounded off.
const MAX_SCALE: i32 = 18;

/// The maximum number of digits of a number that is rounded.
const MAX_DIGITS: i32 = 38;

/// The maximum number of digits before the point. The largest 64-bit float has as many.
const LARGEST: i32 = 309;

/// A decimal number, exact with up to 38 digits, of which up to 18 are after the point.
///
/// A number with more digits is rounded half to even. It can come from a text, a product, a
/// quotient, or a sum with a number of more than 38 digits. Numbers up to 10^309 keep their first
/// 38 digits.
///
/// The operators panic on an overflow or a division by zero. A precision in `format!` rounds as
/// [`Decimal::round`] does.
///
/// Its operators panic on overflow and on division by zero. Methods such as `checked_add` return `None` instead.
///
/// ```
/// use everview::Decimal;
///
/// let sum = "0.1".parse::<Decimal>()? + "0.2".parse()?;
/// assert_eq!(format!("{sum} {:.2}", sum * 3), "0.3 0.90");
/// assert_eq!("1.2345678901234567e-5".parse::<Decimal>()?.to_string(), "0.000012345678901235");
/// # Ok::<(), everview_core::DecimalError>(())
/// ```
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/decimal.md"))]
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Decimal {
    /// The bytes of an `i128` in little-endian order. An aligned `i128` would make [`crate::Value`]
    /// 32 bytes long instead of 24.
    mantissa: [u8; 16],
    /// The bytes of an `i16`: the number of digits after the point, as few as possible, so that
    /// equal numbers have equal bytes. A negative number counts zeros before the point for which
    /// the mantissa has no room.
    places: [u8; 2],
}

/// A text that is not a number, or a number beyond 10^309.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a number below 10^309")]
pub struct DecimalError;

impl Decimal {
    /// Zero.
    pub const ZERO: Self = Self { mantissa: [0; 16], places: [0; 2] };

    /// Returns `mantissa` divided by ten to the power of `scale`, or none if that needs more than
    /// 18 digits after the point.
    pub fn new(mantissa: i128, scale: u32) -> Option<Self> {
        Self::with_places(mantissa, i32::try_from(scale).ok()?)
    }

    /// Does the same with `places` instead of a scale. A negative one counts zeros before the
    /// point.
    pub(crate) fn with_places(mut mantissa: i128, mut places: i32) -> Option<Self> {
        if mantissa == 0 {
            return Some(Self::ZERO);
        }
        if places < -LARGEST {
            return None;
        }
        while places > 0 && mantissa % 10 == 0 {
            mantissa /= 10;
            places -= 1;
        }
        if places < 0 {
            let unit = 10_i128.checked_pow(places.unsigned_abs());
            if let Some(whole) = unit.and_then(|unit| mantissa.checked_mul(unit)) {
                mantissa = whole;
                places = 0;
            }
            while places < 0 && mantissa % 10 == 0 {
                mantissa /= 10;
                places -= 1;
            }
            if digits(mantissa) - places > LARGEST {
                return None;
            }
        }
        if places > MAX_SCALE {
            return None;
        }
        let places = i16::try_from(places).ok()?;
        Some(Self { mantissa: mantissa.to_le_bytes(), places: places.to_le_bytes() })
    }

    /// Returns the digits of the number as an integer, without the zeros that [`Decimal::exponent`]
    /// counts.
    pub const fn mantissa(self) -> i128 {
        i128::from_le_bytes(self.mantissa)
    }

    /// Returns the number of digits after the point.
    pub fn scale(self) -> u32 {
        u32::try_from(self.places()).unwrap_or(0)
    }

    /// Returns the number of zeros before the point for which [`Decimal::mantissa`] has no room. It
    /// is 0 for a number of up to 38 digits.
    ///
    /// ```
    /// # use everview_core::Decimal;
    /// let large: Decimal = "1.5e300".parse()?;
    /// assert_eq!((large.mantissa(), large.exponent()), (15, 299));
    /// # Ok::<(), everview_core::DecimalError>(())
    /// ```
    pub fn exponent(self) -> u32 {
        u32::try_from(-self.places()).unwrap_or(0)
    }

    /// Returns the number of digits after the point, or minus the number of zeros before it.
    pub(crate) fn places(self) -> i32 {
        i16::from_le_bytes(self.places).into()
    }

    /// Returns the number if it is a 64-bit integer.
    pub fn to_i64(self) -> Option<i64> {
        if self.places() == 0 { i64::try_from(self.mantissa()).ok() } else { None }
    }

    /// Returns the mantissa for more digits after the point, or none if it has no room for them.
    fn scaled_to(self, places: i32) -> Option<i128> {
        let more = u32::try_from(places - self.places()).ok()?;
        self.mantissa().checked_mul(10_i128.checked_pow(more)?)
    }

    /// Returns both mantissas with the same number of digits after the point, and that number.
    /// Returns none if a mantissa has no room for them.
    fn aligned(self, other: Self) -> Option<(i128, i128, i32)> {
        let places = self.places().max(other.places());
        Some((self.scaled_to(places)?, other.scaled_to(places)?, places))
    }

    /// Does the same, but rounds the number with more digits after the point if there is no room
    /// for all of them.
    fn aligned_roughly(self, other: Self) -> (i128, i128, i32) {
        if self.places() > other.places() {
            let (b, a, places) = other.aligned_roughly(self);
            return (a, b, places);
        }
        let mut mantissa = self.mantissa();
        let mut places = self.places();
        while digits(mantissa) < MAX_DIGITS && places < other.places() {
            mantissa *= 10;
            places += 1;
        }
        (mantissa, without_last(other.mantissa(), other.places() - places), places)
    }

    /// Returns the sum, or none on overflow.
    pub fn checked_add(self, other: Self) -> Option<Self> {
        let (a, b, places) = self.aligned(other).unwrap_or_else(|| self.aligned_roughly(other));
        Self::with_places(a.checked_add(b)?, places)
    }

    /// Returns the difference, or none on overflow.
    pub fn checked_sub(self, other: Self) -> Option<Self> {
        let (a, b, places) = self.aligned(other).unwrap_or_else(|| self.aligned_roughly(other));
        Self::with_places(a.checked_sub(b)?, places)
    }

    /// Returns the product, rounded half to even to 18 digits after the point and 38 in all, or
    /// none on overflow.
    pub fn checked_mul(self, other: Self) -> Option<Self> {
        let Some(product) = self.mantissa().checked_mul(other.mantissa()) else {
            return self.long_product(other);
        };
        let places = self.places() + other.places();
        let over = (places - MAX_SCALE).max(0);
        Self::with_places(without_last(product, over), places - over)
    }

    /// Returns a product whose digits have no room in an `i128`.
    #[cold]
    fn long_product(self, other: Self) -> Option<Self> {
        const PART: u128 = 10_u128.pow(13);
        let parts = |number: Self| {
            let all = number.mantissa().unsigned_abs();
            [all / PART / PART, all / PART % PART, all % PART]
        };
        let mut product = [0; 5];
        for (at, a) in parts(self).into_iter().enumerate() {
            for (after, b) in parts(other).into_iter().enumerate() {
                product[at + after] += a * b;
            }
        }
        for at in (1..product.len()).rev() {
            product[at - 1] += product[at] / PART;
            product[at] %= PART;
        }
        let [first, second, third, fourth, last] = product;
        let digits = format!("{first:025}{second:013}{third:013}{fourth:013}{last:013}");
        // As a fraction, the digits lose the zeros at their end, which need no room.
        let exponent = 77 - self.places() - other.places();
        parse(&format!("{}0.{digits}e{exponent}", self.sign_with(other)))
    }

    /// Returns the quotient, or none on overflow or division by zero. It is rounded half to even to
    /// 18 digits after the point, or to as many as there is room for.
    pub fn checked_div(self, other: Self) -> Option<Self> {
        if other == Self::ZERO {
            return None;
        }
        self.short_quotient(other).or_else(|| self.long_quotient(other))
    }

    /// Returns the quotient if an `i128` has room for the dividend with 6 more digits.
    fn short_quotient(self, other: Self) -> Option<Self> {
        let (a, b, _) = self.aligned(other)?;
        (6..=MAX_SCALE).rev().find_map(|scale| {
            let dividend = a.checked_mul(10_i128.checked_pow(scale.unsigned_abs())?)?;
            Self::with_places(quotient(dividend, b), scale)
        })
    }

    /// Returns any quotient, by long division.
    #[cold]
    fn long_quotient(self, other: Self) -> Option<Self> {
        let a = self.mantissa().unsigned_abs();
        let b = other.mantissa().unsigned_abs();
        let whole = a / b;
        let mut rest = a % b;
        let mut fraction = String::new();
        // Up to 38 zeros, 38 digits and the one that rounds them.
        for _ in 0..=2 * MAX_DIGITS {
            // Ten times the rest may have no room, so it is added up.
            let mut digit = b'0';
            let mut sum = 0;
            for _ in 0..10 {
                sum += rest;
                if sum >= b {
                    sum -= b;
                    digit += 1;
                }
            }
            fraction.push(digit.into());
            rest = sum;
        }
        // Any digit will do for those that follow: it shows that the others are not exactly half.
        if rest > 0 {
            fraction.push('1');
        }
        let exponent = other.places() - self.places();
        parse(&format!("{}{whole}.{fraction}e{exponent}", self.sign_with(other)))
    }

    /// Returns the sign of the product and the quotient.
    fn sign_with(self, other: Self) -> &'static str {
        if (self.mantissa() < 0) == (other.mantissa() < 0) { "" } else { "-" }
    }

    /// Returns the remainder with the sign of the dividend, or none on overflow or division by
    /// zero.
    pub fn checked_rem(self, other: Self) -> Option<Self> {
        let (a, b, places) = self.aligned(other)?;
        Self::with_places(a.checked_rem(b)?, places)
    }

    /// Returns the number without its fraction.
    pub fn trunc(self) -> Self {
        if self.places() <= 0 {
            return self;
        }
        let whole = self.mantissa() / 10_i128.pow(self.scale());
        Self { mantissa: whole.to_le_bytes(), places: [0; 2] }
    }

    /// Returns the number rounded to `digits` after the point, half away from zero as SQL's `round`
    /// does.
    pub fn round(self, digits: u32) -> Self {
        if digits >= self.scale() {
            return self;
        }
        let unit = 10_i128.pow(self.scale() - digits);
        let whole = self.mantissa() / unit;
        let rest = self.mantissa() % unit;
        let step = if rest.abs() >= unit / 2 { rest.signum() } else { 0 };
        Self::new(whole + step, digits).unwrap_or(self)
    }
}

/// Returns the number of digits of a mantissa.
fn digits(mantissa: i128) -> i32 {
    let digits = mantissa.unsigned_abs().checked_ilog10().map_or(1, |log| log + 1);
    i32::try_from(digits).unwrap_or(0)
}

/// Returns a quotient, rounded half to even.
const fn quotient(a: i128, b: i128) -> i128 {
    let quotient = a / b;
    let rest = (a % b).unsigned_abs();
    let other = b.unsigned_abs() - rest;
    let is_away = rest > other || rest == other && quotient % 2 != 0;
    let step = if (a < 0) == (b < 0) { 1 } else { -1 };
    if is_away { quotient + step } else { quotient }
}

/// Returns a mantissa without its last `digits` digits, rounded half to even.
fn without_last(mantissa: i128, digits: i32) -> i128 {
    let unit = 10_i128.checked_pow(digits.unsigned_abs());
    unit.map_or(0, |unit| quotient(mantissa, unit))
}

impl From<i64> for Decimal {
    fn from(number: i64) -> Self {
        Self { mantissa: i128::from(number).to_le_bytes(), places: [0; 2] }
    }
}

impl FromStr for Decimal {
    type Err = DecimalError;

    /// Reads a number as JSON writes it, with or without an exponent. It is rounded half to even if
    /// it has too many digits.
    fn from_str(text: &str) -> Result<Self, DecimalError> {
        parse(text).ok_or(DecimalError)
    }
}

fn parse(text: &str) -> Option<Decimal> {
    let (number, exponent) = match text.find(['e', 'E']) {
        Some(at) => (&text[..at], exponent(&text[at + 1..])?),
        None => (text, 0),
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_negative = whole.starts_with('-');
    let whole = whole.strip_prefix('-').unwrap_or(whole);
    if whole.is_empty() {
        return None;
    }
    let fraction = fraction.trim_end_matches('0');
    let digit = |byte: u8| char::from(byte).to_digit(10).map(i128::from);
    let sign = |mantissa: i128| if is_negative { -mantissa } else { mantissa };
    let places = i32::try_from(fraction.len()).ok()?.saturating_sub(exponent);
    let mut mantissa = Some(0_i128);
    for byte in whole.bytes().chain(fraction.bytes()) {
        let digit = digit(byte)?;
        mantissa = mantissa.and_then(|mantissa| mantissa.checked_mul(10)?.checked_add(digit));
    }
    if let Some(mantissa) = mantissa
        && let Some(exact) = Decimal::with_places(sign(mantissa), places)
    {
        return Some(exact);
    }
    // Keep the first digits for which there is room, and round them by the others.
    let all = || whole.bytes().chain(fraction.bytes()).skip_while(|byte| *byte == b'0');
    let count = i32::try_from(all().count()).ok()?;
    let over = (count - MAX_DIGITS).max(places.checked_sub(MAX_SCALE)?).max(0);
    let Ok(kept) = usize::try_from(count - over) else { return Some(Decimal::ZERO) };
    let mantissa = all().take(kept).filter_map(digit).fold(0, |number, digit| number * 10 + digit);
    let next = all().nth(kept).unwrap_or(b'0');
    let is_half = next == b'5' && all().skip(kept + 1).all(|byte| byte == b'0');
    let is_up = if is_half { mantissa % 2 != 0 } else { next >= b'5' };
    Decimal::with_places(sign(mantissa + i128::from(is_up)), places - over)
}

/// Reads an exponent. One beyond 32 bits becomes the nearest that fits: the number is zero or too
/// large with either.
fn exponent(text: &str) -> Option<i32> {
    let (sign, digits) = match text.as_bytes() {
        [b'-', digits @ ..] => (-1, digits),
        [b'+', digits @ ..] | digits => (1, digits),
    };
    if digits.is_empty() {
        return None;
    }
    digits.iter().try_fold(0_i32, |exponent, byte| {
        let digit = i32::from(byte.checked_sub(b'0').filter(|digit| *digit < 10)?);
        Some(exponent.saturating_mul(10).saturating_add(sign * digit))
    })
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let places = self.places().max(other.places());
        match (self.scaled_to(places), other.scaled_to(places)) {
            (Some(a), Some(b)) => a.cmp(&b),
            // The number without room for the other's digits after the point is the one further
            // from zero.
            (None, _) => self.mantissa().cmp(&0),
            (_, None) => 0_i128.cmp(&other.mantissa()),
        }
    }
}

impl Decimal {
    /// Writes the number with the precision, the width and the sign that a format asks for.
    #[cold]
    fn write_padded(self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text =
            f.precision().map_or_else(|| format!("{self}"), |places| self.with_precision(places));
        f.pad_integral(0 <= self.mantissa(), "", text.trim_start_matches('-'))
    }

    fn with_precision(self, places: usize) -> String {
        let rounded = self.round(u32::try_from(places).unwrap_or(u32::MAX));
        let mut text = match rounded.exponent() {
            0 => format!("{rounded}"),
            zeros => format!("{}{}", rounded.mantissa(), "0".repeat(zeros as usize)),
        };
        if rounded.scale() == 0 && 0 < places {
            text.push('.');
        }
        text.extend(iter::repeat_n('0', places.saturating_sub(rounded.scale() as usize)));
        text
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.precision().is_some() || f.width().is_some() || f.sign_plus() {
            return self.write_padded(f);
        }
        let mantissa = self.mantissa();
        if self.places() == 0 {
            return write!(f, "{mantissa}");
        }
        let sign = if mantissa < 0 { "-" } else { "" };
        let magnitude = mantissa.unsigned_abs();
        if self.places() < 0 {
            let after = digits(mantissa) - 1;
            let unit = 10_u128.pow(after.unsigned_abs());
            let first = magnitude / unit;
            let rest = magnitude % unit;
            write!(f, "{sign}{first}")?;
            if rest > 0 {
                write!(f, ".{rest:0width$}", width = usize::try_from(after).unwrap_or(0))?;
            }
            return write!(f, "e{}", after - self.places());
        }
        let unit = 10_u128.pow(self.scale());
        let whole = magnitude / unit;
        let fraction = magnitude % unit;
        let width = usize::try_from(self.scale()).unwrap_or(0);
        write!(f, "{sign}{whole}.{fraction:0width$}")
    }
}

impl fmt::Debug for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests;
