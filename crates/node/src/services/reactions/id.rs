//! The hashes that stand for work, rows and events in the journal.

use std::fmt;
use std::num::ParseIntError;

use base64::prelude::BASE64_STANDARD;
use base64::{DecodeError, Engine as _};
use serde::{Deserialize, Serialize};

/// Makes the ids of jobs in both regions, so that one which takes over repeats the other's. They have no
/// secret in common, and may never have reached each other.
pub(super) const SALT_OF_REGIONS: [u8; 32] = *b"everview jobs of regions, form 1";

/// A keyed hash: the name of a job, or of a row's key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct HashedId(pub(super) u128);

impl HashedId {
    pub(super) fn of(salt: &[u8; 32], bytes: &[u8]) -> Self {
        let hash = blake3::keyed_hash(salt, bytes);
        Self(u128::from_le_bytes(std::array::from_fn(|index| hash.as_bytes()[index])))
    }

    pub(super) fn short(self) -> ShortId {
        std::array::from_fn(|index| self.0.to_le_bytes()[index])
    }
}

impl fmt::Display for HashedId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl From<HashedId> for String {
    fn from(id: HashedId) -> Self {
        id.to_string()
    }
}

impl TryFrom<String> for HashedId {
    type Error = ParseIntError;

    fn try_from(text: String) -> Result<Self, ParseIntError> {
        u128::from_str_radix(&text, 16).map(Self)
    }
}

/// Half of an [`HashedId`], for sets of millions.
pub(super) type ShortId = [u8; 8];

/// A list that is stored as one text in Base64.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct ShortIds(pub(super) Vec<ShortId>);

impl From<ShortIds> for String {
    fn from(ids: ShortIds) -> Self {
        BASE64_STANDARD.encode(ids.0.as_flattened())
    }
}

impl TryFrom<String> for ShortIds {
    type Error = DecodeError;

    fn try_from(text: String) -> Result<Self, DecodeError> {
        match BASE64_STANDARD.decode(&text)?.as_chunks() {
            (ids, []) => Ok(Self(ids.into())),
            _ => Err(DecodeError::InvalidLength(text.len())),
        }
    }
}
