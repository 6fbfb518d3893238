//! The client that the package's `Connection` drives. `inputs` has a method for each thing that can happen to it.

mod inputs;

use std::mem::take;

use everview_core::json::Json;
use everview_core::{Digest, Position, Timestamp};
use everview_sync::client::{
    BackendShape, CachedTables, Client, ClientInput, ClientOutput, CommandStage, Identity,
    Predictions, Status, Target,
};
use everview_sync::definitions;
use everview_sync::javascript::{FollowerOutput, FollowerState, FollowerStep, KeptEvents, moment};
use js_sys::{Array, Date, Math, Uint8Array};
use tsify::Ts;
use wasm_bindgen::prelude::wasm_bindgen;
use wasm_bindgen::{JsCast as _, JsValue};

use crate::argument;
use crate::decider::ANONYMOUS;
use crate::engine::{Engine, number, parse};
use crate::error::{Code, message, with_code};
use crate::values::out;

/// The number of events that one step folds into new views.
const BUILD_STEP_EVENTS: usize = 5_000;

fn shape_of(json: Json<'_>) -> BackendShape {
    let member = |name| json.get(name).unwrap_or(Json::NULL);
    let text = |it: Json<'_>| it.as_str().unwrap_or_default().into();
    BackendShape {
        lacks_pull: member("hasPull").as_bool() == Some(false),
        has_start: member("hasStart").as_bool() == Some(true),
        tables: member("tables").elements().map(text).collect(),
        functions: member("functions")
            .members()
            .map(|(view, code)| (view.into(), text(code)))
            .collect(),
    }
}

/// Decides what a connection does.
///
/// @internal
#[wasm_bindgen]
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
    /// The state that was returned last.
    reported: Option<FollowerState>,
    /// The engine's exception that has ended the connection.
    exception: Option<JsValue>,
}

#[wasm_bindgen]
impl Follower {
    /// Returns a follower of nothing.
    #[expect(clippy::new_without_default, reason = "only JavaScript makes one")]
    #[wasm_bindgen(constructor)]
    pub fn new() -> Self {
        Self {
            client: Client::new(Target::default(), 0, moment(0.0)),
            has_views: false,
            identity: Identity::default(),
            keys: Vec::new(),
            rewinds: 0,
            changes: 0,
            is_building: false,
            is_unsettled: false,
            unread: 0,
            reported: None,
            exception: None,
        }
    }

    /// Begins to follow the nodes of a [`Target`]. `app` is the text of an application's definitions.
    #[wasm_bindgen(js_name = followNodes)]
    pub fn follow_nodes(
        &mut self,
        now: f64,
        #[wasm_bindgen(unchecked_param_type = "readonly string[]")] urls: Vec<String>,
        app: Option<String>,
        has_views: bool,
        starts_from_snapshot: bool,
        may_be_other: bool,
    ) {
        let mut target = Target::nodes(urls);
        target.starts_from_snapshot = starts_from_snapshot;
        target.has_views = has_views;
        target.may_be_other = may_be_other;
        target.app = app.map(|text| Digest::of(text.as_bytes()).to_string());
        self.has_views = has_views;
        self.client = Client::new(target, Math::random().to_bits(), moment(now));
    }

    /// Begins to follow a backend. `shape` is the JSON of a `BackendShape`.
    #[wasm_bindgen(js_name = followBackend)]
    pub fn follow_backend(&mut self, now: f64, name: &str, poll_ms: Option<f64>, shape: &str) {
        let poll_ms = poll_ms.map(|it| argument::count(it).try_into().unwrap_or(u32::MAX));
        self.client = Client::of_backend(name, poll_ms, Math::random().to_bits(), moment(now));
        self.client.set_backend_shape(shape_of(Json::parse(shape).unwrap_or(Json::NULL)));
    }

    /// Lets a client that has just begun keep, and go on from a kept head and its events if there are some, maybe with
    /// the tables after so many blocks. Returns false if they cannot be used: it has to begin again then.
    #[expect(clippy::needless_pass_by_value, reason = "wasm-bindgen hands arguments over")]
    pub fn keep(
        &mut self,
        engine: &mut Engine,
        head: Option<String>,
        #[wasm_bindgen(unchecked_param_type = "readonly Uint8Array[]")] blocks: &Array,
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

    /// Returns [`Client::kept`].
    pub fn kept(&mut self) -> Result<Option<Ts<KeptEvents>>, JsValue> {
        self.client.kept().map(|kept| out(&kept.into())).transpose()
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

    /// Returns the exception of the output `thrown`, which is no plain data.
    #[wasm_bindgen(js_name = takeException)]
    pub fn take_exception(&mut self) -> JsValue {
        self.exception.take().unwrap_or_default()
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
    /// Carries out all that follows from an input with which so many bytes have come.
    fn report(
        &mut self,
        engine: &mut Engine,
        now: Timestamp,
        bytes: usize,
    ) -> Result<Ts<FollowerStep>, JsValue> {
        let mut outputs = Vec::new();
        let mut done = self.receive(engine, bytes);
        loop {
            if let Err(error) = done {
                // The engine outlives its connection.
                self.load_past(engine, usize::MAX);
                self.client.step(now, ClientInput::Close { problem: Some(&message(&error)) });
                self.exception.get_or_insert(error);
                outputs.push(FollowerOutput::Thrown);
            }
            let Some(output) = self.client.next_output() else { break };
            done = self.carry_out(engine, output).map(|own| _ = own.map(|it| outputs.push(it)));
        }
        if take(&mut self.is_unsettled) {
            let head = engine.inner.head();
            engine.predict(Predictions::settle);
            self.changes += u32::from(head != engine.inner.head());
        }
        while let Some(call) = self.client.next_call() {
            self.client.note_date(moment(Date::now()));
            outputs.push(call.into());
        }
        let delay = if self.is_building { 0 } else { self.client.until().millis_since(now) };
        let state = Some(self.state()).filter(|state| self.reported.as_ref() != Some(state));
        let step = FollowerStep { outputs, state, delay_ms: delay.unsigned_abs() };
        let result = out(&step)?;
        if step.state.is_some() {
            self.reported = step.state;
        }
        Ok(result)
    }

    /// Predicts a command unless the log has events with its key, and returns the input that queues it.
    fn show<'c>(
        &mut self,
        engine: &mut Engine,
        ticket: u64,
        command: &'c everview_core::Command,
        expected: Option<&str>,
        time: Timestamp,
    ) -> ClientInput<'c> {
        self.load_past(engine, usize::MAX);
        if self.client.is_key_logged(command, engine.inner.log()) {
            return ClientInput::Send { ticket, command: Some(command) };
        }
        let key = command.idempotency_key.clone().unwrap_or_default();
        self.keys.push((ticket, key, CommandStage::Done));
        let shown = (command.clone(), expected.map(Into::into));
        engine.predict(|all, ahead| all.show(ahead, shown, CommandStage::Queued, time));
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
        // The position on display must not fold away.
        if self.client.has_old_rows() && engine.follows() {
            let folded = engine.receive(0, |engine| self.client.fold_old_rows(engine))?;
            folded.map_err(with_code(Code::FollowFailed))?;
            self.rewinds += 1;
        }
        self.changes += u32::from(self.client.check_states(&mut engine.inner));
        if self.is_building {
            engine.ask(|engine| engine.build_step(BUILD_STEP_EVENTS))?;
            self.is_building = engine.inner.building().is_some();
            self.changes += u32::from(!self.is_building);
        }
        self.client.compare(&engine.inner);
        Ok(())
    }

    /// Carries out an output, or returns it for the connection.
    fn carry_out(
        &mut self,
        engine: &mut Engine,
        output: ClientOutput,
    ) -> Result<Option<FollowerOutput>, JsValue> {
        Ok(Some(match output {
            ClientOutput::Fetch(fetch) => fetch.into(),
            ClientOutput::Abort(request) => FollowerOutput::Abort { request },
            ClientOutput::Messages { is_first } => FollowerOutput::Messages { is_first },
            ClientOutput::Ready { is_node } => FollowerOutput::Ready { has_log: is_node },
            ClientOutput::Decided { ticket, outcome } => {
                self.finish(engine, ticket);
                match outcome {
                    Ok(outcome) => FollowerOutput::Decided { ticket, outcome: outcome.into() },
                    Err(error) => FollowerOutput::Undecided { ticket, error: error.into() },
                }
            }
            ClientOutput::Failed(error) => FollowerOutput::Failed(error.into()),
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
        }))
    }

    /// Notes that a ticket leaves the queue.
    fn finish(&mut self, engine: &mut Engine, ticket: u64) {
        if let Some(at) = self.keys.iter().position(|(known, ..)| *known == ticket) {
            let (_, key, stage) = self.keys.remove(at);
            self.is_unsettled |= engine.predict(|all, _| all.set_stage(&key, stage));
        }
    }

    fn state(&self) -> FollowerState {
        let client = &self.client;
        let status = client.status();
        FollowerState {
            status: status.into(),
            received_at_ms: (status != Status::Live)
                .then(|| client.heard().millis().unsigned_abs()),
            position: client.position().get(),
            progress: client.progress().map(Into::into),
            rewinds: self.rewinds.into(),
            reloads: client.reloads().into(),
            row_changes: self.changes.into(),
            node: client.node().map(Into::into),
            problem: client.problem(),
            user: client.identity().name.clone(),
            refused_page: client.refused_page().map(Into::into),
            outdated_views: client.outdated_views().to_vec(),
            is_partial: client.is_partial(),
            has_old_views: self.is_building || client.awaits_definitions(),
            lacks_snapshot: client.lacks_snapshot(),
            lacks_latest: client.is_source_current() == Some(false)
                || client.is_behind_since_resume()
                || client.may_count_twice(),
            lacks_past: client.lacks_past(),
            is_loading: client.is_loading(),
            is_reloading: client.is_reloading(),
        }
    }
}
