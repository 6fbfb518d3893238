//! The help for the keys.

use leptos::prelude::*;

use crate::component::dialog::Dialog;
use crate::model::shortcut::KEYS;

/// A table of all keys.
#[component]
pub(crate) fn Help(is_open: RwSignal<bool>) -> impl IntoView {
    let rows = || {
        KEYS.iter()
            .filter(|(key, ..)| *key != "F")
            .map(|(key, _, what)| {
                view! {
                    <tr>
                        <th scope="row"><kbd>{key_name(key)}</kbd></th>
                        <td>{*what}</td>
                    </tr>
                }
            })
            .collect_view()
    };
    view! {
        <Dialog title="Keys" is_open on_close=move |()| is_open.set(false)>
            <table class="table help">
                <tbody>{rows}</tbody>
            </table>
        </Dialog>
    }
}

fn key_name(key: &'static str) -> &'static str {
    match key {
        " " => "Space",
        "ArrowRight" => "→",
        "ArrowLeft" => "←",
        "Shift+ArrowRight" => "Shift + →",
        "Shift+ArrowLeft" => "Shift + ←",
        "Escape" => "Esc",
        other => other,
    }
}
