//! The files with the keys of a node's log, and where they may lie.

use std::path::Path;
use std::sync::Arc;

use super::NodeSettings;
use crate::log::{LogError, LogKeys};
use crate::platform::os;
use crate::platform::os::for_owner;

/// The keys of a log, and a warning about their place.
type OpenedKeys = (Arc<LogKeys>, Option<String>);

/// Returns none if the log is not encrypted.
pub(super) fn open(server: &NodeSettings) -> Result<Option<OpenedKeys>, LogError> {
    let Some(file) = &server.log_keys else { return Ok(None) };
    let keys = LogKeys::read_apart(file, server.log_subjects.as_deref())?;
    let failed =
        |file: &Path, problem| LogError::Keys { file: file.display().to_string(), problem };
    let is_with_data = |path: &Path| {
        let data = server.folder.canonicalize();
        let place = os::nearest(path).canonicalize();
        data.is_ok_and(|data| place.is_ok_and(|place| place.starts_with(data)))
    };
    if is_with_data(file) {
        let problem = "every copy of the data folder would have these keys: move them out of it";
        return Err(failed(file, problem.into()));
    }
    // A cluster has the secrets of subjects in its store.
    if server.shared_log.is_some() {
        return Ok(Some((Arc::new(keys), None)));
    }
    let subjects = keys.subjects.file();
    let written = match subjects.parent() {
        // The node has yet to create its data folder.
        Some(folder) if folder == server.folder && !folder.exists() => Ok(()),
        Some(folder) if !subjects.exists() => os::check_writable(folder),
        _ => for_owner().write(true).open(subjects).map(drop),
    };
    written.map_err(|error| {
        let hint = if subjects.exists() { "Copy it to" } else { "Choose" };
        let problem = format!(
            "the node writes a secret for each subject here, and cannot: {error}. {hint} a place \
             that can be written and is kept, and name that file with --log-subjects"
        );
        failed(subjects, problem)
    })?;
    let warning = (is_with_data(subjects) || subjects.starts_with(&server.folder)).then(|| {
        format!(
            "{} is in the data folder: with the keys, a copy of that folder shows subjects that \
             were erased later",
            subjects.display()
        )
    });
    Ok(Some((Arc::new(keys), warning)))
}
