//! The conditions that the events of a view have to meet.

use everview_protocol::proposal::{Comparison, field_name};
use everview_protocol::session::TypeFields;
use leptos::prelude::*;

use super::ViewBuilder;
use super::choices::options;
use crate::dom::focus;
use crate::reactive::{When, depend_on, part, react};

/// The filters so far, and a form for another one.
#[component]
pub(super) fn Filters(building: ViewBuilder, of_type: Memo<TypeFields>) -> impl IntoView {
    let field = RwSignal::new(0_usize);
    let comparison = RwSignal::new(0_usize);
    let value = RwSignal::new(String::new());
    let problem = RwSignal::new(None::<String>);
    react(move || {
        depend_on(of_type);
        field.set(0);
    });
    let chosen = move || of_type.with(|known| known.fields.get(field.get()).cloned());
    let add = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        let (Some(field), Some(how)) = (chosen(), Comparison::ALL.get(comparison.get())) else {
            return;
        };
        let Some(filter) = how.filter(&field, &value.get()) else {
            let name = field_name(&field.path);
            let example = field.examples.join(", ");
            return problem
                .set(Some(format!("Enter a number: {name} has {example} and the like.")));
        };
        problem.set(None);
        value.set(String::new());
        building.change(|it| {
            it.filters.retain(|other| *other != filter);
            it.filters.push(filter);
        });
    };
    let filters = Memo::new(move |_| building.draft.get().map_or_default(|it| it.filters));
    let chip = move |filter: String| {
        let words = Comparison::in_words(&filter);
        let remove = move |_| {
            focus("filter-value");
            building.change(|it| it.filters.retain(|other| *other != filter));
        };
        view! {
            <button type="button" class="chip" aria-label=format!("Remove the filter: {words}") on:click=remove>
                {format!("{words} ✕")}
            </button>
        }
    };
    let names = Signal::derive(move || {
        of_type.with(|known| known.fields.iter().map(|it| field_name(&it.path)).collect())
    });
    let comparisons = Signal::stored(Comparison::ALL.map(|it| it.words.to_owned()).to_vec());
    let examples = move || {
        let all = chosen().into_iter().flat_map(|field| field.examples);
        all.map(|example| view! { <option value=example></option> }).collect_view()
    };
    let reason = move || {
        if building.draft.with(Option::is_some) {
            "These events have no fields."
        } else {
            "Write the condition in the text, or choose events above."
        }
    };
    let none = move || view! { <p class="hint">{part(reason)}</p> };
    view! {
        <div class="chips">{part(move || filters.get().into_iter().map(chip).collect_view())}</div>
        <When is_true=move || of_type.with(|known| !known.fields.is_empty()) otherwise=none>
            <form class="build-filter" aria-label="Filter" on:submit=add>
                <select aria-label="Field" on:change:target=move |event| field.set(event.target().value().parse().unwrap_or(0))>
                    {options(names, field.into())}
                </select>
                <select aria-label="Comparison" on:change:target=move |event| comparison.set(event.target().value().parse().unwrap_or(0))>
                    {options(comparisons, comparison.into())}
                </select>
                <input
                    id="filter-value"
                    type="text"
                    aria-label="Value"
                    autocomplete="off"
                    list="filter-values"
                    required
                    placeholder=Signal::derive(move || chosen().map(|field| field.examples.join(" · ")))
                    bind:value=value
                />
                <datalist id="filter-values">{part(examples)}</datalist>
                <button type="submit" class="button">"Add filter"</button>
            </form>
        </When>
        <p class="problem" role="alert">{problem}</p>
    }
}
