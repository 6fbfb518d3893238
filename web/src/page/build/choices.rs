//! The choices for a view: events, a row for each what, and a number.

use everview_protocol::session::{FieldFacts, TypeFields};
use leptos::prelude::*;

use super::Building;
use crate::model::axis::float;
use crate::model::format::grouped;
use crate::reactive::part;
use everview_protocol::proposal::{EVERY, Group, ViewDraft, Work, field_name, groups};

/// Makes the work from the path of a field.
type Way = fn(String) -> Work;

/// The ways to work out a number from a field, with their names.
const WAYS: [(&str, Way); 4] = [
    ("sum", Work::Sum),
    ("average", Work::Average),
    ("largest", Work::Largest),
    ("smallest", Work::Smallest),
];

#[component]
pub(super) fn Choices(building: Building) -> impl IntoView {
    let Building { types, draft, .. } = building;
    let current = move || draft.get();
    let of_type = Memo::new(move |_| {
        let wanted = draft.with(|draft| draft.as_ref().map(|draft| draft.event_type.clone()))?;
        types.with(|types| types.iter().find(|known| known.event_type == wanted).cloned())
    });
    let events = move || {
        let chosen = current().map(|draft| draft.event_type);
        types.with(|types| {
            let all = types.iter().map(|known| known.count).sum::<u64>();
            let most = types.iter().map(|known| known.count).max().unwrap_or(1);
            let every = event_row(EVERY, "every event", all, all, chosen.as_deref(), building);
            let rows = types.iter().filter(|known| !known.event_type.contains(','));
            let rows = rows.map(|known| {
                let name = known.event_type.as_str();
                event_row(name, name, known.count, most, chosen.as_deref(), building)
            });
            view! { {rows.collect_view()} {every} }.into_any()
        })
    };
    let each = move || {
        let all = of_type.get().unwrap_or_default();
        let chosen = current().map(|draft| draft.group);
        let chip = |group: Group| {
            let (is_chosen, name) = (chosen.as_ref() == Some(&group), group.name());
            let choose = move |_| {
                if let Some(draft) = building.draft.get_untracked() {
                    building.choose(ViewDraft { group: group.clone(), ..draft });
                }
            };
            view! {
                <button type="button" class="chip" aria-pressed=is_chosen.to_string() on:click=choose>{name}</button>
            }
        };
        groups(&all).map(chip).collect_view()
    };
    let ways = move || {
        let chosen = current().map(|draft| draft.work);
        let way = |(name, of): (&'static str, Way)| {
            let field = chosen.as_ref().and_then(|work| work.field()).map(ToOwned::to_owned);
            let is_chosen = field.clone().map(of) == chosen && field.is_some();
            let choose = move |_| {
                let field = field.clone().or_else(|| first_number(&of_type.get_untracked()?));
                if let (Some(draft), Some(field)) = (building.draft.get_untracked(), field) {
                    building.choose(ViewDraft { work: of(field), ..draft });
                }
            };
            view! { <button type="button" class="chip" aria-pressed=is_chosen.to_string() on:click=choose>{name}</button> }
        };
        WAYS.map(way).collect_view()
    };
    let numbers = move || {
        let chosen = current().map(|draft| draft.work);
        let known = of_type.get().unwrap_or_default();
        let rows = known.fields.iter().filter(|field| field.is_number);
        let rows = rows.map(|field| number_row(field, chosen.as_ref(), building)).collect_view();
        let count = move |_| {
            if let Some(draft) = building.draft.get_untracked() {
                building.choose(ViewDraft { work: Work::Count, ..draft });
            }
        };
        view! {
            {rows}
            <button type="button" class="choice" aria-pressed=(chosen == Some(Work::Count)).to_string() on:click=count>
                <span class="choice-name">"number of events"<small>"just count them"</small></span>
            </button>
        }
    };
    view! {
        <section class="build-choices" aria-label="Choices">
            <h2>"Which events?"</h2>
            <div role="group" aria-label="Which events?">{part(events)}</div>
            <h2>"One row for each…"</h2>
            <div class="chips" role="group" aria-label="One row for each">{part(each)}</div>
            <h2>"Work out…"</h2>
            <div class="chips" role="group" aria-label="How">{part(ways)}</div>
            <div role="group" aria-label="Work out">{part(numbers)}</div>
        </section>
    }
}

fn event_row(
    event_type: &str,
    words: &str,
    count: u64,
    most: u64,
    chosen: Option<&str>,
    building: Building,
) -> AnyView {
    let wanted = event_type.to_owned();
    let choose = move |_| {
        let known = building
            .types
            .with_untracked(|types| types.iter().find(|known| known.event_type == wanted).cloned());
        let draft = building.draft.get_untracked();
        building.choose(moved(draft, &wanted, known.as_ref()));
    };
    let share = format!("{:.3}", float(count) / float(most.max(1)));
    view! {
        <button type="button" class="choice" aria-pressed=(chosen == Some(event_type)).to_string() on:click=choose>
            <span class="choice-name">{words.to_owned()}</span>
            <span class="choice-length"><span class="length" style:--share=share></span></span>
            <span class="number">{grouped(count)}</span>
        </button>
    }
    .into_any()
}

/// Returns the choices for another type of event. What it does not have is chosen anew.
fn moved(draft: Option<ViewDraft>, event_type: &str, known: Option<&TypeFields>) -> ViewDraft {
    let has =
        |path: &str| known.is_some_and(|known| known.fields.iter().any(|field| field.path == path));
    let (group, work) = draft.map_or((Group::Day, Work::Count), |draft| (draft.group, draft.work));
    let group = match group {
        Group::Field(path) if !has(&path) => Group::Day,
        group => group,
    };
    let work = match work.field() {
        Some(path) if !has(path) => known.and_then(first_number).map_or(Work::Count, Work::Sum),
        _ => work,
    };
    ViewDraft { event_type: event_type.to_owned(), group, work }
}

fn first_number(known: &TypeFields) -> Option<String> {
    known.fields.iter().find(|field| field.is_number).map(|field| field.path.clone())
}

fn number_row(
    field: &FieldFacts,
    chosen: Option<&Work>,
    building: Building,
) -> impl IntoView + use<> {
    let is_chosen = chosen.and_then(Work::field) == Some(field.path.as_str());
    let path = field.path.clone();
    let choose = move |_| {
        let Some(draft) = building.draft.get_untracked() else { return };
        let path = path.clone();
        let work = match draft.work {
            Work::Count | Work::Sum(_) => Work::Sum(path),
            Work::Average(_) => Work::Average(path),
            Work::Largest(_) => Work::Largest(path),
            Work::Smallest(_) => Work::Smallest(path),
        };
        building.choose(ViewDraft { work, ..draft });
    };
    let bar = |(place, height): (usize, &u8)| format!("M{place} 100V{}h.8V100z", 100 - height);
    let spread: String = field.spread.iter().enumerate().map(bar).collect();
    view! {
        <button type="button" class="choice" aria-pressed=is_chosen.to_string() on:click=choose>
            <span class="choice-name">{field_name(&field.path)}<small>{field.examples.join(" · ")}</small></span>
            <svg class="choice-spread" viewBox="0 0 20 100" preserveAspectRatio="none" aria-hidden="true"><path d=spread /></svg>
        </button>
    }
}
