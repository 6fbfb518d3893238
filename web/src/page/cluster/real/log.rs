//! The size of the node's log, and where its history begins.

use everview_sync::wire::{LogStatus, StatusReport};
use leptos::prelude::*;

use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::model::format::{bytes, duration};
use crate::reactive::part;
use crate::zone::Zone;

/// Its size, its measured growth, and its compactions.
#[component]
pub(super) fn LogFacts(status: Memo<StatusReport>) -> impl IntoView {
    let zone = Zone::of_page();
    let size = move || status.with(|it| it.log.as_ref().map(|log| size(log, it.store.is_some())));
    // They are drawn only when they change, so that their options can be selected.
    let lines = Memo::new(move |_| {
        status.with(|it| {
            let log = it.log.as_ref()?;
            Some((history(log, zone), warnings(log, it.store.is_some())))
        })
    });
    let drawn = move || {
        let (history, warnings) = lines.get()?;
        let warning = |text: String| view! { <p class="call-warning">{mark(Tone::Warn)}<span>{with_code(&text)}</span></p> };
        Some(
            view! { <p>{size}</p><p>{history}</p>{warnings.into_iter().map(warning).collect_view()} },
        )
    };
    part(drawn)
}

fn size(log: &LogStatus, is_copy: bool) -> String {
    let subject = if is_copy { "This node's copy" } else { "It" };
    let span = duration(log.measured_ms);
    let growth = match log.grown_bytes {
        _ if log.measured_ms == 0 => String::new(),
        0 => format!(", and has not grown in the last {span}"),
        grown => format!(", and has grown by {} in the last {span}", bytes(grown)),
    };
    format!("{subject} takes {}{growth}.", bytes(log.bytes))
}

fn history(log: &LogStatus, zone: Zone) -> String {
    let time = |ms| format!("{} {}", zone.date(ms).with_time(), zone.name());
    match (log.compacted_ms.map(time), log.complete_since_ms.map(time)) {
        (None, _) => "It has never been compacted.".into(),
        (Some(last), None) => {
            format!("It was compacted on {last}. Its streams have their whole history.")
        }
        (Some(last), Some(since)) => {
            format!("Its complete history begins on {since}. It was last compacted on {last}.")
        }
    }
}

fn warnings(log: &LogStatus, is_shared: bool) -> Vec<String> {
    let failure = log
        .compaction_failure
        .iter()
        .map(|reason| format!("The last compaction failed: {reason}."));
    let remedy = if is_shared {
        "run `everview compact`"
    } else {
        "start the server with `--compact-before`"
    };
    let advice = log.replaced_percent.map(|percent| {
        format!(
            "About {percent} % of its events are replaced rows of tables. To drop them, {remedy}."
        )
    });
    failure.chain(advice).collect()
}

/// Draws the parts of a sentence that are between backticks as code.
fn with_code(text: &str) -> AnyView {
    let draw = |(number, words): (usize, String)| {
        if number % 2 == 1 { view! { <code>{words}</code> }.into_any() } else { words.into_any() }
    };
    text.split('`').map(String::from).enumerate().map(draw).collect_view().into_any()
}
