//! The end of a login: by logging out in any tab, or because the node no longer takes the key.
//!
//! Each tab deletes the events that the browser has cached, and reloads. The node then asks for a key, and
//! leads back to the same place.

use everview_protocol::session::Request;
use gloo::storage::{LocalStorage, Storage as _};
use js_sys::{Math, Reflect};
use leptos::prelude::*;
use wasm_bindgen_futures::spawn_local;

use super::origin::own_server;
use super::{Login, Store};
use crate::dom::on_window;

impl Store {
    /// Deletes the cookie, and ends the login in all tabs.
    pub(crate) fn log_out(self) {
        spawn_local(async move {
            if let Err(error) = self.call("DELETE", "/login", &[], None).await {
                return self.notice.set(Some(format!("You are still logged in: {error}.")));
            }
            // The streams of other tabs are open, and need the cookie no more. Each new value wakes them.
            if let Err(error) = LocalStorage::set(logout_key(), Math::random()) {
                leptos::logging::warn!(
                    "other tabs end their login only at their next request: {error}"
                );
            }
            self.forget_drafts();
            self.end_login();
        });
    }

    /// Ends the login when another tab logs out.
    pub(super) fn watch_logouts(self) {
        on_window("storage", move |event| {
            let is_logout = Reflect::get(event, &"key".into()).is_ok_and(|key| key == logout_key());
            let node = untrack(|| self.server().or_else(|| self.node()));
            if is_logout && node.is_some() && node == own_server() {
                self.forget_drafts();
                self.end_login();
            }
        });
    }

    /// Ends the login if a response of a node says that it no longer knows the user.
    pub(super) fn note_status(self, node: &str, status: u16) {
        // Only the page's own node gets the cookie, and answers a reload with its form. A reloaded page
        // knows no login until the node has taken one, so it cannot reload again and again.
        let is_own = own_server().is_some_and(|own| own == node.trim_end_matches('/'));
        if status == 401 && is_own && self.login.with_untracked(|it| *it != Login::Unknown) {
            self.end_login();
        }
    }

    fn end_login(self) {
        self.login.set(Login::Unknown);
        // The next user of this browser must not find the log.
        let forget =
            Request::Forget { name: self.server().or_else(own_server).unwrap_or_default() };
        self.ask(forget, move |_| {
            self.hide_setup();
            drop(location().reload());
        });
    }
}

/// Returns the key in the browser's storage that a logout writes. An origin may have several nodes.
fn logout_key() -> String {
    format!("everview.logout {}", own_server().unwrap_or_default())
}
