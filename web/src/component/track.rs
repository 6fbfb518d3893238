//! The log as a line, with the density of its events and the playhead.

use leptos::html;
use leptos::prelude::*;
use web_sys::{HtmlElement, KeyboardEvent, MouseEvent, PointerEvent};

use crate::model::axis::IdleGap;
use crate::model::format::{duration, position, rough};
use crate::model::line::TimeScale;
use crate::model::marker::{Marker, MarkerKind};
use crate::model::track::Density;
use crate::reactive::part;

/// A slider over the positions of the log, which can be dragged.
#[component]
pub(crate) fn Track(
    #[prop(into)] playhead: Signal<u64>,
    /// The last position of the log.
    #[prop(into)]
    head: Signal<u64>,
    /// The line on which positions are drawn.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// The density of the events on the line.
    #[prop(into)]
    density: Signal<Density>,
    /// The markers on the line.
    #[prop(into)]
    markers: Signal<Vec<Marker>>,
    /// The marked range.
    #[prop(into)]
    range: Signal<Option<(u64, u64)>>,
    /// The event at the playhead, in words.
    #[prop(into)]
    words: Signal<String>,
    /// Called with the position of the drag, at most once a frame.
    #[prop(into)]
    on_seek: Callback<u64>,
    /// Called with a range that the user marks.
    on_range: Callback<(u64, u64)>,
) -> impl IntoView {
    // The range that the user marks by dragging with Shift.
    let drawn = RwSignal::new(None::<(u64, u64)>);
    let area = NodeRef::<html::Div>::new();
    let wanted = StoredValue::new(None::<u64>);
    let is_dragged = RwSignal::new(false);
    let place = move |event: &PointerEvent| {
        let Some(share) = share_at(area, event) else { return };
        let position = line.with_untracked(|line| line.position(share));
        let is_asked = wanted.get_value().is_some();
        wanted.set_value(Some(position));
        if !is_asked {
            request_animation_frame(move || {
                if let Some(position) = wanted.try_update_value(Option::take).flatten() {
                    on_seek.run(position);
                }
            });
        }
    };
    let begin = move |event: PointerEvent| {
        let target = event_target::<HtmlElement>(&event);
        // Without capture the drag ends at the edge of the line, which is acceptable.
        let _ = area.get_untracked().map(|area| area.set_pointer_capture(event.pointer_id()));
        let _ = target.focus();
        if event.shift_key() {
            let Some(share) = share_at(area, &event) else { return };
            let position = line.with_untracked(|line| line.position(share));
            return drawn.set(Some((position, position)));
        }
        is_dragged.set(true);
        place(&event);
    };
    let go_on = move |event: PointerEvent| {
        if is_dragged.get_untracked() {
            place(&event);
        } else if let (Some((from, _)), Some(share)) =
            (drawn.get_untracked(), share_at(area, &event))
        {
            drawn.set(Some((from, line.with_untracked(|line| line.position(share)))));
        }
    };
    let end = move |_| {
        is_dragged.set(false);
        let wanted = drawn.get_untracked().map(in_order).filter(|(from, to)| from != to);
        drawn.set(None);
        if let Some(range) = wanted {
            on_range.run(range);
        }
    };
    let shaded = move || {
        let (from, to) = drawn.get().map(in_order).or_else(|| range.get())?;
        let (from, to) =
            line.with(|line| line.meets(from, to).then(|| (line.percent(from), line.percent(to))))?;
        let at = format!("{from}%");
        let width = format!("{}%", to - from);
        Some(
            view! { <span class="track-range" aria-hidden="true" style:--at=at style:--width=width></span> },
        )
    };
    let press = move |event: KeyboardEvent| {
        let at = playhead.get_untracked();
        if let Some(position) = line.with_untracked(|line| line.leapt(&event.key(), at)) {
            event.prevent_default();
            on_seek.run(position);
        }
    };
    let filled = move || format!("{}%", line.with(|line| line.percent(playhead.get())));
    view! {
        <div
            class="track"
            class:track-dragged=is_dragged
            node_ref=area
            role="slider"
            tabindex="0"
            aria-label="Position in the log"
            aria-valuemin=Signal::derive(move || line.with(|line| line.whole().position(0.0)))
            aria-valuemax=head
            aria-valuenow=playhead
            aria-valuetext=words
            style:--filled=Signal::derive(filled)
            on:pointerdown=begin
            on:pointermove=go_on
            on:pointerup=end
            on:pointercancel=end
            on:keydown=press
        >
            {outline(density, line, "track-density track-past")}
            {outline(density, line, "track-density track-density-later")}
            {part(move || line.with(TimeScale::idle).into_iter().map(|idle| quiet(idle, line)).collect_view())}
            {part(shaded)}
            {part(move || markers.get().into_iter().map(|marker| sign(marker, line)).collect_view())}
        </div>
    }
}

fn in_order((one, other): (u64, u64)) -> (u64, u64) {
    (one.min(other), one.max(other))
}

/// Draws the density of the events as an area behind the markers.
pub(crate) fn outline(
    density: Signal<Density>,
    line: Signal<TimeScale>,
    class: &'static str,
) -> impl IntoView {
    let path = move || density.with(|density| line.with(|line| density.outline(line)));
    view! {
        <svg class=class viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            <path d=path />
        </svg>
    }
}

/// Returns the place of the pointer as a share of the width of an element.
pub(crate) fn share_at(area: NodeRef<html::Div>, pointer: &MouseEvent) -> Option<f64> {
    let area = area.get_untracked()?.get_bounding_client_rect();
    let is_drawn = 0.0 < area.width();
    is_drawn.then(|| (f64::from(pointer.client_x()) - area.left()) / area.width())
}

/// Draws an idle time, with its duration.
fn quiet(idle: IdleGap, line: Signal<TimeScale>) -> impl IntoView {
    let from = move || line.with(|line| line.percent(idle.after));
    let width = move || line.with(|line| line.percent(idle.after + 1)) - from();
    let words = format!("┊┊ {} ┊┊", rough(idle.ms));
    view! {
        <span
            class="track-idle"
            aria-hidden="true"
            title=format!("Nothing for {} after {}", duration(idle.ms), position(idle.after))
            style:--at=Signal::derive(move || format!("{}%", from()))
            style:--width=Signal::derive(move || format!("{}%", width()))
        >
            <span class="track-idle-words">{words}</span>
        </span>
    }
}

/// Draws a marker on the line. The buttons beside the marks describe it in words.
fn sign(marker: Marker, line: Signal<TimeScale>) -> impl IntoView {
    let at = move || format!("{}%", line.with(|line| line.percent(marker.position)));
    view! {
        <span
            class="track-mark"
            class:track-bookmark=marker.kind == MarkerKind::Bookmark
            class:track-breakpoint=marker.kind == MarkerKind::Breakpoint
            aria-hidden="true"
            style:--at=Signal::derive(at)
        >
            {marker.kind.sign()}
        </span>
    }
}
