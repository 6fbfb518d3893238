//! The columns that a reaction names, and what they say about the work of a row.

use std::collections::BTreeSet;

use everview_core::{Digest, Engine, KeyLayout, Timestamp, Value, View, ViewDefinition};
use everview_sync::definitions::reactions::{Reaction, ReactionAction};

use super::id::HashedId;
use super::ledger::ReactionJob;
use super::receiver_backoff::receiver_of;
use super::settings::InvalidReaction;
use super::view_poll::{CausingEvent, key_id};
use super::webhook::Webhook;

/// A row whose stream or due time is unusable.
#[derive(Debug, thiserror::Error)]
#[error("expected {expected} in the column `{column}`, found {found}")]
pub(super) struct InvalidCell {
    expected: &'static str,
    column: String,
    found: &'static str,
}

/// The columns of a reaction's view, and the numbers of those that it names.
#[derive(Debug, Clone, Default)]
pub(super) struct ReactionColumns {
    pub(super) all: everview_core::Columns,
    pub(super) at: Option<usize>,
    /// The column with the stream of its commands, if it sends any.
    pub(super) stream: Option<usize>,
    identity: Vec<usize>,
    /// Tells the identity of a row by its key, if the reaction names no columns for that.
    key_layout: Option<KeyLayout>,
    /// The receiver, if its webhooks are ordered, and the column with the stream that they are about.
    ordered_receiver: Option<HashedId>,
    ordered_by: Option<usize>,
    /// Without such a column, the one called `subject`. It may as well have the subject of a mail.
    subject: Option<usize>,
    /// True for a webhook and for a function.
    pub(super) has_receiver: bool,
    /// The columns in the URL.
    url: Vec<usize>,
    /// True if each row has the data of only one stream, which is in its key.
    pub(super) is_keyed_by_stream: bool,
}

impl ReactionColumns {
    pub(super) fn of(reaction: &Reaction, engine: &Engine) -> Result<Self, InvalidReaction> {
        let name = &reaction.view;
        let Some(view) = engine.view(name) else {
            let known = engine.views().map(View::name).collect::<Vec<_>>().join(", ");
            return Err(InvalidReaction::new(
                "view",
                format!("no view `{name}`; there are: {known}"),
            ));
        };
        let names = view.columns();
        let find = |field, column: &str| {
            names.iter().position(|it| it == column).ok_or_else(|| {
                let names = names.join(", ");
                InvalidReaction::new(
                    field,
                    format!("`{name}` has no column `{column}`; it has: {names}"),
                )
            })
        };
        let webhook = Webhook::of(reaction)?;
        for (field, column) in webhook.iter().flat_map(Webhook::columns) {
            find(field, column)?;
        }
        let sends_commands = !reaction.commands().is_empty();
        let chosen = match &reaction.action {
            ReactionAction::Command { stream, .. } => Some(&**stream),
            ReactionAction::Post(_) => reaction.webhook.stream.as_deref(),
        };
        let stream = find("stream", chosen.unwrap_or("subject"));
        let is_named = sends_commands || chosen.is_some();
        let stream = if is_named { Some(stream?) } else { stream.ok() };
        let url = webhook.iter().flat_map(Webhook::url_columns).map(|it| find("post", it));
        let definition = engine.definitions().views.iter().find(|(known, _)| known == name);
        Ok(Self {
            all: view.into(),
            at: reaction.at.as_ref().map(|column| find("at", column)).transpose()?,
            stream: stream.filter(|_| sends_commands),
            identity: reaction
                .identity
                .iter()
                .map(|it| find("identity", it))
                .collect::<Result<_, _>>()?,
            key_layout: (reaction.identity.is_empty())
                .then(|| engine.key_layout(name))
                .filter(KeyLayout::has_optional_parts),
            ordered_receiver: receiver_of(reaction).filter(|_| !reaction.webhook.is_unordered),
            ordered_by: stream.filter(|_| is_named),
            subject: stream.filter(|_| !is_named),
            has_receiver: receiver_of(reaction).is_some(),
            url: url.collect::<Result<_, _>>()?,
            is_keyed_by_stream: matches!(definition, Some((_, ViewDefinition::Table(table)))
                if table.key.iter().any(|part| part == "subject")),
        })
    }

    /// Returns the numbers of the columns that say when and where the work is done.
    pub(super) fn named(&self) -> impl Iterator<Item = usize> {
        self.at.into_iter().chain(self.stream)
    }

    /// Returns true if the rows of an outer join that differ only in their matches share one job.
    pub(super) const fn merges_matches(&self) -> bool {
        self.key_layout.is_some()
    }

    /// Returns the values that tell a row from others, unless its whole key does.
    pub(super) fn identity(&self, key: &[Value], row: &[Value]) -> Option<Vec<Value>> {
        if let Some(layout) = &self.key_layout {
            let mut key = key.to_vec();
            layout.clear_optional_parts(&mut key);
            return Some(key);
        }
        (!self.identity.is_empty())
            .then(|| self.identity.iter().map(|at| row[*at].clone()).collect())
    }

    /// Returns a name for these values, which differs from that of an equal key.
    pub(super) fn identity_id(
        &self,
        salt: &[u8; 32],
        key: &[Value],
        row: &[Value],
    ) -> Option<HashedId> {
        self.identity(key, row).map(|cells| HashedId(!key_id(salt, &cells).0))
    }

    /// Returns the names of a row: that of its key, and that of its identity if it has one.
    pub(super) fn names(
        &self,
        salt: &[u8; 32],
        key: &[Value],
        row: &[Value],
    ) -> impl Iterator<Item = HashedId> + use<> {
        [key_id(salt, key)].into_iter().chain(self.identity_id(salt, key, row))
    }

    /// Names the URL of a row. That is the name of its receiver, unless the URL has cells.
    pub(super) fn url_id(&self, salt: &[u8; 32], receiver: HashedId, row: &[Value]) -> HashedId {
        let cells: Vec<_> = self.url.iter().map(|at| row[*at].clone()).collect();
        if cells.is_empty() { receiver } else { HashedId(receiver.0 ^ key_id(salt, &cells).0) }
    }

    /// Returns true if the work of two rows has another time or stream.
    pub(super) fn differ(&self, one: &[Value], other: &[Value]) -> bool {
        self.named().any(|column| one[column] != other[column])
    }

    /// Returns true if the command of a reaction has caused an event in the stream of a row's work.
    pub(super) fn is_target(&self, row: &[Value], cause: CausingEvent) -> bool {
        cause.parent.is_some()
            && self.stream.is_some_and(|at| Some(stream_of(&row[at])) == cause.stream)
    }

    /// Returns the `subject` of a row, if only the log can tell whether that is a stream.
    pub(super) fn doubtful_subject(&self, row: &[Value], cause: CausingEvent) -> Option<String> {
        let cell = row.get(self.ordered_receiver.and(self.subject)?)?;
        (!cell.is_null() && Some(stream_of(cell)) != cause.stream).then(|| cell.to_string())
    }

    /// Returns the name of the stream that may have to order a webhook: the row's `subject` if that is
    /// among the `streams`, or else the stream of its event.
    pub(super) fn stream_to_note(
        &self,
        salt: &[u8; 32],
        cause: CausingEvent,
        row: &[Value],
        streams: &BTreeSet<String>,
    ) -> Option<HashedId> {
        let subject = self.doubtful_subject(row, cause).filter(|it| streams.contains(it));
        let stream = subject.map(|it| Digest::of(it.as_bytes())).or(cause.stream);
        self.ordered_receiver.and(stream).map(|stream| stream_id(salt, stream))
    }

    /// Returns the lane of a webhook that has to keep its order.
    pub(super) fn lane(
        &self,
        salt: &[u8; 32],
        work: &ReactionJob,
        row: &[Value],
    ) -> Option<HashedId> {
        let receiver = self.ordered_receiver?;
        let cell = self.ordered_by.and_then(|at| row.get(at)).filter(|cell| !cell.is_null());
        let stream = cell.map(|cell| stream_id(salt, stream_of(cell))).or(work.stream)?;
        Some(HashedId(receiver.0 ^ stream.0))
    }

    /// Returns true if the work of a row is due by a time. A row that lacks its time may still get one.
    pub(super) fn is_overdue(&self, row: &[Value], now: i64) -> bool {
        self.at.is_none_or(|at| time_of(&row[at]).is_some_and(|due| due.millis() <= now))
    }

    /// Returns the milliseconds since 1970 at which a row's work is due, or else 0.
    pub(super) fn due_millis(&self, row: &[Value]) -> i64 {
        self.at.and_then(|at| time_of(&row[at])).map_or(0, Timestamp::millis)
    }

    /// Returns the time of a row's work if it has one, or why the work cannot be done.
    pub(super) fn due(&self, row: &[Value]) -> Result<Option<Timestamp>, InvalidCell> {
        // The journal keeps the reason, and must not have the value.
        let unlike = |expected, column: usize| InvalidCell {
            expected,
            column: self.all.names()[column].clone(),
            found: row[column].kind(),
        };
        let is_no_name = |column: &usize| row[*column].is_null() || row[*column] == Value::text("");
        if let Some(column) = self.stream.filter(is_no_name) {
            return Err(unlike("the name of a stream", column));
        }
        let time = |at: usize| {
            time_of(&row[at]).ok_or_else(|| unlike("a time such as 2026-01-31T12:00:00Z", at))
        };
        self.at.map(time).transpose()
    }
}

fn time_of(cell: &Value) -> Option<Timestamp> {
    if let Value::Text(text) = cell { text.parse().ok() } else { None }
}

fn stream_of(cell: &Value) -> Digest {
    Digest::of(cell.to_string().as_bytes())
}

fn stream_id(salt: &[u8; 32], stream: Digest) -> HashedId {
    HashedId::of(salt, stream.to_string().as_bytes())
}
