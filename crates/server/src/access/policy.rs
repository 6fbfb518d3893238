//! The rules in an access file.

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZeroU32;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::Deserialize;

use super::key::{PREFIX, digest};
use super::permission::{Permission, Role, Target};
#[cfg(feature = "redis")]
use super::rate::SharedBuckets;
use super::token::{TokenRules, TokenSettings};
use super::{AccessError, key};

/// The content of an access file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct AccessFile {
    #[serde(default)]
    keys: BTreeMap<String, KeyEntry>,
    tokens: Option<TokenSettings>,
    #[serde(default)]
    rates: Rates,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct KeyEntry {
    digest: String,
    role: Role,
    #[serde(default)]
    streams: Vec<String>,
    #[serde(default)]
    views: Vec<String>,
}

/// The requests that each identity may send in a second.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Rates {
    read: Option<NonZeroU32>,
    write: Option<NonZeroU32>,
    /// The address of a Redis server in which several nodes count together.
    redis: Option<String>,
    /// The number of these nodes. Each allows its share while Redis does not answer.
    nodes: Option<NonZeroU32>,
}

/// The rights of an identity. With streams or views, it has them only there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Grant {
    pub(super) role: Role,
    /// Names, or beginnings of names before a `*`.
    pub(super) streams: Vec<String>,
    pub(super) views: Vec<String>,
}

/// Somebody who has proved who they are.
#[derive(Debug, Clone)]
pub(crate) struct Identity {
    pub(crate) name: String,
    pub(super) grant: Grant,
    /// The second at which its token expires. A key does not expire.
    pub(super) expires: Option<u64>,
}

/// Why a request is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("expected an API key or a token in the header Authorization, as `Bearer …`")]
    Missing,
    #[error("the API key is not known to this node")]
    UnknownKey,
    #[error("the token is not valid: {0}")]
    Token(String),
    #[error("the role `{role}` of `{name}` may not do this")]
    Role { name: String, role: &'static str },
    #[error("`{name}` may use only {allowed}")]
    Elsewhere { name: String, allowed: String },
    #[error("nobody may use this address")]
    Closed,
}

#[derive(Debug)]
pub(super) struct Policy {
    /// The keys by their digests.
    keys: BTreeMap<String, (String, Grant)>,
    tokens: Option<TokenRules>,
    rates: Rates,
    #[cfg(feature = "redis")]
    pub(super) shared: Option<SharedBuckets>,
    /// The digest of the file.
    pub(super) digest: String,
}

impl Policy {
    pub(super) fn read(file: &Path) -> Result<Self, AccessError> {
        let text = fs::read_to_string(file)?;
        let AccessFile { keys, tokens, rates } = toml::from_str(&text)?;
        let folder = file.parent().unwrap_or(Path::new("."));
        let tokens = tokens.map(|tokens| TokenRules::new(&tokens, folder)).transpose()?;
        let mut by_digest = BTreeMap::new();
        for (name, KeyEntry { digest, role, streams, views }) in keys {
            let place = format!("keys.{name}.digest");
            if !key::is_digest(&digest) {
                let problem = "expected a line that `everview key` wrote".to_owned();
                return Err(AccessError::Setting { place, problem });
            }
            let grant = Grant { role, streams, views };
            if by_digest.insert(digest, (name, grant)).is_some() {
                let problem = "another key has the same digest".to_owned();
                return Err(AccessError::Setting { place, problem });
            }
        }
        let no_redis = |problem| AccessError::Setting { place: "rates.redis".into(), problem };
        if rates.redis.is_some() && cfg!(not(feature = "redis")) {
            return Err(no_redis("this program was built without the feature `redis`".into()));
        }
        Ok(Self {
            #[cfg(feature = "redis")]
            shared: rates.redis.as_deref().map(SharedBuckets::new).transpose().map_err(
                |error| no_redis(format!("expected an address such as redis://localhost: {error}")),
            )?,
            keys: by_digest,
            tokens,
            rates,
            digest: digest(&text),
        })
    }

    /// Describes how the keys and their rights differ from earlier ones, a sentence for each.
    pub(super) fn changes_since(&self, earlier: &Self) -> Vec<String> {
        let deleted = earlier.keys.iter().filter(|(digest, _)| !self.keys.contains_key(*digest));
        let deleted = deleted.map(|(_, (name, _))| format!("the key of {name} was deleted"));
        let new = self.keys.iter().filter(|(digest, key)| earlier.keys.get(*digest) != Some(key));
        let new = new.map(|(_, (name, Grant { role, streams, views }))| {
            let limits = match (streams.len(), views.len()) {
                (0, 0) => String::new(),
                (streams, views) => {
                    format!(", for {streams} of the streams and {views} of the views")
                }
            };
            format!("the key of {name} has the role {}{limits}", role.name())
        });
        let mut changes: Vec<String> = deleted.chain(new).collect();
        if changes.is_empty() {
            changes.push("the access file changed, but no key in it".into());
        }
        changes
    }

    pub(super) fn identify(&self, credential: &str) -> Result<Identity, Refusal> {
        if credential.starts_with(PREFIX) {
            // Only digests are compared, and nobody can choose a key by its digest. So the time
            // that this takes says nothing.
            let known = self.keys.get(&digest(credential)).ok_or(Refusal::UnknownKey)?;
            let (name, grant) = known.clone();
            return Ok(Identity { name, grant, expires: None });
        }
        match &self.tokens {
            Some(tokens) => tokens.identify(credential),
            None => Err(Refusal::UnknownKey),
        }
    }

    pub(super) fn knows(&self, identity: &Identity) -> bool {
        if let Some(expires) = identity.expires {
            return self.tokens.is_some() && now() < expires;
        }
        let known = (identity.name.clone(), identity.grant.clone());
        self.keys.values().any(|key| *key == known)
    }

    pub(super) fn rate(&self, permission: Permission) -> Option<u32> {
        let rate = match permission {
            Permission::Read => self.rates.read,
            Permission::Write => self.rates.write,
            Permission::Operate | Permission::Erase => None,
        };
        rate.map(NonZeroU32::get)
    }

    /// Returns the part of a rate that one node allows alone.
    pub(super) fn share(&self, rate: u32) -> u32 {
        match (&self.rates.redis, self.rates.nodes) {
            (Some(_), Some(nodes)) => rate.div_ceil(nodes.get()),
            _ => rate,
        }
    }
}

impl Identity {
    /// Returns an error unless the identity may do this.
    pub(crate) fn check(&self, permission: Permission, target: &Target) -> Result<(), Refusal> {
        let Grant { role, streams, views } = &self.grant;
        let name = self.name.clone();
        if !role.may(permission) {
            return Err(Refusal::Role { name, role: role.name() });
        }
        let is_allowed = match target {
            _ if streams.is_empty() && views.is_empty() => true,
            Target::Everything => false,
            Target::Stream(stream) => streams.iter().any(|pattern| matches(pattern, stream)),
            Target::View(view) => views.iter().any(|pattern| matches(pattern, view)),
        };
        if is_allowed {
            return Ok(());
        }
        let streams = streams.iter().map(|stream| format!("/streams/{stream}/events"));
        let views = views.iter().map(|view| format!("/views/{view}"));
        let allowed = streams.chain(views).collect::<Vec<_>>().join(", ");
        Err(Refusal::Elsewhere { name, allowed })
    }
}

/// Returns true if a name equals a pattern, or begins with the part before its `*`.
fn matches(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(start) => name.starts_with(start),
        None => pattern == name,
    }
}

/// Returns the seconds since 1970.
pub(super) fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}
