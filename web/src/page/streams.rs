//! The replay screen: the streams, the events of one of them or of a filter, and what the current
//! event did to the views.
//!
//! The current event is the last one of the list at or before the playhead. Choosing an event moves the
//! playhead, so every other page shows that moment too.

mod changes;
mod chooser;
mod events;
mod filters;
mod refused;

use leptos::prelude::*;

use crate::component::page_commands::PageCommands;
use crate::model::route::Page;
use crate::reactive::When;
use crate::store::Store;
use changes::Changes;
use chooser::StreamChooser;
use events::{EventList, ListHeading};
use filters::Filters;
pub(crate) use refused::Refused;

#[component]
pub(crate) fn StreamsPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let commands = move || store.route.with(|route| route.on(Page::Commands).to_string());
    view! {
        <div class="page page-fills replay">
            <h1 class="visually-hidden">"Events"</h1>
            <div class="replay-panes">
                <StreamChooser />
                <section class="replay-events" aria-labelledby="replay-title">
                    <ListHeading />
                    <Filters />
                    <EventList />
                    <PageCommands stream=Memo::new(move |_| store.route.with(|route| route.filter.stream.clone())) />
                    <When is_true=move || store.goes_on() && store.offers(&Page::Commands)>
                        <a class="button button-quiet replay-command" href=Signal::derive(commands)>"Send a command"</a>
                    </When>
                </section>
                <Changes />
            </div>
        </div>
    }
}
