//! The page for commands to the simulated cluster or to a server.

mod form;
mod history;
mod sending;
mod server;

use leptos::prelude::*;

use crate::reactive::When;
use crate::store::Store;
use form::CommandForm;
use history::History;
use server::ServerForm;

/// A form for a command, and the list of those that were sent.
#[component]
pub(crate) fn CommandsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let refusal = Signal::derive(move || {
        if !store.goes_on() {
            Some("A file takes no commands. Open the simulation to send some.")
        } else if store.is_regional() {
            Some(
                "These regions take no commands, only writes under Cluster, Conflicts. Open the simulation to send commands.",
            )
        } else if !store.is_following() {
            Some("You are looking at the past. Go to the latest event to send a command.")
        } else {
            None
        }
    });
    view! {
        <div class="page commands">
            <h1>"Commands"</h1>
            <When is_true=move || store.is_server() otherwise=move || view! { <CommandForm refusal /> }>
                <ServerForm refusal />
            </When>
            <History />
        </div>
    }
}
