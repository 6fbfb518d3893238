//! Finds the keys of [erasable records](crate::log::erasable), and moves such records to other secrets.

use everview_core::Position;
use rusqlite::OptionalExtension as _;

use super::index::IndexColumn;
use super::point_in_time::MetadataSource;
use super::salvage::unless_damaged;
use super::{SourceLog, SqliteLog, event};
use crate::log::LogError;
use crate::log::erasable::{self, ErasableKey, ErasableRecord};

impl MetadataSource<'_> {
    /// Returns the secret of an event's stream, unless that is erased or there is no such event.
    fn secret_at(self, position: u64) -> Result<Option<[u8; 32]>, LogError> {
        let Some(keys) = self.keys else { return Ok(None) };
        let mut select = self.log.prepare_cached("SELECT slot FROM events WHERE position = ?1")?;
        let slot = select.query_row([position.cast_signed()], |row| row.get(0)).optional()?;
        slot.map_or(Ok(None), |slot| keys.subjects.get(slot))
    }

    pub(super) fn erasable_key(self, events: &[u64]) -> Result<ErasableKey, LogError> {
        if self.keys.is_none() {
            return Ok(ErasableKey::Plain);
        }
        let mut hasher = blake3::Hasher::new();
        for &position in events {
            let Some(secret) = self.secret_at(position)? else { return Ok(ErasableKey::Erased) };
            hasher.update(&secret);
        }
        Ok(ErasableKey::Derived(hasher.finalize().into()))
    }

    pub(super) fn open_erasable(self, record: &str) -> Result<Option<String>, LogError> {
        let Some(record) = ErasableRecord::parse(record) else { return Ok(None) };
        Ok(record.open(&self.erasable_key(&record.events)?))
    }

    /// Returns a record of a log with the same events, for the secrets of this one. Other records,
    /// and those that nobody can read, stay as they are.
    pub(super) fn reseal(
        self,
        record: String,
        from: MetadataSource<'_>,
    ) -> Result<String, LogError> {
        if let Some(ErasableRecord { events, .. }) = ErasableRecord::parse(&record)
            && let Some(text) = unless_damaged(from.open_erasable(&record))?.flatten()
        {
            return erasable::seal(&text, &events, &self.erasable_key(&events)?);
        }
        Ok(record)
    }
}

impl SqliteLog {
    pub(super) fn with_metadata<T>(
        &mut self,
        task: impl FnOnce(&Self, MetadataSource<'_>) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        self.look_up(|own, log| task(own, MetadataSource { log, keys: own.shared.keys.as_deref() }))
    }

    pub(super) fn seal_for_streams(
        &mut self,
        text: &str,
        streams: &[String],
        cause: Position,
    ) -> Result<String, LogError> {
        self.with_metadata(|log, source| {
            // A plain log names the streams too, since a restore may encrypt it.
            let mut found = Vec::from_iter((Position::START < cause).then_some(cause));
            for stream in streams {
                let name = log.shared.hide(event::stream_of(stream));
                found.extend(log.last(source.log, IndexColumn::Stream, name)?.map(|(at, _)| at));
            }
            let mut events = Vec::new();
            for position in found.into_iter().map(Position::get) {
                // A stream that was erased before has given no data.
                let is_readable = source.keys.is_none() || source.secret_at(position)?.is_some();
                events.extend((is_readable && !events.contains(&position)).then_some(position));
            }
            erasable::seal(text, &events, &source.erasable_key(&events)?)
        })
    }

    /// Returns a receipt or metadata record of a log that has moved here whole, for the secrets here.
    #[doc(hidden)]
    pub fn reseal(&mut self, record: String, from: &SourceLog) -> Result<String, LogError> {
        self.with_metadata(|_, own| own.reseal(record, from.metadata_records()))
    }
}
