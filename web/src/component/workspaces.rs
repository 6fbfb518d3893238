//! The list of this browser's workspaces, and the questions about them.

use everview_protocol::session::{
    ListedWorkspace, ListedWorkspaces, MisfitAnswer, MisfitQuestion, Source,
};
use leptos::prelude::*;
use web_sys::HtmlInputElement;

use crate::component::dialog::Dialog;
use crate::component::header;
use crate::model::format::{bytes, grouped};
use crate::model::route::{Route, SourceLink};
use crate::reactive::part;
use crate::store::Store;
use crate::zone::Zone;

/// The number of problems that a question lists.
const MAX_PROBLEMS: usize = 8;

/// The workspaces on a start page; nothing while there are none.
#[component]
pub(crate) fn RecentWorkspaces() -> impl IntoView {
    let store = expect_context::<Store>();
    let listed = store.list_workspaces();
    part(move || {
        let all = listed.get()?.map_or_default(|all| all.workspaces);
        (!all.is_empty()).then(|| {
            view! {
                <section class="recent-workspaces">
                    <h2>"Recent workspaces"</h2>
                    {table(all, None)}
                </section>
            }
        })
    })
}

/// All workspaces, with the limits of the cache and a way to delete each.
#[component]
pub(crate) fn ManagedWorkspaces() -> impl IntoView {
    let store = expect_context::<Store>();
    let listed = store.list_workspaces();
    let doomed = RwSignal::new(None::<ListedWorkspace>);
    let list = move || {
        match listed.get() {
        None => view! { <p class="empty" role="status">"Looking…"</p> }.into_any(),
        Some(Err(reason)) => view! {
            <p class="empty" role="status">{format!("Nothing is kept: {reason}. Everything else works.")}</p>
        }
        .into_any(),
        Some(Ok(all)) => view! {
            <p>{limits(&all)}</p>
            {(!all.workspaces.is_empty()).then(|| table(all.workspaces, Some(doomed)))}
        }
        .into_any(),
    }
    };
    let delete = move |_| {
        if let Some(workspace) = doomed.try_update(Option::take).flatten() {
            store.delete_workspace(workspace.source, listed);
        }
    };
    let loss = move || {
        doomed.get().map(|ListedWorkspace { source, work, cached, .. }| {
            let events = cached.map(|_| "the cached events".to_owned());
            let parts: Vec<_> =
                [work].into_iter().filter(|it| !it.is_empty()).chain(events).collect();
            format!("{} loses {}. This cannot be undone.", name(&source), parts.join(" and "))
        })
    };
    view! {
        {part(list)}
        <Dialog
            title="Delete this workspace?"
            is_open=Signal::derive(move || doomed.with(Option::is_some))
            on_close=move |()| doomed.set(None)
        >
            <div class="workspace-question">
                <p>{Signal::derive(loss)}</p>
                <footer class="dialog-foot">
                    <button type="button" class="button" on:click=move |_| doomed.set(None)>"Cancel"</button>
                    <button type="button" class="button button-strong" on:click=delete>"Delete"</button>
                </footer>
            </div>
        </Dialog>
    }
}

/// Returns the name of a source. Two servers may differ only in their scheme or path.
fn name(source: &Source) -> String {
    if let Source::Server { url } = source { url.clone() } else { header::name(source) }
}

fn limits(all: &ListedWorkspaces) -> String {
    let cached = || all.workspaces.iter().filter_map(|workspace| workspace.cached);
    format!(
        "The events of {} of at most {} sources are cached, {} of at most {}. Beyond that, the least recently used events are removed, and their workspace stays.",
        cached().count(),
        all.max_cached,
        bytes(cached().map(|cached| cached.bytes).sum()),
        bytes(all.max_cached_bytes),
    )
}

/// Lists workspaces. With `doomed`, each has a button that asks for its deletion.
fn table(all: Vec<ListedWorkspace>, doomed: Option<RwSignal<Option<ListedWorkspace>>>) -> AnyView {
    let zone = Zone::of_page();
    let row = |workspace: ListedWorkspace| {
        let ListedWorkspace { source, work, cached, needs_file, used_ms } = workspace.clone();
        let events = cached.map(|it| format!("{} · {}", grouped(it.events), bytes(it.bytes)));
        let label = format!("Delete {}", name(&source));
        let delete = doomed.map(|doomed| {
            let ask = move |_| doomed.set(Some(workspace.clone()));
            view! { <td><button type="button" class="button" aria-label=label on:click=ask>"Delete"</button></td> }
        });
        view! {
            <tr>
                <th scope="row">{way_in(&source, needs_file)}</th>
                <td>{work}</td>
                <td class="number">{events.unwrap_or_else(|| "none".into())}</td>
                <td>{move || zone.date(used_ms).with_time()}</td>
                {delete}
            </tr>
        }
    };
    view! {
        <div class="table-scroll workspaces" tabindex="0" role="region" aria-label="Workspaces">
            <table class="table">
                <thead>
                    <tr>
                        <th scope="col">"source"</th>
                        <th scope="col">"work"</th>
                        <th scope="col" class="number">"cached events"</th>
                        <th scope="col">"used"</th>
                        {doomed.map(|_| view! { <th scope="col"><span class="visually-hidden">"delete it"</span></th> })}
                    </tr>
                </thead>
                <tbody>{all.into_iter().map(row).collect_view()}</tbody>
            </table>
        </div>
    }
    .into_any()
}

/// Leads into a workspace: by a link, or by its file if its events are gone.
fn way_in(source: &Source, needs_file: bool) -> AnyView {
    let text = name(source);
    if source.page().is_some() {
        return view! { {text}" "<small class="hint">"Open it from the page."</small> }.into_any();
    }
    if !needs_file {
        let route = Route { source: Some(SourceLink::of(source)), ..Route::default() };
        return view! { <a href=route.to_string()>{text}</a> }.into_any();
    }
    view! { {text.clone()}" "<ChooseFile name=text class="button file-button" /> }.into_any()
}

/// A button that opens a file under the name of a workspace or a link, whatever it is called now.
#[component]
pub(crate) fn ChooseFile(name: String, class: &'static str) -> impl IntoView {
    let store = expect_context::<Store>();
    let label = format!("Choose the file of {name}");
    let picked = move |input: HtmlInputElement| {
        if let Some(files) = input.files() {
            store.open_files_as(&files, Some(name.clone()));
        }
    };
    view! {
        <label class=class>
            "Choose its file…"
            <input type="file" multiple class="visually-hidden" aria-label=label on:change:target=move |event| picked(event.target()) />
        </label>
    }
}

/// Asks what to do with a file whose events do not fit its workspace.
#[component]
pub(crate) fn MisfitDialog() -> impl IntoView {
    let store = expect_context::<Store>();
    let asked = move || {
        store.file().misfit.get().map(|MisfitQuestion { name, problems }| {
            let more = problems.len().checked_sub(MAX_PROBLEMS).filter(|more| 0 < *more);
            let shown = problems.into_iter().take(MAX_PROBLEMS).chain(more.map(|more| format!("and {more} more")));
            view! {
                <p><strong>{name}</strong>" has a workspace from an earlier file of this name. Nothing of it has changed so far."</p>
                <ul>{shown.map(|problem| view! { <li>{problem}</li> }).collect_view()}</ul>
            }
        })
    };
    view! {
        <Dialog
            title="These events do not fit your views"
            is_open=Signal::derive(move || store.file().misfit.with(Option::is_some))
            on_close=move |()| store.cancel_opening()
        >
            <div class="workspace-question">
                {part(asked)}
                <footer class="dialog-foot">
                    <button type="button" class="button" on:click=move |_| store.cancel_opening()>"Cancel"</button>
                    <button type="button" class="button" on:click=move |_| store.answer_misfit(MisfitAnswer::NewWorkspace)>
                        "Open in a new workspace"
                    </button>
                    <button type="button" class="button button-strong" on:click=move |_| store.answer_misfit(MisfitAnswer::SameWorkspace)>
                        "Use my views anyway"
                    </button>
                </footer>
            </div>
        </Dialog>
    }
}
