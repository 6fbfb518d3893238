//! A view that is built by choosing. The result shows while one chooses.

mod choices;

use everview_protocol::session::{Reply, Request, TypeFields};
use leptos::prelude::*;

use crate::component::editor::Editor;
use crate::model::address::Page;
use crate::model::chart::name;
use crate::model::figure::figure;
use crate::model::format::{counted, grouped};
use crate::model::tree::indented;
use crate::page::view::chart::{ChartPane, drawn};
use crate::reactive::{When, part, react};
use crate::store::Store;
use choices::Choices;
use everview_protocol::proposal::{ViewDraft, field_name};

/// The rows below the chart.
const ROWS: usize = 100;

/// The view that is being built.
#[derive(Clone, Copy)]
struct Building {
    store: StoredValue<Store>,
    /// The fields of the open events.
    types: RwSignal<Vec<TypeFields>>,
    /// The choices, unless the text says something else.
    draft: RwSignal<Option<ViewDraft>>,
    /// The definition of the view.
    text: RwSignal<String>,
    /// The definitions without it.
    base: StoredValue<Option<String>>,
    /// The error in the text.
    problem: RwSignal<Option<String>>,
    is_kept: StoredValue<bool>,
}

impl Building {
    fn store(self) -> Store {
        self.store.get_value()
    }

    /// Shows what the choices mean.
    fn choose(self, draft: ViewDraft) {
        self.text.set(draft.text());
        self.draft.set(Some(draft));
        self.apply();
    }

    /// Shows what a text means, and finds the choices for it.
    fn write(self, text: String) {
        self.draft.set(self.types.with_untracked(|types| ViewDraft::find(&text, types)));
        self.text.set(text);
        self.apply();
    }

    /// Adds the view to the others, or changes it there.
    fn apply(self) {
        let Some(base) = self.base.get_value() else { return };
        let is_there = self.store().session.with_untracked(|open| {
            let name = self.name();
            base.contains(&format!("[views.{name}]"))
                && open.iter().flat_map(|open| &open.views).any(|view| view.name == name)
        });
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
        self.store().definitions.set(None);
    }
}

#[component]
pub(crate) fn BuildPage() -> impl IntoView {
    let store = expect_context::<Store>();
    let building = Building {
        store: StoredValue::new(store),
        types: RwSignal::new(Vec::new()),
        draft: RwSignal::new(None),
        text: RwSignal::new(String::new()),
        base: StoredValue::new(None),
        problem: RwSignal::new(None),
        is_kept: StoredValue::new(false),
    };
    begin(building);
    on_cleanup(move || building.end());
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
        building.is_kept.set_value(true);
        store.go(&store.address.get_untracked().on(Page::View(building.name())));
    };
    let cancel = move |_| store.go(&store.address.get_untracked().on(Page::Views));
    view! {
        <div class="page page-fills build">
            <div class="build-head">
                <h1 class="answer">{part(says)}</h1>
                <div class="page-actions">
                    <button type="button" class="button button-quiet" on:click=cancel>"Cancel"</button>
                    <button type="button" class="button button-strong" on:click=keep>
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
        if is_chosen {
            view! { <b>{words}</b>" " }.into_any()
        } else {
            format!("{words} ").into_any()
        }
    };
    words.into_iter().map(part).collect_view().into_any()
}

/// Loads the fields and the other views, and begins with what is likeliest to be of use.
fn begin(building: Building) {
    let store = building.store();
    store.ask(Request::Definitions, move |reply| {
        if let Reply::Definitions(text) = reply {
            building.base.try_update_value(|base| *base = Some(text));
        }
    });
    let generation = Memo::new(move |_| {
        store.session.with(|open| open.as_ref().map(|open| open.source.clone()))
    });
    react(move || {
        let _ = generation.get();
        store.ask(Request::Fields, move |reply| {
            let Reply::Fields(types) = reply else { return };
            let proposed = ViewDraft::proposed(&types, span(store));
            building.types.try_set(types);
            if let (Some(first), Some(None)) =
                (proposed.into_iter().next(), building.draft.try_get_untracked())
            {
                building.choose(first);
            }
        });
    });
}

/// Returns the time from the first event to the last, if they have times.
fn span(store: Store) -> Option<i64> {
    store.travel().moments.with_untracked(|moments| {
        let times = || moments.iter().map(|moment| moment.time_ms);
        Some(times().max()? - times().min()?)
    })
}

/// The view as a chart and as a table, while one chooses.
#[component]
fn Result(building: Building, shown: Signal<String>) -> impl IntoView {
    let chart = drawn(building.store(), shown, Signal::stored(None));
    let rows = move || {
        chart.with(|page| {
            let Some(page) = page else { return ().into_any() };
            let longest = page.bars.iter().map(|bar| bar.value).fold(f64::MIN_POSITIVE, f64::max);
            let mut bars: Vec<_> = page.bars.iter().collect();
            bars.sort_by(|one, other| other.value.total_cmp(&one.value));
            let row = |bar: &everview_protocol::session::Bar| {
                let share = format!("{:.3}", (bar.value / longest).max(0.0));
                view! {
                    <tr>
                        <th scope="row">{name(bar, page.unit_ms)}</th>
                        <td class="list-length"><span class="length" style:--share=share></span></td>
                        <td class="number">{figure(&bar.text, 0)}</td>
                    </tr>
                }
            };
            bars.into_iter().take(ROWS).map(row).collect_view().into_any()
        })
    };
    let count = move || {
        let count = building.store().session.with(|open| {
            let view =
                open.iter().flat_map(|open| &open.views).find(|view| view.name == shown.get())?;
            Some(view.rows)
        });
        count.map(|count| counted(count, "row"))
    };
    view! {
        <section class="build-result" aria-label="Your view">
            <div class="build-title"><h2>"Your view, as you choose"</h2><span class="faint">{Signal::derive(count)}</span></div>
            <ChartPane chart />
            <div class="table-scroll build-rows" tabindex="0" role="region" aria-label="Rows of your view">
                <table class="table"><tbody>{part(rows)}</tbody></table>
            </div>
        </section>
    }
}

/// The same as text, what the events say to it, and one of them.
#[component]
fn Words(building: Building, shown: Signal<String>) -> impl IntoView {
    let (store, Building { types, draft, .. }) = (building.store(), building);
    let of_type = move || {
        let wanted = draft.with(|draft| draft.as_ref().map(|draft| draft.event_type.clone()))?;
        types.with(|types| types.iter().find(|known| known.event_type == wanted).cloned())
    };
    let field = move || {
        let path = draft.with(|draft| draft.as_ref()?.work.field().map(ToOwned::to_owned))?;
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
        let troubles = store.session.with(|open| {
            open.iter()
                .flat_map(|open| &open.views)
                .find(|view| view.name == shown.get())
                .map(|view| view.troubles)
        })?;
        Some(match troubles {
            0 => (true, "No event was refused.".to_owned()),
            count => (false, format!("{} could not be used.", counted(count, "event"))),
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
        let current = draft.get();
        let proposed = types.with(|types| ViewDraft::proposed(types, span(store)));
        let other = |one: ViewDraft| {
            let name = one.name().replace('_', " ");
            view! {
                <li><button type="button" class="link" on:click=move |_| building.choose(one.clone())>{name}</button></li>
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
