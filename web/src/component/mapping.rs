//! A dialog for the mapping from fields of a file to parts of an event.

use everview_core::Mapping;
use everview_protocol::session::{ChosenMapping, EventRow, MappingQuestion, Reply};
use leptos::prelude::*;

use crate::component::dialog::Dialog;
use crate::model::files::{time_columns, time_field};
use crate::reactive::{part, react};
use crate::zone::Zone;

/// A part of an event, with its texts in the dialog.
struct MappingPart {
    label: &'static str,
    hint: &'static str,
    /// Returns the chosen field. It needs the fields of the file, since one may be named `a+b`.
    of: fn(&Mapping, &[String]) -> Option<String>,
    set: fn(&mut Mapping, &[String], Option<String>),
    without: &'static str,
}

const PARTS: [MappingPart; 8] = [
    MappingPart {
        label: "Type",
        hint: "what happened",
        of: |mapping, _| mapping.event_type.clone(),
        set: |mapping, _, field| mapping.event_type = field,
        without: "every record is a “record”",
    },
    MappingPart {
        label: "Stream",
        hint: "what it happened to",
        of: |mapping, _| mapping.subject.clone(),
        set: |mapping, _, field| mapping.subject = field,
        without: "all in one stream",
    },
    MappingPart {
        label: "Time",
        hint: "when it happened",
        of: |mapping, fields| time_columns(mapping, fields).0,
        set: |mapping, _, field| mapping.time = field,
        without: "no time",
    },
    MappingPart {
        label: "Clock",
        hint: "the time of day, if it has a column of its own",
        of: |mapping, fields| time_columns(mapping, fields).1,
        set: |mapping, fields, clock| {
            mapping.time = time_field(time_columns(mapping, fields).0, clock);
        },
        without: "it is part of the time",
    },
    MappingPart {
        label: "Id",
        hint: "unique; a repeated event is dropped, also in another file",
        of: |mapping, _| mapping.id.clone(),
        set: |mapping, _, field| mapping.id = field,
        without: "the place in the file",
    },
    MappingPart {
        label: "Source",
        hint: "where it comes from",
        of: |mapping, _| mapping.source.clone(),
        set: |mapping, _, field| mapping.source = field,
        without: "the file",
    },
    MappingPart {
        label: "Sequence",
        hint: "the source's own event number, which shows gaps",
        of: |mapping, _| mapping.sequence.clone(),
        set: |mapping, _, field| mapping.sequence = field,
        without: "gaps are not detected",
    },
    MappingPart {
        label: "Data",
        hint: "what views read",
        of: |mapping, _| mapping.data.clone(),
        set: |mapping, _, field| mapping.data = field,
        without: "the whole record",
    },
];

const NO_FIELDS: &str = "There are no fields to choose from. Correct the file, or save it as NDJSON, a JSON array or CSV.";

/// Shows the guessed mapping with the events that it gives. The file is read only after it is confirmed.
#[component]
pub(crate) fn MappingDialog(
    /// The file that waits for a mapping, if any.
    #[prop(into)]
    question: Signal<Option<MappingQuestion>>,
    /// The reason why the last mapping failed, if it did. Confirming clears it.
    problem: RwSignal<Option<String>>,
    /// Called with each mapping that is chosen, and a callback for the reply with its first events.
    on_preview: Callback<(ChosenMapping, Callback<Reply>)>,
    /// Called with the mapping that the user confirms.
    #[prop(into)]
    on_confirm: Callback<ChosenMapping>,
    /// Called when the user cancels.
    #[prop(into)]
    on_cancel: Callback<()>,
) -> impl IntoView {
    let mapping = RwSignal::new(Mapping::default());
    let times = RwSignal::new(None);
    let chosen =
        move || ChosenMapping { mapping: mapping.get(), times: times.get(), encoding: None };
    let confirm = move |_| {
        problem.set(None);
        on_confirm.run(untrack(chosen));
    };
    let preview = RwSignal::new(Reply::Done);
    let on_reply = Callback::new(move |reply| preview.set(reply));
    react(move || {
        if let Some(question) = question.get() {
            preview.set(Reply::Done);
            mapping.set(question.guess);
            times.set(question.unclear_time.map(|_| "day-first".into()));
        }
    });
    react(move || {
        let chosen = chosen();
        if question.with_untracked(Option::is_some) {
            on_preview.run((chosen, on_reply));
        }
    });
    let zone = Zone::of_page();
    let has_no_fields =
        move || question.with(|it| it.as_ref().is_some_and(|it| it.fields.is_empty()));
    let asked = move || {
        question.get().map(|question| {
            let parts =
                PARTS.iter().map(|part| field_choice(part, &question.fields, mapping)).collect_view();
            let fields = if question.fields.is_empty() {
                view! { <p>{NO_FIELDS}</p> }.into_any()
            } else {
                let events = part(move || first_events(preview.get(), zone));
                view! { <div class="mapping-parts">{parts}</div><h3>"The first events"</h3>{events} }.into_any()
            };
            let why = match &question.unclear_time {
                Some(time) => format!(" has times that can be read in more than one way, such as {time}."),
                None => " has no CloudEvents. The fields below are a guess: correct them if needed.".into(),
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
    let known = StoredValue::new(fields.to_vec());
    let chosen = move || mapping.with(|mapping| (part.of)(mapping, &known.read_value()));
    let choose = move |field: String| {
        let field = Some(field).filter(|field| !field.is_empty());
        mapping.update(|mapping| (part.set)(mapping, &known.read_value(), field));
    };
    let options = fields
        .iter()
        .map(|field| {
            let value = field.clone();
            let field = field.clone();
            let is_chosen = {
                let field = field.clone();
                move || chosen().as_ref() == Some(&field)
            };
            view! { <option value=value prop:selected=is_chosen>{field}</option> }
        })
        .collect_view();
    let is_unset = move || chosen().is_none();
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

/// Shows the reply to the dry run of a mapping.
fn first_events(preview: Reply, zone: Zone) -> AnyView {
    let cells = |event: EventRow| {
        let time = event.time_ms.map_or_else(|| "no time".into(), |time| zone.moment(time));
        vec![time, event.event_type, event.stream, event.brief]
    };
    match preview {
        Reply::Events(events) => {
            let names = ["Time", "Type", "Stream", "Data"].map(String::from).into();
            table("The first events", names, events.rows.into_iter().map(cells).collect())
        }
        Reply::Invalid(problem) => view! { <p role="status">{problem}</p> }.into_any(),
        _ => view! { <p class="hint">"Reading…"</p> }.into_any(),
    }
}

fn samples(question: &MappingQuestion) -> AnyView {
    let names = if question.fields.is_empty() {
        ["Line", "Text", "Problem"].map(String::from).into()
    } else {
        question.fields.clone()
    };
    let rows = question.samples.iter().map(|sample| sample.values.clone()).collect();
    table("The first records", names, rows)
}

fn table(label: &'static str, names: Vec<String>, rows: Vec<Vec<String>>) -> AnyView {
    let head = names.into_iter().map(|field| view! { <th scope="col">{field}</th> });
    let rows = rows.into_iter().map(|row| {
        let cells = row.into_iter().map(|value| view! { <td>{value}</td> });
        view! { <tr>{cells.collect_view()}</tr> }
    });
    view! {
        <div class="table-scroll" tabindex="0" role="region" aria-label=label>
            <table class="table">
                <thead>
                    <tr>{head.collect_view()}</tr>
                </thead>
                <tbody>{rows.collect_view()}</tbody>
            </table>
        </div>
    }
    .into_any()
}
