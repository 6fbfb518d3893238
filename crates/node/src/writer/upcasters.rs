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
use crate::views::ViewsHandle;

/// The proxies' connection to the thread of the views.
pub(super) struct UpcasterProxies {
    views: RefCell<WriterViews>,
    has_timed_out: Cell<bool>,
}

impl UpcasterProxies {
    /// Adds a proxy for each upcaster in Rust to an engine without definitions.
    pub(super) fn add_to(engine: &mut Engine, views: &ViewsHandle) -> Rc<Self> {
        let proxies = Rc::new(Self {
            views: RefCell::new(WriterViews::without_rust_upcasters(views.clone())),
            has_timed_out: Cell::new(false),
        });
        for (from, to) in views.rust_upcasters.iter() {
            let shared = Rc::clone(&proxies);
            engine
                .upcast(from, to, move |event| shared.convert(event))
                .unwrap_or_else(|error| unreachable!("the views have taken the same: {error}"));
        }
        proxies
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
