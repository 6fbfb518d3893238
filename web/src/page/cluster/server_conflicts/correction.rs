//! The form by which an operator corrects a conflict with a command.

use everview_core::Digest;
use everview_core::json::Json;
use js_sys::encode_uri_component;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::Conflict;
use crate::reactive::part;
use crate::store::Store;

/// A command that is meant to correct a conflict.
#[derive(Clone, PartialEq)]
pub(super) struct Correction {
    conflict: String,
    row: String,
    /// The path that resolves the conflict.
    resolving: String,
    command_type: String,
    stream: String,
    data: String,
}

impl Correction {
    /// Begins with the stream of the later event, which was decided without the earlier one.
    pub(super) fn of(conflict: &Conflict, resolving: String) -> Self {
        Self {
            conflict: conflict.id.clone(),
            row: conflict.row.clone(),
            resolving,
            command_type: String::new(),
            stream: conflict.later.stream.clone(),
            data: "{}".into(),
        }
    }

    /// Sends the command, and resolves the conflict if it is accepted.
    async fn send(&self, store: Store) -> Result<(), String> {
        let Self { conflict, resolving, command_type, stream, data, .. } = self;
        Json::parse(data).map_err(|error| format!("The data is not JSON: {error}."))?;
        // The same correction counts once, also if an operator of the other region sends it too.
        let digest = Digest::of(format!("{command_type}\n{stream}\n{data}").as_bytes());
        let key = format!("conflict-{conflict}-{digest}");
        let command_type = encode_uri_component(command_type);
        let path = format!("/commands/{command_type}?stream={}", encode_uri_component(stream));
        let headers = [("content-type", "application/json"), ("idempotency-key", &*key)];
        let sent = store.call("POST", &path, &headers, Some(data)).await;
        sent.map_err(|error| format!("The command was not accepted: {error}."))?;
        let resolved =
            store.call("POST", &format!("{resolving}&command={command_type}"), &[], None).await;
        resolved.map(drop).map_err(|error| {
            format!("The command was accepted, but the conflict is still open: {error}. Send it again; it counts once.")
        })
    }
}

/// The form, while a conflict is being corrected.
#[component]
pub(super) fn CorrectionForm(correcting: RwSignal<Option<Correction>>) -> impl IntoView {
    let store = expect_context::<Store>();
    let commands = Memo::new(move |_| {
        store.connection().with(|connection| {
            let known = connection.iter().flat_map(|connection| &connection.commands);
            known.map(|known| known.command_type.clone()).collect::<Vec<_>>()
        })
    });
    part(move || Some(form(correcting.get()?, commands.get(), correcting, store)))
}

fn form(
    first: Correction,
    commands: Vec<String>,
    correcting: RwSignal<Option<Correction>>,
    store: Store,
) -> AnyView {
    let cancel = move |_| correcting.set(None);
    let cancel = view! { <button type="button" class="button" on:click=cancel>"Cancel"</button> };
    let Some(command_type) = commands.first().cloned() else {
        let words =
            "This server takes no commands. Append a correcting event, then accept the conflict.";
        return view! { <div class="card row" role="alert">{words}{cancel}</div> }.into_any();
    };
    let (title, stream, data) =
        (format!("Correct {}", first.row), first.stream.clone(), first.data.clone());
    let draft = StoredValue::new(Correction { command_type, ..first });
    let problem = RwSignal::new(None::<String>);
    let send = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        let draft = draft.get_value();
        spawn_local(async move {
            match draft.send(store).await {
                Ok(()) => drop(correcting.try_set(None)),
                Err(error) => drop(problem.try_set(Some(error))),
            }
        });
    };
    let options = commands
        .into_iter()
        .map(|name| view! { <option value=name.clone()>{name.clone()}</option> });
    // The button that opens the form may be far below it.
    let select = NodeRef::<leptos::html::Select>::new();
    select.on_load(|select| request_animation_frame(move || drop(select.focus())));
    view! {
        <form class="card command-form stack" aria-label=title.clone() on:submit=send>
            <h2>{title.clone()}</h2>
            <div class="command-fields">
                <div class="command-field">
                    <label for="correction-type">"Command"</label>
                    <select id="correction-type" node_ref=select on:change:target=move |event| draft.update_value(|it| it.command_type = event.target().value())>
                        {options.collect_view()}
                    </select>
                </div>
                <div class="command-field">
                    <label for="correction-stream">"Stream"</label>
                    <input id="correction-stream" type="text" required autocomplete="off" value=stream on:input:target=move |event| draft.update_value(|it| it.stream = event.target().value()) />
                </div>
                <div class="command-field command-wide">
                    <label for="correction-data">"Data, as JSON"</label>
                    <textarea id="correction-data" rows="3" spellcheck="false" prop:value=data on:input:target=move |event| draft.update_value(|it| it.data = event.target().value())></textarea>
                </div>
            </div>
            <p class="problem" role="alert">{part(move || problem.get())}</p>
            <div class="row">
                <button type="submit" class="button button-strong">"Send and resolve"</button>
                {cancel}
            </div>
        </form>
    }
    .into_any()
}
