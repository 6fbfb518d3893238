//! The file of a log: its tables, and how it is created, recognised and opened.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, Error, ErrorCode, OpenFlags};

use super::checkpointer::MAX_PAGES;
use super::fingerprint::Fingerprint;
use super::watermark;
use crate::log::LogError;
use crate::platform::os::{FileLock, create_folder_for_owner, for_owner, naming, write_for_owner};

/// The folder of the log in the data folder, and the name of its file.
pub(super) const FOLDER: &str = "log";
pub(super) const NAME: &str = "log.sqlite";

/// The folder of a restored log until it takes the place of the old one.
pub(super) const RESTORED: &str = "restored";

/// The application id of a log, `EvLg`. It tells a log from other SQLite files.
const APPLICATION: i32 = 0x4576_4c67;

/// The format of a log, and that of an encrypted one, which is the newest that can be read. A change
/// of tables or columns needs a new format, and `open` then has to convert older files.
const PLAIN_FORMAT: i32 = 1;
const FORMAT: i32 = 2;

/// The table of an encrypted log by which its keys are recognised.
const SEAL: &str = "CREATE TABLE seal (names BLOB NOT NULL)";

/// The tables. `docs/internals/formats.md` describes their columns.
const TABLES: &str = "
    CREATE TABLE events (
        position INTEGER PRIMARY KEY,
        checksum BLOB NOT NULL,
        epoch INTEGER NOT NULL,
        version INTEGER NOT NULL,
        stream BLOB NOT NULL,
        identity BLOB NOT NULL,
        key INTEGER,
        nonce BLOB,
        slot INTEGER,
        record NOT NULL
    );
    CREATE TABLE entries (
        half INTEGER NOT NULL,
        position INTEGER NOT NULL,
        PRIMARY KEY (half, position)
    ) WITHOUT ROWID;
    CREATE TABLE indexed (
        position INTEGER NOT NULL,
        checksum BLOB NOT NULL
    );
    CREATE TABLE terms (
        epoch INTEGER PRIMARY KEY,
        lineage BLOB NOT NULL,
        first INTEGER NOT NULL,
        last INTEGER NOT NULL,
        end BLOB NOT NULL,
        checksum BLOB NOT NULL
    );
    CREATE TABLE answers (
        key BLOB PRIMARY KEY,
        position INTEGER NOT NULL,
        checksum BLOB NOT NULL,
        answer TEXT NOT NULL
    ) WITHOUT ROWID;";

/// The cache of the writer. It holds mostly index entries.
const CACHE_KIB: i32 = 16 << 10;

/// The size to which a longer write-ahead log is cut when it begins anew. A start reads all of it.
const WAL_BYTES: i32 = 48 << 20;

/// The prepared statements that the writer keeps, which are all that it uses.
const STATEMENTS: usize = 32;

/// Creates a log. It gets its name when it has its tables, so an empty file is always damage.
pub(super) fn create(file: &Path, seal: Option<Fingerprint>) -> Result<(), LogError> {
    let new = file.with_added_extension("new");
    write_for_owner(&new, &[])?;
    drop(make(&new, seal)?);
    fs::rename(new, file)?;
    Ok(sync_folder_of(file)?)
}

/// Returns true if SQLite would take a file for a new database, and delete its write-ahead log.
pub(super) fn is_empty(file: &Path) -> bool {
    fs::metadata(file).is_ok_and(|about| about.len() <= 1)
}

/// Opens a log for writing, and creates it if there is none. `seal` is that of its keys
/// ([`LogKeys::seal_of_log`](super::LogKeys)), if it is encrypted.
///
/// # Errors
///
/// When the file is not a log, has a newer format or other keys, or cannot be opened.
pub(super) fn open(file: &Path, seal: Option<Fingerprint>) -> Result<Connection, LogError> {
    let connection = make(file, seal)?;
    if connection.is_readonly(rusqlite::MAIN_DB)? {
        let hint = "If its permissions and its disk allow that, its header is damaged: restore it";
        return Err(LogError::Other(
            format!("{} cannot be written. {hint}", file.display()).into(),
        ));
    }
    // A file that is not a log was not changed up to here.
    connection.pragma_update_and_check(None, "journal_mode", "wal", |_| Ok(()))?;
    sync_fully(&connection)?;
    connection.pragma_update(None, "cache_size", -CACHE_KIB)?;
    connection.pragma_update_and_check(None, "wal_autocheckpoint", MAX_PAGES, |_| Ok(()))?;
    connection.pragma_update_and_check(None, "journal_size_limit", WAL_BYTES, |_| Ok(()))?;
    connection.set_prepared_statement_cache_capacity(STATEMENTS);
    Ok(connection)
}

/// Opens a log that is open for writing once more, to copy pages from its write-ahead log.
pub(super) fn open_to_checkpoint(file: &Path) -> Result<Connection, LogError> {
    let connection = connect(file, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    sync_fully(&connection)?;
    Ok(connection)
}

fn sync_fully(connection: &Connection) -> rusqlite::Result<()> {
    connection.pragma_update(None, "synchronous", "full")?;
    // On macOS, `fsync` alone may leave data in the memory of the disk.
    connection.pragma_update(None, "fullfsync", true)?;
    connection.pragma_update(None, "checkpoint_fullfsync", true)
}

/// Like [`open`], but does not sync what is written.
pub(super) fn make(file: &Path, seal: Option<Fingerprint>) -> Result<Connection, LogError> {
    // SQLite would let all users read it. Its other files get the permissions of this one.
    if !file.exists() {
        for_owner().write(true).create_new(true).open(file)?;
    }
    let mut connection = connect(file, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    if is_log(&connection, file)? {
        check_seal(file, seal_of(&connection)?, seal)?;
        return Ok(connection);
    }
    let transaction = connection.transaction()?;
    transaction.execute_batch(TABLES)?;
    if let Some(seal) = seal {
        transaction.execute_batch(SEAL)?;
        transaction.execute("INSERT INTO seal VALUES (?1)", [seal])?;
    }
    let format = if seal.is_some() { FORMAT } else { PLAIN_FORMAT };
    transaction.pragma_update(None, "application_id", APPLICATION)?;
    transaction.pragma_update(None, "user_version", format)?;
    transaction.commit()?;
    Ok(connection)
}

/// Returns the seal of a log, if it is encrypted.
pub(super) fn seal_of(connection: &Connection) -> rusqlite::Result<Option<Fingerprint>> {
    let format: i32 = connection.pragma_query_value(None, "user_version", |row| row.get(0))?;
    let seal = || connection.query_row("SELECT names FROM seal", [], |row| row.get(0));
    (format != PLAIN_FORMAT).then(seal).transpose()
}

/// Returns an error unless the keys fit the log.
pub(super) fn check_seal(
    file: &Path,
    known: Option<Fingerprint>,
    given: Option<Fingerprint>,
) -> Result<(), LogError> {
    let problem = match (known, given) {
        _ if known == given => return Ok(()),
        (Some(_), None) => "the log is encrypted: name the file with its keys with --log-keys",
        (Some(_), Some(_)) => return Err(LogError::OtherKeys { file: file.display().to_string() }),
        (None, _) => "the log is not encrypted: back it up, and restore it with --log-keys",
    };
    Err(LogError::Keys { file: file.display().to_string(), problem: problem.into() })
}

/// Opens a log for reading.
///
/// # Errors
///
/// When there is no log, it has a newer format, or it cannot be opened.
pub(super) fn open_to_read(file: &Path) -> Result<Connection, LogError> {
    if is_empty(file) {
        return Err(foreign(file));
    }
    let open = |name: &Path, flags| {
        let connection = connect(name, OpenFlags::SQLITE_OPEN_READ_ONLY | flags)?;
        if is_log(&connection, file)? { Ok(connection) } else { Err(foreign(file)) }
    };
    match open(file, OpenFlags::empty()) {
        // A full disk has no room for the index of the write-ahead log. This keeps it in memory.
        Err(error @ (LogError::Full | LogError::Other(_))) => {
            let path = percent_encode(file.as_os_str().as_encoded_bytes(), NON_ALPHANUMERIC);
            let address = format!("file:{path}?readonly_shm=1");
            open(address.as_ref(), OpenFlags::SQLITE_OPEN_URI).map_err(|_| error)
        }
        opened => opened,
    }
}

fn connect(file: &Path, flags: OpenFlags) -> Result<Connection, LogError> {
    // One thread at a time uses a connection.
    let connection = Connection::open_with_flags(file, flags | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    // Otherwise SQLite may prepare a statement again when its parameters change.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    // Checks the structure of each page when it is read.
    connection.pragma_update(None, "cell_size_check", true)?;
    Ok(connection)
}

/// Returns true for a log, and false for an empty file.
fn is_log(connection: &Connection, file: &Path) -> Result<bool, LogError> {
    let number = |name| connection.pragma_query_value(None, name, |row| row.get::<_, i32>(0));
    let read = || {
        let tables = "SELECT count(*) FROM sqlite_schema";
        let is_empty = connection.query_row(tables, [], |row| row.get::<_, i64>(0))? == 0;
        Ok::<_, Error>((number("application_id")?, number("user_version")?, is_empty))
    };
    match read() {
        Ok((0, 0, true)) => Ok(false),
        Ok((APPLICATION, 1..=FORMAT, _)) => Ok(true),
        Ok((APPLICATION, found, _)) if FORMAT < found => Err(LogError::Format {
            file: file.display().to_string(),
            found: found.cast_unsigned(),
            newest: FORMAT.cast_unsigned(),
        }),
        Err(error) if error.sqlite_error_code() != Some(ErrorCode::NotADatabase) => {
            Err(error.into())
        }
        _ => Err(foreign(file)),
    }
}

fn foreign(file: &Path) -> LogError {
    LogError::Foreign { file: file.display().to_string() }
}

/// Returns true if an error means that the file is damaged.
fn is_damage(error: &Error) -> bool {
    // All statements are constants, so these mean a damaged header or a damaged list of tables.
    let signs = ["no such table", "no such column", "has no column", "unsupported file format"];
    match error {
        _ if signs.iter().any(|sign| error.to_string().contains(sign)) => true,
        Error::SqliteFailure(failure, _) => matches!(
            failure.code,
            ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::TooBig
        ),
        Error::FromSqlConversionFailure(..)
        | Error::IntegralValueOutOfRange(..)
        | Error::InvalidColumnType(..)
        | Error::QueryReturnedNoRows
        | Error::Utf8Error(..) => true,
        _ => false,
    }
}

impl From<Error> for LogError {
    fn from(error: Error) -> Self {
        match error.sqlite_error_code() {
            Some(ErrorCode::DiskFull) => Self::Full,
            _ if is_damage(&error) => Self::Corrupt { detail: error.to_string() },
            _ => Self::Other(error.into()),
        }
    }
}

impl From<io::Error> for LogError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::StorageFull
            | io::ErrorKind::QuotaExceeded
            | io::ErrorKind::FileTooLarge => Self::Full,
            _ => Self::Other(error.into()),
        }
    }
}

/// Locks a folder for writing, until the returned lock is dropped or the process ends.
///
/// # Errors
///
/// When another process has the lock, or the folder cannot be created.
pub(super) fn lock(folder: &Path) -> Result<FileLock, LogError> {
    create_folder_for_owner(folder).map_err(naming(folder))?;
    let file = folder.join("lock");
    let lock = FileLock::open(&file).map_err(naming(&file))?;
    if lock.try_acquire().map_err(naming(&file))? {
        Ok(lock)
    } else {
        Err(LogError::InUse { folder: folder.display().to_string() })
    }
}

/// Returns the folder of the log in a data folder. If a restore was interrupted before its last
/// step, this completes it.
pub(super) fn place(folder: &Path) -> io::Result<PathBuf> {
    let log = folder.join(FOLDER);
    let restored = folder.join(RESTORED);
    if !log.exists() && restored.exists() {
        watermark::reset(folder)?;
        fs::rename(&restored, &log).map_err(naming(&restored))?;
        sync_folder_of(&log)?;
    }
    Ok(log)
}

/// Returns the data folder that a path means: itself, or the one whose own log it is.
pub(super) fn data_folder(path: &Path) -> Option<&Path> {
    let folder = if path.ends_with(Path::new(FOLDER).join(NAME)) {
        path.ancestors().nth(2)
    } else if path.ends_with(FOLDER) && path.join(NAME).exists() {
        path.parent()
    } else {
        path.is_dir().then_some(path)
    };
    // The log may have been moved away when the node joined a cluster.
    folder.filter(|it| it.join(FOLDER).exists() || !it.join(crate::log::COPY).exists())
}

/// Waits until the directory entry of a file is on disk. Only Unix needs this.
pub(super) fn sync_folder_of(file: &Path) -> io::Result<()> {
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    if cfg!(unix) { File::open(folder.unwrap_or(Path::new(".")))?.sync_all() } else { Ok(()) }
}
