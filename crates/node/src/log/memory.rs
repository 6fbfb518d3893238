//! A log that ends with its process.

use std::collections::HashMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use everview_cluster::{History, Term};
use everview_core::Position;

use super::{
    Draft, EventLog, IdempotencyRecord, LogError, LogReader, PAGE_BYTES, Record, new_term,
};

/// A log that ends with its program. It leaves checking versions and ids to the writer, of which there is only one.
#[derive(Debug, Clone, Default)]
pub struct MemoryLog {
    history: History,
    content: Arc<Mutex<LogContent>>,
}

#[derive(Debug, Default)]
struct LogContent {
    records: Vec<Record>,
    /// The indexes of each stream's records.
    streams: HashMap<String, Vec<usize>>,
    identities: HashMap<(String, String), Position>,
    receipts: HashMap<String, String>,
}

impl LogContent {
    fn indexes_of(&self, stream: &str) -> &[usize] {
        self.streams.get(stream).map_or(&[], Vec::as_slice)
    }
}

impl MemoryLog {
    fn content(&self) -> MutexGuard<'_, LogContent> {
        self.content.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EventLog for MemoryLog {
    fn history(&self) -> &History {
        &self.history
    }

    fn head(&self) -> Position {
        Position::new(self.content().records.len() as u64)
    }

    fn lead(&mut self) -> Result<Term, LogError> {
        let term = new_term(self.history.epoch(), self.head())?;
        self.history = self.history.followed_by(term);
        Ok(term)
    }

    fn append(&mut self, events: &[Draft], receipts: &[IdempotencyRecord]) -> Result<(), LogError> {
        let epoch = self.history.epoch();
        let mut content = self.content();
        for Draft { event, json, version } in events.iter().cloned() {
            let index = content.records.len();
            let position = Position::new(index as u64 + 1);
            content.streams.entry(event.subject).or_default().push(index);
            content.identities.insert((event.source, event.id), position);
            content.records.push(Record { position, epoch, version, json });
        }
        content.receipts.extend(receipts.iter().cloned().map(|kept| (kept.key, kept.answer)));
        Ok(())
    }

    fn can_append(&mut self) -> Result<(), LogError> {
        Ok(())
    }

    fn version(&mut self, stream: &str) -> Result<u64, LogError> {
        Ok(self.content().indexes_of(stream).len() as u64)
    }

    fn find(&mut self, source: &str, id: &str) -> Result<Option<Position>, LogError> {
        Ok(self.content().identities.get(&(source.into(), id.into())).copied())
    }

    fn answer(&mut self, key: &str) -> Result<Option<String>, LogError> {
        Ok(self.content().receipts.get(key).cloned())
    }

    fn reader(&self) -> Result<Box<dyn LogReader>, LogError> {
        Ok(Box::new(self.clone()))
    }
}

impl LogReader for MemoryLog {
    fn read(&mut self, after: Position, most: usize) -> Result<Vec<Record>, LogError> {
        let known = usize::try_from(after.get()).unwrap_or(usize::MAX);
        Ok(page(self.content().records.iter().skip(known), most))
    }

    fn stream(
        &mut self,
        stream: &str,
        after: Position,
        most: usize,
    ) -> Result<Vec<Record>, LogError> {
        let content = self.content();
        let indexes = content.indexes_of(stream);
        let known = indexes.partition_point(|index| content.records[*index].position <= after);
        Ok(page(indexes[known..].iter().map(|index| &content.records[*index]), most))
    }

    fn stream_after(&mut self, stream: &str, version: u64) -> Result<Vec<Record>, LogError> {
        let content = self.content();
        let later =
            content.indexes_of(stream).iter().skip(version.try_into().unwrap_or(usize::MAX));
        Ok(later.map(|index| content.records[*index].clone()).collect())
    }

    fn last_of_stream(&mut self, stream: &str) -> Result<Option<Record>, LogError> {
        let content = self.content();
        Ok(content.indexes_of(stream).last().map(|index| content.records[*index].clone()))
    }

    fn verify(&mut self) -> Result<(), LogError> {
        Ok(())
    }

    fn back_up(&mut self, _: &Path) -> Result<(), LogError> {
        Err(LogError::Other("a log in memory has no backup".into()))
    }
}

fn page<'a>(records: impl Iterator<Item = &'a Record>, most: usize) -> Vec<Record> {
    let mut bytes = 0;
    let fits = |record: &&Record| {
        bytes += record.json.len();
        bytes <= PAGE_BYTES.max(record.json.len())
    };
    records.take(most).take_while(fits).cloned().collect()
}

#[cfg(test)]
mod tests {
    use everview_core::NewEvent;

    use super::*;

    /// Returns a log whose odd positions are of the stream `a`. Each event has two bytes of JSON.
    fn log() -> MemoryLog {
        let draft = |number: u64| Draft {
            event: NewEvent {
                id: number.to_string(),
                source: "/test".into(),
                event_type: "Added".into(),
                subject: if number.is_multiple_of(2) { "b" } else { "a" }.into(),
                time: None,
                data: "{}".into(),
                attributes: Vec::new(),
            },
            json: "{}".into(),
            version: number.div_ceil(2),
        };
        let mut log = MemoryLog::default();
        log.append(&(1..=8).map(draft).collect::<Vec<_>>(), &[]).unwrap();
        log
    }

    fn positions(records: impl IntoIterator<Item = Record>) -> Vec<u64> {
        records.into_iter().map(|record| record.position.get()).collect()
    }

    #[test]
    fn a_stream_is_read_from_a_position_from_a_version_and_at_its_end() {
        let mut log = log();

        assert_eq!(positions(log.stream("a", Position::new(3), 9).unwrap()), [5, 7]);
        assert_eq!(positions(log.stream_after("b", 3).unwrap()), [8]);
        assert_eq!(positions(log.stream_after("b", 5).unwrap()), [0; 0]);
        assert_eq!(positions(log.last_of_stream("a").unwrap()), [7]);
    }

    #[test]
    fn scattered_events_are_read_until_they_have_enough_bytes() {
        let mut log = log();
        let wanted = [1, 2, 4, 6, 7].map(Position::new);

        assert_eq!(positions(log.at(&wanted, 100).unwrap()), [1, 2, 4, 6, 7]);
        assert_eq!(positions(log.at(&wanted, 7).unwrap()), [1, 2, 4, 6]);
        let beyond = log.at(&[Position::new(9)], 100).unwrap_err();
        assert!(beyond.to_string().ends_with("there is no event #9"), "{beyond}");
    }
}
