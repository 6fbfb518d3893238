//! A page for `seats.spec.ts`, whose projector differs from the node's for one guest and panics for another.

use everview::follow::Error;
use everview::leptos::{
    provide_follower, use_connection, use_dispatch, use_follower, use_rejected, use_rows,
};
use everview::prelude::{Aggregate as _, Projection};
use everview::{Command, Domain, Everview, Selection};
use leptos::prelude::*;
use seats::{Seat, SeatCommand};

fn main() -> Result<(), Error> {
    let book = |seat: &mut Seat, booked: Seat| {
        assert!(booked.guest.as_deref() != Some("panic"), "a bug in the projector");
        seat.guest = booked.guest.filter(|guest| guest != "unknown");
    };
    let domain = Domain::new()
        .register(Seat::decider())
        .project("seats", Projection::new().on("Booked", book));
    let theatre = Everview::follow("http://127.0.0.1:4350").domain(domain).start()?;
    mount_to_body(|| {
        provide_follower(theatre);
        view! { <Signals /> }
    });
    Ok(())
}

#[component]
fn Signals() -> impl IntoView {
    let theatre = use_follower();
    let connection = use_connection();
    let rejected = use_rejected();
    let seats = use_rows::<Seat, _>(|| Selection::new("seats"));
    let send = use_dispatch();
    let button = move |guest: &'static str| {
        let book = move |_| {
            drop(send.dispatch(Command::new(guest, &SeatCommand::Book { guest: guest.into() })));
        };
        view! { <button on:click=book>{guest}</button> }
    };
    let ask = move |_| drop(theatre.ask::<()>(|_| panic!("a bug in a question")));
    view! {
        {["ann", "panic"].map(button)}
        <button on:click=ask>"ask"</button>
        <p id="connection">{move || format!("{:?}", connection.get())}</p>
        <p id="rows">{move || format!("{:?}", seats.get())}</p>
        <p id="rejected">{move || format!("{:?}", rejected.get())}</p>
        <p id="result">{move || format!("{:?}", send.value().get())}</p>
    }
}
