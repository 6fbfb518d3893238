//! The table of events, and the checksums that show damage.

use everview_core::{Epoch, Position};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Row, Rows, Statement};

use super::encryption::{Ciphertext, LogKeys};
use super::fingerprint::{Fingerprint, FingerprintKind};
use super::index::IndexEntry;
use super::insert::{insert_rows, statements};
use super::terms::LogTail;
use crate::log::{LogError, PAGE_BYTES, Record, UNDECRYPTABLE};

/// A row of the table.
#[derive(Debug)]
pub(super) struct StoredEvent {
    /// The fingerprint of its stream.
    pub(super) stream: Fingerprint,
    /// The fingerprint of its source and id.
    pub(super) identity: Fingerprint,
    /// The fingerprint of this event and all events before it.
    pub(super) checksum: Fingerprint,
    /// Its JSON is empty if it is encrypted and the keys are missing.
    pub(super) record: Record,
    /// The slot of its subject, and its encrypted JSON.
    sealed: Option<(u32, Ciphertext)>,
}

/// Returns the fingerprint of a stream.
pub(super) fn stream_of(name: &str) -> Fingerprint {
    Fingerprint::of(FingerprintKind::Stream, &[name.as_bytes()])
}

/// Returns the fingerprint of a source and an id.
pub(super) fn identity_of(source: &str, id: &str) -> Fingerprint {
    Fingerprint::of(FingerprintKind::Identity, &[source.as_bytes(), id.as_bytes()])
}

impl StoredEvent {
    /// Creates the row of an event. `previous` is the checksum of the event before.
    pub(super) fn new(
        record: Record,
        names: [Fingerprint; 2],
        previous: Fingerprint,
        sealed: Option<(u32, Ciphertext)>,
    ) -> Self {
        let numbers = [record.position.get(), record.epoch.get(), record.version];
        let [position, epoch, version] = numbers.map(u64::to_le_bytes);
        let [stream_bytes, identity_bytes] = names.each_ref().map(Fingerprint::bytes);
        let parts: [&[u8]; 7] = [
            previous.bytes(),
            &position,
            &epoch,
            &version,
            stream_bytes,
            identity_bytes,
            sealed.as_ref().map_or(record.json.as_bytes(), |(_, sealed)| &sealed.bytes),
        ];
        let checksum = Fingerprint::of(FingerprintKind::Event, &parts);
        let [stream, identity] = names;
        Self { stream, identity, checksum, record, sealed }
    }

    /// Returns the record.
    ///
    /// # Errors
    ///
    /// When it is encrypted and was read without keys.
    pub(super) fn into_record(self) -> Result<Record, LogError> {
        if self.sealed.is_some() && self.record.json.is_empty() {
            let file = "the log".into();
            let problem = "it is encrypted, and has no keys".into();
            return Err(LogError::Keys { file, problem });
        }
        Ok(self.record)
    }

    /// Returns the end of a log whose last event this is.
    pub(super) const fn end(&self) -> LogTail {
        LogTail { position: self.record.position, checksum: self.checksum }
    }

    /// Returns the slot of its subject, if it is encrypted.
    pub(super) fn slot(&self) -> Option<u32> {
        self.sealed.as_ref().map(|(slot, _)| *slot)
    }

    /// Returns true if the secret of its subject is destroyed.
    pub(super) fn is_erased(&self, keys: Option<&LogKeys>) -> Result<bool, LogError> {
        keys.zip(self.slot()).map_or(Ok(false), |(keys, slot)| keys.subjects.is_erased(slot))
    }

    /// Returns the bytes of its JSON, which it may have only in encrypted form.
    pub(super) fn bytes(&self) -> usize {
        self.sealed.as_ref().map_or(self.record.json.len(), |(_, sealed)| sealed.bytes.len())
    }

    /// Returns its entries of the index.
    pub(super) fn entries(&self) -> [IndexEntry; 2] {
        let position = self.record.position.get().cast_signed();
        [self.stream, self.identity].map(|name| (name.half(), position))
    }

    /// Sets the parameters of [`INSERT`], from the number `first` on.
    fn bind(&self, statement: &mut Statement<'_>, first: usize) -> rusqlite::Result<()> {
        let Record { position, epoch, version, json } = &self.record;
        let number = |number: u64| ValueRef::Integer(number.cast_signed());
        let [content, key, nonce, slot] = match &self.sealed {
            Some((slot, Ciphertext { key, nonce, bytes })) => [
                ValueRef::Blob(bytes),
                number((*key).into()),
                ValueRef::Blob(nonce),
                number((*slot).into()),
            ],
            None => {
                [ValueRef::Text(json.as_bytes()), ValueRef::Null, ValueRef::Null, ValueRef::Null]
            }
        };
        let values = [
            number(position.get()),
            ValueRef::Blob(self.checksum.bytes()),
            number(epoch.get()),
            number(*version),
            ValueRef::Blob(self.stream.bytes()),
            ValueRef::Blob(self.identity.bytes()),
            content,
            key,
            nonce,
            slot,
        ];
        (first..)
            .zip(values)
            .try_for_each(|(parameter, value)| statement.raw_bind_parameter(parameter, value))
    }

    /// Reads a row. Returns None if its checksum does not match.
    /// `previous` is the checksum of the event before.
    fn from_row(
        row: &Row<'_>,
        position: u64,
        previous: Fingerprint,
        keys: Option<&LogKeys>,
    ) -> Result<Option<Self>, LogError> {
        let number = |column| row.get(column).map(i64::cast_unsigned);
        let sealed = match (row.get(7)?, row.get(8)?, row.get(9)?) {
            (None, None, None) => None,
            (Some(key), Some(nonce), Some(slot)) => {
                Some((slot, Ciphertext { key, nonce, bytes: row.get(6)? }))
            }
            _ => return Ok(None),
        };
        let json = match (&sealed, keys) {
            (None, None) => Some(row.get(6)?),
            // Anybody could have written it: checksums need no key.
            (None, Some(_)) => return Ok(None),
            (Some(_), None) => Some(String::new()),
            (Some((slot, sealed)), Some(keys)) => keys.open_event(position, *slot, sealed)?,
        };
        let unfit_keys = keys.filter(|_| json.is_none());
        let json = json.unwrap_or_default();
        let epoch = Epoch::new(number(2)?);
        let version = number(3)?;
        let record = Record { position: Position::new(position), epoch, version, json };
        let event = Self::new(record, [row.get(4)?, row.get(5)?], previous, sealed);
        if event.checksum != row.get(1)? {
            return Ok(None);
        }
        let Some((keys, slot)) = unfit_keys.zip(event.slot()) else { return Ok(Some(event)) };
        let secrets = keys.subjects.file().display();
        let detail = format!("it {UNDECRYPTABLE} with the secret in slot {slot} of {secrets}");
        Err(LogError::Damaged { position: event.record.position, detail })
    }
}

/// A failure ends the whole transaction. `OR FAIL` spares SQLite a journal for the statement alone.
const INSERT: [&str; 2] = statements!(
    "INSERT OR FAIL INTO events \
     (position, checksum, epoch, version, stream, identity, record, key, nonce, slot)",
    "(?,?,?,?,?,?,?,?,?,?)"
);

/// Inserts rows.
pub(super) fn insert(connection: &Connection, events: &[StoredEvent]) -> rusqlite::Result<()> {
    let bind =
        |statement: &mut Statement<'_>, first, event: &StoredEvent| event.bind(statement, first);
    insert_rows(connection, INSERT, events, bind)
}

const SELECT: &str = "SELECT \
    position, checksum, epoch, version, stream, identity, record, key, nonce, slot \
    FROM events WHERE position >= ?1 ORDER BY position";

/// Reads and checks the events after a position, in a log that ends at `head`. Returns at most
/// `most` events with 8 MiB of JSON together, but at least one. They end before a damaged event.
///
/// # Errors
///
/// When the first event is damaged, or the file cannot be read.
pub(super) fn read(
    connection: &Connection,
    after: Position,
    head: Position,
    most: usize,
    keys: Option<&LogKeys>,
) -> Result<Vec<StoredEvent>, LogError> {
    if head <= after || most == 0 {
        return Ok(Vec::new());
    }
    let mut statement = connection.prepare_cached(SELECT)?;
    let mut rows = statement.query([after.get().cast_signed()])?;
    let checksum = match after {
        Position::START => Fingerprint::default(),
        // The checksum of the next event includes that of the event before.
        _ => take(&mut rows, after, after.next(), |row| Ok(Some(row.get(1)?)))?,
    };
    read_rows(rows, LogTail { position: after, checksum }, head, most, keys)
}

/// Reads like [`read`] after an event whose checksum is known, so that its row may be damaged.
pub(super) fn read_after(
    connection: &Connection,
    after: LogTail,
    head: Position,
    most: usize,
    keys: Option<&LogKeys>,
) -> Result<Vec<StoredEvent>, LogError> {
    let mut statement = connection.prepare_cached(SELECT)?;
    let rows = statement.query([after.position.next().get().cast_signed()])?;
    read_rows(rows, after, head, most, keys)
}

fn read_rows(
    mut rows: Rows<'_>,
    after: LogTail,
    head: Position,
    most: usize,
    keys: Option<&LogKeys>,
) -> Result<Vec<StoredEvent>, LogError> {
    let LogTail { position: mut last, checksum: mut previous } = after;
    let mut events: Vec<StoredEvent> = Vec::new();
    let mut bytes = 0;
    while last < head && events.len() < most {
        let next = last.next();
        let read = |row: &Row<'_>| StoredEvent::from_row(row, next.get(), previous, keys);
        let event = match take(&mut rows, next, next, read) {
            Err(LogError::Damaged { .. }) if !events.is_empty() => break,
            event => event?,
        };
        bytes += event.bytes();
        if PAGE_BYTES < bytes && !events.is_empty() {
            break;
        }
        last = next;
        previous = event.checksum;
        events.push(event);
    }
    Ok(events)
}

/// Reads the next row, which must have this position. If the row is missing or damaged, the error
/// names the event `suspect`.
fn take<T>(
    rows: &mut Rows<'_>,
    position: Position,
    suspect: Position,
    read: impl FnOnce(&Row<'_>) -> Result<Option<T>, LogError>,
) -> Result<T, LogError> {
    let damaged = |detail: String| LogError::Damaged { position: suspect, detail };
    let found = rows.next().map_err(LogError::from).and_then(|row| {
        let Some(row) = row else { return Ok(None) };
        let is_it = row.get(0).map(i64::cast_unsigned)? == position.get();
        if is_it { read(row).map(Some) } else { Ok(None) }
    });
    match found {
        Ok(Some(Some(value))) => Ok(value),
        Ok(Some(None)) => Err(damaged("its checksum does not match".into())),
        Ok(None) => Err(damaged(format!("the file has no event {position}"))),
        Err(LogError::Corrupt { detail }) => Err(damaged(detail)),
        Err(error) => Err(error),
    }
}
