//! Finds the number or the `bigint` that JavaScript gets for a decimal.
//!
//! JavaScript prints the shortest digits that round to a float, and of several the nearest. This is
//! checked here by exact comparisons. Parsing and printing the float with `core` would be shorter,
//! but that code and its tables are a fortieth of a page's download.

use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::is_safe_integer;
use crate::Decimal;

/// JavaScript prints at most 17 digits of a number, not counting the zeros around them.
const MAX_PRINTED_DIGITS: u128 = 10_u128.pow(17) - 1;

/// JavaScript writes a number from this one on with an exponent, and so not as an integer.
const FIRST_WITH_EXPONENT: u128 = 10_u128.pow(21);

/// The bits of a float that hold its fraction, and the bias of the exponent for a whole mantissa.
const FRACTION_BITS: u32 = 52;
const EXPONENT_BIAS: i32 = 1075;

/// The highest power of five that fits into a limb.
const MAX_LIMB_POWER: u32 = 27;

impl Decimal {
    /// Returns the nearest float, or an infinity beyond the largest one.
    #[expect(clippy::cast_precision_loss, reason = "both are below 2^53, or a power of ten")]
    pub fn to_nearest_f64(self) -> f64 {
        if let Ok(mantissa) = i64::try_from(self.mantissa())
            && is_safe_integer(mantissa)
            && self.exponent() == 0
        {
            // Both are exact, so the quotient is the float nearest to the number.
            return mantissa as f64 / 10_i64.pow(self.scale()) as f64;
        }
        let float = Spelling::of(self).nearest_float().map_or(f64::INFINITY, f64::from_bits);
        if self.mantissa() < 0 { -float } else { float }
    }

    /// Returns the float that JavaScript prints with the same digits, if there is one.
    pub fn to_exact_f64(self) -> Option<f64> {
        (self == Self::ZERO || Spelling::of(self).is_printed()).then(|| self.to_nearest_f64())
    }

    /// Returns the integer if JavaScript gets it as a `bigint`: from 2^53 on, up to 38 digits. The
    /// exception is a number such as `6.02e23`, which JavaScript itself writes as a float.
    pub fn to_bigint(self) -> Option<i128> {
        let is_long = self.places() == 0 && !self.to_i64().is_some_and(is_safe_integer);
        let is_float = || {
            FIRST_WITH_EXPONENT <= self.mantissa().unsigned_abs() && self.to_exact_f64().is_some()
        };
        (is_long && !is_float()).then(|| self.mantissa())
    }
}

/// The number `digits × 10^exponent`. Floats are passed as their bits, which count them in order.
#[derive(Debug, Clone, Copy)]
struct Spelling {
    digits: u128,
    exponent: i32,
}

impl Spelling {
    /// Returns the magnitude of a number without trailing zeros.
    fn of(number: Decimal) -> Self {
        let mut digits = number.mantissa().unsigned_abs();
        let mut exponent = -number.places();
        while 0 < digits && digits.is_multiple_of(10) {
            digits /= 10;
            exponent += 1;
        }
        Self { digits, exponent }
    }

    /// Returns true if JavaScript prints the nearest float with these digits.
    fn is_printed(self) -> bool {
        let float = self.nearest_float().filter(|_| self.digits <= MAX_PRINTED_DIGITS);
        let Some(float) = float else { return false };
        let spells_float = |digits| Self { digits, ..self }.rounds_to(float);
        let shorter = self.digits - self.digits % 10;
        if spells_float(shorter) || spells_float(shorter + 10) {
            return false;
        }
        let is_beaten_by = |neighbour: u128| {
            let halfway =
                Self { digits: (self.digits + neighbour) * 5, exponent: self.exponent - 1 };
            let (mantissa, twos) = parts(float);
            match halfway.compare(mantissa, twos) {
                Ordering::Equal => neighbour.is_multiple_of(2),
                side => side == self.digits.cmp(&neighbour),
            }
        };
        let neighbours = [self.digits - 1, self.digits + 1];
        !neighbours.into_iter().any(|it| spells_float(it) && is_beaten_by(it))
    }

    /// Returns none if the number is beyond the largest float.
    #[expect(clippy::cast_precision_loss, reason = "it is only an estimate")]
    fn nearest_float(self) -> Option<u64> {
        let power = (0..self.exponent.abs()).fold(1.0, |power, _| power * 10.0);
        let digits = self.digits as f64;
        let estimate = if self.exponent < 0 { digits / power } else { digits * power };
        let largest = f64::MAX.to_bits();
        let mut float =
            (estimate.to_bits().min(largest)..=largest).find(|it| !self.rounds_above(*it))?;
        while !self.rounds_above(float - 1) {
            float -= 1;
        }
        Some(float)
    }

    fn rounds_to(self, float: u64) -> bool {
        self.rounds_above(float - 1) && !self.rounds_above(float)
    }

    /// Returns true if the number rounds to a larger float than this one. A tie goes to the even float.
    fn rounds_above(self, float: u64) -> bool {
        let (mantissa, twos) = parts(float);
        match self.compare(2 * mantissa + 1, twos - 1) {
            Ordering::Equal => !mantissa.is_multiple_of(2),
            side => side.is_gt(),
        }
    }

    /// Compares the number with `mantissa × 2^twos`.
    fn compare(self, mantissa: u64, twos: i32) -> Ordering {
        let Self { digits, exponent } = self;
        let own = product(digits, exponent, exponent - twos);
        let other = product(mantissa.into(), -exponent, twos - exponent);
        own.len().cmp(&other.len()).then_with(|| own.iter().rev().cmp(other.iter().rev()))
    }
}

/// Returns a positive float as `mantissa × 2^twos`. No decimal is so small that its float is subnormal.
const fn parts(float: u64) -> (u64, i32) {
    let leading_one = 1 << FRACTION_BITS;
    (leading_one + float % leading_one, (float >> FRACTION_BITS) as i32 - EXPONENT_BIAS)
}

/// Returns the limbs of `number × 5^fives × 2^twos`, the lowest first. A negative power counts as 0,
/// since the other side of a comparison has it.
#[expect(clippy::cast_possible_truncation, reason = "a limb takes the low half")]
fn product(number: u128, fives: i32, twos: i32) -> Vec<u64> {
    let high = (number >> u64::BITS) as u64;
    let mut limbs = vec![number as u64];
    limbs.extend((high > 0).then_some(high));
    for (base, power) in [(5_u64, fives), (2, twos)] {
        let mut remaining = u32::try_from(power).unwrap_or(0);
        while remaining > 0 {
            let step = remaining.min(MAX_LIMB_POWER);
            let mut carry = 0;
            for limb in &mut limbs {
                let wide = u128::from(*limb) * u128::from(base.pow(step)) + u128::from(carry);
                *limb = wide as u64;
                carry = (wide >> u64::BITS) as u64;
            }
            limbs.extend((carry > 0).then_some(carry));
            remaining -= step;
        }
    }
    limbs
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::ToString as _;

    use proptest::prelude::*;

    use crate::Decimal;

    /// The oracle: parses the number, and prints it again.
    fn by_printing(number: Decimal) -> Option<f64> {
        let float: f64 = number.to_string().parse().ok()?;
        let shortest = format!("{float:e}");
        let (mantissa, _) = shortest.split_once('e')?;
        let precision = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len());
        // Of two equally near spellings, JavaScript takes the even one. Rust does so only with a precision.
        let even = format!("{float:.precision$e}");
        let printed = if even.parse() == Ok(float) { &even } else { &shortest };
        (printed.parse() == Ok(number)).then_some(float)
    }

    /// Checks the spellings of a float with 15 to 18 digits, and those with another last digit.
    fn check_around(float: f64) {
        for precision in 14..18 {
            let text = format!("{float:.precision$e}");
            let (digits, exponent) = text.split_once('e').unwrap();
            for last in 0..10 {
                let text = format!("{}{last}e{exponent}", &digits[..digits.len() - 1]);
                let number: Decimal = text.parse().unwrap();
                assert_eq!(number.to_exact_f64(), by_printing(number), "{text}");
            }
        }
    }

    #[test]
    fn the_edges_of_floats_are_exact_only_as_javascript_prints_them() {
        let powers = (-50..80).chain((80..1024).step_by(31)).map(|power| 2_f64.powi(power));
        let ties = [1e23, 2_f64.powi(50) + 0.25, 2_f64.powi(50) + 0.75];
        powers.chain(ties).chain([1e-18, f64::MAX]).for_each(check_around);
        assert_eq!("9e308".parse::<Decimal>().unwrap().to_exact_f64(), None);
    }

    #[test]
    fn only_a_long_integer_is_a_bigint() {
        let bigint = |text: &str| text.parse::<Decimal>().unwrap().to_bigint();
        for long in ["-9007199254740992", "10000000000000000000", "1000000000000000000001"] {
            assert_eq!(bigint(long), long.parse().ok());
        }
        for other in ["0", "9007199254740991", "12345678901234567.8", "6.02e23", "1e300"] {
            assert_eq!(bigint(other), None, "{other}");
        }
    }

    proptest! {
        #[test]
        fn the_nearest_float_is_the_one_that_a_parser_finds(
            mantissa in any::<i128>(), shift in 0_u32..128, exponent in -18..270,
        ) {
            for exponent in [exponent, exponent % 19 - 18] {
                let number: Decimal = format!("{}e{exponent}", mantissa >> shift).parse().unwrap();
                let parsed: f64 = number.to_string().parse().unwrap();
                prop_assert_eq!(number.to_nearest_f64().to_bits(), parsed.to_bits());
            }
        }

        #[test]
        fn a_decimal_is_exact_if_its_float_prints_it(
            mantissa in -(1_i64 << 53)..1 << 53, power in prop_oneof![-90..20, 20..970],
        ) {
            #[expect(clippy::cast_precision_loss, reason = "it has at most 53 bits")]
            check_around(mantissa as f64 * 2_f64.powi(power));
        }
    }
}
