//! The keys that sign tokens, in the forms in which issuers publish them.

use std::error::Error;
use std::path::Path;

use jsonwebtoken::Algorithm::{HS256, HS384, HS512};
use jsonwebtoken::{AlgorithmFamily, DecodingKey};
use serde::Deserialize;
use serde_json::Value;

use super::algorithm::Algorithm;
use crate::platform::file_watch::WatchedFiles;

/// A key of the issuer.
#[derive(Debug, Clone)]
pub(super) struct SigningKey {
    /// The name by which tokens choose it. A single key may have none.
    pub(super) id: Option<String>,
    pub(super) key: DecodingKey,
    pub(super) digest: blake3::Hash,
}

/// Reads a file with a set of keys, a public key in PEM, or a shared secret.
pub(super) fn read(
    file: &Path,
    files: &mut WatchedFiles,
    algorithm: Algorithm,
) -> Result<Vec<SigningKey>, Box<dyn Error>> {
    let bytes = files.read(file)?;
    let bytes = bytes.trim_ascii();
    if bytes.is_empty() && files.is_change() {
        return Ok(Vec::new());
    }
    if bytes.starts_with(b"{") {
        return in_set(&serde_json::from_slice(bytes)?, algorithm);
    }
    Ok(vec![SigningKey::new(None, single(bytes, algorithm)?, bytes, algorithm)?])
}

/// Returns the keys for an algorithm in a JWKS, or in a map of certificates as Firebase has it.
pub(super) fn in_set(set: &Value, algorithm: Algorithm) -> Result<Vec<SigningKey>, Box<dyn Error>> {
    let is_certificate =
        |pem: &Value| pem.as_str().is_some_and(|pem| pem.starts_with("-----BEGIN CERTIFICATE"));
    match (set["keys"].as_array(), set.as_object()) {
        (Some(jwks), _) => {
            let usable = jwks.iter().filter_map(|jwk| {
                let id = jwk["kid"].as_str();
                let key = for_signatures(jwk, algorithm)?;
                Some(SigningKey::new(id, key, jwk.to_string().as_bytes(), algorithm))
            });
            usable.collect()
        }
        (_, Some(map)) if !map.is_empty() && map.values().all(is_certificate) => {
            let keys = map.iter().map(|(id, pem)| {
                let pem = pem.as_str().unwrap_or_default().as_bytes();
                SigningKey::new(Some(id), single(pem, algorithm)?, pem, algorithm)
            });
            keys.collect()
        }
        _ => Err("expected a JWKS with a list `keys`, or a map of certificates".into()),
    }
}

/// Returns a secret, or the public key in a PEM.
fn single(bytes: &[u8], algorithm: Algorithm) -> Result<DecodingKey, Box<dyn Error>> {
    let is_public = |start: &str| bytes.starts_with(start.as_bytes());
    Ok(match algorithm.family() {
        AlgorithmFamily::Hmac if is_public("-----BEGIN PUBLIC") || is_public("-----BEGIN CERT") => {
            return Err("expected a secret, found a public key, which anybody may know".into());
        }
        AlgorithmFamily::Hmac => DecodingKey::from_secret(bytes),
        #[cfg(feature = "pem-keys")]
        AlgorithmFamily::Rsa => DecodingKey::from_rsa_pem(bytes),
        #[cfg(feature = "pem-keys")]
        AlgorithmFamily::Ec => DecodingKey::from_ec_pem(bytes),
        #[cfg(feature = "pem-keys")]
        AlgorithmFamily::Ed => DecodingKey::from_ed_pem(bytes),
        #[cfg(not(feature = "pem-keys"))]
        _ => return Err(crate::platform::missing_feature("pem-keys").into()),
    }?)
}

/// Returns the key in a JWK, unless it is for encryption or for another algorithm.
fn for_signatures(jwk: &Value, algorithm: Algorithm) -> Option<DecodingKey> {
    let is_ours = |name: &Value| name.as_str().and_then(Algorithm::named) == Some(algorithm);
    let signs = |operation: &Value| operation == "verify" || operation == "sign";
    let is_meant = jwk.get("use").is_none_or(|purpose| purpose == "sig")
        && jwk["key_ops"].as_array().is_none_or(|operations| operations.iter().any(signs))
        && jwk.get("alg").is_none_or(is_ours);
    let key = DecodingKey::from_jwk(&Deserialize::deserialize(jwk).ok()?).ok()?;
    (is_meant && key.family() == algorithm.family()).then_some(key)
}

impl SigningKey {
    /// Refuses a secret that is shorter than its hash (RFC 7518, 3.2): one token is enough to try
    /// out short ones. `text` is the key as it was published.
    fn new(
        id: Option<&str>,
        key: DecodingKey,
        text: &[u8],
        algorithm: Algorithm,
    ) -> Result<Self, Box<dyn Error>> {
        let least = match algorithm {
            Algorithm::Library(HS256) => 32,
            Algorithm::Library(HS384) => 48,
            Algorithm::Library(HS512) => 64,
            _ => 0,
        };
        let found = key.try_get_as_bytes().map_or(0, <[u8]>::len);
        if found < least {
            let problem = format!(
                "expected a secret of at least {least} bytes, found {found}: make one with \
                 `openssl rand -hex {least}`"
            );
            return Err(problem.into());
        }
        Ok(Self { id: id.map(str::to_owned), key, digest: blake3::hash(text) })
    }
}
