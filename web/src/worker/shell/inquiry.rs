//! Asks a node the questions of a tab that lacks its log.

use std::rc::Rc;

use everview_driver::now;
use everview_protocol::inquiry::question::{Finding, Question};
use js_sys::{JSON, Reflect};
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{AbortSignal, RequestCache, RequestInit};

use super::{Shell, flush, stream, with};
use crate::worker::session::{Inquiry, InquiryError};

/// The timeouts of a poll of the head and of any other inquiry, in milliseconds. The far past takes
/// long.
const TIMEOUT_MS: (u32, u32) = (6_000, 300_000);

/// Makes the inquiries that the session has decided on.
pub(super) fn send(shell: &Rc<Shell>) {
    let inquiries = shell.session.borrow_mut().take_inquiries();
    for Inquiry { number, node, question, at } in inquiries {
        let shell = Rc::clone(shell);
        spawn_local(async move {
            let begun = now();
            let found = inquire(&node, &question, at).await;
            let ended = now();
            let took_ms = ended.millis_since(begun);
            with(&shell, |session| session.receive_finding(number, found, ended, took_ms));
            send(&shell);
            flush(&shell);
        });
    }
}

/// Asks a node about its views at a position, or about the latest.
pub(super) async fn inquire(
    node: &str,
    question: &Question,
    at: Option<u64>,
) -> Result<Finding, InquiryError> {
    let unreadable = || InquiryError::Refused("the node's answer is not understood".into());
    let json = serde_wasm_bindgen::to_value(question).ok().and_then(|it| JSON::stringify(&it).ok());
    let json = json.ok_or_else(|| InquiryError::Refused("a number is too large".into()))?;
    let json = String::from(js_sys::encode_uri_component(&String::from(json)));
    let at = at.map_or_default(|at| format!("&at={at}"));
    let is_short = matches!(question, Question::Head { .. });
    let timeout_ms = if is_short { TIMEOUT_MS.0 } else { TIMEOUT_MS.1 };
    let result = get(&format!("{node}/inquiry?question={json}{at}"), timeout_ms).await;
    let (status, body) = result.map_err(|error| InquiryError::Lost(stream::message(&error)))?;
    if status == 200 {
        return serde_wasm_bindgen::from_value(body).map_err(|_| unreadable());
    }
    let detail = Reflect::get(&body, &"detail".into()).ok().and_then(|it| it.as_string());
    let detail = detail.unwrap_or_else(|| format!("the node answers {status}"));
    Err(match status {
        401 => InquiryError::Locked(detail),
        408 | 429 | 502..=504 => InquiryError::Lost(detail),
        _ => InquiryError::Refused(detail),
    })
}

/// Returns the status of a response and its JSON, which is null if it has none.
async fn get(url: &str, timeout_ms: u32) -> Result<(u16, JsValue), JsValue> {
    let init = RequestInit::new();
    init.set_cache(RequestCache::NoStore);
    init.set_signal(Some(&AbortSignal::timeout_with_u32(timeout_ms)));
    let response = stream::fetch(url, &init).await?;
    let text = JsFuture::from(response.text()?).await?.as_string().unwrap_or_default();
    Ok((response.status(), JSON::parse(&text).unwrap_or(JsValue::NULL)))
}
