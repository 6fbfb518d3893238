//! A folder of files that are computed from the log, each for a position and a label.
//!
//! The name of a file has a hash of its label, of the log's history up to its position, and of the way of
//! folding. So a file that no longer fits is not found. Its content is a row of frames, each with its
//! length and a checksum that goes on from the position, the label and the frames before.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_cluster::History;
use everview_core::{Digest, Position, TableDumpWriter};

use crate::feed::cursor_at;
use crate::log::LogKeys;
use crate::platform::os::{create_folder_for_owner, for_owner};

/// The folder, and the log that it belongs to.
#[derive(Debug, Clone)]
pub(super) struct CacheFolder {
    /// None for a node that stores nothing.
    pub(super) path: Option<PathBuf>,
    /// The keys of an encrypted log, which encrypt these files too.
    pub(super) keys: Option<Arc<LogKeys>>,
    pub(super) history: History,
}

impl CacheFolder {
    fn name(&self, label: &str, position: Position) -> String {
        let cursor = cursor_at(&self.history, position);
        let is_encrypted = self.keys.is_some();
        // `lower` and its like go by the tables of the compiler.
        let folding = format!("{} {:?}", TableDumpWriter::FOLDING_VERSION, char::UNICODE_VERSION);
        let hash = blake3::hash(format!("{cursor} {is_encrypted} {folding}\n{label}").as_bytes());
        format!("{}-{}", position.get(), &hash.to_hex()[..32])
    }

    fn file(&self, label: &str, position: Position) -> io::Result<(PathBuf, CacheFrames)> {
        let path = self.path.as_ref();
        let name = self.name(label, position);
        let sum = Digest::of(format!("{position} {label}").as_bytes());
        let frames = CacheFrames { keys: self.keys.clone(), sum };
        Ok((path.ok_or(io::ErrorKind::NotFound)?.join(name), frames))
    }

    fn entries(&self) -> impl Iterator<Item = fs::DirEntry> + use<> {
        self.path.as_ref().and_then(|path| fs::read_dir(path).ok()).into_iter().flatten().flatten()
    }

    fn position_of(&self, entry: &fs::DirEntry, label: &str) -> Option<Position> {
        let name = entry.file_name().into_string().ok()?;
        let position = Position::new(name.split_once('-')?.0.parse().ok()?);
        (name == self.name(label, position)).then_some(position)
    }

    /// Returns the position and the bytes of each file with a label, in order.
    pub(super) fn list(&self, label: &str) -> Vec<(Position, u64)> {
        let about = |entry| Some((self.position_of(&entry, label)?, entry.metadata().ok()?.len()));
        let mut files: Vec<_> = self.entries().filter_map(about).collect();
        files.sort_unstable();
        files
    }

    /// Removes all files but those with one of these labels up to a position. The others may have
    /// rows of an erased subject.
    pub(super) fn retain(&self, labels: &[&str], head: Position) {
        for entry in self.entries() {
            let fits = |label: &&str| self.position_of(&entry, label).is_some_and(|at| at <= head);
            if !labels.iter().any(fits)
                && let Err(error) = fs::remove_file(entry.path())
            {
                crate::platform::logging::warn!(
                    "cannot remove {}: {error}",
                    entry.path().display()
                );
            }
        }
    }

    /// Moves all files into `replaced_folder`, and takes those of another folder with a label instead.
    pub(super) fn replace_files(&self, other: &Self, label: &str, replaced_folder: &Path) {
        let Some(path) = &self.path else { return };
        let moved = create_folder_for_owner(replaced_folder).and_then(|()| {
            fs::rename(path, replaced_folder.join(path.file_name().unwrap_or_default()))
        });
        if moved.is_err() {
            self.retain(&[], Position::START);
        }
        let take = |(position, _)| {
            fs::rename(other.file(label, position)?.0, self.file(label, position)?.0)
        };
        // A file that is missing is made again when it is needed.
        let _ = create_folder_for_owner(path)
            .and_then(|()| other.list(label).into_iter().try_for_each(take));
    }

    /// Shares a file of another folder. No file is changed once it has its name.
    pub(super) fn link(&self, other: &Self, label: &str, position: Position) {
        let link = || {
            self.path.iter().try_for_each(|folder| create_folder_for_owner(folder))?;
            let from = other.file(label, position)?.0;
            let to = self.file(label, position)?.0;
            // Not all file systems have hard links.
            fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop))
        };
        // A file that is missing is made again when it is needed.
        let _: io::Result<()> = link();
    }

    pub(super) fn remove(&self, label: &str, position: Position) {
        // A file that stays only takes room.
        let _ = self.file(label, position).and_then(|(path, _)| fs::remove_file(path));
    }

    pub(super) fn create(&self, label: &str, position: Position) -> io::Result<FrameWriter> {
        let (path, frames) = self.file(label, position)?;
        self.path.iter().try_for_each(|folder| create_folder_for_owner(folder))?;
        let file = for_owner().write(true).create_new(true).open(path.with_extension("new"))?;
        Ok(FrameWriter { file, path, frames })
    }

    pub(super) fn open(&self, label: &str, position: Position) -> io::Result<FrameReader> {
        let (path, frames) = self.file(label, position)?;
        let file = File::open(path)?;
        Ok(FrameReader { left: file.metadata()?.len(), file, frames })
    }
}

#[derive(Debug)]
struct CacheFrames {
    keys: Option<Arc<LogKeys>>,
    sum: Digest,
}

impl CacheFrames {
    fn checksum(&mut self, content: &[u8]) -> [u8; 16] {
        let parts = [self.sum, Digest::of(content)].map(|it| it.to_u128().to_le_bytes());
        self.sum = Digest::of(parts.as_flattened());
        self.sum.to_u128().to_le_bytes()
    }
}

/// A file that is being written. It is removed if it is dropped before [`FrameWriter::finish`].
#[derive(Debug)]
pub(super) struct FrameWriter {
    file: File,
    path: PathBuf,
    frames: CacheFrames,
}

impl FrameWriter {
    pub(super) fn write(&mut self, mut content: Vec<u8>) -> io::Result<()> {
        content.extend(self.frames.checksum(&content));
        if let Some(keys) = &self.frames.keys {
            content = keys.seal_whole(0, &content).map_err(io::Error::other)?;
        }
        self.file.write_all(&(content.len() as u64).to_le_bytes())?;
        self.file.write_all(&content)
    }

    /// Gives the file its name. No sync is needed: a damaged file is noticed when it is read.
    pub(super) fn finish(self) -> io::Result<()> {
        fs::rename(self.path.with_extension("new"), &self.path)
    }
}

impl Drop for FrameWriter {
    fn drop(&mut self) {
        // A finished file is no longer there.
        let _ = fs::remove_file(self.path.with_extension("new"));
    }
}

/// A file that is being read.
#[derive(Debug)]
pub(super) struct FrameReader {
    file: File,
    left: u64,
    frames: CacheFrames,
}

impl FrameReader {
    /// Returns the next frame, or none at the end of the file.
    pub(super) fn read(&mut self) -> io::Result<Option<Vec<u8>>> {
        let damaged = || io::Error::from(io::ErrorKind::InvalidData);
        if self.left == 0 {
            return Ok(None);
        }
        let mut length = [0; 8];
        self.file.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        self.left = self.left.checked_sub(length.saturating_add(8)).ok_or_else(damaged)?;
        let mut content = vec![0; usize::try_from(length).map_err(|_| damaged())?];
        self.file.read_exact(&mut content)?;
        if let Some(keys) = &self.frames.keys {
            content = keys.open_whole(0, &content).ok_or_else(damaged)?;
        }
        let sum = content.split_off(content.len().saturating_sub(16));
        if sum == self.frames.checksum(&content) { Ok(Some(content)) } else { Err(damaged()) }
    }
}
