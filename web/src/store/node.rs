//! Requests of the page to the node that it follows, and the login that they are made with.
//!
//! They do not pass through the worker, so they are answered while that is busy with a long log.

use everview_protocol::session::Condition;
use everview_sync::wire::{ROLE_HEADER, SLICE_HEADER, USER_HEADER};
use js_sys::{JSON, Reflect};
use leptos::prelude::*;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{Headers, RequestCache, RequestInit, Response};

use super::Store;
use crate::reactive::react;

/// The page's user, as the node knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Login {
    /// No server is the source, or it has not said it yet.
    #[default]
    Unknown,
    /// The node asks for no key, so everybody may do everything.
    NotNeeded,
    /// The name and the role of the key or token, and true if it sees only a slice of the log.
    As { name: String, role: String, has_slice: bool },
}

/// The reason why a request has no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NodeError {
    #[error("the node does not answer")]
    Unreachable,
    /// The node answers with a problem. For an invalid command, `field` is the path of the value.
    #[error("{detail}")]
    Refused { status: u16, code: String, detail: String, field: Option<String> },
    #[error("the node's answer is not understood")]
    Unreadable,
}

/// The response of a node.
pub(crate) struct NodeResponse {
    response: Response,
    pub(crate) text: String,
}

impl NodeResponse {
    /// Returns a header.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        self.response.headers().get(name).ok().flatten()
    }

    /// Reads the body as JSON.
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, NodeError> {
        let value = JSON::parse(&self.text).map_err(|_| NodeError::Unreadable)?;
        serde_wasm_bindgen::from_value(value).map_err(|_| NodeError::Unreadable)
    }

    fn accepted(self) -> Result<Self, NodeError> {
        if self.response.ok() {
            return Ok(self);
        }
        let status = self.response.status();
        let problem = JSON::parse(&self.text).ok();
        let field = |name: &str| Reflect::get(problem.as_ref()?, &name.into()).ok()?.as_string();
        let detail = field("detail").unwrap_or_else(|| format!("the node answers {status}"));
        let code = field("code").unwrap_or_default();
        Err(NodeError::Refused { status, code, detail, field: field("field") })
    }
}

impl Store {
    /// Asks the node that is followed for a path, such as `/cluster`.
    pub(crate) async fn get(self, path: &str) -> Result<NodeResponse, NodeError> {
        self.call("GET", path, &[], None).await
    }

    /// Sends a request to the node that is followed. A status of 300 or more is an error.
    pub(crate) async fn call(
        self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<&str>,
    ) -> Result<NodeResponse, NodeError> {
        self.call_until(None, method, path, headers, body).await
    }

    /// Sends a request like [`Store::call`], and hangs up at a signal.
    pub(super) async fn call_until(
        self,
        signal: Option<&web_sys::AbortSignal>,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<&str>,
    ) -> Result<NodeResponse, NodeError> {
        let node = untrack(|| self.node()).ok_or(NodeError::Unreachable)?;
        let result = fetch(method, &format!("{node}{path}"), headers, body, signal).await;
        let result = result.map_err(|_| NodeError::Unreachable)?;
        self.note_status(&node, result.response.status());
        result.accepted()
    }

    /// Posts to a route whose effect the reports show, and tells the user only of a failure.
    pub(crate) fn order(self, path: String) {
        spawn_local(async move {
            if let Err(error) = self.call("POST", &path, &[], None).await {
                self.notice.set(Some(format!("The node has not confirmed it: {error}.")));
            }
        });
    }

    /// Posts JSON, and returns that of the response.
    pub(crate) async fn post_json<T: DeserializeOwned>(
        self,
        path: &str,
        body: &str,
    ) -> Result<T, NodeError> {
        self.call("POST", path, &[("content-type", "application/json")], Some(body)).await?.json()
    }

    /// Returns true if the user may change definitions, hand over and retry.
    pub(crate) fn may_operate(self) -> bool {
        self.login.with(|login| match login {
            Login::Unknown => false,
            Login::NotNeeded => true,
            Login::As { role, .. } => role == "operator" || role == "admin",
        })
    }

    /// Asks for the login whenever a connection begins, since it may be that of another user.
    pub(super) fn keep_login(self) {
        self.watch_logouts();
        let followed = Memo::new(move |_| {
            let condition = self.connection().with(|now| now.as_ref().map(|now| now.condition));
            Some((self.node()?, condition == Some(Condition::Live)))
        });
        react(move || {
            let Some((url, _)) = followed.get() else { return self.login.set(Login::Unknown) };
            spawn_local(async move {
                let Ok(result) = fetch("GET", &format!("{url}/cluster"), &[], None, None).await
                else {
                    return;
                };
                self.note_status(&url, result.response.status());
                let name = result.header(USER_HEADER);
                let name = name.and_then(|name| js_sys::decode_uri_component(&name).ok());
                let has_slice = result.header(SLICE_HEADER).is_some();
                let login = match name.zip(result.header(ROLE_HEADER)) {
                    Some((name, role)) => Login::As { name: name.into(), role, has_slice },
                    None if result.response.ok() => Login::NotNeeded,
                    // A proxy answers so while the node is away, which ends no login.
                    None if 500 <= result.response.status() => return,
                    None => Login::Unknown,
                };
                if followed.get_untracked().is_some_and(|(now, _)| now == url) {
                    self.login.set(login);
                }
            });
        });
    }
}

pub(crate) fn json(value: &impl Serialize) -> String {
    let value = serde_wasm_bindgen::to_value(value).unwrap_or_default();
    JSON::stringify(&value).map_or_default(String::from)
}

/// Posts an empty body to a URL that is not a node's, and returns the text of the response.
pub(crate) async fn post(url: &str) -> Result<String, NodeError> {
    let result = fetch("POST", url, &[], None, None).await;
    Ok(result.map_err(|_| NodeError::Unreachable)?.accepted()?.text)
}

async fn fetch(
    method: &str,
    url: &str,
    headers: &[(&str, &str)],
    body: Option<&str>,
    signal: Option<&web_sys::AbortSignal>,
) -> Result<NodeResponse, JsValue> {
    let init = RequestInit::new();
    let sent = Headers::new()?;
    headers.iter().try_for_each(|(name, value)| sent.set(name, value))?;
    init.set_method(method);
    init.set_headers(&sent);
    init.set_signal(signal);
    init.set_cache(RequestCache::NoStore);
    if let Some(body) = body {
        init.set_body(&body.into());
    }
    let response = JsFuture::from(window().fetch_with_str_and_init(url, &init)).await?;
    let response: Response = response.unchecked_into();
    let text = JsFuture::from(response.text()?).await?.as_string().unwrap_or_default();
    Ok(NodeResponse { response, text })
}
