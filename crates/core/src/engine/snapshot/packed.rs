//! Compressed bytes with a checksum.
//!
//! The magic and the version are followed by the number of unpacked bytes, and then by the blocks.
//! A block holds [`BLOCK_BYTES`] unpacked bytes, the last one fewer. Each is compressed by itself
//! and comes after its compressed length. The last 16 bytes are the digest of everything before
//! them.
//!
//! Memory is never reserved for what a length announces, only for blocks that are there. A block of
//! LZ4 unpacks to at most 255 times its size.

use alloc::vec::Vec;
use core::ops::RangeInclusive;

use crate::Digest;

/// The size of an unpacked block.
const BLOCK_BYTES: usize = 1 << 20;

const CHECKSUM_BYTES: usize = 16;

/// The reason why bytes cannot be unpacked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum DecompressError {
    Foreign,
    Version { found: u64 },
    Damaged { offset: usize, detail: &'static str },
    TooLarge { limit: u64, found: u64 },
}

pub(in crate::engine) fn pack(magic: &[u8], version: u64, content: &[u8]) -> Vec<u8> {
    pack_with(lz4_flex::block::compress, magic, version, content)
}

/// Returns a block of LZ4 that has the bytes as they are: one run of literals.
pub(super) fn uncompressed(block: &[u8]) -> Vec<u8> {
    let mut out = alloc::vec![block.len().min(15).to_le_bytes()[0] << 4];
    if let Some(more) = block.len().checked_sub(15) {
        out.resize(1 + more / 255, 255);
        out.push((more % 255).to_le_bytes()[0]);
    }
    out.extend_from_slice(block);
    out
}

pub(super) fn pack_with(
    compress: impl Fn(&[u8]) -> Vec<u8>,
    magic: &[u8],
    version: u64,
    content: &[u8],
) -> Vec<u8> {
    let mut out = Vec::with_capacity(content.len() / 2 + 64);
    out.extend_from_slice(magic);
    out.extend_from_slice(&version.to_le_bytes());
    out.extend_from_slice(&(content.len() as u64).to_le_bytes());
    for block in content.chunks(BLOCK_BYTES) {
        let packed = compress(block);
        // A packed block is hardly longer than an unpacked one, so its length fits.
        let length = u32::try_from(packed.len()).unwrap_or(u32::MAX);
        out.extend_from_slice(&length.to_le_bytes());
        out.extend_from_slice(&packed);
    }
    let checksum = Digest::of(&out).to_u128();
    out.extend_from_slice(&checksum.to_le_bytes());
    out
}

/// Checks the magic, the version and the checksum, and unpacks the content. Returns it after its
/// version.
pub(in crate::engine) fn unpack(
    bytes: &[u8],
    magic: &[u8],
    versions: RangeInclusive<u64>,
    limit: u64,
) -> Result<(u64, Vec<u8>), DecompressError> {
    let rest = bytes.strip_prefix(magic).ok_or(DecompressError::Foreign)?;
    let damaged = |rest: &[u8], detail| DecompressError::Damaged {
        offset: bytes.len() - CHECKSUM_BYTES.min(bytes.len()) - rest.len(),
        detail,
    };
    let cut = DecompressError::Damaged { offset: bytes.len(), detail: "the end" };
    let (version, _) = number(rest).ok_or(cut)?;
    if !versions.contains(&version) {
        return Err(DecompressError::Version { found: version });
    }
    let (content, checksum) = bytes.split_last_chunk().ok_or(cut)?;
    if Digest::of(content).to_u128() != u128::from_le_bytes(*checksum) {
        return Err(damaged(&[], "another checksum"));
    }
    let head = content.get(magic.len() + 8..).and_then(number);
    let (total, mut rest) = head.ok_or(cut)?;
    if total > limit {
        return Err(DecompressError::TooLarge { limit, found: total });
    }
    let mut out = Vec::new();
    while let left = total - out.len() as u64
        && left > 0
    {
        let block = rest.split_first_chunk().and_then(|(length, after)| {
            after.split_at_checked(u32::from_le_bytes(*length) as usize)
        });
        let (packed, after) = block.ok_or_else(|| damaged(rest, "the end"))?;
        let size = usize::try_from(left).unwrap_or(usize::MAX).min(BLOCK_BYTES);
        match lz4_flex::block::decompress(packed, size) {
            Ok(block) if block.len() == size => out.extend_from_slice(&block),
            _ => return Err(damaged(rest, "a block that cannot be unpacked")),
        }
        rest = after;
    }
    if rest.is_empty() { Ok((version, out)) } else { Err(damaged(rest, "bytes after the end")) }
}

fn number(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let (number, rest) = bytes.split_first_chunk()?;
    Some((u64::from_le_bytes(*number), rest))
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use alloc::vec::Vec;

    use super::{BLOCK_BYTES, DecompressError, pack, pack_with, uncompressed, unpack};
    use crate::Digest;

    const MAGIC: &[u8] = b"magic";

    fn content(length: usize) -> Vec<u8> {
        (0..length).map(|index| (index / 7 % 251).to_le_bytes()[0]).collect()
    }

    /// Adds a correct checksum, as an attacker would.
    fn signed(mut bytes: Vec<u8>) -> Vec<u8> {
        let checksum = Digest::of(&bytes).to_u128();
        bytes.extend_from_slice(&checksum.to_le_bytes());
        bytes
    }

    #[test]
    fn uncompressed_bytes_come_back() {
        for length in [1, 14, 15, 16, 269, 270, 271, BLOCK_BYTES + 1] {
            let packed = pack_with(uncompressed, MAGIC, 2, &content(length));
            assert_eq!(unpack(&packed, MAGIC, 2..=2, u64::MAX), Ok((2, content(length))));
        }
    }

    #[test]
    fn packed_bytes_come_back() {
        for length in [0, 1, 1_000, BLOCK_BYTES, BLOCK_BYTES + 1, 3 * BLOCK_BYTES - 1] {
            let packed = pack(MAGIC, 2, &content(length));
            assert!(packed.len() < length / 2 + 1_000);
            assert_eq!(unpack(&packed, MAGIC, 1..=2, u64::MAX), Ok((2, content(length))));
        }
    }

    #[test]
    fn a_block_or_a_length_that_lies_is_refused_before_memory_is_taken() {
        let length = |length: u64| [MAGIC, &2_u64.to_le_bytes(), &length.to_le_bytes()].concat();
        let cases = [
            length(u64::MAX - 1),
            [length(1 << 40), vec![0; 64]].concat(),
            [length(5), 1_000_u32.to_le_bytes().to_vec()].concat(),
            [length(5), 2_u32.to_le_bytes().to_vec(), vec![0xff; 2]].concat(),
            [length(0), vec![0; 3]].concat(),
        ];
        for case in cases {
            let refused = unpack(&signed(case), MAGIC, 2..=2, u64::MAX);
            assert!(matches!(refused, Err(DecompressError::Damaged { .. })), "{refused:?}");
        }
        let large = unpack(&signed(length(1 << 40)), MAGIC, 2..=2, 1 << 30);
        assert_eq!(large, Err(DecompressError::TooLarge { limit: 1 << 30, found: 1 << 40 }));
    }

    #[test]
    fn a_block_gives_no_more_than_it_may() {
        // A thousand bytes that unpack to a million zeros, where five were announced.
        let bomb = lz4_flex::block::compress(&vec![0; BLOCK_BYTES]);
        let length = u32::try_from(bomb.len()).unwrap().to_le_bytes();
        let bytes = [MAGIC, &2_u64.to_le_bytes(), &5_u64.to_le_bytes(), &length, &bomb].concat();
        let refused = unpack(&signed(bytes), MAGIC, 2..=2, u64::MAX);
        assert!(matches!(refused, Err(DecompressError::Damaged { .. })), "{refused:?}");
    }
}
