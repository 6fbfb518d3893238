//! `everview retire`: empties the store of a log that a compaction has replaced.
//!
//! Deleting its schema or its streams would delete the fence too. A node with the old URL would then begin an empty
//! log there, and accept writes that nobody reads.

use std::path::PathBuf;
use std::sync::Arc;

use everview_node::log::{LogError, LogKeys};
use everview_node::platform::logging::eprint_line;

use super::store::StoreOptions;

/// The options of `everview retire`.
#[derive(Debug, clap::Args)]
pub(crate) struct RetireOptions {
    /// The keys of an encrypted log
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    #[command(flatten)]
    store: StoreOptions,
}

impl RetireOptions {
    pub(super) fn run(self) -> Result<(), LogError> {
        let refused = |problem: &str| LogError::Other(problem.into());
        let keys = self.log_keys.as_deref().map(LogKeys::read).transpose()?;
        let store = self.store.open(None, keys.map(Arc::new))?;
        let mut store = store.ok_or_else(|| refused("name the replaced log with --log"))?;
        let was_empty = store.replica.entries() == 0;
        if !store.replica.retire()? {
            return Err(refused(
                "expected a log that a compaction has replaced, found one without a fence: check --log",
            ));
        }
        eprint_line(if was_empty {
            "everview: the store was empty already, and refuses all nodes. If you expected events in it, check --log"
        } else {
            "everview: the store has no events and no secrets any more, and still refuses all nodes"
        });
        Ok(())
    }
}
