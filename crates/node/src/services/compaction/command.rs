//! `everview compact`: compacts a log into another data folder.
//!
//! Beside a running node, it does all but the last step, and leaves its plan in the target. A second run after the
//! node's stop has only the events since then to add.

use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use everview_core::{Definitions, Engine, Position, Timestamp};
use everview_sync::definitions::ParsedDefinitions;
use serde::{Deserialize, Serialize};

use super::compactor::{Compactor, counting};
use super::{CompactionError, CompactionProgress, CompactionReport, CompactionRules, GroupFilter};
use crate::feed::{StaleTablesRecord, cursor_at};
use crate::log::compaction::{NewLog, OldLog, WORK_FOLDER, lock_folder, note_successor};
use crate::log::metadata::{RestoreRecord, SOURCE_STATES, metadata_key};
use crate::log::program::RustProgram;
use crate::log::{COPY, EventLog as _, LogError, MovedReceipt, SourceLog, SqliteLog};
use crate::platform::logging;
use crate::platform::os::FileLock;
use crate::services::reactions::RowNames;
use crate::views::{MemoryBudget, NextViews, SourceMarks, ViewArchive, ViewsHandle};

/// Creates an engine with the views of some definitions and of the log's program, on the thread of the views.
pub(crate) type EngineFactory =
    Box<dyn FnOnce(Definitions, RustProgram) -> Result<Engine, CompactionError> + Send>;

/// The arguments of the command.
#[expect(missing_debug_implementations, reason = "it is public only for the command")]
pub struct CompactCommand {
    /// An encrypted log has to be unlocked.
    pub source: SourceLog,
    pub rules: CompactionRules,
    /// The data folder for the new log, or none for a dry run.
    pub target: Option<PathBuf>,
    pub on_progress: Box<dyn FnMut(CompactionProgress) + Send>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CompactOutcome {
    DryRun,
    /// A node is writing to the old log. A second run after its stop completes the new one.
    Unfinished,
    Complete,
}

/// The facts of a first run that a second run needs.
#[derive(Serialize, Deserialize)]
struct FirstRun {
    /// The result of [`inputs_hash`].
    inputs: [u8; 32],
    cut_micros: Option<i64>,
    report: CompactionReport,
}

impl CompactCommand {
    pub(crate) fn run(
        self,
        make_engine: EngineFactory,
        budget: MemoryBudget,
    ) -> Result<(CompactOutcome, CompactionReport), CompactionError> {
        let Self { mut source, rules, target, mut on_progress } = self;
        let old = OldLog::open(&source.file, source.keys.take().map(Arc::new))?;
        let missing = || {
            CompactionError::ViewsUnknown(
                "the log has no definitions: serve it once with its views".into(),
            )
        };
        let program = RustProgram::read(&mut |name| old.metadata(name))?;
        let definitions = program
            .definitions_beside(old.definitions()?, old.keys.as_deref())?
            .ok_or_else(missing)?;
        let definitions = ParsedDefinitions::new(&definitions)
            .map_err(|error| CompactionError::ViewsUnknown(error.to_string()))?;
        let listener = move |progress| {
            on_progress(progress);
            Ok(())
        };
        let mut compactor = Compactor::new(old, rules, definitions.into(), Box::new(listener))?;
        let checking = CheckedRun { head: source.head, make_engine, program, budget };
        let Some(target) = target else {
            let folder = tempfile::tempdir()?;
            checking.run(&mut compactor, folder.path(), None)?;
            return Ok((CompactOutcome::DryRun, compactor.report));
        };
        if SqliteLog::is_in(&target) || target.join(COPY).exists() {
            return Err(LogError::Exists { file: format!("a log in {}", target.display()) }.into());
        }
        let _target_lock = lock_folder(&target)?;
        let source_lock = match lock_data_folder(&source.file) {
            Err(LogError::InUse { .. }) => None,
            lock => Some(lock?),
        };
        // The node may have written, and stopped, since the secrets were read.
        let is_stopped = source_lock.is_some() && compactor.old.head()? == source.head;
        if is_stopped && compactor.is_in_transaction()? {
            return Err(CompactionError::OpenTransaction);
        }
        let mut new = match resume(&mut compactor, &target, source.head)? {
            Some((new, checked)) if checked == new.log.head() => new,
            resumed => checking.run(&mut compactor, &target, resumed)?,
        };
        if is_stopped {
            compactor.finish(&mut new)?;
            if matches!(source_lock, Some(None)) {
                note_restore(&mut new)?;
            }
            new.install(&target, &compactor.old)?;
            // The copy of some groups does not replace the log of all others.
            if let Some(folder) = data_folder(&source.file)?
                && !folder.ends_with(COPY)
                && !matches!(compactor.rules.groups, Some(GroupFilter::Only(_)))
                && let Err(error) = note_successor(&folder, &target)
            {
                logging::warn!("the old folder does not say that it is replaced: {error}");
            }
            return Ok((CompactOutcome::Complete, compactor.report));
        }
        let inputs = inputs_hash(&compactor, new.copied)?;
        let cut_micros = compactor.cut.map(Timestamp::micros);
        let mut report = compactor.report.clone();
        // The file is not encrypted, and no erasure reaches it.
        for change in &mut report.changes {
            change.rows.clear();
        }
        new.suspend(&FirstRun { inputs, cut_micros, report })?;
        Ok((CompactOutcome::Unfinished, compactor.report))
    }
}

/// Returns the data folder of the log in a file. A backup has none.
fn data_folder(file: &Path) -> io::Result<Option<PathBuf>> {
    let file = file.canonicalize()?;
    Ok(file.ancestors().nth(2).filter(|_| file.ends_with("log/log.sqlite")).map(Into::into))
}

/// Keeps nodes from starting on the log in a file.
fn lock_data_folder(file: &Path) -> Result<Option<FileLock>, LogError> {
    data_folder(file)?.as_deref().map(lock_folder).transpose()
}

/// Tells the reactions of a compacted backup that its node may have gone on.
fn note_restore(new: &mut NewLog) -> Result<(), LogError> {
    let head = new.log.head();
    let record =
        RestoreRecord::new(head, false).for_log(&mut |name| new.log.answer(&metadata_key(name)))?;
    let record = record.map(|(name, text)| MovedReceipt::metadata_record(&name, text, head));
    new.log.write_receipts(record.as_slice())
}

/// Hashes all that a plan depends on. An erasure or a restore changes the cursor.
fn inputs_hash(compactor: &Compactor, copied: Position) -> Result<[u8; 32], LogError> {
    let Compactor { old, rules, definitions, .. } = compactor;
    let cursor = cursor_at(&old.history()?, copied);
    let inputs = format!("{} {cursor} {rules:?} {}", env!("CARGO_PKG_VERSION"), definitions.text);
    Ok(blake3::hash(inputs.as_bytes()).into())
}

/// Returns the log of an earlier run with the events up to `head`, and the position up to which that run has
/// checked it. Returns none if the compaction has to start over.
fn resume(
    compactor: &mut Compactor,
    target: &Path,
    head: Position,
) -> Result<Option<(NewLog, Position)>, CompactionError> {
    // Only the views know which log has the row of a job.
    if compactor.rows_of_jobs()?.is_some() {
        return Ok(None);
    }
    let fits = |first: &FirstRun, copied| {
        // Only the views know the group of a later event.
        let can_add =
            if compactor.rules.groups.is_some() { copied == head } else { copied <= head };
        can_add && inputs_hash(compactor, copied).is_ok_and(|inputs| inputs == first.inputs)
    };
    let Some((mut new, first)) = NewLog::resume(&target.join(WORK_FOLDER), &compactor.old, fits)?
    else {
        return Ok(None);
    };
    let checked = new.log.head();
    match compactor.copy(&mut new, head) {
        Err(CompactionError::Outdated) => return Ok(None),
        copied => copied?,
    }
    compactor.cut = first.cut_micros.map(Timestamp::from_micros);
    compactor.report =
        CompactionReport { kept_events: compactor.report.kept_events, ..first.report };
    Ok(Some((new, checked)))
}

/// A run that has to compare the views, and so folds the old log itself.
struct CheckedRun {
    head: Position,
    make_engine: EngineFactory,
    program: RustProgram,
    budget: MemoryBudget,
}

impl CheckedRun {
    /// Checks the log of an earlier run, or else writes and checks a new one. The snapshots of its views stay in
    /// `target`, for a second run and for the first start there.
    fn run(
        self,
        compactor: &mut Compactor,
        target: &Path,
        resumed: Option<(NewLog, Position)>,
    ) -> Result<NewLog, CompactionError> {
        let Self { head, make_engine, program, budget } = self;
        let work = target.join(WORK_FOLDER);
        if resumed.is_none() && work.exists() {
            fs::remove_dir_all(&work)?;
        }
        let old = &compactor.old;
        let mut archive = ViewArchive::new(
            old.reader(head)?,
            &old.history()?,
            head,
            Some(&work),
            old.keys.as_ref(),
            budget,
        );
        archive.ahead = vec![old.reader(head)?, old.reader(head)?];
        let state = StaleTablesRecord::read(SOURCE_STATES.last(&mut |name| old.metadata(name)));
        let gaps_of = Arc::clone(&compactor.definitions);
        // No source runs here, and its lag says nothing about the log.
        archive.source =
            SourceMarks::new(gaps_of, state.unwrap_or_default().gaps(), true).without_lag();
        let parsed = compactor.definitions.views.clone();
        let (views, thread) = ViewsHandle::start(archive, move || make_engine(parsed, program))?;
        let write = || {
            wait_for_fold(compactor, &views, head)?;
            if let Some((new, checked)) = resumed {
                match check(compactor, &new, &NextViews::begin(&views, &new.log, target, checked)?)
                {
                    Err(CompactionError::Outdated) => new.discard()?,
                    checked => return checked.map(|()| new),
                }
            }
            let jobs = compactor.rows_of_jobs()?;
            let left = jobs
                .as_ref()
                .map(|rows| rows_of_other_groups(compactor, &views, rows, &work))
                .transpose()?;
            let (plan, _) = compactor.plan(&views)?;
            let new = compactor.write(plan, head, &work)?;
            let next = NextViews::begin(&views, &new.log, target, Position::START)?;
            check(compactor, &new, &next)?;
            if let Some((rows, left)) = jobs.zip(left) {
                compactor.placement = compactor.find_rows(&next, &rows)?;
                compactor.placement.taken =
                    std::mem::take(&mut compactor.placement.taken).without(&left);
            }
            Ok(new)
        };
        let written = write();
        drop(views);
        // The steps above would report a panic of the views only as a stop.
        thread.join().unwrap_or_else(|panic| resume_unwind(panic));
        // The empty folder keeps a node from starting there.
        if written.is_err()
            && let Err(error) = fs::remove_dir_all(&work).and_then(|()| fs::create_dir(&work))
            && error.kind() != io::ErrorKind::NotFound
        {
            logging::warn!(
                "{} cannot be emptied: {error}. Delete it, and serve the old log",
                work.display()
            );
        }
        written
    }
}

fn check(
    compactor: &mut Compactor,
    new: &NewLog,
    views: &NextViews,
) -> Result<(), CompactionError> {
    compactor.fold(views, new.log.head())?;
    compactor.guard(new, views)?.then_some(()).ok_or(CompactionError::Outdated)
}

/// Returns those of some rows that stay with the remaining groups, if this run moves some away. Where both logs have
/// a row, only that one runs its job.
fn rows_of_other_groups(
    compactor: &Compactor,
    views: &ViewsHandle,
    rows: &RowNames,
    work: &Path,
) -> Result<RowNames, CompactionError> {
    let Some(GroupFilter::Only(moved)) = compactor.rules.groups.clone() else {
        return Ok(RowNames::default());
    };
    let rules =
        CompactionRules { groups: Some(GroupFilter::Without(moved)), ..compactor.rules.clone() };
    let definitions = Arc::clone(&compactor.definitions);
    let mut rest =
        Compactor::new(compactor.old.reopen()?, rules, definitions, Box::new(|_| Ok(())))?;
    let folder = work.join("remaining");
    let (plan, survey) = rest.plan(views)?;
    let log = rest.write(plan, survey.head, &folder)?;
    let next = NextViews::begin(views, &log.log, &folder, Position::START)?;
    rest.fold(&next, log.log.head())?;
    Ok(rest.find_rows(&next, rows)?.taken)
}

fn wait_for_fold(
    compactor: &mut Compactor,
    views: &ViewsHandle,
    head: Position,
) -> Result<(), CompactionError> {
    let mut on_progress = counting(&mut compactor.listener, "events of the old log folded", head);
    let mut states = views.states();
    loop {
        let state = views.state();
        on_progress(state.position)?;
        if state.is_current
            || state.failure.is_some()
            || futures_executor::block_on(states.changed()).is_err()
        {
            return Ok(());
        }
    }
}
