//! The background services that are built on a node.
//!
//! - `reactions` runs a command, a webhook or a function for each row that appears in a view.
//! - `sources` turns the changes of a database's tables into events.
//! - `status` measures health, followers, uptime and incidents.
//! - `compaction` replaces the log by one that has only what is still wanted.
//! - `region` exchanges events with the log of another region, and finds their conflicts.
//! - `example` sends the commands of a made-up shop.
//!
//! `Services` owns the `Node` and the state that the first five share with requests. Their tasks
//! start when the node listens. The example needs only the node.
//!
//! The node does not import its services, since that would be a dependency cycle. Where a service
//! must take part in a change of definitions, an erasure or a health check, the node calls
//! `NodeHooks`. `Services` implements that trait, and the node holds it by a weak reference.

pub mod compaction;
pub mod example;
pub mod reactions;
pub mod region;
pub mod sources;
pub(crate) mod status;

use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use everview_sync::definitions::{DefinitionsError, ParsedDefinitions};

use crate::log::LogError;
use crate::node::{Node, NodeHooks, NodeSetup, NodeThreads, ReplaceError};
use crate::writer::{NodeLog, WriteError};
use compaction::{CompactionSchedule, CompactionState};
use reactions::{ReactionSettings, Reactions};
use region::RegionState;
use sources::{Source, SourceWatch};
use status::StatusState;

/// A node, and the state of the services that run on it.
pub(crate) struct Services {
    pub(crate) node: Arc<Node>,
    pub(crate) reactions: Reactions,
    pub(crate) compaction: CompactionState,
    region: RegionState,
    source: SourceWatch,
    status: StatusState,
}

/// The settings of the services.
#[derive(Default)]
pub(crate) struct ServiceSettings {
    pub(crate) reactions: ReactionSettings,
    pub(crate) source: Option<Source>,
    pub(crate) compaction: Option<CompactionSchedule>,
}

impl Services {
    /// Starts the threads of a node. The tasks of the services start when the node listens.
    pub(crate) fn start<E: From<LogError> + Send + 'static>(
        folder: Option<PathBuf>,
        log: NodeLog,
        setup: NodeSetup<E>,
        settings: ServiceSettings,
    ) -> Result<(Arc<Self>, NodeThreads), E> {
        let definitions = Arc::clone(&setup.definitions.parsed);
        let source = SourceWatch::new(settings.source, &definitions);
        let (node, threads) = Node::start(folder, log, setup, source.owns_tables())?;
        let reactions = Reactions::new(settings.reactions, &node, &definitions);
        let compaction = CompactionState::new(settings.compaction, node.folder.as_deref());
        let (region, status) = (RegionState::default(), StatusState::default());
        let services = Arc::new(Self { node, reactions, compaction, region, source, status });
        services.node.set_hooks(Arc::<Self>::downgrade(&services));
        Ok((services, threads))
    }
}

#[async_trait]
impl NodeHooks for Services {
    async fn with_enums(&self, text: String) -> String {
        #[cfg(feature = "postgres")]
        let text = sources::postgres::with_enums(self, text).await;
        text
    }

    #[cfg(feature = "postgres")]
    async fn check_source_tables(
        &self,
        draft: &Arc<ParsedDefinitions>,
    ) -> Result<(), DefinitionsError> {
        sources::postgres::check_draft(self, draft).await
    }

    #[cfg(not(feature = "postgres"))]
    async fn check_source_tables(
        &self,
        _: &Arc<ParsedDefinitions>,
    ) -> Result<(), DefinitionsError> {
        Ok(())
    }

    async fn check_definitions(
        &self,
        definitions: &Arc<ParsedDefinitions>,
    ) -> Result<(), ReplaceError> {
        #[cfg(feature = "postgres")]
        sources::postgres::check_comparisons(self, definitions).await?;
        Ok(self.check_reactions(definitions).await??)
    }

    async fn begin_copy(&self, definitions: &Arc<ParsedDefinitions>) -> Result<bool, WriteError> {
        // Nothing is copied for views that cannot be built.
        let is_needed = self.needs_copy_for(definitions)
            && self.node.views.lineage_of(definitions).await.is_some();
        if is_needed {
            // The changes that commit during the copy are news for the new reactions too.
            self.begin_reactions(definitions).await?;
            self.source.stage(Some(definitions));
        }
        Ok(is_needed)
    }

    async fn copied(&self, definitions: &ParsedDefinitions) {
        self.wait_for_copy(definitions).await;
    }

    async fn end_copy(&self, definitions: &Arc<ParsedDefinitions>) {
        if self.source.stage(None).is_some_and(|staged| !Arc::ptr_eq(&staged, definitions)) {
            // This ends the reactions that were begun for it.
            self.declare_reactions(definitions).await;
        }
    }

    async fn after_release(&self, definitions: &ParsedDefinitions) {
        self.wait_for_rows(definitions).await;
    }

    async fn before_build(&self) {
        self.let_reactions_catch_up().await;
    }

    async fn before_publish(&self, definitions: &Arc<ParsedDefinitions>) -> Result<(), WriteError> {
        self.begin_reactions(definitions).await
    }

    async fn definitions_published(&self, definitions: &Arc<ParsedDefinitions>) {
        self.declare_reactions(definitions).await;
        self.source.define(definitions);
    }

    async fn before_erasure(&self) -> Result<(), WriteError> {
        self.note_work_before_erasure().await
    }

    fn is_source_current(&self) -> Option<bool> {
        self.source.has_tables().then(|| !self.is_source_late() && !self.has_stale_tables())
    }
}
