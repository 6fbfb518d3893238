//! The theatre's page. A booking shows at once, and the node has the last word.

use everview::follow::{Error, Status};
use everview::leptos::{
    ForRows, provide_follower, use_connection, use_dispatch, use_follower, use_pending,
    use_rejected, use_rows, use_seek,
};
use everview::prelude::*;
use leptos::prelude::*;
use seats::{SeatCommand, SeatRow};

#[derive(Deserialize, ViewRow)]
#[view(name = "guests")]
struct Guest {
    #[key]
    guest: String,
    seats: u32,
}

fn main() -> Result<(), Error> {
    let theatre = Everview::follow("http://127.0.0.1:4350").domain(seats::domain()).start()?;
    if cfg!(debug_assertions) {
        theatre.inspect("http://127.0.0.1:4350");
    }
    mount_to_body(|| {
        provide_follower(theatre);
        view! { <h1>"Seats"</h1> <StatusLine /> <Hall /> <Past /> <Guests /> <Unsaved /> }
    });
    Ok(())
}

#[component]
fn StatusLine() -> impl IntoView {
    let connection = use_connection();
    let words = move || match (connection.read().status, connection.read().pending) {
        (Status::Closed, _) => "Disconnected".into(),
        _ if connection.read().outdated.is_some() => "Outdated".into(),
        _ if connection.read().position < connection.read().head => "In the past".into(),
        (Status::Live, 0) => "Live".into(),
        (Status::Live, _) => "Saving…".into(),
        (_, 0) => "Connecting…".into(),
        (_, pending) => format!("Connecting… Not saved yet: {pending}"),
    };
    view! { <p role="status">{words}</p> <small>{move || connection.get().problem}</small> }
}

#[component]
fn Hall() -> impl IntoView {
    let name = RwSignal::new(String::new());
    let send = use_dispatch();
    let button = move |seat: &'static str| {
        let found = use_rows::<SeatRow, _>(move || SeatRow::select(seat));
        let holder = move || found.read().rows.first().and_then(|row| row.guest.clone());
        let is_mine = move || holder() == Some(name.get());
        let toggle = move |_| {
            let guest = name.get();
            let command = if is_mine() {
                SeatCommand::Release { guest }
            } else {
                SeatCommand::Book { guest }
            };
            send.dispatch(Command::new(seat, &command));
        };
        view! {
            <button
                class:mine=is_mine
                class:taken=move || holder().is_some()
                disabled=move || found.read().is_loading
                on:click=toggle
            >
                {seat} " " {holder}
            </button>
        }
    };
    view! {
        <label>"Your name" <input bind:value=name /></label>
        <div class="hall">{["A1", "A2", "A3", "A4", "B1", "B2", "B3", "B4"].map(button)}</div>
        <p role="alert">{move || Some(send.value().get()?.err()?.to_string())}</p>
    }
}

#[component]
fn Past() -> impl IntoView {
    let (connection, seek) = (use_connection(), use_seek());
    let drag = move |event| seek(Position::new(event_target_value(&event).parse().unwrap_or(0)));
    let head = move || connection.read().head.get();
    let position = move || connection.read().position.get();
    view! { <label>"Go back" <input type="range" max=head prop:value=position on:input=drag /></label> }
}

#[component]
fn Guests() -> impl IntoView {
    let guests = use_rows::<Guest, _>(|| Guest::select_all().order("seats DESC, guest"));
    let theatre = StoredValue::new_local(use_follower());
    let connection = use_connection();
    let digest = move || {
        connection.track();
        theatre.read_value().ask(|engine| engine.digest().to_string()).ok()
    };
    view! {
        <ul>
            <ForRows rows=guests let:row>
                <li>{move || format!("{}: {}", row.read().guest, row.read().seats)}</li>
            </ForRows>
        </ul>
        <small>"Digest of all views: " <code>{digest}</code></small>
    }
}

/// Lists the commands that wait for the node, and the rejected ones that no component could show.
#[component]
fn Unsaved() -> impl IntoView {
    let theatre = StoredValue::new_local(use_follower());
    let pending = use_pending();
    let rejected = use_rejected();
    let name = |command: &Command| format!("{} {}", command.command_type, command.stream);
    view! {
        <For each=move || pending.get() key=|it| it.key.clone() let:it>
            <p class="unsaved">
                <span>{name(&it.command)} " is not saved yet."</span>
                <button on:click=move |_| drop(theatre.get_value().withdraw(&it.key))>"Withdraw"</button>
            </p>
        </For>
        <For each=move || rejected.get() key=|it| it.key.clone() let:it>
            <p class="unsaved">
                <span>{name(&it.command)} " has failed: " {it.reason}</span>
                <button on:click=move |_| drop(theatre.get_value().dismiss(&it.key))>"Dismiss"</button>
            </p>
        </For>
    }
}
