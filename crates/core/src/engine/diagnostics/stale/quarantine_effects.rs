//! Notes what quarantined events would do: when they are refused, and after a snapshot or a table
//! dump.

use alloc::vec;
use alloc::vec::Vec;

use crate::engine::snapshot::blob::{BlobReader, BlobWriter};
use crate::engine::{FoldStrategy, RestoreError, SqlInterpreter, ViewSet, ViewState};
use crate::log::EventBlock;
use crate::log::rows::ROW_STREAM;
use crate::projection::{EventScope, QuarantinedEvent};
use crate::table::{QuarantineEffect, QuarantineEffects};
use crate::value::cell::{Cell, Dictionary};
use crate::{Log, Position};

impl ViewSet {
    /// Notes an event of the present batch that a view has set aside.
    pub(in crate::engine) fn hold(
        &mut self,
        index: usize,
        position: Position,
        log: &Log,
        block: &EventBlock,
    ) {
        let Self { all, kinds, upcasters, paths, dictionary, batch, .. } = self;
        let view = &mut all[index];
        let stream = stream_cell(log.stream_at(position), dictionary);
        let held = |plan| QuarantinedEvent { position, stream, plan };
        let number = batch.events.partition_point(|event| event.position < position);
        if log.later_events.binary_search(&position).is_ok() {
            view.hold(self.interpreter, held(None), None);
        } else if let Some((event_type, ..)) =
            batch.upcast_failures.iter().find(|(_, at, _)| *at == position)
        {
            for end in upcasters.ends(event_type) {
                if let Some(plan) = view.clauses(end) {
                    view.hold(self.interpreter, held(Some(plan)), None);
                }
            }
        } else if log.stream_at(position) == Some(ROW_STREAM) {
            view.hold_any_row(position);
        } else if let (events, values) = batch.open(block)
            && let Some(event) = events.get(number)
        {
            let mut values = EventScope { event, values, paths, log, dictionary };
            view.hold(self.interpreter, held(kinds.clauses(event.kind, index)), Some(&mut values));
        }
    }

    /// Assumes the worst of the quarantined events of a snapshot, which has only their keys.
    pub(in crate::engine) fn hold_restored(&mut self, log: &Log) {
        for view in &mut self.all {
            let mut event = |position, stream| QuarantinedEvent {
                position,
                stream: stream_cell(stream, &mut self.dictionary),
                plan: None,
            };
            let blocked: Vec<_> = view.table.blocked.iter().collect();
            for &(position, key) in &blocked {
                if let FoldStrategy::Declared(declared) = &view.fold {
                    let key = view.table.key(key).to_vec();
                    declared.record_key_effect(event(position, None), &key, None, &mut view.table);
                } else if view.quarantine.has(position) {
                    view.hold(self.interpreter, event(position, Some(log.subject_name(key))), None);
                }
            }
            for position in view.quarantine.refused(self.kept) {
                if blocked.binary_search_by_key(&position, |(first, _)| *first).is_err() {
                    view.hold(
                        self.interpreter,
                        event(position, log.earlier_stream_at(position)),
                        None,
                    );
                }
            }
        }
    }
}

fn stream_cell(stream: Option<&str>, dictionary: &mut Dictionary) -> Cell {
    stream.map_or(Cell::UNREADABLE, |stream| dictionary.text(stream))
}

impl ViewState {
    /// Notes a row event, which no clause describes.
    fn hold_any_row(&mut self, position: Position) {
        let table = &mut self.table;
        let key = vec![Cell::UNREADABLE; table.key_width()];
        let cells = vec![Some(Cell::UNREADABLE); table.columns.len()];
        let event = QuarantinedEvent { position, stream: Cell::UNREADABLE, plan: None };
        let effect = QuarantineEffect { cells, may_write: true, may_delete: true };
        table.note_quarantined(&key);
        table.quarantine_effects.put(&event.name(&key), position, effect);
    }

    fn hold(
        &mut self,
        interpreter: Option<&SqlInterpreter>,
        event: QuarantinedEvent,
        values: Option<&mut EventScope<'_>>,
    ) {
        let table = &mut self.table;
        if let (FoldStrategy::Declared(declared), Some(interpreter)) = (&self.fold, interpreter) {
            return (interpreter.hold)(declared, event, values, table);
        }
        // Such a view has the event's stream among its candidates, and may change other rows too.
        let is_open = table.key_width() == 1
            && matches!(&self.fold, FoldStrategy::Projector(it) if it.writes_any_row());
        let part =
            |name| if name == "subject" && !is_open { event.stream } else { Cell::UNREADABLE };
        let key: Vec<Cell> = table.columns[..table.key_width()].iter().map(part).collect();
        let mut cells = vec![None; key.len()];
        cells.resize(table.columns.len(), Some(Cell::UNREADABLE));
        let effect = QuarantineEffect { cells, may_write: true, may_delete: true };
        table.note_quarantined(&key);
        table.quarantine_effects.put(&event.name(&key), event.position, effect);
    }
}

impl QuarantineEffects {
    /// Writes the latest effects for a table dump.
    pub(in crate::engine) fn write(&self, out: &mut BlobWriter, dictionary: &Dictionary) {
        let cell = |out: &mut BlobWriter, cell: &Cell| {
            let known = (*cell != Cell::UNREADABLE).then(|| dictionary.value(*cell));
            out.list(known.iter(), BlobWriter::value);
        };
        out.list(self.keys.iter(), |out, held| {
            let (_, effect) = &held.effects[held.effects.len() - 1];
            out.number(held.first().get());
            out.list(held.name.iter(), cell);
            out.list(effect.cells.iter(), |out, written| out.list(written.iter(), cell));
            out.short(effect.may_write.into());
            out.short(effect.may_delete.into());
        });
    }

    pub(in crate::engine) fn read(
        blob: &mut BlobReader<'_, RestoreError>,
        dictionary: &mut Dictionary,
    ) -> Result<Self, RestoreError> {
        let mut cell = |blob: &mut BlobReader<'_, RestoreError>| {
            Ok(blob
                .list(BlobReader::value)?
                .pop()
                .map_or(Cell::UNREADABLE, |it| dictionary.cell(&it)))
        };
        let mut held = Self::default();
        blob.list(|blob| {
            let first = Position::new(blob.number()?);
            let name = blob.list(&mut cell)?;
            let effect = QuarantineEffect {
                cells: blob.list(|blob| Ok(blob.list(&mut cell)?.pop()))?,
                may_write: blob.short()? == 1,
                may_delete: blob.short()? == 1,
            };
            held.put(&name, first, effect);
            Ok(())
        })?;
        Ok(held)
    }

    /// Returns true if keys and rows have these widths.
    pub(in crate::engine) fn fits(&self, key_width: usize, width: usize) -> bool {
        self.keys.iter().all(|held| {
            held.name.len() == key_width + 1
                && held.effects.iter().all(|(_, effect)| effect.cells.len() == width)
        })
    }
}
