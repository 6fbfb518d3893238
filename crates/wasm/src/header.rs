//! Checks of the texts that a connection sends in headers.

use everview_sync::client::{HeaderError, check_key, check_token};
use wasm_bindgen::prelude::*;

use crate::error::{Code, with_code};

/// Throws `argument-invalid` unless a header can carry an idempotency key.
///
/// @internal
#[wasm_bindgen(js_name = requireKey)]
pub fn require_key(key: &str) -> Result<(), JsValue> {
    check_key(key).map_err(with_code(Code::ArgumentInvalid))
}

/// Returns the body of the response 401 if a header cannot carry a token.
///
/// @internal
#[wasm_bindgen(js_name = tokenRefusal)]
pub fn token_refusal(token: &str) -> Option<String> {
    check_token(token).err().map(HeaderError::to_problem)
}
