//! The choices for a view: its events, its grouping, and a number or a duration.

use everview_protocol::proposal::{
    Duration, EVERY, Group, Recipe, Unit, ViewDraft, Way, Work, field_name, fields_of, groups,
};
use everview_protocol::session::{FieldFacts, TypeFields};
use leptos::prelude::*;

use super::filters::Filters;
use super::{ViewBuilder, span};
use crate::model::axis::float;
use crate::model::format::{counted, grouped};
use crate::reactive::{When, part};

/// The types that are listed at first, so that the other choices are in sight.
const KINDS: usize = 6;

#[component]
pub(super) fn Choices(building: ViewBuilder) -> impl IntoView {
    let ViewBuilder { types, draft, .. } = building;
    let of_type = Memo::new(move |_| building.fields().unwrap_or_default());
    // The buttons are drawn anew only for other events, so that a choice keeps the focus.
    let shows_all = RwSignal::new(false);
    let chosen = Memo::new(move |_| draft.get().map(|it| it.draft.event_type));
    let shown = Memo::new(move |_| {
        let is_chosen = |known: &TypeFields| chosen.get().as_ref() == Some(&known.event_type);
        let is_rare = types.with(|types| types.iter().skip(KINDS).any(is_chosen));
        if shows_all.get() || is_rare { usize::MAX } else { KINDS }
    });
    let more = move || {
        let more = types.with(Vec::len).saturating_sub(shown.get()) as u64;
        (0 < more).then(|| {
            view! { <button type="button" class="link" on:click=move |_| shows_all.set(true)>{counted(more, "more kind")}</button> }
        })
    };
    let events = move || {
        types.with(|types| {
            let all = types.iter().map(|known| known.count).sum::<u64>();
            let most = types.iter().map(|known| known.count).max().unwrap_or(1);
            let rows =
                types.iter().take(shown.get()).filter(|known| !known.event_type.contains(','));
            let rows = rows.map(|known| {
                event_row(&known.event_type, &known.event_type, known.count, most, building)
            });
            view! { {event_row(EVERY, "every event", all, all, building)} {rows.collect_view()} }
        })
    };
    let each = move || {
        let one = |group: Group| {
            let wanted = group.clone();
            let is_chosen = pressed(building, move |it| it.draft.group == wanted);
            chip(group.name(), is_chosen, move || {
                building.change(|it| it.draft.group = group.clone());
            })
        };
        groups(&of_type.get()).map(one).collect_view()
    };
    let seconds = Memo::new(move |_| {
        let Some(recipe) = draft.get() else { return Vec::new() };
        groups(&of_type.get()).filter(|group| recipe.takes_second(group)).collect::<Vec<_>>()
    });
    let second = select(
        "and for each",
        Signal::derive(move || {
            ["nothing else".into()]
                .into_iter()
                .chain(seconds.get().iter().map(Group::name))
                .collect()
        }),
        Signal::derive(move || {
            let second = draft.get().and_then(|it| it.second);
            seconds.get().into_iter().position(|it| Some(it) == second).map_or(0, |at| at + 1)
        }),
        move |at| {
            building.change(|it| {
                it.second =
                    at.checked_sub(1).and_then(|at| seconds.get_untracked().get(at).cloned());
            });
        },
    );
    let way = move |way: Way| {
        let choose = move || {
            building.change(|it| {
                let field = it.draft.work.field().map(ToOwned::to_owned);
                match (&mut it.duration, field.or_else(|| first_number(&of_type.get_untracked()))) {
                    (Some(duration), _) => duration.way = way,
                    (None, Some(field)) => it.draft.work = way.work(field),
                    (None, None) => {}
                }
            });
        };
        chip(way.name().into(), pressed(building, move |it| it.way() == Some(way)), choose)
    };
    let numbers = move || {
        let known = of_type.get();
        let rows = known.fields.iter().filter(|field| field.is_number);
        rows.map(|field| number_row(field, building)).collect_view()
    };
    let count = move |_| building.change(|it| (it.draft.work, it.duration) = (Work::Count, None));
    view! {
        <section class="build-choices" aria-label="Choices">
            <h2>"Which events?"</h2>
            <div role="group" aria-label="Which events?">{part(events)} {part(more)}</div>
            <h2>"One row for each…"</h2>
            <div class="chips" role="group" aria-label="One row for each">{part(each)}</div>
            {second}
            <h2>"Work out…"</h2>
            <div class="chips" role="group" aria-label="How">{Way::ALL.map(way).collect_view()}</div>
            <div role="group" aria-label="Work out">
                {part(numbers)}
                <button type="button" class="choice" aria-pressed=pressed(building, |it| it.way().is_none()) on:click=count>
                    <span class="choice-name">"number of events"<small>"just count them"</small></span>
                </button>
                <Until building />
            </div>
            <h2>"Only where…"</h2>
            <Filters building of_type />
        </section>
    }
}

/// Returns the text of `aria-pressed` for a choice.
fn pressed(
    building: ViewBuilder,
    is_it: impl Fn(&Recipe) -> bool + Send + Sync + 'static,
) -> Signal<String> {
    Signal::derive(move || building.draft.with(|it| it.as_ref().is_some_and(&is_it)).to_string())
}

fn chip(name: String, is_chosen: Signal<String>, choose: impl Fn() + 'static) -> AnyView {
    let choose: Box<dyn Fn()> = Box::new(choose);
    view! { <button type="button" class="chip" aria-pressed=is_chosen on:click=move |_| choose()>{name}</button> }
        .into_any()
}

/// Draws a list to choose from, by the index of its options.
pub(super) fn options(names: Signal<Vec<String>>, chosen: Signal<usize>) -> impl IntoView {
    let option = move |(at, name): (usize, String)| {
        view! { <option value=at.to_string() prop:selected=move || chosen.get() == at>{name}</option> }
    };
    part(move || names.get().into_iter().enumerate().map(option).collect_view())
}

fn select(
    label: &'static str,
    names: Signal<Vec<String>>,
    chosen: Signal<usize>,
    choose: impl Fn(usize) + 'static,
) -> AnyView {
    let choose: Box<dyn Fn(usize)> = Box::new(choose);
    view! {
        <label class="build-choice">
            {label}
            <select aria-label=label on:change:target=move |event| choose(event.target().value().parse().unwrap_or(0))>
                {options(names, chosen)}
            </select>
        </label>
    }
    .into_any()
}

/// The choice of a duration, with its end and its unit.
#[component]
fn Until(building: ViewBuilder) -> impl IntoView {
    let duration = Memo::new(move |_| building.draft.get().and_then(|it| it.duration));
    let ends = Memo::new(move |_| {
        let names = building.types.get().into_iter().map(|known| known.event_type);
        names.filter(|name| !name.contains(',')).collect::<Vec<_>>()
    });
    let begin = move |_| {
        building.change(|it| {
            let ends = ends.get_untracked();
            let end = ends.iter().find(|end| **end != it.draft.event_type).or(ends.first());
            let unit = Unit::of_span(span(building.store()).unwrap_or_default());
            let new = end.map(|end| Duration { until: end.clone(), way: Way::Average, unit });
            it.draft.work = Work::Count;
            it.duration = it.duration.take().or(new);
        });
    };
    let change = move |change: &dyn Fn(&mut Duration)| {
        building.change(|it| it.duration.iter_mut().for_each(change));
    };
    let end = move || {
        let chosen = move || {
            ends.get().iter().position(|end| duration.get().is_some_and(|it| it.until == *end))
        };
        select("until", ends.into(), Signal::derive(move || chosen().unwrap_or(0)), move |at| {
            change(&|it| it.until = ends.get_untracked().get(at).cloned().unwrap_or_default());
        })
    };
    let unit = move || {
        let names = Signal::stored(Unit::ALL.map(|unit| unit.name().to_owned()).to_vec());
        let chosen = Signal::derive(move || duration.get().map_or(0, |it| it.unit as usize));
        select("counted in", names, chosen, move |at| {
            change(&|it| it.unit = Unit::ALL.get(at).copied().unwrap_or(it.unit));
        })
    };
    view! {
        <button type="button" class="choice" aria-pressed=pressed(building, |it| it.duration.is_some()) on:click=begin>
            <span class="choice-name">"time until…"<small>"a later event of the same stream"</small></span>
        </button>
        <When is_true=move || duration.with(Option::is_some)>
            <div class="build-until">{end()} {unit()}</div>
        </When>
    }
}

fn event_row(
    event_type: &str,
    words: &str,
    count: u64,
    most: u64,
    building: ViewBuilder,
) -> AnyView {
    let wanted = event_type.to_owned();
    let own = event_type.to_owned();
    let choose = move |_| {
        let known = building.types.with_untracked(|types| fields_of(types, &wanted));
        building.choose(moved(building.draft.get_untracked(), &wanted, &known.unwrap_or_default()));
    };
    let is_chosen = pressed(building, move |it| it.draft.event_type == own);
    let share = format!("{:.3}", float(count) / float(most.max(1)));
    view! {
        <button type="button" class="choice" aria-pressed=is_chosen on:click=choose>
            <span class="choice-name">{words.to_owned()}</span>
            <span class="choice-length"><span class="length" style:--share=share></span></span>
            <span class="number">{grouped(count)}</span>
        </button>
    }
    .into_any()
}

/// Returns the choices for another type of event. What it does not have is chosen anew.
fn moved(recipe: Option<Recipe>, event_type: &str, known: &TypeFields) -> Recipe {
    let first = ViewDraft { event_type: event_type.into(), group: Group::Day, work: Work::Count };
    let Some(mut recipe) = recipe else { return first.into() };
    let has = |path: &str| known.fields.iter().any(|field| field.path == path);
    let fits = |group: &Group| !matches!(group, Group::Field(path) if !has(path));
    let ViewDraft { group, work, .. } = recipe.draft;
    let work = match work.field() {
        Some(path) if !has(path) => first_number(known).map_or(Work::Count, Work::Sum),
        _ => work,
    };
    recipe.draft =
        ViewDraft { group: Some(group).filter(fits).unwrap_or(Group::Day), work, ..first };
    recipe.second = recipe.second.filter(fits);
    let reads = |filter: &str, path: &str| filter.contains(&format!("{path} "));
    recipe.filters.retain(|filter| known.fields.iter().any(|field| reads(filter, &field.path)));
    recipe
}

fn first_number(known: &TypeFields) -> Option<String> {
    known.fields.iter().find(|field| field.is_number).map(|field| field.path.clone())
}

fn number_row(field: &FieldFacts, building: ViewBuilder) -> impl IntoView + use<> {
    let path = field.path.clone();
    let own = field.path.clone();
    let is_chosen = pressed(building, move |it| it.draft.work.field() == Some(&own));
    let choose = move |_| {
        building.change(|it| {
            it.draft.work = it.way().unwrap_or(Way::Sum).work(path.clone());
            it.duration = None;
        });
    };
    let bar = |(place, height): (usize, &u8)| format!("M{place} 100V{}h.8V100z", 100 - height);
    let spread: String = field.spread.iter().enumerate().map(bar).collect();
    view! {
        <button type="button" class="choice" aria-pressed=is_chosen on:click=choose>
            <span class="choice-name">{field_name(&field.path)}<small>{field.examples.join(" · ")}</small></span>
            <svg class="choice-spread" viewBox="0 0 20 100" preserveAspectRatio="none" aria-hidden="true"><path d=spread /></svg>
        </button>
    }
}
