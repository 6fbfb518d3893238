//! Signed tokens (JSON Web Tokens) of another service.

use std::fs;
use std::path::Path;

use jsonwebtoken::jwk::JwkSet;
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, Validation, decode, decode_header};
use serde::Deserialize;

use super::AccessError;
use super::permission::Role;
use super::policy::{Grant, Identity, Refusal};

/// The part `[tokens]` of an access file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TokenSettings {
    issuer: String,
    audience: String,
    /// The only algorithm that is accepted. Otherwise a token could choose a weaker one.
    algorithm: Algorithm,
    /// A file with the issuer's keys: a JWKS, a public key in PEM, or a shared secret.
    keys: String,
}

/// Which tokens are accepted.
pub(super) struct TokenRules {
    validation: Validation,
    keys: TokenKeys,
}

enum TokenKeys {
    One(Box<DecodingKey>),
    Set(JwkSet),
}

#[derive(Debug, Deserialize)]
struct Claims {
    sub: String,
    exp: u64,
    role: Role,
    #[serde(default)]
    streams: Vec<String>,
    #[serde(default)]
    views: Vec<String>,
}

impl std::fmt::Debug for TokenRules {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenRules").field("validation", &self.validation).finish_non_exhaustive()
    }
}

impl TokenRules {
    /// Reads the keys of the issuer. Their file is relative to `folder`.
    pub(super) fn new(settings: &TokenSettings, folder: &Path) -> Result<Self, AccessError> {
        let TokenSettings { issuer, audience, algorithm, keys } = settings;
        let mut validation = Validation::new(*algorithm);
        validation.set_issuer(&[issuer]);
        validation.set_audience(&[audience]);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        validation.leeway = 0;
        validation.validate_nbf = true;
        let bytes = fs::read(folder.join(keys))?;
        let keys = read_keys(*algorithm, &bytes).map_err(|error| AccessError::Setting {
            place: "tokens.keys".into(),
            problem: format!("{keys} has no key for {algorithm:?}: {error}"),
        })?;
        Ok(Self { validation, keys })
    }

    pub(super) fn identify(&self, token: &str) -> Result<Identity, Refusal> {
        let invalid = |error: jsonwebtoken::errors::Error| Refusal::Token(error.to_string());
        let claims = match &self.keys {
            TokenKeys::One(key) => decode::<Claims>(token, key, &self.validation),
            TokenKeys::Set(set) => {
                let id = decode_header(token).map_err(invalid)?.kid;
                let key = id.and_then(|id| set.find(&id));
                let key = key.ok_or_else(|| Refusal::Token("its key is not known".into()))?;
                let key = DecodingKey::from_jwk(key).map_err(invalid)?;
                decode::<Claims>(token, &key, &self.validation)
            }
        };
        let Claims { sub: name, exp, role, streams, views } = claims.map_err(invalid)?.claims;
        Ok(Identity { name, grant: Grant { role, streams, views }, expires: Some(exp) })
    }
}

fn read_keys(
    algorithm: Algorithm,
    bytes: &[u8],
) -> Result<TokenKeys, Box<dyn std::error::Error + Send + Sync>> {
    if bytes.trim_ascii_start().starts_with(b"{") {
        return Ok(TokenKeys::Set(serde_json::from_slice(bytes)?));
    }
    let key = match algorithm.family() {
        AlgorithmFamily::Hmac => DecodingKey::from_secret(bytes.trim_ascii()),
        AlgorithmFamily::Rsa => DecodingKey::from_rsa_pem(bytes),
        AlgorithmFamily::Ec => DecodingKey::from_ec_pem(bytes),
        AlgorithmFamily::Ed => DecodingKey::from_ed_pem(bytes),
    };
    Ok(TokenKeys::One(Box::new(key?)))
}
