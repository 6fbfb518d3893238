//! The text of the view that is being built, and its check against the events.

use everview_protocol::proposal::{ViewDraft, field_name};
use everview_protocol::session::ViewProblem;
use leptos::prelude::*;

use super::{Failure, Stage, ViewBuilder, span};
use crate::component::badge::{Badge, Tone};
use crate::component::editor::{Annotations, CodeEditor};
use crate::model::format::{counted, grouped};
use crate::model::json_tree::indented;
use crate::model::release::marks;
use crate::model::view_edit::sentence;
use crate::reactive::{When, part, react};

/// The editor with the view's mistake, its checks, and a sample event.
#[component]
pub(super) fn TextPane(building: ViewBuilder) -> impl IntoView {
    let store = building.store();
    let ViewBuilder { types, draft, preview, .. } = building;
    let has_choices = building.stage.get_untracked() == Stage::Choosing;
    let problem = move || match building.failure()? {
        Failure::Problem(ViewProblem::NameTaken(_)) => None,
        Failure::Problem(problem) => Some(problem),
        _ => None,
    };
    let annotations = Annotations::default();
    react(move || {
        let mistake = if let Some(ViewProblem::InText(it)) = problem() { Some(it) } else { None };
        annotations.marks.set(marks(mistake.as_ref(), &[], None));
    });
    store.session.with_untracked(|open| {
        let views = open.iter().flat_map(|open| &open.views);
        annotations.views.set(views.flat_map(|view| ["\nview\t", &view.name]).collect());
    });
    let problem = Memo::new(move |_| problem().as_ref().map(sentence));
    let of_type = move || building.fields();
    let field = move || {
        let path = draft.with(|draft| draft.as_ref()?.draft.work.field().map(ToOwned::to_owned))?;
        let known = of_type()?;
        let field = known.fields.iter().find(|field| field.path == path)?;
        let name = field_name(&path);
        Some(if field.present == field.sampled {
            check(Tone::Ok, format!("All {} events have the field {name}.", grouped(known.count)))
        } else {
            let share = field.present * 100 / field.sampled.max(1);
            check(Tone::Warn, format!("Only {share} % of the events have the field {name}."))
        })
    };
    let units = move || {
        let unit = draft.get()?.mixed_unit(&of_type()?)?;
        let words = format!("This mixes numbers whose {unit} differs. Group or filter by {unit}.");
        Some(check(Tone::Warn, words))
    };
    let checks = move || {
        let mut checks = Vec::from_iter(units());
        checks.extend(field());
        if let (Some(preview), None) = (&*preview.read(), building.failure()) {
            checks.push(match preview.refused {
                0 => check(Tone::Ok, "No event was refused.".to_owned()),
                count => check(Tone::Warn, format!("{} refused.", counted(count, "event"))),
            });
            checks.extend(preview.misspelt.iter().map(|words| check(Tone::Warn, words.clone())));
        }
        checks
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
    let title = if has_choices { "The same, as text" } else { "Its text" };
    let hint = if has_choices { "Change either side" } else { "Change its declaration" };
    view! {
        <aside class="build-words" aria-label="The view as text">
            <h2>{title}</h2>
            <p class="hint">{hint}", or write a SELECT over your views."</p>
            <CodeEditor
                label="Definition of the view, in TOML or SQL"
                text=Signal::derive(move || building.typed.get().text)
                on_write=Callback::new(move |text| building.write(text))
                on_done=Callback::new(move |()| building.keep())
                annotations
            />
            <p class="problem" role="alert">{part(move || problem.get())}</p>
            <When is_true=move || building.replaced.with(Option::is_some)>
                <button type="button" class="link" on:click=move |_| building.bring_back()>"Bring my text back"</button>
            </When>
            <ul class="checks">{part(checks)}</ul>
            <When is_true=move || of_type().is_some()>
                <h2>"One of these events"</h2>
                <pre class="build-example">{part(example)}</pre>
            </When>
            <When is_true=has_choices>
                <h2>"Other views"</h2>
                <ul class="checks">{part(others)}</ul>
            </When>
        </aside>
    }
}

fn check(tone: Tone, words: String) -> AnyView {
    view! { <li><Badge tone=Signal::stored(tone) word=Signal::stored(words) /></li> }.into_any()
}
