//! A dialog for the mapping from fields of a file to parts of an event.

use everview_core::Mapping;
use everview_protocol::session::{InputFormat, MappingQuestion, Request};
use leptos::prelude::*;

use crate::component::dialog::Dialog;
use crate::reactive::{part, react};

/// A part of an event, with its texts in the dialog.
struct MappingPart {
    label: &'static str,
    hint: &'static str,
    of: fn(&Mapping) -> &Option<String>,
    set: fn(&mut Mapping, Option<String>),
    without: &'static str,
}

const PARTS: [MappingPart; 7] = [
    MappingPart {
        label: "Type",
        hint: "what happened",
        of: |mapping| &mapping.event_type,
        set: |mapping, field| mapping.event_type = field,
        without: "every record is a “record”",
    },
    MappingPart {
        label: "Stream",
        hint: "what it happened to",
        of: |mapping| &mapping.subject,
        set: |mapping, field| mapping.subject = field,
        without: "all in one stream",
    },
    MappingPart {
        label: "Time",
        hint: "when it happened",
        of: |mapping| &mapping.time,
        set: |mapping, field| mapping.time = field,
        without: "no time",
    },
    MappingPart {
        label: "Id",
        hint: "unique; a second event with the same id is a duplicate",
        of: |mapping| &mapping.id,
        set: |mapping, field| mapping.id = field,
        without: "the place in the file",
    },
    MappingPart {
        label: "Source",
        hint: "where it comes from",
        of: |mapping| &mapping.source,
        set: |mapping, field| mapping.source = field,
        without: "the file",
    },
    MappingPart {
        label: "Sequence",
        hint: "the source's own event number, which shows gaps",
        of: |mapping| &mapping.sequence,
        set: |mapping, field| mapping.sequence = field,
        without: "gaps are not detected",
    },
    MappingPart {
        label: "Data",
        hint: "what views read",
        of: |mapping| &mapping.data,
        set: |mapping, field| mapping.data = field,
        without: "the whole record",
    },
];

const NO_FIELDS: &str = "There are no fields to choose from. Correct the file, or save it as NDJSON, a JSON array or CSV.";

/// Shows the guessed mapping with the first records. The file is read only after it is confirmed.
#[component]
pub(crate) fn MappingDialog(
    /// The file that waits for a mapping, if any.
    #[prop(into)]
    question: Signal<Option<MappingQuestion>>,
    /// The reason why the last mapping failed, if it did. Confirming clears it.
    problem: RwSignal<Option<String>>,
    /// Called with the request that confirms the mapping.
    #[prop(into)]
    on_confirm: Callback<Request>,
    /// Called when the user cancels.
    #[prop(into)]
    on_cancel: Callback<()>,
) -> impl IntoView {
    let mapping = RwSignal::new(Mapping::default());
    let times = RwSignal::new(None);
    let confirm = move |_| {
        problem.set(None);
        on_confirm.run(match times.get_untracked() {
            Some(times) => Request::ConfirmTimes(mapping.get_untracked(), times),
            None => Request::ConfirmMapping(mapping.get_untracked()),
        });
    };
    react(move || {
        if let Some(question) = question.get() {
            mapping.set(question.guess);
            times.set(question.unclear_time.map(|_| "day-first".into()));
        }
    });
    let has_no_fields =
        move || question.with(|it| it.as_ref().is_some_and(|it| it.fields.is_empty()));
    let asked = move || {
        question.get().map(|question| {
            let parts =
                PARTS.iter().map(|part| field_choice(part, &question.fields, mapping)).collect_view();
            let fields = if question.fields.is_empty() {
                view! { <p>{NO_FIELDS}</p> }.into_any()
            } else {
                view! { <div class="mapping-parts">{parts}</div> }.into_any()
            };
            let why = match &question.unclear_time {
                Some(time) => format!(" has times that can be read in more than one way, such as {time}."),
                None => format!(
                    " is {} without CloudEvents. The fields below are a guess: correct them if needed.",
                    format_name(question.format),
                ),
            };
            let lead = match problem.get_untracked() {
                Some(problem) => view! { <p>{problem}</p> }.into_any(),
                None => view! { <p><strong>{question.name.clone()}</strong>{why}</p> }.into_any(),
            };
            view! {
                {lead}
                {question.unclear_time.is_some().then(|| order_choice(times))}
                {fields}
                <h3>"The first records"</h3>
                {samples(&question)}
            }
        })
    };
    view! {
        <Dialog
            title="Which field is which?"
            is_open=Signal::derive(move || question.with(Option::is_some))
            on_close=on_cancel
        >
            <div class="mapping">
                {part(asked)}
                <footer class="dialog-foot">
                    <button type="button" class="button" on:click=move |_| on_cancel.run(())>
                        "Cancel"
                    </button>
                    <button
                        type="button"
                        class="button button-strong"
                        disabled=Signal::derive(has_no_fields)
                        on:click=confirm
                    >
                        "Read the file like this"
                    </button>
                </footer>
            </div>
        </Dialog>
    }
}

fn field_choice(
    part: &'static MappingPart,
    fields: &[String],
    mapping: RwSignal<Mapping>,
) -> impl IntoView + use<> {
    let choose = move |field: String| {
        mapping
            .update(|mapping| (part.set)(mapping, Some(field).filter(|field| !field.is_empty())));
    };
    let options = fields
        .iter()
        .map(|field| {
            let value = field.clone();
            let field = field.clone();
            let is_chosen = {
                let field = field.clone();
                move || mapping.with(|mapping| (part.of)(mapping).as_ref() == Some(&field))
            };
            view! { <option value=value prop:selected=is_chosen>{field}</option> }
        })
        .collect_view();
    let is_unset = move || mapping.with(|mapping| (part.of)(mapping).is_none());
    view! {
        <label class="mapping-part">
            <span>{part.label}" "<small>{part.hint}</small></span>
            <select on:change:target=move |event| choose(event.target().value())>
                <option value="" prop:selected=Signal::derive(is_unset)>{format!("– none: {} –", part.without)}</option>
                {options}
            </select>
        </label>
    }
}

/// A choice of what dates begin with.
fn order_choice(times: RwSignal<Option<String>>) -> impl IntoView {
    let orders =
        [("day-first", "the day"), ("month-first", "the month"), ("year-first", "the year")];
    let options = orders.map(|(format, name)| {
        let is_chosen = move || times.with(|times| times.as_deref() == Some(format));
        view! { <option value=format prop:selected=is_chosen>{name}</option> }
    });
    let choose = move |format| times.set(Some(format));
    view! {
        <label class="mapping-part">
            <span>"Dates begin with"</span>
            <select on:change:target=move |event| choose(event.target().value())>{options}</select>
        </label>
    }
}

fn samples(question: &MappingQuestion) -> impl IntoView + use<> {
    let names = if question.fields.is_empty() {
        ["Line", "Text", "Problem"].map(String::from).into()
    } else {
        question.fields.clone()
    };
    let head = names.into_iter().map(|field| view! { <th scope="col">{field}</th> });
    let rows = question.samples.iter().map(|sample| {
        let cells = sample.values.iter().cloned().map(|value| view! { <td>{value}</td> });
        view! { <tr>{cells.collect_view()}</tr> }
    });
    view! {
        <div class="table-scroll" tabindex="0" role="region" aria-label="The first records">
            <table class="table">
                <thead>
                    <tr>{head.collect_view()}</tr>
                </thead>
                <tbody>{rows.collect_view()}</tbody>
            </table>
        </div>
    }
}

fn format_name(format: InputFormat) -> &'static str {
    match format {
        InputFormat::Ndjson => "NDJSON",
        InputFormat::JsonArray => "a JSON array",
        InputFormat::Csv => "CSV",
    }
}
