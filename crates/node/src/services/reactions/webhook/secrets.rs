//! The secrets that reactions name. Only the node has their values, and each goes only to its hosts.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use everview_core::json::Json;
use percent_encoding::utf8_percent_encode;
use serde::Deserialize;
use url::{Host, Url};

use super::RESERVED;
use super::template::escape_markup;
use crate::platform::quoting::quoted;
use crate::services::reactions::settings::{InvalidReaction, address_of, is_at};

/// A shorter value would be found, and replaced, in responses that do not repeat it.
const MIN_LENGTH: usize = 8;

/// The fewest characters of a token within a value, such as the last segment of a chat's URL.
const MIN_TOKEN_LENGTH: usize = 12;

const REDACTED: &str = "[secret]";

/// It is not `Debug`, so that no line of the log can have it.
#[derive(Default)]
pub(crate) struct NamedSecrets(BTreeMap<String, NamedSecret>);

pub(super) struct NamedSecret {
    value: String,
    hosts: Vec<String>,
}

/// A secret as the file has it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DeclaredSecret {
    hosts: Vec<String>,
    value: Option<String>,
    env: Option<String>,
    file: Option<PathBuf>,
}

/// Why an entry is no secret. It quotes no part of the entry, since any could be a misplaced value.
#[derive(Debug, thiserror::Error)]
enum EntryError {
    #[error(
        "expected a table with the list `hosts`, and a text in one of `value`, `env` and `file`"
    )]
    Shape,
    #[error("expected `hosts` such as [\"api.shop.example\"], without a scheme, a path or `*`")]
    Hosts,
    #[error("the variable that `env` names is not set")]
    Variable,
    #[error("its `file` cannot be read: {0}")]
    File(#[from] io::Error),
    #[error("expected a value of one line, with at least {MIN_LENGTH} characters")]
    Value,
}

impl NamedSecret {
    fn read(entry: toml::Value, folder: &Path) -> Result<Self, EntryError> {
        let DeclaredSecret { hosts, value, env, file } =
            entry.try_into().map_err(|_| EntryError::Shape)?;
        if hosts.is_empty() || hosts.iter().any(|host| address_of("http", host).is_none()) {
            return Err(EntryError::Hosts);
        }
        let value = match (value, env, file) {
            (Some(value), None, None) => value,
            (None, Some(name), None) => env::var(name).map_err(|_| EntryError::Variable)?,
            (None, None, Some(file)) => fs::read_to_string(folder.join(file))?,
            _ => return Err(EntryError::Shape),
        };
        let value = value.trim_start_matches('\u{feff}').trim();
        if value.len() < MIN_LENGTH || value.contains(char::is_control) {
            return Err(EntryError::Value);
        }
        Ok(Self { value: value.into(), hosts })
    }

    pub(super) fn value(&self) -> &str {
        &self.value
    }

    /// Returns the texts by which a receiver may repeat it, the whole ones first.
    fn forms(&self) -> impl Iterator<Item = String> {
        let encoded = utf8_percent_encode(&self.value, RESERVED).to_string();
        let words = self.value.split(|it: char| !it.is_alphanumeric() && !matches!(it, '-' | '_'));
        let tokens = words.filter(|word| {
            MIN_TOKEN_LENGTH <= word.len() && !word.chars().all(|it| it.is_ascii_lowercase())
        });
        let path = self.value.splitn(4, '/').nth(3).filter(|path| MIN_LENGTH <= path.len());
        [self.value.clone(), encoded, escape_markup(&self.value)]
            .into_iter()
            .chain(path.into_iter().chain(tokens).map(Into::into))
    }
}

impl NamedSecrets {
    pub(in crate::services::reactions) fn read(file: &Path) -> io::Result<Self> {
        let text = fs::read_to_string(file)?;
        let entries: toml::Table = toml::from_str(&text)
            .map_err(|error| io::Error::other(crate::auth::without_source(&error)))?;
        let mut secrets = BTreeMap::new();
        for (name, entry) in entries {
            let secret = NamedSecret::read(entry, file.parent().unwrap_or(Path::new("")))
                .map_err(|error| io::Error::other(format!("the secret `{name}`: {error}")))?;
            secrets.insert(name, secret);
        }
        Ok(Self(secrets))
    }

    /// Returns the secret that a field of a reaction names.
    pub(super) fn get(
        &self,
        field: &'static str,
        name: &str,
    ) -> Result<&NamedSecret, InvalidReaction> {
        let hint = "put it into the file of --reaction-secrets";
        let missing =
            || InvalidReaction::new(field, format!("the node has no secret `{name}`: {hint}"));
        self.0.get(name).ok_or_else(missing)
    }

    /// Returns an error unless there is a URL, and a secret may go there.
    pub(super) fn check_bound(
        &self,
        field: &'static str,
        name: &str,
        url: Option<&Url>,
    ) -> Result<(), InvalidReaction> {
        let hosts = &self.get(field, name)?.hosts;
        let is_its = |host: &String| {
            url.is_some_and(|url| {
                // A host without a port must not get the secret in the clear.
                let has_port =
                    host.rsplit_once(':').is_some_and(|(_, it)| it.parse::<u16>().is_ok());
                is_at(url, host) && (url.scheme() == "https" || has_port || is_loopback(url))
            })
        };
        if hosts.iter().any(is_its) {
            return Ok(());
        }
        let hosts = hosts.join(", ");
        let problem = format!(
            "the secret `{name}` may go only to {hosts}, and by https unless that has a port. \
             The URL in `post` leads elsewhere"
        );
        Err(InvalidReaction::new(field, problem))
    }

    /// Returns the JSON of a response without the secrets that it repeats.
    pub(super) fn redact(&self, value: Json<'_>) -> String {
        let forms: Vec<String> = self.0.values().flat_map(NamedSecret::forms).collect();
        redact(value, &forms)
    }
}

fn redact(value: Json<'_>, forms: &[String]) -> String {
    let clean = |text: &str| {
        quoted(&forms.iter().fold(text.to_owned(), |text, form| text.replace(form, REDACTED)))
    };
    if let Some(text) = value.as_str() {
        clean(&text)
    } else if value.text().starts_with('[') {
        format!("[{}]", value.elements().map(|it| redact(it, forms)).collect::<Vec<_>>().join(","))
    } else if value.text().starts_with('{') {
        // Of two members with one name, readers of JSON take the last.
        let last: BTreeMap<_, _> =
            value.members().zip(0..).map(|((name, _), at)| (name, at)).collect();
        let members = value.members().zip(0..).filter(|((name, _), at)| last[name] == *at);
        let members =
            members.map(|((name, it), _)| format!("{}:{}", clean(&name), redact(it, forms)));
        format!("{{{}}}", members.collect::<Vec<_>>().join(","))
    } else if forms.iter().any(|form| form == value.text()) {
        quoted(REDACTED)
    } else {
        value.text().into()
    }
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}
