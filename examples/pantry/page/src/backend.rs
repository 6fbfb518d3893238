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
        let request = Request::get("/api/events").query([("after", after.unwrap_or("0"))]);
        Ok(EventPage::from_json(&request.send().await?.text().await?)?)
    }

    async fn push(&self, command: &Command) -> Result<PushOutcome, BackendError> {
        let request = Request::post("/api/changes")
            .query([("food", &command.stream)])
            .header("idempotency-key", command.idempotency_key.as_deref().unwrap_or_default());
        let response = request.body(&command.data)?.send().await?;
        match response.status() {
            204 => Ok(PushOutcome::Accepted),
            400 | 409 | 413 | 422 => Ok(PushOutcome::Rejected(response.text().await?)),
            status => Err(format!("status {status}").into()),
        }
    }
}

pub(crate) fn main() -> Result<()> {
    let pantry = Everview::follow_backend("pantry", Api).domain(pantry::domain()).start()?;
    mount_to_body(|| {
        provide_follower(pantry);
        view! { <Shelves /> <Past /> }
    });
    Ok(())
}
