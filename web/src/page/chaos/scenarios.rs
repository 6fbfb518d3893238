//! The scenarios that come with the dashboard, and those that the user writes.

use everview_protocol::session::Source;
use leptos::prelude::*;

use super::ChaosDrafts;
use crate::model::scenario::SCENARIOS;
use crate::reactive::part;
use crate::store::{FIRST_SEED, Store};

/// A choice of scenarios, and the text of the chosen one, which can be changed and played.
#[component]
pub(crate) fn Scenarios() -> impl IntoView {
    let store = expect_context::<Store>();
    let drafts = expect_context::<ChaosDrafts>();
    let option = move |(index, text): (usize, &'static str)| {
        let is_chosen = move || drafts.scenario.with(|chosen| chosen == text);
        view! { <option value=index.to_string() prop:selected=is_chosen>{Source::title(text)}</option> }
    };
    let is_own = move || drafts.scenario.with(|chosen| !SCENARIOS.contains(&chosen.as_str()));
    let choose = move |value: String| {
        if let Some(text) = value.parse().ok().and_then(|index: usize| SCENARIOS.get(index)) {
            drafts.scenario.set((*text).to_owned());
        }
    };
    let lesson = move || {
        drafts.scenario.with(|text| {
            let about = text.lines().skip(1).map_while(|line| line.strip_prefix('#'));
            about.map(str::trim).collect::<Vec<_>>().join(" ")
        })
    };
    let play = move |_| store.play_scenario(drafts.scenario.get_untracked());
    view! {
        <section class="card scenarios" aria-label="Scenarios">
            <h2>"Scenarios"</h2>
            <div class="row">
                <label for="scenario">"Scenario"</label>
                <select id="scenario" on:change:target=move |event| choose(event.target().value())>
                    {SCENARIOS.into_iter().enumerate().map(option).collect_view()}
                    <option value="" disabled prop:selected=is_own>"as written below"</option>
                </select>
                <button type="button" class="button button-strong" on:click=play>
                    "Play from the start"
                </button>
                <button type="button" class="button" on:click=move |_| store.replay(FIRST_SEED, &[], None)>
                    "Back to the shop, seed 42"
                </button>
            </div>
            <p class="scenario-lesson">{part(lesson)}</p>
            <textarea
                id="scenario-text"
                class="scenario-text"
                aria-label="Script of the scenario"
                rows="9"
                spellcheck="false"
                autocomplete="off"
                wrap="off"
                prop:value=Signal::derive(move || drafts.scenario.get())
                on:input:target=move |event| drafts.scenario.set(event.target().value())
            ></textarea>
            <p class="hint">
                "The same script gives the same history on every machine. While it plays, the address of this page links to it."
            </p>
        </section>
    }
}
