#![doc = include_str!("../README.md")]
//!
//! A [`Client`] decides every request, backoff and timeout, but does no I/O. A [`Driver`] runs it
//! for the dashboard and for `Follower`. Each [`Driver::step`] does this:
//!
//! 1. It passes an input to the client, with the time of a monotonic clock.
//! 2. It lets the [`Listener`], which owns the engine, apply the received events.
//! 3. It starts or aborts a task for each request and each call of a [`Backend`], and passes all
//!    other outputs to the listener.
//! 4. It sets a timer for the client's next deadline.
//!
//! Responses and the timer cause further steps, all on one thread. The modules `native` and
//! `browser` have the same functions for their platforms. In a browser, the driver also shares a
//! host's few connections among the tabs of a site.

mod backend;
#[cfg(target_family = "wasm")]
mod browser;
#[cfg(not(target_family = "wasm"))]
mod native;
mod page;
mod request;

use std::cell::{Cell, OnceCell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

use everview_sync::client::{Client, ClientInput, ClientOutput, FeedPace, Phase};
use futures_util::future::{AbortHandle, LocalBoxFuture, abortable};

pub use backend::{AnyBackend, Backend, BackendError, Sources};
#[cfg(target_family = "wasm")]
use browser::{
    self as platform, BrowserError as NetworkError, BrowserNetwork as Network,
    BrowserResponse as Response, PushLocks, StreamLimit,
};
#[cfg(not(target_family = "wasm"))]
use native::{
    self as platform, NativeError as NetworkError, NativeNetwork as Network,
    NativeResponse as Response, NoPushLocks as PushLocks, NoStreamLimit as StreamLimit,
};
pub use page::PageChange;
#[cfg(target_family = "wasm")]
pub use platform::PageWatch;
pub use platform::{date, now, sleep};

/// The program for which a [`Driver`] works. It has the engine.
pub trait Listener {
    /// Takes the news of the client after a step, before its outputs.
    fn take_news(&self, client: &mut Client);

    /// Carries out an output that needs no network.
    fn carry_out(&self, client: &mut Client, output: ClientOutput);

    /// Ends the step for an input, when all outputs are carried out.
    fn end_step(&self, client: &Client, input: ClientInput<'_>);
}

/// The key or token of the requests.
#[derive(Default)]
#[non_exhaustive]
pub enum Token {
    /// There is none. A browser may still send a cookie.
    #[default]
    None,
    /// It never changes.
    Fixed(String),
    /// This function is asked before each request.
    Renewed(Box<dyn Fn() -> LocalBoxFuture<'static, Result<String, TokenError>> + Send>),
}

/// The error of an application's function for tokens.
pub type TokenError = Box<dyn std::error::Error>;

/// Makes the requests that a [`Client`] asks for, and passes on what becomes of them.
///
/// Natively, it must be used within a `LocalSet` of tokio.
pub struct Driver {
    client: RefCell<Client>,
    listener: Box<dyn Listener>,
    token: Token,
    /// The last token for which a node has named its user, and the headers of that response.
    known_user: RefCell<Option<(String, String)>>,
    /// The last token that the function has returned.
    last_token: RefCell<Option<String>>,
    network: Network,
    backend: OnceCell<Box<dyn AnyBackend>>,
    push_locks: PushLocks,
    stream_limit: StreamLimit,
    pace: Cell<FeedPace>,
    is_paused: Cell<bool>,
    requests: RefCell<BTreeMap<u64, AbortHandle>>,
    /// The time of the next tick, and its task.
    timer: RefCell<Option<(i64, AbortHandle)>>,
}

impl Driver {
    /// Creates a driver. It runs from its first [step](Driver::step) until the client is closed.
    pub fn new(client: Client, token: Token, listener: impl Listener + 'static) -> Rc<Self> {
        Rc::new(Self {
            client: RefCell::new(client),
            listener: Box::new(listener),
            token,
            known_user: RefCell::default(),
            last_token: RefCell::default(),
            network: Network::new(),
            backend: OnceCell::new(),
            push_locks: PushLocks::new(),
            stream_limit: StreamLimit::new(),
            pace: Cell::default(),
            is_paused: Cell::default(),
            requests: RefCell::default(),
            timer: RefCell::default(),
        })
    }

    /// Returns the client. The listener must not call this: it is given the client.
    pub fn client(&self) -> RefMut<'_, Client> {
        self.client.borrow_mut()
    }

    /// Returns the token of the user whom a node has named last, or else the latest one. It is empty
    /// if requests have none, and `None` until the function has returned one.
    #[doc(hidden)]
    pub fn user_token(&self) -> Option<String> {
        match (&self.token, &*self.known_user.borrow()) {
            (Token::None, _) => Some(String::new()),
            (Token::Fixed(token), _) | (_, Some((token, _))) => Some(token.clone()),
            (Token::Renewed(_), None) => self.last_token.borrow().clone(),
        }
    }

    /// Lets steps reach only the listener, as while the events of an earlier visit are read.
    pub fn pause(&self) {
        self.is_paused.set(true);
    }

    /// Ends a pause, with another client.
    pub fn resume(self: &Rc<Self>, client: Client) {
        self.client.replace(client);
        self.is_paused.set(false);
        self.pace.take();
        self.step(ClientInput::Tick);
    }

    /// Passes an input to the client, and carries out its decisions.
    pub fn step(self: &Rc<Self>, input: ClientInput<'_>) {
        let client = &mut *self.client();
        if self.is_paused.get() {
            self.listener.take_news(client);
            return self.listener.end_step(client, input);
        }
        client.step(now(), input);
        self.listener.take_news(client);
        while let Some(output) = client.next_output() {
            match output {
                ClientOutput::Fetch(fetch) => {
                    let request = fetch.request;
                    self.requests.borrow_mut().insert(request, spawn(Rc::clone(self).make(fetch)));
                }
                ClientOutput::Abort(request) => {
                    self.requests.borrow_mut().remove(&request).inspect(AbortHandle::abort);
                }
                other => self.listener.carry_out(client, other),
            }
        }
        while let Some(call) = client.next_call() {
            client.note_date(date());
            self.start_call(call);
        }
        self.listener.end_step(client, input);
        if client.phase() == Phase::Closed {
            self.stream_limit.leave();
        } else {
            self.tick_by(client.until().millis());
        }
    }

    /// Makes sure that there is a tick at this time, or earlier.
    fn tick_by(self: &Rc<Self>, time: i64) {
        if self.timer.borrow().as_ref().is_some_and(|(planned, _)| *planned <= time) {
            return;
        }
        let driver = Rc::clone(self);
        let task = spawn(async move {
            platform::sleep(u32::try_from(time - now().millis()).unwrap_or_default()).await;
            driver.timer.take();
            driver.step(ClientInput::Tick);
        });
        if let Some((_, later)) = self.timer.replace(Some((time, task))) {
            later.abort();
        }
    }
}

fn spawn(task: impl Future<Output = ()> + 'static) -> AbortHandle {
    let (task, handle) = abortable(task);
    platform::spawn(async { task.await.unwrap_or_default() });
    handle
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").finish_non_exhaustive()
    }
}

/// Shows nothing of the secret.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Token").finish_non_exhaustive()
    }
}
