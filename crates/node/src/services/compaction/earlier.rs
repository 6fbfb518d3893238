//! Keeps a schedule from dropping the streams that have lost their rows by a release.
//!
//! A release with a wrong event name makes open tickets look closed, and a rollback cannot bring back what was
//! dropped meanwhile. So the schedule also asks the earlier definitions, until an operator has compacted by hand.

use std::collections::HashSet;
use std::path::Path;

use everview_core::{Definitions, Position};
use everview_protocol::release::DefinitionsVersion;
use everview_sync::definitions;

use super::CompactionError;
use super::compactor::Compactor;
use super::survey::streams_in_use;
use crate::log::LogError;
use crate::log::metadata::{
    CompactionRecord, VERSIONS, last_definitions_version, read_definitions_version, text_metadata,
};
use crate::views::{NextViews, ViewsHandle};

impl Compactor {
    /// Returns the number that the definitions in use have, or will get when they are recorded.
    pub(super) fn version_in_use(&self) -> Result<u64, LogError> {
        let hash = blake3::hash(self.definitions.text.as_bytes()).to_string();
        let last = last_definitions_version(&mut |name| self.old.metadata(name))?;
        Ok(last.map_or(1, |last| last.version + u64::from(last.hash != hash)))
    }

    /// Returns the versions from the last one whose lack of rows an operator has accepted.
    fn unconfirmed_versions(&self) -> Result<Vec<DefinitionsVersion>, LogError> {
        let compaction = CompactionRecord::read(&mut |name| self.old.metadata(name))?;
        let mut versions = Vec::new();
        for number in (1..self.version_in_use()?).rev() {
            if compaction.and_then(|it| it.confirmed_version).is_some_and(|first| number < first) {
                break;
            }
            let Some(text) = self.old.metadata(&VERSIONS.name(number))? else { continue };
            versions.push(read_definitions_version(&text)?);
        }
        if let Some(compaction) = compaction.filter(|it| it.confirmed_version.is_none()) {
            // An earlier release has compacted with the version that was in use then.
            let began_before =
                |it: &DefinitionsVersion| it.position.is_none_or(|at| at <= compaction.position);
            let in_use = last_definitions_version(&mut |name| self.old.metadata(name))?;
            let count = if in_use.as_ref().is_some_and(began_before) {
                Some(0)
            } else {
                versions.iter().position(began_before).map(|at| at + 1)
            };
            versions.truncate(count.unwrap_or(usize::MAX));
        }
        Ok(versions)
    }

    /// Returns the unconfirmed definitions that may have rows which those in use lack.
    fn earlier_definitions(&self) -> Result<Vec<Definitions>, CompactionError> {
        let in_use = &self.definitions.views;
        let mut all = Vec::new();
        for version in self.unconfirmed_versions()? {
            let text = self.old.metadata(&text_metadata(&version.hash))?;
            let earlier = text.and_then(|text| definitions::parse(&text).ok());
            let earlier = earlier.ok_or_else(unknown_earlier_views)?;
            let is_kept = earlier.upcasters == in_use.upcasters
                && earlier.views.iter().all(|(name, view)| in_use.view(name) == Some(view));
            if !is_kept && !all.contains(&earlier) {
                all.push(earlier);
            }
        }
        Ok(all)
    }

    /// Returns the streams that match `drop`, and are in use at a position by earlier definitions. Their
    /// views are folded one after the other, with their files in `folder`.
    pub(super) fn streams_of_earlier_views(
        &mut self,
        views: &ViewsHandle,
        head: Position,
        folder: &Path,
    ) -> Result<HashSet<String>, CompactionError> {
        let mut streams = HashSet::new();
        for (number, definitions) in self.earlier_definitions()?.into_iter().enumerate() {
            let log = (self.old.reader(head)?, self.old.history()?);
            let folder = folder.join(format!("earlier-{number}"));
            let earlier = NextViews::with_definitions(views, log, &folder, definitions);
            // They cannot be built if they have read a view in Rust that is gone.
            earlier.read(|_, _| ()).ok_or_else(unknown_earlier_views)?;
            self.fold(&earlier, head)?;
            let rules = self.rules.clone();
            let found = earlier.read(move |_, engine| streams_in_use(engine, &rules));
            streams.extend(found.ok_or(CompactionError::Outdated)?);
        }
        Ok(streams)
    }
}

fn unknown_earlier_views() -> CompactionError {
    CompactionError::ViewsUnknown(
        "those of earlier definitions cannot be built, so a release may have removed rows. To confirm the \
         definitions in use, send the schedule's options to POST /compactions"
            .into(),
    )
}
