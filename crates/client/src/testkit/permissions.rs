//! The permissions of a scenario's user.
//!
//! A node keeps an index of the relations of `[slices]`. A scenario has few rows, so it reads them for each command.
//! `tests/lending/src/permissions.rs` compares the two.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::Command;
use everview_core::json::Json;
use everview_core::typed::message;
use everview_core::{Engine, Outcome, Value};
use everview_sync::definitions::reactions::{self, Reaction};
use everview_sync::definitions::slices::{
    EVERYONE, MEMBERS, OWNED, PERSONAL_GROUP_PREFIX, READERS, STREAMS,
};

use super::{CommandError, EPOCH, Scenario, or_fail};

/// The group that reads the streams of `slices.everyone`. No row can name it.
const ALL_USERS: &str = "";

/// Names of streams or users, each with a group.
type Relation = BTreeSet<(String, String)>;

pub(super) struct UserPermissions {
    user: String,
    /// The user's groups.
    groups: BTreeSet<String>,
    /// None if the definitions have no `[slices]`.
    streams: Option<Relation>,
    readers: Relation,
}

impl UserPermissions {
    #[track_caller]
    pub(super) fn of(Scenario { engine, metadata, .. }: &Scenario) -> Self {
        let Some(user) = metadata.get("identity") else {
            panic!("expected a user: call `user` first")
        };
        for name in [STREAMS, MEMBERS, READERS, EVERYONE] {
            if let Some(row) = engine.stale_rows(name).first() {
                panic!("a node would close permissions, since `{name}` is stale: {}", row.cause);
            }
        }
        let of_token = metadata.get("groups").and_then(|json| Json::parse(json).ok());
        let of_token = of_token.into_iter().flat_map(Json::elements).filter_map(Json::as_str);
        let of_rows = relation(engine, MEMBERS).into_iter().filter(|(name, _)| name == user);
        let mut groups: BTreeSet<_> =
            of_rows.map(|(_, group)| group).chain(of_token.map(String::from)).collect();
        groups.retain(|group| !group.starts_with(PERSONAL_GROUP_PREFIX) && group != ALL_USERS);
        groups.extend(engine.view(OWNED).map(|_| format!("{PERSONAL_GROUP_PREFIX}{user}")));
        let mut readers = relation(engine, READERS);
        readers.extend(relation(engine, EVERYONE));
        let streams = engine.view(STREAMS).map(|_| relation(engine, STREAMS));
        Self { user: user.clone(), groups, streams, readers }
    }

    /// Returns the rows that give streams their groups or readers.
    fn places(&self) -> impl Iterator<Item = &(String, String)> {
        self.streams.iter().flatten().chain(&self.readers)
    }

    /// Returns the group of a stream, unless it has none or several.
    fn group_of(&self, stream: &str) -> Option<&String> {
        let mut groups = self.streams.iter().flatten().filter(|(name, _)| name == stream);
        groups.next().filter(|_| groups.next().is_none()).map(|(_, group)| group)
    }

    fn is_writer(&self, stream: &str) -> bool {
        self.group_of(stream).is_some_and(|group| self.groups.contains(group))
    }

    fn is_reader(&self, stream: &str) -> bool {
        let is_own = |group: &String| group == ALL_USERS || self.groups.contains(group);
        self.readers.iter().any(|(name, group)| name == stream && is_own(group))
    }

    fn may_send(&self, stream: &str, is_new: bool) -> bool {
        let is_free = self.streams.is_some() && self.places().all(|(name, _)| name != stream);
        self.is_writer(stream) || is_new && is_free && !self.is_foreign_group(stream)
    }

    /// Returns true for a group with streams that is neither the user's nor named after them.
    fn is_foreign_group(&self, name: &str) -> bool {
        name != self.user
            && !self.groups.contains(name)
            && self.places().any(|(_, group)| group == name)
    }

    fn may_cross_to(&self, stream: &str) -> bool {
        self.group_of(stream).is_some() && !self.is_reader(stream)
    }

    pub(super) fn readable_streams(&self) -> BTreeSet<String> {
        let streams = self.places().map(|(name, _)| name);
        streams.filter(|it| self.is_writer(it) || self.is_reader(it)).cloned().collect()
    }
}

impl Scenario {
    /// Dispatches a command, and takes it back if it has written where its user may not.
    #[track_caller]
    pub(super) fn dispatch_as_user(&mut self, command: Command) -> Result<Outcome, CommandError> {
        if self.bus.is_withheld_from_users(&command.command_type, &self.reaction_commands) {
            return Err(CommandError::OfReaction(command.command_type));
        }
        let before = UserPermissions::of(self);
        let head = self.engine.head();
        if !before.may_send(&command.stream, self.engine.log().version(&command.stream) == 0) {
            return Err(CommandError::Forbidden(command.stream));
        }
        let groups = before.groups.iter().filter(|it| !it.starts_with(PERSONAL_GROUP_PREFIX));
        let command = command.metadata("groups", message::write(&groups.collect::<Vec<_>>()));
        let outcome = self.bus.dispatch_checked(&mut self.engine, EPOCH, self.now, &command)?;

        let crosses_groups = self.bus.crosses_groups(&command.command_type);
        let mut written = BTreeSet::new();
        let mut firsts = self.engine.log().after(head).filter(|it| written.insert(it.subject));
        let outside = firsts.find(|it| {
            !(before.may_send(it.subject, it.version == 1)
                || crosses_groups && before.may_cross_to(it.subject))
        });
        let mut outside = outside.map(|event| event.subject.to_string());
        drop(firsts);
        if !crosses_groups {
            let after = UserPermissions::of(self);
            let mut placed = after.places().filter(|place| before.places().all(|it| it != *place));
            let foreign = placed.find(|(_, group)| !after.groups.contains(group));
            outside = outside.or(foreign.map(|(stream, _)| stream.clone()));
        }
        let Some(stream) = outside else { return Ok(outcome) };
        self.engine.rewind(head);
        self.bus.forget_after(head);
        Err(CommandError::Forbidden(stream))
    }
}

/// Returns the types of the commands that the reactions of a definitions file send.
#[track_caller]
pub(super) fn reaction_commands(text: &str) -> Vec<String> {
    let reactions = or_fail(reactions::parse(text)).unwrap_or_default();
    reactions.iter().flat_map(Reaction::commands).cloned().collect()
}

fn relation(engine: &Engine, view: &str) -> Relation {
    let name = |value: &Value| match value {
        Value::Text(text) if !text.is_empty() => Some(text.to_string()),
        Value::Int(number) => Some(number.to_string()),
        _ => None,
    };
    let rows = engine.view(view).into_iter().flat_map(|view| view.sample(usize::MAX));
    rows.filter_map(|row| {
        Some((name(row.first()?)?, row.get(1).map_or(Some(ALL_USERS.into()), name)?))
    })
    .collect()
}
