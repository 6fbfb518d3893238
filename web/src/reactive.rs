//! Closures that draw or react, each kind behind one type.
//!
//! The compiler generates the drawing code again for every type of closure, some kilobytes each.
//! With one type it does so once, which makes the page's program a seventh smaller.

use std::sync::{Arc, Mutex};

use leptos::prelude::*;
use leptos::tachys::reactive_graph::SharedReactiveFunction;

/// Draws a part of the page, again whenever a signal changes that it reads.
pub(crate) fn part<V, F>(draw: F) -> SharedReactiveFunction<AnyView>
where
    V: IntoView + 'static,
    F: Fn() -> V + Send + 'static,
{
    Arc::new(Mutex::new(move || draw().into_any()))
}

/// Runs `act` now, and whenever a signal changes that it reads.
pub(crate) fn react(act: impl Fn() + 'static) {
    fn run_effect(act: Box<dyn Fn()>) {
        Effect::new(move |_| act());
    }
    run_effect(Box::new(act));
}

/// Makes the running closure depend on a memo whose value it does not need.
///
/// Leptos' `track` would not compute the memo. It would then miss changes, or count its first value as one.
pub(crate) fn depend_on<T: Send + Sync + 'static>(memo: Memo<T>) {
    memo.with(|_| ());
}

/// Shows its children while a condition is true.
#[component]
pub(crate) fn When(
    /// The condition.
    #[prop(into)]
    is_true: Signal<bool>,
    /// The content while it is false.
    #[prop(into, optional)]
    otherwise: ViewFn,
    children: ChildrenFn,
) -> impl IntoView {
    let is_true = Memo::new(move |_| is_true.get());
    part(move || if is_true.get() { children() } else { otherwise.run() })
}
