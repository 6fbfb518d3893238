//! The events that a mapping would give, before the user confirms it.

use everview_core::{Mapping, TimeFormat};
use everview_protocol::session::EventPage;

use super::FileOpener;
use super::question::unclear_time;
use crate::worker::list;

/// The number of events that are shown.
const SHOWN: u64 = 3;

impl FileOpener {
    /// Returns the first events of the file that waits for its mapping.
    ///
    /// # Errors
    ///
    /// Returns a sentence if the times are unclear, or most records would be refused.
    pub(in crate::worker) fn preview(
        &self,
        mapping: &Mapping,
        times: Option<TimeFormat>,
    ) -> Result<EventPage, String> {
        let mut reader = self.reader(mapping, times).map_err(|error| error.to_string())?;
        reader.settle(&self.start, self.is_whole);
        let glance = self.glance(reader);
        if let Some(time) = unclear_time(&glance) {
            return Err(format!(
                "The first records do not show what {time} begins with. If the others do not either, you are asked next."
            ));
        }
        let intake = glance.intake();
        if let Some(first) = intake.refusals.first().filter(|_| intake.accepted < intake.refused) {
            return Err(format!("Line {}: {}.", first.line, first.reason));
        }
        let rows = (1..=SHOWN).filter_map(|position| list::row(glance.log(), position));
        Ok(EventPage { first: 0, rows: rows.collect() })
    }
}
