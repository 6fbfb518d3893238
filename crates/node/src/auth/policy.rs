//! The rules in an access file.

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::Deserialize;

use super::api_key::{PREFIX, digest};
use super::permission::{Permission, RequestTarget, Role};
#[cfg(feature = "redis")]
use super::rate_limit::{RedisSettingsError, SharedBuckets, TlsFiles};
use super::token::{TokenRules, TokenSettings};
use super::visitors::VisitorSettings;
use super::{AccessError, api_key};
use crate::platform::file_watch::WatchedFiles;
use crate::platform::missing_feature;
use crate::rules::development;
use crate::slices::{AccessScope, matches};

/// The content of an access file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct AccessFile {
    #[serde(default)]
    keys: BTreeMap<String, KeyEntry>,
    tokens: Option<TokenSettings>,
    #[serde(default)]
    rates: RateLimits,
    #[serde(default)]
    visitors: VisitorSettings,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct KeyEntry {
    digest: String,
    role: Role,
    streams: Option<Vec<String>>,
    views: Option<Vec<String>>,
}

/// The requests that each identity may send in a second.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(not(feature = "redis"), expect(dead_code, reason = "only Redis has files"))]
struct RateLimits {
    read: Option<NonZeroU32>,
    write: Option<NonZeroU32>,
    /// The URL of a Redis server in which several nodes count together.
    redis: Option<String>,
    /// A file with its certificate or that one's signer, instead of the roots of the system.
    redis_trust: Option<PathBuf>,
    /// The files of a client certificate and its key.
    redis_certificate: Option<[PathBuf; 2]>,
    /// The number of these nodes. Each allows its share while Redis does not respond.
    nodes: Option<NonZeroU32>,
}

#[cfg(feature = "redis")]
impl RateLimits {
    fn shared_buckets(&self, folder: &Path) -> Result<Option<SharedBuckets>, RedisSettingsError> {
        let files =
            TlsFiles { trusted: self.redis_trust.clone(), own: self.redis_certificate.clone() };
        self.redis.as_deref().map(|address| SharedBuckets::new(address, files, folder)).transpose()
    }
}

/// The permissions of an identity. With a list of streams or of views, it has them only for what is
/// listed, which may be nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Grant {
    pub(super) role: Role,
    /// Names, or beginnings of names before a `*`.
    pub(super) streams: Option<Vec<String>>,
    pub(super) views: Option<Vec<String>>,
    /// The groups that a token names.
    pub(super) groups: Vec<String>,
}

impl Grant {
    /// Returns the streams and the views that it is limited to, or none if it is not limited.
    fn limits(&self) -> Option<[&[String]; 2]> {
        let lists = [&self.streams, &self.views].map(Option::as_deref);
        (lists != [None, None] || self.role == Role::User)
            .then(|| lists.map(Option::unwrap_or_default))
    }
}

/// Somebody who has proved who they are.
#[derive(Debug, Clone)]
pub(crate) struct Identity {
    pub(crate) name: String,
    pub(super) grant: Grant,
    /// The claims of a token that deciders get, as a JSON object.
    pub(crate) claims: Option<Arc<str>>,
    pub(super) proof: Credential,
}

/// The key or token that proved an identity, kept to detect its revocation.
#[derive(Debug, Clone)]
pub(super) enum Credential {
    /// The digest of an API key.
    Key(String),
    /// The digests of the key that signed a token and of the rules for it, and its end since 1970.
    Token { signer: blake3::Hash, rules: blake3::Hash, expires: Duration },
}

/// The end of a refusal that another role would avoid.
const ROLE_SETTINGS: &str = "A key gets its role from `role`, and a token from `tokens.roles`";

/// Why a request is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AccessRefusal {
    #[error("expected an API key or a token in the header Authorization, as `Bearer …`")]
    Missing,
    #[error("the API key is not known to this node")]
    UnknownKey,
    #[error("the token is not valid: {0}")]
    Token(String),
    #[error("the token is not valid: no key of the issuer fits its `kid` and its signature")]
    UnknownSigner,
    #[error("the token cannot be checked, since the keys of its issuer cannot be fetched")]
    IssuerAway,
    #[error(
        "the role `{role}` of `{name}` may not do this, which needs `{needed}`. {ROLE_SETTINGS}"
    )]
    Role { name: String, role: &'static str, needed: &'static str },
    #[error("`{name}` may use only {allowed}, by its lists `streams` and `views`")]
    Elsewhere { name: String, allowed: String },
    #[error("`{name}` may use no stream and no view: its lists `streams` and `views` are empty")]
    EmptyLists { name: String },
    #[error(
        "`{name}` may read only their own streams: follow them at /slice. To read all needs the role \
         `viewer`. {ROLE_SETTINGS}"
    )]
    OnlySlice { name: String },
    #[error("nobody may use this address")]
    Closed,
}

#[derive(Debug)]
pub(super) struct AccessPolicy {
    /// The keys by their digests.
    keys: BTreeMap<String, (String, Grant)>,
    pub(super) tokens: Option<TokenRules>,
    rates: RateLimits,
    pub(super) visitors: VisitorSettings,
    #[cfg(feature = "redis")]
    pub(super) shared: Option<SharedBuckets>,
    /// The digest of the file.
    pub(super) digest: String,
}

impl AccessPolicy {
    /// Reads an access file. `earlier` are the rules that it replaces.
    pub(super) fn read(
        file: &Path,
        files: &mut WatchedFiles,
        earlier: Option<&Self>,
    ) -> Result<Self, AccessError> {
        let text = io::read_to_string(&*files.read(file)?)?;
        let AccessFile { keys, tokens, rates, visitors } = toml::from_str(&text)?;
        let folder = file.parent().unwrap_or(Path::new("."));
        let earlier = earlier.and_then(|earlier| earlier.tokens.as_ref());
        let tokens =
            tokens.map(|tokens| TokenRules::new(tokens, folder, files, earlier)).transpose()?;
        let mut by_digest = BTreeMap::new();
        for (name, KeyEntry { digest, role, streams, views }) in keys {
            let place = format!("keys.{name}.digest");
            if !api_key::is_digest(&digest) {
                let problem = "expected a line that `everview key` wrote".to_owned();
                return Err(AccessError::Setting { place, problem });
            }
            let grant = Grant { role, streams, views, groups: Vec::new() };
            if by_digest.insert(digest, (name, grant)).is_some() {
                let problem = "another key has the same digest".to_owned();
                return Err(AccessError::Setting { place, problem });
            }
        }
        if let Some(key) = development::admin_key() {
            let grant = Grant { role: Role::Admin, streams: None, views: None, groups: Vec::new() };
            by_digest.insert(digest(key), ("developer".into(), grant));
        }
        let no_redis = |problem| AccessError::Setting { place: "rates.redis".into(), problem };
        if rates.redis.is_some() && cfg!(not(feature = "redis")) {
            return Err(no_redis(missing_feature("redis")));
        }
        Ok(Self {
            #[cfg(feature = "redis")]
            shared: rates.shared_buckets(folder).map_err(|error| no_redis(error.to_string()))?,
            keys: by_digest,
            tokens,
            rates,
            visitors,
            digest: digest(&text),
        })
    }

    /// Describes how the keys and their permissions differ from earlier ones, a sentence for each.
    pub(super) fn changes_since(&self, earlier: &Self) -> Vec<String> {
        let deleted = earlier.keys.iter().filter(|(digest, _)| !self.keys.contains_key(*digest));
        let deleted = deleted.map(|(_, (name, _))| format!("the key of {name} was deleted"));
        let new = self.keys.iter().filter(|(digest, key)| earlier.keys.get(*digest) != Some(key));
        let new = new.map(|(_, (name, grant))| {
            let limits = grant.limits().map_or_else(String::new, |lists| {
                let [streams, views] = lists.map(<[String]>::len);
                format!(", for {streams} of the streams and {views} of the views")
            });
            format!("the key of {name} has the role {}{limits}", grant.role.name())
        });
        let mut changes: Vec<String> = deleted.chain(new).collect();
        if self.token_rules() != earlier.token_rules() {
            changes.push("the rules for tokens changed".into());
        } else if self.has_other_signers(earlier) {
            let count = self.signers().count();
            changes.push(format!("the keys that sign tokens changed, and are {count} now"));
        }
        if changes.is_empty() && self.digest != earlier.digest {
            changes.push("the access file changed, but no key in it".into());
        }
        changes
    }

    /// Returns true if a file has other keys than before, or the issuer since the last call.
    fn has_other_signers(&self, earlier: &Self) -> bool {
        match self.tokens.as_ref().and_then(TokenRules::issuer) {
            Some(issuer) => issuer.take_change(),
            None => !self.signers().eq(earlier.signers()),
        }
    }

    fn token_rules(&self) -> Option<blake3::Hash> {
        self.tokens.as_ref().map(|tokens| tokens.digest)
    }

    fn signers(&self) -> impl Iterator<Item = blake3::Hash> {
        self.tokens.iter().flat_map(TokenRules::signers)
    }

    pub(super) fn identify(&self, credential: &str) -> Result<Identity, AccessRefusal> {
        if credential.starts_with(PREFIX) {
            // Only digests are compared, and nobody can choose a key by its digest. So the time
            // that this takes says nothing.
            return self.key(digest(credential)).ok_or(AccessRefusal::UnknownKey);
        }
        match &self.tokens {
            Some(tokens) => tokens.identify(credential),
            None => Err(AccessRefusal::UnknownKey),
        }
    }

    pub(super) fn key_named(&self, name: &str) -> Option<Identity> {
        self.key(self.keys.iter().find(|(_, (known, _))| known == name)?.0.clone())
    }

    fn key(&self, digest: String) -> Option<Identity> {
        let (name, grant) = self.keys.get(&digest)?.clone();
        Some(Identity { name, grant, claims: None, proof: Credential::Key(digest) })
    }

    pub(super) fn knows(&self, identity: &Identity) -> bool {
        match &identity.proof {
            Credential::Key(digest) => self
                .keys
                .get(digest)
                .is_some_and(|(name, grant)| *name == identity.name && *grant == identity.grant),
            Credential::Token { signer, rules, expires } => {
                now() < *expires
                    && self.token_rules() == Some(*rules)
                    && self.signers().any(|known| known == *signer)
            }
        }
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
    /// Returns true if the identity may use only some streams and views, or none.
    pub(crate) fn is_limited(&self) -> bool {
        self.grant.limits().is_some()
    }

    /// Returns the patterns of the views whose rows it may all read, or none if it is not limited.
    pub(crate) fn granted_views(&self) -> Option<&[String]> {
        self.grant.limits().map(|[_, views]| views)
    }

    /// Returns the name of its role.
    pub(crate) const fn role_name(&self) -> &'static str {
        self.grant.role.name()
    }

    /// Returns the sources of its slice, or none if it may read the whole log or no stream.
    pub(crate) fn scope(&self) -> Option<AccessScope> {
        let [streams, views] = self.grant.limits()?.map(<[String]>::to_vec);
        let user = (self.grant.role == Role::User).then(|| self.name.clone());
        let groups = user.as_ref().map_or_default(|_| self.grant.groups.clone());
        let has_slice = user.is_some() || !streams.is_empty();
        has_slice.then_some(AccessScope { user, groups, streams, views })
    }

    /// Returns true if it has the role of an operator, or a higher one.
    pub(crate) const fn operates(&self) -> bool {
        self.grant.role.may(Permission::Operate)
    }

    /// Returns an error unless the identity may do this. Returns the sources of its slice if it may
    /// do so only within that.
    pub(crate) fn check(
        &self,
        permission: Permission,
        target: &RequestTarget,
    ) -> Result<Option<AccessScope>, AccessRefusal> {
        let name = self.name.clone();
        let role = self.grant.role;
        let is_user = role == Role::User;
        let is_command = matches!(target, RequestTarget::Command(_));
        // Events of their own would let users go around the rules.
        if !role.may(permission) || is_user && permission == Permission::Write && !is_command {
            let needed = Role::lowest_with(permission).name();
            return Err(AccessRefusal::Role { name, role: role.name(), needed });
        }
        let Some([streams, views]) = self.grant.limits() else { return Ok(None) };
        match target {
            RequestTarget::View(view) if matches(views, view) => return Ok(None),
            RequestTarget::Everything | RequestTarget::Views if is_user => {
                return Err(AccessRefusal::OnlySlice { name });
            }
            _ if is_user => return Ok(self.scope()),
            RequestTarget::Views if streams.is_empty() && !views.is_empty() => {
                return Ok(Some(AccessScope { views: views.to_vec(), ..AccessScope::default() }));
            }
            RequestTarget::Slice if !streams.is_empty() => return Ok(self.scope()),
            // Its rules may name other streams.
            RequestTarget::Command(stream) if matches(streams, stream) => return Ok(self.scope()),
            RequestTarget::Stream(stream) if matches(streams, stream) => {
                return Ok(None);
            }
            _ => {}
        }
        if streams.is_empty() && views.is_empty() {
            return Err(AccessRefusal::EmptyLists { name });
        }
        let streams = streams.iter().map(|stream| format!("/streams/{stream}/events"));
        let views = views.iter().map(|view| format!("/views/{view}"));
        let allowed = streams.chain(views).collect::<Vec<_>>().join(", ");
        Err(AccessRefusal::Elsewhere { name, allowed })
    }
}

/// Returns the time since 1970.
pub(super) fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}
