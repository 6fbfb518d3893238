//! Reports on standard error what a replay refused, and how many events it read.

use everview_core::{
    Engine, Notice, NoticeKind, OverBudget, RefuseReason, Unmatched, Value, Warning, WarningKind,
};
use everview_node::platform::logging::{eprint_line, printable};

use super::progress::{ProgressDisplay, counted};
use super::replay::ReplayOutcome;

/// How many problems of each kind are listed one by one.
const MAX_LISTED: usize = 20;

/// The report of a replay.
pub(crate) struct ReplayReport {
    progress: ProgressDisplay,
    /// True if only problems are reported.
    is_quiet: bool,
    /// How many refused records of the engine's list were reported.
    refusals: usize,
    /// How many gaps were reported.
    gaps: usize,
}

impl ReplayReport {
    /// Creates an empty report.
    pub(crate) fn new(is_quiet: bool) -> Self {
        Self { progress: ProgressDisplay::start(), is_quiet, refusals: 0, gaps: 0 }
    }

    /// Reports new problems. They are all in `file`.
    pub(crate) fn note(&mut self, file: &str, engine: &Engine) {
        let intake = engine.intake();
        for refused in intake.refusals.iter().take(MAX_LISTED).skip(self.refusals) {
            let line = refused.line;
            let offset = refused.offset;
            let reason = &refused.reason;
            let hint = match reason {
                RefuseReason::TooLong { .. } => ": --max-record allows more",
                _ => "",
            };
            self.print(&format!("{file}, line {line}, byte {offset}: {reason}{hint}"));
        }
        self.refusals = intake.refusals.len();
        for gap in intake.gaps.iter().take(MAX_LISTED).skip(self.gaps) {
            let source = &gap.source;
            let position = gap.position;
            let expected = gap.expected;
            let found = gap.found;
            self.print(&format!(
                "{file}, a gap before {position}: \
                 expected sequence {expected} from `{source}`, found {found}"
            ));
        }
        self.gaps = intake.gaps.len();
        if self.is_quiet {
            return;
        }
        let events = engine.head().get();
        self.progress.show(|so_far| format!("{file}: {}", so_far.described(events, "events")));
    }

    /// Reports what the views did not take, then the totals.
    pub(crate) fn finish(&mut self, engine: &Engine) -> ReplayOutcome {
        for refused in engine.quarantine().take(MAX_LISTED) {
            let position = refused.position;
            let view = &refused.view;
            let error = &refused.error;
            self.print(&format!("quarantined {position} in the view `{view}`: {error}"));
        }
        let (losses, others): (Vec<_>, Vec<_>) =
            engine.notices().iter().partition(|it| is_loss(it));
        for notice in losses.iter().chain(&others).take(MAX_LISTED) {
            self.print(&notice.to_string());
        }
        let (misspelt, absent): (Vec<_>, Vec<_>) =
            engine.unmatched().into_iter().partition(is_misspelt_field);
        for unmatched in misspelt.iter().chain(&absent).take(MAX_LISTED) {
            self.print(&unmatched.to_string());
        }
        let warnings = engine.warnings();
        for warning in &warnings {
            let is_budget = matches!(warning.concern, WarningKind::Failed(reason) if reason != OverBudget::Source);
            self.print(&format!(
                "{warning}{}",
                if is_budget { ": --view-budget allows more" } else { "" }
            ));
        }
        let failed = engine.views().filter(|view| view.failure().is_some()).count() as u64;
        let left_out: Vec<String> = engine.views().flat_map(left_out_rows).collect();
        for line in left_out.iter().take(MAX_LISTED) {
            self.print(line);
        }
        let intake = engine.intake();
        let quarantined = engine.views().map(|view| engine.quarantined(view.name()) as u64).sum();
        let counts = [
            (intake.duplicates, "duplicate dropped", "duplicates dropped"),
            (intake.gap_count, "gap", "gaps"),
            (intake.refused, "record refused", "records refused"),
            (quarantined, "event quarantined", "events quarantined"),
            (left_out.len() as u64, "row left out", "rows left out"),
            (failed, "view failed", "views failed"),
        ];
        let mut summary = vec![self.progress.described(intake.accepted, "events")];
        for (count, one, several) in counts.into_iter().filter(|(count, _, _)| *count > 0) {
            summary.push(counted(count, one, several));
        }
        if !self.is_quiet || summary.len() > 1 {
            self.print(&summary.join(", "));
        }
        let is_clean = intake.refused + quarantined + failed == 0
            && left_out.is_empty()
            && losses.is_empty()
            && misspelt.is_empty()
            && !warnings.iter().any(is_about_rows);
        if is_clean { ReplayOutcome::Clean } else { ReplayOutcome::SomeRefused }
    }

    /// Prints a line in place of the progress.
    pub(crate) fn print(&mut self, line: &str) {
        self.progress.clear();
        eprint_line(&printable(line));
    }
}

/// Returns true if the events lack something that their file has, or that the other files have.
const fn is_loss(notice: &Notice) -> bool {
    matches!(notice.remark, NoticeKind::NoField { .. } | NoticeKind::TrailingZeros { .. })
}

/// Returns true if a view reads a field that no event has, while events have one of a similar name.
fn is_misspelt_field(unmatched: &Unmatched) -> bool {
    unmatched.name.starts_with("data.") && unmatched.closest.is_some()
}

/// Returns true if a warning comes from the events or the rows, and not from the definitions alone.
const fn is_about_rows(warning: &Warning) -> bool {
    !matches!(
        warning.concern,
        WarningKind::OtherMeaning { .. } | WarningKind::OtherMeaningInUpcaster { .. }
    )
}

/// Describes the rows of a derived view that could not be computed.
fn left_out_rows(view: everview_core::View<'_>) -> Vec<String> {
    let row = |(key, error): (&everview_core::Key, &everview_core::EvaluateError)| {
        let key: Vec<String> = key.iter().map(Value::to_string).collect();
        let name = view.name();
        let key = key.join(", ");
        format!("left out a row of the view `{name}` (from `{key}`): {error}")
    };
    view.errors().map(row).collect()
}
