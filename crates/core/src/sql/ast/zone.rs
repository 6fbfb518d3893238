//! The functions of times that know time zones.

use super::time::{DatePart, TimeSpan};

/// An operation on a time in a zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ZoneStep {
    /// `AT TIME ZONE`: turns a moment into a local time, and a local time into a moment.
    Convert,
    /// Gives the moment at which the local day or the like begins.
    Truncate(DatePart),
    Tumble(TimeSpan),
}

impl ZoneStep {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Convert => "AT TIME ZONE",
            Self::Truncate(_) => "date_trunc",
            Self::Tumble(_) => "tumble",
        }
    }
}
