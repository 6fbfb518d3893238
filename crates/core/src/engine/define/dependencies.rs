//! The transitive dependencies of views, and the rows in them that events and errors affect.

use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use crate::dataflow::KeyLayout;
use crate::engine::{Engine, FoldStrategy, Timeline, ViewSet, ViewState};
use crate::lineage::{Flow, Lineage, Origins, ViewLineage};
use crate::log::{DedupWindow, StreamMark};
use crate::table::{EventTimeClock, Slot};
use crate::upcast::UpcastEvent;
use crate::{DefineError, Epoch, EvaluateError, Event, Key, Log, Position, UpcastError, Value};

/// Some views and all that they read, directly or through other views and nested SELECTs.
#[derive(Debug, Clone)]
pub struct Dependencies<'a> {
    engine: &'a Engine,
    is_in: Vec<bool>,
}

impl Engine {
    /// Returns the views with these names and all that they read. Unknown names are left out.
    #[doc(hidden)]
    pub fn basis(&self, views: &[&str]) -> Dependencies<'_> {
        Dependencies { engine: self, is_in: self.views.dependencies_of(views) }
    }

    /// Returns the fields of events behind each view, and how the views use them.
    #[doc(hidden)]
    pub fn lineage(&self) -> Lineage {
        let ViewSet { all, derived, paths, dictionary, upcasters, .. } = &self.views;
        let of_table = |view: &ViewState| match &view.fold {
            FoldStrategy::Declared(declared) => declared.lineage(paths, dictionary),
            FoldStrategy::Query { .. } => ViewLineage::default(),
            FoldStrategy::Projector(_) | FoldStrategy::Batched(_) | FoldStrategy::Copied(_) => {
                let rows = Origins::of_field("*", None, Flow::Decides);
                let columns = vec![rows.clone(); view.table.columns.len()];
                ViewLineage { columns, rows, ..ViewLineage::default() }
            }
        };
        let mut found: Vec<_> = all.iter().map(of_table).collect();
        for &index in derived {
            if let FoldStrategy::Query { sources, query, .. } = &all[index].fold {
                let sources: Vec<_> = sources.iter().map(|source| &found[*source]).collect();
                found[index] = query.lineage(&sources, all[index].table.columns.len(), dictionary);
            }
        }
        let mut lineage = Lineage::default();
        for (view, mut own) in all.iter().zip(found) {
            let whole = lineage.views.entry(view.definition().into()).or_default();
            // The uses in a nested SELECT are those of the view whose text has it.
            whole.uses.append(&mut own.uses);
            if view.outer_view.is_none() {
                let basis = self.basis(&[&view.name]).names().map(Into::into).collect();
                *whole = ViewLineage { basis, uses: core::mem::take(&mut whole.uses), ..own };
            }
        }
        for event_type in upcasters.converted_types() {
            let ends = upcasters.ends(event_type).into_iter().chain([event_type.as_str()]);
            lineage.upcast_types.insert(event_type.clone(), ends.map(Into::into).collect());
        }
        lineage
    }

    /// Returns the layout of the keys of a view.
    #[doc(hidden)]
    pub fn key_layout(&self, view: &str) -> KeyLayout {
        let ViewSet { all, derived, .. } = &self.views;
        let is_read = self.views.dependencies_of(&[view]);
        let mut layouts = vec![KeyLayout::default(); all.len()];
        for &index in derived.iter().filter(|index| is_read[**index]) {
            if let FoldStrategy::Query { sources, query, .. } = &all[index].fold {
                let source = |input: usize| {
                    (all[sources[input]].table.key_width(), layouts[sources[input]].clone())
                };
                layouts[index] = query.key_layout(&source);
            }
        }
        let index = all.iter().position(|it| it.name == view);
        index.map_or_default(|index| layouts.swap_remove(index))
    }

    /// Returns an engine with the same views, also those written in Rust, and no events.
    ///
    /// # Errors
    ///
    /// Returns an error if the definitions are invalid. This cannot happen once they were accepted.
    #[doc(hidden)]
    pub fn blank(&self) -> Result<Self, DefineError> {
        let mut engine = self.emptied()?;
        engine.views.settle();
        Ok(engine)
    }

    /// Returns a copy of an engine without events, whose log goes on after a position at which a
    /// stream has a version. Returns none if the engine has events.
    #[doc(hidden)]
    pub fn skipped_to(&self, position: Position, (stream, version): (&str, u64)) -> Option<Self> {
        let mut engine = (self.head() == Position::START).then(|| self.clone())?;
        let seen = DedupWindow::new(self.limits.duplicate_window);
        engine.log = Log::resumed(position, Epoch::default(), seen, [(stream.into(), version)], []);
        engine.timeline = Timeline::new(position);
        engine.views.retention_sweep.restore(position, EventTimeClock::default());
        Some(engine)
    }

    pub(crate) fn upcast_event(
        &self,
        event: &Event<'_>,
    ) -> Result<Option<UpcastEvent>, UpcastError> {
        self.views.upcasters.upcast(event)
    }

    /// Returns the mark of a stream as deciders read it, which is after the upcasters.
    pub(crate) fn upcast_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        let mark = self.log.stream_mark(stream, version)?;
        let upcasters = &self.views.upcasters;
        let records = mark.records ^ upcasters.identity;
        // An upcaster can read all of a record.
        let content = if upcasters.is_empty() { mark.content } else { records };
        Some(StreamMark { content, records, ..mark })
    }

    /// Returns the types that upcasters may give events of a type in the end.
    pub(crate) fn upcast_targets(&self, event_type: &str) -> Vec<&str> {
        self.views.upcasters.ends(event_type)
    }

    /// Returns the types from and to which each upcaster of [`Engine::upcast`] converts, in their order.
    #[doc(hidden)]
    pub fn rust_upcasters(&self) -> Vec<(String, String)> {
        self.rust_code.upcasters.iter().map(|it| (it.from.clone(), it.to.clone())).collect()
    }

    /// Returns the result of the upcaster of [`Engine::upcast`] that starts from an event's type.
    #[doc(hidden)]
    pub fn run_rust_upcaster(&self, event: &Event<'_>) -> Option<Result<String, String>> {
        let upcaster = self.rust_code.upcasters.iter().find(|it| it.from == event.event_type)?;
        Some(crate::upcast::run_code(&upcaster.code, event))
    }

    /// Returns true if it has views or upcasters beside those of its definitions.
    #[doc(hidden)]
    pub fn has_code(&self) -> bool {
        !self.rust_code.projectors.is_empty()
            || !self.rust_code.upcasters.is_empty()
            || self.absent_upcasters().next().is_some()
    }
}

impl ViewSet {
    /// Returns true for each view with one of these names, and for each view that they read.
    pub(crate) fn dependencies_of(&self, names: &[&str]) -> Vec<bool> {
        let mut is_in = vec![false; self.all.len()];
        for view in names.iter().filter_map(|name| self.index(name)) {
            is_in
                .iter_mut()
                .zip(self.dependencies(view))
                .for_each(|(is_in, is_read)| *is_in |= is_read);
        }
        is_in
    }
}

impl<'a> Dependencies<'a> {
    fn views(&self) -> impl Iterator<Item = &'a ViewState> {
        self.engine
            .views
            .all
            .iter()
            .zip(&self.is_in)
            .filter_map(|(view, is_in)| is_in.then_some(view))
    }

    fn tables(&self) -> impl Iterator<Item = &'a ViewState> {
        self.views().filter(|view| !view.is_derived())
    }

    /// Returns the names of the views. That of a view with nested SELECTs comes more than once.
    pub fn names(&self) -> impl Iterator<Item = &'a str> {
        self.views().map(ViewState::definition)
    }

    /// Returns true if an event of this type may change one of the views.
    pub fn reads(&self, event_type: &str) -> bool {
        let mut types = self.engine.views.upcasters.ends(event_type);
        types.push(event_type);
        // Every event moves the clock by which rows are retained.
        self.tables().any(|view| {
            view.table.retention.is_some() || types.iter().any(|name| view.clauses(name).is_some())
        })
    }

    /// Returns the name of a view that has outgrown its budget, if there is one.
    pub fn failed(&self) -> Option<&'a str> {
        self.views().find(|view| view.failure.is_some()).map(ViewState::definition)
    }

    /// Returns each table view with the positions of all events that it has set aside.
    pub fn quarantine(&self) -> impl Iterator<Item = (&'a str, &'a [Position])> {
        self.tables().map(|view| (&*view.name, view.quarantine.positions()))
    }

    /// Returns the errors of the derived views, each after the name of its view and its key.
    pub fn errors(&self) -> impl Iterator<Item = (&'a str, &'a Key, &'a EvaluateError)> {
        let queries = self.views().filter_map(|view| match &view.fold {
            FoldStrategy::Query { query, .. } => Some((view.definition(), query)),
            _ => None,
        });
        queries.flat_map(|(name, query)| query.errors().map(move |(key, error)| (name, key, error)))
    }

    /// Returns the keys that events have named in the table views, with or without a row, each after
    /// the name of its view.
    pub fn keys(&self) -> impl Iterator<Item = (&'a str, Key)> {
        let dictionary = &self.engine.views.dictionary;
        self.tables().flat_map(move |view| {
            let key = move |slot| (&*view.name, dictionary.values(view.table.key(slot)));
            (0..view.table.slots()).map(key)
        })
    }

    /// Returns the streams behind the key of an error, or none if they are not known. The key of an
    /// error is made of the keys of its source rows, or of the values of its group.
    pub fn streams_of(&self, key: &[Value]) -> Option<Vec<String>> {
        if self.engine.views.deferred.is_some() {
            let mut whole = self.engine.clone();
            whole.build_past(usize::MAX);
            let basis = Dependencies { engine: &whole, is_in: self.is_in.clone() };
            return whole.failure().is_none().then(|| basis.streams_of(key))?;
        }
        let mut streams = Vec::new();
        for view in self.tables() {
            for part in key.windows(view.table.key_width().max(1)) {
                let slot = view.table.find_values(part, &self.engine.views.dictionary);
                if let Some(slot) = slot.filter(|slot| view.table.row(*slot).is_some()) {
                    streams.extend(self.writers(view, slot)?);
                }
            }
        }
        if streams.is_empty() {
            streams = self.named_streams(key);
        }
        (!streams.is_empty()).then_some(streams)
    }

    /// Returns the streams whose events wrote a row. If it is older than the engine's first event,
    /// only its key can tell.
    fn writers(&self, view: &ViewState, slot: Slot) -> Option<Vec<String>> {
        let Engine { log, timeline, views, .. } = self.engine;
        let mut streams = Vec::new();
        for (event, before, _) in view.table.row_history(slot) {
            streams.push(log.get(timeline.position_of(event))?.subject.to_string());
            if before.is_none() {
                return Some(streams);
            }
        }
        let named = self.named_streams(&views.dictionary.values::<Key>(view.table.key(slot)));
        (!named.is_empty()).then(|| [streams, named].concat())
    }

    fn named_streams(&self, key: &[Value]) -> Vec<String> {
        // Some of the values may name streams that it has forgotten.
        if self.engine.log.is_window() {
            return Vec::new();
        }
        let stream = |value: &Value| match value {
            Value::Text(name) if self.engine.log.version(name) > 0 => Some(name.to_string()),
            _ => None,
        };
        key.iter().filter_map(stream).collect()
    }
}
