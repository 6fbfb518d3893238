//! Fetches the keys of an issuer, on a thread of its own.

use std::error::Error;
use std::io::Read as _;
use std::net::IpAddr;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::http::Uri;
use jsonwebtoken::AlgorithmFamily;
use serde_json::Value;
use tokio::sync::watch;
use tokio_rustls::rustls::ClientConfig;

use super::algorithm::Algorithm;
use super::keys::{self, SigningKey};
use super::settings::{TokenSettings, invalid};
use crate::auth::AccessError;
use crate::platform::http_client::{self, ProxyPolicy};
use crate::platform::logging;

/// The seconds after which keys are fetched again, unless the file sets them.
const RENEW_SECONDS: u32 = 300;

/// The backoff after a fetch that failed, and between those for unknown keys.
const FETCH_BACKOFF: Duration = Duration::from_secs(5);

/// The fetches for unknown keys that need no pause after a quiet time.
const BURST: u32 = 3;

/// The longest time for a fetch with its discovery, and for a request to wait for it.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum size of a document.
const MAX_BYTES: u64 = 1 << 20;

/// The keys of an issuer as they were last fetched. Dropping it ends its thread.
#[derive(Debug)]
pub(in crate::auth) struct Issuer {
    fetched: watch::Receiver<FetchedKeys>,
    wake: SyncSender<()>,
    requests: Mutex<FetchRequests>,
    /// The changes of the keys that were reported.
    reported: AtomicU64,
}

#[derive(Debug, Default)]
struct FetchedKeys {
    /// None until a fetch has succeeded.
    keys: Option<Arc<[SigningKey]>>,
    /// The start of the last fetch that has ended.
    begun: Option<Instant>,
    has_succeeded: bool,
    changes: u64,
}

/// The fetches that requests have asked for.
#[derive(Debug)]
struct FetchRequests {
    last: Instant,
    /// The time at which all of them have had their pause.
    rested: Instant,
}

/// The place of the keys, and the means to get them.
struct KeySource {
    tls: ClientConfig,
    /// The URL of the keys, or of the discovery document.
    address: Uri,
    /// The issuer that the discovery document must name. None without discovery.
    issuer: Option<String>,
    algorithm: Algorithm,
    renew: Duration,
}

/// Why a document of the issuer cannot be located or fetched.
#[derive(Debug, thiserror::Error)]
enum IssuerError {
    #[error("expected an address with https, or with http on this machine, found `{0}`")]
    InsecureUrl(String),
    #[error("expected {expected} as `{name}` of the discovery document, found {found:.200}")]
    Discovery { name: &'static str, expected: String, found: String },
    #[error("{url}: {reason}")]
    Fetch { url: String, reason: String },
}

impl Issuer {
    /// Begins to fetch keys, and does not wait for them.
    pub(super) fn start(settings: &TokenSettings, folder: &Path) -> Result<Self, AccessError> {
        let source = KeySource::new(settings, folder)?;
        let (publish, fetched) = watch::channel(FetchedKeys::default());
        let (wake, woken) = mpsc::sync_channel(1);
        let now = Instant::now();
        let thread = std::thread::Builder::new().name("issuer".into());
        thread.spawn(move || source.keep_fetching(&publish, &woken))?;
        let requests = Mutex::new(FetchRequests { last: now, rested: now });
        Ok(Self { fetched, wake, requests, reported: AtomicU64::new(0) })
    }

    pub(super) fn keys(&self) -> Arc<[SigningKey]> {
        self.fetched.borrow().keys.clone().unwrap_or_default()
    }

    /// Returns true if the issuer may have keys that could not be fetched.
    pub(in crate::auth) fn is_away(&self) -> bool {
        let requests = self.requests.lock().unwrap_or_else(PoisonError::into_inner).last;
        let fetched = self.fetched.borrow();
        !fetched.has_succeeded || fetched.begun < Some(requests)
    }

    /// Returns true if the thread is gone.
    pub(in crate::auth) fn has_ended(&self) -> bool {
        self.fetched.has_changed().is_err()
    }

    /// Returns true if the keys have changed since the last call.
    pub(in crate::auth) fn take_change(&self) -> bool {
        let changes = self.fetched.borrow().changes;
        self.reported.swap(changes, Ordering::Relaxed) != changes
    }

    /// Waits for fresh keys, unless they were asked for too often. Requests share a fetch.
    pub(in crate::auth) async fn renew(&self) {
        let requests = self.ask();
        let mut fetched = self.fetched.clone();
        let ended = fetched.wait_for(|fetched| fetched.begun >= Some(requests));
        // Without an end in time, the issuer counts as away.
        let _ = tokio::time::timeout(TIMEOUT, ended).await;
    }

    /// Asks for a fetch if the rate allows it. Returns the time of the last one that was asked for.
    fn ask(&self) -> Instant {
        let mut requests = self.requests.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let is_served = self.fetched.borrow().begun >= Some(requests.last);
        if is_served && requests.rested <= now + FETCH_BACKOFF * (BURST - 1) {
            *requests =
                FetchRequests { last: now, rested: requests.rested.max(now) + FETCH_BACKOFF };
            // If the channel is full, the thread is about to fetch anyway.
            let _ = self.wake.try_send(());
        }
        requests.last
    }
}

impl KeySource {
    fn new(settings: &TokenSettings, folder: &Path) -> Result<Self, AccessError> {
        let TokenSettings { issuer, algorithm, keys, trust, renew, .. } = settings;
        if algorithm.family() == AlgorithmFamily::Hmac {
            let problem =
                format!("expected a file with the secret of {algorithm}: none is fetched");
            return Err(invalid("keys", &problem));
        }
        let address = if let Some(keys) = keys {
            address(keys).map_err(|error| invalid("keys", &error.to_string()))
        } else {
            let document = [issuer.trim_end_matches('/'), "/.well-known/openid-configuration"];
            let hinted = |problem| invalid("issuer", &format!("{problem}: or set `tokens.keys`"));
            address(issuer).and_then(|_| address(&document.concat())).map_err(hinted)
        }?;
        let trusted = trust.as_ref().map(|file| folder.join(file));
        let tls = http_client::tls(trusted.as_deref(), None);
        Ok(Self {
            tls: tls.map_err(|error| invalid("trust", &error.to_string()))?,
            address,
            issuer: keys.is_none().then(|| issuer.clone()),
            algorithm: *algorithm,
            renew: Duration::from_secs(renew.map_or(RENEW_SECONDS, Into::into).into()),
        })
    }

    fn keep_fetching(&self, publish: &watch::Sender<FetchedKeys>, woken: &Receiver<()>) {
        let mut said = None;
        loop {
            let begun = Instant::now();
            let keys = self.fetch(begun + TIMEOUT);
            let problem = match &keys {
                Ok(keys) if keys.is_empty() => {
                    Some(format!("the issuer of tokens has no key for {}", self.algorithm))
                }
                Ok(_) => None,
                Err(error) => Some(format!(
                    "the keys of the issuer of tokens cannot be fetched: {error}. Keys that were \
                     fetched still hold, and other tokens get 503"
                )),
            };
            if problem != said {
                if let Some(problem) = &problem {
                    logging::warn!("{problem}");
                } else {
                    logging::info!("the keys of the issuer of tokens are here");
                }
                said = problem;
            }
            let delay = if keys.is_ok() { self.renew } else { self.renew.min(FETCH_BACKOFF) };
            publish.send_modify(|fetched| fetched.take(begun, keys.ok()));
            if woken.recv_timeout(delay) == Err(RecvTimeoutError::Disconnected) {
                return;
            }
        }
    }

    fn fetch(&self, deadline: Instant) -> Result<Vec<SigningKey>, Box<dyn Error>> {
        let mut document = self.get(&self.address, deadline)?;
        if let Some(issuer) = &self.issuer {
            document = self.get(&self.discovered(&document, issuer)?, deadline)?;
        }
        keys::in_set(&document, self.algorithm)
    }

    /// Returns the URL of the keys in a discovery document.
    fn discovered(&self, document: &Value, issuer: &str) -> Result<Uri, IssuerError> {
        let unexpected = |name: &'static str, expected: &str| {
            let found = document[name].to_string();
            IssuerError::Discovery { name, expected: expected.into(), found }
        };
        if document["issuer"] != issuer {
            return Err(unexpected("issuer", &format!("{issuer:?}")));
        }
        let keys = document["jwks_uri"].as_str().and_then(|keys| address(keys).ok());
        // An issuer elsewhere must not direct requests to plain services of this machine.
        let keys = keys.filter(|keys| !is_plain(keys) || is_plain(&self.address));
        keys.ok_or_else(|| unexpected("jwks_uri", "an address with https"))
    }

    fn get(&self, address: &Uri, deadline: Instant) -> Result<Value, IssuerError> {
        let get = || -> Result<Value, Box<dyn Error>> {
            let left = deadline.saturating_duration_since(Instant::now());
            let builder =
                http_client::builder(self.tls.clone(), ProxyPolicy::to(&address.to_string()));
            let client = http_client::blocking(builder, None)?;
            let response = client.get(address.to_string()).timeout(left).send()?;
            if response.status() != 200 {
                return Err(format!("expected the status 200, found {}", response.status()).into());
            }
            let mut bytes = Vec::new();
            if response.take(MAX_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_BYTES {
                return Err(format!("expected at most {MAX_BYTES} bytes, found more").into());
            }
            Ok(serde_json::from_slice(&bytes).map_err(|error| format!("expected JSON: {error}"))?)
        };
        // The rest of the URL may have a password or a key.
        let host = address.host().unwrap_or_default();
        let path = address.path();
        let port = address.port().map_or_default(|port| format!(":{port}"));
        get().map_err(|error| IssuerError::Fetch {
            url: format!("{host}{port}{path}"),
            reason: http_client::reason(&*error),
        })
    }
}

impl FetchedKeys {
    /// Notes the end of a fetch. `keys` is none if it failed.
    fn take(&mut self, begun: Instant, keys: Option<Vec<SigningKey>>) {
        self.begun = Some(begun);
        self.has_succeeded = keys.is_some();
        let Some(mut keys) = keys else { return };
        keys.sort_by_key(|key| *key.digest.as_bytes());
        let differ = |known: &[SigningKey]| {
            !known.iter().map(|key| key.digest).eq(keys.iter().map(|key| key.digest))
        };
        self.changes += u64::from(self.keys.as_deref().is_some_and(differ));
        self.keys = Some(keys.into());
    }
}

/// Parses a URL whose responses nobody on the network can change.
fn address(text: &str) -> Result<Uri, IssuerError> {
    let is_safe = |it: &Uri| it.scheme_str() == Some("https") || is_plain(it) && is_loopback(it);
    text.parse().ok().filter(is_safe).ok_or_else(|| IssuerError::InsecureUrl(text.into()))
}

fn is_plain(address: &Uri) -> bool {
    address.scheme_str() == Some("http")
}

fn is_loopback(address: &Uri) -> bool {
    let host = address.host().unwrap_or_default().trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|it: IpAddr| it.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::address;

    #[test]
    fn only_addresses_on_this_machine_need_no_tls() {
        for text in ["https://login.example/keys", "http://localhost:80/k", "http://[::1]:8/k"] {
            assert!(address(text).is_ok(), "{text}");
        }
        for host in ["login.example", "localhost.example", "localhost@login.example", "192.0.2.1"] {
            assert!(address(&format!("http://{host}/keys")).is_err(), "{host}");
        }
    }
}
