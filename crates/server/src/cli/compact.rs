//! `everview compact`, and the options with which `everview serve` compacts regularly.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use everview_node::log::SqliteLog;
use everview_node::platform::logging::eprint_line;
use everview_node::services::compaction::{
    CompactCommand, CompactOutcome, CompactionCut, CompactionError, CompactionProgress,
    CompactionReport, CompactionRules, GroupFilter,
};
use everview_node::{CompactionSchedule, Server};
use everview_protocol::definitions::span;

use super::budget::BudgetOption;
use super::progress::{TaskBar, counted};
use super::source::{self, SecretsOption};

/// The options of `everview compact`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes:
  0  the new log is complete, or the dry run has found no obstacle
  1  a log could not be read or written, or cannot be compacted
  2  the arguments are invalid for this log
  3  a view would change
  4  the node of the old log is running: stop it, and run the same command again")]
pub(crate) struct CompactOptions {
    /// The data folder of the old log, or a backup; it is not changed
    #[arg(value_name = "FOLDER")]
    old: PathBuf,

    /// The data folder for the new log
    #[arg(long, value_name = "FOLDER", required_unless_present = "dry_run")]
    data: Option<PathBuf>,

    /// Drop only events that are older than this, such as "90 days" or 2026-01-31T12:00:00Z. Without --drop, these
    /// are the replaced rows of a source's tables
    #[arg(long, value_name = "AGE", required_unless_present_any = ["only_group", "without_group"])]
    before: Option<CompactionCut>,

    /// Drop the streams with this name, such as "ticket-*", that have no later event and no row; may be repeated
    #[arg(long, value_name = "STREAMS", requires = "before")]
    drop: Vec<String>,

    /// Keep the streams that this query selects, in place of those that have a row
    #[arg(long, value_name = "SELECT")]
    keep: Option<String>,

    /// Accept that the rows of this view change; may be repeated
    #[arg(long, value_name = "VIEW")]
    may_change: Vec<String>,

    /// Copy only the streams that this group of tenants reads; may be repeated
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["without_group", "before"])]
    only_group: Vec<String>,

    /// Leave out the streams that only this group reads; may be repeated
    #[arg(long, value_name = "GROUP", conflicts_with = "before")]
    without_group: Vec<String>,

    /// Show what would be dropped, and whether a view would change, but keep no new log
    #[arg(long)]
    dry_run: bool,

    /// The keys of an encrypted log, which the new log has too
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    #[command(flatten)]
    secrets: SecretsOption,

    #[command(flatten)]
    budget: BudgetOption,

    /// Show no progress
    #[arg(long, short)]
    quiet: bool,
}

impl CompactOptions {
    pub(crate) fn run(&self, extend: fn(Server) -> Server) -> ExitCode {
        match self.compact(extend) {
            Ok((outcome, report)) => {
                self.print(outcome, &report);
                ExitCode::from(if outcome == CompactOutcome::Unfinished { 4 } else { 0 })
            }
            Err(error) => {
                eprint_line(&format!("everview: {error}"));
                ExitCode::from(match error {
                    CompactionError::Options(_) | CompactionError::Keep(_) => 2,
                    CompactionError::ViewsWouldChange(_) => 3,
                    _ => 1,
                })
            }
        }
    }

    fn compact(
        &self,
        extend: fn(Server) -> Server,
    ) -> Result<(CompactOutcome, CompactionReport), CompactionError> {
        SqliteLog::check_complete(&self.old)?;
        let mut source = source::open(&self.old)?;
        if let Some(keys) = &self.log_keys {
            if !source.is_encrypted {
                let problem = "the log is not encrypted: to encrypt it, restore it with --log-keys";
                return Err(CompactionError::Options(problem.into()));
            }
            self.secrets.unlock(&mut source, keys)?;
        }
        let mut bar = TaskBar::new(self.quiet);
        let mut shown = "";
        let on_progress = Box::new(move |CompactionProgress { unit, done, total }| {
            if std::mem::replace(&mut shown, unit) != unit {
                bar.begin(unit, Some(total));
            }
            bar.show(done);
        });
        let target = self.data.clone().filter(|_| !self.dry_run);
        let server =
            self.budget.bytes().into_iter().fold(Server::new(&self.old), Server::view_budget);
        extend(server).compact(CompactCommand { source, rules: self.rules(), target, on_progress })
    }

    fn rules(&self) -> CompactionRules {
        let mut rules = CompactionRules::default();
        rules.before = self.before;
        rules.drop.clone_from(&self.drop);
        rules.keep.clone_from(&self.keep);
        rules.may_change.clone_from(&self.may_change);
        rules.groups = match (&self.only_group[..], &self.without_group[..]) {
            ([], []) => None,
            ([], groups) => Some(GroupFilter::Without(groups.into())),
            (groups, _) => Some(GroupFilter::Only(groups.into())),
        };
        rules
    }

    fn print(&self, outcome: CompactOutcome, report: &CompactionReport) {
        let say = |line: String| eprint_line(&format!("everview: {line}"));
        let events = |count| counted(count, "event", "events");
        say(format!(
            "the new log keeps {}, and drops {}",
            events(report.kept_events),
            report.dropped_events
        ));
        if !self.drop.is_empty() {
            say(format!(
                "it drops {}",
                counted(report.dropped_streams, "whole stream", "whole streams")
            ));
        }
        if 0 < report.undated_events {
            say(format!("it keeps {} without a time", events(report.undated_events)));
        }
        if 0 < report.pending_events {
            let pending = events(report.pending_events);
            say(format!("it keeps {pending} for the quarantine or for the work of reactions"));
        }
        if !report.changed_views.is_empty() {
            say(format!("the rows of `{}` change, as allowed", report.changed_views.join("`, `")));
        }
        let old = self.old.display();
        let new = self.data.clone().unwrap_or_default();
        say(match outcome {
            CompactOutcome::DryRun => "this was a dry run, and nothing has changed".into(),
            CompactOutcome::Unfinished => format!(
                "a node is writing to {old}. Stop it, and run this command again to add the rest"
            ),
            CompactOutcome::Complete => format!(
                "serve the new log with --data {}. The old one stays in {old}",
                new.display()
            ),
        });
    }
}

// The options of `everview serve`. A doc comment would replace the help of that command.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Compaction")]
#[expect(clippy::struct_field_names, reason = "the fields are named like their options")]
pub(super) struct ScheduleOptions {
    /// Compact the log regularly, and drop the replaced rows of a source's tables at this age, such as "90 days"
    #[arg(long, value_name = "SPAN", value_parser = span::parse)]
    compact_before: Option<Duration>,

    /// The time between two compactions; without it, "1 day"
    #[arg(long, value_name = "SPAN", value_parser = span::parse, requires = "compact_before")]
    compact_every: Option<Duration>,

    /// Also drop the streams with this name, such as "ticket-*", that have no later event and no row; may be repeated
    #[arg(long, value_name = "STREAMS", requires = "compact_before")]
    compact_drop: Vec<String>,

    /// Keep the streams that this query selects, in place of those that have a row
    #[arg(long, value_name = "SELECT", requires = "compact_drop")]
    compact_keep: Option<String>,

    /// Accept that the rows of this view change; may be repeated
    #[arg(long, value_name = "VIEW", requires = "compact_before")]
    compact_may_change: Vec<String>,

    /// Delete all but so many of the old logs; without it, all are kept
    #[arg(long, value_name = "COUNT", requires = "compact_before")]
    compact_archives: Option<usize>,
}

impl ScheduleOptions {
    pub(super) fn schedule(self) -> Option<CompactionSchedule> {
        let mut schedule = CompactionSchedule::new(self.compact_before?);
        schedule = self.compact_every.into_iter().fold(schedule, CompactionSchedule::every);
        schedule = self.compact_drop.into_iter().fold(schedule, CompactionSchedule::drop_streams);
        schedule = self.compact_keep.into_iter().fold(schedule, CompactionSchedule::keep);
        schedule =
            self.compact_may_change.into_iter().fold(schedule, CompactionSchedule::may_change);
        Some(self.compact_archives.into_iter().fold(schedule, CompactionSchedule::archives))
    }
}
