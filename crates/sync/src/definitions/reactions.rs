//! The part of a definitions file that says what a node does when rows appear.
//!
//! Engines have no use for it, so it is not among the [`Definitions`](everview_core::Definitions).

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::tree::{self, KnownFields, TreeNode, UnplacedError};
use super::{DefinitionsError, span};

/// The fields of a reaction. Those from [`WEBHOOK_FIELDS`] on belong to `post`.
const FIELDS: [&str; 18] = [
    "view",
    "at",
    "post",
    "command",
    "stream",
    "old",
    "identity",
    "attempts",
    "method",
    "headers",
    "body",
    "signing_key",
    "rate",
    "ordered",
    "on_response",
    "on_failure",
    "idempotency_window",
    "url_rate",
];
const WEBHOOK_FIELDS: usize = 8;

/// The time for which common payment and mail services remember an idempotency key.
const DEFAULT_WINDOW: Duration = Duration::from_hours(24);

/// The rule that each row which appears in a view is a job.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reaction {
    /// The name, by which its work is known for good.
    pub name: String,
    /// The view.
    pub view: String,
    /// The column with the time of the work. Without one, it is done at once.
    pub at: Option<String>,
    /// The work.
    pub action: ReactionAction,
    /// True if the rows that are there when the reaction is first defined are work too.
    pub old: bool,
    /// The columns by which a row stays the same when it gets another key. Without them, the rows of an
    /// outer join that differ only in their matches are one.
    pub identity: Vec<String>,
    /// The number of failures after which its work has failed, unless the node's counts.
    pub attempts: Option<u32>,
    /// The details of a [`ReactionAction::Post`].
    pub webhook: WebhookOptions,
}

impl Reaction {
    /// Returns the types of the commands that it may send.
    pub fn commands(&self) -> Vec<&String> {
        match &self.action {
            ReactionAction::Command { command_type, .. } => alloc::vec![command_type],
            ReactionAction::Post(_) => {
                self.webhook.on_response.iter().chain(&self.webhook.on_failure).collect()
            }
        }
    }
}

/// The request of a [`Reaction`], and the use of its response. Texts may have placeholders.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct WebhookOptions {
    /// The method, unless it is POST.
    pub method: Option<String>,
    /// The names and values of headers.
    pub headers: Vec<(String, String)>,
    /// The body as JSON, unless it is that of Standard Webhooks.
    pub body: Option<String>,
    /// The name of the secret that signs, unless the node's does.
    pub signing_key: Option<String>,
    /// The least time between two requests.
    pub gap: Option<Duration>,
    /// The column with the stream that a row is about.
    pub stream: Option<String>,
    /// True if requests about one stream may overtake each other.
    pub is_unordered: bool,
    /// The type of the command that gets a successful response.
    pub on_response: Option<String>,
    /// The type of the command that gets a final failure.
    pub on_failure: Option<String>,
    /// How long the receiver recognises the id of a request. A command has no receiver.
    pub idempotency_window: Option<Duration>,
    /// The least time between two requests to one URL, where rows have URLs of their own.
    pub url_gap: Option<Duration>,
}

/// The work of a [`Reaction`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReactionAction {
    /// Posts the row to this URL. With `rust:NAME`, a function of the node's program gets it.
    Post(String),
    /// Sends a command with the row as its data.
    Command {
        /// The type of the command.
        command_type: String,
        /// The column with the name of its stream.
        stream: String,
    },
}

/// Reads the reactions of a definitions file. Returns none if it has no such part.
///
/// Only the structure is checked. A node checks views, columns and URLs.
///
/// # Errors
///
/// Returns [`DefinitionsError`] for the first problem.
pub fn parse(text: &str) -> Result<Option<Vec<Reaction>>, DefinitionsError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let read = || tree::read(text)?.member("reactions").map(read).transpose();
    read().map_err(|wrong| wrong.within(text))
}

/// Checks only the names of the fields, which keeps the rest out of an engine's download.
pub(super) fn check(node: &TreeNode<'_>) -> Result<(), UnplacedError> {
    node.entries()?.try_for_each(|(_, node)| node.fields(&FIELDS)?.need("view").map(drop))
}

fn read(node: &TreeNode<'_>) -> Result<Vec<Reaction>, UnplacedError> {
    node.entries()?.map(|(name, node)| reaction(name, node)).collect()
}

fn reaction(name: &str, node: &TreeNode<'_>) -> Result<Reaction, UnplacedError> {
    let fields = node.fields(&FIELDS)?;
    let (action, webhook) = match (fields.text("post")?, fields.text("command")?) {
        (Some(url), None) => (ReactionAction::Post(url), webhook(fields)?),
        (None, Some(command_type)) => {
            if let Some(field) = FIELDS[WEBHOOK_FIELDS..].iter().find(|it| fields.get(it).is_some())
            {
                return Err(node.wrong(format!("`{field}` belongs to `post`, not to `command`")));
            }
            let stream = fields.text("stream")?.unwrap_or_else(|| "subject".into());
            (ReactionAction::Command { command_type, stream }, WebhookOptions::default())
        }
        (None, None) => return Err(node.wrong("expected `post` or `command`; found neither")),
        (Some(_), Some(_)) => return Err(node.wrong("expected `post` or `command`; found both")),
    };
    let attempts = |node: &TreeNode<'_>| match node.count("a number from 1")? {
        0 => Err(node.wrong("expected a number from 1, found 0")),
        count => Ok(count),
    };
    Ok(Reaction {
        name: name.to_owned(),
        view: fields.need("view")?.text()?,
        at: fields.text("at")?,
        action,
        old: fields.get("old").map_or(Ok(false), TreeNode::truth)?,
        identity: fields.get("identity").map_or(Ok(Vec::new()), TreeNode::one_or_list)?,
        attempts: fields.get("attempts").map(attempts).transpose()?,
        webhook,
    })
}

fn webhook(fields: KnownFields<'_, '_>) -> Result<WebhookOptions, UnplacedError> {
    let gap = |node: &TreeNode<'_>| {
        let rate = json(node);
        let gap = rate.parse().ok().and_then(|it: f64| Duration::try_from_secs_f64(1.0 / it).ok());
        gap.ok_or_else(|| {
            node.wrong(format!("expected requests a second, such as 2 or 0.5, found {rate}"))
        })
    };
    let span = |node: &TreeNode<'_>| span::parse(&node.text()?).map_err(|it| node.wrong(it));
    Ok(WebhookOptions {
        method: fields.text("method")?,
        headers: fields.pairs("headers")?,
        body: fields.get("body").map(json),
        signing_key: fields.text("signing_key")?,
        gap: fields.get("rate").map(gap).transpose()?,
        stream: fields.text("stream")?,
        is_unordered: !fields.get("ordered").map_or(Ok(true), TreeNode::truth)?,
        on_response: fields.text("on_response")?,
        on_failure: fields.text("on_failure")?,
        idempotency_window: Some(
            fields.get("idempotency_window").map_or(Ok(DEFAULT_WINDOW), span)?,
        ),
        url_gap: fields.get("url_rate").map(gap).transpose()?,
    })
}

fn json(node: &TreeNode<'_>) -> String {
    let mut text = String::new();
    node.write_json(&mut text);
    text
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;

    #[test]
    fn toml_and_json_say_the_same() {
        let toml = "[views]\n[reactions.late]\nview = 'v'\nat = 'due'\ncommand = 'Cancel'";
        let json = r#"{"views":{},"reactions":{"late":
            {"view":"v","at":"due","command":"Cancel","stream":"subject","old":false}}}"#;

        assert_eq!(parse(toml).unwrap().unwrap()[0].at.as_deref(), Some("due"));
        assert_eq!(parse(toml), parse(json));
        assert_eq!(parse("[views]"), Ok(None));
    }

    #[test]
    fn bad_reactions_are_refused_with_their_line() {
        for (fields, told) in [
            ("view = 'v'", "found neither"),
            ("view = 'v'\npost = 'a'\ncommand = 'B'", "found both"),
            ("view = 'v'\ncommand = 'A'\nrate = 1", "`rate` belongs to `post`"),
            ("view = 'v'\npost = 'a'\nrate = 0", "requests a second"),
            ("view = 'v'\npost = 'a'\nattempts = 0", "from 1"),
            ("view = 'v'\npost = 'a'\nidempotency_window = '24h'", "expected a span"),
            ("post = 'a'", "missing field `view`"),
            ("view = 'v'\nurl = 'a'", "line 4, column 1: unknown field `url`"),
            ("view = 'v'\npost = 'a'\nold = 1", "line 5"),
        ] {
            let text = ["[views]\n[reactions.r]\n", fields].concat();
            let error = parse(&text).unwrap_err().to_string();
            assert!(error.contains(told), "{error}");
        }
    }
}
