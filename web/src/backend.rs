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
use crate::message::{PageNews, ToPage, ToWorker, pack, unpack};

type ReplyHandler = Box<dyn FnOnce(Reply)>;

pub(crate) type ResponseHandler = Box<dyn FnOnce(TileAnswer)>;

/// A worker, and the requests that it has not answered yet.
pub(crate) struct Backend {
    worker: Worker,
    asked: Cell<u32>,
    waiting: RefCell<BTreeMap<u32, ReplyHandler>>,
    /// The worker answers questions about tiles in their order.
    waiting_tiles: RefCell<VecDeque<ResponseHandler>>,
    /// The messages that wait until the worker listens; `None` once it does.
    unsent: RefCell<Option<Vec<JsValue>>>,
    listeners: RefCell<Vec<EventListener>>,
    on_report: Box<dyn Fn(PageNews)>,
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
        on_report: impl Fn(PageNews) + 'static,
    ) -> Result<Rc<Self>, JsValue> {
        let options = WorkerOptions::new();
        options.set_type(WorkerType::Module);
        let worker = Worker::new_with_options(&worker_script(), &options)?;
        let backend = Rc::new_cyclic(|backend| Self {
            worker,
            asked: Cell::new(0),
            waiting: RefCell::default(),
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
    pub(crate) fn ask(&self, request: Request, files: &[File], on_reply: ReplyHandler) {
        self.asked.update(|id| id + 1);
        let id = self.asked.get();
        self.waiting.borrow_mut().insert(id, on_reply);
        self.post(&ToWorker::Request(Asked { id, request }), &files.iter().collect::<Array>());
    }

    pub(crate) fn ask_tiles(&self, question: &TileQuestion, on_reply: ResponseHandler) {
        self.waiting_tiles.borrow_mut().push_back(on_reply);
        self.post(&ToWorker::Tiles, &serde_wasm_bindgen::to_value(question).unwrap_or_default());
    }

    /// Passes on a message of the inspected page at an origin.
    pub(crate) fn forward(&self, origin: &str, message: &JsString) {
        self.post(&ToWorker::Inspected { origin: origin.into() }, message);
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
            ToPage::Session(WorkerMessage::Reply { id, reply }) => {
                // The callback may send further requests.
                let on_reply = self.waiting.borrow_mut().remove(&id);
                if let Some(on_reply) = on_reply {
                    on_reply(reply);
                }
            }
            ToPage::Session(WorkerMessage::Update(Update::Ready)) => {
                for message in self.unsent.take().into_iter().flatten() {
                    drop(self.worker.post_message(&message));
                }
                // Any sooner, and the files that are on their way would be downloaded a second time.
                keep_page();
            }
            ToPage::Session(WorkerMessage::Update(update)) => react(update),
            ToPage::Tiles => {
                let Some(on_reply) = self.waiting_tiles.borrow_mut().pop_front() else { return };
                let found = serde_wasm_bindgen::from_value(attachment);
                on_reply(found.unwrap_or_else(|error| TileAnswer::Problem(error.to_string())));
            }
            ToPage::Inspected(report) => (self.on_report)(report),
        }
    }
}

/// Passes the page's changes on to the worker, which has the connections.
fn watch_page(backend: Weak<Backend>) -> PageWatch {
    PageWatch::new(move |change| {
        let Some(backend) = backend.upgrade() else { return };
        let request = match change {
            PageChange::Leave => Request::Running(false),
            PageChange::Return => Request::Running(true),
            _ => Request::Wake,
        };
        backend.ask(request, &[], Box::new(drop));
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
        let message = event.dyn_ref::<ErrorEvent>().map_or_default(ErrorEvent::message);
        let message =
            if message.is_empty() { "its script could not be loaded".into() } else { message };
        react(Update::Crashed { message });
    });
    backend.listeners.borrow_mut().extend([message, error]);
}
