//! Messages about the connection to the server: its interruptions, and whose slice it brings.

use everview_protocol::session::{Absence, CaughtUp, Condition, ConnectionState};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{counted, duration, host, position};
use crate::model::health::LastContact;
use crate::model::route::{ClusterSection, Page, Route};
use crate::reactive::{When, part};
use crate::store::{Login, Store};
use crate::zone::Zone;

/// Shows how old the data is while the server is silent, and afterwards the number of late events.
#[component]
pub(super) fn ConnectionBar() -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    // The header shows the age, which changes every second. Here a screen reader would read each
    // change.
    let shown = Memo::new(move |_| {
        store.connection().with(|connection| {
            let now = connection.as_ref()?;
            let has_sentence = |it: &Route| {
                matches!(
                    it.page,
                    Page::Overview | Page::Board(_) | Page::Cluster(ClusterSection::Map)
                )
            };
            let is_said = store.is_log_silent()
                || store.status.contact.with(|it| matches!(it, LastContact::Lost { .. }));
            if is_said && store.route.with(has_sentence) {
                return None;
            }
            // The node disconnects its followers then, but is not to blame.
            if store.is_log_silent() && now.condition != Condition::Live {
                let words = format!(
                    "{} answers, but its shared log does not. You see the data as it last had it.",
                    host(&now.url)
                );
                return Some((Tone::Warn, "waiting for the log", words));
            }
            message(now, zone)
        })
    });
    let bar = move || {
        shown.get().map(|(tone, word, more)| {
            view! {
                <div class="what-if-bar">
                    <Badge tone=Signal::stored(tone) word=Signal::stored(word.to_owned()) />
                    <span class="what-if-words">{more}</span>
                </div>
            }
        })
    };
    view! {
        <Awaited />
        <SliceBar />
        <AbsentLog />
        <div role="status" id="connection-said">{part(bar)}</div>
    }
}

/// Says for which server the page waits, and which other nodes it tries.
#[component]
fn Awaited() -> impl IntoView {
    let store = expect_context::<Store>();
    let awaited = Memo::new(move |_| {
        store
            .file()
            .progress
            .with(|it| it.as_ref().and_then(|it| Some((it.name.clone(), it.waiting.clone()?))))
    });
    let other = move |(node, is_locked): (String, bool)| {
        let words =
            if is_locked { " runs, and asks you to log in there." } else { " is tried too." };
        view! { <p><a href=store.link_at(&node)>{host(&node).to_owned()}</a>{words}</p> }
    };
    let said = move || {
        awaited.get().map(|(server, waiting)| {
            view! {
                <div class="server-awaited">
                    <p class="answer"><b>{format!("Waiting for {}.", host(&server))}</b>" The page opens as soon as a node answers."</p>
                    <p class="hint">{format!("{}.", waiting.problem)}</p>
                    {waiting.others.into_iter().map(other).collect_view()}
                    <button type="button" class="button" on:click=move |_| store.cancel_opening()>"Cancel"</button>
                </div>
            }
        })
    };
    view! { <div role="status" id="server-awaited">{part(said)}</div> }
}

/// Shows the progress of the log, or says why the tab will not have it.
#[component]
fn AbsentLog() -> impl IntoView {
    let store = expect_context::<Store>();
    let absence = Memo::new(move |_| store.absence());
    let percent = move || match absence.get() {
        Some(Absence::Loading { percent }) => Some(percent),
        _ => None,
    };
    let settings = Signal::derive(move || store.route.with(|it| it.on(Page::Settings).to_string()));
    let lasting = Memo::new(move |_| absence.get().filter(|_| percent().is_none()));
    let said = move || {
        let words = match lasting.get()? {
            Absence::TooLarge => view! {
                "The log is too large for this tab’s "<a href=settings>"memory budget"</a>", so the node answers."
            }
            .into_any(),
            Absence::Closed => "This login opens only the rows of some views, and no events.".into_any(),
            _ => "This tab could not load the log, so the node answers.".into_any(),
        };
        Some(view! { <p class="hint log-absent" id="log-absent">{words}</p> })
    };
    view! {
        <When is_true=move || percent().is_some()>
            <div
                class="log-progress"
                role="progressbar"
                aria-label="Loading the log"
                aria-valuenow=Signal::derive(move || percent().unwrap_or_default().to_string())
                style:width=Signal::derive(move || format!("{}%", percent().unwrap_or_default()))
            ></div>
        </When>
        {part(said)}
    }
}

/// Says whose slice is shown, since every figure of the page counts only that.
#[component]
fn SliceBar() -> impl IntoView {
    let store = expect_context::<Store>();
    let words = move || {
        let owner = match store.login.get() {
            Login::As { name, .. } => name,
            Login::Unknown | Login::NotNeeded => "this login".into(),
        };
        format!("Only the streams that {owner} may read. Positions and sums count only these.")
    };
    view! {
        <When is_true=move || store.is_slice()>
            <div class="what-if-bar" id="slice-said">
                <Badge tone=Signal::stored(Tone::Info) word=Signal::stored("slice".to_owned()) />
                <span class="what-if-words">{Signal::derive(words)}</span>
            </div>
        </When>
    }
}

fn message(now: &ConnectionState, zone: Zone) -> Option<(Tone, &'static str, String)> {
    let server = host(&now.url);
    let problem = now.problem.as_ref().map_or_default(|problem| format!(" ({problem})"));
    match (now.condition, now.caught_up) {
        (Condition::Live, _) if now.problem.is_some() => {
            Some((Tone::Warn, "connected", format!("Reading from {server}{problem}.")))
        }
        (Condition::Live, None) => now.moved_from.as_ref().map(|node| {
            (
                Tone::Ok,
                "Reconnected",
                format!("The connection to {} ended. Now connected to {server}.", host(node)),
            )
        }),
        // The cause is mostly a change of permissions, and the log of the server is as it was.
        (Condition::Live, Some(CaughtUp { rewound: Some(_), .. })) if now.is_slice() => {
            Some((Tone::Ok, "Reconnected", "The slice has changed meanwhile.".into()))
        }
        (Condition::Live, Some(caught_up)) => {
            Some((Tone::Ok, "Reconnected", caught_up_text(caught_up)))
        }
        (Condition::Stopped, _) => {
            let words =
                format!("Stopped reading from {server}{problem}. The events received so far stay.");
            Some((Tone::Crit, "stopped", words))
        }
        // Interruptions of less than a second are not shown.
        _ if now.silent_s == 0 => None,
        _ if !now.is_complete => now.problem.as_ref().map(|_| {
            (Tone::Warn, "waiting", format!("The events of {server} have not arrived{problem}."))
        }),
        (Condition::Silent | Condition::Reconnecting, _) => {
            let last_updated = zone.date(now.heard_ms);
            // This reason would say the same in the browser's words.
            let problem = if problem.contains("does not answer") { "" } else { &problem };
            let words = format!(
                "{server} does not answer{problem}. Last updated {}. It updates once the server is back.",
                last_updated.with_time()
            );
            Some((Tone::Warn, "interrupted", words))
        }
    }
}

fn caught_up_text(caught_up: CaughtUp) -> String {
    let CaughtUp { events, after_ms, rewound } = caught_up;
    let events = counted(events, "event");
    let took = duration(after_ms);
    match rewound {
        None if caught_up.events == 0 => format!("The connection was down for {took}."),
        None => format!("The connection was down for {took}. Caught up on {events}."),
        Some(0) => {
            format!("The server's past has changed, as after an erasure. {events} came anew.")
        }
        Some(to) => format!(
            "The server's log differs after {}. {events} replaced the later ones here.",
            position(to)
        ),
    }
}
