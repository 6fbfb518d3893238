//! The head of a cache, which spares a start from reading every record. Its blocks are [`super::event_lines`].

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use everview_core::json::Json;
use everview_core::{Engine, Position};
use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::record::{FORMAT, LATER_FORMAT, Undoing, number, number_at};
use super::{LocalLog, Step};

impl LocalLog {
    /// Returns the JSON that a cache needs besides the engine's events. A damaged log has none: its cache would hide the
    /// damage from the next visit, and also a repair.
    pub fn cache_head(&self) -> Option<String> {
        if self.damage.is_some() {
            return None;
        }
        // A tab of an earlier release must find the records that it cannot read.
        let is_later =
            self.seal.is_some() || self.done.iter().any(|step| step.undoing == Undoing::Never);
        let format = if is_later { LATER_FORMAT } else { FORMAT };
        let mut head = format!(r#"{{"format":{format},"last":{},"done":["#, self.last);
        let comma = |at: usize| if at == 0 { "" } else { "," };
        // Writing to a String cannot fail.
        for (at, Step { record, after, release, .. }) in self.done.iter().enumerate() {
            let _ = write!(head, "{}[{record},{}", comma(at), after.get());
            if let Some(release) = release {
                let _ = write!(head, ",{release}");
            }
            head.push(']');
        }
        head.push_str(r#"],"undone":["#);
        for (at, (record, _)) in self.undone.iter().enumerate() {
            let _ = write!(head, "{}{record}", comma(at));
        }
        head.push(']');
        let all = self
            .done
            .iter()
            .map(|step| (step.record, step.undoing))
            .chain(self.undone.iter().copied());
        let mut named = String::new();
        for (record, name) in all.filter_map(|(record, undoing)| Some((record, undoing.name()?))) {
            let _ = write!(named, r#"{}[{record},"{name}"]"#, comma(named.len()));
        }
        if !named.is_empty() {
            let _ = write!(head, r#","undo":[{named}]"#);
        }
        if let Some(record) = self.seal {
            let _ = write!(head, r#","seal":{record}"#);
        }
        Some(head + "}")
    }

    /// Returns the position after which the events of the last cache are not valid, if there is one, and forgets it.
    pub const fn take_rewound(&mut self) -> Option<Position> {
        self.rewound_to.take()
    }

    /// Lets a new log go on from the head of a cache. The caller then gives the engine the cache's events. Returns
    /// false, and changes nothing, if the head has another format.
    pub fn restore(&mut self, head: &str) -> bool {
        self.read_head(head).is_some()
    }

    /// Does the same, and gives the engine the events of the cache's blocks.
    pub fn restore_with(&mut self, engine: &mut Engine, head: &str, blocks: &[Vec<u8>]) {
        if self.restore(head) {
            for block in blocks {
                engine.receive(&mut self.reader.clone(), block);
            }
        }
    }

    fn read_head(&mut self, head: &str) -> Option<()> {
        let head = Json::parse(head)
            .ok()
            .filter(|it| matches!(number_at(*it, "format"), Some(FORMAT | LATER_FORMAT)))?;
        let mut named = HashMap::<u32, Undoing, FixedState>::default();
        for entry in head.get("undo").into_iter().flat_map(Json::elements) {
            let mut parts = entry.elements();
            named.insert(number(parts.next()?)?, Undoing::named(parts.next()));
        }
        let undoing_of = |record| named.get(&record).copied().unwrap_or_default();
        let mut done = Vec::new();
        for step in head.get("done")?.elements() {
            let mut parts = step.elements();
            let record = number(parts.next()?)?;
            let after = Position::new(number(parts.next()?)?.into());
            done.push(Step {
                record,
                after,
                release: parts.next().and_then(number),
                undoing: undoing_of(record),
            });
        }
        let mut undone = Vec::new();
        for record in head.get("undone")?.elements() {
            let record = number(record)?;
            undone.push((record, undoing_of(record)));
        }
        self.last = number_at(head, "last")?;
        self.undone = undone;
        self.seal = number_at(head, "seal");
        self.rewound_to = None;
        for step in done {
            self.push(step);
        }
        Some(())
    }
}
