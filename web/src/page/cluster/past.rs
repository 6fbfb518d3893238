//! A banner over the page when it shows the cluster's past.

use everview_protocol::session::PastCluster;
use leptos::prelude::*;

use crate::model::format::{duration, position};
use crate::model::route::ClusterSection;
use crate::reactive::{When, part};
use crate::store::Store;

/// The step of the slider in milliseconds, which is how often the cluster is observed.
const STEP_MS: u64 = 50;

/// The moment that is shown, with a slider over the time until the next event.
#[component]
pub(super) fn PastBanner(section: ClusterSection) -> impl IntoView {
    let store = expect_context::<Store>();
    let is_past = Memo::new(move |_| store.is_past());
    let past = move || store.simulated().past.get();
    let words = move || match section {
        ClusterSection::Availability => {
            "You are looking at the past. This is a total until now.".to_owned()
        }
        _ => past().map_or_else(|| "Looking up the past…".to_owned(), |past| past_words(&past)),
    };
    let span = Memo::new(move |_| {
        let past = store.simulated().past.get()?;
        let is_long = past.from_ms + STEP_MS < past.until_ms;
        is_long.then_some((past.position, past.from_ms, past.until_ms))
    });
    let slider = move || {
        span.get().filter(|_| section != ClusterSection::Availability).map(|(at, from, until)| {
            // The cluster was not observed at every moment, and the slider stays where it is put.
            let chosen = move || store.simulated().moment.get().filter(|(of, _)| *of == at);
            let now = move || chosen().map_or(from, |(_, at_ms)| at_ms.clamp(from, until));
            let choose = move |text: String| {
                if let Ok(chosen) = text.parse() {
                    store.simulated().moment.set(Some((at, chosen)));
                    // The page may show a later event, if no moment of the chosen one is known.
                    if store.playhead.get_untracked() != at {
                        store.seek(at);
                    }
                }
            };
            view! {
                <label class="past-moment">
                    {format!("until the next event, {}", duration(until - from))}
                    <input
                        type="range"
                        min=from
                        max=until.saturating_sub(1)
                        step=STEP_MS
                        prop:value=Signal::derive(move || now().to_string())
                        aria-valuetext=Signal::derive(move || format!("{} after the start", duration(now())))
                        on:input:target=move |event| choose(event.target().value())
                    />
                </label>
            }
        })
    };
    view! {
        <When is_true=move || is_past.get()>
            <section class="banner past" aria-label="The past">
                <span aria-hidden="true">"◀"</span>
                <span id="past-words">{part(words)}</span>
                {part(slider)}
                <button type="button" class="button" on:click=move |_| store.follow()>"To the latest"</button>
            </section>
        </When>
    }
}

fn past_words(past: &PastCluster) -> String {
    let at = position(past.position);
    // An event that one region made early may arrive late at another.
    let of_event = match past.state.regions {
        Some(_) => format!("when {at} was the last event made, here or there"),
        None => format!("when this page had {at}"),
    };
    let passed = duration(past.state.now_ms);
    format!("The past: the cluster as it was {of_event}, {passed} after its start.")
}
