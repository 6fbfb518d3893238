//! Encrypts connections with TLS 1.3.
//!
//! `acceptor` is the side of the server, `client` that of outgoing connections, and `trust` decides
//! which certificates of peers are accepted.

mod acceptor;
pub(crate) mod client;
mod trust;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls::client::verify_server_cert_signed_by_trust_anchor;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime, pem};
use tokio_rustls::rustls::server::{ClientHello, ParsedCertificate, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;
use tokio_rustls::rustls::{self, InconsistentKeys, RootCertStore};

use super::file_watch::{WatchedFiles, WatchedValue};
pub(crate) use acceptor::ReloadingAcceptor;
pub(crate) use trust::{CertificateCheck, TrustStore, with_hint};

/// Why a certificate cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// A file cannot be read, or is not in PEM.
    #[error("{file}: {error}")]
    File {
        /// The file.
        file: String,
        /// Why.
        error: pem::Error,
    },
    /// The key does not belong to the certificate, or cannot be used.
    #[error("the certificate and its key cannot be used: {0}")]
    Tls(#[from] rustls::Error),
    /// A variable replaces the roots of the system, and names none.
    #[error("expected certificates in PEM at the place that {variable} names, found none")]
    NoRoots {
        /// The variable.
        variable: &'static str,
    },
}

/// The certificate of a node. It is read again when its files change.
#[derive(Debug)]
pub struct Certificate {
    /// The files of the certificate and of its private key.
    paths: [PathBuf; 2],
    current: WatchedValue<CertifiedKey>,
}

impl Certificate {
    /// Reads a certificate and its private key, both in PEM.
    pub fn open(file: PathBuf, key: PathBuf) -> Result<Arc<Self>, CertificateError> {
        let paths = [file, key];
        let current = WatchedValue::new(|files| read(&paths, files))?;
        Ok(Arc::new(Self { paths, current }))
    }

    /// Reads the two files of an option, if it is given.
    pub(crate) fn of(files: Option<&[PathBuf]>) -> Result<Option<Arc<Self>>, CertificateError> {
        let Some([file, key]) = files else { return Ok(None) };
        Self::open(file.clone(), key.clone()).map(Some)
    }

    /// Returns the first and the last second since 1970 at which the certificate is valid.
    pub(crate) fn validity(&self) -> Option<[u64; 2]> {
        let current = self.current.get();
        let own = ParsedCertificate::try_from(current.cert.first()?).ok()?;
        // rustls reports these times only in its errors.
        let bound = |seconds| {
            let roots = RootCertStore::empty();
            let at = Duration::from_secs(seconds);
            let at = UnixTime::since_unix_epoch(at);
            match verify_server_cert_signed_by_trust_anchor(&own, &roots, &[], at, &[]) {
                Err(rustls::Error::InvalidCertificate(
                    rustls::CertificateError::NotValidYetContext { not_before: bound, .. }
                    | rustls::CertificateError::ExpiredContext { not_after: bound, .. },
                )) => Some(bound.as_secs()),
                _ => None,
            }
        };
        Some([bound(0).unwrap_or(0), bound(u64::MAX)?])
    }

    /// Reads the files again if one changed. Until both belong together, connections get the old
    /// certificate.
    fn refresh(&self) {
        self.current.refresh(|files| read(&self.paths, files));
    }
}

impl ResolvesServerCert for Certificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.current.get())
    }
}

fn read(
    [file, key]: &[PathBuf; 2],
    files: &mut WatchedFiles,
) -> Result<CertifiedKey, CertificateError> {
    let chain = certificates(file, &content(file, files)?)?;
    let key =
        PrivateKeyDer::from_pem_slice(&content(key, files)?).map_err(|error| failed(key, error))?;
    let Some(public) = trust::key_of_version_1(&chain[0]) else {
        return Ok(CertifiedKey::from_der(chain, key, &default_provider())?);
    };
    let key = default_provider().key_provider.load_private_key(key)?;
    if key.public_key().is_some_and(|own| *own != *public) {
        return Err(rustls::Error::from(InconsistentKeys::KeyMismatch).into());
    }
    Ok(CertifiedKey::new(chain, key))
}

fn content(file: &Path, files: &mut WatchedFiles) -> Result<Vec<u8>, CertificateError> {
    files.read(file).map_err(|error| failed(file, pem::Error::Io(error)))
}

/// Returns the certificates in the content of a PEM file, of which there must be one at least.
fn certificates(file: &Path, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let found: Result<_, _> = CertificateDer::pem_slice_iter(pem).collect();
    let found: Vec<_> = found.map_err(|error| failed(file, error))?;
    if found.is_empty() { Err(failed(file, pem::Error::NoItemsFound)) } else { Ok(found) }
}

fn failed(file: &Path, error: pem::Error) -> CertificateError {
    CertificateError::File { file: file.display().to_string(), error }
}
