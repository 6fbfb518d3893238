//! Logs in for replication, which `tokio-postgres` cannot do.

use std::io;
use std::sync::Arc;

use aws_lc_rs::digest;
use bytes::BytesMut;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{self, ScramSha256};
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, Host, SslMode, SslNegotiation};
use tokio_postgres::fallible_iterator::FallibleIterator as _;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use x509_cert::der::Decode as _;

use super::error::SourceError;
use super::replication::{ReplicationConnection, ReplicationTransport};
use crate::cluster::store::postgres::HostLogin;

/// A connection before the login.
struct LoginChannel {
    socket: Box<dyn ReplicationTransport>,
    /// The hash of the server's certificate, to which SCRAM binds the login.
    binding: Option<Vec<u8>>,
}

/// Tries the ways to a host in their order. The error is that of the first.
pub(super) async fn log_in(
    HostLogin { config, ways, .. }: &HostLogin,
) -> Result<ReplicationConnection, SourceError> {
    let mut first_error = None;
    for (mode, tls) in ways {
        let attempt = async { start(config, open(config, *mode, tls).await?).await };
        match attempt.await {
            Ok(connection) => return Ok(connection),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    Err(first_error.unwrap_or(SourceError::Unexpected("a login")))
}

/// Asks the server to cancel the command of another connection.
pub(super) async fn send_cancel(
    config: &Config,
    mode: SslMode,
    tls: &ClientConfig,
    pid: i32,
    secret: i32,
) -> io::Result<()> {
    let mut request = BytesMut::new();
    frontend::cancel_request(pid, secret, &mut request);
    let mut socket = open(config, mode, tls).await?.socket;
    socket.write_all(&request).await?;
    socket.shutdown().await
}

/// Applies the address's parameters for TCP, as `tokio-postgres` does for the other connections.
fn configure(socket: &TcpStream, config: &Config) -> io::Result<()> {
    socket.set_nodelay(true)?;
    let socket = SockRef::from(socket);
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(config.get_tcp_user_timeout().copied())?;
    if !config.get_keepalives() {
        return Ok(());
    }
    let mut probes = TcpKeepalive::new().with_time(config.get_keepalives_idle());
    probes = config.get_keepalives_interval().into_iter().fold(probes, TcpKeepalive::with_interval);
    probes = config.get_keepalives_retries().into_iter().fold(probes, TcpKeepalive::with_retries);
    socket.set_tcp_keepalive(&probes)
}

async fn open(config: &Config, mode: SslMode, tls: &ClientConfig) -> io::Result<LoginChannel> {
    let ([host], &[port]) = (config.get_hosts(), config.get_ports()) else {
        return Err(io::Error::other("expected one host"));
    };
    let name = match host {
        Host::Tcp(name) => name,
        #[cfg(unix)]
        Host::Unix(folder) => {
            let socket = tokio::net::UnixStream::connect(folder.join(format!(".s.PGSQL.{port}")));
            return Ok(LoginChannel { socket: Box::new(socket.await?), binding: None });
        }
    };
    let address = config.get_hostaddrs().first().map_or_else(|| name.clone(), ToString::to_string);
    let mut socket = TcpStream::connect((address, port)).await?;
    configure(&socket, config)?;
    let is_direct = config.get_ssl_negotiation() == SslNegotiation::Direct;
    if mode == SslMode::Disable || !is_direct && !offers_tls(&mut socket).await? {
        if mode == SslMode::Require {
            return Err(io::Error::other("the server has no TLS"));
        }
        return Ok(LoginChannel { socket: Box::new(socket), binding: None });
    }
    let name = ServerName::try_from(name.clone()).map_err(io::Error::other)?;
    let socket = TlsConnector::from(Arc::new(tls.clone())).connect(name, socket).await?;
    let binding =
        socket.get_ref().1.peer_certificates().and_then(|chain| binding_of(chain.first()?));
    Ok(LoginChannel { socket: Box::new(socket), binding })
}

async fn offers_tls(socket: &mut TcpStream) -> io::Result<bool> {
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    socket.write_all(&request).await?;
    Ok(socket.read_u8().await? == b'S')
}

/// Returns `tls-server-end-point` of RFC 5929 for a certificate that is signed with RSA or ECDSA.
fn binding_of(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
    let parsed = x509_cert::Certificate::from_der(certificate).ok()?;
    let hash = match parsed.signature_algorithm().oid.to_string().as_str() {
        "1.2.840.113549.1.1.11" | "1.2.840.10045.4.3.2" => &digest::SHA256,
        "1.2.840.113549.1.1.12" | "1.2.840.10045.4.3.3" => &digest::SHA384,
        "1.2.840.113549.1.1.13" | "1.2.840.10045.4.3.4" => &digest::SHA512,
        _ => return None,
    };
    Some(digest::digest(hash, certificate).as_ref().into())
}

async fn start(
    config: &Config,
    LoginChannel { socket, binding }: LoginChannel,
) -> Result<ReplicationConnection, SourceError> {
    let mut connection = ReplicationConnection::new(socket);
    let parameters = [
        ("replication", Some("database")),
        ("client_encoding", Some("UTF8")),
        ("user", config.get_user()),
        ("database", config.get_dbname()),
        ("options", config.get_options()),
        ("application_name", config.get_application_name()),
    ];
    let given = parameters.into_iter().filter_map(|(name, value)| Some((name, value?)));
    connection.sender.send(|out| frontend::startup_message(given, out)).await?;
    authenticate(&mut connection, config, binding).await?;
    connection.finish().await?;
    Ok(connection)
}

async fn authenticate(
    connection: &mut ReplicationConnection,
    config: &Config,
    binding: Option<Vec<u8>>,
) -> Result<(), SourceError> {
    let password = config.get_password().unwrap_or_default();
    let request = connection.receiver.message().await?;
    let can_bind = match &request {
        Message::AuthenticationSasl(body) => {
            body.mechanisms().any(|name| Ok(name == sasl::SCRAM_SHA_256_PLUS))?
        }
        _ => false,
    };
    let wish = config.get_channel_binding();
    if wish == ChannelBinding::Require && !(can_bind && binding.is_some()) {
        return Err(SourceError::Unexpected("a login with channel binding"));
    }
    match request {
        Message::AuthenticationOk => Ok(()),
        Message::AuthenticationCleartextPassword => {
            connection.sender.send(|out| frontend::password_message(password, out)).await
        }
        Message::AuthenticationMd5Password(body) => {
            let hash =
                md5_hash(config.get_user().unwrap_or_default().as_bytes(), password, body.salt());
            connection.sender.send(|out| frontend::password_message(hash.as_bytes(), out)).await
        }
        Message::AuthenticationSasl(_) => {
            let (mechanism, binding) = match binding.filter(|_| wish != ChannelBinding::Disable) {
                Some(hash) if can_bind => {
                    (sasl::SCRAM_SHA_256_PLUS, sasl::ChannelBinding::tls_server_end_point(hash))
                }
                Some(_) => (sasl::SCRAM_SHA_256, sasl::ChannelBinding::unrequested()),
                None => (sasl::SCRAM_SHA_256, sasl::ChannelBinding::unsupported()),
            };
            exchange(connection, mechanism, ScramSha256::new(password, binding)).await
        }
        _ => Err(SourceError::Unexpected("a login by password or certificate")),
    }
}

async fn exchange(
    ReplicationConnection { sender, receiver, .. }: &mut ReplicationConnection,
    mechanism: &str,
    mut scram: ScramSha256,
) -> Result<(), SourceError> {
    sender.send(|out| frontend::sasl_initial_response(mechanism, scram.message(), out)).await?;
    let Message::AuthenticationSaslContinue(body) = receiver.message().await? else {
        return Err(SourceError::Unexpected("the challenge of SCRAM"));
    };
    scram.update(body.data())?;
    sender.send(|out| frontend::sasl_response(scram.message(), out)).await?;
    let Message::AuthenticationSaslFinal(body) = receiver.message().await? else {
        return Err(SourceError::Unexpected("the proof of SCRAM"));
    };
    Ok(scram.finish(body.data())?)
}
