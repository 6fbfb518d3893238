//! The steps of a compaction, for the command and for a running node. They block.

use std::path::Path;

use everview_core::{NewEvent, Position, Timestamp};
use everview_protocol::definitions::reactions;
use everview_protocol::definitions::sources::{self, SourceTable};
use everview_protocol::wire::EventStamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::guard::GuardedViews;
use super::survey::ViewSurvey;
use super::{CompactionError, CompactionRules, GroupFilter, metadata};
use crate::log::compaction::{CopyOutcome, CopyPlan, NewLog, OldLog, Retention};
use crate::log::metadata::{CompactionRecord, PARTS};
use crate::log::{EventLog as _, Record, is_reserved};
use crate::platform::clock;
use crate::services::reactions::OpenWork;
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
    /// The views that have other rows now. All are among those that may change.
    pub changed_views: Vec<String>,
    /// The folder with the old log. It is null if the log was not replaced, or if no archive is kept.
    pub archive: Option<String>,
}

/// One attempt to compact a log.
pub(super) struct Compactor {
    pub(super) old: OldLog,
    pub(super) rules: CompactionRules,
    pub(super) definitions: String,
    pub(super) cut: Option<Timestamp>,
    pub(super) report: CompactionReport,
    pub(super) listener: ProgressListener,
    tables: Vec<SourceTable>,
}

impl Compactor {
    pub(super) fn new(
        old: OldLog,
        rules: CompactionRules,
        definitions: String,
        listener: ProgressListener,
    ) -> Result<Self, CompactionError> {
        rules.check()?;
        let tables = sources::parse(&definitions)
            .map_err(|it| CompactionError::ViewsUnknown(it.to_string()))?;
        if let Some(table) = tables.iter().find(|table| table.layout.is_some()) {
            return Err(CompactionError::EventTable(table.name.clone()));
        }
        if let Some(table) = tables.first().filter(|_| rules.groups.is_some()) {
            return Err(CompactionError::GroupsOfTable(table.name.clone()));
        }
        let cut = rules.before.map(|cut| cut.time(clock::now())).transpose()?;
        Ok(Self {
            old,
            rules,
            definitions,
            cut,
            report: CompactionReport::default(),
            listener,
            tables,
        })
    }

    fn reaction_views(&self) -> Vec<String> {
        let reactions = reactions::parse(&self.definitions).ok().flatten().unwrap_or_default();
        reactions.into_iter().map(|reaction| reaction.view).collect()
    }

    /// Decides which events are dropped, up to the position that the views of the old log have.
    pub(super) fn plan(
        &mut self,
        views: &ViewsHandle,
    ) -> Result<(CopyPlan, ViewSurvey), CompactionError> {
        let rules = self.rules.clone();
        let reaction_views = self.reaction_views();
        let survey =
            views.run_on_latest(move |engine| ViewSurvey::of(engine, &rules, &reaction_views));
        let survey = futures_executor::block_on(survey)??;
        if let Some(failure) = views.state().failure {
            return Err(CompactionError::ViewsUnknown(failure));
        }
        let work = OpenWork::of(&self.old)?;
        let seen = work.cursor().unwrap_or(u64::MAX);
        let needed = work.needed_events()?;
        let is_pending = |position| {
            seen < position || needed.contains(&position) || survey.quarantined.contains(&position)
        };
        let Self { old, rules, cut, report, listener, tables, .. } = self;
        let retention = |record: &Record, event: &NewEvent| {
            if EventStamp::of(&record.json).is_some() {
                return Err(CompactionError::TwoRegions);
            }
            let retention = retention_once_old(event, rules, tables, &survey);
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

    /// Folds the events that the new log has so far.
    pub(super) fn fold(&mut self, new: &NewLog, views: &NextViews) -> Result<(), CompactionError> {
        let mut on_progress =
            counting(&mut self.listener, "events of the new log folded", new.log.head());
        while let Some(position) =
            views.fold_step(new.log.head()).ok_or(CompactionError::Outdated)??
        {
            on_progress(position)?;
        }
        Ok(())
    }

    /// Folds a new log that ends where the survey was made, and refuses it if a view differs.
    pub(super) fn guard(
        &mut self,
        new: &NewLog,
        views: &NextViews,
        survey: &ViewSurvey,
    ) -> Result<(), CompactionError> {
        self.fold(new, views)?;
        let rules = self.rules.clone();
        let reaction_views = self.reaction_views();
        let guarded = views.read(move |engine| GuardedViews::of(engine, &rules, &reaction_views));
        let guarded = guarded.ok_or(CompactionError::Outdated)?;
        self.report.changed_views = survey.guarded.compare(&guarded, &self.rules.may_change)?;
        Ok(())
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
            epoch: new.begin_term_after(&self.old)?.get(),
        };
        metadata::restate(&self.old, new, &self.definitions, record)?;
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
            Some(".inserted" | ".updated") => Retention::DropIfReplaced { is_deletion: false },
            Some(".deleted") => Retention::DropIfReplaced { is_deletion: true },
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
