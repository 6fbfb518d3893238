//! A page for `seats-backend.spec.ts`, which follows an ordinary HTTP backend through its faults.

use everview::follow::{Backend, BackendError, Error, EventPage, PushOutcome};
use everview::leptos::{
    provide_follower, use_connection, use_dispatch, use_follower, use_pending, use_rejected,
    use_rows,
};
use everview::{Command, Everview, Position, Selection};
use futures_util::StreamExt as _;
use gloo_net::eventsource::futures::EventSource;
use gloo_net::http::Request;
use leptos::prelude::*;
use seats::SeatCommand;
use serde::Deserialize;

struct Api;

impl Backend for Api {
    async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
        let request = Request::get("/api/events").query([("after", after.unwrap_or("0"))]);
        Ok(EventPage::from_json(&request.send().await?.text().await?)?)
    }

    async fn push(&self, command: &Command) -> Result<PushOutcome, BackendError> {
        let request = Request::post(&format!("/api/{}", command.command_type))
            .query([("stream", &command.stream)])
            .header("idempotency-key", command.idempotency_key.as_deref().unwrap_or_default());
        let response = request.body(&command.data)?.send().await?;
        match response.status() {
            204 => Ok(PushOutcome::Accepted),
            409 => Ok(PushOutcome::Rejected(response.text().await?)),
            status => Err(format!("status {status}").into()),
        }
    }

    async fn listen(&self, changed: &dyn Fn(), _after: Option<&str>) {
        let Ok(mut feed) = EventSource::new("/api/feed") else { return };
        let Ok(mut messages) = feed.subscribe("message") else { return };
        while let Some(Ok(_)) = messages.next().await {
            changed();
        }
    }
}

#[derive(Deserialize)]
struct Booking {
    subject: String,
    times: u32,
}

fn main() -> Result<(), Error> {
    let follow = Everview::follow_backend("seats", Api);
    let theatre = follow.domain(seats::domain()).start()?;
    mount_to_body(|| {
        provide_follower(theatre);
        let is_open = RwSignal::new(true);
        view! {
            <Signals />
            <Show when=move || is_open.get()><Dialog /></Show>
            <button on:click=move |_| is_open.set(false)>"close"</button>
        }
    });
    Ok(())
}

#[component]
fn Dialog() -> impl IntoView {
    let send = use_dispatch();
    let command = Command::new("A1", &SeatCommand::Book { guest: "cy".into() });
    view! { <button on:click=move |_| drop(send.dispatch(command.clone()))>"dialog"</button> }
}

#[component]
fn Signals() -> impl IntoView {
    let theatre = use_follower();
    let connection = use_connection();
    let pending = use_pending();
    let rejected = use_rejected();
    let bookings = use_rows::<Booking, _>(|| Selection::new("bookings").order("subject"));
    let send = use_dispatch();
    let button = move |seat: &'static str| {
        let command = Command::new(seat, &SeatCommand::Book { guest: "ann".into() });
        view! { <button on:click=move |_| drop(send.dispatch(command.clone()))>{seat}</button> }
    };
    let rows = move || {
        let rows = bookings.get().rows;
        rows.iter().map(|row| format!("{} {};", row.subject, row.times)).collect_view()
    };
    view! {
        {["A1", "A2", "A3", "A4"].map(button)}
        <button on:click=move |_| drop(theatre.seek(Position::new(1)))>"back"</button>
        <p id="status">{move || format!("{:?} {}", connection.read().status, pending.read().len())}</p>
        <p id="kept">{move || pending.read().iter().filter(|it| it.is_kept).count()}</p>
        <p id="problem">{move || connection.get().problem}</p>
        <p id="rows">{rows}</p>
        <p id="rejected">{move || rejected.get().into_iter().map(|it| it.reason).collect_view()}</p>
        <p id="result">{move || format!("{:?}", send.value().get())}</p>
    }
}
