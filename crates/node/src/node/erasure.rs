//! Erases streams while all other work goes on, unless that would bring back a permission or a row.
//!
//! Every node first computes its views as they will be afterwards. That takes about as long for one
//! stream as for many, so the requests that come meanwhile are erased together.

mod coordination;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use super::{AuditAction, Node};
use crate::log::Erasure;
use crate::slices::GainedPermission;
use crate::views::{
    AllowedViews, ErasureEffect, ErasureObjection, ErasurePlan, ErasurePreparation, ViewNames,
};
use crate::writer::{ClusterJob, WriteError, check_unreserved};
use coordination::ErasureTurn;

/// The maximum number of streams that are erased together. Other writes wait while their secrets are
/// overwritten.
pub(crate) const MAX_ERASED_STREAMS: usize = 1_000;

/// How long other writes wait for the last check. The time doubles while the views are too busy, but
/// stays below that of a lease.
const FIRST_TIMEOUT: Duration = Duration::from_millis(25);
const MAX_TIMEOUT: Duration = Duration::from_millis(800);

/// Why no stream of a request was erased.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum ErasureError {
    #[error("no event has the subject `{0}`")]
    Unknown(String),
    #[error(
        "after the erasure, {0}: record the removal of that right in another stream first, or mend \
         the event that is set aside"
    )]
    Widens(GainedPermission),
    #[error(
        "rows that are deleted or hidden would come back in {0}. To erase at once and accept these rows, {remedy}. \
         To keep them away, first record their removal in a stream that stays, or publish views that do not \
         need the erased data for that",
        remedy = .0.remedy()
    )]
    Revives(ViewNames),
    #[error(
        "deleted or hidden rows of the erased streams themselves would come back in {0}, without their data. To \
         erase at once and accept these rows, {remedy}. To keep them away, first publish views that also leave \
         a row out if its events' data is NULL",
        remedy = .0.remedy()
    )]
    RevivesOwn(ViewNames),
    #[error(
        "it is unknown whether deleted or hidden rows would come back in {views}, since {reason}. To erase at \
         once without that check, {}",
        .views.remedy()
    )]
    Uncompared { views: ViewNames, reason: String },
    #[error("the views after the erasure cannot be computed: {0}")]
    Unchecked(String),
    #[error(transparent)]
    Write(#[from] WriteError),
}

/// The reason for which an erasure is tried again.
enum Retry {
    Late,
    Outdated,
}

impl Retry {
    /// Returns an error for an objection that a further attempt would meet again.
    fn after(objection: ErasureObjection) -> Result<Self, ErasureError> {
        match objection {
            ErasureObjection::Late => Ok(Self::Late),
            ErasureObjection::Outdated => Ok(Self::Outdated),
            ErasureObjection::Widens(permission) => Err(ErasureError::Widens(permission)),
            ErasureObjection::Revives { views, are_own: false } => {
                Err(ErasureError::Revives(views))
            }
            ErasureObjection::Revives { views, are_own: true } => {
                Err(ErasureError::RevivesOwn(views))
            }
            ErasureObjection::Uncompared { views, reason } => {
                Err(ErasureError::Uncompared { views, reason })
            }
            ErasureObjection::Unchecked(reason) => Err(ErasureError::Unchecked(reason)),
        }
    }
}

/// An erasure that is done.
#[derive(Debug)]
pub(crate) struct ErasureReport {
    /// The streams in the order of the request. Those that were erased before are none.
    pub(crate) streams: Vec<Option<Erasure>>,
    /// The nodes that may still serve the data, until they reach the shared log again.
    pub(crate) unreached: Vec<String>,
    /// The effects of all streams that were erased together, if the views could be compared.
    pub(crate) views: Option<Vec<ErasureEffect>>,
}

/// The requests that wait for the erasure before them.
#[derive(Default)]
pub(super) struct ErasureQueue {
    waiting: Mutex<VecDeque<ErasureRequest>>,
    /// Held by the task that erases.
    pub(super) running: tokio::sync::Mutex<()>,
}

struct ErasureRequest {
    streams: Vec<String>,
    may_change: AllowedViews,
    by: Option<String>,
    reply: oneshot::Sender<Result<ErasureReport, ErasureError>>,
}

/// An erasure that the log has. The nodes keep what they have prepared until this is dropped.
#[derive(Default)]
struct CommittedErasure {
    streams: BTreeMap<String, Erasure>,
    preparation: Option<ErasurePreparation>,
    _turn: ErasureTurn,
}

impl ErasureQueue {
    fn waiting(&self) -> MutexGuard<'_, VecDeque<ErasureRequest>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the first requests, as many as can be erased together. What one allows must not count for another.
    fn take(&self) -> Vec<ErasureRequest> {
        let mut waiting = self.waiting();
        let mut streams = 0;
        let allowed = waiting.front().map(|first| &first.may_change);
        let fits = |request: &&ErasureRequest| {
            streams += request.streams.len();
            streams <= MAX_ERASED_STREAMS && allowed == Some(&request.may_change)
        };
        let count = waiting.iter().take_while(fits).count();
        waiting.drain(..count).collect()
    }
}

impl Node {
    /// Erases up to [`MAX_ERASED_STREAMS`], all or none. Returns when no node that can be reached
    /// serves their data. Other requests depend on this future, so it must run to its end.
    pub(crate) async fn erase(
        &self,
        streams: Vec<String>,
        may_change: AllowedViews,
        by: Option<String>,
    ) -> Result<ErasureReport, ErasureError> {
        streams.iter().try_for_each(|stream| check_unreserved(stream))?;
        // A misspelt name is refused at once.
        self.plan_erasure(&streams, &may_change).await?;
        let (reply, mut receiver) = oneshot::channel();
        self.erasures.waiting().push_back(ErasureRequest { streams, may_change, by, reply });
        loop {
            tokio::select! {
                biased;
                report = &mut receiver => return report.map_err(|_| WriteError::Stopped)?,
                _running = self.erasures.running.lock() => self.erase_waiting().await,
            }
        }
    }

    /// Returns the effects that [`Node::erase`] would have now, or why it would be refused.
    pub(crate) async fn preview_erasure(
        &self,
        streams: &[String],
        may_change: &AllowedViews,
    ) -> Result<Vec<ErasureEffect>, ErasureError> {
        streams.iter().try_for_each(|stream| check_unreserved(stream))?;
        let _running = self.erasures.running.lock().await;
        loop {
            // The views prepare one erasure at a time, and a real one comes first.
            coordination::until(|| !self.is_erasing_elsewhere()).await;
            let plan = self.plan_erasure(streams, may_change).await?;
            if plan.slots.is_empty() {
                return Ok(Vec::new());
            }
            let mut preparation = self.writer.prepare_erasure(&plan).await?;
            while preparation.ready().await {
                match preparation.preview().await {
                    Ok(effects) => return Ok(effects),
                    Err(objection) => match Retry::after(objection)? {
                        Retry::Late => {}
                        Retry::Outdated => break,
                    },
                }
            }
            self.views.run_on_latest(|_| ()).await.map_err(|_| WriteError::Stopped)?;
        }
    }

    /// Returns true while this node or another one prepares an erasure.
    pub(crate) fn is_erasing(&self) -> bool {
        self.erasures.running.try_lock().is_err() || self.is_erasing_elsewhere()
    }

    fn is_erasing_elsewhere(&self) -> bool {
        self.cluster.iter().any(|it| it.members().first_ticket(Instant::now()).is_some())
    }

    async fn plan_erasure(
        &self,
        streams: &[String],
        may_change: &AllowedViews,
    ) -> Result<Arc<ErasurePlan>, ErasureError> {
        self.writer.in_cluster(ClusterJob::CatchUp).await?;
        let found = self.writer.find_streams(streams).await?;
        if let Some(stream) = found.unknown.into_iter().next() {
            return Err(ErasureError::Unknown(stream));
        }
        Ok(ErasurePlan { may_change: may_change.clone(), ..found.plan }.into())
    }

    /// Answers the first requests of the queue.
    async fn erase_waiting(&self) {
        let mut batches = vec![self.erasures.take()];
        while let Some(mut batch) = batches.pop() {
            let streams: Vec<_> = batch.iter().flat_map(|it| it.streams.clone()).collect();
            let Some(may_change) = batch.first().map(|it| it.may_change.clone()) else { continue };
            match self.commit_erasure(&streams, &may_change).await {
                Ok(committed) => self.report_erasure(committed, batch).await,
                // One request must not get the others refused.
                Err(error) if 1 < batch.len() && !matches!(error, ErasureError::Write(_)) => {
                    let later = batch.split_off(batch.len() / 2);
                    batches.extend([later, batch]);
                }
                Err(error) => {
                    for request in batch {
                        drop(request.reply.send(Err(error.clone())));
                    }
                }
            }
        }
    }

    async fn commit_erasure(
        &self,
        streams: &[String],
        may_change: &AllowedViews,
    ) -> Result<CommittedErasure, ErasureError> {
        let mut turn = ErasureTurn::default();
        'plan: loop {
            let plan = self.plan_erasure(streams, may_change).await?;
            if plan.slots.is_empty() {
                return Ok(CommittedErasure::default());
            }
            turn.announce(self, &plan).await?;
            if !turn.is_first() {
                turn.until_first().await;
                continue;
            }
            let mut preparation = self.writer.prepare_erasure(&plan).await?;
            self.hooks().map_err(|_| WriteError::Stopped)?.before_erasure().await?;
            let mut timeout = FIRST_TIMEOUT;
            loop {
                let is_ready = tokio::select! {
                    is_ready = async { turn.until_prepared().await && preparation.ready().await } => is_ready,
                    () = self.stopping() => return Err(WriteError::Stopped.into()),
                };
                if !is_ready {
                    self.views.run_on_latest(|_| ()).await.map_err(|_| WriteError::Stopped)?;
                    continue 'plan;
                }
                match self.writer.erase(&plan, timeout).await? {
                    Ok(erased) => {
                        let streams = plan.slots.keys().cloned().zip(erased).collect();
                        return Ok(CommittedErasure {
                            streams,
                            preparation: Some(preparation),
                            _turn: turn,
                        });
                    }
                    Err(objection) => match Retry::after(objection)? {
                        Retry::Late => timeout = MAX_TIMEOUT.min(2 * timeout),
                        Retry::Outdated => continue 'plan,
                    },
                }
            }
        }
    }

    /// Records an erasure in the audit, waits until it is done everywhere, and answers its requests.
    async fn report_erasure(&self, mut committed: CommittedErasure, batch: Vec<ErasureRequest>) {
        let views = match &mut committed.preparation {
            Some(preparation) => preparation.effects().await,
            None => Some(Vec::new()),
        };
        let mut actions = Vec::new();
        let mut replies = Vec::new();
        for ErasureRequest { streams, by, reply, .. } in batch {
            let streams: Vec<_> = streams.iter().map(|it| committed.streams.remove(it)).collect();
            for Erasure { events, stream } in streams.iter().flatten().cloned() {
                let views = views.clone();
                actions.push(AuditAction::SubjectErased { by: by.clone(), stream, events, views });
            }
            replies.push((reply, streams));
        }
        self.audit.record_all(&actions).await;
        self.refresh_heartbeat().await;
        if let Some(preparation) = &mut committed.preparation {
            preparation.ended().await;
        }
        let unreached = self.wait_for_other_nodes().await.map_err(ErasureError::from);
        for (reply, streams) in replies {
            let report = |unreached| ErasureReport { streams, unreached, views: views.clone() };
            drop(reply.send(unreached.clone().map(report)));
        }
    }
}
