//! The latest commands, with who sent them and what became of them.

use everview_sync::wire::{CommandOutcome, CommandsReport, RecentCommand};
use js_sys::encode_uri_component;
use leptos::prelude::*;

use super::view_as::UserForm;
use super::{POLL_INTERVAL_MS, table};
use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::model::format::grouped;
use crate::reactive::part;
use crate::store::Store;
use crate::zone::Zone;

const COLUMNS: [&str; 6] = ["Time", "User", "Command", "Stream", "Outcome", "Reason or event"];

#[component]
pub(super) fn RecentCommands(form: UserForm) -> impl IntoView {
    let store = expect_context::<Store>();
    let search = RwSignal::new(String::new());
    let has_accepted = RwSignal::new(true);
    let list = move || {
        let only = if has_accepted.get() { "" } else { "&accepted=false" };
        let path = format!(
            "/application/commands?search={}{only}",
            encode_uri_component(search.get().trim())
        );
        let report =
            store.report::<Option<CommandsReport>>(&path, POLL_INTERVAL_MS, Signal::stored(true));
        let report = Memo::new(move |_| report.get());
        let rows = move || {
            report.get().map(|it| it.commands.into_iter().map(|it| row(it, form)).collect_view())
        };
        let note = move || match report.get() {
            None => "Waiting for the node…".to_owned(),
            Some(_) if store.with_status(|_| ()).is_none() => {
                "The node does not answer. Later commands are missing.".into()
            }
            Some(it) if !it.missing.is_empty() => {
                format!("The commands that went to {} are missing.", it.missing.join(", "))
            }
            Some(it) if it.commands.is_empty() => {
                "No such command since the last start, erasure or compaction.".into()
            }
            Some(_) => String::new(),
        };
        view! { {table("List of commands".into(), &COLUMNS, part(rows).into_any())} <p class="hint">{Signal::derive(note)}</p> }
    };
    let tab = move |word: &'static str, wanted: bool| {
        let pressed = Signal::derive(move || (has_accepted.get() == wanted).to_string());
        view! { <button type="button" class="tab" aria-pressed=pressed on:click=move |_| has_accepted.set(wanted)>{word}</button> }
    };
    view! {
        <section class="application-commands" aria-label="Recent commands">
            <div class="row">
                <h2>"Recent commands"</h2>
                <div class="tabs" role="group" aria-label="Outcome">{tab("All", true)}{tab("Not accepted", false)}</div>
                <input type="search" aria-label="User, stream or command" placeholder="User, stream or command" on:input=move |event| search.set(event_target_value(&event)) />
            </div>
            {part(list)}
        </section>
    }
}

fn row(command: RecentCommand, form: UserForm) -> AnyView {
    let store = expect_context::<Store>();
    let date = Zone::of_page().date(command.time_ms);
    let (tone, outcome) = match command.outcome {
        CommandOutcome::Accepted => (Tone::Ok, "accepted"),
        CommandOutcome::Rejected => (Tone::Warn, "rejected by the rules"),
        CommandOutcome::Refused => (Tone::Warn, "refused by the node"),
        CommandOutcome::Failed => (Tone::Crit, "failed in the rules"),
        _ => (Tone::Crit, "not confirmed"),
    };
    let stream = command.stream.clone();
    let href = store.route.with_untracked(|route| route.on_stream(&stream).to_string());
    let user = match command.user {
        None => "no login".into_any(),
        Some(user) if user.starts_with('$') => user.into_any(),
        Some(user) => {
            let name = user.clone();
            view! { <button type="button" class="link" title="View as this user" on:click=move |_| form.show(store, &user, &stream)>{name}</button> }.into_any()
        }
    };
    let event = command.position.map(|position| {
        let open = move |_| store.route.update(|route| route.event = Some(position));
        view! { <button type="button" class="link" on:click=open>{format!("event {}", grouped(position))}</button> }
    });
    view! {
        <tr>
            <td>{date.with_time()}</td>
            <td>{user}</td>
            <td>{command.command}</td>
            <td>{(!command.stream.is_empty()).then(|| view! { <a href=href>{command.stream}</a> })}</td>
            <td>{mark(tone)}{outcome}</td>
            <td>{command.reason}{event}</td>
        </tr>
    }
    .into_any()
}
