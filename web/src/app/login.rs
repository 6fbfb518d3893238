//! The user's name and role in the header, and logging out.

use everview_protocol::session::Request;
use leptos::html;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use crate::component::icon::Icon;
use crate::dom::close_elsewhere;
use crate::reactive::part;
use crate::store::{Login, Store};

/// The menu of the user, on a node that asks for a key.
#[component]
pub(super) fn LoginMenu() -> impl IntoView {
    let store = expect_context::<Store>();
    let login = Memo::new(move |_| store.login.get());
    let menu = NodeRef::<html::Details>::new();
    close_elsewhere(menu);
    let log_out = move |_| {
        // The next user of this browser must not find the log.
        let forget = Request::Forget { name: store.server().unwrap_or_default() };
        spawn_local(async move {
            match store.call("DELETE", "/login", &[], None).await {
                // The node now asks for a key, and then leads back to this place.
                Ok(_) => store.ask(forget, |_| drop(location().reload())),
                Err(error) => store.notice.set(Some(format!("You are still logged in: {error}."))),
            }
        });
    };
    part(move || {
        let Login::As { name, role, .. } = login.get() else { return None };
        let who = format!("{name}, {role}");
        Some(view! {
            <details class="menu menu-right login" node_ref=menu>
                <summary class="button button-quiet" aria-label=format!("Logged in as {who}")>
                    {Icon::Person.draw()}
                    <span class="button-word">{who.clone()}</span>
                </summary>
                <div class="menu-list" role="group" aria-label="Login">
                    <h2>{who}</h2>
                    <p class="hint">{permissions(&role)}</p>
                    <button type="button" class="button" on:click=log_out>"Log out"</button>
                </div>
            </details>
        })
    })
}

fn permissions(role: &str) -> &'static str {
    match role {
        "viewer" => "May read, and change nothing.",
        "user" => "May read their slice, and send commands in it.",
        "writer" => "May read, and send events and commands.",
        "operator" => "May read, write, publish views and run the cluster.",
        "admin" => "May do everything, also erase streams.",
        _ => "",
    }
}
