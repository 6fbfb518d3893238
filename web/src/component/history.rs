//! The events that made a value or changed its row, each with the values before and after.

use everview_protocol::board::Unit;
use everview_protocol::session::{CauseRow, RowChange, VersionCell};
use leptos::prelude::*;

use crate::model::changes::fields_line;
use crate::model::format::position;
use crate::model::inspected::column_title;
use crate::model::unit::{cell, cell_change};
use crate::model::why::RowEvent;
use crate::store::Store;
use crate::zone::Zone;

/// The number of cells that are shown for an event.
const MAX_CELLS: usize = 6;

/// Lists events. Those that made the value of `column` stand out, and a press on one leads to it on the
/// replay screen. `unit_of` returns the unit of a cell of an event, if it is a quantity.
pub(crate) fn event_list(
    events: &[RowEvent],
    column: &str,
    unit_of: &dyn Fn(&RowEvent, &str) -> Option<Unit>,
) -> AnyView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let latest = events.iter().filter(|it| it.cause.is_some()).map(|it| it.position).max();
    let one = |event: &RowEvent| {
        let at = event.position;
        let time = event.time_ms.map_or_else(|| position(at), |time| zone.date(time).with_time());
        let change = match event.change {
            RowChange::Added => "new row",
            RowChange::Changed => "",
            RowChange::Removed => "removed",
        };
        let stream = event.cause.as_ref().map_or_default(|cause| &*cause.stream);
        let about: Vec<&str> = [stream, change].into_iter().filter(|it| !it.is_empty()).collect();
        let is_cause = event.cause.is_some() || event.cells.iter().any(|it| it.column == column);
        let cells = event.cells.iter().take(MAX_CELLS).enumerate();
        let cells = cells.map(|(index, it)| {
            changed(it, unit_of(event, &it.column), zone, is_cause && index == 0)
        });
        let more = event.cells.len().checked_sub(MAX_CELLS).filter(|more| 0 < *more);
        view! {
            <li>
                <button
                    type="button"
                    class="step"
                    class:step-last={latest == Some(at)}
                    class:step-other=!is_cause
                    title=event.cause.as_ref().map_or_else(|| position(at), |cause| cause_text(cause, zone))
                    on:click=move |_| store.show_event(at)
                >
                    <span class="step-head">
                        <b>{event.event_type.clone()}</b> " "
                        <span class="step-about">{about.join(", ")}</span> " "
                        <span class="step-time">{time}</span> " "
                    </span>
                    {cells.collect_view()}
                    {more.map(|more| view! { <span class="step-about">{format!("and {more} more")}</span> })}
                </button>
            </li>
        }
    };
    view! { <ol class="steps" id="why-causes">{events.iter().map(one).collect_view()}</ol> }
        .into_any()
}

/// Shows a cell before and after and, if it is the explained one, the amount between the two.
fn changed(
    changed: &VersionCell,
    unit: Option<Unit>,
    zone: Zone,
    is_explained: bool,
) -> impl IntoView + use<> {
    let text =
        |text: &str| zone.readable(&unit.map_or_else(|| text.to_owned(), |unit| cell(text, unit)));
    let before = changed.before.as_deref();
    let by = before.zip(unit).and_then(|(before, unit)| cell_change(before, &changed.text, unit));
    let values = fields_line(before, &changed.text).unwrap_or_else(|| {
        let before = before.map_or_default(|before| format!("{} → ", text(before)));
        before + &text(&changed.text)
    });
    view! {
        <span class="step-cell" class:step-explained=is_explained>
            <span class="step-about">{column_title(&changed.column).to_owned()}</span> " "
            <span class="step-values">{values}</span> " "
            {by.filter(|_| is_explained).map(|by| view! { <span class="step-amount">{by} " "</span> })}
        </span>
    }
}

/// Returns everything that is known about the change, in a line.
pub(super) fn cause_text(cause: &CauseRow, zone: Zone) -> String {
    let time = cause.time_ms.map(|time| zone.moment(time));
    let origin = cause.origin.iter().map(|(name, value)| format!("{name} {value}"));
    let facts = [Some(position(cause.position)), time, Some(cause.event_type.clone())];
    let facts = facts.into_iter().flatten();
    let change = format!("{} → {}", cause.before, cause.after);
    let rest = [Some(change), cause.clause.clone()].into_iter().flatten();
    facts.chain(rest).chain(origin).collect::<Vec<_>>().join(" · ")
}
