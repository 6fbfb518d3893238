//! Backup and restore of a log.
//!
//! Both copy the log event by event. This checks each event, lets the log accept others meanwhile,
//! and builds the index anew.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use everview_cluster::History;
use everview_core::Position;

use super::definitions::StoredDefinitions;
use super::event::{self, StoredEvent};
use super::fingerprint::Fingerprint;
use super::index::RecentEntries;
use super::indexer::{Indexer, LONGEST_PERIOD};
use super::keys::LogKeys;
use super::reader::{PAGE, SqliteReader};
use super::terms::{self, End};
use super::{answer, file};
use crate::log::{LogError, create_folder_for_owner, epoch_of_clock, for_owner, new_term};

/// Options for [`SqliteLog::restore`](super::SqliteLog::restore).
#[derive(Debug, Clone, Default)]
pub struct RestoreOptions {
    /// Replace the log in the folder. The old one is kept in a folder beside it.
    pub replace: bool,
    /// The last event to restore; without it, all events. This saves the events before the first
    /// damaged one.
    pub until: Option<Position>,
}

/// The result of restoring a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    /// The last event of the restored log.
    pub head: Position,
    /// The folder with the old log, if there was one.
    pub replaced: Option<PathBuf>,
}

/// Copies a log and its definitions to a new file. Until the copy is complete, its name ends with `.part`.
pub(super) fn back_up(from: &SqliteReader, to: &Path) -> Result<(), LogError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = PathBuf::from(part);
    if to.exists() {
        return Err(exists(to));
    }
    // Before the answers are read, so that these have the module that the definitions name.
    let definitions = StoredDefinitions::of(&from.connection)?;
    for_owner().write(true).create_new(true).open(&part).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => exists(&part),
        _ => error.into(),
    })?;
    let copied = copy(from, None, &part, None).and_then(|_| {
        if let Some(definitions) = definitions {
            definitions.insert(&file::make(&part, file::seal_of(&from.connection)?)?)?;
        }
        File::options().write(true).open(&part)?.sync_all()?;
        fs::rename(&part, to)?;
        Ok(file::sync_folder_of(to)?)
    });
    if copied.is_err() {
        // The error of the copy matters more than a leftover file.
        let _ = fs::remove_file(part);
    }
    copied
}

/// Copies a backup into a folder and begins a new term in the copy.
pub(super) fn restore(
    backup: &Path,
    folder: &Path,
    options: &RestoreOptions,
    keys: Option<&LogKeys>,
) -> Result<Restored, LogError> {
    let _lock = file::lock(folder)?;
    let log = file::place(folder)?;
    if log.exists() && !options.replace {
        return Err(exists(&log));
    }
    let new = folder.join("restoring");
    for left in [&new, &folder.join(file::RESTORED)] {
        if left.exists() {
            fs::remove_dir_all(left)?;
        }
    }
    create_folder_for_owner(&new)?;
    let new_file = new.join(file::NAME);
    let from = SqliteReader::open(backup)?;
    let mut definitions = StoredDefinitions::of(&from.connection)?;
    if let (Some(plain), Some(_), None) = (&mut definitions, keys, file::seal_of(&from.connection)?)
    {
        *plain = StoredDefinitions::new(&plain.text(None)?, plain.are_chosen, keys)?;
    }
    let (history, end) = copy(&from, options.until, &new_file, keys)?;
    // It may be the log that is replaced.
    drop(from);
    // The old log may have begun terms after the backup. Clients that saw them follow only a higher
    // epoch.
    let term = new_term(history.epoch().max(epoch_of_clock()), end.position)?;
    let seal = file::seal_of(&file::open_to_read(&new_file)?)?;
    terms::begin(&file::open(&new_file, seal)?, &history, term, end)?;
    file::sync_folder_of(&new_file)?;
    if let Some(definitions) = definitions {
        definitions.install(folder)?;
    }
    // If this stops after the old log was moved, `file::place` completes it at the next start.
    fs::rename(&new, folder.join(file::RESTORED))?;
    let replaced = (1..=u32::MAX)
        .map(|number| folder.join(format!("log.{number}")))
        .find(|kept| !kept.exists())
        .filter(|_| log.exists());
    if let Some(kept) = &replaced {
        fs::rename(&log, kept)?;
    }
    file::place(folder)?;
    Ok(Restored { head: end.position, replaced })
}

/// Copies the events and answers up to `until` to a new file. What is not encrypted yet is encrypted
/// if there are keys.
fn copy(
    from: &SqliteReader,
    until: Option<Position>,
    to: &Path,
    keys: Option<&LogKeys>,
) -> Result<(History, End), LogError> {
    let (known_seal, seal) = (file::seal_of(&from.connection)?, keys.map(LogKeys::seal_of_log));
    if known_seal.is_some() && seal.is_some() {
        file::check_seal(to, known_seal, seal)?;
    }
    let keys = keys.filter(|_| known_seal.is_none());
    let known = from.shared.head();
    let head = until.map_or(known, |until| until.min(known));
    let (history, _) = terms::read(&from.connection)?;
    let to = file::make(to, known_seal.or(seal))?;
    // An incomplete copy is deleted, so it needs neither a journal nor a sync.
    to.pragma_update_and_check(None, "journal_mode", "off", |_| Ok(()))?;
    to.pragma_update(None, "synchronous", "off")?;
    let (recent, mut indexer, mut end) =
        (RecentEntries::default(), Indexer::new(Position::START), End::default());
    let mut slots = HashMap::new();
    while end.position < head {
        let left = head.get() - end.position.get();
        let most = usize::try_from(left).map_or(PAGE, |left| left.min(PAGE));
        let mut events = from.shared.read(&from.connection, end.position, most)?;
        if let Some(keys) = keys {
            events = encrypt(events, end.checksum, keys, &mut slots)?;
        }
        let transaction = to.unchecked_transaction()?;
        event::insert(&transaction, &events)?;
        end = events.last().map_or(end, StoredEvent::end);
        recent.add(&events);
        if end.position == head || 2 * LONGEST_PERIOD <= indexer.lag(end) {
            indexer.write_all(&transaction, &recent, end)?;
        }
        transaction.commit()?;
    }
    let history = terms::copy(&history, end, &to)?;
    let transaction = to.unchecked_transaction()?;
    answer::for_each(&from.connection, head, |answer| {
        let sealed = keys.map(|keys| answer.sealed(keys)).transpose()?;
        sealed.as_ref().unwrap_or(answer).insert(&transaction)?;
        Ok(())
    })?;
    transaction.commit()?;
    Ok((history, end))
}

/// Encrypts events. `previous` is the checksum of the event before them. `slots` has the slot of
/// each stream so far.
fn encrypt(
    events: Vec<StoredEvent>,
    mut previous: Fingerprint,
    keys: &LogKeys,
    slots: &mut HashMap<Fingerprint, u32>,
) -> Result<Vec<StoredEvent>, LogError> {
    let encrypt = |event: StoredEvent| {
        let names = [event.stream, event.identity].map(|name| keys.hide(name));
        let slot = slots.get(&event.stream).copied().map_or_else(|| keys.subjects.allot(), Ok)?;
        slots.insert(event.stream, slot);
        let record = event.into_record()?;
        let position = record.position;
        let parsed = record
            .event()
            .map_err(|error| LogError::Damaged { position, detail: error.to_string() })?;
        let sealed = keys.seal_event((position.get(), slot), &parsed, &record.json)?;
        let event = StoredEvent::new(record, names, previous, Some((slot, sealed)));
        previous = event.checksum;
        Ok(event)
    };
    events.into_iter().map(encrypt).collect()
}

fn exists(file: &Path) -> LogError {
    LogError::Exists { file: file.display().to_string() }
}
