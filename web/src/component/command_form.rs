//! The one form for commands: to the simulated shop, to a server, and to correct a conflict.
//!
//! Its controls have no state of their own. They show a `CommandDraft`, from which the request is made too.

use everview_core::json::Json;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use super::press_guard::{PressGuard, ignore_held_enter};
use crate::model::form::{
    self, CommandDraft, FilledCommand, InputKind, InvalidInput, OfferedCommand, SchemaField,
};
use crate::reactive::part;

/// The state of a form, and what follows from it.
#[derive(Clone, Copy)]
pub(crate) struct FormState {
    draft: RwSignal<CommandDraft>,
    offered: Memo<Vec<OfferedCommand>>,
    chosen: Memo<Option<OfferedCommand>>,
    guard: PressGuard,
}

impl FormState {
    pub(crate) fn new(
        draft: RwSignal<CommandDraft>,
        offered: Memo<Vec<OfferedCommand>>,
        guard: PressGuard,
    ) -> Self {
        let chosen =
            Memo::new(move |_| offered.with(|all| draft.with(|draft| draft.chosen(all).cloned())));
        Self { draft, offered, chosen, guard }
    }

    /// Returns the type of the command that is shown.
    pub(crate) fn command_type(self) -> String {
        self.chosen.with(|it| it.as_ref().map(|it| it.command_type.clone())).unwrap_or_default()
    }

    /// Returns the command that is shown, or why it cannot be sent. It is none if no command is offered.
    pub(crate) fn filled(self) -> Option<Result<FilledCommand, InvalidInput>> {
        self.chosen.with(|chosen| self.draft.with(|draft| Some(draft.fill(chosen.as_ref()?))))
    }

    /// Returns a server's refusal of the value at a path, with the field that has this value.
    pub(crate) fn refusal(self, path: &str, reason: &str) -> Option<InvalidInput> {
        self.chosen.with(|chosen| Some(form::refusal(&chosen.as_ref()?.fields, path, reason)))
    }

    fn edit(self, change: impl FnOnce(&mut CommandDraft)) {
        self.guard.lift();
        self.draft.update(change);
    }
}

/// The commands to choose from, the fields of the chosen one, and the button that sends it.
#[component]
pub(crate) fn CommandForm(
    state: FormState,
    stream_label: &'static str,
    /// The reason why the last command was refused, if the form is to show one.
    refused: Signal<Option<InvalidInput>>,
    /// The text of the button.
    action: Signal<String>,
    /// True while nothing may be sent.
    is_blocked: Signal<bool>,
    on_send: Callback<FilledCommand>,
    /// Further fields, before the button.
    #[prop(optional)]
    more_fields: Option<AnyView>,
    /// The content beside the button.
    children: Children,
) -> impl IntoView {
    let FormState { draft, offered, chosen, guard } = state;
    // The type of the command that could not be sent. Its problem shows until it is mended.
    let failed = RwSignal::new(None::<String>);
    let invalid = Memo::new(move |_| {
        let has_failed = failed.get() == Some(state.command_type());
        state.filled()?.err().filter(|_| has_failed).or_else(|| refused.get())
    });
    let problem = Signal::derive(move || {
        invalid.get().filter(|invalid| invalid.field.is_none()).map(|invalid| invalid.problem)
    });
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        match untrack(|| state.filled().filter(|_| !is_blocked.get())) {
            Some(Ok(command)) => {
                failed.set(None);
                guard.rest();
                on_send.run(command);
            }
            Some(Err(_)) => failed.set(Some(untrack(|| state.command_type()))),
            None => {}
        }
    };
    let tabs =
        move || offered.get().into_iter().map(|it| tab(it.command_type, state)).collect_view();
    let inputs = move || {
        let OfferedCommand { command_type, fields } = chosen.get()?;
        Some(fields.into_iter().map(|it| input(&command_type, it, invalid, state)).collect_view())
    };
    view! {
        <form class="card command-form" on:submit=submit on:keydown=ignore_held_enter>
            <div class="row" role="group" aria-label="Command">{part(tabs)}</div>
            <div class="command-fields">
                <div class="command-field">
                    <label for="command-stream">{stream_label}</label>
                    <input
                        id="command-stream"
                        type="text"
                        autocomplete="off"
                        prop:value=Signal::derive(move || draft.with(|draft| draft.stream.clone()))
                        on:input:target=move |event| state.edit(|draft| draft.stream = event.target().value())
                    />
                </div>
                {part(inputs)}
            </div>
            {more_fields}
            <p class="problem" role="alert">{problem}</p>
            <div class="row">
                <button type="submit" class="button button-strong" aria-disabled=guard.disabled(is_blocked) on:click=move |click| guard.stop_repeat(&click)>
                    {action}
                </button>
                {children()}
            </div>
        </form>
    }
}

fn tab(command_type: String, state: FormState) -> impl IntoView {
    let name = StoredValue::new(command_type.clone());
    let is_chosen = Signal::derive(move || (state.command_type() == name.get_value()).to_string());
    let choose = move |_| state.edit(|draft| draft.command_type = Some(name.get_value()));
    view! { <button type="button" class="tab" aria-pressed=is_chosen on:click=choose>{command_type}</button> }
}

fn input(
    command_type: &str,
    field: SchemaField,
    invalid: Memo<Option<InvalidInput>>,
    state: FormState,
) -> impl IntoView + use<> {
    // The inputs for the stream and the key have ids that begin with `command-`.
    let id = format!("data-{}", field.name.replace(' ', "-"));
    let about = format!("about-{id}");
    let label = field.label.clone();
    let kind = field.kind.clone();
    let notes = [
        (!field.is_required).then_some("Optional."),
        (kind == InputKind::Json).then_some("As JSON."),
        field.description.as_deref(),
    ];
    let hint = notes.into_iter().flatten().collect::<Vec<_>>().join(" ");
    let is_wide = kind == InputKind::Json;
    let field = StoredValue::new(field);
    let command_type = StoredValue::new(command_type.to_owned());
    let text = Signal::derive(move || {
        state.draft.with(|draft| draft.text(&command_type.get_value(), &field.get_value()))
    });
    let set = move |text: String| {
        state.edit(|draft| draft.enter(&command_type.get_value(), &field.get_value(), text));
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
