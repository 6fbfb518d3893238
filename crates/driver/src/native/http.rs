//! Requests on tokio.

use std::error::Error;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;

use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// The HTTP clients, or the reason why there are none, with which each request then fails.
pub(crate) struct NativeNetwork(Result<HttpClients, NativeError>);

struct HttpClients {
    /// It obeys `HTTP_PROXY` and its like.
    proxied: reqwest::Client,
    /// For this machine. A proxy would get the token in the clear, and take the address for its own.
    direct: reqwest::Client,
}

pub(crate) struct NativeResponse(reqwest::Response);

impl NativeNetwork {
    pub(crate) fn new() -> Self {
        Self(http_clients().map_err(|error| NativeError(error.into())))
    }

    /// Sends a `POST` if there is a body, or else a `GET`.
    pub(crate) async fn send(
        &self,
        url: &str,
        headers: &[(&str, String)],
        body: Option<String>,
    ) -> Result<NativeResponse, NativeError> {
        let clients = self.0.as_ref().map_err(NativeError::clone)?;
        let client = if is_local(url) { &clients.direct } else { &clients.proxied };
        let mut request = body.map_or_else(|| client.get(url), |body| client.post(url).body(body));
        for (name, value) in headers {
            request = request.header(*name, value);
        }
        request.send().await.map(NativeResponse).map_err(NativeError::from)
    }
}

/// Returns true if a URL names this machine.
fn is_local(url: &str) -> bool {
    let is_local = |host: &str| match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
        Err(_) => host.trim_end_matches('.').rsplit('.').next() == Some("localhost"),
    };
    reqwest::Url::parse(url).is_ok_and(|url| url.host_str().is_some_and(is_local))
}

/// Returns clients that trust the system's roots. They follow no redirect, which would lose the token.
fn http_clients() -> Result<HttpClients, Box<dyn Error>> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let tls = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let builder = || {
        let builder = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none());
        builder.tls_backend_preconfigured(tls.clone())
    };
    Ok(HttpClients { proxied: builder().build()?, direct: builder().no_proxy().build()? })
}

impl NativeResponse {
    pub(crate) fn status(&self) -> u16 {
        self.0.status().as_u16()
    }

    pub(crate) fn header(&self, name: &str) -> Option<String> {
        Some(self.0.headers().get(name)?.to_str().ok()?.to_owned())
    }

    /// Returns the next bytes of the body, or nothing at its end.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<u8>>, NativeError> {
        Ok(self.0.chunk().await?.map(Vec::from))
    }
}

/// A failure of the connection. It shows its innermost cause, which says the most.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{}", innermost(&**.0))]
pub(crate) struct NativeError(Rc<dyn Error>);

/// Leaves the URL out, since it may have a password.
impl From<reqwest::Error> for NativeError {
    fn from(error: reqwest::Error) -> Self {
        Self(Rc::new(error.without_url()))
    }
}

fn innermost(error: &dyn Error) -> &dyn Error {
    error.source().map_or(error, |source| innermost(source))
}
