//! The colour theme: light, dark, or that of the system.

use gloo::storage::{LocalStorage, Storage as _};
use leptos::prelude::*;

const KEY: &str = "everview-theme";

/// The theme that the user chose, if they did.
#[derive(Clone, Copy)]
pub(crate) struct Theme {
    chosen: RwSignal<Option<bool>>,
}

impl Theme {
    /// Loads the choice of the last visit, and applies it to the document from now on.
    pub(crate) fn load() -> Self {
        let theme = Self { chosen: RwSignal::new(LocalStorage::get::<bool>(KEY).ok()) };
        Effect::new(move |_| theme.apply());
        theme
    }

    /// Switches from system to dark, to light and back.
    pub(crate) fn turn(self) {
        self.chosen.update(|chosen| {
            *chosen = match chosen {
                None => Some(true),
                Some(true) => Some(false),
                Some(false) => None,
            };
        });
    }

    /// Returns its name.
    pub(crate) fn name(self) -> &'static str {
        match self.chosen.get() {
            None => "as the system",
            Some(true) => "dark",
            Some(false) => "light",
        }
    }

    fn apply(self) {
        let Some(root) = document().document_element() else { return };
        let chosen = self.chosen.get();
        let done = match chosen {
            None => root.remove_attribute("data-theme"),
            Some(is_dark) => {
                root.set_attribute("data-theme", if is_dark { "dark" } else { "light" })
            }
        };
        debug_assert!(done.is_ok(), "the attribute's name is valid");
        // If the browser stores nothing, the choice lasts until the page is closed.
        match chosen {
            None => LocalStorage::delete(KEY),
            Some(is_dark) => drop(LocalStorage::set(KEY, is_dark)),
        }
    }
}
