//! The boards of the open source: where they are read and saved, and who computes their tiles.

use std::time::Duration;

use everview_protocol::board::{
    Board, BoardAnswer, BoardReply, BoardRequest, Question, SavedBoards, check,
};
use everview_protocol::session::{Reply, Request, Source};
use gloo::timers::future::sleep;
use js_sys::JSON;
use leptos::prelude::*;
use serde::Serialize;
use wasm_bindgen_futures::spawn_local;

use super::Store;
use super::node::{Login, NodeError};
use crate::model::address::Page;
use crate::model::board::merge;
use crate::reactive::react;

/// The time between two looks at the server's boards.
const POLL: Duration = Duration::from_secs(4);

/// The time for which changes are collected. Every save stays in the server's log.
const COLLECTING: Duration = Duration::from_millis(600);

/// The most saves in a row that may find a newer version.
const ATTEMPTS: usize = 5;

const JSON_TYPE: [(&str, &str); 1] = [("content-type", "application/json")];

/// The boards of the open source.
#[derive(Clone, Copy, Default)]
pub(crate) struct Boards {
    /// The boards as this tab has them; none until they are read.
    pub(crate) all: RwSignal<Option<Vec<Board>>>,
    /// The server's boards on which those are based.
    pub(crate) saved: RwSignal<SavedBoards>,
    pub(crate) saving: RwSignal<Saving>,
    /// A number that grows with each source, so that late answers about another are dropped.
    source: StoredValue<u32>,
}

/// The state of this tab's changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Saving {
    #[default]
    Done,
    Busy,
    /// They are not saved, for this reason.
    Failed(String),
    /// Somebody else has changed the same boards: their version, and the names of those.
    Disputed(SavedBoards, Vec<String>),
    /// The saved boards cannot be read, for this reason.
    Unread(String),
    /// The node has no boards for this user.
    Closed,
}

fn json(value: &impl Serialize) -> String {
    let value = serde_wasm_bindgen::to_value(value).unwrap_or_default();
    JSON::stringify(&value).map(String::from).unwrap_or_default()
}

impl Store {
    /// Returns the boards of the open source.
    pub(crate) fn boards(self) -> Boards {
        self.boards.get_value()
    }

    /// Reads the boards of each source that is opened, and follows those of a server.
    pub(super) fn keep_boards(self) {
        let Boards { all, saved, saving, source } = self.boards();
        let open = Memo::new(move |_| {
            self.session.with(|open| {
                let open = open.as_ref()?;
                let is_server = matches!(open.source, Source::Server { .. });
                // The same file may be opened again.
                Some((open.source.clone(), (!is_server).then_some(open.generation)))
            })
        });
        Effect::new(move |before: Option<Option<Source>>| {
            let (now, generation) = open.get()?;
            if before.flatten().as_ref() != Some(&now) {
                source.update_value(|number| *number += 1);
                all.set(None);
                saved.set(SavedBoards::default());
                saving.set(Saving::Done);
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
                self.send(Request::Board(BoardRequest::Keep(text)));
            }
        });
        let is_shown = Memo::new(move |_| {
            self.is_server()
                && self.address.with(|it| matches!(it.page, Page::Overview | Page::Board(_)))
        });
        react(move || {
            let poll = move || spawn_local(self.read_saved_boards());
            if let Some(Ok(timer)) = is_shown.get().then(|| set_interval_with_handle(poll, POLL)) {
                on_cleanup(move || timer.clear());
            }
        });
    }

    fn read_kept_boards(self) {
        self.ask(Request::Board(BoardRequest::Kept), move |reply| {
            let Reply::Board(BoardReply::Kept(text)) = reply else { return };
            let value = JSON::parse(if text.is_empty() { "[]" } else { &text }).ok();
            let boards =
                value.and_then(|value| serde_wasm_bindgen::from_value::<Vec<Board>>(value).ok());
            let boards = boards.filter(|boards| check(boards).is_ok());
            if boards.is_none() {
                self.boards()
                    .saving
                    .set(Saving::Unread("they are damaged, or of a later release".into()));
            }
            self.boards().all.set(Some(boards.unwrap_or_default()));
        });
    }

    async fn read_saved_boards(self) {
        let Boards { all, saved, saving, source } = self.boards();
        match self.login.get_untracked() {
            _ if saving.get_untracked() == Saving::Closed => return,
            Login::Unknown => return,
            // The node would refuse a slice, and note that in its audit.
            Login::As { has_slice: true, .. } => {
                all.set(Some(Vec::new()));
                return saving.set(Saving::Closed);
            }
            Login::NotNeeded | Login::As { .. } => {}
        }
        let asked = (source.get_value(), saved.with_untracked(|saved| saved.version));
        let found = self.get("/boards").await.and_then(|answer| answer.json::<SavedBoards>());
        let is_idle = saving.with_untracked(|now| matches!(now, Saving::Done | Saving::Unread(_)));
        if !is_idle || asked != (source.get_value(), saved.with_untracked(|saved| saved.version)) {
            return;
        }
        let is_first =
            all.with_untracked(Option::is_none) || saving.get_untracked() != Saving::Done;
        match found {
            // A standby may lag behind the version that this tab has saved.
            Ok(found) if is_first || asked.1 < found.version => {
                all.set(Some(found.boards.clone()));
                saved.set(found);
                saving.set(Saving::Done);
            }
            Err(error) if is_first => {
                all.set(Some(all.get_untracked().unwrap_or_default()));
                saving.set(match error {
                    NodeError::Refused { status: 403 | 404, .. } => Saving::Closed,
                    error => Saving::Unread(error.to_string()),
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
    pub(crate) fn change_boards(self, boards: Vec<Board>) {
        let Boards { all, saving, .. } = self.boards();
        if let Err(error) = check(&boards) {
            return self.notice.set(Some(format!("The board stays as it was: {error}.")));
        }
        if !untrack(|| self.is_server()) {
            self.send(Request::Board(BoardRequest::Keep(json(&boards))));
            saving.set(Saving::Done);
        } else if !matches!(saving.get_untracked(), Saving::Busy | Saving::Disputed(..)) {
            self.save_boards();
        }
        all.set(Some(boards));
    }

    /// Ends a dispute, by this tab's boards or by the server's.
    pub(crate) fn settle_boards(self, keeps_own: bool) {
        let Boards { all, saved, saving, .. } = self.boards();
        let Saving::Disputed(theirs, _) = saving.get_untracked() else { return };
        let (base, own) = (saved.get_untracked().boards, all.get_untracked().unwrap_or_default());
        let (first, second) =
            if keeps_own { (&own, &theirs.boards) } else { (&theirs.boards, &own) };
        all.set(Some(merge(&base, first, second).0));
        saved.set(theirs);
        self.save_boards();
    }

    /// Saves this tab's boards on the server.
    pub(crate) fn save_boards(self) {
        let source = self.boards().source.get_value();
        self.boards().saving.set(Saving::Busy);
        spawn_local(async move {
            let outcome = self.push_boards(source).await;
            if source == self.boards().source.get_value() {
                self.boards()
                    .saving
                    .set(outcome.unwrap_or_else(|error| Saving::Failed(error.to_string())));
            }
        });
    }

    async fn push_boards(self, source: u32) -> Result<Saving, NodeError> {
        let Boards { all, saved, .. } = self.boards();
        let is_open = || source == self.boards().source.get_value();
        let own = || all.get_untracked().unwrap_or_default();
        let mut attempts = 0;
        while attempts < ATTEMPTS {
            sleep(COLLECTING).await;
            let base = saved.get_untracked();
            if !is_open() || own() == base.boards {
                return Ok(Saving::Done);
            }
            let body = json(&SavedBoards {
                version: base.version,
                boards: own(),
                ..SavedBoards::default()
            });
            let (answer, is_newer) = match self
                .call("POST", "/boards", &JSON_TYPE, Some(&body))
                .await
            {
                Err(NodeError::Refused { status: 409, .. }) => (self.get("/boards").await?, true),
                other => (other?, false),
            };
            let found: SavedBoards = answer.json()?;
            if !is_open() {
                break;
            }
            attempts = if is_newer { attempts + 1 } else { 0 };
            if is_newer {
                let (joined, disputed) = merge(&base.boards, &own(), &found.boards);
                if !disputed.is_empty() {
                    return Ok(Saving::Disputed(found, disputed));
                }
                all.set(Some(joined));
            }
            let is_done = own() == found.boards;
            saved.set(found);
            if is_done {
                return Ok(Saving::Done);
            }
        }
        Ok(Saving::Failed("others keep saving first".into()))
    }

    /// Answers a question at the playhead: in the worker, or on the node while the tab lacks the log.
    pub(crate) fn ask_board(self, question: Question, answer: Box<dyn FnOnce(BoardAnswer)>) {
        let remote = self.session.with_untracked(|open| {
            let open = open.as_ref().filter(|open| open.is_remote)?;
            Some(if open.is_following { String::new() } else { format!("?at={}", open.position) })
        });
        let Some(query) = remote else {
            return self.ask(Request::Board(BoardRequest::Ask(question)), move |reply| {
                answer(match reply {
                    Reply::Board(BoardReply::Answer(found)) => found,
                    _ => BoardAnswer::Problem("The log is not there yet.".into()),
                });
            });
        };
        spawn_local(async move {
            let (path, body) = (format!("/boards/answer{query}"), json(&question));
            let found =
                self.call("POST", &path, &JSON_TYPE, Some(&body)).await.and_then(|it| it.json());
            answer(
                found.unwrap_or_else(|error| BoardAnswer::Problem(format!("No answer: {error}."))),
            );
        });
    }
}
