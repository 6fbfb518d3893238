//! The progress of opening a file, with buttons to show what was read and to cancel.

use everview_protocol::session::OpeningState;
use leptos::prelude::*;

use crate::model::format::{bytes, counted, grouped, percent};
use crate::reactive::When;

/// A bar with bytes, events and rate, while a file is being opened.
#[component]
pub(crate) fn Progress(
    /// The file, if one is being opened.
    #[prop(into)]
    opening: Signal<Option<OpeningState>>,
    /// Called to show the events that were read so far.
    #[prop(into)]
    on_show: Callback<()>,
    /// Called to cancel.
    #[prop(into)]
    on_cancel: Callback<()>,
) -> impl IntoView {
    // Each value is a memo of its own: an element that is drawn ten times a second loses the focus.
    let of = move |text_of: fn(&OpeningState) -> String| {
        Memo::new(move |_| opening.with(|opening| opening.as_ref().map_or_default(text_of)))
    };
    let is_shown = Memo::new(move |_| opening.with(|it| it.as_ref().is_some_and(|it| it.is_shown)));
    let can_show = Memo::new(move |_| opening.with(|it| it.as_ref().is_some_and(|it| it.can_show)));
    let title = of(|opening| {
        let doing = if opening.is_shown { "Still reading" } else { "Opening" };
        format!("{doing} {}", opening.name)
    });
    let share = Memo::new(move |_| {
        let opening = opening.get()?;
        opening.total.map(|total| percent(opening.bytes, total))
    });
    let numbers = of(numbers);
    view! {
        <When is_true=Signal::derive(move || opening.with(|it| it.as_ref().is_some_and(|it| it.waiting.is_none())))>
            <div class="progress" role="group" aria-label="Opening a file">
                <strong class="progress-name">{title}</strong>
                <progress aria-label="Read so far" max="100" value=share></progress>
                <span class="progress-numbers">{numbers}</span>
                <When is_true=can_show>
                    <button type="button" class="button" on:click=move |_| on_show.run(())>
                        "Show the events so far"
                    </button>
                </When>
                <button type="button" class="button" on:click=move |_| on_cancel.run(())>
                    {move || if is_shown.get() { "Stop" } else { "Cancel" }}
                </button>
            </div>
        </When>
    }
}

fn numbers(opening: &OpeningState) -> String {
    let of = opening.total.map_or_default(|total| format!(" of {}", bytes(total)));
    let refused = match opening.refused {
        0 => String::new(),
        refused => format!(" · {} refused", grouped(refused)),
    };
    format!(
        "{}{of} · {} · {} events/s{refused}",
        bytes(opening.bytes),
        counted(opening.events, "event"),
        grouped(opening.events_per_second),
    )
}
