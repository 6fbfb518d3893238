//! The three parts of a token, and the checks of its header.
//!
//! `jsonwebtoken` cannot read a header that names an algorithm which it lacks.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::algorithm::Algorithm;
use super::settings::TokenSettings;
use crate::auth::AccessRefusal;

/// A token whose header fits the settings. Its signature is not checked yet.
pub(super) struct TokenParts<'a> {
    pub(super) key_id: Option<String>,
    /// The bytes that are signed.
    pub(super) message: &'a [u8],
    pub(super) signature: &'a str,
    payload: &'a str,
}

#[derive(Deserialize)]
struct TokenHeader {
    alg: String,
    kid: Option<String>,
    typ: Option<String>,
    crit: Option<Vec<String>>,
    b64: Option<bool>,
}

impl<'a> TokenParts<'a> {
    pub(super) fn read(token: &'a str, settings: &TokenSettings) -> Result<Self, AccessRefusal> {
        let too_few = || malformed("it has fewer than three parts");
        let (message, signature) = token.rsplit_once('.').ok_or_else(too_few)?;
        let (header, payload) = message.rsplit_once('.').ok_or_else(too_few)?;
        let header: TokenHeader = decode(header)?;
        header.check(settings)?;
        Ok(Self { key_id: header.kid, message: message.as_bytes(), signature, payload })
    }

    pub(super) fn claims(&self) -> Result<Value, AccessRefusal> {
        decode(self.payload)
    }
}

impl TokenHeader {
    fn check(&self, settings: &TokenSettings) -> Result<(), AccessRefusal> {
        let unexpected = |name: &str, expected: &str, found: &str| {
            let problem = format!("expected {expected} in its header `{name}`, found {found:.100}");
            Err(AccessRefusal::Token(problem))
        };
        if Algorithm::named(&self.alg) != Some(settings.algorithm) {
            return unexpected("alg", &settings.algorithm.to_string(), &self.alg);
        }
        if self.b64 == Some(false) {
            return unexpected("b64", "true", "false");
        }
        if let Some(names) = self.crit.as_ref().filter(|it| self.b64.is_none() || **it != ["b64"]) {
            return unexpected("crit", "no extension", &format!("{names:?}"));
        }
        let found = self.typ.as_deref().map(media_type);
        match (settings.token_type.as_deref().map(media_type), found) {
            (Some(wanted), found) if found.as_ref() != Some(&wanted) => {
                unexpected("typ", &wanted, found.as_deref().unwrap_or("none"))
            }
            (None, Some(found)) if has_other_purpose(&found) => {
                unexpected("typ", "the type of an access token, or that of `tokens.type`", &found)
            }
            _ => Ok(()),
        }
    }
}

fn media_type(name: &str) -> String {
    name.to_ascii_lowercase().trim_start_matches("application/").into()
}

/// Returns true for a type such as `logout+jwt`, which names a purpose other than access or identity.
fn has_other_purpose(media_type: &str) -> bool {
    media_type.split_once('+').is_some_and(|(purpose, _)| {
        let last_word =
            purpose.trim_end_matches("token").rsplit(['-', '_', '.']).find(|it| !it.is_empty());
        !matches!(last_word, Some("at" | "access" | "id"))
    })
}

fn decode<T: DeserializeOwned>(part: &str) -> Result<T, AccessRefusal> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).map_err(malformed)?).map_err(malformed)
}

fn malformed(reason: impl std::fmt::Display) -> AccessRefusal {
    AccessRefusal::Token(format!("expected a signed JWT: {reason}"))
}
