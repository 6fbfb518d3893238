//! The numbers that JavaScript holds exactly.

use everview_core::Decimal;

/// The largest integer up to which JavaScript numbers are exact.
const MAX_SAFE_INTEGER: i64 = (1 << 53) - 1;

/// Returns true if a JavaScript number holds the integer exactly.
pub const fn is_safe(integer: i64) -> bool {
    integer.unsigned_abs() <= MAX_SAFE_INTEGER.unsigned_abs()
}

/// Returns the float that prints the same digits. There is none if the next decimal with as many
/// digits has the same nearest float.
#[expect(clippy::cast_precision_loss, reason = "both are below 2^53, or a power of ten")]
pub fn exact_float(number: Decimal) -> Option<f64> {
    let mantissa = i64::try_from(number.mantissa()).ok()?;
    if mantissa.unsigned_abs() >= MAX_SAFE_INTEGER.unsigned_abs() || number.exponent() > 0 {
        return None;
    }
    // Both are exact, so the quotient is the float nearest to the number.
    let float = |mantissa: i64| mantissa as f64 / 10_i64.pow(number.scale()) as f64;
    let nearest = float(mantissa);
    (float(mantissa - 1) < nearest && nearest < float(mantissa + 1)).then_some(nearest)
}
