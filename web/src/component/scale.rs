//! How the time bar shows the log: its scale, its time zone, and which part of the log.

use leptos::html;
use leptos::prelude::*;

use crate::component::icon::Icon;
use crate::component::minimap::{Minimap, Zoom};
use crate::dom::close_elsewhere;
use crate::model::axis::AxisKind;
use crate::model::line::{TimeScale, ViewportChange};
use crate::model::track::Density;
use crate::reactive::When;
use crate::zone::Zone;

/// A button that opens the choices.
#[component]
pub(crate) fn Scale(
    /// The kind of axis of the line.
    #[prop(into)]
    axis: Signal<AxisKind>,
    /// The line with the shown part.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// Called with another kind of axis.
    on_axis: Callback<AxisKind>,
    /// Called with the factor by which to zoom.
    on_zoom: Callback<f64>,
) -> impl IntoView {
    let zone = Zone::of_page();
    let panel = NodeRef::<html::Details>::new();
    close_elsewhere(panel);
    let option = move |kind: AxisKind| {
        let words = match kind {
            AxisKind::Position => "every event has the same width",
            AxisKind::Clock => "by time, with idle times shortened",
            AxisKind::Gap => "the time between events as height",
        };
        view! { <option value=kind.name() prop:selected=move || axis.get() == kind>{words}</option> }
    };
    let choose = move |name: String| {
        if let Some(kind) = AxisKind::from_name(&name) {
            on_axis.run(kind);
        }
    };
    view! {
        <details class="menu menu-up" node_ref=panel>
            <summary class="icon" title="Scale of the time bar">
                {Icon::Scale.draw()}
                <span class="visually-hidden">"Scale of the time bar"</span>
            </summary>
            <div class="menu-list" role="group" aria-label="Scale of the time bar">
                <h2>"Scale"</h2>
                <select
                    aria-label="Axis of the time bar"
                    title="Switch (m)"
                    on:change:target=move |event| choose(event.target().value())
                >
                    {AxisKind::ALL.map(option).collect_view()}
                </select>
                <h2>"Part of the log"</h2>
                <p class="row"><Zoom line on_zoom /></p>
                <h2>"Times"</h2>
                <button
                    type="button"
                    class="button"
                    aria-label=Signal::derive(move || format!("Times: {}", zone.name()))
                    title="Show times in UTC, or in local time (z)"
                    on:click=move |_| zone.turn()
                >
                    {Signal::derive(move || zone.name())}
                </button>
            </div>
        </details>
    }
}

/// The whole log below the line, while that shows a part of it.
#[component]
pub(crate) fn Whole(
    #[prop(into)] line: Signal<TimeScale>,
    /// The density of the events in the whole log.
    #[prop(into)]
    density: Signal<Density>,
    /// Called to show another part of the log.
    on_viewport_change: Callback<ViewportChange>,
) -> impl IntoView {
    let is_part = Memo::new(move |_| !line.with(TimeScale::is_whole));
    view! {
        <When is_true=is_part>
            <div class="time-whole">
                <Minimap line density on_viewport_change />
                <button
                    type="button"
                    class="icon"
                    aria-label="Show all of the log"
                    title="Show all of the log (0, or a double click on the line)"
                    on:click=move |_| on_viewport_change.run(ViewportChange::Fit)
                >
                    {Icon::Close.draw()}
                </button>
            </div>
        </When>
    }
}
