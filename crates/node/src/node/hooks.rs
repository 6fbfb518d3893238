//! The calls from a node to the services that are built on it.

use std::sync::{Arc, Weak};

use async_trait::async_trait;
use everview_sync::definitions::{DefinitionsError, ParsedDefinitions};

use super::{Node, ReplaceError};
use crate::views::NodeStopped;
use crate::writer::WriteError;

/// The steps that reactions and the source add to a change of definitions and to an erasure.
///
/// A channel would not do, since the node has to wait for these steps, and some of them refuse.
#[async_trait]
pub(crate) trait NodeHooks: Send + Sync {
    /// Returns the text of new definitions with the order that their enums have in the source.
    async fn with_enums(&self, text: String) -> String;

    /// Refuses tables that would stop the source, and conditions that do not fit them yet.
    async fn check_source_tables(
        &self,
        draft: &Arc<ParsedDefinitions>,
    ) -> Result<(), DefinitionsError>;

    /// Refuses definitions with a reaction that this node could not carry out.
    async fn check_definitions(
        &self,
        definitions: &Arc<ParsedDefinitions>,
    ) -> Result<(), ReplaceError>;

    /// Lets the source copy the columns and tables that only these definitions read, in place of those of an
    /// earlier release. Returns true if there are any.
    async fn begin_copy(&self, definitions: &Arc<ParsedDefinitions>) -> Result<bool, WriteError>;

    /// Waits until that copy is in the log, or cannot be made.
    async fn copied(&self, definitions: &ParsedDefinitions);

    /// Ends what is left of such a copy, since no release is under way. These definitions are in use.
    async fn end_copy(&self, definitions: &Arc<ParsedDefinitions>);

    /// Runs before a release is reported as done.
    async fn after_release(&self, definitions: &ParsedDefinitions);

    /// Runs before the views of other definitions are built.
    async fn before_build(&self);

    /// Runs before new definitions are stored or shared.
    async fn before_publish(&self, definitions: &Arc<ParsedDefinitions>) -> Result<(), WriteError>;

    /// Receives the definitions that are in use from now on, also the old ones after a failed change.
    async fn definitions_published(&self, definitions: &Arc<ParsedDefinitions>);

    /// Runs before an erasure is committed.
    async fn before_erasure(&self) -> Result<(), WriteError>;

    /// Returns true if the log has the latest changes of the source's tables, or `None` without any.
    fn is_source_current(&self) -> Option<bool>;
}

impl Node {
    /// Sets the hooks. The reference is weak, since the services own the node.
    pub(crate) fn set_hooks(&self, hooks: Weak<dyn NodeHooks>) {
        self.hooks.get_or_init(|| hooks);
    }

    /// Returns the hooks, unless the services have been dropped.
    pub(super) fn hooks(&self) -> Result<Arc<dyn NodeHooks>, NodeStopped> {
        self.hooks.get().and_then(Weak::upgrade).ok_or(NodeStopped)
    }

    /// Returns [`NodeHooks::is_source_current`].
    pub(crate) fn is_source_current(&self) -> Option<bool> {
        self.hooks().ok()?.is_source_current()
    }
}
