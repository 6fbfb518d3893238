//! The tests of a session, and their helpers.

use everview_protocol::session::{
    Reply, Request, Sort, Update, ViewPage, ViewQuery, WorkerMessage,
};

mod browsing;
mod budget;
mod building;
mod capsule;
mod defining;
mod encodings;
mod followed;
mod futures;
mod kept;
mod link;
mod opening;
mod page;
mod regions;
mod replay;
mod several_files;
mod shop_file;
mod simulation;
mod snapshot;
mod travel;

use super::session::Session;
use shop_file::{opened, shop_opener};

/// Returns a file with events of orders, each of which is placed and gets an item.
fn orders(events: u32) -> String {
    let lines: Vec<String> = (0..events).map(order_event).collect();
    lines.join("\n")
}

fn order_event(number: u32) -> String {
    let order = number / 2;
    let second = number % 60;
    let (name, data) = if number.is_multiple_of(2) {
        ("OrderPlaced", format!(r#"{{"customer":"c{}","region":"north"}}"#, order % 3))
    } else {
        ("ItemAdded", r#"{"sku":"tea","quantity":2,"price_cents":450}"#.to_owned())
    };
    format!(
        r#"{{"specversion":"1.0","id":"{number}","source":"/t","type":"{name}","subject":"o{order}","time":"2026-01-01T00:00:{second:02}Z","data":{data}}}"#
    )
}

fn reply(session: &mut Session, request: Request) -> Reply {
    session.handle(7, request);
    let told = session.drain();
    let mut replies = told.into_iter().filter_map(|told| match told {
        WorkerMessage::Reply { id: 7, reply } => Some(reply),
        _ => None,
    });
    replies.next_back().expect("every request is answered")
}

fn page(session: &mut Session, view: &str, sort: Option<Sort>, filter: &str) -> ViewPage {
    let query =
        ViewQuery { view: view.into(), sort, filter: filter.into(), first: 0, count: 1_000 };
    match reply(session, Request::View(query)) {
        Reply::View(Some(page)) => page,
        other => panic!("expected rows, found {other:?}"),
    }
}

/// Returns a session in which nothing is open. Each of its time slices has 20 steps.
fn empty() -> Session {
    Session::new(|| {
        let mut steps = 0..20;
        Box::new(move || steps.next().is_none())
    })
}

fn simulated(seed: u64) -> Session {
    let mut session = empty();
    session.simulate(seed);
    session
}

fn file(bytes: &str) -> Session {
    let mut session = simulated(1);
    session
        .open(opened("orders.ndjson", bytes.as_bytes()).unwrap_or_else(|error| panic!("{error}")));
    session.drain();
    session
}

/// Returns the last state of the cluster that was sent.
fn cluster(session: &mut Session) -> everview_protocol::session::ClusterState {
    session.advance(100);
    let mut states = session.drain().into_iter().filter_map(|told| match told {
        WorkerMessage::Update(Update::Cluster(state)) => Some(state),
        _ => None,
    });
    *states.next_back().expect("a simulation tells of its cluster with every step")
}
