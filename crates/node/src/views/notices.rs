//! The notices of a node about its views, in `/views` and in its log.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::{Engine, View, Warning, WarningKind};
use everview_sync::definitions::{slices, sources};
use everview_sync::wire::AUDIT_TYPE;
use tokio::sync::watch;

use super::ViewsHandle;
use crate::log::program::AbsentCode;
use crate::platform::logging;
use crate::platform::logging::printable;
use crate::rules::{EventsDescription, RulesStatus};
use crate::slices::Slices;

/// The maximum number of notices at a time, and the most that are printed in the life of a node.
const MAX_NOTICES: usize = 100;
const MAX_PRINTED: usize = 1_000;

/// The minimum interval between two polls of the views.
const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A poll may read much of the log, so the interval is at least this many times as long as the poll.
const POLL_INTERVAL_FACTOR: u32 = 100;

/// Returns a sentence for each thing that is wrong with the views, or may be.
pub(crate) fn notices(engine: &Engine, slices: &Slices, events: &EventsDescription) -> Vec<String> {
    found(engine, slices, events).into_iter().map(|notice| notice.text).collect()
}

struct ViewsNotice {
    /// Stays the same while the numbers in the text change.
    name: String,
    text: String,
    /// The text without values and names of streams, for the log.
    line: String,
}

impl ViewsNotice {
    /// Creates a notice whose text has no event data.
    fn plain(name: String, text: String) -> Self {
        Self { name, line: text.clone(), text }
    }

    fn of_warning(mut warning: Warning) -> Self {
        let name = format!("{} {:?}", warning.view, std::mem::discriminant(&warning.concern));
        let text = warning.to_string();
        match &mut warning.concern {
            WarningKind::FarAhead { id, .. } => *id = None,
            WarningKind::NumberAsText { example, .. } => {
                *example = "…".into();
            }
            WarningKind::OtherMeaning { .. }
            | WarningKind::OtherMeaningInUpcaster { .. }
            | WarningKind::RustType { .. } => {
                return Self::plain(text.clone(), text);
            }
            _ => {}
        }
        Self { name, text, line: warning.to_string() }
    }
}

/// Each row of a source has a stream. So if permissions come from such rows alone, or name the streams of
/// a table, a stream without events is a name that was built wrongly.
fn missing_streams(engine: &Engine, slices: &Slices) -> Option<ViewsNotice> {
    let is_table = |name: &str| sources::is_table_view(engine, name);
    engine.views().map(View::name).find(|name| is_table(name))?;
    let basis = engine.basis(&[slices::STREAMS, slices::READERS, slices::EVERYONE]);
    let has_only_tables = basis
        .names()
        .filter_map(|name| engine.view(name))
        .all(|it| it.is_derived() || is_table(it.name()));
    let state = slices.state();
    let mut missing = state.index.as_ref()?.empty_streams().filter(|stream| {
        has_only_tables || stream.split_once('/').is_some_and(|(table, _)| is_table(table))
    });
    let first = missing.next()?;
    let line = "slices name streams that do not exist";
    let text = format!(
        "{line}: {}, such as `{first}`. To name the rows of a table, give it `stream = \"stream\"` \
         and select that column",
        1 + missing.count()
    );
    Some(ViewsNotice { name: line.into(), text, line: format!("{line}: see /views") })
}

fn found(engine: &Engine, slices: &Slices, events: &EventsDescription) -> Vec<ViewsNotice> {
    let refused = engine.build_error().map(|error| {
        let text = format!("the new definitions were not applied: {error}");
        ViewsNotice::plain(text.clone(), text)
    });
    let warnings = engine.warnings().into_iter().map(ViewsNotice::of_warning);
    let unmatched = sources::unmatched_in_app(engine, events.has_event_schemas);
    let unmatched = unmatched.iter().map(|it| {
        ViewsNotice::plain(format!("{} {} {}", it.view, it.place, it.name), it.to_string())
    });
    let left_out = |view: View<'_>| {
        let name = view.name();
        let (_, error) = view.errors().next()?;
        let describe = |reason| format!("the view `{name}` leaves out rows: {reason}");
        let text = describe(error.to_string());
        let line = describe("see /views".into());
        Some(ViewsNotice { name: name.into(), text, line })
    };
    let left_out = engine.views().filter_map(left_out);
    let names: Vec<_> = engine.views().map(View::name).collect();
    let basis = engine.basis(&names);
    let stale = basis.quarantine().filter_map(|(name, events)| {
        let first = events.first()?;
        let text = format!(
            "the view `{name}` has quarantined events, first {first}. Commands and reactions that \
             read their rows wait: change the view or add an upcaster, so that they are folded"
        );
        Some(ViewsNotice::plain(text.clone(), text))
    });
    let differing = engine.view(slices::STREAMS).map(|_| slices::notices(engine.definitions()));
    let differing = differing
        .into_iter()
        .flatten()
        .chain(slices.differences())
        .map(|text| ViewsNotice::plain(text.clone(), text));
    let line = "errors close streams or groups of slices: see /views";
    let closed = slices.notices().into_iter();
    let closed = closed.map(|(name, text)| ViewsNotice { name, text, line: line.into() });
    let ambiguous = events.ambiguities.iter().filter(|it| it.needs_notice(engine.log()));
    let of_module = ambiguous.map(|it| ViewsNotice::plain(it.notice.clone(), it.notice.clone()));
    let of_domain = events.usage.notices(engine, |stored| stored.starts_with(AUDIT_TYPE));
    let of_domain = AbsentCode::of(engine).map(|it| it.to_string()).into_iter().chain(of_domain);
    let first = refused
        .into_iter()
        .chain(of_domain.map(|text| ViewsNotice::plain(text.clone(), text)))
        .chain(closed)
        .chain(missing_streams(engine, slices))
        .chain(differing)
        .chain(of_module);
    first.chain(warnings).chain(unmatched).chain(left_out).chain(stale).take(MAX_NOTICES).collect()
}

impl ViewsHandle {
    /// Prints each notice once, until the node stops.
    pub(crate) async fn print_notices(&self, mut rules: watch::Receiver<RulesStatus>) {
        let mut states = self.states();
        let mut printed = BTreeSet::new();
        while printed.len() < MAX_PRINTED {
            let slices = Arc::clone(&self.slices);
            let events = rules.borrow_and_update().events.clone();
            let poll = self.run_on_latest(move |engine| {
                let start = Instant::now();
                (found(engine, &slices, &events), start.elapsed())
            });
            let Ok((notices, took)) = poll.await else { return };
            let new = notices.into_iter().filter(|notice| printed.insert(notice.name.clone()));
            for line in new.map(|notice| notice.line).collect::<BTreeSet<_>>() {
                logging::unpaced!(WARN, "{}", printable(&line));
            }
            tokio::time::sleep(MIN_POLL_INTERVAL.max(took * POLL_INTERVAL_FACTOR)).await;
            let changed = tokio::select! {
                changed = states.changed() => changed,
                changed = rules.changed() => changed,
            };
            if changed.is_err() {
                return;
            }
        }
    }
}
