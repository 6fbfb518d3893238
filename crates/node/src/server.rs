//! Starting and stopping a node from a Rust program.
//!
//! [`Server`] is the builder of a node's settings, and starting it returns a [`Running`] node.
//! `Everview` is the handle by which a program writes and reads without HTTP. `check` tests the
//! same settings without changing anything. `startup` goes through these steps:
//!
//! 1. Check the settings, and load the access file, the certificates and the keys.
//! 2. Open the node's own log, or copy the shared one. A node of a cluster already listens during
//!    the copy, so that it can report its progress.
//! 3. Choose the definitions. A file replaces the last ones only if it has changed, since those may
//!    have come later, by a request or from another node.
//! 4. Start the node's threads, then serve requests and start the background tasks.
//!
//! # Invariants
//!
//! - A node listens beyond loopback only with TLS and an access file, or [`Server::unguarded`].
//! - A node has its own Tokio runtime instead of sharing the program's. So a busy program delays no
//!   heartbeat, and a stop ends every task that holds the log.
//! - The modules below this one have errors of their own, which become a [`ServeError`] here.

mod app_file;
mod check;
mod compaction;
mod engine;
mod error;
pub(crate) mod everview;
mod keys;
mod running;
mod runtime;
mod startup;
mod views_file;

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use everview_core::command::CommandBus;
use everview_core::orders::{self, Orders};
use everview_core::typed::{TableView, ViewRow};
use everview_core::{Domain, Engine};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::cluster::SharedLog;
use crate::http::AllowedOrigins;
use crate::services::compaction::CompactionSchedule;
use crate::services::example::ExamplePast;
use crate::services::reactions::{
    ReactionCall, ReactionError, ReactionFunctions, ReactionSettings,
};
use crate::services::region::Region;
use crate::services::sources::Source;
pub use check::CheckResult;
pub(crate) use engine::new_engine;
use engine::{RegisterViews, add_views};
pub use error::ServeError;
pub use running::Running;
pub(crate) use runtime::{in_blocking_pool, outside_runtime};

/// The settings of a node that has not started yet.
///
/// ```no_run
/// use everview_core::orders::Orders;
/// use everview_node::Server;
///
/// let server = Server::new("data").commands(|bus| bus.register(Orders).unwrap());
/// let running = server.start()?;
/// println!("{}", running.address());
/// running.stop();
/// # Ok::<(), everview_node::ServeError>(())
/// ```
#[must_use = "no node runs before `start`"]
pub struct Server {
    folder: PathBuf,
    /// None for a node without a port.
    listen: Option<SocketAddr>,
    definitions: Option<PathBuf>,
    app: Option<PathBuf>,
    first_definitions: Option<String>,
    domain_definitions: Option<String>,
    register_commands: Box<dyn FnOnce(&mut CommandBus) + Send>,
    register_views: RegisterViews,
    tables: Domain,
    has_rust_views: bool,
    allowed: AllowedOrigins,
    site: Option<PathBuf>,
    settings_files: Vec<PathBuf>,
    example: Option<f64>,
    example_past: ExamplePast,
    view_budget: Option<u64>,
    memory: Option<u64>,
    max_ahead: Option<Duration>,
    drain: Duration,
    certificate: Option<[PathBuf; 2]>,
    client_certificates: Option<PathBuf>,
    access: Option<PathBuf>,
    is_unguarded: bool,
    log_keys: Option<PathBuf>,
    log_subjects: Option<PathBuf>,
    shared_log: Option<SharedLog>,
    source: Option<Source>,
    region: Option<Region>,
    compaction: Option<CompactionSchedule>,
    reactions: ReactionSettings,
    functions: ReactionFunctions,
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { folder, listen, .. } = self;
        f.debug_struct("Server")
            .field("folder", folder)
            .field("listen", listen)
            .finish_non_exhaustive()
    }
}

impl Server {
    /// Creates the settings of a node whose log is in `folder`. The folder is created if it does
    /// not exist. The node listens on `127.0.0.1:4300`.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self {
            folder: folder.into(),
            listen: Some(SocketAddr::from(([127, 0, 0, 1], 4300))),
            definitions: None,
            app: None,
            site: None,
            settings_files: Vec::new(),
            first_definitions: None,
            domain_definitions: None,
            register_commands: Box::new(|_| {}),
            register_views: Box::new(|_| Ok(())),
            has_rust_views: false,
            allowed: AllowedOrigins::default(),
            example: None,
            example_past: ExamplePast::None,
            view_budget: None,
            memory: None,
            max_ahead: None,
            drain: Duration::ZERO,
            certificate: None,
            client_certificates: None,
            access: None,
            is_unguarded: false,
            log_keys: None,
            log_subjects: None,
            shared_log: None,
            source: None,
            region: None,
            compaction: None,
            reactions: ReactionSettings::default(),
            functions: ReactionFunctions::default(),
            tables: Domain::new(),
        }
    }

    /// Sets the address to listen on. Port 0 chooses a free port.
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.listen = Some(address);
        self
    }

    /// Opens no port. Requests reach the node only through [`Running::service`].
    pub const fn without_port(mut self) -> Self {
        self.listen = None;
        self
    }

    /// Sets the definitions, in place of those of the [domain](Server::domain). A node on its own takes them at
    /// each start, until others are published. A cluster takes them only while its log has none.
    ///
    /// Without any, the node proposes definitions from its events.
    pub fn first_definitions(mut self, text: impl Into<String>) -> Self {
        self.first_definitions = Some(text.into());
        self
    }

    /// Reads the definitions of the views from a file, and stores them for the next start. Without
    /// a file, or if it has not changed since the node last read it, the last definitions are used.
    pub fn definitions(mut self, file: impl Into<PathBuf>) -> Self {
        self.definitions = Some(file.into());
        self
    }

    /// Takes views, slices, schemas, deciders and reactions from the module of an application, and
    /// takes each change of its file. As with [`Server::definitions`], which it cannot be combined
    /// with, a file that has not changed since the node last read it replaces nothing.
    pub fn app(mut self, file: impl Into<PathBuf>) -> Self {
        self.app = Some(file.into());
        self
    }

    /// Serves the built page in a folder at `/`, with its `index.html` for unknown routes. The dashboard is
    /// then at `/everview/`, and the node's routes are there too. This has no effect on [`Running::service`].
    pub fn static_files(mut self, folder: impl Into<PathBuf>) -> Self {
        self.site = Some(folder.into());
        self
    }

    /// Names the files that the settings came from. They may have passwords, so no site may publish them.
    #[doc(hidden)]
    pub fn settings_files(mut self, files: Vec<PathBuf>) -> Self {
        self.settings_files = files;
        self
    }

    /// Allows requests from pages of another origin, such as `https://shop.example`.
    pub fn allow_origin(mut self, origin: impl Into<String>) -> Self {
        self.allowed.origins.push(origin.into());
        self
    }

    /// Accepts requests for another host name too, and from the pages that a proxy has under it.
    pub fn allow_host(mut self, host: impl Into<String>) -> Self {
        self.allowed.hosts.push(host.into());
        self
    }

    /// Allows reactions to post to a host, such as `hooks.shop.example` or `localhost:9000`.
    pub fn allow_webhook(mut self, host: impl Into<String>) -> Self {
        self.reactions.hosts.push(host.into());
        self
    }

    /// Signs posts with a secret of Standard Webhooks, instead of the one that is kept in the log.
    /// With several, a post has a signature for each.
    pub fn webhook_secret(mut self, secret: impl Into<String>) -> Self {
        self.reactions.secrets.push(secret.into());
        self
    }

    /// Reads the secrets that reactions name from a TOML file, when the node starts.
    pub fn reaction_secrets(mut self, file: impl Into<PathBuf>) -> Self {
        self.reactions.secrets_file = Some(file.into());
        self
    }

    /// Sets the async function that reactions with `post = "rust:NAME"` call for each row, at least once.
    /// It gets the row as a `T`, and its result is the `body` of `on_response`. An error, a panic and
    /// the [timeout](Self::webhook_timeout) each cost one attempt.
    pub fn reaction_function<T: DeserializeOwned, R: Serialize, F>(
        mut self,
        name: impl Into<String>,
        function: impl Fn(T, ReactionCall) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<R, ReactionError>> + Send + 'static,
    {
        self.functions.insert(name.into(), function);
        self
    }

    /// Sets how long a post or the function of a reaction may take. Without this, it is 15 seconds.
    pub fn webhook_timeout(mut self, timeout: Duration) -> Self {
        self.reactions.timeout = timeout.min(Duration::from_hours(24));
        self
    }

    /// Sets the number of failures after which work waits for an operator. Without this, it is 20.
    pub const fn reaction_attempts(mut self, attempts: u32) -> Self {
        self.reactions.attempts = attempts;
        self
    }

    /// Encrypts all connections with TLS 1.3. Both files are PEM, and are read again when the
    /// certificate changes.
    pub fn tls(mut self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.certificate = Some([certificate.into(), key.into()]);
        self
    }

    /// Encrypts like [`Server::tls`], and accepts only clients whose own certificate is in the PEM
    /// file `clients`, or is signed by one in it. That file too is read again when it changes.
    pub fn mutual_tls(
        mut self,
        certificate: impl Into<PathBuf>,
        key: impl Into<PathBuf>,
        clients: impl Into<PathBuf>,
    ) -> Self {
        self.client_certificates = Some(clients.into());
        self.tls(certificate, key)
    }

    /// Accepts only the requests that an access file allows.
    pub fn access(mut self, file: impl Into<PathBuf>) -> Self {
        self.access = Some(file.into());
        self
    }

    /// Encrypts the log with the keys in a file, which [`LogKeys::add`](crate::log::LogKeys::add)
    /// writes.
    pub fn log_keys(mut self, file: impl Into<PathBuf>) -> Self {
        self.log_keys = Some(file.into());
        self
    }

    /// Keeps the secrets of subjects in this file, instead of beside the keys, whose folder may then be
    /// read-only. A cluster keeps them in its store.
    pub fn log_subjects(mut self, file: impl Into<PathBuf>) -> Self {
        self.log_subjects = Some(file.into());
        self
    }

    /// Makes the node one of several over a shared log. Its folder then has only a copy.
    pub fn shared_log(mut self, log: SharedLog) -> Self {
        self.shared_log = Some(log);
        self
    }

    /// Reads the tables that the definitions name from a database. Every node of a cluster needs it.
    pub fn source(mut self, source: Source) -> Self {
        self.source = Some(source);
        self
    }

    /// Exchanges events with another region. Every node of this region needs the same number.
    pub fn region(mut self, region: Region) -> Self {
        self.reactions.regions = Some((region.number, region.reactions_in));
        self.region = Some(region);
        self
    }

    /// Listens beyond this machine also without TLS or an access file, as behind a proxy that has
    /// both.
    pub const fn unguarded(mut self) -> Self {
        self.is_unguarded = true;
        self
    }

    /// Fills the log with orders of a made-up shop, at `rate` commands a second, from 0.01 to
    /// 10,000. The program has to register their decider, [`everview_core::orders::Orders`].
    pub const fn example(mut self, rate: f64) -> Self {
        self.example = Some(rate);
        self
    }

    /// Runs the example with the decider and the views of the shop.
    #[doc(hidden)]
    pub fn example_shop(self, rate: f64) -> Self {
        let register = |bus: &mut CommandBus| {
            bus.register(Orders).unwrap_or_else(|error| unreachable!("the bus is new: {error}"));
        };
        self.commands(register).first_definitions(orders::VIEWS).example(rate)
    }

    /// Begins the [example](Self::example) so many days ago. The shop is then quieter by night.
    pub const fn example_days(self, days: u16) -> Self {
        self.example_past(ExamplePast::Days(days))
    }

    #[doc(hidden)]
    pub const fn example_past(mut self, past: ExamplePast) -> Self {
        self.example_past = past;
        self
    }

    /// Sets the bytes that one view may take, as [`Engine::set_view_budget`] does.
    pub const fn view_budget(mut self, bytes: u64) -> Self {
        self.view_budget = Some(bytes);
        self
    }

    /// Sets the bytes of memory that the node has; by default those of its container or machine. The
    /// views may take up to half of it. Beyond that, the largest one fails.
    pub const fn memory(mut self, bytes: u64) -> Self {
        self.memory = Some(bytes);
        self
    }

    /// Refuses events that are dated more than this after the clock of the node. One such event
    /// would remove all rows of views that retain them for a time.
    pub const fn max_ahead(mut self, ahead: Duration) -> Self {
        self.max_ahead = Some(ahead);
        self
    }

    /// Lets [`Running::stop`] fail `/readyz` and `/trafficz` for this long, at most an hour, while the node still
    /// serves. Choose twice the time that your load balancer needs to notice, since followers leave at half time.
    pub fn drain(mut self, time: Duration) -> Self {
        self.drain = time.min(Duration::from_hours(1));
        self
    }

    /// Registers deciders. `register` runs on the thread that decides commands.
    pub fn commands(mut self, register: impl FnOnce(&mut CommandBus) + Send + 'static) -> Self {
        self.register_commands = Box::new(register);
        self
    }

    /// Registers views that are written in Rust. `register` runs on the thread of the engine.
    pub fn views(mut self, register: impl FnOnce(&mut Engine) + Send + 'static) -> Self {
        self.register_views = Box::new(|engine| {
            register(engine);
            Ok(())
        });
        Self { has_rust_views: true, ..self }
    }

    /// Sets the deciders and the views in Rust, in place of [`Server::commands`] and [`Server::views`]. The
    /// domain's definitions are the [first ones](Server::first_definitions).
    pub fn domain(mut self, mut domain: Domain) -> Self {
        self.domain_definitions = domain.take_definitions().map(|file| file.text().into());
        let taken = domain
            .take_bus()
            .map(|new_bus| self.register_commands = Box::new(|bus| *bus = new_bus()));
        // The engine is made first, so it reports the errors of both.
        self.register_views = Box::new(|engine| {
            taken?;
            add_views(domain, engine)
        });
        Self { has_rust_views: true, ..self }
    }

    /// Adds a view with typed rows and keys to those of [`Server::domain`] or [`Server::views`].
    pub fn table<R: ViewRow + Default + Serialize>(self, view: TableView<R>) -> Self {
        Self { tables: self.tables.table(view), has_rust_views: true, ..self }
    }

    /// Starts the node and returns it once it answers requests. While a node of a cluster copies the
    /// shared log, it answers `/healthz`, and all else with 503 and its progress.
    ///
    /// # Errors
    ///
    /// When the log, the definitions or the address cannot be used.
    pub fn start(self) -> Result<Running, ServeError> {
        outside_runtime(|| self.with_budget_applied().with_tables_applied().start_on_this_thread())
    }

    /// Starts the node like [`Server::start`], without blocking. It needs a Tokio runtime.
    ///
    /// # Errors
    ///
    /// When the log, the definitions or the address cannot be used.
    pub async fn start_async(self) -> Result<Running, ServeError> {
        in_blocking_pool(|| self.start()).await
    }
}
