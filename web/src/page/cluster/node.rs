//! The followed server, as it reports its own state.

use everview_protocol::session::{Condition, ConnectionState, NodeReport};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::model::format::{grouped, host, position};
use crate::reactive::part;

/// The connection to the server, its last event, and its views compared with those of the page.
#[component]
pub(crate) fn NodeCard(
    /// The connection to the server.
    #[prop(into)]
    connection: Signal<Option<ConnectionState>>,
    /// True to show the terms that operators compare between nodes too.
    #[prop(optional)]
    has_facts: bool,
) -> impl IntoView {
    let card = move || {
        connection.with(|connection| {
            let connection = connection.as_ref()?;
            Some(match &connection.node {
                Some(node) => view! {
                    <table class="table list"><tbody>{lines(connection, node)}</tbody></table>
                    {has_facts.then(|| facts(connection, node))}
                }
                .into_any(),
                None => {
                    view! { <p role="status">"Nothing heard from the server yet."</p> }.into_any()
                }
            })
        })
    };
    part(card)
}

fn lines(connection: &ConnectionState, node: &NodeReport) -> AnyView {
    let (tone, word) = match connection.condition {
        Condition::Live => (Tone::Ok, format!("Connected to {}", node.name)),
        Condition::Reconnecting if connection.progress.is_some() && connection.silent_s == 0 => {
            (Tone::Info, format!("{} sends its log", node.name))
        }
        _ => (Tone::Warn, format!("No connection to {}", node.name)),
    };
    let (check, compared, why) = match &connection.check {
        // The server has no views of a slice, so only the events can be compared.
        _ if connection.is_slice() && connection.condition == Condition::Live => {
            (Tone::Ok, "Slice is complete", "by the server's sum")
        }
        _ if connection.is_slice() => (Tone::Idle, "Slice is not compared", ""),
        Some(check) if check.is_equal() => {
            (Tone::Ok, "Views are right", "the same as on the server")
        }
        Some(_) => (Tone::Crit, "Views differ", "the server has other rows"),
        None if connection.absence.is_some() => (Tone::Idle, "Rows come from the node", ""),
        None => (Tone::Idle, "Views are not compared yet", ""),
    };
    let whose = if connection.is_slice() { "whole log: " } else { "" };
    view! {
        <tr>
            <th scope="row"><Badge tone=Signal::stored(tone) word=Signal::stored(word) /></th>
            <td class="number faint">{format!("{whose}event {}", grouped(node.head))}</td>
        </tr>
        <tr id="server-check">
            <th scope="row"><Badge tone=Signal::stored(check) word=Signal::stored(compared.to_owned()) /></th>
            <td class="number faint">{why}</td>
        </tr>
    }
    .into_any()
}

fn facts(connection: &ConnectionState, node: &NodeReport) -> AnyView {
    let address = ("Address", host(&connection.url).to_owned(), None);
    let views = [(
        "Views",
        format!("as of event {}", position(node.position)),
        Some(format!("Digest {}", node.digest)),
    )];
    let fact = |(name, value, title)| view! { <dt>{name}</dt><dd title=title>{value}</dd> };
    let views = views.into_iter().filter(|_| !connection.is_slice());
    let facts = [address].into_iter().chain(views);
    view! { <dl class="facts">{facts.map(fact).collect_view()}</dl> }.into_any()
}
