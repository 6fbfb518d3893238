//! One attempt at a job: a command, or a webhook or function and the command with its response.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use everview_core::command::{Command, DispatchError, Outcome, RejectionReason};
use everview_core::json::Json;
use everview_core::{Key, Row, Stale, Timestamp, Value};
use everview_sync::definitions::reactions::{Reaction, ReactionAction};
use serde_json::json;

use super::columns::ReactionColumns;
use super::function::{ReactionCall, ReactionError, ReactionFunction};
use super::id::HashedId;
use super::ledger::{DeliveryState, ReactionJob};
use super::receiver_backoff::receiver_of;
use super::request::{EXPIRED, RequestProgress, StoredRequest};
use super::webhook::{
    NoResponse, RowError, TemplateInputs, Webhook, WebhookClient, WebhookResponse,
};
use crate::log::LogError;
use crate::platform::clock;
use crate::platform::quoting::quoted;
use crate::services::Services;
use crate::services::region::{
    ACCEPT_COMMAND, CONFLICT_COLUMN, OpenConflicts, Resolution, ResolveError,
};
use crate::writer::{DispatchRequest, NeededRow, WriteError};

/// The name that the events of a reaction's command have as their cause.
const IDENTITY: &str = "$reaction";

/// The statuses by which an API refuses this very request, so that repeating it is of no use.
const REFUSALS: [u16; 5] = [400, 402, 413, 415, 422];

/// The statuses by which an API refuses a known id with another request.
const CONFLICTS: [u16; 3] = [400, 409, 422];

const RESTORED: &str =
    "the receiver may have acted on another request with this id before the restore";

const NOT_ACCEPTED: &str = "the command was not accepted";

/// In the journal, the reason of the decider follows this text.
pub(super) const UNRECORDED: &str = "its request was sent, but a decider has rejected the response: record \
    what the receiver did, then discard this job. The rejection: ";

/// The things that all attempts need.
pub(super) struct JobSender {
    pub(super) services: Arc<Services>,
    pub(super) client: Result<WebhookClient, NoResponse>,
    /// The keys that sign for receivers without their own.
    pub(super) keys: Vec<Vec<u8>>,
}

/// Work whose time has come, with its row at the head.
#[derive(Debug)]
pub(super) struct DueJob {
    pub(super) reaction: Arc<Reaction>,
    pub(super) columns: Arc<ReactionColumns>,
    pub(super) id: HashedId,
    pub(super) work: ReactionJob,
    pub(super) key: Key,
    pub(super) row: Row,
    /// The JSON of that row, and later of the row that the request was made from.
    pub(super) row_json: String,
    /// The lineage of the first term from before the row was read.
    pub(super) lineage: Option<HashedId>,
    /// The progress of the request as this attempt knows it. Until it ends, the journal assumes a delivery.
    pub(super) progress: RequestProgress,
    /// The reason of the failure without what it quotes, if it quotes a receiver or the rules.
    pub(super) summary: Option<String>,
    /// True if a failure of this attempt is final.
    pub(super) is_last: bool,
    /// The command for a response, once there is one.
    pub(super) reply: Option<ReplyCommand>,
}

/// The command of `on_response` or `on_failure`.
#[derive(Debug, Clone)]
pub(super) struct ReplyCommand {
    command_type: String,
    data: String,
    /// The reason of a failure.
    failure: Option<String>,
}

/// The end of an attempt.
#[derive(Debug)]
pub(super) enum AttemptResult {
    Done,
    Rejected(String),
    /// The row has changed or the node is not able now, which does not count against the work.
    Postponed,
    /// Its row, or one that the rules read, is stale.
    Stale(Stale),
    /// The receiver asks for a pause, maybe of so many milliseconds.
    Throttled {
        reason: String,
        wait: Option<i64>,
    },
    /// The receiver wants no more requests.
    Gone(String),
    Failed {
        reason: String,
        /// The fewest milliseconds until the next attempt, or none if that would not help.
        wait: Option<i64>,
        /// True if a gateway has not reached the receiver, so that its other rows should wait too.
        is_overloaded: bool,
    },
}

pub(super) fn failed(reason: &dyn ToString, may_pass: bool) -> AttemptResult {
    AttemptResult::Failed {
        reason: reason.to_string(),
        wait: may_pass.then_some(0),
        is_overloaded: false,
    }
}

impl DueJob {
    pub(super) async fn run(&mut self, sender: &JobSender) -> AttemptResult {
        let mut result = self.attempt(sender).await;
        if matches!(result, AttemptResult::Done) && sender.services.node.region.is_some() {
            result = self.resolve_conflict(&sender.services).await;
        }
        if let AttemptResult::Rejected(reason)
        | AttemptResult::Gone(reason)
        | AttemptResult::Throttled { reason, .. }
        | AttemptResult::Failed { reason, .. } = &mut result
            && let Some(summary) = self.summary.take().filter(|summary| summary != reason)
        {
            *reason = self.store_reason(&sender.services, reason, summary).await;
        }
        result
    }

    async fn attempt(&mut self, sender: &JobSender) -> AttemptResult {
        self.columns.all.write_object(&self.row, &mut self.row_json);
        let ReactionAction::Command { command_type, .. } = self.reaction.action.clone() else {
            return self.deliver(sender).await.unwrap_or_else(|ended| ended);
        };
        if command_type == ACCEPT_COMMAND && sender.services.node.region.is_some() {
            return AttemptResult::Done;
        }
        let services = &*sender.services;
        let open = match self.open_conflict(services).await {
            Some(Ok(open)) => Some(open),
            // An operator or another reaction was first. Several rows of this one may name one conflict.
            Some(Err(ResolveError::Resolved(other))) if other != self.resolution() => {
                return AttemptResult::Done;
            }
            None | Some(Err(ResolveError::Resolved(_))) => None,
            Some(Err(error)) => return failed(&error, true),
        };
        let dispatch = self.dispatch(&command_type, self.stream(), self.row_json.clone());
        let dispatch = DispatchRequest { row: Some(self.needed_row()), ..dispatch };
        self.summary = Some(NOT_ACCEPTED.into());
        let decided = match open {
            Some(open) => services.correct(&open, &self.resolution(), dispatch).await,
            None => services.node.writer.decide(dispatch).await,
        };
        decided.map_or_else(Into::into, Into::into)
    }

    /// Calls the receiver, and then sends the command with its response.
    async fn deliver(&mut self, sender: &JobSender) -> Result<AttemptResult, AttemptResult> {
        let services = &sender.services;
        // A node may have failed between the command and its record in the journal.
        if self.reply.is_none()
            && !self.reaction.commands().is_empty()
            && let Some(outcome) =
                services.node.writer.stored_outcome(self.work.chain.key(self.id)).await?
        {
            // A receipt does not name its command, so it counts as that of a success.
            if self.reaction.webhook.on_response.is_some() {
                self.work.delivery = Some(DeliveryState::Accepted);
            }
            self.summary = Some(NOT_ACCEPTED.into());
            return Ok(outcome.into());
        }
        let request = self.stored_request(services).await?;
        self.check_columns(services, &request)?;
        self.row_json.clone_from(&request.row);
        let reply = match self.reply.take() {
            Some(reply) => reply,
            None => self.call(sender, &request).await?,
        };
        // The receiver has acted, so the rules must learn of it even if the row has left.
        let stream = request.stream.or_else(|| self.stream());
        let dispatch = self.dispatch(&reply.command_type, stream, reply.data.clone());
        self.summary = Some(NOT_ACCEPTED.into());
        let sent = services.node.writer.decide(dispatch).await.map_or_else(Into::into, Into::into);
        Ok(match (sent, &self.reply.insert(reply).failure) {
            (AttemptResult::Done, Some(reason)) => {
                self.summary = Some("the request has failed".into());
                AttemptResult::Rejected(reason.clone())
            }
            (sent, _) => sent,
        })
    }

    /// Resolves the conflict between regions that the row names, unless the job's command has done so.
    async fn resolve_conflict(&self, services: &Services) -> AttemptResult {
        match self.open_conflict(services).await {
            None if self.command_type().is_some_and(|it| it == ACCEPT_COMMAND) => {
                let lacks = format!(
                    "expected the id of a conflict in a column `{CONFLICT_COLUMN}`, found no such column"
                );
                failed(&lacks, false)
            }
            None | Some(Err(ResolveError::Resolved(_))) => AttemptResult::Done,
            Some(Err(error)) => failed(&error, true),
            Some(Ok(open)) => match services.resolve(&open, &self.resolution()).await {
                Ok(()) | Err(WriteError::ConflictResolved) => AttemptResult::Done,
                Err(error) => error.into(),
            },
        }
    }

    /// Looks up the conflict between regions that the row names, if there are regions and it names one.
    async fn open_conflict(
        &self,
        services: &Services,
    ) -> Option<Result<OpenConflicts, ResolveError>> {
        services.node.region?;
        let at = self.columns.all.names().iter().position(|it| it == CONFLICT_COLUMN)?;
        Some(services.open_conflict(&self.row[at].to_string()).await)
    }

    fn command_type(&self) -> Option<&String> {
        match &self.reaction.action {
            ReactionAction::Command { command_type, .. } => Some(command_type),
            ReactionAction::Post(_) => self.reaction.webhook.on_response.as_ref(),
        }
    }

    fn resolution(&self) -> Resolution {
        let command = self.command_type().filter(|it| *it != ACCEPT_COMMAND);
        Resolution::new(command.cloned(), Some(format!("{IDENTITY} {}", self.reaction.name)))
    }

    /// Returns the stream that the row at the head has for commands.
    pub(super) fn stream(&self) -> Option<String> {
        self.columns.stream.map(|at| self.row[at].to_string())
    }

    fn needed_row(&self) -> NeededRow {
        let cell = |at: usize| (self.columns.all.names()[at].clone(), self.row[at].clone());
        let cells = self.columns.named().map(cell).collect();
        NeededRow { view: self.reaction.view.clone(), key: Arc::clone(&self.key), cells }
    }

    /// Returns the request for a command. All commands of this work have one idempotency key, so only one happens.
    fn dispatch(
        &self,
        command_type: &str,
        stream: Option<String>,
        data: String,
    ) -> DispatchRequest {
        let command = Command {
            command_type: command_type.into(),
            stream: stream.unwrap_or_default(),
            data,
            idempotency_key: Some(self.work.chain.key(self.id)),
            expected_version: None,
            metadata: Vec::new(),
        };
        let command =
            command.metadata("identity", IDENTITY).metadata("reaction", &self.reaction.name);
        DispatchRequest::new(command)
    }

    /// Calls the receiver. Returns the command that follows, or else the end of the attempt.
    async fn call(
        &mut self,
        sender: &JobSender,
        stored: &StoredRequest,
    ) -> Result<ReplyCommand, AttemptResult> {
        let settings = &sender.services.reactions.settings;
        let reaction = stored.template.within(&self.reaction);
        let now = clock::now().millis();
        let window = reaction.webhook.idempotency_window;
        if window.is_some_and(|it| self.progress.has_expired(it, settings.timeout, now)) {
            return Err(failed(&EXPIRED, false));
        }
        // The request may be of earlier definitions, whose receiver the node no longer knows.
        let unable = |invalid| failed(&format!("its request cannot be repeated: {invalid}"), true);
        if let Some(function) = settings.function(&reaction).map_err(unable)? {
            return self.call_function(function, stored, settings.timeout).await;
        }
        let webhook = Webhook::of(&reaction).map_err(unable)?.ok_or(AttemptResult::Postponed)?;
        let secrets = &*settings.named_secrets();
        webhook.check(settings, secrets).map_err(unable)?;
        let row = &stored.row;
        let request = Json::parse(row).map_err(|_| RowError::Depth).and_then(|row| {
            let timestamp = Timestamp::from_millis(self.work.time);
            webhook
                .request(&TemplateInputs { id: stored.id, timestamp, row, secrets }, &sender.keys)
        });
        let request = match request {
            Ok(request) => request,
            Err(error) => return self.after_failure(failed(&error, false), row, None),
        };
        let client = sender.client.as_ref().map_err(|error| failed(error, true))?;
        let needs_body = !reaction.commands().is_empty();
        let response = match client.send(request).await {
            Ok(response) => WebhookResponse::read(response, secrets, needs_body).await,
            Err(error) => {
                if !matches!(error, NoResponse::NotReached(_)) {
                    self.progress.note_sent(now, false);
                }
                return self.after_failure(failed(&error, true), row, None);
            }
        };
        self.progress.note_sent(now, response.is_refusal());
        if !response.status.is_success() {
            self.summary = Some(response.summary());
            // The rules would take this for a failure, although the first request may have succeeded.
            if self.progress.is_missing && CONFLICTS.contains(&response.status.as_u16()) {
                let is_final = matches!(
                    self.refusal(&webhook, &response),
                    AttemptResult::Failed { wait: None, .. }
                );
                return Err(failed(&format!("{RESTORED}: {}", response.reason()), !is_final));
            }
            return self.after_failure(self.refusal(&webhook, &response), row, Some(response));
        }
        let body = response.body.map_err(|it| failed(&it, matches!(it, NoResponse::Broken(_))));
        self.after_success(row, response.status.as_u16(), body)
    }

    async fn call_function(
        &mut self,
        function: ReactionFunction,
        stored: &StoredRequest,
        timeout: Duration,
    ) -> Result<ReplyCommand, AttemptResult> {
        let call = ReactionCall {
            id: stored.id.to_string(),
            reaction: self.reaction.name.clone(),
            attempt: self.work.attempts() + 1,
            time: Timestamp::from_millis(self.work.time),
        };
        let row = &stored.row;
        let json = Json::parse(row).map_err(|_| failed(&RowError::Depth, false))?;
        let read = |name: &String| json.get(name).and_then(Value::from_json).unwrap_or_default();
        let mut present = String::new();
        self.columns.all.write_object(&self.row, &mut present);
        let cells = if present == *row {
            self.row.clone()
        } else {
            self.columns.all.names().iter().map(read).collect()
        };
        let now = clock::now().millis();
        let result = function.call(self.columns.all.clone(), cells, call, timeout).await;
        self.progress.note_sent(now, result.as_ref().is_err_and(ReactionError::is_refusal));
        self.summary = Some("the function has failed".into());
        match result {
            // With a status, the same rules serve a webhook and a function.
            Ok(body) => self.after_success(row, 200, body.map_err(|it| failed(&it, false))),
            Err(error) => self.after_failure(error.into(), row, None),
        }
    }

    /// Returns the command for a response whose `body` displays as JSON, if the reaction has one.
    fn after_success(
        &mut self,
        row: &str,
        status: u16,
        body: Result<impl Display, AttemptResult>,
    ) -> Result<ReplyCommand, AttemptResult> {
        let command_type = self.reaction.webhook.on_response.clone().ok_or(AttemptResult::Done)?;
        self.work.delivery = Some(DeliveryState::Accepted);
        let data = format!(r#"{{"row":{row},"status":{status},"body":{}}}"#, body?);
        Ok(ReplyCommand { command_type, data, failure: None })
    }

    /// Names the URL of the request, unless all requests of the reaction have that.
    pub(super) fn own_url(&self) -> Option<HashedId> {
        Some(self.progress.url).filter(|url| Some(*url) != receiver_of(&self.reaction))
    }

    fn refusal(&self, webhook: &Webhook, response: &WebhookResponse) -> AttemptResult {
        let reason = response.reason();
        let options = &self.reaction.webhook;
        // A receiver of Standard Webhooks answers 400 to a signature whose key it does not have yet.
        let is_api = options.body.is_some() || options.on_failure.is_some();
        match (response.status.as_u16(), response.retry_after) {
            (429, wait) | (503, wait @ Some(_)) => AttemptResult::Throttled { reason, wait },
            (410, _) if webhook.has_url_for_each_row() || self.own_url().is_some() => {
                failed(&reason, false)
            }
            (410, _) => AttemptResult::Gone(reason),
            (status, None) if is_api && REFUSALS.contains(&status) => failed(&reason, false),
            (status, wait) => {
                let is_overloaded = matches!(status, 502 | 504);
                AttemptResult::Failed { reason, wait: wait.or(Some(0)), is_overloaded }
            }
        }
    }

    /// Returns the command for a final failure, unless the receiver has accepted an earlier attempt.
    fn after_failure(
        &self,
        attempt_result: AttemptResult,
        row: &str,
        response: Option<WebhookResponse>,
    ) -> Result<ReplyCommand, AttemptResult> {
        let was_accepted = self.work.delivery == Some(DeliveryState::Accepted);
        match (attempt_result, self.reaction.webhook.on_failure.clone()) {
            (AttemptResult::Failed { reason, wait, .. }, Some(command_type))
                if (self.is_last || wait.is_none()) && !was_accepted =>
            {
                let status = json!(response.as_ref().map(|it| it.status.as_u16()));
                let body = response.and_then(|it| it.body.ok()).unwrap_or_else(|| "null".into());
                let quoted_reason = quoted(&reason);
                let data = format!(
                    r#"{{"row":{row},"status":{status},"body":{body},"reason":{quoted_reason}}}"#
                );
                Ok(ReplyCommand { command_type, data, failure: Some(reason) })
            }
            (attempt_result, _) => Err(attempt_result),
        }
    }
}

impl From<Outcome> for AttemptResult {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Accepted { .. } => Self::Done,
            Outcome::Rejected(reason) => {
                Self::Rejected(RejectionReason::split(&reason).message.into())
            }
        }
    }
}

impl From<WriteError> for AttemptResult {
    fn from(error: WriteError) -> Self {
        match &error {
            // An earlier attempt had the key, when the row had other data.
            WriteError::Command(DispatchError::KeyReused { .. }) => Self::Done,
            WriteError::RowStale(stale) => Self::Stale(stale.clone()),
            WriteError::Precondition { .. }
            | WriteError::ConflictResolved
            | WriteError::ViewsLate
            | WriteError::RulesLate
            | WriteError::LongRange(_)
            | WriteError::Rules(_)
            | WriteError::Elsewhere(_)
            | WriteError::Stopped => Self::Postponed,
            WriteError::Log(cause)
                if matches!(**cause, LogError::Unavailable(_) | LogError::Full) =>
            {
                Self::Postponed
            }
            _ if error.is_erased() => failed(&error, false),
            WriteError::Reserved(_)
            | WriteError::SourceTable(_)
            | WriteError::BreaksView(_)
            | WriteError::TwoRegions(_)
            | WriteError::Command(DispatchError::InvalidCommand { .. }) => failed(&error, false),
            _ => failed(&error, true),
        }
    }
}
