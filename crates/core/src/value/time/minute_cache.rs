//! Reads the times of consecutive events. Most have the minute of the one before, which is then not read again.

use super::{Timestamp, after_minute};
use crate::encoding::simd::{self, SimdLanes};

/// The latest text up to its minute, such as `2026-11-22T10:00`, and its moment in UTC.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MinuteCache(Option<(SimdLanes, Timestamp)>);

impl MinuteCache {
    /// Returns the same as [`Timestamp::from_plain`] for a text with a time of day, and none for a date alone.
    #[inline(never)]
    pub(crate) fn time(&mut self, text: &[u8]) -> Option<Timestamp> {
        let (start, rest) = text.split_first_chunk()?;
        let micros = self.minute(start)?.0 + after_minute(rest)?;
        (Timestamp::MIN.0..=Timestamp::MAX.0).contains(&micros).then_some(Timestamp(micros))
    }

    #[inline]
    pub(crate) fn minute(&mut self, text: &SimdLanes) -> Option<Timestamp> {
        match &self.0 {
            Some((known, minute)) if simd::equal(text, known) == 0xffff => Some(*minute),
            _ => self.read_minute(text),
        }
    }

    #[inline(never)]
    fn read_minute(&mut self, text: &SimdLanes) -> Option<Timestamp> {
        let minute = super::parse(text)?;
        self.0 = Some((*text, minute));
        Some(minute)
    }
}

#[cfg(test)]
mod tests {
    use super::{MinuteCache, Timestamp};

    #[test]
    fn each_spelling_has_its_moment() {
        let mut cache = MinuteCache::default();
        for (text, micros) in [
            ("1970-01-01T01:02:03Z", 3_723_000_000),
            ("1970-01-01T01:02:03.4z", 3_723_400_000),
            ("1970-01-01T01:02:03.456789+01:00", 123_456_789),
            ("1970-01-01T01:02:03.456789999-0030", 5_523_456_789),
            ("1970-01-01 01:02:60", 3_779_000_000),
            ("1970-01-01 01:02+02", -3_480_000_000),
        ] {
            assert_eq!(cache.time(text.as_bytes()), Some(Timestamp(micros)), "{text}");
        }
    }

    #[test]
    fn a_text_with_any_other_byte_is_read_as_without_the_cache() {
        let mut cache = MinuteCache::default();
        for text in [&b"0000-01-01T00:59:51.123456+00:30"[..], b"9999-12-31T23:59:59Z"] {
            for at in 0..text.len() {
                for byte in 0..=u8::MAX {
                    let mut text = text.to_vec();
                    text[at] = byte;
                    assert_eq!(cache.time(&text), Timestamp::from_plain(&text), "{text:?}");
                }
            }
        }
    }
}
