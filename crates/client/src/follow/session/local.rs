//! The part of a session that has a local log: the writes that wait, and their drafts.
//!
//! [`everview_sync::local_log`] has the rules, by which all tabs agree without a lock. The task in `writer` reads and
//! stores the records.

mod writer;

use std::collections::VecDeque;

use everview_core::{Engine, Format, Limits, Mapping, Position, Reader};
use everview_sync::local_log::{
    DraftError, Input, InputKind, LocalLog, UNNAMED_INPUT, event_lines,
};
use tokio::sync::{oneshot, watch};

use super::{FollowerSession, Source, WeakState, spawn_local};
use crate::follow::Connection;
use crate::follow::keep::KeepPlace;
use crate::follow::settings::invalid;
use crate::follow::store::CommandId;
use crate::{Error, Result};

pub(in crate::follow) type StartLocal = fn(WeakState, Option<KeepPlace>) -> Result<LocalSource>;

pub(in crate::follow) struct LocalSource {
    log: LocalLog,
    /// In the order of the calls. Each stays until it is settled.
    writes: VecDeque<LocalWrite>,
    /// The lowest position that an undo has reached since the cache was written.
    rewound: Option<Position>,
    pub(super) wake: watch::Sender<()>,
}

/// A write that is no command. Its result is the number of steps or events that it has moved.
pub(in crate::follow) enum Edit {
    Undo,
    Redo,
    Import(Box<Input>),
}

enum LocalWrite {
    Command(CommandId),
    Edit(Edit, oneshot::Sender<Result<u64>>),
}

impl Edit {
    /// Reads an export. Fails at the first line that is no event.
    pub(in crate::follow) fn import(lines: &str) -> Result<Self> {
        let reader =
            Reader::new(Format::Ndjson, &Mapping::cloud_events(), UNNAMED_INPUT, Limits::default());
        let mut reader = reader.map_err(|error| Error::Import(error.to_string()))?;
        let mut input = Input::new(InputKind::Events);
        input.read(&mut reader, lines.as_bytes());
        input.finish(&mut reader);
        input.file_mut().map_or(Ok(()), require_unrefused)?;
        Ok(Self::Import(input.into()))
    }
}

fn require_unrefused(engine: &mut Engine) -> Result<()> {
    let Some(first) = engine.take_refusals(0).into_iter().next() else { return Ok(()) };
    Err(Error::Import(format!("line {}: {}", first.line, first.reason)))
}

impl From<DraftError> for Error {
    fn from(error: DraftError) -> Self {
        match error {
            DraftError::Dispatch(error) => error.into(),
            DraftError::Diverged { streams } => Self::Diverged { streams },
            other => Self::Storage(other.to_string()),
        }
    }
}

impl LocalSource {
    pub(in crate::follow) fn start(state: WeakState, place: Option<KeepPlace>) -> Result<Self> {
        let log = LocalLog::new(None).map_err(|error| Error::Views(error.to_string()))?;
        let wake = watch::Sender::default();
        spawn_local(writer::run(state, place, wake.clone()));
        Ok(Self { log, writes: VecDeque::new(), rewound: None, wake })
    }

    pub(super) fn queue_command(&mut self, id: CommandId) {
        self.writes.push_back(LocalWrite::Command(id));
        self.wake.send_replace(());
    }

    pub(super) fn describe_undo(&self, engine: &Engine, connection: &mut Connection) {
        connection.can_undo = connection.is_ready && self.log.can_undo(engine.log());
        connection.can_redo = connection.is_ready && !self.log.next_redo().is_empty();
    }

    /// Fails all edits that wait, and forgets the commands.
    pub(super) fn end_writes(&mut self, error: &Error) {
        for write in self.writes.drain(..) {
            if let LocalWrite::Edit(_, caller) = write {
                drop(caller.send(Err(error.clone())));
            }
        }
    }
}

/// The task ends when it finds the session gone.
impl Drop for LocalSource {
    fn drop(&mut self) {
        self.wake.send_replace(());
    }
}

impl FollowerSession {
    pub(in crate::follow) fn edit(
        &mut self,
        engine: &Engine,
        edit: Edit,
    ) -> Result<oneshot::Receiver<Result<u64>>> {
        self.playhead.require_unheld(engine)?;
        self.error.clone().map_or(Ok(()), Err)?;
        let Source::Local(local) = &mut self.source else {
            return Err(invalid(
                "expected `Everview::local` for undo, redo and import, found another log",
            ));
        };
        let (caller, result) = oneshot::channel();
        local.writes.push_back(LocalWrite::Edit(edit, caller));
        local.wake.send_replace(());
        Ok(result)
    }

    /// A damaged log returns what is readable.
    pub(in crate::follow) fn export(&self, engine: &Engine) -> Result<String> {
        self.panic().map_or(Ok(()), Err)?;
        let is_whole = matches!(self.source, Source::Local(_)) || self.connection.borrow().is_ready;
        if !(self.has_loaded && is_whole) {
            return Err(self.error.clone().unwrap_or(Error::Loading));
        }
        Ok(event_lines(engine, Position::START, self.outbox.position()))
    }
}
