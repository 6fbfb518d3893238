//! Signed tokens (JSON Web Tokens) of another service.
//!
//! `TokenRules` verifies a token with the `settings` of the access file. `parts` splits the token, and
//! `claims` checks its claims and maps them to permissions. The keys for the signature come from a file,
//! or `issuer` fetches them.

mod algorithm;
mod claims;
mod issuer;
mod keys;
mod parts;
mod settings;

use std::path::Path;
use std::sync::Arc;

use serde_json::Value;

use super::AccessError;
use super::policy::{AccessRefusal, Credential, Identity};
use crate::platform::file_watch::WatchedFiles;
use crate::platform::logging;
use claims::{ClaimError, Claims};
use issuer::Issuer;
use keys::SigningKey;
use parts::TokenParts;
pub(super) use settings::TokenSettings;

/// The maximum number of keys with which a token is tried, since anybody can send one without a `kid`.
const MAX_TRIED: usize = 32;

/// Which tokens are accepted.
#[derive(Debug)]
pub(super) struct TokenRules {
    settings: TokenSettings,
    /// The digest of the settings. With other ones, a token may have other permissions.
    pub(super) digest: blake3::Hash,
    keys: SigningKeys,
}

/// The source of the keys that sign tokens.
#[derive(Debug, Clone)]
enum SigningKeys {
    File(Arc<[SigningKey]>),
    Fetched(Arc<Issuer>),
}

impl TokenRules {
    /// Reads the keys of the issuer, or begins to fetch them. Files are relative to `folder`. While
    /// the keys cannot be had, the `earlier` ones stay, so that they hold up no other change of the
    /// access file.
    pub(super) fn new(
        settings: TokenSettings,
        folder: &Path,
        files: &mut WatchedFiles,
        earlier: Option<&Self>,
    ) -> Result<Self, AccessError> {
        settings.check()?;
        let algorithm = settings.algorithm;
        let earlier = earlier.filter(|earlier| earlier.settings.has_keys_of(&settings));
        let earlier = earlier.map(|earlier| earlier.keys.clone());
        let keys = match (settings.file(), earlier) {
            (None, Some(earlier)) => earlier,
            (None, None) => SigningKeys::Fetched(Arc::new(Issuer::start(&settings, folder)?)),
            (Some(file), earlier) => match keys::read(&folder.join(file), files, algorithm) {
                Ok(keys) => SigningKeys::File(keys.into()),
                Err(error) => {
                    let problem = format!("{file} has no key for {algorithm}: {error}");
                    let earlier = earlier.ok_or_else(|| settings::invalid("keys", &problem))?;
                    logging::warn!("{problem}. The earlier keys still hold");
                    earlier
                }
            },
        };
        let digest = blake3::hash(format!("{settings:?}").as_bytes());
        Ok(Self { settings, digest, keys })
    }

    /// Returns the issuer, if the keys are fetched from it.
    pub(super) fn issuer(&self) -> Option<&Issuer> {
        match &self.keys {
            SigningKeys::File(_) => None,
            SigningKeys::Fetched(issuer) => Some(issuer),
        }
    }

    fn keys(&self) -> Arc<[SigningKey]> {
        match &self.keys {
            SigningKeys::File(keys) => Arc::clone(keys),
            SigningKeys::Fetched(issuer) => issuer.keys(),
        }
    }

    /// Returns the digests of the keys.
    pub(super) fn signers(&self) -> impl Iterator<Item = blake3::Hash> {
        let keys = self.keys();
        (0..keys.len()).map(move |at| keys[at].digest)
    }

    pub(super) fn identify(&self, token: &str) -> Result<Identity, AccessRefusal> {
        let (signer, claims) = self.verify(token)?;
        let claims = Claims::new(&claims, &self.settings);
        let identity = || {
            let expires = claims.check()?;
            let proof = Credential::Token { signer, rules: self.digest, expires };
            Ok(Identity {
                name: claims.user()?,
                grant: claims.grant()?,
                claims: claims.for_deciders(),
                proof,
            })
        };
        identity().map_err(|error: ClaimError| AccessRefusal::Token(error.to_string()))
    }

    /// Returns the digest of the key that signed a token, and its claims.
    fn verify(&self, token: &str) -> Result<(blake3::Hash, Value), AccessRefusal> {
        let parts = TokenParts::read(token, &self.settings)?;
        // It is read before the keys, so that a fetch in between cannot turn 503 into 401.
        let is_away = self.issuer().is_some_and(Issuer::is_away);
        let mut refusal =
            if is_away { AccessRefusal::IssuerAway } else { AccessRefusal::UnknownSigner };
        let may_fit = |key: &&SigningKey| {
            key.id.is_none() || parts.key_id.is_none() || key.id == parts.key_id
        };
        for key in self.keys().iter().filter(may_fit).take(MAX_TRIED) {
            if self.settings.algorithm.verifies(&key.key, parts.message, parts.signature) {
                return Ok((key.digest, parts.claims()?));
            }
            if key.id.is_some() && key.id == parts.key_id {
                refusal = AccessRefusal::Token("its signature is wrong".into());
            }
        }
        Err(refusal)
    }
}
