//! Table dumps, which [`Engine::image`] begins: the table views of an engine, in chunks that are
//! quick to write and to read.
//!
//! A table dump is a cache. Unlike a snapshot it has no streams and no checksum, and only a program
//! with the same [`TableDumpWriter::FOLDING_VERSION`] may read it. The first chunk describes the
//! log and the views. Each later one has some rows of one view, after the texts that they are the
//! first to use.

mod erased_copy;
mod follower;

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::blob::{BlobReader, BlobWriter};
use crate::collections::hash_index::TOUCHED_TOGETHER;
use crate::collections::paged::PagedRows;
use crate::encoding::json::Json;
use crate::encoding::varint::{fold_sign, unfold_sign};
use crate::engine::{Engine, FoldStrategy, Quarantine, RestoreError, Timeline, ViewState};
use crate::log::{DedupWindow, EnvelopePaths, Log, LogSummary};
use crate::table::{EventTimeClock, FrozenRows, QuarantineEffects, RetentionMoment, Slot};
use crate::value::cell::{Cell, Dictionary};
use crate::{Digest, Epoch, Position, Timestamp, Value};
pub use erased_copy::ErasedCopy;

/// The bytes after which a chunk takes no more rows.
const CHUNK_BYTES: usize = if cfg!(test) { 1 << 6 } else { 1 << 18 };

/// The maximum number of texts for which a reader makes room before they come.
const MAX_RESERVED: u64 = 1 << 22;

/// The ways in which a cell is written. Higher numbers stand for the texts of the dump.
const SAME: u64 = 0;
const DIFFERENCE: u64 = 1;
const VALUE: u64 = 2;
const FIRST_TEXT: u64 = 3;

type DumpChunk<'a> = BlobReader<'a, RestoreError>;

/// Writes the table views as they were at [`Engine::image`], while the engine goes on.
#[derive(Debug)]
pub struct TableDumpWriter {
    first: Option<Vec<u8>>,
    tables: VecDeque<FrozenTable>,
    /// For each text of the dictionary, its number in the dump plus 1, or 0.
    numbers: Vec<u32>,
    texts: u32,
}

#[derive(Debug)]
struct FrozenTable {
    name: String,
    keys: PagedRows<Cell>,
    rows: FrozenRows,
    /// With retention, the rows in the order in which they will expire.
    line: Option<Vec<(Slot, RetentionMoment)>>,
    /// The next slot, or the next place in the line.
    next: usize,
}

impl FrozenTable {
    fn of(ViewState { name, table, .. }: &ViewState) -> Self {
        Self {
            name: name.clone(),
            keys: table.frozen_keys(),
            rows: table.frozen(),
            line: table.retention.as_ref().map(|retention| retention.waiting().collect()),
            next: 0,
        }
    }
}

/// Makes an engine from the chunks of a table dump.
#[derive(Debug)]
pub struct TableDumpReader {
    engine: Engine,
    /// The number of rows that are still to come, and the digest of each view that has one.
    expected: Option<(u64, Vec<(usize, Digest)>)>,
    texts: Vec<Cell>,
}

impl Engine {
    /// Begins a dump of the table views. Returns none unless the playhead is at the head.
    #[doc(hidden)]
    pub fn image(&self) -> Option<TableDumpWriter> {
        let mut streams = self.rust_code.kept_streams(&self.log).map(|(_, stream)| stream);
        self.can_dump().then(|| self.begin_dump(&self.log.image(), &mut streams))
    }

    fn can_dump(&self) -> bool {
        self.position() == self.head() && self.failure().is_none()
    }

    fn begin_dump(
        &self,
        log: &LogSummary,
        streams: &mut dyn Iterator<Item = (&str, u64)>,
    ) -> TableDumpWriter {
        let tables = || self.views.all.iter().filter(|view| !view.is_derived());
        TableDumpWriter {
            first: Some(self.description(log, streams, tables().map(|view| (self, view)))),
            tables: tables().filter(|view| view.table.len() > 0).map(FrozenTable::of).collect(),
            numbers: vec![0; self.views.dictionary.texts()],
            texts: 0,
        }
    }

    /// Returns the first chunk of a dump. Each table view comes with the engine that has it.
    fn description<'a>(
        &self,
        log: &LogSummary,
        streams: &mut dyn Iterator<Item = (&str, u64)>,
        tables: impl Iterator<Item = (&'a Self, &'a ViewState)> + Clone,
    ) -> Vec<u8> {
        let mut out = BlobWriter::default();
        write_log(&mut out, log);
        out.text(&self.coded_upcasters());
        self.views.retention_sweep.write(&mut out);
        out.list(streams, |out, (name, version)| {
            out.text(name);
            out.number(version);
        });
        out.list(tables.clone(), |out, (engine, view)| engine.describe(out, view));
        let rows = tables.map(|(_, view)| view.table.len()).sum::<usize>();
        out.number(self.views.dictionary.texts().min(rows) as u64);
        out.finish()
    }

    fn coded_upcasters(&self) -> String {
        self.rust_code.upcasters.iter().flat_map(|it| [&it.from, "\n", &it.to, "\n"]).collect()
    }

    /// Writes all of a view but its rows.
    fn describe(&self, out: &mut BlobWriter, view: &ViewState) {
        let table = &view.table;
        let dictionary = &self.views.dictionary;
        out.text(&view.name);
        out.list(table.columns.iter(), |out, column| out.text(column));
        out.number(table.len() as u64);
        out.list(table.known_digest(dictionary).into_iter(), |out, digest| {
            out.bytes(&digest.to_u128().to_le_bytes());
        });
        out.list(table.blocked.iter(), |out, (position, key)| {
            out.number(position.get());
            if view.has_declared_keys() {
                out.list(table.key(key).iter(), |out, cell| out.value(&dictionary.value(*cell)));
            } else {
                let stream = self.log.subject_name(key);
                let version = Value::Int(self.log.version(stream).cast_signed());
                out.list([stream.into(), version].iter(), BlobWriter::value);
            }
        });
        view.quarantine.write(out);
        table.quarantine_effects.write(out, dictionary);
    }
}

impl TableDumpWriter {
    /// A number that grows whenever the same events and declared table views may give another dump:
    /// by other rows, or by another layout.
    pub const FOLDING_VERSION: u32 = 4;

    /// Returns the next chunk, or none after the last. `engine` is the one that began the dump,
    /// and has not been replaced or cleared since.
    pub fn next_piece(&mut self, engine: &Engine) -> Option<Vec<u8>> {
        if let Some(first) = self.first.take() {
            return Some(first);
        }
        let dictionary = &engine.views.dictionary;
        let table = self.tables.front_mut()?;
        let mut texts = BlobWriter::default();
        let mut rows = BlobWriter::default();
        let end = table.line.as_ref().map_or(table.rows.slots() as usize, Vec::len);
        let known = self.texts;
        let mut before = Vec::new();
        let mut count = 0;
        while table.next < end && texts.len() + rows.len() < CHUNK_BYTES {
            let waiting = table.line.as_ref().map(|line| line[table.next]);
            let slot = waiting.map_or(table.next, |(slot, _)| slot as usize);
            table.next += 1;
            let Some(row) = table.rows.row(Slot::try_from(slot).ok()?) else { continue };
            let key = table.keys.get(slot).unwrap_or_default();
            before.resize(key.len() + row.len(), Cell::NULL);
            for (&cell, before) in key.iter().chain(row).zip(&mut before) {
                if cell == *before {
                    rows.short(SAME);
                } else if let Some(code) = cell.text_code() {
                    if self.numbers[code] == 0 {
                        self.texts += 1;
                        self.numbers[code] = self.texts;
                        texts.short_text(dictionary.text_at(code));
                    }
                    rows.short(FIRST_TEXT + u64::from(self.numbers[code] - 1));
                } else if cell.is_plain() {
                    rows.short(DIFFERENCE);
                    rows.short(fold_sign(cell.minus(plain_or_null(*before))));
                } else {
                    rows.short(VALUE);
                    rows.value(&dictionary.value(cell));
                }
                *before = cell;
            }
            if let Some((_, moment)) = waiting {
                rows.short(moment.position.get());
                rows.signed(moment.clock.micros());
            }
            count += 1;
        }
        let mut out = BlobWriter::default();
        out.text(&table.name);
        out.number(u64::from(self.texts - known));
        out.bytes(&texts.finish());
        out.number(count);
        out.bytes(&rows.finish());
        if table.next == end {
            self.tables.pop_front();
        }
        Some(out.finish())
    }
}

/// Returns the cell that a difference counts from. Codes mean something else to the reader.
fn plain_or_null(cell: Cell) -> Cell {
    if cell.is_plain() { cell } else { Cell::NULL }
}

impl TableDumpReader {
    /// Creates a reader that fills an engine from [`Engine::blank_tables`]. Views of the dump
    /// that the engine lacks are left out.
    pub const fn new(engine: Engine) -> Self {
        Self { engine, expected: None, texts: Vec::new() }
    }

    /// Sets the [`Engine::memory_budget`] of the engine.
    pub fn set_memory_budget(&mut self, bytes: u64) {
        self.engine.set_memory_budget(bytes);
    }

    /// Returns true if the rows so far take more than the [`Engine::memory_budget`].
    pub fn is_over_budget(&self) -> bool {
        self.engine.memory_budget().is_some_and(|max_bytes| max_bytes < self.engine.views_bytes())
    }

    /// Takes the next chunk.
    ///
    /// # Errors
    ///
    /// Returns an error if the bytes are no chunk, or the dump lacks a view of the engine.
    pub fn take(&mut self, chunk: &[u8]) -> Result<(), RestoreError> {
        let mut chunk = BlobReader::new(chunk);
        let Some((left, _)) = &mut self.expected else {
            self.expected = Some(self.engine.take_description(&mut chunk)?);
            return chunk.end();
        };
        let name = chunk.text()?;
        let views = &mut self.engine.views;
        let texts = chunk.list(BlobReader::short_text)?;
        for texts in texts.chunks(TOUCHED_TOGETHER) {
            views.dictionary.expect(texts.iter().copied());
            self.texts.extend(texts.iter().map(|text| views.dictionary.text(text)));
        }
        let Some(view) = views.index(name) else { return Ok(()) };
        let shares_lists = matches!(views.all[view].fold, FoldStrategy::Projector(_));
        let table = &mut views.all[view].table;
        let mut cells = vec![Cell::NULL; table.key_width() + table.columns.len()];
        for _ in 0..chunk.number()? {
            for cell in &mut cells {
                *cell =
                    read_cell(&mut chunk, *cell, &self.texts, &mut views.dictionary, shares_lists)?;
            }
            let (key, row) = cells.split_at(table.key_width());
            let slot = table.load(key, row).ok_or_else(|| chunk.damaged("a row that is there"))?;
            if let Some(retention) = &mut table.retention {
                let position = Position::new(chunk.short()?);
                retention.begin(RetentionMoment {
                    position,
                    clock: EventTimeClock::from_micros(chunk.signed()?),
                });
                retention.touch(slot, true);
            }
            *left = left.checked_sub(1).ok_or_else(|| chunk.damaged("a row too many"))?;
        }
        chunk.end()
    }

    /// Returns the engine, a [window](Log::is_window) without events. Returns none if chunks are
    /// missing, or if it was returned before.
    pub fn finish(&mut self) -> Option<Engine> {
        for (view, digest) in self.expected.take().filter(|(left, _)| *left == 0)?.1 {
            self.engine.views.all[view].table.set_digest(digest);
        }
        Some(core::mem::take(&mut self.engine))
    }
}

#[inline]
fn read_cell(
    chunk: &mut DumpChunk<'_>,
    before: Cell,
    texts: &[Cell],
    dictionary: &mut Dictionary,
    shares_lists: bool,
) -> Result<Cell, RestoreError> {
    let cell = match chunk.short()? {
        SAME => Some(before),
        DIFFERENCE => {
            let difference = unfold_sign(chunk.short()?);
            Some(plain_or_null(before).plus(difference)).filter(|cell| cell.is_plain())
        }
        VALUE => Some(match chunk.value()? {
            // As plain texts, the lists of a view in Rust could take far more memory than they did before.
            Value::Text(text) if shares_lists => dictionary.version(&text),
            other => dictionary.cell(&other),
        }),
        text => usize::try_from(text - FIRST_TEXT).ok().and_then(|text| texts.get(text).copied()),
    };
    cell.ok_or_else(|| chunk.damaged("an unknown cell"))
}

impl Engine {
    /// Reads the first chunk of a table dump. Returns the number of rows to come, and the digests.
    fn take_description(
        &mut self,
        chunk: &mut DumpChunk<'_>,
    ) -> Result<(u64, Vec<(usize, Digest)>), RestoreError> {
        let image = read_log(chunk)?;
        if chunk.text()? != self.coded_upcasters() {
            return Err(chunk.damaged("other upcasters"));
        }
        self.log = Log::of_image(&image, DedupWindow::new(self.limits.duplicate_window));
        self.timeline = Timeline::new(image.head);
        self.views.budget.events = image.head.get();
        self.views.retention_sweep.read(chunk, image.head)?;
        chunk.list(|chunk| Ok(self.log.add_stream(chunk.text()?, chunk.number()?)))?;
        let mut rows = 0_u64;
        let mut digests = Vec::new();
        let mut found = Vec::new();
        chunk.list(|chunk| {
            let name = chunk.text()?;
            let columns = chunk.list(BlobReader::text)?;
            let count = chunk.number()?;
            let digest = chunk.list(BlobReader::array)?.pop();
            let blocked =
                chunk.list(|chunk| Ok((chunk.number()?, chunk.list(BlobReader::value)?)))?;
            let quarantine = Quarantine::read(chunk, name, image.head)?;
            let effects = QuarantineEffects::read(chunk, &mut self.views.dictionary)?;
            let Some(index) = self.views.index(name) else { return Ok(()) };
            let view = &mut self.views.all[index];
            if *view.table.columns != *columns
                || !effects.fits(view.table.key_width(), columns.len())
            {
                return Err(chunk.damaged("other columns"));
            }
            for quarantined in &effects.keys {
                view.table.note_quarantined(quarantined.key());
            }
            view.table.quarantine_effects = effects;
            for (position, key) in blocked {
                let key = match (view.has_declared_keys(), &key[..]) {
                    (true, _) if key.len() == view.table.key_width() => {
                        let cells: Vec<_> =
                            key.iter().map(|it| self.views.dictionary.cell(it)).collect();
                        view.table.slot(&cells)
                    }
                    (false, [Value::Text(stream), Value::Int(version)]) => {
                        self.log.add_stream(stream, version.cast_unsigned())
                    }
                    _ => return Err(chunk.damaged("a key of another width")),
                };
                view.table.blocked.add(key, Position::new(position));
            }
            view.quarantine = quarantine;
            rows = rows.saturating_add(count);
            digests
                .extend(digest.map(|bytes| (index, Digest::from_u128(u128::from_le_bytes(bytes)))));
            found.push(index);
            Ok(())
        })?;
        self.check_restored(&found)?;
        let texts = chunk.number()?.min(rows).min(MAX_RESERVED);
        self.views.dictionary.reserve(usize::try_from(texts).unwrap_or_default());
        Ok((rows, digests))
    }
}

fn write_log(out: &mut BlobWriter, image: &LogSummary) {
    out.number(image.head.get());
    out.number(image.epoch.get());
    out.option(image.time.map(|time| time.micros().cast_unsigned()));
    out.list(image.types.iter(), |out, (name, count)| {
        out.text(name);
        out.number(*count);
    });
    out.list(image.kinds.iter(), |out, (paths, input)| {
        for path in paths {
            out.list(path.iter(), |out, path| out.list(path.iter(), |out, name| out.text(name)));
        }
        out.text(input);
    });
    out.list(image.examples.iter(), |out, (kind, texts)| {
        out.number(*kind as u64);
        for text in texts {
            out.text(text);
        }
    });
}

fn read_log(chunk: &mut DumpChunk<'_>) -> Result<LogSummary, RestoreError> {
    let text = |chunk: &mut DumpChunk<'_>| chunk.text().map(String::from);
    Ok(LogSummary {
        head: Position::new(chunk.number()?),
        epoch: Epoch::new(chunk.number()?),
        time: chunk.option()?.map(|micros| Timestamp::from_micros(micros.cast_signed())),
        types: chunk.list(|chunk| Ok((text(chunk)?, chunk.number()?)))?,
        kinds: chunk.list(|chunk| {
            let mut paths = EnvelopePaths::default();
            for path in &mut paths {
                *path = chunk.list(|chunk| chunk.list(text))?.pop();
            }
            Ok((paths, text(chunk)?))
        })?,
        examples: chunk.list(|chunk| {
            let kind = usize::try_from(chunk.number()?).unwrap_or(usize::MAX);
            let texts = [text(chunk)?, text(chunk)?, text(chunk)?];
            Json::parse(&texts[2]).map_err(|_| chunk.damaged("an example that is not JSON"))?;
            Ok((kind, texts))
        })?,
    })
}
