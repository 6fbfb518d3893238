#![doc = include_str!("../README.md")]

#[doc(hidden)]
pub mod auth;
#[doc(hidden)]
pub mod cluster;
mod feed;
mod http;
pub mod log;
mod node;
#[doc(hidden)]
pub mod platform;
mod reads;
#[doc(hidden)]
pub mod rules;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod services;
mod slices;
#[doc(hidden)]
pub mod views;
#[doc(hidden)]
pub mod writer;

pub use auth::AccessError;
pub use cluster::{Mode, SharedLog};
pub use http::NodeService;
#[doc(hidden)]
pub use http::routes::dashboard::{DashboardFiles, serve_dashboard};
pub use node::TimeAhead;
pub use platform::tls::CertificateError;
pub use server::ServeError;
pub use services::compaction::CompactionSchedule;
pub use services::reactions::{ReactionCall, ReactionError};
pub use services::region::Region;
pub use services::sources::Source;
pub use views::FullBudget;
pub use writer::{BrokenView, WriteError};
