//! A list whose elements stay while their rows change.

use std::collections::BTreeMap;

use leptos::prelude::*;

use crate::follow::{LiveRow, LiveRows};

/// Draws each row of a live query once, and gives it a signal of that row.
///
/// A row keeps its elements and its state while it changes or moves. So a colleague's edit does not erase what
/// the user is typing into it.
///
/// ```text
/// <ForRows rows=stock let:row>
///     <li>{move || row.read().jars} <input /></li>
/// </ForRows>
/// ```
#[component]
pub fn ForRows<T, F, V>(
    /// The result of [`use_rows`](super::use_rows).
    rows: ReadSignal<LiveRows<T>>,
    /// Draws one row.
    children: F,
) -> impl IntoView
where
    T: Send + Sync + 'static,
    F: Fn(Signal<LiveRow<T>>) -> V + Clone + Send + 'static,
    V: IntoView + 'static,
{
    let index = move |_: Option<&_>| -> BTreeMap<_, _> {
        rows.read().rows.iter().map(|row| (LiveRow::key(row), row.clone())).collect()
    };
    let by_key = Memo::new_with_compare(index, |_, _| true);
    let draw = move |first: LiveRow<T>| {
        // A row that has left keeps its last value until its elements are gone.
        let latest = move |last: Option<&LiveRow<T>>| {
            by_key.read().get(&LiveRow::key(&first)).or(last).unwrap_or(&first).clone()
        };
        let row = Memo::new_with_compare(latest, |one, other| {
            one.map(LiveRow::version) != other.map(LiveRow::version)
        });
        children(row.into())
    };
    view! { <For each=move || rows.get().rows key=LiveRow::key children=draw /> }
}
