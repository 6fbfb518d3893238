//! The definitions file that a node is started with. It replaces the last definitions only if it
//! has changed, since those may have come later: by `PUT /definitions`, or from another node.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use everview_core::{Warning, WarningKind};
use everview_protocol::release::{DefinitionsVersion, check_keeps_hidden, check_keeps_rules};
use everview_sync::definitions::enums;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};

use super::ServeError;
use super::app_file::{self, AppFile};
use crate::log::metadata::{head_metadata, metadata_key, module_of, text_metadata};
use crate::log::{CHOSEN, EventLog, LAST_READ, LogError, LogKeys};
use crate::node::{AuditAction, DefinitionsText, FileContent, Node, OwnDefinitions, Publication};
use crate::platform::logging;
use crate::platform::logging::printable;
use crate::platform::os::replace_for_owner;
use crate::rules::AppModule;
use crate::writer::{ClusterJob, NodeLog, WriteError};

/// How long the start of a node waits for its module.
const MODULE_TIMEOUT: Duration = Duration::from_secs(15);

/// The interval between two polls of a store that is away.
const STORE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A definitions file or a module that the node's views are made from.
pub(super) struct ViewsFile {
    pub(super) path: PathBuf,
    /// Its definitions, with the order of enums that the last ones have.
    pub(super) text: String,
    /// Its definitions as they are written, by which a change of the file is noticed.
    written: String,
    pub(super) module: Option<Arc<AppModule>>,
    /// True if its definitions are the last ones, so that using them is no deployment.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature uses it"))]
    pub(super) is_in_use: bool,
    /// The other definitions that the node had before, if any.
    replaced: Option<String>,
    folder: PathBuf,
}

impl ViewsFile {
    /// Returns what the node has brought, if a file is given, and that file unless the last definitions are newer.
    pub(super) fn read(
        files: (Option<PathBuf>, Option<&AppFile>),
        folder: &Path,
        log: &mut NodeLog,
        keys: Option<&LogKeys>,
    ) -> Result<(Option<OwnDefinitions>, Option<Self>), ServeError> {
        let (views, app) = files;
        let (text, module, path) = match (views, app) {
            (_, Some(app)) => {
                let text = deployed_definitions(app, folder, log)
                    .unwrap_or_else(|| app.description.definitions.clone());
                (text, Some(Arc::clone(&app.module)), app.path.clone())
            }
            (Some(path), None) => (DefinitionsText::of_file(&path, keys)?, None, path),
            (None, None) => return Ok((None, None)),
        };
        let last = match log {
            NodeLog::Own(_) => DefinitionsText::of_file(&folder.join(CHOSEN), keys).ok(),
            NodeLog::Shared(replica) => replica.cluster.definitions.borrow().clone(),
        };
        let written = text;
        let text = enums::carry_over(&written, last.as_deref().unwrap_or_default());
        let is_in_use = last.as_ref() == Some(&text);
        let replaced = last.filter(|last| *last != text);
        let content = match &module {
            Some(module) => FileContent::Module(module.hash.clone()),
            None => FileContent::Views(written.clone()),
        };
        let mut own = OwnDefinitions::new(&path, content);
        let file = Self { path, text, written, module, is_in_use, replaced, folder: folder.into() };
        let file = Self::unless_outdated(file, log)?;
        if let Some(app) = app.filter(|_| file.is_some() && !is_in_use) {
            app.description.check_deployment(&app.module).map_err(app_file::refused)?;
        }
        own.was_passed_over = file.is_none();
        Ok((Some(own), file))
    }

    fn unless_outdated(file: Self, log: &mut NodeLog) -> Result<Option<Self>, ServeError> {
        let folder = &file.folder;
        // The text of a module's definitions depends on the release that has derived it.
        let mut records =
            Vec::from([&file.text, &file.written].map(|it| text_metadata(&digest(it))));
        records.extend(file.module.as_ref().map(|module| head_metadata(&module.hash)));
        let is_outdated = match (fs::read_to_string(folder.join(LAST_READ)), log) {
            _ if file.replaced.is_none() => false,
            (Ok(last), _) => last == digest(&file.written),
            (Err(_), NodeLog::Shared(replica)) if !replica.is_set_up() => {
                let path = file.path.display();
                logging::warn!("{path} is not used, since only the shared log knows if it is old");
                return Ok(None);
            }
            // A new node often comes with the file that the cluster began with. After a compaction or an import, only
            // the record of that version is left.
            (Err(_), NodeLog::Shared(replica)) => {
                has_any(&mut replica.copy, &records)? || replica.has_had_definitions(&file.text)?
            }
            // So does a node whose log was restored.
            (Err(_), NodeLog::Own(log)) => has_any(&mut **log, &records)?,
        };
        if !is_outdated {
            let last = file.replaced.as_deref().unwrap_or_default();
            check_keeps_hidden(last, &file.text)
                .and_then(|()| check_keeps_rules(last, &file.text))
                .map_err(|error| ServeError::Definitions {
                    file: file.path.display().to_string(),
                    error,
                })?;
            return Ok(Some(file));
        }
        logging::warn!(
            "{} is not used, since its definitions have been replaced. To go back to \
             them at once, change the file or send it to PUT {}",
            file.path.display(),
            if file.module.is_some() { "/app" } else { "/definitions" }
        );
        remember(folder, &file.written);
        Ok(None)
    }

    /// Waits for the views of a file that replaces other definitions. If one of them outgrows its
    /// budget, the node goes back to the others, and this returns none.
    async fn unless_failed(self, node: &Node) -> Option<Self> {
        let Some(replaced) = self.replaced.clone() else { return Some(self) };
        let has_failed = |warning: &Warning| matches!(warning.concern, WarningKind::Failed(_));
        let failed =
            node.views.run_on_latest(move |engine| engine.warnings().into_iter().find(has_failed));
        let Some(warning) = failed.await.ok()? else { return Some(self) };
        let path = self.path.display();
        let warning = printable(&warning.to_string());
        logging::warn!("{path} does not replace the definitions, since {warning}");
        node.take_over(|| Some(replaced)).await;
        None
    }

    fn publication(&self, node: &Node) -> Publication {
        publication(&self.path, self.module.is_some(), node)
    }

    /// Records that the definitions of the file are stored.
    async fn record(self, node: &Node) {
        remember(&self.folder, &self.written);
        if let Some(replaced) = &self.replaced {
            log_replacement(&self.path, replaced, &self.text);
            let by = self.publication(node).by;
            let definitions = digest(&self.text);
            let app = module_of(&self.text);
            node.audit.record(&AuditAction::DefinitionsReplaced { by, definitions, app }).await;
        }
    }

    /// Stores the module, if the file is one, and lets the writer of a node on its own load it.
    /// Returns none if that fails.
    async fn with_module(self, node: &Node) -> Option<Self> {
        let Some(module) = &self.module else { return Some(self) };
        while let Err(error) = node.store_module(module).await {
            if !matches!(&error, WriteError::Log(it) if matches!(**it, LogError::Unavailable(_))) {
                logging::warn!("{} is not stored: {error}", self.path.display());
                node.take_over(|| self.replaced).await;
                return None;
            }
        }
        if node.cluster.is_none() {
            node.writer.in_cluster(ClusterJob::Define(self.text.clone())).await.ok()?;
        }
        Some(self)
    }
}

/// Returns true if a log has one of these metadata records.
fn has_any(log: &mut dyn EventLog, names: &[String]) -> Result<bool, LogError> {
    for name in names {
        if log.answer(&metadata_key(name))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the definitions that a module got at its deployment, if the node has last read that module.
/// Deriving them again could give its upcasters another `version`, and so change rows at an update.
fn deployed_definitions(app: &AppFile, folder: &Path, log: &mut NodeLog) -> Option<String> {
    let key = metadata_key(&text_metadata(&fs::read_to_string(folder.join(LAST_READ)).ok()?));
    let text = match log {
        NodeLog::Own(log) => log.answer(&key),
        NodeLog::Shared(replica) => replica.copy.answer(&key),
    };
    let text = text.ok()?.filter(|text| module_of(text).as_ref() == Some(&app.module.hash))?;
    if text != app.description.definitions {
        logging::warn!(
            "{} keeps the definitions of its deployment. The next one may recognise other events \
             as old: try it with POST /app/dry-run",
            app.path.display()
        );
    }
    Some(text)
}

fn digest(definitions: &str) -> String {
    blake3::hash(definitions.as_bytes()).to_string()
}

/// Returns the origin that the audit and the versions have for a file of this node.
pub(super) fn publication(path: &Path, is_module: bool, node: &Node) -> Publication {
    let (flag, via) = if is_module { ("--app", "module") } else { ("--views", "file") };
    let name = node.cluster.as_ref().map(|cluster| cluster.members().own.node.clone());
    let by = name.map_or(flag.into(), |name| format!("{flag} of {name}"));
    let file = path.file_name().unwrap_or_default().display();
    Publication::new(Some(by), via, format!("Read from {file}"))
}

/// Returns true for a version that has a [`publication`] as its origin. Its `via` cannot tell, since a module that
/// is sent in a request has the same.
pub(super) fn is_from_file(version: &DefinitionsVersion) -> bool {
    let flag = version.by.as_deref().and_then(|by| by.split(' ').next());
    matches!((flag, &*version.via), (Some("--app"), "module") | (Some("--views"), "file"))
}

/// Notes in the data folder that the node has read a file with these definitions.
pub(super) fn remember(folder: &Path, definitions: &str) {
    let last_read = folder.join(LAST_READ);
    let written = replace_for_owner(&last_read, digest(definitions).as_bytes());
    // A full disk must not keep the node from starting.
    if let Err(error) = written {
        logging::warn!("{}: {error}", last_read.display());
    }
}

/// Replaces the definitions at each reload, if their file has changed since the node last read it.
pub(super) async fn read_again(path: PathBuf, node: Arc<Node>, mut reloads: watch::Receiver<()>) {
    let Some(folder) = &node.folder else { return };
    while reloads.changed().await.is_ok() {
        if let Err(error) = replace(&path, &node, folder).await {
            let error = printable(&error.to_string());
            logging::warn!("{} does not replace the definitions: {error}", path.display());
        }
    }
}

/// Names what a file removes, since its author may not know the alerts that were added on the dashboard.
pub(super) fn log_replacement(path: &Path, before: &str, after: &str) {
    logging::info!("{} has replaced the definitions", path.display());
    let removed = everview_protocol::release::removed_parts(before, after);
    if !removed.is_empty() {
        logging::warn!("{} has removed {}", path.display(), printable(&removed.join(", ")));
    }
}

async fn replace(
    path: &Path,
    node: &Node,
    folder: &Path,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let text = DefinitionsText::of_file(path, node.keys.as_deref())?;
    node.note_own_file(FileContent::Views(text.clone()));
    let is_known = fs::read_to_string(folder.join(LAST_READ)).is_ok_and(|it| it == digest(&text));
    let replaced = node.definitions().await;
    if !is_known && replaced != text {
        let publication = publication(path, false, node);
        node.define(&text, publication).await?;
        log_replacement(path, &replaced, &text);
    }
    remember(folder, &text);
    Ok(())
}

/// Stores or shares the definitions that a node has started with, and keeps them up to date.
pub(super) fn keep_definitions(
    runtime: &Handle,
    node: Arc<Node>,
    file: Option<ViewsFile>,
    are_proposed: bool,
) {
    let is_slow =
        file.as_ref().is_some_and(|file| file.replaced.is_some()) && !node.views.state().is_current;
    let can_wait = node.cluster.is_none() && (file.is_some() || !are_proposed) && !is_slow;
    let (shared, is_shared) = oneshot::channel::<()>();
    let has_module =
        file.as_ref().is_some_and(|file| file.module.is_some()) && !is_slow && node.is_in_sync();
    let writer = node.writer.clone();
    let supervisor = node.supervisor.clone();
    let keeping = runtime.spawn(supervisor.watch("definitions", async move {
        let (file, can_share) = match file {
            Some(file) => {
                file.with_module(&node).await.map_or((None, false), |it| (Some(it), true))
            }
            None => (None, true),
        };
        let file = match file {
            Some(file) => file.unless_failed(&node).await,
            None => None,
        };
        let publication =
            file.as_ref().map_or_else(Publication::at_start, |file| file.publication(&node));
        if let Some(cluster) = &node.cluster {
            // Sharing locks the definitions, which clients read while the store is away.
            while !node.is_in_sync() {
                tokio::time::sleep(STORE_POLL_INTERVAL).await;
            }
            let is_changed = file.as_ref().is_some_and(|file| file.replaced.is_some());
            if can_share
                && node.share_definitions(cluster, is_changed, publication).await
                && let Some(file) = file
            {
                file.record(&node).await;
            }
            drop(shared);
            node.follow_definitions(cluster).await;
        } else if let Some(file) = file {
            match node.store_definitions().await {
                Ok(()) => {
                    node.record_first_version(file.replaced.as_deref(), publication).await;
                    file.record(&node).await;
                }
                // A full disk must not keep the node from starting.
                Err(error) => {
                    logging::warn!("the definitions are not stored for the next start: {error}");
                }
            }
        } else if are_proposed {
            node.propose_views().await;
        } else {
            node.record_first_version(None, publication).await;
        }
    }));
    // So a node that is stopped at once has stored them.
    if can_wait {
        drop(runtime.block_on(keeping));
    }
    // So the first command finds the rules.
    let loading = async {
        let _ = is_shared.await;
        writer.commands().await
    };
    if has_module {
        drop(runtime.block_on(async { tokio::time::timeout(MODULE_TIMEOUT, loading).await }));
    }
}
