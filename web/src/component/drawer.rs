//! The drawer of an event, beside the page.

use everview_core::USER_ATTRIBUTE;
use everview_protocol::session::{EventDetail, WhatIf};
use js_sys::{JSON, Reflect};
use leptos::prelude::*;

use crate::component::icon::Icon;
use crate::component::json_tree::JsonTree;
use crate::component::what_if::WhatIfForms;
use crate::model::format::{bytes, gap, grouped, position};
use crate::model::json_tree::indented;
use crate::reactive::{When, part};
use crate::zone::Zone;

/// The actions of the drawer.
#[derive(Clone, Copy)]
pub(crate) struct DrawerCalls {
    /// Closes the drawer.
    pub(crate) close: Callback<()>,
    /// Moves the playhead to a position.
    pub(crate) seek: Callback<u64>,
    /// Shows the event at a position.
    pub(crate) open: Callback<u64>,
    /// Makes a fork at the event.
    pub(crate) what_if: Callback<WhatIf>,
}

/// The data of an event as a tree, its envelope, and its raw text.
#[component]
pub(crate) fn Drawer(
    #[prop(into)] event: Signal<EventDetail>,
    /// The route of the events of its stream.
    #[prop(into)]
    stream_link: Signal<String>,
    /// The last position of the log.
    #[prop(into)]
    head: Signal<u64>,
    calls: DrawerCalls,
    /// True if the log is that of the simulation.
    is_simulated: bool,
) -> impl IntoView {
    let is_raw = RwSignal::new(false);
    let zone = Zone::of_page();
    let at = move || event.with(|event| event.row.position);
    let data = move || event.with(|event| view! { <JsonTree text=event.data.clone() /> });
    let raw =
        move || view! { <pre class="drawer-raw">{event.with(|event| indented(&event.json))}</pre> };
    let tab = move |word: &'static str, shows_raw: bool| {
        view! {
            <button
                type="button"
                class="tab"
                aria-pressed=Signal::derive(move || (is_raw.get() == shows_raw).to_string())
                on:click=move |_| is_raw.set(shows_raw)
            >
                {word}
            </button>
        }
    };
    view! {
        <aside class="drawer" id="drawer" tabindex="-1" aria-label="Event">
            <header class="drawer-head">
                <h2>
                    <span class="drawer-about">{Signal::derive(move || position(at()))}</span>
                    " "
                    {Signal::derive(move || event.with(|event| event.row.event_type.clone()))}
                </h2>
                <button type="button" class="icon" aria-label="Close" title="Close (Esc)" on:click=move |_| calls.close.run(())>
                    {Icon::Close.draw()}
                </button>
            </header>
            <div class="drawer-moves">
                <button type="button" class="button" disabled=move || at() <= 1 on:click=move |_| calls.open.run(at() - 1)>
                    "Event before"
                </button>
                <button type="button" class="button" disabled=move || head.get() <= at() on:click=move |_| calls.open.run(at() + 1)>
                    "Event after"
                </button>
                <button type="button" class="button" on:click=move |_| calls.seek.run(at())>
                    "Go to this moment"
                </button>
            </div>
            <dl class="facts">{part(move || event.with(|event| facts(event, zone, stream_link.get())))}</dl>
            <WhatIfForms event on_fork=calls.what_if has_decider=is_simulated />
            <div class="tabs" role="group" aria-label="How the event is shown">
                {tab("Data", false)} {tab("Raw", true)}
            </div>
            <div class="drawer-body" tabindex="0" role="region" aria-label="Content of the event">
                <When is_true=move || is_raw.get() otherwise=data>{raw}</When>
            </div>
        </aside>
    }
}

fn facts(event: &EventDetail, zone: Zone, stream_link: String) -> impl IntoView + use<> {
    let fact = |name: &'static str, value: String| view! { <dt>{name}</dt><dd>{value}</dd> };
    let stream = event.row.stream.clone();
    let user = JSON::parse(&event.json).and_then(|it| Reflect::get(&it, &USER_ATTRIBUTE.into()));
    view! {
        <dt>"stream"</dt>
        <dd>
            <a href=stream_link>{if stream.is_empty() { "(no name)".into() } else { stream }}</a>
            {format!(", event {} of it", grouped(event.version))}
        </dd>
        {user.ok().and_then(|user| user.as_string()).map(|user| fact("caused by", user))}
        {event.row.time_ms.map(|time| fact("time", zone.moment(time)))}
        {event.row.gap_ms.map(|since| fact("since the log's previous event", gap(since)))}
        {fact("id", event.id.clone())}
        {fact("source", event.source.clone())}
        {fact("size of the data", bytes(event.row.size))}
    }
}
