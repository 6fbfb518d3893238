//! Compiles definitions into views, and replaces the views of a running engine.
//!
//! Folding a long log again takes time, so views are not changed in place. A second [`ViewSet`] is
//! built in steps while the current one serves reads:
//!
//! 1. This file compiles the upcasters, the views in Rust, the table views, and then each derived
//!    view after its sources. Each nested SELECT becomes a hidden view.
//! 2. [`build`] folds the log into the table views that are new or changed.
//! 3. [`backfill`] computes the new derived views from the rows of their sources.
//! 4. The two sets are swapped at the same playhead. Replaced tables are retained for
//!    [`Engine::undo_define`].
//!
//! [`dependencies`] finds all views that a view reads. On a follower, [`absent_views`] leaves out
//! the views that need Rust code which only the server has.
//!
//! Invariants:
//!
//! - Invalid definitions change nothing.
//! - Appends and rewinds during a build reach both sets, so the new views fit the log at the swap.
//! - Both sets share one dictionary. So an unchanged view hands its table over, and is not folded
//!   again.

mod absent_views;
pub(super) mod backfill;
pub(super) mod build;
pub(super) mod dependencies;
pub(super) mod expressions;
pub(super) mod nested_columns;
mod outline;

use alloc::borrow::Borrow;
use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{
    AnyProjector, BatchProjector, Engine, FoldStrategy, Quarantine, RegisteredProjector,
    RetentionSweep, RustCode, ViewSet, ViewState,
};
use crate::collections::sort;
use crate::projection::DeclaredProjection;
use crate::query::{ReferenceCache, SecondaryIndex};
use crate::sql::{InnerSelect, MAX_COLUMNS, SourceKind, parse_select, parse_select_over};
use crate::table::{RetentionQueue, Table};
use crate::upcast::{InvalidUpcaster, RustUpcaster, Upcasters};
use crate::{
    DefineError, DefineProblem, Definitions, Event, IndexDefinition, SqlError, SqlProblem,
    ViewDefinition, dataflow,
};

impl Engine {
    /// Replaces the declared views, and folds the log into those that are new or changed. Views
    /// written in Rust stay. [`Engine::begin_define`] does this in steps while the current views
    /// stay in use.
    ///
    /// You can change derived views even after restoring a snapshot without events. Subscribers receive the net
    /// difference between the old and new rows.
    ///
    /// # Errors
    ///
    /// Returns an error if a definition is invalid, or if a view outgrows its budget
    /// ([`Engine::build_error`]). The engine then keeps its views.
    pub fn define(&mut self, definitions: &Definitions) -> Result<(), DefineError> {
        self.begin_define(definitions)?;
        self.build(usize::MAX);
        if let Some(error) = self.build_error.take() {
            return Err(error);
        }
        let defined = self.check_defined();
        if defined.is_err() {
            self.cancel_define();
        }
        defined
    }

    /// Returns an error if a part of the log could not be read back for the views.
    pub(super) fn check_defined(&self) -> Result<(), DefineError> {
        self.log.check().map_err(|problem| error("", "log", problem))
    }

    pub(crate) fn add_projector(
        &mut self,
        name: &str,
        projector: Rc<dyn AnyProjector>,
    ) -> Result<(), DefineError> {
        self.add_registered(name, RegisteredProjector::Each(projector))
    }

    /// Adds a view that is written in Rust, and folds the log into it up to the playhead.
    ///
    /// # Errors
    ///
    /// Returns an error if there is already a view with this name. Nothing is changed then.
    pub fn register_batched(
        &mut self,
        name: &str,
        projector: impl BatchProjector + 'static,
    ) -> Result<(), DefineError> {
        match projector.into_direct() {
            Ok(direct) => self.add_projector(name, direct.0),
            Err(projector) => {
                self.add_registered(name, RegisteredProjector::Batched(Rc::new(projector)))
            }
        }
    }

    fn add_registered(
        &mut self,
        name: &str,
        registered: RegisteredProjector,
    ) -> Result<(), DefineError> {
        let mut rust_code = self.rust_code.clone();
        rust_code.projectors.push((name.to_string(), registered));
        loop {
            let Err(error) = self.rebuild(rust_code.clone()) else { return Ok(()) };
            // The views that were waiting may be for an earlier projector, and must not keep this one out.
            match self.definitions.view(&error.view) {
                Some(ViewDefinition::Query(sql))
                    if error.view != name
                        && self.views.absent.contains(&error.view)
                        && rust_code.misfits.iter().all(|(known, _)| *known != error.view) =>
                {
                    rust_code.misfits.push((error.view, sql.clone()));
                }
                _ => return Err(error),
            }
        }
    }

    /// Adds an upcaster that is written in Rust. It converts events of type `from` to type `to`: it
    /// returns their new data as JSON text, or a message if it cannot. The log is folded again into
    /// the views that read such events.
    ///
    /// The upcaster must be a pure function, so that the same event always gives the same data.
    ///
    /// # Errors
    ///
    /// Returns an error if the upcasters no longer lead from one version to the next. Nothing is
    /// changed then.
    pub fn upcast(
        &mut self,
        from: &str,
        to: &str,
        upcaster: impl Fn(&Event<'_>) -> Result<String, String> + 'static,
    ) -> Result<(), DefineError> {
        let mut rust_code = self.rust_code.clone();
        let from = from.to_string();
        let to = to.to_string();
        let code = Rc::new(upcaster);
        rust_code.upcasters.push(RustUpcaster { from, to, code });
        self.rebuild(rust_code)
    }

    /// Adds the indexes from [`Engine::add_index`] to the views.
    pub(super) fn add_indexes(&mut self) {
        for index in &self.indexes {
            // An index of a view that no longer exists is dropped.
            let _ = self.views.add_index(index);
        }
    }
}

impl RegisteredProjector {
    /// Returns its columns, the number of those that are the key, and the way in which the view is
    /// computed.
    fn begin(&self) -> (Vec<String>, usize, FoldStrategy) {
        match self {
            Self::Each(projector) => {
                let fold = FoldStrategy::Projector(Rc::clone(projector));
                (projector.columns(), projector.key_columns(), fold)
            }
            Self::Batched(projector) => {
                let mut columns = projector.key();
                let key_columns = columns.len();
                columns.extend(projector.columns());
                (columns, key_columns, FoldStrategy::Batched(Rc::clone(projector)))
            }
        }
    }
}

impl ViewSet {
    /// Compiles the views of definitions and those that are written in Rust.
    pub(super) fn compile(
        &mut self,
        definitions: &Definitions,
        rust_code: &RustCode,
    ) -> Result<(), DefineError> {
        if let Some(interpreter) = rust_code.interpreter {
            return (interpreter.compile)(self, definitions, rust_code);
        }
        debug_assert_eq!(*definitions, Definitions::default());
        self.add_rust_code(rust_code, Upcasters::of_code(&rust_code.upcasters))
    }

    #[inline(never)]
    fn add_rust_code(
        &mut self,
        rust_code: &RustCode,
        upcasters: Result<Upcasters, InvalidUpcaster>,
    ) -> Result<(), DefineError> {
        self.upcasters =
            upcasters.map_err(|InvalidUpcaster { from, wrong: (place, problem) }| {
                error("", &format!("upcasters.{from}{place}"), problem)
            })?;
        for (name, registered) in &rust_code.projectors {
            let (columns, key_columns, fold) = registered.begin();
            self.add(name, key_columns, Table::new(columns, key_columns), fold)?;
        }
        Ok(())
    }

    pub(super) fn compile_definitions(
        &mut self,
        definitions: &Definitions,
        rust_code: &RustCode,
    ) -> Result<(), DefineError> {
        self.interpreter = Some(&super::INTERPRETER);
        let in_rust = rust_code.upcasters.iter().chain(rust_code.absent_upcasters(definitions));
        let in_rust: Vec<_> = in_rust.cloned().collect();
        self.add_rust_code(rust_code, Upcasters::compile(&definitions.upcasters, &in_rust))?;
        self.absent = rust_code.absent_views(definitions);
        let mut queries = Vec::new();
        for (name, definition) in &definitions.views {
            match definition {
                ViewDefinition::Table(table) => {
                    let declared = DeclaredProjection::compile(
                        name,
                        table,
                        &mut self.paths,
                        &mut self.dictionary,
                    )?;
                    let retention = RetentionQueue::new(table.retain);
                    let mut table = Table::new(declared.columns.clone(), declared.key_width());
                    table.retention = retention;
                    self.add(name, declared.key_columns, table, FoldStrategy::Declared(declared))?;
                }
                ViewDefinition::Query(_) if self.absent.contains(name) => {}
                ViewDefinition::Query(sql) => queries.push((name.as_str(), sql.as_str())),
            }
        }
        self.add_queries(&queries)?;
        let order = |name: &str| definitions.views.iter().position(|(known, _)| known == name);
        self.list_by(|name| order(name).map_or(0, |index| index + 1));
        for index in &definitions.indexes {
            if !self.absent.contains(&index.view) {
                self.add_index(index)?;
            }
        }
        self.retention_sweep = RetentionSweep::of(&self.all);
        Ok(())
    }

    pub(super) fn add(
        &mut self,
        name: &str,
        key_columns: usize,
        table: Table,
        fold: FoldStrategy,
    ) -> Result<(), DefineError> {
        if self.index(name).is_some() {
            return Err(error(name, "name", DefineProblem::SameView));
        }
        // A derived view is checked when its names are bound.
        let found = table.columns.len();
        let limit = MAX_COLUMNS;
        if found > limit && !matches!(fold, FoldStrategy::Query { .. }) {
            return Err(error(name, "columns", DefineProblem::TooManyColumns { limit, found }));
        }
        if self.all.len() == usize::from(u16::MAX) {
            return Err(error(name, "name", DefineProblem::TooManyViews));
        }
        let shown = if key_columns == table.key_width() { key_columns } else { 0 };
        let indexes = vec![SecondaryIndex::new("key".into(), (0..shown).collect(), false)];
        self.all.push(ViewState {
            name: name.to_string(),
            key_columns,
            table,
            fold,
            indexes,
            references: ReferenceCache::default(),
            quarantine: Quarantine::default(),
            is_elsewhere: false,
            outer_view: None,
            bytes: 0,
            failure: None,
            is_outdated: false,
            gaps: super::diagnostics::stale::ViewGaps::default(),
        });
        Ok(())
    }

    /// Adds an index, unless the view already has it.
    pub(super) fn add_index(&mut self, index: &IndexDefinition) -> Result<(), DefineError> {
        let IndexDefinition { view: name, columns, is_unique } = index;
        let Some(view) = self.all.iter_mut().find(|view| view.name == *name) else {
            let known: Vec<&str> = self.all.iter().map(|view| view.name.as_str()).collect();
            let problem = DefineProblem::UnknownView { name: name.clone(), known: listed(&known) };
            return Err(error(name, "indexes", problem));
        };
        let known = &view.table.columns;
        let unknown = |column: &str| {
            let problem =
                DefineProblem::UnknownColumn { name: column.to_string(), known: listed(known) };
            error(name, "indexes", problem)
        };
        let number = |column: &String| {
            known.iter().position(|known| known == column).ok_or_else(|| unknown(column))
        };
        let numbers = columns.iter().map(number).collect::<Result<Vec<_>, _>>()?;
        if numbers.is_empty() {
            return Err(error(name, "indexes", DefineProblem::NoColumn));
        }
        let index = SecondaryIndex::new(columns.join(", "), numbers, *is_unique);
        if !view.indexes.iter().any(|known| known.is_same(&index)) {
            view.indexes.push(index);
        }
        Ok(())
    }

    /// Adds the derived views, each after its sources.
    #[inline(never)]
    pub(super) fn add_queries(&mut self, queries: &[(&str, &str)]) -> Result<(), DefineError> {
        self.dataflow = Some(&super::DATAFLOW);
        let mut waiting = queries
            .iter()
            .map(|&(name, sql)| {
                let selects = parse_select(sql).map_err(|problem| error(name, "sql", problem))?;
                let read = selects.iter().flat_map(|select| dataflow::sources(&select.statement));
                let sources = read.filter_map(|(reads, offset)| match reads {
                    SourceKind::View(view) => Some((view.clone(), offset)),
                    SourceKind::Inner(_) | SourceKind::Nothing => None,
                });
                Ok(PendingDerivedView { name, sql, sources: sources.collect(), chain: 0 })
            })
            .collect::<Result<Vec<_>, DefineError>>()?;
        measure_chains(&mut waiting)?;
        sort::sort(&mut waiting, |a, b| a.chain.cmp(&b.chain));
        while !waiting.is_empty() {
            let before = waiting.len();
            let mut still = Vec::new();
            for query in waiting {
                if query.sources.iter().all(|(source, _)| self.defined(source).is_some()) {
                    self.add_query(&query)?;
                } else {
                    still.push(query);
                }
            }
            waiting = still;
            if waiting.len() == before {
                return Err(self.unresolved(&waiting));
            }
        }
        Ok(())
    }

    /// Adds a derived view, after the views of its nested SELECTs.
    fn add_query(&mut self, waiting: &PendingDerivedView<'_>) -> Result<(), DefineError> {
        let mut views: Vec<(String, Vec<String>)> = Vec::new();
        for (name, _) in &waiting.sources {
            if let Some(index) = self.defined(name)
                && views.iter().all(|(known, _)| known != name)
            {
                views.push((name.clone(), self.all[index].table.columns.to_vec()));
            }
        }
        let selects = parse_select_over(waiting.sql, views)
            .map_err(|problem| error(waiting.name, "sql", problem))?;
        let mut inner: Vec<usize> = Vec::new();
        for InnerSelect { name, statement } in &selects {
            let source = |(reads, _): (&SourceKind, usize)| match reads {
                SourceKind::View(view) => self.defined(view),
                SourceKind::Inner(number) => inner.get(*number).copied(),
                SourceKind::Nothing => None,
            };
            let sources: Vec<usize> = dataflow::sources(statement).filter_map(source).collect();
            let shape = |index: &usize| self.all[*index].shape();
            let mut shapes: Vec<_> = sources.iter().map(shape).collect();
            if sources.is_empty() {
                shapes.push(dataflow::SourceShape::default());
            }
            let (mut query, columns) = dataflow::bind(statement, &shapes, &mut self.dictionary)
                .map_err(|problem| error(waiting.name, "sql", problem))?;
            query.limit_ranks(&selects, inner.len(), &columns);
            let mut table = Table::new(columns, query.key_width());
            query.begin(&mut table, &mut self.dictionary);
            let index = self.all.len();
            self.derived.push(index);
            let fold =
                FoldStrategy::Query { sources, query: Box::new(query), code: &super::DATAFLOW };
            if inner.len() + 1 == selects.len() {
                self.add(waiting.name, 0, table, fold)?;
            } else {
                let name = format!("{} › {name} {}", waiting.name, inner.len() + 1);
                self.add(&name, 0, table, fold)?;
                self.all[index].outer_view = Some(waiting.name.to_string());
            }
            inner.push(index);
        }
        Ok(())
    }

    /// Returns the index of the view that is defined under this name. Nested SELECTs are not found.
    fn defined(&self, name: &str) -> Option<usize> {
        self.all.iter().position(|view| view.name == name && view.outer_view.is_none())
    }

    /// Returns the error for queries whose sources are missing: one does not exist, or the queries
    /// read each other.
    fn unresolved(&self, waiting: &[PendingDerivedView<'_>]) -> DefineError {
        let find = |name: &str| waiting.iter().find(|query| query.name == name);
        let refused = |query: &PendingDerivedView<'_>, offset, problem| {
            error(query.name, "sql", SqlError { offset, problem })
        };
        for query in waiting {
            let is_unknown = |name: &str| self.defined(name).is_none() && find(name).is_none();
            if let Some((name, offset)) = query.sources.iter().find(|(name, _)| is_unknown(name)) {
                if crate::sql::changed_view(name).is_some() {
                    let construct =
                        "changes() in a view; put the time into the key of a table view";
                    return error(query.name, "sql", SqlError::unsupported(construct, *offset));
                }
                let others = waiting.iter().map(|query| query.name);
                let others = others.filter(|name| *name != query.name);
                let known = self.all.iter().filter(|view| view.outer_view.is_none());
                let known = known.map(|view| view.name.as_str()).chain(others);
                let known = listed(&known.collect::<Vec<_>>());
                let name = name.clone();
                return refused(query, *offset, SqlProblem::UnknownView { name, known });
            }
        }
        // Returns the first missing source of a query.
        let missing = |query: &PendingDerivedView<'_>| {
            let missing = query.sources.iter().find(|(name, _)| self.defined(name).is_none());
            missing.map_or((None, 0), |(name, offset)| (find(name), *offset))
        };
        let mut path = vec![&waiting[0]];
        while let (Some(next), _) = missing(path[path.len() - 1]) {
            let seen = path.iter().position(|query| query.name == next.name);
            path.push(next);
            if let Some(start) = seen {
                path.drain(..start);
                break;
            }
        }
        let names: Vec<&str> = path.iter().map(|query| query.name).collect();
        let problem = SqlProblem::Cycle { path: names.join(" → ") };
        refused(path[0], missing(path[0]).1, problem)
    }

    /// Sorts the views by `rank`, and updates the indexes by which they refer to each other.
    fn list_by(&mut self, rank: impl Fn(&str) -> usize) {
        let ranks: Vec<usize> = self.all.iter().map(|view| rank(view.definition())).collect();
        let order = sort::order(ranks.len(), &mut |a, b| ranks[a].cmp(&ranks[b]));
        let mut places = sort::order(order.len(), &mut |a, b| order[a].cmp(&order[b]));
        for view in &mut self.all {
            if let FoldStrategy::Query { sources, .. } = &mut view.fold {
                for source in sources {
                    *source = places[*source];
                }
            }
        }
        for index in &mut self.derived {
            *index = places[*index];
        }
        for old in 0..places.len() {
            while places[old] != old {
                let new = places[old];
                self.all.swap(old, new);
                places.swap(old, new);
            }
        }
    }
}

fn listed<T: Borrow<str>>(names: &[T]) -> String {
    if names.is_empty() { "none".into() } else { names.join(", ") }
}

/// A derived view that is not added yet.
struct PendingDerivedView<'a> {
    name: &'a str,
    sql: &'a str,
    /// The views that it reads, with their positions in the text.
    sources: Vec<(String, usize)>,
    /// The length of the longest chain of derived views that ends with this one. It is 0 if that is
    /// not known, as in a cycle.
    chain: usize,
}

/// The maximum number of derived views that a change may pass, one after the other.
const MAX_CHAIN: usize = 1_000;

/// Sets the length of each view's chain, and returns an error if one is too long.
fn measure_chains(waiting: &mut [PendingDerivedView<'_>]) -> Result<(), DefineError> {
    let by_name = sort::order(waiting.len(), &mut |a, b| waiting[a].name.cmp(waiting[b].name));
    let find = |(name, _): &(String, usize)| {
        let at = by_name.binary_search_by(|index| waiting[*index].name.cmp(name));
        at.ok().map(|at| by_name[at])
    };
    let mut readers = vec![Vec::new(); waiting.len()];
    let mut missing = vec![0_usize; waiting.len()];
    let mut ready = Vec::new();
    for (index, query) in waiting.iter().enumerate() {
        for source in query.sources.iter().filter_map(find) {
            readers[source].push(index);
            missing[index] += 1;
        }
        if missing[index] == 0 {
            ready.push(index);
        }
    }
    for chain in 1..=MAX_CHAIN {
        for index in core::mem::take(&mut ready) {
            waiting[index].chain = chain;
            for reader in &readers[index] {
                missing[*reader] -= 1;
                if missing[*reader] == 0 {
                    ready.push(*reader);
                }
            }
        }
    }
    let Some(last) = ready.first() else { return Ok(()) };
    Err(error(waiting[*last].name, "sql", DefineProblem::LongChain { limit: MAX_CHAIN }))
}

fn error(view: &str, place: &str, problem: impl Into<DefineProblem>) -> DefineError {
    DefineError { view: view.to_string(), place: place.to_string(), problem: problem.into() }
}
