//! Logs in to one host, with the encryption that the parameters ask for.

use std::error::Error as _;
use std::io;
use std::path::PathBuf;

use tokio_postgres::config::{LoadBalanceHosts, SslMode, TargetSessionAttrs};
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{Client, Config, Connection, Error, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::ClientConfig;

use super::connection_string::{ConnectionParameters, PostgresHost, unsuitable};
use crate::cluster::store::{
    CONNECT_TIMEOUT, StoreAddress, TlsRequirements, not_connected, reason,
};
use crate::log::LogError;
use crate::platform::tls::CertificateCheck;

const MODES: [&str; 6] = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

/// The parameters that the library reads.
const PASSED: [&str; 10] = [
    "dbname",
    "options",
    "channel_binding",
    "sslnegotiation",
    "keepalives",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_count",
    "keepalives_retries",
    "tcp_user_timeout",
];

type TlsStream = <MakeRustlsConnect as MakeTlsConnect<Socket>>::Stream;

/// The ways to one host, in the order in which they are tried.
#[derive(Clone)]
pub(crate) struct HostLogin {
    pub(crate) config: Config,
    pub(crate) ways: Vec<(SslMode, ClientConfig)>,
    tls_options: [&'static str; 2],
}

impl HostLogin {
    pub(super) fn new(
        address: &StoreAddress,
        parameters: &ConnectionParameters,
        host: &PostgresHost,
    ) -> Result<Self, LogError> {
        parameters.choice("gssencmode", &["disable", "prefer"])?;
        let (modes, encryption) = encryption(address, parameters, host)?;
        let has_sni = parameters.choice("sslsni", &["0", "1"])? != Some("0");
        let mut ways = Vec::new();
        for mut tls in address.tls(&encryption)? {
            tls.alpn_protocols = vec![b"postgresql".into()];
            tls.enable_sni = has_sni;
            ways.extend(modes.iter().map(|mode| (*mode, tls.clone())));
        }
        Ok(Self { config: config(parameters, host)?, ways, tls_options: address.tls_options })
    }

    pub(crate) async fn connect(
        &self,
    ) -> Result<(Client, Connection<Socket, TlsStream>), LogError> {
        let mut reasons = Vec::new();
        for (mode, tls) in &self.ways {
            match self
                .config
                .clone()
                .ssl_mode(*mode)
                .connect(MakeRustlsConnect::new(tls.clone()))
                .await
            {
                Ok(connected) => return Ok(connected),
                Err(error) => {
                    reasons.push(reason(&error));
                    if !is_of_encryption(&error) {
                        break;
                    }
                }
            }
        }
        Err(not_connected(reasons, self.tls_options))
    }
}

/// Returns true if TLS has failed, or the server's rules ask for another kind of connection.
fn is_of_encryption(error: &Error) -> bool {
    let kind = error.source().and_then(|source| source.downcast_ref()).map(io::Error::kind);
    error.code() == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION)
        || matches!(kind, Some(io::ErrorKind::InvalidData | io::ErrorKind::ConnectionReset))
}

fn config(parameters: &ConnectionParameters, host: &PostgresHost) -> Result<Config, LogError> {
    let pair = |name: &str, value: &str| {
        let name = if name == "keepalives_count" { "keepalives_retries" } else { name };
        format!("{name}='{}' ", value.replace('\\', r"\\").replace('\'', r"\'"))
    };
    let passed = PASSED.into_iter().filter_map(|name| Some(pair(name, parameters.get(name)?)));
    let address = (!host.address.is_empty()).then(|| pair("hostaddr", &host.address));
    let passed: String = passed.chain(address).collect();
    let mut config: Config = passed.parse().map_err(|error| unsuitable(reason(&error)))?;
    let user = parameters.get("user").map_or_else(whoami::username, |user| Ok(user.into()));
    let user = user.map_err(|_| unsuitable("expected a user in the address, or in PGUSER"))?;
    parameters.password(host, &user).map(|password| config.password(password));
    config.host(&host.name).port(host.port).user(user);
    config.application_name(parameters.get("application_name").unwrap_or("everview"));
    // A name may have several addresses. In a fixed order, a frozen one would hide the others.
    config.load_balance_hosts(LoadBalanceHosts::Random).connect_timeout(CONNECT_TIMEOUT);
    config.target_session_attrs(TargetSessionAttrs::ReadWrite);
    Ok(config)
}

/// Returns the modes to try, and the settings of TLS.
fn encryption(
    address: &StoreAddress,
    parameters: &ConnectionParameters,
    host: &PostgresHost,
) -> Result<(&'static [SslMode], TlsRequirements), LogError> {
    let mode = parameters.choice("sslmode", &MODES)?;
    let roots = parameters.get("sslrootcert");
    let certificate = match (parameters.get("sslcert"), parameters.get("sslkey")) {
        (None, None) => None,
        (Some(certificate), Some(key)) => Some([certificate, key].map(PathBuf::from)),
        _ => return Err(unsuitable("expected both sslcert and sslkey, or neither")),
    };
    let versions = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];
    let needs_1_3 = parameters.choice("ssl_min_protocol_version", &versions)? == Some("TLSv1.3");
    let trusted = match roots {
        Some("system") => None,
        Some(file) => Some(file.into()),
        None => parameters.at_home(".postgresql/root.crt"),
    };
    let guarded =
        address.check_guarded(if host.address.is_empty() { &host.name } else { &host.address });
    let required: &[_] = &[SslMode::Require];
    let (modes, check): (&[_], _) = match mode.unwrap_or("prefer") {
        _ if host.is_socket() => (&[SslMode::Disable], CertificateCheck::Nothing),
        "verify-ca" if address.has_trust() => (required, CertificateCheck::Signer),
        _ if address.has_trust() => (required, CertificateCheck::Name),
        "disable" => guarded.map(|()| (&[SslMode::Disable][..], CertificateCheck::Nothing))?,
        "verify-full" => (required, CertificateCheck::Name),
        // Anybody can get a certificate from a public authority, so only its name says something.
        _ if roots == Some("system") => (required, CertificateCheck::Name),
        "require" | "verify-ca" if trusted.is_none() => (required, CertificateCheck::Name),
        "require" | "verify-ca" => (required, CertificateCheck::Signer),
        _ if guarded.is_err() && roots.is_some() => (required, CertificateCheck::Signer),
        "allow" => guarded
            .map(|()| (&[SslMode::Disable, SslMode::Require][..], CertificateCheck::Nothing))?,
        _ => guarded
            .map(|()| (&[SslMode::Prefer, SslMode::Disable][..], CertificateCheck::Nothing))?,
    };
    Ok((modes, TlsRequirements { trusted, check, certificate, needs_1_3 }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::SharedLog;

    fn first_host(address: &str) -> (ConnectionParameters, PostgresHost) {
        let parameters = ConnectionParameters::read(address, |_| None).unwrap();
        let host = parameters.hosts().unwrap().remove(0);
        (parameters, host)
    }

    #[test]
    fn each_host_keeps_the_other_settings_of_the_address() {
        let settings = "options=-cx%3D'%5C&channel_binding=require&keepalives_idle=7&\
                        keepalives_interval=8&keepalives_retries=9&tcp_user_timeout=3";
        let (parameters, host) =
            first_host(&format!("postgres://ann:secret@a:1,b/shop?{settings}"));
        let own = "application_name=everview&connect_timeout=1&load_balance_hosts=random&\
                   target_session_attrs=read-write";
        let expected = format!("postgres://ann:secret@a:1/shop?{settings}&{own}");

        assert_eq!(config(&parameters, &host).unwrap(), expected.parse::<Config>().unwrap());
    }

    #[test]
    fn another_machine_has_to_show_a_trusted_certificate() {
        let check = |settings: &str| {
            let (parameters, host) = first_host(&format!("host=db.example {settings}"));
            let address = StoreAddress::new(&SharedLog::new(""), None, false);
            let (modes, encryption) = encryption(&address, &parameters, &host).ok()?;
            assert_eq!(modes, [SslMode::Require]);
            Some(encryption.check)
        };
        for (settings, expected) in [
            ("", None),
            ("sslmode=allow", None),
            ("sslmode=disable sslrootcert=file", None),
            ("host=localhost hostaddr=192.0.2.1", None),
            ("sslmode=require", Some(CertificateCheck::Name)),
            ("sslmode=verify-ca", Some(CertificateCheck::Name)),
            ("sslrootcert=system", Some(CertificateCheck::Name)),
            ("sslmode=verify-full sslrootcert=file", Some(CertificateCheck::Name)),
            ("sslmode=require sslrootcert=file", Some(CertificateCheck::Signer)),
            ("sslrootcert=file", Some(CertificateCheck::Signer)),
        ] {
            assert_eq!(check(settings), expected, "{settings}");
        }
    }
}
