//! The reasons why a source cannot go on.

use std::io;

use tokio_postgres::error::SqlState;

use crate::cluster::store::reason;
use crate::log::LogError;
use crate::writer::WriteError;

/// The reason why a source cannot go on. It has no values of rows.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    #[error("--source: {0}")]
    Settings(String),
    #[error(
        "--source-name: expected a name of up to 40 of a-z, 0-9 and `_` that begins with a letter, found `{0}`"
    )]
    Name(String),
    #[error("the definitions name tables of a database, and this node has none: add --source")]
    NoDatabase,
    #[error("the definitions name no table: `everview serve --check` proposes some")]
    NoTables,
    #[error("the database cannot be reached: {0}")]
    Unreachable(String),
    #[error("PostgreSQL answers: {message}")]
    Refused { code: SqlState, message: String },
    #[error("expected {0} from PostgreSQL, found something else")]
    Unexpected(&'static str),
    /// A setting of the server does not fit.
    #[error("{0}")]
    Server(String),
    /// A table does not fit its definition.
    #[error("{place}: {problem}")]
    Table { place: String, problem: String },
    #[error("{problem}. Run: {sql}")]
    MissingSql { problem: String, sql: String },
    #[error("{cause}. To go on without what is missing, start with --source-accept-gap {lsn}")]
    Gap { cause: String, lsn: String },
    #[error(
        "process {pid} uses the slot {slot}: stop its node, or choose another --source-name if that has another log"
    )]
    SlotInUse { slot: String, pid: i32 },
    #[error("the copy has made way for process {0}, which needs a lock")]
    InTheWay(i32),
    #[error("the tables have changed")]
    Changed,
    #[error("another node reads the database")]
    Overtaken,
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl SourceError {
    /// Returns true if it may pass without an operator.
    pub(super) fn may_pass(&self) -> bool {
        match self {
            // A lost connection, a deadlock, a lock, a shutdown.
            Self::Refused { code, .. } => {
                ["08", "40", "55", "57"].iter().any(|class| code.code().starts_with(class))
            }
            Self::Unreachable(_)
            | Self::SlotInUse { .. }
            | Self::InTheWay(_)
            | Self::Changed
            | Self::Overtaken
            | Self::Write(_) => true,
            _ => false,
        }
    }

    /// Returns true if one table cannot be followed, while the database and the other tables can.
    pub(super) const fn is_unfit_table(&self) -> bool {
        matches!(self, Self::Table { .. } | Self::MissingSql { .. })
    }

    /// Returns its text without the place of a table.
    pub(super) fn reason(&self) -> String {
        match self {
            Self::Table { problem, .. } => problem.clone(),
            other => other.to_string(),
        }
    }

    /// Returns true if a stream would end with this error at the same place each time.
    pub(super) fn is_in_wal(&self) -> bool {
        match self {
            // A bad value, a missing publication or file, a limit of the program, or corrupt data.
            Self::Refused { code, .. } => ["22", "0A", "42704", "58P01", "54", "XX"]
                .iter()
                .any(|it| code.code().starts_with(it)),
            other => matches!(other, Self::Unexpected(_)),
        }
    }

    pub(super) fn is_denied(&self) -> bool {
        matches!(self, Self::Refused { code, .. } if *code == SqlState::INSUFFICIENT_PRIVILEGE)
    }

    /// Converts an error of the address or the login, which a shared log has too.
    pub(super) fn of_login(error: LogError) -> Self {
        match error {
            LogError::Unsuitable(problem) => Self::Settings(problem),
            LogError::Unavailable(reason) => Self::Unreachable(reason),
            other => other.into(),
        }
    }
}

impl From<LogError> for SourceError {
    fn from(error: LogError) -> Self {
        Self::Write(error.into())
    }
}

impl From<io::Error> for SourceError {
    fn from(error: io::Error) -> Self {
        Self::Unreachable(error.to_string())
    }
}

impl From<tokio::time::error::Elapsed> for SourceError {
    fn from(_: tokio::time::error::Elapsed) -> Self {
        Self::Unreachable("it does not answer".into())
    }
}

impl From<tokio_postgres::Error> for SourceError {
    fn from(error: tokio_postgres::Error) -> Self {
        match error.as_db_error() {
            Some(refusal) => {
                Self::Refused { code: refusal.code().clone(), message: refusal.message().into() }
            }
            None => Self::Unreachable(reason(&error)),
        }
    }
}
