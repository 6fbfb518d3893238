//! All parts of a definitions file, as a node needs them.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Definitions;

use super::reactions::{self, Reaction};
use super::sources::{self, SourceTable};
use super::{DefinitionsError, NO_APP, app_of};

/// A definitions file that was parsed where it entered a node, so that no later step has to.
#[derive(Debug, Clone, Default, PartialEq)]
#[non_exhaustive]
pub struct ParsedDefinitions {
    /// The file as it was sent.
    pub text: String,
    /// Its views and upcasters, with the views that its tables and permissions become.
    pub views: Definitions,
    /// Its reactions.
    pub reactions: Vec<Reaction>,
    /// The tables of its source.
    pub tables: Vec<SourceTable>,
    /// The hash of the module with its rules, if it names one.
    pub module: Option<String>,
}

impl ParsedDefinitions {
    /// Parses a file.
    ///
    /// # Errors
    ///
    /// Returns [`DefinitionsError`] for the first problem in any part.
    pub fn new(text: &str) -> Result<Self, DefinitionsError> {
        Ok(Self {
            views: super::parse(text)?,
            reactions: reactions::parse(text)?.unwrap_or_default(),
            tables: sources::parse(text)?,
            module: app_of(text).filter(|app| app != NO_APP),
            text: text.into(),
        })
    }
}
