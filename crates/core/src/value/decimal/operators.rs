//! The arithmetic operators of decimals. Like those of integers, they panic where the `checked_` methods return none.

use core::iter::Sum;
use core::ops::{
    Add, AddAssign, Div, DivAssign, Mul, MulAssign, Neg, Rem, RemAssign, Sub, SubAssign,
};

use super::Decimal;

macro_rules! operator {
    ($name:ident::$method:ident, $assign:ident::$assign_method:ident, $checked:ident, $fault:literal) => {
        impl $name for Decimal {
            type Output = Self;

            #[track_caller]
            fn $method(self, other: Self) -> Self {
                self.$checked(other).expect($fault)
            }
        }

        impl $assign for Decimal {
            #[track_caller]
            fn $assign_method(&mut self, other: Self) {
                *self = self.$method(other);
            }
        }
    };
}

operator!(Add::add, AddAssign::add_assign, checked_add, "a sum of decimals has overflowed");
operator!(Sub::sub, SubAssign::sub_assign, checked_sub, "a difference of decimals has overflowed");
operator!(Mul::mul, MulAssign::mul_assign, checked_mul, "a product of decimals has overflowed");
operator!(
    Div::div,
    DivAssign::div_assign,
    checked_div,
    "a decimal was divided by zero, or has overflowed"
);
operator!(
    Rem::rem,
    RemAssign::rem_assign,
    checked_rem,
    "a decimal was divided by zero, or has overflowed"
);

impl Mul<i64> for Decimal {
    type Output = Self;

    #[track_caller]
    fn mul(self, factor: i64) -> Self {
        self * Self::from(factor)
    }
}

impl Div<i64> for Decimal {
    type Output = Self;

    #[track_caller]
    fn div(self, divisor: i64) -> Self {
        self / Self::from(divisor)
    }
}

impl Neg for Decimal {
    type Output = Self;

    #[track_caller]
    fn neg(self) -> Self {
        self * -1
    }
}

impl Sum for Decimal {
    fn sum<I: Iterator<Item = Self>>(numbers: I) -> Self {
        numbers.fold(Self::ZERO, Add::add)
    }
}

impl<'a> Sum<&'a Self> for Decimal {
    fn sum<I: Iterator<Item = &'a Self>>(numbers: I) -> Self {
        numbers.copied().sum()
    }
}

impl Decimal {
    /// Returns the number without its sign.
    pub fn abs(self) -> Self {
        self.max(-self)
    }
}
