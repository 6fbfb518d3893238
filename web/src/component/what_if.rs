//! Forms that make a fork at an event.

use everview_protocol::session::{EventDetail, WhatIf};
use leptos::prelude::*;

use crate::model::form::shop;
use crate::model::json_tree::indented;

/// The ways to change the log at an event.
#[component]
pub(crate) fn WhatIfForms(
    #[prop(into)] event: Signal<EventDetail>,
    /// Called with the change.
    #[prop(into)]
    on_fork: Callback<WhatIf>,
    /// True if the dashboard has the decider of the log's commands, as it has that of its simulation.
    has_decider: bool,
) -> impl IntoView {
    let changed = RwSignal::new(String::new());
    let added_type = RwSignal::new(String::new());
    let added_stream = RwSignal::new(String::new());
    let added = RwSignal::new(String::new());
    let sent = RwSignal::new(shop::commands().remove(0));
    let sent_stream = RwSignal::new(String::new());
    let sent_data = RwSignal::new(String::new());
    Effect::new(move |_| sent_data.set(indented(&sent.with(shop::example))));
    let at = Memo::new(move |_| event.with(|event| event.row.position));
    // Another event fills in its own values.
    Effect::new(move |_| {
        let _ = at.get();
        event.with_untracked(|event| {
            changed.set(indented(&event.data));
            added_type.set(event.row.event_type.clone());
            added_stream.set(event.row.stream.clone());
            added.set(indented(&event.data));
            sent_stream.set(event.row.stream.clone());
        });
    });
    let drop = move |_| on_fork.run(WhatIf::Without { position: at.get_untracked() });
    let change = move |submit: leptos::ev::SubmitEvent| {
        submit.prevent_default();
        let position = at.get_untracked();
        let data = changed.get_untracked();
        on_fork.run(WhatIf::Changed { position, data });
    };
    let add = move |submit: leptos::ev::SubmitEvent| {
        submit.prevent_default();
        on_fork.run(WhatIf::Added {
            after: at.get_untracked(),
            event_type: added_type.get_untracked().trim().to_owned(),
            stream: added_stream.get_untracked().trim().to_owned(),
            data: added.get_untracked(),
        });
    };
    let command = move |submit: leptos::ev::SubmitEvent| {
        submit.prevent_default();
        on_fork.run(WhatIf::Commanded {
            after: at.get_untracked(),
            command_type: sent.get_untracked().command_type,
            stream: sent_stream.get_untracked().trim().to_owned(),
            data: sent_data.get_untracked(),
        });
    };
    let option = move |name: String| {
        let own = name.clone();
        let is_chosen = move || sent.with(|sent| sent.command_type == own);
        view! { <option value=name.clone() selected=is_chosen>{name.clone()}</option> }
    };
    let choose = move |name: String| {
        if let Some(command) = shop::commands().into_iter().find(|it| it.command_type == name) {
            sent.set(command);
        }
    };
    view! {
        <details class="what-if">
            <summary>"What if…"</summary>
            <p class="hint">"Try another future of the log. The log itself does not change, and nothing is sent."</p>
            <button type="button" class="button" on:click=drop>"Replay without it"</button>
            <form on:submit=change>
                <label for="what-if-changed">"Its data had been"</label>
                <textarea id="what-if-changed" rows="5" spellcheck="false" bind:value=changed></textarea>
                <button type="submit" class="button">"Change it"</button>
            </form>
            <form on:submit=add>
                <label for="what-if-type">"Another event after it, of type"</label>
                <input id="what-if-type" type="text" required bind:value=added_type />
                <label for="what-if-stream">"in stream"</label>
                <input id="what-if-stream" type="text" bind:value=added_stream />
                <label for="what-if-added">"with the data"</label>
                <textarea id="what-if-added" rows="5" spellcheck="false" bind:value=added></textarea>
                <button type="submit" class="button">"Add it"</button>
            </form>
            {has_decider.then(|| view! {
                <form on:submit=command>
                    <label for="what-if-command">"A command was sent after it"</label>
                    <select id="what-if-command" on:change:target=move |event| choose(event.target().value())>
                        {shop::commands().into_iter().map(|it| option(it.command_type)).collect_view()}
                    </select>
                    <label for="what-if-order">"about order"</label>
                    <input id="what-if-order" type="text" required bind:value=sent_stream />
                    <label for="what-if-data">"with"</label>
                    <textarea id="what-if-data" rows="5" spellcheck="false" bind:value=sent_data></textarea>
                    <button type="submit" class="button">"Send it"</button>
                </form>
            })}
        </details>
    }
}
