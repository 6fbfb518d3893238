//! Warnings about views whose rows are missing, or may not be what their author meant.
//!
//! Most checks search the definitions for a pattern: numbers that are compared as texts, or
//! spellings and operators that mean something else in `PostgreSQL`. Columns need not declare
//! types, so a sample of rows or events shows which kinds of values the operands have.

mod operands;
mod operators;
mod spellings;
mod text_numbers;

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use crate::engine::{Engine, FoldStrategy, ViewState};
use crate::{OverBudget, Position, Timestamp, Value};

/// The number of rows that are looked at.
const SAMPLED_ROWS: usize = 1_000;

/// A warning about a view.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// The name of the view.
    pub view: String,
    /// The fault, or the suspicion of one.
    pub concern: WarningKind,
}

/// The content of a [`Warning`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum WarningKind {
    /// The view has outgrown its budget.
    Failed(OverBudget),
    /// An event that is dated far ahead has moved the clock of `retain`.
    FarAhead {
        /// The position of the event.
        position: Position,
        /// Its id, if the event is kept.
        id: Option<String>,
        /// Its time.
        time: Timestamp,
    },
    /// A column has numbers as texts, and the view compares or sorts them as texts.
    NumberAsText {
        /// The column.
        column: String,
        /// One of its values.
        example: String,
    },
    /// The rows come from a snapshot without events, and results were corrected since.
    Outdated,
    /// The view has a spelling that means something else in `PostgreSQL`.
    OtherMeaning {
        /// The meaning of the spelling here, and the form to write instead.
        advice: &'static str,
    },
    /// An upcaster has such a spelling. That concerns all table views, and the warning names the first.
    OtherMeaningInUpcaster {
        /// The type of event that it converts.
        from: String,
        /// The meaning of the spelling here, and the form to write instead.
        advice: &'static str,
    },
    /// The struct of a view in Rust has values that its rows cannot hold.
    RustType {
        /// The field, the reason, and what to write instead.
        problem: String,
    },
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let view = &self.view;
        match &self.concern {
            WarningKind::Failed(reason) => write!(f, "the view `{view}` has failed: {reason}"),
            WarningKind::FarAhead { position, id, time } => {
                write!(f, "view `{view}`, retain: the event at {position}")?;
                if let Some(id) = id {
                    write!(f, " (id `{id}`)")?;
                }
                write!(
                    f,
                    " is dated {time}, far ahead of the others. It removed all earlier rows, and no row \
                     leaves by time until events are later than that"
                )
            }
            WarningKind::NumberAsText { column, example } => write!(
                f,
                "view `{view}`: `{column}` has numbers as texts, such as '{example}', and they are compared as \
                 texts; write CAST(… AS DECIMAL) around the value"
            ),
            WarningKind::Outdated => write!(
                f,
                "view `{view}`: its rows come from a snapshot of a release that had wrong results for some \
                 of its expressions or upcasters; read the events again to be sure"
            ),
            WarningKind::RustType { problem } => write!(f, "view `{view}`: {problem}"),
            WarningKind::OtherMeaning { advice } => {
                write!(f, "view `{view}`: unlike in PostgreSQL, {advice}")
            }
            WarningKind::OtherMeaningInUpcaster { from, advice } => {
                write!(f, "upcaster `{from}`: unlike in PostgreSQL, {advice}")
            }
        }
    }
}

impl Engine {
    /// Returns the warnings about all views. [`Engine::unmatched`] has misspelt names.
    ///
    /// There is one when:
    ///
    /// - A view has failed.
    /// - A future-dated event has emptied a view with `retain`. The event must be over a year ahead, or ahead by more
    ///   than the retention time while most later events are dated before it.
    /// - A view sorts numeric strings, or tests them against a number with `=`. The check samples the first 1,000 rows.
    /// - Rows come from a snapshot that was written before their results were corrected.
    /// - The struct of a view written in Rust has values that its rows cannot hold.
    /// - An expression would mean something else in PostgreSQL.
    ///
    /// ```
    /// for warning in everview::engine::Engine::default().warnings() {
    ///     eprintln!("{warning}");
    /// }
    /// ```
    pub fn warnings(&self) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for view in self.views.all.iter().filter(|view| view.outer_view.is_none()) {
            let concerns = (view.failure.map(WarningKind::Failed).into_iter())
                .chain(self.far_ahead(view))
                .chain(view.is_outdated.then_some(WarningKind::Outdated))
                .chain(self.text_numbers(view))
                .chain(self.other_meanings(view))
                .chain(self.rust_types(view));
            warnings.extend(concerns.map(|concern| Warning { view: view.name.clone(), concern }));
        }
        if let Some(view) = self.views().find(|view| !view.is_derived()) {
            let concerns = self.other_meanings_in_upcasters().into_iter();
            warnings.extend(concerns.map(|concern| Warning { view: view.name().into(), concern }));
        }
        warnings
    }

    /// Returns those warnings that concern Rust programs. They need no SQL, and are quickly found.
    #[doc(hidden)]
    pub fn rust_warnings(&self) -> Vec<Warning> {
        let of_views = self.views.all.iter().flat_map(|view| {
            let concerns = self.rust_types(view).into_iter();
            concerns.map(|concern| Warning { view: view.name.clone(), concern })
        });
        of_views.collect()
    }

    fn rust_types(&self, view: &ViewState) -> Vec<WarningKind> {
        let mut problems = Vec::new();
        if let FoldStrategy::Projector(projector) = &view.fold {
            problems = projector.notices();
            problems.extend(self.unset_subject(view));
        }
        let mut concerns: Vec<_> =
            problems.into_iter().map(|problem| WarningKind::RustType { problem }).collect();
        if self.views.all.iter().any(ViewState::has_typed_rows) {
            let mut basis = self.read_by(view).into_iter();
            if basis.any(ViewState::has_typed_rows) {
                concerns.extend(self.sorted_text_numbers(view));
            }
        }
        concerns
    }

    /// Returns a sentence if a `Projection` has a field `subject` that no event sets. Its author then
    /// most likely expects the name of the stream there.
    fn unset_subject(&self, view: &ViewState) -> Option<String> {
        let column = view.table.columns.iter().rposition(|name| name == "subject")?;
        let is_unset = |value: Value| value.is_null() || value == Value::text("");
        let is_never_set = view.table.columns[..column].contains(&"subject".into())
            && 0 < view.table.len()
            && self.first_values(view, column).all(is_unset);
        is_never_set.then(|| {
            "field `subject`: it is empty in all rows. For a field with the name of the stream, write a `TableView`"
                .into()
        })
    }

    /// Returns the sources of a view and of its nested SELECTs, and then the view itself.
    fn read_by<'a>(&'a self, view: &'a ViewState) -> Vec<&'a ViewState> {
        let own = self.views.all.iter().filter(|part| part.definition() == view.name);
        let sources = own.flat_map(|part| match &part.fold {
            FoldStrategy::Query { sources, .. } => sources.as_slice(),
            FoldStrategy::Declared(_)
            | FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_) => &[],
        });
        sources.map(|source| &self.views.all[*source]).chain([view]).collect()
    }

    /// Returns the first values of each column with this name that a view reads or has.
    fn samples<'a>(
        &'a self,
        views: &'a [&ViewState],
        column: &'a str,
    ) -> impl Iterator<Item = Vec<Value>> {
        views.iter().filter_map(move |source| {
            let mut names = source.table.columns.iter();
            let column = names.position(|name| name.eq_ignore_ascii_case(column))?;
            // The labels of an enum have their own order, also if they are digits.
            let is_enum = source.fold.enums().get(column).is_some_and(Option::is_some);
            (!is_enum).then(|| self.first_values(source, column).collect())
        })
    }

    pub(crate) fn first_values<'a>(
        &'a self,
        view: &'a ViewState,
        column: usize,
    ) -> impl Iterator<Item = Value> {
        let rows = view.table.rows().take(SAMPLED_ROWS).filter_map(|(.., row)| row);
        rows.map(move |row| self.views.dictionary.value(row[column]))
    }

    fn far_ahead(&self, view: &ViewState) -> Option<WarningKind> {
        let micros = view.table.retention.as_ref()?.limits().0?;
        let (position, time) = self.views.retention_sweep.far_ahead(micros, &self.log)?;
        let id = self.log.get(position).map(|event| event.id.into_owned());
        Some(WarningKind::FarAhead { position, id, time })
    }
}
