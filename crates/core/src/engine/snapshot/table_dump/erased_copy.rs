//! Copies the rows of an engine as they are once some streams are erased.
//!
//! In a *local* table view, each row depends on the events of one stream. So after an erasure it has
//! the rows from before, without those of the stream, and with those that the erased events make alone.
//! The host folds the log again for any other view that reads the stream.
//!
//! The copy has a dictionary of its own, so no text of a removed row reaches it.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use super::{BlobReader, FrozenTable};
use crate::collections::hash_index::TOUCHED_TOGETHER;
use crate::collections::paged::{PagedList, narrow};
use crate::encoding::json::Json;
use crate::engine::{Engine, EventBatch, RestoreError, RustCode, Timeline, ViewState};
use crate::log::{DedupWindow, Log, LogSummary};
use crate::projection::StreamCells;
use crate::table::{Slot, UndoHistory};
use crate::value::cell::Cell;
use crate::{DefineError, Definitions, Epoch, NewEvent, Position, Row};

/// The cells, and the bytes of new texts, after which a step copies no more rows.
const STEP_CELLS: usize = 1 << 16;
const STEP_BYTES: u64 = 1 << 20;

/// The state of such a copy. It is made by [`ErasedCopy::begin`] and [`ErasedCopy::step`], once all
/// events of the streams are noted and folded.
#[doc(hidden)]
#[derive(Debug)]
pub struct ErasedCopy {
    /// The engine before the erasure.
    pub source: Engine,
    /// The local views with only the events of the streams: as they were recorded, and erased.
    pub recorded: Engine,
    pub erased: Engine,
    /// The [`ErasedCopy::views_to_refold`] over the whole erased log.
    pub refolded: Engine,
    summary: LogSummary,
    /// The examples in the summary that may be of the streams alone, each with an event that it fits.
    /// An example has no values, but its source and the names of its fields may identify a subject.
    suspects: BTreeMap<usize, Position>,
    /// The views that read an event of the streams, and are not local or have quarantined it.
    outdated: BTreeSet<String>,
    /// The tables that are left to copy, the next one last.
    parts: Vec<CopiedTable>,
}

#[derive(Debug)]
struct CopiedTable {
    origin: fn(&ErasedCopy) -> &Engine,
    table: FrozenTable,
    left_out: BTreeSet<Slot>,
    /// The cell in the copy for the code of each text, or NULL until the text is copied.
    copied_texts: PagedList<Cell>,
}

impl Engine {
    /// Drops all events and keeps the rows. The log goes on after a position at which a stream has a
    /// version.
    #[doc(hidden)]
    pub fn skip_to(&mut self, position: Position, stream: &str, version: u64) {
        let dedup = DedupWindow::new(self.limits.duplicate_window);
        self.log = Log::resumed(position, Epoch::default(), dedup, [(stream.into(), version)], []);
        self.timeline = Timeline::new(position);
        self.views.streams = StreamCells::default();
        self.views.batch = EventBatch::default();
        self.views.checkpoints.clear();
        for view in &mut self.views.all {
            view.table.history = UndoHistory::default();
        }
    }
}

impl ErasedCopy {
    /// Prepares the copy of an engine that is at its head. `local` has its local views.
    pub fn new(source: Engine, local: Definitions) -> Result<Self, DefineError> {
        let code = RustCode { interpreter: source.rust_code.interpreter, ..RustCode::default() };
        let blank = source.emptied_with(local, code)?;
        let failed = source.views.all.iter().filter(|it| !it.is_derived() && it.failure.is_some());
        Ok(Self {
            recorded: blank.clone(),
            erased: blank,
            refolded: Engine::default(),
            summary: source.log.image(),
            suspects: BTreeMap::new(),
            outdated: failed.map(|view| view.name.clone()).collect(),
            parts: Vec::new(),
            source,
        })
    }

    /// Notes an event that is erased, as it was recorded.
    pub fn note_erased(&mut self, position: Position, event: &NewEvent, record: &str) {
        let views = &self.source.views;
        let is_upcast = views.upcasters.concern(&event.event_type);
        for view in views.all.iter().filter(|view| !view.is_derived()) {
            // A quarantine keeps only its first errors, so removing one may bring back an unknown one.
            let is_local =
                self.recorded.views.find(&view.name).is_some() && !view.quarantine.has(position);
            if is_upcast || !is_local && view.clauses(&event.event_type).is_some() {
                self.outdated.insert(view.name.clone());
            }
        }
        for (number, (_, example)) in self.summary.examples.iter().enumerate() {
            if is_example_of(example, event, record) {
                self.suspects.entry(number).or_insert(position);
            }
        }
    }

    /// Notes an event of another stream, after all erased ones. The copy keeps the example that it fits.
    pub fn note_other(&mut self, event: &NewEvent, record: &str) {
        let examples = &self.summary.examples;
        self.suspects.retain(|number, _| !is_example_of(&examples[*number].1, event, record));
    }

    /// Returns the positions of erased events whose layout no noted event of another stream has.
    pub fn unique_layouts(&self) -> impl Iterator<Item = Position> {
        self.suspects.values().copied()
    }

    /// Returns the table views whose rows cannot be copied.
    pub fn views_to_refold(&self) -> BTreeSet<String> {
        let shared = self.recorded.views.all.iter().filter(|it| self.own_slots(&it.name).is_none());
        shared.map(|view| &view.name).chain(&self.outdated).cloned().collect()
    }

    /// Returns the slots of the streams' rows in a local view of the source. Returns none if these
    /// are not the rows that the streams make alone, since the view is not local after all then.
    fn own_slots(&self, name: &str) -> Option<BTreeSet<Slot>> {
        let sound = |view: &&ViewState| view.failure.is_none();
        self.erased.views.find(name).filter(sound)?;
        let alone = &self.recorded.views.find(name).filter(sound)?.table;
        let whole = &self.source.views.find(name)?.table;
        let [own, all] = [&self.recorded, &self.source].map(|it| &it.views.dictionary);
        let mut slots = BTreeSet::new();
        for slot in 0..alone.slots() {
            let found = whole.find_values(&own.values::<Row>(alone.key(slot)), all);
            let row = found.and_then(|slot| whole.row(slot)).map(|row| all.values::<Row>(row));
            if row != alone.row(slot).map(|row| own.values(row)) {
                return None;
            }
            slots.extend(found);
        }
        Some(slots)
    }

    /// Gives a [blank](Engine::blank) engine all but the rows. `streams` has the new name and the
    /// version of each erased stream with events.
    pub fn begin(
        &mut self,
        copy: &mut Engine,
        streams: &BTreeMap<String, u64>,
    ) -> Result<(), RestoreError> {
        for number in self.suspects.keys() {
            let (kind, [_, source, record]) = &mut self.summary.examples[*number];
            *kind = self.summary.kinds.len();
            source.clear();
            *record = "null".into();
        }
        let mut tables = Vec::new();
        let mut parts = Vec::new();
        let mut add = |origin: fn(&Self) -> &Engine, view, left_out| {
            parts.push(CopiedTable {
                origin,
                table: FrozenTable::of(view),
                left_out,
                copied_texts: PagedList::default(),
            });
        };
        for view in self.source.views.all.iter().filter(|view| !view.is_derived()) {
            if let Some(refolded) = self.refolded.views.find(&view.name) {
                tables.push((&self.refolded, refolded));
                add(|it| &it.refolded, refolded, BTreeSet::new());
                continue;
            }
            tables.push((&self.source, view));
            add(|it| &it.source, view, self.own_slots(&view.name).unwrap_or_default());
            if let Some(erased) = self.erased.views.find(&view.name) {
                add(|it| &it.erased, erased, BTreeSet::new());
            }
        }
        let kept = self.source.rust_code.kept_streams(&self.source.log).map(|(_, stream)| stream);
        let mut streams = kept.chain(streams.iter().map(|(name, version)| (&**name, *version)));
        let description =
            self.source.description(&self.summary, &mut streams, tables.iter().copied());
        drop(streams);
        copy.take_description(&mut BlobReader::new(&description))?;
        // A description has only the messages of errors.
        for (_, view) in tables {
            if let Some(index) = copy.views.index(&view.name) {
                copy.views.all[index].quarantine.clone_from(&view.quarantine);
            }
        }
        parts.reverse();
        self.parts = parts;
        Ok(())
    }

    /// Copies some rows, and returns true if none are left. They arrive as changes, so that derived
    /// views, indexes and digests grow with them in short steps too.
    pub fn step(&mut self, copy: &mut Engine) -> bool {
        let Some(mut part) = self.parts.pop() else { return true };
        let Some(view) = copy.views.index(&part.table.name) else { return false };
        let texts = &(part.origin)(self).views.dictionary;
        let table = &mut copy.views.all[view].table;
        let dictionary = &mut copy.views.dictionary;
        let FrozenTable { keys, rows, line, next, .. } = &mut part.table;
        let end = line.as_ref().map_or(rows.slots() as usize, Vec::len);
        let step_end = end.min(*next + STEP_CELLS.div_ceil(table.columns.len() + 1));
        let max_bytes = dictionary.computed() + STEP_BYTES;
        let mut cells = Vec::new();
        while *next < step_end && dictionary.computed() < max_bytes {
            // Most new texts are keys, and each would wait for the memory of its hash slot.
            if line.is_none() && next.is_multiple_of(TOUCHED_TOGETHER) {
                let ahead = (*next..end).take(TOUCHED_TOGETHER);
                let codes = ahead.filter_map(|slot| keys.get(slot)?.first()?.text_code());
                dictionary.expect(codes.map(|code| texts.text_at(code)));
            }
            let waiting = line.as_ref().map(|line| line[*next]);
            let slot = waiting.map_or(narrow(*next), |(slot, _)| slot);
            *next += 1;
            let Some(row) = rows.row(slot).filter(|_| !part.left_out.contains(&slot)) else {
                continue;
            };
            let key = keys.get(slot as usize).unwrap_or_default();
            cells.clear();
            cells.extend(key.iter().chain(row).map(|&cell| {
                let Some(code) = cell.text_code() else { return dictionary.cell_from(cell, texts) };
                let copied = part.copied_texts.covered(code);
                if copied.is_null() {
                    *copied = dictionary.cell_from(cell, texts);
                }
                *copied
            }));
            let (key, row) = cells.split_at(key.len());
            let slot = table.slot(key);
            table.put(slot, Some(row), &mut |_| {});
            if let Some((retention, (_, moment))) = table.retention.as_mut().zip(waiting) {
                retention.begin(moment);
                retention.touch(slot, true);
            }
        }
        if *next < end {
            self.parts.push(part);
        }
        copy.views.settle();
        false
    }
}

fn is_example_of(
    [event_type, source, example]: &[String; 3],
    event: &NewEvent,
    record: &str,
) -> bool {
    *event_type == event.event_type
        && *source == event.source
        && Json::parse(record).is_ok_and(|record| has_names(record, Json::from_checked(example)))
}

/// Returns true if a value has all names of fields that an example has, at the same paths.
fn has_names(value: Json<'_>, example: Json<'_>) -> bool {
    let mut elements = value.elements();
    example.elements().all(|inner| elements.next().is_some_and(|it| has_names(it, inner)))
        && example.members().all(|(name, inner)| {
            value.members().any(|(own, member)| own == name && has_names(member, inner))
        })
}
