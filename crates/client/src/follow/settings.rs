//! The settings of a follower that has not started yet.

use std::fmt::Display;
use std::time::Duration;

use everview_core::{Domain, Engine};
use everview_driver::{AnyBackend, Backend, Token};
use everview_sync::client::ClientError;
use everview_sync::definitions;

use super::keep::{EncryptedStore, KeepPlace};
use super::session::{KeptEvents, LocalSource, StartKeeping, StartLocal};
use super::storage::RecordStorage;
use super::{Follower, FollowerSession};
use crate::handle::Handle;
use crate::{Error, Everview, Result};

/// The user of a folder for which `keep` names none.
#[cfg(not(target_family = "wasm"))]
const UNNAMED_USER: &str = "default";

/// Gives an engine the views of a definitions file. A program that has no such function links neither TOML nor SQL.
pub(super) type DefineViews = fn(&mut Engine, &str) -> Result<()>;

/// The place from which a follower has its events. Each brings its own code, so that a program links only that.
#[derive(Debug)]
pub(super) enum Origin {
    #[cfg_attr(
        not(feature = "follow"),
        expect(dead_code, reason = "only that feature follows nodes")
    )]
    Nodes(Vec<String>, &'static super::session::NodeCode),
    Backend(String, Box<dyn AnyBackend>),
    Local(StartLocal),
}

/// The settings of a [`Follower`] that has not started yet, from `Everview::local`, `Everview::follow_backend` or
/// `Everview::follow`.
#[derive(Debug)]
#[must_use = "nothing is followed before `start`"]
pub struct Follow {
    pub(super) origin: Origin,
    pub(super) further_nodes: Vec<String>,
    pub(super) poll_ms: Option<u32>,
    pub(super) views: Option<(String, DefineViews)>,
    pub(super) token: Token,
    pub(super) user: Option<String>,
    pub(super) domain: Domain,
    keeps_commands: bool,
    /// The name that `keep` has got.
    pub(super) keeper: Option<String>,
    /// Present with `keep` or `keep_in`. Other programs link no encrypted storage.
    pub(super) start_keeping: Option<StartKeeping>,
    #[cfg(not(target_family = "wasm"))]
    folder: Option<std::path::PathBuf>,
    #[cfg(not(target_family = "wasm"))]
    command_folder: Option<std::path::PathBuf>,
}

impl Everview {
    /// Returns the settings for a log on this device, whose commands are final. It has undo, and with
    /// [`keep`](Follow::keep) it is stored and shared by all tabs.
    ///
    /// If a record is damaged, the follower closes with `Error::Storage`, and `export` returns the others.
    ///
    /// A tab may stay open through a release. If the new release writes a type of event that the tab does not know, the
    /// tab's commands for that stream fail with `Error::StreamOutdated`.
    pub fn local() -> Follow {
        Follow::new(Origin::Local(LocalSource::start))
    }

    /// Returns the settings for following an application's own backend. What it stores belongs to the name.
    pub fn follow_backend(name: impl Into<String>, backend: impl Backend) -> Follow {
        Follow::new(Origin::Backend(name.into(), Box::new(backend)))
    }

    /// Returns the settings for following the node at a URL.
    #[cfg(feature = "follow")]
    pub fn follow(url: impl Into<String>) -> Follow {
        Follow::new(Origin::Nodes(vec![url.into()], &super::session::NODE_CODE))
    }

    /// Deletes the events that [`keep`](Follow::keep) has stored for a user, as at a logout. A local log is then lost.
    /// Unsent commands stay for that user's next visit.
    ///
    /// # Errors
    ///
    /// [`Error::Storage`] when the browser does not delete them.
    #[cfg(target_family = "wasm")]
    pub async fn forget(user: &str) -> Result<()> {
        EncryptedStore::delete(&KeepPlace { user: user.into() }).await.map_err(Error::of_storage)
    }

    /// Deletes the events that [`keep_in`](Follow::keep_in) has stored for a user, or without a name. A local log is
    /// then lost. Unsent commands stay for that user's next start.
    ///
    /// # Errors
    ///
    /// [`Error::Storage`] when the files cannot be deleted.
    #[cfg(not(target_family = "wasm"))]
    pub async fn forget_in(
        folder: impl Into<std::path::PathBuf>,
        user: Option<&str>,
    ) -> Result<()> {
        let place = KeepPlace { user: user.unwrap_or(UNNAMED_USER).into(), folder: folder.into() };
        EncryptedStore::delete(&place).await.map_err(Error::of_storage)
    }
}

impl Follow {
    fn new(origin: Origin) -> Self {
        Self {
            origin,
            further_nodes: Vec::new(),
            poll_ms: None,
            views: None,
            token: Token::None,
            user: None,
            domain: Domain::new(),
            keeps_commands: true,
            keeper: None,
            start_keeping: None,
            #[cfg(not(target_family = "wasm"))]
            folder: None,
            #[cfg(not(target_family = "wasm"))]
            command_folder: None,
        }
    }

    /// Adds another node, in case the first is down at the start. A node names the others of its cluster.
    pub fn or(mut self, url: impl Into<String>) -> Self {
        self.further_nodes.push(url.into());
        self
    }

    /// Sets the key or token. With that of a user, only their slice is followed.
    ///
    /// Native TLS trusts the system's root certificates, or those in `SSL_CERT_FILE`.
    pub fn token(self, token: impl Into<String>) -> Self {
        Self { token: Token::Fixed(token.into()), ..self }
    }

    /// Sets a function that returns a valid token. It is called before each request.
    pub fn token_with<E: Display, F: Future<Output = Result<String, E>> + 'static>(
        self,
        token: impl Fn() -> F + Send + 'static,
    ) -> Self {
        let token = Token::Renewed(Box::new(move || {
            let token = token();
            Box::pin(async { token.await.map_err(|error| error.to_string().into()) })
        }));
        Self { token, ..self }
    }

    /// Sets the sender with whom commands are predicted, or decided by a local log: the name that a backend gives
    /// them as `identity`. It is not sent, and the name that a node reports counts before it.
    pub fn user(self, name: &str) -> Self {
        Self { user: Some(name.into()), ..self }
    }

    /// Sets the deciders that predict commands, and the views in Rust. The domain's definitions count for a
    /// backend and a local log, whereas a node sends its own.
    pub fn domain(self, domain: Domain) -> Self {
        Self { domain, ..self }
    }

    /// Sets the declared views, as the text of a definitions file. By default they come from the node.
    pub fn views(self, definitions: impl Into<String>) -> Self {
        Self { views: Some((definitions.into(), define_views)), ..self }
    }

    /// Sets how often a backend is asked for events that it has not announced: by default, every 10 seconds.
    pub fn poll_every(self, interval: Duration) -> Self {
        Self { poll_ms: Some(interval.as_millis().try_into().unwrap_or(u32::MAX)), ..self }
    }

    /// Stores the events of a user on this device, encrypted, so that the next visit opens offline and downloads only
    /// what is new. A page uses IndexedDB. A native program also has to [name a folder](Self::keep_in).
    pub fn keep(self, user: &str) -> Self {
        Self { keeper: Some(user.into()), start_keeping: Some(KeptEvents::start), ..self }
    }

    /// Stores the events in a folder, encrypted, and unsent commands too. Several programs may share it.
    #[cfg(not(target_family = "wasm"))]
    pub fn keep_in(self, folder: impl Into<std::path::PathBuf>) -> Self {
        Self { folder: Some(folder.into()), start_keeping: Some(KeptEvents::start), ..self }
    }

    /// Sets whether unsent commands outlive the program. By default a page stores them in
    /// IndexedDB, unencrypted. A native program also has to name a folder.
    ///
    /// Until the server has identified the user, a command belongs to the API key, or to the token's `iss` and `sub`.
    /// With only a cookie it has no known owner, so later visits never send it. If your server moves, add its old URL
    /// with `.or(url)`, or the commands stored for it are ignored.
    pub fn keep_commands(self, keeps_commands: bool) -> Self {
        Self { keeps_commands, ..self }
    }

    /// Stores unsent commands in a folder, unencrypted. Several programs may share it.
    #[cfg(not(target_family = "wasm"))]
    pub fn keep_commands_in(self, folder: impl Into<std::path::PathBuf>) -> Self {
        Self { command_folder: Some(folder.into()), ..self }
    }

    /// Returns the place of the stored events, if there is one.
    pub(super) fn keep_place(&self) -> Result<Option<KeepPlace>> {
        if self.keeper.as_deref() == Some("") {
            return Err(invalid("expected the id of a user for `keep`, found an empty text"));
        }
        core::cfg_select! {
            target_family = "wasm" => { Ok(self.keeper.clone().map(|user| KeepPlace { user })) }
            _ => {
                if self.keeper.is_some() && self.folder.is_none() {
                    return Err(invalid("expected `keep_in` beside `keep`: a native program needs a folder"));
                }
                let user = self.keeper.as_deref().unwrap_or(UNNAMED_USER).into();
                Ok(self.folder.clone().map(|folder| KeepPlace { user, folder }))
            }
        }
    }

    /// A page's storage calls `on_change` when it has finished reading or writing.
    #[allow(clippy::unnecessary_wraps, reason = "only a folder can fail")]
    pub(super) fn open_commands(
        &self,
        on_change: impl Fn() + 'static,
    ) -> Result<Option<RecordStorage>> {
        if !self.keeps_commands {
            return Ok(None);
        }
        core::cfg_select! {
            target_family = "wasm" => { Ok(RecordStorage::open(Box::new(on_change))) }
            _ => {
                drop(on_change);
                let Some(folder) = self.command_folder.as_ref().or(self.folder.as_ref()) else { return Ok(None) };
                let failed = |error| Error::Storage(format!("{}: {error}", folder.display()));
                RecordStorage::open(folder).map(Some).map_err(failed)
            }
        }
    }

    /// Begins to follow, and returns at once. The follower keeps trying until a node answers or refuses.
    ///
    /// In a browser, a panic in a decider or projector closes the follower. The status becomes `Closed`, and the
    /// connection, live queries and waiting `dispatch` calls get `Error::Panicked`. The rest of the page keeps running.
    /// If you install a panic hook, do so before `start()`, or the error will lack the message.
    ///
    /// A command whose first optimistic update panics is not sent, and appears in `rejected()`. Other stored commands
    /// are sent on the next visit. If a projector panics on an event in the log, every visit fails until you deploy a
    /// fix.
    ///
    /// # Errors
    ///
    /// When the domain has a view or a type of command twice, the declared views are invalid, the folder
    /// cannot be created, or anything but a node was given a token or another node.
    pub fn start(self) -> Result<Follower> {
        let has_requests = !self.further_nodes.is_empty() || !matches!(self.token, Token::None);
        match self.origin {
            Origin::Backend(..) if has_requests => {
                return Err(invalid(
                    "expected a backend to make its own requests, found `or` or a token",
                ));
            }
            Origin::Local(_) if has_requests => {
                return Err(invalid(
                    "expected a local log to make no requests, found `or` or a token",
                ));
            }
            _ => {}
        }
        let handle = Handle::default();
        let connection = handle.run(|state| FollowerSession::start(state, self))?;
        Ok(Follower::new(handle, connection))
    }
}

fn define_views(engine: &mut Engine, text: &str) -> Result<()> {
    Ok(engine.define(&definitions::parse(text)?).map_err(Box::new)?)
}

pub(super) fn invalid(message: &str) -> Error {
    ClientError::new("argument-invalid", message.into()).into()
}
