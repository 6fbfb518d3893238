//! The workspaces of this browser, and the bookmarks of the open one.

use everview_protocol::session::{
    Bookmark, ListedWorkspaces, MisfitAnswer, Reply, Request, Source,
};
use leptos::prelude::*;

use super::{Store, origin};
use crate::model::route::SourceLink;
use crate::reactive::{depend_on, react};

/// The workspaces, or the reason why the browser has none; nothing until the worker has replied.
type WorkspaceList = RwSignal<Option<Result<ListedWorkspaces, String>>>;

impl Store {
    /// Returns the workspaces, which are read again whenever the open one was saved.
    pub(crate) fn list_workspaces(self) -> WorkspaceList {
        let listed = RwSignal::new(None);
        let keeping =
            Memo::new(move |_| self.session.with(|it| Some(it.as_ref()?.keeping.clone())));
        react(move || {
            depend_on(keeping);
            self.read_workspaces(listed);
        });
        listed
    }

    fn read_workspaces(self, listed: WorkspaceList) {
        self.ask(Request::Workspaces, move |reply| {
            let found = Some(match reply {
                Reply::Workspaces(all) => Ok(all),
                Reply::Impossible(reason) => Err(reason),
                _ => return,
            });
            if listed.try_get_untracked().is_some_and(|known| known != found) {
                listed.set(found);
            }
        });
    }

    /// Deletes a workspace with its cached events.
    pub(crate) fn delete_workspace(self, source: Source, listed: WorkspaceList) {
        self.ask(Request::DeleteWorkspace(source), move |reply| {
            if let Reply::Impossible(reason) = reply {
                self.notice.set(Some(format!("It could not be deleted: {reason}.")));
            }
            self.read_workspaces(listed);
        });
    }

    /// Opens the file whose events do not fit its workspace.
    pub(crate) fn answer_misfit(self, answer: MisfitAnswer) {
        self.file().misfit.set(None);
        self.send(Request::AnswerMisfit(answer));
    }

    /// Sets a bookmark in the workspace, or renames the one at its position.
    pub(crate) fn keep_bookmark(self, bookmark: Bookmark) {
        self.route.update(|route| route.show_bookmarks(&[], std::slice::from_ref(&bookmark)));
        self.send(Request::KeepBookmark(bookmark));
    }

    pub(crate) fn remove_bookmark(self, position: u64) {
        self.ask(Request::RemoveBookmark { position }, move |_| {
            self.route.update(|route| route.bookmarks.retain(|known| known.position != position));
        });
    }

    /// Shows the workspace's bookmarks in the route, beside those that a link has brought.
    pub(super) fn keep_bookmarks(self) {
        let stored = Memo::new(move |_| {
            self.session.with(|open| {
                open.as_ref().map(|open| (SourceLink::of(&open.source), open.bookmarks.clone()))
            })
        });
        let shown =
            Memo::new(move |_| self.route.with(|it| (origin::link(it), it.bookmarks.clone())));
        Effect::new(move |before: Option<Option<(SourceLink, Vec<Bookmark>)>>| {
            let (wanted, bookmarks) = shown.get();
            let (open, now) = stored.get().filter(|(open, _)| open.is_within(&wanted))?;
            let before = before.flatten().filter(|(source, _)| *source == open).map(|(_, all)| all);
            let is_shown = |at: u64| bookmarks.iter().any(|known| known.position == at);
            if before.as_ref() != Some(&now) || !now.iter().all(|known| is_shown(known.position)) {
                self.route.update(|route| route.show_bookmarks(&before.unwrap_or_default(), &now));
            }
            Some((open, now))
        });
    }
}
