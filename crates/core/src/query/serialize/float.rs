//! Finds the float that JavaScript prints as a decimal.
//!
//! JavaScript prints the shortest digits that round to a float, and of several the nearest. This is
//! checked here by exact comparisons. Parsing and printing the float with `core` would be shorter,
//! but that code and its tables are a fortieth of a page's download.

use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::MAX_SAFE_INTEGER;
use crate::Decimal;

/// JavaScript prints at most 17 digits of a number, not counting the zeros around them.
const MAX_PRINTED_DIGITS: u64 = 10_u64.pow(17) - 1;

/// The bits of a float that hold its fraction, and the bias of the exponent for a whole mantissa.
const FRACTION_BITS: u32 = 52;
const EXPONENT_BIAS: i32 = 1075;

/// The highest power of five that fits into a limb.
const MAX_LIMB_POWER: u32 = 27;

impl Decimal {
    /// Returns the float that JavaScript prints with the same digits, if there is one.
    pub fn to_exact_f64(self) -> Option<f64> {
        self.unshared_f64().or_else(|| {
            let float = Spelling::of(self)?.printed_float()?;
            Some(if self.mantissa() < 0 { -float } else { float })
        })
    }

    /// Returns the nearest float, unless a neighbour with as many digits has it too. This settles all
    /// short numbers quickly.
    #[expect(clippy::cast_precision_loss, reason = "both are below 2^53, or a power of ten")]
    fn unshared_f64(self) -> Option<f64> {
        let mantissa = i64::try_from(self.mantissa()).ok()?;
        if mantissa.unsigned_abs() >= MAX_SAFE_INTEGER || self.exponent() > 0 {
            return None;
        }
        // Both are exact, so the quotient is the float nearest to the number.
        let float = |mantissa: i64| mantissa as f64 / 10_i64.pow(self.scale()) as f64;
        let nearest = float(mantissa);
        (float(mantissa - 1) < nearest && nearest < float(mantissa + 1)).then_some(nearest)
    }
}

/// The number `digits × 10^exponent`. Floats are passed as their bits, which count them in order.
#[derive(Debug, Clone, Copy)]
struct Spelling {
    digits: u64,
    exponent: i32,
}

impl Spelling {
    /// Returns the magnitude of a number without trailing zeros. Returns none for zero, and if it is too long.
    fn of(number: Decimal) -> Option<Self> {
        let mut digits = Some(number.mantissa().unsigned_abs()).filter(|digits| *digits > 0)?;
        let mut exponent = -number.places();
        while digits.is_multiple_of(10) {
            digits /= 10;
            exponent += 1;
        }
        let digits = u64::try_from(digits).ok().filter(|digits| *digits <= MAX_PRINTED_DIGITS)?;
        Some(Self { digits, exponent })
    }

    fn printed_float(self) -> Option<f64> {
        let float = self.nearest_float()?;
        let spells_float = |digits| Self { digits, ..self }.rounds_to(float);
        let shorter = self.digits - self.digits % 10;
        if spells_float(shorter) || spells_float(shorter + 10) {
            return None;
        }
        let is_beaten_by = |neighbour: u64| {
            let halfway =
                Self { digits: (self.digits + neighbour) * 5, exponent: self.exponent - 1 };
            let (mantissa, twos) = parts(float);
            match halfway.compare(mantissa, twos) {
                Ordering::Equal => neighbour.is_multiple_of(2),
                side => side == self.digits.cmp(&neighbour),
            }
        };
        let neighbours = [self.digits - 1, self.digits + 1];
        let has_nearer = neighbours.into_iter().any(|it| spells_float(it) && is_beaten_by(it));
        (!has_nearer).then(|| f64::from_bits(float))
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
        let other = product(mantissa, -exponent, twos - exponent);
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
fn product(number: u64, fives: i32, twos: i32) -> Vec<u64> {
    let mut limbs = vec![number];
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

    proptest! {
        #[test]
        fn a_decimal_is_exact_if_its_float_prints_it(
            mantissa in -(1_i64 << 53)..1 << 53, power in prop_oneof![-90..20, 20..970],
        ) {
            #[expect(clippy::cast_precision_loss, reason = "it has at most 53 bits")]
            check_around(mantissa as f64 * 2_f64.powi(power));
        }
    }
}
