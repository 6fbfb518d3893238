//! The view that the builder edits: its preview, and keeping it.
//!
//! A preview is folded in a fork of the engine that is shown. So it is never among the session's
//! views or definitions, and nothing has to be undone when the builder is left.

use everview_core::{DefineError, Engine};
use everview_protocol::session::{
    ChartQuery, Reply, Sort, ViewEdit, ViewPreview, ViewProblem, ViewQuery,
};
use everview_sync::definitions::{self, sources};

use super::{FOLD_STEP_EVENTS, Session};
use crate::model::view_edit::{applied, located};
use crate::worker::chart::chart;
use crate::worker::grid::Grid;
use crate::worker::rows::summaries;

/// The number of rows in a preview.
const ROWS: u32 = 100;

/// The reason why a view has no preview although it is valid.
const READS_CODE: &str = "it reads a view from the application’s code, which is left out here";

/// An engine with the edited view.
pub(super) struct Preview {
    engine: Engine,
    basis: PreviewBasis,
    /// The request that waits for the rows.
    waiting: Option<PreviewRequest>,
}

/// The inputs of a preview. While they stay, its engine only takes the new events.
#[derive(PartialEq, Eq)]
struct PreviewBasis {
    edit: ViewEdit,
    generation: u32,
    rewinds: u32,
}

struct PreviewRequest {
    id: u32,
    sort: Option<Sort>,
}

/// The reason why an edited view has no engine.
enum PreviewError {
    Problem(ViewProblem),
    Impossible(String),
}

impl From<PreviewError> for Reply {
    fn from(error: PreviewError) -> Self {
        match error {
            PreviewError::Problem(problem) => Self::Preview(Err(problem)),
            PreviewError::Impossible(reason) => Self::Impossible(reason),
        }
    }
}

impl Session {
    /// Replies with the rows of an edited view at the playhead, once they are folded.
    pub(super) fn preview(&mut self, id: u32, edit: ViewEdit, sort: Option<Sort>) {
        let basis = PreviewBasis { edit, generation: self.generation, rewinds: self.rewinds };
        let known = self.end_preview().filter(|it| it.basis == basis);
        match known.map_or_else(|| self.fork_with(&basis.edit), |it| Ok(it.engine)) {
            Ok(engine) => {
                let waiting = Some(PreviewRequest { id, sort });
                self.preview = Some(Box::new(Preview { engine, basis, waiting }));
            }
            Err(error) => self.reply(id, error.into()),
        }
    }

    /// Takes the preview, and ends the request that waits for it.
    pub(super) fn end_preview(&mut self) -> Option<Box<Preview>> {
        let mut preview = self.preview.take()?;
        if let Some(PreviewRequest { id, .. }) = preview.waiting.take() {
            self.reply(id, Reply::Done);
        }
        Some(preview)
    }

    /// Folds the preview until `is_due` returns true. Returns true if there is more to do.
    pub(super) fn fold_preview(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        let Some(preview) = self.preview.as_deref_mut().filter(|it| it.waiting.is_some()) else {
            return false;
        };
        while preview.engine.building().is_some() && preview.engine.failure().is_none() {
            if is_due() {
                return true;
            }
            preview.engine.build_step(FOLD_STEP_EVENTS);
        }
        if let Some(PreviewRequest { id, sort }) = preview.waiting.take() {
            let rows = preview.rows(self.fork_set.engine(), sort);
            self.reply(id, rows.map_or_else(Reply::from, |it| Reply::Preview(Ok(it.into()))));
        }
        false
    }

    /// Adds an edited view to the session's views, or replies with the draft that has it.
    pub(super) fn keep_view(&mut self, id: u32, edit: &ViewEdit) {
        // Without the log the view cannot be compiled here, and the draft's dry run does that.
        let checked =
            if self.absence().is_some() { Ok(()) } else { self.fork_with(edit).map(drop) };
        match checked.and_then(|()| self.definitions_with(edit)) {
            Err(error) => self.reply(id, error.into()),
            Ok(text) if edit.draft.is_some() => self.reply(id, Reply::Definitions(text)),
            Ok(text) => {
                let reply = self.define(text);
                self.reply_when_built(id, reply);
            }
        }
    }

    fn definitions_with(&self, edit: &ViewEdit) -> Result<String, PreviewError> {
        let root = self.fork_set.root();
        let mut shown = root.absent_views().to_vec();
        shown.extend(root.rust_views().map(|view| view.name().to_owned()));
        let of_node = self.mode.remote().into_iter().flat_map(|it| &it.playhead().views);
        shown.extend(of_node.map(|view| view.name.clone()));
        let definitions = edit.draft.as_deref().unwrap_or_else(|| self.definitions());
        applied(edit, definitions, &shown).map_err(PreviewError::Problem)
    }

    /// Returns a fork of the engine that is shown, which has begun to build the edited view.
    fn fork_with(&mut self, edit: &ViewEdit) -> Result<Engine, PreviewError> {
        let parsed = definitions::parse(&self.definitions_with(edit)?)
            .map_err(|error| PreviewError::Problem(ViewProblem::Elsewhere(error.to_string())))?;
        let mut fork = self.fork_set.engine_mut().fork(&[]).map_err(impossible)?;
        // A what-if leaves out the views that a page's code folds.
        fork.expect_rust_views(self.fork_set.root().rust_views().map(|it| it.name().to_owned()));
        fork.begin_define(&parsed).map_err(|error| problem(edit, &error, &fork))?;
        Ok(fork)
    }
}

impl Preview {
    /// Returns the view at the playhead of the engine that is shown.
    fn rows(&mut self, shown: &Engine, sort: Option<Sort>) -> Result<ViewPreview, PreviewError> {
        let Self { engine, basis: PreviewBasis { edit, .. }, .. } = self;
        if let Some(error) = engine.failure() {
            return Err(impossible(error));
        }
        if let Some(error) = engine.build_error() {
            return Err(problem(edit, error, engine));
        }
        if engine.head() < shown.head() {
            engine.read_stored(&shown.store(engine.head())).map_err(impossible)?;
        }
        engine.seek(shown.position());
        let view = edit.name.clone();
        let column = sort.as_ref().map(|sort| sort.column.clone());
        let chart = chart(engine, &ChartQuery { view: view.clone(), column });
        let query = ViewQuery { view, sort, filter: String::new(), first: 0, count: ROWS };
        let rows = Grid::default().page(engine, &query, String::new());
        let summary = summaries(engine).into_iter().find(|it| it.name == edit.name);
        let unmatched = sources::unmatched(engine).into_iter().filter(|it| it.view == edit.name);
        Ok(ViewPreview {
            rows: rows.ok_or_else(|| impossible(READS_CODE))?,
            chart,
            refused: summary.map_or(0, |it| it.troubles),
            misspelt: unmatched.map(|it| it.to_string()).collect(),
        })
    }
}

fn problem(edit: &ViewEdit, error: &DefineError, engine: &Engine) -> PreviewError {
    PreviewError::Problem(located(edit, error, engine.log()))
}

fn impossible(reason: impl std::fmt::Display) -> PreviewError {
    PreviewError::Impossible(reason.to_string())
}
