//! Signed tokens (JSON Web Tokens) of another service.

use std::error::Error;
use std::path::Path;

use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, Validation, decode, decode_header};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use super::AccessError;
use super::permission::Role;
use super::policy::{Grant, Identity, Proof, Refusal};
use crate::command_line::eprint_line;
use crate::watched::Files;

/// The part `[tokens]` of an access file.
#[derive(Debug, PartialEq, Eq, Deserialize)]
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
#[derive(Debug)]
pub(super) struct TokenRules {
    settings: TokenSettings,
    validation: Validation,
    keys: Vec<SigningKey>,
}

/// A key of the issuer.
#[derive(Debug, Clone)]
struct SigningKey {
    /// The name by which tokens choose it from a JWKS. A single key has none.
    id: Option<String>,
    key: DecodingKey,
    /// The digest of the key, the issuer, the audience and the algorithm.
    digest: blake3::Hash,
}

#[derive(Debug, Deserialize)]
struct Claims {
    sub: String,
    exp: u64,
    role: Role,
    #[serde(default, deserialize_with = "list")]
    streams: Option<Vec<String>>,
    #[serde(default, deserialize_with = "list")]
    views: Option<Vec<String>>,
}

/// Reads a list that is present. Some languages write an empty one as `null`.
fn list<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    Ok(Some(Option::deserialize(from)?.unwrap_or_default()))
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

impl TokenRules {
    /// Reads the keys of the issuer. Their file is relative to `folder`. While it cannot be used,
    /// the `earlier` keys stay, so that it holds up no other change of the access file.
    pub(super) fn new(
        settings: TokenSettings,
        (folder, files): (&Path, &mut Files),
        earlier: Option<&Self>,
    ) -> Result<Self, AccessError> {
        let TokenSettings { issuer, audience, algorithm, keys: file } = &settings;
        let mut validation = Validation::new(*algorithm);
        validation.set_issuer(&[issuer]);
        validation.set_audience(&[audience]);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        validation.leeway = 0;
        validation.validate_nbf = true;
        let keys = settings.read_keys(folder, files).or_else(|error| {
            let problem = format!("{file} has no key for {algorithm:?}: {error}");
            let Some(earlier) = earlier.filter(|earlier| earlier.settings == settings) else {
                return Err(AccessError::Setting { place: "tokens.keys".into(), problem });
            };
            eprint_line(&format!("everview: {problem}. The earlier keys still hold"));
            Ok(earlier.keys.clone())
        })?;
        Ok(Self { settings, validation, keys })
    }

    /// Returns the digests of the keys.
    pub(super) fn signers(&self) -> impl Iterator<Item = blake3::Hash> {
        self.keys.iter().map(|key| key.digest)
    }

    pub(super) fn identify(&self, token: &str) -> Result<Identity, Refusal> {
        let invalid = |error: jsonwebtoken::errors::Error| Refusal::Token(error.to_string());
        let id = decode_header(token).map_err(invalid)?.kid;
        let signer = self.keys.iter().find(|key| key.id.is_none() || key.id == id);
        let signer = signer.ok_or_else(|| Refusal::Token("its key is not known".into()))?;
        let Claims { sub: name, exp, role, streams, views } =
            decode(token, &signer.key, &self.validation).map_err(invalid)?.claims;
        let proof = Proof::Token { signer: signer.digest, expires: exp };
        Ok(Identity { name, grant: Grant { role, streams, views }, proof })
    }
}

impl TokenSettings {
    fn read_keys(
        &self,
        folder: &Path,
        files: &mut Files,
    ) -> Result<Vec<SigningKey>, Box<dyn Error>> {
        let bytes = files.read(&folder.join(&self.keys))?;
        let bytes = bytes.trim_ascii();
        if bytes.is_empty() && files.is_change() {
            return Ok(Vec::new());
        }
        if bytes.starts_with(b"{") {
            let KeySet { keys } = serde_json::from_slice(bytes)?;
            let usable = keys.iter().filter_map(|jwk| {
                let (id, key) = (jwk["kid"].as_str()?, self.key_for_signatures(jwk)?);
                Some(self.signing_key(Some(id), key, jwk.to_string().as_bytes()))
            });
            return usable.collect();
        }
        let key = match self.algorithm.family() {
            AlgorithmFamily::Hmac if bytes.starts_with(b"-----BEGIN PUBLIC") => {
                return Err("expected a secret, found a public key, which anybody may know".into());
            }
            AlgorithmFamily::Hmac => DecodingKey::from_secret(bytes),
            AlgorithmFamily::Rsa => DecodingKey::from_rsa_pem(bytes),
            AlgorithmFamily::Ec => DecodingKey::from_ec_pem(bytes),
            AlgorithmFamily::Ed => DecodingKey::from_ed_pem(bytes),
        };
        Ok(vec![self.signing_key(None, key?, bytes)?])
    }

    /// Returns the key in a JWK, unless it is for encryption or for another algorithm.
    fn key_for_signatures(&self, jwk: &Value) -> Option<DecodingKey> {
        let is_ours = |name: &Value| {
            *name == json!(self.algorithm)
                || self.algorithm == Algorithm::EdDSA && name == "Ed25519"
        };
        let signs = |operation: &Value| operation == "verify" || operation == "sign";
        let is_meant = jwk.get("use").is_none_or(|purpose| purpose == "sig")
            && jwk["key_ops"].as_array().is_none_or(|operations| operations.iter().any(signs))
            && jwk.get("alg").is_none_or(is_ours);
        let key = DecodingKey::from_jwk(&Deserialize::deserialize(jwk).ok()?).ok()?;
        (is_meant && key.family() == self.algorithm.family()).then_some(key)
    }

    /// Refuses a secret that is shorter than its hash (RFC 7518, 3.2): one token is enough to try
    /// out short ones. `text` is the key as its file has it.
    fn signing_key(
        &self,
        id: Option<&str>,
        key: DecodingKey,
        text: &[u8],
    ) -> Result<SigningKey, Box<dyn Error>> {
        let least = match self.algorithm {
            Algorithm::HS256 => 32,
            Algorithm::HS384 => 48,
            Algorithm::HS512 => 64,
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
        let purpose = json!([self.issuer, self.audience, self.algorithm]).to_string();
        let digest = blake3::hash(&[purpose.as_bytes(), text].concat());
        Ok(SigningKey { id: id.map(str::to_owned), key, digest })
    }
}
