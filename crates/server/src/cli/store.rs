//! Opens a shared log for a command that is no node.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, fs};

use everview_node::cluster::{Replica, SharedLog};
use everview_node::log::{COPY, LogError, LogKeys};
use everview_node::platform::os::FileLock;
use everview_node::platform::tls;
use tempfile::TempDir;

/// The beginning of the names of temporary folders.
const TEMPORARY: &str = "everview-copy-";

/// The options of `serve` that are about a node's part in its cluster.
const OF_NODES: [&str; 4] = ["mode", "name", "advertise", "node_trust"];

/// The options that lead to a store.
#[derive(Debug, clap::Args)]
#[command(mut_args = hide_those_of_nodes)]
pub(super) struct StoreOptions {
    /// A certificate and its private key, for a node or a store that asks for one
    #[arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"])]
    pub(super) tls: Option<Vec<PathBuf>>,

    /// Connect to a store on another machine without TLS
    #[arg(long, requires = "log")]
    unguarded: bool,

    #[command(flatten)]
    shared: Option<SharedLog>,
}

fn hide_those_of_nodes(argument: clap::Arg) -> clap::Arg {
    if OF_NODES.contains(&argument.get_id().as_str()) { argument.hide(true) } else { argument }
}

/// A shared log, with a copy that is up to date.
pub(super) struct OpenStore {
    pub(super) replica: Replica,
    /// The data folder that has the copy.
    pub(super) folder: PathBuf,
    /// Removes a temporary one, after the copy is closed.
    _temporary: Option<TempDir>,
}

impl StoreOptions {
    /// Returns true if the options name a store.
    pub(super) const fn is_given(&self) -> bool {
        self.shared.is_some()
    }

    /// Returns the same options for the log at another URL.
    pub(super) fn for_log(&self, url: &str) -> Self {
        let shared = self.shared.clone().map(|shared| shared.for_log(url));
        Self { tls: self.tls.clone(), unguarded: self.unguarded, shared }
    }

    /// Copies the shared log into a data folder, or else into a temporary one. Returns none if the
    /// options name no store.
    pub(super) fn open(
        &self,
        folder: Option<&Path>,
        keys: Option<Arc<LogKeys>>,
    ) -> Result<Option<OpenStore>, LogError> {
        let Some(shared) = self.shared.clone() else { return Ok(None) };
        let (folder, temporary) = if let Some(folder) = folder {
            (folder.to_owned(), None)
        } else {
            remove_left_copies();
            let temporary = TempDir::with_prefix(TEMPORARY)?;
            (temporary.path().to_owned(), Some(temporary))
        };
        let unsuitable = |error: tls::CertificateError| LogError::Unsuitable(error.to_string());
        let own = match self.tls.as_deref() {
            Some([certificate, key]) => {
                Some(tls::Certificate::open(certificate.into(), key.into()))
            }
            _ => None,
        };
        let own = own.transpose().map_err(unsuitable)?;
        let replica = Replica::open(shared, &folder, keys, own, self.unguarded, None)?;
        Ok(Some(OpenStore { replica, folder, _temporary: temporary }))
    }
}

/// Removes the temporary copies of commands that were killed.
fn remove_left_copies() {
    for entry in fs::read_dir(env::temp_dir()).into_iter().flatten().flatten() {
        let is_unused = || {
            let lock = entry.path().join(COPY).join("lock");
            lock.is_file()
                && matches!(FileLock::open(&lock).and_then(|it| it.try_acquire()), Ok(true))
        };
        if entry.file_name().to_string_lossy().starts_with(TEMPORARY) && is_unused() {
            // It may be that of another user.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
