//! The claims of a token whose signature is valid. Each error names its claim.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::settings::{MappedRole, TokenSettings};
use crate::auth::permission::Role;
use crate::auth::policy::{Grant, now};

/// The seconds by which the issuer's clock may be ahead, unless the file sets a leeway.
const AHEAD_SECONDS: u32 = 60;

/// The maximum number of characters of a claim that an error repeats.
const MAX_SHOWN_CHARACTERS: usize = 200;

/// From here on, a float no longer tells whole numbers apart: 2^53.
const INEXACT: f64 = 9_007_199_254_740_992.0;

/// The claims whose one text is a list, with spaces between its values.
const SCOPES: [&str; 3] = ["scope", "scopes", "scp"];

/// The claims that users choose themselves. `NAME_verified` says whether the issuer has checked one.
const ADDRESSES: [&str; 2] = ["email", "phone_number"];

/// The member of the claim `events` that makes a token the message of a logout.
const LOGOUT: &str = "http://schemas.openid.net/event/backchannel-logout";

/// A claim that is missing or has the wrong value.
#[derive(Debug, thiserror::Error)]
#[error("expected {expected} in the claim `{path}`, found {found}")]
pub(super) struct UnexpectedClaim {
    path: String,
    expected: String,
    found: String,
}

/// Why the claims of a token are refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum ClaimError {
    #[error(transparent)]
    Unexpected(#[from] UnexpectedClaim),
    #[error("{0}: the node checks no proof of a key. If a proxy does, set `tokens.accept_bound`")]
    KeyBound(UnexpectedClaim),
    #[error("{0}: check the clocks")]
    NotYetValid(UnexpectedClaim),
    #[error("{0}: it has expired")]
    Expired(UnexpectedClaim),
    #[error(
        "{claim}: `{path}` gives access, so the user has to verify it first. If the issuer verifies \
         no addresses, name another claim in `tokens.claims`, such as `user = \"sub\"`"
    )]
    Unverified { claim: UnexpectedClaim, path: String },
    #[error("{0}: add the role to it, or set `tokens.default_role`")]
    UnmappedRole(UnexpectedClaim),
    #[error("the role `{name}` in the claim `{path}` is refused")]
    RefusedRole { name: String, path: String },
}

/// Claims with the settings by which they are read.
pub(super) struct Claims<'a> {
    all: &'a Value,
    settings: &'a TokenSettings,
}

impl<'a> Claims<'a> {
    pub(super) const fn new(all: &'a Value, settings: &'a TokenSettings) -> Self {
        Self { all, settings }
    }

    /// Checks the issuer, the audience, the purpose, the required values and the times. Returns the
    /// end of the token, since 1970.
    pub(super) fn check(&self) -> Result<Duration, ClaimError> {
        let TokenSettings { issuer, audience, leeway, claims: paths, .. } = self.settings;
        self.expect("iss", std::slice::from_ref(issuer))?;
        if let Some(audience) = audience {
            self.expect(paths.audience.as_deref().unwrap_or("aud"), audience)?;
        }
        if self.all["events"].get(LOGOUT).is_some() {
            return Err(self.unexpected("events", "no logout").into());
        }
        if !self.all["cnf"].is_null() && !self.settings.accept_bound {
            return Err(ClaimError::KeyBound(self.unexpected("cnf", "nothing")));
        }
        for (path, wanted) in &self.settings.require {
            if !wanted.iter().any(|value| self.has(path, value)) {
                return Err(self.unexpected(path, &format!("`{}`", wanted.join("` or `"))).into());
            }
        }
        let now = now();
        let seconds = |count: u32| Duration::from_secs(count.into());
        let latest = now + seconds(leeway.unwrap_or(AHEAD_SECONDS));
        if self.all.get("nbf").is_some() && self.time("nbf")? > latest {
            let expected = format!("a time up to {}", latest.as_secs());
            return Err(ClaimError::NotYetValid(self.unexpected("nbf", &expected)));
        }
        let end = self.time("exp")?.saturating_add(seconds(leeway.unwrap_or(0)));
        if end <= now {
            let expected = format!("a time after {}", now.as_secs());
            return Err(ClaimError::Expired(self.unexpected("exp", &expected)));
        }
        Ok(end)
    }

    /// Returns the name of the user.
    pub(super) fn user(&self) -> Result<String, ClaimError> {
        let path = self.settings.claims.user.as_deref().unwrap_or("sub");
        self.check_verified(path)?;
        // Rules know the node's own senders by these names, and users often choose theirs.
        let is_free = |name: &String| !["", "$anonymous", "$reaction"].contains(&name.as_str());
        let name = find(self.all, path).and_then(text).filter(is_free);
        name.ok_or_else(|| self.unexpected(path, "the name of a user").into())
    }

    /// Returns an error if a path has an address that the issuer does not call verified, unless the
    /// file has its own rule for the claim that would say so.
    fn check_verified(&self, path: &str) -> Result<(), ClaimError> {
        let lowercase = path.to_ascii_lowercase();
        let address = ADDRESSES.into_iter().find(|name| lowercase.ends_with(name));
        let Some(address) = address.filter(|_| !self.items(path).is_empty()) else { return Ok(()) };
        let mut flags = vec![format!("{path}_verified"), format!("{path}Verified")];
        // The standard flag is about the standard claim, so it vouches for no other address.
        if self.items(address).is_empty() || self.items(address) == self.items(path) {
            flags.push(format!("{address}_verified"));
        }
        let flag = flags.iter().find(|flag| !self.items(flag).is_empty()).unwrap_or(&flags[0]);
        if self.has(flag, "true") || self.settings.require.contains_key(flag) {
            return Ok(());
        }
        Err(ClaimError::Unverified { claim: self.unexpected(flag, "`true`"), path: path.into() })
    }

    /// Returns the claims for deciders as a JSON object, if the file names any.
    pub(super) fn for_deciders(&self) -> Option<Arc<str>> {
        let paths = &self.settings.claims.deciders;
        let found = paths.iter().filter_map(|path| Some((path, find(self.all, path)?.clone())));
        (!paths.is_empty()).then(|| found.collect::<Value>().to_string().into())
    }

    /// Returns the permissions of the user.
    pub(super) fn grant(&self) -> Result<Grant, ClaimError> {
        let paths = &self.settings.claims;
        // Issuers leave out a list that is empty, so a path that the file names always limits.
        let limit = |path: Option<&str>, usual| match path {
            None if self.all.get(usual).is_none() => Ok(None),
            _ => self.texts(path.unwrap_or(usual)).map(Some),
        };
        let groups = paths.groups.as_deref().map(|path| self.groups(path)).transpose()?;
        let is_shared = |group: &String| !group.is_empty() && !crate::slices::is_personal(group);
        Ok(Grant {
            role: self.role()?,
            streams: limit(paths.streams.as_deref(), "streams")?,
            views: limit(paths.views.as_deref(), "views")?,
            groups: groups.into_iter().flatten().filter(is_shared).collect(),
        })
    }

    fn groups(&self, path: &str) -> Result<Vec<String>, ClaimError> {
        self.check_verified(path)?;
        self.texts(path)
    }

    /// Returns the highest mapped role that the token names, or else the default. The issuer's own
    /// `viewer` or `admin` may mean far less than ours.
    fn role(&self) -> Result<Role, ClaimError> {
        let TokenSettings { claims: paths, roles, default_role, .. } = self.settings;
        let path = paths.role.as_deref().unwrap_or("role");
        let mapped = |name: &str| roles.as_ref()?.get(name).copied();
        let mut highest = None;
        let names = match find(self.all, path) {
            _ if roles.is_none() => Vec::new(),
            Some(Value::Object(all))
                if all.values().all(|it| it.is_boolean() || it.is_object()) =>
            {
                all.iter().filter(|(_, it)| is_granted(it)).map(|(name, _)| name.clone()).collect()
            }
            // The map may name several scopes together.
            Some(Value::String(whole)) if mapped(whole).is_some() => vec![whole.clone()],
            _ => self.texts(path)?,
        };
        for name in names {
            match mapped(&name) {
                Some(MappedRole::Role(role)) => highest = highest.max(Some(role)),
                Some(MappedRole::Refused) => {
                    return Err(ClaimError::RefusedRole { name, path: path.into() });
                }
                None => {}
            }
        }
        highest.or(*default_role).ok_or_else(|| {
            ClaimError::UnmappedRole(self.unexpected(path, "a role that `tokens.roles` maps"))
        })
    }

    /// Returns an error unless a claim has one of some texts.
    fn expect(&self, path: &str, wanted: &[String]) -> Result<(), ClaimError> {
        let is_wanted = |found: &Value| wanted.iter().any(|wanted| found == wanted);
        if self.items(path).iter().any(is_wanted) {
            return Ok(());
        }
        Err(self.unexpected(path, &format!("\"{}\"", wanted.join("\" or \""))).into())
    }

    /// Returns true if a claim is a value or lists it. Some issuers write booleans as texts.
    fn has(&self, path: &str, wanted: &str) -> bool {
        let written = |it: &Value| text(it).or_else(|| Some(it.as_bool()?.to_string()));
        let all = || self.items(path).iter().filter_map(written).collect();
        self.scopes(path).unwrap_or_else(all).iter().any(|found| found == wanted)
    }

    /// Returns the words of a claim with scopes. In other claims, a space is part of a name.
    fn scopes(&self, path: &str) -> Option<Vec<String>> {
        path.rsplit(['.', '/', ':']).next().filter(|name| SCOPES.contains(name))?;
        let words = find(self.all, path)?.as_str()?.split(' ');
        Some(words.filter(|word| !word.is_empty()).map(str::to_owned).collect())
    }

    fn time(&self, name: &str) -> Result<Duration, ClaimError> {
        let seconds = self.all[name].as_f64().map(|seconds| seconds.max(0.0));
        let time = seconds.map(|it| Duration::try_from_secs_f64(it).unwrap_or(Duration::MAX));
        time.ok_or_else(|| self.unexpected(name, "the seconds since 1970").into())
    }

    fn texts(&self, path: &str) -> Result<Vec<String>, ClaimError> {
        let texts = self.scopes(path).or_else(|| self.items(path).iter().map(text).collect());
        texts.ok_or_else(|| self.unexpected(path, "a text or a list of texts").into())
    }

    /// Returns a claim as a list. Some languages write an empty one as `null`.
    fn items(&self, path: &str) -> &[Value] {
        match find(self.all, path) {
            None | Some(Value::Null) => &[],
            Some(Value::Array(items)) => items,
            Some(one) => std::slice::from_ref(one),
        }
    }

    fn unexpected(&self, path: &str, expected: &str) -> UnexpectedClaim {
        let found = find(self.all, path).map_or_else(|| "no such claim".into(), Value::to_string);
        let more = if found.chars().nth(MAX_SHOWN_CHARACTERS).is_some() { "…" } else { "" };
        UnexpectedClaim {
            path: path.into(),
            expected: expected.into(),
            found: format!("{found:.MAX_SHOWN_CHARACTERS$}{more}"),
        }
    }
}

/// Returns true if the value beside the name of a role is `true`, or says where the user has it.
fn is_granted(value: &Value) -> bool {
    *value == true || value.as_object().is_some_and(|places| !places.is_empty())
}

/// Returns the value at a path. A dot may also be part of a name, and longer names win.
fn find<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    value.get(path).or_else(|| {
        let mut dots = path.rmatch_indices('.');
        dots.find_map(|(at, _)| find(value.get(&path[..at])?, &path[at + 1..]))
    })
}

/// Returns a text, or a number as its text unless it may have been rounded to another one.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) if !number.is_f64() || number.as_f64()?.abs() < INEXACT => {
            Some(number.to_string())
        }
        _ => None,
    }
}
