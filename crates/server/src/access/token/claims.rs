//! The claims of a token whose signature is right. Each error names its claim.

use std::time::Duration;

use clap::ValueEnum as _;
use serde_json::Value;

use super::settings::{Mapped, TokenSettings};
use crate::access::permission::Role;
use crate::access::policy::{Grant, now};

/// The seconds by which the issuer's clock may be ahead, unless the file sets a leeway.
const AHEAD_SECONDS: u32 = 60;

/// The most characters of a claim that an error repeats.
const SHOWN: usize = 200;

/// From here on, a float no longer tells whole numbers apart: 2^53.
const INEXACT: f64 = 9_007_199_254_740_992.0;

/// Claims with the settings by which they are read.
pub(super) struct Claims<'a> {
    all: &'a Value,
    settings: &'a TokenSettings,
}

impl<'a> Claims<'a> {
    pub(super) const fn new(all: &'a Value, settings: &'a TokenSettings) -> Self {
        Self { all, settings }
    }

    /// Checks the issuer, the audience and the times. Returns the end of the token, since 1970.
    pub(super) fn check(&self) -> Result<Duration, String> {
        let TokenSettings { issuer, audience, leeway, claims: paths, .. } = self.settings;
        self.expect("iss", std::slice::from_ref(issuer))?;
        if let Some(audience) = audience {
            self.expect(paths.audience.as_deref().unwrap_or("aud"), audience)?;
        }
        let now = now();
        let seconds = |count: u32| Duration::from_secs(count.into());
        let latest = now + seconds(leeway.unwrap_or(AHEAD_SECONDS));
        if self.all.get("nbf").is_some() && self.time("nbf")? > latest {
            let expected = format!("a time up to {}", latest.as_secs());
            return Err(self.unexpected("nbf", &expected) + ": check the clocks");
        }
        let end = self.time("exp")?.saturating_add(seconds(leeway.unwrap_or(0)));
        if end <= now {
            let expected = format!("a time after {}", now.as_secs());
            return Err(self.unexpected("exp", &expected) + ": it has expired");
        }
        Ok(end)
    }

    /// Returns the name of the user.
    pub(super) fn user(&self) -> Result<String, String> {
        let path = self.settings.claims.user.as_deref().unwrap_or("sub");
        let name = find(self.all, path).and_then(text).filter(|name| !name.is_empty());
        name.ok_or_else(|| self.unexpected(path, "the name of a user"))
    }

    /// Returns the rights of the user.
    pub(super) fn grant(&self) -> Result<Grant, String> {
        let paths = &self.settings.claims;
        // Issuers leave out a list that is empty, so a path that the file names always limits.
        let limit = |path: Option<&str>, usual| match path {
            None if self.all.get(usual).is_none() => Ok(None),
            _ => self.texts(path.unwrap_or(usual)).map(Some),
        };
        let groups = paths.groups.as_deref().map(|path| self.texts(path)).transpose()?;
        Ok(Grant {
            role: self.role()?,
            streams: limit(paths.streams.as_deref(), "streams")?,
            views: limit(paths.views.as_deref(), "views")?,
            groups: groups.into_iter().flatten().filter(|group| !group.is_empty()).collect(),
        })
    }

    /// Returns the highest role that the token names, or else the default.
    fn role(&self) -> Result<Role, String> {
        let TokenSettings { claims: paths, roles, default_role, .. } = self.settings;
        let path = paths.role.as_deref().unwrap_or("role");
        let mut highest = None;
        for name in self.texts(path)? {
            let mapped = match roles {
                Some(roles) => roles.get(&name).copied(),
                None => Role::from_str(&name, false).ok().map(Mapped::Role),
            };
            match mapped {
                Some(Mapped::Role(role)) => highest = highest.max(Some(role)),
                Some(Mapped::Refused) => {
                    return Err(format!("the role `{name}` in the claim `{path}` is refused"));
                }
                None => {}
            }
        }
        highest.or(*default_role).ok_or_else(|| {
            let expected = match roles {
                Some(_) => "a role that `tokens.roles` maps",
                None => "`user`, `viewer`, `writer`, `operator` or `admin`",
            };
            self.unexpected(path, expected)
        })
    }

    /// Returns an error unless a claim has one of some texts.
    fn expect(&self, path: &str, wanted: &[String]) -> Result<(), String> {
        let is_wanted = |found: &Value| wanted.iter().any(|wanted| found == wanted);
        if self.items(path).iter().any(is_wanted) {
            return Ok(());
        }
        Err(self.unexpected(path, &format!("\"{}\"", wanted.join("\" or \""))))
    }

    fn time(&self, name: &str) -> Result<Duration, String> {
        let seconds = self.all[name].as_f64().map(|seconds| seconds.max(0.0));
        let time = seconds.map(|it| Duration::try_from_secs_f64(it).unwrap_or(Duration::MAX));
        time.ok_or_else(|| self.unexpected(name, "the seconds since 1970"))
    }

    fn texts(&self, path: &str) -> Result<Vec<String>, String> {
        let texts: Option<_> = self.items(path).iter().map(text).collect();
        texts.ok_or_else(|| self.unexpected(path, "a text or a list of texts"))
    }

    /// Returns a claim as a list. Some languages write an empty one as `null`.
    fn items(&self, path: &str) -> &[Value] {
        match find(self.all, path) {
            None | Some(Value::Null) => &[],
            Some(Value::Array(items)) => items,
            Some(one) => std::slice::from_ref(one),
        }
    }

    fn unexpected(&self, path: &str, expected: &str) -> String {
        let found = find(self.all, path).map_or_else(|| "no such claim".into(), Value::to_string);
        let more = if found.chars().nth(SHOWN).is_some() { "…" } else { "" };
        format!("expected {expected} in the claim `{path}`, found {found:.SHOWN$}{more}")
    }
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
