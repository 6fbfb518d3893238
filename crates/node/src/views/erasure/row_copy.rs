//! Makes the views after an erasure from the present rows, in a time that follows the rows and not the log.
//!
//! 1. Read the erased streams, and fold them alone into the [local](is_local) views.
//! 2. Read some events near them, to find the layouts that other streams have too.
//! 3. Fold the log again for the views that are not local and read one of their types.
//! 4. Copy the rows ([`ErasedCopy`]).
//! 5. Take over the event index with the streams' new names, and the snapshots from before them.
//!
//! This is only a shortcut. If it is given up for any reason, the whole log is folded instead.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Engine, ErasedCopy, EventParser, Position};

use super::ErasurePlan;
use super::erased_views::STEP_EVENTS;
use crate::feed::uniform;
use crate::log::{LogReader, Record, erased_json, erased_name};
use crate::views::event_index::IndexCopy;
use crate::views::replay_engine::{ReplayEngine, ReplayPurpose, has_more_failures};
use crate::views::{LogEngine, ViewArchive, is_local, snapshot};

/// The length of a log that is folded in a moment, which also keeps its past in memory.
const SHORT_LOG: u64 = if cfg!(test) { 64 } else { 4_096 };

/// The number of successive events that are folded in the time of one event alone, roughly.
const SINGLE_EVENT_COST: usize = 16;

/// The maximum number of events that are undone so that the copy begins at the cursor of reactions.
const MAX_REWOUND: u64 = 1 << 16;

/// The pages of events that are searched for a layout on each side of its event, and in all.
const NEAR_PAGES: u64 = 4;
const MAX_SEARCHED_PAGES: usize = 32;

/// A copy, and how far it is.
pub(super) struct RowCopy {
    rows: ErasedCopy,
    index: IndexCopy,
    stage: CopyStage,
    /// The streams that are left to read, each with its slot and the position that was read last.
    unread: Vec<(String, u32, Position)>,
    /// The number of further events of the streams after which folding the whole log is quicker.
    events_left: u64,
    /// The versions of the streams, by their new names.
    versions: BTreeMap<String, u64>,
    /// The position up to which the erasure changes no event.
    unchanged: Position,
}

enum CopyStage {
    Streams,
    /// Has the numbers of the pages that were searched.
    Layouts(BTreeSet<u64>),
    Refolding(Box<ReplayEngine>),
    Rows,
    Files,
}

impl RowCopy {
    /// Begins a copy at the head, or at the cursor of reactions, which need the events after it.
    pub(super) fn begin(
        original: &mut Engine,
        archive: &ViewArchive,
        plan: &ErasurePlan,
        cursor: Option<Position>,
    ) -> Option<Self> {
        let head = original.head();
        let position = cursor.map_or(head, |cursor| cursor.min(head));
        if archive.keeps_all
            || position.get() <= SHORT_LOG
            || position.get() + MAX_REWOUND < head.get()
        {
            return None;
        }
        // The fork shares the rows, and stays as it is while the original goes on.
        let mut source = original.forward_fork();
        source.rewind(position);
        if source.head() != position || source.position() != position {
            return None;
        }
        let mut local = source.definitions().tables();
        local.views.retain(|(name, _)| is_local(&source, name));
        let unread = plan.slots.iter().map(|(name, slot)| (name.clone(), *slot, Position::START));
        let names = plan.slots.iter().map(|(name, slot)| (name.clone(), erased_name(*slot)));
        Some(Self {
            rows: ErasedCopy::new(source, local).ok()?,
            index: IndexCopy::new(&archive.event_index, names.collect()),
            stage: CopyStage::Streams,
            unread: unread.collect(),
            events_left: position.get() / SINGLE_EVENT_COST as u64,
            versions: BTreeMap::new(),
            unchanged: position,
        })
    }

    /// Takes a step in filling an engine and its archive. Returns true after the last step, and none
    /// if the copy is given up.
    pub(super) fn step(
        &mut self,
        engine: &mut Engine,
        archive: &mut ViewArchive,
        present: &mut ViewArchive,
    ) -> Option<bool> {
        let source = &self.rows.source;
        let bytes = engine.memory_budget().unwrap_or(u64::MAX);
        match &mut self.stage {
            CopyStage::Streams if self.unread.is_empty() => {
                self.stage = CopyStage::Layouts(BTreeSet::new());
            }
            CopyStage::Streams => self.read_stream(&mut *present.log)?,
            CopyStage::Layouts(searched) => {
                if !search_layouts(&mut self.rows, searched, &mut *archive.log)? {
                    self.begin_refolding(engine, bytes, archive)?;
                }
            }
            CopyStage::Refolding(replay) => {
                replay.limit(bytes);
                if replay.step(source, source.head(), archive).ok()? {
                    let refolded = replay.engine().filter(|it| it.failed_definition().is_none())?;
                    self.rows.refolded = std::mem::take(refolded);
                    self.begin_rows(engine)?;
                }
            }
            CopyStage::Rows => {
                if self.rows.step(engine) {
                    self.stage = CopyStage::Files;
                }
                let taken = engine.views_bytes() + self.rows.refolded.views_bytes();
                if bytes < taken || has_more_failures(engine, &self.rows.source) {
                    return None;
                }
            }
            CopyStage::Files => {
                if self.index.step(&present.event_index, &mut archive.event_index) {
                    let label = snapshot::label(source, source.definitions());
                    let snapshots = present.snapshots.list(&label).into_iter();
                    for (position, _) in snapshots.filter(|(at, _)| *at <= self.unchanged) {
                        archive.snapshots.link(&present.snapshots, &label, position);
                    }
                    return Some(true);
                }
            }
        }
        Some(false)
    }

    fn read_stream(&mut self, log: &mut dyn LogReader) -> Option<()> {
        let (stream, slot, after) = self.unread.pop()?;
        let records = log.stream(&stream, after, STEP_EVENTS / SINGLE_EVENT_COST).ok()?;
        self.events_left = self.events_left.checked_sub(records.len() as u64)?;
        self.unread.extend(records.last().map(|last| (stream.clone(), slot, last.position)));
        for record in records {
            let position = record.position;
            self.index.note_event(position);
            if self.rows.source.head() < position {
                continue;
            }
            // Another node may have committed the erasure, and then the recorded event is gone.
            let event = record.event().ok().filter(|event| event.subject == stream)?;
            self.unchanged = self.unchanged.min(position.previous());
            self.versions.insert(erased_name(slot), record.version);
            self.rows.note_erased(position, &event, &uniform(&record.json));
            let json = erased_json(position.get(), slot, &event.event_type, event.time);
            fold_alone(&mut self.rows.erased, &erased_name(slot), Record { json, ..record })?;
            fold_alone(&mut self.rows.recorded, &stream, record)?;
        }
        Some(())
    }

    fn begin_refolding(
        &mut self,
        engine: &mut Engine,
        bytes: u64,
        archive: &ViewArchive,
    ) -> Option<()> {
        let refolded = self.rows.views_to_refold();
        if refolded.is_empty() {
            return self.begin_rows(engine);
        }
        let source = &self.rows.source;
        let mut tables = source.definitions().tables();
        if tables.views.iter().all(|(name, _)| refolded.contains(name)) {
            return None;
        }
        tables.views.retain(|(name, _)| refolded.contains(name));
        let purpose = ReplayPurpose::DryRun;
        let mut replay =
            ReplayEngine::new(source, &tables, purpose, Position::START, bytes, archive).ok()?;
        replay.pace = STEP_EVENTS;
        self.stage = CopyStage::Refolding(replay.into());
        Some(())
    }

    fn begin_rows(&mut self, engine: &mut Engine) -> Option<()> {
        self.stage = CopyStage::Rows;
        self.rows.begin(engine, &self.versions).ok()
    }
}

/// Folds an event at its position, into an engine that lacks the events of other streams.
fn fold_alone(engine: &mut Engine, stream: &str, record: Record) -> Option<()> {
    engine.skip_to(record.position.previous(), stream, record.version.saturating_sub(1));
    let mut folded = LogEngine::new(std::mem::take(engine));
    folded.take_records(&[record]).ok()?;
    *engine = folded.engine;
    Some(())
}

/// Reads a page of the erased log near an event with a unique layout. Returns false if none is left.
fn search_layouts(
    rows: &mut ErasedCopy,
    searched: &mut BTreeSet<u64>,
    log: &mut dyn LogReader,
) -> Option<bool> {
    let pages = rows.unique_layouts().map(|position| position.get() / STEP_EVENTS as u64);
    let next = pages
        .flat_map(|page| page.saturating_sub(NEAR_PAGES)..=page + NEAR_PAGES)
        .find(|page| searched.len() < MAX_SEARCHED_PAGES && searched.insert(*page));
    let Some(page) = next else { return Some(false) };
    let mut parser = EventParser::default();
    for Record { json, .. } in
        log.read(Position::new(page * STEP_EVENTS as u64), STEP_EVENTS).ok()?
    {
        rows.note_other(&parser.parse(&json).ok()?, &uniform(&json));
    }
    Some(true)
}
