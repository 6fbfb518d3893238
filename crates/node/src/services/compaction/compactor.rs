//! The steps of a compaction, for the command and for a running node. They block.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use everview_core::{NewEvent, Position, Timestamp};
use everview_protocol::release::ViewChange;
use everview_sync::definitions::ParsedDefinitions;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::wire::EventStamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::guard::{AcceptedChanges, ViewGuard};
use super::keep::{self, KeepQuery};
use super::survey::ViewSurvey;
use super::{CompactionError, CompactionRules, GroupFilter, metadata};
use crate::log::compaction::{CopyOutcome, CopyPlan, NewLog, OldLog, Retention};
use crate::log::metadata::{CompactionRecord, PARTS};
use crate::log::{EventLog as _, Record, is_reserved};
use crate::platform::clock;
use crate::services::reactions::{JobPlacement, OpenWork, RowNames};
use crate::slices::matches;
use crate::views::{NextViews, ViewsHandle};

/// How far a step of a compaction has come.
#[derive(Debug, Clone, Copy)]
pub struct CompactionProgress {
    /// The words for what is counted, such as "events copied".
    pub unit: &'static str,
    pub done: u64,
    pub total: u64,
}

/// Gets the progress. An error ends the compaction.
pub(super) type ProgressListener =
    Box<dyn FnMut(CompactionProgress) -> Result<(), CompactionError> + Send>;

/// The result of a compaction, or of its dry run.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct CompactionReport {
    /// The number of events in the new log.
    pub kept_events: u64,
    /// The number of events that only the old log has.
    pub dropped_events: u64,
    /// The number of streams that matched `drop`, and were dropped whole.
    pub dropped_streams: u64,
    /// The number of events that stay only because they have no time.
    pub undated_events: u64,
    /// The number of old events that stay because they are quarantined, or because a reaction needs them.
    pub pending_events: u64,
    /// The number of streams that a schedule keeps, since they had rows before a release.
    pub held_streams: u64,
    /// The views that have other rows now. Unless groups were chosen, all are among those that may change.
    pub changed_views: Vec<String>,
    /// For each of these views, the numbers of its rows that differ, and the first of them.
    pub changes: Vec<ViewChange>,
    /// The public views that gain rows, by a move or under a `LIMIT`. It is missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grown_public_views: Vec<String>,
    /// The folder with the old log. It is null if the log was not replaced, or if no archive is kept.
    pub archive: Option<String>,
}

/// One attempt to compact a log.
pub(super) struct Compactor {
    pub(super) old: OldLog,
    pub(super) rules: CompactionRules,
    pub(super) definitions: Arc<ParsedDefinitions>,
    pub(super) cut: Option<Timestamp>,
    pub(super) report: CompactionReport,
    pub(super) listener: ProgressListener,
    /// The streams that stay although the views in use would let them go.
    pub(super) held: HashSet<String>,
    /// True if no later schedule has to ask the definitions before those in use.
    pub(super) confirms_version: bool,
    keep: Option<Arc<KeepQuery>>,
    accepted: Option<AcceptedChanges>,
    pub(super) placement: JobPlacement,
}

impl Compactor {
    pub(super) fn new(
        old: OldLog,
        rules: CompactionRules,
        definitions: Arc<ParsedDefinitions>,
        listener: ProgressListener,
    ) -> Result<Self, CompactionError> {
        rules.check()?;
        let tables = &definitions.tables;
        if let Some(table) = tables.iter().find(|table| table.layout.is_some()) {
            return Err(CompactionError::EventTable(table.name.clone()));
        }
        if let Some(table) = tables.first().filter(|_| rules.groups.is_some()) {
            return Err(CompactionError::GroupsOfTable(table.name.clone()));
        }
        let cut = rules.before.map(|cut| cut.time(clock::now())).transpose()?;
        Ok(Self {
            confirms_version: false,
            old,
            rules,
            definitions,
            cut,
            report: CompactionReport::default(),
            listener,
            held: HashSet::new(),
            keep: None,
            accepted: None,
            placement: JobPlacement::default(),
        })
    }

    /// Decides which events are dropped, up to the position that the views of the old log have.
    pub(super) fn plan(
        &mut self,
        views: &ViewsHandle,
    ) -> Result<(CopyPlan, ViewSurvey), CompactionError> {
        let rules = self.rules.clone();
        let survey = views.run_on_latest(move |engine| ViewSurvey::of(engine, &rules));
        let mut survey = futures_executor::block_on(survey)??;
        self.keep = survey.keep.take().map(Arc::new);
        if let Some(failure) = views.state().failure {
            return Err(CompactionError::ViewsUnknown(failure));
        }
        let work = OpenWork::of(&self.old)?;
        let seen = work.cursor().unwrap_or(u64::MAX);
        let needed = work.needed_events()?;
        let is_pending = |position| {
            seen < position || needed.contains(&position) || survey.quarantined.contains(&position)
        };
        let Self { old, rules, cut, report, listener, definitions, held, .. } = self;
        *report =
            CompactionReport { held_streams: held.len() as u64, ..CompactionReport::default() };
        let mut names_stream = false;
        let retention = |record: &Record, event: &NewEvent| {
            if EventStamp::of(&record.json).is_some() {
                return Err(CompactionError::TwoRegions);
            }
            names_stream = names_stream || survey.in_use.contains(&event.subject);
            let retention = match retention_once_old(event, rules, &definitions.tables, &survey) {
                Retention::DropWithStream if held.contains(&event.subject) => Retention::Keep,
                retention => retention,
            };
            match event.time {
                _ if matches!(
                    retention,
                    Retention::Keep | Retention::Share | Retention::Exclude
                ) =>
                {
                    return Ok(retention);
                }
                None => report.undated_events += 1,
                Some(time) if cut.is_none_or(|cut| cut <= time) => {}
                Some(_) if is_pending(record.position.get()) => report.pending_events += 1,
                Some(_) => return Ok(retention),
            }
            Ok(Retention::Keep)
        };
        let plan = CopyPlan::of(
            old,
            survey.head,
            retention,
            &mut counting(listener, "events read", survey.head),
        )?;
        if survey.has_kept_rows && !names_stream {
            return Err(keep::refused(
                "none of its rows names a stream of the log: select the column with the streams, such as `subject`",
            ));
        }
        if 0 < plan.dropped_events() {
            ViewGuard { rules, definitions }.check_absent(&survey.absent)?;
        }
        report.kept_events = plan.new_position(survey.head.get());
        report.dropped_events = plan.dropped_events();
        report.dropped_streams = plan.dropped_stream_count();
        Ok((plan, survey))
    }

    /// Writes the new log into an empty folder, up to a position of the old one.
    pub(super) fn write(
        &mut self,
        plan: CopyPlan,
        head: Position,
        folder: &Path,
    ) -> Result<NewLog, CompactionError> {
        let mut new = NewLog::create(folder, &self.old, plan)?;
        self.copy(&mut new, head)?;
        // The log of the other groups succeeds the old one.
        if !matches!(self.rules.groups, Some(GroupFilter::Only(_))) {
            new.inherit_secrets(&self.old)?;
        }
        new.inherit_erasures(&self.old)?;
        Ok(new)
    }

    /// Adds the events up to a position of the old log.
    pub(super) fn copy(&mut self, new: &mut NewLog, head: Position) -> Result<(), CompactionError> {
        let outcome = new.copy(
            &self.old,
            head,
            &mut counting(&mut self.listener, "events copied or dropped", head),
        )?;
        self.report.kept_events = new.log.head().get();
        if outcome == CopyOutcome::Copied { Ok(()) } else { Err(CompactionError::Outdated) }
    }

    /// Folds a log up to a position, and lets its views store a snapshot.
    pub(super) fn fold(
        &mut self,
        views: &NextViews,
        head: Position,
    ) -> Result<(), CompactionError> {
        let mut on_progress = counting(&mut self.listener, "events of the new log folded", head);
        while let Some(position) = views.fold_step(head).ok_or(CompactionError::Outdated)?? {
            on_progress(position)?;
        }
        Ok(())
    }

    /// Refuses a new log if a view differs, or if `keep` has selected a dropped stream meanwhile. The views of the
    /// old log may be a little ahead. Returns false if they are too far ahead to go back.
    pub(super) fn guard(
        &mut self,
        new: &NewLog,
        views: &NextViews,
    ) -> Result<bool, CompactionError> {
        let head = new.log.head();
        while views.fold_step(head).ok_or(CompactionError::Outdated)??.is_some_and(|at| at < head) {
        }
        let (rules, definitions, at) =
            (self.rules.clone(), Arc::clone(&self.definitions), new.copied);
        let (keep, earlier) = (self.keep.clone(), self.accepted.clone());
        let judged = views.read(move |old, new| {
            if !(old.log().base()..=old.head()).contains(&at) {
                return Ok(None);
            }
            let opened = rules
                .keep
                .as_ref()
                .filter(|_| keep.is_none())
                .map(|query| KeepQuery::open(old, query));
            let keep = keep.or(opened.transpose()?.map(Arc::new));
            let selected =
                keep.as_ref().map(|keep| keep.poll(old)).transpose()?.unwrap_or_default();
            let guard = ViewGuard { rules: &rules, definitions: &definitions };
            old.seek(at);
            let accepted = match earlier {
                Some(earlier) => guard.compare_again(old, new, earlier),
                None => guard.compare(old, new),
            };
            old.seek(old.head());
            Ok::<_, CompactionError>(Some((selected.names, accepted)))
        });
        let Some((selected, accepted)) = judged.ok_or(CompactionError::Outdated)?? else {
            return Ok(false);
        };
        // The next attempt keeps that stream, after which the views may be equal.
        if selected.iter().any(|stream| new.drops_stream(stream)) {
            return Err(CompactionError::Outdated);
        }
        let accepted = self.accepted.insert(accepted?);
        self.report.changed_views = accepted.views.iter().map(|view| view.name.clone()).collect();
        self.report.grown_public_views.clone_from(&accepted.grown_public_views);
        self.report.changes.clone_from(&accepted.views);
        Ok(true)
    }

    /// Returns the rows of the open jobs, if the log is split by groups.
    pub(super) fn rows_of_jobs(&self) -> Result<Option<RowNames>, CompactionError> {
        let rows =
            self.rules.groups.as_ref().map(|_| OpenWork::of(&self.old)?.rows()).transpose()?;
        Ok(rows.filter(|rows| !rows.is_empty()))
    }

    /// Returns those of some rows that the old log has, and those that the new one has.
    pub(super) fn find_rows(
        &self,
        views: &NextViews,
        rows: &RowNames,
    ) -> Result<JobPlacement, CompactionError> {
        let (rows, parsed) = (rows.clone(), Arc::clone(&self.definitions));
        let found = views.read(move |old, new| JobPlacement {
            found: rows.within(old, &parsed.reactions),
            taken: rows.within(new, &parsed.reactions),
        });
        found.ok_or(CompactionError::Outdated)
    }

    /// Returns true if the old log ends within a transaction of its source.
    pub(super) fn is_in_transaction(&self) -> Result<bool, CompactionError> {
        Ok(PARTS.last(&mut |name| self.old.metadata(name))?.is_some_and(|(_, text)| text != "end"))
    }

    /// Completes the new log. Nobody may write to the old one any more.
    pub(super) fn finish(&mut self, new: &mut NewLog) -> Result<CompactionRecord, CompactionError> {
        self.copy(new, self.old.head()?)?;
        let earlier = CompactionRecord::read(&mut |name| self.old.metadata(name))?;
        let cut = self.cut.filter(|_| 0 < self.report.dropped_events).map(Timestamp::millis);
        let record = CompactionRecord {
            time: clock::now().millis(),
            complete_since: cut.max(earlier.and_then(|earlier| earlier.complete_since)),
            position: new.log.head().get(),
            confirmed_version: if self.confirms_version {
                Some(self.version_in_use()?)
            } else {
                earlier.map_or(Some(1), |it| it.confirmed_version)
            },
            epoch: new.begin_term_after(&self.old)?.get(),
        };
        metadata::restate(&self.old, new, &self.definitions.text, &self.placement, record)?;
        Ok(record)
    }
}

/// Returns the condition on which an event may be dropped once it is old.
fn retention_once_old(
    event: &NewEvent,
    rules: &CompactionRules,
    tables: &[SourceTable],
    survey: &ViewSurvey,
) -> Retention {
    let stream = &event.subject;
    match &rules.groups {
        Some(GroupFilter::Without(_)) if survey.of_groups.contains(stream) => {
            return Retention::Exclude;
        }
        Some(GroupFilter::Only(_)) if !survey.of_groups.contains(stream) => {
            return Retention::Exclude;
        }
        Some(GroupFilter::Only(_)) if !survey.exclusive.contains(stream) => {
            return Retention::Share;
        }
        _ => {}
    }
    let table = stream.split_once('/').map(|(table, _)| table);
    if let Some(table) = table.filter(|table| tables.iter().any(|known| known.name == *table)) {
        return match event.event_type.strip_prefix(table) {
            Some(".inserted") => Retention::DropInsert,
            Some(".updated") => Retention::DropIfReplaced,
            Some(".deleted") => Retention::DropDeletion,
            _ => Retention::Keep,
        };
    }
    let is_unused =
        matches(&rules.drop, stream) && !is_reserved(stream) && !survey.in_use.contains(stream);
    if is_unused { Retention::DropWithStream } else { Retention::Keep }
}

pub(super) fn counting<'a>(
    listener: &'a mut ProgressListener,
    unit: &'static str,
    total: Position,
) -> impl FnMut(Position) -> Result<(), CompactionError> + 'a {
    move |done| listener(CompactionProgress { unit, done: done.get(), total: total.get() })
}
