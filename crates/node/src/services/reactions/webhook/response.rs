//! The response of a receiver, without any secret that it repeats.

use std::time::{Duration, SystemTime};

use everview_core::json::Json;
use reqwest::StatusCode;
use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};

use super::{NamedSecrets, decoding};
use crate::platform::http_client;
use crate::services::reactions::ledger::shortened;

pub(in crate::services::reactions) const MAX_BODY_KIB: usize = 256;

/// The longest wait for a body that no command needs.
const BODY_TIMEOUT: Duration = Duration::from_millis(250);

/// The longest pause that a receiver can ask for.
pub(in crate::services::reactions) const MAX_RETRY_AFTER: Duration = Duration::from_hours(24);

/// Why there is no response, or no body of it.
#[derive(Debug, Clone, thiserror::Error)]
pub(in crate::services::reactions) enum NoResponse {
    #[error("the receiver did not answer in time")]
    Timeout,
    /// No connection was made, so nothing was sent.
    #[error("the receiver was not reached: {0}")]
    NotReached(String),
    #[error("the connection to the receiver ended without a response: {0}")]
    Lost(String),
    #[error("expected a response of at most {MAX_BODY_KIB} KiB, found a longer one")]
    TooLong,
    #[error("the response of the receiver has broken off: {0}")]
    Broken(String),
    #[error("the response of the receiver cannot be read: {0}")]
    Unreadable(String),
}

impl From<reqwest::Error> for NoResponse {
    fn from(error: reqwest::Error) -> Self {
        if error.is_connect() || error.is_builder() {
            Self::NotReached(http_client::reason(&error))
        } else if error.is_timeout() {
            Self::Timeout
        } else {
            Self::Lost(http_client::reason(&error))
        }
    }
}

#[derive(Debug)]
pub(in crate::services::reactions) struct WebhookResponse {
    pub(in crate::services::reactions) status: StatusCode,
    /// The milliseconds of `Retry-After`.
    pub(in crate::services::reactions) retry_after: Option<i64>,
    /// Its JSON, or else its text as a JSON string; `null` if it is empty.
    pub(in crate::services::reactions) body: Result<String, NoResponse>,
}

impl WebhookResponse {
    pub(in crate::services::reactions) async fn read(
        mut response: reqwest::Response,
        secrets: &NamedSecrets,
        needs_body: bool,
    ) -> Self {
        let body = read_body(&mut response);
        let body = if needs_body {
            body.await
        } else {
            tokio::time::timeout(BODY_TIMEOUT, body).await.unwrap_or(Err(NoResponse::Timeout))
        };
        Self {
            status: response.status(),
            retry_after: retry_after(response.headers()),
            body: body.map(|body| secrets.redact(Json::parse(&body).unwrap_or(Json::NULL))),
        }
    }

    /// Returns true if the status says that the receiver has not acted. With 303 it points to its
    /// result, as some do with 302, and with 409 it may be at work on an earlier attempt.
    pub(in crate::services::reactions) const fn is_refusal(&self) -> bool {
        match self.status.as_u16() {
            302 | 303 | 408 | 409 | 499 => false,
            503 => self.retry_after.is_some(),
            status => matches!(status, 300..500),
        }
    }

    /// Returns the status, for an operator.
    pub(in crate::services::reactions) fn summary(&self) -> String {
        let hint = if self.status.is_redirection() { ", and no redirect is followed" } else { "" };
        format!("the receiver answered {}{hint}", self.status)
    }

    /// Returns the status and the body, for an operator.
    pub(in crate::services::reactions) fn reason(&self) -> String {
        let json = self.body.as_ref().ok().and_then(|body| Json::parse(body).ok());
        let body = json.filter(|json| !json.is_null()).map_or_else(String::new, |json| {
            let text = json.as_str().unwrap_or(json.text().into());
            format!(": {}", text.split_whitespace().collect::<Vec<_>>().join(" "))
        });
        shortened(&(self.summary() + &body))
    }
}

async fn read_body(response: &mut reqwest::Response) -> Result<String, NoResponse> {
    let mut bytes = Vec::new();
    while let Some(chunk) =
        response.chunk().await.map_err(|it| NoResponse::Broken(http_client::reason(&it)))?
    {
        bytes.extend(chunk);
        if MAX_BODY_KIB << 10 < bytes.len() {
            return Err(NoResponse::TooLong);
        }
    }
    decoding::to_json(bytes, response.headers())
}

/// Reads seconds or a date. A date counts from that of the response, since the clocks may differ.
pub(super) fn retry_after(headers: &HeaderMap) -> Option<i64> {
    let text = |name| headers.get(name)?.to_str().ok();
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    let delay = if let Ok(seconds) = text(RETRY_AFTER)?.parse() {
        Duration::try_from_secs_f64(seconds).ok()?
    } else {
        date(RETRY_AFTER)?
            .duration_since(date(DATE).unwrap_or_else(SystemTime::now))
            .unwrap_or_default()
    };
    delay.min(MAX_RETRY_AFTER).as_millis().try_into().ok()
}
