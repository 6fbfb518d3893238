//! Prepares the views for an erasure, so that nobody waits when it is committed.
//!
//! A second engine gets the views as they will be afterwards, beside the serving engine. It copies the
//! rows as far as it can ([`row_copy`]), and folds the log otherwise. It shows which permissions and
//! rows would come back, and takes the other one's place at the commit.

pub(super) mod effects;
pub(super) mod erased_views;
pub(super) mod revival;
mod row_copy;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use everview_core::Position;
use tokio::sync::{oneshot, watch};

use super::{ViewsHandle, ViewsMessage};
use crate::log::LogReader;
use crate::slices::GainedPermission;
use effects::ErasureEffect;

/// The streams that are to be erased together.
#[derive(Debug, Default)]
pub(crate) struct ErasurePlan {
    /// The slot of each stream's secret, which is the number in its later name.
    pub(crate) slots: BTreeMap<String, u32>,
    pub(crate) may_change: AllowedViews,
}

/// The views in which an erasure may bring rows back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AllowedViews {
    Named(BTreeSet<String>),
    /// For an erasure that only completes one that was accepted before.
    All,
}

impl Default for AllowedViews {
    fn default() -> Self {
        Self::Named(BTreeSet::new())
    }
}

impl AllowedViews {
    fn has(&self, view: &str) -> bool {
        match self {
            Self::Named(views) => views.contains(view),
            Self::All => true,
        }
    }
}

/// The views for which an erasure is refused.
#[derive(Debug, Clone)]
pub(crate) struct ViewNames(pub(crate) Vec<String>);

impl ViewNames {
    /// Returns the words that let the erasure go ahead.
    pub(crate) fn remedy(&self) -> String {
        let options = self.0.join(" --may-change ");
        format!("add `--may-change {options}`, or `may_change` in POST /erasures")
    }
}

impl fmt::Display for ViewNames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}`", self.0.join("`, `"))
    }
}

/// Why an erasure cannot be committed now.
#[derive(Debug, Clone)]
pub(crate) enum ErasureObjection {
    /// The views are still at work.
    Late,
    /// Another erasure or new definitions came first, so it has to be prepared again.
    Outdated,
    Widens(GainedPermission),
    /// Rows that are deleted or hidden would come back.
    Revives {
        views: ViewNames,
        /// True if all of them are rows of the erased streams.
        are_own: bool,
    },
    /// It is unknown whether rows would come back.
    Uncompared {
        views: ViewNames,
        reason: String,
    },
    /// The views afterwards cannot be computed, for this reason.
    Unchecked(String),
}

/// A message to the thread of the views about a plan.
pub(super) enum ErasureStep {
    Prepare {
        log: Box<dyn LogReader>,
        is_ready: watch::Sender<bool>,
        effects: oneshot::Sender<Vec<ErasureEffect>>,
    },
    Preview(oneshot::Sender<Result<Vec<ErasureEffect>, ErasureObjection>>),
    Check {
        head: Position,
        reply: mpsc::Sender<Result<(), ErasureObjection>>,
    },
    Abandon,
}

/// The work of the views for an erasure. Dropping this abandons it.
pub(crate) struct ErasurePreparation {
    views: ViewsHandle,
    plan: Arc<ErasurePlan>,
    is_ready: watch::Receiver<bool>,
    effects: oneshot::Receiver<Vec<ErasureEffect>>,
}

impl ErasurePreparation {
    /// Waits until the erasure can be committed. Returns false if it has to be prepared again.
    pub(crate) async fn ready(&mut self) -> bool {
        self.is_ready.wait_for(|is_ready| *is_ready).await.is_ok()
    }

    /// Returns the effects that the erasure would have now, unless it would be refused.
    pub(crate) async fn preview(&self) -> Result<Vec<ErasureEffect>, ErasureObjection> {
        let (sender, preview) = oneshot::channel();
        self.views.send_step(&self.plan, ErasureStep::Preview(sender));
        preview.await.unwrap_or(Err(ErasureObjection::Outdated))
    }

    /// Returns the effects of the committed erasure, or none if the views could not be compared.
    pub(crate) async fn effects(&mut self) -> Option<Vec<ErasureEffect>> {
        (&mut self.effects).await.ok()
    }

    /// Waits until the work is used or outdated, and the files that it leaves are removed.
    pub(crate) async fn ended(&mut self) {
        while self.is_ready.changed().await.is_ok() {}
    }
}

impl Drop for ErasurePreparation {
    fn drop(&mut self) {
        self.views.send_step(&self.plan, ErasureStep::Abandon);
    }
}

impl ViewsHandle {
    /// Begins to prepare an erasure, in place of any other.
    pub(crate) fn prepare_erasure(
        &self,
        plan: &Arc<ErasurePlan>,
        log: Box<dyn LogReader>,
    ) -> ErasurePreparation {
        let (sender, is_ready) = watch::channel(false);
        let (reporter, effects) = oneshot::channel();
        self.send_step(plan, ErasureStep::Prepare { log, is_ready: sender, effects: reporter });
        ErasurePreparation { views: self.clone(), plan: Arc::clone(plan), is_ready, effects }
    }

    /// Checks that an erasure is prepared, and brings back no permission or row in a log that ends at `head`.
    /// This blocks the writer, so that no event comes between the check and the commit.
    pub(crate) fn check_erasure(
        &self,
        plan: &Arc<ErasurePlan>,
        head: Position,
        timeout: Duration,
    ) -> Result<(), ErasureObjection> {
        let (reply, receiver) = mpsc::channel();
        self.send_step(plan, ErasureStep::Check { head, reply });
        receiver.recv_timeout(timeout).unwrap_or(Err(ErasureObjection::Late))
    }

    fn send_step(&self, plan: &Arc<ErasurePlan>, step: ErasureStep) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::Erasure(Arc::clone(plan), step));
    }
}
