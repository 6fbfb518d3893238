//! The time bar, connected to the store.

use everview_protocol::session::{
    Absence, ClusterState, Condition, ConnectionState, EventDetail, Reply, Request, TermState,
};
use leptos::prelude::*;

use super::forks::FuturePanel;
use super::markers::{MARKERS, MarkerPanel};
use crate::component::badge::Tone;
use crate::component::icon::Icon;
use crate::component::time_bar::{PlayheadLabel, TimeBar, TimeBarCalls, TimeBarLayers};
use crate::dom::unfold_later;
use crate::model::axis::AxisKind;
use crate::model::format::{counted, duration, fork_name, gap, grouped};
use crate::model::line::TimeScale;
use crate::model::marker::drawn;
use crate::model::term::term_at;
use crate::model::track::Density;
use crate::reactive::{When, part, react};
use crate::store::{ActiveSearch, SearchOutcome, SerialRequests, Store};
use crate::zone::Zone;

/// The number of stretches into which the line of the time bar is divided.
const STRETCHES: u32 = 250;

/// The time bar, with the density of the open log.
#[component]
pub(super) fn Time() -> impl IntoView {
    let store = expect_context::<Store>();
    let line = Memo::new(move |_| store.line());
    let whole = Memo::new(move |_| line.with(TimeScale::whole));
    let marked = Memo::new(move |_| store.markers());
    let markers = Memo::new(move |_| marked.with(|marked| line.with(|line| drawn(marked, line))));
    let of_cluster = move || store.simulated().cluster;
    let faults = Memo::new(move |_| {
        of_cluster().with(|cluster| {
            cluster.iter().flat_map(|cluster| cluster.chaos.faults()).cloned().collect::<Vec<_>>()
        })
    });
    let terms = Memo::new(move |_| {
        of_cluster()
            .with(|cluster| cluster.as_ref().map_or_else(Vec::new, |cluster| cluster.terms.clone()))
    });
    let pointed = RwSignal::new(None);
    let zone = Zone::of_page();
    let lines = TimeBarLayers {
        line: line.into(),
        axis: Signal::derive(move || store.route.with(|route| route.axis)),
        density: density(store, line),
        whole: density(store, whole),
        moments: store.travel().moments.into(),
        markers: markers.into(),
        range: Signal::derive(move || store.route.with(|route| route.marks.range())),
        faults: faults.into(),
        terms: terms.into(),
        pointed,
        preview: preview(store, pointed),
    };
    let calls = TimeBarCalls {
        seek: Callback::new(move |position| {
            store.is_playing.set(false);
            store.seek(position);
        }),
        step: Callback::new(move |forward| store.step(forward)),
        follow: Callback::new(move |()| store.follow()),
        toggle_playing: Callback::new(move |()| store.toggle_playing()),
        change_viewport: Callback::new(move |change| store.change_viewport(change)),
        zoom: Callback::new(move |times| store.zoom(times)),
        follow_axis: Callback::new(move |kind| store.route.update(|route| route.axis = kind)),
        mark_range: Callback::new(move |range| {
            store.mark_range(range);
            unfold_later(MARKERS);
        }),
    };
    view! {
        <TimeBar
            session=store.session
            playhead=store.playhead
            playhead_label=Memo::new(move |_| playhead_label(store, terms, zone))
            is_playing=store.is_playing
            pace=store.travel().pace
            is_filtered=Memo::new(move |_| store.filtered_events().is_some())
            lines
            calls
        >
            <FuturePanel />
            <MarkerPanel />
        </TimeBar>
    }
}

/// Returns the event at the position under the pointer, in words.
fn preview(store: Store, pointed: RwSignal<Option<u64>>) -> Signal<Option<String>> {
    let zone = Zone::of_page();
    let known = RwSignal::new(None::<EventDetail>);
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let position = pointed.get_untracked().unwrap_or_default();
        let on_reply = move |reply| {
            if let Reply::Event(event) = reply {
                known.try_set(event);
            }
        };
        (Request::Event { position }, on_reply)
    };
    react(move || {
        if pointed.get().is_some() {
            store.ask_serially(turn, want);
        }
    });
    Signal::derive(move || {
        let position = pointed.get()?;
        known.with(|event| {
            let row = &event.as_ref()?.row;
            let date = row.time_ms.map(|time| zone.date(time));
            let date = date.map(|date| format!("{}, {} · ", date.long(), date.clock));
            let date = date.unwrap_or_default();
            (row.position == position)
                .then(|| format!("{date}{} · event {}", row.event_type, grouped(position)))
        })
    })
}

/// Returns what the playhead stands at: an event, the present, or something that is wrong there.
fn playhead_label(store: Store, terms: Memo<Vec<TermState>>, zone: Zone) -> PlayheadLabel {
    if store.session.with(Option::is_none) {
        return PlayheadLabel::default();
    }
    let at = store.playhead.get();
    let head = store.head();
    let is_live = store.is_following() && store.goes_on();
    let fork = store.fork();
    let age = || {
        let late = |connection: &ConnectionState| {
            let age = duration(1_000 * connection.silent_s);
            let percent = connection.progress.map(|(loaded, total)| loaded * 100 / total.max(1));
            let catching_up =
                percent.map_or("Catching up".into(), |it| format!("Catching up: {it} %"));
            match connection.condition {
                Condition::Live | Condition::Reconnecting if !connection.is_complete => {
                    Some(catching_up)
                }
                Condition::Live | Condition::Reconnecting
                    if percent.is_some() && connection.silent_s == 0 =>
                {
                    Some(catching_up)
                }
                Condition::Live => None,
                Condition::Silent | Condition::Reconnecting => Some(format!("{age} old")),
                Condition::Stopped => Some("Stopped".to_owned()),
            }
        };
        let stale = |cluster: &ClusterState| {
            cluster.stale_ms.map(|stale| format!("{} old", duration(stale)))
        };
        let connection = store.connection().with(|connection| connection.as_ref().and_then(late));
        let is_unlinked = store.is_page() && store.inspected().with_state(|_| ()).is_none();
        connection
            .or_else(|| is_unlinked.then(|| "Not linked".to_owned()))
            .or_else(|| store.simulated().cluster.with(|now| now.as_ref().and_then(stale)))
            .filter(|_| is_live)
    };
    let is_led = || terms.with(|terms| term_at(terms, at).is_none_or(|term| term.leader.is_some()));
    let event =
        || store.session.with(|open| open.as_ref().and_then(|open| open.event_type.clone()));
    let is_awaited = store
        .session
        .with(|open| open.as_ref().is_some_and(|open| open.is_remote && open.position != at));
    let is_current = is_live && fork.is_none() && age().is_none();
    let (tone, words) = if let Some(fork) = fork {
        (None, format!("What if {}", fork_name(Some(fork.number))))
    } else if let Some(age) = age() {
        (Some(Tone::Warn), age)
    } else if is_awaited {
        (None, "Asking the node…".to_owned())
    } else if !is_led() {
        (Some(Tone::Crit), "Nobody leads".to_owned())
    } else if is_live {
        (None, "Live".to_owned())
    } else if at == head && 0 < head {
        (None, "The last event".to_owned())
    } else if is_before_cut(store, at) {
        (Some(Tone::Warn), "Incomplete history".to_owned())
    } else {
        let unknown = if at == store.base() { "Before the first event" } else { "The past" };
        (None, event().unwrap_or_else(|| unknown.to_owned()))
    };
    let is_gap = store.route.with(|route| route.axis == AxisKind::Gap);
    let (time, since) = store.session.with(|open| {
        let open = open.as_ref();
        // That gap is the one in the whole log. The list has those between the events that it shows.
        let since = open.and_then(|open| open.gap_ms).filter(|_| store.filtered_events().is_none());
        (open.and_then(|open| open.time_ms), since.map(gap))
    });
    let more = match (&since, at == head) {
        (Some(since), _) if is_gap => since.clone(),
        (_, true) => match store.absence() {
            Some(Absence::Loading { percent }) => format!("loading the log: {percent} %"),
            _ => match store.predicted_events().count() as u64 {
                0 => counted(head, "event"),
                predicted => {
                    format!("{}, {} predicted", counted(head, "event"), grouped(predicted))
                }
            },
        },
        (_, false) => format!("event {} of {}", grouped(at), grouped(head)),
    };
    let exact = [time.map(|time| zone.moment(time)), since.map(|since| format!("({since})"))];
    let exact = exact.into_iter().flatten().collect::<Vec<_>>().join(" ");
    PlayheadLabel { tone, is_live: is_current, words, more, exact }
}

/// Returns true if the views at a position may lack rows, since a compaction has dropped their events.
fn is_before_cut(store: Store, position: u64) -> bool {
    let time = store.session.with(|open| open.as_ref().and_then(|open| open.time_ms));
    let log = store.with_status(|status| status.log.clone()).flatten().unwrap_or_default();
    position < log.compacted_position && time < log.complete_since_ms
}

/// Returns the density of the events on a line. While it moves, known densities move along.
fn density(store: Store, line: Memo<TimeScale>) -> Signal<Density> {
    let known = RwSignal::new(Density::default());
    let history = store.history();
    // The density is loaded again only when a stretch or more of what the line shows has changed.
    let coarse = Memo::new(move |_| {
        let (from, to) = line.with(|line| line.shown().rounded());
        let stretch = ((to - from) / u64::from(STRETCHES)).max(1);
        let places = [0.0, 0.25, 0.5, 0.75, 1.0];
        (history.get(), stretch, line.with(|line| places.map(|at| line.position(at) / stretch)))
    });
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let edge = |line: &TimeScale, edge| line.position(f64::from(edge) / f64::from(STRETCHES));
        let edges: Vec<u64> =
            line.with_untracked(|line| (0..=STRETCHES).map(|at| edge(line, at)).collect());
        let request = Request::Density { edges: edges.clone() };
        let on_reply = move |reply| {
            if let Reply::Density(heights) = reply {
                known.try_set(Density { edges, heights });
            }
        };
        (request, on_reply)
    };
    react(move || {
        let _ = coarse.get();
        store.ask_serially(turn, want);
    });
    let is_gap = Memo::new(move |_| store.route.with(|route| route.axis == AxisKind::Gap));
    Signal::derive(move || {
        known.with(|known| if is_gap.get() { known.gaps() } else { known.clone() })
    })
}

/// The search for a position that is under way, or the result of the last one.
#[component]
pub(super) fn PositionSearch() -> impl IntoView {
    let store = expect_context::<Store>();
    let is_finding = move || store.travel().finding.with(Option::is_some);
    let progress =
        move || store.travel().finding.with(|finding| finding.as_ref().map(ActiveSearch::words));
    let outcome = move || {
        store.travel().outcome.with(|outcome| {
            outcome.as_ref().map(|outcome| match outcome {
                SearchOutcome::Said(words) => words.clone(),
                SearchOutcome::Problem(reason) => format!("✕ Not understood: {reason}"),
            })
        })
    };
    let words = move || progress().or_else(outcome);
    let has_ended = move || !is_finding() && store.travel().outcome.with(Option::is_some);
    view! {
        <div class="said" class:said-now=move || is_finding() || has_ended()>
            <span role="status" id="time-said">{part(words)}</span>
            <When is_true=is_finding>
                <button type="button" class="button" on:click=move |_| store.stop_finding()>
                    "Stop"
                </button>
            </When>
            <When is_true=has_ended>
                <button type="button" class="icon" aria-label="Dismiss" on:click=move |_| store.travel().outcome.set(None)>
                    {Icon::Close.draw()}
                </button>
            </When>
        </div>
    }
}
