//! The versions of a stream at which a request may be carried out.

use super::WriteError;

/// A request's condition on the version of its stream. By default there is none.
#[derive(Debug, Clone, Default)]
pub(crate) struct Precondition {
    /// The stream must have one of these versions.
    pub(crate) one_of: Option<VersionSet>,
    /// The stream must have none of these versions.
    pub(crate) none_of: Option<VersionSet>,
}

/// A set of versions.
#[derive(Debug, Clone)]
pub(crate) enum VersionSet {
    /// All versions of a stream that has events.
    Any,
    Listed(Vec<u64>),
}

impl VersionSet {
    pub(crate) fn has(&self, version: u64) -> bool {
        match self {
            Self::Any => 0 < version,
            Self::Listed(versions) => versions.contains(&version),
        }
    }
}

impl Precondition {
    /// Returns true if it expects nothing.
    pub(crate) const fn is_empty(&self) -> bool {
        self.one_of.is_none() && self.none_of.is_none()
    }

    /// Returns the version that it expects, if it names exactly one.
    pub(crate) fn version(&self) -> Option<u64> {
        match (&self.one_of, &self.none_of) {
            (Some(VersionSet::Listed(versions)), None) if versions.len() == 1 => Some(versions[0]),
            (None, Some(VersionSet::Any)) => Some(0),
            _ => None,
        }
    }

    /// Returns an error unless it holds for a stream with `found` events.
    pub(crate) fn check(&self, stream: &str, found: u64) -> Result<(), WriteError> {
        if self.one_of.as_ref().is_none_or(|versions| versions.has(found))
            && !self.none_of.as_ref().is_some_and(|versions| versions.has(found))
        {
            return Ok(());
        }
        Err(match self.version() {
            Some(expected) => WriteError::Version { stream: stream.into(), expected, found },
            None => WriteError::Precondition { stream: stream.into(), found },
        })
    }
}
