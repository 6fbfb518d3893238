//! Starts a node from its settings: checks them, opens the log, and listens.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::app_file::AppFile;
use super::embedded::EmbeddedNode;
use super::engine::{add_views, checking_reactions, expecting, new_engine};
use super::running::{ListenerSetup, ServiceScope, SiteLayer};
use super::shared_file;
use super::views_file::{self, ViewsFile};
use super::{NodeSettings, RunningNode, ServeError, keys};
use crate::auth::AccessControl;
use crate::cluster::{Replica, SharedLog, check_not_in_cluster};
use crate::http::Forwarder;
use crate::log::metadata::metadata_key;
use crate::log::program::RustProgram;
use crate::log::{CHOSEN, DefinitionsMismatch, EventLog as _, LogError, LogKeys, SqliteLog};
use crate::node::{DefinitionsText, NodeSetup};
use crate::platform::tls::{Certificate, CertificateError, ReloadingAcceptor};
use crate::platform::{logging, missing_feature, os};
use crate::services::region::{self, RegionExchange};
use crate::services::sources::Source;
use crate::services::{ServiceSettings, example};
use crate::writer::NodeLog;

impl NodeSettings {
    pub(super) fn start_on_this_thread(mut self) -> Result<RunningNode, ServeError> {
        let mut listener_setup = self.listener_setup()?;
        let app = self.open_app()?;
        let source = self.checked_source()?;
        self.check_compaction()?;
        let keys = self.open_keys()?;
        listener_setup.functions = Arc::new(self.functions);
        self.reactions.functions = Arc::downgrade(&listener_setup.functions);
        let reactions = self.reactions.checked()?;
        let of_domain = self.domain_definitions.filter(|_| self.first_definitions.is_none());
        let mut first = self.first_definitions.or_else(|| of_domain.clone());
        let mut log = if let Some(shared) = self.shared_log {
            let replica = Replica::open(
                shared,
                &self.folder,
                keys.clone(),
                listener_setup.certificate.clone(),
                self.is_unguarded,
                Some(listener_setup.listen_while_copying()?),
            )?;
            first = replica.cluster.definitions.borrow().clone().or(first);
            NodeLog::Shared(Box::new(replica))
        } else {
            let given = self.definitions.as_deref();
            let mut log = open_log(&self.folder, keys.clone(), given)?;
            let program = recorded_program(&mut log)?;
            let has_others = given.is_some() || self.folder.join(CHOSEN).exists();
            first =
                first.or_else(|| last_definitions(&program, self.has_rust_views && !has_others));
            if !self.has_rust_views {
                self.register_views = expecting(program, self.register_views);
            }
            NodeLog::Own(Box::new(log))
        };
        if self.region.is_none() {
            region::note_if_left(&log);
        }
        let files = (self.definitions.clone(), app.as_ref());
        let (own_definitions, file) =
            ViewsFile::read(files, &self.folder, &mut log, keys.as_deref())?;
        let given = file.as_ref().map(|file| file.path.clone());
        let chosen = file.as_ref().map(|file| (&*file.path, &*file.text));
        let (text, definitions) =
            DefinitionsText::read(&self.folder, chosen, first, keys.as_deref())?;
        if self.region.is_some() {
            let refused = |error| ServeError::Definitions { file: "the definitions".into(), error };
            crate::node::check_for_regions(&definitions).map_err(refused)?;
        }
        if of_domain.is_some_and(|own| own != text.text()) {
            logging::warn!(
                "the domain's definitions are not used, since the log has others: publish them to use them"
            );
        }
        let are_proposed = text.are_proposed();
        let make_engine = new_engine(self.register_views, definitions, are_proposed, given.clone());
        let setup = NodeSetup {
            register_commands: self.register_commands,
            make_engine: checking_reactions(make_engine, given, &text, &reactions),
            definitions: text,
            module: file.as_ref().and_then(|file| file.module.clone()),
            is_audited: listener_setup.access.is_some() || keys.is_some(),
            keys,
            region: self.region.as_ref().map(|region| region.number),
            max_ahead: self.max_ahead,
            memory: self.memory,
        };
        let own = self.certificate.as_ref().map(|files| &files[..]);
        let exchange = self.region.map(|region| RegionExchange::new(region, own)).transpose()?;
        let settings = ServiceSettings { reactions, source, compaction: self.compaction };
        let embedded = EmbeddedNode::start(Some(self.folder.clone()), log, setup, settings)?;
        app.iter().try_for_each(|app| app.check(embedded.node()))?;
        #[cfg(feature = "postgres")]
        file.iter().try_for_each(|file| check_comparisons(file, &embedded))?;
        embedded.node().own_definitions.send_replace(own_definitions);
        let running = listener_setup.open(embedded)?;
        let node = Arc::clone(running.embedded.node());
        views_file::keep_definitions(&running.runtime, Arc::clone(&node), file, are_proposed);
        if self.has_rust_views {
            record_program(&running);
        }
        if let Some(path) = self.definitions {
            let reloads = running.reloads.subscribe();
            running.spawn("views file", views_file::read_again(path, Arc::clone(&node), reloads));
        }
        if let Some(app) = app {
            running.spawn("module file", app.watch(Arc::clone(&node), self.folder));
        }
        if let Some(cluster) = node.cluster.clone() {
            running.spawn("shared file", shared_file::keep_in_force(Arc::clone(&node), cluster));
        }
        running.spawn("compaction", Arc::clone(running.embedded.services()).compact_regularly());
        exchange.map(|it| join_regions(it, &running)).transpose()?;
        if let Some(rate) = self.example {
            running.spawn("example", example::run(Arc::clone(&node), rate, self.example_past));
        }
        running.runtime.block_on(running.embedded.services().wait_for_overdue_tables());
        running.runtime.block_on(running.embedded.services().write_own_entry());
        Ok(running)
    }

    pub(super) fn with_tables_applied(mut self) -> Self {
        let tables = std::mem::take(&mut self.tables);
        let register_others = self.register_views;
        self.register_views = Box::new(|engine| {
            register_others(engine)?;
            add_views(tables, engine)
        });
        self
    }

    pub(super) fn with_budget_applied(mut self) -> Self {
        if let Some(bytes) = self.view_budget {
            let register = self.register_views;
            self.register_views = Box::new(move |engine| {
                engine.set_view_budget(bytes);
                register(engine)
            });
        }
        self
    }

    /// Returns the keys of the log, and warns if they or the data are in a bad place.
    fn open_keys(&self) -> Result<Option<Arc<LogKeys>>, ServeError> {
        let (keys, warning) = keys::open(self)?.unzip();
        for warning in warning.flatten().into_iter().chain(os::network_warning(&self.folder)) {
            logging::warn!("{warning}");
        }
        Ok(keys)
    }

    pub(super) fn checked_source(&self) -> Result<Option<Source>, ServeError> {
        let Some(mut source) = self.source.clone() else { return Ok(None) };
        if self.region.is_some() {
            return Err(ServeError::Source("expected --source or --region, found both".into()));
        }
        if cfg!(not(feature = "postgres")) {
            return Err(ServeError::Source(missing_feature("postgres")));
        }
        source.is_unguarded = self.is_unguarded;
        #[cfg(feature = "postgres")]
        crate::services::sources::postgres::check_settings(&source)
            .map_err(|error| ServeError::Source(error.to_string()))?;
        Ok(Some(source))
    }

    pub(super) fn open_app(&self) -> Result<Option<AppFile>, ServeError> {
        if self.app.is_some() && self.definitions.is_some() {
            return Err(ServeError::App(
                "expected a module or a definitions file, found both".into(),
            ));
        }
        // The names of the views in Rust are not known until the engine is made.
        self.app.clone().map(|path| AppFile::open(path, |_| self.has_rust_views)).transpose()
    }

    pub(crate) fn listener_setup(&self) -> Result<ListenerSetup, ServeError> {
        let address = self.listen;
        let access = open_access(self.access.clone())?;
        let certificate = open_certificate(self.certificate.clone())?;
        let is_guarded = access.is_some() && certificate.is_some();
        if let Some(address) = address
            && !address.ip().is_loopback()
            && !is_guarded
            && !self.is_unguarded
        {
            return Err(ServeError::Exposed { address });
        }
        let clients = self.client_certificates.clone();
        let tls =
            certificate.clone().map(|own| ReloadingAcceptor::new(own, clients)).transpose()?;
        self.shared_log.iter().try_for_each(SharedLog::check_certificates)?;
        if let Some(found) = self.shared_log.as_ref().and_then(SharedLog::invalid_advertised_url) {
            return Err(ServeError::AdvertisedUrl { found: found.into() });
        }
        let forwarder = Forwarder::new(certificate.clone(), self.shared_log.as_ref())?;
        let service_scope = if self.is_unguarded {
            ServiceScope::Anywhere
        } else if self.client_certificates.is_some() {
            ServiceScope::Nowhere
        } else if access.is_some() {
            ServiceScope::Anywhere
        } else {
            ServiceScope::Loopback
        };
        let site = self.site.as_deref().map(|folder| {
            self.open_site(folder)
                .map_err(|error| ServeError::File { file: folder.display().to_string(), error })
        });
        let site = site.transpose()?;
        Ok(ListenerSetup {
            address,
            allowed: self.allowed.checked()?,
            site,
            access,
            certificate,
            tls,
            forwarder,
            service_scope,
            functions: Arc::default(),
            drain: self.drain,
            socket: None,
        })
    }

    #[cfg(feature = "static-files")]
    fn open_site(&self, folder: &Path) -> std::io::Result<SiteLayer> {
        let reaction_secrets = &self.reactions.secrets_file;
        let files = [&self.access, &self.log_keys, &self.log_subjects, reaction_secrets];
        let secrets = (files.into_iter().flatten())
            .chain(self.certificate.iter().flatten())
            .chain(self.shared_log.iter().flat_map(SharedLog::secret_files))
            .chain(self.region.iter().flat_map(|region| &region.peer_certificate).flatten())
            .chain(&self.settings_files)
            .chain([&self.folder])
            .cloned();
        #[cfg(feature = "postgres")]
        let secrets = {
            let addresses = (self.shared_log.iter().map(|shared| shared.log.as_str()))
                .chain(self.source.iter().map(|source| source.url.as_str()));
            secrets.chain(addresses.flat_map(crate::cluster::store::postgres::secret_files))
        };
        let site = Arc::new(
            crate::http::StaticSite::open(folder, secrets).map_err(std::io::Error::other)?,
        );
        Ok(Arc::new(move |node| site.before(node)))
    }

    #[cfg(not(feature = "static-files"))]
    #[expect(clippy::unused_self, reason = "only the feature reads the settings")]
    fn open_site(&self, _: &Path) -> std::io::Result<SiteLayer> {
        Err(std::io::Error::other(crate::platform::missing_feature("static-files")))
    }
}

/// Refuses a new file whose views compare a column otherwise than the source does.
#[cfg(feature = "postgres")]
fn check_comparisons(file: &ViewsFile, embedded: &EmbeddedNode) -> Result<(), ServeError> {
    if file.is_in_use {
        return Ok(());
    }
    crate::services::sources::postgres::check_first_comparisons(embedded.services())
        .map_err(|error| ServeError::Definitions { file: file.path.display().to_string(), error })
}

/// Returns the definitions that a node on its own begins with if its program has none.
fn last_definitions(program: &RustProgram, warns: bool) -> Option<String> {
    if program.first_definitions.is_some() && warns {
        logging::warn!(
            "the program has no definitions, so the last ones stay: `[views]` removes them"
        );
    }
    program.first_definitions.clone()
}

fn join_regions(exchange: RegionExchange, running: &RunningNode) -> Result<(), ServeError> {
    let services = Arc::clone(running.embedded.services());
    exchange.start(&services).map_err(ServeError::System)?;
    running.spawn("regions", services.watch_regions());
    Ok(())
}

/// Records the views in Rust that a node has started with. A cluster's store may be away, so it is not waited for.
fn record_program(running: &RunningNode) {
    let node = Arc::clone(running.embedded.node());
    let recording = running.runtime.spawn(Arc::clone(&node).record_started_code());
    if node.cluster.is_none() {
        drop(running.runtime.block_on(recording));
    }
}

/// Opens a node's own log. `given` is the definitions file that the node is started with.
pub(super) fn open_log(
    folder: &Path,
    keys: Option<Arc<LogKeys>>,
    given: Option<&Path>,
) -> Result<SqliteLog, ServeError> {
    let failed = |error| ServeError::File { file: folder.display().to_string(), error };
    crate::platform::os::create_folder_for_owner(folder).map_err(failed)?;
    check_not_in_cluster(folder)?;
    let log = SqliteLog::open_with(folder, keys)?;
    // With `--data . --views views.toml`, every change of the stored file is meant.
    let stored = folder.join(CHOSEN).canonicalize().ok();
    if given.is_none_or(|given| given.canonicalize().ok() != stored) {
        DefinitionsMismatch::repair(folder, log.keys().as_deref())?;
    }
    if let Some(bytes) = log.cut() {
        logging::warn!(
            "removed {bytes} bytes of an unfinished write from the end of the log. \
             No client had been told that it succeeded"
        );
    }
    Ok(log)
}

/// Returns what a log knows of its program. If that record is damaged, the events can still be read.
pub(super) fn recorded_program(log: &mut SqliteLog) -> Result<RustProgram, LogError> {
    match RustProgram::read(&mut |name| log.answer(&metadata_key(name))) {
        Err(error @ LogError::Corrupt { .. }) => {
            logging::error!("{error}");
            Ok(RustProgram::default())
        }
        program => program,
    }
}

fn open_access(file: Option<PathBuf>) -> Result<Option<Arc<AccessControl>>, ServeError> {
    let open = |file: PathBuf| {
        let failed = |error| ServeError::Access { file: file.display().to_string(), error };
        AccessControl::open(&file).map(Arc::new).map_err(failed)
    };
    file.map(open).transpose()
}

fn open_certificate(
    files: Option<[PathBuf; 2]>,
) -> Result<Option<Arc<Certificate>>, CertificateError> {
    files.map(|[certificate, key]| Certificate::open(certificate, key)).transpose()
}
