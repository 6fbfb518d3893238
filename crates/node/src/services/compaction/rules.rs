//! The operator's choice of what a compaction drops.

use std::str::FromStr;
use std::time::Duration;

use everview_core::Timestamp;
use everview_sync::definitions::span;

use super::CompactionError;

/// The options of a compaction.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct CompactionRules {
    /// Only events that are dated before this are dropped.
    pub before: Option<CompactionCut>,
    /// The names of the streams that may be dropped whole. A name may end with `*`.
    pub drop: Vec<String>,
    /// A `SELECT` of the streams to keep, in place of those that have a row.
    pub keep: Option<String>,
    /// The views that the guard lets change.
    pub may_change: Vec<String>,
    pub groups: Option<GroupFilter>,
}

/// The groups of tenants that the new log is for.
#[derive(Debug, Clone)]
pub enum GroupFilter {
    Only(Vec<String>),
    Without(Vec<String>),
}

/// The time before which events count as old.
#[derive(Debug, Clone, Copy)]
pub enum CompactionCut {
    Age(Duration),
    Time(Timestamp),
}

impl CompactionRules {
    /// Refuses options that would not do what they seem to say.
    pub(crate) fn check(&self) -> Result<(), CompactionError> {
        let has_inner_star =
            |pattern: &&String| pattern.strip_suffix('*').unwrap_or(pattern).contains('*');
        let problem = if let Some(pattern) = self.drop.iter().find(has_inner_star) {
            format!(
                "expected a stream's name or its beginning with `*`, such as `ticket-*`, found `{pattern}`"
            )
        } else if self.keep.is_some() && self.drop.is_empty() && self.groups.is_none() {
            "`keep` makes exceptions to `drop`, which is missing".into()
        } else {
            return Ok(());
        };
        Err(CompactionError::Options(problem))
    }
}

impl GroupFilter {
    pub(super) fn names(&self) -> &[String] {
        let (Self::Only(names) | Self::Without(names)) = self;
        names
    }

    pub(super) fn keeps(&self, group: &str) -> bool {
        self.names().iter().any(|name| name == group) == matches!(self, Self::Only(_))
    }
}

impl CompactionCut {
    pub(super) fn time(self, now: Timestamp) -> Result<Timestamp, CompactionError> {
        match self {
            Self::Age(age) => {
                Ok(now.plus_millis(-i64::try_from(age.as_millis()).unwrap_or(i64::MAX)))
            }
            Self::Time(time) if time <= now => Ok(time),
            Self::Time(time) => {
                Err(CompactionError::Options(format!("expected a time in the past, found {time}")))
            }
        }
    }
}

impl FromStr for CompactionCut {
    type Err = CompactionError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        span::parse(text).map(Self::Age).or_else(|_| text.parse().map(Self::Time)).map_err(|_| {
            CompactionError::Options(format!(
                "expected an age such as `90 days` or a time such as 2026-01-31T12:00:00Z, found `{text}`"
            ))
        })
    }
}
