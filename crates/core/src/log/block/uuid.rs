//! UUIDs in 16 bytes.

use crate::encoding::simd::{self, LANES};

/// The length of a UUID as a text.
pub(in crate::log) const UUID_BYTES: usize = 36;

/// The 32 digits of a UUID. Each word has eight digits in the lower halves of its bytes, and the next eight in
/// the upper halves. That order needs no shuffling of bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Uuid(pub(in crate::log) [u64; 2]);

const ONES: u64 = u64::MAX / 0xff;
const LOWER_HALVES: u64 = ONES * 0x0f;

/// The offsets of the eight groups of four digits.
const GROUPS: [usize; 8] = [0, 4, 9, 14, 19, 24, 28, 32];

impl Uuid {
    /// Reads a UUID in lower case with its four dashes.
    #[expect(clippy::inline_always, reason = "it is part of the hot loop")]
    #[inline(always)]
    pub(in crate::log) fn parse(text: &[u8; UUID_BYTES]) -> Option<Self> {
        if [text[8], text[13], text[18], text[23]] != *b"----" {
            return None;
        }
        let lanes = |groups: [usize; 4]| {
            let mut lanes = [0; LANES];
            for (four, group) in lanes.as_chunks_mut::<4>().0.iter_mut().zip(groups) {
                four.copy_from_slice(&text[GROUPS[group]..][..4]);
            }
            lanes
        };
        let bytes = simd::pack_hex(&lanes([0, 1, 4, 5]), &lanes([2, 3, 6, 7]))?;
        let word = |at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
        Some(Self([word(0), word(1)]))
    }

    pub(super) fn to_text(self) -> [u8; UUID_BYTES] {
        let [front, back] = self.0;
        let letters = [front, front >> 4, back, back >> 4]
            .map(|digits| letters_of(digits & LOWER_HALVES).to_le_bytes());
        let mut text = [b'-'; UUID_BYTES];
        for (at, group) in GROUPS.into_iter().zip(letters.as_flattened().as_chunks::<4>().0) {
            text[at..at + 4].copy_from_slice(group);
        }
        text
    }
}

/// Returns the characters of eight hexadecimal digits.
#[inline]
const fn letters_of(digits: u64) -> u64 {
    let is_letter = (digits + ONES * 6) >> 4 & ONES;
    digits + ONES * b'0' as u64 + is_letter * (b'a' - b'0' - 10) as u64
}

#[cfg(test)]
mod tests {
    use super::{UUID_BYTES, Uuid};

    #[test]
    fn only_digits_in_lower_case_are_read_and_they_come_back() {
        let usual = *b"0189abcd-ef01-7345-a789-fedcba987654";
        for at in 0..UUID_BYTES {
            for byte in 0..=u8::MAX {
                let mut text = usual;
                text[at] = byte;
                let is_uuid = match usual[at] {
                    b'-' => byte == b'-',
                    _ => matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
                };
                assert_eq!(Uuid::parse(&text).map(Uuid::to_text), is_uuid.then_some(text));
            }
        }
    }
}
