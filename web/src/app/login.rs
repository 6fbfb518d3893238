//! The user's name and role in the header, and logging out.

use leptos::html;
use leptos::prelude::*;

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
                    <button type="button" class="button" on:click=move |_| store.log_out()>"Log out"</button>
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
