//! Keeps the `enums` of the definitions equal to the labels in the catalogue.
//!
//! A release gets them before its views are built. The node that reads the source also publishes a version
//! of its own if a session finds other labels: at the first start, and after a migration.

use std::time::Duration;

use everview_sync::definitions::sources::{self, SourceTable};
use everview_sync::definitions::{ParsedDefinitions, enums};
use tokio::time::{sleep, timeout};

use super::database::SourceDatabase;
use super::error::SourceError;
use super::progress::{LatestRecord, SourceState};
use super::session::SourceSession;
use crate::cluster::store::block_on;
use crate::log::metadata::SOURCE_STATES;
use crate::node::{Publication, ReplaceError};
use crate::services::Services;
use crate::services::sources::{CatalogLabels, Source};
use crate::writer::VersionSet;

/// How long a release waits for the catalogue, and a session for the views with the new order.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The backoff while another release is under way, or the log takes no writes.
const BACKOFF: Duration = Duration::from_millis(250);

impl SourceDatabase {
    async fn labels(
        &self,
        tables: &[SourceTable],
        state: &SourceState,
    ) -> Result<CatalogLabels, SourceError> {
        let columns = self.columns(tables, state).await?;
        let enums = columns.into_iter().filter(|(_, column)| column.is_enum());
        Ok(enums.map(|(table, it)| ((table.table.clone(), it.name), it.labels)).collect())
    }
}

fn written(text: &str, labels: &CatalogLabels) -> String {
    enums::write(text, |table, column| {
        labels.get(&(table.table.clone(), column.into())).map(Vec::as_slice)
    })
}

/// Returns a text with the labels of the catalogue, or none if that does not answer.
async fn with_catalog(source: &Source, text: &str, state: &SourceState) -> Option<String> {
    let tables =
        sources::parse(text).ok().filter(|all| all.iter().any(|it| it.layout.is_none()))?;
    let labels = async { SourceDatabase::connect(source).await?.labels(&tables, state).await };
    Some(written(text, &timeout(TIMEOUT, labels).await.ok()?.ok()?))
}

/// Returns the text of a release with the labels of the catalogue, or else with those in use.
pub(crate) async fn with_enums(services: &Services, text: String) -> String {
    let Some(source) = services.source.settings.as_ref().filter(|_| sources::are_in(&text)) else {
        return text;
    };
    let state = LatestRecord::<SourceState>::read(&services.node.writer, SOURCE_STATES).await;
    let state = state.map_or_default(|it| it.value);
    let found = with_catalog(source, &text, &state).await;
    found.unwrap_or_else(|| enums::carry_over(&text, &services.source.definitions.borrow().text))
}

/// Does the same for `serve --check`, which reports a silent database itself. The call blocks.
pub(crate) fn with_enums_for_check(source: &Source, text: String) -> String {
    let state = SourceState::default();
    let found = block_on(async { Ok::<_, SourceError>(with_catalog(source, &text, &state).await) });
    found.ok().flatten().unwrap_or(text)
}

impl SourceSession {
    /// Hands the labels to [`publish`]. If the definitions lack them, this waits a moment for the release, which
    /// ends the session. So a first copy never shows in another order, and a long rebuild holds up no changes.
    pub(super) async fn report_enums(&self) -> Result<(), SourceError> {
        let source = &self.batch.services.source;
        let labels = self.database.labels(&self.batch.definitions, &self.batch.state).await?;
        let in_use = source.definitions.borrow().text.clone();
        let is_lacking = written(&in_use, &labels) != in_use;
        let is_new = *source.labels.borrow() != labels;
        if is_new || is_lacking {
            source.labels.send_replace(labels);
        }
        if is_new && is_lacking {
            sleep(TIMEOUT).await;
        }
        Ok(())
    }
}

/// Publishes the definitions in use with the labels that sessions report, until the future is dropped.
///
/// A session cannot do that itself, since it may be dropped in the middle of a release.
pub(super) async fn publish(services: &Services) {
    let mut labels = services.source.labels.subscribe();
    labels.mark_changed();
    while labels.changed().await.is_ok() {
        let problem = loop {
            let wanted = labels.borrow_and_update().clone();
            match release(services, &wanted).await {
                Ok(()) => break None,
                Err(ReplaceError::Overtaken | ReplaceError::Stale(_) | ReplaceError::Share(_)) => {
                    sleep(BACKOFF).await;
                }
                Err(error) => break Some(error),
            }
        };
        let notice =
            problem.map(|it| format!("the views cannot take the order of the enums: {it}"));
        services.source.warn("enums", notice.into_iter().collect());
    }
}

async fn release(services: &Services, labels: &CatalogLabels) -> Result<(), ReplaceError> {
    // The labels of a node that no longer reads the source may be old.
    if labels.is_empty() || services.source.own.borrow().is_none() {
        return Ok(());
    }
    let node = &services.node;
    let (in_use, version) = node.versioned_definitions(true, false).await;
    if written(&in_use, labels) == in_use {
        return Ok(());
    }
    // A release that has come meanwhile may have later labels than the session had.
    let text = with_enums(services, in_use.clone()).await;
    if text == in_use {
        return Ok(());
    }
    let mut publication = if node.has_stored_definitions() {
        Publication::new(Some("--source".into()), "source", "The order of enums in PostgreSQL")
    } else {
        Publication::at_start()
    };
    publication.expected = Some(VersionSet::Listed(vec![version.ok_or(ReplaceError::Overtaken)?]));
    publication.gives_way = true;
    let begun = node.begin_define(ParsedDefinitions::new(&text)?.into(), publication).await?;
    node.finish_define(begun).await.map(drop)
}
