//! The page's end of the connection to the worker.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::{Rc, Weak};

use everview_driver::{PageChange, PageWatch};
use everview_protocol::board::{TileAnswer, TileQuestion};
use everview_protocol::session::{Asked, Reply, Request, Update, WorkerMessage};
use gloo::events::EventListener;
use js_sys::{Array, JsString};
use wasm_bindgen::prelude::*;
use web_sys::{ErrorEvent, File, Worker, WorkerOptions, WorkerType};

use crate::dom::{keep_page, worker_script};
use crate::message::{ToPage, ToWorker, pack, unpack};
use crate::model::inspected::PageReport;
use crate::replay::{ReplayReply, ReplayRequest};

type PendingRequests<R> = BTreeMap<u32, Box<dyn FnOnce(R)>>;

pub(crate) type ResponseHandler = Box<dyn FnOnce(TileAnswer)>;

/// A request that the worker answers with one reply.
pub(crate) trait WorkerRequest: 'static {
    type Reply: 'static;

    fn send(self, backend: &Backend, on_reply: Box<dyn FnOnce(Self::Reply)>);
}

impl WorkerRequest for Request {
    type Reply = Reply;

    fn send(self, backend: &Backend, on_reply: Box<dyn FnOnce(Reply)>) {
        backend.ask(self, &[], on_reply);
    }
}

impl WorkerRequest for ReplayRequest {
    type Reply = ReplayReply;

    fn send(self, backend: &Backend, on_reply: Box<dyn FnOnce(ReplayReply)>) {
        let id = backend.next_id();
        backend.waiting_replay.borrow_mut().insert(id, on_reply);
        backend.post(&ToWorker::Replay(id, self), &JsValue::NULL);
    }
}

/// A worker, and the requests that it has not answered yet.
pub(crate) struct Backend {
    worker: Worker,
    asked: Cell<u32>,
    /// True if files are not sorted by time.
    pub(crate) keeps_order: Cell<bool>,
    waiting: RefCell<PendingRequests<Reply>>,
    waiting_replay: RefCell<PendingRequests<ReplayReply>>,
    /// The worker answers questions about tiles in their order.
    waiting_tiles: RefCell<VecDeque<ResponseHandler>>,
    /// The messages that wait until the worker listens; `None` once it does.
    unsent: RefCell<Option<Vec<JsValue>>>,
    listeners: RefCell<Vec<EventListener>>,
    on_report: Box<dyn Fn(PageReport)>,
    _page: PageWatch,
}

impl Backend {
    /// Starts the worker. `react` is called with each of its updates, and `on_report` with its
    /// reports about an inspected page.
    ///
    /// # Errors
    ///
    /// Returns the browser's error if it cannot start a worker.
    pub(crate) fn start(
        react: impl Fn(Update) + 'static,
        on_report: impl Fn(PageReport) + 'static,
    ) -> Result<Rc<Self>, JsValue> {
        let options = WorkerOptions::new();
        options.set_type(WorkerType::Module);
        let worker = Worker::new_with_options(&worker_script(), &options)?;
        let backend = Rc::new_cyclic(|backend| Self {
            worker,
            asked: Cell::new(0),
            keeps_order: Cell::new(false),
            waiting: RefCell::default(),
            waiting_replay: RefCell::default(),
            waiting_tiles: RefCell::default(),
            unsent: RefCell::new(Some(Vec::new())),
            listeners: RefCell::default(),
            on_report: Box::new(on_report),
            _page: watch_page(Weak::clone(backend)),
        });
        listen(&backend, Rc::new(react));
        Ok(backend)
    }

    /// Sends a request with the files that it opens, and calls `on_reply` with its reply.
    pub(crate) fn ask(&self, request: Request, files: &[File], on_reply: Box<dyn FnOnce(Reply)>) {
        let asked = self.await_reply(request, on_reply);
        let message = ToWorker::Request { asked, keeps_order: self.keeps_order.get() };
        self.post(&message, &files.iter().collect::<Array>());
    }

    /// Tries a request that confirms a mapping, and calls `on_reply` with the first events.
    pub(crate) fn dry_run(&self, request: Request, on_reply: Box<dyn FnOnce(Reply)>) {
        self.post(&ToWorker::DryRun(self.await_reply(request, on_reply)), &JsValue::NULL);
    }

    pub(crate) fn ask_tiles(&self, question: &TileQuestion, on_reply: ResponseHandler) {
        self.waiting_tiles.borrow_mut().push_back(on_reply);
        self.post(&ToWorker::Tiles, &serde_wasm_bindgen::to_value(question).unwrap_or_default());
    }

    /// Passes on a message of the inspected page at an origin.
    pub(crate) fn forward(&self, origin: &str, message: &JsString) {
        self.post(&ToWorker::Inspected { origin: origin.into() }, message);
    }

    fn next_id(&self) -> u32 {
        self.asked.update(|id| id + 1);
        self.asked.get()
    }

    fn await_reply(&self, request: Request, on_reply: Box<dyn FnOnce(Reply)>) -> Asked {
        let id = self.next_id();
        self.waiting.borrow_mut().insert(id, on_reply);
        Asked { id, request }
    }

    fn post(&self, message: &ToWorker, attachment: &JsValue) {
        let message = pack(message, attachment);
        match &mut *self.unsent.borrow_mut() {
            Some(unsent) => unsent.push(message),
            // This fails only for data that cannot be copied, which messages never contain.
            None => drop(self.worker.post_message(&message)),
        }
    }

    fn receive(&self, incoming: ToPage, attachment: JsValue, react: &dyn Fn(Update)) {
        match incoming {
            ToPage::Session(WorkerMessage::Reply { id, reply }) => settle(&self.waiting, id, reply),
            ToPage::Session(WorkerMessage::Update(Update::Ready)) => {
                for message in self.unsent.take().into_iter().flatten() {
                    drop(self.worker.post_message(&message));
                }
                // Any sooner, and the files that are on their way would be downloaded a second time.
                keep_page();
            }
            ToPage::Session(WorkerMessage::Update(update)) => react(update),
            ToPage::Replay(id, reply) => settle(&self.waiting_replay, id, reply),
            ToPage::Tiles => {
                let Some(on_reply) = self.waiting_tiles.borrow_mut().pop_front() else { return };
                let found = serde_wasm_bindgen::from_value(attachment);
                on_reply(found.unwrap_or_else(|error| TileAnswer::Problem(error.to_string())));
            }
            ToPage::Inspected(report) => (self.on_report)(report),
        }
    }
}

/// Passes a reply to its callback, which may send further requests.
fn settle<R>(waiting: &RefCell<PendingRequests<R>>, id: u32, reply: R) {
    let on_reply = waiting.borrow_mut().remove(&id);
    if let Some(on_reply) = on_reply {
        on_reply(reply);
    }
}

/// Passes the page's changes on to the worker, which has the connections.
fn watch_page(backend: Weak<Backend>) -> PageWatch {
    PageWatch::new(move |change| {
        let Some(backend) = backend.upgrade() else { return };
        match change {
            PageChange::Leave => backend.post(&ToWorker::Running(false), &JsValue::NULL),
            PageChange::Return => backend.post(&ToWorker::Running(true), &JsValue::NULL),
            _ => backend.ask(Request::Wake, &[], Box::new(drop)),
        }
    })
}

fn listen(backend: &Rc<Backend>, react: Rc<dyn Fn(Update)>) {
    let receiver = Rc::downgrade(backend);
    let reaction = Rc::clone(&react);
    let message = EventListener::new(&backend.worker, "message", move |event| {
        if let (Some(backend), Some((message, attachment))) = (receiver.upgrade(), unpack(event)) {
            backend.receive(message, attachment, &*reaction);
        }
    });
    let error = EventListener::new(&backend.worker, "error", move |event| {
        let message = event.dyn_ref::<ErrorEvent>().map(ErrorEvent::message).unwrap_or_default();
        let message =
            if message.is_empty() { "its script could not be loaded".into() } else { message };
        react(Update::Crashed { message });
    });
    backend.listeners.borrow_mut().extend([message, error]);
}
