//! The mappings that a file gets without a question: those of the files before it, and of its workspace.

use everview_core::{Mapping, TimeFormat};
use everview_protocol::session::{ChosenMapping, MappingQuestion, Source};

use super::{FileOpener, OpeningError, OpeningStep};
use crate::model::files::time_columns;
use crate::worker::workspace::Workspace;

/// The use of a workspace's mapping that fits the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StoredMappingUse {
    Applied,
    /// The user confirms or changes it.
    Suggested,
}

impl FileOpener {
    /// Returns the source that the file becomes.
    pub(in crate::worker) fn source(&self) -> Source {
        let named = || Source::File { name: self.log_name().into(), url: self.url.clone() };
        self.opened_as.clone().unwrap_or_else(named)
    }

    /// Lets the file become another source. Its events stay the same.
    pub(in crate::worker) fn open_as(&mut self, source: Source) {
        self.opened_as = Some(source);
    }

    /// Gives the file a workspace, before it is read.
    pub(in crate::worker) fn use_workspace(&mut self, workspace: Workspace) {
        self.decoding.chosen = workspace.mappings.last().and_then(|it| it.encoding.clone());
        self.workspace = Some(workspace);
    }

    pub(in crate::worker) const fn has_workspace(&self) -> bool {
        self.workspace.is_some()
    }

    /// Lets the user confirm the encoding and the mapping, even if the workspace has some that fit.
    pub(in crate::worker) fn ask_for_mapping(&mut self) {
        self.decoding.chosen = None;
        self.stored_mapping = StoredMappingUse::Suggested;
    }

    /// Returns the workspace, with the mappings by which the files were read.
    pub(super) fn used_workspace(&self) -> Workspace {
        let mut workspace = self.workspace.clone().unwrap_or_default();
        if let Some(views) = self.own_views.as_ref().filter(|_| workspace.boards.is_empty()) {
            workspace.boards.clone_from(&views.boards);
        }
        let mut used = Vec::new();
        for chosen in self.confirmed_mappings() {
            if !used.contains(&chosen) {
                used.push(chosen);
            }
        }
        if !used.is_empty() {
            workspace.mappings = used;
        }
        workspace
    }

    fn confirmed_mappings(&self) -> Vec<ChosenMapping> {
        let earlier = self.series.iter().flat_map(|series| &series.confirmed);
        let chosen = |(mapping, times): &(Mapping, Option<TimeFormat>)| ChosenMapping {
            mapping: mapping.clone(),
            times: times.map(|times| times.to_string()),
            encoding: self.decoding.chosen.clone(),
        };
        earlier.chain(&self.confirmed).map(chosen).collect()
    }

    /// Reads on with the latest mapping whose fields the file has, or else asks for one.
    pub(super) fn recall_mapping(&mut self) -> Result<OpeningStep, OpeningError> {
        let mut question = Box::new(self.question());
        let stored = self.workspace.as_ref().map_or_default(|it| it.mappings.clone());
        let trusted =
            stored.iter().filter(|_| self.stored_mapping == StoredMappingUse::Applied).cloned();
        let mut known = trusted.chain(self.confirmed_mappings());
        if let Some(fitting) = known.rfind(|it| adapted(&it.mapping, &question).lacking.is_empty())
        {
            return self.confirm(&fitting.mapping, fitting.times.as_deref());
        }
        let Some(last) = stored.last() else { return Ok(OpeningStep::Asks(question)) };
        let AdaptedMapping { mapping, lacking } = adapted(&last.mapping, &question);
        question.guess = mapping;
        if lacking.is_empty() {
            return Ok(OpeningStep::Asks(question));
        }
        let problem = format!(
            "{} lacks “{}”, by which earlier files of this name were read.",
            self.name,
            lacking.join("”, “")
        );
        Ok(OpeningStep::Unreadable(question, problem))
    }
}

/// A mapping in which the guess has replaced the fields that a file lacks.
struct AdaptedMapping {
    mapping: Mapping,
    lacking: Vec<String>,
}

fn adapted(mapping: &Mapping, file: &MappingQuestion) -> AdaptedMapping {
    let mut lacking = Vec::new();
    let has_both = matches!(time_columns(mapping, &file.fields), (Some(_), Some(_)));
    let mut field = |of: fn(&Mapping) -> &Option<String>| match of(mapping) {
        Some(name) if !file.fields.contains(name) && of(&file.guess) != of(mapping) => {
            lacking.push(name.clone());
            of(&file.guess).clone()
        }
        present => present.clone(),
    };
    let mapping = Mapping {
        id: field(|it| &it.id),
        source: field(|it| &it.source),
        event_type: field(|it| &it.event_type),
        subject: field(|it| &it.subject),
        time: if has_both { mapping.time.clone() } else { field(|it| &it.time) },
        sequence: field(|it| &it.sequence),
        data: field(|it| &it.data),
    };
    AdaptedMapping { mapping, lacking }
}
