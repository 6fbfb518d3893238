//! A map of the whole log below the line, and ways to show another part of it.

use leptos::html;
use leptos::prelude::*;
use web_sys::{KeyboardEvent, PointerEvent};

use crate::component::track::{outline, share_at};
use crate::model::format::grouped;
use crate::model::line::{CLOSER, PANNED, TimeScale, ViewportChange};
use crate::model::track::Density;

/// The whole log, with a window on the shown part that can be moved.
#[component]
pub(crate) fn Minimap(
    /// The line with the shown part.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// The density of the events in the whole log.
    #[prop(into)]
    density: Signal<Density>,
    /// Called to show another part of the log.
    on_viewport_change: Callback<ViewportChange>,
) -> impl IntoView {
    let area = NodeRef::<html::Div>::new();
    let whole = Signal::derive(move || line.with(TimeScale::whole));
    let extent = Memo::new(move |_| line.with(TimeScale::extent));
    let shown = Memo::new(move |_| line.with(|line| line.shown().rounded()));
    let head = Memo::new(move |_| whole.with(|whole| whole.shown().rounded().1));
    let words = move || match (line.with(TimeScale::is_whole), shown.get()) {
        (true, _) => format!("All of {}", grouped(head.get())),
        (false, (from, to)) => {
            format!("{} to {} of {}", grouped(from), grouped(to), grouped(head.get()))
        }
    };
    let middle = move || shown.get().0.midpoint(shown.get().1);
    // The distance from the start of the window to the pointer that drags it.
    let grip = StoredValue::new(None::<f64>);
    let follow = move |event: &PointerEvent| {
        let (Some(share), Some(grip)) = (share_at(area, event), grip.get_value()) else { return };
        let (from, length) = extent.get_untracked();
        on_viewport_change.run(ViewportChange::Pan((share - grip - from) / length));
    };
    let begin = move |event: PointerEvent| {
        let Some(share) = share_at(area, &event) else { return };
        // Without capture the drag ends at the edge, which is acceptable.
        let _ = area.get_untracked().map(|area| area.set_pointer_capture(event.pointer_id()));
        let (from, length) = extent.get_untracked();
        let is_on_it = (from..from + length).contains(&share);
        grip.set_value(Some(if is_on_it { share - from } else { length / 2.0 }));
        follow(&event);
    };
    let press = move |event: KeyboardEvent| {
        if let Some(change) = change_for_key(&event.key()) {
            event.prevent_default();
            on_viewport_change.run(change);
        }
    };
    view! {
        <div
            class="minimap"
            node_ref=area
            role="slider"
            tabindex="0"
            aria-label="Part of the log that is shown"
            title="Drag the window to show another part of the log ({ and }); + and − zoom, 0 shows all"
            aria-valuemin=Signal::derive(move || whole.with(|whole| whole.position(0.0)))
            aria-valuemax=head
            aria-valuenow=Signal::derive(middle)
            aria-valuetext=Signal::derive(words)
            style:--at=Signal::derive(move || format!("{}%", extent.get().0 * 100.0))
            style:--width=Signal::derive(move || format!("{}%", extent.get().1 * 100.0))
            on:pointerdown=begin
            on:pointermove=move |event| follow(&event)
            on:pointerup=move |_| grip.set_value(None)
            on:pointercancel=move |_| grip.set_value(None)
            on:keydown=press
        >
            {outline(density, whole, "track-density")}
            <span class="minimap-shown" aria-hidden="true"></span>
        </div>
    }
}

/// Returns the movement that a key makes on the minimap.
fn change_for_key(key: &str) -> Option<ViewportChange> {
    Some(ViewportChange::Pan(match key {
        "ArrowLeft" | "ArrowDown" => -PANNED,
        "ArrowRight" | "ArrowUp" => PANNED,
        "PageDown" => -1.0,
        "PageUp" => 1.0,
        "Home" => f64::NEG_INFINITY,
        "End" => f64::INFINITY,
        _ => return None,
    }))
}

/// Buttons that show more or less of the log.
#[component]
pub(crate) fn Zoom(
    /// The line with the shown part.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// Called with the factor by which to zoom.
    on_zoom: Callback<f64>,
) -> impl IntoView {
    let is_whole = Signal::derive(move || line.with(TimeScale::is_whole));
    let button = |words: &'static str,
                  key: &'static str,
                  sign,
                  is_off: Signal<bool>,
                  press: Callback<()>| {
        view! {
            <button
                type="button"
                class="icon"
                aria-label=words
                title=format!("{words} ({key})")
                disabled=is_off
                on:click=move |_| press.run(())
            >
                {sign}
            </button>
        }
    };
    let zoom = move |times: f64| Callback::new(move |()| on_zoom.run(times));
    view! {
        {button("Show more of the log", "-", "−", is_whole, zoom(1.0 / CLOSER))}
        {button("Show less of the log", "+", "+", Signal::stored(false), zoom(CLOSER))}
    }
}
