//! The dialog for opening events.

use leptos::prelude::*;
use web_sys::HtmlInputElement;

use crate::component::dialog::Dialog;
use crate::reactive::react;

/// Forms for a file, its URL, a server, and the simulated cluster.
#[component]
pub(crate) fn Opener(
    /// True while the dialog is open.
    is_open: RwSignal<bool>,
    /// Called with the files that the user chose.
    #[prop(into)]
    on_files: Callback<web_sys::FileList>,
    /// Called with true if files are to be sorted by time.
    #[prop(into)]
    on_sort: Callback<bool>,
    /// Called with true if files are to ask for their mapping even if their workspace has one.
    #[prop(into)]
    on_ask_mapping: Callback<bool>,
    /// Called with the URL of a file.
    #[prop(into)]
    on_url: Callback<String>,
    /// Called with the URL of a server.
    #[prop(into)]
    on_connect: Callback<String>,
    /// Called with the seed of the cluster to simulate.
    #[prop(into)]
    on_simulate: Callback<u64>,
) -> impl IntoView {
    let url = RwSignal::new(String::new());
    let server = RwSignal::new("http://127.0.0.1:4300".to_owned());
    let seed = RwSignal::new("42".to_owned());
    let asks_mapping = RwSignal::new(false);
    let set_asking = move |asks| {
        asks_mapping.set(asks);
        on_ask_mapping.run(asks);
    };
    // The choice holds for one opening.
    react(move || {
        if is_open.get() {
            set_asking(false);
        }
    });
    let picked = move |input: HtmlInputElement| {
        if let Some(files) = input.files().filter(|files| 0 < files.length()) {
            is_open.set(false);
            on_files.run(files);
        }
    };
    let open_url = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        if !url.get_untracked().trim().is_empty() {
            is_open.set(false);
            on_url.run(url.get_untracked().trim().to_owned());
        }
    };
    let connect = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        if !server.get_untracked().trim().is_empty() {
            is_open.set(false);
            on_connect.run(server.get_untracked().trim().to_owned());
        }
    };
    let simulate = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        if let Ok(seed) = seed.get_untracked().trim().parse::<u32>() {
            is_open.set(false);
            on_simulate.run(u64::from(seed));
        }
    };
    view! {
        <Dialog title="Open events" is_open on_close=move |()| is_open.set(false)>
            <div class="opener">
                <section>
                    <h3>"A file"</h3>
                    <p class="hint">
                        "NDJSON, a JSON array, CSV or an access log, gzipped or not. Several files become one log. They stay on this computer. You can also drop them anywhere on the page."
                    </p>
                    <label class="button button-strong file-button">
                        "Choose a file…"
                        <input
                            type="file"
                            multiple
                            class="visually-hidden"
                            id="file-input"
                            on:change:target=move |event| picked(event.target())
                        />
                    </label>
                    <label class="row"><input type="checkbox" checked on:change:target=move |event| on_sort.run(event.target().checked()) />"Sort by time"</label>
                    <label class="row">
                        <input
                            type="checkbox"
                            prop:checked=asks_mapping
                            on:change:target=move |event| set_asking(event.target().checked())
                        />
                        "Choose the fields again"
                    </label>
                </section>
                <form on:submit=open_url>
                    <h3>"An address"</h3>
                    <label for="open-url">"Address of a file"</label>
                    <div class="row">
                        <input id="open-url" type="text" inputmode="url" placeholder="https://…" bind:value=url />
                        <button type="submit" class="button">"Open"</button>
                    </div>
                </form>
                <form on:submit=connect>
                    <h3>"A server"</h3>
                    <p class="hint">
                        "A server started with “everview serve”. New events appear as they happen. If this page comes from another address, the server needs the option --allow-origin."
                    </p>
                    <label for="open-server">"Address of the server"</label>
                    <div class="row">
                        <input id="open-server" type="text" inputmode="url" bind:value=server />
                        <button type="submit" class="button">"Connect"</button>
                    </div>
                </form>
                <form on:submit=simulate>
                    <h3>"The simulation"</h3>
                    <p class="hint">
                        "Three nodes in three zones serve a made-up shop. Kill them, play scenarios, compare designs: nothing real is touched. The same seed gives the same history."
                    </p>
                    <label for="open-seed">"Seed"</label>
                    <div class="row">
                        <input id="open-seed" type="number" min="0" max="4294967295" bind:value=seed />
                        <button type="submit" class="button">"Simulate"</button>
                    </div>
                </form>
            </div>
        </Dialog>
    }
}
