//! Notices about the open events, and putting them into the order of their times.

use everview_core::{Engine, Log, Position};
use everview_protocol::session::{Keeping, Noticed, RefusedRecord, Reply};
use everview_sync::definitions::sources;

use super::{MAX_REFUSED, Session, SessionMode, UnsavedPart};
use crate::worker::saved_session::ReadReport;

/// The reason why the events cannot be reordered.
const IN_USE: &str =
    "the events are still read, their views built, or other futures made of the order they have";

const SORTED: &str = "the events were sorted by time. To keep the order of the file, open it again without “Sort by time”";

/// The time by which the clocks of writers may differ without a notice, in milliseconds.
const CLOCK_SKEW_MS: i64 = 2_000;

/// Returns true if an event is dated before an earlier one, and by more than clocks differ.
fn runs_backwards(log: &Log) -> bool {
    let Some(disorder) = log.disorder() else { return false };
    let Some((mut latest, _)) = log.latest_up_to(disorder.first) else { return false };
    let positions = (disorder.first.get()..=log.head().get()).map(Position::new);
    positions.filter_map(|position| log.time(position)).any(|time| {
        latest = latest.max(time);
        CLOCK_SKEW_MS < latest.millis_since(time)
    })
}

impl Session {
    /// Returns what was refused, dropped or guessed while the events were read, also before a reload.
    pub(super) fn read_report(&self) -> ReadReport {
        let engine = self.fork_set.engine();
        let intake = engine.intake();
        let record = |refused: &everview_core::Refused| RefusedRecord {
            line: refused.line,
            offset: refused.offset,
            reason: refused.reason.to_string(),
        };
        let was_sorted = matches!(self.mode, SessionMode::File { was_sorted: true });
        let mut report = self.stored_report.clone();
        report.refused += intake.refused;
        report.duplicates += intake.duplicates;
        report.refusals.extend(intake.refusals.iter().take(MAX_REFUSED).map(record));
        report.notices.extend(engine.notices().iter().take(MAX_REFUSED).map(ToString::to_string));
        report.notices.extend(was_sorted.then(|| SORTED.to_owned()));
        report
    }

    /// Sorts a file that was just read, if it needs that. If that fails, the notice about its order stays.
    pub(in crate::worker) fn sort_file(&mut self) {
        let log = self.fork_set.root().log();
        let is_worth_notice = runs_backwards(log);
        if log.disorder().is_some() && self.order_by_time() == Reply::Done {
            self.mode = SessionMode::File { was_sorted: is_worth_notice };
        }
    }

    /// Puts the events into the order of their times, unless something depends on their current
    /// order.
    pub(super) fn order_by_time(&mut self) -> Reply {
        let is_free = self.fork_set.plans().is_empty() && self.building.is_none();
        if !matches!(self.mode, SessionMode::File { .. }) || !is_free {
            return Reply::Impossible(IN_USE.into());
        }
        if let Err(error) = self.fork_set.root_mut().order_by_time() {
            return Reply::Impossible(error.to_string());
        }
        self.invalidate_caches();
        if self.keeping != Keeping::Never {
            self.keeping = Keeping::Writing;
            self.unsaved = UnsavedPart::Events;
        }
        self.note_file_events();
        Reply::Done
    }
}

/// Returns notices about the events. The refused records are listed separately.
pub(super) fn noticed(engine: &Engine, report: ReadReport) -> Noticed {
    let warnings = engine.warnings().into_iter().map(|warning| warning.to_string());
    let in_streams = engine.log().out_of_order().map(|found| found.to_string());
    let in_log = engine.log().disorder().map(|found| found.to_string());
    let out_of_order = in_log.into_iter().chain(in_streams).reduce(|a, b| format!("{a}; {b}"));
    Noticed {
        notices: warnings.chain(report.notices).chain(misspelt(engine)).take(MAX_REFUSED).collect(),
        out_of_order: out_of_order.filter(|_| runs_backwards(engine.log())),
    }
}

/// Returns a sentence for each name in the views that no event has.
fn misspelt(engine: &Engine) -> Vec<String> {
    sources::unmatched(engine).iter().take(MAX_REFUSED).map(ToString::to_string).collect()
}
