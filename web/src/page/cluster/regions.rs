//! Regions with a log each: their state, and the links between them.

use everview_protocol::session::{
    ClusterState, LinkState, ObserverCondition, RegionState, RegionsState,
};
use leptos::prelude::*;

use super::nodes::clock;
use super::servers::Kill;
use crate::component::badge::{Badge, Tone};
use crate::model::format::{counted, duration, grouped};
use crate::reactive::{When, part};

/// Returns the regions of a cluster in which each has its own log.
pub(crate) fn regions_of(cluster: Memo<Option<ClusterState>>) -> Memo<Option<RegionsState>> {
    Memo::new(move |_| cluster.with(|cluster| cluster.as_ref().and_then(|now| now.regions.clone())))
}

/// Returns the names of the regions' sites, in order.
pub(crate) fn names_of(regions: Memo<Option<RegionsState>>) -> Memo<Vec<String>> {
    Memo::new(move |_| {
        regions.with(|regions| {
            let all = regions.iter().flat_map(|now| &now.regions);
            all.map(|one| one.name.clone()).collect()
        })
    })
}

/// A box for each region.
#[component]
pub(crate) fn RegionBoxes(
    regions: Memo<Option<RegionsState>>,
    /// The region whose log this page reads, if any.
    #[prop(into)]
    followed: Signal<Option<String>>,
    /// True if the regions are the source of the page, so that they can be killed here.
    #[prop(into)]
    is_source: Signal<bool>,
) -> impl IntoView {
    let names = names_of(regions);
    let boxes = move || {
        let all = names.get().into_iter();
        all.map(|name| view! { <RegionBox name regions followed is_source /> }).collect_view()
    };
    view! { <div class="zones">{part(boxes)}</div> }
}

/// A region.
#[component]
fn RegionBox(
    /// The name of its site.
    name: String,
    regions: Memo<Option<RegionsState>>,
    /// The region whose log this page reads, if any.
    followed: Signal<Option<String>>,
    /// True if the regions are the source of the page.
    is_source: Signal<bool>,
) -> impl IntoView {
    let name = StoredValue::new(name);
    let region = Memo::new(move |_| {
        regions.with(|regions| {
            let mut all = regions.iter().flat_map(|now| &now.regions);
            all.find(|one| name.with_value(|name| *name == one.name)).cloned()
        })
    });
    let of = move |text: fn(&RegionState) -> String| {
        move || region.with(|region| region.as_ref().map(text))
    };
    let shown = move || condition(region.with(|one| one.as_ref().map(|one| one.condition)));
    let is_down = Memo::new(move |_| {
        region.with(|one| one.as_ref().is_none_or(|one| one.condition == ObserverCondition::Down))
    });
    let is_followed =
        move || followed.with(|followed| name.with_value(|name| followed.as_ref() == Some(name)));
    view! {
        <section class="zone" class:zone-down=is_down aria-label=of(|one| format!("Region {}", one.region))>
            <h2 class="zone-name">{of(|one| format!("region {}", one.region))}</h2>
            <p class="node-name">
                {name.get_value()}
                " "
                <Badge
                    tone=Signal::derive(move || shown().0)
                    word=Signal::derive(move || shown().1.to_owned())
                />
            </p>
            <dl class="facts">
                <dt>"changes"</dt>
                <dd title=of(|one| format!("Digest of the views there: {}", one.digest))>{of(|one| grouped(one.changes))}</dd>
                <dt title="Changes that wait for an earlier one">"waiting"</dt>
                <dd>{of(|one| grouped(one.held_back))}</dd>
            </dl>
            <When is_true=move || is_source.get()>
                <p class="zone-followed">
                    <When is_true=is_followed>"this page reads its log"</When>
                </p>
                <Kill name is_down />
            </When>
        </section>
    }
}

const fn condition(condition: Option<ObserverCondition>) -> (Tone, &'static str) {
    match condition {
        Some(ObserverCondition::Running) => (Tone::Ok, "takes writes"),
        Some(ObserverCondition::Frozen) => (Tone::Warn, "frozen"),
        Some(ObserverCondition::Down) | None => (Tone::Crit, "down"),
    }
}

/// The regions, and the links between them.
#[component]
pub(super) fn RegionMap(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let regions = regions_of(cluster);
    let followed =
        move || cluster.with(|cluster| cluster.as_ref().and_then(|now| now.followed.clone()));
    view! {
        <RegionBoxes regions followed=Signal::derive(followed) is_source=true />
        <LinkTable regions />
    }
}

/// The links, with a row and a column for each region.
#[component]
fn LinkTable(regions: Memo<Option<RegionsState>>) -> impl IntoView {
    let names = names_of(regions);
    let heads = move || {
        names.get().into_iter().map(|name| view! { <th scope="col">{name}</th> }).collect_view()
    };
    let row = move |from: &RegionState, all: &[RegionState]| {
        let cells = all.iter().map(|to| link_cell(from, to)).collect_view();
        view! { <tr><th scope="row">{from.name.clone()}</th>{cells}</tr> }
    };
    let rows = move || {
        regions.with(|regions| {
            let all = regions.as_ref().map_or(&[][..], |now| &now.regions);
            all.iter().map(|from| row(from, all)).collect_view()
        })
    };
    view! {
        <section aria-label="Links">
            <h2>"Links"</h2>
            <p class="hint">"Each row is where a link begins, each column where it leads. Changes that are missing there are sent again until they arrive."</p>
            <div class="table-scroll" tabindex="0" role="region" aria-label="Links as a table">
                <table class="table" id="links">
                    <thead>
                        <tr><th scope="col">"from / to"</th>{part(heads)}</tr>
                    </thead>
                    <tbody>{part(rows)}</tbody>
                </table>
            </div>
        </section>
    }
}

fn link_cell(from: &RegionState, to: &RegionState) -> AnyView {
    let Some(link) = from.links.iter().find(|link| link.to == to.name) else {
        return view! { <td class="faint">"itself"</td> }.into_any();
    };
    let is_down = |one: &&RegionState| one.condition == ObserverCondition::Down;
    let (glyph, word) = match [from, to].into_iter().find(is_down) {
        Some(down) => ("✕", format!("{} is down", down.name)),
        None => link_words(link),
    };
    let lacking = match link.lacking {
        0 => "nothing is missing there".to_owned(),
        missing => format!("{} missing there", counted(missing, "change")),
    };
    view! {
        <td>
            <span aria-hidden="true">{glyph}" "</span>
            {word}
            <span class="link-backlog">{lacking}</span>
        </td>
    }
    .into_any()
}

fn link_words(link: &LinkState) -> (&'static str, String) {
    match (link.is_cut, link.lost_percent) {
        (true, _) => ("✕", "cut".to_owned()),
        (false, 0) => ("●", format!("open, {}", duration(link.delay_ms))),
        (false, lost) => ("▲", format!("loses {lost} %, {}", duration(link.delay_ms))),
    }
}

/// The regions as a table.
#[component]
pub(super) fn RegionTable(cluster: Memo<Option<ClusterState>>) -> impl IntoView {
    let regions = regions_of(cluster);
    let rows = move || {
        regions.with(|regions| regions.iter().flat_map(|now| &now.regions).map(row).collect_view())
    };
    view! {
        <section>
            <h2>"Regions"</h2>
            <div class="table-scroll" tabindex="0" role="region" aria-label="Regions">
                <table class="table" id="regions">
                    <thead>
                        <tr>
                            <th scope="col">"site"</th>
                            <th scope="col">"region"</th>
                            <th scope="col">"state"</th>
                            <th scope="col" class="number">"changes"</th>
                            <th scope="col" class="number">"waiting for an earlier change"</th>
                            <th scope="col" class="number">"its clock"</th>
                        </tr>
                    </thead>
                    <tbody>{part(rows)}</tbody>
                </table>
            </div>
        </section>
    }
}

fn row(region: &RegionState) -> impl IntoView + use<> {
    let (tone, word) = condition(Some(region.condition));
    view! {
        <tr>
            <th scope="row">{region.name.clone()}</th>
            <td>{region.region}</td>
            <td><Badge tone=Signal::stored(tone) word=Signal::stored(word.to_owned()) /></td>
            <td class="number">{grouped(region.changes)}</td>
            <td class="number">{grouped(region.held_back)}</td>
            <td class="number">{clock(region.clock_off_ms)}</td>
        </tr>
    }
}
