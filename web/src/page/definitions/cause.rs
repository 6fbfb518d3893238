//! The refused event, and what the definitions in use and the draft do with it.

use everview_core::json::quote;
use everview_protocol::release::RefusedEvent;
use everview_protocol::session::{EventDetail, Reply, Request};
use leptos::prelude::*;

use super::drafting::{DraftEditor, ReplayResult};
use super::{button, caption};
use crate::component::badge::{Badge, Tone};
use crate::model::format::grouped;
use crate::model::release::{names_field, refusal, taking};
use crate::model::sheet::upper;
use crate::reactive::{part, react};
use crate::zone::Zone;

/// The maximum number of fields of the event that are shown, and the most characters of each.
const MAX_FIELDS: usize = 16;
const LENGTH: usize = 80;

pub(super) fn refused_event(drafting: DraftEditor) -> AnyView {
    let store = drafting.store();
    let zone = Zone::of_page();
    // The event stays while the draft has a mistake.
    let shown = RwSignal::new(None::<RefusedEvent>);
    react(move || {
        if drafting.replayed.with(|replayed| matches!(replayed, Some(ReplayResult::Done(_)))) {
            shown.set(drafting.refused.get());
        }
    });
    let position = Memo::new(move |_| {
        let listed = || shown.with(|event| Some(event.as_ref()?.position));
        store.route.with(|route| route.refused).or_else(listed)
    });
    let detail = RwSignal::new(None::<EventDetail>);
    let has_arrived = Memo::new(move |_| position.get().is_some_and(|at| at <= store.head()));
    react(move || {
        let Some(position) = position.get().filter(|_| has_arrived.get()) else {
            return detail.set(None);
        };
        store.ask(Request::Event { position }, move |reply| {
            if let Reply::Event(event) = reply {
                detail.try_set(event);
            }
        });
    });
    part(move || {
        let detail = detail.get()?;
        let event = shown.get();
        let at = detail.row.position;
        let time = detail.row.time_ms.map(|time| zone.date(time));
        let time = time.map(|date| format!(", {}", date.with_time()));
        let note = format!("event {}{}", grouped(at), time.unwrap_or_default());
        let quiet = "button button-quiet";
        let next = drafting.replayed.with(|replayed| {
            let Some(ReplayResult::Done(run)) = replayed else { return None };
            let positions = || run.refused.iter().map(|event| event.position);
            positions().find(|next| at < *next).or_else(|| positions().find(|first| *first != at))
        });
        let next = next.map(|next| {
            button(quiet, "Next", move || {
                store.route.update(|route| route.refused = Some(next));
            })
        });
        let there = button(quiet, "Go there", move || {
            let mut route = store.route.get_untracked().on(crate::model::route::Page::Streams);
            route.at = Some(at);
            route.event = Some(at);
            store.go(&route);
        });
        let title = if event.is_some() { "The refused event" } else { "The event" };
        let expression =
            event.as_ref().and_then(|event| Some(&*event.expression.as_ref()?.message));
        Some(view! {
            <section class="draft-cause" aria-label="The refused event">
                {caption(title.into(), note, (next, there).into_any())}
                <pre>{code(&detail, expression.unwrap_or_default())}</pre>
                <dl>{verdicts(drafting, event.as_ref())}</dl>
            </section>
        })
    })
    .into_any()
}

/// Draws the event as JSON, and marks the fields that an expression reads.
fn code(event: &EventDetail, expression: &str) -> Vec<AnyView> {
    let value = |text: &str, is_read: bool| {
        let class = match () {
            () if is_read => "code-read",
            () if text.starts_with('"') => "code-text",
            () => "code-number",
        };
        let more = if LENGTH < text.chars().count() { "…" } else { "" };
        let text: String = text.chars().take(LENGTH).chain(more.chars()).collect();
        view! { <span class=class>{text}</span> }.into_any()
    };
    let quoted = |text: &str| {
        let mut quoted = String::new();
        quote(text, &mut quoted);
        quoted
    };
    let mut parts = vec![
        "{ \"type\": ".into_any(),
        value(&quoted(&event.row.event_type), false),
        ", \"subject\": ".into_any(),
        value(&quoted(&event.row.stream), false),
        ",\n  \"data\": ".into_any(),
    ];
    let data =
        everview_core::json::Json::parse(&event.data).ok().filter(|it| it.text().starts_with('{'));
    let Some(data) = data else {
        parts.extend([value(&event.data, false), " }".into_any()]);
        return parts;
    };
    let mut is_cut = false;
    parts.push("{".into_any());
    for (at, (name, field)) in data.members().enumerate() {
        let is_read = names_field(expression, &name);
        is_cut |= MAX_FIELDS <= at && !is_read;
        if at < MAX_FIELDS || is_read {
            let name = format!("{} {}: ", if at == 0 { "" } else { "," }, quoted(&name));
            parts.extend([name.into_any(), value(field.text(), is_read)]);
        }
    }
    parts.push(if is_cut { ", … } }" } else { " } }" }.into_any());
    parts
}

fn verdicts(drafting: DraftEditor, event: Option<&RefusedEvent>) -> Vec<AnyView> {
    let line = |name: String, (tone, words): (Tone, String)| {
        view! {
            <dt>{name}</dt>
            <dd><Badge tone=Signal::stored(tone) word=Signal::stored(words) /></dd>
        }
        .into_any()
    };
    let verdict = |reason: Option<&String>, effect| match reason {
        Some(reason) => (Tone::Warn, refusal(event.map_or("", |event| &event.view), reason)),
        None => (Tone::Ok, taking(effect)),
    };
    let is_known = !drafting.is_replaying.get()
        && drafting.replayed.with(|replayed| matches!(replayed, Some(ReplayResult::Done(_))));
    if !is_known && event.is_none() {
        return Vec::new();
    }
    let now = if drafting.is_server { upper(&drafting.name()) } else { "The tab".into() };
    let mut lines = vec![line(now, verdict(event.and_then(|event| event.before.as_ref()), None))];
    if drafting.has_draft.get() {
        let effect = event.and_then(|event| event.effect.as_deref());
        let draft = verdict(event.and_then(|event| event.after.as_ref()), effect);
        let unknown = (Tone::Idle, "was not replayed yet.".into());
        lines.push(line("The draft".into(), if is_known { draft } else { unknown }));
    }
    lines
}
