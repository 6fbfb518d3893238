//! The services of the machine and the process.

pub mod clock;
pub(crate) mod file_watch;
pub mod http_client;
pub mod logging;
pub(crate) mod metrics;
pub mod os;
pub mod quoting;
pub mod tls;
pub mod traces;

/// Returns the message for a setting that needs a Cargo feature which this program lacks.
pub(crate) fn missing_feature(feature: &str) -> String {
    format!("this program was built without the feature `{feature}`: turn it on in its Cargo.toml")
}
