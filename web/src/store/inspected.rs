//! A running page as the source: its link, its state, and the seeks that rewind it.
//!
//! The link lives while the route names the page. Its messages go on to the worker unread, which
//! reports the state of its copy back.

use std::rc::Rc;
use std::time::Duration;

use everview_protocol::session::Request;
use everview_sync::devtools::{DashboardMessage, PageState};
use js_sys::JsString;
use leptos::prelude::*;

use super::Store;
use super::page_link::{PageContact, PageLink};
use crate::dom::on_window;
use crate::model::inspected::PageReport;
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
    /// The views of the page's own log, of which a what-if may lack some.
    views: StoredValue<Vec<String>>,
    link: StoredValue<Option<Rc<PageLink>>, LocalStorage>,
    /// The last position that the page was asked to show.
    sought: StoredValue<Option<u64>>,
    /// True until the page has responded to that. The next seek waits, so that they do not pile up.
    is_seeking: RwSignal<bool>,
}

impl Default for InspectedPage {
    fn default() -> Self {
        Self {
            contact: RwSignal::default(),
            report: RwSignal::default(),
            now_ms: RwSignal::default(),
            views: StoredValue::default(),
            link: StoredValue::new_local(None),
            sought: StoredValue::default(),
            is_seeking: RwSignal::default(),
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
        self.link.get_value().inspect(|link| link.send(message));
    }

    pub(super) fn receive(self, report: PageReport) {
        let was_current =
            self.report.with_untracked(|it| matches!(it, Some(PageReport::Current(_))));
        if let (PageReport::Current(state), false) = (&report, was_current) {
            self.sought.set_value(state.position);
        }
        if matches!(report, PageReport::Stopped(_)) && self.sought.get_value().is_some() {
            // A position may mean another event there now, and the time bar no longer moves the page.
            self.sought.set_value(None);
            self.send(&DashboardMessage::Seek { position: None });
        }
        self.is_seeking.set(false);
        self.report.set(Some(report));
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
        shown == self.position_for_page() && shown == Some(self.playhead.get())
    }

    /// Returns the page's views that the what-if lacks, since only the page's code can fold them.
    pub(crate) fn left_out_views(self) -> Vec<String> {
        let mut views = self.inspected().views.get_value();
        self.session.with(|open| match open.as_ref().filter(|open| open.source.page().is_some()) {
            Some(open) => views.retain(|name| open.views.iter().all(|view| view.name != *name)),
            None => views.clear(),
        });
        views
    }

    /// Prepares for the page that the route names, whose first messages open its log.
    pub(super) fn await_page(self) {
        self.begin_opening();
        self.send(Request::CancelOpening);
    }

    /// Returns the position that the page is to show; none for live. It cannot show a what-if.
    fn position_for_page(self) -> Option<u64> {
        self.session.with(|open| {
            let open = open.as_ref().filter(|open| !open.is_following && open.fork.is_none())?;
            Some(open.position)
        })
    }

    /// Keeps the link to the page that the route names, and that page at the playhead.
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
        on_window("pagehide", move |_| page.send(&DashboardMessage::Seek { position: None }));
        react(move || {
            let position = self.position_for_page();
            let is_ready = page.with_state(|_| ()).is_some() && !page.is_seeking.get();
            if is_ready && position != page.sought.get_value() {
                page.sought.set_value(position);
                page.is_seeking.update_untracked(|is_seeking| *is_seeking = true);
                page.send(&DashboardMessage::Seek { position });
            }
        });
        react(move || {
            self.session.with(|open| {
                let own =
                    open.as_ref().filter(|it| it.source.page().is_some() && it.fork.is_none());
                if let Some(open) = own {
                    page.views.set_value(open.views.iter().map(|it| it.name.clone()).collect());
                }
            });
        });
    }

    fn forward_to_worker(self, origin: &str, message: &JsString) {
        if let Some(backend) = self.backend.get_value() {
            backend.forward(origin, message);
        }
    }
}
