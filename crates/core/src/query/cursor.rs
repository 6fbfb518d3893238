//! Cursors for reading a view in pages.
//!
//! A cursor is a text that names the last row of a page by its sort values and its key. It does not
//! count rows. So the next page starts in the right place even if rows were added or removed in
//! between, or if that row itself is gone. If those values are long or hidden, the cursor has a
//! reference to the row instead, which `run/reference.rs` resolves.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::{Decimal, Digest, Position, Since, Value};

/// An error for a cursor that does not fit the query. Read the first page instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CursorError {
    /// The text is not a cursor, or is incomplete.
    #[error("the cursor is damaged: {detail}")]
    Damaged {
        /// The reason.
        detail: &'static str,
    },
    /// The cursor has a version that this release does not read.
    #[error(
        "expected a cursor of version {WITH_VALUES} or {WITH_REFERENCE}, found version {found}"
    )]
    Version {
        /// The version of the cursor.
        found: u8,
    },
    /// The cursor belongs to another view, condition or order.
    #[error("the cursor belongs to another query: the view, the condition or the order differs")]
    OtherQuery,
    /// The cursor has values, but the view now sorts by values that are not among its columns.
    #[error("the cursor belongs to another order of the view `{view}`: read the first page again")]
    NoOrder {
        /// The name of the view.
        view: String,
    },
    /// The cursor refers to a row at a position that the engine cannot go to.
    #[error(
        "the cursor needs the rows at {position}, which are not here: read the first page again"
    )]
    PositionMissing {
        /// The position of the previous page.
        position: Position,
    },
    /// At the cursor's position, the row that it refers to is no longer selected, or is in another place.
    #[error(
        "the last row of the previous page has lost its place at {position}, as after an erasure, new \
         definitions or other permissions: read the first page again"
    )]
    RowMissing {
        /// The position of the previous page.
        position: Position,
    },
}

/// The versions of a cursor, which say how it names its row.
const WITH_VALUES: u8 = 1;
const WITH_REFERENCE: u8 = 2;

/// The content of a cursor. It has a [`LastRow`] as it is sent, and that row's values when a query uses it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PageCursor<Row = RowValues> {
    /// The fingerprint of the query without its limit.
    pub(super) query: u64,
    /// The position at which the page was read.
    pub(super) position: Position,
    /// The digest of the view at that position.
    pub(super) digest: Digest,
    pub(super) last: Row,
}

/// The last row of a page, as a cursor names it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LastRow {
    Values(RowValues),
    Reference(RowReference),
}

/// The place of a row in an order.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct RowValues {
    /// The values by which the row is sorted.
    pub(super) terms: Vec<Value>,
    pub(super) key: Vec<Value>,
}

/// Hashes that name a row. They are made only of values that the reader of the cursor may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RowReference {
    pub(super) key: u64,
    /// A hash that shows whether the row that has the key is still in the place where the cursor
    /// left it.
    pub(super) check: u64,
}

impl PageCursor {
    /// Returns the state of its page, as seen from a view that has this digest now.
    pub(crate) fn since(&self, digest: Digest) -> Since {
        Since { position: self.position, has_changed: self.digest != digest }
    }
}

impl PageCursor<LastRow> {
    pub(super) fn encode(&self) -> String {
        let mut out = alloc::vec![match self.last {
            LastRow::Values(_) => WITH_VALUES,
            LastRow::Reference(_) => WITH_REFERENCE,
        }];
        out.extend_from_slice(&self.query.to_le_bytes());
        out.extend_from_slice(&self.position.get().to_le_bytes());
        out.extend_from_slice(&self.digest.to_u128().to_le_bytes());
        match &self.last {
            LastRow::Values(RowValues { terms, key }) => {
                write_values(terms, &mut out);
                write_values(key, &mut out);
            }
            LastRow::Reference(RowReference { key, check }) => {
                out.extend_from_slice(&key.to_le_bytes());
                out.extend_from_slice(&check.to_le_bytes());
            }
        }
        let check = checksum(&out).to_le_bytes();
        out.extend_from_slice(&check);
        hex::encode(out)
    }

    pub(super) fn decode(text: &str) -> Result<Self, CursorError> {
        let bytes =
            hex::decode(text).map_err(|_| damaged("it has other characters than 0-9 and a-f"))?;
        let (bytes, check) = bytes.split_last_chunk().ok_or(damaged("it is too short"))?;
        if u64::from_le_bytes(*check) != checksum(bytes) {
            return Err(damaged("its checksum does not fit"));
        }
        let mut rest = CursorRest(bytes);
        let [version] = rest.array()?;
        if version != WITH_VALUES && version != WITH_REFERENCE {
            return Err(CursorError::Version { found: version });
        }
        let query = u64::from_le_bytes(rest.array()?);
        let position = Position::new(u64::from_le_bytes(rest.array()?));
        let digest = Digest::from_u128(u128::from_le_bytes(rest.array()?));
        let last = if version == WITH_VALUES {
            LastRow::Values(RowValues { terms: rest.values()?, key: rest.values()? })
        } else {
            let key = u64::from_le_bytes(rest.array()?);
            LastRow::Reference(RowReference { key, check: u64::from_le_bytes(rest.array()?) })
        };
        if !rest.0.is_empty() {
            return Err(damaged("bytes after its end"));
        }
        Ok(Self { query, position, digest, last })
    }
}

const fn damaged(detail: &'static str) -> CursorError {
    CursorError::Damaged { detail }
}

/// Returns a checksum, which is half of a digest.
#[expect(clippy::cast_possible_truncation, reason = "half of a digest is one")]
pub(super) fn checksum(bytes: &[u8]) -> u64 {
    Digest::of(bytes).to_u128() as u64
}

fn write_values(values: &[Value], out: &mut Vec<u8>) {
    out.extend_from_slice(&length(values.len()));
    for value in values {
        match value {
            Value::Null => out.push(0),
            Value::Bool(truth) => out.extend_from_slice(&[1, u8::from(*truth)]),
            Value::Int(number) => {
                out.push(2);
                out.extend_from_slice(&number.to_le_bytes());
            }
            Value::Decimal(number) => {
                out.push(3);
                out.extend_from_slice(&number.places().to_le_bytes());
                out.extend_from_slice(&number.mantissa().to_le_bytes());
            }
            Value::Text(text) => {
                out.push(4);
                out.extend_from_slice(&length(text.len()));
                out.extend_from_slice(text.as_bytes());
            }
        }
    }
}

/// Returns a length as four bytes. A value is always shorter than 2^32 bytes.
fn length(len: usize) -> [u8; 4] {
    u32::try_from(len).unwrap_or(u32::MAX).to_le_bytes()
}

/// The bytes left to decode.
struct CursorRest<'a>(&'a [u8]);

impl<'a> CursorRest<'a> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], CursorError> {
        let (array, rest) = self.0.split_first_chunk().ok_or(damaged("its end is missing"))?;
        self.0 = rest;
        Ok(*array)
    }

    fn bytes(&mut self) -> Result<&'a [u8], CursorError> {
        let len = usize::try_from(u32::from_le_bytes(self.array()?)).unwrap_or(usize::MAX);
        let (bytes, rest) = self.0.split_at_checked(len).ok_or(damaged("its end is missing"))?;
        self.0 = rest;
        Ok(bytes)
    }

    fn values(&mut self) -> Result<Vec<Value>, CursorError> {
        let count = u32::from_le_bytes(self.array()?);
        let mut values = Vec::new();
        for _ in 0..count {
            values.push(self.value()?);
        }
        Ok(values)
    }

    fn value(&mut self) -> Result<Value, CursorError> {
        Ok(match self.array()? {
            [0] => Value::Null,
            [1] => Value::Bool(self.array()? != [0]),
            [2] => Value::Int(i64::from_le_bytes(self.array()?)),
            [3] => {
                let places = i32::from_le_bytes(self.array()?);
                let mantissa = i128::from_le_bytes(self.array()?);
                let number = Decimal::with_places(mantissa, places);
                Value::Decimal(number.ok_or(damaged("a number is none"))?)
            }
            [4] => {
                let text = core::str::from_utf8(self.bytes()?);
                Value::Text(Arc::from(text.or(Err(damaged("a text is none")))?))
            }
            [_] => return Err(damaged("a value of an unknown kind")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{CursorError, LastRow, PageCursor, RowValues, checksum};
    use crate::{Digest, Position, Value};
    use alloc::string::String;

    fn cursor() -> PageCursor<LastRow> {
        let values = RowValues {
            terms: alloc::vec![
                Value::Null,
                true.into(),
                i64::MIN.into(),
                Value::Decimal("12.50".parse().unwrap()),
                "später".into(),
            ],
            key: alloc::vec!["order-1".into(), 3.into()],
        };
        let last = LastRow::Values(values);
        PageCursor { query: 7, position: Position::new(12), digest: Digest::of(b"view"), last }
    }

    #[test]
    fn a_cursor_survives_encoding() {
        assert_eq!(PageCursor::decode(&cursor().encode()), Ok(cursor()));
    }

    #[test]
    fn a_cursor_with_any_character_changed_or_cut_off_is_damaged() {
        let text = cursor().encode();
        for at in 0..text.len() {
            let mut bytes = text.clone().into_bytes();
            bytes[at] = if bytes[at] == b'0' { b'1' } else { b'0' };
            let changed = String::from_utf8(bytes).unwrap();
            for wrong in [&changed, &text[..at]] {
                let error = PageCursor::decode(wrong).unwrap_err();
                assert!(matches!(error, CursorError::Damaged { .. }), "{error}");
            }
        }
    }

    #[test]
    fn a_cursor_of_another_version_is_refused_with_its_number() {
        let mut bytes = hex::decode(cursor().encode()).unwrap();
        bytes[0] = 9;
        bytes.truncate(bytes.len() - 8);
        let check = checksum(&bytes).to_le_bytes();
        bytes.extend_from_slice(&check);
        assert_eq!(
            PageCursor::decode(&hex::encode(&bytes)),
            Err(CursorError::Version { found: 9 })
        );
    }
}
