//! The pantry in a page. Its log is in memory, unless the address ends with `?stored` or `?backend`.

mod backend;
mod stored;

use everview::leptos::{
    ForRows, provide_everview, use_connection, use_dispatch, use_rows, use_seek,
};
use everview::prelude::*;
use leptos::prelude::*;
use pantry::{Change, Stock};

fn main() -> Result<()> {
    match location().search().as_deref() {
        Ok("?stored") => return stored::main(),
        Ok("?backend") => return backend::main(),
        _ => {}
    }
    let mut pantry = Everview::in_memory();
    pantry.add_domain(pantry::domain())?;
    mount_to_body(|| {
        provide_everview(pantry);
        view! { <Shelves /> <Past /> }
    });
    Ok(())
}

#[component]
fn Shelves() -> impl IntoView {
    let stock = use_rows::<Stock, _>(Stock::select_all);
    let send = use_dispatch();
    let change = move |food: &str, jars| drop(send.dispatch(Command::new(food, &Change { jars })));
    let food = RwSignal::new(String::from("jam"));
    view! {
        <p>
            <input aria-label="Food" bind:value=food />
            <button on:click=move |_| change(&food.get(), 1)>"Add a jar"</button>
        </p>
        <ul>
            <ForRows rows=stock let:row>
                <li>
                    <span>{move || format!("{}: {}", row.read().food, row.read().jars)}</span>
                    <button on:click=move |_| change(&row.get().food, -1)>"Take"</button>
                </li>
            </ForRows>
        </ul>
        <p role="alert">{move || Some(send.value().get()?.err()?.to_string())}</p>
    }
}

#[component]
fn Past() -> impl IntoView {
    let (connection, seek) = (use_connection(), use_seek());
    let head = move || connection.read().head.get();
    let position = move || connection.read().position.get();
    let drag = move |event| seek(Position::new(event_target_value(&event).parse().unwrap_or(0)));
    view! { <label>"Go back" <input type="range" max=head prop:value=position on:input=drag /></label> }
}
