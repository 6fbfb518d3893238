//! Closes the permissions whose rows are stale, since a quarantined event may be a removal.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::{Engine, Stale, StaleRow, Value};
use everview_sync::definitions::slices::{EVERYONE, MEMBERS, READERS, STREAMS, wrong_columns};
use everview_sync::wire::Merger;

use super::ALL_USERS;
use crate::feed::uniform;
use crate::log::Record;

/// The names of the views that give streams and users their groups.
pub(crate) const RELATIONS: [&str; 4] = [STREAMS, MEMBERS, READERS, EVERYONE];

/// The maximum number of causes that get a notice of their own.
const MAX_NOTICES: usize = 20;

/// The permissions that do not count for now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ClosedPermissions {
    pub(crate) is_all: bool,
    /// True if all are closed because of the node's budgets or its disk, which other nodes do not share.
    pub(super) is_own_fault: bool,
    pub(super) permissions: BTreeSet<StalePermission>,
    /// Sentences for operators.
    pub(crate) notices: Vec<String>,
}

/// The reason why a node has closed all slices.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClosingCause {
    /// The definitions are wrong, so every node closes them.
    Definitions,
    /// The node lacks memory or disk, which another node may have.
    Resources,
}

/// A row that a relation may have wrongly, or may lack. An unknown name or group stands for any.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StalePermission {
    pub(super) relation: &'static str,
    is_missing: bool,
    /// The stream or user.
    pub(crate) name: Option<String>,
    pub(crate) group: Option<String>,
}

impl StalePermission {
    /// Returns none if the row grants nothing, or if nobody can tell who lacks it.
    pub(crate) fn of(relation: &'static str, row: &StaleRow) -> Option<Self> {
        let part = |column| match row.cells.get(column) {
            Some(Some(value)) => name_of(value).map(Some),
            _ => Some(None),
        };
        let group = if relation == EVERYONE { Some(ALL_USERS.into()) } else { part(1)? };
        let permission = Self { relation, is_missing: row.is_missing, name: part(0)?, group };
        (!permission.is_missing || permission.name.is_some()).then_some(permission)
    }

    fn notice(&self, cause: &Stale) -> String {
        let named = |kind, name: &Option<String>| {
            name.as_ref().map_or_else(|| format!("any {kind}"), |it| format!("the {kind} `{it}`"))
        };
        let name = named(if self.relation == MEMBERS { "user" } else { "stream" }, &self.name);
        let group = match self.relation {
            EVERYONE => format!("`{EVERYONE}`"),
            _ => named("group", &self.group),
        };
        let hint = match cause.event {
            Some(_) => "change the view or add an upcaster, so that the event is folded",
            None if cause.error.is_none() => "`source` in /status says why",
            None => "correct the view, or the data with another event",
        };
        format!("{cause}, so permissions are closed, such as that of {name} in {group}: {hint}")
    }
}

impl ClosedPermissions {
    /// Returns the permissions that are closed at an engine's playhead.
    pub(crate) fn of(engine: &Engine) -> Self {
        let outgrown = engine.basis(&RELATIONS).failed().map(|view| {
            format!("the view `{view}` has outgrown its budget: change it, or raise the budget")
        });
        let failure = engine.failure().map(ToString::to_string).or(outgrown);
        let failure = failure.map(|reason| format!("all slices are closed: {reason}"));
        let wrong = wrong_columns(engine).map(|(name, problem)| {
            format!("no user has a group, since {name} is wrong: {problem}")
        });
        let absent = absent_relation(engine).map(|name| {
            format!("all slices are closed: `{name}` needs Rust code that this program lacks")
        });
        let is_own_fault = failure.is_some();
        let mut notices: Vec<_> = failure.into_iter().chain(wrong).chain(absent).collect();
        let is_all = !notices.is_empty();
        let mut permissions = BTreeSet::new();
        let mut causes = BTreeMap::new();
        for relation in RELATIONS.into_iter().filter(|_| !is_all) {
            for row in engine.stale_rows(relation) {
                let Some(permission) = StalePermission::of(relation, &row) else { continue };
                if causes.len() < MAX_NOTICES {
                    let cause = (row.cause.event, row.cause.view.clone());
                    causes.entry(cause).or_insert_with(|| permission.notice(&row.cause));
                }
                permissions.insert(permission);
            }
        }
        notices.extend(causes.into_values());
        if notices.len() == MAX_NOTICES {
            notices.push(format!("{} permissions are closed in all", permissions.len()));
        }
        Self { is_all, is_own_fault, permissions, notices }
    }

    /// Returns why all permissions are closed, if they are.
    pub(crate) fn cause(&self) -> Option<ClosingCause> {
        let cause =
            if self.is_own_fault { ClosingCause::Resources } else { ClosingCause::Definitions };
        self.is_all.then_some(cause)
    }

    /// Returns true if a user's place in a group is closed.
    pub(super) fn has_member(&self, user: &str, group: &str) -> bool {
        self.has(MEMBERS, user, group)
    }

    /// Returns true if a stream's place in a group is closed. A second group would end it too.
    pub(super) fn has_stream(&self, stream: &str, group: &str) -> bool {
        self.has(STREAMS, stream, group)
            || self.missing(STREAMS, stream).any(|it| it != Some(group))
    }

    /// Returns true if the permission of a group, or of [`ALL_USERS`], to read a stream is closed.
    pub(super) fn has_reader(&self, stream: &str, group: &str) -> bool {
        self.has(if group == ALL_USERS { EVERYONE } else { READERS }, stream, group)
    }

    /// Returns true if a stream may lack a group or a reader.
    pub(super) fn may_lack_row(&self, stream: &str) -> bool {
        [STREAMS, READERS, EVERYONE].iter().any(|it| self.missing(it, stream).next().is_some())
    }

    /// Returns true if a row of a relation does not count.
    pub(crate) fn has(&self, relation: &'static str, name: &str, group: &str) -> bool {
        let has =
            |name| self.groups(relation, false, name).any(|it| it.is_none_or(|it| it == group));
        self.is_all || has(Some(name)) || has(None)
    }

    /// Returns the groups that a stream or user may lack in a relation.
    pub(crate) fn missing(
        &self,
        relation: &'static str,
        name: &str,
    ) -> impl Iterator<Item = Option<&str>> {
        self.groups(relation, true, Some(name))
    }

    fn groups(
        &self,
        relation: &'static str,
        is_missing: bool,
        name: Option<&str>,
    ) -> impl Iterator<Item = Option<&str>> {
        let first =
            || StalePermission { relation, is_missing, name: name.map(Into::into), group: None };
        let later = (!self.permissions.is_empty()).then(|| self.permissions.range(first()..));
        let is_same = move |it: &&StalePermission| {
            it.relation == relation && it.is_missing == is_missing && it.name.as_deref() == name
        };
        later.into_iter().flatten().take_while(is_same).map(|it| it.group.as_deref())
    }

    /// Returns the stale rows of all relations that begin with a stream.
    pub(super) fn of_streams(&self) -> impl Iterator<Item = &StalePermission> {
        self.permissions.iter().filter(|permission| permission.relation != MEMBERS)
    }

    /// Returns the streams for which two differ, or none if they may differ for any.
    pub(super) fn differing_streams<'a>(&'a self, other: &'a Self) -> Option<Vec<&'a str>> {
        (self.is_all == other.is_all).then_some(())?;
        let permissions = self.permissions.symmetric_difference(&other.permissions);
        permissions
            .filter(|permission| permission.relation != MEMBERS)
            .map(|it| it.name.as_deref())
            .collect()
    }
}

/// Returns the name that a value of a relation stands for: a text, or the digits of an integer.
pub(crate) fn name_of(value: &Value) -> Option<String> {
    match value {
        Value::Text(text) if !text.is_empty() => Some(text.to_string()),
        Value::Int(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Returns the values that stand for some names.
pub(crate) fn values_of(names: &BTreeSet<String>) -> impl Iterator<Item = Value> {
    names.iter().flat_map(|name| {
        let number = name.parse().ok().filter(|number: &i64| number.to_string() == *name);
        number.map(Value::Int).into_iter().chain([Value::text(name)])
    })
}

/// Returns the two names in a row of a relation. A stream alone has the group [`ALL_USERS`].
pub(crate) fn pair_of(row: &[Value]) -> Option<(String, String)> {
    Some((name_of(row.first()?)?, row.get(1).map_or(Some(ALL_USERS.into()), name_of)?))
}

/// Returns true if views give streams or users their groups.
pub(crate) fn has_permissions(engine: &Engine) -> bool {
    RELATIONS.iter().any(|name| engine.view(name).is_some()) || absent_relation(engine).is_some()
}

fn absent_relation(engine: &Engine) -> Option<&String> {
    engine.absent_views().iter().find(|name| RELATIONS.contains(&name.as_str()))
}

/// Folds records as the next events of an engine.
pub(crate) fn fold(engine: &mut Engine, merger: &mut Merger, records: &[Record]) {
    for stretch in records.chunk_by(|a, b| a.epoch == b.epoch) {
        let lines = stretch.iter().flat_map(|record| [uniform(&record.json), "\n".into()]);
        merger.receive(engine, stretch[0].epoch, &lines.collect::<String>());
    }
    engine.seek(engine.head());
}

#[cfg(test)]
mod tests;
