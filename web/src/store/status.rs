//! The health of the source, and the reports that the page polls its node for.

use std::rc::Rc;

use everview_protocol::session::Source;
use everview_sync::wire::StatusReport;
use gloo::timers::callback::Timeout;
use gloo::timers::future::TimeoutFuture;
use leptos::prelude::*;
use serde::de::DeserializeOwned;
use wasm_bindgen_futures::spawn_local;

use super::Store;
use super::node::{NodeError, NodeResponse};
use crate::dom::now_ms;
use crate::model::format::host;
use crate::model::health::{Health, LastContact, is_from_proxy};
use crate::model::route::Page;
use crate::reactive::{depend_on, react};

/// The time between two requests for the status, in milliseconds.
const POLL_INTERVAL_MS: u32 = 700;

/// The time after which a node that has not answered counts as unreachable.
const TIMEOUT_MS: u32 = 3_000;

type StatusListener = Rc<dyn Fn(Result<NodeResponse, NodeError>)>;

/// The state of the source now, wherever the playhead is.
#[derive(Clone, Copy, Default)]
pub(crate) struct Status {
    pub(crate) contact: RwSignal<LastContact>,
    /// It is empty for the simulation, and for a file without problems.
    pub(crate) health: RwSignal<Health>,
    /// It stays true while a fault silences the node.
    has_faults: RwSignal<bool>,
}

impl Store {
    /// Returns the JSON at a path, and keeps it current while it is wanted and the owner lives.
    pub(crate) fn report<T: Default + DeserializeOwned + Send + Sync + 'static>(
        self,
        path: &str,
        interval_ms: u32,
        is_wanted: Signal<bool>,
    ) -> RwSignal<T> {
        self.report_at(Signal::stored(path.to_owned()), interval_ms, is_wanted, NodeResponse::json)
    }

    /// Does the same for a path that may change, and with a reader of its own.
    pub(crate) fn report_at<T: Default + Send + Sync + 'static>(
        self,
        path: Signal<String>,
        interval_ms: u32,
        is_wanted: Signal<bool>,
        read: fn(&NodeResponse) -> Result<T, NodeError>,
    ) -> RwSignal<T> {
        let report = RwSignal::new(T::default());
        let listener = move |result: Result<NodeResponse, _>| {
            if let Ok(found) = result.and_then(|result| read(&result)) {
                report.set(found);
            }
        };
        self.poll(path, interval_ms, is_wanted, Rc::new(listener));
        report
    }

    /// Reads the status of the node, while the node reports one.
    pub(crate) fn with_status<T>(self, read: impl FnOnce(&StatusReport) -> T) -> Option<T> {
        self.status.contact.with(|contact| match contact {
            LastContact::Reported(report) => Some(read(report)),
            _ => None,
        })
    }

    /// Returns true if faults can be caused in the source: in the simulation, or in nodes that were
    /// started for that.
    pub(crate) fn has_faults(self) -> bool {
        self.is_simulation() || self.status.has_faults.get()
    }

    /// Returns true if a page has something to show for the source.
    pub(crate) fn offers(self, page: &Page) -> bool {
        match page {
            Page::Chaos => self.has_faults(),
            Page::Cluster(_) => self.goes_on() && !self.is_page(),
            Page::Commands => !self.is_page(),
            Page::Queries => self.is_page(),
            Page::Application => self.is_server() && !self.is_slice(),
            _ => true,
        }
    }

    /// Returns true if the node answers, and the shared log does not.
    pub(crate) fn is_log_silent(self) -> bool {
        self.with_status(StatusReport::is_log_silent) == Some(true)
    }

    fn poll(
        self,
        path: Signal<String>,
        interval_ms: u32,
        is_wanted: Signal<bool>,
        listener: StatusListener,
    ) {
        let asked = Memo::new(move |_| {
            self.node().filter(|_| is_wanted.get()).map(|node| (node, self.login.get()))
        });
        react(move || {
            if asked.with(Option::is_none) {
                return;
            }
            // It is disposed of when the page moves to another node.
            let asking = StoredValue::new(());
            let listener = Rc::clone(&listener);
            let notify = move |result| {
                if !asking.is_disposed() {
                    listener(result);
                }
            };
            let path = path.get();
            spawn_local(async move {
                while !asking.is_disposed() {
                    let late = notify.clone();
                    let late = Timeout::new(TIMEOUT_MS, move || late(Err(NodeError::Unreachable)));
                    let result = self.get(&path).await;
                    drop(late);
                    // The audit would note each refusal.
                    let is_closed =
                        matches!(result, Err(NodeError::Refused { status: 401 | 403, .. }));
                    notify(result);
                    if is_closed {
                        return;
                    }
                    TimeoutFuture::new(interval_ms).await;
                }
            });
        });
    }

    /// Keeps the health current, also in the title of the tab.
    pub(super) fn keep_health(self) {
        let Status { contact, health, has_faults } = self.status;
        let source = Memo::new(move |_| self.source());
        let last_response_ms = StoredValue::new(None);
        react(move || {
            depend_on(source);
            last_response_ms.set_value(None);
            contact.set(LastContact::Asking);
            has_faults.set(false);
        });
        react(move || {
            if self.with_status(|status| status.has_faults) == Some(true)
                && !has_faults.get_untracked()
            {
                has_faults.set(true);
            }
        });
        let listener = move |result| contact.set(self.contact_after(result, last_response_ms));
        self.poll(
            Signal::stored("/status".into()),
            POLL_INTERVAL_MS,
            Signal::derive(move || self.is_server()),
            Rc::new(listener),
        );
        // The views of the past may not have refused an event yet.
        let file = Memo::new(move |before: Option<&(u64, Vec<u64>)>| {
            self.session.with(|open| match (open, before) {
                (Some(open), Some(before))
                    if open.position < open.head && open.head == before.0 =>
                {
                    before.clone()
                }
                (Some(open), _) => (open.head, open.views.iter().map(|it| it.troubles).collect()),
                (None, _) => (0, Vec::new()),
            })
        });
        react(move || {
            let now = match source.get() {
                Some(Source::Server { .. }) => contact.with(Health::of_server),
                Some(Source::File { .. }) => file.with(|(_, views)| Health::of_file(views)),
                _ => Health::default(),
            };
            if health.with_untracked(|before| *before != now) {
                let headline = now.headline();
                let mark = if headline.is_empty() { "" } else { " · " };
                document().set_title(&format!("{headline}{mark}Everview"));
                health.set(now);
            }
        });
    }

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a page's age fits"
    )]
    fn contact_after(
        self,
        result: Result<NodeResponse, NodeError>,
        last_response_ms: StoredValue<Option<f64>>,
    ) -> LastContact {
        let is_lost = |error: &NodeError| match error {
            NodeError::Unreachable => true,
            NodeError::Refused { status, code, .. } => is_from_proxy(*status, code),
            NodeError::Unreadable => false,
        };
        match result.and_then(|result| result.json()) {
            Ok(report) => {
                last_response_ms.set_value(Some(now_ms()));
                LastContact::Reported(report)
            }
            Err(error) if is_lost(&error) => {
                let url = untrack(|| self.node()).unwrap_or_default();
                let ms = last_response_ms.get_value().map(|then| (now_ms() - then) as u64);
                let host = host(&url).trim_end_matches('/').into();
                LastContact::Lost { host, ms, is_offline: !window().navigator().on_line() }
            }
            Err(_) => LastContact::Unreported,
        }
    }
}
