//! Admission control: refuses a write of a limited sender before it makes a view outgrow its budget.
//!
//! The size of a write says little about its effect, since one event may add a million pairs to a join.
//! So the writer has each such write folded into a [`TrialFork`] before it appends the group. The fork shares
//! its rows with the serving engine, and is dropped after a refusal. The [`AdmissionPolicy`] then judges the growth.
//!
//! Invariants:
//!
//! - A write is judged with all events before it, also those of its own group. So concurrent writes
//!   cannot pass a limit together, on one node or on several.
//! - A refused write leaves nothing in the serving engine.

mod fork;
mod policy;

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use everview_core::Position;

use super::bounded_engine::BoundedEngine;
use super::views_thread::give_back_memory;
use super::{FoldError, ViewArchive, ViewsHandle, ViewsMessage};
use crate::log::Record;
pub(super) use fork::TrialFork;
use policy::AdmissionPolicy;
pub use policy::FullBudget;

/// How long the work that a write gives to reactions is counted here, unless they get to it sooner.
const EXPECTED_WORK_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a refused write waits for a garbage collection that may make room for it.
const COLLECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// The verdict on one request of a limited sender. It outlasts the attempt, since the writer waits only
/// briefly, and a slow trial must not begin again with each retry.
#[derive(Debug)]
pub(crate) struct AdmissionTicket {
    pub(crate) sender: String,
    /// An admission holds only for the position after which the events were tried.
    verdict: Mutex<Option<Result<Position, FullBudget>>>,
}

impl AdmissionTicket {
    pub(crate) fn new(sender: Option<&str>) -> Arc<Self> {
        Arc::new(Self { sender: sender.unwrap_or_default().into(), verdict: Mutex::default() })
    }

    /// Removes the verdict, and returns it if it holds for events that follow a position.
    pub(crate) fn take_verdict(&self, after: Position) -> Option<Result<(), FullBudget>> {
        match self.verdict.lock().unwrap_or_else(PoisonError::into_inner).take()? {
            Ok(tried) => (tried == after).then_some(Ok(())),
            Err(full) => Some(Err(full)),
        }
    }

    fn set_verdict(&self, verdict: Result<Position, FullBudget>) {
        *self.verdict.lock().unwrap_or_else(PoisonError::into_inner) = Some(verdict);
    }
}

/// The events of a group that is not written yet, and the limited writes among them.
pub(crate) struct AdmissionRequest {
    /// The last event of the log.
    pub(crate) after: Position,
    pub(crate) records: Vec<Record>,
    pub(crate) writes: Vec<LimitedWrite>,
    /// The view of each reaction.
    pub(crate) reaction_views: Arc<[String]>,
}

/// A request of a limited sender in a group.
#[derive(Clone)]
pub(crate) struct LimitedWrite {
    /// The indexes of its events in the group.
    pub(crate) events: Range<usize>,
    pub(crate) ticket: Arc<AdmissionTicket>,
}

/// A closure that gets the function which gives tickets their verdicts.
pub(super) type AdmissionTask = Box<dyn FnOnce(&mut dyn FnMut(AdmissionRequest)) + Send>;

/// The state of admission on the thread of the views.
#[derive(Default)]
pub(super) struct WriteAdmission {
    policy: AdmissionPolicy,
    expected_work: VecDeque<ExpectedWork>,
}

/// The memory that reactions will take for admitted writes. They report it only when they get there.
struct ExpectedWork {
    last: Position,
    bytes: u64,
    since: Instant,
}

impl WriteAdmission {
    /// Gives verdicts to the writes up to the first one that is refused. They get none if the views are
    /// not at the end of the log. Reactions have seen the events up to `reacted`.
    pub(super) fn judge(
        &mut self,
        request: AdmissionRequest,
        serving: &mut BoundedEngine,
        archive: &mut ViewArchive,
        reacted: Option<Position>,
    ) -> Result<(), FoldError> {
        let AdmissionRequest { after, records, writes, reaction_views } = request;
        if serving.engine().position() != after || serving.engine().head() != after {
            return Ok(());
        }
        // Events after the end of the log were admitted, but not written.
        self.expected_work.retain(|it| {
            reacted < Some(it.last)
                && it.last <= after
                && it.since.elapsed() < EXPECTED_WORK_TIMEOUT
        });
        let expected = self.expected_work.iter().map(|it| it.bytes).sum();
        let mut fork = TrialFork::at_head_of(serving, &mut *archive.log, expected)?;
        let mut records = records.into_iter();
        let mut folded = 0;
        let mut work = ExpectedWork { last: after, bytes: 0, since: Instant::now() };
        let mut is_refused = false;
        for LimitedWrite { events, ticket } in writes {
            fork.follow(records.by_ref().take(events.start - folded).collect())?;
            folded = events.end;
            let start = fork.head();
            let effect = fork.try_write(records.by_ref().take(events.len()), &reaction_views)?;
            let verdict = self.policy.judge(&effect, &ticket.sender, serving.engine());
            is_refused = verdict.is_err();
            ticket.set_verdict(verdict.map(|()| start));
            if is_refused {
                break;
            }
            work.last = fork.head();
            work.bytes += effect.work_bytes;
        }
        self.expected_work.extend(Some(work).filter(|it| 0 < it.bytes));
        let is_large = fork.is_large();
        serving.trial_fork = Some(fork).filter(|it| !is_refused && it.is_close_to(after));
        if is_large {
            // The writer is about to make its own copies of these events.
            give_back_memory();
        }
        if is_refused {
            serving.make_room(archive);
        }
        Ok(())
    }
}

impl ViewsHandle {
    /// Runs a closure that has limited writes judged, without waiting for it.
    pub(crate) fn run_admission(&self, task: AdmissionTask) {
        // If the thread has ended, the node is stopping.
        let _ = self.messages.send(ViewsMessage::Admission(task));
    }

    /// Waits for a garbage collection that is under way. Returns true if the views have had more than
    /// `collections` then.
    pub(crate) async fn has_collected_since(&self, collections: u64) -> bool {
        let collected = async {
            // The state is published between two tasks.
            self.run_on_latest(|_| ()).await.ok()?;
            Some(self.states().wait_for(|state| !state.pressure.is_collecting).await.ok()?.pressure)
        };
        let pressure = tokio::time::timeout(COLLECTION_TIMEOUT, collected).await.ok().flatten();
        pressure.is_some_and(|it| it.collections != collections)
    }
}
