//! Expands `slices.owned` into a table view of owners, and into the query of `slices.streams`.
//!
//! An owned stream is in its owner's *personal group*. A node gives that group to this one user, and
//! ignores it in `members` and in tokens, since users often choose the names of other groups.

use alloc::format;
use alloc::string::String;
use alloc::vec;

use everview_core::{Clause, TableDefinition, ViewDefinition};

use crate::definitions::tree::{TreeNode, UnplacedError};

/// The view whose rows are an owned stream and its owner.
#[doc(hidden)]
pub const OWNED: &str = "slices.owned";

/// The name of a personal group, before the name of its user.
#[doc(hidden)]
pub const PERSONAL_GROUP_PREFIX: &str = "$owner:";

/// The view with the application's own query `streams`, if it has owned streams too.
pub(in crate::definitions) const STREAMS_QUERY: &str = "slices.streams.query";

/// `caused_by`, as the clients of every release know it.
const SENDER: &str = "extension.everviewuser";

/// Returns the view [`OWNED`] for a list of patterns.
pub(super) fn owners(patterns: &TreeNode<'_>) -> Result<ViewDefinition, UnplacedError> {
    let mut matches = String::from("FALSE");
    for node in patterns.list()? {
        let pattern = node.text()?;
        let start = pattern.strip_suffix('*').unwrap_or(&pattern);
        if pattern.is_empty() || start.contains('*') {
            return Err(node.wrong(format!(
                "expected a stream's name, or its beginning before `*`; found `{pattern}`"
            )));
        }
        // `LIKE` ignores case. One more character than a whole name has shows that nothing follows it.
        let length = start.chars().count() + usize::from(start == pattern);
        let text = start.replace('\'', "''");
        matches = format!("{matches} OR substr(subject, 1, {length}) = '{text}'");
    }
    let clause = Clause {
        when: Some(format!("stream_version = 1 AND ({matches}) AND {SENDER} <> '$reaction'")),
        set: vec![("owner".into(), SENDER.into())],
        ..Clause::default()
    };
    Ok(ViewDefinition::Table(TableDefinition {
        key: vec!["subject".into()],
        on: vec![("*".into(), clause)],
        ..TableDefinition::default()
    }))
}

/// Returns the query that gives owned streams their groups.
pub(super) fn owned_streams() -> String {
    format!(
        r#"SELECT subject AS stream, '{PERSONAL_GROUP_PREFIX}' || owner AS "group" FROM "{OWNED}""#
    )
}

/// Returns that query with the other streams of [`STREAMS_QUERY`]. A second group would lock an owner out.
pub(super) fn all_streams() -> String {
    format!(
        "WITH given (stream, name) AS (SELECT * FROM \"{STREAMS_QUERY}\") {} \
         UNION ALL SELECT stream, name FROM given \
         LEFT JOIN \"{OWNED}\" ON subject = CAST(stream AS TEXT) WHERE subject IS NULL",
        owned_streams()
    )
}
