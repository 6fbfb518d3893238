//! The dates below the line of the time bar, and what lies under the pointer.

use everview_protocol::session::Moment;
use leptos::html;
use leptos::prelude::*;

use crate::dom::on_resize;
use crate::model::line::TimeScale;
use crate::model::tick::{Tick, ticks};
use crate::reactive::{part, react};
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
    let area = NodeRef::<html::Div>::new();
    let width = RwSignal::new(0.0);
    react(move || {
        if let Some(area) = area.get() {
            on_resize(&area, move |width_px, _| width.set(width_px));
        }
    });
    let all = Memo::new(move |_| {
        moments.with(|moments| {
            line.with(|line| ticks(moments, line, width.get(), |ms| zone.ahead(ms)))
        })
    });
    let draw = |tick: Tick| {
        view! { <span class="tick" style:--at=format!("{}%", tick.percent)>{tick.text}</span> }
    };
    view! {
        <div class="ticks" node_ref=area aria-hidden="true">
            {part(move || all.get().into_iter().map(draw).collect_view())}
        </div>
    }
}
