//! Digests: equal views have equal digests, however they came about.

use core::fmt;

use xxhash_rust::xxh3::xxh3_128;

/// A 128-bit fingerprint of a set of rows.
///
/// The digest of a set is the wrapping sum of the XXH3 hashes of its rows. So it can be updated row
/// by row and does not depend on their order. It detects mistakes, not attacks: it is no
/// cryptographic hash.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(u128);

impl Digest {
    /// Returns the digest of some bytes.
    pub fn of(bytes: &[u8]) -> Self {
        Self(xxh3_128(bytes))
    }

    /// Returns the digest with this number.
    pub const fn from_u128(number: u128) -> Self {
        Self(number)
    }

    /// Returns the digest as a number.
    pub const fn to_u128(self) -> u128 {
        self.0
    }

    /// Returns the digest of the set with one more member.
    pub const fn with(self, member: Self) -> Self {
        Self(self.0.wrapping_add(member.0))
    }

    /// Returns the digest of the set with one member less.
    pub const fn without(self, member: Self) -> Self {
        Self(self.0.wrapping_sub(member.0))
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Formatting a number of 128 bits is slow in WebAssembly.
        let digit = |bits: u8| b"0123456789abcdef"[usize::from(bits & 0xf)];
        let digits = self.0.to_be_bytes().map(|byte| [digit(byte >> 4), digit(byte)]);
        f.write_str(core::str::from_utf8(digits.as_flattened()).map_err(|_| fmt::Error)?)
    }
}
