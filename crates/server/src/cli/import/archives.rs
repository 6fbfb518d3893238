//! Lets the erasures of an import's target reach the archives of an encrypted log that was compacted.
//!
//! The target needs the secrets of the source in the same slots, and the slots of the dropped streams.

use everview_node::log::metadata::CompactionRecord;
use everview_node::log::{DroppedStream, LogError, SourceLog};

use super::tally::ImportTally;
use super::target::LogTarget;
use crate::cli::progress::counted;

/// The streams that only the archives of the source have.
pub(super) struct ArchivedStreams(Vec<DroppedStream>);

impl ArchivedStreams {
    /// Returns none unless the source is encrypted and compacted. Damage must not hold its events back.
    pub(super) fn of(source: &SourceLog, tally: &ImportTally) -> Result<Option<Self>, LogError> {
        let compaction = || CompactionRecord::read(&mut |name| source.metadata_record(name));
        if !source.is_encrypted {
            return Ok(None);
        }
        let Some(dropped) = source.dropped_streams()? else {
            tally.say("the list of dropped streams is damaged, so erasures do not reach the archives: delete those");
            return Ok(None);
        };
        let is_compacted = !dropped.is_empty() || matches!(compaction(), Ok(Some(_)));
        Ok(is_compacted.then_some(Self(dropped)))
    }

    /// Gives a store the secrets, before the events. A folder adopts those of any log.
    pub(super) fn move_secrets(
        &self,
        source: &SourceLog,
        target: &mut LogTarget,
    ) -> Result<(), LogError> {
        match target {
            LogTarget::Folder { .. } => Ok(()),
            LogTarget::Store(store) => store.replica.inherit_secrets(source, &self.0),
        }
    }

    /// Records the streams in a target that has all events.
    pub(super) fn move_slots(
        &self,
        source: &SourceLog,
        target: &mut LogTarget,
        tally: &ImportTally,
    ) -> Result<(), LogError> {
        let lacking = target.log().lacking_dropped_streams(source, &self.0)?;
        let left_out = match target {
            LogTarget::Folder { log, keeps_slots: true, .. } => {
                log.add_dropped_streams(&lacking).map(|()| 0)?
            }
            LogTarget::Folder { .. } => lacking.len(),
            LogTarget::Store(store) => store.replica.import_dropped_streams(lacking)?,
        };
        if 0 < left_out {
            tally.say(&format!(
                "the target has other secrets, so it cannot erase {} in the archives: delete those",
                counted(left_out as u64, "dropped stream", "dropped streams")
            ));
        }
        Ok(())
    }
}
