//! The dates below the line of the time bar, and what lies under the pointer.

use everview_protocol::session::Moment;
use leptos::prelude::*;

use crate::model::line::TimeScale;
use crate::model::tick::{Tick, ticks};
use crate::reactive::part;
use crate::zone::Zone;

/// The dates, or the positions of events without times.
#[component]
pub(crate) fn Ticks(
    /// The times of some events.
    #[prop(into)]
    moments: Signal<Vec<Moment>>,
    /// The line above.
    #[prop(into)]
    line: Signal<TimeScale>,
) -> impl IntoView {
    let zone = Zone::of_page();
    let all = Memo::new(move |_| {
        moments.with(|moments| line.with(|line| ticks(moments, line, |ms| zone.ahead(ms))))
    });
    let draw = |tick: Tick| {
        view! { <span class="tick" style:--at=format!("{}%", tick.percent)>{tick.text}</span> }
    };
    view! {
        <div class="ticks" aria-hidden="true">
            {part(move || all.get().into_iter().map(draw).collect_view())}
        </div>
    }
}
