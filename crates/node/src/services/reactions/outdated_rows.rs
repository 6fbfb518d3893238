//! A release may give a view columns that the rows of stored requests lack.
//!
//! The new rules would read NULL there. The present row cannot fill the gap, since it may have changed
//! after the request was made. So the release warns of such jobs, and they wait for an operator.

use std::collections::BTreeSet;
use std::sync::Arc;

use everview_core::json::Json;
use everview_core::{Definitions, Engine};
use everview_protocol::release::Mistake;
use everview_sync::definitions::reactions::Reaction;
use everview_sync::definitions::{DefinitionsError, ParsedDefinitions};

use super::action::{AttemptResult, DueJob, failed};
use super::id::HashedId;
use super::job_data::JobData;
use super::request::{StoredRequest, request_record};
use crate::services::Services;
use crate::writer::WriteError;

/// In the journal, the names of the columns follow this text, and such work is recognised by it.
pub(super) const OUTDATED: &str = "its request was made before a release: see that the rules take its old \
    row, then retry this job by its id. The row lacks ";

impl StoredRequest {
    /// Returns the quoted names of those columns that its row lacks.
    fn missing_columns(&self, columns: &[String]) -> Vec<String> {
        let Ok(row) = Json::parse(&self.row) else { return Vec::new() };
        columns.iter().filter(|it| row.get(it).is_none()).map(|it| format!("`{it}`")).collect()
    }
}

impl DueJob {
    /// Fails if the rules or a function would get a row without some columns of the view.
    pub(super) fn check_columns(
        &self,
        services: &Services,
        request: &StoredRequest,
    ) -> Result<(), AttemptResult> {
        if self.progress.allows_old_row
            || request.row == self.row_json
            || !services.passes_rows_on(&self.reaction)
        {
            return Ok(());
        }
        match &request.missing_columns(self.columns.all.names())[..] {
            [] => Ok(()),
            missing => Err(failed(&format!("{OUTDATED}{}", missing.join(", ")), false)),
        }
    }
}

impl Services {
    /// Returns true if code reads the stored rows. A webhook alone has its templates stored with them.
    fn passes_rows_on(&self, reaction: &Reaction) -> bool {
        !reaction.commands().is_empty()
            || matches!(self.reactions.settings.function(reaction), Ok(Some(_)))
    }

    /// Returns a warning for each reaction of a draft whose open requests would lack columns.
    pub(crate) async fn outdated_row_warnings(
        &self,
        draft: &Arc<ParsedDefinitions>,
    ) -> Result<Vec<Mistake>, WriteError> {
        let mut warnings = Vec::new();
        for reaction in draft.reactions.iter().filter(|it| self.passes_rows_on(it)) {
            let requests = self.unconfirmed_requests(&reaction.name).await?;
            if requests.is_empty() {
                continue;
            }
            let (parsed, view) = (Arc::clone(draft), reaction.view.clone());
            let former = self.reactions.declared().get(&reaction.name).map(|it| it.view.clone());
            let added = self.node.views.run_on_latest(move |engine| {
                added_columns(engine, former.as_deref(), &parsed.views, &view)
            });
            let Some(added) = added.await.map_err(|_| WriteError::Stopped)? else { continue };
            let mut count = 0;
            let mut columns = BTreeSet::new();
            for (job, number) in requests {
                // A record that cannot be read fails its own job, and must not prevent a release.
                if let Ok(Some(stored)) =
                    JobData::<StoredRequest>::read(self, request_record(job, number)).await
                {
                    let missing = stored.value.missing_columns(&added);
                    count += usize::from(!missing.is_empty());
                    columns.extend(missing);
                }
            }
            if 0 < count {
                let place = format!("reactions.{}.view", reaction.name);
                let problem = format!(
                    "open requests were made from rows without {}, and will wait for an operator: {count}. \
                     See /reactions",
                    Vec::from_iter(columns).join(", ")
                );
                warnings.push(Mistake::of_reading(
                    &draft.text,
                    &DefinitionsError::Meaning { place, problem },
                ));
            }
        }
        Ok(warnings)
    }

    /// Returns the job and the number of each request that has to be repeated as it is.
    async fn unconfirmed_requests(
        &self,
        reaction: &str,
    ) -> Result<Vec<(HashedId, u32)>, WriteError> {
        let mut journal = self.reactions.journal.lock().await;
        journal.read(self).await?;
        let open = journal.ledgers.get(reaction).into_iter().flat_map(|it| &it.open);
        let requests = open.filter_map(|(id, work)| {
            let progress = work.key.and(work.request.as_ref())?;
            progress.unconfirmed_since.map(|_| (*id, progress.number))
        });
        Ok(requests.collect())
    }
}

/// Returns the columns that a view of a draft has and the former view lacks, if there are any.
fn added_columns(
    engine: &Engine,
    former: Option<&str>,
    draft: &Definitions,
    view: &str,
) -> Option<Vec<String>> {
    let mut blank = engine.blank().ok()?;
    blank.define(draft).ok()?;
    let mut columns = blank.view(view)?.columns().to_vec();
    if let Some(former) = former.and_then(|name| engine.view(name)) {
        columns.retain(|column| !former.columns().contains(column));
    }
    (!columns.is_empty()).then_some(columns)
}
