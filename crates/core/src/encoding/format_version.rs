//! Versions of stored formats.
//!
//! Every release reads what earlier ones wrote. The reader is chosen by the version that is found.
//! A changed layout gets the next version number, and the readers of earlier ones stay as they are.

use core::fmt;

/// A version that cannot be read, as the end of an error message that says "is of".
pub(crate) struct UnsupportedVersion {
    found: u64,
    newest: u64,
}

pub(crate) const fn unread(found: u64, newest: u64) -> UnsupportedVersion {
    UnsupportedVersion { found, newest }
}

impl fmt::Display for UnsupportedVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { found, newest } = self;
        if found > newest {
            write!(
                f,
                "version {found}, and this Everview reads no newer one than version {newest}: \
                 update Everview"
            )
        } else {
            write!(f, "version {found}, which no release has written")
        }
    }
}
