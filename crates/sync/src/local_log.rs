//! The log of an application without a server, in which commands are final.
//!
//! Each command, input, undo and redo is one numbered record, which never changes. Several tabs or processes share the
//! records, and each has a [`LocalLog`] beside its engine. Its host only stores texts under numbers:
//!
//! 1. It passes the records that it has not seen to [`LocalLog::apply`].
//! 2. It drafts a batch of records between [`LocalLog::begin_batch`] and [`LocalLog::end_batch`].
//! 3. It creates them in order after [`LocalLog::last`], and stops at a number that exists.
//! 4. It applies what the storage now has. [`LocalLog::stored_drafts`] says how many of the batch are among that.
//!    The others have lost a race, or their write has failed, and are drafted again or given up.
//!
//! So all tabs agree without a lock, and a decider has always seen every earlier event. Outside a batch, the engine has
//! only the events of stored records: nothing shows that a reload could lose.

mod batch;
mod cache;
mod input;
mod record;
mod undo;

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Engine, Format, Limits, Mapping, MappingError, Position, Reader};

use batch::Batch;
pub use batch::{DraftError, UndoPart};
pub use input::{Input, InputKind};
use record::{Change, Record, Undoing};
pub use record::{Damage, DamageCause};

#[cfg(test)]
mod tests;

/// The source of the rows of a file without a name.
pub const UNNAMED_INPUT: &str = "/input";

/// Stands for the release of a step that was read from a file, which any release may have exported.
const IMPORTED: u32 = 0;

/// The state that the records of a local log give, besides the events in its engine.
#[derive(Debug)]
pub struct LocalLog {
    release: Option<u32>,
    /// The number of the last record.
    last: u32,
    /// The steps in the engine.
    done: Vec<Step>,
    /// The records of the steps that can be redone. The next one is last.
    undone: Vec<(u32, Undoing)>,
    /// The number of the record that has sealed it, while it is sealed.
    seal: Option<u32>,
    /// The name that this tab has given the last record, if that is its own.
    open_step: Option<String>,
    damage: Option<Damage>,
    /// The lowest position that an undo has reached since the cache was written.
    rewound_to: Option<Position>,
    has_uncertain_authors: bool,
    later_after: Option<Position>,
    edition: u32,
    batch: Batch,
    /// Reads the lines of records.
    reader: Reader,
    /// Reads each draft back, and is empty otherwise. Once it knows the layout of the lines, that takes little time.
    proof: Engine,
}

#[derive(Debug, Clone, Copy)]
struct Step {
    record: u32,
    /// The position before its events.
    after: Position,
    release: Option<u32>,
    undoing: Undoing,
}

/// The release that has written an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Author {
    /// This one, or one from before releases had numbers.
    Known,
    /// A later one.
    Later,
    /// Any. A lower number may be a later release too, after a rollback to one that the device never had.
    Uncertain,
}

impl LocalLog {
    /// Creates the log of an engine without events. The releases of an application are numbered from 1, in the order in
    /// which they have first opened the storage.
    ///
    /// # Errors
    ///
    /// Returns an error only if the mapping of `CloudEvents` is not valid.
    pub fn new(release: Option<u32>) -> Result<Self, MappingError> {
        let mapping = Mapping::cloud_events();
        let reader = Reader::new(Format::Ndjson, &mapping, UNNAMED_INPUT, Limits::default())?;
        Ok(Self {
            release,
            last: 0,
            done: Vec::new(),
            undone: Vec::new(),
            seal: None,
            open_step: None,
            damage: None,
            // Until a cache is restored, none of it is valid.
            rewound_to: Some(Position::START),
            has_uncertain_authors: false,
            later_after: None,
            edition: 0,
            batch: Batch::default(),
            reader: reader.for_plain_lines(),
            proof: Engine::default(),
        })
    }

    /// Sets the release, for a host that learns it only from the storage. No record may have been applied yet.
    pub const fn set_release(&mut self, release: Option<u32>) {
        self.release = release;
    }

    /// Returns the number of the last record that was applied, or 0.
    pub const fn last(&self) -> u32 {
        self.last
    }

    /// Returns the first record that could not be read. The others are still applied, so that they can be exported.
    pub const fn damage(&self) -> Option<Damage> {
        self.damage
    }

    /// Returns the number of the record that has sealed it, while an account adopts it.
    pub const fn seal(&self) -> Option<u32> {
        self.seal
    }

    /// Applies a stored record, whose text is none if it cannot be decrypted. One that was applied already is ignored,
    /// and those that it skips count as missing. New events are only added to the log: the caller moves the playhead.
    pub fn apply(&mut self, engine: &mut Engine, number: u32, text: Option<&str>) {
        if number <= self.last {
            return;
        }
        if self.last + 1 < number {
            self.note_missing(self.last + 1);
        }
        self.last = number;
        let Record { id, change } = match Record::parse(text) {
            Ok(record) => record,
            Err(cause) => return self.note_damage(number, cause),
        };
        self.batch.note_stored(&id);
        self.open_step = self.batch.step_name(&id);
        let (events, redone) = match change {
            Change::Undo { undoes } => return self.undo(engine, undoes),
            Change::Seal(is_sealed) => return self.seal = is_sealed.then_some(number),
            Change::Step(events) => (events, self.undone.len()),
            Change::Redo(events, steps) => (events, steps as usize),
        };
        let after = engine.head();
        engine.receive(&mut self.reader.clone(), events.lines.as_bytes());
        if engine.head().get() != after.get() + u64::from(events.count) {
            self.note_damage(number, DamageCause::UnreadableEvents);
        }
        self.push(Step { record: number, after, release: events.release, undoing: events.undoing });
        self.undone.truncate(self.undone.len().saturating_sub(redone));
    }

    /// Notes that the storage lacks a record.
    pub fn note_missing(&mut self, number: u32) {
        self.note_damage(number, DamageCause::Missing);
    }

    /// Returns true if the author of some event may be [uncertain](Author::Uncertain).
    pub const fn has_uncertain_authors(&self) -> bool {
        self.has_uncertain_authors
    }

    /// Returns the position before the first event of a later release, if there is one.
    pub const fn later_after(&self) -> Option<Position> {
        self.later_after
    }

    /// Returns a number that changes whenever all events have to be checked against the application's schemas again.
    pub const fn edition(&self) -> u32 {
        self.edition
    }

    /// Returns the release that has written the event at a position.
    pub fn author_at(&self, position: Position) -> Author {
        let before = self.done.partition_point(|step| step.after < position);
        let step = self.done.get(before.saturating_sub(1));
        self.author_of(step.and_then(|step| step.release))
    }

    fn author_of(&self, release: Option<u32>) -> Author {
        match (release, self.release) {
            (Some(IMPORTED), _) => Author::Uncertain,
            (Some(release), Some(own)) if own < release => Author::Later,
            (Some(release), Some(own)) if release < own => Author::Uncertain,
            _ => Author::Known,
        }
    }

    fn push(&mut self, step: Step) {
        self.done.push(step);
        match self.author_of(step.release) {
            Author::Known => {}
            Author::Later => self.later_after = self.later_after.or(Some(step.after)),
            Author::Uncertain => self.has_uncertain_authors = true,
        }
        // A file is history, which is judged as a whole.
        self.edition += u32::from(step.release == Some(IMPORTED));
    }

    fn note_damage(&mut self, record: u32, cause: DamageCause) {
        self.damage.get_or_insert(Damage { record, cause });
    }
}

/// Returns the events after a position up to another one as NDJSON, with all their attributes. This is the form of
/// records, of the cache's blocks and of an export.
pub fn event_lines(engine: &Engine, after: Position, last: Position) -> String {
    let events = engine.log().after(after).take_while(|event| event.position <= last);
    events.map(|event| crate::event_line(&event)).collect()
}
