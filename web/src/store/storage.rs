//! The memory budget, which the browser keeps.

use everview_protocol::session::{MemoryState, Reply, Request};
use gloo::storage::{LocalStorage, Storage as _};
use leptos::prelude::*;

use super::Store;

/// The key of the budget in the browser's storage.
const BUDGET: &str = "everview-budget";

impl Store {
    /// Applies the budget that the user set on an earlier visit.
    pub(super) fn restore_budget(self) {
        if let Ok(bytes) = LocalStorage::get::<u64>(BUDGET) {
            self.send(Request::Budget { bytes });
        }
    }

    /// Sets the memory budget of the engine.
    pub(crate) fn set_budget(self, bytes: u64, memory: RwSignal<Option<MemoryState>>) {
        // If the browser stores nothing, the budget lasts until the page is closed.
        drop(LocalStorage::set(BUDGET, bytes));
        self.ask(Request::Budget { bytes }, move |reply| {
            if let Reply::Memory(state) = reply {
                memory.set(Some(state));
            }
        });
    }
}
