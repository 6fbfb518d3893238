//! Compares texts that are dates with a time of day by their moments.
//!
//! `2026-01-02T10:00:00Z` and `2026-01-02 11:00:00.000+01:00` are two texts for one moment. They
//! are equal in an expression, and neighbours in the order of all texts. Each is sorted by its key:
//! the longest way to write its moment. The key of a midnight in UTC is its date, so a date alone
//! names that moment, and sorts as the plain text that it is.

use alloc::format;
use alloc::string::String;
use core::cmp::Ordering;

use super::{TEXT_BYTES, Timestamp};

/// The length of a date, such as `2026-01-02`.
const DATE_BYTES: usize = 10;

/// The length of a key: the longest text of a moment, with nanoseconds.
const KEY_BYTES: usize = TEXT_BYTES + 3;

/// The text that a moment is sorted by, such as `2026-01-02T10:00:00.000000000Z`.
pub(crate) type MomentKey = [u8; KEY_BYTES];

/// Returns true if a text may be a date with a time of day. This quick test spares most others a
/// closer look.
#[inline]
pub(crate) const fn may_be(text: &[u8]) -> bool {
    matches!(text, [_, _, _, _, b'-', _, _, b'-', _, _, b'T' | b't' | b' ', _, _, b':', _, _, ..])
}

/// Returns true if a text is a local time as functions write it, such as `2026-01-02T10:00:00.000`.
pub(crate) fn is_local_form(text: &[u8]) -> bool {
    let fraction = text.get(19..).and_then(|rest| rest.strip_prefix(b"."));
    may_be(text)
        && text[DATE_BYTES] == b'T'
        && fraction.is_some_and(|digits| digits.iter().all(u8::is_ascii_digit))
}

/// Returns the key of a text that is a date with a time of day. Without an offset, it is in UTC.
pub(crate) fn key(text: &[u8]) -> Option<MomentKey> {
    if !may_be(text) {
        return None;
    }
    let time = super::parse(text)?;
    // A leap second is not the same moment as the second before it, which [`Timestamp`] would make
    // of it, so it is sorted as a plain text.
    if text.get(17) == Some(&b'6') {
        return None;
    }
    let mut key = [b'0'; KEY_BYTES];
    key[KEY_BYTES - 1] = b'Z';
    let mut buffer = [0; TEXT_BYTES];
    let written = time.write(&mut buffer).as_bytes();
    key[..written.len() - 1].copy_from_slice(&written[..written.len() - 1]);
    let fraction = if text.get(19) == Some(&b'.') { &text[20..] } else { &[] };
    let digits = fraction.iter().take_while(|byte| byte.is_ascii_digit()).count();
    if digits > 9 {
        return None;
    }
    let finer = fraction.get(6..digits).unwrap_or_default();
    key[26..26 + finer.len()].copy_from_slice(finer);
    Some(key)
}

/// Returns the midnight in UTC that a text names, if it is a date alone.
pub(crate) fn of_date(text: &[u8]) -> Option<Timestamp> {
    if text.len() == DATE_BYTES { super::parse(text) } else { None }
}

/// Returns the bytes that a text with this key is sorted by.
fn sorted<'a>(text: &'a [u8], key: Option<&'a MomentKey>) -> &'a [u8] {
    key.map_or(text, |key| key.strip_suffix(b"T00:00:00.000000000Z").unwrap_or(key))
}

/// Returns the order of two texts. Those of one moment are neighbours, and only identical texts are
/// equal.
#[inline]
pub(crate) fn compare(a: &str, b: &str) -> Ordering {
    let a = a.as_bytes();
    let b = b.as_bytes();
    if !may_be(a) && !may_be(b) || are_alike(a, b) { a.cmp(b) } else { compare_keys(a, b) }
}

/// Returns true if two texts can be compared as they are, because they are written in the same way.
/// A midnight cannot, since its key is shorter.
fn are_alike(a: &[u8], b: &[u8]) -> bool {
    let is_usual = |text: &[u8]| {
        text.last() == Some(&b'Z')
            && text.get(DATE_BYTES) == Some(&b'T')
            && !text[DATE_BYTES..].starts_with(b"T00:00")
    };
    a.len() == b.len() && is_usual(a) && is_usual(b)
}

#[cold]
fn compare_keys(a: &[u8], b: &[u8]) -> Ordering {
    let a_key = key(a);
    let b_key = key(b);
    let a_sorted = sorted(a, a_key.as_ref());
    let b_sorted = sorted(b, b_key.as_ref());
    // Of the texts for one moment, the key itself comes first.
    let order = a_sorted.cmp(b_sorted);
    order.then_with(|| (a != a_sorted).cmp(&(b != b_sorted))).then_with(|| a.cmp(b))
}

/// Returns the order of two texts in expressions, where texts for one moment are equal.
#[inline]
pub(crate) fn compare_meaning(a: &str, b: &str) -> Ordering {
    if is_same(a, b) { Ordering::Equal } else { compare(a, b) }
}

/// Returns true if two different texts name one moment.
#[inline]
pub(crate) fn is_same(a: &str, b: &str) -> bool {
    let a = a.as_bytes();
    let b = b.as_bytes();
    (may_be(a) || may_be(b))
        && !are_alike(a, b)
        && sorted(a, key(a).as_ref()) == sorted(b, key(b).as_ref())
}

/// Returns the range of texts that name the same moment as `text`: the first of them, and the first
/// text after them.
pub(crate) fn edges(text: &str) -> Option<(String, String)> {
    let text = text.as_bytes();
    let key = key(text);
    if key.is_none() && of_date(text).is_none() {
        return None;
    }
    let first = String::from_utf8(sorted(text, key.as_ref()).into()).ok()?;
    let after = format!("{first}\0");
    Some((first, after))
}

#[cfg(test)]
mod tests {
    use super::{compare, compare_meaning};
    use core::cmp::Ordering;

    /// Texts in ascending order. Those of one moment are in one line.
    const TEXTS: [&[&str]; 18] = [
        &[""],
        &["2026-01-01T23:59:59Z", "2026-01-02T00:59:59+01:00"],
        &[
            "2026-01-02",
            "2026-01-01T23:00:00-01:00",
            "2026-01-02 00:00",
            "2026-01-02T00:00:00.000Z",
        ],
        &["2026-01-02 9:00 UTC"],
        &["2026-01-02T 9:00:00.000Z"],
        &["2026-01-02T00:00:00.001Z"],
        &["2026-01-02T09:59:59.999999999Z"],
        &[
            "2026-01-02T10:00:00.000000000Z",
            "2026-01-02 10:00",
            "2026-01-02 10:00:00",
            "2026-01-02T10:00:00.000Z",
            "2026-01-02T10:00:00Z",
            "2026-01-02T12:00:00+02:00",
        ],
        &["2026-01-02T10:00:00.000000001Z"],
        &["2026-01-02T10:00:00.678Z", "2026-01-02T10:00:00.6780Z"],
        &["2026-01-02T10:00:00.678900Z"],
        &["2026-01-02T10:00:00.678A"],
        &["2026-01-02T10:00:00.679Z"],
        &["2026-01-02T10:00:00A"],
        &["2026-01-02T10:00:60.000Z"],
        &["2026-01-02T10:01:00Z"],
        &["2026-13-45T10:00:00Z"],
        &["a"],
    ];

    #[test]
    fn texts_are_ordered_by_their_moments() {
        let all = || {
            TEXTS
                .iter()
                .enumerate()
                .flat_map(|(line, texts)| texts.iter().map(move |text| (line, *text)))
        };
        for (a_line, a) in all() {
            for (b_line, b) in all() {
                let expected = a_line.cmp(&b_line);
                if a != b {
                    assert_eq!(compare_meaning(a, b), expected, "{a} and {b}");
                }
                if expected.is_ne() {
                    assert_eq!(compare(a, b), expected, "{a} and {b}");
                } else {
                    assert_eq!(compare(a, b) == Ordering::Equal, a == b, "{a} and {b}");
                }
            }
        }
        assert!(compare(TEXTS[7][0], TEXTS[7][1]).is_lt());
    }
}
