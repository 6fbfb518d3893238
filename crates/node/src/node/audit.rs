//! Records who changed a node and whom it refused, in a stream of the log.
//!
//! The events never name a stream, because its name would outlive its erasure there.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use everview_core::NewEvent;
use everview_sync::wire::{AUDIT_STREAM, AUDIT_TYPE};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::log::OWN_SOURCE;
use crate::platform::clock;
use crate::views::ErasureEffect;
use crate::writer::{AppendRequest, Writer};

/// The least time between two events for the same refusal, so that strangers cannot fill the log.
const MIN_REFUSAL_INTERVAL: Duration = Duration::from_mins(1);

/// An audited action. `by` is the name of a key or token, if the node asks for one.
#[derive(Debug, Serialize)]
#[serde(tag = "type", content = "data")]
pub(crate) enum AuditAction {
    LogTakenOver {
        epoch: u64,
        log_keys: usize,
        erased: usize,
        definitions: String,
        access: Option<String>,
    },
    LeaderChanged {
        from: String,
        to: String,
        cause: String,
    },
    HandOverAsked {
        by: Option<String>,
        to: String,
    },
    MemberRemoved {
        by: Option<String>,
        node: String,
    },
    ViewedAs {
        by: Option<String>,
        user: String,
    },
    DefinitionsReplaced {
        by: Option<String>,
        definitions: String,
        /// The hash of the module that they name.
        #[serde(skip_serializing_if = "Option::is_none")]
        app: Option<String>,
    },
    AccessChanged {
        change: String,
        access: String,
    },
    SubjectErased {
        by: Option<String>,
        stream: String,
        events: u64,
        /// The effects of all streams that were erased together. None if they are unknown.
        views: Option<Vec<ErasureEffect>>,
    },
    /// The other region still has these events of streams that are erased here.
    ErasureAsked {
        events: Vec<PeerEvent>,
    },
    LogCompacted {
        by: Option<String>,
        dropped_events: u64,
        changed_views: Vec<String>,
    },
    SubjectErasedAgain {
        stream: String,
    },
    WorkRetried {
        by: Option<String>,
        reaction: Option<String>,
        work: u64,
    },
    WorkDiscarded {
        by: Option<String>,
        reaction: Option<String>,
        work: u64,
    },
    ReactionPaused {
        by: Option<String>,
        reaction: Option<String>,
    },
    ReactionResumed {
        by: Option<String>,
        reaction: Option<String>,
    },
    RequestsRefused {
        #[serde(flatten)]
        request: RefusedRequest,
        count: u64,
    },
}

/// An event in the log of the other region, without anything that its erasure removes.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PeerEvent {
    pub(crate) position: u64,
    /// Tells it from another event at that position, as after a restore.
    pub(crate) mark: String,
}

/// A kind of refused request. A stranger chooses none of its texts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct RefusedRequest {
    pub(crate) by: Option<String>,
    /// The method and the route.
    pub(crate) route: String,
    pub(crate) status: u16,
}

/// The refusals of a kind since they were last recorded, and when that was.
type UnrecordedRefusals = (u64, Option<Instant>);

/// The audit of a node.
#[derive(Debug)]
pub(crate) struct AuditLog {
    /// None if the node keeps no audit.
    writer: Option<Writer>,
    /// Events that are not in the log yet, as while the disk is full.
    waiting: tokio::sync::Mutex<Vec<NewEvent>>,
    refusals: Mutex<BTreeMap<RefusedRequest, UnrecordedRefusals>>,
}

impl AuditLog {
    pub(super) fn new(writer: Option<Writer>) -> Self {
        Self { writer, waiting: Vec::new().into(), refusals: Mutex::default() }
    }

    /// Appends an action to the log. If the log refuses it, [`AuditLog::flush`] tries again.
    pub(crate) async fn record(&self, action: &AuditAction) {
        self.record_all(std::slice::from_ref(action)).await;
    }

    /// Appends an action that must not happen without its record. Returns false if the log refuses it for now.
    pub(crate) async fn record_first(&self, action: &AuditAction) -> bool {
        let mut events = vec![event(action)];
        self.write(&mut events).await;
        events.is_empty()
    }

    /// Appends several actions in one write.
    pub(super) async fn record_all(&self, actions: &[AuditAction]) {
        let mut waiting = self.waiting.lock().await;
        waiting.extend(actions.iter().map(event));
        self.write(&mut waiting).await;
    }

    /// Counts a refused request, for [`AuditLog::flush`].
    pub(crate) fn count(&self, request: RefusedRequest) {
        self.refusals
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(request)
            .or_default()
            .0 += 1;
    }

    /// Appends the events that wait, and the refusals that are due: all, if the node is stopping.
    pub(crate) async fn flush(&self, is_stopping: bool) {
        let mut waiting = self.waiting.lock().await;
        // While the log refuses events, counts grow instead of the list.
        if waiting.is_empty() || is_stopping {
            let mut refusals = self.refusals.lock().unwrap_or_else(PoisonError::into_inner);
            refusals.retain(|request, (count, recorded)| {
                if !is_stopping && recorded.is_some_and(|at| at.elapsed() < MIN_REFUSAL_INTERVAL) {
                    return true;
                }
                let request = request.clone();
                let count = std::mem::take(count);
                if 0 < count {
                    waiting.push(event(&AuditAction::RequestsRefused { request, count }));
                    *recorded = Some(Instant::now());
                }
                0 < count
            });
        }
        self.write(&mut waiting).await;
    }

    async fn write(&self, waiting: &mut Vec<NewEvent>) {
        if let Some(writer) = self.writer.as_ref().filter(|_| !waiting.is_empty()) {
            let events = waiting.iter().map(|event| (event.clone(), event.to_json())).collect();
            if writer.append_own(AppendRequest { events, expected: None }).await.is_err() {
                return;
            }
        }
        waiting.clear();
    }
}

fn event(action: &AuditAction) -> NewEvent {
    let action = json!(action);
    let now = clock::now();
    NewEvent {
        id: format!("{}-{:x}", now.micros(), getrandom::u64().unwrap_or_default()),
        source: OWN_SOURCE.into(),
        event_type: format!("{AUDIT_TYPE}{}", action["type"].as_str().unwrap_or_default()),
        subject: AUDIT_STREAM.into(),
        time: Some(now),
        data: action["data"].to_string(),
        attributes: Vec::new(),
    }
}
