//! The keys that work everywhere on the page.

use leptos::prelude::*;
use wasm_bindgen::JsCast as _;
use web_sys::{Element, KeyboardEvent};

use crate::component::grid::is_grid;
use crate::dom::{focus, on_window};
use crate::model::line::{CLOSER, PANNED, ViewportChange};
use crate::model::playback::other_pace;
use crate::model::route::Mark;
use crate::model::shortcut::{Focus, ShortcutAction, action};
use crate::store::Store;
use crate::zone::Zone;

/// Listens for keys until the page is closed.
pub(super) fn listen(store: Store, is_help_open: RwSignal<bool>, is_finder_open: RwSignal<bool>) {
    let zone = Zone::of_page();
    on_window("keydown", move |event| {
        let key = event.unchecked_ref::<KeyboardEvent>();
        let is_command = key.ctrl_key() || key.meta_key();
        if is_command && key.key() == "k" && !is_under_dialog() {
            event.prevent_default();
            return is_finder_open.set(true);
        }
        // Dialogs and the browser have keys of their own.
        if is_command || key.alt_key() || event.default_prevented() || is_under_dialog() {
            return;
        }
        let is_shifted_arrow = key.shift_key() && key.key().starts_with("Arrow");
        let name = if is_shifted_arrow { format!("Shift+{}", key.key()) } else { key.key() };
        if let Some(action) = action(&name, focus_now()) {
            event.prevent_default();
            act(store, zone, is_help_open, action);
        }
    });
}

fn act(store: Store, zone: Zone, is_help_open: RwSignal<bool>, action: ShortcutAction) {
    match action {
        ShortcutAction::TogglePlaying => store.toggle_playing(),
        ShortcutAction::StepForward => store.step(true),
        ShortcutAction::StepBack => store.step(false),
        ShortcutAction::ToStart => {
            store.is_playing.set(false);
            store.seek(0);
        }
        ShortcutAction::ToEnd => store.to_end(),
        ShortcutAction::Follow => store.follow(),
        ShortcutAction::Faster | ShortcutAction::Slower => {
            let pace = store.pace_from(store.playhead.get_untracked());
            store.travel().pace.set(Some(other_pace(pace, action == ShortcutAction::Faster)));
        }
        ShortcutAction::NextMarker => store.to_marker(true),
        ShortcutAction::PreviousMarker => store.to_marker(false),
        ShortcutAction::NextChange => store.find_change(true),
        ShortcutAction::PreviousChange => store.find_change(false),
        ShortcutAction::SecondForward => store.step_second(true),
        ShortcutAction::SecondBack => store.step_second(false),
        ShortcutAction::Bookmark => store.toggle_bookmark(),
        ShortcutAction::Breakpoint => store.begin_breakpoint(),
        ShortcutAction::Why => store.show_why(),
        ShortcutAction::ZoomIn => store.zoom(CLOSER),
        ShortcutAction::ZoomOut => store.zoom(1.0 / CLOSER),
        ShortcutAction::Fit => store.change_viewport(ViewportChange::Fit),
        ShortcutAction::PanBack => store.change_viewport(ViewportChange::Pan(-PANNED)),
        ShortcutAction::PanForward => store.change_viewport(ViewportChange::Pan(PANNED)),
        ShortcutAction::NextAxis => store.route.update(|route| route.axis = route.axis.next()),
        ShortcutAction::NextZone => zone.turn(),
        ShortcutAction::ToggleLoop => store.toggle_loop(),
        ShortcutAction::MarkA => store.mark(Mark::A),
        ShortcutAction::MarkB => store.mark(Mark::B),
        ShortcutAction::ToggleDiff => store.toggle_diff(),
        ShortcutAction::ToFilter => focus("page-filter"),
        ShortcutAction::Close => store.close(),
        ShortcutAction::Help => is_help_open.set(true),
    }
}

fn focus_now() -> Focus {
    let Some(element) = document().active_element() else { return Focus::Page };
    let takes_text = element
        .matches("textarea, everview-editor, select, input:not([type=checkbox])")
        .unwrap_or(false);
    let is_control = element.matches("button, a[href], summary, input").unwrap_or(false);
    match () {
        () if takes_text => Focus::Text,
        () if is_grid(&element) || is_scrolled(&element) => Focus::Grid,
        () if is_control => Focus::Control,
        () => Focus::Page,
    }
}

/// Returns true if the arrow keys scroll an element.
fn is_scrolled(element: &Element) -> bool {
    element.matches("[role=region]").unwrap_or(false)
}

fn is_under_dialog() -> bool {
    document().query_selector("dialog[open]").is_ok_and(|dialog| dialog.is_some())
}
