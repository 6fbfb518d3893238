//! Variable-length integers (LEB128).
//!
//! A byte holds seven bits, the lowest first. The highest bit is set on all bytes but the last.
//! Reading never fails: bytes that end too early read as zeros. Whoever reads bytes from outside
//! checks them as a whole first.

use alloc::vec::Vec;
use core::ops::Deref;

/// Appends a number.
#[inline]
pub(crate) fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

/// Maps small numbers of either sign to small numbers without a sign (zigzag encoding).
#[inline]
pub(crate) const fn fold_sign(number: i64) -> u64 {
    (number << 1 ^ number >> 63).cast_unsigned()
}

/// Undoes [`fold_sign`].
#[inline]
pub(crate) const fn unfold_sign(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -((number & 1).cast_signed())
}

/// The maximum number of bytes of a number below 2^35, such as a length or an index. Others take
/// twice as many.
pub(crate) const LENGTH_BYTES: usize = 5;

/// Writes into room at the end of some bytes. That is faster than [`put`], since a `Vec` checks its
/// capacity and stores its length for each byte.
#[derive(Debug)]
pub(crate) struct VarintWriter<'a> {
    bytes: &'a mut [u8],
    at: usize,
}

impl VarintWriter<'_> {
    /// Writes three numbers, at once if they are small.
    #[inline]
    pub(crate) fn numbers(&mut self, numbers: [u32; 3]) {
        let [a, b, c] = numbers;
        if a | b | c < 0x80 {
            self.bytes[self.at..][..3]
                .copy_from_slice(&numbers.map(|number| number.to_le_bytes()[0]));
            self.at += 3;
        } else {
            self.at =
                numbers.iter().fold(self.at, |at, number| put_at(self.bytes, at, (*number).into()));
        }
    }

    /// Writes a number of any size. It has no branch for each byte, which processors would guess wrong.
    #[inline]
    pub(crate) fn any(&mut self, number: u64) {
        let room = self.bytes.get_mut(self.at..).and_then(<[u8]>::first_chunk_mut);
        let (Some(room), 0) = (room, number >> 56) else {
            self.at = put_at(self.bytes, self.at, number);
            return;
        };
        let spread = |bits: u64, low: u64, by: u32| bits & low | (bits & !low) << by;
        let bits = spread(number, 0x0fff_ffff, 4);
        let bits = spread(spread(bits, 0x3fff_0000_3fff, 2), 0x007f_007f_007f_007f, 1);
        let more = (bits | 1).ilog2() / 8;
        *room = (bits | 0x8080_8080_8080_8080 & ((1 << (8 * more)) - 1)).to_le_bytes();
        self.at += more as usize + 1;
    }

    #[inline]
    pub(crate) fn signed(&mut self, number: i64) {
        self.any(fold_sign(number));
    }
}

/// A buffer that grows by a few bytes at a time. Its spare room stays initialised, since zeroing it
/// is a call in WebAssembly.
#[derive(Debug, Clone, Default)]
pub(crate) struct VarintBuffer {
    room: Vec<u8>,
    len: usize,
}

impl VarintBuffer {
    /// Appends the output of `write`, which must not exceed `max_bytes`.
    #[inline]
    pub(crate) fn append(&mut self, max_bytes: usize, write: impl FnOnce(&mut VarintWriter<'_>)) {
        if self.room.len() < self.len + max_bytes {
            self.room.resize(self.len + max_bytes, 0);
        }
        let mut writer = VarintWriter { bytes: &mut self.room, at: self.len };
        write(&mut writer);
        self.len = writer.at;
    }

    pub(crate) fn truncate(&mut self, len: usize) {
        self.len = self.len.min(len);
    }

    pub(crate) const fn memory(&self) -> usize {
        self.room.capacity()
    }
}

impl From<&[u8]> for VarintBuffer {
    fn from(bytes: &[u8]) -> Self {
        Self { room: bytes.to_vec(), len: bytes.len() }
    }
}

impl Deref for VarintBuffer {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        &self.room[..self.len]
    }
}

/// Writes a number at an offset, and returns the offset after it.
#[inline(never)]
fn put_at(bytes: &mut [u8], mut at: usize, mut number: u64) -> usize {
    while number >= 0x80 {
        bytes[at] = number.to_le_bytes()[0] | 0x80;
        at += 1;
        number >>= 7;
    }
    bytes[at] = number.to_le_bytes()[0];
    at + 1
}

/// Reads packed numbers one after the other.
#[derive(Debug, Clone, Copy)]
pub(crate) struct VarintReader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> VarintReader<'a> {
    pub(crate) const fn new(bytes: &'a [u8], at: usize) -> Self {
        Self { bytes, at }
    }

    /// Returns the offset of the next number.
    pub(crate) const fn position(&self) -> usize {
        self.at
    }

    #[inline]
    pub(crate) fn number(&mut self) -> u64 {
        if let Some(byte @ 0..0x80) = self.bytes.get(self.at) {
            self.at += 1;
            return (*byte).into();
        }
        let mut number = 0;
        let mut shift = 0;
        while let Some(byte) = self.bytes.get(self.at) {
            self.at += 1;
            number |= u64::from(byte & 0x7f) << shift;
            shift += 7;
            if *byte < 0x80 || shift > 63 {
                break;
            }
        }
        number
    }

    /// Reads a number that comes from outside. Returns none if it is cut off.
    #[inline]
    pub(crate) fn checked_number(&mut self) -> Option<u64> {
        if let Some(byte @ 0..0x80) = self.bytes.get(self.at) {
            self.at += 1;
            return Some((*byte).into());
        }
        let start = self.at;
        let number = self.number();
        (self.at > start && self.bytes[self.at - 1] < 0x80).then_some(number)
    }

    /// Reads a number that [`VarintWriter::signed`] wrote.
    #[inline]
    pub(crate) fn signed(&mut self) -> i64 {
        unfold_sign(self.number())
    }

    /// Reads the next `count` bytes, or as many as there are.
    #[inline]
    pub(crate) fn bytes(&mut self, count: usize) -> &'a [u8] {
        let end = self.at.saturating_add(count).min(self.bytes.len());
        let bytes = &self.bytes[self.at.min(end)..end];
        self.at = end;
        bytes
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{VarintBuffer, VarintReader, fold_sign, put};

    #[test]
    fn numbers_without_branches_have_the_same_bytes() {
        let near = |bit: u32| [1 << bit, (1 << bit) - 1, 0x5a5a_a5a5_3c3c_c3c3 >> bit];
        for number in (0..64).flat_map(near) {
            let mut expected = Vec::new();
            put(&mut expected, number);
            let mut found = VarintBuffer::default();
            found.append(10, |out| out.any(number));
            assert_eq!(*found, expected);
        }
    }

    #[test]
    fn numbers_come_back_as_they_were() {
        let numbers = [0, 1, 127, 128, 16_383, 16_384, 1 << 35, u64::MAX - 1, u64::MAX];
        let signed = [0, -1, 1, 63, -64, 64, i64::MAX, i64::MIN];
        let mut bytes = Vec::new();
        for number in numbers {
            put(&mut bytes, number);
        }
        for number in signed {
            put(&mut bytes, fold_sign(number));
        }
        let mut reader = VarintReader::new(&bytes, 0);
        assert!(numbers.iter().all(|number| reader.number() == *number));
        assert!(signed.iter().all(|number| reader.signed() == *number));
        assert_eq!(reader.position(), bytes.len());
        assert_eq!((reader.number(), reader.bytes(3)), (0, &[][..]));
    }
}
