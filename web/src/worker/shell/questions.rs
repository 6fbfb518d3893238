//! A file that waits until the user has said how to read it.

use std::rc::Rc;

use everview_protocol::session::{ChosenMapping, Reply, Update, WorkerMessage};
use wasm_bindgen_futures::spawn_local;

use super::{OpenTask, Shell, fail, read};
use crate::worker::opening::OpeningStep;

/// Sends a question about a file, which waits for the answer.
pub(super) fn ask(shell: &Shell, task: OpenTask, question: Update) {
    *shell.arriving.borrow_mut() = None;
    shell.port.send(WorkerMessage::Update(question));
    *shell.waiting.borrow_mut() = Some(task);
}

/// Reads on in the waiting file with the encoding of a label.
pub(in crate::worker) fn choose_encoding(shell: &Rc<Shell>, label: String) {
    let Some(task) = shell.waiting.take() else { return };
    task.opening.borrow_mut().choose_encoding(label);
    spawn_local(read(Rc::clone(shell), task));
}

/// Reads the waiting file with a mapping that the user confirmed.
pub(in crate::worker) fn confirm(shell: &Rc<Shell>, chosen: &ChosenMapping) {
    let Some(task) = shell.waiting.take() else { return };
    let confirmed = task.opening.borrow_mut().confirm(&chosen.mapping, chosen.times.as_deref());
    match confirmed {
        Ok(OpeningStep::Asks(question)) => ask(shell, task, Update::Mapping(*question)),
        Ok(OpeningStep::Unreadable(question, problem)) => {
            shell.port.send(WorkerMessage::Update(Update::Notice(problem)));
            ask(shell, task, Update::Mapping(*question));
        }
        Ok(_) => spawn_local(read(Rc::clone(shell), task)),
        Err(error) => fail(shell, task.opening.borrow().name(), &error),
    }
}

/// Replies with the first events that the waiting file would have with a mapping.
pub(in crate::worker) fn preview(shell: &Shell, id: u32, chosen: &ChosenMapping) {
    let times = chosen.times.as_ref().and_then(|times| times.parse().ok());
    let reply = shell.waiting.borrow().as_ref().map_or(Reply::Done, |task| {
        let events = task.opening.borrow().preview(&chosen.mapping, times);
        events.map_or_else(Reply::Invalid, Reply::Events)
    });
    shell.port.send(WorkerMessage::Reply { id, reply });
}
