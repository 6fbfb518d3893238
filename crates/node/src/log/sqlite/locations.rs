//! The table in which an encrypted log notes where it and its other files are. Backups have it too.

use std::path::{Path, PathBuf, absolute};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::encryption::LogKeys;
use crate::log::SECRETS;

/// The absolute paths of a log's file, of its keys and of its secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileLocations {
    pub(super) log: String,
    /// None for the copy of a shared log.
    pub keys: Option<String>,
    pub secrets: String,
    /// The log from which this one was compacted, until this one has taken its secrets over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) replaces: Option<String>,
}

impl FileLocations {
    pub(super) fn new(log: &Path, keys: &LogKeys) -> Self {
        let secrets = resolved(keys.subjects.file());
        Self { log: resolved(log), keys: Some(resolved(keys.file())), secrets, replaces: None }
    }

    /// Returns those that a log has noted, if they can be read. The next start notes them again.
    pub(super) fn read(log: &Connection) -> Option<Self> {
        if log.table_exists(None, "notes").ok()? {
            let file = Path::new(log.path()?);
            let secrets = resolved(&file.ancestors().nth(2)?.join(SECRETS));
            return Some(Self { log: resolved(file), keys: None, secrets, replaces: None });
        }
        let text = log.query_row("SELECT paths FROM locations", [], |row| row.get::<_, String>(0));
        serde_json::from_str(&text.ok()?).ok()
    }

    pub(super) fn write(&self, log: &Connection) -> rusqlite::Result<()> {
        log.execute("CREATE TABLE IF NOT EXISTS locations (paths TEXT NOT NULL)", [])?;
        let replace = "INSERT OR REPLACE INTO locations (rowid, paths) VALUES (1, ?1)";
        log.execute(replace, [self.to_json()]).map(drop)
    }

    pub(super) fn to_json(&self) -> String {
        serde_json::json!(self).to_string()
    }
}

fn resolved(path: &Path) -> String {
    let resolved = path.canonicalize().or_else(|_| absolute(path));
    resolved.unwrap_or_else(|_| PathBuf::from(path)).display().to_string()
}
