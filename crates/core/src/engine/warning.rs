//! Warnings about views whose rows are missing, or may not be what their author meant.

mod text_numbers;

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use super::{Engine, ViewState};
use crate::{OverBudget, Position, Timestamp};

/// A warning about a view.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// The name of the view.
    pub view: String,
    /// The fault, or the suspicion of one.
    pub concern: Concern,
}

/// The content of a [`Warning`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Concern {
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
    /// The view compares a column with a number, and the column has texts that are none.
    TextBesideNumber {
        /// The column.
        column: String,
        /// One of these texts.
        example: String,
    },
    /// The rows come from a snapshot without events, and comparisons were corrected since.
    Outdated,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let view = &self.view;
        match &self.concern {
            Concern::Failed(reason) => write!(f, "the view `{view}` has failed: {reason}"),
            Concern::FarAhead { position, id, time } => {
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
            Concern::NumberAsText { column, example } => write!(
                f,
                "view `{view}`: `{column}` has numbers as texts, such as '{example}', and they are compared as \
                 texts; write CAST(… AS DECIMAL) around the value"
            ),
            Concern::TextBesideNumber { column, example } => write!(
                f,
                "view `{view}`: `{column}` is compared with a number, but has texts such as '{example}', which \
                 count as greater than every number; CAST(… AS DECIMAL) refuses them"
            ),
            Concern::Outdated => write!(
                f,
                "view `{view}`: its rows come from a snapshot of a release that compared dates with moments \
                 and texts with numbers wrongly; read the events again to be sure"
            ),
        }
    }
}

impl Engine {
    /// Returns the warnings about all views. [`Engine::unmatched`] has misspelt names.
    ///
    /// ```
    /// for warning in everview_core::Engine::default().warnings() {
    ///     eprintln!("{warning}");
    /// }
    /// ```
    pub fn warnings(&self) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for view in self.views.all.iter().filter(|view| view.outer_view.is_none()) {
            let concerns = (view.failure.map(Concern::Failed).into_iter())
                .chain(self.far_ahead(view))
                .chain(view.is_outdated.then_some(Concern::Outdated))
                .chain(self.text_numbers(view));
            warnings.extend(concerns.map(|concern| Warning { view: view.name.clone(), concern }));
        }
        warnings
    }

    fn far_ahead(&self, view: &ViewState) -> Option<Concern> {
        let micros = view.table.retention.as_ref()?.limits().0?;
        let (position, time) = self.views.retaining.far_ahead(micros, &self.log)?;
        let id = self.log.get(position).map(|event| event.id.into_owned());
        Some(Concern::FarAhead { position, id, time })
    }
}
