//! Reads the address of a source. Unlike a store, it has no lease that dictates its timeouts.

use std::time::Duration;

use super::connection_string::ConnectionParameters;
use super::login::HostLogin;
use crate::cluster::SharedLog;
use crate::cluster::store::StoreAddress;
use crate::log::LogError;

/// The parameters that leave a source no choice, the values that agree with it, and the reason.
const FIXED: [(&str, &[&str], &str); 4] = [
    ("target_session_attrs", &["any", "read-write", "primary"], "only a primary is read"),
    ("load_balance_hosts", &["disable"], "the primary with the latest timeline is read"),
    ("client_encoding", &["utf8", "utf-8", "unicode", "auto"], "events are in UTF-8"),
    ("sslcompression", &["0"], "TLS is never compressed"),
];

/// The hosts of a source, and what its parameters ask for.
pub(crate) struct SourceAddress {
    pub(crate) hosts: Vec<SourceHost>,
    /// A sentence for each parameter that is not obeyed. Earlier releases started with these.
    pub(crate) refusals: Vec<String>,
}

#[derive(Clone)]
pub(crate) struct SourceHost {
    /// Its name and its port.
    pub(crate) name: String,
    pub(crate) login: HostLogin,
    /// The time that a login may take, if the address says so.
    pub(crate) timeout: Option<Duration>,
    /// The schema in which tables are looked up first.
    pub(crate) schema: Option<String>,
}

impl SourceAddress {
    pub(crate) fn read(url: &str, is_unguarded: bool) -> Result<Self, LogError> {
        let mut address = StoreAddress::new(&SharedLog::new(url), None, is_unguarded);
        address.tls_options = ["?sslrootcert=FILE", "?sslcert=FILE&sslkey=FILE"];
        let parameters = ConnectionParameters::read(url, |name| std::env::var(name).ok())?;
        let mut refusals = Vec::new();
        let mut refuse = |name: &str, reason: &str| {
            refusals.push(format!("--source: `{name}` is not obeyed, since {reason}. Remove it"));
        };
        for (name, agreeing, reason) in FIXED {
            if parameters.get(name).is_some_and(|it| !agreeing.contains(&&*it.to_lowercase())) {
                refuse(name, reason);
            }
        }
        let timeout = parameters.get("connect_timeout").and_then(|text| {
            let seconds = text.parse::<u32>().ok().filter(|seconds| 0 < *seconds);
            if seconds.is_none() {
                refuse("connect_timeout", "it is no positive number of seconds");
            }
            Some(Duration::from_secs(seconds?.into()))
        });
        let application =
            parameters.get("application_name").or(parameters.get("fallback_application_name"));
        let mut hosts = Vec::new();
        for host in parameters.hosts()? {
            let mut login = HostLogin::new(&address, &parameters, &host)?;
            timeout.map(|timeout| login.config.connect_timeout(timeout));
            application.map(|name| login.config.application_name(name));
            hosts.push(SourceHost {
                name: format!("{}:{}", host.name, host.port),
                login,
                timeout,
                schema: parameters.get("schema").map(String::from),
            });
        }
        Ok(Self { hosts, refusals })
    }
}
