//! Puts a compacted log in place, with the renames of a restore.
//!
//! ```text
//! 1. compacting/log ─► restored     after a kill, the old log stays
//! 2. log ─► archives/N/log          from here on, a start completes the switch
//! 3. restored ─► log
//! ```

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io, mem};

use everview_core::Position;

use super::{NewLog, WORK_FOLDER};
use crate::log::sqlite::checkpointer::Checkpointer;
use crate::log::sqlite::file;
use crate::log::sqlite::watermark::{LatestWrite, Watermark};
use crate::log::{LAST_READ, LogError, SqliteLog, StoredDefinitions};
use crate::platform::logging;
use crate::platform::os::{FileLock, create_folder_for_owner, naming};

const ARCHIVES: &str = "archives";
const PROBE: &str = "compacting.probe";

/// The file in the data folder of a replaced log that names the folder of the new one.
const SUCCESSOR: &str = "successor";

/// Locks a data folder as a node would.
pub(crate) fn lock_folder(folder: &Path) -> Result<FileLock, LogError> {
    file::lock(folder)
}

/// Refuses a data folder whose archives are on another file system, since a switch has to rename the log.
pub(crate) fn check_archives(folder: &Path) -> io::Result<()> {
    let archives = folder.join(ARCHIVES);
    if !archives.exists() {
        return Ok(());
    }
    let [here, there] = [folder, &archives].map(|folder| folder.join(PROBE));
    fs::write(&here, []).map_err(naming(&here))?;
    let moved = fs::rename(&here, &there);
    fs::remove_file(if moved.is_ok() { &there } else { &here })?;
    moved.map_err(|error| {
        let problem = format!(
            "the log cannot be moved to {} ({error}). That folder has to be on the log's file system: move each \
             archive elsewhere after its compaction",
            archives.display()
        );
        io::Error::new(error.kind(), problem)
    })
}

/// Notes in the data folder of a log that a compaction has written its successor.
pub(crate) fn note_successor(folder: &Path, successor: &Path) -> io::Result<()> {
    fs::write(folder.join(SUCCESSOR), std::path::absolute(successor)?.display().to_string())
        .map_err(naming(folder))
}

/// Removes that note, since the folder has got another log.
pub(in crate::log::sqlite) fn forget_successor(folder: &Path) -> io::Result<()> {
    match fs::remove_file(folder.join(SUCCESSOR)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(naming(folder)),
    }
}

/// Returns the place of the log that has replaced that of a data folder, if one has.
pub(crate) fn successor_of(folder: &Path) -> Option<String> {
    fs::read_to_string(folder.join(SUCCESSOR)).ok()
}

impl NewLog {
    /// Makes it the log of a data folder that has none, and that the caller has locked.
    pub(crate) fn install(mut self, folder: &Path, old: &super::OldLog) -> Result<(), LogError> {
        old.definitions()?.iter().try_for_each(|definitions| definitions.replace_in(folder))?;
        // Without this digest, a `--views` file would count as changed, and undo later releases.
        let last_read = file::data_folder(&old.file).map(|old| old.join(LAST_READ));
        if let Some(last_read) = last_read.filter(|file| file.exists()) {
            fs::copy(&last_read, folder.join(LAST_READ)).map_err(naming(&last_read))?;
        }
        self.move_next_to_log(folder)?;
        drop(self);
        file::place(folder)?;
        remove_unfinished(folder)
    }

    fn move_next_to_log(&mut self, folder: &Path) -> io::Result<()> {
        drop(self.log.readers.close());
        self.log.close_connection();
        rename(&self.folder.join(file::FOLDER), &folder.join(file::RESTORED))
    }
}

impl SqliteLog {
    /// Goes on as a compacted log, and returns the folder of the archive. `announce` runs before any reader sees the
    /// new log. After an error, the old log stays.
    pub(crate) fn switch_to(
        &mut self,
        mut new: NewLog,
        folder: &Path,
        announce: impl FnOnce(&mut Self),
    ) -> Result<PathBuf, LogError> {
        let number = archive_numbers(folder)?.last().map_or(1, |last| last + 1);
        let archive = folder.join(ARCHIVES).join(number.to_string());
        create_folder_for_owner(&archive)?;
        file::sync_folder_of(&archive)?;
        StoredDefinitions::in_folder(folder)?.iter().try_for_each(|it| it.replace_in(&archive))?;
        note_successor(&archive, folder)?;
        new.move_next_to_log(folder)?;

        let readers = self.readers.clone();
        let mut state_of_readers = readers.close();
        self.close_connection();
        self.watermark = Some(Watermark::new(folder, LatestWrite::default()));
        if let Err(error) = swap_folders(folder, &archive) {
            self.advance_watermark(None);
            return Err(error.into());
        }
        self.go_on_as(new.log);
        *state_of_readers = Arc::clone(&self.shared);
        announce(self);
        Ok(archive)
    }

    /// Takes the state of a closed log whose file has taken the place of its own. This cannot fail, since the file is
    /// opened only when it is next used.
    fn go_on_as(&mut self, mut new: Self) {
        new.file.clone_from(&self.file);
        new.checkpointer = Checkpointer::new(&self.file);
        new.readers = self.readers.clone();
        new.most_bytes = self.most_bytes;
        new.watermark = self.watermark.take();
        new.erasing = mem::take(&mut self.erasing);
        new.erasing.has_dropped_streams = new.shared.keys.is_some();
        // The first event names the owner of the secrets, and may be another one now.
        new.erasing.ownership = None;
        mem::swap(&mut new.lock, &mut self.lock);
        *self = new;
        self.advance_watermark(None);
        self.keep_up_erasures(Position::START);
    }

    fn close_connection(&mut self) {
        if let Some(connection) = self.connection.take() {
            self.checkpointer.finish(&connection);
        }
    }
}

/// Takes steps 2 and 3, or leaves the old log in place.
fn swap_folders(folder: &Path, archive: &Path) -> io::Result<()> {
    let log = folder.join(file::FOLDER);
    let archived = archive.join(file::FOLDER);
    let Err(error) = rename(&log, &archived).and_then(|()| file::place(folder)) else {
        return Ok(());
    };
    match (log.exists(), archived.exists()) {
        // Only the last sync has failed, and a start would repeat that rename.
        (true, true) => Ok(()),
        (false, _) => rename(&archived, &log).and(Err(error)),
        (true, false) => Err(error),
    }
}

fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to).map_err(naming(from))?;
    file::sync_folder_of(from)?;
    file::sync_folder_of(to)
}

/// Removes what an interrupted compaction has left in a data folder.
///
/// # Errors
///
/// When the folder has nothing else, since a node would begin an empty log there.
pub(crate) fn remove_unfinished(folder: &Path) -> Result<(), LogError> {
    let work = folder.join(WORK_FOLDER);
    if !work.exists() {
        return Ok(());
    }
    if !file::place(folder)?.exists() {
        return Err(LogError::Incomplete {
            file: folder.display().to_string(),
            problem: "has an unfinished compaction".into(),
            remedy: "Stop the node of the old log, and run the same `everview compact` again"
                .into(),
        });
    }
    for left in [folder.join(file::RESTORED), work].iter().filter(|left| left.exists()) {
        fs::remove_dir_all(left).map_err(naming(left))?;
    }
    Ok(())
}

/// Removes all but the latest archives of a data folder.
pub(crate) fn remove_old_archives(folder: &Path, kept: usize) -> io::Result<()> {
    for number in archive_numbers(folder)?.into_iter().rev().skip(kept) {
        let archive = folder.join(ARCHIVES).join(number.to_string());
        // Somebody may be serving it. The lock ends first, since Windows removes no open file.
        match file::lock(&archive).map(drop) {
            Ok(()) => fs::remove_dir_all(&archive).map_err(naming(&archive))?,
            Err(error) => logging::warn!("an old archive stays until the next compaction: {error}"),
        }
    }
    Ok(())
}

/// Returns the numbers of the archives in order. An interrupted switch may have left a folder without a log.
fn archive_numbers(folder: &Path) -> io::Result<Vec<u64>> {
    let entries = match fs::read_dir(folder.join(ARCHIVES)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    let archives = entries.iter().filter(|entry| entry.path().join(file::FOLDER).exists());
    let mut numbers: Vec<u64> =
        archives.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    numbers.sort_unstable();
    Ok(numbers)
}
