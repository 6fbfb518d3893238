//! Options that the browser remembers.

use gloo::storage::{LocalStorage, Storage as _};
use leptos::prelude::*;

/// An option that is on or off, and stays so on a later visit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Preference {
    /// The key in the browser's storage.
    key: &'static str,
    is_on: RwSignal<bool>,
}

impl Preference {
    /// Loads the option, which is off unless the user turned it on.
    pub(crate) fn kept(key: &'static str) -> Self {
        Self { key, is_on: RwSignal::new(LocalStorage::get(key).unwrap_or(false)) }
    }

    pub(crate) const fn is_on(self) -> RwSignal<bool> {
        self.is_on
    }

    pub(crate) fn set(self, is_on: bool) {
        self.is_on.set(is_on);
        // If the browser stores nothing, the option lasts until the page is closed.
        drop(LocalStorage::set(self.key, is_on));
    }
}
