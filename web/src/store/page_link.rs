//! The dashboard's end of the handshake that [`everview_sync::devtools`] describes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use everview_sync::devtools::{DashboardMessage, Offer, VERSION};
use gloo::events::EventListener;
use js_sys::{Array, JSON, JsString, Reflect};
use serde::Serialize;
use wasm_bindgen::prelude::*;
use web_sys::{EventTarget, MessageEvent, Window};

/// The number of offers without any message, after which the page counts as silent.
const SILENT_OFFERS: u32 = 6;

/// The maximum number of ports that stay open for a response.
const MAX_OFFERS: usize = 120;

#[wasm_bindgen]
extern "C" {
    type MessageChannel;

    #[wasm_bindgen(constructor)]
    fn new() -> MessageChannel;

    #[wasm_bindgen(method, getter)]
    fn port1(this: &MessageChannel) -> MessagePort;

    #[wasm_bindgen(method, getter)]
    fn port2(this: &MessageChannel) -> MessagePort;

    #[wasm_bindgen(extends = EventTarget)]
    type MessagePort;

    #[wasm_bindgen(method, js_name = postMessage)]
    fn post_message(this: &MessagePort, message: &JsValue);

    #[wasm_bindgen(method)]
    fn start(this: &MessagePort);

    #[wasm_bindgen(method)]
    fn close(this: &MessagePort);
}

/// The contact with the page that opened the dashboard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum PageContact {
    /// It has responded lately, or has not had the time to.
    #[default]
    Open,
    /// Its window is open, but does not respond.
    Silent,
    /// Its window has been closed or cut off.
    Closed,
    /// The dashboard has had no opener since it was loaded.
    NoOpener,
}

/// A port, which is closed with this. The page may have taken it without a response so far.
struct OpenPort {
    port: MessagePort,
    _listener: EventListener,
}

impl Drop for OpenPort {
    fn drop(&mut self) {
        self.port.post_message(&json(&DashboardMessage::Leave));
        self.port.close();
    }
}

/// The link to a page. Dropping it ends a hold.
pub(super) struct PageLink {
    origin: String,
    name: RefCell<String>,
    had_opener: bool,
    /// The ports that wait for a response, by the numbers of their offers.
    offered: RefCell<BTreeMap<u64, OpenPort>>,
    last_offer: Cell<u64>,
    /// The port that the page has taken, with the number of its offer.
    linked: RefCell<Option<(u64, OpenPort)>>,
    /// The number of offers since the last message. Unlike a time, it does not grow while this tab sleeps.
    unanswered: Cell<u32>,
    on_message: Box<dyn Fn(JsString)>,
}

impl PageLink {
    /// Creates the link to an opener of this origin. `on_message` gets the messages of its log and state.
    pub(super) fn new(origin: String, on_message: impl Fn(JsString) + 'static) -> Rc<Self> {
        Rc::new(Self {
            origin,
            name: super::fresh_key().into(),
            had_opener: opener().is_some(),
            offered: RefCell::default(),
            last_offer: Cell::new(0),
            linked: RefCell::default(),
            unanswered: Cell::new(0),
            on_message: Box::new(on_message),
        })
    }

    /// Offers the page a port, and returns the contact so far.
    pub(super) fn offer(self: &Rc<Self>) -> PageContact {
        let Some(opener) = opener() else {
            return if self.had_opener { PageContact::Closed } else { PageContact::NoOpener };
        };
        if MAX_OFFERS <= self.offered.borrow().len() {
            // A page that stands at a breakpoint may yet take one of these, and must then start again.
            self.leave();
        }
        let number = self.last_offer.get() + 1;
        self.last_offer.set(number);
        let channel = MessageChannel::new();
        let port = channel.port1();
        let link = Rc::downgrade(self);
        let listener = EventListener::new(&port, "message", move |event| {
            let text = event.unchecked_ref::<MessageEvent>().data().dyn_into();
            if let (Some(link), Ok(text)) = (link.upgrade(), text) {
                link.receive(number, text);
            }
        });
        port.start();
        self.offered.borrow_mut().insert(number, OpenPort { port, _listener: listener });
        let mut offer = Offer::default();
        offer.version = VERSION;
        offer.link.clone_from(&self.name.borrow());
        let ports = Array::of1(&channel.port2());
        // It fails for an invalid origin, which then is as silent as a wrong one.
        drop(opener.post_message_with_transfer(&json(&offer), &self.origin, &ports));
        self.unanswered.update(|count| count.saturating_add(1));
        if self.unanswered.get() <= SILENT_OFFERS { PageContact::Open } else { PageContact::Silent }
    }

    fn receive(&self, number: u64, text: JsString) {
        self.unanswered.set(0);
        let offered = self.offered.borrow_mut().remove(&number);
        if let Some(port) = offered {
            // Ports keep no order among them, so the page may have a later one already.
            let is_outdated = self.linked.borrow().as_ref().is_some_and(|(it, _)| number < *it);
            if is_outdated || is_alive(&text) {
                return;
            }
            self.offered.borrow_mut().retain(|other, _| number < *other);
            self.linked.replace(Some((number, port)));
        }
        (self.on_message)(text);
    }

    /// Sends a message, if a page is linked.
    pub(super) fn send(&self, message: &DashboardMessage) {
        if let Some((_, open)) = &*self.linked.borrow() {
            open.port.post_message(&json(message));
        }
    }

    /// Returns the page to live, if the dashboard holds it in the past.
    pub(super) fn release(&self) {
        self.send(&DashboardMessage::Seek { position: None, moves: None });
    }

    /// Ends the link. A later offer begins another.
    pub(super) fn leave(&self) {
        self.release();
        self.linked.take();
        self.offered.take();
        self.name.replace(super::fresh_key());
    }
}

impl Drop for PageLink {
    fn drop(&mut self) {
        self.release();
    }
}

fn opener() -> Option<Window> {
    let opener = web_sys::window()?.opener().ok().filter(JsValue::is_truthy)?;
    // A window of another origin is no instance of this one's `Window`.
    Some(opener.unchecked_into::<Window>()).filter(|opener| opener.closed() == Ok(false))
}

/// Returns true for `PageMessage::Alive`. The worker reads all other messages.
fn is_alive(text: &JsString) -> bool {
    let tag = JSON::parse(&String::from(text)).and_then(|it| Reflect::get(&it, &"type".into()));
    tag.is_ok_and(|tag| tag == "alive")
}

/// Returns a message as JSON text, in which none is `null`.
fn json(message: &impl Serialize) -> JsValue {
    let value = message.serialize(&serde_wasm_bindgen::Serializer::json_compatible());
    JSON::stringify(&value.unwrap_or_default()).map_or_default(Into::into)
}
