//! `everview jobs`: lists the jobs of a running node that wait for an operator, and retries or discards them.

use std::io::{self, Write as _};

use everview_node::platform::logging::{eprint_line, printable};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use serde_json::Value;

use super::progress::counted;
use super::running_node::{NodeError, RunningNode};

/// The kinds of failures. A retry of the first three needs their kind or their ids.
const KINDS: [&str; 7] =
    ["restored", "expired", "outdated", "erased", "unrecorded", "unanswered", "other"];

/// List the jobs of reactions that wait for an operator, or retry or discard them
#[derive(Debug, clap::Args)]
#[command(
    after_help = "A node with --access needs the key of an operator in the variable EVERVIEW_KEY."
)]
pub(crate) struct JobsOptions {
    /// What to do with the jobs
    #[arg(value_enum, default_value_t = JobsAction::List)]
    action: JobsAction,

    /// The ids of the jobs to retry or discard
    #[arg(value_name = "ID")]
    ids: Vec<String>,

    /// Only the jobs of this reaction
    #[arg(long, value_name = "NAME")]
    reaction: Option<String>,

    /// Only the jobs with this kind of failure
    ///
    /// `restored`: it was open in a restored backup. Retry or discard it.
    ///
    /// `expired`: the outcome of its request is unknown, and the `idempotency_window` has passed. Retry or discard it.
    ///
    /// `outdated`: a release has added or renamed a column that its request lacks. Retry it with the old row, or
    /// discard it.
    ///
    /// `erased`: its stored request was erased. `unrecorded`: a decider has rejected the response. `unanswered`: its
    /// row left before the response came. These can only be discarded.
    ///
    /// `other`: anything else. A retry is safe.
    ///
    /// An `unrecorded` job counts as `rejected`. A retry does not send it again, and later requests do not wait for it.
    ///
    /// An `outdated` job fails at its next attempt, before a decider or Rust function gets the row. A release and its
    /// dry run warn of such requests.
    ///
    /// A job also fails if its response cannot be read, or if its stream is erased between a possible delivery and
    /// `on_response`.
    #[arg(long, value_name = "KIND", value_parser = KINDS)]
    kind: Option<String>,

    /// For `retry`: the receiver has not acted on the requests, so make them anew from the present rows
    #[arg(long)]
    undelivered: bool,

    /// The most jobs to list for each reaction
    #[arg(long, value_name = "COUNT", default_value_t = 100)]
    limit: usize,

    #[command(flatten)]
    node: RunningNode,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum JobsAction {
    /// Print a line for each job: its id, reaction, kind, due time, row and reason, with tabs between
    List,
    /// Let the jobs run, each at its due time
    Retry,
    /// Give the jobs up. This cannot be undone
    Discard,
}

/// Why jobs were not listed or changed. Those that were named before the failing one are changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobsError {
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error("the variable EVERVIEW_KEY has no key that the node accepts. Put an operator's there")]
    UnknownKey,
    #[error("the answer is {status}: {detail}")]
    Refused { status: u16, detail: String },
    #[error("expected the jobs to {0}, found no ids, --reaction or --kind")]
    NoSelection(&'static str),
    #[error("expected `retry` or `discard` with ids or --undelivered, found `list`")]
    NoDecision,
    #[error("no reaction `{0}`")]
    UnknownReaction(String),
    #[error("found no job to {verb} under these ids: {ids}. `everview jobs` lists those that wait")]
    UnknownIds { verb: &'static str, ids: String },
    #[error("the jobs cannot be printed: {0}")]
    Output(#[from] io::Error),
}

/// Returns what the operator of a restored log has to do for its reactions.
pub(super) fn note_of_restore(pauses: bool) -> String {
    let pause = ". Reactions also begin paused: go on with POST /reactions/resume";
    format!(
        "open jobs of reactions wait for an operator, since they may be done already, or moot. Start \
         the node, and list them with `everview jobs`{}",
        if pauses { pause } else { "" }
    )
}

fn parameter(name: &str, value: &str) -> String {
    format!("{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn line_of(job: &Value, reaction: &Value) -> String {
    // The receiver knows a rebuilt request under another id.
    let reason = match (job["reason"].as_str(), job["request_id"].as_str()) {
        (Some(reason), Some(id)) => format!("{reason} (request id {id})").into(),
        _ => job["reason"].clone(),
    };
    let fields = [&job["id"], &reaction["name"], &job["kind"], &job["due"], &job["row"], &reason];
    let texts = fields.map(|field| match field {
        Value::Null => "-".into(),
        Value::String(text) => printable(text),
        other => printable(&other.to_string()),
    });
    texts.join("\t")
}

impl JobsOptions {
    /// Runs `everview jobs`.
    pub(crate) fn run(&self) -> Result<(), JobsError> {
        match self.action {
            JobsAction::List if self.undelivered || !self.ids.is_empty() => {
                Err(JobsError::NoDecision)
            }
            JobsAction::List => self.list(),
            JobsAction::Retry => self.decide("retry", "retried"),
            JobsAction::Discard => self.decide("discard", "discarded"),
        }
    }

    fn ask(&self, method: Method, route: &str, mut query: Vec<String>) -> Result<Value, JobsError> {
        query.extend(self.kind.as_ref().map(|kind| parameter("kind", kind)));
        let path = format!("/reactions{route}?{}", query.join("&"));
        match self.node.send(|client, node| client.request(method, format!("{node}{path}")))? {
            (200, body) if body.is_object() => Ok(body),
            (401, _) => Err(JobsError::UnknownKey),
            (status, body) => {
                let detail = body["detail"].as_str().unwrap_or("this is no Everview node");
                Err(JobsError::Refused { status, detail: printable(detail) })
            }
        }
    }

    /// Returns the chosen reactions, each with some of the chosen jobs.
    fn reactions(&self, limit: usize) -> Result<Vec<Value>, JobsError> {
        let list = self.ask(Method::GET, "", vec![format!("limit={limit}")])?;
        let is_chosen = |it: &&Value| self.reaction.as_ref().is_none_or(|name| it["name"] == *name);
        let reactions: Vec<_> = items(&list["reactions"]).filter(is_chosen).cloned().collect();
        match &self.reaction {
            Some(name) if reactions.is_empty() => Err(JobsError::UnknownReaction(printable(name))),
            _ => Ok(reactions),
        }
    }

    fn list(&self) -> Result<(), JobsError> {
        let reactions = self.reactions(self.limit)?;
        let mut out = io::stdout().lock();
        for reaction in &reactions {
            let failed = items(&reaction["work"]).filter(|job| job["state"] == "failed");
            let written =
                failed.map(|job| line_of(job, reaction)).try_for_each(|it| writeln!(out, "{it}"));
            match written {
                // The reader, such as `head`, has all that it wants.
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
                written => written?,
            }
        }
        print_totals(&reactions);
        Ok(())
    }

    fn decide(&self, verb: &'static str, done: &str) -> Result<(), JobsError> {
        if self.ids.is_empty() && self.reaction.is_none() && self.kind.is_none() {
            return Err(JobsError::NoSelection(verb));
        }
        let send = |id: Option<&String>| {
            let mut query = Vec::from_iter(id.map(|id| parameter("work", id)));
            query.extend(self.reaction.as_ref().map(|name| parameter("reaction", name)));
            query.extend(self.undelivered.then(|| parameter("undelivered", "true")));
            let response = self.ask(Method::POST, &format!("/{verb}"), query)?;
            Ok::<_, JobsError>(response["work"].as_u64().unwrap_or_default())
        };
        let mut count = if self.ids.is_empty() { send(None)? } else { 0 };
        let mut unknown = Vec::new();
        for id in &self.ids {
            match send(Some(id))? {
                0 => unknown.push(printable(id)),
                jobs => count += jobs,
            }
        }
        eprint_line(&format!("everview: {done} {}", counted(count, "job", "jobs")));
        if !unknown.is_empty() {
            return Err(JobsError::UnknownIds { verb, ids: unknown.join(", ") });
        }
        print_totals(&self.reactions(0)?);
        Ok(())
    }
}

/// Says how many jobs of each reaction wait, whichever of them were listed.
fn print_totals(reactions: &[Value]) {
    let mut is_idle = true;
    for reaction in reactions {
        let Some(failed @ 1..) = reaction["failed"].as_u64() else { continue };
        let kinds = reaction["kinds"].as_object().into_iter().flatten();
        // Jobs that are tried again by themselves have the kind `other` too.
        let kinds = kinds.filter(|(kind, _)| *kind != "other");
        let kinds: Vec<_> = kinds.map(|(kind, count)| format!(", {count} {kind}")).collect();
        eprint_line(&printable(&format!(
            "everview: `{}` has {} for an operator{}",
            reaction["name"].as_str().unwrap_or_default(),
            counted(failed, "job that waits", "jobs that wait"),
            kinds.concat()
        )));
        is_idle = false;
    }
    for kind in &KINDS[..3] {
        if reactions.iter().any(|it| it["kinds"].get(kind).is_some()) {
            eprint_line(&format!(
                "everview: `retry` takes the {kind} jobs only by their ids, or with --kind {kind}"
            ));
        }
    }
    if is_idle {
        eprint_line("everview: no job waits for an operator");
    }
}
