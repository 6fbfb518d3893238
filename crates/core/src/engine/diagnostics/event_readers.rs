//! The types of events that each table view names.

use alloc::vec::Vec;

use crate::ViewDefinition;
use crate::engine::{Engine, FoldStrategy, ViewState};
use crate::projection::StreamPatterns;

/// A table view as a reader of events.
pub(crate) struct EventReader<'a> {
    pub(crate) view: &'a str,
    pub(crate) streams: StreamPatterns,
    /// The present names of the types that a view in Rust reads. [`Engine::unmatched`] checks those of others.
    pub(crate) types: Vec<&'a str>,
    /// All types that it names, also by their aliases or with a condition.
    pub(crate) named_types: Vec<&'a str>,
    /// The types of which it folds every event, whatever the stream.
    pub(crate) unconditional_types: Vec<&'a str>,
}

impl Engine {
    pub(crate) fn event_readers(&self) -> Vec<EventReader<'_>> {
        self.views.all.iter().filter_map(|view| self.event_reader(view)).collect()
    }

    fn event_reader<'a>(&'a self, view: &'a ViewState) -> Option<EventReader<'a>> {
        let mut reader = EventReader {
            view: &view.name,
            streams: StreamPatterns::default(),
            types: Vec::new(),
            named_types: Vec::new(),
            unconditional_types: Vec::new(),
        };
        if let FoldStrategy::Projector(projector) = &view.fold {
            reader.streams = projector.streams();
            let is_present = |name: &&str| !projector.aliases().contains(name);
            reader.types.extend(projector.event_types().iter().copied().filter(is_present));
            reader.named_types.extend(projector.event_types());
            if reader.streams.is_all() {
                reader.unconditional_types.extend(projector.event_types());
            }
        } else if let ViewDefinition::Table(table) = self.definitions.view(&view.name)? {
            for (names, clause) in &table.on {
                let names = names.split(',').map(str::trim);
                reader.named_types.extend(names.clone());
                reader.unconditional_types.extend(names.filter(|_| clause.when.is_none()));
            }
        }
        Some(reader)
    }
}
