//! Reaches a running node, for the commands that only send it requests.

use std::path::PathBuf;

use everview_node::platform::http_client::{self, ProxyPolicy};
use everview_node::platform::tls::CertificateError;
use reqwest::blocking::{Client, RequestBuilder};
use serde_json::Value;

/// The options that name a running node.
#[derive(Debug, clap::Args)]
pub(super) struct RunningNode {
    /// The address of the running node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:4300")]
    node: String,

    /// Trust the certificates in this PEM file instead of the system's and the public ones
    #[arg(long, value_name = "FILE")]
    trust: Option<PathBuf>,

    /// A certificate and its private key, for a node with --tls-clients
    #[arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"])]
    tls: Option<Vec<PathBuf>>,
}

/// Why a request has no response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    #[error(
        "{node} did not answer: {error}. Name the running node with --node, and its certificate with --trust"
    )]
    Unreachable { node: String, error: String },
}

impl RunningNode {
    /// Sends the request that `request` makes for the node's URL, with the key in `EVERVIEW_KEY`.
    /// Returns the status and the body, which is null unless it is JSON.
    pub(super) fn send(
        &self,
        request: impl FnOnce(&Client, &str) -> RequestBuilder,
    ) -> Result<(u16, Value), NodeError> {
        let node = self.node.trim_end_matches('/');
        let unreachable = |error: reqwest::Error| NodeError::Unreachable {
            node: self.node.clone(),
            error: http_client::reason(&error),
        };
        let tls = http_client::tls(self.trust.as_deref(), self.tls.as_deref())?;
        let builder = http_client::builder(tls, ProxyPolicy::to(node));
        let client = http_client::blocking(builder, None).map_err(unreachable)?;
        let response =
            request(&client, node).headers(http_client::key()).send().map_err(unreachable)?;
        let status = response.status().as_u16();
        let body = response.bytes().map_err(unreachable)?;
        Ok((status, serde_json::from_slice(&body).unwrap_or_default()))
    }
}
