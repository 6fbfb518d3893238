//! The page for commands to the simulated cluster or to a server.
//!
//! The simulated shop has fixed commands, and a server describes its own by JSON Schemas. Both
//! are sent through `store/commands.rs`, which adds the idempotency key.

mod history;
mod sending;

use leptos::prelude::*;

use crate::model::form::shop;
use crate::reactive::{When, part};
use crate::store::{Login, Store};
use history::History;
use sending::Sending;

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
    let is_server = Memo::new(move |_| store.is_server());
    let offered =
        Memo::new(
            move |_| if is_server.get() { store.server_commands() } else { shop::commands() },
        );
    let form = move || {
        let stream_label = if is_server.get() { "Stream" } else { "Order" };
        view! { <Sending offered stream_label refusal /> }
    };
    let nothing = || {
        view! { <p class="empty">"This server takes no commands, only events from programs."</p> }
    };
    let reason = move || view! { <p class="says" role="status">{closed}</p> };
    view! {
        <div class="page commands">
            <h1>"Commands"</h1>
            <When is_true=move || closed.with(Option::is_none) otherwise=reason>
                <When is_true=move || offered.with(|all| !all.is_empty()) otherwise=nothing>{part(form)}</When>
                <History />
            </When>
        </div>
    }
}
