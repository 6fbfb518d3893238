//! Several files that are read into one log.
//!
//! Each file has its own compression, format and header. A confirmed mapping also serves the later
//! files that have its fields, and the user is asked about the others. A file that is empty or of a
//! foreign kind is left out, which the user is told at the end.

use everview_core::{Mapping, TimeFormat};

use super::{ActiveRead, Decoding, FileOpener, OpeningError, OpeningStep, define};
use crate::model::format::counted;
use crate::worker::proposal::proposal_for;

/// The maximum number of events for which the views are proposed again after the last file, since
/// that folds them again. A longer log keeps the views for its first file.
const MAX_REFOLDED: u64 = 200_000;

/// The maximum number of files whose losses are told one by one.
const MAX_TOLD: usize = 10;

/// The state that lasts from file to file.
#[derive(Default)]
pub(super) struct FileSeries {
    /// The name of the log.
    name: String,
    /// The events of the earlier files, while no file is read into them.
    pub(super) earlier: Option<ActiveRead>,
    pub(super) confirmed: Vec<(Mapping, Option<TimeFormat>)>,
    /// The number of refused records in the earlier files.
    refused: u64,
    /// What is missing from the log, for each file of which something is.
    losses: Vec<String>,
}

impl FileSeries {
    /// Returns the events of all files, with views that suit them all.
    pub(super) fn finish(&mut self) -> Result<ActiveRead, OpeningError> {
        let mut all = self.earlier.take().ok_or_else(|| OpeningError::AllLeftOut(self.told()))?;
        if all.engine.head().get() <= MAX_REFOLDED {
            all.definitions = proposal_for(all.engine.log(), 1);
            define(&mut all);
        }
        Ok(all)
    }

    fn told(&self) -> String {
        let (told, more) = self.losses.split_at(self.losses.len().min(MAX_TOLD));
        let more = (!more.is_empty()).then(|| counted(more.len() as u64, "more such file"));
        told.iter().cloned().chain(more).collect::<Vec<_>>().join(". ")
    }
}

impl FileOpener {
    /// Makes this the opener of several files, beginning with the one that has this name. Its name so
    /// far becomes that of the log.
    pub(in crate::worker) fn of_several(self, first: String) -> Self {
        let series = Some(FileSeries { name: self.name, ..FileSeries::default() });
        Self { name: first, series, ..self }
    }

    /// Returns the name of the log.
    pub(in crate::worker) fn log_name(&self) -> &str {
        self.series.as_ref().map_or(&self.name, |series| &series.name)
    }

    /// Goes on with another file, after [`OpeningStep::Done`].
    pub(in crate::worker) fn next_file(&mut self, name: String) {
        self.end_file();
        let series = self.series.take();
        *self = Self {
            workspace: self.workspace.take(),
            opened_as: self.opened_as.take(),
            stored_mapping: self.stored_mapping,
            bytes: self.bytes,
            decoding: Decoding::with_choice(self.decoding.chosen.take()),
            series,
            ..Self::new(name, None, self.total, self.begun)
        };
    }

    /// Returns sentences about the files that were left out, or of which records were refused.
    pub(in crate::worker) fn losses(&self) -> Option<String> {
        let series = self.series.as_ref().filter(|series| !series.losses.is_empty())?;
        Some(series.told() + ".")
    }

    /// Reads the last record of the file, and hands its events on if there are several.
    pub(super) fn end_file(&mut self) {
        let Some(ActiveRead { engine, reader, .. }) = &mut self.reading else { return };
        engine.finish(reader);
        let Some(series) = &mut self.series else { return };
        // The list of refused records has their lines, but not their files.
        let refused = engine.intake().refused - series.refused;
        if 0 < refused {
            series.losses.push(format!("{} has {}", self.name, counted(refused, "refused record")));
        }
        series.refused += refused;
        series.confirmed.extend(self.confirmed.take());
        series.earlier = self.reading.take();
    }

    /// Ends one of several files if it has no events.
    ///
    /// # Errors
    ///
    /// Returns any other error, and each error of a single file.
    pub(super) fn leave_out(&mut self, error: OpeningError) -> Result<OpeningStep, OpeningError> {
        use OpeningError::{Capsule, Empty, Foreign, Markup};
        let (Some(series), Capsule | Empty | Foreign(_) | Markup) = (&mut self.series, &error)
        else {
            return Err(error);
        };
        series.losses.push(format!("{} was left out: {error}", self.name));
        self.start = Vec::new();
        Ok(OpeningStep::Done)
    }
}
