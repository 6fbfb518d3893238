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
        Ok(self.content().streams.get(stream).map_or(0, Vec::len) as u64)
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
        let indexes = content.streams.get(stream).into_iter().flatten();
        let records = indexes.map(|index| &content.records[*index]);
        Ok(page(records.skip_while(|record| record.position <= after), most))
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
