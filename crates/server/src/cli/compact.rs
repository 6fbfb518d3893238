//! `everview compact`, and the options with which `everview serve` compacts regularly.

mod cluster;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use everview_client::Server;
use everview_node::CompactionSchedule;
use everview_node::log::{COPY, LogError, SqliteLog};
use everview_node::platform::logging::{eprint_line, printable};
use everview_node::services::compaction::{
    CompactCommand, CompactOutcome, CompactionCut, CompactionError, CompactionProgress,
    CompactionReport, CompactionRules, GroupFilter, describe_change,
};
use everview_protocol::release::ViewChange;
use everview_sync::definitions::span;

use super::budget::BudgetOption;
use super::import::ImportError;
use super::progress::{TaskBar, counted};
use super::source::{self, SecretsOption};
use super::store::StoreOptions;

/// The options of `everview compact`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit codes:
  0  the new log is complete, or the dry run has found no obstacle
  1  a log could not be read or written, or cannot be compacted
  2  the arguments are invalid for this log
  3  a view would change, or needs the Rust code of the log's own program
  4  a node of the old log is running: stop it, and run the same command again")]
pub(crate) struct CompactOptions {
    /// The data folder of the old log, or a backup. In a cluster, the data folder of any node
    #[arg(value_name = "FOLDER")]
    old: PathBuf,

    /// The data folder for the new log
    #[arg(long, value_name = "FOLDER", required_unless_present = "dry_run")]
    data: Option<PathBuf>,

    /// In a cluster, the new schema or stream for the new log; --log names the old one
    #[arg(
        long,
        value_name = "URL",
        env = "EVERVIEW_TO_LOG",
        hide_env_values = true,
        requires = "log"
    )]
    to_log: Option<String>,

    /// Drop only events that are older than this, such as "90 days" or 2026-01-31T12:00:00Z. Without --drop, these
    /// are the replaced rows of a source's tables
    #[arg(long, value_name = "AGE", required_unless_present_any = ["only_group", "without_group"])]
    before: Option<CompactionCut>,

    /// Drop the streams with this name, such as "ticket-*", that have no later event and no row; may be repeated
    #[arg(long, value_name = "STREAMS", requires = "before")]
    drop: Vec<String>,

    /// Keep the streams that this query selects, in place of those that have a row
    ///
    /// The query has to return one column. It is refused if it reads stale rows, if some of its rows cannot be
    /// computed, or if it has rows of which none names a stream.
    #[arg(long, value_name = "SELECT")]
    keep: Option<String>,

    /// Accept that the rows of this view change; may be repeated
    ///
    /// Views that show `position`, the `stream_version` of a table's rows, or the `id` of erased events change too.
    ///
    /// Even if they are named, permissions and the views of reactions may only lose rows. A public view may gain rows
    /// only if its `LIMIT` cuts some off, and the guard cannot tell those that move up from other new rows, so look at
    /// the dry run.
    ///
    /// This command cannot compute views in Rust, so `--may-change` must name each of them and each view that reads
    /// them. It refuses even then if permissions, visitors or reactions rely on one.
    #[arg(long, value_name = "VIEW")]
    may_change: Vec<String>,

    /// Copy only the streams that this group of tenants reads; may be repeated
    ///
    /// An open job goes to the log that has its row, or to the remaining log if both have it. A job without a row goes
    /// with the event that caused it.
    ///
    /// The permissions and the views with a `group` column must stay the same for the new log's groups. Any other view
    /// may lose rows, but none may change or appear. Otherwise the command writes no log, shows the first such rows,
    /// and exits with 3.
    ///
    /// A stream without a group, such as the audit, an erased stream or a ticket whose row was deleted, goes to the
    /// remaining log.
    ///
    /// A stream that both sides read through `readers` or `everyone`, or that `--keep "SELECT …"` selects, goes to
    /// both. So do the definitions and boards.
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

    #[command(flatten)]
    store: StoreOptions,
}

/// Why the command has left no complete log.
#[derive(Debug, thiserror::Error)]
enum CompactCommandError {
    #[error(transparent)]
    Compaction(#[from] CompactionError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Import(#[from] ImportError),
    #[error("the folder for the new log: {0}")]
    Folder(#[from] std::io::Error),
    #[error(
        "a node's copy may lack the last entries of its cluster: name the shared log with --log, and a new schema or \
         stream with --to-log"
    )]
    StoresMissing,
    #[error(
        "the log of --to-log is in use: name a new schema or stream, and start its nodes afterwards"
    )]
    TargetInUse,
    #[error("a node of the old log is running: stop all nodes, and run this command again")]
    NodesRunning,
    #[error(
        "the old log has got entries that the new one lacks, so do not serve the new one. Keep all nodes stopped, \
         and begin again with another --data and --to-log"
    )]
    OldLogChanged,
}

impl CompactCommandError {
    /// Returns the exit code, as listed in the help.
    const fn exit_code(&self) -> u8 {
        match self {
            Self::Compaction(error) if error.is_invalid_option() => 2,
            Self::StoresMissing | Self::TargetInUse => 2,
            Self::Compaction(
                CompactionError::ViewsWouldChange(_)
                | CompactionError::ViewsWouldGainRows(_)
                | CompactionError::ViewsInRust(_),
            ) => 3,
            Self::NodesRunning => 4,
            Self::Import(error) => error.exit_code(),
            _ => 1,
        }
    }
}

impl CompactOptions {
    pub(crate) fn run(&self, extend: fn(Server) -> Server) -> ExitCode {
        let target = self.data.as_deref().filter(|_| !self.dry_run);
        let outcome = match (&self.to_log, target) {
            (Some(url), Some(folder)) => self.compact_cluster(url, folder, extend),
            (None, Some(_)) if self.store.is_given() => Err(CompactCommandError::StoresMissing),
            _ => self.compact_into(target, extend),
        };
        match outcome {
            Ok(outcome) => {
                eprint_line(&format!("everview: {}", self.next_step(outcome)));
                ExitCode::from(if outcome == CompactOutcome::Unfinished { 4 } else { 0 })
            }
            Err(error) => {
                eprint_line(&format!("everview: {error}"));
                if let CompactCommandError::Compaction(error) = &error {
                    print_changes(error.changes());
                }
                ExitCode::from(error.exit_code())
            }
        }
    }

    /// Writes the new log to a data folder, or makes a dry run, and prints the report.
    fn compact_into(
        &self,
        target: Option<&Path>,
        extend: fn(Server) -> Server,
    ) -> Result<CompactOutcome, CompactCommandError> {
        SqliteLog::check_complete(&self.old)?;
        let mut source = source::open(&self.old)?;
        let is_copy = source.file.ancestors().nth(2).is_some_and(|folder| folder.ends_with(COPY));
        if is_copy && target.is_some() && self.to_log.is_none() {
            return Err(CompactCommandError::StoresMissing);
        }
        if let Some(keys) = &self.log_keys {
            if !source.is_encrypted {
                let problem = "the log is not encrypted: to encrypt it, restore it with --log-keys";
                return Err(CompactionError::Options(problem.into()).into());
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
        let target = target.map(PathBuf::from);
        let server =
            self.budget.bytes().into_iter().fold(Server::new(&self.old), Server::view_budget);
        let command = CompactCommand { source, rules: self.rules(), target, on_progress };
        let (outcome, report) = extend(server).into_settings().compact(command)?;
        self.print(&report);
        Ok(outcome)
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

    fn print(&self, report: &CompactionReport) {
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
            let is_move = !self.only_group.is_empty() || !self.without_group.is_empty();
            let reason = if is_move { "" } else { ", as allowed" };
            say(format!("the rows of `{}` change{reason}", report.changed_views.join("`, `")));
            print_changes(&report.changes);
        }
        for view in &report.grown_public_views {
            say(format!(
                "warning: the public view `{view}` gains rows that visitors cannot read today. If they should \
                 stay hidden, keep the streams that hide them (--keep)"
            ));
        }
    }

    fn next_step(&self, outcome: CompactOutcome) -> String {
        let old = self.old.display();
        let new = self.data.clone().unwrap_or_default();
        let new = new.display();
        match (outcome, &self.to_log) {
            (CompactOutcome::DryRun, _) => "this was a dry run, and nothing has changed".into(),
            (CompactOutcome::Unfinished, None) => {
                format!(
                    "a node is writing to {old}. Stop it, and run this command again to add the rest"
                )
            }
            (CompactOutcome::Unfinished, Some(_)) => CompactCommandError::NodesRunning.to_string(),
            (CompactOutcome::Complete, None) => {
                format!("serve the new log with --data {new}. The old one stays in {old}")
            }
            (CompactOutcome::Complete, Some(_)) => format!(
                "start the nodes with the new URL as --log: one with --data {new}, the others with empty folders"
            ),
        }
    }
}

fn print_changes(views: &[ViewChange]) {
    for line in views.iter().flat_map(describe_change) {
        eprint_line(&format!("everview: {}", printable(&line)));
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
    ///
    /// A log that was never compacted is due a minute after the start.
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
    ///
    /// The old logs are in `archives/1`, `archives/2` and so on in the data folder. A node refuses to compact if
    /// `archives` is on another file system.
    ///
    /// So that erasures still reach them, an encrypted log keeps about 80 bytes for each dropped stream. An import into
    /// an empty folder or store takes these records and their secrets along, also to new keys. The archives then need
    /// their own keys and the target's secrets, so delete the source's secrets.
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
