//! An id names one request.
//!
//! Before a request is first sent, its row and its templates are stored. All attempts are rendered
//! from that `StoredRequest`, with the secrets of the moment. The journal has the `RequestProgress`,
//! which says when a job may go on to another request:
//!
//! ```text
//! no connection was made   at the next attempt, under the same id
//! always refused           after a release or an operator's retry; under a new id if it differs
//! outcome unknown          only if an operator says that it was not delivered
//! ```
//!
//! The journal gives a request its number, and the log takes each number once. So a deposed worker
//! and its successor send the same request, whichever rows they have seen.

use std::collections::BTreeSet;
use std::time::Duration;

use everview_core::Timestamp;
use everview_core::json::Json;
use everview_sync::definitions::reactions::{Reaction, ReactionAction};
use serde::{Deserialize, Serialize};

use super::action::{AttemptResult, DueJob, failed};
use super::id::HashedId;
use super::job_data::JobData;
use super::webhook::{TemplateInputs, Webhook};
use crate::services::Services;
use crate::writer::WriteError;

/// The journal has this text, and such work is recognised by it.
pub(super) const EXPIRED: &str = "the outcome of its request is unknown, and the receiver may have forgotten \
    the id, so a repeat could act twice: look for the id there. Then discard this job, or retry it by its id";

pub(super) const ERASED: &str = "its stored request was erased with a stream, and cannot be repeated: look for the id at the \
    receiver. Then discard this job, or retry it with undelivered=true";

/// The state of a job's requests, which says whether the receiver may have acted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RequestProgress {
    /// The number of its present request, from 1.
    pub(super) number: u32,
    /// The number of attempts that any node has begun.
    pub(super) starts: u32,
    /// Name the templates and the URL of that request.
    pub(super) template: HashedId,
    pub(super) url: HashedId,
    /// The number of the last request that the receiver has refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) refused: Option<u32>,
    /// The time of the first attempt on which the receiver may have acted, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) unconfirmed_since: Option<i64>,
    /// The number of the log's restores that this takes into account.
    pub(super) restores: usize,
    /// True if a restore may have dropped a request that was sent under its id.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_missing: bool,
    /// True if an operator has allowed a repeat beyond the window, which then begins again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_forced: bool,
    /// True if an operator has allowed the rules to get its row, although the view has further columns.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) allows_old_row: bool,
}

impl RequestProgress {
    /// Returns true if the next attempt has to repeat the present request.
    pub(super) fn must_repeat(&self, template: HashedId, is_retried_by_operator: bool) -> bool {
        let is_unchanged = self.template == template && !is_retried_by_operator;
        0 < self.number
            && (self.unconfirmed_since.is_some()
                || self.refused == Some(self.number) && is_unchanged)
    }

    /// Notes an attempt that may have arrived. A refusal says nothing about the attempts before it.
    pub(super) fn note_sent(&mut self, time: i64, is_refused: bool) {
        if is_refused {
            self.refused = Some(self.number);
        } else if std::mem::take(&mut self.is_forced) || self.unconfirmed_since.is_none() {
            self.unconfirmed_since = Some(time);
        }
    }

    /// Returns true if a receiver that knows an id for so long may take a repeat for a new request.
    pub(super) fn has_expired(&self, window: Duration, timeout: Duration, now: i64) -> bool {
        // The repeat needs some time to arrive.
        let window = window.saturating_sub(timeout.min(window / 10)).as_millis();
        let age = self.unconfirmed_since.and_then(|it| u128::try_from(now.saturating_sub(it)).ok());
        !self.is_forced && age.is_some_and(|age| window <= age)
    }
}

/// The fields of a reaction from which a request is rendered. They only name secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RequestTemplate {
    post: String,
    method: Option<String>,
    headers: Vec<(String, String)>,
    body: Option<String>,
    signing_key: Option<String>,
}

impl RequestTemplate {
    /// Returns none for a reaction that sends a command.
    pub(super) fn of(reaction: &Reaction) -> Option<Self> {
        let ReactionAction::Post(post) = reaction.action.clone() else { return None };
        let options = reaction.webhook.clone();
        Some(Self {
            post,
            method: options.method,
            headers: options.headers,
            body: options.body,
            signing_key: options.signing_key,
        })
    }

    /// Names it with the columns of its view, so that a refused request is made anew if either changes.
    pub(super) fn id(&self, columns: &[String]) -> HashedId {
        HashedId::of(&[0; 32], serde_json::json!([self, columns]).to_string().as_bytes())
    }

    /// Returns the present reaction with these fields. While it has the same receiver, its credentials
    /// count, since a release may have replaced them.
    pub(super) fn within(&self, present: &Reaction) -> Reaction {
        let is_credential = |(name, value): &(String, String)| {
            name.eq_ignore_ascii_case("authorization") || Webhook::names_secret(value)
        };
        let mut reaction = present.clone();
        reaction.action = ReactionAction::Post(self.post.clone());
        let options = &mut reaction.webhook;
        options.method.clone_from(&self.method);
        options.body.clone_from(&self.body);
        options.headers.clone_from(&self.headers);
        if reaction.action == present.action {
            options.headers.retain(|it| !is_credential(it));
            options
                .headers
                .extend(present.webhook.headers.iter().filter(|it| is_credential(it)).cloned());
        } else {
            options.signing_key.clone_from(&self.signing_key);
        }
        reaction
    }
}

/// A request, or the call of a function.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredRequest {
    /// The id of the job, unless the receiver has refused another request under it.
    pub(super) id: HashedId,
    pub(super) template: RequestTemplate,
    /// The row as JSON.
    pub(super) row: String,
    /// The stream of the command that gets the response.
    pub(super) stream: Option<String>,
}

pub(super) fn request_record(job: HashedId, number: u32) -> String {
    format!("reactions/request/{job}/{number}")
}

impl StoredRequest {
    /// Returns a request of a job, unless it is missing or an erasure may have concerned it. `row` is
    /// the JSON of the job's present row.
    pub(super) async fn read(
        services: &Services,
        job: HashedId,
        number: u32,
        row: &str,
    ) -> Result<Option<Self>, WriteError> {
        let data = JobData::<Self>::read(services, request_record(job, number)).await?;
        let is_erased =
            |it: &JobData<Self>| it.is_doubtful(services) && it.value.has_more_than(row);
        Ok(data.filter(|it| !is_erased(it)).map(|it| it.value))
    }

    /// Returns true if it has a value that a row has lost. A number that has changed is not lost.
    fn has_more_than(&self, row: &str) -> bool {
        let [own, row] = [&self.row, row].map(|it| Json::parse(it).unwrap_or(Json::NULL));
        own.members().any(|(name, value)| {
            let present = row.get(&name).unwrap_or(Json::NULL);
            value != present && (present.is_null() || value.text().starts_with(['"', '[', '{']))
        })
    }
}

impl DueJob {
    /// Returns the request of this attempt, once the log has it.
    pub(super) async fn stored_request(
        &self,
        services: &Services,
    ) -> Result<StoredRequest, AttemptResult> {
        let read = |number| StoredRequest::read(services, self.id, number, &self.row_json);
        let RequestProgress { number, refused, starts, .. } = self.progress;
        if 1 < starts
            && let Some(request) = read(number).await?
        {
            return Ok(request);
        }
        let name = request_record(self.id, number);
        let mut request = StoredRequest {
            id: self.id,
            template: RequestTemplate::of(&self.reaction).ok_or(AttemptResult::Postponed)?,
            row: self.row_json.clone(),
            stream: self.stream(),
        };
        if let Some(refused) = refused {
            let same = read(refused).await?.filter(|it| self.are_same(services, it, &request));
            request.id = same.map_or(HashedId::of(&[0; 32], name.as_bytes()), |it| it.id);
        }
        let record = self.seal(services, &request, &request.row, BTreeSet::new()).await?;
        let record = record.ok_or(AttemptResult::Postponed)?;
        if services.node.writer.add_metadata_records(vec![(name, record)]).await? {
            return Ok(request);
        }
        read(number).await?.ok_or_else(|| failed(&ERASED, false))
    }

    /// Returns true if two requests would have the same method, URL and body under one id.
    fn are_same(&self, services: &Services, one: &StoredRequest, other: &StoredRequest) -> bool {
        let secrets = &*services.reactions.settings.named_secrets();
        let render = |request: &StoredRequest| {
            let webhook = Webhook::of(&request.template.within(&self.reaction)).ok()??;
            let row = Json::parse(&request.row).ok()?;
            let timestamp = Timestamp::from_millis(self.work.time);
            webhook.content(&TemplateInputs { id: self.id, timestamp, row, secrets }).ok()
        };
        one.row == other.row && one.template == other.template
            || render(one).is_some_and(|content| Some(content) == render(other))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::services::reactions::ledger::ReactionJob;

    #[test]
    fn the_window_of_a_job_that_an_earlier_release_has_tried_begins_when_it_was_due() {
        let failure = json!({"state": "retrying", "reason": "500", "attempts": 1, "next": 9});
        for (member, value, expected) in [
            ("delivery", json!("sent"), [false, true]),
            ("trouble", failure, [false, true]),
            ("trouble", json!(null), [false, false]),
        ] {
            let chain = json!({"root": 1, "depth": 0});
            let stored =
                json!({"position": 2, "time": 3, "view": "0", "chain": chain, member: value});
            let progress = serde_json::from_value::<ReactionJob>(stored).unwrap().progress(5_000);

            let has_expired =
                |now| progress.has_expired(Duration::from_mins(1), Duration::from_secs(2), now);
            assert_eq!([62_999, 63_000].map(has_expired), expected);
        }
    }
}
