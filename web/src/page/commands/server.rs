//! The form for a server's commands, made from the server's own description of them.

use everview_core::command::ObjectWriter;
use everview_protocol::session::{KnownCommand, KnownField};
use leptos::prelude::*;

use super::form;
use super::sending::Sending;
use crate::reactive::{When, part};
use crate::store::{Draft, Store, number};

/// The form, with the draft of a command.
#[component]
pub(super) fn ServerForm(
    /// The reason why no command can be sent now, if there is one.
    refusal: Signal<Option<&'static str>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let problem = RwSignal::new(None::<String>);
    let known = Memo::new(move |_| {
        store.connection().with(|connection| {
            connection.as_ref().map(|connection| connection.commands.clone()).unwrap_or_default()
        })
    });
    let chosen = Memo::new(move |_| {
        let wanted = store.draft.with(|draft| draft.command_type.clone());
        known.with(|known| {
            let is_wanted = |known: &&KnownCommand| Some(&known.command_type) == wanted.as_ref();
            known.iter().find(is_wanted).or(known.first()).cloned()
        })
    });
    let name = Signal::derive(move || {
        chosen
            .with(|chosen| chosen.as_ref().map(|chosen| chosen.command_type.clone()))
            .unwrap_or_default()
    });
    let send = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        let Some(command) = chosen.get_untracked() else { return };
        match store.draft.with_untracked(|draft| data(draft, &command.fields)) {
            Ok(data) => {
                problem.set(None);
                store.dispatch(&command.command_type, data);
            }
            Err(reason) => problem.set(Some(reason)),
        }
    };
    let buttons = move || known.get().into_iter().map(|known| button(known, name)).collect_view();
    let inputs = move || {
        let fields = chosen.get().map(|chosen| chosen.fields).unwrap_or_default();
        fields.into_iter().map(|field| input(field, store)).collect_view()
    };
    let nothing = || {
        view! { <p class="empty">"This server takes no commands, only events from programs."</p> }
    };
    view! {
        <When is_true=move || known.with(|known| !known.is_empty()) otherwise=nothing>
            <form class="card command-form" on:submit=send>
                <div class="row" role="group" aria-label="Command">{part(buttons)}</div>
                <div class="command-fields">
                    {form::input(&form::STREAM, store)}
                    {part(inputs)}
                </div>
                <Sending refusal problem name />
            </form>
        </When>
    }
}

/// Returns the data of a command as JSON.
///
/// # Errors
///
/// Returns a message if the stream is missing or a field is not a number.
fn data(draft: &Draft, fields: &[KnownField]) -> Result<String, String> {
    if draft.order.trim().is_empty() {
        return Err("Enter a stream.".into());
    }
    let mut data = ObjectWriter::new();
    for KnownField { name, is_number } in fields {
        let said = draft.said.get(name).map_or("", |said| said.trim());
        data = if *is_number {
            data.integer(name, number(said, &words(name))?)
        } else {
            data.text(name, said)
        };
    }
    Ok(data.finish())
}

/// Returns the name of a field with spaces.
fn words(name: &str) -> String {
    name.replace('_', " ")
}

fn button(known: KnownCommand, chosen: Signal<String>) -> impl IntoView {
    let store = expect_context::<Store>();
    let name = known.command_type.clone();
    let is_chosen = Signal::derive(move || (chosen.get() == name).to_string());
    let name = known.command_type.clone();
    view! {
        <button
            type="button"
            class="tab"
            aria-pressed=is_chosen
            on:click=move |_| store.draft.update(|draft| draft.command_type = Some(name.clone()))
        >
            {known.command_type}
        </button>
    }
}

fn input(field: KnownField, store: Store) -> impl IntoView {
    let id = format!("command-{}", field.name);
    let shown = field.name.clone();
    let said =
        move || store.draft.with(|draft| draft.said.get(&shown).cloned().unwrap_or_default());
    view! {
        <div class="command-field">
            <label for=id.clone()>{words(&field.name)}</label>
            <input
                id=id
                type="text"
                autocomplete="off"
                prop:value=Signal::derive(said)
                on:input:target=move |event| {
                    let text = event.target().value();
                    store.draft.update(|draft| {
                        draft.said.insert(field.name.clone(), text);
                    });
                }
            />
        </div>
    }
}
