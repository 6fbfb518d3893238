//! The definitions file that a node is started with. It replaces the last definitions only if it
//! has changed, since those may have come later: by `PUT /definitions`, or from another node.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_core::{Concern, Warning};
use tokio::runtime::Runtime;

use super::ServeError;
use crate::command_line::eprint_line;
use crate::command_line::output::printable;
use crate::log::{LogKeys, write_for_owner};
use crate::node::{Action, CHOSEN, DefinitionsText, Node};
use crate::writer::NodeLog;

/// The file in the data folder with the digest of the definitions file that the node read last.
const LAST_READ: &str = "views.read";

/// A definitions file that the node's views are made from.
pub(super) struct ViewsFile {
    pub(super) path: PathBuf,
    /// The other definitions that the node had before, if any.
    replaced: Option<String>,
    digest: String,
    last_read: PathBuf,
}

impl ViewsFile {
    /// Returns none if the last definitions are newer than the file.
    pub(super) fn unless_outdated(
        path: PathBuf,
        folder: &Path,
        log: &mut NodeLog,
        keys: Option<&LogKeys>,
    ) -> Result<Option<Self>, ServeError> {
        let text = DefinitionsText::of_file(&path, keys)?;
        let last = match log {
            NodeLog::Own(_) => DefinitionsText::of_file(&folder.join(CHOSEN), keys).ok(),
            NodeLog::Shared(replica) => replica.cluster.definitions.borrow().clone(),
        };
        let file = Self {
            path,
            replaced: last.filter(|last| *last != text),
            digest: blake3::hash(text.as_bytes()).to_string(),
            last_read: folder.join(LAST_READ),
        };
        let is_outdated = match (fs::read_to_string(&file.last_read), log) {
            _ if file.replaced.is_none() => false,
            (Ok(digest), _) => digest == file.digest,
            // A new node often comes with the file that the cluster began with.
            (Err(_), NodeLog::Shared(replica)) => replica.has_had_definitions(&text)?,
            (Err(_), NodeLog::Own(_)) => false,
        };
        if !is_outdated {
            return Ok(Some(file));
        }
        eprint_line(&format!(
            "everview: {} is not used, since its definitions have been replaced. To go back to \
             them, change the file or send it to PUT /definitions",
            file.path.display()
        ));
        file.remember();
        Ok(None)
    }

    /// Waits for the views of a file that replaces other definitions. If one of them outgrows its
    /// budget, the node goes back to the others, and this returns none.
    async fn unless_failed(self, node: &Node) -> Option<Self> {
        let Some(replaced) = self.replaced.clone() else { return Some(self) };
        let has_failed = |warning: &Warning| matches!(warning.concern, Concern::Failed(_));
        let failed =
            node.views.run_on_latest(move |engine| engine.warnings().into_iter().find(has_failed));
        let Some(warning) = failed.await.ok()? else { return Some(self) };
        let (path, warning) = (self.path.display(), printable(&warning.to_string()));
        eprint_line(&format!("everview: {path} does not replace the definitions, since {warning}"));
        node.take_over(|| Some(replaced)).await;
        None
    }

    /// Records that the definitions of the file are stored.
    async fn record(self, node: &Node) {
        self.remember();
        if self.replaced.is_some() {
            eprint_line(&format!("everview: {} has replaced the definitions", self.path.display()));
            let name = node.cluster.as_ref().map(|cluster| cluster.members().own.node.clone());
            let by = Some(name.map_or("--views".into(), |name| format!("--views of {name}")));
            node.audit.record(&Action::DefinitionsReplaced { by, definitions: self.digest }).await;
        }
    }

    fn remember(&self) {
        let new = self.last_read.with_added_extension("new");
        let written = write_for_owner(&new, self.digest.as_bytes())
            .and_then(|()| fs::File::open(&new)?.sync_all())
            .and_then(|()| fs::rename(&new, &self.last_read));
        // A full disk must not keep the node from starting.
        if let Err(error) = written {
            eprint_line(&format!("everview: {}: {error}", self.last_read.display()));
        }
    }
}

/// Stores or shares the definitions that a node has started with, and keeps them up to date.
pub(super) fn keep_definitions(
    runtime: &Runtime,
    node: Arc<Node>,
    file: Option<ViewsFile>,
    are_proposed: bool,
) {
    let is_slow =
        file.as_ref().is_some_and(|file| file.replaced.is_some()) && !node.views.state().is_current;
    let can_wait = node.cluster.is_none() && file.is_some() && !is_slow;
    let keeping = runtime.spawn(async move {
        let file = match file {
            Some(file) => file.unless_failed(&node).await,
            None => None,
        };
        if let Some(cluster) = &node.cluster {
            let is_changed = file.as_ref().is_some_and(|file| file.replaced.is_some());
            if node.share_definitions(cluster, is_changed).await
                && let Some(file) = file
            {
                file.record(&node).await;
            }
            node.follow_definitions(cluster).await;
        } else if let Some(file) = file {
            match node.store_definitions().await {
                Ok(()) => file.record(&node).await,
                // A full disk must not keep the node from starting.
                Err(error) => eprint_line(&format!(
                    "everview: the definitions are not stored for the next start: {error}"
                )),
            }
        } else if are_proposed {
            node.propose_views().await;
        }
    });
    // So a node that is stopped at once has stored them.
    if can_wait {
        drop(runtime.block_on(keeping));
    }
}
