//! The commands of an inspected page that wait for a decision, or were rejected.

use everview_sync::devtools::PageCommand;
use leptos::prelude::*;

use crate::model::format::counted;
use crate::model::inspected::{age, command_behind, pending_details, sentence};
use crate::reactive::{When, part};
use crate::store::{InspectedPage, Store};

/// The maximum number of commands that are drawn.
const MAX_COMMANDS: usize = 50;

/// The waiting and rejected commands, each with a button that ends it. It draws nothing without any.
#[component]
pub(crate) fn PageCommands(
    /// The stream of the commands; `None` shows those of all streams.
    #[prop(into)]
    stream: Signal<Option<String>>,
) -> impl IntoView {
    let page = expect_context::<Store>().inspected();
    let commands = Memo::new(move |_| {
        let stream = stream.get();
        let commands = page.with_state(|state| {
            let pending = state.pending.iter().map(|command| (command.clone(), true));
            let rejected = state.rejected.iter().map(|command| (command.clone(), false));
            let all = pending.chain(rejected);
            all.filter(|(it, _)| stream.as_ref().is_none_or(|stream| it.stream == *stream))
                .collect::<Vec<_>>()
        });
        commands.unwrap_or_default()
    });
    part(move || {
        let commands = Some(commands.get()).filter(|commands| !commands.is_empty())?;
        let more = commands.len().checked_sub(MAX_COMMANDS).filter(|more| 0 < *more);
        let more = more.map(|more| format!("And {}.", counted(more as u64, "more command")));
        let names_stream = stream.with(Option::is_none);
        let draw = |(command, is_pending)| entry(page, command, is_pending, names_stream);
        Some(view! {
            <ul class="page-commands" aria-label="Commands of the page">
                {commands.into_iter().take(MAX_COMMANDS).map(draw).collect_view()}
                {more.map(|words| view! { <li class="hint">{words}</li> })}
            </ul>
        })
    })
}

/// The command for which the page predicts an event. It draws nothing for any other event.
#[component]
pub(crate) fn PredictedBy(
    /// The position of the event.
    position: u64,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let page = store.inspected();
    let command = Memo::new(move |_| {
        page.with_state(|state| command_behind(state, position).cloned()).flatten()
    });
    let listed = move || {
        let entry = entry(page, command.get()?, true, true);
        Some(view! { <ul class="page-commands" aria-label="Its command">{entry}</ul> })
    };
    view! {
        <When is_true=move || store.is_predicted(position)>
            <p class="says">"The page predicts this event. Its server has not confirmed it."</p>
            {part(listed)}
        </When>
    }
}

fn entry(
    page: InspectedPage,
    command: PageCommand,
    is_pending: bool,
    names_stream: bool,
) -> AnyView {
    let PageCommand { key, command_type, stream, data, time_ms, .. } = command.clone();
    let place =
        if names_stream && !stream.is_empty() { format!(" for {stream}") } else { String::new() };
    let state = move || {
        if is_pending {
            format!("{place} has waited for {}", age(time_ms, page.now_ms.get()))
        } else {
            format!("{place} was rejected")
        }
    };
    let details = move || {
        if is_pending {
            let problem = page.with_state(|state| state.connection.as_ref()?.problem.clone());
            pending_details(&command, problem.flatten().as_deref())
        } else {
            command.reason.as_deref().map_or_default(sentence)
        }
    };
    view! {
        <li class="page-command">
            <div>
                <p><b>{command_type}</b>{Signal::derive(state)}</p>
                <small>{Signal::derive(details)}</small>
                <code>{data}</code>
            </div>
            <button type="button" class="button" on:click=move |_| page.withdraw(key.clone())>
                {if is_pending { "Withdraw" } else { "Dismiss" }}
            </button>
        </li>
    }
    .into_any()
}
