//! The boards of the open source: where they are read and saved, and who computes their tiles.

use std::time::Duration;

use everview_protocol::board::{BoardSpec, SavedSpecs, TileAnswer, TileQuestion, Unit};
use everview_protocol::session::{Reply, Request, Source};
use gloo::timers::future::sleep;
use js_sys::JSON;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::Store;
use super::node::{Login, NodeError, json};
use crate::backend::ResponseHandler;
use crate::model::board::merge;
use crate::model::route::Page;
use crate::reactive::react;

/// The interval at which the server's boards are polled.
const POLL: Duration = Duration::from_secs(4);

/// The time for which changes are collected. Every save stays in the server's log.
const COLLECTING: Duration = Duration::from_millis(600);

/// The maximum number of saves in a row that may find a newer version.
const MAX_ATTEMPTS: usize = 5;

/// The boards of the open source.
#[derive(Clone, Copy, Default)]
pub(crate) struct Boards {
    /// The boards as this tab has them; none until they are read.
    pub(crate) all: RwSignal<Option<Vec<BoardSpec>>>,
    /// The server's boards on which those are based.
    pub(crate) saved: RwSignal<SavedSpecs>,
    pub(crate) saving: RwSignal<SaveState>,
    /// The figure that the drawer explains.
    pub(crate) why: RwSignal<Option<AskedFigure>>,
    /// A number that grows with each source, so that late responses about another are dropped.
    source: StoredValue<u32>,
}

/// A figure of a tile, with the question that explains it.
#[derive(Debug, Clone)]
pub(crate) struct AskedFigure {
    pub(crate) title: String,
    pub(crate) unit: Unit,
    pub(crate) question: TileQuestion,
    /// The sentences that explain its comparison with the range before.
    pub(crate) comparison: Option<String>,
}

/// The state of this tab's changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum SaveState {
    #[default]
    Done,
    Busy,
    /// They are not saved, for this reason.
    Failed(String),
    /// Somebody else has changed the same boards: their version, and the names of those.
    Disputed(SavedSpecs, Vec<String>),
    /// The saved boards cannot be read, for this reason.
    Unread(String),
    /// The node has no boards for this user.
    Closed,
}

impl Store {
    /// Returns the boards of the open source.
    pub(crate) fn boards(self) -> Boards {
        self.boards.get_value()
    }

    /// Reads the boards of each source that is opened, and follows those of a server.
    pub(super) fn keep_boards(self) {
        let Boards { all, saved, saving, source, .. } = self.boards();
        let open = Memo::new(move |_| {
            // The same file may be opened again, and another tab may change its boards.
            let generation = self
                .session
                .with(|open| open.as_ref().map(|open| (open.generation, open.boards_version)));
            Some((self.source()?, generation.filter(|_| !self.is_server())))
        });
        Effect::new(move |before: Option<Option<Source>>| {
            let (now, generation) = open.get()?;
            if before.flatten().as_ref() != Some(&now) {
                source.update_value(|number| *number += 1);
                all.set(None);
                saved.set(SavedSpecs::default());
                saving.set(SaveState::Done);
            }
            if generation.is_some() {
                self.read_kept_boards();
            } else if self.login.with(|login| *login != Login::Unknown) {
                spawn_local(self.read_saved_boards());
            }
            Some(now)
        });
        // For capsules.
        react(move || {
            if let Some(text) = saved.with(|it| (0 < it.version).then(|| json(&it.boards))) {
                self.send(Request::KeepBoards { before: String::new(), after: text });
            }
        });
        let is_shown = Memo::new(move |_| {
            self.is_server()
                && self.route.with(|it| matches!(it.page, Page::Overview | Page::Board(_)))
        });
        react(move || {
            let poll = move || spawn_local(self.read_saved_boards());
            if let Some(Ok(timer)) = is_shown.get().then(|| set_interval_with_handle(poll, POLL)) {
                on_cleanup(move || timer.clear());
            }
        });
    }

    fn read_kept_boards(self) {
        self.ask(Request::Boards, move |reply| {
            let Reply::Boards(text) = reply else { return };
            let value = JSON::parse(if text.is_empty() { "[]" } else { &text }).ok();
            let boards = value
                .and_then(|value| serde_wasm_bindgen::from_value::<Vec<BoardSpec>>(value).ok());
            let boards = boards.filter(|boards| BoardSpec::check(boards).is_ok());
            if boards.is_none() {
                self.boards()
                    .saving
                    .set(SaveState::Unread("they are damaged, or of a later release".into()));
            }
            self.boards().all.set(Some(boards.unwrap_or_default()));
        });
    }

    async fn read_saved_boards(self) {
        let Boards { all, saved, saving, source, .. } = self.boards();
        match self.login.get_untracked() {
            _ if saving.get_untracked() == SaveState::Closed => return,
            Login::Unknown => return,
            // The node would refuse a slice, and note that in its audit.
            Login::As { has_slice: true, .. } => {
                all.set(Some(Vec::new()));
                return saving.set(SaveState::Closed);
            }
            Login::NotNeeded | Login::As { .. } => {}
        }
        let asked = (source.get_value(), saved.with_untracked(|saved| saved.version));
        let found = self.get("/boards").await.and_then(|response| response.json::<SavedSpecs>());
        let is_idle =
            saving.with_untracked(|now| matches!(now, SaveState::Done | SaveState::Unread(_)));
        if !is_idle || asked != (source.get_value(), saved.with_untracked(|saved| saved.version)) {
            return;
        }
        let is_first =
            all.with_untracked(Option::is_none) || saving.get_untracked() != SaveState::Done;
        match found {
            // A standby may lag behind the version that this tab has saved.
            Ok(found) if is_first || asked.1 < found.version => {
                all.set(Some(found.boards.clone()));
                saved.set(found);
                saving.set(SaveState::Done);
            }
            Err(error) if is_first => {
                all.set(Some(all.get_untracked().unwrap_or_default()));
                saving.set(match error {
                    NodeError::Refused { status: 403 | 404, .. } => SaveState::Closed,
                    error => SaveState::Unread(error.to_string()),
                });
            }
            Ok(_) | Err(_) => {}
        }
    }

    /// Returns true if the user may change boards.
    pub(crate) fn may_change_boards(self) -> bool {
        !self.is_server() || self.may_operate()
    }

    /// Replaces the boards, and saves them where the source has its boards.
    pub(crate) fn change_boards(self, boards: Vec<BoardSpec>) {
        let Boards { all, saving, .. } = self.boards();
        if let Err(error) = BoardSpec::check(&boards) {
            return self.notice.set(Some(format!("The board stays as it was: {error}.")));
        }
        if !untrack(|| self.is_server()) {
            let before = all.get_untracked().filter(|all| !all.is_empty());
            let before = before.map_or_default(|all| json(&all));
            self.send(Request::KeepBoards { before, after: json(&boards) });
            saving.set(SaveState::Done);
        } else if !matches!(saving.get_untracked(), SaveState::Busy | SaveState::Disputed(..)) {
            self.save_boards();
        }
        all.set(Some(boards));
    }

    /// Ends a dispute, by this tab's boards or by the server's.
    pub(crate) fn settle_boards(self, keeps_own: bool) {
        let Boards { all, saved, saving, .. } = self.boards();
        let SaveState::Disputed(theirs, _) = saving.get_untracked() else { return };
        let base = saved.get_untracked().boards;
        let own = all.get_untracked().unwrap_or_default();
        let (first, second) =
            if keeps_own { (&own, &theirs.boards) } else { (&theirs.boards, &own) };
        all.set(Some(merge(&base, first, second).0));
        saved.set(theirs);
        self.save_boards();
    }

    /// Saves this tab's boards on the server.
    pub(crate) fn save_boards(self) {
        let source = self.boards().source.get_value();
        self.boards().saving.set(SaveState::Busy);
        spawn_local(async move {
            let outcome = self.push_boards(source).await;
            if source == self.boards().source.get_value() {
                self.boards()
                    .saving
                    .set(outcome.unwrap_or_else(|error| SaveState::Failed(error.to_string())));
            }
        });
    }

    async fn push_boards(self, source: u32) -> Result<SaveState, NodeError> {
        let Boards { all, saved, .. } = self.boards();
        let is_open = || source == self.boards().source.get_value();
        let own = || all.get_untracked().unwrap_or_default();
        let mut attempts = 0;
        while attempts < MAX_ATTEMPTS {
            sleep(COLLECTING).await;
            let base = saved.get_untracked();
            if !is_open() || own() == base.boards {
                return Ok(SaveState::Done);
            }
            let mut next = base.clone();
            next.boards = own();
            let (found, is_newer): (SavedSpecs, _) =
                match self.post_json("/boards", &json(&next)).await {
                    Err(NodeError::Refused { status: 409, .. }) => {
                        (self.get("/boards").await?.json()?, true)
                    }
                    other => (other?, false),
                };
            if !is_open() {
                break;
            }
            attempts = if is_newer { attempts + 1 } else { 0 };
            if is_newer {
                let (joined, disputed) = merge(&base.boards, &own(), &found.boards);
                if !disputed.is_empty() {
                    return Ok(SaveState::Disputed(found, disputed));
                }
                all.set(Some(joined));
            }
            let is_done = own() == found.boards;
            saved.set(found);
            if is_done {
                return Ok(SaveState::Done);
            }
        }
        Ok(SaveState::Failed("others keep saving first".into()))
    }

    /// Answers a question at the playhead: in the worker, or on the node while the tab lacks the log.
    pub(crate) fn ask_tiles(self, question: &TileQuestion, on_reply: ResponseHandler) {
        if !untrack(|| self.is_remote()) {
            return self
                .backend
                .get_value()
                .map_or((), |backend| backend.ask_tiles(question, on_reply));
        }
        let at = self.session.with_untracked(|open| {
            open.as_ref().filter(|open| !open.is_following).map(|it| format!("?at={}", it.position))
        });
        let path = format!("/boards/tiles{}", at.unwrap_or_default());
        let body = json(question);
        spawn_local(async move {
            let found = self.post_json(&path, &body).await;
            on_reply(
                found.unwrap_or_else(|error| TileAnswer::Problem(format!("No answer: {error}."))),
            );
        });
    }
}
