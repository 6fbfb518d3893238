//! The running source: its latest events, who keeps them, and a view that follows them.

use everview_protocol::session::{
    ChartPage, ChartQuery, ClusterState, EventRow, NodeRole, Reply, Request,
};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::chart::name;
use crate::model::column::common_decimals;
use crate::model::format::{counted, duration, grouped};
use crate::model::quorum::Quorum;
use crate::model::regions::{accepting, agreement, conflicts};
use crate::model::route::{ClusterSection, Page};
use crate::model::unit::in_column;
use crate::reactive::{part, react};
use crate::store::{SerialRequests, Store};

/// The rows of each list.
const ROWS: u32 = 5;

#[component]
pub(super) fn Running() -> impl IntoView {
    view! {
        <div class="cards">
            <Latest />
            <Keepers />
            <Sums />
        </div>
    }
}

/// The last events up to the playhead.
#[component]
fn Latest() -> impl IntoView {
    let store = expect_context::<Store>();
    let rows = RwSignal::new(Vec::<EventRow>::new());
    let history = store.history();
    let at = Memo::new(move |_| {
        let stands = store.session.with(|open| open.as_ref().map_or(0, |open| open.position));
        (history.get(), stands)
    });
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let search = store.search.get_untracked();
        let (_, at) = at.get_untracked();
        let last =
            if search.is_filtered { search.found } else { at - untrack(|| store.base()).min(at) };
        let first = last.saturating_sub(u64::from(ROWS));
        let on_reply = move |reply| {
            if let Reply::Events(page) = reply {
                rows.try_set(page.rows.into_iter().rev().collect());
            }
        };
        (Request::Events { first, count: ROWS }, on_reply)
    };
    react(move || {
        let _ = at.get();
        store.ask_serially(turn, want);
    });
    let row = move |event: EventRow| {
        let at = event.position;
        let open = move |_| store.route.update(|route| route.event = Some(at));
        view! {
            <tr>
                <td class="faint">{grouped(at)}</td>
                <th scope="row"><button type="button" class="link" on:click=open>{event.event_type}</button></th>
                <td class="number faint">{event.stream}</td>
            </tr>
        }
    };
    let link = move || store.route.with(|route| route.on(Page::Streams).to_string());
    view! {
        <section class="card" aria-label="Events">
            <h2><a href=Signal::derive(link)>"Events arrive"</a></h2>
            <table class="table list"><tbody>{part(move || rows.get().into_iter().map(row).collect_view())}</tbody></table>
        </section>
    }
}

/// The simulated machines that keep the events, at the playhead.
#[component]
fn Keepers() -> impl IntoView {
    let store = expect_context::<Store>();
    let cluster = store.shown_cluster();
    let machines = move || cluster.with(|now| now.as_ref().map(machines));
    let title =
        move || if store.is_regional() { "Regions keep them" } else { "Machines keep them" };
    let link =
        move || store.route.with(|route| route.on(Page::Cluster(ClusterSection::Map)).to_string());
    view! {
        <section class="card" aria-label="Cluster">
            <h2><a href=Signal::derive(link)>{Signal::derive(title)}</a></h2>
            <table class="table list"><tbody>{part(machines)}</tbody></table>
        </section>
    }
}

fn line(tone: Tone, word: String, more: String, last: String) -> AnyView {
    view! {
        <tr>
            <th scope="row"><Badge tone=Signal::stored(tone) word=Signal::stored(word) /></th>
            <td>{more}</td>
            <td class="number faint">{last}</td>
        </tr>
    }
    .into_any()
}

fn machines(cluster: &ClusterState) -> AnyView {
    let check = cluster.check.as_ref().map(|check| {
        let (tone, word) = if check.is_equal() {
            (Tone::Ok, "Views are right")
        } else {
            (Tone::Warn, "Views differ")
        };
        line(tone, word.to_owned(), "checked against every event".to_owned(), String::new())
    });
    if let Some(regions) = &cluster.regions {
        let more = agreement(regions).to_owned();
        let none = String::new;
        return view! {
            {line(Tone::of_regions(regions), accepting(regions), more, none())}
            {line(Tone::Idle, conflicts(regions), String::new(), none())}
            {check}
        }
        .into_any();
    }
    let latest = cluster.nodes.iter().map(|node| node.position).max().unwrap_or_default();
    let node = |node: &everview_protocol::session::NodeState| {
        let behind = latest.saturating_sub(node.position);
        let (tone, word, more) = match node.role {
            NodeRole::Leader => {
                (Tone::Info, "leads", cluster.held_ms.map(|held| format!("for {}", duration(held))))
            }
            NodeRole::Candidate => (Tone::Warn, "takes over", None),
            NodeRole::Standby | NodeRole::Fenced if behind == 0 => {
                (Tone::Ok, "follows", Some("has every event".to_owned()))
            }
            NodeRole::Standby | NodeRole::Fenced => {
                (Tone::Ok, "follows", Some(format!("{} behind", counted(behind, "event"))))
            }
            NodeRole::Suspect => (Tone::Warn, "is silent", None),
            NodeRole::Frozen => (Tone::Warn, "is frozen", None),
            NodeRole::Down => (Tone::Crit, "is off", None),
        };
        let last = format!("event {}", grouped(node.position));
        line(tone, format!("{} {word}", node.name), more.unwrap_or_default(), last)
    };
    let nodes = cluster.nodes.iter().map(node).collect_view();
    let quorum = Quorum::of(cluster).map(|quorum| {
        let tone = if quorum.is_met() { Tone::Ok } else { Tone::Crit };
        let more = format!("{} of {} are enough", quorum.needed, quorum.all);
        line(tone, quorum.words(), more, String::new())
    });
    view! { {nodes} {quorum} {check} }.into_any()
}

fn length(name: String, share: f64, text: String) -> AnyView {
    view! {
        <tr>
            <th scope="row">{name}</th>
            <td class="list-length"><span class="length" style:--share=format!("{share:.3}")></span></td>
            <td class="number">{text}</td>
        </tr>
    }
    .into_any()
}

/// The largest rows of a view that has few.
#[component]
fn Sums() -> impl IntoView {
    let store = expect_context::<Store>();
    let view = Memo::new(move |_| {
        store.session.with(|open| {
            let views = || open.iter().flat_map(|open| &open.views);
            let few = views().find(|view| (2..=20).contains(&view.rows));
            few.or_else(|| views().next()).map(|view| view.name.clone())
        })
    });
    let known = RwSignal::new(None::<ChartPage>);
    let at = Memo::new(move |_| {
        store.session.with(|open| open.as_ref().map(|open| (open.generation, open.position)))
    });
    let turn = StoredValue::new(SerialRequests::Free);
    let want = move || {
        let query = ChartQuery { view: view.get_untracked().unwrap_or_default(), column: None };
        let on_reply = move |reply| {
            if let Reply::Chart(page) = reply {
                known.try_set(page);
            }
        };
        (Request::Chart(query), on_reply)
    };
    react(move || {
        let _ = at.get();
        if view.with(Option::is_some) {
            store.ask_serially(turn, want);
        }
    });
    let rows = move || {
        known.with(|page| {
            page.as_ref().map(|page| {
                let longest =
                    page.bars.iter().map(|bar| bar.value).fold(f64::MIN_POSITIVE, f64::max);
                let skipped =
                    page.unit_ms.map_or(0, |_| page.bars.len().saturating_sub(ROWS as usize));
                let bars = page.bars.iter().skip(skipped).take(ROWS as usize);
                let decimals = common_decimals(bars.clone().map(|bar| &*bar.text));
                let row = |bar: &everview_protocol::session::Bar| {
                    length(
                        name(bar, page.unit_ms),
                        (bar.value / longest).max(0.0),
                        in_column(&bar.text, &page.column, decimals),
                    )
                };
                bars.map(row).collect_view()
            })
        })
    };
    let title = move || {
        let column = known.with(|page| page.as_ref().map(|page| page.column.replace('_', " ")));
        let name = view.get().unwrap_or_default().replace('_', " ");
        column.map_or(name.clone(), |column| format!("{name}: {column}"))
    };
    let link = move || {
        let page = view.get().map_or(Page::Views, Page::View);
        store.route.with(|route| route.on(page).to_string())
    };
    view! {
        <section class="card" aria-label="Views">
            <h2><a href=Signal::derive(link)>"Views follow: "{Signal::derive(title)}</a></h2>
            <table class="table list"><tbody>{part(rows)}</tbody></table>
        </section>
    }
}
