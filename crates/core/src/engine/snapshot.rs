//! Serialises the state of an engine, in three formats.
//!
//! - A snapshot (this file and `restore`) is one checked block of bytes from which an engine resumes.
//! - A [`table_dump`] is a host's cache of the table views. It is written in chunks while the
//!   engine goes on, and is valid only for the same version of folding.
//! - A [`capsule`] is a session to share. It has no rows, but digests by which a replay is checked.
//!
//! A snapshot holds what is needed to accept the next event: the versions of the streams, the
//! sequence numbers of the sources, and the keys of the latest events. It also holds the rows of
//! the table views, the quarantined keys, and a digest of all views. Derived views are not stored,
//! because they are computed from the table views.
//!
//! Since version 3, it also holds what commands need: the receipts of the latest ones, and the
//! events. All numbers are little endian. [`packed`] describes the frame around the content.
//!
//! Invariants:
//!
//! - The bytes of a snapshot are untrusted. They are restored into a new engine, which replaces the
//!   current one only after all checks. So an error changes nothing.
//! - Snapshots of earlier releases stay readable. If results were corrected since, the affected
//!   views are folded again or get a warning ([`outdated`]).

pub(super) mod blob;
pub(super) mod capsule;
mod corrections;
mod outdated;
pub(super) mod packed;
mod receipts;
mod restore;
pub(super) mod table_dump;
mod upgrade;

use alloc::string::String;
use alloc::vec::Vec;
use core::mem::swap;

use super::{Engine, FoldStrategy, ViewState};
use crate::budget::ViewBudget;
use crate::collections::sort;
use crate::encoding::format_version::unread;
use crate::log::NameTable;
use crate::table::{RetentionMoment, RetentionQueue, Slot};
use crate::value::cell::Cell;
use crate::{DefineError, Definitions, Digest, Limits, Position};
use blob::BlobWriter;
use packed::DecompressError;

/// The first bytes of every snapshot.
const MAGIC: &[u8; 8] = b"everview";

/// The first and the newest version of the layout. All versions in between can be read.
const FIRST_VERSION: u64 = 2;
const VERSION: u64 = 3;

/// The reason why a snapshot cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The bytes are not an Everview snapshot.
    #[error("this is no Everview snapshot")]
    Foreign,
    /// This release cannot read the layout. In most cases a later release wrote it.
    #[error("the snapshot is of {}", unread(*.found, VERSION))]
    Version {
        /// The version of the layout.
        found: u64,
    },
    /// Bytes are missing or changed.
    #[error("the snapshot is damaged: {detail} at byte {offset}")]
    Damaged {
        /// The offset from the start, in bytes.
        offset: usize,
        /// The reason.
        detail: &'static str,
    },
    /// The snapshot would unpack to more than [`Limits::input_bytes`].
    #[error("expected at most {limit} bytes, the snapshot unpacks to {found}")]
    TooLarge {
        /// The maximum number of bytes that are allowed.
        limit: u64,
        /// The number of bytes according to the snapshot.
        found: u64,
    },
    /// The snapshot holds other views than those that are defined.
    #[error("view `{view}`: expected columns {expected}, the snapshot has {found}")]
    OtherViews {
        /// The name of the view.
        view: String,
        /// The columns as defined.
        expected: String,
        /// The columns in the snapshot, or `none`.
        found: String,
    },
    /// The retention of a view has changed since the snapshot.
    #[error("view `{view}`: its rows are retained otherwise than in the snapshot")]
    OtherRetention {
        /// The name of the view.
        view: String,
    },
    /// The restored views differ from the stored ones.
    #[error("expected views with digest {expected}, restored {found}")]
    Digest {
        /// The stored digest.
        expected: Digest,
        /// The digest of the restored views.
        found: Digest,
    },
    /// The snapshot has another position than expected.
    #[error("expected a snapshot at {expected}, found one at {found}")]
    Position {
        /// The expected position.
        expected: Position,
        /// The position of the snapshot.
        found: Position,
    },
    /// The definitions are invalid.
    #[error("{0}")]
    Define(#[from] DefineError),
}

impl From<DecompressError> for RestoreError {
    fn from(cause: DecompressError) -> Self {
        match cause {
            DecompressError::Foreign => Self::Foreign,
            DecompressError::Version { found } => Self::Version { found },
            DecompressError::Damaged { offset, detail } => Self::Damaged { offset, detail },
            DecompressError::TooLarge { limit, found } => Self::TooLarge { limit, found },
        }
    }
}

/// Writes the limits of the retention and the rows to which it applies, in the order in which they
/// will expire. Each row has its index among the rows and the moment of its last change.
fn write_retention(out: &mut BlobWriter, retention: Option<&RetentionQueue>, rows: &[Slot]) {
    let (micros, max_rows) = retention.map_or((None, None), RetentionQueue::limits);
    out.option(micros.map(i64::cast_unsigned));
    out.option(max_rows);
    let by_slot = sort::order(rows.len(), &mut |a, b| rows[a].cmp(&rows[b]));
    let waiting = retention.into_iter().flat_map(RetentionQueue::waiting);
    out.list(waiting, |out, (slot, RetentionMoment { position, clock })| {
        let found = by_slot.binary_search_by_key(&slot, |at| rows[*at]);
        out.number(found.map_or(u64::MAX, |found| by_slot[found] as u64));
        out.number(position.get());
        out.signed(clock.micros());
    });
}

impl Engine {
    /// Returns a snapshot of the views at the head, with the events from which commands are
    /// decided. It can be restored with the same definitions. The playhead stays where it is.
    ///
    /// The result is empty, and thus no snapshot, if spilled data cannot be read back
    /// ([`Engine::failure`]), or if a table view has failed ([`View::failure`](super::View::failure)).
    pub fn snapshot(&mut self) -> Vec<u8> {
        let events = self.log.store_kept();
        self.snapshot_with(&events, None)
    }

    /// Returns a snapshot like [`Engine::snapshot`], but without the events, which makes it much
    /// smaller. After it is restored, commands for existing streams fail with
    /// [`crate::DispatchError::IncompleteStream`].
    pub fn snapshot_of_views(&mut self) -> Vec<u8> {
        self.snapshot_with(&[], None)
    }

    /// Returns a snapshot like [`Engine::snapshot_of_views`] that is larger, but smaller after gzip.
    #[doc(hidden)]
    pub fn uncompressed_snapshot_of_views(&mut self) -> Vec<u8> {
        let pack = |it: Vec<u8>| packed::pack_with(packed::uncompressed, MAGIC, VERSION, &it);
        self.snapshot_content(&[], None).map_or_default(pack)
    }

    /// Returns a snapshot like [`Engine::snapshot_of_views`] of a [window](crate::Log::is_window), which
    /// has to be given the streams of all events, each with a number of its events. A stream may
    /// come several times. The result is empty if the numbers do not add up to the head.
    #[doc(hidden)]
    pub fn snapshot_of_window(&mut self, counts: impl Iterator<Item = (String, u64)>) -> Vec<u8> {
        // Keys that are set aside refer to the codes that the window has for its streams.
        let mut streams = NameTable::default();
        let mut events = 0_u64;
        for (name, _) in self.log.streams() {
            streams.add(name, 0);
        }
        for (name, count) in counts {
            streams.add(&name, count);
            events += count;
        }
        self.snapshot_with(&[], (events == self.head().get()).then_some(&streams))
    }

    fn snapshot_with(&mut self, events: &[u8], streams: Option<&NameTable>) -> Vec<u8> {
        let content = self.snapshot_content(events, streams);
        content.map_or_default(|content| packed::pack(MAGIC, VERSION, &content))
    }

    fn snapshot_content(&mut self, events: &[u8], streams: Option<&NameTable>) -> Option<Vec<u8>> {
        if self.log.is_window() && streams.is_none() {
            return None;
        }
        let playhead = self.position();
        self.seek(self.head());
        let blob = self.write_snapshot(events, streams);
        self.seek(playhead);
        let lacks_rows = |view: &ViewState| view.failure.is_some() && !view.is_derived();
        if self.failure().is_some() || self.views.all.iter().any(lacks_rows) {
            return None;
        }
        Some(blob)
    }

    fn write_snapshot(&self, events: &[u8], streams: Option<&NameTable>) -> Vec<u8> {
        let mut out = BlobWriter::default();
        out.number(self.head().get());
        out.number(self.log.epoch().get());
        out.bytes(&self.digest().to_u128().to_le_bytes());
        out.list(
            streams.unwrap_or_else(|| self.log.subjects()).iter(),
            |out, (stream, version)| {
                out.text(stream);
                out.number(version);
            },
        );
        out.list(self.marks().chain(self.log.sequences()), |out, (source, sequence)| {
            out.text(source);
            out.option(sequence);
        });
        out.list(self.log.event_keys().into_iter(), |out, key| {
            out.bytes(&key.bits().to_le_bytes());
        });
        out.signed(self.views.retention_sweep.clock().micros());
        let is_folded = |view: &&ViewState| !matches!(view.fold, FoldStrategy::Query { .. });
        let folded = self.views.all.iter().filter(is_folded);
        out.list(folded, |out, view| self.write_view(out, view));
        out.list(self.log.receipts().iter(), receipts::write);
        out.number(events.len() as u64);
        out.bytes(events);
        out.finish()
    }

    fn write_view(&self, out: &mut BlobWriter, view: &ViewState) {
        let dictionary = &self.views.dictionary;
        let cells = |out: &mut BlobWriter, cells: &[Cell]| {
            out.list(cells.iter(), |out, cell| out.value(&dictionary.value(*cell)));
        };
        let table = &view.table;
        out.text(&view.name);
        out.list(table.columns.iter(), |out, column| out.text(column));
        let rows = table.ordered(dictionary).collect::<Vec<_>>();
        out.list(rows.iter(), |out, slot| {
            cells(out, table.key(*slot));
            cells(out, table.row(*slot).unwrap_or_default());
        });
        write_retention(out, table.retention.as_ref(), &rows);
        out.list(table.blocked.iter(), |out, (position, key)| {
            out.number(position.get());
            if view.has_declared_keys() {
                cells(out, table.key(key));
            } else {
                out.number(key.into());
            }
        });
        view.quarantine.write(out);
    }

    /// Creates an engine from a snapshot whose views are all declared. Use [`Engine::resume`] if
    /// some are written in Rust.
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are not an undamaged snapshot of views with these definitions.
    pub fn restore(
        bytes: &[u8],
        definitions: &Definitions,
        limits: Limits,
    ) -> Result<Self, RestoreError> {
        let mut engine = Self::new(limits);
        engine.define(definitions)?;
        engine.resume(bytes)?;
        Ok(engine)
    }

    /// Replaces the state of the engine by that of a snapshot. The log begins at the position of
    /// the snapshot, and the views have its rows. The counts of [`Engine::intake`] start again.
    /// Indexes and subscriptions stay.
    ///
    /// The views must be defined and registered as they were for the snapshot. Functions written in
    /// Rust are not checked.
    ///
    /// ```
    /// use everview::engine::{Definitions, Engine, TableDefinition, ViewDefinition};
    ///
    /// let orders = TableDefinition { key: vec!["subject".into()], ..TableDefinition::default() };
    /// let definitions = Definitions {
    ///     views: vec![("orders".into(), ViewDefinition::Table(orders))],
    ///     ..Definitions::default()
    /// };
    /// let mut engine = Engine::default();
    /// engine.define(&definitions)?;
    /// let snapshot = engine.snapshot();
    ///
    /// let mut later = Engine::default();
    /// later.define(&definitions)?; // and `register`
    /// later.resume(&snapshot)?;
    /// assert_eq!(later.digest(), engine.digest());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are not an undamaged snapshot of these views. Nothing is
    /// changed then.
    pub fn resume(&mut self, bytes: &[u8]) -> Result<(), RestoreError> {
        let engine = self.resumed(bytes)?;
        self.go_on_as(engine);
        Ok(())
    }

    /// Resumes a snapshot like [`Engine::resume`], but only if it has this position and this
    /// digest.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::resume`], and [`RestoreError::Position`] or
    /// [`RestoreError::Digest`] if it is another snapshot. Nothing is changed then.
    #[doc(hidden)]
    pub fn resume_at(
        &mut self,
        bytes: &[u8],
        position: Position,
        digest: Digest,
    ) -> Result<(), RestoreError> {
        let engine = self.resumed(bytes)?;
        engine.check_at(position, digest)?;
        self.go_on_as(engine);
        Ok(())
    }

    /// Removes all events, including those before a snapshot. The log begins at [`Position::START`]
    /// again. Views, indexes and subscriptions stay, without rows.
    ///
    /// # Errors
    ///
    /// Returns an error if the definitions are invalid. This cannot happen once they were accepted.
    pub fn clear(&mut self) -> Result<(), DefineError> {
        let mut engine = self.emptied()?;
        engine.views.settle();
        self.go_on_as(engine);
        Ok(())
    }

    /// Replaces this engine by another one with the same views, for example one that has more of
    /// the past. Indexes, subscriptions and the storage for spilled data stay.
    ///
    /// ```
    /// use everview::engine::{Definitions, Engine, TableDefinition, ViewDefinition};
    /// use everview::views::Read;
    ///
    /// let orders = TableDefinition { key: vec!["subject".into()], ..TableDefinition::default() };
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![("orders".into(), ViewDefinition::Table(orders))],
    ///     ..Definitions::default()
    /// })?;
    /// let whole = engine.clone();
    /// let number = engine.subscribe(&Read { view: "orders".into(), ..Read::default() })?;
    /// // `engine` resumes a snapshot and answers, while `whole` reads all events. Then:
    /// engine.go_on_as(whole);
    /// assert!(engine.poll(number, None)?.deltas.is_empty());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(hidden)]
    pub fn go_on_as(&mut self, engine: Self) {
        self.replace(engine);
    }

    /// Like [`Engine::go_on_as`], but returns the replaced engine.
    pub(super) fn replace(&mut self, mut engine: Self) -> Self {
        self.subscriptions.detach(&mut self.views, |_| false);
        swap(&mut engine.subscriptions, &mut self.subscriptions);
        swap(&mut engine.indexes, &mut self.indexes);
        engine.add_indexes();
        engine.subscriptions.attach(&mut engine.views);
        // A storage with a failure is not kept. The new engine does not need its data.
        if let Some(storage) = self.log.storage().filter(|storage| storage.failure().is_none()) {
            engine.log.set_storage(storage);
        }
        core::mem::replace(self, engine)
    }

    /// Returns an engine with the same views and no events.
    pub(super) fn emptied(&self) -> Result<Self, DefineError> {
        self.emptied_with(self.definitions.clone(), self.rust_code.clone())
    }

    /// Like [`Engine::emptied`], but with other definitions.
    pub(super) fn emptied_for(&self, definitions: Definitions) -> Result<Self, DefineError> {
        let interpreter = Some(&super::INTERPRETER);
        self.emptied_with(definitions, super::RustCode { interpreter, ..self.rust_code.clone() })
    }

    fn emptied_with(
        &self,
        definitions: Definitions,
        rust_code: super::RustCode,
    ) -> Result<Self, DefineError> {
        let mut engine = Self { definitions, rust_code, ..Self::new(self.limits) };
        engine.views.budget = ViewBudget { events: 0, ..self.views.budget };
        engine.views.compile(&engine.definitions, &engine.rust_code)?;
        Ok(engine)
    }
}

impl ViewState {
    /// Returns true if the keys of its rows are set aside. A view written in Rust does not declare
    /// which rows an event changes, so whole streams are set aside.
    pub(super) const fn has_declared_keys(&self) -> bool {
        matches!(self.fold, FoldStrategy::Declared(_))
    }
}
