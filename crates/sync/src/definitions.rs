//! The definitions file: views as TOML, or the same shape as JSON.
//!
//! ```text
//! TOML or JSON ─► tree ─► shape ─► Definitions ─► to_toml ─► TOML
//! ```
//!
//! [`parse`] reads either syntax into one tree whose values know their offsets in the text, so
//! errors can name a line and a column. The module `shape` says which fields a file may have, and
//! makes the [`Definitions`] of core from the tree. Only the structure is checked here; the engine
//! checks expressions when it defines the views.
//!
//! [`slices`] and the tables of [`sources`] become ordinary views, so the engine needs no concept
//! of either. [`reactions`] are read separately, since only a node runs them.
//!
//! The tree is built from the bare grammar of TOML, without serde, because browsers download this
//! code.
//!
//! ```
//! let definitions = everview::definitions::parse(
//!     r#"
//!     [views.orders]
//!     key = "subject"
//!     [views.orders.on.OrderPlaced]
//!     set = { region = "data.region" }
//!     [views.orders.on.ItemAdded]
//!     add = { total = "data.quantity * data.price_cents" }
//!
//!     [views.regions]
//!     sql = "SELECT region, SUM(total) AS revenue FROM orders GROUP BY region"
//!     "#,
//! )?;
//! assert_eq!(definitions.views[0].0, "orders");
//! # Ok::<(), everview_sync::definitions::DefinitionsError>(())
//! ```

use alloc::string::String;

use everview_core::{DefineError, DefineProblem, Definitions, DefinitionsFile, Engine};

mod enum_fallback;
#[doc(hidden)]
pub mod enums;
#[doc(hidden)]
pub mod module_errors;
mod parsed;
#[doc(hidden)]
pub mod public;
pub mod reactions;
mod role;
mod shape;
pub mod slices;
pub mod sources;
pub mod span;
#[cfg(test)]
mod tests;
pub(crate) mod tree;
mod upcaster;
mod write;

#[doc(hidden)]
pub use parsed::ParsedDefinitions;
#[doc(hidden)]
pub use role::ViewRole;
pub use write::{clause_to_toml, to_toml};

/// Views that suit any events: a row for each stream, and one for each type of event.
pub const ANY_STREAM: &str = include_str!("definitions/any_stream.toml");

/// The value of `app` by which definitions end the rules of a node's module.
pub const NO_APP: &str = "none";

/// The last line of the definitions that a node gives its followers, if it runs a module.
pub const OF_MODULE: &str = "# The node runs a module.\n";

/// The error of a definitions file. Nothing of the file is used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DefinitionsError {
    /// The text is not TOML or JSON, or has a field that is unknown or of the wrong type.
    #[error("line {line}, column {column}: {problem}")]
    Shape {
        /// The line, from 1.
        line: usize,
        /// The column, from 1.
        column: usize,
        /// The expected and the found text.
        problem: String,
    },
    /// A part has no meaning, although it can be read.
    #[error("{place}: {problem}")]
    Meaning {
        /// The part, such as `views.orders.on.OrderPlaced`.
        place: String,
        /// The problem.
        problem: String,
    },
}

/// Definitions in TOML, for [`Domain::definitions`](everview_core::Domain::definitions): SQL views, permissions and reactions.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/toml.md"))]
#[derive(Debug, Clone, Copy)]
pub struct Toml<T>(pub T);

impl<T: AsRef<str> + Send> DefinitionsFile for Toml<T> {
    fn text(&self) -> &str {
        self.0.as_ref()
    }

    fn define(&self, engine: &mut Engine) -> Result<(), DefineError> {
        let unreadable = |error: DefinitionsError| DefineError {
            view: String::new(),
            place: "definitions".into(),
            problem: DefineProblem::File { problem: alloc::format!("{error}") },
        };
        engine.define(&parse(self.text()).map_err(unreadable)?)
    }
}

/// Reads a definitions file. If the first character that is not blank is `{`, it is JSON, otherwise
/// TOML.
///
/// Only the structure is checked. The engine checks the expressions when it defines the views.
/// `[slices]` and the `group` of a view become [further views](slices), and so do
/// [`[tables]`](sources).
///
/// # Errors
///
/// Returns [`DefinitionsError`] for the first problem.
pub fn parse(text: &str) -> Result<Definitions, DefinitionsError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let with_enums = enum_fallback::real_text(text);
    let text = with_enums.as_deref().unwrap_or(text);
    let read = || shape::definitions(&tree::read(text)?);
    read().map_err(|wrong| wrong.within(text))
}

/// Returns the field `app` of a definitions file: the hash of the module with a node's rules, or
/// [`NO_APP`].
pub fn app_of(text: &str) -> Option<String> {
    let file = tree::read(text.strip_prefix('\u{feff}').unwrap_or(text)).ok()?;
    file.member("app")?.text().ok()
}

/// Returns a definitions file with more parts, which are written in TOML. They follow a text in TOML,
/// and are merged into one in JSON, which becomes a single line.
///
/// ```
/// use everview::definitions::with_toml;
///
/// let both = with_toml(r#"{ "views": { "a": { "key": ["id"] } } }"#, "views.b.sql = 'SELECT 1'");
/// assert_eq!(both, r#"{"views":{"a":{"key":["id"]},"b":{"sql":"SELECT 1"}}}"#);
/// ```
pub fn with_toml(text: &str, addition: &str) -> String {
    let is_json = text.trim_start().starts_with('{');
    if let (true, Ok(mut file), Ok(more)) = (is_json, tree::read(text), tree::read(addition))
        && file.add(more).is_ok()
    {
        let mut json = String::new();
        file.write_json(&mut json);
        return json;
    }
    alloc::format!("{}\n\n{addition}", text.trim_end())
}

/// Returns the line and the column of a path in a definitions file, or of a byte of the text at that path.
#[doc(hidden)]
pub fn line_and_column_of(file: &str, path: &str, offset: Option<usize>) -> (usize, usize) {
    let found = |root: tree::TreeNode<'_>| root.find(path).source_offset(file, offset);
    tree::line_and_column(file, tree::read(file).map_or(0, found))
}

/// Returns the text at a path in a definitions file.
#[doc(hidden)]
pub fn text_at(file: &str, path: &str) -> Option<String> {
    tree::read(file).ok()?.find(path).text().ok()
}
