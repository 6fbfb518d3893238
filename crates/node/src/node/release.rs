//! Replaces the definitions of a running node.
//!
//! ```text
//! check ─► copy new columns and tables ─► build the views ─► store and share
//! ```
//!
//! The old definitions serve until the last step. A later release takes the place of one that is under way.

use std::sync::Arc;

use everview_core::Progress;
use everview_protocol::release::{check_keeps_hidden, removed_parts};
use everview_sync::definitions::ParsedDefinitions;

use super::{AuditAction, DefinitionsText, Node, Publication, ReplaceError, check_for_regions};
use crate::log::CHOSEN;
use crate::platform::logging;
use crate::views::NodeStopped;

/// A release that has begun. [`Node::finish_define`] must follow.
#[must_use]
pub(crate) struct PendingRelease {
    parsed: Arc<ParsedDefinitions>,
    publication: Publication,
    /// True if it waits for its source, so that its views are not being built yet.
    awaits_copy: bool,
    /// The progress of its views when it began.
    pub(crate) building: Option<Progress>,
}

impl Node {
    /// Replaces the definitions, and waits for that.
    pub(crate) async fn define(
        &self,
        text: &str,
        publication: Publication,
    ) -> Result<(), ReplaceError> {
        let begun = self.begin_define(self.parse_draft(text).await?, publication).await?;
        self.finish_define(begun).await.map(drop)
    }

    /// Parses new definitions, and completes them as they will be stored.
    pub(crate) async fn parse_draft(
        &self,
        text: &str,
    ) -> Result<Arc<ParsedDefinitions>, ReplaceError> {
        Ok(ParsedDefinitions::new(&self.hooks()?.with_enums(text.into()).await)?.into())
    }

    /// Returns the progress of a release that waits for its source. None of the log is folded for it yet.
    pub(crate) fn awaited_copy(&self) -> Option<Progress> {
        let total = self.feed.head().get().max(1);
        self.awaiting_copy.borrow().is_some().then_some(Progress { done: 0, total })
    }

    /// Returns an error if the node would refuse definitions for another reason than their views.
    pub(crate) async fn check_draft(
        &self,
        draft: &Arc<ParsedDefinitions>,
    ) -> Result<(), ReplaceError> {
        self.check_beside_views(&self.definitions().await, draft).await?;
        self.hooks()?.check_definitions(draft).await
    }

    async fn check_beside_views(
        &self,
        current: &str,
        next: &Arc<ParsedDefinitions>,
    ) -> Result<(), ReplaceError> {
        if self.region.is_some() {
            check_for_regions(&next.views)?;
        }
        self.hooks()?.check_source_tables(next).await?;
        check_keeps_hidden(current, &next.text)?;
        self.check_module(current, next).await
    }

    /// Begins to prepare other definitions, while the old views serve reads.
    pub(crate) async fn begin_define(
        &self,
        parsed: Arc<ParsedDefinitions>,
        publication: Publication,
    ) -> Result<PendingRelease, ReplaceError> {
        let mut current = self.definitions.lock().await;
        self.check_version(&current, &publication).await?;
        self.check_beside_views(current.text(), &parsed).await?;
        // As at a start, the reactions of a program's own definitions wait if this node cannot run them.
        if !publication.is_of_program {
            self.hooks()?.check_definitions(&parsed).await?;
        }
        publication.check_seen(current.text(), &parsed.text)?;
        if publication.is_conditional() {
            // Its author has not seen the definitions whose release it would end.
            let gives_way = publication.gives_way;
            let coming = self.views.run_on_latest(move |engine| {
                engine.coming().or(gives_way.then(|| engine.definitions())).cloned()
            });
            let coming = coming.await?;
            let is_unknown = |views| views != current.parsed.views && views != parsed.views;
            let is_other_awaited =
                self.awaiting_copy.borrow().as_ref().is_some_and(|it| *it != parsed);
            if coming.is_some_and(is_unknown) || is_other_awaited {
                return Err(ReplaceError::Overtaken);
            }
        }
        let awaits_copy = self.hooks()?.begin_copy(&parsed).await?;
        let building = if awaits_copy { None } else { self.build(&parsed).await? };
        self.awaiting_copy.send_replace(awaits_copy.then(|| Arc::clone(&parsed)));
        // A proposal would take the place of this build.
        current.are_proposed = false;
        Ok(PendingRelease { parsed, publication, awaits_copy, building })
    }

    /// Waits until the tables are copied and the views are built, and only then shares their definitions
    /// and stores them for the next start. Nothing is stored if other definitions took their place
    /// meanwhile. Returns their version if they are stored.
    pub(crate) async fn finish_define(
        &self,
        release: PendingRelease,
    ) -> Result<Option<u64>, ReplaceError> {
        let PendingRelease { parsed, publication, awaits_copy, .. } = release;
        let is_conditional = publication.is_conditional();
        let finishing = async {
            if awaits_copy && !self.build_once_copied(&parsed).await? {
                return if is_conditional { Err(ReplaceError::Overtaken) } else { Ok(None) };
            }
            self.publish_once_built(&parsed, publication).await
        };
        let version = finishing.await;
        let current = self.definitions.lock().await;
        if self.awaiting_copy.borrow().is_none()
            && self.views.run_on_latest(|engine| engine.building().is_none()).await?
        {
            self.hooks()?.end_copy(&current.parsed).await;
        }
        drop(current);
        if matches!(version, Ok(Some(_))) {
            self.hooks()?.after_release(&parsed).await;
        }
        version
    }

    /// Returns false if another release has begun meanwhile.
    async fn build_once_copied(
        &self,
        parsed: &Arc<ParsedDefinitions>,
    ) -> Result<bool, ReplaceError> {
        let is_own =
            |awaited: &Option<Arc<_>>| awaited.as_ref().is_some_and(|it| Arc::ptr_eq(it, parsed));
        let mut awaited = self.awaiting_copy.subscribe();
        let hooks = self.hooks()?;
        tokio::select! {
            () = hooks.copied(parsed) => {}
            _ = awaited.wait_for(|it| !is_own(it)) => {}
            () = self.stopping() => return Err(NodeStopped.into()),
        }
        let _current = self.definitions.lock().await;
        if !is_own(&self.awaiting_copy.borrow()) {
            return Ok(false);
        }
        let built = self.build(parsed).await;
        self.awaiting_copy.send_replace(None);
        built.map(|_| true)
    }

    async fn publish_once_built(
        &self,
        parsed: &Arc<ParsedDefinitions>,
        publication: Publication,
    ) -> Result<Option<u64>, ReplaceError> {
        let text = &parsed.text;
        let mut states = self.views.states();
        let mut current = loop {
            let current = self.definitions.lock().await;
            let parsed = Arc::clone(parsed);
            let outcome = self.views.run_on_latest(move |engine| match engine.build_error() {
                _ if *engine.definitions() == parsed.views && engine.building().is_none() => {
                    Some(Ok(true))
                }
                Some(error) => Some(Err(ReplaceError::Define(Box::new(error.clone())))),
                None => engine.building().is_none().then_some(Ok(false)),
            });
            match outcome.await?.transpose()? {
                Some(true) => break current,
                Some(false) if publication.is_conditional() => {
                    self.check_version(&current, &publication).await?;
                    return Err(ReplaceError::Overtaken);
                }
                Some(false) => return Ok(None),
                None => drop(current),
            }
            states.wait_for(|state| state.building.is_none()).await.map_err(|_| NodeStopped)?;
        };
        let hooks = self.hooks()?;
        let shared = async {
            hooks.before_publish(parsed).await?;
            self.put_to_use(&current, text, &publication).await
        };
        let version = match shared.await {
            Ok(version) => version,
            Err(error) => {
                self.build(&current.parsed).await?;
                hooks.definitions_published(&current.parsed).await;
                return Err(error);
            }
        };
        let by = publication.by.clone();
        let definitions = blake3::hash(text.as_bytes()).to_string();
        let stored = if publication.is_of_program { Ok(()) } else { self.store(CHOSEN, text) };
        if stored.is_ok() {
            self.record_release(version, text, publication).await;
        }
        let app = parsed.module.clone();
        // The names of proposed views come from events, which no line may quote.
        let removed = removed_parts(current.chosen().unwrap_or_default(), text);
        let removed = (!removed.is_empty()).then(|| removed.join(", "));
        logging::info!(
            digest = &definitions[..16],
            removed = removed.as_deref(),
            "the definitions are replaced"
        );
        self.audit.record(&AuditAction::DefinitionsReplaced { by, definitions, app }).await;
        stored?;
        hooks.definitions_published(parsed).await;
        *current = DefinitionsText::new(Arc::clone(parsed), false);
        current.version = Some(version);
        Ok(Some(version))
    }

    /// Begins to build the views of definitions.
    pub(super) async fn build(
        &self,
        parsed: &Arc<ParsedDefinitions>,
    ) -> Result<Option<Progress>, ReplaceError> {
        if self.region.is_some() {
            check_for_regions(&parsed.views)?;
        }
        self.hooks()?.before_build().await;
        let building = self.views.begin_define(Arc::clone(parsed)).await?;
        self.views.note_definitions();
        building.map_err(|error| ReplaceError::Define(Box::new(error)))
    }
}
