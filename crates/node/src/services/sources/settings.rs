//! The options that name a source.

use std::fmt;

const NAME: &str = "everview";
const MAX_WAL_MIB: u32 = 1_024;

/// A `PostgreSQL` database whose tables a node reads, for `Server::source`.
#[derive(Clone)]
#[cfg_attr(feature = "clap", derive(clap::Args))]
#[cfg_attr(feature = "clap", command(next_help_heading = "Source"))]
pub struct Source {
    /// Read the tables that the definitions name from this PostgreSQL database
    ///
    /// `?schema=NAME` puts a schema first in the search for tables. Unlike a shared log, a source obeys
    /// `connect_timeout` and `fallback_application_name`.
    ///
    /// A table is stale once its comparison has taken 3 s. Until then, other tables wait. It is stale at once if it
    /// cannot be read or does not fit its definition. With a `max_lag`, it is also stale once the log may lack changes
    /// older than that, and from a server's start until the phase is `following`. A starting server waits up to 2 s for
    /// that before it serves. `max_lag` defaults to a minute for each table whose events `[slices]` may read.
    ///
    /// All tables still wait if all need a comparison, if an outbox does not fit its definition, or if a stale table
    /// gets 64 MiB of changes during its comparison. After at most 3 s, they are then all stale until replication has
    /// caught up.
    ///
    /// The largest values of a row that exceeds 15 MiB, or 7/8 of the store's maximum write, become NULL. A row is left
    /// out if its key has an unknown value, or its table's `where` reads one.
    ///
    /// Once an unknown value is corrected, a waiting job goes on, a finished one does not repeat, and a row that only
    /// now enters a reaction's view is skipped. With more than 1,000 such rows, every NULL in the column is stale until
    /// you correct them and restart the server.
    ///
    /// Something *relies on* a column if a permission, a `group` or a reaction reads it, or if it decides which rows
    /// visitors see. Another table view that reads a column with an unknown value from the events is stale as a whole,
    /// if something relies on it. If rows were left out of a table that something relies on, whatever depends on their
    /// absence, such as `NOT EXISTS`, is stale.
    ///
    /// The server misses a column that has a listed name only between two quick steps. `--check` and a new log report a
    /// renamed or dropped column as missing.
    ///
    /// If a view that something relies on applies a function or a pattern to an enum column, renaming any label makes
    /// the table stale, so publish a condition on the column itself. Functions and patterns in a table's `where` are
    /// not checked.
    ///
    /// A running server refuses definitions in which such a view replaces a known label with an unknown one, unless
    /// that is in a pattern or compared with a function's result. Other unknown labels only get a notice. If the
    /// definitions come with a restart, the old label passes the new condition until the server reaches the database.
    /// The table is then stale until the label exists.
    ///
    /// A server compares one table after `TRUNCATE`; after a change to `columns`, a listed column's type, an enum label
    /// or the key's constraint; or after a partition is attached, removed or rewritten. It compares all tables after a
    /// lost slot or publication, a change that PostgreSQL cannot decode, the promotion of a replica, or a restore of
    /// the log or the database. From PostgreSQL 17, the slot is created with `FAILOVER`.
    ///
    /// Defaults, other constraints, grants, statistics, indexes, new enum labels, `CREATE TABLE … PARTITION OF` and
    /// `VACUUM FULL` of an unpartitioned table need no comparison.
    ///
    /// A comparison first waits for open write transactions. It blocks your DDL for at most a second, and then starts
    /// again.
    ///
    /// After you swap databases by renaming them, or switch over to another host in the URL, the server drops its old
    /// slot. If it cannot, or if the source or database name has changed, a notice gives the SQL. That notice ends
    /// after a week if the URL does not lead to the slot's server.
    ///
    /// If a stale table has had more than 10,000 keys, permissions are also denied in the other branches of a `UNION`.
    ///
    /// A stale event table makes all views stale, except plain tables, `slices.owned`, and SQL views over these.
    ///
    /// After `RENAME VALUE`, and until definitions name the new label, the table is stale if its `where`, or a view
    /// that something relies on, compares the column with the old label. If visitors or groups rely on the column, they
    /// get none of the table's rows until it has been compared again.
    ///
    /// If you create a column under the name of a dropped one, its values start no jobs. Any value other than NULL
    /// counts at once, so fill a column with a default in the transaction that adds it.
    ///
    /// Clients get the values of a new column or table before the release takes effect, and the values stay in the log
    /// if it fails. For reactions, they count as a first copy, but changes that commit meanwhile start jobs as usual.
    ///
    /// If you change a table's `where`, or the node that gets the release cannot read the database or starts with the
    /// new definitions, these take effect first. The rows that depend on the copy are stale until it is made.
    ///
    /// If the database is lost for good within a large transaction, remove the tables from your definitions, which
    /// makes the partial transaction visible. So does `import --append` of a backup that ends within it.
    ///
    /// Copying a table is also one transaction, which clients buffer in memory. Only the events of a stale table and of
    /// the first start appear one by one.
    ///
    /// Idle tables retain no WAL while a server runs. During a copy, WAL is retained.
    #[cfg_attr(feature = "clap", arg(id = "source", long, value_name = "URL", required = false))]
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
