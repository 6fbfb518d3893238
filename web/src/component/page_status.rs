//! What the frame says about an inspected page: its link, its connection and its playhead.

use everview_sync::devtools::PageStatus;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::health::mark;
use crate::model::format::{counted, host};
use crate::model::inspected::{PageReport, connection_summary, sentence};
use crate::model::route::Page;
use crate::reactive::{When, part};
use crate::store::{PageContact, Store};

/// The page's connection and the number of its waiting commands, for the header.
#[component]
pub(crate) fn PageConnection() -> impl IntoView {
    let store = expect_context::<Store>();
    let page = store.inspected();
    let words = Memo::new(move |_| {
        page.with_state(|state| connection_summary(state, page.now_ms.get())).unwrap_or_default()
    });
    let connection =
        Memo::new(move |_| page.with_state(|state| state.connection.clone()).flatten());
    let tone = move || match connection.get().map(|it| (it.status, it.problem.is_some())) {
        Some((PageStatus::Live, false)) => Tone::Ok,
        Some((PageStatus::Closed, _)) => Tone::Crit,
        None | Some((PageStatus::Reconnecting, false)) => Tone::Idle,
        Some(_) => Tone::Warn,
    };
    let title = move || connection.get().and_then(|it| it.problem.or(it.node)).unwrap_or_default();
    let href = move || store.route.with(|route| route.on(Page::Queries).to_string());
    view! {
        <When is_true=move || !words.with(String::is_empty)>
            <a class="button button-quiet" id="page-connection" href=Signal::derive(href) title=Signal::derive(title) aria-label=words>
                {part(move || mark(tone()))}
                <span class="button-word">{words}</span>
            </a>
        </When>
    }
}

/// Says in the time bar that the page has followed the playhead.
#[component]
pub(crate) fn PagePlayhead() -> impl IntoView {
    let store = expect_context::<Store>();
    view! {
        <When is_true=move || store.is_page()>
            // It keeps its place, since the line would move under a pointer that drags.
            <p class="page-playhead" class:time-follows=move || !store.page_shows_playhead()>
                "Your page shows this moment too"
            </p>
        </When>
    }
}

/// Says why the dashboard does not show the page as it is now.
#[component]
pub(crate) fn PageLinkBar() -> impl IntoView {
    let store = expect_context::<Store>();
    let page = store.inspected();
    let shown = Memo::new(move |_| {
        let origin = store.page_origin()?;
        let name = host(&origin);
        let (tone, word, words) = match (page.contact.get(), &*page.report.read()) {
            (PageContact::NoOpener, _) => (
                Tone::Crit,
                "not linked",
                format!(
                    "Open the dashboard with the Everview button in {name}. If you did, the header \
                 “Cross-Origin-Opener-Policy: same-origin” of the page or the dashboard has cut \
                 the link: leave it out in development."
                ),
            ),
            (PageContact::Closed, _) => (
                Tone::Crit,
                "page gone",
                format!(
                    "{name} was closed, or a Cross-Origin-Opener-Policy has cut the link. Its Everview \
                 button opens a new dashboard."
                ),
            ),
            (PageContact::Silent, _) => (
                Tone::Warn,
                "no response",
                format!(
                    "{name} does not respond. It may be paused, have gone elsewhere, or name another \
                 dashboard in its call of inspect."
                ),
            ),
            (_, Some(PageReport::Stopped(reason))) => (
                Tone::Warn,
                "not following",
                sentence(&format!("The log of {name} is not copied: {reason}")),
            ),
            (_, Some(PageReport::Loading(events @ 1..))) => {
                (Tone::Idle, "loading", format!("{name} has sent {}.", counted(*events, "event")))
            }
            _ if store.is_page() => return None,
            _ => (Tone::Idle, "waiting", format!("Waiting for {name}.")),
        };
        let kept = if store.is_page() { " You see it as it last was." } else { "" };
        Some((tone, word, words + kept))
    });
    let bar = move || {
        shown.get().map(|(tone, word, words)| {
            view! {
                <div class="what-if-bar">
                    <Badge tone=Signal::stored(tone) word=Signal::stored(word.to_owned()) />
                    <span class="what-if-words">{words}</span>
                </div>
            }
        })
    };
    view! { <div role="status" id="page-said">{part(bar)}</div> }
}
