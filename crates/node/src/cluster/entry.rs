//! The entries of the shared log, and their bytes. `docs/internals/formats.md` describes them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::log::{BatchRows, DroppedStream, LogError, LogKeys};

/// The first byte of everything in the store. A change to [`SharedLogEntry`] needs a new format.
const FORMAT: u8 = 1;

/// The first byte of an entry with [`EntryChange::Erasures`].
const ERASURES_FORMAT: u8 = 2;

/// The first byte of the entries that follow from a compaction. An earlier release has to stop at them, since it would
/// give out the slots of dropped streams, or write past the fence. All else keeps format 1, which every release reads.
const COMPACTION_FORMAT: u8 = 3;

/// The BLAKE3 hash of the bytes of an entry.
pub(super) type EntryHash = [u8; 32];

/// An entry of the shared log.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SharedLogEntry {
    /// The entry that its writer had read last. After another one, it has no effect.
    pub(super) previous: EntryHash,
    /// A random number, by which a writer knows its own entry from an equal one.
    pub(super) nonce: u64,
    pub(super) change: EntryChange,
}

/// The effect of an entry.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum EntryChange {
    /// Events, and receipts for commands.
    Group(BatchRows),
    /// A term begins. With a leader it is that node's lease, which its heartbeats renew.
    Term { lineage: u128, epoch: u64, leader: Option<String> },
    /// The secret in this slot is to be destroyed.
    Erasure(u32),
    /// The text of new definitions.
    Definitions(String),
    /// A failover as JSON, as earlier releases wrote it. Any other text has no effect.
    Incident(String),
    /// The secrets in these slots are to be destroyed together.
    Erasures(Vec<u32>),
    /// Only archives have the events of these streams. They keep their slots, so that they can be erased.
    DroppedStreams(Vec<DroppedStream>),
    /// A compacted log has replaced this one, which takes no more entries.
    Fence,
}

impl EntryChange {
    /// Returns the erasure of some slots, in the oldest format that can hold it.
    pub(crate) fn erasure(slots: Vec<u32>) -> Self {
        if let [slot] = slots[..] { Self::Erasure(slot) } else { Self::Erasures(slots) }
    }
}

/// Adds the format to bytes for the store, and encrypts them if the log has keys.
#[derive(Debug, Clone)]
pub(super) struct EntryCodec(pub(super) Option<Arc<LogKeys>>);

impl EntryCodec {
    /// Wraps bytes. Encrypted ones can be opened only with the same `place`.
    pub(super) fn wrap(&self, place: u64, bytes: &[u8]) -> Result<Vec<u8>, LogError> {
        Ok(match &self.0 {
            None => [&[FORMAT, 0], bytes].concat(),
            Some(keys) => [&[FORMAT, 1], &keys.seal_whole(place, bytes)?[..]].concat(),
        })
    }

    pub(super) fn open(&self, place: u64, bytes: &[u8]) -> Result<Vec<u8>, LogError> {
        let file = || "the shared log".to_owned();
        let refuse = |problem: &str| LogError::Keys { file: file(), problem: problem.into() };
        match (bytes, &self.0) {
            ([FORMAT..=COMPACTION_FORMAT, 0, plain @ ..], None) => Ok(plain.into()),
            ([FORMAT..=COMPACTION_FORMAT, 1, sealed @ ..], Some(keys)) => keys
                .open_whole(place, sealed)
                .or_else(|| keys.read_added().ok().and_then(|()| keys.open_whole(place, sealed)))
                .ok_or_else(|| refuse("these keys do not open it: give every node the same file")),
            ([FORMAT..=COMPACTION_FORMAT, 0, ..], _) => {
                Err(refuse("it is not encrypted: leave out --log-keys"))
            }
            ([FORMAT..=COMPACTION_FORMAT, 1, ..], _) => {
                Err(refuse("it is encrypted: name its keys with --log-keys"))
            }
            ([found @ (4..), 0 | 1, ..], _) => Err(LogError::Format {
                file: file(),
                found: (*found).into(),
                newest: COMPACTION_FORMAT.into(),
            }),
            _ => Err(LogError::Foreign { file: file() }),
        }
    }
}

impl SharedLogEntry {
    /// Returns the bytes of the entry with this number.
    pub(super) fn write(&self, number: u64, codec: &EntryCodec) -> Result<Vec<u8>, LogError> {
        let mut bytes = encode(self)?;
        bytes.extend(hash(&bytes));
        let mut wrapped = codec.wrap(number, &bytes)?;
        wrapped[0] = match self.change {
            EntryChange::Erasures(_) => ERASURES_FORMAT,
            EntryChange::DroppedStreams(_) | EntryChange::Fence => COMPACTION_FORMAT,
            _ => FORMAT,
        };
        Ok(wrapped)
    }

    /// Reads the entry with this number.
    pub(super) fn read(number: u64, bytes: &[u8], codec: &EntryCodec) -> Result<Self, LogError> {
        let bytes = codec.open(number, bytes)?;
        let whole = bytes.split_last_chunk().filter(|(entry, sum)| hash(entry) == **sum);
        whole.and_then(|(entry, _)| postcard::from_bytes(entry).ok()).ok_or_else(|| {
            LogError::Corrupt { detail: format!("entry {number} of the shared log cannot be read") }
        })
    }
}

/// Reads an entry. Returns none for the bytes of another program: those that do not begin like an
/// entry, and unreadable ones whose number an operator has put into `skipped`.
pub(super) fn read_or_skip(
    number: u64,
    bytes: &[u8],
    codec: &EntryCodec,
    skipped: &[u64],
) -> Result<Option<SharedLogEntry>, LogError> {
    match SharedLogEntry::read(number, bytes, codec) {
        Err(LogError::Foreign { .. }) => Ok(None),
        Err(_) if skipped.contains(&number) => Ok(None),
        read => read.map(Some),
    }
}

pub(super) fn encode(value: &impl Serialize) -> Result<Vec<u8>, LogError> {
    postcard::to_vec(value).map_err(|error| LogError::Other(error.to_string().into()))
}

pub(super) fn hash(bytes: &[u8]) -> EntryHash {
    blake3::hash(bytes).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn term() -> Vec<u8> {
        let change = EntryChange::Term { lineage: 300, epoch: 2, leader: Some("A".into()) };
        SharedLogEntry { previous: [9; 32], nonce: 7, change }.write(1, &EntryCodec(None)).unwrap()
    }

    #[test]
    fn an_entry_has_the_bytes_of_format_1() {
        let entry = [&[9; 32][..], &[7, 1, 0xac, 2, 2, 1, 1, b'A']].concat();

        assert_eq!(term(), [&[1, 0][..], &entry, &hash(&entry)].concat());
    }

    #[test]
    fn every_changed_or_missing_byte_is_noticed() {
        let read = |bytes: &[u8]| SharedLogEntry::read(1, bytes, &EntryCodec(None));
        assert!(read(&term()).is_ok());
        for at in 0..term().len() {
            let mut changed = term();
            changed[at] ^= 1;
            assert!(read(&changed).is_err() && read(&term()[..at]).is_err(), "{at}");
        }
        assert!(matches!(read(&[4, 0]), Err(LogError::Format { found: 4, .. })));
    }

    #[test]
    fn the_entries_of_a_compaction_have_format_3() {
        for change in [vec![7], [&[6, 1][..], &[8; 16], &[0xac, 2]].concat()] {
            let entry = [&[9; 32][..], &[7], &change].concat();
            let bytes = [&[3, 0][..], &entry, &hash(&entry)].concat();

            let read = SharedLogEntry::read(1, &bytes, &EntryCodec(None)).unwrap();

            assert_eq!(read.write(1, &EntryCodec(None)).unwrap(), bytes);
        }
    }

    #[test]
    fn only_an_erasure_of_several_streams_has_format_2() {
        let write = |slots: &[u32]| {
            let entry = SharedLogEntry {
                previous: [9; 32],
                nonce: 7,
                change: EntryChange::erasure(slots.into()),
            };
            let bytes = entry.write(1, &EntryCodec(None)).unwrap();
            [&bytes[..1], &bytes[35..bytes.len() - 32]].concat()
        };

        assert_eq!(write(&[8]), [1, 2, 8]);
        assert_eq!(write(&[8, 300]), [2, 5, 2, 8, 0xac, 2]);
    }
}
