//! The tab's copy of a server's log: when it is loaded, when it answers, and when the browser keeps it.

use everview_core::{Capsule, Digest, Position, Timestamp};
use everview_protocol::session::{Absence, Keeping, Source, Update, WorkerMessage};
use everview_sync::client::{Client, Phase, Status};

use super::{Session, blank_engine};
use crate::worker::fork_set::ForkSet;
use crate::worker::saved_session::{SessionParts, TooLarge, log_in};
use crate::worker::session::remote::RemoteLog;
use crate::worker::shell;

/// The maximum number of events that are loaded without delay. With more, the node's first rows are
/// fetched first. A tab that is this far behind lets the node serve the rows again.
const FEW_EVENTS: u64 = 20_000;

/// The delay before a long log is loaded, which lets the first rows arrive, in milliseconds.
const HEAD_START_MS: i64 = 1_000;

/// The log is saved again when one in so many events is new, but not within so many milliseconds.
const RESAVE_THRESHOLD: (u64, i64) = (50, 5_000);

/// The state of the copy.
pub(super) struct LogCopy {
    stage: CopyStage,
    /// The number of events that the browser keeps, and the time at which they were taken.
    kept: (u64, Option<Timestamp>),
    /// The events that the browser has yet to keep.
    parts: Option<SessionParts>,
    /// True if the browser has yet to delete what it keeps.
    is_outdated: bool,
    /// The views that only the node can compute, once the tab has the log. With any, the node goes on answering.
    node_views: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CopyStage {
    /// Nothing is loaded before this time, nor while the log is too large.
    Waiting(Timestamp),
    /// The browser's files are read.
    Reading,
    /// Their events are folded.
    Folding,
    Loading,
    /// The events took more memory than a tab has.
    Overflowed,
    /// The client has ended before all events were there.
    Failed,
}

impl LogCopy {
    /// Creates the state for a log with so many events, if the node has reported their number.
    pub(super) fn new(events: Option<u64>, now: Timestamp) -> Self {
        let pause = |events| if events <= FEW_EVENTS { 0 } else { HEAD_START_MS };
        let waiting = |events| CopyStage::Waiting(now.plus_millis(pause(events)));
        let stage = events.map_or(CopyStage::Loading, waiting);
        // Without the node's head, there is a slice or another release, and no use for a kept log.
        Self {
            stage,
            kept: (0, None),
            parts: None,
            is_outdated: events.is_none(),
            node_views: Vec::new(),
        }
    }

    fn discard(&mut self) {
        self.kept = (0, None);
        self.parts = None;
        self.is_outdated = true;
    }
}

impl Session {
    /// Returns the reason why the tab lacks the log, if it does.
    pub(in crate::worker::session) fn absence(&self) -> Option<Absence> {
        let remote = self.mode.remote()?;
        let server = self.mode.server()?;
        let engine = self.fork_set.root();
        let loaded = engine.building().map_or(engine.head().get(), |built| built.done);
        Some(match server.copy.stage {
            _ if remote.is_limited() => Absence::Closed,
            CopyStage::Waiting(_) if !self.budget.has_room(remote.head.bytes) => Absence::TooLarge,
            CopyStage::Overflowed => Absence::TooLarge,
            CopyStage::Failed => Absence::Failed,
            _ if !server.copy.node_views.is_empty() => return None,
            _ => Absence::Loading { percent: (loaded * 100 / remote.end().get().max(1)).min(99) },
        })
    }

    /// Takes the next step of the copy. `rewound` is the position to which the log has just gone back.
    pub(super) fn tend_copy(
        &mut self,
        client: &mut Client,
        rewound: Option<Position>,
        now: Timestamp,
    ) {
        let absence = self.absence();
        let is_building = self.is_building();
        let Some(server) = self.mode.server_mut() else { return };
        let copy = &mut server.copy;
        let opening = server.opening;
        if rewound.is_some_and(|to| to.get() < copy.kept.0) {
            copy.discard();
        }
        match (copy.stage, absence) {
            (_, Some(Absence::TooLarge | Absence::Closed | Absence::Failed)) => {
                // An erasure would never reach a kept log that is not followed.
                if server.state.absence != absence {
                    copy.discard();
                }
                self.end_deferring();
            }
            (CopyStage::Waiting(until), _) if until <= now => {
                copy.stage = CopyStage::Reading;
                self.leave(move |shell| shell::restore(shell, opening));
            }
            (CopyStage::Folding, _) if !is_building => copy.stage = CopyStage::Loading,
            (CopyStage::Loading, Some(_)) if client.phase() == Phase::Closed => {
                copy.stage = CopyStage::Failed;
            }
            (CopyStage::Loading, Some(_)) if self.has_log(client) => self.finish_loading(),
            (CopyStage::Loading, None) => self.keep_log(client, now),
            _ => {}
        }
        let stage = self.mode.server().map(|server| server.copy.stage);
        client.hold_events(stage != Some(CopyStage::Loading));
    }

    /// Lets the engine answer, unless it lacks some of the node's views.
    fn finish_loading(&mut self) {
        let Some(server) = self.mode.server_mut() else { return };
        let views = server.remote.iter().flat_map(|remote| &remote.head.playhead.views);
        let lacking = views.filter(|view| self.fork_set.root().view(&view.name).is_none());
        server.copy.node_views = lacking.map(|view| view.name.clone()).collect();
        if server.copy.node_views.is_empty() { self.take_over() } else { self.end_deferring() }
    }

    /// Returns the views that only the node can compute.
    pub(in crate::worker::session) fn node_views(&self) -> &[String] {
        self.mode.server().map_or(&[], |server| &server.copy.node_views)
    }

    /// Lets the engine answer although it lacks some views, since the user's own views exist only here.
    pub(in crate::worker::session) fn take_over_partly(&mut self) {
        let views = self.node_views().to_vec();
        self.report_missing_views(&views);
        self.take_over();
    }

    pub(super) fn report_missing_views(&mut self, views: &[String]) {
        if !views.is_empty() {
            let text = format!(
                "This leaves out the views that need the node’s Rust code: {}.",
                views.join(", ")
            );
            self.outbox.push(WorkerMessage::Update(Update::Notice(text)));
        }
    }

    /// Returns true if the engine would show what the node does.
    fn has_log(&self, client: &Client) -> bool {
        let Some(remote) = self.mode.remote() else { return true };
        let own = Digest::of(self.definitions.as_bytes()).to_string();
        (client.phase(), client.status()) == (Phase::Following, Status::Live)
            && client.progress().is_none()
            && remote.end() <= self.fork_set.root().head()
            && !self.is_building()
            && remote.head.definitions.as_ref().is_none_or(|theirs| *theirs == own)
    }

    /// Lets the node answer again if the tab has fallen far behind, as after an erasure, or lacks views.
    /// Forks and the user's own views exist only here, so they stay.
    pub(super) fn hand_back(&mut self, client: &Client, now: Timestamp) {
        let (Some(server), Some((shown, _))) = (self.mode.server(), &self.reported) else { return };
        let missing = client.progress().map_or(0, |it| it.total.get() - it.loaded.get());
        if self.mode.remote().is_none()
            && (FEW_EVENTS < missing || !server.copy.node_views.is_empty())
            && server.can_inquire
            && !client.is_partial()
            && server.definitions == self.definitions()
            && shown.forks.is_empty()
        {
            let remote = RemoteLog::after(shown, &server.state, now);
            if let Some(server) = self.mode.server_mut() {
                server.remote = Some(remote);
            }
        }
        if let Some(server) =
            self.mode.server_mut().filter(|it| it.remote.is_some() && FEW_EVENTS < missing)
        {
            server.copy.node_views.clear();
        }
    }

    /// Drops a log that has outgrown the tab while it was loaded.
    pub(super) fn overflow(&mut self, client: &mut Client) {
        if let Some(server) = self.mode.server_mut() {
            server.copy.stage = CopyStage::Overflowed;
        }
        client.hold_events(true);
        self.fork_set = ForkSet::new(blank_engine());
    }

    /// Goes on from the log that the browser keeps, if that is this user's, or else from nothing.
    pub(in crate::worker) fn restore_log(
        &mut self,
        client: &mut Client,
        kept: Option<(Vec<u8>, Vec<u8>)>,
    ) {
        let Some(server) = self.mode.server_mut() else { return };
        server.copy.stage = CopyStage::Folding;
        let Some((about, events)) = kept else { return };
        let mut engine = blank_engine();
        let cursor = log_in(&about, events, &mut engine);
        if !cursor.is_some_and(|cursor| client.go_on_from(&cursor, engine.head())) {
            return server.copy.discard();
        }
        server.copy.kept.0 = engine.head().get();
        self.keeping = Keeping::Kept;
        self.budget.begin(&engine);
        self.fork_set = ForkSet::new(engine);
        // The views are built in time slices, so the page is answered meanwhile.
        self.define_as_server(self.definitions.clone());
    }

    fn keep_log(&mut self, client: &mut Client, now: Timestamp) {
        let (Some(server), Source::Server { url }) = (self.mode.server_mut(), &self.source) else {
            return;
        };
        let engine = self.fork_set.root();
        let (count, since) = server.copy.kept;
        let new = engine.head().get().saturating_sub(count);
        let is_due = 0 < new
            && count / RESAVE_THRESHOLD.0 <= new
            && since.is_none_or(|since| RESAVE_THRESHOLD.1 <= now.millis_since(since))
            && matches!(self.keeping, Keeping::Never | Keeping::Kept)
            && server.can_inquire
            && (client.phase(), client.status()) == (Phase::Following, Status::Live)
            && engine.failure().is_none();
        let Some(cursor) = is_due.then(|| client.cursor()).flatten() else { return };
        if let Err(error) = TooLarge::check(engine.log().stored_bytes() as u64) {
            self.keeping = Keeping::Failed { reason: error.to_string() };
            return server.copy.discard();
        }
        let proof = vec![(engine.head(), Digest::default())];
        let about = Capsule { name: url.clone(), definitions: cursor, proof, ..Capsule::default() };
        let events = Some(engine.store(Position::START));
        let name = url.clone();
        let is_renewal = 0 < count;
        server.copy.parts =
            Some(SessionParts { name, about: about.to_bytes(), events, is_renewal });
        server.copy.kept = (engine.head().get(), Some(now));
        self.keeping = Keeping::Writing;
    }

    /// Returns the name of a kept log that the browser has to delete.
    pub(in crate::worker) fn outdated_log(&mut self) -> Option<String> {
        let Source::Server { url } = &self.source else { return None };
        let is_outdated = std::mem::take(&mut self.mode.server_mut()?.copy.is_outdated);
        if is_outdated && matches!(self.keeping, Keeping::Writing | Keeping::Kept) {
            self.keeping = Keeping::Never;
        }
        is_outdated.then(|| url.clone())
    }

    /// Returns the log that the browser has yet to keep.
    pub(in crate::worker::session) fn take_unsaved_log(&mut self) -> Option<SessionParts> {
        self.mode.server_mut()?.copy.parts.take()
    }
}
