//! All that the views have on disk: the log, its event index, and snapshots.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use everview_cluster::History;
use everview_core::{AtTime, Engine, Log, Position, Rng};
use everview_sync::wire::Merger;

use super::SourceMarks;
use super::cache::CacheFolder;
use super::event_index::{self, EventIndex, StreamBlock};
use super::{FoldError, MemoryBudget, PastError, PointInTime, ReactionMemory, SpillSettings};
use crate::log::{LogError, LogKeys, LogReader, is_insert, last_insert};

/// The folders in the data folder, and the one snapshot of earlier releases.
const SNAPSHOTS: &str = "views.snapshots";
const EVENT_INDEX: &str = "views.outline";
const EARLIER: [&str; 2] = ["views.snapshot", "views.new"];

/// The folder with the files of erasures that are being prepared.
const ERASURES: &str = "views.erasures";

/// A sample of the log has this many runs of so many events.
const SAMPLE: (u64, usize) = (1_000, 16);

/// The number of events that are counted in the event index in the time of one lookup in the log, roughly.
const LOOKUP_COST: u64 = 200;

/// The past of the views, as far as their engine has forgotten it.
#[derive(Debug)]
pub(crate) struct ViewArchive {
    pub(crate) log: Box<dyn LogReader>,
    /// Further readers, each for a thread that reads ahead when much is to be folded.
    pub(crate) ahead: Vec<Box<dyn LogReader>>,
    /// The end of the log when the node started.
    pub(super) head: Position,
    pub(super) snapshots: CacheFolder,
    pub(super) event_index: EventIndex,
    pub(super) budget: MemoryBudget,
    pub(super) reaction_memory: ReactionMemory,
    pub(crate) source: SourceMarks,
    pub(super) spilling: SpillSettings,
    /// True if the engine never forgets, and there are no snapshots.
    pub(super) keeps_all: bool,
}

impl ViewArchive {
    /// Creates the archive of a log that has this history and ends at `head`. Without a data
    /// folder, the views keep all events in memory.
    pub(crate) fn new(
        log: Box<dyn LogReader>,
        history: &History,
        head: Position,
        folder: Option<&Path>,
        keys: Option<&Arc<LogKeys>>,
        budget: MemoryBudget,
    ) -> Self {
        let cache = |name| CacheFolder {
            path: folder.map(|folder| folder.join(name)),
            keys: keys.cloned(),
            history: history.clone(),
        };
        for file in folder.iter().flat_map(|folder| EARLIER.map(|name| folder.join(name))) {
            // Usually there is none.
            let _ = fs::remove_file(file);
        }
        if let Some(folder) = folder {
            remove_folder(&folder.join(ERASURES));
        }
        let snapshots = cache(SNAPSHOTS);
        let event_index = EventIndex::new(cache(EVENT_INDEX));
        event_index.folder.retain(&[event_index::LABEL], head);
        let spilling = SpillSettings { folder: snapshots.path.clone(), bytes: budget.whole() };
        let keeps_all = folder.is_none();
        let reaction_memory = ReactionMemory::new();
        Self {
            log,
            ahead: Vec::new(),
            head,
            snapshots,
            event_index,
            budget,
            reaction_memory,
            source: SourceMarks::default(),
            spilling,
            keeps_all,
        }
    }

    /// Returns an empty archive for the log as it will be after an erasure, in a folder of its own.
    pub(super) fn for_erasure(&self, log: Box<dyn LogReader>, number: u64) -> Self {
        let folder = self.folder().map(|folder| folder.join(ERASURES).join(number.to_string()));
        let history = History::default();
        let keys = self.snapshots.keys.as_ref();
        let archive =
            Self::new(log, &history, Position::START, folder.as_deref(), keys, self.budget);
        Self { spilling: self.spilling.clone(), keeps_all: self.keeps_all, ..archive }
    }

    /// Returns the folder that has its folders.
    pub(super) fn folder(&self) -> Option<PathBuf> {
        Some(self.snapshots.path.as_ref()?.parent()?.into())
    }

    /// Takes the event index and the snapshots of another archive, and leaves its own in that one's folder.
    pub(super) fn take_over(&mut self, mut other: Self, label: &str) {
        if let Some(replaced_folder) = other.folder().map(|folder| folder.join("replaced")) {
            self.snapshots.replace_files(&other.snapshots, label, &replaced_folder);
            self.event_index.folder.replace_files(
                &other.event_index.folder,
                event_index::LABEL,
                &replaced_folder,
            );
        }
        other.event_index.folder = self.event_index.folder.clone();
        self.event_index = other.event_index;
    }

    /// Makes the engine keep all events: a late one of another region may belong anywhere.
    pub(crate) fn keep_all(&mut self) {
        self.keeps_all = true;
        self.clear();
    }

    /// Removes all files.
    pub(super) fn clear(&mut self) {
        self.snapshots.retain(&[], Position::START);
        self.event_index.folder.retain(&[], Position::START);
        self.begin_at(Position::START);
    }

    /// Notes that the engine begins after a position.
    pub(super) fn begin_at(&mut self, position: Position) {
        self.event_index.begin_at(position);
    }

    /// Stores the latest events of the event index if they end at the position of a new snapshot, so that
    /// a start from there need not read them.
    pub(super) fn save_event_index(&self, position: Position) {
        self.event_index.save_open_block(position);
    }

    /// Labels later files with this history.
    pub(super) fn set_history(&mut self, history: History) {
        self.snapshots.history = history.clone();
        self.event_index.folder.history = history;
    }

    /// Takes the latest events into the event index.
    pub(super) fn follow(&mut self, window: &Log) -> Result<(), FoldError> {
        if self.keeps_all { Ok(()) } else { self.event_index.follow(window, &mut *self.log) }
    }

    /// Returns the position of a point, and for a time what was found there.
    pub(crate) fn find(
        &mut self,
        point: PointInTime,
        window: &Log,
    ) -> Result<(Position, Option<AtTime>), PastError> {
        let (PointInTime::Time(time), true) = (point, window.is_window()) else {
            return Ok(point.find(window)?);
        };
        let at = self.follow(window).and_then(|()| self.event_index.at_time(time, &mut *self.log));
        at.map(|at| (at.position, Some(at)))
            .map_err(|error| PastError::Unreachable(error.to_string()))
    }

    /// Returns a block of the streams of the whole log. The blocks are numbered from 0, and the last one
    /// ends at the head of the window. A stream may be in several.
    pub(crate) fn stream_block(
        &mut self,
        window: &Log,
        number: usize,
    ) -> Result<StreamBlock, FoldError> {
        if self.keeps_all {
            if 0 < number {
                return Err(FoldError::IndexRemoved);
            }
            let streams = window.streams().map(|(name, events)| (name.into(), events)).collect();
            return Ok(StreamBlock { streams, last: window.head() });
        }
        self.follow(window)?;
        self.event_index.stream_block(number, &mut *self.log)
    }

    /// Returns for each stream its version at the head of a window, and the position of its last event
    /// or a later one.
    pub(crate) fn versions(
        &mut self,
        window: &Log,
        names: &[Arc<str>],
    ) -> Result<Vec<(u64, Position)>, FoldError> {
        let head = window.head();
        let mut versions: Vec<_> = names.iter().map(|name| (window.version(name), head)).collect();
        let is_forgotten = |at: &usize| window.is_window() && versions[*at].0 == 0;
        let mut forgotten: Vec<usize> = (0..names.len()).filter(is_forgotten).collect();
        if forgotten.len() as u64 * LOOKUP_COST <= head.get() {
            // The event index can still count a stream whose last event is damaged.
            forgotten.retain(|&at| {
                look_up(&mut *self.log, &names[at], head).map(|found| versions[at] = found).is_err()
            });
        }
        if forgotten.is_empty() {
            return Ok(versions);
        }
        let places: HashMap<&str, usize> = forgotten.iter().map(|&at| (&*names[at], at)).collect();
        for number in 0.. {
            let StreamBlock { streams, last } = self.stream_block(window, number)?;
            for (name, events) in streams {
                if let Some(&at) = places.get(&*name) {
                    versions[at] = (versions[at].0 + events, last);
                }
            }
            if head <= last {
                break;
            }
        }
        Ok(versions)
    }

    /// Returns for streams of rows the numbers of their events before the last insert up to the head of a
    /// window. Each comes with the number of its events, roughly. A stream may be left out if the result is 0.
    pub(crate) fn events_before_inserts(
        &mut self,
        window: &Log,
        streams: Vec<(Arc<str>, u64)>,
    ) -> Result<HashMap<Arc<str>, u64>, FoldError> {
        let head = window.head();
        let mut found = HashMap::new();
        let mut forgotten = Vec::new();
        let mut forgotten_events = 0;
        for (name, version) in streams.into_iter().filter(|(_, version)| 1 < *version) {
            let first = window
                .stream_positions(&name)
                .filter_map(|position| window.get(position))
                .find(|event| event.version == 1 || is_insert(&name, event.event_type));
            if let Some(first) = first {
                found.extend((1 < first.version).then(|| (name, first.version - 1)));
            } else {
                forgotten.push(name);
                forgotten_events += version;
            }
        }
        if self.keeps_all || forgotten_events * LOOKUP_COST <= head.get() {
            for name in std::mem::take(&mut forgotten) {
                match last_insert(&mut *self.log, &name, (Position::START, head)) {
                    Ok(last) => found.extend(last.map(|it| (name, it.version.saturating_sub(1)))),
                    Err(error) if self.keeps_all => return Err(FoldError::Log(error)),
                    // The event index can still tell the insert of a stream with a damaged event.
                    Err(_) => forgotten.push(name),
                }
            }
        }
        if forgotten.is_empty() {
            return Ok(found);
        }
        let mut counts: HashMap<Arc<str>, u64> = forgotten.into_iter().map(|it| (it, 0)).collect();
        for number in 0.. {
            let StreamBlock { streams, last } = self.stream_block(window, number)?;
            let inserts = self.event_index.inserts(number, &mut *self.log)?;
            for (place, (name, events)) in streams.into_iter().enumerate() {
                let Some(count) = counts.get_mut(name.as_str()) else { continue };
                let before = inserts.get(&place).map(|in_block| *count + in_block);
                found.extend(before.filter(|it| 0 < *it).map(|it| (name.into(), it)));
                *count += events;
            }
            if head <= last {
                break;
            }
        }
        Ok(found)
    }

    /// Returns a snapshot for clients, or no bytes if a table view has failed.
    pub(crate) fn snapshot(&mut self, engine: &mut Engine) -> Result<Vec<u8>, PastError> {
        if !engine.log().is_window() {
            return Ok(engine.snapshot_of_views());
        }
        let mut problem = self.follow(engine.log()).err();
        let blocks = self.event_index.streams(&mut *self.log);
        let blocks = blocks.map_while(|block| block.map_err(|error| problem = Some(error)).ok());
        let bytes = engine.snapshot_of_window(blocks.flatten());
        problem.map_or(Ok(bytes), |problem| Err(PastError::Unreachable(problem.to_string())))
    }

    /// Returns an engine with events from all parts of the log, if a window has only the latest.
    pub(crate) fn sample(&mut self, window: &Log) -> Option<Engine> {
        let mut engine = window.is_window().then(Engine::default)?;
        let mut merger = Merger::new(engine.limits());
        // Equal distances could find the same type each time, in a log with a rhythm.
        let distance = (window.head().get() / SAMPLE.0).max(1);
        let mut rng = Rng::new(0);
        for run in 0..SAMPLE.0 {
            let after = Position::new(distance * run + rng.below(distance));
            let records = self.log.read(after, SAMPLE.1).ok()?;
            crate::slices::closing::fold(&mut engine, &mut merger, &records);
            if self.budget.window < engine.window_bytes() / 4 {
                break;
            }
        }
        Some(engine)
    }
}

/// Returns the version that a stream had at a position, and the position of its last event up to there
/// or a later one. The log may have more events than the views.
fn look_up(
    log: &mut dyn LogReader,
    stream: &str,
    position: Position,
) -> Result<(u64, Position), LogError> {
    let Some(last) = log.last_of_stream(stream)? else { return Ok((0, position)) };
    // The log's index finds the events of an erased stream by its earlier name.
    if last.stored_event()?.subject != stream {
        return Ok((0, position));
    }
    if last.position <= position {
        return Ok((last.version, last.position));
    }
    let next = log.stream(stream, position, 1)?.pop().unwrap_or(last);
    Ok((next.version.saturating_sub(1), position))
}

/// Removes a folder whose files may have the data of erased streams.
pub(super) fn remove_folder(folder: &Path) {
    if let Err(error) = fs::remove_dir_all(folder)
        && error.kind() != std::io::ErrorKind::NotFound
    {
        crate::platform::logging::warn!("cannot remove {}: {error}", folder.display());
    }
}
