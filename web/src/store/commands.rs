//! Sending commands.

use std::collections::BTreeMap;

use everview_core::command::Message as _;
use everview_core::orders::OrderCommand;
use everview_protocol::session::{CommandOutcome, CommandResult, Reply, Request};
use leptos::prelude::*;

use super::Store;
use crate::dom::now_ms;

/// The form for commands. All kinds of commands share its fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CommandDraft {
    /// The kind of the command.
    pub(crate) kind: CommandKind,
    /// The idempotency key. A command with the same key is carried out only once.
    pub(crate) key: String,
    /// The order.
    pub(crate) order: String,
    /// The customer.
    pub(crate) customer: String,
    /// The region of the customer.
    pub(crate) region: String,
    /// The article.
    pub(crate) sku: String,
    /// The number of articles.
    pub(crate) quantity: String,
    /// The price of one article, in cents.
    pub(crate) price_cents: String,
    /// The method of payment.
    pub(crate) method: String,
    /// The carrier.
    pub(crate) carrier: String,
    /// The reason for the cancellation.
    pub(crate) reason: String,
    /// The type of the command for a server, once the user has chosen one.
    pub(crate) command_type: Option<String>,
    /// The fields of the command for a server, by its type and their names.
    pub(crate) said: BTreeMap<(String, String), String>,
}

/// A command of the order domain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum CommandKind {
    /// Places an order.
    #[default]
    PlaceOrder,
    /// Adds an article to the order.
    AddItem,
    /// Pays the order.
    PayOrder,
    /// Ships the order.
    ShipOrder,
    /// Cancels the order.
    CancelOrder,
}

/// A command that was sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SentCommand {
    /// The number among the commands of this page, from 1.
    pub(crate) number: usize,
    /// The idempotency key.
    pub(crate) key: String,
    /// The stream, such as an order.
    pub(crate) stream: String,
    /// The type.
    pub(crate) command_type: String,
    /// The outcome, once it is known.
    pub(crate) outcome: Option<CommandOutcome>,
    /// The time until the outcome, in milliseconds.
    pub(crate) took_ms: Option<u64>,
}

impl Default for CommandDraft {
    fn default() -> Self {
        Self {
            kind: CommandKind::default(),
            key: fresh_key(),
            order: "my-order-1".into(),
            customer: "ada".into(),
            region: "north".into(),
            sku: "tea".into(),
            quantity: "1".into(),
            price_cents: "450".into(),
            method: "card".into(),
            carrier: "post".into(),
            reason: "changed my mind".into(),
            command_type: None,
            said: BTreeMap::new(),
        }
    }
}

impl CommandKind {
    /// All kinds, in the order in which an order needs them.
    pub(crate) const ALL: [Self; 5] =
        [Self::PlaceOrder, Self::AddItem, Self::PayOrder, Self::ShipOrder, Self::CancelOrder];

    /// Returns its name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::PlaceOrder => "PlaceOrder",
            Self::AddItem => "AddItem",
            Self::PayOrder => "PayOrder",
            Self::ShipOrder => "ShipOrder",
            Self::CancelOrder => "CancelOrder",
        }
    }

    /// Returns example data, as JSON text.
    pub(crate) fn example(self) -> String {
        let draft = CommandDraft { kind: self, ..CommandDraft::default() };
        draft.command().map(|command| command.data()).unwrap_or_default()
    }
}

/// The reason why the form does not make a command, as the user reads it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandDraftError {
    #[error("Name the order.")]
    NoOrder,
    #[error("The {field} must be a whole number, found “{text}”.")]
    NotANumber { field: &'static str, text: String },
}

impl CommandDraft {
    /// Returns the command of the form.
    ///
    /// # Errors
    ///
    /// Returns an error if the order has no name, or a field is not a number.
    pub(crate) fn command(&self) -> Result<OrderCommand, CommandDraftError> {
        if self.order.trim().is_empty() {
            return Err(CommandDraftError::NoOrder);
        }
        let text = |text: &String| text.trim().to_owned();
        Ok(match self.kind {
            CommandKind::PlaceOrder => OrderCommand::PlaceOrder {
                customer: text(&self.customer),
                region: text(&self.region),
            },
            CommandKind::AddItem => OrderCommand::AddItem {
                sku: text(&self.sku),
                quantity: number(&self.quantity, "quantity")?,
                price_cents: number(&self.price_cents, "price")?,
            },
            CommandKind::PayOrder => OrderCommand::PayOrder { method: text(&self.method) },
            CommandKind::ShipOrder => OrderCommand::ShipOrder { carrier: text(&self.carrier) },
            CommandKind::CancelOrder => OrderCommand::CancelOrder { reason: text(&self.reason) },
        })
    }
}

/// Reads a whole number from a field.
fn number(text: &str, field: &'static str) -> Result<i64, CommandDraftError> {
    text.trim().parse().map_err(|_| CommandDraftError::NotANumber { field, text: text.to_owned() })
}

/// Returns a new idempotency key: the time, and a random number in case another page makes a key at
/// the same time.
pub(crate) fn fresh_key() -> String {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "both fit")]
    let (time, chance) = (js_sys::Date::now() as u64, (js_sys::Math::random() * 65_536.0) as u64);
    format!("key-{time:x}-{chance:04x}")
}

impl Store {
    /// Sends a command with the stream and the key of the form. `data` is JSON text. Once the
    /// command is decided, the form gets a new key.
    pub(crate) fn dispatch(self, command_type: &str, data: String) {
        let (key, stream) =
            self.draft.with_untracked(|draft| (draft.key.clone(), draft.order.trim().to_owned()));
        let number = self.sent.with_untracked(Vec::len) + 1;
        let request = Request::Dispatch {
            key: key.clone(),
            stream: stream.clone(),
            command_type: command_type.into(),
            data,
        };
        let command_type = command_type.into();
        let sent = SentCommand { number, key, stream, command_type, outcome: None, took_ms: None };
        self.sent.update(|all| all.insert(0, sent));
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
        if !matches!(outcome.result, CommandResult::Unavailable { .. }) {
            self.draft.update(|draft| draft.key = fresh_key());
        }
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it fits")]
        let took_ms = Some(took_ms as u64);
        self.sent.update(|all| {
            if let Some(sent) = all.iter_mut().find(|sent| sent.number == number) {
                sent.outcome = Some(outcome);
                sent.took_ms = took_ms;
            }
        });
    }
}
