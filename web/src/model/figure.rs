//! Numbers from views, as people read them.

#[cfg(test)]
mod tests;

/// A number, exactly: its digits without the point, and how many of them are behind it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ExactNumber {
    digits: i128,
    places: u32,
}

impl ExactNumber {
    fn read(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let places = u32::try_from(fraction.len()).ok().filter(|places| *places <= 18)?;
        // A leading zero marks a code, such as the zip code 01234.
        if 1 < whole.len() && whole.starts_with('0') {
            return None;
        }
        let is_number =
            text.trim_start_matches('-').bytes().all(|sign| sign == b'.' || sign.is_ascii_digit());
        let digits = is_number.then(|| format!("{whole}{fraction}").parse().ok()).flatten()?;
        Some(Self { digits, places })
    }

    fn at(self, places: u32) -> Option<i128> {
        self.digits.checked_mul(10_i128.checked_pow(places.checked_sub(self.places)?)?)
    }

    fn text(digits: i128, places: u32) -> String {
        let scale = 10_u128.pow(places);
        let whole = digits.unsigned_abs() / scale;
        let fraction = digits.unsigned_abs() % scale;
        let sign = if digits < 0 { "-" } else { "" };
        let width = places as usize;
        if places == 0 {
            format!("{sign}{whole}")
        } else {
            format!("{sign}{whole}.{fraction:0width$}")
        }
    }
}

/// Returns a number with a comma after each three digits, and at least `places` digits after the
/// point. Other texts stay as they are.
pub(crate) fn figure(text: &str, places: usize) -> String {
    if ExactNumber::read(text).is_none() {
        return text.to_owned();
    }
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let (sign, digits) = whole.strip_prefix('-').map_or(("", whole), |digits| ("−", digits));
    let mut grouped = String::from(sign);
    for (index, digit) in digits.chars().enumerate() {
        if 0 < index && (digits.len() - index).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    padded(&format!("{grouped}.{fraction}"), places)
}

/// Returns a written number with zeros, so that it has at least `places` digits after the point.
fn padded(number: &str, places: usize) -> String {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let places = places.max(fraction.len());
    if places == 0 { whole.to_owned() } else { format!("{whole}.{fraction:0<places$}") }
}

/// Returns the digits after the point.
pub(crate) fn places(text: &str) -> usize {
    text.split_once('.').map_or(0, |(_, fraction)| fraction.len())
}

/// Returns how much a number has changed: `+1,183.99`. A missing number counts as 0. Returns nothing
/// for other texts.
pub(crate) fn difference(before: &str, after: &str) -> Option<String> {
    let read =
        |text: &str| if text == "–" { ExactNumber::read("0") } else { ExactNumber::read(text) };
    let before = read(before)?;
    let after = read(after)?;
    let places = before.places.max(after.places);
    let by = after.at(places)?.checked_sub(before.at(places)?)?;
    let text = figure(&ExactNumber::text(by, places), 0);
    Some(if by < 0 { text } else { format!("+{text}") })
}
