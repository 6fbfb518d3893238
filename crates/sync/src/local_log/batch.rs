//! Drafts the records that follow the last one. Each draft of a batch sees the events of those before it.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::command::Outbox;
use everview_core::{Command, CommandBus, DispatchError, Engine, Outcome, Position, Timestamp};

use super::record::{Change, Record, StepEvents, Undoing};
use super::{Damage, DamageCause, IMPORTED, Input, LocalLog, event_lines};
use crate::client::Predictions;

/// The number of streams that the message of [`DraftError::Diverged`] names.
const MAX_NAMED_STREAMS: usize = 10;

/// The engine that reads drafts back is replaced after so many events, since a rewind leaves the names of their streams.
const MAX_PROOF_EVENTS: u64 = 4_096;

#[derive(Debug, Default)]
pub(super) struct Batch {
    /// The ids of its records are this text and their index.
    id_prefix: String,
    /// The last position of the stored events.
    head: Position,
    playhead: Position,
    drafted: u32,
    stored: u32,
    /// The part in undo that the next step gets.
    next_part: UndoPart,
    /// The name of the step of each draft.
    step_names: Vec<Option<String>>,
}

/// The part that a write has in undo.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum UndoPart {
    /// It is a step of its own.
    #[default]
    Step,
    /// It joins the last step, if this tab has just written that with the same name.
    Named(String),
    /// It is never undone.
    Never,
}

impl Batch {
    /// Returns the name of a record's step, if it is a draft of this batch.
    pub(super) fn step_name(&self, id: &str) -> Option<String> {
        let at: usize = id.strip_prefix(&self.id_prefix)?.parse().ok()?;
        self.step_names.get(at)?.clone()
    }

    pub(super) fn note_stored(&mut self, id: &str) {
        self.stored += u32::from(self.stored < self.drafted && id.starts_with(&self.id_prefix));
    }
}

/// A record could not be drafted.
///
/// The batch takes no more drafts. Its earlier records are valid: end it, and store them.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DraftError {
    /// The command has no decision, or a view cannot take its events.
    #[error(transparent)]
    Dispatch(#[from] DispatchError),
    /// An event could not be read back from its record.
    #[error("an event cannot be stored: {reason}")]
    Unstorable {
        /// The reason for which it would be refused.
        reason: String,
    },
    /// A file and the log have gone separate ways.
    #[error(
        "nothing was added, since the file and the log each have their own events in {}",
        named(streams)
    )]
    Diverged {
        /// The streams in which they have.
        streams: Vec<String>,
    },
    /// An account adopts the log.
    #[error("this log takes no more writes, since its events move to an account: sign in to go on")]
    Sealed,
    /// A record cannot be read.
    #[error(transparent)]
    Damaged(#[from] Damage),
}

fn named(streams: &[String]) -> String {
    let mut text = String::new();
    for stream in streams.iter().take(MAX_NAMED_STREAMS) {
        text.extend([if text.is_empty() { "`" } else { ", `" }, stream, "`"]);
    }
    text + if MAX_NAMED_STREAMS < streams.len() { " and more" } else { "" }
}

impl LocalLog {
    /// Begins a batch with an id that no other has. Nobody may read the engine until [`LocalLog::end_batch`].
    ///
    /// # Errors
    ///
    /// Returns an error if a record cannot be read. No batch has begun then.
    pub fn begin_batch(&mut self, engine: &Engine, id: &str) -> Result<(), Damage> {
        self.damage.map_or(Ok(()), Err)?;
        self.batch = Batch {
            id_prefix: [id, "/"].concat(),
            head: engine.head(),
            playhead: engine.position(),
            ..Batch::default()
        };
        Ok(())
    }

    /// Takes the drafted events out of the engine. They return when their records are applied, as in every other tab.
    pub fn end_batch(&self, engine: &mut Engine) {
        if self.batch.head < engine.head() {
            engine.rewind(self.batch.head);
        }
        engine.seek(self.batch.playhead);
    }

    /// Returns how many records of the last batch have been applied. These are its first ones. A write can take effect
    /// and still fail, so only this says whether a record is stored.
    pub const fn stored_drafts(&self) -> u32 {
        self.batch.stored
    }

    /// Sets the part in undo that the next command or input of this batch has.
    pub fn set_undo_part(&mut self, part: UndoPart) {
        self.batch.next_part = part;
    }

    /// Decides a command, and returns its record if it has new events. Without a decider, these are the `expected`
    /// ones, a JSON list as for [`Predictions::show`]. They must not break a table view or one of the `critical` views.
    ///
    /// # Errors
    ///
    /// Returns [`DraftError::Dispatch`] and [`DraftError::Unstorable`].
    pub fn draft_command(
        &mut self,
        engine: &mut Engine,
        bus: &mut CommandBus,
        (command, expected): (Command, Option<String>),
        now: Timestamp,
        critical: &[&str],
    ) -> Result<(Option<String>, Outcome), DraftError> {
        self.require_unsealed()?;
        let after = engine.head();
        engine.seek(after);
        let mut outbox = Outbox::new(engine);
        outbox.set_user(command.identity().map(String::from));
        let mut outcome = outbox.dispatch(engine, bus, now, &command);
        if let (Err(DispatchError::NoDecider { .. }), Some(events)) = (&outcome, expected) {
            let command = Predictions::expecting(engine, bus, command, events);
            outcome = outbox.dispatch(engine, bus, now, &command);
        }
        let outcome = outcome?;
        if let Some(breakage) =
            engine.check_appended(after, critical).map_err(DispatchError::from)?
        {
            return Err(DispatchError::from(breakage).into());
        }
        Ok((self.draft_step(engine, after, self.release)?, outcome))
    }

    /// Reads a whole input, and returns its record if it has new events. The engine's intake has the counts and the
    /// refused records. If the caller does not accept these, it drops the record and ends the batch.
    ///
    /// # Errors
    ///
    /// Returns [`DraftError::Diverged`] and [`DraftError::Unstorable`].
    pub fn draft_input(
        &mut self,
        engine: &mut Engine,
        input: &Input,
    ) -> Result<Option<String>, DraftError> {
        self.require_unsealed()?;
        let after = engine.head();
        input.replay(engine);
        let streams = input.diverged_streams(engine.log(), after);
        if !streams.is_empty() {
            return Err(DraftError::Diverged { streams });
        }
        let release = if input.is_file() { Some(IMPORTED) } else { self.release };
        self.draft_step(engine, after, release)
    }

    /// Returns the record that undoes the last step, if there is one. It must be alone in its batch.
    ///
    /// # Errors
    ///
    /// Returns [`DraftError::Sealed`].
    pub fn draft_undo(&mut self, engine: &Engine) -> Result<Option<String>, DraftError> {
        self.require_unsealed()?;
        Ok(self.next_undo(engine.log()).map(|undoes| self.draft(Change::Undo { undoes }, None)))
    }

    /// Returns the record that brings back the steps of [`LocalLog::next_redo`], given the texts of these. It must be
    /// alone in its batch.
    ///
    /// # Errors
    ///
    /// Returns [`DraftError::Sealed`], and [`DraftError::Damaged`] if a text is no such step. The log is damaged from
    /// then on.
    pub fn draft_redo(&mut self, texts: &[&str]) -> Result<Option<String>, DraftError> {
        self.require_unsealed()?;
        let mut lines = String::new();
        let mut count = 0;
        let mut release = None;
        let mut steps = 0;
        for (at, record) in self.next_redo().into_iter().enumerate() {
            let Ok(Record { change: Change::Step(events) | Change::Redo(events, _), .. }) =
                Record::parse(texts.get(at).copied())
            else {
                return Err(
                    (*self.damage.insert(Damage { record, cause: DamageCause::Damaged })).into()
                );
            };
            lines += events.lines;
            count += events.count;
            // If one of them is a file, any release may have written the whole.
            release = if at == 0 { events.release } else { release.min(events.release) };
            steps += 1;
        }
        let events = StepEvents { lines: &lines, count, release, undoing: Undoing::Alone };
        Ok((0 < steps).then(|| self.draft(Change::Redo(events, steps), None)))
    }

    /// Returns the record that ends all writes or lets them go on, unless that is so already. It must be alone in its
    /// batch.
    pub fn draft_seal(&mut self, is_sealed: bool) -> Option<String> {
        (is_sealed != self.seal.is_some()).then(|| self.draft(Change::Seal(is_sealed), None))
    }

    fn draft_step(
        &mut self,
        engine: &Engine,
        after: Position,
        release: Option<u32>,
    ) -> Result<Option<String>, DraftError> {
        if after == engine.head() {
            return Ok(None);
        }
        let lines = event_lines(engine, after, engine.head());
        // A record stays for ever, so it must be readable. A decider's event may be too large for that.
        self.proof.receive(&mut self.reader.clone(), lines.as_bytes());
        let count = u32::try_from(self.proof.head().get()).unwrap_or_default();
        let refusals = self.proof.take_refusals(0);
        if self.proof.intake().accepted < MAX_PROOF_EVENTS {
            self.proof.rewind(Position::START);
        } else {
            self.proof = Engine::default();
        }
        if after.get() + u64::from(count) != engine.head().get() {
            let reason = refusals.first().map(|refused| refused.reason.to_string());
            return Err(DraftError::Unstorable { reason: reason.unwrap_or_default() });
        }
        let last_name = self.batch.step_names.last().unwrap_or(&self.open_step);
        let (undoing, name) = match core::mem::take(&mut self.batch.next_part) {
            UndoPart::Named(name) if last_name.as_ref() == Some(&name) => {
                (Undoing::Joined, Some(name))
            }
            UndoPart::Named(name) => (Undoing::Alone, Some(name)),
            UndoPart::Step => (Undoing::Alone, None),
            UndoPart::Never => (Undoing::Never, None),
        };
        Ok(Some(
            self.draft(Change::Step(StepEvents { lines: &lines, count, release, undoing }), name),
        ))
    }

    const fn require_unsealed(&self) -> Result<(), DraftError> {
        if self.seal.is_some() { Err(DraftError::Sealed) } else { Ok(()) }
    }

    fn draft(&mut self, change: Change<'_>, step_name: Option<String>) -> String {
        self.batch.step_names.push(step_name);
        let id = format!("{}{}", self.batch.id_prefix, self.batch.drafted).into();
        self.batch.drafted += 1;
        Record { id, change }.to_text()
    }
}
