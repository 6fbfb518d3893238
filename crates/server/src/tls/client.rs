//! TLS for the connections that a node makes: to its store, and to other nodes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, io};

use tokio_rustls::rustls::client::ResolvesClientCert;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::pki_types::pem;
use tokio_rustls::rustls::sign::CertifiedKey;
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{self, ALL_VERSIONS, ClientConfig};
use ureq::tls::{self, ClientCert, PrivateKey, RootCerts, TlsConfig};
use ureq::{Agent, RequestBuilder};

use super::{Certificate, CertificateError, Trust, certificates, content, failed};
use crate::watched::Files;

impl ResolvesClientCert for Certificate {
    fn resolve(&self, _: &[&[u8]], _: &[rustls::SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.current.get())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// Returns the settings for connections to the other nodes of a cluster. Without a file, they may
/// have this node's certificate, or one that its chain or a public authority vouches for. `shown` are
/// the files of the certificate that they get instead of this node's own.
pub(crate) fn config_for_nodes(
    trusted: Option<&Path>,
    own: Option<Arc<Certificate>>,
    shown: Option<&[PathBuf]>,
) -> Result<ClientConfig, CertificateError> {
    let chain = || own.iter().flat_map(|own| own.current.get().cert.clone()).collect();
    let trust = trusted.map_or_else(|| Ok(Trust::public_and(chain())), Trust::read)?;
    with_trust(trust.into(), Certificate::of(shown)?.or(own), true)
}

/// Returns the settings for TLS 1.3, or else 1.2 unless it `needs_1_3`.
pub(crate) fn with_trust(
    trust: Arc<Trust>,
    own: Option<Arc<Certificate>>,
    needs_1_3: bool,
) -> Result<ClientConfig, CertificateError> {
    let builder = ClientConfig::builder_with_provider(default_provider().into());
    let latest = [&TLS13];
    let builder = builder.with_protocol_versions(if needs_1_3 { &latest } else { ALL_VERSIONS })?;
    let builder = builder.dangerous().with_custom_certificate_verifier(trust);
    Ok(match own {
        Some(own) => builder.with_client_cert_resolver(own),
        None => builder.with_no_client_auth(),
    })
}

/// Returns an HTTP client. It trusts the certificates in a file, or else the public authorities.
/// `own` are the files of its certificate and its private key.
pub(crate) fn agent(
    trusted: Option<&Path>,
    own: Option<&[PathBuf]>,
) -> Result<Agent, CertificateError> {
    let mut tls = TlsConfig::builder();
    if let Some(file) = trusted {
        tls = tls.root_certs(RootCerts::new_with_certs(&chain(file)?));
    }
    if let Some([certificate, file]) = own {
        let key =
            fs::read(file).and_then(|pem| PrivateKey::from_pem(&pem).map_err(io::Error::other));
        let key = key.map_err(|error| failed(file, pem::Error::Io(error)))?;
        tls = tls.client_cert(Some(ClientCert::new_with_certs(&chain(certificate)?, key)));
    }
    let config = Agent::config_builder().http_status_as_error(false).tls_config(tls.build());
    Ok(config.max_redirects(0).timeout_connect(Some(Duration::from_secs(10))).build().into())
}

fn chain(file: &Path) -> Result<Vec<tls::Certificate<'static>>, CertificateError> {
    let chain = certificates(file, &content(file, &mut Files::default())?)?;
    Ok(chain.iter().map(|der| tls::Certificate::from_der(der).to_owned()).collect())
}

/// Adds the key in `EVERVIEW_KEY`, or in the file that `EVERVIEW_KEY_FILE` names, to a request.
pub(crate) fn with_key<B>(request: RequestBuilder<B>) -> RequestBuilder<B> {
    let in_file = || {
        let read = fs::read_to_string(env::var_os("EVERVIEW_KEY_FILE")?);
        read.inspect_err(|error| crate::logging::warn!("EVERVIEW_KEY_FILE: {error}")).ok()
    };
    match env::var("EVERVIEW_KEY").ok().or_else(in_file) {
        Some(key) => request.header("authorization", ["Bearer ", key.trim()].concat()),
        None => request,
    }
}
