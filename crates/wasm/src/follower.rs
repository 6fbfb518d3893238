//! The client that `live.js` drives.

use std::mem::take;

use everview_core::{Digest, Position, Timestamp};
use everview_sync::client::{
    AnswerHead, BackendCall, BackendInput, CachedTables, Client, ClientInput, ClientOutput,
    CommandStage, EventPage, FeedPace, Identity, Predictions, PushOutcome, Status, Target,
};
use everview_sync::definitions;
use everview_sync::javascript::{Command, Outcome, moment};
use js_sys::{Array, ArrayBuffer, Date, Math, Reflect, Uint8Array};
use wasm_bindgen::prelude::wasm_bindgen;
use wasm_bindgen::{JsCast as _, JsValue};

use crate::argument;
use crate::decider::ANONYMOUS;
use crate::engine::{Engine, exact, number, parse};
use crate::error::{Code, message, with_code};
use crate::values::out;

/// The number of events that one step folds into new views.
const BUILD_STEP_EVENTS: usize = 5_000;

/// Decides what a connection does. Programs have no access to it.
#[wasm_bindgen(skip_typescript)]
#[derive(Debug)]
pub struct Follower {
    client: Client,
    has_views: bool,
    /// The owner of the commands, as it was last set in the engine.
    identity: Identity,
    /// The tickets that are queued, each with the key of its command and the stage after it.
    keys: Vec<(u64, String, CommandStage)>,
    rewinds: u32,
    /// Counts the changes of rows that do not come with an event.
    changes: u32,
    /// True while the views of the server's new definitions are built.
    is_building: bool,
    /// True if predicted commands have left the queue in this step.
    is_unsettled: bool,
    /// The bytes that have arrived since the engine last got events.
    unread: usize,
}

#[wasm_bindgen]
impl Follower {
    /// Sets what is followed. `options` has `hasViews`, `messages`, `start`, and the text of the definitions as `app`.
    /// With `isBackend` it has only `pollMs`, and the address is the name of the backend.
    pub fn begin(&mut self, addresses: Vec<String>, options: &JsValue, now: f64) {
        let option = |name: &str| Reflect::get(options, &name.into()).unwrap_or_default();
        let seed = Math::random().to_bits();
        if option("isBackend").is_truthy() {
            let poll_ms = option("pollMs").as_f64().map(argument::count);
            let poll_ms = poll_ms.map(|it| it.try_into().unwrap_or(u32::MAX));
            self.client = Client::of_backend(&addresses.concat(), poll_ms, seed, moment(now));
            return;
        }
        let mut target = Target::nodes(addresses);
        target.starts_from_snapshot = option("start") == "snapshot";
        target.has_views = option("hasViews").is_truthy();
        target.may_be_other = option("messages").is_truthy();
        target.app = option("app").as_string().map(|text| Digest::of(text.as_bytes()).to_string());
        self.has_views = target.has_views;
        self.client = Client::new(target, seed, moment(now));
    }

    /// Lets a client that has just begun keep, and go on from a kept head and its events if there are some, maybe with
    /// the tables after so many blocks. Returns false if they cannot be used: it has to begin again then.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    pub fn keep(
        &mut self,
        engine: &mut Engine,
        head: Option<String>,
        blocks: &Array,
        tables: Option<Vec<u8>>,
        covered_blocks: usize,
    ) -> bool {
        self.client.keep();
        let Some(head) = head else { return true };
        let mut bytes = 0;
        // One at a time, so that the module does not hold the bytes of those that it reads now.
        let blocks = blocks.iter().map(|block| Uint8Array::to_vec(block.unchecked_ref()));
        let blocks = &mut blocks.inspect(|block| bytes += block.len());
        let tables = tables.as_ref().map(|bytes| CachedTables { bytes, blocks: covered_blocks });
        let mut is_resumed = self.client.resume_head(&head)
            && self.client.next_output().is_none_or(|it| self.carry_out(engine, it).is_ok());
        engine.change(&mut |engine| {
            is_resumed = is_resumed && self.client.resume_blocks(engine, &head, blocks, tables);
        });
        is_resumed = is_resumed && self.receive(engine, bytes).is_ok();
        if !is_resumed {
            // Definitions that were accepted cannot fail.
            engine.change(&mut |engine| drop(engine.clear()));
        }
        is_resumed
    }

    /// Calls [`Client::hold_events`], and [`Client::be_patient`] if that is wanted.
    pub fn hold(&mut self, is_held: bool, is_patient: bool) {
        self.client.hold_events(is_held);
        if is_patient {
            self.client.be_patient();
        }
    }

    /// Returns the parts of [`Client::kept`] as a list, if there are any.
    pub fn kept(&mut self) -> JsValue {
        self.client.kept().map_or(JsValue::UNDEFINED, |kept| {
            list(&[kept.head.into(), exact(kept.count).into(), kept.unchanged.map(exact).into()])
        })
    }

    /// Returns [`Client::kept_block`].
    #[wasm_bindgen(js_name = keptBlock)]
    pub fn kept_block(&mut self, engine: &mut Engine, from: u32, to: u32) -> Option<Vec<u8>> {
        if u64::from(from) < engine.inner.log().base().get() {
            self.load_past(engine, usize::MAX);
        }
        self.client.kept_block(&engine.inner, from.into()..to.into())
    }

    /// Returns [`Client::kept_tables`].
    #[wasm_bindgen(js_name = keptTables)]
    pub fn kept_tables(&self, engine: &mut Engine, count: u32) -> Option<Vec<u8>> {
        let mut tables = None;
        // Taking predictions back and showing them again is not free.
        if engine.engine().can_dump_tables() {
            engine.change(&mut |engine| tables = self.client.kept_tables(engine, count.into()));
        }
        tables
    }

    /// Handles an input: its kind, the number of its request or ticket, a text and another value.
    /// Returns the state, followed by the outputs. Throws `argument-invalid` for a command.
    pub fn step(&mut self, engine: &mut Engine, now: f64, input: &Array) -> Result<Array, JsValue> {
        let now = moment(now);
        let text = input.get(2).as_string();
        let value = input.get(3);
        let request = argument::count(input.get(1).as_f64().unwrap_or_default()) as u64;
        // In jsdom, the bytes from `fetch` are no instance of the global `Uint8Array`.
        let bytes = ArrayBuffer::is_view(&value).then(|| Uint8Array::to_vec(value.unchecked_ref()));
        let bytes = bytes.unwrap_or_default();
        let text = text.as_deref();
        let count = value.as_f64().map(|it| moment(it).millis());
        let command = &mut None;
        let status = count.and_then(|it| it.try_into().ok()).unwrap_or_default();
        let head = AnswerHead { status, headers: text.unwrap_or("") };
        let kind = input.get(0).as_string().unwrap_or_default();
        if let Some(input) = backend_input(&kind, request, text) {
            self.client.step_backend(now, input);
            return Ok(self.report(engine, now, text.map_or(0, str::len)));
        }
        let input = match &*kind {
            "wake" => ClientInput::Wake,
            "renew" => ClientInput::Renew,
            "stream" => ClientInput::Pace(FeedPace::Stream),
            "poll" => ClientInput::Pace(FeedPace::Poll),
            "away" => ClientInput::Pace(FeedPace::Away),
            "sent" => ClientInput::Sent { request },
            "checked" => ClientInput::Checked { request, head },
            "head" => ClientInput::Head { request, head },
            "bytes" => ClientInput::Bytes { request, bytes: &bytes },
            "end" => ClientInput::End { request, error: text },
            "resume" => ClientInput::Resume { id: text, retry_ms: count },
            "sync" => {
                // A backend, or a node with a source, responds with all that its database had, so no event comes later.
                let is_final =
                    self.client.has_backend() || self.client.is_source_current().is_some();
                let stage = if is_final { CommandStage::Done } else { CommandStage::Overdue };
                self.keys.push((request, text.unwrap_or("").into(), stage));
                ClientInput::Send { ticket: request, command: None }
            }
            "past" => {
                self.load_past(engine, value.as_f64().map_or(usize::MAX, argument::count));
                ClientInput::Tick
            }
            "send" => {
                let command = command.insert(argument::read(&value, Command::from_json)?);
                self.show(engine, request, command, text)
            }
            "written" => ClientInput::Written { ticket: request },
            "cancel" => ClientInput::Cancel { ticket: self.finish(engine, request) },
            "close" => ClientInput::Close { problem: text },
            _ => ClientInput::Tick,
        };
        self.client.step(now, input);
        Ok(self.report(engine, now, bytes.len()))
    }

    /// Carries out all that follows from a step in which so many bytes have come.
    fn report(&mut self, engine: &mut Engine, now: Timestamp, bytes: usize) -> Array {
        let mut report = Array::of1(&JsValue::NULL);
        let mut done = self.receive(engine, bytes);
        loop {
            if let Err(error) = done {
                // The engine outlives its connection.
                self.load_past(engine, usize::MAX);
                self.client.step(now, ClientInput::Close { problem: Some(&message(&error)) });
                report.push(&list(&["thrown".into(), 0.into(), error]));
            }
            let Some(output) = self.client.next_output() else { break };
            done = self.carry_out(engine, output).map(|entry| _ = entry.map(|it| report.push(&it)));
        }
        if take(&mut self.is_unsettled) {
            let head = engine.inner.head();
            engine.predict(Predictions::settle);
            self.changes += u32::from(head != engine.inner.head());
        }
        while let Some(call) = self.client.next_call() {
            report.extend(call_entry(call));
        }
        report.set(0, self.state(now));
        report
    }

    /// Returns sentences about views whose rows differ from the server's.
    pub fn notices(&self, engine: &Engine) -> Vec<String> {
        self.client.notices(&engine.inner)
    }

    /// Returns the position in the server's log of the event at a position of the engine.
    #[wasm_bindgen(js_name = serverPosition)]
    pub fn server_position(&self, position: f64) -> Option<f64> {
        let position = Position::new(argument::count(position) as u64);
        self.client.link()?.server_position(position).map(number)
    }
}

impl Follower {
    pub(crate) fn new() -> Self {
        let client = Client::new(Target::default(), 0, moment(0.0));
        let keys = Vec::new();
        let identity = Identity::default();
        Self {
            client,
            has_views: false,
            identity,
            keys,
            rewinds: 0,
            changes: 0,
            is_building: false,
            is_unsettled: false,
            unread: 0,
        }
    }

    /// Predicts a command unless the log has events with its key, and returns the input that queues it.
    fn show<'c>(
        &mut self,
        engine: &mut Engine,
        ticket: u64,
        command: &'c everview_core::Command,
        expected: Option<&str>,
    ) -> ClientInput<'c> {
        self.load_past(engine, usize::MAX);
        if self.client.is_key_logged(command, engine.inner.log()) {
            return ClientInput::Send { ticket, command: Some(command) };
        }
        let key = command.idempotency_key.clone().unwrap_or_default();
        self.keys.push((ticket, key, CommandStage::Done));
        let shown = (command.clone(), expected.map(Into::into));
        let date = moment(Date::now());
        engine.predict(|all, ahead| all.show(ahead, shown, CommandStage::Queued, date));
        self.changes += u32::from(engine.head() > engine.confirmed());
        ClientInput::Send { ticket, command: Some(command) }
    }

    /// Calls [`Client::load_past`].
    fn load_past(&mut self, engine: &mut Engine, max_blocks: usize) {
        if self.client.lacks_past() {
            engine.change(&mut |engine| self.client.load_past(engine, max_blocks));
        }
    }

    /// Brings the engine up to date.
    fn receive(&mut self, engine: &mut Engine, read: usize) -> Result<(), JsValue> {
        self.unread = self.unread.saturating_add(read);
        if self.identity != *self.client.identity() {
            self.identity = self.client.identity().clone();
            let user = self.identity.name.as_deref().unwrap_or(ANONYMOUS);
            engine.commands.environment.user.replace(Some(user.to_owned()));
            engine.predict(|all, ahead| all.set_identity(ahead, &self.identity));
        }
        let is_current = self.client.status() == Status::Live && self.client.progress().is_none();
        if !self.client.has_news() && is_current {
            // Rows can be compared only when they are folded.
            engine.follow();
        }
        while self.client.has_news() {
            let bytes = take(&mut self.unread);
            // Blocks and the first pages of a backend are folded as a long load, whose past is built afterwards.
            let is_load = self.client.only_appends();
            let apply: &mut dyn FnMut(&mut everview_core::Engine) -> _ =
                &mut |engine| self.client.apply(engine);
            let mirrored =
                if is_load { engine.load(bytes, apply) } else { engine.receive(bytes, apply) }?;
            let mirrored = mirrored.map_err(with_code(Code::FollowFailed))?;
            self.rewinds += u32::from(mirrored.rewound.is_some());
        }
        if !self.client.is_loading() {
            engine.end_load();
        }
        if self.is_building {
            engine.redefine(|engine| engine.build_step(BUILD_STEP_EVENTS))?;
            self.is_building = engine.inner.building().is_some();
            self.changes += u32::from(!self.is_building);
        }
        self.client.compare(&engine.inner);
        Ok(())
    }

    /// Carries out an output, or returns it for `live.js`: its kind, its number and its values.
    fn carry_out(
        &mut self,
        engine: &mut Engine,
        output: ClientOutput,
    ) -> Result<Option<JsValue>, JsValue> {
        let (kind, number, one, other): (_, _, JsValue, JsValue) = match output {
            ClientOutput::Fetch(fetch) => {
                let headers =
                    fetch.headers.into_iter().map(|(name, it)| list(&[name.into(), it.into()]));
                let headers = headers.collect::<Array>().into();
                let parts = list(&[headers, fetch.body.into(), fetch.check.into()]);
                ("fetch", fetch.request, fetch.address.into(), parts)
            }
            ClientOutput::Abort(request) => ("abort", request, JsValue::NULL, JsValue::NULL),
            ClientOutput::Messages { is_first } => ("messages", 0, is_first.into(), JsValue::NULL),
            ClientOutput::Ready { is_node } => ("done", 0, is_node.into(), JsValue::NULL),
            ClientOutput::Decided { ticket, outcome } => {
                match (self.finish(engine, ticket), outcome) {
                    (_, Ok(it)) => {
                        ("done", ticket, out(&Outcome::from(it))?.js_value(), JsValue::NULL)
                    }
                    (_, Err(error)) => {
                        let details = list(&[
                            error.message.into(),
                            error.field.into(),
                            error.breakage.into(),
                        ]);
                        ("undecided", ticket, error.code.into(), details)
                    }
                }
            }
            ClientOutput::Failed(error) => ("failed", 0, error.code.into(), error.message.into()),
            ClientOutput::Opened { definitions, .. } if !self.has_views => {
                engine.inner.expect_server_views(&parse(&definitions)?);
                return engine.define(&definitions).map(|()| None);
            }
            ClientOutput::Redefined(text) => {
                // If they cannot be built, the client notices that the views differ.
                let Ok(parsed) = definitions::parse(&text) else { return Ok(None) };
                self.load_past(engine, usize::MAX);
                engine.inner.expect_server_views(&parsed);
                self.is_building = engine.ask(|engine| engine.begin_define(&parsed))?.is_ok();
                if self.is_building {
                    engine.definitions_text = text;
                }
                return Ok(None);
            }
            _ => return Ok(None),
        };
        Ok(Some(list(&[kind.into(), exact(number).into(), one, other])))
    }

    /// Notes that a ticket leaves the queue, and returns the ticket.
    fn finish(&mut self, engine: &mut Engine, ticket: u64) -> u64 {
        if let Some(at) = self.keys.iter().position(|(known, ..)| *known == ticket) {
            let (_, key, stage) = self.keys.remove(at);
            self.is_unsettled |= engine.predict(|all, _| all.set_stage(&key, stage));
        }
        ticket
    }

    /// Returns the milliseconds until the next step, and the parts of the state.
    fn state(&self, now: Timestamp) -> JsValue {
        let Self { client, rewinds, changes, .. } = self;
        let millis = |time: i64| exact(time.unsigned_abs());
        let delay = if self.is_building { 0 } else { client.until().millis_since(now) };
        let heard = (client.status() != Status::Live).then(|| millis(client.heard().millis()));
        let progress = client.progress();
        list(&[
            millis(delay).into(),
            progress.map(|it| number(it.loaded)).into(),
            progress.map(|it| number(it.total)).into(),
            ["live", "stale", "reconnecting", "closed"][client.status() as usize].into(),
            heard.into(),
            number(client.position()).into(),
            (*rewinds).into(),
            client.node().into(),
            client.problem().into(),
            client.reloads().into(),
            (*changes).into(),
            client.identity().name.as_deref().into(),
            client.is_partial().into(),
            (self.is_building || client.awaits_definitions()).into(),
            client.outdated_views().join("\0").into(),
            client.lacks_snapshot().into(),
            (client.is_source_current() == Some(false) || client.is_behind_since_resume()).into(),
            client.lacks_past().into(),
            client.is_loading().into(),
            client.is_reloading().into(),
            client.refused_page().into(),
        ])
    }
}

/// Reads an input that is the result of a backend's call. Its text is a page, or the reason for a rejection.
fn backend_input(kind: &str, request: u64, text: Option<&str>) -> Option<BackendInput> {
    Some(match kind {
        "pulled" => BackendInput::Pulled {
            request,
            page: EventPage::from_json(text.unwrap_or("undefined")),
        },
        "pushed" => {
            let outcome = text.map_or(PushOutcome::Accepted, |it| PushOutcome::Rejected(it.into()));
            BackendInput::Pushed { request, outcome }
        }
        "changed" => BackendInput::Changed,
        _ => return None,
    })
}

/// Returns a call for `live.js`: its kind, its number, and its cursor or ticket.
fn call_entry(call: BackendCall) -> Option<JsValue> {
    let (kind, request, value) = match call {
        BackendCall::Pull { request, after } => ("pull", request, after.into()),
        BackendCall::Push { request, ticket, .. } => ("push", request, exact(ticket).into()),
        BackendCall::Listen { request, after } => ("listen", request, after.into()),
        _ => return None,
    };
    Some(list(&[kind.into(), exact(request).into(), value]))
}

fn list(values: &[JsValue]) -> JsValue {
    values.iter().collect::<Array>().into()
}
