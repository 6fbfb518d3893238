//! The services of the machine and the process.

pub(crate) mod clock;
pub(crate) mod file_watch;
pub(crate) mod http_client;
pub(crate) mod logging;
pub(crate) mod metrics;
pub(crate) mod os;
pub(crate) mod quoting;
pub(crate) mod tls;
pub(crate) mod traces;
