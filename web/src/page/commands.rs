//! The page for commands to the simulated cluster or to a server.
//!
//! The simulated shop has a fixed form, and a server's form is made from the JSON Schemas of its
//! commands. Both send through `store/commands.rs`, which adds the idempotency key.

mod form;
mod history;
mod sending;
mod server;

use leptos::prelude::*;

use crate::reactive::When;
use crate::store::{Login, Store};
use form::CommandForm;
use history::History;
use server::ServerForm;

/// A form for a command, and the list of those that were sent.
#[component]
pub(crate) fn CommandsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let refusal = Signal::derive(move || {
        if store.is_regional() {
            Some("These regions take no commands, only writes under Cluster, Conflicts.")
        } else if !store.is_following() {
            Some("You are looking at the past. Go to the latest event to send a command.")
        } else {
            None
        }
    });
    // A form is not shown to somebody who could never send it.
    let closed = Memo::new(move |_| match store.login.get() {
        _ if !store.goes_on() => {
            Some("A file takes no commands: its events have all happened.".to_owned())
        }
        Login::As { name, role, .. } if role == "viewer" => Some(format!(
            "{name} is a viewer, and may not send commands. To send one, log in as a writer."
        )),
        _ => None,
    });
    let reason = move || view! { <p class="says" role="status">{closed}</p> };
    view! {
        <div class="page commands">
            <h1>"Commands"</h1>
            <When is_true=move || closed.with(Option::is_none) otherwise=reason>
                <When is_true=move || store.is_server() otherwise=move || view! { <CommandForm refusal /> }>
                    <ServerForm refusal />
                </When>
                <History />
            </When>
        </div>
    }
}
