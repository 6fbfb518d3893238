//! The hosts that a node may call, and how it signs and repeats its work.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use everview_sync::definitions::reactions::Reaction;
use tokio::sync::watch;
use url::Url;

use super::function::{ReactionFunction, ReactionFunctions};
use super::webhook::{NamedSecrets, Webhook};
use crate::platform::logging;

/// The beginning of a secret in Standard Webhooks.
const SECRET_PREFIX: &str = "whsec_";

const EXPECTED_URL: &str = "expected an address such as https://shop.example/hook";

/// Why a webhook may not call a URL.
#[derive(Debug, thiserror::Error)]
pub(super) enum WebhookUrlError {
    #[error("{EXPECTED_URL}: {0}")]
    Syntax(url::ParseError),
    #[error("{EXPECTED_URL}, found the scheme `{0}`")]
    Scheme(String),
    #[error("{EXPECTED_URL}, found one with a user: put a secret into the header `authorization`")]
    Credentials,
    #[error("the node may not call {0}: start it with --allow-webhook {0}")]
    HostNotAllowed(String),
}

/// A field of a reaction, and what is wrong with it.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{problem}")]
pub(super) struct InvalidReaction {
    pub(super) field: &'static str,
    pub(super) problem: String,
}

impl InvalidReaction {
    pub(super) fn new(field: &'static str, problem: impl Into<String>) -> Self {
        Self { field, problem: problem.into() }
    }
}

/// The settings of a node for all reactions.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "it has secrets")]
pub struct ReactionSettings {
    /// Names, with a port unless it is the usual one.
    pub hosts: Vec<String>,
    /// If there are none, posts are signed with the secret in the log.
    pub secrets: Vec<String>,
    /// The file with the secrets that reactions name, and those as it was last read.
    pub secrets_file: Option<PathBuf>,
    pub(super) named_secrets: watch::Sender<Arc<NamedSecrets>>,
    /// The running node owns them. A function may hold an `Everview`, whose log would otherwise never close.
    pub(crate) functions: Weak<ReactionFunctions>,
    pub timeout: Duration,
    /// The number of failures after which work waits for an operator.
    pub attempts: u32,
    /// The number of this node's region, and that of the region which works, if it is named.
    pub(crate) regions: Option<(u8, Option<u8>)>,
}

impl Default for ReactionSettings {
    fn default() -> Self {
        let timeout = Duration::from_secs(15);
        Self {
            hosts: Vec::new(),
            secrets: Vec::new(),
            secrets_file: None,
            named_secrets: watch::Sender::default(),
            functions: Weak::new(),
            timeout,
            attempts: 20,
            regions: None,
        }
    }
}

/// A host or a secret that is none.
#[derive(Debug)]
pub(crate) enum InvalidSetting {
    Host(String),
    Secret,
    File { file: String, error: io::Error },
}

impl ReactionSettings {
    /// Reads the file of secrets. Returns an error for a host or a secret that is none.
    pub(crate) fn checked(mut self) -> Result<Self, InvalidSetting> {
        if let Some(file) = &self.secrets_file {
            let invalid = |error| InvalidSetting::File { file: file.display().to_string(), error };
            self.named_secrets =
                watch::Sender::new(NamedSecrets::read(file).map_err(invalid)?.into());
        }
        if let Some(host) = self.hosts.iter().find(|host| address_of("http", host).is_none()) {
            return Err(InvalidSetting::Host(host.clone()));
        }
        if self.secrets.iter().any(|secret| key_of(secret).is_none()) {
            return Err(InvalidSetting::Secret);
        }
        Ok(self)
    }

    /// Reads the file of secrets again. One that cannot be used changes nothing.
    pub(crate) fn reload_secrets(&self) {
        let Some(file) = &self.secrets_file else { return };
        match NamedSecrets::read(file) {
            Ok(secrets) => {
                self.named_secrets.send_replace(secrets.into());
                logging::info!("the secrets of reactions are reloaded");
            }
            Err(error) => {
                logging::warn!(
                    "the secrets of reactions stay as they are: {}: {error}",
                    file.display()
                );
            }
        }
    }

    /// Returns the present secrets. An attempt has to check, send and redact the same ones.
    pub(super) fn named_secrets(&self) -> Arc<NamedSecrets> {
        Arc::clone(&self.named_secrets.borrow())
    }

    /// Returns an error if this node may not do the work of a reaction.
    pub(super) fn check(&self, reaction: &Reaction) -> Result<(), InvalidReaction> {
        if let Some((_, None)) = self.regions {
            let problem = "only one of two regions may react: give the nodes of both the same \
                           --reactions-in NUMBER";
            return Err(InvalidReaction::new("view", problem));
        }
        self.function(reaction)?;
        Webhook::of(reaction)?.map_or(Ok(()), |webhook| webhook.check(self, &self.named_secrets()))
    }

    pub(super) fn function(
        &self,
        reaction: &Reaction,
    ) -> Result<Option<ReactionFunction>, InvalidReaction> {
        self.functions.upgrade().unwrap_or_default().find(reaction)
    }

    /// Returns false if another region does the work, or none.
    pub(super) fn is_in_working_region(&self) -> bool {
        self.regions.is_none_or(|(own, working)| working == Some(own))
    }

    /// Returns a URL in the form that is called, if its host is allowed.
    pub(super) fn allowed(&self, address: &str) -> Result<Url, WebhookUrlError> {
        let url = Url::parse(address).map_err(WebhookUrlError::Syntax)?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err(WebhookUrlError::Scheme(url.scheme().into()));
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err(WebhookUrlError::Credentials);
        }
        if self.hosts.iter().any(|host| is_at(&url, host)) {
            return Ok(url);
        }
        Err(WebhookUrlError::HostNotAllowed(url.authority().into()))
    }
}

/// Returns true if a URL has this host, and its port or else the usual one.
pub(super) fn is_at(url: &Url, host: &str) -> bool {
    address_of(url.scheme(), host).is_some_and(|root| root.origin() == url.origin())
}

/// Returns the root URL of a host, or none if the text is more or less than a host and a port.
pub(super) fn address_of(scheme: &str, host: &str) -> Option<Url> {
    let is_host = !host.contains(['/', '\\', '*', '@', '?', '#', ',', ' ']);
    Url::parse(&format!("{scheme}://{host}")).ok().filter(|_| is_host)
}

/// Returns the bytes of a secret, or none if it is not one of Standard Webhooks.
pub(super) fn key_of(secret: &str) -> Option<Vec<u8>> {
    let key = BASE64_STANDARD.decode(secret.strip_prefix(SECRET_PREFIX)?).ok()?;
    (24..=64).contains(&key.len()).then_some(key)
}

/// Returns a key as a secret of Standard Webhooks.
pub(super) fn secret_of(key: &[u8]) -> String {
    format!("{SECRET_PREFIX}{}", BASE64_STANDARD.encode(key))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowing(hosts: &[&str]) -> ReactionSettings {
        let hosts = hosts.iter().map(|&host| host.into()).collect();
        ReactionSettings { hosts, ..ReactionSettings::default() }
    }

    #[test]
    fn an_address_is_allowed_only_with_its_host_and_its_port() {
        let settings = allowing(&["Shop.example", "localhost:9000", "[::1]:443"]);
        for (address, is_allowed) in [
            ("https://shop.example/hook?a=1", true),
            ("http://SHOP.example:80", true),
            ("http://localhost:9000/", true),
            ("https://[::1]/", true),
            ("https://shop.example:8443/", false),
            ("https://www.shop.example/", false),
            ("https://shop.example.other.example/", false),
            ("https://shop.example@other.example/", false),
            ("https://ann:secret@shop.example/", false),
            ("http://localhost/", false),
            ("ftp://shop.example/", false),
            ("localhost:9000/hook", false),
        ] {
            assert_eq!(settings.allowed(address).is_ok(), is_allowed, "{address}");
        }
    }

    #[test]
    fn hosts_and_secrets_that_are_none_are_refused() {
        for host in ["", "*", "*.shop.example", "http://shop.example", "shop.example/hook", "a:b"] {
            assert!(allowing(&[host]).checked().is_err(), "{host}");
        }
        for (secret, is_one) in
            [(secret_of(&[7; 24]), true), (secret_of(&[7; 23]), false), ("password".into(), false)]
        {
            let settings = ReactionSettings { secrets: vec![secret], ..allowing(&[]) };
            assert_eq!(settings.checked().is_ok(), is_one);
        }
    }
}
