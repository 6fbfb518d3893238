//! TLS for the connections that a node makes: to its store, and to other nodes.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio_rustls::rustls::client::ResolvesClientCert;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::sign::CertifiedKey;
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{self, ALL_VERSIONS, ClientConfig};

use super::{Certificate, CertificateError, TrustStore};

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
    let trust = trusted.map_or_else(|| Ok(TrustStore::public_and(chain())), TrustStore::read)?;
    with_trust(trust.into(), Certificate::of(shown)?.or(own), true)
}

/// Returns the settings for TLS 1.3, or else 1.2 unless it `needs_1_3`.
pub(crate) fn with_trust(
    trust: Arc<TrustStore>,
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
