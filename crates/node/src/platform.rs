//! The services of the machine and the process. This is the lowest layer of a node, and imports
//! none of the others.
//!
//! - `clock` is the wall clock, and `os` has disk and memory figures, file locks and stop signals.
//! - `tls` and `http_client` set up connections, and `file_watch` polls files that an operator may
//!   replace while the node runs.
//! - `logging`, `metrics` and `traces` report to the operator.
//!
//! A node may be a library in another program, so log lines and spans go to that program's
//! subscriber and tracer provider. Without a subscriber, lines go to standard error, through a
//! bounded queue so that a stalled reader cannot stall the node. Lines never contain secrets or
//! event data.

pub mod clock;
pub(crate) mod file_watch;
pub mod http_client;
pub mod logging;
pub(crate) mod metrics;
pub mod os;
pub mod quoting;
pub mod text;
pub mod tls;
pub mod traces;
pub(crate) mod version;

/// Returns the message for a setting that needs a Cargo feature which this program lacks.
pub(crate) fn missing_feature(feature: &str) -> String {
    format!("this program was built without the feature `{feature}`: turn it on in its Cargo.toml")
}
