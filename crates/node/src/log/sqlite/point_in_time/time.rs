//! Finds the moment of a log at a time. As for views, it is before the first event dated later.

use everview_core::{AtTime, Position, Timestamp};

use super::RestorePoint;
use crate::log::metadata::{BOARDS, VERSIONS};
use crate::log::sqlite::salvage::unless_damaged;
use crate::log::{LogError, SourceLog};

impl SourceLog {
    /// Returns the moment at a time, or none if nothing is later. `warn` gets a message for each
    /// uncertainty.
    pub fn restore_point_at(
        &self,
        time: Timestamp,
        mut warn: impl FnMut(String),
    ) -> Result<Option<RestorePoint>, LogError> {
        if !self.is_readable() {
            let problem = "its times are encrypted: name its keys with --log-keys".into();
            return Err(LogError::Keys { file: self.file.display().to_string(), problem });
        }
        let saved = self.first_save_after(time)?;
        let mut end = saved;
        let mut position = Position::START;
        let mut last_dated = Position::START;
        let mut left_out = 0;
        while position < self.head {
            let page = self.events(position);
            // Damage after the moment is no obstacle.
            let is_past = end.is_some_and(|end| end <= position);
            let page = if is_past { unless_damaged(page)? } else { Some(page?) };
            let Some(page) = page else { break };
            for moved in page {
                let is_past = end.is_some_and(|end| end <= position);
                match moved.event.time.map(|dated| dated <= time) {
                    Some(true) if is_past => left_out += 1,
                    Some(true) => last_dated = position.next(),
                    Some(false) if !is_past => end = Some(position),
                    _ => {}
                }
                position = position.next();
            }
        }
        let last = end.unwrap_or(self.head);
        if last_dated < last {
            let undated = format!("the events from {} to {last} have no time", last_dated.next());
            if end.is_none() {
                return Err(LogError::Other(format!("{undated}: give --until a position").into()));
            }
            warn(format!("{undated}. They are kept, and may be later than {time}"));
        }
        if 0 < left_out && end != saved {
            warn(AtTime::new(last, left_out).to_string());
        }
        Ok(end.map(|position| RestorePoint { position, time: Some(time) }))
    }

    /// Returns the last event before the first definitions or boards that were saved after a time.
    fn first_save_after(&self, time: Timestamp) -> Result<Option<Position>, LogError> {
        let mut saves = self.metadata_records().saves(VERSIONS)?;
        saves.extend(self.metadata_records().saves(BOARDS)?);
        let dated = saves.iter().filter(|save| save.time.is_some() && save.position <= self.head);
        let (earlier, later): (Vec<_>, Vec<_>) = dated.partition(|save| save.time <= Some(time));
        // Otherwise the time may be one of imported events, from before the node existed.
        Ok(later.iter().map(|save| save.position).min().filter(|_| !earlier.is_empty()))
    }
}
