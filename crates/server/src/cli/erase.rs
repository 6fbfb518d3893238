//! `everview erase`: asks a running node to destroy the keys of subjects.

use everview_node::platform::logging::{eprint_line, printable};
use everview_node::services::region::OTHER_REGION;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::blocking::Client;
use serde_json::{Value, json};

use super::running_node::{NodeError, RunningNode};

/// Destroy the keys of subjects, so that nobody can read their events again. This cannot be undone
///
/// Before an erasure commits, each server computes the new views in the background, and checks that it brings back no
/// permission and no row. Nothing is erased if the server stops earlier. Erasures requested meanwhile form the next
/// batch.
///
/// The next read of a position after the stream's first event is slower, since those snapshots are lost.
///
/// A server computes the views only after the commit if it was offline, or if it has no permissions to check and lacks
/// the memory for a second copy. Reads then wait, and `/readyz` returns 503. Without that copy, or if a view gains rows
/// while over 200,000 of other streams differ, the erasure needs `--may-change` for each view that it cannot check.
///
/// In a cluster, the response arrives once no reachable node serves the data. The nodes in `unreached` have it until
/// they reconnect. That list omits nodes that have been silent for an hour, or since the responding node started. An
/// erased secret stays in the store's files, encrypted, until the store reuses the space.
///
/// If two unrelated logs share a key file, an erasure in one makes the other's clients reload after its next start.
///
/// An erasure, its dry run and its audit event count the rows that `appeared`, `changed` or were `removed` under
/// `views`, for the whole batch. A row with the stream's name in its key counts only if it appears. `views` is `null`
/// for a limited key, or if the server lacked memory for a second copy of its views.
///
/// The log keeps the row of each request that a reaction has sent, and up to 240 characters of each failure or
/// rejection reason. These become unreadable when you erase the stream of the triggering event, or a stream whose name
/// is in the row's key, among its first 256 strings, or in the reason. A job whose request is gone waits for an
/// operator if its row remains.
///
/// A row can also hold data of a stream that it does not name, as in an aggregate. So unless the view is a table view
/// keyed by `subject`, any erasure hides the reaction's earlier reasons, and a stored request is repeated only if its
/// row still has the same texts and has lost no value. The hidden bytes stay in the log, encrypted. To have them
/// destroyed, add a column with the stream's name.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "A node with --access needs the key of an admin in the variable EVERVIEW_KEY."
)]
pub(crate) struct EraseOptions {
    /// The subjects, which are the names of their streams. All are erased, or none
    #[arg(required = true)]
    subject: Vec<String>,

    /// Erase nothing, and show in which views rows would appear or rows of other streams would change
    #[arg(long)]
    dry_run: bool,

    /// Accept that deleted or hidden rows come back in this view; may be repeated
    ///
    /// The server checks the views that delete rows, have a condition or an inner join, are written in Rust, or are
    /// public. It cannot tell a deleted row from any other that starts to match, as in `WHERE email IS NULL`, and
    /// refuses both. A row may move up under its view's `LIMIT`, lose the optional side of its join, or be the new
    /// group of NULL. In a view that is public or has a `group`, a text from events may not replace NULL or a constant
    /// such as `'[removed]'`.
    #[arg(long, value_name = "VIEW")]
    may_change: Vec<String>,

    #[command(flatten)]
    node: RunningNode,
}

/// Why a subject may not be erased.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EraseError {
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(
        "nothing was erased: the variable EVERVIEW_KEY has no key that the node accepts. Put an admin's there"
    )]
    Unknown,
    #[error("nothing was erased, the answer is {status}: {detail}")]
    Refused { status: u16, detail: String },
    #[error("the erasure may be unfinished, so run this again. The answer is {status}: {detail}")]
    Unfinished { status: u16, detail: String },
}

impl EraseOptions {
    /// Runs `everview erase`.
    pub(crate) fn run(&self) -> Result<(), EraseError> {
        let is_plain = !self.dry_run && self.may_change.is_empty();
        let mut body = json!({ "streams": self.subject });
        // A node that has yet to be upgraded refuses the field.
        if !self.may_change.is_empty() {
            body["may_change"] = json!(self.may_change);
        }
        let request = |client: &Client, node: &str| match &self.subject[..] {
            // Limited keys may use only the route of one stream. A URL cannot name `..`.
            [subject] if is_plain && !matches!(&**subject, "" | "." | "..") => {
                let subject = utf8_percent_encode(subject, NON_ALPHANUMERIC);
                client.delete(format!("{node}/streams/{subject}"))
            }
            _ => client
                .post(format!("{node}/erasures{}", if self.dry_run { "/dry-run" } else { "" }))
                .header("content-type", "application/json")
                .body(body.to_string()),
        };
        let (status, response_json) = self.node.send(request)?;
        // A stream that was erased before gets no new name.
        let were_erased = response_json["streams"]
            .as_array()
            .is_some_and(|names| names.iter().all(Value::is_null));
        let done = match (status, response_json["events"].as_u64()) {
            (200, _) if self.dry_run && response_json["views"].is_array() => {
                "this was a dry run, and nothing was erased".to_owned()
            }
            (200, Some(0)) if were_erased => "the subjects are erased already".to_owned(),
            (200, Some(0)) => "erased the events in the archives of compactions".to_owned(),
            (200, Some(1)) => "erased 1 event".to_owned(),
            (200, Some(events)) => format!("erased {events} events"),
            _ if response_json["code"] == "stream-erased" => {
                format!("the subject `{}` is erased already", printable(&self.subject[0]))
            }
            (401, _) => return Err(EraseError::Unknown),
            (status, _) => {
                let detail = response_json["detail"].as_str().unwrap_or("this is no Everview node");
                let detail = printable(detail);
                let is_refused =
                    self.dry_run || status < 500 || response_json["code"] == "erasure-unchecked";
                return Err(if is_refused {
                    EraseError::Refused { status, detail }
                } else {
                    EraseError::Unfinished { status, detail }
                });
            }
        };
        eprint_line(&format!("everview: {done}"));
        for line in self.effects(&response_json["views"]) {
            eprint_line(&format!("everview: {line}"));
        }
        for node in
            response_json["unreached"].as_array().into_iter().flatten().filter_map(Value::as_str)
        {
            eprint_line(&if node == OTHER_REGION {
                format!("everview: {node} has not confirmed the erasure: repeat this until it does")
            } else {
                format!(
                    "everview: the node {} could not be reached, and has the data until it reaches the shared log",
                    printable(node)
                )
            });
        }
        Ok(())
    }

    /// Returns a line for each view that the node names.
    fn effects(&self, views: &Value) -> Vec<String> {
        let Some(views) = views.as_array() else { return Vec::new() };
        if self.dry_run && views.is_empty() {
            return vec!["no row would appear, and no row of another stream would change".into()];
        }
        let kinds =
            [("appeared", "would appear"), ("changed", "would change"), ("removed", "would go")];
        let line = |view: &Value| {
            let parts = kinds.iter().filter_map(|(done, planned)| {
                let count = view[done].as_u64().filter(|count| 0 < *count)?;
                let rows = if count == 1 { "row" } else { "rows" };
                Some(format!("{count} {rows} {}", if self.dry_run { planned } else { done }))
            });
            let name = printable(view["view"].as_str().unwrap_or_default());
            format!("in the view `{name}`, {}", parts.collect::<Vec<_>>().join(", "))
        };
        views.iter().map(line).collect()
    }
}
