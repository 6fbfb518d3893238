//! Connects to one server of NATS, and records the permissions that it denies.

use std::fs;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use async_nats::{Client, ConnectOptions, Event, ServerAddr, ServerError};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_rustls::rustls::ClientConfig;

use super::server_urls::NatsServers;
use crate::cluster::store::{
    CONNECT_TIMEOUT, StoreAddress, TLS_OPTIONS, TlsRequirements, not_connected, reason,
};
use crate::log::LogError;
use async_nats::ConnectError;

/// A server that is silent for this long may be waiting for the client to begin with TLS.
const GREETING: Duration = Duration::from_millis(250);

/// The latest thing that a server has denied. NATS says so beside the call, which just gets no
/// response.
pub(super) type PermissionDenial = watch::Receiver<Option<String>>;

/// Connects to the server of this `attempt`.
pub(super) async fn connect(
    store: &StoreAddress,
    address: &NatsServers,
    attempt: usize,
) -> Result<(Client, PermissionDenial), LogError> {
    let settings = &store.settings;
    let mut ways = vec![None];
    let has_tls = address.has_tls || store.has_trust() || settings.log_certificate.is_some();
    if has_tls {
        ways = store.tls(&TlsRequirements::default())?.into_iter().map(Some).collect();
    } else {
        address.servers.iter().try_for_each(|(server, _)| store.check_guarded(server.host()))?;
    }
    let (server, login) = &address.servers[attempt % address.servers.len()];
    let mut options = match login.as_slice() {
        [user, word] => ConnectOptions::with_user_and_password(user.clone(), word.clone()),
        [token] => ConnectOptions::with_token(token.clone()),
        _ => ConnectOptions::new(),
    };
    if let Some(file) = &settings.log_credentials {
        options = with_credentials(options, file)?;
    }
    options = address.inbox.iter().fold(options, ConnectOptions::custom_inbox_prefix);
    let (denied, denial) = watch::channel(None::<String>);
    let options = options.ignore_discovered_servers().max_reconnects(1).name("everview");
    let options = options.event_callback(move |event| {
        let is_final = denied.borrow().as_deref().is_some_and(is_lasting);
        if let Event::ServerError(ServerError::Other(text)) = event
            && text.starts_with("Permissions Violation")
            && !is_final
        {
            denied.send_replace(Some(text));
        }
        std::future::ready(())
    });
    let mut reasons = Vec::new();
    for tls in ways {
        match Box::pin(open(&options, server, tls)).await {
            Some(Ok(client)) => return Ok((client, denial)),
            Some(Err(error)) => reasons.push(reason(&error)),
            None => {
                let hint =
                    if has_tls { "" } else { ". A server with handshake_first needs tls://" };
                reasons.push(format!("no answer within {CONNECT_TIMEOUT:?}{hint}"));
                break;
            }
        }
    }
    Err(not_connected(reasons, TLS_OPTIONS))
}

/// Returns true if a denial is not about one request: the node misses notices or responses from
/// then on.
pub(super) fn is_lasting(denial: &str) -> bool {
    !denial.contains("Publish to") || denial.contains(".notices\"")
}

/// Connects whether the server speaks first or not. Returns none if it stays silent.
async fn open(
    options: &ConnectOptions,
    server: &ServerAddr,
    tls: Option<ClientConfig>,
) -> Option<Result<Client, ConnectError>> {
    let connect = async |options: ConnectOptions| {
        timeout(CONNECT_TIMEOUT, options.connect(server)).await.ok()
    };
    let Some(tls) = tls else { return connect(options.clone()).await };
    let options = options.clone().tls_client_config(tls);
    let mut usual = pin!(connect(options.clone()));
    let mut tls_first = pin!(async {
        sleep(GREETING).await;
        connect(options.tls_first()).await
    });
    tokio::select! {
        response = &mut usual => if response.is_some() { response } else { tls_first.await },
        response = &mut tls_first => match response {
            Some(Ok(_)) => response,
            _ => usual.await.or(response),
        },
    }
}

/// Adds the login from a `.creds` file, or from one with the seed of a user's nkey.
fn with_credentials(options: ConnectOptions, file: &Path) -> Result<ConnectOptions, LogError> {
    let failed = |problem: &str| LogError::Unsuitable(format!("{}: {problem}", file.display()));
    // The library overlooks a last line without its end.
    let text = fs::read_to_string(file).map_err(|error| failed(&error.to_string()))? + "\n";
    let found = if text.contains("JWT---") {
        options.credentials(&text).ok()
    } else {
        let seed = text.lines().map(str::trim).find(|line| line.starts_with("SU"));
        seed.map(|seed| options.nkey(seed.into()))
    };
    found.ok_or_else(|| {
        failed("expected a user's JWT and seed as in a .creds file, or only the seed")
    })
}
