//! The numbers that JavaScript holds exactly.

use everview_core::{Decimal, is_safe_integer};

/// Returns true if a JavaScript number holds the integer exactly.
pub const fn is_safe(integer: i64) -> bool {
    is_safe_integer(integer)
}

/// Returns [`Decimal::to_exact_f64`].
pub fn exact_float(number: Decimal) -> Option<f64> {
    number.to_exact_f64()
}
