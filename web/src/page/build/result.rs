//! The rows of the view that is being built.

use everview_core::Timestamp;
use everview_protocol::inquiry::rows::is_identifier;
use everview_protocol::proposal::{Group, Recipe};
use everview_protocol::session::{CellKind, ViewPage};
use leptos::prelude::*;

use super::{Failure, ViewBuilder};
use crate::model::date::Date;
use crate::model::figure::places;
use crate::model::format::counted;
use crate::model::sheet::upper;
use crate::model::unit::in_column;
use crate::page::view::chart::ChartPane;
use crate::reactive::{When, part, react};

/// The view as a chart and as a table.
#[component]
pub(super) fn PreviewPane(building: ViewBuilder) -> impl IntoView {
    let preview = building.preview;
    let chart = RwSignal::new(None);
    react(move || chart.set(preview.with(|it| it.as_ref()?.chart.clone())));
    let absence = Memo::new(move |_| match building.failure()? {
        Failure::NoPreview(reason) => Some(format!("There is no preview: {reason}.")),
        _ => None,
    });
    let title = move || match building.failure() {
        Some(Failure::Problem(_)) if preview.with(Option::is_some) => "Before the mistake",
        _ => "Your view",
    };
    let rows = move || {
        preview.with(|it| it.as_ref().map(|it| table(&it.rows, building.draft.get().as_ref())))
    };
    let count = move || preview.with(|it| Some(counted(it.as_ref()?.rows.total, "row")));
    // The table has the bars of groups itself.
    let is_over_time = move || chart.with(|it| it.as_ref().is_some_and(|it| it.unit_ms.is_some()));
    view! {
        <section class="build-result" aria-label="Your view">
            <When is_true=move || absence.with(Option::is_none) otherwise=move || view! { <p class="empty">{part(move || absence.get())}</p> }>
                <div class="build-title"><h2>{part(title)}</h2><span class="faint">{Signal::derive(count)}</span></div>
                <When is_true=is_over_time><ChartPane chart /></When>
                <div class="table-scroll build-rows" tabindex="0" role="region" aria-label="Rows of your view">
                    {part(rows)}
                </div>
            </When>
        </section>
    }
}

/// Draws the rows, with a bar for the number by which they are sorted.
fn table(page: &ViewPage, recipe: Option<&Recipe>) -> AnyView {
    let column = recipe.map(Recipe::column);
    let sorted = page.columns.iter().position(|it| Some(&it.name) == column.as_ref());
    let groups = recipe.iter().flat_map(|it| [Some(&it.draft.group), it.second.as_ref()]);
    let groups: Vec<String> = groups.flatten().map(Group::name).collect();
    let number = |row: &Vec<String>| row.get(sorted?)?.parse::<f64>().ok();
    let longest = page.rows.iter().filter_map(number).fold(f64::MIN_POSITIVE, f64::max);
    let digits =
        |at: usize| page.rows.iter().filter_map(|row| row.get(at)).map(|it| places(it)).max();
    let digits: Vec<_> = (0..page.columns.len()).map(|at| digits(at).unwrap_or(0).min(2)).collect();
    let is_number = |at: usize| {
        page.columns.get(at).is_some_and(|it| it.kind == CellKind::Number && !it.is_key)
    };
    let head = |(at, column): (usize, &everview_protocol::session::Column)| {
        let is_sorted = Some(at) == sorted;
        // A key that is an expression has no name of its own.
        let name = groups.get(at).filter(|_| !is_sorted).unwrap_or(&column.name);
        let name = upper(&name.replace('_', " "));
        view! {
            {is_sorted.then(|| view! { <td></td> })}
            <th scope="col" class:number=is_number(at) aria-sort=is_sorted.then_some("descending")>
                {if is_sorted { name + " ↓" } else { name }}
            </th>
        }
    };
    let row = |row: &Vec<String>| {
        let cell = |((at, text), digits): ((usize, &String), &usize)| {
            let share = (Some(at) == sorted).then(|| number(row).unwrap_or(0.0).max(0.0) / longest);
            let day = text.parse::<Timestamp>().ok().filter(|_| text.len() == 10 && !is_number(at));
            let text = match day {
                Some(day) => Date::of(day.millis()).long(),
                None if is_number(at) && !is_identifier(&page.columns[at].name) => {
                    in_column(text, &page.columns[at].name, *digits)
                }
                None => text.clone(),
            };
            view! {
                {share.map(|share| view! {
                    <td class="list-length"><span class="length" style:--share=format!("{share:.3}")></span></td>
                })}
                <td class:number=is_number(at)>{text}</td>
            }
        };
        view! { <tr>{row.iter().enumerate().zip(&digits).map(cell).collect_view()}</tr> }
    };
    view! {
        <table class="table">
            <thead><tr>{page.columns.iter().enumerate().map(head).collect_view()}</tr></thead>
            <tbody>{page.rows.iter().map(row).collect_view()}</tbody>
        </table>
    }
    .into_any()
}
