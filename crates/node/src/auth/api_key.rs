//! API keys: `everview key` makes one, and the access file keeps its digest.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::PathBuf;

use super::AccessError;
use super::permission::Role;

/// The start of every API key, by which it is distinguished from a token, and found by tools that look for
/// secrets.
pub(super) const PREFIX: &str = "everview_";

/// Make an API key, and write its digest and permissions to an access file.
///
/// A limited key is isolated from other data. Errors mention no other views or events. They omit the cause of a server
/// failure, as `/readyz` does without a key.
///
/// The `views` digest in heartbeats is all zeros, and a subquery reads only permitted rows.
///
/// Idempotency keys are scoped to the command's stream or, for the `user` role, to the user.
///
/// An event with a decider's `source` and an id that starts with `command/` or `stream/` gets 403.
#[derive(Debug)]
#[cfg_attr(feature = "clap", derive(clap::Args))]
pub struct NewKey {
    /// The name of its owner
    name: String,

    /// The permissions of its owner
    #[cfg_attr(feature = "clap", arg(long, value_enum))]
    role: Role,

    /// Only this stream, or all that begin with the part before a `*`; may be repeated
    #[cfg_attr(feature = "clap", arg(long = "stream", value_name = "NAME"))]
    streams: Vec<String>,

    /// Only this view; may be repeated
    #[cfg_attr(feature = "clap", arg(long = "view", value_name = "NAME"))]
    views: Vec<String>,

    /// The access file; it is created if it does not exist
    #[cfg_attr(feature = "clap", arg(long, value_name = "FILE", default_value = "access.toml"))]
    pub access: PathBuf,
}

/// Returns the digest of an API key. A key is long and random, so it needs no slow hash.
pub(super) fn digest(key: &str) -> String {
    blake3::hash(key.as_bytes()).to_string()
}

pub(super) fn is_digest(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

impl NewKey {
    /// Adds the key to the access file. Returns the key, which is not kept anywhere.
    pub fn run(&self) -> Result<String, AccessError> {
        let mut random = [0; 32];
        getrandom::fill(&mut random).map_err(|error| std::io::Error::other(error.to_string()))?;
        let key = format!("{PREFIX}{}", blake3::Hash::from_bytes(random));
        let mut entry = toml::Table::new();
        entry.insert("digest".into(), digest(&key).into());
        entry.insert("role".into(), self.role.name().into());
        for (name, values) in [("streams", &self.streams), ("views", &self.views)] {
            if !values.is_empty() {
                entry.insert(name.into(), values.clone().into());
            }
        }
        let mut table = toml::Table::new();
        let keys = toml::Table::from_iter([(self.name.clone(), entry.into())]);
        table.insert("keys".into(), keys.into());
        let known = match std::fs::read_to_string(&self.access) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => String::new(),
            read => read?,
        };
        let known: toml::Table = toml::from_str(&known)?;
        if known.get("keys").and_then(|keys| keys.get(&self.name)).is_some() {
            return Err(AccessError::Setting {
                place: format!("keys.{}", self.name),
                problem: "there is a key with this name: choose another one, or delete it".into(),
            });
        }
        let mut file = OpenOptions::new().create(true).append(true).open(&self.access)?;
        // At once, because a node may read the file at any moment.
        file.write_all(format!("\n{table}").as_bytes())?;
        Ok(key)
    }
}
