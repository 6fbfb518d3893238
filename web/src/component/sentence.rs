//! A sentence whose key words are bold.

use leptos::prelude::*;

/// Draws the words; those that are marked are bold.
pub(crate) fn sentence(words: Vec<(String, bool)>) -> AnyView {
    let part = |(words, is_key): (String, bool)| {
        if is_key { view! { <b>{words}</b> }.into_any() } else { words.into_any() }
    };
    words.into_iter().map(part).collect_view().into_any()
}
