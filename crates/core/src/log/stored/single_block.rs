//! One block by itself, in which a node sends events to a follower and a follower keeps them.
//!
//! After the magic and the version come the positions of the events in the node's log, each as its distance from
//! the one before. The edges, the block and the checksum follow as in stored events. A block is always written anew,
//! so it has no text and no edge of any other event.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::blob::StoredReader;
use super::write::StoredEdges;
use super::{StoredError, VERSION};
use crate::encoding::binary_text;
use crate::encoding::varint::put;
use crate::log::block::BlockWriter;
use crate::log::{EnvelopeRole, EventBlock, FieldAutomaton, Log};
use crate::{Digest, Epoch, Position};

const MAGIC: [u8; 8] = *b"evblocks";

/// Up to 4,096 events that were read and checked, and belong to no log yet.
#[doc(hidden)]
#[derive(Debug)]
pub struct StoredBlock {
    positions: Vec<Position>,
    automaton: FieldAutomaton,
    events: EventBlock,
}

impl StoredBlock {
    /// Reads the result of [`Log::store_block`].
    ///
    /// # Errors
    ///
    /// Returns [`StoredError::Foreign`] if the bytes do not begin as a block does, and another error if they are
    /// no intact block.
    pub fn read(bytes: &[u8]) -> Result<Box<Self>, StoredError> {
        let mut blob = StoredReader::open_with_magic(bytes, MAGIC)?;
        blob.require(blob.version == VERSION, "a version without blocks")?;
        let mut positions = Vec::new();
        let mut last = 0_u64;
        for _ in 0..blob.count()? {
            let next = last.wrapping_add(blob.number()?);
            blob.require(last < next, "a position out of order")?;
            positions.push(Position::new(next));
            last = next;
        }
        let mut automaton = FieldAutomaton::default();
        let events = blob.block(&mut automaton)?;
        blob.require(events.len() == positions.len(), "another number of positions than events")?;
        blob.end()?;
        Ok(Box::new(Self { positions, automaton, events }))
    }

    /// Returns the bytes of a block as one line of text.
    pub fn to_text(bytes: &[u8]) -> String {
        binary_text::encode(bytes)
    }

    /// Reads the result of [`StoredBlock::to_text`].
    ///
    /// # Errors
    ///
    /// Returns the errors of [`StoredBlock::read`].
    pub fn read_text(text: &[u8]) -> Result<Box<Self>, StoredError> {
        Self::read(&binary_text::decode(text))
    }

    /// Returns the positions of the events in the node's log. There is at least one, and they increase.
    pub fn positions(&self) -> &[Position] {
        &self.positions
    }

    /// Returns the JSON of the event with an index.
    pub fn json(&self, index: usize) -> String {
        let mut json = String::new();
        self.events.event(index).write_record(&self.automaton, &mut json);
        json
    }

    /// Returns the stream of the event with an index.
    pub fn stream(&self, index: usize) -> Cow<'_, str> {
        self.events.event(index).name(EnvelopeRole::Subject).name()
    }
}

impl Log {
    /// Returns some events as one block, for [`StoredBlock::read`]. Each is given by its position here and by its
    /// position in the node's log, which has to increase. Returns none if this log lacks one, or no block can hold
    /// them.
    #[doc(hidden)]
    pub fn store_block(&self, events: &[(Position, Position)]) -> Option<Vec<u8>> {
        let mut out = Vec::from(MAGIC);
        out.extend_from_slice(&VERSION.to_le_bytes());
        put(&mut out, events.len() as u64);
        let mut edges = StoredEdges::new(&self.automaton);
        let mut writer = BlockWriter::default();
        let mut block = EventBlock::default();
        let mut last = Position::START;
        for (here, in_node) in events {
            let (segment, index) = self.segment_of(*here)?;
            if segment.len() <= index || block.room() == 0 || *in_node <= last {
                return None;
            }
            let event = segment.block.event(index);
            writer.copy(&mut block, event, edges.renumbered(event.edges()));
            put(&mut out, in_node.get() - last.get());
            last = *in_node;
        }
        edges.put_block(&mut out, &block);
        out.extend_from_slice(&Digest::of(&out).to_u128().to_le_bytes());
        (!events.is_empty()).then_some(out)
    }

    /// Appends the events of a block as a segment. Another log has accepted them, so none is looked for among the
    /// earlier ones.
    ///
    /// # Errors
    ///
    /// Returns the block if the log takes no such events, or has no room for their edges. It has none of them then.
    pub(crate) fn append_block(
        &mut self,
        epoch: Epoch,
        mut block: Box<StoredBlock>,
    ) -> Result<(), Box<StoredBlock>> {
        if self.check_next(epoch).and(self.check_room(block.events.len())).is_err() {
            return Err(block);
        }
        let Some((edges, formats)) = Arc::make_mut(&mut self.automaton).import(&block.automaton)
        else {
            return Err(block);
        };
        block.events.renumber(&edges, &formats);
        for index in 0..block.events.len() {
            self.chronology.note(block.events.event(index).time(&self.automaton));
        }
        self.note_epoch(epoch);
        self.push_block(block.events);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;
    use crate::{Engine, Format, Limits, Mapping, Reader, Rng};

    /// Returns events of several forms. Those of the stream `secret` have a key and a text of their own.
    fn line(number: u64) -> String {
        let (stream, data) = match number % 5 {
            0 => ("secret", format!(r#"{{"secret-key":"secret-{number}"}}"#)),
            1 => ("ä", format!(r#"{{"n":{number},"list":[1,"\n"]}}"#)),
            2 => ("a", String::from(r#"{"twice":1,"twice":2}"#)),
            _ => ("b", format!(r#"{{"n":1.{number}0}}"#)),
        };
        let time = format!("2026-01-01T10:00:{:02}.000Z", number % 60);
        format!(
            r#"{{"id":"{number}","source":"/s","type":"T{stream}","subject":"{stream}","time":"{time}","data":{data}}}"#
        ) + "\n"
    }

    fn read(engine: &mut Engine, numbers: impl Iterator<Item = u64>) {
        let mapping = Mapping::cloud_events();
        let mut reader = Reader::new(Format::Ndjson, &mapping, "in", Limits::default()).unwrap();
        engine.read(&mut reader, numbers.map(line).collect::<String>().as_bytes());
    }

    fn block_of(numbers: &[u64]) -> Option<Vec<u8>> {
        let mut node = Engine::default();
        read(&mut node, 1..=100);
        let events: Vec<_> =
            numbers.iter().map(|it| (Position::new(*it), Position::new(*it))).collect();
        node.log().store_block(&events)
    }

    #[test]
    fn blocks_between_lines_give_the_log_that_lines_give() {
        for seed in 0..30 {
            let mut rng = Rng::new(seed);
            let mut plain = Engine::default();
            let mut mixed = Engine::default();
            while mixed.head().get() < 80 {
                let next = mixed.head().get() + 1;
                let numbers: Vec<_> = (next..=next + rng.below(16)).collect();
                read(&mut plain, numbers.iter().copied());
                if rng.below(3) == 0 {
                    // The first one is repeated.
                    read(&mut mixed, next.max(2) - 1..=*numbers.last().unwrap());
                } else {
                    let text = StoredBlock::to_text(&block_of(&numbers).unwrap());
                    let block = StoredBlock::read_text(text.as_bytes()).unwrap();
                    assert_eq!(block.json(0) + "\n", line(next));
                    mixed.receive_block(Epoch::default(), block).unwrap();
                }
                let kept = Position::new(mixed.head().get().saturating_sub(rng.below(3)));
                plain.rewind(kept);
                mixed.rewind(kept);
            }

            assert!(plain.log().after(Position::START).eq(mixed.log().after(Position::START)));
            assert!(plain.log().streams().eq(mixed.log().streams()), "{seed}");
            assert_eq!(plain.log().out_of_order(), mixed.log().out_of_order());
        }
    }

    #[test]
    fn a_block_has_nothing_of_other_events() {
        let has_secret =
            |numbers| StoredBlock::to_text(&block_of(numbers).unwrap()).contains("secret");

        assert_eq!([has_secret(&[4, 6, 7, 99]), has_secret(&[4, 5])], [false, true]);
    }

    #[test]
    fn events_that_make_no_block_are_not_stored() {
        let too_many: Vec<_> = (1..=17).collect();
        for numbers in [&[][..], &[2, 1], &[1, 101], &too_many] {
            assert_eq!(block_of(numbers), None, "{numbers:?}");
        }
    }

    #[test]
    fn a_changed_byte_is_noticed_and_harmless_even_with_the_right_checksum() {
        let whole = block_of(&[1, 2, 3, 5, 8]).unwrap();
        let content = whole.len() - 16;
        for (at, bit) in (0..content).flat_map(|at| [(at, 1), (at, 0x80)]) {
            let mut bytes = whole.clone();
            bytes[at] ^= bit;
            assert!(StoredBlock::read(&bytes).is_err(), "{at}");

            let checksum = Digest::of(&bytes[..content]).to_u128();
            bytes[content..].copy_from_slice(&checksum.to_le_bytes());
            let Ok(block) = StoredBlock::read(&bytes) else { continue };
            let mut engine = Engine::default();
            engine.receive_block(Epoch::default(), block).unwrap();
            assert_eq!(engine.log().after(Position::START).count(), 5, "{at}");
        }
    }
}
