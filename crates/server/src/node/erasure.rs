//! Erases a stream, unless that would widen a right.

use everview_cluster::Lineage;
use everview_core::{Engine, Position};
use tokio::runtime::Handle;

use super::readers::BlockingReader;
use super::{Action, Node};
use crate::log::Erasure;
use crate::slices::closing::RELATIONS;
use crate::slices::widening::gained_right;
use crate::views::Stopped;
use crate::writer::{ClusterJob, Erase, WriteError, check_unreserved};

/// How often an erasure is checked if its stream keeps getting events.
const ATTEMPTS: usize = 3;

/// Why a stream was not erased.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ErasureError {
    #[error(
        "after the erasure, {0}: record the removal of that right in another stream first, or mend \
         the event that is set aside"
    )]
    Widens(String),
    #[error(
        "the stream got new events while its erasure was checked: stop its writers, and try again"
    )]
    Busy,
    #[error("the rights after the erasure cannot be computed: {0}")]
    Unchecked(String),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl From<Stopped> for ErasureError {
    fn from(_: Stopped) -> Self {
        WriteError::Stopped.into()
    }
}

impl Node {
    /// Erases a stream, and returns when no view has its data. Returns none if there is no such
    /// stream.
    pub(crate) async fn erase(
        &self,
        stream: String,
        by: Option<String>,
    ) -> Result<Option<Erasure>, ErasureError> {
        check_unreserved(&stream)?;
        for _ in 0..ATTEMPTS {
            let checked = self.check_erasure(&stream).await?;
            let erased = match self.writer.erase(Erase { stream: stream.clone(), checked }).await {
                Err(WriteError::Precondition { .. }) => continue,
                erased => erased?,
            };
            if let Some(Erasure { events, stream }) = erased.clone() {
                self.audit.record(&Action::SubjectErased { by, stream, events }).await;
                self.refresh_heartbeat().await;
            }
            return Ok(erased);
        }
        Err(ErasureError::Busy)
    }

    /// Returns the version of the stream and the lineage of the log at which its erasure widens no
    /// right, or none if no views give rights.
    async fn check_erasure(&self, stream: &str) -> Result<Option<(u64, Lineage)>, ErasureError> {
        let has_rights =
            |engine: &mut Engine| RELATIONS.iter().any(|name| engine.view(name).is_some());
        if self.keys.is_none() || !self.views.run_on_latest(has_rights).await? {
            return Ok(None);
        }
        self.writer.in_cluster(ClusterJob::CatchUp).await?;
        let (lineage, head) = (self.feed.history().lineage(), self.feed.head());
        let version = self.readers.version(stream.into(), head).await.map_err(WriteError::from)?;
        if 0 < version
            && let Some(right) = self.gained_right(stream, head).await?
        {
            return Err(ErasureError::Widens(right));
        }
        Ok(Some((version, lineage)))
    }

    async fn gained_right(
        &self,
        stream: &str,
        head: Position,
    ) -> Result<Option<String>, ErasureError> {
        let check = || {
            let (stream, mut log) =
                (stream.to_owned(), BlockingReader(self.readers.clone(), Handle::current()));
            let spilling = self.views.spilling.clone();
            move |blank: &Engine| gained_right(blank, (&mut log, &spilling), &stream, head)
        };
        let parts = self.views.run_on_latest(|engine| {
            (!engine.has_code())
                .then(|| (engine.definitions().clone(), engine.limits(), engine.view_budget()))
        });
        if let Some((definitions, limits, budget)) = parts.await? {
            let mut check = check();
            let checked = tokio::task::spawn_blocking(move || {
                let mut blank = Engine::new(limits);
                blank.set_view_budget(budget);
                blank.define(&definitions).ok().map(|()| check(&blank))
            });
            if let Some(gained) = checked.await.map_err(|_| Stopped)? {
                return gained.map_err(ErasureError::Unchecked);
            }
        }
        // Views in Rust cannot leave their thread, and only its engine knows the attributes of events.
        let mut check = check();
        let checked = self.views.run_on_latest(move |engine| {
            check(&engine.blank().map_err(|error| error.to_string())?)
        });
        checked.await?.map_err(ErasureError::Unchecked)
    }
}
