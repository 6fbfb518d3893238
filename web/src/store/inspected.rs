//! A running page as the source: its link and its state.
//!
//! The link lives while the route names the page. Its messages go on to the worker unread, which
//! reports the state of its copy back, and decides when the page is asked to seek.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use everview_protocol::session::Request;
use everview_sync::devtools::{DashboardMessage, PageState};
use js_sys::JsString;
use leptos::prelude::*;

use super::Store;
use super::page_link::{PageContact, PageLink};
use crate::dom::on_window;
use crate::message::PageNews;
use crate::model::inspected::{PagePosition, PageReport};
use crate::model::route::SourceLink;
use crate::reactive::react;

/// The time between two offers of a port.
const OFFER_INTERVAL: Duration = Duration::from_millis(500);

/// The state of the page that the route names.
#[derive(Clone, Copy)]
pub(crate) struct InspectedPage {
    pub(crate) contact: RwSignal<PageContact>,
    /// The state of the worker's copy; none until the page has responded.
    pub(crate) report: RwSignal<Option<PageReport>>,
    /// The time of the last offer, as from `Date.now()`.
    pub(crate) now_ms: RwSignal<i64>,
    link: StoredValue<Option<Rc<PageLink>>, LocalStorage>,
}

impl Default for InspectedPage {
    fn default() -> Self {
        Self {
            contact: RwSignal::default(),
            report: RwSignal::default(),
            now_ms: RwSignal::default(),
            link: StoredValue::new_local(None),
        }
    }
}

impl InspectedPage {
    /// Reads the page's state, while the page responds and the copy follows it.
    pub(crate) fn with_state<T>(self, read: impl FnOnce(&PageState) -> T) -> Option<T> {
        let is_open = self.contact.get() == PageContact::Open;
        self.report.with(|report| match report {
            Some(PageReport::Current(state)) if is_open => Some(read(state)),
            _ => None,
        })
    }

    /// Asks the page to withdraw a pending command, or to dismiss a rejected one.
    pub(crate) fn withdraw(self, key: String) {
        self.send(&DashboardMessage::Withdraw { key });
    }

    fn send(self, message: &DashboardMessage) {
        self.with_link(|link| link.send(message));
    }

    fn with_link(self, act: impl FnOnce(&PageLink)) {
        if let Some(link) = self.link.get_value() {
            act(&link);
        }
    }

    pub(super) fn receive(self, news: PageNews) {
        match news {
            PageNews::Seek(PagePosition { position, moves }) => {
                self.send(&DashboardMessage::Seek { position, moves });
            }
            PageNews::Report(report) => {
                if matches!(report, PageReport::Stopped(_)) {
                    // The time bar no longer moves the page.
                    self.with_link(PageLink::release);
                }
                self.report.set(Some(report));
            }
        }
    }

    #[expect(clippy::cast_possible_truncation, reason = "a date fits")]
    fn offer(self) {
        let Some(link) = self.link.get_value() else { return };
        let contact = link.offer();
        if contact != self.contact.get_untracked() {
            self.contact.set(contact);
        }
        self.now_ms.set(js_sys::Date::now() as i64);
    }
}

impl Store {
    /// Returns the state of the page that the route names.
    pub(crate) fn inspected(self) -> InspectedPage {
        self.simulated().inspected
    }

    /// Returns the origin of the page that the route names, whether its log is open or not.
    pub(crate) fn page_origin(self) -> Option<String> {
        self.route.with(|route| match &route.source {
            Some(SourceLink::Page(origin)) => Some(origin.clone()),
            _ => None,
        })
    }

    /// Returns true if a page's log is open.
    pub(crate) fn is_page(self) -> bool {
        self.session.with(|open| open.as_ref().is_some_and(|open| open.source.page().is_some()))
    }

    /// Returns true if the page has confirmed that it shows the past position that is shown here.
    pub(crate) fn page_shows_playhead(self) -> bool {
        let shown = self.inspected().with_state(|state| state.position).flatten();
        shown == Some(self.playhead.get()) && self.fork().is_none()
    }

    /// Returns the positions of the events that a page only predicts.
    pub(crate) fn predicted_events(self) -> Range<u64> {
        self.session.with(|open| open.as_ref().map_or_default(|it| it.predicted.clone()))
    }

    /// Returns true if a page only predicts the event at a position.
    pub(crate) fn is_predicted(self, position: u64) -> bool {
        self.predicted_events().contains(&position)
    }

    /// Returns the source's views that are not shown, since only the code of its page or node can fold them.
    pub(crate) fn left_out_views(self) -> Vec<String> {
        self.session.with(|open| open.as_ref().map_or_default(|it| it.left_out.clone()))
    }

    /// Prepares for the page that the route names, whose first messages open its log.
    pub(super) fn await_page(self) {
        self.begin_opening();
        self.send(Request::CancelOpening);
    }

    /// Keeps the link to the page that the route names.
    pub(super) fn keep_page_link(self) {
        let page = self.inspected();
        let origin = Memo::new(move |_| self.page_origin());
        react(move || {
            page.report.set(None);
            let link = origin.get().map(|origin| {
                PageLink::new(origin.clone(), move |text| self.forward_to_worker(&origin, &text))
            });
            let timer = link
                .as_ref()
                .map(|_| set_interval_with_handle(move || page.offer(), OFFER_INTERVAL));
            page.link.set_value(link);
            page.offer();
            if let Some(Ok(timer)) = timer {
                on_cleanup(move || timer.clear());
            }
        });
        // The page only notices a dashboard that is closed, and not one that goes elsewhere.
        on_window("pagehide", move |_| page.with_link(PageLink::leave));
    }

    fn forward_to_worker(self, origin: &str, message: &JsString) {
        if let Some(backend) = self.backend.get_value() {
            backend.forward(origin, message);
        }
    }
}
