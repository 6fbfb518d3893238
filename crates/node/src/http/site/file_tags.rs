//! The entity tags of files that are sent from the disk: large ones, and ranges.

use std::collections::HashMap;
use std::fs::File;
use std::io;
#[cfg(unix)]
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

use super::compression::MAX_FILE_BYTES;
use crate::http::caching;

/// The number of tags beyond which the cache begins anew.
const MAX_TAGS: usize = 10_000;

/// The metadata of a file that changes when it is written or replaced.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct FileStamp {
    /// The path without links.
    path: PathBuf,
    bytes: u64,
    modified: Option<SystemTime>,
    created: Option<SystemTime>,
    /// The time of the inode's last change. Unlike `modified`, a build cannot set it.
    #[cfg(unix)]
    changed: (i64, i64),
}

impl FileStamp {
    pub(super) async fn of(path: &Path) -> io::Result<Self> {
        let path = tokio::fs::canonicalize(path).await?;
        let metadata = tokio::fs::metadata(&path).await?;
        Ok(Self {
            path,
            bytes: metadata.len(),
            modified: metadata.modified().ok(),
            created: metadata.created().ok(),
            #[cfg(unix)]
            changed: (metadata.ctime(), metadata.ctime_nsec()),
        })
    }
}

/// The tags of large files. Small ones are hashed each time, since two writes may share a tick of the clock.
#[derive(Debug, Default)]
pub(super) struct FileTags(Arc<Mutex<HashMap<FileStamp, String>>>);

impl FileTags {
    /// Hashes one file at a time, which leaves the other cores to the node.
    pub(super) async fn of(&self, stamp: FileStamp) -> io::Result<String> {
        let mut tags = Arc::clone(&self.0).lock_owned().await;
        if let Some(tag) = tags.get(&stamp) {
            return Ok(tag.clone());
        }
        // The task owns the lock, so a visitor who hangs up cannot make the work begin again.
        let hashing = spawn_blocking(move || -> io::Result<String> {
            let hash = blake3::Hasher::new().update_reader(File::open(&stamp.path)?)?.finalize();
            let tag = caching::strong_tag(&hash);
            if MAX_TAGS <= tags.len() {
                tags.clear();
            }
            if (MAX_FILE_BYTES as u64) < stamp.bytes {
                tags.insert(stamp, tag.clone());
            }
            Ok(tag)
        });
        hashing.await?
    }
}
