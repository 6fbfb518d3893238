//! The bookmarks and breakpoints, above the time bar.

use leptos::html;
use leptos::prelude::*;

use super::range::Range;
use crate::component::icon::Icon;
use crate::dom::close_elsewhere;
use crate::model::breakpoint::BreakpointScan;
use crate::model::format::{counted, percent, position};
use crate::model::route::{Bookmark, Breakpoint, Mark};
use crate::preference::Preference;
use crate::reactive::{When, part};
use crate::store::{PlaybackStop, Store, WatchedStop, words};

/// The id of the panel, by which it is opened.
pub(super) const MARKERS: &str = "markers";

/// A button that opens the list of marked moments.
#[component]
pub(super) fn MarkerPanel() -> impl IntoView {
    let store = expect_context::<Store>();
    let panel = NodeRef::<html::Details>::new();
    close_elsewhere(panel);
    let bookmarks = Memo::new(move |_| store.route.with(|route| route.bookmarks.clone()));
    let positions = Memo::new(move |_| {
        bookmarks.with(|all| all.iter().map(|known| known.position).collect::<Vec<_>>())
    });
    let count = Memo::new(move |_| store.route.with(|route| route.breakpoints.len()));
    let label = move || {
        let breakpoints = counted(count.get() as u64, "breakpoint");
        format!("Markers: {}, {breakpoints}", counted(bookmarks.with(Vec::len) as u64, "bookmark"))
    };
    let rows = move || {
        positions.get().into_iter().map(|at| view! { <BookmarkRow at bookmarks /> }).collect_view()
    };
    let breakpoints = move || {
        let row = |known: &WatchedStop| match &known.stop {
            PlaybackStop::Breakpoint(stop) => Some(breakpoint(stop, &known.scan, store)),
            PlaybackStop::Refusal | PlaybackStop::Conflict => None,
        };
        store.travel().watched.get().iter().filter_map(row).collect_view()
    };
    view! {
        <details class="menu menu-up markers" id=MARKERS node_ref=panel>
            <summary class="icon" title="Marked moments">
                {Icon::Flag.draw()}
                <span class="visually-hidden">{Signal::derive(label)}</span>
            </summary>
            <div class="menu-list" role="group" aria-label="Markers">
                <h2>"This moment"</h2>
                <div class="row">
                    <button type="button" class="button" title="b" on:click=move |_| store.toggle_bookmark()>"Bookmark"</button>
                    <MarkButton mark=Mark::A />
                    <MarkButton mark=Mark::B />
                </div>
                <Range on_done=move |()| {
                    if let Some(panel) = panel.get_untracked() {
                        panel.set_open(false);
                    }
                } />
                <h2>"Bookmarks"</h2>
                <When is_true=move || bookmarks.with(Vec::is_empty)>
                    <p class="hint">"None yet."</p>
                </When>
                <ul class="marker-list">{part(rows)}</ul>
                <div class="row">
                    <button type="button" class="button" title="Previous marker ([)" on:click=move |_| store.to_marker(false)>"◀ marker"</button>
                    <button type="button" class="button" title="Next marker (])" on:click=move |_| store.to_marker(true)>"marker ▶"</button>
                </div>
                <h2>"Playing stops at"</h2>
                <PreferenceCheckbox preference=store.travel().stops_at_refusals words="refused events" />
                <When is_true=move || store.is_simulation()>
                    <PreferenceCheckbox preference=store.travel().stops_at_faults words="faults and lost leaders" />
                </When>
                <When is_true=move || store.is_regional()>
                    <PreferenceCheckbox preference=store.travel().stops_at_conflicts words="conflicts between regions" />
                </When>
                <ul class="marker-list">{part(breakpoints)}</ul>
                <When is_true=move || count.get() == 0>
                    <p class="hint">"To stop where a condition becomes true, open a view and “Find a moment”."</p>
                </When>
            </div>
        </details>
    }
}

/// A button that sets a mark at the playhead, or removes it from there.
#[component]
fn MarkButton(mark: Mark) -> impl IntoView {
    let store = expect_context::<Store>();
    let (letter, title) = match mark {
        Mark::A => ("A", "Set mark A at the playhead, or remove it from there (a)"),
        Mark::B => ("B", "Set mark B at the playhead, or remove it from there (Shift + a)"),
    };
    let at = move || {
        let at = store.route.with(|route| route.marks.get(mark));
        at.map(|at| format!(" {}", position(at)))
    };
    view! {
        <button type="button" class="button" title=title on:click=move |_| store.mark(mark)>
            {letter}
            {Signal::derive(at)}
        </button>
    }
}

/// A checkbox for something at which playing may stop.
#[component]
fn PreferenceCheckbox(preference: Preference, words: &'static str) -> impl IntoView {
    view! {
        <label class="row">
            <input
                type="checkbox"
                prop:checked=preference.is_on()
                on:change:target=move |event| preference.set(event.target().checked())
            />
            {words}
        </label>
    }
}

/// A bookmark, with its name.
#[component]
fn BookmarkRow(
    /// The position of the bookmark.
    at: u64,
    /// All bookmarks.
    bookmarks: Memo<Vec<Bookmark>>,
) -> impl IntoView {
    let store = expect_context::<Store>();
    let name = move || {
        bookmarks.with(|all| {
            all.iter().find(|known| known.position == at).map(|known| known.name.clone())
        })
    };
    let rename = move |name: String| {
        store.keep_bookmark(Bookmark { position: at, name });
    };
    view! {
        <li class="marker-row">
            <button type="button" class="link" title="Go there" on:click=move |_| store.jump(at)>
                {position(at)}
            </button>
            <input
                type="text"
                aria-label=format!("Name of the bookmark at {}", position(at))
                placeholder="name"
                prop:value=Signal::derive(name)
                on:input:target=move |event| rename(event.target().value())
            />
            <button
                type="button"
                class="icon"
                aria-label=format!("Remove the bookmark at {}", position(at))
                on:click=move |_| store.remove_bookmark(at)
            >
                {Icon::Close.draw()}
            </button>
        </li>
    }
}

fn breakpoint(
    breakpoint: &Breakpoint,
    scan: &BreakpointScan,
    store: Store,
) -> impl IntoView + use<> {
    let text = words(breakpoint);
    let removed = breakpoint.clone();
    let state = match &scan.problem {
        Some(problem) => format!("stops nothing: {problem}"),
        None if scan.reached < store.head() => {
            let share = percent(scan.reached, store.head());
            format!("stops {} so far · {share} % searched", counted(scan.hits.len() as u64, "time"))
        }
        None if scan.hits.is_empty() => "is never met".into(),
        None => format!("stops {}", counted(scan.hits.len() as u64, "time")),
    };
    let remove = move |_| {
        store.route.update(|route| route.breakpoints.retain(|known| *known != removed));
    };
    view! {
        <li class="marker-row">
            <span aria-hidden="true">"◆"</span>
            <span class="marker-words"><code>{text.clone()}</code><small>{state}</small></span>
            <button type="button" class="icon" aria-label=format!("Remove the breakpoint {text}") on:click=remove>
                {Icon::Close.draw()}
            </button>
        </li>
    }
}
