//! The engine as a JavaScript class.

use everview_core as core;
use everview_core::{Limits, Position, Value};
use everview_sync::definitions::{self, module_errors};
use everview_sync::javascript::{
    Cell, Delta, Intake, Page, Quarantined, ReadOptions, RecordedEvent, RowError, ViewSummary,
};
use js_sys::Uint8Array;
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::commands::PendingCommands;
use crate::error::{Code, message, with_code};
use crate::memory::MemoryBudget;
use crate::projector::{Definition, Projector};
use crate::reader::Reader;
use crate::reading::refused;
use crate::values::{out, out_cell, out_rows};

/// A log of events with views over it, which can be shown at any position.
///
/// After a long load, the history is completed by `why`, `history`, `fork`, `define`, `register`, `changes(…)`,
/// spilling to a file, and searches such as `bisect` that overlap the load. With a view in JavaScript or under a memory
/// budget, it is built during the load.
///
/// Call `await init()` once before you create one, and release it with `free()`, or declare it with `using`. A key is
/// an array, such as `["order-1"]`.
#[wasm_bindgen]
#[derive(Debug)]
pub struct Engine {
    pub(crate) inner: core::Engine,
    /// True if the playhead counts as the head, although some events were read and not folded yet:
    /// small chunks are folded more quickly together, since log and views take turns in the
    /// processor's cache. Folding each event as it is logged takes 15 % longer.
    is_behind: bool,
    /// True while a long load has folded events into the tables, but not into the derived views.
    is_loading: bool,
    pub(crate) commands: PendingCommands,
    pub(crate) budget: MemoryBudget,
    /// The live lists of an `Everview`, in the order of the numbers of its queries.
    pub(crate) lists: Vec<(u32, core::LiveList)>,
    /// The text of the last `define`, or of a followed node's later definitions.
    pub(crate) definitions_text: String,
}

#[wasm_bindgen]
impl Engine {
    /// Creates an engine. Its views are those of a definitions file, TOML or JSON; without one it
    /// has none.
    ///
    /// Throws `definitions-invalid`.
    #[wasm_bindgen(constructor)]
    pub fn new(definitions: Option<String>) -> Result<Engine, JsValue> {
        let mut engine = Self::from(core::Engine::default());
        crate::domain::add_to(&mut engine)?;
        if let Some(text) = definitions {
            engine.define(&text)?;
        }
        Ok(engine)
    }

    /// Replaces the views by those of a definitions file, and folds the log into new and changed
    /// ones. `beginDefine` does the same in steps.
    ///
    /// Throws `definitions-invalid`; the engine then keeps its views.
    pub fn define(&mut self, definitions: &str) -> Result<(), JsValue> {
        let parsed = parse(definitions)?;
        self.ask(|engine| engine.define(&parsed))?.map_err(with_code(Code::DefinitionsInvalid))?;
        self.definitions_text = definitions.into();
        Ok(())
    }

    /// Defines the views of a module for `npx everview`, and returns their bound form. It may change
    /// in any release.
    ///
    /// @hidden
    #[doc(hidden)]
    #[wasm_bindgen(js_name = outlineModule)]
    pub fn outline_module(&mut self, definitions: &str) -> Result<String, JsValue> {
        let parsed = parse(definitions)?;
        self.ask(|engine| engine.define(&parsed))?
            .map_err(|error| module_errors::of_defining(definitions, &error))
            .map_err(with_code(Code::DefinitionsInvalid))?;
        Ok(self.inner.outline())
    }

    /// Adds a view that is written in JavaScript, and folds the log into it. It is a view like any
    /// other: it can be taken to any position, queried and read by derived views. Its handlers are
    /// called for many events at once, so they cannot use the engine.
    ///
    /// Throws `argument-invalid` and `definitions-invalid`.
    ///
    /// `rows.set` stores a number exactly as it prints. It accepts only integers below 2^53, bigints of 38 digits, and
    /// decimals with up to 18 digits after the point, so round a quotient such as `1 / 3000` yourself.
    pub fn register(&mut self, name: &str, projector: &Definition) -> Result<(), JsValue> {
        let projector = Projector::new(projector)
            .map_err(|error| Code::ArgumentInvalid.error(message(&error)))?;
        let registered = self.ask(|engine| engine.register_batched(name, projector))?;
        registered.map_err(with_code(Code::DefinitionsInvalid))
    }

    /// Reads a whole input. Faulty records are reported in `intake`, and the rest is read. The
    /// bytes are copied in parts, so the module never holds all of them.
    ///
    /// In a JSON array, a missing bracket or quote takes the next elements with it.
    pub fn read(
        &mut self,
        bytes: &Uint8Array,
        options: Option<Ts<ReadOptions>>,
    ) -> Result<(), JsValue> {
        let mut reader = Reader::new(options)?;
        reader.in_slices(bytes, &mut |reader, slice| self.read_slice(reader, slice))?;
        self.finish(&mut reader)
    }

    /// Reads a chunk of an input. The views include all complete records.
    #[wasm_bindgen(js_name = readChunk)]
    pub fn read_chunk(&mut self, reader: &mut Reader, bytes: &[u8]) -> Result<(), JsValue> {
        match reader.begin(bytes)? {
            Some(reader) => self.read_slice(reader, bytes),
            None => self.check(),
        }
    }

    /// Ends an input. Its remaining bytes are the last record, or are refused.
    pub fn finish(&mut self, reader: &mut Reader) -> Result<(), JsValue> {
        reader.pass_start(true, &mut |reader, start| self.read_slice(reader, start))?;
        if let Some(reader) = reader.begin(&[])? {
            let from = self.inner.position();
            self.take(|engine| engine.finish(reader))?;
            self.came(from, 0);
        }
        Ok(())
    }

    /// Returns the results of reading so far.
    pub fn intake(&self) -> Result<Ts<Intake>, JsValue> {
        out(&Intake::from(self.inner.intake()))
    }

    /// The position of the last event; 0 if there is none.
    #[wasm_bindgen(getter)]
    pub fn head(&self) -> f64 {
        number(self.inner.head())
    }

    /// The playhead, which is the position of the views.
    #[wasm_bindgen(getter)]
    pub fn position(&self) -> f64 {
        let is_behind = self.is_behind && self.inner.failure().is_none();
        number(if is_behind { self.inner.head() } else { self.inner.position() })
    }

    /// The digest of all views, 32 hexadecimal digits. Equal views have equal digests on every
    /// platform.
    #[wasm_bindgen(getter)]
    pub fn digest(&mut self) -> String {
        self.engine().digest().to_string()
    }

    /// Moves the playhead, and with it every view, to a position, or to the head if the position is
    /// beyond it. While the playhead is in the past, events are still read, but the views stay.
    pub fn seek(&mut self, position: f64) -> Result<(), JsValue> {
        self.is_behind = false;
        self.is_loading = false;
        let from = self.inner.position();
        self.inner.seek(place(position));
        self.came(from, 0);
        self.check()
    }

    /// Builds the way back to earlier positions for this many events of a long load, or for all. Returns
    /// true if none are left.
    ///
    /// A long load shows its rows first. The first call that goes back further than 4,096 events, such as
    /// `seek` or `why`, then folds the load again. Call this while the page is idle to spare that wait.
    ///
    /// A load is long if it has more than 8,192 events before a view is read. The wait is shorter than the load for
    /// tables and sums, but can be longer for window functions or medians. `Everview` and the dashboard build the
    /// history by themselves.
    ///
    /// ```js
    /// while (!engine.buildPast(8_192)) await new Promise((resume) => setTimeout(resume));
    /// ```
    #[wasm_bindgen(js_name = buildPast)]
    pub fn build_past(&mut self, events: Option<f64>) -> Result<bool, JsValue> {
        self.ask(|engine| engine.build_past(events.map_or(usize::MAX, argument::count)))
    }

    /// Removes every event after a position.
    pub fn rewind(&mut self, position: f64) -> Result<(), JsValue> {
        self.take(|engine| engine.rewind(place(position)))
    }

    /// Returns the views in the order of their definitions.
    pub fn views(&mut self) -> Result<Vec<Ts<ViewSummary>>, JsValue> {
        let engine = &*self.engine();
        engine.views().map(|view| out(&summary(engine, view))).collect()
    }

    /// Returns `count` rows of a view in its order, from the row with the index `first`, which
    /// counts from 0.
    ///
    /// Throws `view-unknown`.
    pub fn rows(
        &mut self,
        view: &str,
        first: Option<f64>,
        count: Option<f64>,
    ) -> Result<Ts<Page>, JsValue> {
        let engine = &*self.engine();
        let view = named(engine, view)?;
        let first = first.map_or(0, argument::count);
        let count = count.map_or(usize::MAX, argument::count);
        let rows = view.page(first, count).map(|row| cells(&row)).collect();
        let position = engine.position();
        let page = Page {
            columns: view.columns().to_vec(),
            rows,
            total: view.len() as u64,
            position: position.get(),
            epoch: engine.log().epoch_at(position).get(),
            digest: view.digest().to_string(),
        };
        out_rows(&page, view.nested_columns())
    }

    /// Returns the row with a key. The key has the values of the key columns or, in a derived view,
    /// of its groups.
    ///
    /// Throws `view-unknown`.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arrays over")]
    pub fn row(
        &mut self,
        view: &str,
        key: Vec<Ts<Cell>>,
    ) -> Result<Option<Vec<Ts<Cell>>>, JsValue> {
        let view = named(self.engine(), view)?;
        let nested = view.nested_columns();
        let Some(row) = view.get(&values(&key)?) else { return Ok(None) };
        let cell = |(column, value)| out_cell(value, nested.contains(&column));
        row.iter().enumerate().map(cell).collect::<Result<_, _>>().map(Some)
    }

    /// Returns the net changes to a view's rows since the last call. The first call returns every
    /// row as new.
    ///
    /// Throws `view-unknown`.
    pub fn deltas(&mut self, view: &str) -> Result<Vec<Ts<Delta>>, JsValue> {
        let engine = self.engine();
        let nested = named(engine, view)?.nested_columns();
        let deltas = engine.drain_deltas(view).into_iter();
        deltas.map(|delta| out_rows(&Delta::from(delta), nested.clone())).collect()
    }

    /// Returns the events up to the playhead that views set aside, in order. For each view these
    /// are the first 1,000 that it refused, and the first 1,000 that wait behind them.
    pub fn quarantine(&mut self) -> Result<Vec<Ts<Quarantined>>, JsValue> {
        self.engine().quarantine().map(|refused| out(&Quarantined::from(refused))).collect()
    }

    /// Returns the rows that a derived view leaves out at the playhead, since they cannot be computed.
    ///
    /// Throws `view-unknown`.
    pub fn errors(&mut self, view: &str) -> Result<Vec<Ts<RowError>>, JsValue> {
        named(self.engine(), view)?
            .errors()
            .map(|(key, error)| out(&RowError { key: cells(key), error: error.to_string() }))
            .collect()
    }

    /// Returns the event at a position.
    pub fn event(&self, position: f64) -> Result<Option<Ts<RecordedEvent>>, JsValue> {
        let event = self.inner.log().get(place(position));
        if event.is_none() {
            self.check()?;
        }
        event.map(|event| out(&RecordedEvent::from(event))).transpose()
    }

    /// Returns the events of a stream up to the playhead: those after the version `after`, and at
    /// most `limit`.
    #[wasm_bindgen(js_name = streamEvents)]
    pub fn stream_events(
        &self,
        stream: &str,
        after: Option<f64>,
        limit: Option<f64>,
    ) -> Result<Vec<Ts<RecordedEvent>>, JsValue> {
        let after = after.map_or(0, argument::count) as u64;
        let last = place(self.position());
        let limit = limit.map_or(usize::MAX, argument::count);
        let events = self.inner.log().stream_page(stream, after, limit);
        let events = events.into_iter().take_while(|event| event.position <= last);
        let events = events.map(|event| out(&RecordedEvent::from(event))).collect();
        self.check()?;
        events
    }

    /// Returns the type of each column of a view, such as `integer`, `json` for objects and lists, or
    /// `any` if it is not known.
    ///
    /// Throws `view-unknown`.
    #[wasm_bindgen(js_name = columnTypes)]
    pub fn column_types(&mut self, view: &str) -> Result<Vec<String>, JsValue> {
        let view = named(self.engine(), view)?;
        let mut types: Vec<String> = view
            .column_types()
            .map(|known| known.map_or("any", core::ColumnType::name).to_owned())
            .collect();
        for column in view.nested_columns() {
            types[column] = "json".into();
        }
        Ok(types)
    }

    /// Returns the events after a position, or all, in Everview's own format. It takes a fraction
    /// of the bytes of their JSON, and is read faster. Chunks that begin after a multiple of 4,096
    /// events fit together best.
    pub fn store(&mut self, after: Option<f64>) -> Result<Vec<u8>, JsValue> {
        self.take(|engine| engine.store(after.map_or(Position::START, place)))
    }

    /// Reads stored events, and appends those that the log does not have.
    ///
    /// Throws `stored-refused`; nothing has changed then.
    #[wasm_bindgen(js_name = readStored)]
    pub fn read_stored(&mut self, bytes: Vec<u8>) -> Result<(), JsValue> {
        everview_heap::reserve_for_stored(bytes.len());
        self.take(|engine| engine.take_stored(bytes.into()))?
            .map_err(with_code(Code::StoredRefused))?;
        self.fit_budget();
        Ok(())
    }

    /// Returns the views at the head with their position, from which `restore` or `resume` goes on.
    /// If the engine has deciders, the snapshot includes the events, which deciders need.
    pub fn snapshot(&mut self) -> Result<Vec<u8>, JsValue> {
        let decides = self.commands.decides;
        self.take(|engine| if decides { engine.snapshot() } else { engine.snapshot_of_views() })
    }

    /// Returns an engine that goes on from a snapshot of views with these definitions. For views in
    /// JavaScript, use `resume`.
    ///
    /// Throws `snapshot-refused` and `definitions-invalid`.
    ///
    /// It cannot go back before the snapshot.
    pub fn restore(snapshot: &[u8], definitions: &str) -> Result<Engine, JsValue> {
        let engine = core::Engine::restore(snapshot, &parse(definitions)?, Limits::default())
            .map_err(with_code(Code::SnapshotRefused))?;
        Ok(engine.into())
    }

    /// Replaces the events and rows by a snapshot, and goes on from it. The views must be
    /// registered and defined as they were then.
    ///
    /// Throws `snapshot-refused`; nothing has changed then.
    ///
    /// The engine cannot check that the functions of views in JavaScript are unchanged.
    pub fn resume(&mut self, snapshot: &[u8]) -> Result<(), JsValue> {
        self.take(|engine| engine.resume(snapshot))?.map_err(with_code(Code::SnapshotRefused))
    }

    /// Removes all events, and a snapshot from which the engine went on. The views stay, without
    /// rows.
    pub fn clear(&mut self) -> Result<(), JsValue> {
        self.take(core::Engine::clear)?.map_err(with_code(Code::DefinitionsInvalid))
    }
}

/// Returns the first position whose rows an engine knows.
///
/// @internal
#[wasm_bindgen(js_name = earliestPosition)]
pub fn earliest_position(engine: &Engine) -> f64 {
    number(engine.inner.log().earliest())
}

/// Throws `row-stale` if a view reads one that has not got its first rows.
///
/// @internal
#[wasm_bindgen(js_name = requireFirstRows)]
pub fn require_first_rows(engine: &Engine, view: &str) -> Result<(), JsValue> {
    engine.inner.require_first_rows(view).map_err(refused)
}

/// Returns the text of an engine's definitions, for `everview/devtools`.
///
/// @internal
#[wasm_bindgen(js_name = definitionsText)]
pub fn definitions_text(engine: &Engine) -> String {
    engine.definitions_text.clone()
}

impl From<core::Engine> for Engine {
    fn from(engine: core::Engine) -> Self {
        let commands = PendingCommands::beside(&engine);
        Self {
            inner: engine,
            is_behind: false,
            is_loading: false,
            commands,
            budget: MemoryBudget::default(),
            lists: Vec::new(),
            definitions_text: String::new(),
        }
    }
}

impl Engine {
    /// Returns the engine, with all events folded that its views should reflect.
    pub(crate) fn engine(&mut self) -> &mut core::Engine {
        self.follow();
        &mut self.inner
    }

    /// Calls `ask`, which may need spilled data and may take more memory.
    pub(crate) fn ask<T>(
        &mut self,
        ask: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        let result = ask(self.engine());
        self.fit_budget();
        self.check()?;
        Ok(result)
    }

    /// Returns the engine as reading left it, and its commands.
    pub(crate) const fn parts(&mut self) -> (&mut core::Engine, &mut PendingCommands) {
        (&mut self.inner, &mut self.commands)
    }

    pub(crate) fn read_slice(
        &mut self,
        reader: &mut core::Reader,
        bytes: &[u8],
    ) -> Result<(), JsValue> {
        self.load(bytes.len(), |engine| engine.receive(reader, bytes))?;
        self.check()
    }

    /// Calls `append`, which only adds events of this many bytes to the log. In a long load, only the tables take
    /// them in.
    pub(crate) fn load<T>(
        &mut self,
        bytes: usize,
        append: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        let appended = self.append(bytes, append)?;
        let from = self.inner.position();
        // Within a budget, the history is spilled as it grows. Built at once, it could exceed the budget.
        self.is_loading |= self.is_behind && !self.budget.is_set() && self.inner.fold_ahead();
        self.came(from, 0);
        if !self.is_loading {
            self.fold_to_checkpoint();
        }
        Ok(appended)
    }

    /// Settles the views if a long load is under way.
    pub(crate) fn end_load(&mut self) {
        if self.is_loading {
            self.follow();
        }
    }

    /// Calls `receive`, which reads this many bytes into the log. They are folded when the views
    /// are used.
    pub(crate) fn receive<T>(
        &mut self,
        bytes: usize,
        receive: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        self.end_load();
        let received = self.append(bytes, receive)?;
        self.fold_to_checkpoint();
        Ok(received)
    }

    /// Calls `append`, which adds events of this many bytes to the log.
    fn append<T>(
        &mut self,
        bytes: usize,
        append: impl FnOnce(&mut core::Engine) -> T,
    ) -> Result<T, JsValue> {
        let follows = self.follows();
        let from = self.inner.position();
        let has_pending = self.commands.outbox.pending().next().is_some();
        let appended = self.take_confirmed(|engine| {
            let appended = append(engine);
            // Otherwise the outbox would fold their events, and then return to this playhead.
            if follows && has_pending {
                engine.seek(engine.head());
            }
            appended
        })?;
        self.came(from, bytes);
        // A reload has taken away the past that was shown.
        let is_reloaded = self.inner.position() == Position::START && Position::START < from;
        self.is_behind = follows || is_reloaded;
        Ok(appended)
    }

    /// Folds up to the last place of a checkpoint, where derived views are settled anyway.
    fn fold_to_checkpoint(&mut self) {
        let head = self.inner.head().get();
        let here = self.inner.position();
        let checkpoint =
            Position::new(head - head % u64::from(self.inner.limits().checkpoint_events));
        if self.is_behind && here < checkpoint {
            self.inner.seek(checkpoint);
            self.came(here, 0);
        }
    }

    pub(crate) fn follows(&self) -> bool {
        self.is_behind || self.inner.position() == self.inner.head()
    }

    pub(crate) fn follow(&mut self) {
        if std::mem::take(&mut self.is_behind) {
            self.is_loading = false;
            let from = self.inner.position();
            self.inner.seek(self.inner.head());
            self.came(from, 0);
        }
    }
}

fn named<'e>(engine: &'e core::Engine, name: &str) -> Result<core::View<'e>, JsValue> {
    engine.readable_view(name).map_err(refused)
}

fn summary(engine: &core::Engine, view: core::View<'_>) -> ViewSummary {
    ViewSummary {
        name: view.name().to_owned(),
        columns: view.columns().to_vec(),
        key_columns: view.key_columns() as u64,
        rows: view.len() as u64,
        digest: view.digest().to_string(),
        quarantined: engine.quarantined(view.name()) as u64,
    }
}

pub(crate) fn parse(definitions: &str) -> Result<core::Definitions, JsValue> {
    // An object comes as one line of JSON, whose columns its author has never seen.
    let is_object = definitions.starts_with('{') && !definitions.contains('\n');
    let reword =
        |error| if is_object { module_errors::of_reading(definitions, error) } else { error };
    definitions::parse(definitions).map_err(reword).map_err(with_code(Code::DefinitionsInvalid))
}

/// Converts a key.
pub(crate) fn values(key: &[Ts<Cell>]) -> Result<Vec<Value>, JsValue> {
    key.iter().map(|cell| argument::value(&cell.js_value())).collect()
}

fn cells(row: &[Value]) -> Vec<Cell> {
    row.iter().map(Cell::from).collect()
}

pub(crate) fn number(position: Position) -> f64 {
    exact(position.get())
}

/// Converts a count, which is exact below 2^53, far more than there are events.
#[expect(clippy::cast_precision_loss, reason = "counts are far below 2^53")]
pub(crate) fn exact(count: u64) -> f64 {
    count as f64
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a float becomes the nearest integer in range, which seek then holds to the log"
)]
pub(crate) fn place(position: f64) -> Position {
    Position::new(position as u64)
}
