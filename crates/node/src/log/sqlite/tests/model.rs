//! Compares a log with a simple model of it after random operations.

use std::collections::BTreeMap;
use std::path::Path;

use everview_core::{Position, Rng};
use tempfile::TempDir;

use super::{draft, open};
use crate::log::sqlite::{RestoreOptions, SqliteLog};
use crate::log::{Draft, EventLog as _, IdempotencyRecord, LogError};

const STREAMS: [&str; 5] = ["a", "b", "c", "d", "e"];

/// A log, and the events and answers that it should have.
struct ModelledLog {
    folder: TempDir,
    /// None only while the log is reopened.
    log: Option<SqliteLog>,
    events: Vec<Draft>,
    answers: BTreeMap<String, (String, usize)>,
}

fn open_small(folder: &Path) -> SqliteLog {
    let mut log = open(folder);
    // With a low limit, index entries move to the file all the time.
    log.indexer.fewest = 8;
    log
}

impl ModelledLog {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let log = Some(open_small(folder.path()));
        Self { folder, log, events: Vec::new(), answers: BTreeMap::new() }
    }

    fn log(&mut self) -> &mut SqliteLog {
        self.log.as_mut().unwrap()
    }

    fn version(&self, stream: &str) -> u64 {
        self.events.iter().filter(|draft| draft.event.subject == stream).count() as u64
    }

    fn append(&mut self, rng: &mut Rng) {
        let mut versions = STREAMS.map(|stream| self.version(stream));
        let mut group = Vec::new();
        for _ in 0..rng.below(30) {
            let stream = usize::try_from(rng.below(5)).unwrap();
            versions[stream] += 1;
            group.push(draft(STREAMS[stream], versions[stream]));
        }
        let key = format!("key-{}", rng.below(40));
        let answer =
            IdempotencyRecord { key: key.clone(), answer: format!("after {}", self.events.len()) };
        let answers = [answer];
        let answers = &answers[..usize::from(rng.chance(500_000))];
        self.log().append(&group, answers).unwrap();
        self.events.extend(group);
        if let [answer] = answers {
            // The first answer to a key stays.
            let after = self.events.len();
            self.answers.entry(key).or_insert((answer.answer.clone(), after));
        }
    }

    /// Appends a group with a repeated event, or with one that has a wrong version.
    fn refuse(&mut self, rng: &mut Rng) {
        let next = draft("a", self.version("a") + 1);
        let wrong = match self.events.len() as u64 {
            0 => draft("b", 7),
            count => self.events[usize::try_from(rng.below(count)).unwrap()].clone(),
        };
        let refused = self.log().append(&[next, wrong], &[]);
        assert!(matches!(refused, Err(LogError::Duplicate { .. } | LogError::Version { .. })));
    }

    fn reopen(&mut self) {
        self.log = None;
        self.log = Some(open_small(self.folder.path()));
    }

    /// Restores the log up to a random event from a backup.
    fn restore(&mut self, rng: &mut Rng) {
        let backup = self.folder.path().join(format!("backup-{}", rng.next_u64()));
        self.log().reader().unwrap().back_up(&backup).unwrap();
        let lineage = self.log().history().lineage();
        self.log = None;
        let left = usize::try_from(rng.below(self.events.len() as u64 + 1)).unwrap();
        let until = Some(Position::new(left as u64));
        let options = RestoreOptions { replace: true, until };
        let restored = SqliteLog::restore(&backup, self.folder.path(), &options).unwrap();
        assert_eq!(Some(restored.head), until);
        self.log = Some(open_small(self.folder.path()));
        assert_ne!(self.log().history().lineage(), lineage);
        self.events.truncate(left);
        self.answers.retain(|_, (_, after)| *after <= left);
    }

    fn check(&mut self, rng: &mut Rng) {
        let count = self.events.len();
        let after = usize::try_from(rng.below(count as u64 + 1)).unwrap();
        let most = usize::try_from(rng.between(1, 50)).unwrap();
        let stream = STREAMS[usize::try_from(rng.below(5)).unwrap()];
        let version = self.version(stream);
        let log = self.log.as_mut().unwrap();
        assert_eq!(log.head(), Position::new(count as u64));
        assert_eq!(log.version(stream).unwrap(), version);
        let mut reader = log.reader().unwrap();
        let place = Position::new(after as u64);
        let of_all = reader.read(place, most).unwrap();
        let of_stream = reader.stream(stream, place, most).unwrap();
        let later = || (1..).zip(&self.events).skip(after);
        let expected = later().take(most);
        assert!(
            of_all
                .iter()
                .map(|record| (record.position.get(), &record.json))
                .eq(expected.map(|(position, draft)| (position, &draft.json)))
        );
        let expected = later().filter(|(_, draft)| draft.event.subject == stream).take(most);
        assert!(
            of_stream
                .iter()
                .map(|record| (record.position.get(), record.version))
                .eq(expected.map(|(position, draft)| (position, draft.version)))
        );
        if let Some((position, draft)) = later().next() {
            let found = log.find("/shop", &draft.event.id).unwrap();
            assert_eq!(found, Some(Position::new(position)));
        }
        let missing = format!("{stream}-{}", version + 1);
        assert_eq!(log.find("/shop", &missing).unwrap(), None);
        let key = format!("key-{}", rng.below(40));
        let expected = self.answers.get(&key).map(|(answer, _)| answer.clone());
        assert_eq!(log.answer(&key).unwrap(), expected);
    }
}

#[test]
fn a_log_equals_its_model() {
    for seed in 0..4 {
        let mut rng = Rng::new(seed);
        let mut modelled = ModelledLog::new();
        for _ in 0..60 {
            match rng.below(12) {
                0 => modelled.reopen(),
                1 => modelled.restore(&mut rng),
                2 => modelled.refuse(&mut rng),
                _ => modelled.append(&mut rng),
            }
            modelled.check(&mut rng);
        }
        modelled.log().reader().unwrap().verify().unwrap();
    }
}
