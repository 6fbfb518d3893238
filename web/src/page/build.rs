//! A view that is built by choosing. The result shows while one chooses.
//!
//! `ViewBuilder` turns the choices into the text of a definition, and finds the choices for a text
//! that the user edits. The view is defined beside the others for the preview, and removed again
//! unless the user keeps it.

mod choices;
mod filters;

use everview_core::Timestamp;
use everview_protocol::inquiry::rows::is_identifier;
use everview_protocol::session::{
    CellKind, Moment, Reply, Request, Sort, TypeFields, ViewPage, ViewQuery,
};
use leptos::prelude::*;

use crate::component::editor::Editor;
use crate::model::date::Date;
use crate::model::figure::places;
use crate::model::format::{counted, grouped};
use crate::model::json_tree::indented;
use crate::model::route::{Page, Route};
use crate::model::sheet::upper;
use crate::model::unit::in_column;
use crate::page::view::chart::{ChartPane, drawn};
use crate::reactive::{When, part, react};
use crate::store::{SerialRequests, Store};
use choices::Choices;
use everview_protocol::proposal::{Group, Recipe, ViewDraft, field_name, fields_of};

/// The rows below the chart.
const ROWS: u32 = 100;

/// The view that is being built.
#[derive(Clone, Copy)]
struct ViewBuilder {
    store: StoredValue<Store>,
    /// The fields of the open events.
    types: RwSignal<Vec<TypeFields>>,
    /// The choices, unless the text says something else.
    draft: RwSignal<Option<Recipe>>,
    /// The definition of the view.
    text: RwSignal<String>,
    /// The definitions without it.
    base: StoredValue<Option<String>>,
    /// The error in the text.
    problem: RwSignal<Option<String>>,
    is_kept: StoredValue<bool>,
}

impl ViewBuilder {
    fn store(self) -> Store {
        self.store.get_value()
    }

    /// Shows what the choices mean.
    fn choose(self, mut recipe: Recipe) {
        recipe.second = recipe.second.take().filter(|second| recipe.takes_second(second));
        let text = |recipe: &Recipe| self.types.with_untracked(|types| recipe.text(types));
        let name = recipe.view_name();
        let mut named = recipe.clone();
        // Another view keeps its name, and this one gets a number.
        for number in 2.. {
            if !self.is_taken(&named.view_name(), &text(&named)) {
                break;
            }
            named.name = format!("{name} {number}");
        }
        self.text.set(text(&named));
        self.draft.set(Some(recipe));
        self.apply();
    }

    /// Changes the choices, unless the text says something else.
    fn change(self, change: impl FnOnce(&mut Recipe)) {
        if let Some(mut recipe) = self.draft.get_untracked() {
            change(&mut recipe);
            self.choose(recipe);
        }
    }

    /// Returns true if a view with another definition has this name.
    fn is_taken(self, name: &str, text: &str) -> bool {
        let base = self.base.get_value().unwrap_or_default();
        let headers = [name.to_owned(), format!("\"{name}\"")].map(|key| format!("[views.{key}]"));
        headers.iter().any(|header| base.contains(header)) && !base.contains(text.trim())
    }

    /// Returns the fields of the chosen events.
    fn fields(self) -> Option<TypeFields> {
        let wanted = self.draft.with(|it| Some(it.as_ref()?.draft.event_type.clone()))?;
        self.types.with(|types| fields_of(types, &wanted))
    }

    /// Returns the order of the rows: the largest number first.
    fn sort(self) -> Option<Sort> {
        self.draft.with(|it| Some(Sort { column: it.as_ref()?.column(), is_descending: true }))
    }

    /// Shows what a text means, and finds the choices for it.
    fn write(self, text: String) {
        self.draft.set(self.types.with_untracked(|types| Recipe::find(&text, types)));
        self.text.set(text);
        self.apply();
    }

    /// Adds the view to the others, or changes it there.
    fn apply(self) {
        let Some(base) = self.base.get_value() else { return };
        let is_there = self.text.with_untracked(|text| base.contains(text.trim()));
        self.problem.set(None);
        // A view that was there before is shown as it is.
        let text = if is_there {
            base
        } else {
            format!("{}\n\n{}", base.trim_end(), self.text.get_untracked())
        };
        self.store().ask(Request::Define { text }, move |reply| {
            if let Reply::Invalid(reason) | Reply::Impossible(reason) = reply {
                self.problem.try_set(Some(reason));
            }
        });
    }

    /// Returns the name of the view in the text.
    fn name(self) -> String {
        self.text.with(|text| {
            let name = text.split_once("[views.").and_then(|(_, rest)| rest.split_once(']'));
            name.map_or_else(String::new, |(name, _)| name.trim_matches('"').to_owned())
        })
    }

    /// Removes the view again, unless the user kept it.
    fn end(self) {
        if let Some(text) = self.base.get_value().filter(|_| !self.is_kept.get_value()) {
            self.store().send(Request::Define { text });
        }
    }
}

#[component]
pub(crate) fn BuildPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let building = ViewBuilder {
        store: StoredValue::new(store),
        types: RwSignal::new(Vec::new()),
        draft: RwSignal::new(None),
        text: RwSignal::new(String::new()),
        base: StoredValue::new(None),
        problem: RwSignal::new(None),
        is_kept: StoredValue::new(false),
    };
    begin(building);
    // Another source has views of its own.
    let source = untrack(|| store.source());
    on_cleanup(move || {
        if source == untrack(|| store.source()) {
            building.end();
        }
    });
    let says = move || {
        building.draft.with(|draft| {
            draft.as_ref().map_or_else(
                || view! { "A view as you wrote it" }.into_any(),
                |draft| sentence(draft.sentence()),
            )
        })
    };
    let shown = Signal::derive(move || building.name());
    let keep = move |_| {
        // On a server, keeping it is a release.
        if store.is_server() {
            return store.add_to_draft(building.name(), building.text.get_untracked());
        }
        building.is_kept.set_value(true);
        let view = store.route.get_untracked().on(Page::View(building.name()));
        store.go(&Route { sort: building.sort(), ..view });
    };
    let cancel = move |_| store.go(&store.route.get_untracked().on(Page::Views));
    view! {
        <div class="page page-fills build">
            <div class="build-head">
                <h1 class="answer">{part(says)}</h1>
                <div class="page-actions">
                    <input
                        type="text"
                        aria-label="Name of the view"
                        placeholder="A name of your own"
                        maxlength="60"
                        autocomplete="off"
                        disabled=move || building.draft.with(Option::is_none)
                        prop:value=Signal::derive(move || building.draft.get().map(|it| it.name).unwrap_or_default())
                        on:input:target=move |event| building.change(|it| it.name = event.target().value())
                    />
                    <button type="button" class="button button-quiet" on:click=cancel>"Cancel"</button>
                    <button type="button" class="button button-strong" disabled=move || building.problem.with(Option::is_some) on:click=keep>
                        {move || format!("Keep as “{}”", shown.get().replace('_', " "))}
                    </button>
                </div>
            </div>
            <div class="build-parts">
                <Choices building />
                <Result building shown />
                <Words building shown />
            </div>
        </div>
    }
}

/// Draws a sentence with spaces between its words. What was chosen is marked.
fn sentence(words: Vec<(String, bool)>) -> AnyView {
    let part = |(words, is_chosen): (String, bool)| {
        let space = if words.starts_with(',') { "" } else { " " };
        if is_chosen {
            view! { {space}<b>{words}</b> }.into_any()
        } else {
            format!("{space}{words}").into_any()
        }
    };
    words.into_iter().map(part).collect_view().into_any()
}

/// Loads the fields and the other views, and begins with what is likeliest to be of use.
fn begin(building: ViewBuilder) {
    let store = building.store();
    // One after the other, since a node answers in any order.
    store.ask(Request::Definitions, move |reply| {
        if let Reply::Definitions(text) = reply {
            building.base.try_update_value(|base| *base = Some(text));
        }
        store.ask(Request::Moments { closer: None }, move |reply| {
            propose(
                building,
                store,
                if let Reply::Moments(moments) = reply { span_of(&moments) } else { None },
            );
        });
    });
}

fn propose(building: ViewBuilder, store: Store, span_ms: Option<i64>) {
    store.ask(Request::Fields, move |reply| {
        let Reply::Fields(types) = reply else { return };
        let proposed = ViewDraft::proposed(&types, span_ms);
        building.types.try_set(types);
        if let (Some(first), Some(None)) =
            (proposed.into_iter().next(), building.draft.try_get_untracked())
        {
            building.choose(first.into());
        }
    });
}

/// Returns the time from the first event to the last, if they have times.
fn span(store: Store) -> Option<i64> {
    store.travel().moments.with_untracked(|moments| span_of(moments))
}

fn span_of(moments: &[Moment]) -> Option<i64> {
    let times = || moments.iter().map(|moment| moment.time_ms);
    Some(times().max()? - times().min()?)
}

/// The view as a chart and as a table, while one chooses.
#[component]
fn Result(building: ViewBuilder, shown: Signal<String>) -> impl IntoView {
    let store = building.store();
    let sort = Memo::new(move |_| building.sort());
    let chart = drawn(store, shown, sort.into());
    let known = RwSignal::new(None::<ViewPage>);
    let at = Memo::new(move |_| {
        store.session.with(|open| open.as_ref().map(|open| (open.generation, open.position)))
    });
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let view = shown.get_untracked();
        let sort = sort.get_untracked();
        let on_reply = move |reply| {
            if let Reply::View(page) = reply {
                known.try_set(page);
            }
        };
        let query = ViewQuery { view, sort, filter: String::new(), first: 0, count: ROWS };
        (Request::View(query), on_reply)
    };
    react(move || {
        let _ = (at.get(), shown.get(), sort.get());
        store.ask_serially(turn, want);
    });
    let rows = move || {
        known.with(|page| page.as_ref().map(|page| table(page, building.draft.get().as_ref())))
    };
    let count = move || {
        let count = building.store().session.with(|open| {
            let view =
                open.iter().flat_map(|open| &open.views).find(|view| view.name == shown.get())?;
            Some(view.rows)
        });
        count.map(|count| counted(count, "row"))
    };
    // The table has the bars of groups itself.
    let is_over_time = move || chart.with(|it| it.as_ref().is_none_or(|it| it.unit_ms.is_some()));
    view! {
        <section class="build-result" aria-label="Your view">
            <div class="build-title"><h2>"Your view, as you choose"</h2><span class="faint">{Signal::derive(count)}</span></div>
            <When is_true=is_over_time><ChartPane chart /></When>
            <div class="table-scroll build-rows" tabindex="0" role="region" aria-label="Rows of your view">
                {part(rows)}
            </div>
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

/// The view's definition as text, its check against the events, and a sample event.
#[component]
fn Words(building: ViewBuilder, shown: Signal<String>) -> impl IntoView {
    let store = building.store();
    let ViewBuilder { types, draft, .. } = building;
    let of_type = move || building.fields();
    let field = move || {
        let path = draft.with(|draft| draft.as_ref()?.draft.work.field().map(ToOwned::to_owned))?;
        let known = of_type()?;
        let field = known.fields.iter().find(|field| field.path == path)?;
        let name = field_name(&path);
        Some(if field.present == field.sampled {
            (true, format!("All {} events have a {name}.", grouped(known.count)))
        } else {
            let share = field.present * 100 / field.sampled.max(1);
            (false, format!("Only {share} % of the events have a {name}."))
        })
    };
    let refused = move || {
        let refusals = store.session.with(|open| {
            open.iter()
                .flat_map(|open| &open.views)
                .find(|view| view.name == shown.get())
                .map(|view| view.troubles)
        })?;
        Some(match refusals {
            0 => (true, "No event was refused.".to_owned()),
            count => (false, format!("{} refused.", counted(count, "event"))),
        })
    };
    let checks = move || {
        let sign = |(is_good, words): (bool, String)| {
            use crate::component::badge::{Badge, Tone};
            let tone = if is_good { Tone::Ok } else { Tone::Warn };
            view! { <li><Badge tone=Signal::stored(tone) word=Signal::stored(words) /></li> }
        };
        [field(), refused()].into_iter().flatten().map(sign).collect_view()
    };
    let example = move || of_type().map(|known| indented(&known.example));
    let others = move || {
        let current = draft.get().map(|it| it.draft);
        let proposed = types.with(|types| ViewDraft::proposed(types, span(store)));
        let other = |one: ViewDraft| {
            let name = one.name().replace('_', " ");
            view! {
                <li><button type="button" class="link" on:click=move |_| building.choose(one.clone().into())>{name}</button></li>
            }
        };
        proposed.into_iter().filter(|one| Some(one) != current.as_ref()).map(other).collect_view()
    };
    view! {
        <aside class="build-words" aria-label="The same as text">
            <h2>"The same, as text"</h2>
            <p class="hint">"Change either side, the other follows."</p>
            <Editor
                label="Definition of the view, in TOML"
                text=building.text
                on_write=move |text| building.text.set(text)
                on_done=move |()| building.write(building.text.get_untracked())
                is_eager=true
            />
            <p class="problem" role="alert">{part(move || building.problem.get())}</p>
            <ul class="checks">{part(checks)}</ul>
            <When is_true=move || of_type().is_some()>
                <h2>"One of these events"</h2>
                <pre class="build-example">{part(example)}</pre>
            </When>
            <h2>"Other views"</h2>
            <ul class="checks">{part(others)}</ul>
        </aside>
    }
}
