//! Authentication, authorisation and rate limits.
//!
//! An access file lists API keys, the issuer of signed tokens (JWTs), and the rates. `AccessControl` holds
//! the parsed file, an `AccessPolicy`. The HTTP middleware uses three things for a request:
//!
//! - `AccessControl::authenticate` turns a key or token into an `Identity`.
//! - `RequiredPermission` says which permission the route needs.
//! - `AccessControl::take` charges a token bucket of that identity and permission. Nodes may share their
//!   buckets in Redis. While Redis does not respond, each node allows its share of the rate.
//!
//! The module `slices` decides which streams a limited identity sees, since that depends on the log.
//!
//! # Invariants
//!
//! - **The default is to deny.** A node with an access file refuses every request that nothing in
//!   the file allows, except for health probes, `/login`, the dashboard's files and public views.
//!   Nobody may use a route that `permission` does not list.
//! - **Changes need no restart.** The file and the issuer's keys are read again when they change, and keys
//!   at a URL are fetched. An invalid file changes nothing. `AccessControl::knows` checks whether an
//!   identity that was authenticated earlier still has the same permissions.

mod api_key;
mod permission;
mod policy;
mod rate_limit;
mod token;
mod visitors;

use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::platform::file_watch::WatchedValue;
pub use api_key::NewKey;
use permission::Permission;
pub(crate) use permission::{RequestTarget, RequiredPermission};
use policy::{AccessPolicy, Credential};
pub(crate) use policy::{AccessRefusal, Identity};
pub(crate) use rate_limit::BucketOutcome;
use rate_limit::TokenBuckets;
use token::TokenRules;
pub(crate) use visitors::VisitorConnection;
use visitors::VisitorUsage;

/// Why an access file cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AccessError {
    /// The file cannot be read or written.
    #[error(transparent)]
    File(#[from] std::io::Error),
    /// The file is not valid TOML, or a setting is missing or unknown.
    #[error("{}", without_source(.0))]
    Parse(#[from] toml::de::Error),
    /// A setting has a value that cannot be used.
    #[error("{place}: {problem}")]
    Setting {
        /// The setting.
        place: String,
        /// The problem.
        problem: String,
    },
}

/// Returns an error without the line that it quotes, which may have a password.
pub fn without_source(error: &toml::de::Error) -> String {
    let text = error.to_string();
    let is_quoted = |line: &&str| {
        line.trim_start_matches(|it: char| it == ' ' || it.is_ascii_digit()).starts_with('|')
    };
    text.lines().filter(|line| !is_quoted(line)).collect::<Vec<_>>().join(": ")
}

/// The moment at which an identity ends by itself, since 1970.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expiry(Duration);

impl Expiry {
    /// Returns the end of a token. An API key has none.
    pub(crate) const fn of(identity: &Identity) -> Option<Self> {
        match identity.proof {
            Credential::Key(_) => None,
            Credential::Token { expires, .. } => Some(Self(expires)),
        }
    }

    /// Returns the time until then, which is zero afterwards.
    pub(crate) fn left(self) -> Duration {
        self.0.saturating_sub(policy::now())
    }
}

/// The rules of a node.
#[derive(Debug)]
pub(crate) struct AccessControl {
    file: PathBuf,
    policy: WatchedValue<AccessPolicy>,
    buckets: TokenBuckets,
    visitors: VisitorUsage,
}

impl AccessControl {
    /// Reads an access file.
    pub(crate) fn open(file: &Path) -> Result<Self, AccessError> {
        let policy = WatchedValue::new(|files| AccessPolicy::read(file, files, None))?;
        Ok(Self {
            file: file.to_owned(),
            policy,
            buckets: TokenBuckets::default(),
            visitors: VisitorUsage::default(),
        })
    }

    /// Reads the files again if one changed, and describes the changes. An invalid file changes
    /// nothing.
    pub(crate) fn refresh(&self) -> Vec<String> {
        let earlier = self.policy.get();
        self.policy.refresh(|files| AccessPolicy::read(&self.file, files, Some(&earlier)));
        self.policy.get().changes_since(&earlier)
    }

    /// Returns the identity of the API key with a name.
    pub(crate) fn key_named(&self, name: &str) -> Option<Identity> {
        self.policy.get().key_named(name)
    }

    /// Returns the digest of the file.
    pub(crate) fn digest(&self) -> String {
        self.policy.get().digest.clone()
    }

    /// Returns the identity that an API key or token proves. If the key of a token is not known, this
    /// waits for the issuer's current ones.
    pub(crate) async fn authenticate(&self, credential: &str) -> Result<Identity, AccessRefusal> {
        let identity = self.identify(credential);
        if let Err(AccessRefusal::UnknownSigner | AccessRefusal::IssuerAway) = identity {
            let policy = self.policy.get();
            if let Some(issuer) = policy.tokens.as_ref().and_then(TokenRules::issuer) {
                issuer.renew().await;
                return self.identify(credential);
            }
        }
        identity
    }

    /// Returns the identity that an API key or token proves with the keys at hand.
    fn identify(&self, credential: &str) -> Result<Identity, AccessRefusal> {
        self.policy.get().identify(credential)
    }

    /// Returns true if an identity still has the same permissions.
    pub(crate) fn knows(&self, identity: &Identity) -> bool {
        self.policy.get().knows(identity)
    }

    /// Takes a request from the rate of an identity. Returns none if there is no limit.
    #[cfg_attr(not(feature = "redis"), expect(clippy::unused_async, reason = "only Redis waits"))]
    pub(crate) async fn take(
        &self,
        identity: &Identity,
        permission: Permission,
    ) -> Option<BucketOutcome> {
        let policy = self.policy.get();
        let rate = policy.rate(permission)?;
        #[cfg(feature = "redis")]
        if let Some(shared) = &policy.shared {
            let key = format!("{}:{}", permission.name(), identity.name);
            if let Some(taken) = shared.take(&key, rate).await {
                return Some(taken);
            }
        }
        Some(self.buckets.take((identity.name.clone(), permission), policy.share(rate)))
    }

    /// Returns true if the thread that fetches the issuer's keys is gone, so withdrawn keys would stay valid.
    pub(crate) fn has_lost_issuer_thread(&self) -> bool {
        let policy = self.policy.get();
        matches!(policy.tokens.as_ref().and_then(TokenRules::issuer), Some(it) if it.has_ended())
    }

    /// Asks the other services that the file names. Returns each with true if it responds.
    pub(crate) async fn probe_services(&self) -> Vec<(&'static str, bool)> {
        let policy = self.policy.get();
        let mut services = Vec::new();
        if let Some(issuer) = policy.tokens.as_ref().and_then(TokenRules::issuer) {
            issuer.renew().await;
            services.push(("the issuer of tokens", !issuer.is_away()));
        }
        #[cfg(feature = "redis")]
        services.extend(self.probe_redis().await.map(|probed| ("Redis", probed.is_ok())));
        services
    }

    /// Asks the Redis in which the nodes count requests together, if there is one. Returns the reason
    /// why it cannot count.
    #[cfg(feature = "redis")]
    pub(crate) async fn probe_redis(&self) -> Option<Result<(), rate_limit::RedisUnavailable>> {
        Some(self.policy.get().shared.as_ref()?.probe().await)
    }
}

#[cfg(test)]
mod tests;
