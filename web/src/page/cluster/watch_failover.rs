//! The way from a single server, which has no failovers, to a simulated one.

use everview_protocol::session::Request;
use leptos::prelude::*;

use crate::model::route::{ClusterSection, Page, Route, SourceLink};
use crate::reactive::When;
use crate::store::{FIRST_SEED, Store};

/// A button that opens the simulation and kills its leader. It is shown only for a single server.
#[component]
pub(super) fn WatchFailover() -> impl IntoView {
    let store = expect_context::<Store>();
    let is_single = move || store.with_status(|status| status.store.is_none()) == Some(true);
    let watch = move |_| {
        store.go(&Route {
            page: Page::Cluster(ClusterSection::Failovers),
            source: Some(SourceLink::Simulation(FIRST_SEED)),
            ..Route::default()
        });
        // The worker handles requests in order, so the simulation is open by then.
        store.send(Request::Inject { text: "kill leader".into() });
    };
    view! {
        <When is_true=is_single>
            <p class="row">
                <button type="button" class="button button-strong" on:click=watch>"Watch a failover"</button>
                <span class="hint">"Three simulated machines lose their leader. This server is not touched."</span>
            </p>
        </When>
    }
}
