//! A position or a time at which views are read.

use std::str::FromStr;

use everview_core::{AtTime, Log, Position, Timestamp};

/// A position or a time.
#[derive(Debug, Clone, Copy)]
pub enum PointInTime {
    Position(Position),
    Time(Timestamp),
}

/// Why a log has no such point.
#[derive(Debug, Clone, Copy, thiserror::Error)]
pub enum NotInLog {
    #[error("expected a position up to {head}, found {found}")]
    Ahead { head: Position, found: Position },
    #[error("the events up to {0} are not kept")]
    Before(Timestamp),
}

/// A text that is neither a position nor a time.
#[derive(Debug, thiserror::Error)]
#[error("expected a position such as 120 or a time such as 2026-01-31T12:00:00Z, found `{0}`")]
pub struct InvalidPoint(String);

impl FromStr for PointInTime {
    type Err = InvalidPoint;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Ok(position) = text.parse() {
            return Ok(Self::Position(Position::new(position)));
        }
        text.parse().map(Self::Time).map_err(|_| InvalidPoint(text.into()))
    }
}

impl PointInTime {
    /// Returns the position, and for a time what the log found there.
    pub fn find(self, log: &Log) -> Result<(Position, Option<AtTime>), NotInLog> {
        match self {
            Self::Position(found) if log.head() < found => {
                Err(NotInLog::Ahead { head: log.head(), found })
            }
            Self::Position(position) => Ok((position, None)),
            Self::Time(time) => {
                let at = log.at_time(time).ok_or(NotInLog::Before(time))?;
                Ok((at.position, Some(at)))
            }
        }
    }
}
