//! The page for whoever supports an application: its commands, what a user sees, and its reactions.

mod commands;
mod reactions;
mod view_as;

use leptos::prelude::*;

use crate::reactive::When;
use crate::store::Store;
use commands::RecentCommands;
use reactions::Reactions;
use view_as::{UserForm, ViewAs};

/// The time between two requests for a report, in milliseconds.
const POLL_INTERVAL_MS: u32 = 2_000;

#[component]
pub(crate) fn ApplicationPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let form = UserForm::default();
    let closed = || view! { <p class="hint">"Only operators see commands, users and the work of reactions."</p> };
    view! {
        <div class="page application">
            <h1 class="visually-hidden">"Application"</h1>
            <When is_true=move || store.may_operate() otherwise=closed>
                <RecentCommands form />
                <ViewAs form />
            </When>
            <Reactions />
        </div>
    }
}

/// Draws a table that scrolls by itself.
fn table(label: String, columns: &[impl ToString], rows: AnyView) -> AnyView {
    let columns =
        columns.iter().map(|name| view! { <th scope="col">{name.to_string()}</th> }).collect_view();
    view! {
        <div class="application-table" tabindex="0" role="group" aria-label=label>
            <table class="table"><thead><tr>{columns}</tr></thead><tbody>{rows}</tbody></table>
        </div>
    }
    .into_any()
}
