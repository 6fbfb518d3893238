//! A person's work on a source: mappings, views, boards and bookmarks.
//!
//! The browser stores a [`Workspace`] for each source, apart from the cached events. A tab never
//! overwrites it. It sends a [`WorkspaceChange`], which is merged into the stored workspace item by
//! item, and then shows the result. An empty change reads the workspace and marks it as used.
//!
//! A node, a page and the simulation give definitions of their own, which may change. The person's
//! views there are the difference to those. For a file the whole text is the person's, since the
//! proposal for a newer file may lack the views that their tiles and queries read.

mod bookmark;
mod merge;
#[cfg(test)]
mod tests;

use everview_core::{DefineError, Definitions, Digest, Engine};
use everview_protocol::inquiry::playhead::playhead;
use everview_protocol::session::{ChosenMapping, Source};
use everview_sync::definitions::{self, sources};
use serde::{Deserialize, Serialize};

use crate::model::format::counted;
use crate::model::view_text::{declaration_of, view_names, with_view};
pub(super) use bookmark::{StoredBookmark, follow_events};
pub(super) use merge::{merge_boards, merge_definitions};

/// The version of a [`WorkspaceRecord`].
const VERSION: u32 = 1;

/// A person's work on a source.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Workspace {
    /// The confirmed mappings. Several files may need one each.
    pub(super) mappings: Vec<ChosenMapping>,
    /// The definitions; none while the source's are used.
    pub(super) definitions: Option<OwnDefinitions>,
    /// The boards as JSON; empty if there are none.
    pub(super) boards: String,
    /// The bookmarks, in order.
    pub(super) bookmarks: Vec<StoredBookmark>,
    /// The [`misfits`] with the events that the person saw last. A newer file asks only about others.
    pub(super) known_misfits: Vec<String>,
}

/// Definitions that a person has changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OwnDefinitions {
    /// The source's definitions, from which they were made; none for a file.
    pub(super) given: Option<String>,
    pub(super) text: String,
}

impl Workspace {
    /// Creates the workspace of a file with definitions and boards.
    pub(super) fn of_file(text: String, boards: String) -> Self {
        Self { definitions: Some(OwnDefinitions { given: None, text }), boards, ..Self::default() }
    }

    /// Returns the person's definitions, while the source gives these.
    pub(super) fn definitions_for(&self, given: &str, notices: &mut Vec<String>) -> String {
        match &self.definitions {
            None => given.into(),
            Some(OwnDefinitions { given: None, text }) => text.clone(),
            Some(OwnDefinitions { given: Some(before), text }) => {
                merge_definitions(before, given, text, notices)
            }
        }
    }

    /// Defines the views of a file's workspace, as far as they can be. Returns false if it has none.
    pub(super) fn define(&self, engine: &mut Engine, problems: &mut Vec<String>) -> bool {
        let define = |own: &OwnDefinitions| {
            definable(own.text.clone(), &mut |parsed| engine.define(parsed), problems)
        };
        self.definitions.as_ref().and_then(define).is_some()
    }

    /// Defines its views for the events of a file, and returns what does not fit these.
    pub(super) fn try_on(&self, engine: &mut Engine) -> Vec<String> {
        let mut problems = Vec::new();
        if self.define(engine, &mut problems) {
            problems.extend(self.new_misfits(engine));
        }
        problems
    }

    /// Returns the [`misfits`] that the person has not seen yet.
    pub(super) fn new_misfits(&self, engine: &Engine) -> Vec<String> {
        let mut all = if self.definitions.is_some() { misfits(engine) } else { Vec::new() };
        all.retain(|misfit| !self.known_misfits.contains(misfit));
        all
    }

    /// Returns true if both have the same views, boards and bookmarks.
    pub(super) fn has_same_work(&self, other: &Self) -> bool {
        self.definitions == other.definitions
            && self.boards == other.boards
            && self.bookmarks == other.bookmarks
    }

    /// Returns its content in words, such as `4 views, 1 board`; empty if it has none.
    pub(super) fn summary(&self) -> String {
        let views = self.definitions.as_ref().map_or(0, |OwnDefinitions { given, text }| {
            let given = given.as_deref().unwrap_or_default();
            let is_own = |name: &&String| declaration_of(given, name) != declaration_of(text, name);
            view_names(text).iter().filter(is_own).count()
        });
        let counts = [
            (self.mappings.len(), "mapping"),
            (views, "view"),
            (merge::read_boards(&self.boards).map_or(0, |boards| boards.len()), "board"),
            (self.bookmarks.len(), "bookmark"),
        ];
        let present = counts.into_iter().filter(|(count, _)| 0 < *count);
        present.map(|(count, noun)| counted(count as u64, noun)).collect::<Vec<_>>().join(", ")
    }
}

/// Calls `define` with definitions, and again without each view that it refuses. Returns the text
/// that it has accepted.
pub(super) fn definable(
    mut text: String,
    define: &mut dyn FnMut(&Definitions) -> Result<(), DefineError>,
    problems: &mut Vec<String>,
) -> Option<String> {
    loop {
        let error = match definitions::parse(&text).map(|parsed| define(&parsed)) {
            Ok(Ok(())) => return Some(text),
            Ok(Err(error)) => error,
            Err(error) => {
                problems.push(format!("its definitions cannot be read: {error}"));
                return None;
            }
        };
        problems.push(error.to_string());
        let rest = with_view(&text, &error.view, None);
        if view_names(&text).len() <= view_names(&rest).len() {
            return None;
        }
        text = rest;
    }
}

/// Returns the names that the views read and no event has, and the views that refuse all events.
pub(super) fn misfits(engine: &Engine) -> Vec<String> {
    let lacking = sources::unmatched(engine).into_iter().filter(|it| it.events == 0);
    let lacking =
        lacking.map(|it| format!("view `{}` reads `{}`, which no event has", it.view, it.name));
    let refusing = playhead(engine).views.into_iter().filter(|it| it.rows == 0 && 0 < it.troubles);
    let refusing = refusing.map(|it| format!("view `{}` refuses all its events", it.name));
    let mut all: Vec<String> = lacking.chain(refusing).collect();
    all.sort();
    all.dedup();
    all
}

/// Returns the key under which the workspace of a source is stored. No file's name has a slash.
pub(super) fn key_of(source: &Source) -> String {
    let name = match source {
        Source::File { name, url: None } | Source::Server { url: name } => name.clone(),
        Source::File { url: Some(url), .. } => format!("url/{url}"),
        Source::Simulation { seed } => format!("simulation/{seed}"),
        Source::Scenario { text } => format!("scenario/{text}"),
    };
    Digest::of(name.as_bytes()).to_string()
}

/// The difference that one tab has made to a workspace.
#[derive(Debug, Clone)]
pub(super) struct WorkspaceChange {
    pub(super) source: Source,
    /// The definitions that the source gives.
    pub(super) given: String,
    /// The workspace before the change.
    pub(super) base: Workspace,
    /// The workspace after it.
    pub(super) own: Workspace,
    /// False if it only marks a stored workspace as used, so that a deleted one stays deleted.
    pub(super) may_create: bool,
}

impl WorkspaceChange {
    /// Returns the workspace to store. Each item that another tab has changed too gets a notice.
    pub(super) fn apply(
        &self,
        stored: Option<&Workspace>,
        notices: &mut Vec<String>,
    ) -> Option<Workspace> {
        let Self { base, own, .. } = self;
        let Some(stored) = stored else { return self.may_create.then(|| own.clone()) };
        let latest = |is_changed: bool| if is_changed { own } else { stored };
        Some(Workspace {
            mappings: latest(own.mappings != base.mappings).mappings.clone(),
            definitions: self.definitions(stored, notices),
            boards: merge_boards(&base.boards, &stored.boards, &own.boards, notices),
            bookmarks: bookmark::merge(&base.bookmarks, &stored.bookmarks, &own.bookmarks, notices),
            known_misfits: latest(own.known_misfits != base.known_misfits).known_misfits.clone(),
        })
    }

    fn definitions(&self, stored: &Workspace, notices: &mut Vec<String>) -> Option<OwnDefinitions> {
        if self.own.definitions == self.base.definitions {
            return stored.definitions.clone();
        }
        // The person was told about changes of the source's definitions when they were shown.
        let [base, stored, own] = [&self.base, stored, &self.own]
            .map(|workspace| workspace.definitions_for(&self.given, &mut Vec::new()));
        let text = merge_definitions(&base, &stored, &own, notices);
        OwnDefinitions::new(&self.source, &self.given, text)
    }
}

impl OwnDefinitions {
    /// Creates the definitions of a person, unless a source that goes on gives the same.
    pub(super) fn new(source: &Source, given: &str, text: String) -> Option<Self> {
        let given = source.goes_on().then(|| given.to_owned());
        (given.as_ref() != Some(&text)).then_some(Self { given, text })
    }
}

/// A workspace as the browser stores it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct WorkspaceRecord {
    version: u32,
    pub(super) source: Source,
    /// The time of its last use, in milliseconds since 1970.
    pub(super) used_ms: i64,
    pub(super) workspace: Workspace,
}

/// The reason why a stored workspace cannot be read. It stays as it is.
#[derive(Debug, thiserror::Error)]
pub(super) enum WorkspaceError {
    #[error("expected a workspace of version {VERSION}, found {0}: use the later release")]
    Version(u32),
    #[error("the workspace cannot be read: {0}")]
    Json(#[from] serde_json::Error),
}

impl WorkspaceRecord {
    pub(super) const fn new(source: Source, used_ms: i64, workspace: Workspace) -> Self {
        Self { version: VERSION, source, used_ms, workspace }
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Result<Self, WorkspaceError> {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        match serde_json::from_slice::<Versioned>(bytes)?.version {
            VERSION => Ok(serde_json::from_slice(bytes)?),
            found => Err(WorkspaceError::Version(found)),
        }
    }

    pub(super) fn to_bytes(&self) -> Result<Vec<u8>, WorkspaceError> {
        Ok(serde_json::to_vec(self)?)
    }
}
