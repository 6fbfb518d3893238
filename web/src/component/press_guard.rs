//! Makes one action of a double click, a double tap or a key that is held down.
//!
//! Waiting for the response would not do: it may come between the two clicks, and the second one may then
//! hit another button that has moved under the pointer. So all buttons that may swap places share a guard.

use gloo::timers::future::TimeoutFuture;
use leptos::ev::{KeyboardEvent, MouseEvent};
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

/// The time within which most systems take two clicks for a double click.
const DOUBLE_CLICK_MS: u32 = 500;

/// Disables some buttons for a moment after one of them has acted.
#[derive(Clone, Copy, Default)]
pub(crate) struct PressGuard {
    /// The number of presses that have acted.
    presses: StoredValue<u32>,
    is_resting: RwSignal<bool>,
    /// True from a press until the next edit.
    is_unedited: StoredValue<bool>,
}

impl PressGuard {
    /// Returns the value for `aria-disabled`, with which a button keeps the focus.
    pub(crate) fn disabled(self, is_busy: Signal<bool>) -> Signal<String> {
        Signal::derive(move || (self.is_resting.get() || is_busy.get()).to_string())
    }

    /// Returns true if a click only repeats the last press. Some people set a longer time for double clicks.
    fn is_repeat(self, click: &MouseEvent) -> bool {
        self.is_resting.get_untracked() || 1 < click.detail() && self.is_unedited.get_value()
    }

    /// Keeps such a click from submitting a form. Enter in a field clicks the form's button too.
    pub(crate) fn stop_repeat(self, click: &MouseEvent) {
        if self.is_repeat(click) {
            click.prevent_default();
        }
    }

    /// Notes that a press has acted.
    pub(crate) fn rest(self) {
        let press = self.presses.get_value().wrapping_add(1);
        self.presses.set_value(press);
        self.is_unedited.set_value(true);
        self.is_resting.set(true);
        spawn_local(async move {
            TimeoutFuture::new(DOUBLE_CLICK_MS).await;
            if self.presses.try_get_value() == Some(press) {
                self.is_resting.set(false);
            }
        });
    }

    /// Notes an edit, after which a press means something new.
    pub(crate) fn lift(self) {
        self.is_unedited.set_value(false);
        self.is_resting.set(false);
    }

    /// Returns a button that acts once. While `is_busy`, it does not act at all.
    pub(crate) fn button(self, word: String, is_busy: Signal<bool>, act: Callback<()>) -> AnyView {
        let click = move |click: MouseEvent| {
            if !self.is_repeat(&click) && !is_busy.get_untracked() {
                self.rest();
                act.run(());
            }
        };
        view! {
            <button type="button" class="button" aria-disabled=self.disabled(is_busy) on:click=click on:keydown=ignore_held_enter>
                {word}
            </button>
        }
        .into_any()
    }
}

/// Keeps an Enter key that is held down from pressing a button or submitting a form again.
#[expect(clippy::needless_pass_by_value, reason = "it is a handler of events")]
pub(crate) fn ignore_held_enter(event: KeyboardEvent) {
    let is_in_text = event_target::<web_sys::Element>(&event).tag_name() == "TEXTAREA";
    if event.repeat() && event.key() == "Enter" && !is_in_text {
        event.prevent_default();
    }
}
