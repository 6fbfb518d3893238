//! Browser functions for the page that Leptos does not have.

use gloo::events::EventListener;
use leptos::prelude::*;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

/// Calls `react` for every `event` on the window, until the owner is gone.
pub(crate) fn on_window<F>(event: &'static str, mut react: F)
where
    F: FnMut(&web_sys::Event) + 'static,
{
    let listener = EventListener::new_with_options(
        &window(),
        event,
        gloo::events::EventListenerOptions::enable_prevent_default(),
        move |event| react(event),
    );
    let listener = StoredValue::new_local(Some(listener));
    on_cleanup(move || listener.set_value(None));
}

/// Calls `react` with the width and height of `element` now and whenever they change, until the
/// owner is gone.
pub(crate) fn on_resize(element: &web_sys::Element, react: impl Fn(f64, f64) + 'static) {
    let watched = element.clone();
    let closure = Closure::<dyn Fn()>::new(move || {
        let size = watched.get_bounding_client_rect();
        react(size.width(), size.height());
    });
    // Every browser that runs WebAssembly has this class. Without it, the first size stays.
    let Ok(observer) = web_sys::ResizeObserver::new(closure.as_ref().unchecked_ref()) else {
        return;
    };
    observer.observe(element);
    let kept = StoredValue::new_local(Some((observer, closure)));
    on_cleanup(move || {
        if let Some((observer, _)) = kept.try_update_value(Option::take).flatten() {
            observer.disconnect();
        }
    });
}

/// Returns a signal that is true while a media query matches.
pub(crate) fn media(query: &str) -> Signal<bool> {
    let Ok(Some(list)) = window().match_media(query) else { return Signal::derive(|| false) };
    let holds = RwSignal::new(list.matches());
    let watched = list.clone();
    let listener = EventListener::new(&list, "change", move |_| holds.set(watched.matches()));
    let listener = StoredValue::new_local(Some(listener));
    on_cleanup(move || listener.set_value(None));
    holds.into()
}

/// Returns the URL of the server that sent this page, if the page names one to follow.
pub(crate) fn server_of_page() -> Option<String> {
    let named = document().query_selector("meta[name='everview-server']").ok()??;
    let base = window().location().href().ok()?;
    let url = web_sys::Url::new_with_base(&named.get_attribute("content")?, &base).ok()?;
    Some(url.href())
}

/// Returns the milliseconds since the page was opened.
pub(crate) fn now_ms() -> f64 {
    window().performance().map_or_else(js_sys::Date::now, |performance| performance.now())
}

/// Moves the focus to the element with an id.
pub(crate) fn focus(id: &str) {
    let element = document().get_element_by_id(id);
    if let Some(element) = element.and_then(|found| found.dyn_into::<web_sys::HtmlElement>().ok()) {
        // This has no effect on an element that cannot have the focus.
        let _ = element.focus();
    }
}

/// Moves the focus to the next link of a list, or to the previous one.
pub(crate) fn focus_beside(list: &web_sys::Element, is_forward: bool) {
    let active = document().active_element().filter(|active| list.contains(Some(active)));
    let item = match active.and_then(|link| link.parent_element()) {
        None => list.first_element_child(),
        Some(item) if is_forward => item.next_element_sibling(),
        Some(item) => item.previous_element_sibling(),
    };
    let link = item.and_then(|item| item.first_element_child());
    if let Some(link) = link.and_then(|found| found.dyn_into::<web_sys::HtmlElement>().ok()) {
        // This has no effect on an element that cannot have the focus.
        let _ = link.focus();
    }
}

/// Moves the focus to the element with an id after the next drawing.
pub(crate) fn focus_later(id: &'static str) {
    request_animation_frame(move || focus(id));
}

/// Opens the details element with an id after the next drawing.
pub(crate) fn unfold_later(id: &'static str) {
    request_animation_frame(move || {
        let element = document().get_element_by_id(id);
        let details =
            element.and_then(|found| found.dyn_into::<web_sys::HtmlDetailsElement>().ok());
        if let Some(details) = details {
            details.set_open(true);
        }
    });
}

/// Scrolls the element with an id into view with the least movement, after the next drawing.
pub(crate) fn show_later(id: String) {
    request_animation_frame(move || {
        let options = web_sys::ScrollIntoViewOptions::new();
        options.set_block(web_sys::ScrollLogicalPosition::Nearest);
        options.set_inline(web_sys::ScrollLogicalPosition::Nearest);
        if let Some(element) = document().get_element_by_id(&id) {
            element.scroll_into_view_with_scroll_into_view_options(&options);
        }
    });
}

/// Closes an open details element when the user presses something else, or Escape.
pub(crate) fn close_elsewhere(list: NodeRef<leptos::html::Details>) {
    on_window("pointerdown", move |event| {
        let Some(list) = list.get_untracked() else { return };
        let target = event.target().and_then(|target| target.dyn_into::<web_sys::Node>().ok());
        if !list.contains(target.as_ref()) {
            list.set_open(false);
        }
    });
    on_window("keydown", move |event| {
        let is_escape = event.unchecked_ref::<web_sys::KeyboardEvent>().key() == "Escape";
        if is_escape
            && let Some(list) = list.get_untracked().filter(web_sys::HtmlDetailsElement::open)
        {
            list.set_open(false);
            event.prevent_default();
        }
    });
}

/// Copies a text to the clipboard, and sets `is_copied` once that is done.
pub(crate) fn copy(text: &str, is_copied: RwSignal<bool>) {
    let copying = window().navigator().clipboard().write_text(text);
    wasm_bindgen_futures::spawn_local(async move {
        let is_done = JsFuture::from(copying).await.is_ok();
        is_copied.try_set(is_done);
    });
}

/// Saves bytes as a downloaded file.
pub(crate) fn save(name: &str, bytes: &[u8]) {
    let parts = js_sys::Array::of1(&js_sys::Uint8Array::from(bytes));
    save_blob(name, web_sys::Blob::new_with_u8_array_sequence(&parts));
}

/// Saves texts, one after the other, as a downloaded file.
pub(crate) fn save_texts(name: &str, texts: &[String]) {
    let parts: js_sys::Array = texts.iter().map(|text| JsValue::from_str(text)).collect();
    save_blob(name, web_sys::Blob::new_with_str_sequence(&parts));
}

fn save_blob(name: &str, blob: Result<web_sys::Blob, JsValue>) {
    let url = blob.and_then(|blob| web_sys::Url::create_object_url_with_blob(&blob));
    let link = document().create_element("a");
    if let (Ok(url), Ok(link)) = (url, link) {
        // A new element accepts attributes.
        let _ = link.set_attribute("href", &url);
        let _ = link.set_attribute("download", name);
        link.unchecked_into::<web_sys::HtmlElement>().click();
        let _ = web_sys::Url::revoke_object_url(&url);
    }
}

/// Returns the URL of the script that starts the worker of the same build.
pub(crate) fn worker_script() -> String {
    let name = document().query_selector("meta[name=worker]").ok().flatten();
    name.and_then(|name| name.get_attribute("content")).unwrap_or_default()
}

/// Keeps the page in the browser, so that it opens without a network.
pub(crate) fn keep_page() {
    let navigator = window().navigator();
    // Browsers have no service workers on insecure pages.
    if js_sys::Reflect::has(&navigator, &"serviceWorker".into()) != Ok(true) {
        return;
    }
    let registered = navigator.service_worker().register("./offline.js");
    wasm_bindgen_futures::spawn_local(async move {
        // If the browser refuses, the page opens only with a network.
        drop(JsFuture::from(registered).await);
    });
}
