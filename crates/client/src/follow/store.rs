//! The stored commands that all tabs of a site share, without a lock or a leader.
//!
//! Each command is a record of its own, and what becomes of it is a further record with the same id.
//! So no tab overwrites the work of another, and the list of names shows every change.
//! `docs/internals/formats.md` describes the records.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use everview_core::command::ObjectWriter;
use everview_core::json::Json;
use everview_core::{Command, Timestamp};
use everview_driver::date;

use super::owner::CommandOwner;
use super::storage::RecordStorage;

/// The time for which a withdrawal stays for sleeping tabs, and a rejection for its user: 30 days.
const RETENTION_MS: i64 = 30 * 86_400_000;

/// The endings of the records' names.
const COMMAND: &str = "command";
const FAILURE: &str = "failure";
pub(super) const WITHDRAWN: &str = "withdrawn";
pub(super) const UNPREDICTED: &str = "unpredicted";

/// Names a command, and gives it its place in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CommandId {
    /// The time of its dispatch in milliseconds, or more, since a clock may be set back.
    pub(super) order: i64,
    pub(super) random: u64,
}

impl CommandId {
    fn name(self, kind: &str) -> String {
        format!("{}-{:016x}.{kind}", self.order, self.random)
    }

    fn parse(name: &str) -> Option<(Self, &'static str)> {
        let (id, kind) = name.split_once('.')?;
        let (order, random) = id.split_once('-')?;
        let id = Self { order: order.parse().ok()?, random: u64::from_str_radix(random, 16).ok()? };
        Some((id, [COMMAND, FAILURE, WITHDRAWN, UNPREDICTED].into_iter().find(|it| *it == kind)?))
    }
}

#[derive(Debug, Clone)]
pub(super) struct CommandRecord {
    pub(super) command: Command,
    pub(super) time: Timestamp,
    pub(super) owner: CommandOwner,
}

impl CommandRecord {
    pub(super) fn key(&self) -> &str {
        self.command.idempotency_key.as_deref().unwrap_or_default()
    }

    fn to_json(&self, nodes: &[String]) -> String {
        let Self { command, time, owner } = self;
        let version = command.expected_version.map(|version| version.to_string());
        let mut json = ObjectWriter::new()
            .text("type", &command.command_type)
            .text("stream", &command.stream)
            .text("key", self.key())
            .text("data", &command.data)
            .text("time", &time.to_string())
            .text("nodes", &nodes.join(" "));
        for (name, text) in [("version", &version), ("user", &owner.user), ("login", &owner.login)]
        {
            if let Some(text) = text {
                json = json.text(name, text);
            }
        }
        json.finish()
    }

    /// Returns a record with the nodes that it is for.
    fn from_json(json: Json<'_>) -> Option<(Self, String)> {
        let text = |name| text_at(json, name);
        let command = Command {
            command_type: text("type")?,
            stream: text("stream")?,
            data: text("data")?,
            idempotency_key: Some(text("key")?),
            expected_version: text("version").map(|it| it.parse()).transpose().ok()?,
            metadata: Vec::new(),
        };
        let owner = CommandOwner { user: text("user"), login: Some(text("login")?) };
        Some((Self { command, time: text("time")?.parse().ok()?, owner }, text("nodes")?))
    }
}

#[derive(Debug, Clone)]
pub(super) struct CommandFailure {
    pub(super) code: String,
    pub(super) reason: String,
}

/// A storage, with a cache of its records.
pub(super) struct CommandStore {
    pub(super) storage: RecordStorage,
    /// The URLs that the follower was given. Commands for other nodes are left alone.
    nodes: Vec<String>,
    /// Commands for this name are taken too, but none is stored under it.
    shared_name: Option<String>,
    /// The records that have been read.
    known: BTreeSet<(CommandId, &'static str)>,
    pub(super) commands: BTreeMap<CommandId, CommandRecord>,
    pub(super) failures: BTreeMap<CommandId, CommandFailure>,
    /// The number of commands that could not be read, and were removed.
    pub(super) damaged: usize,
}

impl CommandStore {
    pub(super) fn new(
        storage: RecordStorage,
        urls: &[String],
        shared_name: Option<String>,
    ) -> Self {
        let node = |url: &String| url.split('?').next().unwrap_or(url).trim_end_matches('/').into();
        Self {
            storage,
            nodes: urls.iter().map(node).collect(),
            shared_name,
            known: BTreeSet::new(),
            commands: BTreeMap::new(),
            failures: BTreeMap::new(),
            damaged: 0,
        }
    }

    /// Brings the cache up to date with the changes of all tabs.
    pub(super) fn refresh(&mut self) -> io::Result<()> {
        let names = self.storage.names()?;
        let present: BTreeSet<_> = names.iter().filter_map(|it| CommandId::parse(it)).collect();
        self.commands.retain(|id, _| present.contains(&(*id, COMMAND)));
        // A page that is loading may have a failure before it has its command.
        self.failures
            .retain(|id, _| [COMMAND, FAILURE].iter().any(|it| present.contains(&(*id, it))));
        self.known.retain(|record| present.contains(record));
        for (id, kind) in present {
            if !self.has(id, kind) {
                self.load(id, kind)?;
                self.known.insert((id, kind));
            }
        }
        Ok(())
    }

    fn load(&mut self, id: CommandId, kind: &str) -> io::Result<()> {
        let Some(text) = self.storage.read(&id.name(kind))? else { return Ok(()) };
        let json = Json::parse(&text).unwrap_or(Json::NULL);
        let time = text_at(json, "time").and_then(|time| time.parse().ok());
        let is_expired = time.is_some_and(|time| RETENTION_MS < date().millis_since(time));
        match kind {
            COMMAND => {
                let Some((record, nodes)) = CommandRecord::from_json(json) else {
                    self.damaged += 1;
                    return self.remove(id);
                };
                if nodes
                    .split(' ')
                    .any(|node| self.nodes.iter().chain(&self.shared_name).any(|own| own == node))
                {
                    self.commands.insert(id, record);
                }
            }
            FAILURE | WITHDRAWN if is_expired => {
                self.remove(id)?;
                self.storage.remove(&id.name(kind))?;
            }
            FAILURE => {
                let [code, reason] =
                    ["code", "reason"].map(|it| text_at(json, it).unwrap_or_default());
                self.failures.insert(id, CommandFailure { code, reason });
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn has(&self, id: CommandId, kind: &'static str) -> bool {
        self.known.contains(&(id, kind))
    }

    /// Returns true if a command is on disk.
    pub(super) fn is_kept(&self, id: CommandId) -> bool {
        self.commands.contains_key(&id) && self.storage.is_durable(&id.name(COMMAND))
    }

    pub(super) fn put(&mut self, id: CommandId, record: &CommandRecord) -> io::Result<()> {
        self.storage.write(&id.name(COMMAND), &record.to_json(&self.nodes))?;
        self.known.insert((id, COMMAND));
        self.commands.insert(id, record.clone());
        Ok(())
    }

    /// Marks a command as withdrawn or unpredicted.
    pub(super) fn mark(&self, id: CommandId, kind: &str) -> io::Result<()> {
        self.storage.write(&id.name(kind), &dated().finish())
    }

    /// Records a failure, unless the tab that dispatched the command has removed it.
    pub(super) fn fail(&mut self, id: CommandId, failure: CommandFailure) -> io::Result<()> {
        let json = dated().text("code", &failure.code).text("reason", &failure.reason).finish();
        if !self.commands.contains_key(&id) {
            return Ok(());
        }
        self.failures.insert(id, failure);
        self.storage.write(&id.name(FAILURE), &json)
    }

    pub(super) fn remove(&mut self, id: CommandId) -> io::Result<()> {
        // It stays among the known records, so it is not sent again if the storage fails.
        self.commands.remove(&id);
        [COMMAND, FAILURE, UNPREDICTED]
            .iter()
            .try_for_each(|kind| self.storage.remove(&id.name(kind)))
    }
}

fn dated() -> ObjectWriter {
    ObjectWriter::new().text("time", &date().to_string())
}

fn text_at(json: Json<'_>, name: &str) -> Option<String> {
    json.get(name)?.as_str().map(Into::into)
}
