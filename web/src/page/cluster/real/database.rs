//! The database whose tables the nodes read.

use everview_sync::wire::{SourcePhase, SourceStatus, StatusReport};
use leptos::prelude::*;

use crate::model::format::{bytes, counted};
use crate::model::health::age;
use crate::reactive::{When, part};

/// Its lag, the WAL that it keeps, and the reasons why views differ from it.
#[component]
pub(super) fn Database(status: Memo<StatusReport>) -> impl IntoView {
    let figures = move || status.with(|status| status.source.as_ref().map(figures));
    // They are drawn only when they change, so that their SQL can be selected.
    let reasons = Memo::new(move |_| {
        let source = status.with(|status| status.source.clone()).unwrap_or_default();
        source.problem.into_iter().chain(source.notices).collect::<Vec<_>>()
    });
    let lines = move || {
        reasons.get().into_iter().map(|it| view! { <p><code>{it}</code></p> }).collect_view()
    };
    view! {
        <When is_true=move || status.with(|status| status.source.is_some())>
            <section class="stop call-database" aria-label="Database">
                <h2>"The database"</h2>
                <p>{figures}</p>
                {part(lines)}
            </section>
        </When>
    }
}

fn figures(source: &SourceStatus) -> String {
    let state = match source.phase {
        _ if source.is_current() => "The views have its latest changes.".into(),
        SourcePhase::Copying => {
            format!("The copy has read {}.", counted(source.copied_rows, "row"))
        }
        _ if source.lag_ms < 1_000 => "The views may lack its latest changes.".into(),
        _ => format!("The views have been behind it for {}.", age(source.lag_ms)),
    };
    let wal =
        source.retained_bytes.map(|it| format!(" It keeps {} of WAL for Everview.", bytes(it)));
    state + &wal.unwrap_or_default()
}
