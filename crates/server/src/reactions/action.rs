//! One attempt at a piece of work: a command to the writer, or a post as Standard Webhooks says.

use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use everview_core::command::{Command, DispatchError, Outcome};
use everview_core::{Key, Row, Stale, Timestamp};
use everview_protocol::definitions::reactions::{Reaction, ReactionAction};
use reqwest::{Client, Response};

use super::ledger::{Id, Work};
use super::look::Columns;
use crate::log::LogError;
use crate::node::Node;
use crate::output::json::quoted;
use crate::writer::{Dispatch, NeededRow, Precondition, WriteError};
use crate::{client, clock};

/// The name that the events of a reaction's command have as their cause.
const IDENTITY: &str = "$reaction";

/// The body of an answer is read this far and this long, only so that its connection can be used again.
const ANSWER_BYTES: usize = 16 << 10;
const ANSWER_TIME: Duration = Duration::from_millis(250);

/// Work whose time has come, with its row at the head.
#[derive(Debug)]
pub(super) struct DueWork {
    pub(super) reaction: Arc<Reaction>,
    pub(super) columns: Arc<Columns>,
    pub(super) id: Id,
    pub(super) work: Work,
    pub(super) key: Key,
    pub(super) row: Row,
}

/// The end of an attempt.
#[derive(Debug)]
pub(super) enum Ending {
    Done,
    Rejected(String),
    /// The row has changed or the node is not able now, which does not count against the work.
    Postponed,
    /// Its row, or one that the rules read, is stale.
    Stale(Stale),
    Failed {
        reason: String,
        /// The fewest milliseconds until the next attempt, or none if that would not help.
        wait: Option<i64>,
    },
}

fn failed(reason: &dyn ToString, may_pass: bool) -> Ending {
    Ending::Failed { reason: reason.to_string(), wait: may_pass.then_some(0) }
}

/// The client for posts, or the reason why there is none.
pub(super) type PostClient = Result<Client, String>;

/// Returns the client for posts. A proxy would take rows to a host that nobody allowed.
pub(super) fn post_client(timeout: Duration) -> PostClient {
    let tls = client::tls(None, None).map_err(|error| error.to_string())?;
    client::builder(tls).no_proxy().timeout(timeout).build().map_err(|error| client::reason(&error))
}

impl DueWork {
    /// Makes an attempt. A post is signed with each of the keys.
    pub(super) async fn run(&self, node: &Node, client: &PostClient, keys: &[Vec<u8>]) -> Ending {
        let mut data = String::new();
        self.columns.all.write_object(&self.row, &mut data);
        match &self.reaction.action {
            ReactionAction::Command { command_type, .. } => {
                self.send(node, command_type, data).await
            }
            ReactionAction::Post(address) => match node.reactions.settings.allowed(address) {
                Ok(address) => match client {
                    Ok(client) => self.post(client, address.as_str(), keys, &data).await,
                    Err(reason) => failed(reason, true),
                },
                Err(reason) => failed(&reason, true),
            },
        }
    }

    async fn send(&self, node: &Node, command_type: &str, data: String) -> Ending {
        let Self { reaction, columns, row, .. } = self;
        let command = Command {
            command_type: command_type.into(),
            stream: columns.stream.map(|column| row[column].to_string()).unwrap_or_default(),
            data,
            idempotency_key: Some(self.work.chain.key(self.id)),
            expected_version: None,
        };
        let envelope = command.metadata("identity", IDENTITY).metadata("reaction", &reaction.name);
        let cells =
            columns.named().map(|it| (columns.all.names()[it].clone(), row[it].clone())).collect();
        let row =
            Some(NeededRow { view: reaction.view.clone(), key: Arc::clone(&self.key), cells });
        let precondition = Precondition::default();
        let dispatch = Dispatch { envelope, precondition, patterns: None, slice: None, row };
        let error = match node.writer.decide(dispatch).await {
            // An earlier attempt had the key, when the row had other data.
            Ok(Outcome::Accepted { .. })
            | Err(WriteError::Command(DispatchError::KeyReused { .. })) => return Ending::Done,
            Ok(Outcome::Rejected(reason)) => return Ending::Rejected(reason),
            Err(error) => error,
        };
        match &error {
            WriteError::RowStale(stale) => Ending::Stale(stale.clone()),
            WriteError::Precondition { .. }
            | WriteError::ViewsLate
            | WriteError::RulesLate
            | WriteError::Rules(_)
            | WriteError::Elsewhere(_)
            | WriteError::Stopped => Ending::Postponed,
            WriteError::Log(cause) if matches!(**cause, LogError::Unavailable(_)) => {
                Ending::Postponed
            }
            WriteError::Log(cause) => failed(&error, !matches!(**cause, LogError::Erased)),
            WriteError::Reserved(_)
            | WriteError::BreaksView(_)
            | WriteError::TwoRegions(_)
            | WriteError::Command(DispatchError::InvalidCommand { .. }) => failed(&error, false),
            _ => failed(&error, true),
        }
    }

    async fn post(&self, client: &Client, address: &str, keys: &[Vec<u8>], data: &str) -> Ending {
        let (name, time) = (quoted(&self.reaction.name), Timestamp::from_millis(self.work.time));
        let body = format!(r#"{{"type":{name},"timestamp":"{time}","data":{data}}}"#);
        let (id, seconds) = (self.id.to_string(), (clock::now().millis() / 1_000).to_string());
        let signed = format!("{id}.{seconds}.{body}");
        let sign = |key: &Vec<u8>| {
            let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), signed.as_bytes());
            format!("v1,{}", BASE64_STANDARD.encode(tag))
        };
        let request = client
            .post(address)
            .header("content-type", "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", seconds)
            .header("webhook-signature", keys.iter().map(sign).collect::<Vec<_>>().join(" "));
        match request.body(body).send().await {
            Ok(answer) => ending_of(answer).await,
            Err(error) if error.is_timeout() => {
                failed(&"the receiver did not answer in time", true)
            }
            Err(error) => {
                failed(&format!("the receiver was not reached: {}", client::reason(&error)), true)
            }
        }
    }
}

async fn ending_of(mut answer: Response) -> Ending {
    let read = async {
        let mut bytes = 0;
        while bytes < ANSWER_BYTES
            && let Ok(Some(chunk)) = answer.chunk().await
        {
            bytes += chunk.len();
        }
    };
    let _ = tokio::time::timeout(ANSWER_TIME, read).await;
    let status = answer.status();
    if status.is_success() {
        return Ending::Done;
    }
    let hint = if status.is_redirection() { ", and no redirect is followed" } else { "" };
    let asked = answer.headers().get("retry-after").and_then(|it| it.to_str().ok()?.parse().ok());
    let wait = (status != 410).then(|| 1_000 * i64::from(asked.unwrap_or(0_u32)));
    Ending::Failed { reason: format!("the receiver answered {status}{hint}"), wait }
}
