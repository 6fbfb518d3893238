//! `everview source drop`: removes the slot and the publications from a database.

use everview_node::platform::logging::eprint_line;
use everview_node::services::sources::Source;
use everview_node::services::sources::postgres::{self, SourceError};

/// The options of `everview source`.
#[derive(Debug, clap::Args)]
pub(crate) struct SourceOptions {
    #[arg(value_enum)]
    action: SourceAction,

    /// The database
    #[arg(long, value_name = "URL")]
    source: String,

    /// The beginning of the names of the slot and the publications; without it, "everview"
    #[arg(long, value_name = "NAME")]
    source_name: Option<String>,

    /// Connect to another machine without TLS
    #[arg(long)]
    unguarded: bool,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum SourceAction {
    /// Drop the slot and the publications; stop the nodes first
    Drop,
}

impl SourceOptions {
    pub(super) fn run(self) -> Result<(), SourceError> {
        let Self { action: SourceAction::Drop, source, source_name, unguarded } = self;
        let mut source = source_name.into_iter().fold(Source::new(source), Source::name);
        source.is_unguarded = unguarded;
        let mut has_found = false;
        postgres::remove(&source, |sentence| {
            eprint_line(&format!("everview: {sentence}"));
            has_found = true;
        })?;
        if !has_found {
            eprint_line("everview: the database has no slot and no publication of this name");
        }
        Ok(())
    }
}
