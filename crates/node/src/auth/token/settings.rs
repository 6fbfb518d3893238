//! The part `[tokens]` of an access file.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use serde::de::{Error as _, IntoDeserializer as _};
use serde::{Deserialize, Deserializer};
use toml::Value;

use super::algorithm::Algorithm;
use crate::auth::AccessError;
use crate::auth::permission::Role;

/// The settings for the tokens of one issuer.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::auth) struct TokenSettings {
    pub(super) issuer: String,
    /// A token needs one of these. None only if the file says `false`.
    #[serde(deserialize_with = "audience")]
    pub(super) audience: Option<Vec<String>>,
    /// The only algorithm that is accepted. Otherwise a token could choose a weaker one.
    pub(super) algorithm: Algorithm,
    /// The file or the URL of the issuer's keys. Without it, the issuer is asked for the URL.
    pub(super) keys: Option<String>,
    /// A file with the certificates that vouch for the issuer, in place of the system's and the public ones.
    pub(super) trust: Option<String>,
    /// The seconds after which keys are fetched again.
    pub(super) renew: Option<NonZeroU32>,
    /// The seconds by which the issuer's clock may differ.
    pub(super) leeway: Option<u32>,
    /// The only value of the header `typ` that is accepted.
    #[serde(rename = "type")]
    pub(super) token_type: Option<String>,
    /// True if a proxy checks the proofs of tokens that are bound to a key.
    #[serde(default)]
    pub(super) accept_bound: bool,
    /// The paths of claims, each with the values of which a token needs one.
    #[serde(default, deserialize_with = "required")]
    pub(super) require: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    pub(super) claims: ClaimPaths,
    /// Our roles by the issuer's names. No other name counts.
    pub(super) roles: Option<BTreeMap<String, MappedRole>>,
    pub(super) default_role: Option<Role>,
}

/// The paths of the claims that the file names.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ClaimPaths {
    pub(super) audience: Option<String>,
    pub(super) user: Option<String>,
    pub(super) role: Option<String>,
    pub(super) groups: Option<String>,
    pub(super) streams: Option<String>,
    pub(super) views: Option<String>,
    /// The claims that deciders get.
    #[serde(default)]
    pub(super) deciders: Vec<String>,
}

/// The meaning of one of the issuer's roles.
#[derive(Debug, Clone, Copy)]
pub(super) enum MappedRole {
    Role(Role),
    Refused,
}

impl<'de> Deserialize<'de> for MappedRole {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match Value::deserialize(from)? {
            Value::Boolean(false) => Ok(Self::Refused),
            Value::String(name) => Role::deserialize(name.into_deserializer()).map(Self::Role),
            found => Err(D::Error::custom(format!("expected a role or `false`, found {found}"))),
        }
    }
}

fn audience<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
    let found = Value::deserialize(from)?;
    let names = match &found {
        Value::Boolean(false) => return Ok(None),
        Value::Array(names) if !names.is_empty() => names.as_slice(),
        one => std::slice::from_ref(one),
    };
    let names: Option<_> = names.iter().map(|name| name.as_str().map(str::to_owned)).collect();
    let problem = || format!("expected a text, a list of texts or `false`, found {found}");
    names.map(Some).ok_or_else(|| D::Error::custom(problem()))
}

fn required<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, Vec<String>>, D::Error> {
    let text = |value: &Value| match value {
        Value::String(text) => Some(text.clone()),
        Value::Boolean(_) | Value::Integer(_) => Some(value.to_string()),
        _ => None,
    };
    let mut unread = Vec::from_iter(toml::Table::deserialize(from)?);
    let mut required = BTreeMap::new();
    while let Some((path, found)) = unread.pop() {
        let values = match &found {
            // TOML reads a path without quotes as tables.
            Value::Table(inner) if !inner.is_empty() => {
                unread
                    .extend(inner.iter().map(|(name, it)| (format!("{path}.{name}"), it.clone())));
                continue;
            }
            Value::Array(values) if !values.is_empty() => values.as_slice(),
            one => std::slice::from_ref(one),
        };
        let Some(values) = values.iter().map(text).collect() else {
            let expected = "a text, an integer, a boolean or a list of these";
            return Err(D::Error::custom(format!(
                "expected {expected} for `{path}`, found {found}"
            )));
        };
        if required.insert(path.clone(), values).is_some() {
            return Err(D::Error::custom(format!("expected `{path}` once, found it twice")));
        }
    }
    Ok(required)
}

impl TokenSettings {
    /// Returns the file with the keys, unless they are fetched.
    pub(super) fn file(&self) -> Option<&str> {
        self.keys.as_deref().filter(|keys| !keys.contains("://"))
    }

    /// Returns true if both get the same keys in the same way.
    pub(super) fn has_keys_of(&self, other: &Self) -> bool {
        let [one, other] =
            [self, other].map(|it| (&it.issuer, it.algorithm, &it.keys, &it.trust, it.renew));
        one == other
    }

    /// Refuses settings that would have no effect, or give no token a role.
    pub(super) fn check(&self) -> Result<(), AccessError> {
        let ClaimPaths { audience, user, role, groups, streams, views, deciders } = &self.claims;
        let paths = [audience, user, role, groups, streams, views].into_iter().flatten();
        if paths.chain(deciders).any(String::is_empty) {
            return Err(invalid("claims", "expected the path of a claim, found an empty text"));
        }
        if audience.is_some() && self.audience.is_none() {
            let problem = "expected the values of this claim in `tokens.audience`, found `false`";
            return Err(invalid("claims.audience", problem));
        }
        if self.file().is_some() && (self.trust.is_some() || self.renew.is_some()) {
            return Err(invalid(
                "keys",
                "expected an address for `trust` or `renew`, found a file",
            ));
        }
        if self.roles.is_none() && self.default_role.is_none() {
            let problem = "expected `roles` or `default_role`, found neither. Only mapped roles \
                           count: write `default_role = \"user\"`, or map the issuer's names, as in \
                           `roles = { customer = \"user\", staff = \"writer\" }`";
            return Err(invalid("roles", problem));
        }
        Ok(())
    }
}

/// Returns the error for a setting in `[tokens]`.
pub(super) fn invalid(name: &str, problem: &str) -> AccessError {
    AccessError::Setting { place: format!("tokens.{name}"), problem: problem.into() }
}
