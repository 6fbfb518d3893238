//! Reading and replacing the definitions of the node that is followed.

use everview_protocol::release::{DryRun, Releases};
use leptos::prelude::*;
use web_sys::AbortSignal;

use super::Store;
use super::node::{NodeError, NodeResponse};
use crate::model::json_tree::indented;

/// Definitions that are in use.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct InUse {
    /// Their text. That of an operator has the slices, the reactions and the module.
    pub(crate) text: String,
    /// Their version, if the node reports one.
    pub(crate) version: Option<u64>,
}

/// Returns a text in a form that can be edited: the JSON of a module is a single line.
fn editable(text: String) -> String {
    if text.starts_with('{') && !text.trim_end().contains('\n') { indented(&text) } else { text }
}

fn version_of(response: &NodeResponse) -> Option<u64> {
    // A proxy that compresses makes tags weak.
    response.header("etag")?.trim_matches(['W', '/', '"']).parse().ok()
}

impl Store {
    /// Returns the node's definitions.
    pub(crate) async fn definitions_in_use(self) -> Result<InUse, NodeError> {
        let response = self.get("/definitions?original=true").await?;
        let version = version_of(&response);
        // A node with versions names none while it takes over another one.
        if version.is_none() && untrack(|| self.may_operate()) && self.releases().await.is_ok() {
            return Err(NodeError::Unreachable);
        }
        Ok(InUse { text: editable(response.text), version })
    }

    /// Returns the node's latest versions.
    pub(crate) async fn releases(self) -> Result<Releases, NodeError> {
        self.get("/definitions/versions").await?.json()
    }

    /// Returns the text of a version.
    pub(crate) async fn text_of_version(self, version: u64) -> Result<String, NodeError> {
        Ok(editable(self.get(&format!("/definitions/versions/{version}")).await?.text))
    }

    /// Returns true if the node has events that the tab lacks, so that only it can replay them.
    pub(crate) fn lacks_log(self) -> bool {
        let is_whole = self.connection().with(|now| now.as_ref().is_some_and(|it| it.is_complete));
        let is_remote = self.session.with(|open| open.as_ref().is_some_and(|it| it.is_remote));
        self.is_server() && !self.is_slice() && (is_remote || !is_whole || 0 < self.base())
    }

    /// Lets the node replay its log with a draft, until a signal ends that.
    pub(crate) async fn dry_run(
        self,
        text: &str,
        event: Option<u64>,
        signal: Option<&AbortSignal>,
    ) -> Result<DryRun, NodeError> {
        let query = event.map_or_default(|event| format!("?event={event}"));
        let path = format!("/definitions/dry-run{query}");
        self.call_until(signal, "POST", &path, &[], Some(text)).await?.json()
    }

    /// Makes a text the next version after `replaced`, or fails with 412 if another one is in use by
    /// now. Returns the version, or none while its views are being built.
    pub(crate) async fn publish(
        self,
        replaced: &InUse,
        text: &str,
        reason: &str,
    ) -> Result<Option<u64>, NodeError> {
        let reason = String::from(js_sys::encode_uri_component(reason));
        let tag = replaced.version.map(|version| format!("\"{version}\""));
        let condition = Vec::from_iter(tag.as_deref().map(|tag| ("if-match", tag)));
        let path = format!("/definitions?reason={reason}");
        Ok(version_of(&self.call("PUT", &path, &condition, Some(text)).await?))
    }
}
