//! Starting and stopping a node from a Rust program.
//!
//! Starting [`NodeSettings`] returns a [`RunningNode`], which listens. An [`EmbeddedNode`] is the handle by
//! which a program writes and reads without HTTP. `everview-client` wraps the three for programs, as
//! `Server`, `Running` and `Everview`, and describes each setting. `check` tests the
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
//! - A node listens beyond loopback only with TLS and an access file, or if it is unguarded.
//! - A node has its own Tokio runtime instead of sharing the program's. So a busy program delays no
//!   heartbeat, and a stop ends every task that holds the log.
//! - The modules below this one have errors of their own, which become a [`ServeError`] here.

mod app_file;
mod check;
mod compaction;
mod embedded;
mod engine;
mod error;
mod keys;
mod running;
mod runtime;
mod shared_file;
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

use crate::cluster::SharedLog;
use crate::http::AllowedOrigins;
pub use crate::node::ReplaceError;
use crate::services::compaction::CompactionSchedule;
use crate::services::example::ExamplePast;
use crate::services::reactions::{ReactionFunctions, ReactionSettings};
use crate::services::region::Region;
use crate::services::sources::Source;
pub use check::CheckResult;
pub use embedded::{EmbeddedNode, ViewsReader, ViewsUnavailable};
pub(crate) use engine::new_engine;
use engine::{RegisterViews, add_views};
pub use error::ServeError;
pub use running::RunningNode;
pub(crate) use runtime::outside_runtime;

/// The settings of a node that has not started yet.
#[must_use = "no node runs before `start`"]
pub struct NodeSettings {
    pub folder: PathBuf,
    /// None for a node without a port.
    pub listen: Option<SocketAddr>,
    pub definitions: Option<PathBuf>,
    pub app: Option<PathBuf>,
    pub first_definitions: Option<String>,
    domain_definitions: Option<String>,
    pub register_commands: Box<dyn FnOnce(&mut CommandBus) + Send>,
    register_views: RegisterViews,
    tables: Domain,
    has_rust_views: bool,
    pub allowed: AllowedOrigins,
    pub site: Option<PathBuf>,
    pub settings_files: Vec<PathBuf>,
    pub example: Option<f64>,
    pub example_past: ExamplePast,
    pub view_budget: Option<u64>,
    pub memory: Option<u64>,
    pub max_ahead: Option<Duration>,
    pub drain: Duration,
    pub certificate: Option<[PathBuf; 2]>,
    pub client_certificates: Option<PathBuf>,
    pub access: Option<PathBuf>,
    pub is_unguarded: bool,
    pub log_keys: Option<PathBuf>,
    pub log_subjects: Option<PathBuf>,
    pub shared_log: Option<SharedLog>,
    pub source: Option<Source>,
    region: Option<Region>,
    pub compaction: Option<CompactionSchedule>,
    pub reactions: ReactionSettings,
    pub functions: ReactionFunctions,
}

impl fmt::Debug for NodeSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { folder, listen, .. } = self;
        f.debug_struct("NodeSettings")
            .field("folder", folder)
            .field("listen", listen)
            .finish_non_exhaustive()
    }
}

impl NodeSettings {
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

    /// Runs the example with the decider and the views of the shop.
    pub fn with_example_shop(self, rate: f64) -> Self {
        let register = |bus: &mut CommandBus| {
            bus.register(Orders).unwrap_or_else(|error| unreachable!("the bus is new: {error}"));
        };
        Self {
            register_commands: Box::new(register),
            first_definitions: Some(orders::VIEWS.into()),
            example: Some(rate),
            ..self
        }
    }

    pub fn with_region(mut self, region: Region) -> Self {
        self.reactions.regions = Some((region.number, region.reactions_in));
        Self { region: Some(region), ..self }
    }

    pub fn with_views(mut self, register: impl FnOnce(&mut Engine) + Send + 'static) -> Self {
        self.register_views = Box::new(|engine| {
            register(engine);
            Ok(())
        });
        Self { has_rust_views: true, ..self }
    }

    pub fn with_domain(mut self, mut domain: Domain) -> Self {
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

    pub fn with_table<R: ViewRow + Default + Serialize>(self, view: TableView<R>) -> Self {
        Self { tables: self.tables.table(view), has_rust_views: true, ..self }
    }

    /// Starts the node and returns it once it answers requests.
    pub fn start(self) -> Result<RunningNode, ServeError> {
        outside_runtime(|| self.with_budget_applied().with_tables_applied().start_on_this_thread())
    }
}
