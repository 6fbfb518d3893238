//! The trait for an application's own backend, and the tasks that call it.

use std::fmt;
use std::rc::Rc;

use everview_core::json::Json;
use everview_core::{Command, Digest};
use everview_sync::client::{
    BackendCall, BackendInput, BackendShape, ClientInput, EventPage, PushOutcome,
};
use futures_util::future::LocalBoxFuture;

use crate::{Driver, now, spawn};

/// An application's own backend, which a follower reads events from and sends commands to.
///
/// The follower retries a call that fails, and drops its future when it takes too long. The futures
/// run on the thread of the engine, so they need not be `Send`, and must not block.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/backend.md"))]
#[expect(async_fn_in_trait, reason = "the futures of a browser are not `Send`")]
pub trait Backend: Send + 'static {
    /// Says which of `pull`, `start` and `rows` it has. By default, that is `pull`.
    fn sources(&self) -> Sources {
        Sources::events()
    }

    /// Returns the events after a cursor, or the first ones. A page needs room for two events.
    async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
        let _ = after;
        Err("the backend has no `pull`: implement it, or return other `sources`".into())
    }

    /// Returns the state from which the events go on, as JSON: `{ "cursor": 7, "rows": { "VIEW": […] } }`.
    async fn start(&self) -> Result<String, BackendError> {
        Err("the backend has no `start`, although its `sources` name one".into())
    }

    /// Returns all rows of a table as a JSON list, or `{ rows, deleted, cursor, hasMore }` for those after a cursor.
    async fn rows(&self, table: &str, after: Option<&str>) -> Result<String, BackendError> {
        let _ = (table, after);
        Err("the backend has no `rows`, although its `sources` name tables".into())
    }

    /// Sends a command, and returns once `pull` would return its events. A command may be sent
    /// again, and must then have the same outcome for its idempotency key. By default, all are rejected.
    async fn push(&self, command: &Command) -> Result<PushOutcome, BackendError> {
        let name = &command.command_type;
        Ok(PushOutcome::Rejected(format!("the backend has no `push`, so it cannot take `{name}`")))
    }

    /// Calls `changed` whenever there may be new events after a cursor. If it returns, it is called
    /// again after a backoff. By default, the follower only polls.
    async fn listen(&self, changed: &dyn Fn(), after: Option<&str>) {
        let _ = (changed, after);
        std::future::pending::<()>().await;
    }
}

/// The calls from which a [`Backend`]'s follower gets its rows.
#[derive(Debug, Clone)]
#[must_use]
pub struct Sources(BackendShape);

impl Sources {
    /// `pull`, which has all events.
    pub fn events() -> Self {
        Self(BackendShape::default())
    }

    /// `start`, and `pull` for the events after that state.
    pub fn state_and_events() -> Self {
        Self(BackendShape { has_start: true, ..BackendShape::default() })
    }

    /// Only `rows`, for the views of these names.
    pub fn tables(views: &[&str]) -> Self {
        Self(BackendShape { lacks_pull: true, ..BackendShape::default() }).and_tables(views)
    }

    /// Adds `rows`, for the views of these names.
    pub fn and_tables(mut self, views: &[&str]) -> Self {
        self.0.tables.extend(views.iter().copied().map(String::from));
        self
    }
}

/// The failure of a [`Backend`]'s call. Its text becomes the problem of the connection.
pub type BackendError = Box<dyn std::error::Error>;

/// A [`Backend`] of any type.
#[doc(hidden)]
pub trait AnyBackend: Send {
    /// Returns its [sources](Backend::sources).
    fn shape(&self) -> BackendShape;

    /// Makes a call, and returns its result as an input of the client.
    fn call<'a>(
        &'a self,
        driver: &'a Rc<Driver>,
        call: BackendCall,
    ) -> LocalBoxFuture<'a, Result<BackendInput, BackendError>>;
}

impl<B: Backend> AnyBackend for B {
    fn shape(&self) -> BackendShape {
        self.sources().0
    }

    fn call<'a>(
        &'a self,
        driver: &'a Rc<Driver>,
        call: BackendCall,
    ) -> LocalBoxFuture<'a, Result<BackendInput, BackendError>> {
        Box::pin(async move {
            match call {
                BackendCall::Pull { request, after } => {
                    let page = Ok(self.pull(after.map(cursor_text).as_deref()).await?);
                    Ok(BackendInput::Pulled { request, page })
                }
                BackendCall::Start { request } => {
                    Ok(BackendInput::Listed { request, bytes: self.start().await?.into() })
                }
                BackendCall::List { request, table, after } => {
                    let rows = self.rows(&table, after.map(cursor_text).as_deref()).await;
                    let rows = rows.map_err(|error| format!("{table}: {error}"))?;
                    Ok(BackendInput::Listed { request, bytes: rows.into() })
                }
                BackendCall::Push { request, command, .. } => {
                    let key = command.idempotency_key.as_deref().unwrap_or_default();
                    // The receipt of another command with this key must not count.
                    let Command { command_type, stream, data, .. } = &command;
                    let content =
                        Digest::of(format!("{command_type}\n{stream}\n{data}").as_bytes());
                    let name =
                        format!("{} {key} {content}", driver.client().node().unwrap_or_default());
                    let push = async {
                        driver.step(ClientInput::Sent { request });
                        // That step may have found the command withdrawn in another tab.
                        if !driver.requests.borrow().contains_key(&request) {
                            return Err("it was aborted".into());
                        }
                        self.push(&command).await
                    };
                    let outcome = driver.push_locks.push_once(name, push).await?;
                    Ok(BackendInput::Pushed { request, outcome })
                }
                BackendCall::Listen { after, .. } => {
                    let changed = || driver.step_backend(BackendInput::Changed);
                    self.listen(&changed, after.map(cursor_text).as_deref()).await;
                    Err("it has returned".into())
                }
                _ => Err("the driver does not know this call".into()),
            }
        })
    }
}

/// Returns the content of a cursor that is a JSON string, or the digits of a number.
fn cursor_text(json: String) -> String {
    let content = Json::parse(&json).ok().and_then(Json::as_str).map(String::from);
    content.unwrap_or(json)
}

impl fmt::Debug for dyn AnyBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Backend").finish_non_exhaustive()
    }
}

impl Driver {
    /// Sets the backend of a client that has one, before the first step.
    #[doc(hidden)]
    pub fn set_backend(&self, backend: Box<dyn AnyBackend>) {
        self.backend.get_or_init(|| backend);
    }

    pub(crate) fn start_call(self: &Rc<Self>, call: BackendCall) {
        let request = call.request();
        let driver = Rc::clone(self);
        let task = spawn(async move {
            let Some(backend) = driver.backend.get() else { return };
            let result = backend.call(&driver, call).await;
            driver.requests.borrow_mut().remove(&request);
            match result {
                Ok(input) => driver.step_backend(input),
                Err(error) => {
                    driver.step(ClientInput::End { request, error: Some(&error.to_string()) });
                }
            }
        });
        self.requests.borrow_mut().insert(request, task);
    }

    fn step_backend(self: &Rc<Self>, input: BackendInput) {
        self.client().step_backend(now(), input);
        self.step(ClientInput::Tick);
    }
}
