//! The workspace of the open source: the person's changes go out, and the stored workspace comes in.

use std::collections::VecDeque;

use everview_protocol::session::{
    Bookmark, Keeping, Reply, Request, Source, Update, Warning, WorkerMessage,
};
use everview_sync::definitions;

use super::{Session, UnsavedPart};
use crate::worker::workspace::{
    OwnDefinitions, StoredBookmark, Workspace, WorkspaceChange, definable, follow_events,
    merge_boards, merge_definitions, misfits,
};

/// The shortest time between two records of mere use, in milliseconds.
const USE_INTERVAL_MS: i64 = 2_000;

/// The workspace as this tab has it.
#[derive(Debug, Default)]
pub(super) struct OpenWorkspace {
    own: Workspace,
    /// The part of it that the browser has, or is storing.
    base: Workspace,
    /// The definitions that the source gives.
    pub(super) given: String,
    /// The definitions that are being built without the person having asked for them.
    applying: Option<String>,
    /// True if the engine may have other definitions than the workspace.
    is_unapplied: bool,
    due: DueSync,
    /// True if the browser has answered the last change that was taken.
    is_answered: bool,
    /// The time of the last change that was taken, in milliseconds since 1970.
    synced_ms: i64,
    keeping: Keeping,
    /// A number that grows when the boards differ from those that the page has.
    pub(super) boards_version: u32,
    /// The changes to the workspaces of earlier sources that are not stored yet.
    left: VecDeque<WorkspaceChange>,
}

/// The reason to merge with the stored workspace, in the order of urgency.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum DueSync {
    #[default]
    Nothing,
    /// The person has looked at the events.
    Used,
    /// The stored workspace has yet to be read.
    Opened,
    Changed,
}

impl Session {
    /// Returns the workspace of the open source.
    pub(in crate::worker) const fn workspace(&self) -> &Workspace {
        &self.workspace.own
    }

    /// Replaces the workspace, before `source` becomes the open one. A page or a node that has only
    /// started again goes on with the one that it has.
    pub(super) fn open_workspace(&mut self, source: &Source, given: &str, own: Workspace) {
        if !(self.is_open() && source.goes_on() && *source == self.source) {
            if self.workspace.due == DueSync::Changed {
                let change = self.workspace_change();
                self.workspace.left.push_back(change);
            }
            let left = std::mem::take(&mut self.workspace.left);
            let is_empty = own == Workspace::default();
            // These were read from the browser, and a newer file changes them before its first save.
            let base = Workspace {
                bookmarks: own.bookmarks.clone(),
                known_misfits: own.known_misfits.clone(),
                ..Workspace::default()
            };
            self.workspace =
                OpenWorkspace { own, base, left, due: DueSync::Opened, ..OpenWorkspace::default() };
            if !is_empty || matches!(source, Source::File { url: None, .. }) {
                self.workspace.due = DueSync::Changed;
            }
        }
        self.workspace.given = given.into();
        self.workspace.applying = None;
        self.workspace.is_unapplied = true;
    }

    /// Returns true once the stored workspace is read, and has every change of this tab.
    pub(super) fn is_workspace_synced(&self) -> bool {
        self.workspace.is_answered && self.workspace.due != DueSync::Changed
    }

    /// Shows the views and boards of a link in place of the person's, for a source that goes on.
    /// Nothing is stored until the person makes a change, which adds them to the stored ones.
    pub(super) fn borrow_workspace(&mut self, definitions: Option<String>, boards: String) {
        let workspace = &mut self.workspace;
        let text = definitions.unwrap_or_else(|| workspace.given.clone());
        let own = &mut workspace.own;
        if text == own.definitions_for(&workspace.given, &mut Vec::new()) && boards == own.boards {
            return;
        }
        workspace.base = Workspace { bookmarks: own.bookmarks.clone(), ..Workspace::default() };
        own.definitions = OwnDefinitions::new(&self.source, &workspace.given, text);
        own.boards = boards;
        workspace.boards_version += 1;
        workspace.is_unapplied = true;
    }

    /// Notes that the source's new definitions are about to be built. The person's views follow them.
    pub(super) fn note_given_definitions(&mut self, text: &str) {
        self.workspace.given = text.into();
        self.workspace.applying = Some(text.into());
        self.workspace.is_unapplied = true;
    }

    /// Begins to build the workspace's views, as soon as the engine is free. A view that cannot be
    /// defined is left out here, and stays in the workspace.
    pub(super) fn apply_workspace(&mut self) {
        if !self.workspace.is_unapplied || self.building.is_some() || self.absence().is_some() {
            return;
        }
        self.workspace.is_unapplied = false;
        let mut notices = Vec::new();
        let text = self.workspace.own.definitions_for(&self.workspace.given, &mut notices);
        if text == self.definitions {
            return self.notify(&notices);
        }
        let engine = self.fork_set.root_mut();
        if definitions::parse(&text).is_ok_and(|parsed| parsed == *engine.definitions()) {
            self.definitions = text;
            return self.notify(&notices);
        }
        let mut problems = Vec::new();
        let text = definable(text, &mut |parsed| engine.begin_define(parsed), &mut problems);
        engine.cancel_define();
        if let Some(text) = text.filter(|text| *text != self.definitions) {
            if self.mode.remote().is_some() {
                self.take_over_partly();
            }
            self.workspace.applying = Some(text.clone());
            self.define(text);
        }
        if !problems.is_empty() {
            let problems = problems.join("; ");
            notices.push(format!("This stays in the workspace, but is not shown: {problems}."));
        }
        self.notify(&notices);
    }

    /// Reports a build that was given up, unless the person has asked for it and gets a reply.
    pub(super) fn note_failed_build(&mut self, text: &str, problem: &str) {
        if self.workspace.applying.take().is_some_and(|applying| applying == text) {
            self.notify(&[format!("These views are kept, but not shown: {problem}.")]);
        }
    }

    /// Records definitions that were just built, if they are the person's.
    pub(super) fn note_built_definitions(&mut self) {
        if self.workspace.applying.take().as_ref() == Some(&self.definitions) {
            // Going back would remove the views of the workspace, which the person has not just added.
            self.previous = None;
            return;
        }
        let OpenWorkspace { own, given, .. } = &self.workspace;
        // The workspace may have views that are not shown.
        let all = own.definitions_for(given, &mut Vec::new());
        let before = self.previous.as_deref().unwrap_or(&all);
        let mut notices = Vec::new();
        let text = merge_definitions(before, &all, &self.definitions, &mut notices);
        self.workspace.is_unapplied = text != self.definitions;
        self.workspace.own.definitions =
            OwnDefinitions::new(&self.source, &self.workspace.given, text);
        self.note_misfits();
        self.note_change();
        self.notify(&notices);
    }

    /// Brings the workspace up to date with a file that was read or sorted.
    pub(in crate::worker) fn note_file_events(&mut self) {
        let before = self.workspace.own.clone();
        let mut notices = Vec::new();
        follow_events(&mut self.workspace.own.bookmarks, self.fork_set.root().log(), &mut notices);
        self.note_misfits();
        if self.workspace.own != before {
            self.note_change();
        }
        self.notify(&notices);
    }

    /// Warns of views that do not fit a file which was shown before its end, and so without a question.
    pub(super) fn report_misfits(&mut self) {
        let misfits = self.workspace.own.new_misfits(self.fork_set.root()).join("; ");
        if !misfits.is_empty() {
            self.notify(&[format!("The workspace does not fit these events: {misfits}.")]);
        }
    }

    /// Records the views that do not fit the open file, so that a newer one does not ask about them.
    pub(super) fn note_misfits(&mut self) {
        if !self.source.goes_on() && self.workspace.own.definitions.is_some() {
            self.workspace.own.known_misfits = misfits(self.fork_set.root());
        }
    }

    /// Applies the page's change of the boards, which another tab may have changed meanwhile.
    pub(super) fn change_boards(&mut self, before: &str, after: &str) {
        let OpenWorkspace { own, given, boards_version, .. } = &mut self.workspace;
        let mut notices = Vec::new();
        own.boards = merge_boards(before, &own.boards, after, &mut notices);
        *boards_version += u32::from(own.boards != after);
        if own.definitions.is_none() {
            // The tiles read the proposed views, so a newer file needs the same.
            own.definitions = OwnDefinitions::new(&self.source, given, given.clone());
            self.note_misfits();
        }
        self.note_change();
        self.notify(&notices);
    }

    /// Sets a bookmark, or renames the one at its position.
    pub(super) fn keep_bookmark(&mut self, bookmark: Bookmark) -> Reply {
        self.remove_bookmark(bookmark.position);
        let log = (!self.source.goes_on()).then(|| self.fork_set.engine().log());
        let all = &mut self.workspace.own.bookmarks;
        let index = all.partition_point(|known| known.position < bookmark.position);
        all.insert(index, StoredBookmark::new(bookmark, log));
        Reply::Done
    }

    pub(super) fn remove_bookmark(&mut self, position: u64) -> Reply {
        self.workspace.own.bookmarks.retain(|known| known.position != position);
        self.note_change();
        Reply::Done
    }

    pub(super) fn bookmarks(&self) -> Vec<Bookmark> {
        self.workspace.own.bookmarks.iter().map(StoredBookmark::shown).collect()
    }

    fn note_change(&mut self) {
        self.workspace.due = DueSync::Changed;
        // Work after a deletion is stored too, and needs its events.
        if self.keeping == Keeping::Deleted && !self.source.goes_on() {
            self.keeping = Keeping::Writing;
            self.unsaved = UnsavedPart::Events;
        }
    }

    /// Notes a request by which the person looks at a file, so that its events are evicted later.
    pub(super) fn note_use(&mut self, request: &Request) {
        use Request::{Events, Play, Seek, Step, StepTime, StepUnfiltered, View};
        let is_use = matches!(
            request,
            Seek { .. }
                | Step { .. }
                | StepUnfiltered { .. }
                | StepTime { .. }
                | Play { .. }
                | View(_)
                | Events { .. }
        );
        if is_use && !self.source.goes_on() {
            self.workspace.due = self.workspace.due.max(DueSync::Used);
        }
    }

    fn workspace_change(&mut self) -> WorkspaceChange {
        let OpenWorkspace { own, base, given, due, .. } = &mut self.workspace;
        WorkspaceChange {
            source: self.source.clone(),
            given: given.clone(),
            base: std::mem::replace(base, own.clone()),
            own: own.clone(),
            may_create: std::mem::take(due) == DueSync::Changed,
        }
    }

    /// Returns the next change for the browser to store. `now_ms` is the time since 1970.
    pub(in crate::worker) fn take_workspace_change(
        &mut self,
        now_ms: i64,
    ) -> Option<WorkspaceChange> {
        let workspace = &mut self.workspace;
        if let Some(change) = workspace.left.pop_front() {
            return Some(change);
        }
        match workspace.due {
            DueSync::Nothing => return None,
            DueSync::Used if (now_ms - workspace.synced_ms).abs() < USE_INTERVAL_MS => return None,
            DueSync::Used | DueSync::Opened => {}
            DueSync::Changed => workspace.keeping = Keeping::Writing,
        }
        workspace.synced_ms = now_ms;
        workspace.is_answered = false;
        Some(self.workspace_change())
    }

    /// Shows the workspace that the browser has after a change, or notes why it has not stored that.
    pub(in crate::worker) fn receive_workspace(
        &mut self,
        change: WorkspaceChange,
        stored: Result<Option<Workspace>, String>,
        notices: &[String],
    ) {
        self.notify(notices);
        let is_open = change.source == self.source;
        let workspace = &mut self.workspace;
        workspace.is_answered |= is_open;
        match stored {
            Err(reason) if change.base != change.own && (!is_open || self.source.goes_on()) => {
                // No badge shows this failure.
                self.note_failure(change, &reason);
                let text = format!("Your work is not saved in this browser: {reason}.");
                self.outbox.push(WorkerMessage::Update(Update::Notice(text)));
            }
            Err(reason) => self.note_failure(change, &reason),
            Ok(_) if !is_open => {}
            Ok(None) if workspace.keeping == Keeping::Kept => self.note_deletion(&change.source),
            Ok(None) => {}
            // The next change brings the stored workspace again.
            Ok(Some(_)) if workspace.due == DueSync::Changed => {}
            Ok(Some(stored)) => {
                workspace.keeping = Keeping::Kept;
                workspace.boards_version += u32::from(stored.boards != workspace.own.boards);
                workspace.is_unapplied |= stored.definitions != workspace.own.definitions;
                workspace.base.clone_from(&stored);
                workspace.own = stored;
                self.apply_workspace();
            }
        }
    }

    /// Notes that a change is not stored, so that the next one includes it.
    fn note_failure(&mut self, change: WorkspaceChange, reason: &str) {
        if change.source == self.source && (change.may_create || change.base != change.own) {
            self.workspace.keeping = Keeping::Failed { reason: reason.into() };
            self.workspace.base = change.base;
        }
    }

    /// Notes that the workspace and the events of a source were deleted. An open one stays open.
    pub(in crate::worker) fn note_deletion(&mut self, source: &Source) {
        if *source == self.source {
            self.workspace.keeping = Keeping::Deleted;
            if self.keeping != Keeping::Never {
                self.keeping = Keeping::Deleted;
            }
        }
    }

    /// Returns the worse of the states of the workspace and of the events.
    pub(super) fn overall_keeping(&self) -> Keeping {
        let is_changed = self.workspace.due == DueSync::Changed;
        match (&self.workspace.keeping, &self.keeping) {
            (failed @ Keeping::Failed { .. }, _) | (_, failed @ Keeping::Failed { .. }) => {
                failed.clone()
            }
            _ if is_changed => Keeping::Writing,
            (Keeping::Never, events) | (Keeping::Kept, events @ Keeping::Writing) => events.clone(),
            (workspace, _) => workspace.clone(),
        }
    }

    fn notify(&mut self, notices: &[String]) {
        if !notices.is_empty() {
            let warning = Warning { word: "workspace".into(), text: notices.join(" ") };
            self.outbox.push(WorkerMessage::Update(Update::Warning(warning)));
        }
    }
}
