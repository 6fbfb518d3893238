//! The functions of moments that know time zones and local times.

use super::time::{DatePart, TimeSpan};

/// A step in computing with a time, which is a moment or a local time.
///
/// Steps pass a time on as a number. A text of each local time would stay in the dictionary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ZoneStep {
    /// `AT TIME ZONE`: turns a moment into a local time, and a local time into a moment.
    Convert,
    /// With a zone, the moment at which the local day or the like begins. Without one, this step
    /// and the next two keep the kind of the time.
    Truncate(DatePart),
    Tumble(TimeSpan),
    Shift(TimeSpan),
    /// Reads a local time as if it were in UTC, for functions such as `date`.
    Read,
}

impl ZoneStep {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Convert | Self::Read => "AT TIME ZONE",
            Self::Truncate(_) => "date_trunc",
            Self::Tumble(_) => "tumble",
            Self::Shift(_) => "INTERVAL",
        }
    }
}
