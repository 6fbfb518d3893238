//! Variances and standard deviations, from the exact sums of the values and of their squares. Only
//! the result is rounded.

use alloc::format;
use alloc::string::String;

use super::collector::CollectorState;
use crate::Value;
use crate::sql::VarianceKind;
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};

/// An integer modulo 2^384, the least part first.
///
/// A value has 154 bits in units of 10^-18, and a group has at most 2^32 of them. So their number
/// times the sum of their squares has 372 bits, which leaves room for a factor of 100.
type LongNumber = [u32; PARTS];

const PARTS: usize = 12;

/// The totals of a group: the sum, the sum of squares, and the number of values.
pub(super) const TOTALS: usize = 2 * PARTS + 1;

const BILLION: u32 = 1_000_000_000;

impl CollectorState {
    /// Adds a number to a group. With a sign of -1, removes it.
    pub(super) fn add_squared(
        &mut self,
        group: Slot,
        cell: Cell,
        sign: i64,
        dictionary: &Dictionary,
    ) {
        let number = dictionary.value(cell).as_decimal().unwrap_or_default();
        let unit = wide(10_u128.pow(18 - number.scale()));
        let size = product(&wide(number.mantissa().unsigned_abs()), &unit);
        let totals = self.totals.get_mut(group as usize);
        add(&mut totals[..PARTS], &size, (sign < 0) != (number.mantissa() < 0));
        add(&mut totals[PARTS..], &product(&size, &size), sign < 0);
        totals[2 * PARTS] = totals[2 * PARTS].wrapping_add_signed(if sign < 0 { -1 } else { 1 });
    }

    /// Returns the variance or standard deviation of a group, or `None` if it overflows.
    pub(super) fn spread(
        &self,
        VarianceKind { is_root, is_sample }: VarianceKind,
        group: Slot,
        dictionary: &mut Dictionary,
    ) -> Option<Cell> {
        let totals = self.totals.get(group as usize).unwrap_or(&[0; TOTALS]);
        let sum = &totals[..PARTS];
        let squares = &totals[PARTS..];
        let count = totals[2 * PARTS];
        let divisor = count.saturating_sub(is_sample.into());
        if divisor == 0 {
            return Some(Cell::NULL);
        }
        let mut number = product(&wide(count.into()), squares);
        add(&mut number, &product(sum, sum), true);
        // The variance in units of 10^-38, whose root has one more digit than a decimal keeps.
        let mut number = product(&wide(100), &number);
        let mut has_more = divide(&mut number, count) | divide(&mut number, divisor) != 0;
        if is_root {
            let root = root(&number);
            has_more |= product(&root, &root) != number;
            number = root;
        }
        let mut digits = String::new();
        while digits.is_empty() || number != [0; PARTS] {
            digits = format!("{:09}{digits}", divide(&mut number, BILLION));
        }
        // A last digit stands for all that were cut off, so that no rest is taken for exactly half.
        let text = format!("{digits}{}e-{}", u8::from(has_more), if is_root { 20 } else { 39 });
        Some(dictionary.cell(&Value::Decimal(text.parse().ok()?)))
    }
}

#[expect(clippy::cast_possible_truncation, reason = "it takes 32 bits at a time")]
fn wide(number: u128) -> LongNumber {
    core::array::from_fn(|part| if part < 4 { (number >> (32 * part)) as u32 } else { 0 })
}

#[expect(clippy::cast_possible_truncation, reason = "the high half is the carry")]
fn add(sum: &mut [u32], other: &LongNumber, subtracts: bool) {
    let mut carry = u64::from(subtracts);
    for (part, other) in sum.iter_mut().zip(other) {
        carry += u64::from(*part) + u64::from(if subtracts { !*other } else { *other });
        *part = carry as u32;
        carry >>= 32;
    }
}

#[inline(never)]
#[expect(clippy::cast_possible_truncation, reason = "the high half is the carry")]
fn product(a: &[u32], b: &[u32]) -> LongNumber {
    let mut product = [0; PARTS];
    for (at, a) in a.iter().enumerate().filter(|(_, a)| **a != 0) {
        let mut carry = 0;
        for (part, b) in product[at..].iter_mut().zip(b) {
            carry += u64::from(*part) + u64::from(*a) * u64::from(*b);
            *part = carry as u32;
            carry >>= 32;
        }
    }
    product
}

/// Divides a number, and returns the remainder.
#[inline(never)]
#[expect(clippy::cast_possible_truncation, reason = "the rest is less than the divisor")]
fn divide(number: &mut LongNumber, divisor: u32) -> u64 {
    let mut rest = 0;
    for part in number.iter_mut().rev() {
        rest = rest << 32 | u64::from(*part);
        *part = (rest / u64::from(divisor)) as u32;
        rest %= u64::from(divisor);
    }
    rest
}

/// Returns the square root, rounded down.
fn root(number: &LongNumber) -> LongNumber {
    let parts = number.iter().rposition(|part| *part != 0).map_or(0, |last| last + 1);
    let mut root = [0; PARTS];
    for bit in (0..16 * parts).rev() {
        root[bit / 32] ^= 1 << (bit % 32);
        if product(&root, &root).iter().rev().gt(number.iter().rev()) {
            root[bit / 32] ^= 1 << (bit % 32);
        }
    }
    root
}
