//! Dispatches the messages of the page.

use std::rc::Rc;

use everview_protocol::board::TileAnswer;
use everview_protocol::session::Asked;
use everview_sync::devtools::MAX_MESSAGE_BYTES;
use wasm_bindgen::{JsCast, JsValue};

use super::{Shell, do_jobs, end_of_slice, flush, with, work};
use crate::message::{PageNews, ToPage, ToWorker};

/// Answers a message of the page.
pub(super) fn receive(shell: &Rc<Shell>, message: ToWorker, attachment: JsValue) {
    match message {
        ToWorker::Request(Asked { id, request }) => {
            let files = attachment.unchecked_into::<js_sys::Array>();
            shell.posted.replace(files.iter().map(JsCast::unchecked_into).collect());
            with(shell, |session| session.handle(id, request));
            do_jobs(shell);
            flush(shell);
            ask_page(shell);
            work(shell);
        }
        ToWorker::Tiles => {
            let answer = match serde_wasm_bindgen::from_value(attachment) {
                Ok(question) => shell.session.borrow_mut().tiles(&question, &mut end_of_slice()),
                Err(error) => TileAnswer::Problem(error.to_string()),
            };
            let answer = serde_wasm_bindgen::to_value(&answer).unwrap_or_default();
            shell.port.send_with(&ToPage::Tiles, &answer);
        }
        ToWorker::Inspected { origin } => {
            receive_from_page(shell, &origin, attachment.unchecked_ref());
        }
    }
}

/// Applies a message of an inspected page. Its report follows the updates, as a reply does.
fn receive_from_page(shell: &Rc<Shell>, origin: &str, message: &js_sys::JsString) {
    // A message that is too long is not even copied into this program's memory.
    let length = message.length() as usize;
    let text = if length <= MAX_MESSAGE_BYTES { Ok(String::from(message)) } else { Err(length) };
    let report = shell.session.borrow_mut().receive_from_page(origin, text);
    flush(shell);
    if let Some(report) = report {
        shell.port.send(ToPage::Inspected(PageNews::Report(report)));
    }
    ask_page(shell);
    work(shell);
}

/// Asks an inspected page for the position that the user has chosen, if it shows another.
fn ask_page(shell: &Shell) {
    let seek = shell.session.borrow_mut().take_page_seek();
    if let Some(seek) = seek {
        shell.port.send(ToPage::Inspected(PageNews::Seek(seek)));
    }
}
