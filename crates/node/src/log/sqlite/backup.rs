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

use super::bulk_load::build_index;
use super::compaction::ancestry::origin_of;
use super::definitions::StoredDefinitions;
use super::dropped_streams;
use super::encryption::LogKeys;
use super::event::{self, StoredEvent};
use super::file;
use super::fingerprint::Fingerprint;
use super::locations::FileLocations;
use super::point_in_time::{self, MetadataSource, RestorePoint, RestoreRewind};
use super::reader::{PAGE, SqliteReader};
use super::receipts::{self, EncodedReceipt};
use super::restores;
use super::terms::{self, LogTail};
use super::tombstones::Tombstones;
use crate::log::metadata::RestoreRecord;
use crate::log::{LogError, epoch_of_clock, new_term};
use crate::platform::os::{create_folder_for_owner, for_owner, naming};

/// Options for [`SqliteLog::restore`](super::SqliteLog::restore).
#[derive(Debug, Clone, Default)]
pub struct RestoreOptions {
    /// Replace the log in the folder. The old one is kept in a folder beside it.
    pub replace: bool,
    /// The last event to restore; without it, all events. This saves the events before the first
    /// damaged one. Definitions, module and boards are those from when that event was accepted,
    /// and reactions begin paused.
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

/// The contents of a copy of a log.
struct BackupContents {
    head: Position,
    rewind: RestoreRewind,
    /// The moment that a start with the keys has yet to look up.
    pending: Option<RestorePoint>,
    tombstones: Option<Tombstones>,
}

impl BackupContents {
    /// Returns all that a reader sees.
    fn whole(from: &SqliteReader) -> Result<Self, LogError> {
        // Before the receipts are read, so that these have the module that the definitions name.
        let definitions = StoredDefinitions::of(&from.connection)?;
        Ok(Self {
            head: from.shared.head(),
            rewind: RestoreRewind { definitions, ..RestoreRewind::default() },
            pending: RestorePoint::pending(&from.connection)?,
            tombstones: Tombstones::read(&from.connection)?,
        })
    }

    /// Returns what a log had at a moment, and all of its erasures. `keys` are its own.
    fn at(
        moment: Option<RestorePoint>,
        from: &SqliteReader,
        keys: Option<&LogKeys>,
    ) -> Result<Self, LogError> {
        let log = &from.connection;
        let Self { head, mut rewind, mut pending, mut tombstones } = Self::whole(from)?;
        let moment = moment.or(pending.take());
        if keys.is_some() || file::seal_of(log)?.is_none() {
            rewind = RestoreRewind::to(moment, MetadataSource { log, keys }, rewind.definitions)?;
        } else {
            let end = rewind.definitions.is_none().then(|| RestorePoint::of_event(head.next()));
            pending = moment.or(end);
        }
        if tombstones.is_none() {
            tombstones = Tombstones::read_or_derive(log, &from.shared, keys)?;
        }
        let head = moment.map_or(head, |moment| moment.position.min(head));
        Ok(Self { head, rewind, pending, tombstones })
    }

    /// Adds the erasures of the log that it replaces, as far as they could be read.
    fn add_erasures(&mut self, read: Result<Option<Tombstones>, LogError>) {
        match read {
            Ok(Some(later)) => self.tombstones.get_or_insert_default().extend(later),
            Ok(None) => {}
            Err(error) => crate::platform::logging::warn!(
                "only the latest secrets have the erasures since the backup, since the old log cannot be read: {error}"
            ),
        }
    }
}

/// Copies a log and its definitions to a new file. Until the copy is complete, its name ends with `.part`.
pub(super) fn back_up(from: &SqliteReader, to: &Path) -> Result<(), LogError> {
    let mut part = to.as_os_str().to_owned();
    part.push(".part");
    let part = PathBuf::from(part);
    if to.exists() {
        return Err(exists(to));
    }
    let contents = BackupContents::whole(from)?;
    for_owner().write(true).create_new(true).open(&part).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => exists(&part),
        _ => naming(to)(error).into(),
    })?;
    let copied = copy(from, &contents, &part, None).and_then(|_| {
        if let Some(definitions) = &contents.rewind.definitions {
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

/// Copies a backup up to a moment into a folder, and begins a new term in the copy.
pub fn restore(
    backup: &Path,
    folder: &Path,
    moment: Option<RestorePoint>,
    may_replace: bool,
    keys: Option<&LogKeys>,
) -> Result<Restored, LogError> {
    let _lock = file::lock(folder)?;
    let log = file::place(folder)?;
    if log.exists() && !may_replace {
        return Err(exists(&log));
    }
    let new = folder.join("restoring");
    for left in [&new, &folder.join(file::RESTORED)] {
        if left.exists() {
            fs::remove_dir_all(left).map_err(naming(left))?;
        }
    }
    let from = SqliteReader::open(backup)?;
    create_folder_for_owner(&new)?;
    let new_file = new.join(file::NAME);
    let known_seal = file::seal_of(&from.connection)?;
    let own_keys = keys.filter(|_| known_seal.is_some());
    let new_keys = keys.filter(|_| known_seal.is_none());
    if let Some(keys) = own_keys {
        file::check_seal(backup, known_seal, Some(keys.seal_of_log()))?;
    }
    let pauses = moment.is_some();
    let moment = moment.filter(|moment| moment.position <= from.shared.head());
    let mut contents = BackupContents::at(moment, &from, own_keys)?;
    if known_seal.is_some() && contents.tombstones.is_none() && contents.head < from.shared.head() {
        crate::platform::logging::warn!(
            "the later erasures of this backup can be read only with --log-keys. Restore it with them, \
             or start the node with the latest secrets: older ones would show erased subjects"
        );
    }
    if known_seal.is_some() && log.exists() {
        contents.add_erasures(erasures_of_replaced(&log.join(file::NAME), &from, own_keys));
    }
    if let (Some(plain), Some(_)) = (&mut contents.rewind.definitions, new_keys) {
        *plain = StoredDefinitions::new(&plain.text(None)?, plain.are_chosen, new_keys)?;
    }
    let (history, end) = copy(&from, &contents, &new_file, new_keys)?;
    // It may be the log that is replaced.
    drop(from);
    // The old log may have begun terms after the backup. Clients that saw them follow only a higher
    // epoch.
    let term = new_term(history.epoch().max(epoch_of_clock()), end.position)?;
    let seal = file::seal_of(&file::open_to_read(&new_file)?)?;
    let restored = file::open(&new_file, seal)?;
    terms::begin(&restored, &history, term, end)?;
    restores::defer(&restored, RestoreRecord::new(end.position, pauses), end.position)?;
    if seal.is_none() || keys.is_some() {
        restores::complete(MetadataSource { log: &restored, keys })?;
    }
    drop(restored);
    file::sync_folder_of(&new_file)?;
    // They move with the old log, from which an import may take what the backup lacks.
    if let Some(own) = StoredDefinitions::in_folder(folder)?.filter(|_| log.exists()) {
        own.replace_in(&log)?;
    }
    match contents.rewind.definitions {
        // The file that brought later definitions must not bring them again at the next start.
        Some(definitions) if moment.is_some() => definitions.replace_in(folder)?,
        Some(definitions) => definitions.install(folder)?,
        None if known_seal.is_none() || own_keys.is_some() => {
            let restored = file::open_to_read(&new_file)?;
            point_in_time::drop_foreign_module(MetadataSource { log: &restored, keys }, folder)?;
        }
        None => {}
    }
    // If this stops after the old log was moved, `file::place` completes it at the next start.
    fs::rename(&new, folder.join(file::RESTORED))?;
    let replaced = log.exists().then(|| set_aside(&log)).transpose()?;
    file::place(folder)?;
    super::compaction::forget_successor(folder)?;
    Ok(Restored { head: end.position, replaced })
}

/// Gives the folder of a log the first free number, and returns its new path.
fn set_aside(log: &Path) -> io::Result<PathBuf> {
    let mut names = (1..=u32::MAX).map(|number| log.with_extension(number.to_string()));
    let kept = names.find(|kept| !kept.exists()).ok_or(io::ErrorKind::AlreadyExists)?;
    fs::rename(log, &kept).map(|()| kept).map_err(naming(log))
}

/// Returns the tombstones of the log that a backup replaces, unless it is another log.
fn erasures_of_replaced(
    file: &Path,
    backup: &SqliteReader,
    keys: Option<&LogKeys>,
) -> Result<Option<Tombstones>, LogError> {
    let replaced = SqliteReader::open(file)?;
    let origin = |log: &SqliteReader| {
        let history = terms::read(&log.connection)?.0;
        Ok::<_, LogError>((origin_of(&history), file::seal_of(&log.connection)?))
    };
    if origin(&replaced)? != origin(backup)? {
        return Ok(None);
    }
    Tombstones::read_or_derive(&replaced.connection, &replaced.shared, keys)
}

/// Copies all but the definitions to a new file. `keys` encrypt a log that is plain.
fn copy(
    from: &SqliteReader,
    contents: &BackupContents,
    path: &Path,
    keys: Option<&LogKeys>,
) -> Result<(History, LogTail), LogError> {
    let seal = file::seal_of(&from.connection)?.or(keys.map(LogKeys::seal_of_log));
    let head = contents.head;
    // Each gets the slot that its stream has in the copy, if any.
    let mut tombstones = contents.tombstones.clone().unwrap_or_default();
    tombstones.0.values_mut().for_each(|slot| *slot = None);
    let (history, _) = terms::read(&from.connection)?;
    let to = file::make(path, seal)?;
    // An incomplete copy is deleted, so it needs neither a journal nor a sync.
    to.pragma_update_and_check(None, "journal_mode", "off", |_| Ok(()))?;
    to.pragma_update(None, "synchronous", "off")?;
    let mut end = LogTail::default();
    let mut slots = HashMap::new();
    while end.position < head {
        let left = head.get() - end.position.get();
        let most = usize::try_from(left).map_or(PAGE, |left| left.min(PAGE));
        let mut events = from.shared.read(&from.connection, end.position, most)?;
        for event in &events {
            if let Some(slot) = tombstones.0.get_mut(&event.stream) {
                *slot = event.slot();
            }
        }
        if let Some(keys) = keys {
            events = encrypt(events, end.checksum, keys, &mut slots)?;
        }
        let transaction = to.unchecked_transaction()?;
        event::insert(&transaction, &events)?;
        end = events.last().map_or(end, StoredEvent::end);
        transaction.commit()?;
    }
    build_index(path, &to, Position::START, end)?;
    let history = terms::copy(&history, end, &to)?;
    let transaction = to.unchecked_transaction()?;
    let insert = |receipt: &EncodedReceipt| {
        if !contents.rewind.later.contains(&receipt.key) {
            let sealed =
                keys.map(|keys| encrypt_receipt(receipt, from, &transaction, keys)).transpose()?;
            sealed.as_ref().unwrap_or(receipt).insert(&transaction)?;
        }
        Ok(())
    };
    receipts::for_each(&from.connection, head, insert)?;
    contents.rewind.needed.iter().try_for_each(insert)?;
    if seal.is_some() {
        if contents.tombstones.is_some() {
            tombstones.insert(&transaction)?;
        }
        dropped_streams::copy(&from.connection, &transaction)?;
        for record in restores::pending(&from.connection)? {
            restores::defer(&transaction, record, head)?;
        }
        contents.pending.map(|moment| moment.defer(&transaction)).transpose()?;
        FileLocations::read(&from.connection).map(|paths| paths.write(&transaction)).transpose()?;
    }
    transaction.commit()?;
    Ok((history, end))
}

/// Encrypts a receipt or metadata record of a plain log, for a copy that has its events.
fn encrypt_receipt(
    receipt: &EncodedReceipt,
    from: &SqliteReader,
    to: &rusqlite::Connection,
    keys: &LogKeys,
) -> Result<EncodedReceipt, LogError> {
    let from = MetadataSource { log: &from.connection, keys: None };
    let text = MetadataSource { log: to, keys: Some(keys) }.reseal(receipt.text(None)?, from)?;
    EncodedReceipt::hidden(keys.hide(receipt.key), receipt.position, &text, Some(keys))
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
        let slot =
            slots.get(&event.stream).copied().map_or_else(|| keys.subjects.allocate_slot(), Ok)?;
        slots.insert(event.stream, slot);
        let record = event.into_record()?;
        let position = record.position;
        let parsed = record
            .event()
            .map_err(|error| LogError::Damaged { position, detail: error.to_string() })?;
        let sealed = keys.seal_event(position.get(), slot, &parsed, &record.json)?;
        let event = StoredEvent::new(record, names, previous, Some((slot, sealed)));
        previous = event.checksum;
        Ok(event)
    };
    events.into_iter().map(encrypt).collect()
}

fn exists(file: &Path) -> LogError {
    LogError::Exists { file: file.display().to_string() }
}
