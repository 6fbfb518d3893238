//! Stores the texts of jobs that have data of streams, so that an erasure reaches them.
//!
//! The journal outlasts erasures. So requests, and reasons that quote a receiver or the rules, are
//! erasable metadata records. Each goes with the stream of its job's event, and with every stream that
//! its row names. A view may also have data of streams that its rows do not name. The records of
//! such a view therefore note the log's lineage, which tells of any later erasure.

use std::collections::BTreeSet;

use everview_cluster::History;
use everview_core::json::Json;
use everview_core::{Position, Value};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::action::DueJob;
use super::id::HashedId;
use super::ledger::shortened;
use crate::log::LogError;
use crate::services::Services;
use crate::writer::WriteError;

/// The maximum number of a row's values that are looked up as streams. Writes wait meanwhile.
const MAX_STREAM_NAMES: usize = 256;

/// In the journal, this and the name of a record follow the summary of a reason.
const DETAILS: &str = "; details ";

/// The content of a record.
#[derive(Serialize, Deserialize)]
pub(super) struct JobData<T> {
    /// None if the record is sure to go with all streams whose data it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    lineage: Option<HashedId>,
    pub(super) value: T,
}

impl<T: DeserializeOwned> JobData<T> {
    /// Returns none if the record is missing or erased.
    pub(super) async fn read(
        services: &Services,
        name: String,
    ) -> Result<Option<Self>, WriteError> {
        let text = services.node.writer.read_erasable(name.clone()).await?;
        let read = text.map(|text| serde_json::from_str(&text)).transpose();
        // The error of the reader would quote the record.
        let detail = format!("the metadata record `{name}` cannot be read");
        read.map_err(|_| LogError::Corrupt { detail }.into())
    }

    /// Returns true if it may have data of a stream that has been erased since.
    pub(super) fn is_doubtful(&self, services: &Services) -> bool {
        self.lineage.is_some_and(|lineage| Some(lineage) != services.erasure_lineage())
    }
}

impl DueJob {
    /// Returns the record for a value that comes from a row, and may name further streams. Returns
    /// none if a stream has been erased since the row was read.
    pub(super) async fn seal(
        &self,
        services: &Services,
        value: impl Serialize,
        row: &str,
        mut streams: BTreeSet<String>,
    ) -> Result<Option<String>, WriteError> {
        streams.extend(self.key.iter().map(Value::to_string));
        add_values(Json::parse(row).unwrap_or(Json::NULL), &mut streams);
        let lineage = self.lineage.filter(|_| !self.columns.is_keyed_by_stream);
        let text = serde_json::json!(JobData { lineage, value }).to_string();
        let cause = Position::new(self.work.position);
        let record =
            services.node.writer.seal_erasable(text, Vec::from_iter(streams), cause).await?;
        Ok((self.lineage == services.erasure_lineage()).then_some(record))
    }

    /// Stores a reason, and returns what the journal gets in its place: a summary without data, and the
    /// name of the record if that could be written.
    pub(super) async fn store_reason(
        &self,
        services: &Services,
        reason: &str,
        summary: String,
    ) -> String {
        let reason = shortened(reason);
        let words = reason.split(|it: char| it.is_whitespace() || "\"'`,;()<>\\".contains(it));
        let words = words.map(|word| word.trim_end_matches(['.', ':', '!', '?']).into()).collect();
        let Ok(Some(record)) = self.seal(services, &reason, &self.row_json, words).await else {
            return summary;
        };
        // A receiver that repeats its refusal adds no further record.
        let id = HashedId::of(&[0; 32], record.as_bytes());
        match services.node.writer.add_metadata_records(vec![(reason_record(id), record)]).await {
            Ok(_) => format!("{summary}{DETAILS}{id}"),
            Err(_) => summary,
        }
    }
}

fn add_values(json: Json<'_>, names: &mut BTreeSet<String>) {
    if json.text().starts_with('{') {
        json.members().for_each(|(_, value)| add_values(value, names));
    } else if json.text().starts_with('[') {
        json.elements().for_each(|value| add_values(value, names));
    } else if let Some(text) = json.as_str().filter(|_| names.len() < MAX_STREAM_NAMES) {
        names.insert(text.into());
    }
}

/// Returns the name of the record with the details of a reason, if there is one.
pub(super) fn details_of(reason: &str) -> Option<String> {
    reason.split_once(DETAILS).map(|(_, id)| reason_record(id))
}

/// Returns the text of a record for a compacted log, so that its new lineage does not pass for an erasure.
pub(super) fn with_new_lineage(
    text: String,
    old: Option<HashedId>,
    new: Option<HashedId>,
) -> String {
    match serde_json::from_str::<JobData<serde_json::Value>>(&text) {
        Ok(data) if data.lineage == old => {
            serde_json::json!(JobData { lineage: new, ..data }).to_string()
        }
        _ => text,
    }
}

/// Returns the lineage of the first term, which each erasure changes.
pub(super) fn erasure_lineage(history: &History) -> Option<HashedId> {
    history.terms().first().map(|term| HashedId(term.lineage.get()))
}

fn reason_record(id: impl std::fmt::Display) -> String {
    format!("reactions/reason/{id}")
}

impl Services {
    fn erasure_lineage(&self) -> Option<HashedId> {
        erasure_lineage(&self.node.feed.history())
    }

    /// Returns a reason of the journal in full, as far as erasures have left it.
    pub(super) async fn full_reason(&self, reason: &str) -> Result<String, WriteError> {
        let stored =
            reason.split_once(DETAILS).filter(|(_, id)| u128::from_str_radix(id, 16).is_ok());
        let Some((summary, id)) = stored else { return Ok(reason.into()) };
        let data = JobData::read(self, reason_record(id)).await?.filter(|it| !it.is_doubtful(self));
        Ok(data.map_or_else(
            || format!("{summary}; the details were erased with a stream"),
            |it| it.value,
        ))
    }
}
