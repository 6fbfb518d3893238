//! The metadata records that a compacted log begins with.
//!
//! A log knows records only by the fingerprints of their names, so each kind has to be listed here. Those of
//! transactions in parts, of prepared erasures and of a cluster's members are about the past, and are left behind.

use everview_core::Position;
use serde_json::json;

use crate::log::compaction::{NewLog, OldLog};
use crate::log::metadata::{
    BOARDS, CompactionRecord, PROGRAMS, SEED, SOURCE_CURSORS, SOURCE_STATES, UPTIME, VERSIONS,
    read_definitions_version, text_metadata,
};
use crate::log::{EventLog as _, LogError, MovedReceipt};
use crate::services::reactions::{JobPlacement, OpenWork};

/// Writes them to a new log that has all its events. `definitions` is the text in use.
pub(super) fn restate(
    old: &OldLog,
    new: &mut NewLog,
    definitions: &str,
    placement: &JobPlacement,
    compaction: CompactionRecord,
) -> Result<(), LogError> {
    let mut lasting = lasting_records(old, new, definitions)?;
    lasting.push((CompactionRecord::NAME.into(), json!(compaction).to_string()));
    lasting.extend(OpenWork::of(old)?.restated(&new.plan, placement, new.log.history())?);
    let mut progress = Vec::new();
    for series in [SOURCE_CURSORS, SOURCE_STATES] {
        let last = series.last(&mut |name| old.metadata(name))?;
        progress.extend(last.map(|(_, text)| (series.name(1), text)));
    }
    // After a restore to before the head, the source has to compare its tables again. The reactions still have to
    // know what they have sent.
    for (records, position) in [(lasting, Position::START), (progress, new.log.head())] {
        let records = records
            .into_iter()
            .map(|(name, text)| MovedReceipt::metadata_record(&name, text, position));
        new.log.write_receipts(&records.collect::<Vec<_>>())?;
    }
    Ok(())
}

/// Returns the names and texts of the records that hold at any position.
fn lasting_records(
    old: &OldLog,
    new: &NewLog,
    definitions: &str,
) -> Result<Vec<(String, String)>, LogError> {
    let program = PROGRAMS.last(&mut |name| old.metadata(name))?;
    let mut records = Vec::from_iter(program.map(|(_, text)| (PROGRAMS.name(1), text)));
    let mut names = old.records_of_definitions(definitions)?;
    names.push(SEED.into());
    let latest = VERSIONS.last(&mut |name| old.metadata(name))?.map_or(0, |(number, _)| number);
    for name in (0..=latest).map(|number| VERSIONS.name(number)) {
        let Some(text) = old.metadata(&name)? else { continue };
        let mut version = read_definitions_version(&text)?;
        version.position = version.position.map(|position| new.plan.new_position(position));
        if let Some(text) = old.metadata(&text_metadata(&version.hash))? {
            names.extend(old.records_of_definitions(&text)?);
        }
        records.push((name, json!(version).to_string()));
    }
    for series in [BOARDS, UPTIME] {
        let last = series.last(&mut |name| old.metadata(name))?.map_or(0, |(number, _)| number);
        names.extend((1..=last).map(|number| series.name(number)));
    }
    names.sort_unstable();
    names.dedup();
    for name in names {
        records.extend(old.metadata(&name)?.map(|text| (name, text)));
    }
    Ok(records)
}
