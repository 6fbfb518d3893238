//! The options that name a source.

use std::fmt;

const NAME: &str = "everview";
const MAX_WAL_MIB: u32 = 1_024;

/// A `PostgreSQL` database whose tables a node reads, for `Server::source`.
#[derive(Clone)]
#[cfg_attr(feature = "clap", derive(clap::Args))]
#[cfg_attr(feature = "clap", command(next_help_heading = "Source"))]
pub struct Source {
    #[cfg_attr(feature = "clap", arg(id = "source", long, value_name = "URL", required = false))]
    #[cfg_attr(
        feature = "clap",
        arg(help = "Read the tables that the definitions name from this PostgreSQL database")
    )]
    pub(crate) url: String,

    /// The beginning of the names of the slot and the publications; without it, "everview"
    #[cfg_attr(
        feature = "clap",
        arg(id = "source_name", long = "source-name", value_name = "NAME", requires = "source")
    )]
    name: Option<String>,

    /// Drop the slot when the WAL has grown by so many MiB while no node could read it; without it, 1024
    #[cfg_attr(
        feature = "clap",
        arg(long = "source-max-wal", value_name = "MIB", requires = "source")
    )]
    #[cfg_attr(feature = "clap", arg(value_parser = clap::value_parser!(u32).range(16..)))]
    max_wal: Option<u32>,

    /// Go on although changes after this LSN may be missing; the node's message names it
    #[cfg_attr(
        feature = "clap",
        arg(long = "source-accept-gap", value_name = "LSN", requires = "source")
    )]
    pub(super) accepted_gap: Option<String>,

    /// True if connections to other machines need no TLS.
    #[cfg_attr(feature = "clap", arg(skip))]
    #[doc(hidden)]
    pub is_unguarded: bool,
}

/// Leaves out the URL, which may have a password.
impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Source").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Source {
    /// Creates the settings from a URL such as `postgres://app@localhost/shop`.
    pub fn new(url: impl Into<String>) -> Self {
        Self { url: url.into(), name: None, max_wal: None, accepted_gap: None, is_unguarded: false }
    }

    /// Sets the beginning of the names of the slot and the publications. Each log that reads the same
    /// database needs its own.
    pub fn name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Sets the MiB by which the WAL may grow while no node can read it. Then the slot is dropped.
    pub fn max_wal(self, mebibytes: u32) -> Self {
        Self { max_wal: Some(mebibytes), ..self }
    }

    /// Goes on although changes after this LSN may be missing. The node's message names it.
    pub fn accept_gap(self, lsn: impl Into<String>) -> Self {
        Self { accepted_gap: Some(lsn.into()), ..self }
    }

    pub(super) fn prefix(&self) -> &str {
        self.name.as_deref().unwrap_or(NAME)
    }

    pub(super) fn max_wal_bytes(&self) -> u64 {
        u64::from(self.max_wal.unwrap_or(MAX_WAL_MIB)) << 20
    }
}
