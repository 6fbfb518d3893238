//! An engine in two stages, so that one thread reads inputs while another folds their events.
//! A third thread for the file itself gains nothing on two cores.

use alloc::vec::Vec;

use crate::engine::{Engine, Intake};
use crate::log::{LogRemains, Stretch, TransferProgress};
use crate::{Limits, Notice, Position, Reader};

/// The number of events after which derived views are updated. Until then, a row that changes
/// again costs them nothing.
const SETTLE_INTERVAL: u64 = if cfg!(test) { 40 } else { 1 << 18 };

/// The stage of an engine that reads inputs. [`FoldStage`] has an example.
#[derive(Debug)]
pub struct IngestStage {
    engine: Engine,
    sent: TransferProgress,
    drops: bool,
}

/// The complete log of an [`IngestStage`], on its way to [`FoldStage::join`].
#[derive(Debug)]
pub struct LogEnd {
    log: LogRemains,
    intake: Intake,
    notices: Vec<Notice>,
}

/// The stage of an engine that folds events.
///
/// ```
/// use everview_core::{Engine, Format, Limits, IngestStage, Mapping, Reader, FoldStage};
///
/// let (sender, stretches) = std::sync::mpsc::sync_channel(16);
/// let reading = std::thread::spawn(move || {
///     let limits = Limits::default();
///     let mut log = IngestStage::new(limits);
///     let mut reader = Reader::new(Format::Ndjson, &Mapping::default(), "in", limits).unwrap();
///     log.receive(&mut reader, b"{\"cents\":900}\n");
///     log.stretches().for_each(|stretch| sender.send(stretch).unwrap());
///     log.finish(&mut reader);
///     log.end()
/// });
/// let mut views = FoldStage::new(Engine::default());
/// stretches.iter().for_each(|stretch| views.fold(stretch));
/// let engine = views.join(reading.join().unwrap());
/// assert_eq!(engine.position().get(), 1);
/// ```
#[derive(Debug)]
pub struct FoldStage {
    engine: Engine,
    settled: Position,
}

impl IngestStage {
    /// Creates the stage for an engine with these limits.
    pub fn new(limits: Limits) -> Self {
        Self { engine: Engine::new(limits), sent: TransferProgress::default(), drops: false }
    }

    /// Drops events once they are handed on, for a program that reads only the last rows of views. It
    /// must begin anew without this if [`IngestStage::misses_events`].
    #[doc(hidden)]
    pub const fn drop_events(&mut self) {
        self.drops = true;
    }

    /// Returns true if dropped events are needed: to compare a repeated one, or to find those that are
    /// out of order.
    #[doc(hidden)]
    pub const fn misses_events(&self) -> bool {
        self.sent.has_dropped && self.needs_events()
    }

    const fn needs_events(&self) -> bool {
        0 < self.engine.intake.duplicates || !self.engine.log.is_in_order()
    }

    /// Makes room for about so many events in all, which is quicker than growing step by step.
    pub fn expect(&mut self, events: u64) {
        self.engine.log.expect(usize::try_from(events).unwrap_or(usize::MAX));
    }

    /// Returns an engine without views that has the events so far.
    pub const fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Reads a part of an input, like [`Engine::receive`].
    pub fn receive(&mut self, reader: &mut Reader, chunk: &[u8]) {
        self.engine.receive(reader, chunk);
    }

    /// Reads the end of an input, like [`Engine::finish`].
    pub fn finish(&mut self, reader: &mut Reader) {
        self.engine.finish(reader);
    }

    /// Returns the next stretches that are ready to be folded.
    pub fn stretches(&mut self) -> impl Iterator<Item = Stretch> {
        let drops = self.drops && !self.needs_events();
        core::iter::from_fn(move || self.engine.log.next_stretch(&mut self.sent, drops))
    }

    /// Ends the reading.
    pub fn end(self) -> LogEnd {
        let Engine { log, intake, notices, .. } = self.engine;
        LogEnd { log: log.into_remains(self.sent), intake, notices }
    }
}

impl FoldStage {
    /// Creates the stage from an engine with its views.
    ///
    /// # Panics
    ///
    /// Panics if the engine has ever had an event.
    pub fn new(engine: Engine) -> Self {
        assert!(engine.log.sequences().next().is_none(), "the engine has had events");
        Self { engine, settled: Position::START }
    }

    /// Folds a stretch.
    ///
    /// # Panics
    ///
    /// Panics if it is not the next one.
    pub fn fold(&mut self, stretch: Stretch) {
        self.engine.log.take_stretch(stretch);
        let head = self.engine.head();
        self.engine.seek_unsettled(head);
        if self.settled.get() + SETTLE_INTERVAL <= head.get() {
            self.engine.settle();
            self.settled = head;
        }
    }

    /// Returns the same engine as if it had read the inputs itself.
    ///
    /// # Panics
    ///
    /// Panics if a stretch that [`IngestStage::stretches`] returned was not folded.
    pub fn join(mut self, mut end: LogEnd) -> Engine {
        for stretch in end.log.stretches() {
            self.fold(stretch);
        }
        self.engine.log.take_remains(end.log);
        self.engine.settle();
        Engine { intake: end.intake, notices: end.notices, ..self.engine }
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::String;

    use super::*;
    use crate::{Clause, Definitions, Format, Mapping, Rng, TableDefinition, ViewDefinition};

    /// Returns records with repeated ids, gaps, many shapes, unordered times and some garbage.
    fn input(rng: &mut Rng) -> String {
        let count = rng.below(400);
        let line = |number| {
            let [id, source, kind, stream, second, field] =
                [900, 3, 4, 60, 60, 9].map(|most| rng.below(most));
            let cents = ["1", "2.5", "7", "null", "\"x\"", "{"]
                [usize::try_from(id % 50).unwrap().saturating_sub(44)];
            format!(
                "{{\"id\":\"{id}\",\"source\":\"/{source}\",\"type\":\"T{kind}\",\"subject\":\"s{stream}\",\
                 \"sequence\":{number},\"time\":\"2026-01-01T10:00:{second:02}.000Z\",\
                 \"data\":{{\"f{field}\":1,\"cents\":{cents}}}}}\n"
            )
        };
        (0..count).map(line).fold(String::new(), |all, line| all + &line)
    }

    fn defined(limits: Limits) -> Engine {
        let pairs = |all: &[(&str, &str)]| {
            all.iter().map(|&(name, value)| (name.into(), value.into())).collect()
        };
        let set = pairs(&[("last", "id")]);
        let add = pairs(&[("cents", "data.cents * stream_version")]);
        let on = [("*".into(), Clause { set, add, ..Clause::default() })].into();
        let table =
            TableDefinition { key: ["subject".into()].into(), on, ..TableDefinition::default() };
        let sum = ViewDefinition::Query("SELECT SUM(cents) AS cents FROM streams".into());
        let views =
            [("streams".into(), ViewDefinition::Table(table)), ("total".into(), sum)].into();
        let mut engine = Engine::new(limits);
        engine.define(&Definitions { views, ..Definitions::default() }).unwrap();
        engine
    }

    #[test]
    fn joined_halves_are_an_engine_that_read_the_input_itself() {
        let limits = Limits { checkpoint_events: 50, ..Limits::default() };
        let reader =
            || Reader::new(Format::Ndjson, &Mapping::cloud_events(), "in", limits).unwrap();
        for seed in 0..60 {
            let mut rng = Rng::new(seed);
            let first = input(&mut rng);
            let second = input(&mut rng);
            let mut whole = defined(limits);
            let mut views = FoldStage::new(defined(limits));
            let mut log = IngestStage::new(limits);
            let mut readers = [reader(), reader()];
            for chunk in first.as_bytes().chunks(3_001) {
                whole.read(&mut readers[0], chunk);
                log.receive(&mut readers[1], chunk);
                log.expect(rng.below(1_000));
                log.stretches().for_each(|stretch| views.fold(stretch));
            }
            let told = [whole, views.join(log.end())].map(|mut engine| {
                let joined = (
                    engine.digest(),
                    engine.log().store(Position::START),
                    engine.log().out_of_order(),
                );
                engine.read(&mut reader(), second.as_bytes());
                let later = (engine.intake().clone(), engine.notices().to_vec(), engine.snapshot());
                engine.rewind(Position::new(seed));
                (
                    joined,
                    later,
                    engine.digest(),
                    format!("{:?}", engine.log().types().collect::<Vec<_>>()),
                )
            });
            assert!(told[0] == told[1], "seed {seed}");
        }
    }
}
