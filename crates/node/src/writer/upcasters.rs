//! Gives deciders the upcasters that are written in Rust.
//!
//! Such an upcaster is registered with the engine of the views, and cannot leave that thread. So the
//! writer's engine gets a proxy for each, which sends the event to the thread of the views. The writer
//! cannot wait long. If the views are busy, the proxy fails, and the command is decided again later.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use everview_core::{Engine, Event};

use super::command::StreamEvent;
use super::rows::{NotYet, TIMEOUT, WriterViews};
use crate::platform::logging;
use crate::views::ViewsHandle;

/// The proxies' connection to the thread of the views.
pub(super) struct UpcasterProxies {
    views: RefCell<WriterViews>,
    has_timed_out: Cell<bool>,
    count: Cell<usize>,
}

impl UpcasterProxies {
    pub(super) fn new(views: &ViewsHandle) -> Rc<Self> {
        Rc::new(Self {
            views: RefCell::new(WriterViews::without_rust_upcasters(views.clone())),
            has_timed_out: Cell::new(false),
            count: Cell::new(0),
        })
    }

    /// Adds a proxy to an engine for each upcaster in Rust that has none yet. Returns true if there was one.
    pub(super) fn add_to(self: &Rc<Self>, engine: &mut Engine, views: &ViewsHandle) -> bool {
        let all = &views.rust_code.borrow().upcasters;
        let known = self.count.replace(all.len());
        for (from, to) in all.iter().skip(known) {
            let shared = Rc::clone(self);
            if let Err(error) = engine.upcast(from, to, move |event| shared.convert(event)) {
                logging::error!("deciders do not get the upcaster of `{from}`: {error}");
            }
        }
        known < all.len()
    }

    fn convert(&self, event: &Event<'_>) -> Result<String, String> {
        let copy = StreamEvent::copy_of(event);
        let convert =
            move |engine: &mut Engine, _: &mut _| engine.run_rust_upcaster(&copy.as_event());
        self.views.borrow_mut().ask(TIMEOUT, convert).ok().flatten().unwrap_or_else(|| {
            self.has_timed_out.set(true);
            Err("the thread of the views is busy".into())
        })
    }

    /// Returns an error if a proxy has timed out since the last call.
    pub(super) fn check(&self) -> Result<(), NotYet> {
        if self.has_timed_out.take() { Err(NotYet::LateViews) } else { Ok(()) }
    }
}
