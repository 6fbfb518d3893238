//! The file of an application's module. The node starts with it, and takes each change of it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use super::{ServeError, views_file};
use crate::log::LogError;
use crate::node::{FileContent, Node, ReplaceError};
use crate::platform::logging;
use crate::platform::logging::printable;
use crate::rules::{AbandonedThreads, AppDescription, AppModule, RulesError};
use crate::writer::WriteError;

/// The interval between two polls of the file.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The maximum number of bytes of a module, as in the body of a request.
const MAX_MODULE_BYTES: u64 = 16 << 20;

/// A file with a module that can be run.
pub(super) struct AppFile {
    pub(super) path: PathBuf,
    pub(super) module: Arc<AppModule>,
    pub(super) description: AppDescription,
}

pub(super) fn read(path: &Path) -> io::Result<AppModule> {
    if MAX_MODULE_BYTES < fs::metadata(path)?.len() {
        return Err(io::Error::other(format!("expected at most {} MiB", MAX_MODULE_BYTES >> 20)));
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    Ok(AppModule::new(name.into(), fs::read_to_string(path)?))
}

impl AppFile {
    pub(super) fn open(
        path: PathBuf,
        may_be_in_rust: impl Fn(&str) -> bool,
    ) -> Result<Self, ServeError> {
        let file = path.display().to_string();
        if path.extension().is_some_and(|it| ["ts", "mts", "tsx"].iter().any(|known| it == *known))
        {
            let hint = format!("{file} is TypeScript: bundle it with `npx everview build {file}`");
            return Err(ServeError::App(hint));
        }
        let module = Arc::new(read(&path).map_err(|error| ServeError::File { file, error })?);
        let description = AppDescription::of(&module, AbandonedThreads::default(), may_be_in_rust)
            .map_err(refused)?;
        Ok(Self { path, module, description })
    }

    /// Returns an error if the node has a decider in Rust for one of the module's commands.
    pub(super) fn check(&self, node: &Node) -> Result<(), ServeError> {
        let checked = node.check_beside_rust(&self.module, &self.description);
        futures_executor::block_on(checked).map_err(refused)?.map_err(refused)
    }

    /// Replaces the node's module whenever the file changes. `folder` is the data folder.
    pub(super) async fn watch(self, node: Arc<Node>, folder: PathBuf) {
        let file = self.path.display();
        let mut seen = self.module.hash.clone();
        loop {
            tokio::select! {
                () = tokio::time::sleep(WATCH_INTERVAL) => {}
                () = node.stopping() => return,
            }
            let module = read(&self.path);
            let state = module.as_ref().map_or_else(ToString::to_string, |it| it.hash.clone());
            if state == seen {
                continue;
            }
            let replaced = match module {
                Ok(module) => replace(&node, module, &self.path, &folder).await,
                Err(error) => Err(RulesError::Failed(error.to_string()).into()),
            };
            match replaced {
                Ok(()) => logging::info!("{file} has replaced the application"),
                Err(ReplaceError::App(RulesError::Unavailable(_))) => continue,
                Err(ReplaceError::Share(WriteError::Log(error)))
                    if matches!(*error, LogError::Unavailable(_)) =>
                {
                    continue;
                }
                Err(error) => {
                    let error = printable(&error.to_string());
                    logging::warn!("{file} changed and cannot be used: {error}");
                }
            }
            seen = state;
        }
    }
}

pub(super) fn refused(error: impl std::fmt::Display) -> ServeError {
    ServeError::App(printable(&error.to_string()))
}

async fn replace(
    node: &Node,
    module: AppModule,
    path: &Path,
    folder: &Path,
) -> Result<(), ReplaceError> {
    node.note_own_file(FileContent::Module(module.hash.clone()));
    let text = node.prepare_app(module).await?;
    // Another node may have had the same file first.
    if node.definitions().await != text {
        let publication = views_file::publication(path, true, node);
        node.define(&text, publication).await.map_err(|error| error.in_module(&text))?;
    }
    views_file::remember(folder, &text);
    Ok(())
}
