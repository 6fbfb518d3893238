//! Resolves each conflict once, alone or together with the command that corrects it.
//!
//! The event that resolves a conflict has an id that follows from the conflict, and a log takes no id
//! twice. A correction is written in one transaction with that event. So the writer of a region refuses
//! every later attempt, and `deciding_region` brings the attempts of both regions to one writer.

use std::fmt;
use std::time::Duration;

use everview_core::NewEvent;
use everview_core::command::Outcome;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::conflict_events::{RESOLVED_TYPE, event_about};
use super::conflicts::ConflictId;
use crate::platform::clock;
use crate::services::Services;
use crate::views::PastError;
use crate::writer::{AppendRequest, DispatchRequest, WriteError, as_line};

/// The most resolutions in one write, which has to fit into an entry of a shared log.
const BATCH_EVENTS: usize = 500;

/// How long a response waits for the resolutions that the other region has written, and how often it looks.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(2);
const ARRIVAL_INTERVAL: Duration = Duration::from_millis(50);

/// The end of a conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub(crate) struct Resolution {
    /// `accepted`, `corrected`, or `void` if one of its events was replaced by an earlier one with its id.
    #[serde(rename = "resolution")]
    pub(super) kind: String,
    /// The type of the command that has corrected it.
    pub(super) command: Option<String>,
    /// The name of the operator's key, or of the reaction.
    pub(super) by: Option<String>,
}

impl Resolution {
    pub(crate) fn new(command: Option<String>, by: Option<String>) -> Self {
        let kind = if command.is_some() { "corrected" } else { "accepted" };
        Self { kind: kind.into(), command, by }
    }

    pub(super) fn void() -> Self {
        Self { kind: "void".into(), command: None, by: None }
    }
}

impl fmt::Display for Resolution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.kind)?;
        self.command.iter().try_for_each(|command| write!(f, " with {command}"))?;
        self.by.iter().try_for_each(|by| write!(f, " by {by}"))
    }
}

/// Why a request finds no conflict that it may resolve. Nothing was written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ResolveError {
    #[error("expected the id of a conflict that /conflicts lists, found `{0}`")]
    Unknown(String),
    #[error("expected a stream that has conflicts, found `{0}`")]
    UnknownStream(String),
    #[error("the conflict is already resolved: {0}")]
    Resolved(Resolution),
    #[error("the conflicts of `{0}` are already resolved")]
    StreamResolved(String),
    #[error("expected at most {expected} open conflicts of the stream, found {found}")]
    MoreConflicts { expected: usize, found: usize },
    #[error(transparent)]
    Views(#[from] PastError),
}

/// Some conflicts that were open a moment ago; at least one.
#[derive(Debug, Clone)]
pub(crate) struct OpenConflicts(Vec<ConflictId>);

impl OpenConflicts {
    /// Returns the lower number of the two regions.
    pub(super) fn first_region(&self) -> Option<u8> {
        self.0.first().map(|id| id.earlier.region.min(id.later.region))
    }
}

impl Services {
    /// Returns the conflict with an id, if it is open.
    pub(crate) async fn open_conflict(&self, id: &str) -> Result<OpenConflicts, ResolveError> {
        let unknown = || ResolveError::Unknown(id.into());
        let id: ConflictId =
            id.parse().ok().filter(|_| self.node.region.is_some()).ok_or_else(unknown)?;
        let found = self.with_conflicts(move |tracker, _| {
            let is_known = tracker.conflicts.contains_key(&id) || tracker.void.contains_key(&id);
            is_known.then(|| tracker.resolution(id).cloned())
        });
        match found.await?.ok_or_else(unknown)? {
            Some(resolution) => Err(ResolveError::Resolved(resolution)),
            None => Ok(OpenConflicts(vec![id])),
        }
    }

    /// Returns the open conflicts of a stream, unless there are more than somebody has seen.
    pub(crate) async fn open_conflicts_of(
        &self,
        stream: String,
        at_most: Option<usize>,
    ) -> Result<OpenConflicts, ResolveError> {
        if self.node.region.is_none() {
            return Err(ResolveError::UnknownStream(stream));
        }
        let found = self.with_conflicts(move |tracker, _| {
            let of_stream = tracker.conflicts.iter().filter(|(_, it)| it.stream == stream);
            let mut ids: Vec<_> = of_stream.map(|(id, _)| *id).collect();
            if ids.is_empty() {
                return Err(ResolveError::UnknownStream(stream));
            }
            ids.retain(|id| tracker.resolution(*id).is_none());
            match (ids.len(), at_most) {
                (0, _) => Err(ResolveError::StreamResolved(stream)),
                (found, Some(expected)) if expected < found => {
                    Err(ResolveError::MoreConflicts { expected, found })
                }
                _ => Ok(OpenConflicts(ids)),
            }
        });
        found.await?
    }

    /// Resolves conflicts without a command.
    pub(crate) async fn resolve(
        &self,
        open: &OpenConflicts,
        resolution: &Resolution,
    ) -> Result<(), WriteError> {
        for ids in open.0.chunks(BATCH_EVENTS) {
            self.write_resolutions(ids, resolution).await?;
        }
        Ok(())
    }

    /// Decides a command, and resolves conflicts in the same transaction if it is accepted.
    pub(crate) async fn correct(
        &self,
        open: &OpenConflicts,
        resolution: &Resolution,
        dispatch: DispatchRequest,
    ) -> Result<Outcome, WriteError> {
        let resolutions = self.resolution_events(&open.0, resolution)?;
        self.node.writer.decide(DispatchRequest { resolutions, ..dispatch }).await
    }

    /// Waits a little until this region has fetched the resolutions, so that its list agrees with a response.
    pub(crate) async fn wait_for_resolutions(&self, open: &OpenConflicts) {
        let last = open.0.last().copied().unwrap_or_default();
        let start = tokio::time::Instant::now();
        while start.elapsed() < ARRIVAL_TIMEOUT
            && let Ok(true) = self.with_conflicts(move |it, _| it.resolution(last).is_none()).await
        {
            tokio::time::sleep(ARRIVAL_INTERVAL).await;
        }
    }

    pub(super) async fn write_resolutions(
        &self,
        ids: &[ConflictId],
        resolution: &Resolution,
    ) -> Result<(), WriteError> {
        let events = self.resolution_events(ids, resolution)?;
        match self.node.writer.append_own(AppendRequest { events, expected: None }).await {
            Ok(receipt) if !receipt.is_repeated => Ok(()),
            Ok(_) | Err(WriteError::OtherEvent { .. }) => Err(WriteError::ConflictResolved),
            Err(error) => Err(error),
        }
    }

    fn resolution_events(
        &self,
        ids: &[ConflictId],
        resolution: &Resolution,
    ) -> Result<Vec<(NewEvent, String)>, WriteError> {
        let region = self.node.region.unwrap_or_default();
        let now = clock::now();
        let event = |id: &ConflictId| event_about(*id, region, RESOLVED_TYPE, now, resolution);
        ids.iter().map(|id| Ok(as_line(&event(id))?)).collect()
    }
}
