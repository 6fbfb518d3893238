//! "Tell me when": publishes a view and a reaction that calls a webhook when a figure of a tile passes a limit.
//! The tile shows its alerts, and ends one by publishing the definitions without it.

use std::time::Duration;

use everview_protocol::board::{
    BoardSpec, Reach, Threshold, TileAlert, TileAnswer, TileQuestion, TileSpec,
};
use gloo::timers::future::sleep;
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::menu::choice;
use super::tile::Slot;
use crate::component::icon::Icon;
use crate::model::board::alert::{limit_text, without_alert};
use crate::model::unit::{amount, read};
use crate::reactive::part;
use crate::store::{NodeError, Store};

/// The maximum number of attempts to discard the work of an ended alert, and the time between two.
const MAX_DISCARDS: usize = 20;
const DISCARD_BACKOFF: Duration = Duration::from_millis(500);

/// The reason why an alert was not set or ended.
#[derive(Debug, thiserror::Error)]
enum AlertError {
    #[error("{}", .0.trim_end_matches('.'))]
    Tile(String),
    #[error("the log is being loaded; try again")]
    Loading,
    #[error("the definitions are JSON or come from a module; add the reaction there")]
    NotToml,
    #[error("expected `[views.{0}]` in the definitions; remove its view and its reaction there")]
    NotFound(String),
    #[error(transparent)]
    Node(#[from] NodeError),
}

/// Adds an alert to the server's definitions.
async fn publish(store: Store, alert: TileAnswer, reason: &str) -> Result<(), AlertError> {
    let toml = match alert {
        TileAnswer::Alert { toml, .. } => toml,
        TileAnswer::Problem(problem) => return Err(AlertError::Tile(problem)),
        _ => return Err(AlertError::Loading),
    };
    let now = store.definitions_in_use().await?;
    if now.text.trim_start().starts_with('{') {
        return Err(AlertError::NotToml);
    }
    let text = format!("{}\n\n{toml}", now.text.trim_end());
    store.publish(&now, &text, reason).await?;
    Ok(())
}

/// Saves a board that is only proposed. A proposal changes with the log, and could lose the tile of an alert.
fn save_proposal(store: Store, boards: Vec<BoardSpec>) {
    if store.boards().all.with_untracked(|all| all.as_ref().is_some_and(Vec::is_empty)) {
        store.change_boards(boards);
    }
}

/// Removes an alert from the server's definitions.
async fn end(store: Store, name: &str, reason: &str) -> Result<(), AlertError> {
    let now = store.definitions_in_use().await?;
    let text = without_alert(&now.text, name).ok_or_else(|| AlertError::NotFound(name.into()))?;
    store.publish(&now, &text, reason).await?;
    // Calls that wait for the end of a period would stay as a problem of the node. They can be discarded only once
    // the new definitions are in use. If that fails, the alert has ended all the same, and the node says what is left.
    let path = format!("/reactions/discard?reaction={}", js_sys::encode_uri_component(name));
    for _ in 0..MAX_DISCARDS {
        let is_listed =
            store.get("/reactions").await.is_ok_and(|it| it.text.contains(&format!("\"{name}\"")));
        if !is_listed || store.call("POST", &path, &[], None).await.is_err() {
            break;
        }
        sleep(DISCARD_BACKOFF).await;
    }
    Ok(())
}

/// The alerts of a tile. An operator can end them.
#[component]
pub(super) fn TileAlerts(slot_of: Slot) -> impl IntoView {
    let slot = slot_of;
    let store = slot.board_state.store();
    // Only a node calls webhooks; a capsule merely has the views.
    let alerts = Memo::new(move |_| {
        slot.content.get().filter(|_| store.is_server()).map_or_default(|it| it.reading.alerts)
    });
    let ending = RwSignal::new(None::<String>);
    let line = move |alert: TileAlert| {
        let limit = limit_text(&alert, slot.tile.with(TileSpec::shown_unit));
        let reason = format!("End the alert on {} {limit}", slot.title.get());
        let is_ending = ending.get().as_ref() == Some(&alert.name);
        let press = move |_| {
            let name = alert.name.clone();
            let reason = reason.clone();
            ending.set(Some(name.clone()));
            spawn_local(async move {
                if let Err(error) = end(store, &name, &reason).await {
                    store.notice.set(Some(format!("The alert was not ended: {error}.")));
                    ending.try_set(None);
                }
            });
        };
        let button = store.may_operate().then(|| view! { <button type="button" class="link" disabled=is_ending on:click=press>"End alert"</button> });
        view! { <p class="tile-watch">{Icon::Bell.draw()}<span>{format!("Alert {limit}")}</span>{button}</p> }
    };
    part(move || alerts.get().into_iter().map(line).collect_view())
}

#[component]
pub(super) fn AlertForm(slot_of: Slot) -> impl IntoView {
    let slot = slot_of;
    let store = slot_of.board_state.store();
    let is_above = RwSignal::new(true);
    let is_busy = RwSignal::new(false);
    let limit = RwSignal::new(String::new());
    let address = RwSignal::new(String::new());
    let outcome = RwSignal::new(String::new());
    let watched = move || match slot.tile.with(|tile| tile.reach) {
        Reach::Total => "It watches the totals of this tile.",
        _ if is_above.get() => "It watches each period of this tile, from the present one on.",
        _ => "It looks at each period of this tile when that ends.",
    };
    let unaffected = move || {
        let is_narrowed =
            slot.board_state.choice.with(|it| it.span().is_some() || !it.filters.is_empty());
        if is_narrowed { " Your range and filters do not apply to it." } else { "" }
    };
    let sides = ["is above", "is below"];
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        let unit = slot.tile.with_untracked(TileSpec::shown_unit);
        let Some(number) = read(&limit.get_untracked(), unit) else {
            return outcome.set("Expected a number such as 1,250.50 as the limit.".to_owned());
        };
        let mut threshold = Threshold::default();
        threshold.is_above = is_above.get_untracked();
        threshold.limit = number.to_string();
        threshold.url = address.get_untracked().trim().into();
        threshold.title = slot.title.get_untracked();
        let shown = amount(number.to_string().parse().unwrap_or_default(), unit);
        let reason = format!(
            "Tell when {} {} {shown}",
            slot.title.get_untracked(),
            sides[usize::from(!threshold.is_above)]
        );
        is_busy.set(true);
        let shown_boards = slot.board_state.boards.get_untracked();
        let mut range = untrack(|| slot.board_state.range());
        range.clock_ms = untrack(|| slot.board_state.clock_ms());
        let question = TileQuestion::Alert { tile: slot.tile.get_untracked(), range, threshold };
        store.ask_tiles(
            &question,
            Box::new(move |alert| {
                spawn_local(async move {
                    outcome.try_set(match publish(store, alert, &reason).await {
                        Ok(()) => {
                            save_proposal(store, shown_boards);
                            "The alert is set.".to_owned()
                        }
                        Err(problem) => format!("No alert was set: {problem}."),
                    });
                    is_busy.try_set(false);
                });
            }),
        );
    };
    let sign = move || slot.tile.with(|tile| tile.shown_unit().signs());
    view! {
        <details class="tile-alert">
            <summary>{Icon::Bell.draw()}"Tell me when…"</summary>
            <form on:submit=submit>
                <p>{Signal::derive(watched)}{Signal::derive(unaffected)}</p>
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
