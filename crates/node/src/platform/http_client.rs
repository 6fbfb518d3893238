//! The HTTP client for all requests that a node or a command makes.

use std::error::Error;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, iter};

use everview_sync::client::check_token;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use reqwest::{ClientBuilder, blocking, redirect};
use tokio_rustls::rustls::ClientConfig;
use url::Url;

use super::logging;
use super::tls::client::with_trust;
use super::tls::{Certificate, CertificateError, TrustStore};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the TLS for requests. It trusts the certificates in a file, or else those of the system and the
/// public authorities. `own` are the files of the client's certificate and its private key.
pub fn tls(
    trusted: Option<&Path>,
    own: Option<&[PathBuf]>,
) -> Result<ClientConfig, CertificateError> {
    let trust = trusted.map_or_else(|| Ok(TrustStore::system_and_public()), TrustStore::read)?;
    with_trust(Arc::new(trust), Certificate::of(own)?, false)
}

/// Whether a client obeys `HTTP_PROXY` and its like.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProxyPolicy {
    Direct,
    /// Through the proxy that the environment names, if it names one.
    Proxied,
}

impl ProxyPolicy {
    /// Returns the route to a URL. This machine is never reached through a proxy, which would get the
    /// keys in the clear, and would take the address for its own.
    pub fn to(url: &str) -> Self {
        let is_local = |host: &str| match host.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
            Err(_) => host.trim_end_matches('.').rsplit('.').next() == Some("localhost"),
        };
        let is_direct = Url::parse(url).is_ok_and(|url| url.host_str().is_some_and(is_local));
        if is_direct { Self::Direct } else { Self::Proxied }
    }
}

/// Returns the settings of a client. It follows no redirect, since that would take a key or rows to a
/// host that nobody has named.
pub fn builder(tls: ClientConfig, route: ProxyPolicy) -> ClientBuilder {
    let builder = ClientBuilder::new();
    let builder = if route == ProxyPolicy::Direct { builder.no_proxy() } else { builder };
    builder
        .tls_backend_preconfigured(tls)
        .redirect(redirect::Policy::none())
        .connect_timeout(CONNECT_TIMEOUT)
        .user_agent(concat!("everview/", env!("CARGO_PKG_VERSION")))
}

/// Returns a client for a thread without a runtime. `timeout` is the longest wait for a response, and then
/// for each part of its body.
pub fn blocking(
    builder: ClientBuilder,
    timeout: Option<Duration>,
) -> reqwest::Result<blocking::Client> {
    blocking::ClientBuilder::from(builder).timeout(timeout).build()
}

/// Returns the header with the key in `EVERVIEW_KEY`, or in the file that `EVERVIEW_KEY_FILE` names.
pub fn key() -> HeaderMap {
    let in_file = || {
        let read = fs::read_to_string(env::var_os("EVERVIEW_KEY_FILE")?);
        read.inspect_err(|error| logging::warn!("EVERVIEW_KEY_FILE: {error}")).ok()
    };
    let header = |key: String| {
        if let Err(error) = check_token(&key) {
            logging::warn!("EVERVIEW_KEY or EVERVIEW_KEY_FILE is not sent: {error}");
            return None;
        }
        HeaderValue::try_from(["Bearer ", key.trim()].concat()).ok()
    };
    let value = env::var("EVERVIEW_KEY").ok().or_else(in_file).and_then(header);
    value.map(|value| (AUTHORIZATION, value)).into_iter().collect()
}

/// Returns why a request has failed, without its URL, which may have a password or a key.
pub fn reason(error: &(dyn Error + 'static)) -> String {
    let cause = iter::successors(Some(error), |&error| error.source()).last().unwrap_or(error);
    match cause.downcast_ref::<reqwest::Error>() {
        Some(_) => "the request is invalid".into(),
        None => cause.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::ProxyPolicy;

    #[test]
    fn only_other_machines_are_reached_through_a_proxy() {
        let route = |host: &str| ProxyPolicy::to(&format!("http://{host}:4300/events"));
        let local = "127.0.0.1 127.8.0.1 [::1] [::ffff:127.0.0.1] 0.0.0.0 LocalHost a.localhost.";
        let remote = "192.0.2.1 [2001:db8::1] localhost.example notlocalhost localhost@a.example";

        for (hosts, expected) in [(local, ProxyPolicy::Direct), (remote, ProxyPolicy::Proxied)] {
            hosts.split(' ').for_each(|host| assert_eq!(route(host), expected, "{host}"));
        }
    }
}
