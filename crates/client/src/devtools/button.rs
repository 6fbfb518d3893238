//! The button that opens the dashboard, and says when the page shows the past, and why it refuses
//! commands. It looks like that of the npm package.

use gloo::events::EventListener;
use wasm_bindgen::{JsCast as _, JsValue};
use web_sys::{Document, HtmlElement, ShadowRootInit, ShadowRootMode};

use crate::follow::{Connection, Follower};

const CORNER: &str = "all: initial; position: fixed; z-index: 2147483647; right: 12px; \
                      bottom: 12px; max-width: calc(100vw - 24px); display: flex; \
                      flex-wrap: wrap; justify-content: end; gap: 4px";

const LABEL: &str = "padding: 5px 10px; border: 1px solid #fff; border-radius: 6px; \
                     background: #16181a; color: #fff; font: 12px/16px system-ui, sans-serif";

const HELD: &str = "Changes are refused while the dashboard holds this page in the past.";

/// It leaves the page when it is dropped.
pub(super) struct DashboardButton {
    corner: HtmlElement,
    note: HtmlElement,
    main: HtmlElement,
    live: HtmlElement,
    _listeners: [EventListener; 2],
}

impl DashboardButton {
    pub(super) fn new(
        document: &Document,
        open: impl Fn() + 'static,
        go_live: impl Fn() + 'static,
    ) -> Result<Self, JsValue> {
        // The shadow root keeps the page's styles out. Styles are set by script, which a strict policy allows.
        let element = |name, style: &str| {
            let element: HtmlElement = document.create_element(name)?.unchecked_into();
            element.style().set_css_text(style);
            Ok::<_, JsValue>(element)
        };
        let corner = element("aside", CORNER)?;
        let note = element("span", LABEL)?;
        let button = format!("{LABEL}; cursor: pointer");
        let main = element("button", &button)?;
        let live = element("button", &button)?;
        note.set_text_content(Some(HELD));
        corner.set_attribute("aria-live", "polite")?;
        // A drag changes its text too often to read that aloud.
        main.set_attribute("aria-live", "off")?;
        corner.set_attribute("aria-label", "Everview devtools")?;
        live.set_text_content(Some("Go to live"));
        let root = corner.attach_shadow(&ShadowRootInit::new(ShadowRootMode::Open))?;
        root.append_with_node_3(&note, &main, &live)?;
        // A framework may replace the children of the body.
        document.document_element().ok_or("the page is empty")?.append_with_node_1(&corner)?;
        let listeners = [
            EventListener::new(&main, "click", move |_| open()),
            EventListener::new(&live, "click", move |_| go_live()),
        ];
        Ok(Self { corner, note, main, live, _listeners: listeners })
    }

    pub(super) fn draw(&self, follower: &Follower) {
        let Connection { position, head, .. } = follower.connection().get();
        let is_held = follower.update(|session, _| Ok(session.playhead.is_held()));
        let is_live = position == head;
        let (text, colour) = if is_live {
            ("Everview".into(), "#16181a")
        } else {
            let text =
                format!("Everview: in the past, at event {} of {}", position.get(), head.get());
            (text, "#2545d8")
        };
        self.main.set_text_content(Some(&text));
        // Only the style of a computed element is read-only.
        let _ = self.main.style().set_property("background", colour);
        self.live.set_hidden(is_live);
        self.note.set_hidden(is_held != Ok(true));
    }
}

impl Drop for DashboardButton {
    fn drop(&mut self) {
        self.corner.remove();
    }
}
