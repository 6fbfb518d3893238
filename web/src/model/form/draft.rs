//! The state of a form for commands. Its controls and its request are both derived from it.

use std::collections::BTreeMap;

use everview_protocol::session::KnownCommand;

use super::{InvalidInput, SchemaField, data};

/// A command that a form offers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OfferedCommand {
    pub(crate) command_type: String,
    pub(crate) fields: Vec<SchemaField>,
}

impl OfferedCommand {
    pub(crate) fn of(known: &KnownCommand) -> Self {
        let fields = known.fields.iter().map(SchemaField::of).collect();
        Self { command_type: known.command_type.clone(), fields }
    }
}

/// The command that a form shows, ready to be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FilledCommand {
    pub(crate) command_type: String,
    pub(crate) stream: String,
    /// As JSON.
    pub(crate) data: String,
}

/// Everything that a person has chosen and typed in a form.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct CommandDraft {
    /// Until one is chosen, the form shows the first.
    pub(crate) command_type: Option<String>,
    pub(crate) stream: String,
    /// The texts that were entered, by the type of the command and the name of the field.
    texts: BTreeMap<String, BTreeMap<String, String>>,
}

impl CommandDraft {
    pub(crate) fn for_stream(stream: &str) -> Self {
        Self { stream: stream.into(), ..Self::default() }
    }

    /// Returns the command that the form shows.
    pub(crate) fn chosen<'a>(&self, offered: &'a [OfferedCommand]) -> Option<&'a OfferedCommand> {
        let is_chosen = |it: &&OfferedCommand| Some(&it.command_type) == self.command_type.as_ref();
        offered.iter().find(is_chosen).or(offered.first())
    }

    /// Returns the text in a field of a command.
    pub(crate) fn text(&self, command_type: &str, field: &SchemaField) -> String {
        let entered = self.texts.get(command_type).and_then(|texts| texts.get(&field.name));
        entered.unwrap_or(&field.initial).clone()
    }

    pub(crate) fn enter(&mut self, command_type: &str, field: &SchemaField, text: String) {
        self.texts.entry(command_type.into()).or_default().insert(field.name.clone(), text);
    }

    /// Returns a command with the texts of the form.
    ///
    /// # Errors
    ///
    /// Returns an error if the stream is missing, or for the first text that does not fit its field.
    pub(crate) fn fill(&self, command: &OfferedCommand) -> Result<FilledCommand, InvalidInput> {
        let OfferedCommand { command_type, fields } = command;
        let stream = self.stream.trim();
        if stream.is_empty() {
            return Err(InvalidInput { field: None, problem: "Enter a stream.".into() });
        }
        let data = data(fields, |field| self.text(command_type, field))?;
        Ok(FilledCommand { command_type: command_type.clone(), stream: stream.into(), data })
    }
}

/// The idempotency key of a form. Each sending has its own, which only its retries share.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SendingKey {
    /// The key for a new sending, made by the page or typed.
    next: String,
    /// The last sending, until it is decided or its key is replaced.
    undecided: Option<UndecidedSending>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct UndecidedSending {
    key: String,
    command: FilledCommand,
}

impl SendingKey {
    pub(crate) fn new(key: String) -> Self {
        Self { next: key, undecided: None }
    }

    fn retried(&self, command: Option<&FilledCommand>) -> Option<&UndecidedSending> {
        self.undecided.as_ref().filter(|sending| Some(&sending.command) == command)
    }

    /// Returns true if sending a command would repeat the last sending.
    pub(crate) fn is_retry(&self, command: Option<&FilledCommand>) -> bool {
        self.retried(command).is_some()
    }

    /// Returns the key with which a command would be sent.
    pub(crate) fn of(&self, command: Option<&FilledCommand>) -> &str {
        self.retried(command).map_or(&self.next, |sending| &sending.key)
    }

    /// Notes that a command is sent, and returns its key. `fresh` is the key for the next new sending.
    pub(crate) fn send(&mut self, command: &FilledCommand, fresh: String) -> String {
        if !self.is_retry(Some(command)) {
            let key = std::mem::replace(&mut self.next, fresh);
            self.undecided = Some(UndecidedSending { key, command: command.clone() });
        }
        self.of(Some(command)).to_owned()
    }

    /// Notes that the sending with a key is decided, so that the same command would be a new one.
    pub(crate) fn settle(&mut self, key: &str) {
        self.undecided.take_if(|sending| sending.key == key);
    }
}
