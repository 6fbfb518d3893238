//! Sending commands.

use everview_protocol::session::{CommandOutcome, CommandResult, Reply, Request};
use leptos::prelude::*;

use super::Store;
use crate::dom::now_ms;
use crate::model::form::shop::FIRST_ORDER;
use crate::model::form::{CommandDraft, FilledCommand, OfferedCommand, SendingKey};

/// A command that was sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SentCommand {
    /// The number among the commands of this page, from 1.
    pub(crate) number: usize,
    /// The idempotency key.
    pub(crate) key: String,
    pub(crate) command: FilledCommand,
    /// The outcome, once it is known.
    pub(crate) outcome: Option<CommandOutcome>,
    /// The time until the outcome, in milliseconds.
    pub(crate) took_ms: Option<u64>,
}

/// The form for commands, and what it has sent.
#[derive(Clone, Copy)]
pub(crate) struct Sending {
    pub(crate) draft: RwSignal<CommandDraft>,
    pub(crate) key: RwSignal<SendingKey>,
    /// The latest comes first.
    pub(crate) sent: RwSignal<Vec<SentCommand>>,
}

impl Default for Sending {
    fn default() -> Self {
        Self {
            draft: RwSignal::new(CommandDraft::for_stream(FIRST_ORDER)),
            key: RwSignal::new(SendingKey::new(fresh_key())),
            sent: RwSignal::default(),
        }
    }
}

/// Returns a new idempotency key: the time, and a random number in case another page makes a key at
/// the same time.
pub(crate) fn fresh_key() -> String {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "both fit")]
    let (time, chance) = (js_sys::Date::now() as u64, (js_sys::Math::random() * 65_536.0) as u64);
    format!("key-{time:x}-{chance:04x}")
}

impl Store {
    pub(crate) fn sending(self) -> Sending {
        self.sending.get_value()
    }

    /// Returns the commands that the followed server decides.
    pub(crate) fn server_commands(self) -> Vec<OfferedCommand> {
        self.connection().with(|connection| {
            connection.iter().flat_map(|it| &it.commands).map(OfferedCommand::of).collect()
        })
    }

    /// Sends a command with the key that the form shows for it.
    pub(crate) fn dispatch(self, command: FilledCommand) {
        let key = self.sending().key.write().send(&command, fresh_key());
        let is_same = |it: &SentCommand| it.key == key && it.command == command;
        // The worker repeats a command by itself until it has an outcome.
        if self
            .sending()
            .sent
            .with_untracked(|all| all.iter().any(|it| it.outcome.is_none() && is_same(it)))
        {
            return;
        }
        let number = self.sending().sent.with_untracked(Vec::len) + 1;
        let FilledCommand { command_type, stream, data } = command.clone();
        let request = Request::Dispatch { key: key.clone(), stream, command_type, data };
        let sent = SentCommand { number, key, command, outcome: None, took_ms: None };
        self.sending().sent.update(|all| all.insert(0, sent));
        let begun = now_ms();
        self.ask(request, move |reply| {
            let outcome = match reply {
                Reply::Command(outcome) => outcome,
                Reply::Impossible(reason) => {
                    CommandOutcome { node: None, result: CommandResult::Unavailable { reason } }
                }
                _ => return,
            };
            self.finish(number, outcome, now_ms() - begun);
        });
    }

    fn finish(self, number: usize, outcome: CommandOutcome, took_ms: f64) {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it fits")]
        let took_ms = Some(took_ms as u64);
        self.sending().sent.update(|all| {
            if let Some(sent) = all.iter_mut().find(|sent| sent.number == number) {
                if !matches!(outcome.result, CommandResult::Unavailable { .. }) {
                    self.sending().key.update(|key| key.settle(&sent.key));
                }
                sent.outcome = Some(outcome);
                sent.took_ms = took_ms;
            }
        });
    }
}
