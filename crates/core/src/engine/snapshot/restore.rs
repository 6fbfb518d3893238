//! Reads a snapshot into a new engine, and checks it.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::blob::BlobReader;
use super::corrections::ResultCorrection;
use super::{FIRST_VERSION, MAGIC, RestoreError, VERSION, outdated, packed, receipts};
use crate::engine::{Engine, FoldStrategy, Quarantine, Timeline, ViewSet, ViewState};
use crate::log::{DedupWindow, EventKey, Log};
use crate::table::{EventTimeClock, RetentionMoment, RetentionQueue};
use crate::{Digest, Epoch, Position};

/// The highest position that is accepted. It is far below the point where counting on would
/// overflow.
const MAX_POSITION: u64 = 1 << 53;

/// The table views of a snapshot, before the derived views are computed.
struct RestoredTables {
    engine: Engine,
    /// The digest that all views should have.
    digest: Digest,
    /// The corrections of later releases that its rows lack.
    lacking: Vec<ResultCorrection>,
}

impl RestoredTables {
    fn finish(self) -> Result<Engine, RestoreError> {
        let Self { mut engine, digest, lacking } = self;
        engine.views.hold_restored(&engine.log);
        engine.views.budget.events = engine.head().get();
        engine.views.settle();
        let found = engine.digest();
        // The digest includes derived views, which earlier rules or another budget may have changed.
        let may_differ =
            |view: &ViewState| view.failure.is_some() || !lacking.is_empty() && view.is_derived();
        if found != digest && !engine.views.all.iter().any(may_differ) {
            return Err(RestoreError::Digest { expected: digest, found });
        }
        engine.mark_outdated(&lacking);
        Ok(engine)
    }
}

impl Engine {
    /// Returns an engine with the same views and the state of a snapshot.
    pub(super) fn resumed(&self, bytes: &[u8]) -> Result<Self, RestoreError> {
        let (version, content) = self.unpack_snapshot(bytes)?;
        let mut blob = BlobReader::new(&content);
        let mut tables = self.restore_tables(&mut blob)?;
        let events = if version >= 3 { tables.engine.restore_commands(&mut blob)? } else { &[] };
        blob.end()?;
        tables.finish()?.corrected(events)
    }

    /// Returns an engine with the rows of a node's snapshot. That has neither receipts nor events, so a page need not
    /// download the code that reads them.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::resume`], and with a position and a digest those of [`Engine::resume_at`].
    #[doc(hidden)]
    pub fn with_rows_of(
        &self,
        bytes: &[u8],
        expected: Option<(Position, Digest)>,
    ) -> Result<Self, RestoreError> {
        let (_, content) = self.unpack_snapshot(bytes)?;
        let engine = self.restore_tables(&mut BlobReader::new(&content))?.finish()?;
        if let Some((position, digest)) = expected {
            engine.check_at(position, digest)?;
        }
        Ok(engine)
    }

    pub(super) fn check_at(&self, position: Position, digest: Digest) -> Result<(), RestoreError> {
        if self.head() != position {
            return Err(RestoreError::Position { expected: position, found: self.head() });
        }
        if self.digest() != digest {
            return Err(RestoreError::Digest { expected: digest, found: self.digest() });
        }
        Ok(())
    }

    fn unpack_snapshot(&self, bytes: &[u8]) -> Result<(u64, Vec<u8>), RestoreError> {
        Ok(packed::unpack(bytes, MAGIC, FIRST_VERSION..=VERSION, self.limits.input_bytes)?)
    }

    fn restore_tables(
        &self,
        blob: &mut BlobReader<'_, RestoreError>,
    ) -> Result<RestoredTables, RestoreError> {
        let head = Position::new(blob.number()?);
        let epoch = Epoch::new(blob.number()?);
        let digest = Digest::from_u128(u128::from_le_bytes(blob.array()?));
        let streams = blob.list(|blob| Ok((blob.text()?.to_string(), blob.number()?)))?;
        let events = streams.iter().try_fold(0_u64, |sum, (_, version)| sum.checked_add(*version));
        if events != Some(head.get()) || head.get() > MAX_POSITION {
            return Err(blob.damaged("streams with more or fewer events than the log"));
        }
        let mut sequences = blob.list(|blob| Ok((blob.text()?.to_string(), blob.option()?)))?;
        let mut lacking = outdated::take_marks(&mut sequences, head);
        lacking.retain(|correction| self.needs(*correction));
        let mut seen = DedupWindow::new(self.limits.duplicate_window);
        blob.list(|blob| {
            let key = EventKey::of(u128::from_le_bytes(blob.array()?));
            if seen.add(key) { Ok(()) } else { Err(blob.damaged("an event that was seen twice")) }
        })?;
        let mut engine = self.emptied()?;
        engine.log = Log::resumed(head, epoch, seen, streams, sequences);
        engine.timeline = Timeline::new(head);
        engine.views.retention_sweep.restore(head, EventTimeClock::from_micros(blob.signed()?));
        let restored = blob.list(|blob| engine.restore_view(blob))?;
        engine.check_restored(&restored)?;
        Ok(RestoredTables { engine, digest, lacking })
    }

    /// Reads the receipts and the events from which commands are decided. Returns the events.
    fn restore_commands<'a>(
        &mut self,
        blob: &mut BlobReader<'a, RestoreError>,
    ) -> Result<&'a [u8], RestoreError> {
        for receipt in blob.list(receipts::read)? {
            self.log.keep_receipt(receipt);
        }
        let events = blob.sized()?;
        if !events.is_empty() {
            let taken = self.log.set_earlier(events, self.limits.input_bytes);
            taken.map_err(|_| blob.damaged("events that do not lead to the views"))?;
        }
        Ok(events)
    }

    /// Returns an error if a view is missing in the snapshot.
    pub(super) fn check_restored(&self, restored: &[usize]) -> Result<(), RestoreError> {
        for (index, view) in self.views.all.iter().enumerate() {
            if !matches!(view.fold, FoldStrategy::Query { .. }) && !restored.contains(&index) {
                let expected = view.table.columns.join(", ");
                let view = view.name.clone();
                return Err(RestoreError::OtherViews { view, expected, found: "none".into() });
            }
        }
        Ok(())
    }

    /// Reads the next view into its table, and returns the index of the view.
    fn restore_view(
        &mut self,
        blob: &mut BlobReader<'_, RestoreError>,
    ) -> Result<usize, RestoreError> {
        let name = blob.text()?.to_string();
        let columns = blob.list(|blob| Ok(blob.text()?.to_string()))?;
        let ViewSet { all, dictionary, .. } = &mut self.views;
        let index = all.iter().position(|view| view.name == name);
        let expected = index.map(|index| &all[index].table.columns);
        let (Some(index), true) = (index, expected.is_some_and(|expected| **expected == *columns))
        else {
            let expected = expected.map_or("none".into(), |expected| expected.join(", "));
            let found = columns.join(", ");
            return Err(RestoreError::OtherViews { view: name, expected, found });
        };
        let has_declared_keys = all[index].has_declared_keys();
        let ViewState { table, quarantine, .. } = &mut all[index];
        let key_width = table.key_width();
        let width = columns.len();
        let mut cells = |blob: &mut BlobReader<'_, RestoreError>, expected: usize| {
            let cells = blob.list(|blob| Ok(dictionary.cell(&blob.value()?)))?;
            let fits = cells.len() == expected;
            if fits { Ok(cells) } else { Err(blob.damaged("a row of another width")) }
        };
        let rows = blob.list(|blob| {
            let key = cells(blob, key_width)?;
            let row = cells(blob, width)?;
            let slot = table.slot(&key);
            table.put(slot, Some(&row), &mut |_| {});
            Ok(slot)
        })?;
        let head = self.log.head();
        let position = |blob: &mut BlobReader<'_, RestoreError>| match Position::new(blob.number()?)
        {
            position if position <= head => Ok(position),
            _ => Err(blob.damaged("a position beyond the head")),
        };
        let limits = (blob.option()?.map(u64::cast_signed), blob.option()?);
        if table.retention.as_ref().map_or((None, None), RetentionQueue::limits) != limits {
            return Err(RestoreError::OtherRetention { view: name });
        }
        blob.list(|blob| {
            let index = usize::try_from(blob.number()?).unwrap_or(usize::MAX);
            let position = position(blob)?;
            let clock = EventTimeClock::from_micros(blob.signed()?);
            let slot = rows.get(index).ok_or_else(|| blob.damaged("a row that is not there"))?;
            if let Some(retention) = &mut table.retention {
                retention.begin(RetentionMoment { position, clock });
                retention.touch(*slot, true);
            }
            Ok(())
        })?;
        if table.retention.as_ref().is_some_and(|kept| kept.present() != rows.len() as u64) {
            return Err(blob.damaged("a row that is not in line"));
        }
        let streams = u32::try_from(self.log.streams().count()).unwrap_or(u32::MAX);
        blob.list(|blob| {
            let first = position(blob)?;
            let key = if has_declared_keys {
                table.slot(&cells(blob, key_width)?)
            } else {
                let stream = u32::try_from(blob.number()?).ok().filter(|code| *code < streams);
                stream.ok_or_else(|| blob.damaged("a stream that is not there"))?
            };
            table.blocked.add(key, first);
            Ok(())
        })?;
        *quarantine = Quarantine::read(blob, &name, head)?;
        Ok(index)
    }
}
