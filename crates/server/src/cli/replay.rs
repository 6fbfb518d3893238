//! `everview replay`: reads event files and writes their views.

pub(super) mod guesses;
mod parser_pool;

use std::collections::BTreeSet;
use std::io::{self, BufWriter};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::mpsc::sync_channel;
use std::{panic, thread};

use encoding_rs::Encoding;
use everview_core::{
    AppendError, DecimalMark, DefineError, DefineProblem, Definitions, Engine, FoldStage, Format,
    IngestStage, Limits, Mapping, MappingError, Position, ReadError as QueryError, Reader,
    RefuseReason, SqlProblem, StoredError, TimeFormat, Timestamp, sample,
};
use everview_node::log::metadata::{CompactionRecord, TimeBeforeCut};
use everview_node::log::program::RustProgram;
use everview_node::log::{CHOSEN, SourceLog, SqliteLog};
use everview_node::platform::logging::eprint_line;
use everview_node::platform::text::{stored_text, written_text};
use everview_node::views::{LogEngine, NotInLog, PointInTime};
use everview_sync::definitions::{self, DefinitionsError};

use super::budget::BudgetOption;
use super::input::{self, InputError, InputFile};
use super::mapping::{self, FieldAssignment, MappingNeeded};
use super::output::{self, RowListing};
use super::report::ReplayReport;
use super::selection::{QueryOptions, query_problem};
use guesses::Guess;
use parser_pool::ParserPool;

const MAP_HELP: &str = "\
For files that are not CloudEvents: the field of a record that is the event's id, source, type, \
subject, time, sequence or data, such as type=event_name or time=Date+Time; may be repeated";

/// The name of the definitions that a Rust program has recorded in its log.
const FIRST: &str = "the first definitions";

/// The maximum number of stretches of events that are read and not yet folded.
const STRETCHES: usize = 64;

/// The bytes of a file from which the number of its events is estimated.
const SAMPLE_BYTES: u64 = 1 << 20;

/// The options of `everview replay`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes:
  0  everything was read
  1  a file could not be read, or the output not written
  2  the arguments are invalid for this input, or leave open how to read it
  3  the definitions are wrong
  4  the rows were written, but some are missing or in doubt: standard error says why")]
pub(crate) struct ReplayOptions {
    #[command(flatten)]
    sources: ReplaySources,

    /// Write only this view; may be repeated
    #[arg(long = "view", value_name = "NAME")]
    names: Vec<String>,

    /// Write the views as they were after the event at this position, or at this time
    #[arg(long, value_name = "POSITION")]
    at: Option<PointInTime>,

    /// The format of the output
    #[arg(long, value_enum, default_value = "json")]
    format: output::OutputFormat,

    #[command(flatten)]
    selection: QueryOptions,
}

// The events and definitions of a replay. A doc comment would replace the help of its commands.
#[derive(Debug, clap::Args)]
pub(crate) struct ReplaySources {
    /// Event files, in the order of their events: NDJSON, a JSON array, CSV or access logs, also with
    /// gzip; `-` is standard input. docs/explore/event-files.md lists other formats. Or the folder of a log
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// The definitions of the views, TOML or JSON; `-` is standard input. A log has its own
    #[arg(long, value_name = "DEFS")]
    views: Option<PathBuf>,

    #[command(flatten)]
    reading: FileOptions,

    #[command(flatten)]
    budget: BudgetOption,

    /// The number of threads that parse NDJSON; by default, one less than the cores. The output is the same
    #[arg(long, value_name = "COUNT")]
    threads: Option<NonZeroUsize>,

    /// Report only problems, without progress and totals
    #[arg(long, short)]
    quiet: bool,
}

// The options for event files.
#[derive(Debug, clap::Args)]
pub(crate) struct FileOptions {
    #[arg(long = "map", value_name = "FIELD=PATH", help = MAP_HELP)]
    assignments: Vec<FieldAssignment>,

    /// The format of times that are ambiguous in a file: day-first, seconds, a pattern such as yy-MM-dd, and others
    #[arg(long, value_name = "FORMAT")]
    time_format: Option<TimeFormat>,

    /// The decimal mark of numbers that are ambiguous in a CSV file, such as 1.500
    #[arg(long, value_name = "MARK", value_parser = ["point", "comma"])]
    decimal_mark: Option<String>,

    /// The encoding of files that are not UTF-8 and have no byte order mark: windows-1252, windows-1250, and others
    #[arg(long, value_name = "LABEL", value_parser = encoding_of)]
    encoding: Option<&'static Encoding>,

    /// Sort the events by time, for files that are newest first or unsorted
    #[arg(long)]
    pub(super) by_time: bool,

    /// Keep the order of the files, also where time runs backwards
    #[arg(long, conflicts_with = "by_time")]
    file_order: bool,

    /// The longest record in bytes. A file may have any number of records
    #[arg(long, value_name = "BYTES", default_value_t = Limits::default().record_bytes)]
    pub(super) max_record: usize,
}

/// The result of a replay that wrote its views.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplayOutcome {
    /// The views contain every record.
    Clean,
    /// Some records were refused or dropped, some events quarantined, or a view has failed or is in doubt.
    SomeRefused,
}

/// Why a replay wrote no views.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplayError {
    #[error(transparent)]
    Read(#[from] InputError),
    #[error("the output: {0}")]
    Write(io::Error),
    #[error("standard input can be read only once")]
    StandardInputTwice,
    #[error("{file}: {reason}")]
    Foreign { file: String, reason: RefuseReason },
    #[error("expected the definitions of the views: name their file with --views")]
    NoDefinitions,
    #[error("{folder}: {problem}")]
    Log { folder: PathBuf, problem: String },
    #[error("earlier events are needed, and were not kept")]
    Dropped,
    #[error("sorting by time: {0}")]
    Order(AppendError),
    #[error("sorting by time: {0}")]
    Copy(#[from] StoredError),
    #[error(transparent)]
    Guess(#[from] Guess),
    #[error("{file}: {error}")]
    MappingNeeded { file: String, error: MappingNeeded },
    #[error("--map: {0}")]
    Mapping(#[from] MappingError),
    #[error("--view: no view `{name}`, there are {known}")]
    UnknownView { name: String, known: String },
    #[error(
        "--view: `{0}` needs the Rust code of the log's own program: read it from that program"
    )]
    ViewInRust(String),
    #[error("{what} one view, found {found}: choose one with --view")]
    SeveralViews { what: &'static str, found: usize },
    #[error("{}", query_problem(.0))]
    Query(#[from] QueryError),
    #[error("--at: {0}")]
    Position(#[from] NotInLog),
    #[error("--at: {0}")]
    Compacted(#[from] TimeBeforeCut),
    #[error("{file}: {error}")]
    Definitions { file: String, error: DefinitionsError },
    #[error("{file}: {error}")]
    Define { file: String, error: Box<DefineError> },
}

impl ReplayError {
    /// Returns the exit code, as listed in the help.
    pub(crate) const fn exit_code(&self) -> u8 {
        match self {
            Self::Read(_)
            | Self::Write(_)
            | Self::Foreign { .. }
            | Self::Log { .. }
            | Self::Dropped
            | Self::Copy(_)
            | Self::Order(_) => 1,
            Self::StandardInputTwice
            | Self::Guess(_)
            | Self::NoDefinitions
            | Self::MappingNeeded { .. }
            | Self::Mapping(_)
            | Self::UnknownView { .. }
            | Self::ViewInRust(_)
            | Self::SeveralViews { .. }
            | Self::Query(_)
            | Self::Compacted(_)
            | Self::Position(_) => 2,
            Self::Definitions { .. } | Self::Define { .. } => 3,
        }
    }
}

#[cfg(target_os = "linux")]
impl ReplayOptions {
    /// Returns true if the files have room for half a million events or more.
    pub(crate) fn is_large(&self) -> bool {
        let files = self.sources.files.iter().filter_map(|file| file.metadata().ok());
        files.map(|file| file.len()).sum::<u64>() >= 1 << 27
    }
}

/// Replays the files and writes the views to standard output.
pub(crate) fn run(options: &ReplayOptions) -> Result<ReplayOutcome, ReplayError> {
    let program = options.sources.program()?;
    let definitions = options.sources.definitions().map(|(_, parsed)| parsed);
    let parsed = definitions.as_ref().ok().cloned().unwrap_or_default();
    let absent = program.as_ref().and_then(|program| program.absent_with(&parsed));
    if let Some(absent) = &absent {
        eprint_line(&format!("everview: note: {absent}"));
    }
    let definitions = definitions?;
    let mut names =
        chosen_views(options, &definitions, absent.as_ref().map_or(&[], |it| &it.views))?;
    if let (Some(PointInTime::Time(time)), Some(folder)) = (options.at, options.sources.log()) {
        check_time(folder, time)?;
    }
    // Checkpoints pay only for several seeks.
    let limits = Limits { checkpoint_events: u32::MAX, ..Limits::default() };
    let goes_back = options.at.is_some() || options.selection.needs_history();
    let (mut engine, mut report) =
        options.sources.replay(&definitions, program.as_ref(), limits, goes_back)?;
    let found = options.at.map(|at| at.find(engine.log())).transpose()?;
    if let Some((position, _)) = found {
        engine.seek(position);
    }
    options.sources.check_order(&engine, &names, options.at)?;
    if let Some(at) = found.and_then(|(_, at_time)| at_time).filter(|at| at.left_out > 0) {
        report.print(&format!("{at}: --by-time sorts the events"));
    }
    let finding = report.finish(&engine);
    // A view that has failed was reported, and must not look like one without rows.
    let chosen = names.len();
    names.retain(|name| engine.view(name).is_some_and(|view| view.failure().is_none()));
    if chosen == 0 || !names.is_empty() {
        write_views(options, &mut engine, &names)?;
    }
    // The process ends, and freeing millions of rows would only take time.
    std::mem::forget(engine);
    Ok(finding)
}

impl ReplaySources {
    /// Returns the folder of the log, if that is what is replayed.
    fn log(&self) -> Option<&PathBuf> {
        self.files.first().filter(|folder| self.files.len() == 1 && SqliteLog::is_in(folder))
    }

    /// Returns what the log knows of its Rust program, if a log is replayed that can be read.
    fn program(&self) -> Result<Option<RustProgram>, ReplayError> {
        let Some(folder) = self.log() else { return Ok(None) };
        let Some(log) = SourceLog::open(folder).ok().filter(SourceLog::is_readable) else {
            return Ok(None);
        };
        let program = RustProgram::read(&mut |name| log.metadata_record(name));
        program.map(Some).map_err(|error| ReplayError::Log {
            folder: folder.clone(),
            problem: error.to_string(),
        })
    }

    fn views(&self) -> Result<PathBuf, ReplayError> {
        let of_log = || self.log().map(|folder| folder.join(CHOSEN)).filter(|file| file.exists());
        self.views.clone().or_else(of_log).ok_or(ReplayError::NoDefinitions)
    }

    /// Returns the definitions, as text and parsed.
    pub(crate) fn definitions(&self) -> Result<(String, Definitions), ReplayError> {
        // The definitions of such a log are encrypted too, and would look damaged.
        if let Some(folder) = self.log()
            && SourceLog::open(folder).is_ok_and(|log| log.is_encrypted)
        {
            let problem = "the log is encrypted, and only its server can read it: save the response \
                           of `GET /events` to a file, and pass that file instead";
            return Err(ReplayError::Log { folder: folder.clone(), problem: problem.into() });
        }
        let (text, file) = match self.views() {
            Ok(path) => {
                if self.files.iter().chain([&path]).filter(|file| **file == Path::new("-")).count()
                    > 1
                {
                    return Err(ReplayError::StandardInputTwice);
                }
                let decode = if self.views.is_some() { written_text } else { stored_text };
                (input::read_text(&path, decode)?, path.display().to_string())
            }
            Err(error) => {
                (self.program()?.and_then(|it| it.first_definitions).ok_or(error)?, FIRST.into())
            }
        };
        let parsed =
            definitions::parse(&text).map_err(|error| ReplayError::Definitions { file, error })?;
        Ok((text, parsed))
    }

    /// Returns an engine that has folded all events, and the report that is yet to be finished. Unless
    /// it `goes_back`, only its views at the head may be read. It leaves out the views that need `program`.
    pub(crate) fn replay(
        &self,
        definitions: &Definitions,
        program: Option<&RustProgram>,
        limits: Limits,
        goes_back: bool,
    ) -> Result<(Engine, ReplayReport), ReplayError> {
        let mut engine = self.engine(limits);
        if let Some(program) = program {
            program.expect_in(&mut engine);
        }
        let mut report = ReplayReport::new(self.quiet);
        // Definitions may use attributes that only some events have. Then they wait for the events.
        let is_early = match engine.clone().define(definitions) {
            Ok(()) => !self.reading.by_time,
            Err(error) if may_be_attribute(&error) => false,
            Err(error) => return Err(self.refused(error)),
        };
        if is_early {
            engine.define(definitions).map_err(|error| self.refused(error))?;
            if !goes_back {
                engine.keep_no_history();
            }
        }
        let doubted = (!is_early).then_some(definitions);
        let mut engine = match self.log() {
            Some(folder) => read_log(folder, engine)?,
            None => self.read_files(engine, doubted, &mut report)?,
        };
        guesses::check_reading(&engine, self.files.len())?;
        if self.reading.by_time {
            engine.order_by_time().map_err(ReplayError::Order)?;
        }
        if !is_early {
            engine.define(definitions).map_err(|error| self.refused(error))?;
        }
        engine.seek(engine.head());
        Ok((engine, report))
    }

    fn engine(&self, limits: Limits) -> Engine {
        let mut engine = Engine::new(Limits { record_bytes: self.reading.max_record, ..limits });
        if let Some(bytes) = self.budget.bytes() {
            engine.set_view_budget(bytes);
        }
        engine
    }

    fn refused(&self, error: DefineError) -> ReplayError {
        let file = self.views().map_or(FIRST.into(), |path| path.display().to_string());
        ReplayError::Define { file, error: Box::new(error) }
    }

    /// Reads the files on other threads, and folds their events on this one. `doubted` definitions
    /// are tried on the first events, so that a misspelling is reported at once.
    fn read_files(
        &self,
        engine: Engine,
        mut doubted: Option<&Definitions>,
        report: &mut ReplayReport,
    ) -> Result<Engine, ReplayError> {
        let limits = engine.limits();
        let (sender, stretches) = sync_channel(STRETCHES);
        let read = move || {
            let mut log = IngestStage::new(limits);
            let mut hand_on = |name: &str, log: &mut IngestStage| {
                if let Some(definitions) =
                    doubted.take_if(|_| Position::START < log.engine().head())
                {
                    log.engine()
                        .clone()
                        .define(definitions)
                        .map_err(|error| self.refused(error))?;
                }
                report.note(name, log.engine());
                // This fails only if the other thread has panicked.
                log.stretches().for_each(|stretch| drop(sender.send(stretch)));
                Ok(())
            };
            let mut earlier = None;
            self.files
                .iter()
                .try_for_each(|file| read_events(file, &mut earlier, self, &mut log, &mut hand_on))
                .map(|()| log.end())
        };
        thread::scope(|scope| {
            let reading = scope.spawn(read);
            let mut views = FoldStage::new(engine);
            for stretch in stretches {
                views.fold(stretch);
            }
            Ok(views.join(reading.join().unwrap_or_else(|panic| panic::resume_unwind(panic))?))
        })
    }
}

/// Refuses a time before the complete history of the log in a folder.
fn check_time(folder: &Path, time: Timestamp) -> Result<(), ReplayError> {
    let record = SourceLog::open(folder)
        .and_then(|log| CompactionRecord::read(&mut |name| log.metadata_record(name)))
        .map_err(|error| ReplayError::Log { folder: folder.into(), problem: error.to_string() })?;
    Ok(record.map_or(Ok(()), |record| record.check_time(time))?)
}

fn read_log(folder: &Path, engine: Engine) -> Result<Engine, ReplayError> {
    let failed = |problem| ReplayError::Log { folder: folder.into(), problem };
    let mut log = SqliteLog::read(folder).map_err(|error| failed(error.to_string()))?;
    let mut folding = LogEngine::new(engine);
    while folding.read(&mut *log, usize::MAX).map_err(|error| failed(error.to_string()))? {}
    Ok(folding.engine)
}

/// Returns the names of the views to write, each once.
fn chosen_views(
    options: &ReplayOptions,
    definitions: &Definitions,
    absent: &[String],
) -> Result<Vec<String>, ReplayError> {
    if let Some(name) = options.names.iter().find(|name| absent.contains(name)) {
        return Err(ReplayError::ViewInRust(name.clone()));
    }
    let mut known: Vec<&String> = definitions.views.iter().map(|(name, _)| name).collect();
    known.retain(|name| {
        definitions::ViewRole::of(name).public_view().is_none() && !absent.contains(name)
    });
    let mut names: Vec<String> = known.iter().copied().cloned().collect();
    if !options.names.is_empty() {
        let mut chosen = BTreeSet::new();
        names.clone_from(&options.names);
        names.retain(|name| chosen.insert(name.clone()));
    }
    if let Some(name) = names.iter().find(|name| !known.contains(name)) {
        let known: Vec<String> = known.iter().map(|name| format!("`{name}`")).collect();
        return Err(ReplayError::UnknownView { name: name.clone(), known: known.join(", ") });
    }
    let only_one = match (options.format, options.selection.is_used()) {
        (_, true) => Some("a query reads"),
        (output::OutputFormat::Csv, false) => Some("CSV holds"),
        (output::OutputFormat::Ndjson, false) => Some("NDJSON holds"),
        _ => None,
    };
    if let Some(what) = only_one.filter(|_| names.len() != 1) {
        return Err(ReplayError::SeveralViews { what, found: names.len() });
    }
    Ok(names)
}

fn may_be_attribute(error: &DefineError) -> bool {
    matches!(&error.problem, DefineProblem::Sql(error) if matches!(error.problem, SqlProblem::UnknownColumn { .. }))
}

/// Reads a file, and calls `hand_on` with its name after each chunk. `earlier` holds the reader of the last file.
fn read_events(
    path: &Path,
    earlier: &mut Option<Reader>,
    options: &ReplaySources,
    log: &mut IngestStage,
    hand_on: &mut dyn FnMut(&str, &mut IngestStage) -> Result<(), ReplayError>,
) -> Result<(), ReplayError> {
    let mut input = InputFile::open(path)?;
    let name = input.name().to_owned();
    let (mut reader, start) =
        options.reading.begin(&mut input, earlier.as_ref(), log.engine().limits())?;
    let before = log.engine().head().get();
    let mut size = path.metadata().ok().map(|file| file.len());
    // Folding keeps one core busy.
    let free_cores = || NonZeroUsize::new(thread::available_parallelism().ok()?.get() - 1);
    let threads = options.threads.or_else(free_cores).map_or(1, NonZeroUsize::get);
    thread::scope(|scope| {
        let pool = ParserPool::start(scope, threads, start, input);
        while let Some(chunk) = pool.next_chunk()? {
            log.receive_chunk(&mut reader, chunk);
            // With one thread, this one parses.
            pool.set_matcher(log.line_matcher(&reader).filter(|_| 1 < threads));
            // The first records tell about how many the file has.
            if let Some(size) = size.take_if(|_| SAMPLE_BYTES <= reader.bytes()) {
                let events = log.engine().head().get() - before;
                log.expect(before + events * (size / reader.bytes()));
            }
            hand_on(&name, log)?;
        }
        Ok::<_, ReplayError>(())
    })?;
    log.finish(earlier.insert(reader));
    hand_on(&name, log)
}

fn encoding_of(label: &str) -> Result<&'static Encoding, &'static str> {
    Encoding::for_label_no_replacement(label.as_bytes())
        .ok_or("expected a label of the Encoding Standard, such as windows-1252")
}

impl FileOptions {
    /// Returns the reader for a file, and a first chunk that is long enough to show how the file is read.
    pub(super) fn begin(
        &self,
        input: &mut InputFile,
        earlier: Option<&Reader>,
        limits: Limits,
    ) -> Result<(Reader, Vec<u8>), ReplayError> {
        input.decode(self.encoding)?;
        let mut start = Vec::new();
        loop {
            let is_whole = input.extend_start(&mut start)?;
            let mut reader = self.reader(input.name(), &start, limits)?.after_file(earlier);
            // A mapping is proposed from a whole record, which may be a long wrapper.
            let may_have_record =
                !is_whole && !self.is_mapped() && start.len() <= limits.record_bytes;
            if may_have_record && sample(Format::detect(&start), &start, 1).is_empty() {
                continue;
            }
            if reader.settle(&start, is_whole) {
                return Ok((reader, start));
            }
        }
    }

    /// Returns the reader for a file that begins with these bytes.
    fn reader(&self, name: &str, start: &[u8], limits: Limits) -> Result<Reader, ReplayError> {
        let file = name.to_owned();
        if let Some(reason) = Format::foreign(start) {
            return Err(ReplayError::Foreign { file, reason });
        }
        let format = Format::detect(start);
        let mapping = match Mapping::of_access_log(start) {
            None if self.assignments.is_empty() => mapping::detected(format, start)
                .map_err(|error| ReplayError::MappingNeeded { file, error })?,
            known => mapping::assigned(known.unwrap_or_default(), &self.assignments),
        };
        let reader = Reader::new(format, &mapping, name, limits)?;
        let mark = self.decimal_mark.as_deref();
        let mark =
            mark.map(|it| if it == "comma" { DecimalMark::Comma } else { DecimalMark::Point });
        let reader = mark.into_iter().fold(reader, Reader::with_decimal_mark);
        Ok(self.time_format.into_iter().fold(reader, Reader::with_time_format))
    }

    /// Returns true if an option changes the events or their order.
    pub(super) const fn changes_events(&self) -> bool {
        self.is_mapped() || self.time_format.is_some() || self.by_time
    }

    /// Returns true if `--map` names fields, as no export of a log needs.
    pub(super) const fn is_mapped(&self) -> bool {
        !self.assignments.is_empty()
    }

    /// Returns true if an option says whether the events are sorted.
    pub(super) const fn has_order(&self) -> bool {
        self.by_time || self.file_order
    }
}

fn write_views(
    options: &ReplayOptions,
    engine: &mut Engine,
    names: &[String],
) -> Result<(), ReplayError> {
    let position = engine.position();
    let views: Vec<RowListing<'_>> = if options.selection.is_used() {
        let selected = names.iter().map(|name| options.selection.listing(engine, name));
        selected.collect::<Result<_, _>>()?
    } else {
        names.iter().filter_map(|name| engine.view(name)).map(RowListing::from).collect()
    };
    let mut out = BufWriter::new(io::stdout().lock());
    match output::write(options.format, position, views, &mut out) {
        // The reader, such as `head`, needs no more output.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.map_err(ReplayError::Write),
    }
}
