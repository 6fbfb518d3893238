//! The changes of a draft as text for the source of an application.

use leptos::prelude::*;

use super::drafting::{DraftEditor, ReleaseStep};
use super::{button, caption};
use crate::dom::copy;
use crate::model::release::application::changes_for_application;
use crate::reactive::part;

pub(super) fn to_copy(drafting: DraftEditor) -> AnyView {
    let draft = drafting.store().editing().draft;
    let is_page = drafting.store().is_page();
    let changes = Memo::new(move |last: Option<&Option<String>>| match &*draft.read() {
        _ if !is_page && !drafting.is_of_application() => None,
        Some(draft) => changes_for_application(&draft.base, &draft.text),
        // A published draft is gone, while the application still lacks its changes.
        None => last.cloned().flatten().filter(|_| drafting.step.get() != ReleaseStep::Idle),
    });
    let is_copied = RwSignal::new(false);
    part(move || {
        let text = changes.get()?;
        is_copied.set(false);
        let copied = text.clone();
        let copy_all = move || copy(&untrack(|| drafting.text()), is_copied);
        let actions = view! {
            <span class="draft-note" role="status">{part(move || is_copied.get().then_some("Copied"))}</span>
            {is_page.then(|| button("button button-quiet", "Copy the whole draft", copy_all))}
            {button("button", "Copy", move || copy(&copied, is_copied))}
        };
        Some(view! {
            <section class="draft-release draft-application" aria-label="For your application">
                {caption("For your application".into(), String::new(), actions.into_any())}
                <p>"Pages get the change only from the application. Replace these parts in its " <code>"defineApp"</code> "." {is_page.then_some(" A page in Rust takes the whole draft.")}</p>
                <pre tabindex="0" role="group" aria-label="The changed parts">{text}</pre>
            </section>
        })
    })
    .into_any()
}
