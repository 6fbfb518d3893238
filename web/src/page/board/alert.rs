//! "Tell me when": publishes a view and a reaction that calls a webhook when a figure of a tile passes a limit.

use everview_protocol::board::{Reach, Threshold, TileAnswer, TileQuestion};
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::menu::choice;
use super::tile::Slot;
use crate::component::icon::Icon;
use crate::model::board::unit_of;
use crate::model::unit::{amount, read, signs};
use crate::reactive::part;
use crate::store::{NodeError, Store};

/// The reason why an alert was not set.
#[derive(Debug, thiserror::Error)]
enum AlertError {
    #[error("{}", .0.trim_end_matches('.'))]
    Tile(String),
    #[error("the log is being loaded; try again")]
    Loading,
    #[error("the definitions are JSON or come from a module; add the reaction there")]
    NotToml,
    #[error(transparent)]
    Node(#[from] NodeError),
}

/// Adds an alert to the server's definitions. Returns the name of its reaction.
async fn publish(store: Store, alert: TileAnswer, reason: &str) -> Result<String, AlertError> {
    let (name, toml) = match alert {
        TileAnswer::Alert { name, toml } => (name, toml),
        TileAnswer::Problem(problem) => return Err(AlertError::Tile(problem)),
        _ => return Err(AlertError::Loading),
    };
    let now = store.definitions_in_use().await?;
    if now.text.trim_start().starts_with('{') {
        return Err(AlertError::NotToml);
    }
    let text = format!("{}\n\n{toml}", now.text.trim_end());
    store.publish(&now, &text, reason).await?;
    Ok(name)
}

#[component]
pub(super) fn AlertForm(slot_of: Slot) -> impl IntoView {
    let (slot, store) = (slot_of, slot_of.desk.store());
    let (is_above, is_busy) = (RwSignal::new(true), RwSignal::new(false));
    let (limit, address) = (RwSignal::new(String::new()), RwSignal::new(String::new()));
    let outcome = RwSignal::new(String::new());
    let watched = move || match slot.tile.with(|tile| tile.reach) {
        Reach::Total => "It watches the totals of this tile.",
        _ if is_above.get() => "It watches each period of this tile, from the present one on.",
        _ => "It looks at each period of this tile when that ends.",
    };
    let sides = ["is above", "is below"];
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        let unit = slot.tile.with_untracked(unit_of);
        let Some(number) = read(&limit.get_untracked(), unit) else {
            return outcome.set("Expected a number such as 1,250.50 as the limit.".to_owned());
        };
        let mut threshold = Threshold::default();
        threshold.is_above = is_above.get_untracked();
        threshold.limit = number.to_string();
        threshold.url = address.get_untracked().trim().into();
        let shown = amount(number.to_string().parse().unwrap_or_default(), unit);
        let reason = format!(
            "Tell when {} {} {shown}",
            slot.title.get_untracked(),
            sides[usize::from(!threshold.is_above)]
        );
        is_busy.set(true);
        let mut range = untrack(|| slot.desk.range());
        range.clock_ms = untrack(|| slot.desk.clock_ms());
        let question = TileQuestion::Alert { tile: slot.tile.get_untracked(), range, threshold };
        store.ask_tiles(
            &question,
            Box::new(move |alert| {
                spawn_local(async move {
                    outcome.try_set(match publish(store, alert, &reason).await {
                Ok(name) => format!(
                    "Published as the reaction {name}. To end it, remove it from the definitions."
                ),
                Err(problem) => format!("No alert was set: {problem}."),
            });
                    is_busy.try_set(false);
                });
            }),
        );
    };
    let sign = move || slot.tile.with(|tile| signs(unit_of(tile)));
    view! {
        <details class="tile-alert">
            <summary>{Icon::Bell.draw()}"Tell me when…"</summary>
            <form on:submit=submit>
                <p>{Signal::derive(watched)}</p>
                {part(move || choice("When it", sides.map(String::from).into(), usize::from(!is_above.get()), Box::new(move |index| is_above.set(index == 0))))}
                <label class="field">
                    <span>"Limit"</span>
                    <input required inputmode="decimal" placeholder=Signal::derive(move || format!("{}100{}", sign().0, sign().1)) on:input=move |event| limit.set(event_target_value(&event)) />
                </label>
                <label class="field">
                    <span>"Webhook"</span>
                    <input required type="url" placeholder="https://…" on:input=move |event| address.set(event_target_value(&event)) />
                </label>
                <button type="submit" class="button" disabled=Signal::derive(move || is_busy.get())>"Set alert"</button>
                <p role="status">{Signal::derive(move || outcome.get())}</p>
            </form>
        </details>
    }
}
