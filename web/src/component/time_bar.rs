//! The bar at the bottom, with which users travel through the log.

use everview_protocol::session::{FaultState, Moment, Pace, SessionState, TermState};
use leptos::html;
use leptos::prelude::*;
use web_sys::{PointerEvent, WheelEvent};

use crate::component::badge::Tone;
use crate::component::icon::Icon;
use crate::component::lane::{Faults, Leaders, Versions};
use crate::component::list_line::ListLine;
use crate::component::page_status::PagePlayhead;
use crate::component::scale::{Scale, Whole};
use crate::component::ticks::Ticks;
use crate::component::track::{Track, share_at};
use crate::model::axis::AxisKind;
use crate::model::format::grouped;
use crate::model::line::{TimeScale, ViewportChange};
use crate::model::marker::Marker;
use crate::model::playback::{PACES, pace_from_value, pace_value};
use crate::model::term::term_at;
use crate::model::track::Density;
use crate::reactive::{When, part};
use crate::zone::Zone;

/// The pixels for each line of a wheel event that is measured in lines.
const LINE_PX: f64 = 30.0;

/// The lengths of the line by which a pixel of the wheel pans.
const PAN_PX: f64 = 1.0 / 1_000.0;

/// The zoom for each pixel of a wheel. A notch is mostly 120 pixels, and shows a quarter less.
const ZOOM_PX: f64 = 0.0024;

/// The place on the line, in percent, from which on the flag points to the left.
pub(super) const LATE: f64 = 70.0;

/// The actions of the time bar.
#[derive(Clone, Copy)]
pub(crate) struct TimeBarCalls {
    /// Moves the playhead to a position.
    pub(crate) seek: Callback<u64>,
    /// Moves to the next event (true) or the previous one.
    pub(crate) step: Callback<bool>,
    /// Follows the head.
    pub(crate) follow: Callback<()>,
    /// Starts playing, or pauses.
    pub(crate) toggle_playing: Callback<()>,
    /// Shows another part of the log.
    pub(crate) change_viewport: Callback<ViewportChange>,
    /// Zooms by a factor.
    pub(crate) zoom: Callback<f64>,
    /// Chooses another axis.
    pub(crate) follow_axis: Callback<AxisKind>,
    /// Marks the range between two positions.
    pub(crate) mark_range: Callback<(u64, u64)>,
}

/// The event or moment of the playhead, in words.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PlayheadLabel {
    /// A tone, if something is wrong there.
    pub(crate) tone: Option<Tone>,
    /// True if the views are those of the present.
    pub(crate) is_live: bool,
    pub(crate) words: String,
    pub(crate) more: String,
    /// The exact time, and the time since the event before.
    pub(crate) exact: String,
}

/// The line of the log, with what is drawn on it.
#[derive(Clone, Copy)]
pub(crate) struct TimeBarLayers {
    /// The line on which positions are drawn.
    pub(crate) line: Signal<TimeScale>,
    /// The kind of its axis.
    pub(crate) axis: Signal<AxisKind>,
    /// The density of its events.
    pub(crate) density: Signal<Density>,
    /// The density of all events.
    pub(crate) whole: Signal<Density>,
    /// The times of some events.
    pub(crate) moments: Signal<Vec<Moment>>,
    pub(crate) markers: Signal<Vec<Marker>>,
    /// The marked range.
    pub(crate) range: Signal<Option<(u64, u64)>>,
    /// The faults that were injected into the cluster.
    pub(crate) faults: Signal<Vec<FaultState>>,
    /// The terms of the cluster's leaders.
    pub(crate) terms: Signal<Vec<TermState>>,
    /// The position under the pointer.
    pub(crate) pointed: RwSignal<Option<u64>>,
    /// The event at that position, in words.
    pub(crate) preview: Signal<Option<String>>,
}

/// Buttons, the line, and what the playhead stands at.
#[component]
pub(crate) fn TimeBar(
    /// The open session.
    #[prop(into)]
    session: Signal<Option<SessionState>>,
    #[prop(into)] playhead: Signal<u64>,
    /// The event or moment of the playhead.
    #[prop(into)]
    playhead_label: Signal<PlayheadLabel>,
    /// True while the log plays.
    #[prop(into)]
    is_playing: Signal<bool>,
    /// The speed of playing.
    pace: RwSignal<Option<Pace>>,
    /// True if the line has only the events that pass a filter.
    #[prop(into)]
    is_filtered: Signal<bool>,
    lines: TimeBarLayers,
    calls: TimeBarCalls,
    /// The menus beside the line.
    children: Children,
) -> impl IntoView {
    let TimeBarLayers { line, axis, whole, .. } = lines;
    let head = Memo::new(move |_| session.with(|open| open.as_ref().map_or(0, |open| open.head)));
    let follows = Memo::new(move |_| {
        session.with(|open| open.as_ref().map(|open| (open.is_following, open.source.goes_on())))
    });
    let tone = Memo::new(move |_| playhead_label.with(|place| place.tone));
    let is_live = Memo::new(move |_| playhead_label.with(|place| place.is_live));
    view! {
        <footer class="time-bar" aria-label="Time">
            <div class="time-moves">
                <Move icon=Icon::First label="Before the first event" on_press=move |()| calls.seek.run(0) />
                <Move icon=Icon::Back label="Previous event" on_press=move |()| calls.step.run(false) />
                <button
                    type="button"
                    class="icon time-play"
                    aria-label=Signal::derive(move || if is_playing.get() { "Pause" } else { "Play" })
                    title="Play or pause (Space)"
                    on:click=move |_| calls.toggle_playing.run(())
                >
                    {part(move || if is_playing.get() { Icon::Pause } else { Icon::Play }.draw())}
                </button>
                <Move icon=Icon::Forward label="Next event" on_press=move |()| calls.step.run(true) />
                <Speed pace />
            </div>
            <div class="time-middle">
                <When is_true=move || !is_filtered.get() otherwise=move || view! { <ListLine calls /> }>
                    // Above the line, so that the line stays under the pointer when this appears.
                    <Whole line density=whole on_viewport_change=calls.change_viewport />
                    <LogLine session playhead head is_live lines calls />
                </When>
            </div>
            <div class="time-place">
                <p
                    class="time-where"
                    title=Signal::derive(move || playhead_label.with(|place| place.exact.clone()))
                    class:time-where-quiet=move || tone.get().is_none() id="time-where">
                    <span class="badge">
                        {part(move || tone.get().map(|tone| view! { <span class=tone.class()>{tone.sign()}</span> }))}
                        <span>{Signal::derive(move || playhead_label.with(|place| place.words.clone()))}</span>
                    </span>
                    <small>{Signal::derive(move || playhead_label.with(|place| place.more.clone()))}</small>
                </p>
                {children()}
                <Scale axis line on_axis=calls.follow_axis on_zoom=calls.zoom />
                <PagePlayhead />
                // It keeps its place, since the line would move under a pointer that drags.
                <button
                    type="button"
                    class="button time-follow"
                    class:time-follows=move || follows.get().is_none_or(|(is_following, _)| is_following)
                    title="Follow the newest event (f)"
                    on:click=move |_| calls.follow.run(())
                >
                    <span class="button-word">
                        {move || if follows.get().is_some_and(|follows| follows.1) { "Go to live" } else { "Go to the end" }}
                    </span>
                    {Icon::Last.draw()}
                </button>
            </div>
        </footer>
    }
}

/// The line with everything on it.
#[component]
fn LogLine(
    session: Signal<Option<SessionState>>,
    playhead: Signal<u64>,
    /// The last position of the log.
    head: Memo<u64>,
    /// True if the views are those of the present.
    is_live: Memo<bool>,
    lines: TimeBarLayers,
    calls: TimeBarCalls,
) -> impl IntoView {
    let TimeBarLayers {
        line,
        density,
        moments,
        markers,
        range,
        faults,
        terms,
        pointed,
        preview,
        ..
    } = lines;
    let zone = Zone::of_page();
    let area = NodeRef::<html::Div>::new();
    let turn = move |event: WheelEvent| {
        let Some(at) = share_at(area, &event) else { return };
        event.prevent_default();
        if let Some(change) = turned(&event, at) {
            calls.change_viewport.run(change);
        }
    };
    let point = move |event: PointerEvent| {
        // A finger covers what it points at, and a drag shows where it leads by itself.
        let is_hovering = event.buttons() == 0 && event.pointer_type() == "mouse";
        let share = share_at(area, &event).filter(|_| is_hovering);
        pointed.set(share.map(|share| line.with_untracked(|line| line.position(share))));
    };
    let place = move |position: u64| format!("{}%", line.with(|line| line.percent(position)));
    let words = Signal::derive(move || {
        let at = playhead.get();
        let event = session.with(|open| open.as_ref().map(|open| in_words(open, zone)));
        let leader = terms.with(|terms| led_in_words(terms, at));
        format!(
            "Event {} of {}{}{leader}",
            grouped(at),
            grouped(head.get()),
            event.unwrap_or_default()
        )
    });
    let flag = Memo::new(move |_| {
        session.with(|open| open.as_ref().map_or_default(|open| flag(open, is_live.get(), zone)))
    });
    let is_away = move || !line.with(|line| line.shows(playhead.get()));
    let is_late = move || LATE < line.with(|line| line.percent(playhead.get()));
    let ghost = move || {
        let at = pointed.get()?;
        let words = preview.get()?;
        Some(view! {
            <span class="ghost" aria-hidden="true" style:--at=place(at)>
                <span class="ghost-words">{words}</span>
            </span>
        })
    };
    view! {
        <div
            class="time-lines"
            node_ref=area
            on:wheel=turn
            on:dblclick=move |_| calls.change_viewport.run(ViewportChange::Fit)
            on:pointermove=point
            on:pointerleave=move |_| pointed.set(None)
        >
            <Track playhead head line density markers range words on_seek=calls.seek on_range=calls.mark_range />
            <Leaders terms line on_viewport_change=calls.change_viewport />
            <Faults faults line on_seek=calls.seek on_viewport_change=calls.change_viewport />
            <Versions line on_viewport_change=calls.change_viewport />
            <Ticks moments line />
            <span
                class="moment"
                class:moment-late=is_late
                hidden=Signal::derive(is_away)
                aria-hidden="true"
                style:--at=Signal::derive(move || place(playhead.get()))
            >
                <span class="moment-flag">
                    <span class="moment-date">{Signal::derive(move || flag.with(|flag| flag.0.clone()))}</span>
                    {Signal::derive(move || flag.with(|flag| flag.1.clone()))}
                </span>
            </span>
            {part(ghost)}
        </div>
    }
}

/// Returns the effect of a wheel that turns at `at` on the line: it zooms there if it turns up or
/// down, and pans if it turns sideways.
fn turned(event: &WheelEvent, at: f64) -> Option<ViewportChange> {
    let is_in_lines = event.delta_mode() != WheelEvent::DOM_DELTA_PIXEL;
    let pixels = |delta: f64| if is_in_lines { delta * LINE_PX } else { delta };
    let sideways = pixels(event.delta_x());
    let down = pixels(event.delta_y());
    if down.abs() < sideways.abs() {
        return Some(ViewportChange::Pan(sideways * PAN_PX));
    }
    (down != 0.0).then(|| ViewportChange::Zoom { at, times: (down * ZOOM_PX).exp() })
}

/// A button that moves the playhead.
#[component]
fn Move(
    icon: Icon,
    /// The accessible name.
    label: &'static str,
    #[prop(into)] on_press: Callback<()>,
) -> impl IntoView {
    view! {
        <button
            type="button"
            class="icon"
            class:time-first=icon == Icon::First
            aria-label=label
            title=label
            on:click=move |_| on_press.run(())
        >
            {icon.draw()}
        </button>
    }
}

/// A choice of the speed.
#[component]
fn Speed(
    /// The current speed; `None` if it fits itself to the events.
    pace: RwSignal<Option<Pace>>,
) -> impl IntoView {
    let option = move |known: Pace| {
        view! {
            <option value=pace_value(known) prop:selected=move || pace.get() == Some(known)>
                {pace_words(known)}
            </option>
        }
    };
    view! {
        <select
            class="time-speed"
            aria-label="Speed"
            title="Auto takes half a minute at most. Or events a second, or real time, in which more than 2 s without an event take half a second (< and >)"
            on:change:target=move |event| pace.set(pace_from_value(&event.target().value()))
        >
            <option value="auto" prop:selected=move || pace.get().is_none()>"auto"</option>
            {PACES.map(option).collect_view()}
        </select>
    }
}

fn pace_words(pace: Pace) -> String {
    match pace {
        Pace::Count(number) => format!("{}/s", grouped(u64::from(number))),
        Pace::Time(_) | Pace::RealTime(_) => "real time".to_owned(),
    }
}

fn led_in_words(terms: &[TermState], position: u64) -> String {
    let leader = term_at(terms, position).and_then(|term| term.leader.as_ref());
    leader.map_or_else(String::new, |leader| format!(", leader {leader}"))
}

/// Returns the type and the time of the event at the playhead.
fn in_words(session: &SessionState, zone: Zone) -> String {
    let time = session.time_ms.map(|time| zone.moment(time));
    let facts = [session.event_type.clone(), time];
    facts.into_iter().flatten().fold(String::new(), |words, fact| words + ", " + &fact)
}

/// Returns the date and the time of day on the flag of the playhead. Without times, it has the
/// position.
fn flag(session: &SessionState, is_live: bool, zone: Zone) -> (String, String) {
    match session.time_ms.map(|time| zone.date(time)) {
        Some(date) if is_live => ("Live, ".to_owned(), date.clock),
        Some(date) => (format!("{}, ", date.long()), date.clock),
        None if session.position == 0 => (String::new(), "Start".to_owned()),
        None => ("Event ".to_owned(), grouped(session.position)),
    }
}
