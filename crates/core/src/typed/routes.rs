//! The functions of a view, by the types of their events.

use alloc::vec::Vec;

/// Functions, of which several may read one type of event.
pub(super) struct EventRoutes<H> {
    /// Each type once.
    pub(super) event_types: Vec<&'static str>,
    /// Those of them that only events of earlier programs have.
    pub(super) aliases: Vec<&'static str>,
    /// The functions of each type, in the order in which they were added.
    routes: Vec<Vec<EventRoute>>,
    handlers: Vec<H>,
}

struct EventRoute {
    handler: usize,
    /// The index of the type among those of that function.
    type_index: usize,
}

impl<H> EventRoutes<H> {
    pub(crate) const fn new() -> Self {
        Self {
            event_types: Vec::new(),
            aliases: Vec::new(),
            routes: Vec::new(),
            handlers: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, event_types: &[&'static str], handler: H) {
        for (type_index, event_type) in event_types.iter().enumerate() {
            let index = self.find(event_type).unwrap_or_else(|| {
                self.event_types.push(event_type);
                self.routes.push(Vec::new());
                self.routes.len() - 1
            });
            self.routes[index].push(EventRoute { handler: self.handlers.len(), type_index });
        }
        self.handlers.push(handler);
    }

    pub(crate) fn find(&self, event_type: &str) -> Option<usize> {
        self.event_types.iter().position(|known| *known == event_type)
    }

    /// Returns the functions for the type with an index, each with its own index of that type.
    pub(super) fn handlers(&self, index: usize) -> impl Iterator<Item = (&H, usize)> {
        self.routes[index].iter().map(|route| (&self.handlers[route.handler], route.type_index))
    }
}
