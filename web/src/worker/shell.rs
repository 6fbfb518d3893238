//! The worker's connection to the browser: messages, time, files and the network.
//!
//! After each request and each tick of its timer, the shell runs the jobs that the session has
//! queued, sends its messages, and continues its long work in time slices.
//!
//! Opening a source is asynchronous, so each attempt has a number. The current number grows when
//! another attempt begins or the user cancels, which makes the earlier attempt obsolete.

mod cipher;
mod database;
mod inquiry;
mod links;
mod port;
mod questions;
mod receive;
mod record_store;
mod server;
mod spill_file;
mod stream;
mod workspace_store;
mod workspaces;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::error::Error;
use std::rc::Rc;

use everview_core::{Capsule, CapsuleError};
use everview_protocol::session::{Keeping, OpeningState, Source, Update, Warning, WorkerMessage};
use gloo::timers::callback::Interval;
use gloo::timers::future::TimeoutFuture;
use wasm_bindgen_futures::spawn_local;
use web_sys::{Blob, File};

use super::capsule::uncapsule;
use super::example::{EXAMPLE, example, example_views};
use super::opening::{FileOpener, OpenedLog, OpeningStep};
use super::saved_session::{self, ReopenError};
use super::session::Session;
use super::workspace::Workspace;
use port::Port;
use questions::ask;
pub(super) use questions::{choose_encoding, confirm, preview};
use record_store::RecordStoreError;
use server::Connection;
use stream::{ByteStream, StreamError};

pub(super) use server::{connect, dispatch, note_page, restore, wake};
pub(super) use workspaces::{answer_misfit, delete_workspace, forget, list_workspaces};

/// The time after which longer work is interrupted for messages, in milliseconds.
const SLICE: f64 = 20.0;

/// The time between two steps of the simulated cluster, and between two reports on a file that is
/// being opened.
const TICK_MS: u32 = 100;

/// The maximum number of bytes that a capsule unpacks to.
const MAX_CAPSULE_BYTES: u64 = 64 << 20;

/// The usual reason to ask for the file that a link names.
const NOT_KEPT: &str = "this browser does not have its events";

/// The state of the worker.
pub(super) struct Shell {
    port: Port,
    session: RefCell<Session>,
    /// The files that came with the last message.
    posted: RefCell<VecDeque<File>>,
    /// True if files are sorted by time.
    pub(super) sorts_files: RefCell<bool>,
    /// True if the next file asks for its mapping even if its workspace has one.
    pub(super) asks_mapping: Cell<bool>,
    /// The number of the current opening. It grows when another begins, or when it is cancelled.
    opening: RefCell<u32>,
    /// The file that is being read.
    arriving: RefCell<Option<OpenTask>>,
    /// The file that waits for its mapping.
    waiting: RefCell<Option<OpenTask>>,
    /// The file that waits because its workspace does not fit.
    unfitting: RefCell<Option<OpenedLog>>,
    /// The connections to the server that is followed, and to one that is being opened.
    connections: RefCell<Vec<Rc<Connection>>>,
    is_working: RefCell<bool>,
    /// True while events are written to the cache.
    is_keeping: RefCell<bool>,
    /// True while a workspace is written.
    is_saving: RefCell<bool>,
    last_tick: RefCell<f64>,
}

/// A file that is being opened, and the source of its bytes.
#[derive(Clone)]
struct OpenTask {
    number: u32,
    opening: Rc<RefCell<FileOpener>>,
    bytes: ByteStream,
    /// The files that are read into the same log after this one.
    later: VecDeque<File>,
}

/// Starts the worker, which answers the page from now on.
pub(crate) fn start() {
    let port = Port::of_this_worker();
    report_panics();
    let shell = Rc::new(Shell {
        port: port.clone(),
        session: RefCell::new(Session::new(|| Box::new(end_of_slice()))),
        posted: RefCell::default(),
        sorts_files: RefCell::new(true),
        asks_mapping: Cell::new(false),
        opening: RefCell::new(0),
        arriving: RefCell::new(None),
        waiting: RefCell::new(None),
        unfitting: RefCell::new(None),
        connections: RefCell::default(),
        is_working: RefCell::new(false),
        is_keeping: RefCell::new(false),
        is_saving: RefCell::new(false),
        last_tick: RefCell::new(js_sys::Date::now()),
    });
    let receiver = Rc::clone(&shell);
    port.listen(move |message, attachment| receive::receive(&receiver, message, attachment));
    let clock = Rc::clone(&shell);
    Interval::new(TICK_MS, move || tick(&clock)).forget();
    port.send(WorkerMessage::Update(Update::Ready));
    spawn_local(async move {
        // Without a file to spill to, everything stays in memory.
        if let Ok(storage) = spill_file::open().await {
            with(&shell, |session| session.spill_to(storage));
        }
    });
}

fn do_jobs(shell: &Rc<Shell>) {
    let jobs = shell.session.borrow_mut().take_jobs();
    for job in jobs {
        job(shell);
    }
    inquiry::send(shell);
}

fn with(shell: &Shell, act: impl FnOnce(&mut Session)) {
    act(&mut shell.session.borrow_mut());
}

fn flush(shell: &Shell) {
    with(shell, |session| {
        session.drain().into_iter().for_each(|message| shell.port.send(message));
    });
}

/// Advances the simulated cluster and the connection to a server, and sends the progress of
/// reading.
fn tick(shell: &Rc<Shell>) {
    let now = js_sys::Date::now();
    let elapsed = now - shell.last_tick.replace(now);
    #[expect(clippy::cast_possible_truncation, reason = "the time between two ticks fits")]
    with(shell, |session| session.advance(elapsed as i64));
    server::tick(shell);
    do_jobs(shell);
    send_progress(shell);
    flush(shell);
    work(shell);
}

/// Sends the progress of the file that is being read.
fn send_progress(shell: &Shell) {
    if let Some(OpenTask { opening, .. }) = &*shell.arriving.borrow() {
        let session = shell.session.borrow();
        let state = session.progress(&opening.borrow(), js_sys::Date::now());
        shell.port.send(WorkerMessage::Update(Update::Opening(Some(state))));
    }
}

fn end_of_slice() -> impl FnMut() -> bool {
    let begun = js_sys::Date::now();
    move || SLICE < js_sys::Date::now() - begun
}

/// Does the session's longer work in time slices, so that messages are answered in between.
fn work(shell: &Rc<Shell>) {
    workspaces::save(shell);
    if shell.is_working.replace(true) {
        return;
    }
    let shell = Rc::clone(shell);
    spawn_local(async move {
        loop {
            let is_busy = shell.session.borrow_mut().work(&mut end_of_slice());
            flush(&shell);
            if !is_busy {
                break;
            }
            TimeoutFuture::new(0).await;
        }
        shell.is_working.replace(false);
        keep(&shell);
    });
}

/// Caches the open events in the browser until nothing of them is left to write.
fn keep(shell: &Rc<Shell>) {
    if shell.is_keeping.replace(true) {
        return;
    }
    let shell = Rc::clone(shell);
    spawn_local(async move {
        loop {
            let outdated = shell.session.borrow_mut().outdated_log();
            if let Some(name) = outdated {
                // A browser that refuses this keeps no files either.
                let _ = record_store::forget(&name).await;
                continue;
            }
            let parts = shell.session.borrow_mut().take_unsaved();
            let Some(parts) = parts else { break };
            let keeping = match record_store::keep(&parts).await {
                Ok(()) => Keeping::Kept,
                Err(RecordStoreError::Unknown) if parts.is_renewal => Keeping::Deleted,
                Err(error) => Keeping::Failed { reason: error.to_string() },
            };
            with(&shell, |session| session.note_keeping(&parts.name, keeping));
            flush(&shell);
        }
        shell.is_keeping.replace(false);
    });
}

/// Opens a session that the browser keeps.
pub(super) fn reopen(shell: &Rc<Shell>, name: String) {
    if saved_session::is_log(&name) {
        return connect(shell, name, Vec::new());
    }
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let number = begin(&shell);
        let state = OpeningState { name: name.clone(), ..OpeningState::default() };
        shell.port.send(WorkerMessage::Update(Update::Opening(Some(state))));
        let linked = shell.session.borrow().linked_setup().cloned();
        if let Some(setup) = linked {
            return links::reopen(&shell, number, &name, &setup).await;
        }
        let workspace = workspaces::read(&saved_session::source_named(name.clone())).await;
        match record_store::read(&name).await {
            _ if *shell.opening.borrow() != number => {}
            Err(RecordStoreError::Unknown) if name == EXAMPLE => open_example(&shell),
            Err(RecordStoreError::Unknown) if workspace.is_some() => {
                ask_for_file(&shell, &name, "this browser has its workspace, but not its events");
            }
            Err(RecordStoreError::Unknown) => ask_for_file(&shell, &name, NOT_KEPT),
            Ok((about, events)) => match saved_session::reopen(&about, &events, workspace) {
                Ok(opened) => place(&shell, opened),
                Err(error) => fail(&shell, &name, &error),
            },
            Err(error) => fail(&shell, &name, &error),
        }
    });
}

/// Opens a capsule. If its events are not in it, those of a kept session with its name are used.
/// `file` is the name for error messages.
pub(super) fn open_capsule(shell: &Rc<Shell>, file: &str, bytes: Vec<u8>) {
    let shell = Rc::clone(shell);
    let file = file.to_owned();
    spawn_local(async move {
        let number = begin(&shell);
        let capsule = match Capsule::from_bytes(&bytes, MAX_CAPSULE_BYTES) {
            Ok(mut capsule) => match capsule.events.take() {
                Some(events) => Ok((capsule, events)),
                None => match record_store::read(&capsule.name).await {
                    Ok((_, events)) => Ok((capsule, events)),
                    Err(_) => Err(CapsuleReason::Elsewhere { name: capsule.name }),
                },
            },
            Err(error) => Err(CapsuleReason::Read(error)),
        };
        if *shell.opening.borrow() != number {
            return;
        }
        let opened = capsule.and_then(|(capsule, events)| Ok(uncapsule(capsule, &events)?));
        match opened {
            Ok((mut opened, opened_capsule)) => {
                // The work on an earlier capsule of this name stays apart.
                let Source::File { name, .. } = opened.source.clone() else { return };
                let is_same = |stored: &Workspace| stored.has_same_work(&opened.workspace);
                opened.source = workspaces::free_name(&name, &is_same).await;
                if *shell.opening.borrow() != number {
                    return;
                }
                place(&shell, opened);
                shell.port.send(WorkerMessage::Update(Update::Capsule(opened_capsule)));
            }
            Err(error) => fail(&shell, &file, &error),
        }
    });
}

/// The reason why a capsule cannot be opened.
#[derive(Debug, thiserror::Error)]
enum CapsuleReason {
    /// It cannot be read.
    #[error(transparent)]
    Read(CapsuleError),
    /// The browser does not have its events.
    #[error(
        "its events are not in it, but in {name}: open that first, so that this browser has them"
    )]
    Elsewhere {
        /// The name of the session with the events.
        name: String,
    },
    /// It cannot be replayed.
    #[error(transparent)]
    Replay(#[from] ReopenError),
}

/// Shows a log that was opened.
fn place(shell: &Rc<Shell>, opened: OpenedLog) {
    with(shell, |session| session.open(opened));
    flush(shell);
    work(shell);
}

/// Cancels the file that is being opened.
pub(super) fn give_up(shell: &Shell) {
    *shell.opening.borrow_mut() += 1;
    shell.unfitting.replace(None);
    // Cancelling ends the wait for more bytes.
    let given_up = [shell.waiting.take(), shell.arriving.take()];
    given_up.iter().flatten().for_each(|task| task.bytes.cancel());
    end_arriving(shell);
    shell.port.send(WorkerMessage::Update(Update::Opening(None)));
}

/// Cancels the file that is being opened, and returns the number of the next opening.
fn begin(shell: &Shell) -> u32 {
    give_up(shell);
    *shell.opening.borrow()
}

fn end_arriving(shell: &Shell) {
    *shell.arriving.borrow_mut() = None;
    with(shell, Session::end_arriving);
}

/// Opens the files that came with the last message as one log.
pub(super) fn open_file(shell: &Rc<Shell>, name: String) {
    let mut later = shell.posted.take();
    let total = later.iter().map(|file| size(file)).sum();
    let Some(first) = later.pop_front() else { return };
    let opening = FileOpener::new(name, None, Some(total), js_sys::Date::now());
    let opening = if later.is_empty() { opening } else { opening.of_several(first.name()) };
    open_blob(shell, opening, &first, later);
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole number")]
fn size(file: &Blob) -> u64 {
    file.size() as u64
}

/// Opens a file of made-up orders.
pub(super) fn open_example(shell: &Rc<Shell>) {
    let parts = js_sys::Array::of1(&example().into());
    match web_sys::Blob::new_with_str_sequence(&parts) {
        Ok(file) => {
            let total = Some(size(&file));
            let opening = FileOpener::new(EXAMPLE.to_owned(), None, total, js_sys::Date::now());
            open_blob(shell, opening.with_views(example_views()), &file, VecDeque::new());
        }
        Err(error) => fail(shell, EXAMPLE, &StreamError::from(error)),
    }
}

fn open_blob(shell: &Rc<Shell>, opening: FileOpener, file: &Blob, later: VecDeque<File>) {
    let number = begin(shell);
    match ByteStream::of_blob(file) {
        Ok(bytes) => {
            let opening = Rc::new(RefCell::new(opening));
            spawn_local(read(Rc::clone(shell), OpenTask { number, opening, bytes, later }));
        }
        Err(error) => fail(shell, opening.name(), &error),
    }
}

/// Opens the file at a URL.
pub(super) fn open_url(shell: &Rc<Shell>, url: String) {
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let number = begin(&shell);
        let path = url.split(['?', '#']).next().unwrap_or(&url);
        let name = path.rsplit('/').next().filter(|name| !name.is_empty()).unwrap_or(&url);
        let opening =
            FileOpener::new(name.to_owned(), Some(url.clone()), None, js_sys::Date::now());
        let state = opening.state(js_sys::Date::now(), None);
        shell.port.send(WorkerMessage::Update(Update::Opening(Some(state))));
        match ByteStream::of_url(&url).await {
            _ if *shell.opening.borrow() != number => {}
            Ok(bytes) => {
                let opening = Rc::new(RefCell::new(opening));
                read(shell, OpenTask { number, opening, bytes, later: VecDeque::new() }).await;
            }
            Err(error) => fail(&shell, opening.name(), &error),
        }
    });
}

/// Shows the events that were read so far. The rest is added to them.
pub(super) fn show_opening(shell: &Shell) {
    let shown = shell.arriving.borrow().as_ref().and_then(|it| it.opening.borrow_mut().show());
    if let Some(opened) = shown {
        with(shell, |session| session.open_early(opened));
        send_progress(shell);
    }
}

/// Reads a file to its end, or until the user has to confirm its mapping.
async fn read(shell: Rc<Shell>, mut task: OpenTask) {
    *shell.arriving.borrow_mut() = Some(task.clone());
    let linked = shell.session.borrow().linked_setup().cloned();
    if let Some(setup) = linked.filter(|_| !task.opening.borrow().has_workspace()) {
        links::prepare(&task.opening, &setup).await;
    }
    if !task.opening.borrow().has_workspace() {
        let source = task.opening.borrow().source();
        let workspace = workspaces::read(&source).await.unwrap_or_default();
        task.opening.borrow_mut().use_workspace(workspace);
        if shell.asks_mapping.take() {
            task.opening.borrow_mut().ask_for_mapping();
        }
    }
    let mut slice = js_sys::Date::now();
    loop {
        if SLICE <= js_sys::Date::now() - slice {
            TimeoutFuture::new(0).await;
            slice = js_sys::Date::now();
        }
        if *shell.opening.borrow() != task.number {
            return;
        }
        let step = shell.session.borrow_mut().read_on(&mut task.opening.borrow_mut());
        match step {
            Ok(OpeningStep::Again) => {}
            Ok(OpeningStep::Hungry) => match task.bytes.next().await {
                _ if *shell.opening.borrow() != task.number => return,
                Ok(Some(bytes)) => task.opening.borrow_mut().feed(&bytes),
                Ok(None) => task.opening.borrow_mut().end(),
                Err(error) => return fail_reading(&shell, &task, &error),
            },
            Ok(OpeningStep::Asks(question)) => {
                return ask(&shell, task, Update::Mapping(*question));
            }
            Ok(OpeningStep::AsksEncoding(question)) => {
                return ask(&shell, task, Update::Encoding(question));
            }
            Ok(OpeningStep::Unreadable(question, problem)) => {
                shell.port.send(WorkerMessage::Update(Update::Notice(problem)));
                return ask(&shell, task, Update::Mapping(*question));
            }
            Ok(OpeningStep::Done) => {
                let Some(file) = task.later.pop_front() else {
                    return finish(&shell, &task.opening);
                };
                task.opening.borrow_mut().next_file(file.name());
                match ByteStream::of_blob(&file) {
                    // A file that was left out has not been read to its end.
                    Ok(bytes) => std::mem::replace(&mut task.bytes, bytes).cancel(),
                    Err(error) => return fail_reading(&shell, &task, &error),
                }
                *shell.arriving.borrow_mut() = Some(task.clone());
            }
            Err(error) => {
                task.bytes.cancel();
                return fail_reading(&shell, &task, &error);
            }
        }
    }
}

/// Shows a file that was read to its end, unless it is shown already.
fn finish(shell: &Rc<Shell>, opening: &RefCell<FileOpener>) {
    let name = opening.borrow().log_name().to_owned();
    let capsule = opening.borrow_mut().capsule();
    if let Some(bytes) = capsule {
        return open_capsule(shell, &name, bytes);
    }
    if opening.borrow().is_shown() {
        with(shell, |session| session.finish_arriving(&mut opening.borrow_mut()));
        end_arriving(shell);
        shell.port.send(WorkerMessage::Update(Update::Opening(None)));
        settle_file(shell);
    } else {
        end_arriving(shell);
        let opened = opening.borrow_mut().finish();
        match opened {
            Ok(opened) => workspaces::show_if_fitting(shell, opened, name),
            Err(error) => return fail(shell, &name, &error),
        }
    }
    if let Some(losses) = opening.borrow().losses() {
        let warning = Warning { word: "opened in part".into(), text: losses };
        shell.port.send(WorkerMessage::Update(Update::Warning(warning)));
    }
}

fn show_file(shell: &Rc<Shell>, opened: OpenedLog) {
    with(shell, |session| session.open(opened));
    settle_file(shell);
}

/// Sorts the open file, which was read to its end, and finds its bookmarks.
fn settle_file(shell: &Rc<Shell>) {
    let sorts_linked = shell.session.borrow().linked_setup().map(|setup| !setup.keeps_order);
    if sorts_linked.unwrap_or(*shell.sorts_files.borrow()) {
        with(shell, Session::sort_file);
    }
    with(shell, Session::note_file_events);
    flush(shell);
    work(shell);
}

/// Reports that a file cannot be read to its end.
fn fail_reading(shell: &Rc<Shell>, task: &OpenTask, error: &dyn Error) {
    end_arriving(shell);
    let opening = task.opening.borrow();
    send_failure(shell, opening.name(), opening.is_shown(), error);
    // If the events so far are shown, they stay, and the browser keeps them.
    work(shell);
}

fn fail(shell: &Shell, name: &str, error: &dyn Error) {
    send_failure(shell, name, false, error);
}

fn ask_for_file(shell: &Shell, name: &str, reason: &str) {
    shell.port.send(WorkerMessage::Update(Update::Opening(None)));
    let text = format!("Open the file {name}: {reason}.");
    shell.port.send(WorkerMessage::Update(Update::FileNeeded(text)));
}

fn send_failure(shell: &Shell, name: &str, is_shown: bool, error: &dyn Error) {
    let name = name.to_owned();
    let reason = error.to_string();
    shell.port.send(WorkerMessage::Update(Update::Opening(None)));
    shell.port.send(WorkerMessage::Update(Update::OpeningFailed { name, reason, is_shown }));
}

/// Reports panics to the page, since they end the worker.
fn report_panics() {
    std::panic::set_hook(Box::new(|panic| {
        let message = panic.to_string();
        Port::of_this_worker().send(WorkerMessage::Update(Update::Crashed { message }));
    }));
}
