//! The part of a definitions file that says what a node does when rows appear.
//!
//! Engines have no use for it, so it is not among the [`Definitions`](everview_core::Definitions).

use alloc::borrow::ToOwned as _;
use alloc::string::String;
use alloc::vec::Vec;

use super::DefinitionsError;
use super::tree::{self, Node, Wrong};

/// The rule that each row which appears in a view is a piece of work.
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
}

/// The work of a [`Reaction`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReactionAction {
    /// Posts the row to this address.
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
/// Only the structure is checked. A node checks views, columns and addresses.
///
/// # Errors
///
/// Returns [`DefinitionsError`] for the first problem.
pub fn parse(text: &str) -> Result<Option<Vec<Reaction>>, DefinitionsError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let read = || tree::read(text)?.member("reactions").map(read).transpose();
    read().map_err(|wrong| wrong.within(text))
}

pub(super) fn read(node: &Node<'_>) -> Result<Vec<Reaction>, Wrong> {
    node.entries()?.map(|(name, node)| reaction(name, node)).collect()
}

fn reaction(name: &str, node: &Node<'_>) -> Result<Reaction, Wrong> {
    let fields = node.fields(&["view", "at", "post", "command", "stream", "old"])?;
    let action = match (fields.text("post")?, fields.text("command")?, fields.text("stream")?) {
        (Some(address), None, None) => ReactionAction::Post(address),
        (None, Some(command_type), stream) => ReactionAction::Command {
            command_type,
            stream: stream.unwrap_or_else(|| "subject".into()),
        },
        (None, None, _) => return Err(node.wrong("expected `post` or `command`; found neither")),
        (Some(_), Some(_), _) => return Err(node.wrong("expected `post` or `command`; found both")),
        (Some(_), None, _) => {
            return Err(node.wrong("`stream` belongs to `command`, not to `post`"));
        }
    };
    Ok(Reaction {
        name: name.to_owned(),
        view: fields.need("view")?.text()?,
        at: fields.text("at")?,
        action,
        old: fields.get("old").map_or(Ok(false), Node::truth)?,
    })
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
            ("view = 'v'\npost = 'a'\nstream = 'b'", "belongs to `command`"),
            ("post = 'a'", "missing field `view`"),
            ("view = 'v'\nurl = 'a'", "line 4, column 1: unknown field `url`"),
            ("view = 'v'\npost = 'a'\nold = 1", "line 5"),
        ] {
            let text = ["[views]\n[reactions.r]\n", fields].concat();
            let error = crate::definitions::parse(&text).unwrap_err().to_string();
            assert!(error.contains(told), "{error}");
        }
    }
}
