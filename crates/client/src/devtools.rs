//! Shows a running page in the dashboard, by the messages of [`everview_sync::devtools`].
//!
//! An `Inspector` adds a button, and accepts the ports that the configured dashboard offers. After
//! each change of the connection, and at each offer, it asks the session for the messages that the
//! dashboard lacks. Nothing is read or folded until a dashboard is linked.

mod button;
mod log_sender;

use std::cell::RefCell;

use everview_core::Position;
use everview_sync::devtools::{DashboardMessage, Offer, PageMessage, ROUTE, VERSION};
use gloo::events::EventListener;
use gloo_timers::callback::Interval;
use wasm_bindgen::prelude::*;
use web_sys::{Event, EventTarget, MessageEvent, Url, Window};

use crate::Result;
use crate::follow::Follower;
use button::DashboardButton;
pub(crate) use log_sender::LogSender;

/// The interval at which the dashboard's window is polled, since no event says that it has closed.
const POLL_MS: u32 = 250;

/// The name of the dashboard's window, which is also that of the npm package.
const WINDOW_NAME: &str = "everview-dashboard";

thread_local! {
    static INSPECTOR: RefCell<Option<Inspector>> = const { RefCell::new(None) };
}

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(extends = EventTarget)]
    type MessagePort;

    #[wasm_bindgen(method, js_name = postMessage)]
    fn post_message(this: &MessagePort, text: &str);

    #[wasm_bindgen(method)]
    fn start(this: &MessagePort);

    #[wasm_bindgen(method)]
    fn close(this: &MessagePort);
}

struct Inspector {
    follower: Follower,
    window: Window,
    url: Url,
    button: DashboardButton,
    link: Option<DashboardLink>,
    _offers: EventListener,
    _poll: Interval,
}

struct DashboardLink {
    name: String,
    window: Window,
    port: MessagePort,
    /// The last message about the state, or about why there is none.
    last: Option<PageMessage>,
    _requests: EventListener,
}

pub(crate) fn inspect(follower: &Follower, dashboard: &str) {
    let Some(window) = web_sys::window() else { return };
    with_inspector(Inspector::unlink);
    match Inspector::new(follower.clone(), &window, dashboard) {
        Ok(inspector) => INSPECTOR.set(Some(inspector)),
        Err(error) => return web_sys::console::error_2(&"everview:".into(), &error),
    }
    let mut connection = follower.connection();
    wasm_bindgen_futures::spawn_local(async move {
        while connection.changed().await.is_some() {
            with_inspector(Inspector::update);
        }
    });
}

/// Runs a function with the inspector. Where panics abort, one leaves it borrowed, and so ends it.
fn with_inspector(run: impl FnOnce(&mut Inspector)) {
    INSPECTOR.with(|cell| cell.try_borrow_mut().ok().as_deref_mut()?.as_mut().map(run));
}

impl Inspector {
    fn new(follower: Follower, window: &Window, dashboard: &str) -> Result<Self, JsValue> {
        let here = window.location();
        // Other schemes have the origin `null`, which any sandboxed frame shares.
        let url = Url::new_with_base(dashboard, &here.href()?).ok();
        let url = url.filter(|url| matches!(&*url.protocol(), "http:" | "https:"));
        let url = url.ok_or_else(|| {
            format!("expected a URL such as http://localhost:4300 for `inspect`, found {dashboard}")
        })?;
        url.set_hash(&format!("{ROUTE}{}", js_sys::encode_uri_component(&here.origin()?)));
        let button = DashboardButton::new(
            &window.document().ok_or("the window has no document")?,
            || with_inspector(|it| it.open()),
            || with_inspector(|it| report(it.follower.seek_live())),
        )?;
        button.draw(&follower);
        let offers = EventListener::new(window, "message", |event| {
            with_inspector(|it| it.take_offer(event));
        });
        let poll = Interval::new(POLL_MS, || {
            with_inspector(|it| {
                if it.link.as_ref().is_some_and(|link| link.window.closed() == Ok(true)) {
                    it.unlink();
                }
            });
        });
        Ok(Self {
            follower,
            window: window.clone(),
            url,
            button,
            link: None,
            _offers: offers,
            _poll: poll,
        })
    }

    fn open(&self) {
        let shown = match &self.link {
            Some(link) => Ok(Some(link.window.clone())),
            // A dashboard that shows another source is found by its name, and comes back to this page.
            None => self.window.open_with_url_and_target(&self.url.href(), WINDOW_NAME),
        };
        if !matches!(shown.map(|window| window.map(|it| it.focus())), Ok(Some(Ok(())))) {
            warn("the browser has blocked the window of the dashboard");
        }
    }

    fn take_offer(&mut self, event: &Event) {
        let event: &MessageEvent = event.unchecked_ref();
        let port = event.ports().get(0);
        if event.origin() != self.url.origin() || port.is_undefined() {
            return;
        }
        let port: MessagePort = port.unchecked_into();
        let offer = event.data().as_string().and_then(|it| serde_json::from_str::<Offer>(&it).ok());
        let Some((offer, source)) = offer.zip(event.source()) else { return };
        if offer.version != VERSION {
            let reason = format!(
                "expected a dashboard with version {VERSION} of the messages, found {}: use that \
                 of the page's release",
                offer.version
            );
            return post(&port, &PageMessage::Unavailable { reason });
        }
        if self.link.as_ref().is_some_and(|link| link.name == offer.link) {
            post(&port, &PageMessage::Alive);
            port.close();
        } else {
            self.unlink();
            let requests = EventListener::new(&port, "message", |event| {
                with_inspector(|it| it.carry_out(event));
            });
            port.start();
            let window = source.unchecked_into();
            self.link = Some(DashboardLink {
                name: offer.link,
                window,
                port,
                last: None,
                _requests: requests,
            });
        }
        // Some changes leave the connection as it is, such as a new live query.
        self.update();
    }

    fn unlink(&mut self) {
        if let Some(link) = self.link.take() {
            link.port.close();
            report(self.follower.change(|session, engine| {
                session.playhead.request(engine, None, None);
            }));
        }
    }

    fn carry_out(&mut self, event: &Event) {
        let text = event.unchecked_ref::<MessageEvent>().data().as_string().unwrap_or_default();
        let follower = &self.follower;
        report(match serde_json::from_str(&text) {
            Ok(DashboardMessage::Seek { position, moves }) => {
                follower.change(move |session, engine| {
                    session.playhead.request(engine, position.map(Position::new), moves);
                })
            }
            Ok(DashboardMessage::Leave) => return self.unlink(),
            Ok(DashboardMessage::Withdraw { key }) => withdraw(follower, key),
            _ => return,
        });
        self.button.draw(&self.follower);
        // The dashboard waits for the state, also if that is the same.
        self.send(true);
    }

    fn update(&mut self) {
        self.button.draw(&self.follower);
        self.send(false);
    }

    fn send(&mut self, repeats_state: bool) {
        let Some(link) = &mut self.link else { return };
        let is_new = link.last.is_none();
        let messages =
            self.follower.update(move |session, engine| Ok(session.inspect(engine, is_new)));
        let mut messages = messages
            .unwrap_or_else(|error| vec![PageMessage::Unavailable { reason: error.to_string() }]);
        if repeats_state || messages != link.last.as_slice() {
            for message in &messages {
                post(&link.port, message);
            }
            link.last = messages.pop();
        }
    }
}

/// Withdraws a pending command, or dismisses a failed one.
fn withdraw(follower: &Follower, key: String) -> Result<()> {
    if !follower.withdraw(&key)? {
        follower.dismiss(&key)?;
    }
    follower.update(move |session, _| {
        session.forget_failure(&key);
        Ok(())
    })
}

fn post(port: &MessagePort, message: &PageMessage) {
    // These types have only texts, numbers and lists.
    port.post_message(&serde_json::to_string(message).unwrap_or_default());
}

fn report(result: Result<()>) {
    if let Err(error) = result {
        warn(&format!("the dashboard's request has failed: {error}"));
    }
}

fn warn(text: &str) {
    web_sys::console::warn_1(&format!("everview: {text}").into());
}
