//! Puts events of a log into another order.

use alloc::rc::Rc;
use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;
use core::iter;
use core::ops::Range;

use super::deduplication::id_hash;
use super::segment_list::{LogPart, SegmentLocation};
use super::{AppendError, EventText, Log, sequence_after};
use crate::{Epoch, Position};

/// Consecutive events, by their positions before the new order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EventRun {
    pub(crate) after: Position,
    pub(crate) count: u64,
    /// The epoch that they get in their new place. Without it, each keeps its own.
    pub(crate) epoch: Option<Epoch>,
}

/// The data of a run that is not in segments.
struct KnownRun {
    indices: Range<usize>,
    /// The start of each epoch, counted from the first event, and the epoch.
    epochs: Vec<(usize, Epoch)>,
    /// Sequence numbers: the event, counted from the first, its source and the number.
    sequences: Vec<(usize, u32, u64)>,
    /// The hashes by which the events are recognised when they are repeated.
    hashes: Vec<u64>,
}

impl Log {
    /// Puts the events after a position into the order of `runs`, byte for byte as they were.
    /// Events in no run are dropped. The time depends on the number of events after the position,
    /// not on the log. Only segments that change take memory.
    ///
    /// # Errors
    ///
    /// Returns an error if a source's sequence numbers would go back, or if a part of the log
    /// cannot be read back. The log is unchanged then.
    pub(crate) fn arrange(
        &mut self,
        after: Position,
        runs: &[EventRun],
    ) -> Result<(), AppendError> {
        let first = self.index(after.next()).unwrap_or(self.len);
        let sequences = self.sequences_after(first);
        let receipts = self.arranged_receipts(after, runs);
        let runs = runs.iter().filter(|run| run.count > 0);
        let runs: Vec<KnownRun> = runs.map(|run| self.know(run, first, &sequences)).collect();
        let numbers = runs.iter().flat_map(|run| &run.sequences);
        self.check_sequences(first, numbers.map(|(_, source, number)| (*source, *number)))?;
        let begin = self.locate(first).map_or(self.parts.len(), |(number, _)| number);
        let parts = self.parts.get(begin..).unwrap_or_default().to_vec();
        self.bring_back(begin)?;
        let here = self.parts.get(begin..).unwrap_or_default().to_vec();
        self.truncate(after);
        self.chronology.is_broken = true;
        self.receipts = receipts;
        for run in runs {
            self.enter(&run);
            let Range { mut start, end } = run.indices;
            while start < end {
                let number = parts.partition_point(|part| part.first <= start).saturating_sub(1);
                let Some(LogPart { first, place: SegmentLocation::InMemory(segment) }) =
                    here.get(number)
                else {
                    break;
                };
                let within = start - first..segment.entries.len().min(end - first);
                start = first + within.end;
                let is_whole = within == (0..segment.entries.len());
                if is_whole && self.room() < within.len() {
                    self.repeat_segment(&parts[number].place, segment);
                } else {
                    for index in within {
                        self.with_last_segment(&mut |log, last| {
                            let event = segment.block.event(index);
                            log.writer.copy(last.block, event, event.edges());
                            log.accept_next(last);
                        });
                    }
                }
            }
        }
        Ok(())
    }

    fn know(&self, run: &EventRun, first: usize, sequences: &[(u64, u32, u64)]) -> KnownRun {
        let start = self.index(run.after.next()).unwrap_or(self.len);
        let indices = start..start + usize::try_from(run.count).unwrap_or(usize::MAX);
        let later = self.epochs.iter().filter(|(index, _)| start < *index && *index < indices.end);
        let epochs = if let Some(epoch) = run.epoch {
            vec![(0, epoch)]
        } else {
            let later = later.map(|(index, epoch)| (index - start, *epoch));
            iter::once((0, self.epoch_of(start))).chain(later).collect()
        };
        let offset = |offset: u64| first + usize::try_from(offset).unwrap_or(usize::MAX);
        let from = sequences.partition_point(|(of, ..)| offset(*of) < start);
        let sequences = sequences[from..]
            .iter()
            .map(|(of, source, number)| (offset(*of), *source, *number))
            .take_while(|(index, ..)| *index < indices.end)
            .map(|(index, source, number)| (index - start, source, number))
            .collect();
        let mut hashes = Vec::new();
        self.for_each_id(start, indices.end, &mut |seed, id| hashes.push(id_hash(seed, id)));
        KnownRun { indices, epochs, sequences, hashes }
    }

    /// Adds what is known of a run. Its events are appended next.
    fn enter(&mut self, run: &KnownRun) {
        for (offset, epoch) in &run.epochs {
            if *epoch > self.epoch() {
                self.epochs.push((self.len + offset, *epoch));
            }
        }
        for (offset, source, number) in &run.sequences {
            let before = self.sequences[*source as usize].replace(*number);
            self.sequenced.push((self.len + offset, *source, before));
        }
        for hash in &run.hashes {
            self.dedup.push(*hash);
        }
    }

    /// Checks that no source counts back if these numbers follow those before the event with the
    /// index `first`.
    fn check_sequences(
        &self,
        first: usize,
        numbers: impl Iterator<Item = (u32, u64)>,
    ) -> Result<(), AppendError> {
        let mut latest = self.sequences.clone();
        for (_, source, before) in self.sequenced.iter().rev().take_while(|(of, ..)| *of >= first) {
            latest[*source as usize] = *before;
        }
        for (source, found) in numbers {
            let last = latest[source as usize].replace(found);
            if let Some(expected) = last.map(sequence_after).filter(|expected| found < *expected) {
                let source_name = self.source_name(source).to_string();
                return Err(AppendError::SequenceBack { source_name, expected, found });
            }
        }
        Ok(())
    }

    /// Shares equal data with another log, apart from the segments.
    pub(crate) fn share(&mut self, other: &Self) {
        self.latest.share(&other.latest);
        self.subjects.share_counts(&other.subjects);
    }

    /// Returns the last position up to which two logs are equal. Returns none if they were not
    /// copied from one log. It takes time for the segments, and for the events of one of them.
    pub(crate) fn parting(&self, other: &Self) -> Option<Position> {
        if !Rc::ptr_eq(&self.origin, &other.origin) || self.base != other.base {
            return None;
        }
        let mut parting = self.len.min(other.len);
        let epochs = self.epochs.iter().zip(&other.epochs);
        let alike = epochs.take_while(|(one, another)| one == another).count();
        for (first, _) in [&self.epochs, &other.epochs].iter().filter_map(|all| all.get(alike)) {
            parting = parting.min(*first);
        }
        let mut same = self.shared(other).min(parting);
        let [mut text, mut other_text] = [(); 2].map(|()| EventText::default());
        while same < parting {
            let position = Position::new(self.base.get() + same as u64 + 1);
            let one = self.read(position, &mut text);
            let another = other.read(position, &mut other_text);
            if one != another {
                break;
            }
            same += 1;
        }
        Some(Position::new(self.base.get() + same as u64))
    }
}

#[cfg(test)]
mod tests;
