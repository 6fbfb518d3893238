//! Notices about the open events, such as guesses. Refused records are listed elsewhere.

use everview_protocol::session::{Noticed, Reply, Request};
use leptos::prelude::*;

use crate::component::badge::{Badge, Tone};
use crate::component::dialog::Dialog;
use crate::model::format::counted;
use crate::reactive::{When, part, react};
use crate::store::Store;

/// A button with the number of notices. It opens their list, where the events can be sorted by
/// time.
#[component]
pub(crate) fn NoticedButton() -> impl IntoView {
    let store = expect_context::<Store>();
    let is_open = RwSignal::new(false);
    let noticed = RwSignal::new(Noticed::default());
    // A simulated cluster has no notices, and those of a file are known once it is read.
    let read = Memo::new(move |_| {
        let is_read = store.file().progress.with(Option::is_none) && !store.is_simulation();
        let session = store.session.get().filter(|_| is_read)?;
        // The log of a server keeps growing, and the check may read all of it.
        let length =
            if session.source.goes_on() { session.head.next_power_of_two() } else { session.head };
        Some((session.generation, length))
    });
    react(move || match read.get() {
        None => noticed.set(Noticed::default()),
        Some(_) => store.ask(Request::Noticed, move |reply| {
            if let Reply::Noticed(found) = reply {
                noticed.set(found);
            }
        }),
    });
    let count = Memo::new(move |_| {
        noticed.with(|found| found.notices.len() + usize::from(found.out_of_order.is_some()))
    });
    let words = move || {
        let others = noticed.with(|found| found.notices.len()) as u64;
        match (noticed.with(|found| found.out_of_order.is_some()), others) {
            (false, _) => counted(others, "notice"),
            (true, 0) => "The times run backwards".to_owned(),
            (true, _) => format!("The times run backwards, and {}", counted(others, "notice")),
        }
    };
    let sort = move |_| {
        is_open.set(false);
        store.ask(Request::OrderByTime, move |reply| {
            if let Reply::Impossible(reason) = reply {
                store.notice.set(Some(format!("The events could not be sorted: {reason}.")));
            }
        });
    };
    let order = move || {
        noticed.with(|found| found.out_of_order.clone()).map(|order| {
            view! {
                <p>{order}"."</p>
                <When is_true=move || !store.is_server() && !store.is_page()>
                    <button type="button" class="button" on:click=sort>"Sort by time"</button>
                </When>
            }
        })
    };
    let rows = move || {
        let sentences = noticed.with(|found| found.notices.clone());
        sentences.into_iter().map(|notice| view! { <li>{notice}</li> }).collect_view()
    };
    view! {
        <When is_true=move || 0 < count.get()>
            <button type="button" class="button" on:click=move |_| is_open.set(true)>
                <Badge
                    tone=Signal::stored(Tone::Warn)
                    word=Signal::derive(words)
                />
            </button>
        </When>
        <Dialog title="Notices" is_open on_close=move |()| is_open.set(false)>
            {part(order)}
            <ul>{part(rows)}</ul>
        </Dialog>
    }
}
