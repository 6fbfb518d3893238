//! A simulated failover as a story: what happened, who led, and what people noticed.

use everview_protocol::session::{
    ClusterState, DigestCheck, FailoverState, IncidentMoment, IncidentState, Reply, Request,
};
use leptos::html;
use leptos::prelude::*;
use web_sys::PointerEvent;

use crate::component::badge::{Badge, Tone};
use crate::component::sentence::sentence;
use crate::component::track::share_at;
use crate::model::axis::float;
use crate::model::format::{duration, grouped};
use crate::model::incident::{LaneSpan, Lanes, phase_words, rounded_duration, story, waited};
use crate::model::quorum::Quorum;
use crate::reactive::{part, react};
use crate::store::Store;

#[component]
pub(super) fn Incident(
    failover: FailoverState,
    /// The cause.
    cause: String,
    /// The cluster at the playhead.
    cluster: Memo<Option<ClusterState>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let known = RwSignal::new(IncidentState::default());
    let at_ms = failover.at_ms;
    let failover = StoredValue::new(failover);
    // The incident's data grows during the failover, and for a while after it.
    let wanted = failover.with_value(|failover| {
        failover.total_ms.map_or(u64::MAX, |total| at_ms + total + total.max(400))
    });
    let now = Memo::new(move |_| {
        store.simulated().cluster.with(|now| now.as_ref().map_or(0, |now| now.now_ms.min(wanted)))
    });
    react(move || {
        let _ = now.get();
        store.ask(Request::Incident { at_ms }, move |reply| {
            if let Reply::Incident(Some(incident)) = reply {
                known.try_set(incident);
            }
        });
    });
    let lanes = Memo::new(move |_| known.with(Lanes::new));
    let quorum =
        Memo::new(move |_| store.simulated().cluster.with(|now| now.as_ref().and_then(Quorum::of)));
    let says = move || {
        let lost = known.with(|known| known.lost);
        failover.with_value(|failover| sentence(story(failover, &cause, lost, quorum.get())))
    };
    let signs = move || {
        let lost = known.with(|known| known.lost);
        let is_equal = cluster.with(|now| now.as_ref()?.check.as_ref().map(DigestCheck::is_equal));
        let writes = lanes.with(|lanes| {
            let lanes = lanes.as_ref()?;
            let tone = if lanes.max_waiting == 0 { Tone::Ok } else { Tone::Warn };
            Some((tone, waited(lanes)))
        });
        let lost_sign = if lost == 0 {
            (Tone::Ok, "0 writes lost".to_owned())
        } else {
            (Tone::Crit, format!("{} writes lost", grouped(lost)))
        };
        let equal = is_equal.map(|is_equal| {
            let (tone, word) = if is_equal {
                (Tone::Ok, "All views are correct")
            } else {
                (Tone::Warn, "Views differ from the log")
            };
            (tone, word.to_owned())
        });
        let sign = |(tone, word): (Tone, String)| {
            view! { <Badge tone=Signal::stored(tone) word=Signal::stored(word) /> }
        };
        [Some(lost_sign), equal, writes].into_iter().flatten().map(sign).collect_view()
    };
    let here = Memo::new(move |_| {
        let now =
            cluster.with(|now| now.as_ref().map(|now| now.now_ms)).filter(|_| store.is_past())?;
        lanes.with(|lanes| lanes.as_ref()?.place(now))
    });
    let picture = move || {
        lanes
            .get()
            .map(|lanes| failover.with_value(|failover| draw(&lanes, failover, store, known, here)))
    };
    view! {
        <section class="incident-story" aria-label="One failover">
            <p class="answer" id="incident-story">{part(says)}</p>
            <p class="incident-signs">{part(signs)}</p>
            {part(picture)}
        </section>
    }
}

fn draw(
    lanes: &Lanes,
    failover: &FailoverState,
    store: Store,
    known: RwSignal<IncidentState>,
    here: Memo<Option<f64>>,
) -> AnyView {
    let area = NodeRef::<html::Div>::new();
    let all = lanes.clone();
    let go = move |event: PointerEvent| {
        let Some(share) = share_at(area, &event) else { return };
        let at = all.moment(share);
        let position = known.with_untracked(|known| position_at(&known.moments, at));
        store.jump_to_moment(position, at);
    };
    let leader = |span: &LaneSpan| {
        let is_led = span.words.is_some();
        let words = span
            .words
            .as_ref()
            .map_or_else(|| "nobody leads".to_owned(), |leader| format!("{leader} leads"));
        view! {
            <span class="led" class:led-nobody=!is_led style:--at=format!("{}%", span.at) style:--width=format!("{}%", span.width)>
                <span>{words}</span>
            </span>
        }
    };
    let to = failover.to.clone().unwrap_or_else(|| "another".to_owned());
    let mut at = failover.at_ms;
    let phases: Vec<AnyView> = failover
        .phases
        .iter()
        .filter_map(|phase| {
            let start = at;
            at += phase.ms;
            let place = lanes.place(start)?;
            let width = float(phase.ms) / float(lanes.to_ms - lanes.from_ms) * 100.0;
            // A phase that takes no time has no place for words.
            let (name, about) = phase_words(&phase.name, &to);
            (4.0 < width).then(|| {
                view! {
                    <span class="phase" style:--at=format!("{place}%") style:--width=format!("{width}%")>
                        <b>{format!("{name} · {}", rounded_duration(phase.ms))}</b>
                        <span>{about}</span>
                    </span>
                }
                .into_any()
            })
        })
        .collect();
    let oldest =
        (0 < lanes.oldest_ms).then(|| format!("{} old at most", duration(lanes.oldest_ms)));
    view! {
        <div class="lanes">
            <span class="lane-name">"Who leads"</span>
            <span class="lane-name">"What happened"</span>
            <span class="lane-name">"Writes"</span>
            <span class="lane-name">"Age of what people saw"</span>
            <div
                class="lane-area"
                node_ref=area
                title="Go to this moment"
                on:pointerdown=go
            >
                <div class="led-lane">{lanes.leaders.iter().map(leader).collect_view()}</div>
                <div class="phase-lane">{phases}</div>
                <svg class="write-lane" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
                    <path class="chart-bars" d=lanes.committed.clone() />
                    <path class="writes-waited" d=lanes.waited.clone() />
                </svg>
                <svg class="age-lane" viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
                    <path d=lanes.age.clone() />
                </svg>
                <span class="age-words">{oldest}</span>
                {axis(lanes, failover.at_ms)}
                {part(move || here.get().map(|at| view! {
                    <span class="moment" style:--at=format!("{at}%")><span class="moment-flag">"You are here"</span></span>
                }))}
            </div>
        </div>
    }
    .into_any()
}

/// Draws the start of the failover with its time, and the seconds after it.
fn axis(lanes: &Lanes, at_ms: u64) -> AnyView {
    let began = format!("at {}", duration(at_ms));
    let ticks = [(lanes.place(at_ms).unwrap_or(0.0), began)].into_iter().chain(lanes.ticks(at_ms));
    let tick =
        |(at, words)| view! { <span class="lane-tick" style:--at=format!("{at}%")>{words}</span> };
    ticks.map(tick).collect_view().into_any()
}

/// Returns the last event that the client had at a moment.
fn position_at(moments: &[IncidentMoment], at_ms: u64) -> u64 {
    let next = moments.partition_point(|moment| moment.at_ms <= at_ms);
    let moment = next.checked_sub(1).and_then(|last| moments.get(last)).or(moments.first());
    moment.map_or(0, |moment| moment.position)
}
