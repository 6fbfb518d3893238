//! Numbers of variable length.
//!
//! A byte holds seven bits, the lowest first. The highest bit is set on all bytes but the last.
//! Reading never fails: bytes that end too early read as zeros. Whoever reads bytes from outside
//! checks them as a whole first.

use alloc::vec::Vec;

/// Appends a number.
#[inline]
pub(crate) fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

/// Appends a number that may be negative.
#[inline]
pub(crate) fn put_signed(out: &mut Vec<u8>, number: i64) {
    put(out, fold_sign(number));
}

/// Maps small numbers of either sign to small numbers without a sign.
#[inline]
pub(crate) const fn fold_sign(number: i64) -> u64 {
    (number << 1 ^ number >> 63).cast_unsigned()
}

/// Undoes [`fold_sign`].
#[inline]
pub(crate) const fn unfold_sign(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -((number & 1).cast_signed())
}

/// The most bytes of a number below 2^35, such as a length or an index. Others take twice as many.
pub(crate) const LENGTH_BYTES: usize = 5;

/// The bytes that [`Packer::part`] copies at once.
const SHORT_PART: usize = 32;

/// Writes into room at the end of some bytes. That is faster than [`put`], since a `Vec` checks its
/// capacity and stores its length for each byte.
#[derive(Debug)]
pub(crate) struct Packer<'a> {
    bytes: &'a mut [u8],
    at: usize,
}

impl Packer<'_> {
    /// Appends what `write` packs, which is at most `most` bytes.
    #[inline]
    pub(crate) fn append(out: &mut Vec<u8>, most: usize, write: impl FnOnce(&mut Packer<'_>)) {
        // A fixed number of bytes is written without a call.
        const FEW: [u8; 128] = [0; 128];
        let at = out.len();
        if most <= FEW.len() {
            out.extend_from_slice(&FEW);
        } else {
            out.resize(at + most, 0);
        }
        let mut packer = Packer { bytes: out, at };
        write(&mut packer);
        let end = packer.at;
        out.truncate(end);
    }

    /// Returns the offset of the next number.
    pub(crate) const fn position(&self) -> usize {
        self.at
    }

    #[inline]
    pub(crate) fn number(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.bytes[self.at] = number.to_le_bytes()[0] | 0x80;
            self.at += 1;
            number >>= 7;
        }
        self.bytes[self.at] = number.to_le_bytes()[0];
        self.at += 1;
    }

    #[inline]
    pub(crate) fn signed(&mut self, number: i64) {
        self.number(fold_sign(number));
    }

    /// Writes the first `len` of some bytes. Most parts are so short that a call to a function that
    /// copies memory would take longer than copying a fixed number of bytes.
    #[inline]
    pub(crate) fn part(&mut self, bytes: &[u8], len: usize) {
        let room = &mut self.bytes[self.at..];
        match (room.first_chunk_mut::<SHORT_PART>(), bytes.first_chunk()) {
            (Some(room), Some(more)) if len <= SHORT_PART => *room = *more,
            _ => room[..len].copy_from_slice(&bytes[..len]),
        }
        self.at += len;
    }
}

/// Reads packed numbers one after the other.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unpacker<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Unpacker<'a> {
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

    /// Reads a number that [`put_signed`] appended.
    #[inline]
    pub(crate) fn signed(&mut self) -> i64 {
        unfold_sign(self.number())
    }

    /// Reads an index or a count.
    #[inline]
    pub(crate) fn index(&mut self) -> usize {
        usize::try_from(self.number()).unwrap_or(usize::MAX)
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

    use super::{Packer, Unpacker, put, put_signed};

    #[test]
    fn a_packer_writes_the_same_bytes_in_exactly_as_much_room() {
        let text: Vec<u8> = (0..=u8::MAX).collect();
        for len in 0..text.len() {
            let (number, mut expected, mut found) = (1 << (len % 64), [7].to_vec(), [7].to_vec());
            put(&mut expected, number);
            expected.extend_from_slice(&text[..len]);
            Packer::append(&mut found, expected.len() - 1, |out| {
                out.number(number);
                out.part(&text, len);
            });
            assert_eq!(found, expected);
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
            put_signed(&mut bytes, number);
        }
        let mut unpacker = Unpacker::new(&bytes, 0);
        assert!(numbers.iter().all(|number| unpacker.number() == *number));
        assert!(signed.iter().all(|number| unpacker.signed() == *number));
        assert_eq!(unpacker.position(), bytes.len());
        assert_eq!((unpacker.number(), unpacker.bytes(3)), (0, &[][..]));
    }
}
