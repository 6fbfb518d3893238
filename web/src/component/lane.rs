//! The history of the cluster, below the line of the log: its leaders and its faults.

use everview_protocol::release::DefinitionsVersion;
use everview_protocol::session::{FaultState, TermState};
use leptos::html;
use leptos::prelude::*;
use web_sys::{Element, PointerEvent};

use crate::component::track::share_at;
use crate::model::format::{duration, position};
use crate::model::line::{TimeScale, ViewportChange};
use crate::model::release::reason_of;
use crate::model::term::bands;
use crate::reactive::part;
use crate::store::Store;

/// A band for each term, with a leader or without. The cluster page has the same in words.
#[component]
pub(crate) fn Leaders(
    /// The terms.
    #[prop(into)]
    terms: Signal<Vec<TermState>>,
    /// The line on which positions are drawn.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// Called when the user drags the lane.
    on_viewport_change: Callback<ViewportChange>,
) -> impl IntoView {
    let known = Memo::new(move |_| terms.get());
    let all = move || {
        let bands = known.with(|terms| bands(terms));
        (!bands.is_empty()).then(|| {
            let bands = bands.into_iter().map(|(term, end)| band(&term, end, line)).collect_view();
            lane("leader-lane", bands.into_any(), on_viewport_change)
        })
    };
    part(all)
}

/// A lane that can be dragged to show an earlier or later part.
fn lane(
    id: &'static str,
    content: AnyView,
    on_viewport_change: Callback<ViewportChange>,
) -> impl IntoView {
    let area = NodeRef::<html::Div>::new();
    let held = StoredValue::new(None::<f64>);
    let begin = move |event: PointerEvent| {
        if event_target::<Element>(&event).matches(".lane-mark") == Ok(true) {
            return;
        }
        // Without capture the drag ends at the edge of the lane, which is acceptable.
        let _ = area.get_untracked().map(|area| area.set_pointer_capture(event.pointer_id()));
        held.set_value(share_at(area, &event));
    };
    let follow = move |event: PointerEvent| {
        if let (Some(from), Some(to)) = (held.get_value(), share_at(area, &event)) {
            on_viewport_change.run(ViewportChange::Pan(from - to));
            held.set_value(Some(to));
        }
    };
    view! {
        <div
            class="lane"
            id=id
            node_ref=area
            aria-hidden="true"
            on:pointerdown=begin
            on:pointermove=follow
            on:pointerup=move |_| held.set_value(None)
            on:pointercancel=move |_| held.set_value(None)
        >
            {content}
        </div>
    }
}

fn band(term: &TermState, end: Option<u64>, line: Signal<TimeScale>) -> impl IntoView + use<> {
    let from = term.position;
    let last = end.unwrap_or(u64::MAX);
    let at = move || line.with(|line| line.percent(from));
    let width = move || line.with(|line| line.percent(last)) - at();
    let label = term.leader.clone();
    let words = term.leader.as_ref().map_or_else(
        || "nobody led".to_owned(),
        |leader| format!("{leader} led in epoch {}", term.epoch),
    );
    let title =
        format!("{words}, from {} after the start, {}", duration(term.since_ms), position(from));
    let is_led = label.is_some();
    view! {
        <span
            class="lane-term"
            hidden=Signal::derive(move || !line.with(|line| line.meets(from, last)))
            class:lane-nobody=!is_led
            style:--at=Signal::derive(move || format!("{}%", at()))
            style:--width=Signal::derive(move || format!("{}%", width()))
            title=title
        >
            {label.map(|label| {
                view! { <span class="lane-label">{label}<span class="lane-leads">" leads"</span></span> }
            })}
        </span>
    }
}

/// A mark for each fault, as long as it lasted. The chaos page has the same in words.
#[component]
pub(crate) fn Faults(
    /// The faults that were injected.
    #[prop(into)]
    faults: Signal<Vec<FaultState>>,
    /// The line on which positions are drawn.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// Called with the position of a mark that is pressed.
    #[prop(into)]
    on_seek: Callback<u64>,
    /// Called when the user drags the lane.
    on_viewport_change: Callback<ViewportChange>,
) -> impl IntoView {
    let marks = move || {
        let faults = faults.get();
        (!faults.is_empty()).then(|| {
            let marks = faults.into_iter().map(|fault| mark(&fault, line, on_seek)).collect_view();
            lane("fault-lane", marks.into_any(), on_viewport_change)
        })
    };
    part(marks)
}

fn mark(
    fault: &FaultState,
    line: Signal<TimeScale>,
    on_seek: Callback<u64>,
) -> impl IntoView + use<> {
    let from = fault.position;
    let until = fault.until_position;
    let is_open = fault.until_ms.is_some() && until.is_none();
    let end = until.unwrap_or(if is_open { u64::MAX } else { from });
    let at = move || line.with(|line| line.percent(from));
    let width = move || line.with(|line| line.percent(end)) - at();
    view! {
        <span
            class="lane-mark"
            hidden=Signal::derive(move || !line.with(|line| line.meets(from, end)))
            class:lane-mends=fault.mends
            style:--at=Signal::derive(move || format!("{}%", at()))
            style:--width=Signal::derive(move || format!("{}%", width()))
            title=format!("{}, {}", fault.step.text, position(from))
            on:click=move |_| on_seek.run(from)
        ></span>
    }
}

/// A band for each version of a node's definitions, while their page lists them.
#[component]
pub(crate) fn Versions(
    /// The line on which positions are drawn.
    #[prop(into)]
    line: Signal<TimeScale>,
    /// Called when the user drags the lane.
    on_viewport_change: Callback<ViewportChange>,
) -> impl IntoView {
    let releases = expect_context::<Store>().editing().releases;
    part(move || {
        let mut end = u64::MAX;
        let band = |release: DefinitionsVersion| {
            let from = release.position.unwrap_or(0).min(end);
            let last = std::mem::replace(&mut end, from);
            let at = move || line.with(|line| line.percent(from));
            let width = move || line.with(|line| line.percent(last)) - at();
            view! {
                <span
                    class="lane-term"
                    hidden=Signal::derive(move || !line.with(|line| line.meets(from, last)))
                    style:--at=Signal::derive(move || format!("{}%", at()))
                    style:--width=Signal::derive(move || format!("{}%", width()))
                    title=reason_of(&release)
                >
                    <span class="lane-label"><span class="lane-leads">"version "</span>{release.version}</span>
                </span>
            }
        };
        let versions = releases.get().filter(|all| 1 < all.versions.len())?.versions;
        Some(lane(
            "version-lane",
            versions.into_iter().map(band).collect_view().into_any(),
            on_viewport_change,
        ))
    })
}
