//! The form for commands with its idempotency key.

use everview_protocol::session::CommandResult;
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::command_form::{CommandForm, FormState};
use crate::component::press_guard::PressGuard;
use crate::model::form::{OfferedCommand, SendingKey};
use crate::reactive::When;
use crate::store::{Store, fresh_key};

/// The form that sends the store's draft.
#[component]
pub(super) fn Sending(
    offered: Memo<Vec<OfferedCommand>>,
    stream_label: &'static str,
    /// The reason why no command can be sent now, if there is one.
    refusal: Signal<Option<&'static str>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let guard = PressGuard::default();
    let state = FormState::new(store.sending().draft, offered, guard);
    let command = Memo::new(move |_| state.filled()?.ok());
    let key = Signal::derive(move || {
        store.sending().key.with(|key| key.of(command.get().as_ref()).to_owned())
    });
    let action = Signal::derive(move || {
        let is_retry = store.sending().key.with(|key| key.is_retry(command.get().as_ref()));
        format!("Send {}{}", state.command_type(), if is_retry { " again" } else { "" })
    });
    let refused = Signal::derive(move || {
        let last = store.sending().sent.with(|sent| sent.first().cloned())?;
        match last.outcome?.result {
            CommandResult::Invalid { field, reason }
                if last.command.command_type == state.command_type() =>
            {
                state.refusal(&field, &reason)
            }
            _ => None,
        }
    });
    let set_key = move |key: String| {
        guard.lift();
        store.sending().key.set(SendingKey::new(key));
    };
    let key_field = view! {
        <div class="command-key">
            <label for="command-key">"Idempotency key"</label>
            <div class="row">
                <input
                    id="command-key"
                    type="text"
                    autocomplete="off"
                    prop:value=key
                    on:input:target=move |event| set_key(event.target().value())
                />
                <button type="button" class="button" on:click=move |_| set_key(fresh_key())>"New key"</button>
            </div>
            <p class="hint">"Sent twice with the same key, a command is done once."</p>
        </div>
    }.into_any();
    let is_blocked = Signal::derive(move || refusal.get().is_some());
    let on_send = Callback::new(move |command| store.dispatch(command));
    view! {
        <CommandForm state stream_label refused action is_blocked on_send more_fields=key_field>
            <When is_true=is_blocked>
                <Badge tone=Signal::stored(Tone::Idle) word=Signal::derive(move || refusal.get().unwrap_or_default().to_owned()) />
                <When is_true=move || !store.is_regional()>
                    <button type="button" class="button" on:click=move |_| store.follow()>"To the latest"</button>
                </When>
            </When>
        </CommandForm>
    }
}
