//! The state of the page of definitions, and the requests that fill it.

use std::time::Duration;

use everview_protocol::release::{DryRun, Mistake, RefusedEvent, is_of_application};
use everview_protocol::session::{DraftRequest, Reply, Request};
use gloo::timers::future::TimeoutFuture;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;
use web_sys::AbortController;

use crate::component::editor::{Annotations, merge, point_at};
use crate::model::release::{line_of_view, marks, mistake_in, suggested_reason, version_name};
use crate::reactive::react;
use crate::store::{DraftText, InUse, NodeError, Store};

/// The pause in typing after which a draft is replayed, in milliseconds.
const TYPING_MS: u32 = 350;

/// The backoff before a node that is busy or silent is asked again, in milliseconds.
const RETRY_MS: u32 = 1_000;

/// The interval at which a node's definitions are polled.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The result of the last replay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ReplayResult {
    Done(DryRun),
    Mistake(Mistake),
    /// There is none, for this reason.
    Impossible(String),
}

/// How far the release of a draft is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ReleaseStep {
    Idle,
    Sending,
    /// The node builds the views of this text, and has folded so many of so many events.
    Building(String, (u64, u64)),
    Done,
    Cancelled,
    /// The views are as they were, for this reason.
    Failed(String),
    /// The draft was carried over to another version, and has replaced some of its changes.
    Overruled,
}

/// The part of a node's `/views` that is about new definitions.
#[derive(serde::Deserialize)]
struct NodeViews {
    building: Option<everview_protocol::session::BuildingState>,
    notices: Vec<String>,
}

#[derive(Clone, Copy)]
pub(super) struct DraftEditor {
    store: StoredValue<Store>,
    pub(super) is_server: bool,
    pub(super) in_use: RwSignal<Option<InUse>>,
    pub(super) has_draft: Memo<bool>,
    /// The draft before it was discarded or replaced by a version.
    pub(super) discarded: RwSignal<Option<DraftText>>,
    pub(super) replayed: RwSignal<Option<ReplayResult>>,
    /// True while `replayed` is about another text.
    pub(super) is_replaying: RwSignal<bool>,
    /// The refused event that is shown.
    pub(super) refused: Memo<Option<RefusedEvent>>,
    pub(super) step: RwSignal<ReleaseStep>,
    pub(super) annotations: Annotations,
    /// The number of the latest replay, and the way to end it on the node.
    replays: StoredValue<(u32, Option<AbortController>), LocalStorage>,
}

impl DraftEditor {
    /// Creates the state, and keeps it up to date until the page is left.
    pub(super) fn begin(store: Store) -> Self {
        store.restore_draft();
        let draft = store.editing().draft;
        let replayed = RwSignal::new(None::<ReplayResult>);
        let refused = Memo::new(move |_| {
            let (asked, view) = store.route.with(|it| (it.refused, it.edited.clone()));
            let is_meant = |event: &&RefusedEvent| match asked {
                Some(position) => event.position == position,
                None => view.as_ref().is_none_or(|view| *view == event.view),
            };
            replayed.with(|replayed| match replayed {
                Some(ReplayResult::Done(run)) => run.refused.iter().find(is_meant).cloned(),
                _ => None,
            })
        });
        let drafting = Self {
            store: StoredValue::new(store),
            is_server: store.is_server(),
            in_use: RwSignal::new(None),
            has_draft: Memo::new(move |_| draft.with(Option::is_some)),
            discarded: RwSignal::new(None),
            replayed,
            is_replaying: RwSignal::new(true),
            refused,
            step: RwSignal::new(ReleaseStep::Idle),
            annotations: Annotations::default(),
            replays: StoredValue::new_local((0, None)),
        };
        drafting.annotations.folds.set(draft.with_untracked(Option::is_some));
        drafting.keep_in_use();
        drafting.keep_replayed();
        drafting.keep_annotated();
        on_cleanup(move || {
            drafting.end_replay();
            store.send(Request::Draft(DraftRequest::Cancel));
            store.editing().releases.set(None);
        });
        drafting
    }

    pub(super) fn store(self) -> Store {
        self.store.get_value()
    }

    /// Returns the text of the draft, or else the one in use.
    pub(super) fn text(self) -> String {
        let draft = self.store().editing().draft.with(|it| Some(it.as_ref()?.text.clone()));
        draft.or_else(|| Some(self.in_use.get()?.text)).unwrap_or_default()
    }

    /// Returns the name of the definitions in use, such as `version 7`.
    pub(super) fn name(self) -> String {
        version_name(self.in_use.with(|in_use| in_use.as_ref()?.version))
    }

    /// Returns true if the definitions in use are a copy of those of an application in TypeScript.
    pub(super) fn is_of_application(self) -> bool {
        self.in_use.with(|in_use| in_use.as_ref().is_some_and(|it| is_of_application(&it.text)))
    }

    /// Returns true if other definitions came into use after the draft began.
    pub(super) fn is_stale(self) -> bool {
        let draft = self.store().editing().draft.read();
        let in_use = self.in_use.read();
        draft.as_ref().zip(in_use.as_ref()).is_some_and(|(draft, now)| draft.base != now.text)
    }

    /// Returns the reason that a version gets if its author gives none.
    pub(super) fn suggested_reason(self) -> String {
        self.replayed.with(|replayed| match replayed {
            Some(ReplayResult::Done(run)) => suggested_reason(run),
            _ => String::new(),
        })
    }

    /// Takes an edit.
    pub(super) fn write(self, text: String) {
        let (store, Some(in_use)) = (self.store(), self.in_use.get_untracked()) else { return };
        let (base, reason) = match store.editing().draft.get_untracked() {
            Some(draft) => (draft.base, draft.reason),
            None => (in_use.text.clone(), String::new()),
        };
        store.keep_draft((text != in_use.text).then_some(DraftText { text, base, reason }));
        if !untrack(|| self.is_releasing()) {
            self.step.set(ReleaseStep::Idle);
        }
    }

    pub(super) fn is_releasing(self) -> bool {
        self.step.with(|step| matches!(step, ReleaseStep::Sending | ReleaseStep::Building(..)))
    }

    /// Puts another draft or none in the place of the draft, which can be brought back.
    pub(super) fn replace(self, draft: Option<DraftText>) {
        self.discarded.set(self.store().editing().draft.get_untracked());
        self.annotations.folds.set(draft.is_some());
        self.store().keep_draft(draft);
        self.step.set(ReleaseStep::Idle);
    }

    pub(super) fn bring_back(self) {
        self.replace(self.discarded.get_untracked());
        self.discarded.set(None);
    }

    /// Makes the changes of the draft in the definitions that are in use now.
    pub(super) fn carry_over(self) {
        let draft = self.store().editing().draft.get_untracked();
        let Some((draft, now)) = draft.zip(self.in_use.get_untracked()) else { return };
        let Some((text, has_conflicts)) = merge(&draft.base, &draft.text, &now.text) else {
            return;
        };
        let is_new = text != now.text;
        self.replace(is_new.then_some(DraftText { text, base: now.text, ..draft }));
        if has_conflicts {
            self.step.set(ReleaseStep::Overruled);
        }
    }

    /// Makes the text of a version the draft.
    pub(super) fn roll_back(self, version: u64) {
        let store = self.store();
        spawn_local(async move {
            let text = store.text_of_version(version).await;
            let Some(Some(now)) = self.in_use.try_get_untracked() else { return };
            let reason = format!("Roll back to {}", version_name(Some(version)));
            match text {
                Ok(text) => self.replace(Some(DraftText { text, base: now.text, reason })),
                Err(error) => store.notice.set(Some(format!("No draft was made: {error}."))),
            }
        });
    }

    /// Publishes the draft, or applies it to the tab.
    pub(super) fn release(self) {
        let store = self.store();
        let draft = store.editing().draft.get_untracked().filter(|_| !untrack(|| self.is_stale()));
        let Some((draft, in_use)) = draft.zip(self.in_use.get_untracked()) else { return };
        if !self.is_server {
            return self.apply(Some(draft.text));
        }
        let given = Some(draft.reason).filter(|reason| !reason.trim().is_empty());
        let reason = given.unwrap_or_else(|| untrack(|| self.suggested_reason()));
        self.step.set(ReleaseStep::Sending);
        spawn_local(async move {
            let step = match store.publish(&in_use, &draft.text, &reason).await {
                // A node that does not respond may have accepted the draft, which the next poll
                // shows.
                Ok(_) | Err(NodeError::Unreachable) => ReleaseStep::Building(draft.text, (0, 0)),
                Err(error) => ReleaseStep::Failed(error.to_string()),
            };
            if self.step.try_set(step).is_none() {
                self.poll().await;
            }
        });
    }

    /// Defines the views of the tab by a text, or else as they were before.
    pub(super) fn apply(self, text: Option<String>) {
        self.step.set(ReleaseStep::Sending);
        let request = text.map_or(Request::UndoDefine, |text| Request::Define { text });
        self.store().ask(request, move |reply| {
            self.step.try_update(|step| match reply {
                Reply::Invalid(reason) | Reply::Impossible(reason) => {
                    *step = ReleaseStep::Failed(reason);
                }
                _ if *step == ReleaseStep::Cancelled => {}
                _ => *step = ReleaseStep::Done,
            });
        });
    }

    fn keep_in_use(self) {
        let store = self.store();
        let views = Memo::new(move |_| {
            store
                .session
                .with(|open| open.as_ref().map(|it| (it.generation, it.building.is_some())))
        });
        react(move || match views.get() {
            _ if self.is_server => spawn_local(self.poll()),
            // Meanwhile the worker returns the text that is being built.
            Some((_, true)) if self.in_use.with_untracked(Option::is_some) => {}
            _ => store.ask(Request::Definitions, move |reply| {
                if let Reply::Definitions(text) = reply {
                    self.receive_in_use(InUse { text, version: None });
                }
            }),
        });
        if self.is_server
            && let Ok(timer) =
                set_interval_with_handle(move || spawn_local(self.poll()), POLL_INTERVAL)
        {
            on_cleanup(move || timer.clear());
        }
    }

    /// Reads the node's definitions and versions, and how far it is with those that were sent.
    async fn poll(self) {
        let Some((store, step)) = self.store.try_get_value().zip(self.step.try_get_untracked())
        else {
            return;
        };
        let views: Option<NodeViews> = match step {
            ReleaseStep::Building(..) => store.get("/views").await.and_then(|it| it.json()).ok(),
            _ => None,
        };
        let in_use = store.definitions_in_use().await;
        let releases = store.releases().await;
        let Some(known) = self.in_use.try_get_untracked() else { return };
        if releases.is_ok()
            && releases.as_ref().ok() != store.editing().releases.get_untracked().as_ref()
        {
            store.editing().releases.set(releases.ok());
        }
        let in_use = match in_use {
            Ok(in_use) => in_use,
            Err(error) if known.is_none() => {
                return self.receive_replay(ReplayResult::Impossible(error.to_string()));
            }
            Err(_) => return,
        };
        // The response is from before a release.
        if std::mem::discriminant(&step) != self.step.with_untracked(std::mem::discriminant) {
            return;
        }
        if let ReleaseStep::Building(text, _) = self.step.get_untracked() {
            match views {
                _ if text == in_use.text => self.step.set(ReleaseStep::Done),
                Some(NodeViews { building: Some(it), .. }) => {
                    self.step.set(ReleaseStep::Building(text, (it.done, it.total)));
                }
                Some(NodeViews { notices, .. }) => {
                    let reason = [vec!["the node has not taken the draft".into()], notices];
                    self.step.set(ReleaseStep::Failed(reason.concat().join("; ")));
                }
                None => {}
            }
        }
        self.receive_in_use(in_use);
    }

    fn receive_in_use(self, in_use: InUse) {
        if self.in_use.try_with_untracked(|known| known.as_ref() != Some(&in_use)) != Some(true) {
            return;
        }
        let store = self.store();
        if store
            .editing()
            .draft
            .with_untracked(|it| it.as_ref().is_some_and(|it| it.text == in_use.text))
        {
            store.keep_draft(None);
            self.discarded.set(None);
            // The node may have stored it a moment after its views were built.
            if self.step.get_untracked() != ReleaseStep::Idle {
                self.step.set(ReleaseStep::Done);
            }
        }
        self.annotations.original.set(Some(in_use.text.clone()));
        self.in_use.set(Some(in_use));
    }

    fn keep_replayed(self) {
        let store = self.store();
        let asked = Memo::new(move |_| {
            let in_use = self.in_use.get()?.text;
            // Without a draft a replay is quick, and shows the events that are refused by now.
            let refusals = store.session.with(|open| {
                let views = open.iter().flat_map(|open| &open.views);
                views.filter(|_| !self.has_draft.get()).map(|view| view.troubles).sum::<u64>()
            });
            Some((in_use, self.text(), refusals))
        });
        react(move || {
            if asked.with(Option::is_some) {
                untrack(|| self.replay());
            }
        });
        let position = Memo::new(move |_| store.route.with(|route| route.refused));
        react(move || {
            if position.get().is_some() && self.refused.with_untracked(Option::is_none) {
                untrack(|| self.replay());
            }
        });
    }

    /// Ends the replay on the node, and returns the number of the next one.
    fn end_replay(self) -> Option<u32> {
        self.replays.try_update_value(|(number, control)| {
            control.take().inspect(AbortController::abort);
            *number += 1;
            *number
        })
    }

    /// Replays the log with the draft: in the tab if that has all events, and else on the node.
    pub(super) fn replay(self) {
        let (store, Some(InUse { text: in_use, .. })) = (self.store(), self.in_use.get()) else {
            return;
        };
        let number = self.end_replay();
        let text = self.text();
        let event = store.route.with(|route| route.refused);
        let is_latest = move || self.replays.try_with_value(|(latest, _)| *latest) == number;
        let pause =
            if self.replayed.with(Option::is_some) && text != in_use { TYPING_MS } else { 0 };
        self.is_replaying.set(true);
        spawn_local(async move {
            TimeoutFuture::new(pause).await;
            while is_latest() && untrack(|| store.lacks_log()) {
                let control = AbortController::new().ok();
                let signal = control.as_ref().map(AbortController::signal);
                self.replays.update_value(|(_, known)| *known = control);
                match store.dry_run(&text, event, signal.as_ref()).await {
                    _ if !is_latest() => return,
                    Ok(run) => return self.receive_replay(ReplayResult::Done(run)),
                    Err(NodeError::Refused { status: 422, detail, .. }) => {
                        return self.receive_replay(ReplayResult::Mistake(mistake_in(&detail)));
                    }
                    Err(NodeError::Refused { code, .. }) if code == "dry-run-busy" => {}
                    Err(error @ NodeError::Unreachable) => {
                        self.receive_replay(ReplayResult::Impossible(error.to_string()));
                    }
                    Err(error) => {
                        return self.receive_replay(ReplayResult::Impossible(error.to_string()));
                    }
                }
                TimeoutFuture::new(RETRY_MS).await;
            }
            if !is_latest() {
                return;
            }
            store.ask(Request::Draft(DraftRequest::DryRun { in_use, text, event }), move |reply| {
                match reply {
                    _ if !is_latest() => {}
                    Reply::DryRun(Ok(run)) => self.receive_replay(ReplayResult::Done(*run)),
                    Reply::DryRun(Err(mistake)) => {
                        self.receive_replay(ReplayResult::Mistake(mistake));
                    }
                    Reply::Impossible(reason) => {
                        self.receive_replay(ReplayResult::Impossible(reason));
                    }
                    _ => {}
                }
            });
        });
    }

    fn receive_replay(self, replayed: ReplayResult) {
        self.replayed.set(Some(replayed));
        self.is_replaying.set(false);
    }

    fn keep_annotated(self) {
        let Annotations { marks: shown, views, .. } = self.annotations;
        react(move || match &*self.replayed.read() {
            Some(ReplayResult::Done(run)) => {
                shown.set(marks(None, &run.warnings, self.refused.get().as_ref()));
                let mut lines = String::new();
                for view in &run.views {
                    lines.extend(["\nview\t", &view.name]);
                    lines.extend(view.columns.iter().flat_map(|column| ["\t", column]));
                }
                views.set(lines);
            }
            Some(ReplayResult::Mistake(mistake)) => shown.set(marks(Some(mistake), &[], None)),
            _ => shown.set(String::new()),
        });
        // The cursor goes to what the route names, once for each route.
        let store = self.store();
        let pointed = StoredValue::new(None::<(Option<u64>, Option<String>)>);
        react(move || {
            let meant = Some(store.route.with(|it| (it.refused, it.edited.clone())));
            if self.is_replaying.get() || meant == pointed.get_value() {
                return;
            }
            let expression = self.refused.get_untracked().and_then(|event| event.expression);
            let place = match &meant {
                Some((None, Some(view))) => {
                    untrack(|| line_of_view(&self.text(), view)).map(|it| (it, 1))
                }
                _ => expression.map(|it| (it.line, it.column)),
            };
            // A user who has begun to type keeps their place.
            let has_typed = pointed.with_value(Option::is_none)
                && self.has_draft.get_untracked()
                && !self.annotations.folds.get_untracked();
            pointed.set_value(meant);
            if let Some(place) = place.filter(|_| !has_typed) {
                point_at(place, false);
            }
        });
    }
}
