//! `everview erase`: asks a running node to destroy the key of a subject.

use std::path::PathBuf;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use super::eprint_line;
use super::output::printable;
use crate::tls::{CertificateError, client};

/// Destroy the key of a subject, so that nobody can read its events again. This cannot be undone
#[derive(Debug, clap::Args)]
#[command(
    after_help = "A node with --access needs the key of an admin in the variable EVERVIEW_KEY."
)]
pub(crate) struct EraseOptions {
    /// The subject, which is the name of its stream
    subject: String,

    /// The address of the running node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:4300")]
    node: String,

    /// Trust the certificates in this PEM file instead of the public authorities
    #[arg(long, value_name = "FILE")]
    trust: Option<PathBuf>,

    /// A certificate and its private key, for a node with --tls-clients
    #[arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"])]
    tls: Option<Vec<PathBuf>>,
}

/// Why a subject may not be erased.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EraseError {
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    #[error(
        "{node} did not answer: {error}. Name the running node with --node, and its certificate with --trust"
    )]
    Unreachable { node: String, error: ureq::Error },
    #[error("nothing was erased: put the key of an admin into the variable EVERVIEW_KEY")]
    Unknown,
    #[error("nothing was erased, the answer is {status}: {detail}")]
    Refused { status: u16, detail: String },
}

impl EraseOptions {
    /// Runs `everview erase`.
    pub(crate) fn run(&self) -> Result<(), EraseError> {
        let subject = utf8_percent_encode(&self.subject, NON_ALPHANUMERIC);
        let address = format!("{}/streams/{subject}", self.node.trim_end_matches('/'));
        let request = client::agent(self.trust.as_deref(), self.tls.as_deref())?.delete(address);
        let unreachable = |error| EraseError::Unreachable { node: self.node.clone(), error };
        let mut response = client::with_key(request).call().map_err(unreachable)?;
        let body = response.body_mut().read_to_vec().map_err(unreachable)?;
        let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
        let done = match (response.status().as_u16(), answer["events"].as_u64()) {
            (200, Some(1)) => "erased 1 event".to_owned(),
            (200, Some(events)) => format!("erased {events} events"),
            _ if answer["code"] == "stream-erased" => "the subject is erased already".to_owned(),
            (401, _) => return Err(EraseError::Unknown),
            (status, _) => {
                let detail = answer["detail"].as_str().unwrap_or("this is no Everview node");
                return Err(EraseError::Refused { status, detail: printable(detail) });
            }
        };
        eprint_line(&format!("everview: {done}"));
        Ok(())
    }
}
