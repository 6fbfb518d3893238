//! Reads the parts of stored events, and never past the end.

use alloc::string::ToString;

use super::{CHECKSUM_BYTES, FIRST_VERSION, HEAD_BYTES, MAGIC, StoredError, VERSION};
use crate::Digest;
use crate::encoding::varint::VarintReader;
use crate::log::EnvelopePaths;

/// A reader of stored events.
#[derive(Debug, Clone, Copy)]
pub(super) struct StoredReader<'a> {
    /// The content without the checksum.
    bytes: &'a [u8],
    varints: VarintReader<'a>,
    pub(super) version: u64,
}

impl<'a> StoredReader<'a> {
    /// Checks the magic, the version and the checksum.
    pub(super) fn open(bytes: &'a [u8], limit: u64) -> Result<Self, StoredError> {
        if bytes.len() as u64 > limit {
            return Err(StoredError::TooLarge { limit, found: bytes.len() as u64 });
        }
        Self::open_with_magic(bytes, *MAGIC)
    }

    pub(super) fn open_with_magic(bytes: &'a [u8], magic: [u8; 8]) -> Result<Self, StoredError> {
        let rest = bytes.strip_prefix(&magic).ok_or(StoredError::Foreign)?;
        let cut = StoredError::Damaged { offset: bytes.len(), detail: "the end" };
        let version = u64::from_le_bytes(*rest.first_chunk().ok_or(cut.clone())?);
        if !(FIRST_VERSION..=VERSION).contains(&version) {
            return Err(StoredError::Version { found: version });
        }
        let (content, checksum) = bytes
            .split_last_chunk::<CHECKSUM_BYTES>()
            .filter(|(content, _)| content.len() >= HEAD_BYTES)
            .ok_or(cut)?;
        if Digest::of(content).to_u128() != u128::from_le_bytes(*checksum) {
            let offset = content.len();
            return Err(StoredError::Damaged { offset, detail: "another checksum" });
        }
        Ok(Self { bytes: content, varints: VarintReader::new(content, HEAD_BYTES), version })
    }

    pub(super) fn damaged(&self, detail: &'static str) -> StoredError {
        StoredError::Damaged { offset: self.varints.position(), detail }
    }

    /// Returns an error with this detail unless `is_so` is true.
    pub(super) fn require(&self, is_so: bool, detail: &'static str) -> Result<(), StoredError> {
        if is_so { Ok(()) } else { Err(self.damaged(detail)) }
    }

    #[inline]
    pub(super) fn number(&mut self) -> Result<u64, StoredError> {
        self.varints.checked_number().ok_or_else(|| self.damaged("the end of a number"))
    }

    pub(super) fn signed(&mut self) -> Result<i64, StoredError> {
        self.number().map(crate::encoding::varint::unfold_sign)
    }

    pub(super) fn index(&mut self) -> Result<usize, StoredError> {
        let index = usize::try_from(self.number()?).ok();
        index.ok_or_else(|| self.damaged("a number that is too large"))
    }

    /// Returns the number of bytes that are left.
    pub(super) fn left(&self) -> usize {
        self.bytes.len() - self.varints.position()
    }

    /// Reads the count of items that take at least a byte each.
    pub(super) fn count(&mut self) -> Result<usize, StoredError> {
        let count = self.number()?;
        let count = usize::try_from(count).ok().filter(|count| *count <= self.left());
        count.ok_or_else(|| self.damaged("a count of more than there is"))
    }

    /// Reads a number below `count`.
    pub(super) fn code(&mut self, count: usize) -> Result<u32, StoredError> {
        let code = self.number()?;
        self.require(code < count as u64, "a number of nothing")?;
        u32::try_from(code).map_err(|_| self.damaged("a number of nothing"))
    }

    /// Reads bytes that come after their number. Also returns their offset.
    pub(super) fn bytes(&mut self) -> Result<(&'a [u8], usize), StoredError> {
        let count = self.count()?;
        let start = self.varints.position();
        Ok((self.varints.bytes(count), start))
    }

    pub(super) fn text(&mut self) -> Result<&'a str, StoredError> {
        let len = self.number()?;
        self.text_of(len)
    }

    /// Reads a text that comes after twice its length.
    pub(super) fn doubled_text(&mut self) -> Result<&'a str, StoredError> {
        let len = self.number()? >> 1;
        self.text_of(len)
    }

    pub(super) fn text_of(&mut self, len: u64) -> Result<&'a str, StoredError> {
        let len = usize::try_from(len).ok().filter(|len| *len <= self.left());
        let len = len.ok_or_else(|| self.damaged("a count of more than there is"))?;
        core::str::from_utf8(self.varints.bytes(len))
            .map_err(|_| self.damaged("a text that is not UTF-8"))
    }

    /// Reads the paths of a kind of records, and its input.
    pub(super) fn kind(&mut self) -> Result<(EnvelopePaths, &'a str), StoredError> {
        let mut paths = EnvelopePaths::default();
        for path in &mut paths {
            if let Some(count) = self.count()?.checked_sub(1) {
                self.require(0 < count, "an empty path")?;
                let names = (0..count).map(|_| self.text().map(ToString::to_string));
                *path = Some(names.collect::<Result<_, _>>()?);
            }
        }
        Ok((paths, self.text()?))
    }

    pub(super) fn end(&self) -> Result<(), StoredError> {
        self.require(self.varints.position() == self.bytes.len(), "bytes after the end")
    }
}
