//! Returns the focus when a drawer closes.

use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::HtmlElement;

use crate::dom::{focus, on_window};
use crate::reactive::react;
use crate::store::Store;

/// Moves the focus back to where it was outside the drawer, if it is lost with the drawer.
pub(super) fn keep(store: Store) {
    let outside = StoredValue::new_local(None::<HtmlElement>);
    on_window("focusin", move |event| {
        let target = event.target().and_then(|target| target.dyn_into::<HtmlElement>().ok());
        if let Some(target) = target.filter(|it| matches!(it.closest("#drawer, dialog"), Ok(None)))
        {
            outside.set_value(Some(target));
        }
    });
    // The drawer of an event lies over that of a row.
    let drawers = Memo::new(move |_| {
        store.route.with(|it| u8::from(it.event.is_some()) + u8::from(it.is_explained))
    });
    let before = StoredValue::new(0);
    react(move || {
        let now = drawers.get();
        if now < before.get_value() {
            request_animation_frame(move || restore(outside.get_value()));
        }
        before.set_value(now);
    });
}

fn restore(outside: Option<HtmlElement>) {
    let is_lost = || document().active_element().is_none_or(|it| it.tag_name() == "BODY");
    if is_lost() {
        focus("drawer");
    }
    if let Some(outside) = outside.filter(|_| is_lost()) {
        // This has no effect on an element that has left the page.
        let _ = outside.focus();
    }
    if is_lost() {
        focus("main");
    }
}
