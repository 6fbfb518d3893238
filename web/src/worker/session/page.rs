//! A copy of a running page's log, made from the messages of [`everview_sync::devtools`].
//!
//! The copy folds the declared views itself, and replays the recorded changes of the others. A log
//! that the page sends from its start goes into an engine of its own, which replaces the open one
//! once it is complete. So a page that reloads never shows as empty. Nothing is stored.

mod recording;
mod shared_playhead;

use std::collections::BTreeMap;
use std::ops::Range;

use everview_core::{DefineError, Engine, Format, Mapping, MappingError, Position, Reader};
use everview_protocol::session::{Source, Update, Warning, WorkerMessage};
use everview_sync::definitions::{self, DefinitionsError};
use everview_sync::devtools::{
    LogStart, LogTail, MAX_MESSAGE_BYTES, PageMessage, PageState, VERSION,
};

use super::{Session, SessionMode};
use crate::model::inspected::{PagePosition, PageReport};
use crate::model::json_tree::indented;
use crate::worker::cluster::LogUpdate;
use crate::worker::opening::{LIMITS, OpenedLog, OpeningError};
use crate::worker::saved_session::ReadReport;
use crate::worker::setup::anchors;
use crate::worker::workspace::Workspace;
use recording::Recording;
use shared_playhead::SharedPlayhead;

/// The part of a page that is not in the engine.
#[derive(Debug)]
pub(super) struct PageCopy {
    /// The recorded views, by their names.
    recordings: BTreeMap<String, Recording>,
    playhead: SharedPlayhead,
    /// The positions of the predicted events.
    predicted: Range<u64>,
    /// False once the page's messages are about another log, or one of them was refused.
    is_current: bool,
}

/// A page's log, of which the rest has yet to come.
pub(super) struct LoadingPage {
    copy: PageCopy,
    engine: Engine,
    definitions: String,
}

/// The reason why a page's log cannot be copied. The copy stays as it is until the page starts again.
#[derive(Debug, thiserror::Error)]
enum PageError {
    #[error("{0}")]
    Unavailable(String),
    #[error("expected a message of at most {MAX_MESSAGE_BYTES} bytes, found one of {0} or more")]
    TooLong(usize),
    #[error("a message cannot be read: {0}")]
    Message(#[from] serde_json::Error),
    #[error(
        "expected messages of version {VERSION}, found {0}: use the dashboard of the page’s release"
    )]
    Version(u32),
    #[error("its definitions cannot be read: {0}")]
    Definitions(#[from] DefinitionsError),
    #[error("its views cannot be defined: {0}")]
    Define(#[from] DefineError),
    #[error(transparent)]
    Mapping(#[from] MappingError),
    #[error("expected events after #{head} at the latest, found some after #{after}")]
    Gap { head: u64, after: u64 },
    #[error("expected events up to #{expected}, found them up to #{found}{reason}")]
    Events { expected: u64, found: u64, reason: String },
    #[error(
        "expected a row of a recorded view and of a new event, found one of `{view}` at #{position}"
    )]
    Change { view: String, position: u64 },
    #[error(transparent)]
    Full(OpeningError),
}

impl LoadingPage {
    fn new(start: LogStart) -> Result<Self, PageError> {
        if start.version != VERSION {
            return Err(PageError::Version(start.version));
        }
        let mut engine = Engine::new(LIMITS);
        let mut recordings = BTreeMap::new();
        for view in start.recorded {
            let name = view.name.clone();
            let recording = Recording::new(view);
            engine.register_batched(&name, recording.clone())?;
            recordings.insert(name, recording);
        }
        // A page may declare no view, but a definitions file needs their table.
        let text =
            if start.definitions.is_empty() { "[views]\n".into() } else { start.definitions };
        // A page that follows a node lacks the node's views in Rust, and those that read them.
        let parsed = definitions::parse(&text)?;
        engine.expect_server_views(&parsed);
        engine.define(&parsed)?;
        let copy = PageCopy {
            recordings,
            playhead: SharedPlayhead::default(),
            predicted: 0..0,
            is_current: true,
        };
        // The JSON of an application is a single line, which nobody can edit.
        let definitions = if text.starts_with('{') { indented(&text) } else { text };
        Ok(Self { copy, engine, definitions })
    }
}

impl PageCopy {
    /// Returns the name of a view that only the page's code can fold, if there is one.
    pub(super) fn recorded_view(&self) -> Option<&str> {
        self.recordings.keys().next().map(String::as_str)
    }

    /// Replaces the end of the log, and leaves the playhead to the caller. After an error, no event is added.
    fn receive(&self, engine: &mut Engine, tail: &LogTail) -> Result<(), PageError> {
        let head = engine.head().get();
        if head < tail.after {
            return Err(PageError::Gap { head, after: tail.after });
        }
        let after = Position::new(tail.after);
        if tail.after < head {
            engine.rewind(after);
            self.recordings.values().for_each(|recording| recording.truncate(tail.after));
        }
        self.record(tail)?;
        let mut reader = Reader::new(Format::Ndjson, &Mapping::cloud_events(), "/page", LIMITS)?;
        engine.receive(&mut reader, tail.lines.as_bytes());
        engine.finish(&mut reader);
        let found = engine.head().get();
        if found != tail.last {
            // The recorded changes would belong to other events.
            engine.rewind(after);
            let reason = engine.intake().refusals.first().map(|it| format!(": {}", it.reason));
            let reason = reason.unwrap_or_default();
            return Err(PageError::Events { expected: tail.last, found, reason });
        }
        Ok(())
    }

    fn record(&self, tail: &LogTail) -> Result<(), PageError> {
        let invalid = |view: &str, position| PageError::Change { view: view.into(), position };
        let recording = |view: &str, position| {
            let is_new = tail.after < position && position <= tail.last;
            self.recordings.get(view).filter(|_| is_new).ok_or_else(|| invalid(view, position))
        };
        for change in &tail.changes {
            if !recording(&change.view, change.position)?.add(change) {
                return Err(invalid(&change.view, change.position));
            }
        }
        for refusal in &tail.refusals {
            recording(&refusal.view, refusal.position)?.refuse(refusal);
        }
        Ok(())
    }
}

impl Session {
    /// Applies a message of the page at an origin, or notes the length of one that is too long.
    /// Returns the state of the copy, if that has changed.
    pub(in crate::worker) fn receive_from_page(
        &mut self,
        origin: &str,
        message: Result<String, usize>,
    ) -> Option<PageReport> {
        let message = message.map_err(PageError::TooLong);
        message.and_then(|message| self.apply_page_message(origin, &message)).unwrap_or_else(
            |error| {
                self.stop_copying();
                Some(PageReport::Stopped(error.to_string()))
            },
        )
    }

    /// Returns the position for which the page is to be asked now, if there is one.
    pub(in crate::worker) fn take_page_seek(&mut self) -> Option<PagePosition> {
        let copy = self.mode.page_mut().filter(|copy| copy.is_current)?;
        copy.playhead.take_seek(self.fork_set.current())
    }

    /// Makes a move in a page's log one of the page too. At its last event, a page is live.
    pub(super) fn share_playhead(&mut self) {
        let engine = self.fork_set.root();
        if let Some(copy) = self.mode.page_mut() {
            self.is_following = engine.position() == engine.head();
            copy.playhead.choose((!self.is_following).then(|| engine.position().get()));
        }
    }

    /// Returns the positions of a page's predicted events. In a fork, they mean other events.
    pub(super) fn predicted(&self) -> Range<u64> {
        let copy = self.mode.page().filter(|_| self.fork_set.current().is_none());
        copy.map_or(0..0, |copy| copy.predicted.clone())
    }

    fn apply_page_message(
        &mut self,
        origin: &str,
        message: &str,
    ) -> Result<Option<PageReport>, PageError> {
        match serde_json::from_str(message)? {
            PageMessage::Unavailable { reason } => Err(PageError::Unavailable(reason)),
            PageMessage::Start(start) => {
                self.stop_copying();
                self.loading_page = Some(LoadingPage::new(start)?.into());
                Ok(Some(PageReport::Loading(0)))
            }
            PageMessage::Events(tail) => self.receive_page_events(&tail),
            PageMessage::State(state) => Ok(self.receive_page_state(origin, state)),
            _ => Ok(None),
        }
    }

    fn stop_copying(&mut self) {
        self.loading_page = None;
        if let Some(copy) = self.mode.page_mut() {
            copy.is_current = false;
        }
    }

    fn receive_page_events(&mut self, tail: &LogTail) -> Result<Option<PageReport>, PageError> {
        let full = |bytes| PageError::Full(OpeningError::Full { events: tail.last, bytes });
        if let Some(LoadingPage { copy, engine, .. }) = self.loading_page.as_deref_mut() {
            copy.receive(engine, tail)?;
            engine.seek(engine.head());
            self.budget.keep_now_and_then(engine).map_err(full)?;
            return Ok(Some(PageReport::Loading(tail.last)));
        }
        let Some(copy) = self.mode.page().filter(|copy| copy.is_current) else { return Ok(None) };
        let engine = self.fork_set.root_mut();
        let base = engine.log().earliest();
        let position = engine.position();
        let after = Position::new(tail.after);
        let news = if after < engine.head() { LogUpdate::Rewind(after) } else { LogUpdate::Events };
        let received = copy.receive(engine, tail);
        self.fork_set.note_rewind(after);
        self.end_forks_after(after);
        self.follow_log(base, position, news).map_err(full)?;
        received.map(|()| None)
    }

    fn receive_page_state(&mut self, origin: &str, state: PageState) -> Option<PageReport> {
        if let Some(loaded) = self.loading_page.take() {
            self.open_page(Source::of_page(origin), *loaded);
        }
        let copy = self.mode.page_mut().filter(|copy| copy.is_current)?;
        let engine = self.fork_set.root_mut();
        copy.predicted = state.confirmed.saturating_add(1)..engine.head().next().get();
        copy.playhead.receive(PagePosition { position: state.position, moves: state.moves });
        let position = copy.playhead.position();
        engine.seek(position.map_or(engine.head(), Position::new));
        self.is_following = position.is_none();
        Some(PageReport::Current(state))
    }

    /// Shows a page's log. If that page has only started again, the playhead, the filter and the
    /// boards stay.
    fn open_page(&mut self, source: Source, loaded: LoadingPage) {
        let LoadingPage { mut copy, engine, definitions } = loaded;
        let is_same = self.source == source;
        if let Some(earlier) = self.mode.page().filter(|_| is_same) {
            copy.playhead = earlier.playhead.restarted();
        }
        let list = std::mem::take(&mut self.list);
        let mut plans = Vec::new();
        if is_same {
            let has_moved =
                |it: &[_]| anchors(it, self.fork_set.root().log()) != anchors(it, engine.log());
            if self.fork_set.plans().chunks(1).any(|it| it[0].1.parent.is_none() && has_moved(it)) {
                self.end_forks_after(Position::START);
            }
            plans = self.fork_set.plans();
        }
        let forks = Vec::new();
        self.open(OpenedLog {
            source,
            engine,
            definitions,
            workspace: Workspace::default(),
            forks,
            is_stored: false,
            report: ReadReport::default(),
        });
        if copy.recorded_view().is_some() {
            self.fork_set.leave_out_registered_views();
        }
        self.fork_set.make_from(plans);
        self.mode = SessionMode::Page(copy);
        if is_same {
            self.list = list;
            self.list.restart();
        }
    }

    /// Ends the what-ifs on events that the page no longer has, since there is nothing to compare them with.
    fn end_forks_after(&mut self, position: Position) {
        let names = self.fork_set.discard_after(position);
        if !names.is_empty() {
            self.invalidate_caches();
            let text =
                format!("The page has taken back events, so this has ended: {}.", names.join("; "));
            let warning = Warning { word: "what-if".into(), text };
            self.outbox.push(WorkerMessage::Update(Update::Warning(warning)));
        }
    }
}
