//! Shares a host's connections among the tabs of a site.
//!
//! Without HTTP/2, a browser has six connections to a host for all its tabs. So the streams that
//! were used last stay open, and the others poll. No tab depends on another: one that receives no
//! announcements keeps its stream. The messages are those of `connection-limit.ts` in the npm package,
//! since a site may have pages of both kinds.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use gloo::events::{EventListener, EventListenerOptions};
use js_sys::{Date, Math, Object, Reflect};
use wasm_bindgen::prelude::*;
use web_sys::{EventTarget, Url};

use super::now;
use crate::PageChange;

/// The maximum number of streams that stay open. The other connections are for commands, files and polling.
const MAX_STREAMS: usize = 3;

/// The least time between two announcements of a stream, and the silence after which it counts as
/// ended, in milliseconds.
const ANNOUNCE_MS: i64 = 300;
const SILENCE_MS: i64 = 3_000;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(extends = EventTarget)]
    type BroadcastChannel;

    #[wasm_bindgen(constructor, catch)]
    fn new(name: &str) -> Result<BroadcastChannel, JsValue>;

    #[wasm_bindgen(method, js_name = postMessage)]
    fn post_message(this: &BroadcastChannel, message: &Object);

    #[wasm_bindgen(method)]
    fn close(this: &BroadcastChannel);
}

/// Calls a function at each change of the page, until it is dropped.
#[derive(Debug)]
pub struct PageWatch {
    _listeners: Vec<EventListener>,
}

impl PageWatch {
    /// Begins to watch. A host without such events never calls the function.
    pub fn new(on_change: impl Fn(PageChange) + Clone + 'static) -> Self {
        let events = [
            ("online", PageChange::Wake),
            ("visibilitychange", PageChange::Wake),
            ("pagehide", PageChange::Leave),
            ("freeze", PageChange::Leave),
            ("pageshow", PageChange::Return),
            ("resume", PageChange::Return),
        ];
        // Some of them go to the document, and do not bubble. A Cloudflare Worker refuses to capture.
        let options = if has_global("document") {
            EventListenerOptions::run_in_capture_phase()
        } else {
            EventListenerOptions::default()
        };
        let listeners = events.into_iter().filter_map(|(event, change)| {
            let on_change = on_change.clone();
            let target: EventTarget = js_sys::global().dyn_into().ok()?;
            Some(EventListener::new_with_options(&target, event, options, move |_| {
                on_change(change);
            }))
        });
        Self { _listeners: listeners.collect() }
    }
}

/// The place of one stream among those of a site's tabs.
pub(crate) struct StreamLimit {
    id: f64,
    /// The date of the last use, which all tabs can compare.
    used_at: Cell<f64>,
    announced_at: Cell<i64>,
    channel: RefCell<Option<(BroadcastChannel, EventListener)>>,
    others: Rc<RefCell<Vec<OtherStream>>>,
}

struct OtherStream {
    id: f64,
    /// `None` if the stream has ended.
    origin: Option<String>,
    used_at: f64,
    received_at: i64,
}

impl StreamLimit {
    pub(crate) fn new() -> Self {
        Self {
            id: Math::random(),
            used_at: Date::now().into(),
            announced_at: Cell::new(-ANNOUNCE_MS),
            channel: RefCell::default(),
            others: Rc::default(),
        }
    }

    pub(crate) fn note_use(&self) {
        self.used_at.set(Date::now());
    }

    /// Returns true if enough streams to the host of a URL were used later. Otherwise announces this one.
    pub(crate) fn must_poll(&self, url: &str) -> bool {
        let is_limited = url.starts_with("http:") && has_global("isSecureContext");
        let Some(Ok(url)) = is_limited.then(|| Url::new(url)) else { return false };
        let origin = Some(url.origin());
        let now = now().millis();
        self.channel.replace_with(|open| open.take().or_else(|| self.listen()));
        let mut others = self.others.borrow_mut();
        others.retain(|other| now - other.received_at <= SILENCE_MS);
        let rank = (self.used_at.get(), self.id);
        let ahead = others.iter().filter(|it| it.origin == origin && rank < (it.used_at, it.id));
        let must_poll = MAX_STREAMS <= ahead.count();
        if !must_poll && ANNOUNCE_MS <= now - self.announced_at.get() {
            self.announced_at.set(now);
            self.announce(origin);
        }
        must_poll
    }

    /// Gives its place up, and stops listening: a message would evict the page from the back/forward cache.
    pub(crate) fn leave(&self) {
        self.announce(None);
        if let Some((channel, _)) = self.channel.take() {
            channel.close();
        }
    }

    fn announce(&self, origin: Option<String>) {
        let Some((channel, _)) = &*self.channel.borrow() else { return };
        let message = Object::new();
        let members: [(&str, JsValue); 3] = [
            ("id", self.id.into()),
            ("origin", origin.into()),
            ("used", self.used_at.get().into()),
        ];
        for (name, value) in members {
            // Setting a property of a fresh object cannot fail.
            let _ = Reflect::set(&message, &name.into(), &value);
        }
        channel.post_message(&message);
    }

    fn listen(&self) -> Option<(BroadcastChannel, EventListener)> {
        let channel = BroadcastChannel::new("everview-streams").ok()?;
        let others = Rc::clone(&self.others);
        let listener = EventListener::new(&channel, "message", move |event| {
            let data = member(event, "data");
            let Some(id) = member(&data, "id").as_f64() else { return };
            let mut others = others.borrow_mut();
            others.retain(|other| other.id.to_bits() != id.to_bits());
            others.push(OtherStream {
                id,
                origin: member(&data, "origin").as_string(),
                used_at: member(&data, "used").as_f64().unwrap_or_default(),
                received_at: now().millis(),
            });
        });
        Some((channel, listener))
    }
}

pub(super) fn member(object: &JsValue, name: &str) -> JsValue {
    Reflect::get(object, &name.into()).unwrap_or_default()
}

fn has_global(name: &str) -> bool {
    !member(&js_sys::global(), name).is_undefined()
}
