//! The same page, with its log in the browser.

use everview::leptos::{provide_follower, use_undo};
use everview::prelude::*;
use leptos::prelude::*;

use crate::{Past, Shelves};

pub(crate) fn main() -> Result<()> {
    let pantry = Everview::local().keep("pantry").domain(pantry::domain()).start()?;
    mount_to_body(|| {
        provide_follower(pantry);
        view! { <Shelves /> <Steps /> <Past /> }
    });
    Ok(())
}

#[component]
fn Steps() -> impl IntoView {
    let steps = use_undo();
    view! {
        <p>
            <button disabled=move || !steps.can_undo.get() on:click=move |_| _ = steps.undo.dispatch(())>"Undo"</button>
            <button disabled=move || !steps.can_redo.get() on:click=move |_| _ = steps.redo.dispatch(())>"Redo"</button>
        </p>
    }
}
