//! Publishing or applying the draft, and the versions that can be rolled back to.

use everview_core::Timestamp;
use everview_protocol::release::DefinitionsVersion;
use everview_protocol::session::Request;
use leptos::prelude::*;

use super::drafting::{DraftEditor, ReleaseStep, ReplayResult};
use super::{button, caption};
use crate::component::badge::{Badge, Tone};
use crate::model::format::{counted, grouped, percent};
use crate::model::release::{author, reason_of, version_name};
use crate::model::sheet::upper;
use crate::reactive::{When, part};
use crate::store::Login;
use crate::zone::Zone;

/// The id of the field for the reason.
pub(super) const REASON_ID: &str = "release-reason";

/// The versions that are shown at first.
const FIRST_VERSIONS: usize = 4;

fn badge(tone: Tone, words: String) -> AnyView {
    view! { <Badge tone=Signal::stored(tone) word=Signal::stored(words) /> }.into_any()
}

pub(super) fn publish(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let is_stale = Memo::new(move |_| drafting.is_stale() && !drafting.is_releasing());
    let may = Memo::new(move |_| !drafting.is_server || store.may_operate());
    let body = move || match (is_stale.get(), may.get()) {
        (true, _) => stale(drafting),
        (false, true) => form(drafting),
        (false, false) => {
            let words = "Only an operator can publish. Save the draft as a file to pass it on.";
            view! { <p>{words}</p> }.into_any()
        }
    };
    let problem = move || match drafting.step.get() {
        ReleaseStep::Failed(reason) if !is_stale.get() => {
            let verb = if drafting.is_server { "published" } else { "applied" };
            Some(badge(Tone::Crit, format!("Not {verb}: {reason}.")))
        }
        ReleaseStep::Cancelled => {
            Some(badge(Tone::Idle, "Cancelled; the views have not changed.".into()))
        }
        ReleaseStep::Overruled => {
            let name = drafting.name();
            let words = format!(
                "You and {name} have changed the same lines. The draft has yours: check them."
            );
            Some(badge(Tone::Warn, words))
        }
        _ => None,
    };
    let is_shown = move || {
        drafting.has_draft.get()
            || !matches!(drafting.step.get(), ReleaseStep::Idle | ReleaseStep::Done)
    };
    view! {
        <When is_true=is_shown>
            <section class="draft-release" aria-label="Publish">
                {part(move || drafting.has_draft.get().then(body))}
                {progress(drafting)}
                <div role="alert">{part(problem)}</div>
            </section>
        </When>
    }
    .into_any()
}

/// Says that other definitions came into use, and offers to go on from them.
fn stale(drafting: DraftEditor) -> AnyView {
    let name = drafting.name();
    let releases = drafting.store().editing().releases.get();
    let latest = releases.as_ref().and_then(|all| all.versions.first());
    let words = match latest {
        Some(it) => format!(
            "{} came after your draft began, from {}: “{}”.",
            upper(&name),
            author(it),
            reason_of(it)
        ),
        None => "The definitions have changed since your draft began.".into(),
    };
    view! {
        <div class="draft-form">
            {badge(Tone::Warn, words)}
            {button("button button-strong", format!("Carry my changes over to {name}"), move || drafting.carry_over())}
        </div>
        <p>"As it is, the draft would undo that change."</p>
    }
    .into_any()
}

fn form(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let word = move || {
        let last =
            store.editing().releases.with(|all| Some(all.as_ref()?.versions.first()?.version));
        match drafting.in_use.with(|in_use| in_use.as_ref()?.version) {
            Some(version) => format!("Publish as version {}", version.max(last.unwrap_or(0)) + 1),
            None if drafting.is_server => "Publish".into(),
            None => "Apply to this tab".into(),
        }
    };
    let is_off = move || {
        let has_mistake = drafting.replayed.with(|it| matches!(it, Some(ReplayResult::Mistake(_))));
        drafting.is_releasing() || has_mistake && !drafting.is_replaying.get()
    };
    let note = move || {
        if !drafting.is_server {
            return "Only the views of your workspace change. No file, page or server does."
                .to_owned();
        }
        let why = match store.login.get() {
            Login::As { role, .. } => format!("you are an {role}"),
            _ => "this node asks for no key".into(),
        };
        format!(
            "You may publish: {why}. Until the views are rebuilt, {} answers. Writes go on, and no \
             reaction is repeated for past events.",
            drafting.name()
        )
    };
    let reason = drafting.is_server.then(|| {
        let draft = store.editing().draft;
        let write = move |event: web_sys::Event| {
            let reason = event_target_value(&event);
            store.keep_draft(draft.get_untracked().map(|draft| crate::store::DraftText { reason, ..draft }));
        };
        view! {
            <label>
                "What changed"
                <input
                    id=REASON_ID
                    maxlength="500"
                    autocomplete="off"
                    placeholder=Signal::derive(move || drafting.suggested_reason())
                    prop:value=Signal::derive(move || draft.with(|it| it.iter().map(|it| &*it.reason).collect::<String>()))
                    on:input=write
                />
            </label>
        }
    });
    let submit = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        drafting.release();
    };
    view! {
        <form class="draft-form" on:submit=submit>
            {reason}
            <button type="submit" class="button button-strong" disabled=Signal::derive(is_off)>{part(word)}</button>
        </form>
        <p>{part(note)}</p>
    }
    .into_any()
}

/// Draws how far the views are built, on the node or in the tab.
fn progress(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let state = Memo::new(move |_| match drafting.step.get() {
        ReleaseStep::Building(_, state) => Some(state).filter(|(_, total)| 0 < *total),
        _ if drafting.is_server => None,
        _ => store.session.with(|open| open.as_ref()?.building.map(|it| (it.done, it.total))),
    });
    let cancel = move || {
        store.send(Request::CancelDefine);
        drafting.step.set(ReleaseStep::Cancelled);
    };
    let numbers = move || {
        let (done, total) = state.get().unwrap_or_default();
        format!("{} of {}", grouped(done), counted(total, "event"))
    };
    let share = Signal::derive(move || state.get().map_or(0, |(done, total)| percent(done, total)));
    view! {
        <When is_true=move || state.get().is_some()>
            <div class="progress" role="group" aria-label="Building the views">
                <progress aria-label="Built so far" max="100" value=share></progress>
                <span class="progress-numbers">{part(numbers)}</span>
                {(!drafting.is_server).then(|| button("button", "Cancel", cancel))}
            </div>
            <p>"The previous views are shown until it is done."</p>
        </When>
    }
    .into_any()
}

pub(super) fn versions(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let zone = Zone::of_page();
    let shows_all = RwSignal::new(false);
    part(move || {
        let releases = store.editing().releases.get().filter(|all| !all.versions.is_empty())?;
        let count = releases.versions.len();
        let may = store.may_operate();
        let current = releases.versions.iter().find(|it| it.version == releases.in_use);
        let row = |release: &DefinitionsVersion| {
            let version = release.version;
            let action = if version == releases.in_use {
                badge(Tone::Ok, "In use".into())
            } else if current.is_some_and(|current| current.hash == release.hash) {
                view! { <span class="draft-note">"Same text"</span> }.into_any()
            } else if may {
                view! {
                    <button
                        type="button"
                        class="button button-quiet"
                        aria-label=format!("Roll back to {}", version_name(Some(version)))
                        on:click=move |_| drafting.roll_back(version)
                    >
                        <svg class="icon-sign" viewBox="0 0 16 16" aria-hidden="true">
                            <path d="M5.5 3.5L2.5 6.5l3 3M2.5 6.5H10a3.2 3.2 0 0 1 0 6.5H7" />
                        </svg>
                        "Roll back"
                    </button>
                }
                .into_any()
            } else {
                ().into_any()
            };
            let time = release.time.as_ref().and_then(|time| time.parse::<Timestamp>().ok());
            let time = time.map(|time| zone.date(time.millis()));
            view! {
                <tr>
                    <th scope="row"><span class="visually-hidden">"Version "</span>{version}</th>
                    <td class="draft-reason">{reason_of(release)}</td>
                    <td>{author(release)}</td>
                    <td class="draft-time">{time.map(|date| date.with_time())}</td>
                    <td class="number">{action}</td>
                </tr>
            }
        };
        let most = if shows_all.get() { count } else { FIRST_VERSIONS };
        let is_whole = releases.versions.last().is_some_and(|first| first.version <= 1);
        let all = (most < count).then(|| {
            let word = format!("{} {count}", if is_whole { "All" } else { "The latest" });
            button("link draft-note", word, move || shows_all.set(true))
        });
        let note = if may { "Rolling back shows its differences first." } else { "" };
        Some(view! {
            <section class="draft-versions" aria-label="Versions">
                {caption("Versions".into(), note.into(), all.into_any())}
                <table class="table"><tbody>{releases.versions.iter().take(most).map(row).collect_view()}</tbody></table>
            </section>
        })
    })
    .into_any()
}
