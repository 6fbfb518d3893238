//! A program that follows a node, a [`Backend`] or a local log: on tokio, or in a browser.
//!
//! [`Follow`] has the settings, and starts a [`Follower`]. Rows, the [`Connection`] and the pending
//! commands are [`Live`] values, which change together after each step of the connection. A command
//! is stored, predicted, and sent until a node decides it.
//!
//! ```text
//! dispatch ─► queue, store ─► session ─► client, driver ◄─► node
//!                                │ predictions │ events
//!                                └─► engine ◄──┘
//!                                      └─► Live values
//! ```
//!
//! The client of `everview-sync` decides all requests and retries, and `everview-driver` makes
//! them. The module `session` applies the results to the engine, and publishes them. A local
//! log has neither: the session decides its commands, and shows their events once they are stored.
//!
//! # Invariants
//!
//! - The caller of a command gets its outcome only once the live rows show it.
//! - A failure reaches either the caller or the list of rejected commands.
//! - Tabs share the stored commands without a lock or a leader. Every tab sends every command of
//!   its user, in order; idempotency keys make that harmless.
//! - A panic closes the follower, and its engine is never used again.

mod delivery;
#[cfg(target_family = "wasm")]
mod indexed_db;
mod keep;
mod list;
mod live;
#[cfg(feature = "leptos")]
mod own_log;
mod owner;
mod panic;
mod playhead;
mod queue;
mod session;
mod settings;
mod storage;
mod store;

use std::fmt;

use everview_core::typed::{AsKey, Rejection, RowPage, ViewRow};
use everview_core::{AtTime, Command, Engine, Position, Selection, Timestamp};
pub use everview_driver::{Backend, BackendError, Sources};
pub use everview_sync::client::{
    ClientError, EventPage, PageError, Progress, PulledEvent, PushOutcome, Status,
};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

pub use crate::decision::Decision;
use crate::everview::{positions, typed_outcome};
use crate::handle::Handle;
use crate::host::{AnyHost, MemoryHost};
use crate::state::SharedState;
pub use crate::{Error, Result};
use crate::{Everview, NamedView};
pub(crate) use delivery::Delivery;
use list::TypedList;
pub(crate) use list::{BoxedList, typed_list};
pub use list::{LiveRow, LiveRows};
pub use live::{Connection, Live, Outdated};
pub use queue::{PendingCommand, RejectedCommand};
use session::Edit;
pub(crate) use session::FollowerSession;
pub use settings::Follow;

/// Makes an edit on the thread of the engine, since an import has an engine too.
type ReadEdit = Box<dyn FnOnce() -> Result<Edit> + Send>;

/// A local log, or a copy of a backend's or a server's, with its views. It sends its commands until they are decided.
///
/// Clones share it, with its playhead. The connection ends with the last one.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/follower.md"))]
#[derive(Clone)]
pub struct Follower {
    everview: Everview,
    handle: Handle,
    connection: Live<Connection>,
}

impl fmt::Debug for Follower {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Follower").field("connection", &self.connection).finish_non_exhaustive()
    }
}

impl Follower {
    fn new(handle: Handle, connection: Live<Connection>) -> Self {
        let host = MemoryHost { handle: handle.clone(), has_follower_playhead: true };
        Self { everview: Everview::of_host(AnyHost::Memory(host)), handle, connection }
    }

    /// Waits until it has its stored events, or else those that the node or the backend had at the start.
    ///
    /// # Errors
    ///
    /// When the node refuses it, its views cannot be defined, or a problem has lasted for 15 seconds.
    pub async fn ready(&self) -> Result<()> {
        let mut connection = self.connection();
        let now = connection
            .wait_for(|now| now.is_ready || now.is_overdue || now.error.is_some())
            .await?;
        let unreachable = now.problem.filter(|_| now.is_overdue).map(Error::Unreachable);
        now.error.or(unreachable).map_or(Ok(()), Err)
    }

    /// Follows with the token that its function returns now, as after a login or a change of groups. Commands
    /// belong to the [user of the connection](Connection::user), so wait for that to change.
    pub fn renew_token(&self) -> Result<()> {
        self.handle.run(FollowerSession::renew_token)
    }

    /// Returns the state of the connection.
    ///
    /// If the domain differs from the node's, syncing continues, unless the node's SQL needs a column that it lacks.
    ///
    /// A client without one of the server's projectors lacks that view and the SQL views that depend on it. A
    /// `Follower` reports such SQL views in `notices`, and the npm package in `ignored()`. Reading the view from a
    /// `Follower` returns `ReadError::Absent`. JavaScript can fetch the rows with `everview/rows`.
    ///
    /// The dashboard fetches such views from the server, but omits them from what-ifs, the view builder and a user's
    /// partial sync. If SQL depends on one, you cannot make a capsule.
    pub fn connection(&self) -> Live<Connection> {
        self.connection.clone()
    }

    /// Queues a command, and shows the events that its decider predicts. It is sent after the earlier ones,
    /// until it is decided. A local log shows it once it is stored. The future gives the positions of its events in the node's log, once the views
    /// have them. If it is dropped, the command is still sent, and a failure is [listed](Follower::rejected).
    ///
    /// # Errors
    ///
    /// [`Error::Rejected`] when the node's rules do not allow it, [`Error::Node`] when it is refused,
    /// [`Error::Withdrawn`] when it is withdrawn, [`Error::HeldInPast`] while a dashboard holds the page in the
    /// past. If the connection closes or its user changes, the future fails, and a stored command stays for that
    /// user's next connection.
    pub fn dispatch(
        &self,
        command: Command,
    ) -> impl Future<Output = Result<Vec<Position>>> + Send + use<> {
        let outcome = self.send(command);
        async { positions(outcome.await?.open()?) }
    }

    /// Queues a command like [`Follower::dispatch`]. The future gives a rejection of the type `E` as that type.
    ///
    /// # Errors
    ///
    /// Those of [`Follower::dispatch`], with [`Error::Rejected`] for any other rejection.
    pub fn try_dispatch<E: Rejection>(
        &self,
        command: Command,
    ) -> impl Future<Output = Result<Result<Vec<Position>, E>>> + Send + use<E> {
        let outcome = self.send(command);
        async { typed_outcome(outcome.await?.open()?) }
    }

    pub(crate) fn send(
        &self,
        command: Command,
    ) -> impl Future<Output = Result<Delivery>> + Send + use<> {
        let delivery = self.handle.run(|state| FollowerSession::send(state, command));
        async { delivery?.await.map_err(|_| Error::stopped()) }
    }

    /// Returns the user's commands that no node has decided, in their order. Those of earlier visits
    /// and other tabs are among them.
    pub fn pending(&self) -> Live<Vec<PendingCommand>> {
        self.subscribe(|session| &session.pending)
    }

    /// Ends the pending command with an idempotency key in all tabs, and takes its prediction back.
    /// Returns false if there is none. One that has reached a node may still be carried out.
    ///
    /// # Errors
    ///
    /// [`Error::Storage`] when the storage cannot be changed. The command may still be sent then.
    pub fn withdraw(&self, key: &str) -> Result<bool> {
        let key = key.to_owned();
        self.update(move |session, _| session.withdraw(&key))
    }

    /// Returns the user's commands that have failed with no caller to receive the error. They stay for 30 days,
    /// or until they are [dismissed](Self::dismiss). Without a storage, the last 1,000 stay while the follower runs.
    pub fn rejected(&self) -> Live<Vec<RejectedCommand>> {
        self.subscribe(|session| &session.rejected)
    }

    /// Removes the rejected command with an idempotency key.
    pub fn dismiss(&self, key: &str) -> Result<()> {
        let key = key.to_owned();
        self.update(move |session, _| session.queue.dismiss(&key))
    }

    /// Takes the last step of a [local log](Everview::local) back, in all tabs. The future gives false if there is none.
    ///
    /// # Errors
    ///
    /// [`Error::Storage`] when that cannot be stored, and others when the log is not local or is held in the past.
    pub fn undo(&self) -> impl Future<Output = Result<bool>> + Send + use<> {
        let steps = self.edit(Box::new(|| Ok(Edit::Undo)));
        async { Ok(0 < steps.await?) }
    }

    /// Brings back the step that was undone last. It gives and fails as [`Follower::undo`] does.
    pub fn redo(&self) -> impl Future<Output = Result<bool>> + Send + use<> {
        let steps = self.edit(Box::new(|| Ok(Edit::Redo)));
        async { Ok(0 < steps.await?) }
    }

    /// Returns its events without the predicted and the undone ones, a line of JSON each. [`Follower::import`] and
    /// `add` of the npm package read them.
    ///
    /// # Errors
    ///
    /// [`Error::Loading`] before it is [ready](Self::ready).
    pub fn export(&self) -> Result<String> {
        self.update(|session, engine| session.export(engine))
    }

    /// Adds the events of an export to a local log, as one step, all or none. The future gives the number of those
    /// that it did not have.
    ///
    /// An event that a view cannot read makes its rows stale, until the import is undone.
    ///
    /// # Errors
    ///
    /// [`Error::Import`] when a line is no event, [`Error::Diverged`] when the export and the log each have events
    /// of their own in a stream, and those of [`Follower::undo`].
    pub fn import(&self, lines: &str) -> impl Future<Output = Result<u64>> + Send + use<> {
        let lines = lines.to_owned();
        self.edit(Box::new(move || Edit::import(&lines)))
    }

    fn edit(&self, edit: ReadEdit) -> impl Future<Output = Result<u64>> + Send + use<> {
        let result = self.update(|session, engine| session.edit(engine, edit()?));
        async { result?.await.map_err(|_| Error::stopped())? }
    }

    /// Returns the rows of a selection, each as a `T`, and keeps them current until the result is dropped.
    pub fn live<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        selection: impl Into<Selection>,
    ) -> Live<LiveRows<T>> {
        let (sender, receiver) = watch::channel(LiveRows::default());
        let list = TypedList::new(selection.into(), sender.clone());
        if let Err(error) = self.change(|session, _| session.lists.push(Box::new(list))) {
            sender.send_replace(LiveRows::failed(error));
        }
        Live(receiver)
    }

    /// Returns the row with a key, if its view has one. Fails if it is stale or may be missing.
    pub fn find<R: ViewRow>(&self, key: impl AsKey<R::Key>) -> Result<Option<R>> {
        self.everview.find(key)
    }

    /// Returns all rows of a view, in order. Fails if one is stale or may be missing.
    pub fn rows<R: ViewRow>(&self) -> Result<Vec<R>> {
        self.everview.rows()
    }

    /// Returns a view.
    pub fn view(&self, name: &str) -> Result<NamedView> {
        self.everview.view(name)
    }

    /// Returns the rows of a selection, each as a `T`. Fails if a stale row may meet its conditions.
    pub fn query<T: DeserializeOwned>(&self, selection: impl Into<Selection>) -> Result<Vec<T>> {
        self.everview.query(selection)
    }

    /// Returns the rows of a selection with the cursor of the next page, also if they may be wrong: see
    /// [`RowPage::doubt`].
    pub fn page<T: DeserializeOwned>(&self, selection: impl Into<Selection>) -> Result<RowPage<T>> {
        self.everview.page(selection)
    }

    /// Runs a function with the engine, for diffs, histories, digests and the like. The function must not
    /// add or remove events, nor use the follower.
    pub fn ask<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut Engine) -> T + Send + 'static,
    ) -> Result<T> {
        self.everview.ask(task)
    }

    /// Returns the position of the last event here, with the predicted ones. A slice counts only its own.
    pub fn head(&self) -> Position {
        self.everview.head()
    }

    /// Shows the views and the live rows as they were after the event at a position.
    pub fn seek(&self, position: Position) -> Result<()> {
        self.change(move |session, engine| session.playhead.seek(engine, Some(position)))
    }

    /// Shows them as they were at a time, and returns their position.
    pub fn seek_time(&self, time: Timestamp) -> Result<AtTime> {
        let at = self.everview.at_time(time)?;
        self.seek(at.position).map(|()| at)
    }

    /// Shows the latest rows again.
    pub fn seek_live(&self) -> Result<()> {
        self.change(|session, engine| session.playhead.seek(engine, None))
    }

    /// Adds a button to the page that opens its events, views, queries and commands in the dashboard at a URL,
    /// whose time bar then rewinds the page. While that holds the page in the past, its commands fail with
    /// [`Error::HeldInPast`]. Only that origin gets the data. Call it only in development.
    ///
    /// It keeps the follower until the next call. Outside a page it does nothing, and the console reports an
    /// invalid URL.
    #[cfg(feature = "devtools")]
    pub fn inspect(&self, dashboard: &str) {
        core::cfg_select! {
            target_family = "wasm" => { crate::devtools::inspect(self, dashboard); }
            _ => { let _ = (self, dashboard); }
        }
    }

    pub(crate) fn change(
        &self,
        change: impl FnOnce(&mut FollowerSession, &mut Engine) + Send + 'static,
    ) -> Result<()> {
        self.update(|session, engine| {
            session.panic().map_or(Ok(()), Err)?;
            change(session, engine);
            Ok(())
        })
    }

    fn subscribe<T: Send + Sync + 'static>(
        &self,
        list: fn(&FollowerSession) -> &watch::Sender<Vec<T>>,
    ) -> Live<Vec<T>> {
        let receiver = self.update(move |session, _| Ok(list(session).subscribe()));
        Live(receiver.unwrap_or_else(|_| watch::channel(Vec::new()).1))
    }

    pub(crate) fn update<T: Send + 'static>(
        &self,
        update: impl FnOnce(&mut FollowerSession, &mut Engine) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.handle.run(|state: &SharedState| FollowerSession::update(state, update))
    }
}
