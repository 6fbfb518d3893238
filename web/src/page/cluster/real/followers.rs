//! The clients that are connected, on which node, and how far behind they are.

use everview_sync::wire::{FollowerStatus, FollowersReport, StatusReport};
use leptos::prelude::*;

use super::link;
use crate::component::badge::Tone;
use crate::component::health::mark;
use crate::component::sentence::sentence;
use crate::model::format::grouped;
use crate::model::health::{is_behind, lag_text};
use crate::model::nodes::affected;
use crate::model::route::ClusterSection;
use crate::reactive::part;
use crate::store::{Login, Store};

/// The rows beside the other parts of the page.
const FEW: usize = 6;

const POLL_INTERVAL_MS: u32 = 1_000;

/// The first followers with a link to all, or all of them under a sentence.
#[component]
pub(super) fn Followers(status: Memo<StatusReport>, is_whole: bool) -> impl IntoView {
    let store = expect_context::<Store>();
    let report = store.report::<FollowersReport>(
        "/status/followers",
        POLL_INTERVAL_MS,
        Signal::stored(true),
    );
    let head = move || {
        if is_whole {
            let words = status.with(|status| report.with(|report| affected(status, report)));
            return view! { <p class="answer" id="affected">{sentence(words)}</p> }.into_any();
        }
        let all = format!("All {}", grouped(report.with(|report| report.total)));
        view! {
            <div class="call-cap">
                <h2>"Who is connected"</h2>
                <small>"furthest behind first"</small>
                <a href=link(store, ClusterSection::Followers)>{all}</a>
            </div>
        }
        .into_any()
    };
    let rows = move || {
        let login = store.login.get();
        let is_alone = status.with(|status| status.store.is_none());
        let most = if is_whole { usize::MAX } else { FEW };
        report.with(|it| {
            it.followers.iter().take(most).map(|it| row(it, &login, is_alone)).collect_view()
        })
    };
    let hint = move || {
        let (listed, total) = report.with(|report| {
            (report.followers.iter().filter(|it| it.node.is_some()).count() as u64, report.total)
        });
        let names = match store.login.get() {
            Login::NotNeeded => "Followers have names only on a node that asks for keys. ",
            _ if !store.may_operate() => "Only operators see names. ",
            _ => "",
        };
        let part = (listed < total)
            .then(|| format!("The {} furthest behind are listed. ", grouped(listed)));
        format!(
            "{}{names}The lag is the age of the first event that the node has not sent yet. A follower of \
             a lost node is recognised by its login, its program and what it reads.",
            part.unwrap_or_default()
        )
    };
    view! {
        <section class="call-followers" class:call-whole=is_whole aria-label="Who is connected">
            {part(head)}
            <table class="table" id="followers">
                <thead>
                    <tr>
                        <th scope="col">"Who"</th>
                        <th scope="col">"Reads"</th>
                        <th scope="col">"Groups"</th>
                        <th scope="col">"Node"</th>
                        <th scope="col" class="number">"Lag"</th>
                        <th scope="col">"Client"</th>
                    </tr>
                </thead>
                <tbody>{part(rows)}</tbody>
            </table>
            {is_whole.then(|| view! { <p class="hint">{Signal::derive(hint)}</p> })}
        </section>
    }
}

fn row(follower: &FollowerStatus, login: &Login, is_alone: bool) -> AnyView {
    let FollowerStatus { name, groups, reads, client, node, from, lag, .. } = follower.clone();
    let is_own = matches!(login, Login::As { name: own, .. } if Some(own) == name.as_ref());
    let (sign, behind) = match node {
        None => (Some(Tone::Crit), "not back".into()),
        Some(_) => (is_behind(lag).then_some(Tone::Warn), lag_text(lag)),
    };
    let place = match (node, from) {
        _ if is_alone => "this one".into(),
        (Some(node), Some(from)) => format!("{from} → {node}"),
        (None, Some(from)) => format!("was {from}"),
        (node, None) => node.unwrap_or_default(),
    };
    let or_dash = |text: String| if text.is_empty() { "–".into() } else { text };
    let unnamed = if *login == Login::NotNeeded { "no login" } else { "hidden" };
    let is_unnamed = name.is_none();
    view! {
        <tr>
            <th scope="row" class:faint=is_unnamed>
                {name.unwrap_or_else(|| unnamed.into())}
                <span class="faint">{is_own.then_some(" (you)")}</span>
            </th>
            <td>{reads}</td>
            <td class="faint">{or_dash(groups.join(", "))}</td>
            <td>{place}</td>
            <td class="number" class:call-urgent=sign.is_some()>{sign.map(mark)}{behind}</td>
            <td class="faint">{or_dash(client)}</td>
        </tr>
    }
    .into_any()
}
