//! A server inside a program: the builder of its settings, and its handle once it runs.

mod running;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use everview_core::typed::{TableView, ViewRow};
use everview_core::{CommandBus, Domain, Engine};
use everview_node::server::NodeSettings;
use everview_node::services::example::ExamplePast;
use everview_node::{
    CompactionSchedule, ReactionCall, ReactionError, Region, ServeError, SharedLog, Source,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Everview;
pub use running::Running;
pub(crate) use running::in_blocking_pool;

/// Everview's server inside your program, before it has started. It stores the events, decides commands and serves followers.
///
/// With only the feature `node`, add `quickjs` for `.app(file)`, `postgres` for `.source(…)`, `static-files` for
/// `.static_files(folder)`, and `jetstream` or `postgres` for `.shared_log(…)`. Without its feature, such a setting
/// makes `start` fail.
///
/// The crate `everview-server` also exports it. If you need none of its settings, call
/// [`Everview::open`](crate::Everview::open) and `serve`.
///
/// A panic in a closure passed to `Everview::ask`, in a custom log or in the server itself ends that thread or task.
/// `/healthz` and `/readyz` then respond with 503 and the thread's name until you restart the server. In a cluster,
/// another node takes over the lease and the reactions.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/server.md"))]
#[derive(Debug)]
#[must_use = "no node runs before `start`"]
pub struct Server(NodeSettings);

impl Server {
    /// Creates the settings of a node whose log is in `folder`. The folder is created if it does
    /// not exist. The node listens on `127.0.0.1:4300`.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self(NodeSettings::new(folder))
    }

    /// Sets the address to listen on. Port 0 chooses a free port.
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.0.listen = Some(address);
        self
    }

    /// Opens no port. Requests reach the node only through [`Running::service`].
    pub const fn without_port(mut self) -> Self {
        self.0.listen = None;
        self
    }

    /// Sets the definitions, in place of those of the [domain](Server::domain). A node on its own takes them at
    /// each start, until others are published. A cluster takes them only while its log has none.
    ///
    /// Without any, the node proposes definitions from its events.
    ///
    /// A program without any definitions keeps the last ones. To remove them all, give it `Toml("[views]")`.
    ///
    /// Opening the folder with `Everview::open` does not change which definitions your server starts with.
    pub fn first_definitions(mut self, text: impl Into<String>) -> Self {
        self.0.first_definitions = Some(text.into());
        self
    }

    /// Reads the definitions of the views from a file, and stores them for the next start. Without
    /// a file, or if it has not changed since the node last read it, the last definitions are used.
    pub fn definitions(mut self, file: impl Into<PathBuf>) -> Self {
        self.0.definitions = Some(file.into());
        self
    }

    /// Takes views, slices, schemas, deciders and reactions from the module of an application, and
    /// takes each change of its file. As with [`Server::definitions`], which it cannot be combined
    /// with, a file that has not changed since the node last read it replaces nothing.
    pub fn app(mut self, file: impl Into<PathBuf>) -> Self {
        self.0.app = Some(file.into());
        self
    }

    /// Serves the built page in a folder at `/`, with its `index.html` for unknown routes. The dashboard is
    /// then at `/everview/`, and the node's routes are there too. This has no effect on [`Running::service`].
    pub fn static_files(mut self, folder: impl Into<PathBuf>) -> Self {
        self.0.site = Some(folder.into());
        self
    }

    /// Names the files that the settings came from. They may have passwords, so no site may publish them.
    #[doc(hidden)]
    pub fn settings_files(mut self, files: Vec<PathBuf>) -> Self {
        self.0.settings_files = files;
        self
    }

    /// Allows requests from pages of another origin, such as `https://shop.example`.
    pub fn allow_origin(mut self, origin: impl Into<String>) -> Self {
        self.0.allowed.origins.push(origin.into());
        self
    }

    /// Accepts requests for another host name too, and from the pages that a proxy has under it.
    pub fn allow_host(mut self, host: impl Into<String>) -> Self {
        self.0.allowed.hosts.push(host.into());
        self
    }

    /// Allows reactions to post to a host, such as `hooks.shop.example` or `localhost:9000`.
    pub fn allow_webhook(mut self, host: impl Into<String>) -> Self {
        self.0.reactions.hosts.push(host.into());
        self
    }

    /// Signs posts with a secret of Standard Webhooks, instead of the one that is kept in the log.
    /// With several, a post has a signature for each.
    pub fn webhook_secret(mut self, secret: impl Into<String>) -> Self {
        self.0.reactions.secrets.push(secret.into());
        self
    }

    /// Reads the secrets that reactions name from a TOML file, when the node starts.
    pub fn reaction_secrets(mut self, file: impl Into<PathBuf>) -> Self {
        self.0.reactions.secrets_file = Some(file.into());
        self
    }

    /// Sets the async function that reactions with `post = "rust:NAME"` call for each row, at least once.
    /// It gets the row as a `T`, and its result is the `body` of `on_response`. An error, a panic and
    /// the [timeout](Self::webhook_timeout) each cost one attempt.
    ///
    /// After `Ok(value)`, `on_response` receives `{ row, status: 200, body: value }`, for values of up to 256 KiB.
    ///
    /// The `rate`, `ordered` and `idempotency_window` settings work as for webhooks. `method`, `headers`, `body` and
    /// `signing_key` are not allowed.
    ///
    /// Each call has its own thread and may block. A timeout drops the future, but cannot interrupt a blocked thread.
    /// After the last attempt, `on_failure` receives `{ row, status: null, body: null, reason }`. The server stores the
    /// beginning of each reason, so keep secrets out of errors.
    ///
    /// When the server stops, a running call gets one second before its future is dropped. The next server repeats the
    /// call.
    ///
    /// A definitions file or release that names an unregistered function is rejected. If the name comes from the
    /// domain, stored definitions or the cluster, the server starts anyway. The reaction then waits, with a notice.
    ///
    /// A row that does not deserialize fails without retries. After a `permanent` or `throttled` error, the function
    /// counts as not having acted.
    pub fn reaction_function<T: DeserializeOwned, R: Serialize, F>(
        mut self,
        name: impl Into<String>,
        function: impl Fn(T, ReactionCall) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<R, ReactionError>> + Send + 'static,
    {
        self.0.functions.insert(name.into(), function);
        self
    }

    /// Sets how long a post or the function of a reaction may take. Without this, it is 15 seconds.
    pub fn webhook_timeout(mut self, timeout: Duration) -> Self {
        self.0.reactions.timeout = timeout.min(Duration::from_hours(24));
        self
    }

    /// Sets the number of failures after which work waits for an operator. Without this, it is 20.
    pub const fn reaction_attempts(mut self, attempts: u32) -> Self {
        self.0.reactions.attempts = attempts;
        self
    }

    /// Encrypts all connections with TLS 1.3. Both files are PEM, and are read again when the
    /// certificate changes.
    pub fn tls(mut self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.0.certificate = Some([certificate.into(), key.into()]);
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
        self.0.client_certificates = Some(clients.into());
        self.tls(certificate, key)
    }

    /// Accepts only the requests that an access file allows.
    pub fn access(mut self, file: impl Into<PathBuf>) -> Self {
        self.0.access = Some(file.into());
        self
    }

    /// Encrypts the log with the keys in a file, which [`LogKeys::add`](everview_node::log::LogKeys::add)
    /// writes.
    pub fn log_keys(mut self, file: impl Into<PathBuf>) -> Self {
        self.0.log_keys = Some(file.into());
        self
    }

    /// Keeps the secrets of subjects in this file, instead of beside the keys, whose folder may then be
    /// read-only. A cluster keeps them in its store.
    pub fn log_subjects(mut self, file: impl Into<PathBuf>) -> Self {
        self.0.log_subjects = Some(file.into());
        self
    }

    /// Makes the node one of several over a shared log. Its folder then has only a copy.
    pub fn shared_log(mut self, log: SharedLog) -> Self {
        self.0.shared_log = Some(log);
        self
    }

    /// Reads the tables that the definitions name from a database. Every node of a cluster needs it.
    pub fn source(mut self, source: Source) -> Self {
        self.0.source = Some(source);
        self
    }

    /// Exchanges events with another region. Every node of this region needs the same number.
    pub fn region(self, region: Region) -> Self {
        Self(self.0.with_region(region))
    }

    /// Listens beyond this machine also without TLS or an access file, as behind a proxy that has
    /// both.
    pub const fn unguarded(mut self) -> Self {
        self.0.is_unguarded = true;
        self
    }

    /// Fills the log with orders of a made-up shop, at `rate` commands a second, from 0.01 to
    /// 10,000. The program has to register their decider, `everview_core::orders::Orders`.
    pub const fn example(mut self, rate: f64) -> Self {
        self.0.example = Some(rate);
        self
    }

    /// Runs the example with the decider and the views of the shop.
    #[doc(hidden)]
    pub fn example_shop(self, rate: f64) -> Self {
        Self(self.0.with_example_shop(rate))
    }

    /// Begins the [example](Self::example) so many days ago. The shop is then quieter by night.
    pub const fn example_days(self, days: u16) -> Self {
        self.example_past(ExamplePast::Days(days))
    }

    #[doc(hidden)]
    pub const fn example_past(mut self, past: ExamplePast) -> Self {
        self.0.example_past = past;
        self
    }

    /// Sets the bytes that one view may take, as [`Engine::set_view_budget`] does.
    pub const fn view_budget(mut self, bytes: u64) -> Self {
        self.0.view_budget = Some(bytes);
        self
    }

    /// Sets the bytes of memory that the node has; by default those of its container or machine. The
    /// views may take up to half of it. Beyond that, the largest one fails.
    pub const fn memory(mut self, bytes: u64) -> Self {
        self.0.memory = Some(bytes);
        self
    }

    /// Refuses events that are dated more than this after the clock of the node. One such event
    /// would remove all rows of views that retain them for a time, so with such a view the default is an hour.
    pub const fn max_ahead(mut self, ahead: Duration) -> Self {
        self.0.max_ahead = Some(ahead);
        self
    }

    /// Lets [`Running::stop`] fail `/readyz` and `/trafficz` for this long, at most an hour, while the node still
    /// serves. Choose twice the time that your load balancer needs to notice, since followers leave at half time.
    pub fn drain(mut self, time: Duration) -> Self {
        self.0.drain = time.min(Duration::from_hours(1));
        self
    }

    /// Registers deciders. `register` runs on the thread that decides commands.
    pub fn commands(mut self, register: impl FnOnce(&mut CommandBus) + Send + 'static) -> Self {
        self.0.register_commands = Box::new(register);
        self
    }

    /// Registers views that are written in Rust. `register` runs on the thread of the engine.
    pub fn views(self, register: impl FnOnce(&mut Engine) + Send + 'static) -> Self {
        Self(self.0.with_views(register))
    }

    /// Sets the deciders and the views in Rust, in place of [`Server::commands`] and [`Server::views`]. The
    /// domain's definitions are the [first ones](Server::first_definitions).
    ///
    /// The log records which views and upcasters are written in Rust. The plain `everview` command works on its folder,
    /// and names what it lacks. `serve` serves the other views, closes the permissions that need yours, and lets such
    /// reactions wait. `replay` writes the other views, `verify` checks all events, and `compact` drops nothing unless
    /// your views may change. Events that need an upcaster in Rust are quarantined meanwhile. If your program no longer
    /// has any views in Rust, start it once with `domain(Domain::new())` to clear the record.
    pub fn domain(self, domain: Domain) -> Self {
        Self(self.0.with_domain(domain))
    }

    /// Adds a view with typed rows and keys to those of [`Server::domain`] or [`Server::views`].
    pub fn table<R: ViewRow + Default + Serialize>(self, view: TableView<R>) -> Self {
        Self(self.0.with_table(view))
    }

    /// Compacts the node's own log regularly, while the node runs.
    pub fn compaction(mut self, schedule: CompactionSchedule) -> Self {
        self.0.compaction = Some(schedule);
        self
    }

    /// Returns the settings, with which the command also checks a node and compacts its log.
    #[doc(hidden)]
    pub fn into_settings(self) -> NodeSettings {
        self.0
    }

    /// Starts the node and returns it once it answers requests. While a node of a cluster copies the
    /// shared log, it answers `/healthz`, and all else with 503 and its progress.
    ///
    /// # Errors
    ///
    /// When the log, the definitions or the address cannot be used.
    pub fn start(self) -> Result<Running, ServeError> {
        let node = self.0.start()?;
        let everview = Everview::of_node(node.embedded());
        Ok(Running { node, everview })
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
