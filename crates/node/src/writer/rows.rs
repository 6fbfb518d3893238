//! Reads rows and upcasters for deciders.
//!
//! The views have every event that is written, but not those of the open group. So a row is read only
//! if no event of the group can change its view. Otherwise the group is written first.

use std::rc::Rc;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use everview_core::command::{FoundRow, LookupError, RowAnswer, RowRange};
use everview_core::{Definitions, Engine, Key, Stale, Value};

use super::commit_batch::CommitBatch;
use super::upcasters::UpcasterProxies;
use crate::views::{AdmissionRequest, RangeScans, ViewsHandle};

/// How long the writer waits for a row. It also renews the lease, so it cannot wait long.
pub(super) const TIMEOUT: Duration = Duration::from_millis(100);

/// How long the writer polls for a result before it sleeps. Most come sooner, and being woken would take as long again.
const POLLING_TIME: Duration = Duration::from_micros(300);

/// Why a command cannot be decided now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NotYet {
    /// The open group may change what the command depends on.
    OpenGroup,
    /// The views are busy, or lack events of the log.
    LateViews,
    /// A quarantined event may change a row that it reads.
    Stale(Stale),
    /// It reads a range that has to be scanned first.
    LongRange(Box<RowRange>),
}

/// A row that must be in its view, with these values in some of its columns.
#[derive(Debug)]
pub(crate) struct NeededRow {
    pub(crate) view: String,
    pub(crate) key: Key,
    pub(crate) cells: Vec<(String, Value)>,
}

/// The views as the writer sees them.
pub(super) struct WriterViews {
    pub(super) views: ViewsHandle,
    /// An engine without views and events, which has the upcasters of the definitions and of the program.
    pub(super) upcasters: Engine,
    proxies: Option<Rc<UpcasterProxies>>,
    /// The views of the definitions. In a cluster, the thread of the views learns of them later.
    names: Vec<String>,
    /// Alive until the views reach the writer's last task. If it has given up on that, nobody waits meanwhile.
    missed: Weak<()>,
}

impl WriterViews {
    pub(super) fn new(views: ViewsHandle) -> Self {
        let proxies = Some(UpcasterProxies::new(&views));
        let mut own = Self { proxies, ..Self::without_rust_upcasters(views) };
        own.add_rust_upcasters();
        own
    }

    /// Takes the upcasters that the views have got in Rust. Returns true if there are new ones.
    pub(super) fn add_rust_upcasters(&mut self) -> bool {
        self.proxies.as_ref().is_some_and(|it| it.add_to(&mut self.upcasters, &self.views))
    }

    pub(super) fn without_rust_upcasters(views: ViewsHandle) -> Self {
        let upcasters = Engine::default();
        Self { views, upcasters, proxies: None, names: Vec::new(), missed: Weak::new() }
    }

    /// Returns an error if an upcaster in Rust could not be reached since the last call.
    pub(super) fn check_upcasters(&self) -> Result<(), NotYet> {
        self.proxies.as_deref().map_or(Ok(()), UpcasterProxies::check)
    }

    /// Takes the upcasters of definitions. Returns true if they are others than before.
    pub(super) fn define(&mut self, Definitions { upcasters, views, .. }: &Definitions) -> bool {
        self.names = views.iter().map(|(name, _)| name.clone()).collect();
        let definitions = Definitions { upcasters: upcasters.clone(), ..Definitions::default() };
        *self.upcasters.definitions() != definitions && self.upcasters.define(&definitions).is_ok()
    }

    /// Returns true if a row is there after a group.
    pub(super) fn has(&mut self, group: &CommitBatch, needed: &NeededRow) -> Result<bool, NotYet> {
        let name = needed.view.clone();
        let key = needed.key.clone();
        let found = self.read(group, &needed.view, move |engine, _| {
            let row = wait_if_quarantined(engine.row_with(&name, &key))?.ok().flatten();
            // A row whose key is spelt otherwise has work of its own.
            Ok(row
                .filter(|_| engine.view(&name).is_some_and(|view| view.get_exact(&key).is_some())))
        });
        let Some(row) = found? else { return Ok(false) };
        Ok(needed.cells.iter().all(|(column, value)| row.get(column) == Some(value)))
    }

    /// Returns a row as it is after a group.
    pub(super) fn row(
        &mut self,
        group: &CommitBatch,
        view: &str,
        key: &[Value],
    ) -> Result<RowAnswer, NotYet> {
        let name = view.to_owned();
        let key = key.to_vec();
        self.read(group, view, move |engine, _| {
            Ok(wait_if_quarantined(engine.row_with(&name, &key))?.map_err(|it| it.to_string()))
        })
    }

    /// Returns the rows of a range as they are after a group.
    pub(super) fn rows(
        &mut self,
        group: &CommitBatch,
        range: &RowRange,
    ) -> Result<Result<Vec<FoundRow>, LookupError>, NotYet> {
        let own = range.clone();
        self.read(group, range.view(), move |engine, scans| {
            let rows = scans.rows(engine, &own).transpose();
            wait_if_quarantined(rows.ok_or_else(|| NotYet::LongRange(own.into()))?)
        })
    }

    fn read<T: Send + 'static>(
        &mut self,
        group: &CommitBatch,
        view: &str,
        read: impl FnOnce(&mut Engine, &mut RangeScans) -> Result<T, NotYet> + Send + 'static,
    ) -> Result<T, NotYet> {
        let after = group.after;
        let types: Vec<_> = group.types().map(str::to_owned).collect();
        let view = view.to_owned();
        let is_defined = self.names.contains(&view);
        self.ask(TIMEOUT, move |engine, scans| {
            let basis = engine.basis(&[&view]);
            let is_coming = (is_defined || engine.building().is_some())
                && engine.view(&view).is_none()
                && !engine.absent_views().contains(&view);
            if engine.position() != after || is_coming {
                Err(NotYet::LateViews)
            } else if types.iter().any(|event_type| basis.reads(event_type)) {
                Err(NotYet::OpenGroup)
            } else {
                read(engine, scans)
            }
        })?
    }

    /// Runs a task on the engine. If the views begin it soon, it has `more` time to end.
    pub(super) fn ask<T: Send + 'static>(
        &mut self,
        more: Duration,
        task: impl FnOnce(&mut Engine, &mut RangeScans) -> T + Send + 'static,
    ) -> Result<T, NotYet> {
        self.wait_for(more, |views, reply| {
            views.run_detached_with_ranges(move |engine, scans| reply.run(|| task(engine, scans)));
        })
    }

    /// Has the views give verdicts to limited writes, within the same time.
    pub(super) fn admit(
        &mut self,
        more: Duration,
        request: AdmissionRequest,
    ) -> Result<(), NotYet> {
        self.wait_for(more, |views, reply| {
            views.run_admission(Box::new(move |judge| reply.run(|| judge(request))));
        })
    }

    fn wait_for<T>(
        &mut self,
        more: Duration,
        send: impl FnOnce(&ViewsHandle, TaskReply<T>),
    ) -> Result<T, NotYet> {
        if 0 < self.missed.strong_count() {
            return Err(NotYet::LateViews);
        }
        let (result, receiver) = channel();
        let queued = Arc::new(());
        self.missed = Arc::downgrade(&queued);
        send(&self.views, TaskReply { queued, result });
        let start = Instant::now();
        while start.elapsed() < POLLING_TIME {
            if let Ok(result) = receiver.try_recv() {
                return Ok(result);
            }
            std::thread::yield_now();
        }
        let has_begun = || self.missed.strong_count() == 0;
        let later = || has_begun().then(|| receiver.recv_timeout(more).ok())?;
        receiver.recv_timeout(TIMEOUT).ok().or_else(later).ok_or(NotYet::LateViews)
    }
}

/// Lets the writer know when the views begin its task, and sends it the result.
struct TaskReply<T> {
    queued: Arc<()>,
    result: Sender<T>,
}

impl<T> TaskReply<T> {
    fn run(self, task: impl FnOnce() -> T) {
        drop(self.queued);
        // The writer may have given up.
        let _ = self.result.send(task());
    }
}

/// Returns the result of a read, unless it failed for a quarantined event, which a repair may fold.
fn wait_if_quarantined<T>(
    lookup_result: Result<T, LookupError>,
) -> Result<Result<T, LookupError>, NotYet> {
    match lookup_result {
        Err(LookupError::Stale { cause, .. }) if cause.error.is_none() => {
            Err(NotYet::Stale(*cause))
        }
        other => Ok(other),
    }
}
