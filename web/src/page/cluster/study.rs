//! Designs compared over simulated years, as a sheet that begins with the verdict.

use everview_protocol::session::{DesignState, DesignVerdict, Request, StudyQuery, StudyState};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::sentence::sentence;
use crate::dom::copy;
use crate::model::axis::float;
use crate::model::format::{duration, grouped, percent};
use crate::model::sheet::{markdown, upper, verdict};
use crate::reactive::{When, part};
use crate::store::Store;

/// The availabilities from which a user chooses.
const OBJECTIVES: [&str; 5] = ["99", "99.9", "99.95", "99.99", "99.999"];

/// The settings, the verdict and the figures.
#[component]
pub(crate) fn StudyPart() -> impl IntoView {
    let store = expect_context::<Store>();
    let study = store.simulated().study;
    let is_running = Memo::new(move |_| {
        study.with(|study| study.as_ref().is_some_and(|study| study.is_running))
    });
    let is_copied = RwSignal::new(false);
    let says = move || {
        study.with(|study| match study {
            Some(study) => sentence(verdict(study)),
            None => sentence(vec![
                ("How many machines do you need, and where?".to_owned(), true),
                (" Let four designs live through 100 years of failures.".to_owned(), false),
            ]),
        })
    };
    let take = move |_| {
        if let Some(text) = study.with_untracked(|study| study.as_ref().map(markdown)) {
            copy(&text, is_copied);
        }
    };
    let progress =
        move || study.with(|study| study.as_ref().filter(|study| study.is_running).map(progress));
    let bars = move || study.with(|study| study.as_ref().map(bars));
    let table = move || study.with(|study| study.as_ref().map(table));
    let conditions = move || study.with(|study| study.as_ref().map(conditions));
    view! {
        <section class="stack sheet" aria-label="Study">
            <p class="answer" id="verdict">{part(says)}</p>
            <Settings />
            <p class="row">
                <button type="button" class="button button-strong" disabled=is_running on:click=move |_| store.begin_study()>
                    "Run 100 years of each design"
                </button>
                <When is_true=move || is_running.get()>
                    <button type="button" class="button" on:click=move |_| store.send(Request::CancelStudy)>
                        "Cancel"
                    </button>
                </When>
                <When is_true=move || study.with(|study| study.as_ref().is_some_and(|study| !study.designs.is_empty()))>
                    <button type="button" class="button" on:click=move |_| drop(window().print())>"Print"</button>
                    <button type="button" class="button" on:click=take>
                        {move || if is_copied.get() { "Copied" } else { "Copy as Markdown" }}
                    </button>
                </When>
            </p>
            {part(progress)}
            {part(bars)}
            {part(table)}
            {part(conditions)}
        </section>
    }
}

/// The target, the load and how often machines fail.
#[component]
fn Settings() -> impl IntoView {
    let store = expect_context::<Store>();
    let wanted = store.simulated().wanted_study;
    let option = move |objective: &'static str| {
        let is_it = move || wanted.with(|query| query.objective == objective);
        view! { <option value=objective prop:selected=is_it>{format!("{objective} %")}</option> }
    };
    let number = move |id: &'static str,
                       label: &'static str,
                       get: fn(&StudyQuery) -> u32,
                       set: fn(&mut StudyQuery, u32)| {
        view! {
            <div class="command-field">
                <label for=id>{label}</label>
                <input
                    id=id
                    type="number"
                    min="1"
                    max="1000000"
                    prop:value=Signal::derive(move || wanted.with(get).to_string())
                    on:change:target=move |event| {
                        if let Ok(number) = event.target().value().parse::<u32>() {
                            wanted.update(|query| set(query, number.clamp(1, 1_000_000)));
                        }
                    }
                />
            </div>
        }
    };
    view! {
        <div class="command-fields">
            <div class="command-field">
                <label for="study-objective">"Available, in a year"</label>
                <select id="study-objective" on:change:target=move |event| {
                    let objective = event.target().value();
                    wanted.update(|query| query.objective = objective);
                }>
                    {OBJECTIVES.map(option).collect_view()}
                </select>
            </div>
            {number("study-load", "Writes a second", |query| query.writes_per_second, |query, number| query.writes_per_second = number)}
            {number("study-days", "A machine fails about every … days", |query| query.machine_days, |query, number| query.machine_days = number)}
        </div>
    }
}

fn progress(study: &StudyState) -> AnyView {
    let words = if study.done == 0 { ": measuring the failures first" } else { "" };
    view! {
        <div class="progress" role="group" aria-label="Progress of the study">
            <progress aria-label="Years that were run" max="100" value=percent(study.done, study.total)></progress>
            <span class="progress-numbers" id="study-progress">
                {format!("{} of {} years{words}", grouped(study.done), grouped(study.total))}
            </span>
        </div>
    }
    .into_any()
}

/// Draws the time without service in a bad year, with what the target allows.
fn bars(study: &StudyState) -> AnyView {
    let longest = study.designs.iter().map(|design| design.down_ms).max().unwrap_or(0);
    let longest = longest.max(study.allowed_ms).max(1);
    let share = |ms: u64| format!("{:.2}%", float(ms) / float(longest) * 100.0);
    let row = |design: &DesignState| {
        let is_enough = design.verdict == DesignVerdict::Met;
        view! {
            <tr>
                <th scope="row">{upper(&design.name)}</th>
                <td class="design-bar" style:--allowed=share(study.allowed_ms)>
                    <span class="length" class:length-here=is_enough style:width=share(design.down_ms)></span>
                </td>
                <td class="number">{duration(design.down_ms)}</td>
            </tr>
        }
    };
    if study.designs.is_empty() {
        return ().into_any();
    }
    view! {
        <table class="table designs">
            <thead>
                <tr>
                    <th scope="col">"Without service in a bad year"</th>
                    <th scope="col">{format!("the target allows {}", duration(study.allowed_ms))}</th>
                    <th></th>
                </tr>
            </thead>
            <tbody>{study.designs.iter().map(row).collect_view()}</tbody>
        </table>
    }
    .into_any()
}

fn conditions(study: &StudyState) -> AnyView {
    if study.conditions.is_empty() {
        return ().into_any();
    }
    let lines = study.conditions.iter().map(|line| view! { <li>{line.clone()}</li> });
    view! {
        <h2>"Conditions"</h2>
        <ul class="hint" id="study-conditions">{lines.collect_view()}</ul>
        <p class="hint">
            "Machines, zones, networks, regions and releases fail and are repaired at random. How long a failover takes is measured in the simulator. The same seeds give the same table everywhere; "
            <code>"everview study"</code>
            " prints it."
        </p>
    }
    .into_any()
}

fn table(study: &StudyState) -> AnyView {
    if study.designs.is_empty() {
        return ().into_any();
    }
    let verdicts = study.designs.iter().map(|design| {
        let (tone, word) = match design.verdict {
            DesignVerdict::Met => (Tone::Ok, "yes"),
            DesignVerdict::MetInMostYears => (Tone::Warn, "in most years"),
            DesignVerdict::Missed => (Tone::Crit, "no"),
        };
        view! { <td class="number"><Badge tone=Signal::stored(tone) word=Signal::stored(word.to_owned()) /></td> }
    });
    let heads = study.designs.iter().map(|design| {
        view! { <th scope="col" class="number">{design.name.clone()}</th> }
    });
    let rows = study.rows.iter().map(|row| {
        let figures =
            row.figures.iter().map(|figure| view! { <td class="number">{figure.clone()}</td> });
        view! { <tr><th scope="row">{row.label.clone()}</th>{figures.collect_view()}</tr> }
    });
    view! {
        <div class="table-scroll" tabindex="0" role="region" aria-label="Designs compared">
            <table class="table" id="study">
                <thead>
                    <tr><th scope="col">"design"</th>{heads.collect_view()}</tr>
                </thead>
                <tbody>
                    <tr>
                        <th scope="row">{format!("keeps {}", study.objective)}</th>
                        {verdicts.collect_view()}
                    </tr>
                    {rows.collect_view()}
                </tbody>
            </table>
        </div>
    }
    .into_any()
}
