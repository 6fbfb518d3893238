//! Snapshots on disk: the table views at some positions, for a start and for the far past.
//!
//! Each is a dump of the engine's tables, written and read in steps. One that is damaged is removed, and
//! an earlier one is used, or else the log from its first event.

use std::sync::LazyLock;
use std::{env, fs, io, process, time};

use everview_core::{Definitions, Engine, Position, TableDumpReader, TableDumpWriter};
use everview_sync::definitions::to_toml;

use super::cache::{CacheFolder, FrameReader, FrameWriter};

/// The maximum size of a snapshot for each event since the one before. Only the latest may have more.
const EVENT_BYTES: u64 = 128;

/// The hash of the program file. Another build may have other views written in Rust, whatever its size and time.
static PROGRAM: LazyLock<String> = LazyLock::new(|| {
    // On Linux, this is the running program also after a deployment has replaced its file.
    let file = fs::File::open("/proc/self/exe").or_else(|_| fs::File::open(env::current_exe()?));
    let hash = file.and_then(|file| Ok(blake3::Hasher::new().update_reader(file)?.finalize()));
    hash.map_or_else(
        |_| format!("{} {:?}", process::id(), time::SystemTime::now()),
        |it| it.to_string(),
    )
});

/// Returns the label of the snapshots that an engine has with some definitions. Other derived views
/// keep it, and so does another program, unless the engine has code in Rust.
pub(super) fn label(engine: &Engine, definitions: &Definitions) -> String {
    to_toml(&definitions.tables()) + if engine.has_code() { &PROGRAM } else { "" }
}

/// Returns the position of the last snapshot up to a position, or else the start of the log.
pub(super) fn nearest(folder: &CacheFolder, label: &str, position: Position) -> Position {
    let positions = folder.list(label).into_iter().map(|(at, _)| at);
    positions.filter(|at| *at <= position).max().unwrap_or_default()
}

/// A snapshot that is being written.
#[derive(Debug)]
pub(super) struct SnapshotWriter {
    image: TableDumpWriter,
    file: Option<FrameWriter>,
    label: String,
}

impl SnapshotWriter {
    /// Begins a snapshot at the engine's head. Returns none if the views are behind after a stop, if
    /// a table view lacks its rows, or if there can be no file.
    pub(super) fn begin(engine: &Engine, folder: &CacheFolder) -> Option<Self> {
        if engine.views().any(|view| view.failure().is_some() && !view.is_derived()) {
            return None;
        }
        let label = label(engine, engine.definitions());
        let file = folder.create(&label, engine.head()).ok()?;
        Some(Self { image: engine.image()?, file: Some(file), label })
    }

    /// Writes the next chunk. Returns false if there is no more to do. After an error, as on a full
    /// disk, the next start only takes longer.
    pub(super) fn step(&mut self, engine: &Engine, folder: &CacheFolder) -> bool {
        if let (Some(chunk), Some(file)) = (self.image.next_piece(engine), &mut self.file) {
            return file.write(chunk).is_ok();
        }
        if self.file.take().is_some_and(|file| file.finish().is_ok()) {
            self.thin(folder);
        }
        false
    }

    fn thin(&self, folder: &CacheFolder) {
        let mut files = folder.list(&self.label);
        let mut before = 0;
        files.pop();
        for (position, bytes) in files {
            if (position.get() - before).saturating_mul(EVENT_BYTES) < bytes {
                folder.remove(&self.label, position);
            } else {
                before = position.get();
            }
        }
    }
}

/// Reads the last snapshot up to a position that can be used.
#[derive(Debug)]
pub(super) struct SnapshotReader {
    /// An engine with the table views and no events.
    blank: Engine,
    label: String,
    /// The position of the snapshot that is tried.
    pub(super) position: Position,
    open: Option<(FrameReader, TableDumpReader)>,
}

impl SnapshotReader {
    pub(super) fn new(blank: Engine, folder: &CacheFolder, position: Position) -> Self {
        let label = label(&blank, blank.definitions());
        Self { position: nearest(folder, &label, position), blank, label, open: None }
    }

    /// Reads the next chunk. Returns the engine after the last, without events if no snapshot can be used.
    pub(super) fn step(&mut self, folder: &CacheFolder) -> Option<Engine> {
        if self.position == Position::START {
            return Some(self.blank.clone());
        }
        match self.read(folder) {
            Ok(engine) => return engine,
            Err(error) if error.kind() == io::ErrorKind::OutOfMemory => {}
            Err(_) => folder.remove(&self.label, self.position),
        }
        self.position = nearest(folder, &self.label, self.position.previous());
        None
    }

    fn read(&mut self, folder: &CacheFolder) -> io::Result<Option<Engine>> {
        let (mut file, mut image) = match self.open.take() {
            Some(open) => open,
            None => {
                (folder.open(&self.label, self.position)?, TableDumpReader::new(self.blank.clone()))
            }
        };
        let Some(chunk) = file.read()? else {
            return image.finish().map(Some).ok_or_else(|| io::ErrorKind::UnexpectedEof.into());
        };
        image.take(&chunk).map_err(io::Error::other)?;
        if image.is_over_budget() {
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        self.open = Some((file, image));
        Ok(None)
    }
}
