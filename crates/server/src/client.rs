//! The HTTP client for all requests that a node or a command makes.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, iter};

use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use reqwest::{ClientBuilder, blocking, redirect};
use tokio_rustls::rustls::ClientConfig;

use crate::logging;
use crate::tls::client::with_trust;
use crate::tls::{Certificate, CertificateError, Trust};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the TLS for requests. It trusts the certificates in a file, or else those of the system and the
/// public authorities. `own` are the files of the client's certificate and its private key.
pub(crate) fn tls(
    trusted: Option<&Path>,
    own: Option<&[PathBuf]>,
) -> Result<ClientConfig, CertificateError> {
    let trust = trusted.map_or_else(|| Ok(Trust::system_and_public()), Trust::read)?;
    with_trust(Arc::new(trust), Certificate::of(own)?, false)
}

/// Returns the settings of a client. It follows no redirect, since that would take a key or rows to a
/// host that nobody has named.
pub(crate) fn builder(tls: ClientConfig) -> ClientBuilder {
    ClientBuilder::new()
        .tls_backend_preconfigured(tls)
        .redirect(redirect::Policy::none())
        .connect_timeout(CONNECT_TIMEOUT)
        .user_agent(concat!("everview/", env!("CARGO_PKG_VERSION")))
}

/// Returns a client for a thread without a runtime. `patience` is the longest wait for a response, and then
/// for each part of its body.
pub(crate) fn blocking(
    builder: ClientBuilder,
    patience: Option<Duration>,
) -> reqwest::Result<blocking::Client> {
    blocking::ClientBuilder::from(builder).timeout(patience).build()
}

/// Returns the header with the key in `EVERVIEW_KEY`, or in the file that `EVERVIEW_KEY_FILE` names.
pub(crate) fn key() -> HeaderMap {
    let in_file = || {
        let read = fs::read_to_string(env::var_os("EVERVIEW_KEY_FILE")?);
        read.inspect_err(|error| logging::warn!("EVERVIEW_KEY_FILE: {error}")).ok()
    };
    let header = |key: String| {
        let value = HeaderValue::try_from(["Bearer ", key.trim()].concat());
        value.inspect_err(|_| logging::warn!("the key has characters that no key has")).ok()
    };
    let value = env::var("EVERVIEW_KEY").ok().or_else(in_file).and_then(header);
    value.map(|value| (AUTHORIZATION, value)).into_iter().collect()
}

/// Returns why a request has failed, without its URL, which may have a password or a key.
pub(crate) fn reason(error: &(dyn Error + 'static)) -> String {
    let cause = iter::successors(Some(error), |&error| error.source()).last().unwrap_or(error);
    match cause.downcast_ref::<reqwest::Error>() {
        Some(_) => "the request is invalid".into(),
        None => cause.to_string(),
    }
}
