//! The same page, with its events in an ordinary HTTP backend.

use everview::Backend;
use everview::follow::{BackendError, EventPage, PushOutcome};
use everview::leptos::provide_follower;
use everview::prelude::*;
use gloo_net::http::Request;
use leptos::prelude::*;

use crate::{Past, Shelves};

struct Api;

impl Backend for Api {
    async fn pull(&self, after: Option<&str>) -> Result<EventPage, BackendError> {
        let url = format!("/api/events?{}", after.unwrap_or("0"));
        Ok(Request::get(&url).send().await?.json().await?)
    }

    async fn push(&self, command: &Command) -> Result<PushOutcome, BackendError> {
        let response = Request::post("/api/commands").json(command)?.send().await?;
        match response.status() {
            200 => Ok(response.json().await?),
            // No repeat can mend these, and the command would block all later ones.
            400 | 413 | 422 => Ok(PushOutcome::Rejected(response.text().await?)),
            status => Err(format!("HTTP {status}").into()),
        }
    }
}

pub(crate) fn main() -> Result<()> {
    let follow = Everview::follow_backend("pantry", Api).keep("ada");
    let pantry = follow.domain(pantry::domain()).start()?;
    mount_to_body(|| {
        provide_follower(pantry);
        view! { <Shelves /> <Past /> }
    });
    Ok(())
}
