//! TLS for the connections that a node accepts, and which clients it lets in.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::pki_types::UnixTime;
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::server::TlsStream;

use super::{Certificate, CertificateError, TrustStore, content};
use crate::platform::file_watch::{CHECK_INTERVAL, WatchedFiles, WatchedValue};

/// Accepts encrypted connections.
#[derive(Debug)]
pub(crate) struct ReloadingAcceptor {
    pub(crate) own: Arc<Certificate>,
    /// The file with the certificates of the clients, if they need one.
    clients: Option<PathBuf>,
    /// None while that file is empty.
    settings: WatchedValue<Option<AcceptorSettings>>,
}

/// The settings for one content of the file of clients. Each has its own sessions, so a client that
/// was taken out of the file cannot resume one.
#[derive(Debug)]
struct AcceptorSettings {
    config: Arc<ServerConfig>,
    verifier: Arc<dyn ClientCertVerifier>,
}

impl ReloadingAcceptor {
    /// Creates an acceptor. With `clients`, it accepts only those whose own certificate is in that
    /// file, or is signed by one in it.
    pub(crate) fn new(
        own: Arc<Certificate>,
        clients: Option<PathBuf>,
    ) -> Result<Arc<Self>, CertificateError> {
        let settings = WatchedValue::new(|files| read(&own, clients.as_deref(), files))?;
        Ok(Arc::new(Self { own, clients, settings }))
    }

    /// Reads the node's certificate and those of the clients again if they changed.
    pub(crate) fn refresh(&self) {
        self.own.refresh();
        self.settings.refresh(|files| read(&self.own, self.clients.as_deref(), files));
    }

    /// Shakes hands with a client. Also returns a future that is ready when a change of the file has
    /// withdrawn the client's certificate.
    pub(crate) async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
        self: Arc<Self>,
        stream: S,
    ) -> io::Result<(TlsStream<S>, impl Future<Output = ()>)> {
        let mut checked = self.settings.get();
        let settings = checked.as_ref().as_ref().ok_or(io::ErrorKind::PermissionDenied)?;
        let stream = TlsAcceptor::from(Arc::clone(&settings.config)).accept(stream).await?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
        let withdrawn = async move {
            let Some((client, signers)) = chain.split_first() else {
                return std::future::pending().await;
            };
            loop {
                tokio::time::sleep(CHECK_INTERVAL).await;
                let current = self.settings.get();
                let trusts = |settings: &AcceptorSettings| {
                    settings.verifier.verify_client_cert(client, signers, UnixTime::now()).is_ok()
                };
                if !Arc::ptr_eq(&current, &checked)
                    && !current.as_ref().as_ref().is_some_and(trusts)
                {
                    return;
                }
                checked = current;
            }
        };
        Ok((stream, withdrawn))
    }
}

fn read(
    own: &Arc<Certificate>,
    clients: Option<&Path>,
    files: &mut WatchedFiles,
) -> Result<Option<AcceptorSettings>, CertificateError> {
    let builder = ServerConfig::builder_with_provider(default_provider().into());
    let mut verifier = WebPkiClientVerifier::no_client_auth();
    if let Some(file) = clients {
        let pem = content(file, files)?;
        if pem.trim_ascii().is_empty() && files.is_change() {
            return Ok(None);
        }
        verifier = TrustStore::parse(file, &pem)?.in_clients()?;
    }
    let builder =
        builder.with_protocol_versions(&[&TLS13])?.with_client_cert_verifier(Arc::clone(&verifier));
    let mut config = builder.with_cert_resolver(Arc::clone(own) as _);
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Some(AcceptorSettings { config: config.into(), verifier }))
}
