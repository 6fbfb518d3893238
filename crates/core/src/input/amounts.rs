//! Reads amounts as banks write them: `$12.75`, `12,75 €`, `(12.75)`, `12.75-` and `−12.75`.

use alloc::borrow::Cow;

const CURRENCIES: [char; 5] = ['$', '€', '£', '¥', '₹'];
const MINUS: [char; 3] = ['-', '−', '–'];

/// A field without its currency sign, and with a plain minus in front.
pub(super) struct Amount<'a> {
    pub(super) text: Cow<'a, str>,
    pub(super) currency: Option<char>,
}

/// Returns true for the sign of a country's own currency, as in `CA$10.00`.
pub(super) fn has_country_sign(field: &str) -> bool {
    let before = field.split_once(CURRENCIES).map(|(before, _)| before);
    before.is_some_and(|before| before.ends_with(|it: char| it.is_ascii_uppercase()))
}

impl<'a> Amount<'a> {
    /// Reads a field. One that is no such amount stays as it is.
    pub(super) fn of(field: &'a str) -> Self {
        Self::decorated(field).unwrap_or(Self { text: field.into(), currency: None })
    }

    fn decorated(field: &'a str) -> Option<Self> {
        let text = field.trim();
        let is_digit = |it: char| it.is_ascii_digit();
        let start = text.find(is_digit)?;
        let end = text.rfind(is_digit)? + 1;
        let before = &text[..start];
        let digits = &text[start..end];
        let after = &text[end..];
        let mut signs = 0;
        let mut minuses = 0;
        let mut currency = None;
        for sign in [before, after].into_iter().flat_map(str::chars) {
            signs += usize::from(!sign.is_whitespace());
            minuses += usize::from(MINUS.contains(&sign));
            currency = currency.or(CURRENCIES.contains(&sign).then_some(sign));
        }
        let has_brackets = before.contains('(') && after.contains(')');
        let is_amount = currency.is_some() || digits.contains(['.', ',']);
        // `+491234` is rather a phone number.
        let has_plus = is_amount && minuses == 0 && (before.contains('+') || after.contains('+'));
        let known = usize::from(currency.is_some())
            + usize::from(has_plus)
            + minuses
            + 2 * usize::from(has_brackets);
        // `(3)` is rather a footnote, and `18-` a range.
        let is_clear = is_amount || after.is_empty();
        let text = match minuses + usize::from(has_brackets) {
            0 => digits.into(),
            1 => ["-", digits].concat().into(),
            _ => return None,
        };
        (is_clear && signs == known).then_some(Self { text, currency })
    }
}
