//! The events and rows that a view could not compute.

use everview_protocol::inquiry::rows::ALL_ROWS;
use everview_protocol::session::{QuarantinedEvent, ViewPage as Page, ViewSummary};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{grouped, position};
use crate::reactive::{When, part};
use crate::store::Store;

/// The events that the view could not apply, and the rows that it could not compute.
#[component]
pub(super) fn Quarantine(
    name: StoredValue<String>,
    known: RwSignal<Option<Page>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let count = Memo::new(move |_| {
        let of = |view: &ViewSummary| (view.name == name.get_value()).then_some(view.troubles);
        store.session.with(|session| session.as_ref()?.views.iter().find_map(of))
    });
    let word = move || format!("{} refused", grouped(count.get().unwrap_or_default()));
    let held = Memo::new(move |_| {
        known.with(|page| page.as_ref().map_or_else(Vec::new, |page| page.quarantined.clone()))
    });
    let missing = Memo::new(move |_| {
        known.with(|page| page.as_ref().map_or_else(Vec::new, |page| page.missing.clone()))
    });
    let failure = Memo::new(move |_| {
        missing
            .with(|rows| rows.iter().find(|row| row.key == ALL_ROWS).map(|row| row.error.clone()))
    });
    let has_failed = move || failure.with(Option::is_some);
    let failed = move || failure.get().map(|reason| format!("This view has no rows: {reason}."));
    let events = move || {
        held.get()
            .into_iter()
            .map(|event| {
                let open =
                    move |_| store.route.update(|route| route.event = Some(event.position));
                let at = event.position;
                let repair = Signal::derive(move || {
                    store.route.with(|route| route.on_repair(at).to_string())
                });
                view! {
                    <li>
                        "event "
                        <button type="button" class="link" on:click=open>{position(event.position)}</button>
                        {reason(&event, store)}
                        " "
                        <a href=repair aria-label=format!("Repair event {}", grouped(event.position))>"Repair"</a>
                    </li>
                }
            })
            .collect_view()
    };
    let rows = move || {
        missing
            .get()
            .into_iter()
            .map(|row| view! { <li>{format!("row {}: {}", row.key, row.error)}</li> })
            .collect_view()
    };
    view! {
        <When is_true=has_failed>
            <section class="banner" aria-label="Failure" tabindex="0">
                <Badge tone=Signal::stored(Tone::Crit) word=Signal::stored("failed".to_owned()) />
                <span>{part(failed)}</span>
            </section>
        </When>
        <When is_true=move || !has_failed() && (held.with(|held| !held.is_empty()) || missing.with(|rows| !rows.is_empty()))>
            <section class="banner" aria-label="Refused" tabindex="0">
                <Badge tone=Signal::stored(Tone::Warn) word=Signal::derive(word) />
                <span>"The view leaves out what it has refused. Everything else is correct."</span>
                <ul>{part(events)} {part(rows)}</ul>
            </section>
        </When>
    }
}

/// Returns why an event is held: its error, or the event behind which it waits.
fn reason(event: &QuarantinedEvent, store: Store) -> AnyView {
    let Some(behind) = event.behind else {
        return format!(": {}", event.error).into_any();
    };
    let open = move |_| store.route.update(|route| route.event = Some(behind));
    view! {
        " waits behind event "
        <button type="button" class="link" on:click=open>{position(behind)}</button>
    }
    .into_any()
}
