//! The form for a server's commands, made from the server's own description of them.

use everview_core::json::Json;
use everview_protocol::session::{CommandResult, KnownCommand};
use leptos::prelude::*;

use super::form;
use super::sending::Sending;
use crate::model::form::{self as model, InputKind, InvalidInput, SchemaField};
use crate::reactive::{When, part};
use crate::store::{CommandDraft, Store};

/// The form, with the draft of a command.
#[component]
pub(super) fn ServerForm(
    /// The reason why no command can be sent now, if there is one.
    refusal: Signal<Option<&'static str>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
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
    let fields = Memo::new(move |_| {
        let known = chosen.get().map(|chosen| chosen.fields).unwrap_or_default();
        known.iter().map(SchemaField::of).collect::<Vec<_>>()
    });
    // The problem of the last attempt, with the type of its command, if the form has found one.
    let found = RwSignal::new(None::<(String, InvalidInput)>);
    let invalid = Memo::new(move |_| {
        let name = name.get();
        if let Some((command_type, invalid)) = found.get() {
            return (command_type == name).then_some(invalid);
        }
        let last = store.sent.with(|sent| sent.first().cloned())?;
        match last.outcome?.result {
            CommandResult::Invalid { field, reason } if last.command_type == name => {
                Some(fields.with(|fields| model::refusal(fields, &field, &reason)))
            }
            _ => None,
        }
    });
    let problem = Signal::derive(move || {
        invalid.get().filter(|invalid| invalid.field.is_none()).map(|invalid| invalid.problem)
    });
    let send = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        let name = name.get_untracked();
        let draft = store.draft.get_untracked();
        let data = if draft.order.trim().is_empty() {
            Err(InvalidInput { field: None, problem: "Enter a stream.".into() })
        } else {
            model::data(&fields.get_untracked(), |field| said(&draft, &name, field))
        };
        match data {
            Ok(data) => {
                found.set(None);
                store.dispatch(&name, data);
            }
            Err(invalid) => found.set(Some((name, invalid))),
        }
    };
    let buttons = move || known.get().into_iter().map(|known| button(known, name)).collect_view();
    let inputs = move || {
        fields.get().into_iter().map(|field| input(field, name, invalid, store)).collect_view()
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

/// Returns the text in a field of a command.
fn said(draft: &CommandDraft, command_type: &str, field: &SchemaField) -> String {
    draft.said.get(&(command_type.to_owned(), field.name.clone())).unwrap_or(&field.initial).clone()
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

fn input(
    field: SchemaField,
    command_type: Signal<String>,
    invalid: Memo<Option<InvalidInput>>,
    store: Store,
) -> impl IntoView {
    // The inputs for the stream and the key have ids that begin with `command-`.
    let id = format!("data-{}", field.name.replace(' ', "-"));
    let about = format!("about-{id}");
    let label = field.label();
    let kind = field.kind.clone();
    let notes = [
        (!field.is_required).then_some("Optional."),
        (kind == InputKind::Json).then_some("As JSON."),
        field.description.as_deref(),
    ];
    let hint = notes.into_iter().flatten().collect::<Vec<_>>().join(" ");
    let is_wide = kind == InputKind::Json;
    let field = StoredValue::new(field);
    let text = Signal::derive(move || {
        store.draft.with(|draft| field.with_value(|field| said(draft, &command_type.get(), field)))
    });
    let set = move |text: String| {
        let place = (command_type.get_untracked(), field.get_value().name);
        store.draft.update(|draft| drop(draft.said.insert(place, text)));
    };
    let problem = Signal::derive(move || {
        let invalid = invalid.get().filter(|it| it.field == Some(field.get_value().name));
        invalid.map(|invalid| invalid.problem)
    });
    let is_invalid = Signal::derive(move || problem.get().is_some().to_string());
    let own = id.clone();
    let described = about.clone();
    let control = match kind {
        InputKind::Checkbox => view! {
            <input
                id=own
                type="checkbox"
                aria-describedby=described
                aria-invalid=is_invalid
                prop:checked=Signal::derive(move || text.get() == "true")
                on:change:target=move |event| set(event.target().checked().to_string())
            />
        }
        .into_any(),
        InputKind::Choice(choices) => view! {
            <select
                id=own
                aria-describedby=described
                aria-invalid=is_invalid
                on:change:target=move |event| set(event.target().value())
            >
                {std::iter::once(String::new()).chain(choices).map(|it| option(it, text)).collect_view()}
            </select>
        }
        .into_any(),
        InputKind::Json => view! {
            <textarea
                id=own
                rows="3"
                spellcheck="false"
                aria-describedby=described
                aria-invalid=is_invalid
                prop:value=text
                on:input:target=move |event| set(event.target().value())
            ></textarea>
        }
        .into_any(),
        InputKind::Text | InputKind::Integer | InputKind::Number => view! {
            <input
                id=own
                type="text"
                autocomplete="off"
                aria-describedby=described
                aria-invalid=is_invalid
                prop:value=text
                on:input:target=move |event| set(event.target().value())
            />
        }
        .into_any(),
    };
    view! {
        <div class="command-field" class:command-wide=is_wide>
            <label for=id>{label}</label>
            {control}
            <div id=about>
                <p class="problem" role="alert">{problem}</p>
                <p class="hint">{hint}</p>
            </div>
        </div>
    }
}

/// Returns the option for a value, which is JSON or empty.
fn option(value: String, chosen: Signal<String>) -> impl IntoView {
    let text = Json::parse(&value).ok().and_then(Json::as_str).map(String::from);
    let word =
        if value.is_empty() { "–".to_owned() } else { text.unwrap_or_else(|| value.clone()) };
    let own = value.clone();
    view! {
        <option value=value prop:selected=Signal::derive(move || chosen.get() == own)>{word}</option>
    }
}
