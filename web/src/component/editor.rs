//! The editor of definitions. Its element comes from `web/editor`, which is loaded at its first use.

use everview_protocol::session::{Reply, Request};
use gloo::events::EventListener;
use js_sys::Array;
use leptos::html;
use leptos::prelude::*;
use wasm_bindgen::prelude::*;

use crate::reactive::{depend_on, part, react};
use crate::store::Store;

const ID: &str = "definitions-text";
const SCRIPT_ID: &str = "editor-script";

#[wasm_bindgen]
extern "C" {
    /// The element `everview-editor`. Until its script has run, it lacks its members.
    type EditorElement;

    #[wasm_bindgen(method, getter)]
    fn counts(this: &EditorElement) -> Option<Vec<u32>>;

    #[wasm_bindgen(method, catch)]
    fn merge(this: &EditorElement, base: &str, own: &str, other: &str) -> Result<Array, JsValue>;
}

fn element() -> Option<EditorElement> {
    document().get_element_by_id(ID).map(JsCast::unchecked_into)
}

/// Makes the changes from `base` to `own` in another text. Returns the result, and true if both have
/// changed the same lines, where `own` wins. It needs an editor on the page.
pub(crate) fn merge(base: &str, own: &str, other: &str) -> Option<(String, bool)> {
    let merged = element()?.merge(base, own, other).ok()?;
    Some((merged.get(0).as_string()?, merged.get(1).is_truthy()))
}

/// Puts the cursor at a line and a column, both from 1.
pub(crate) fn point_at((line, column): (usize, usize), takes_focus: bool) {
    let focus = if takes_focus { " focus" } else { "" };
    set_attribute("cursor", Some(&format!("{line} {column}{focus}")));
}

fn set_attribute(name: &str, value: Option<&str>) {
    let Some(editor) = document().get_element_by_id(ID) else { return };
    // The names are valid.
    let _ = match value {
        Some(value) => editor.set_attribute(name, value),
        None => editor.remove_attribute(name),
    };
}

/// Loads the script of the element, unless that has begun. If it fails, the next editor tries again.
fn load(has_failed: RwSignal<bool>) -> Option<()> {
    if document().get_element_by_id(SCRIPT_ID).is_some() {
        return None;
    }
    let named = document().query_selector("meta[name=editor]").ok()??;
    let script = document().create_element("script").ok()?;
    script.set_id(SCRIPT_ID);
    script.set_attribute("type", "module").ok()?;
    script.set_attribute("src", &named.get_attribute("content")?).ok()?;
    let failed = script.clone();
    let fail = move |_: &web_sys::Event| {
        failed.remove();
        has_failed.try_set(true);
    };
    EventListener::once(&script, "error", fail).forget();
    document().body()?.append_child(&script).ok().map(drop)
}

/// The parts that the editor shows beside its text.
#[derive(Clone, Copy, Default)]
pub(crate) struct Annotations {
    /// The text against which changes are shown.
    pub(crate) original: RwSignal<Option<String>>,
    /// True if lines without changes are folded.
    pub(crate) folds: RwSignal<bool>,
    /// The marks and the views to complete, in the lines that the element reads.
    pub(crate) marks: RwSignal<String>,
    pub(crate) views: RwSignal<String>,
    /// The numbers of added and of removed lines, which the editor sets.
    pub(crate) counts: RwSignal<Vec<u32>>,
}

/// An editor with line numbers, colours and completion.
#[component]
pub(crate) fn CodeEditor(
    /// The accessible name.
    label: &'static str,
    #[prop(into)] text: Signal<String>,
    /// Called with the text whenever it changes.
    on_write: Callback<String>,
    /// Called when the user presses Ctrl+Enter.
    on_done: Callback<()>,
    #[prop(optional)] annotations: Annotations,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let frame = NodeRef::<html::Div>::new();
    let has_failed = RwSignal::new(false);
    let Annotations { original, folds, marks, views, counts } = annotations;
    load(has_failed);
    let types = RwSignal::new(String::new());
    let kinds = Memo::new(move |_| {
        store.session.with(|open| open.as_ref().map(|open| (open.generation, open.types.len())))
    });
    react(move || {
        depend_on(kinds);
        store.ask(Request::Fields, move |reply| {
            let Reply::Fields(all) = reply else { return };
            let mut lines = String::new();
            for known in all {
                lines.extend(["\ntype\t", &known.event_type]);
                lines.extend(known.fields.iter().flat_map(|field| ["\t", &field.path]));
            }
            types.try_set(lines);
        });
    });
    let listeners = StoredValue::new_local(Vec::<EventListener>::new());
    let on_event = move |event: &web_sys::Event| match &*event.type_() {
        "input" => on_write.run(event_target_value(event)),
        "compared" => counts.set(element().and_then(|it| it.counts()).unwrap_or_default()),
        _ => on_done.run(()),
    };
    react(move || {
        let Some(frame) = frame.get() else { return };
        let names = ["input", "submit", "compared"];
        listeners.set_value(names.map(|name| EventListener::new(&frame, name, on_event)).into());
    });
    // Marks refer to the text, so they come last.
    let shown = [
        ("text", Signal::derive(move || Some(text.get()))),
        ("original", original.into()),
        ("folds", Signal::derive(move || folds.get().then(String::new))),
        ("names", Signal::derive(move || Some(views.get() + &types.get()))),
        ("marks", Signal::derive(move || Some(marks.get()))),
    ];
    for (name, value) in shown {
        react(move || {
            frame.track();
            set_attribute(name, value.get().as_deref());
        });
    }
    let waiting = move || {
        if has_failed.get() {
            "The editor could not be loaded. Reload the page to try again."
        } else {
            "Loading the editor…"
        }
    };
    view! {
        <div class="definitions-text" node_ref=frame>
            <everview-editor id=ID label=label><p class="empty">{part(waiting)}</p></everview-editor>
        </div>
    }
}
