//! The line of the time bar while a filter is in force: it has only the events that pass.

use leptos::prelude::*;

use crate::component::time_bar::{LATE, TimeBarCalls};
use crate::component::track::Track;
use crate::model::axis::Axis;
use crate::model::format::grouped;
use crate::model::line::TimeScale;
use crate::model::track::Density;
use crate::reactive::part;
use crate::store::Store;

/// The maximum number of events that are drawn as dots.
const MAX_DOTS: u64 = 40;

/// A slider over the events of the list, which are counted from 1.
#[component]
pub(super) fn ListLine(calls: TimeBarCalls) -> impl IntoView {
    let store = expect_context::<Store>();
    let count = Memo::new(move |_| store.filtered_events().unwrap_or_default());
    let current = Memo::new(move |_| store.travel().row.get().map_or(0, |row| row + 1));
    let line = Memo::new(move |_| TimeScale::new(Axis::even((1, count.get().max(2))), None));
    let percent = move |number: u64| line.with(|line| line.percent(number));
    let flag =
        Memo::new(move |_| format!("{} of {}", grouped(current.get()), grouped(count.get())));
    let with_position = move |number: u64, then: Box<dyn FnOnce(u64)>| {
        store.with_position(number.min(count.get_untracked()).saturating_sub(1), then);
    };
    let seek = move |number| with_position(number, Box::new(move |at| calls.seek.run(at)));
    let mark = Callback::new(move |(from, to)| {
        let with_end = move |from| {
            with_position(to, Box::new(move |to| calls.mark_range.run((from, to))));
        };
        with_position(from, Box::new(with_end));
    });
    let dot = move |number: u64| {
        view! {
            <span
                class="list-dot"
                class:list-dot-now=move || number == current.get()
                class:list-dot-later=move || current.get() < number
                style:--at=format!("{}%", percent(number))
            ></span>
        }
    };
    let dots = move || (count.get() <= MAX_DOTS).then(|| (1..=count.get()).map(dot).collect_view());
    view! {
        <div class="time-lines list-line">
            <Track
                playhead=current
                head=count
                line
                density=Density::default()
                markers=Vec::new()
                range=Signal::stored(None)
                words=Signal::derive(move || format!("Event {} in the list", flag.get()))
                on_seek=seek
                on_range=mark
            />
            <span aria-hidden="true">{part(dots)}</span>
            <span
                class="moment"
                class:moment-late=move || LATE < percent(current.get())
                aria-hidden="true"
                style:--at=Signal::derive(move || format!("{}%", percent(current.get())))
            >
                <span class="moment-flag">{flag}</span>
            </span>
        </div>
    }
}
