//! A reader that has no connection of its own, and borrows another reader for each call.

use std::fmt;
use std::path::Path;

use everview_core::Position;

use super::{LogError, LogReader, Record};

/// Has a reader at hand for the time of one task. It may block until then.
pub(crate) trait ReaderLender: Send + fmt::Debug {
    fn with_reader<T>(
        &self,
        task: impl FnOnce(&mut dyn LogReader) -> Result<T, LogError>,
    ) -> Result<T, LogError>;
}

/// Forwards every method, since the provided ones would read whole streams.
#[derive(Debug)]
pub(crate) struct BorrowingReader<L>(pub(super) L);

impl<L: ReaderLender> LogReader for BorrowingReader<L> {
    fn read(&mut self, after: Position, most: usize) -> Result<Vec<Record>, LogError> {
        self.0.with_reader(|reader| reader.read(after, most))
    }

    fn stream(
        &mut self,
        stream: &str,
        after: Position,
        most: usize,
    ) -> Result<Vec<Record>, LogError> {
        self.0.with_reader(|reader| reader.stream(stream, after, most))
    }

    fn at(&mut self, positions: &[Position], bytes: usize) -> Result<Vec<Record>, LogError> {
        self.0.with_reader(|reader| reader.at(positions, bytes))
    }

    fn stream_after(&mut self, stream: &str, version: u64) -> Result<Vec<Record>, LogError> {
        self.0.with_reader(|reader| reader.stream_after(stream, version))
    }

    fn last_of_stream(&mut self, stream: &str) -> Result<Option<Record>, LogError> {
        self.0.with_reader(|reader| reader.last_of_stream(stream))
    }

    fn positions(
        &mut self,
        stream: &str,
        range: (Position, Position),
    ) -> Result<Vec<Position>, LogError> {
        self.0.with_reader(|reader| reader.positions(stream, range))
    }

    fn verify(&mut self) -> Result<(), LogError> {
        self.0.with_reader(|reader| reader.verify())
    }

    fn back_up(&mut self, file: &Path) -> Result<(), LogError> {
        self.0.with_reader(|reader| reader.back_up(file))
    }
}
