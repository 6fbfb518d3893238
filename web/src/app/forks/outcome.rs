//! The views that end with other rows in the fork that is shown.

use leptos::prelude::*;

use crate::model::changes::same_ending;
use crate::reactive::{depend_on, part, react};
use crate::store::Store;

/// A link to each view that differs, or a sentence if none does.
#[component]
pub(super) fn Outcome() -> impl IntoView {
    let store = expect_context::<Store>();
    let known = RwSignal::new(None::<Vec<String>>);
    let history = store.history();
    react(move || {
        depend_on(history);
        store.with_differing_views(move |views| {
            known.try_set(Some(views));
        });
    });
    let link = move |(index, name): (usize, String)| {
        let view = name.clone();
        let href = move || store.route.with(|route| route.on_outcome(&view).to_string());
        view! { {(0 < index).then_some(", ")} <a href=Signal::derive(href)>{name}</a> }
    };
    let words = move || {
        let views = known.get()?;
        Some(if views.is_empty() {
            let has_views =
                store.session.with(|it| it.as_ref().is_some_and(|it| !it.views.is_empty()));
            has_views.then(|| same_ending(&store.left_out_views())).into_any()
        } else {
            let links = views.into_iter().enumerate().map(link).collect_view();
            view! { "These views end with other rows: " {links} }.into_any()
        })
    };
    view! { <p class="what-if-outcome" id="outcome" role="status">{part(words)}</p> }
}
