//! The deciders of a module as the command bus calls them.

use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt::Write as _;
use std::rc::Rc;
use std::time::{Duration, Instant};

use everview_core::command::{
    AnyDecider, Context, DecisionAcross, DispatchError, MessageError, RejectionReason, StreamDraft,
};
use everview_core::json::{Json, quote};
use everview_core::{Event, Position};

use super::description::AppDescription;
use super::host_messages::HostCall;
use super::issues::{FieldIssue, issues_in};
use super::page_views::read_hint;
use super::sandbox::{CallTerms, RulesError, Sandbox};
use super::state_cache::{LastFoldedEvent, StateCache};

/// The maximum number of events that are folded in the time of a command. More get calls of their own.
pub(crate) const FEW_EVENTS: u64 = 32;

/// The maximum number of events of such a call.
pub(crate) const FOLD_PAGE: usize = 256;

/// The length from which the state of a stream is kept. Fewer events are folded faster than a state
/// is watched.
const CACHED_FROM: u64 = 8;

/// The maximum number of events of a command, and the maximum number of bytes of the reason for a
/// rejection.
const MAX_EVENTS: usize = 10_000;
const MAX_REASON_BYTES: usize = 64 << 10;

/// A loaded module with its states.
pub(super) struct LoadedModule {
    pub(super) sandbox: Sandbox,
    pub(super) description: AppDescription,
    pub(super) kept: StateCache,
    pub(super) timeout: Duration,
    /// The last event that is written.
    pub(super) head: Position,
    /// The time that calls have taken since the group began.
    pub(super) spent: Duration,
    /// True if a call for the last command was slow.
    pub(super) was_slow: bool,
    /// Why the last command may work later, although it has failed.
    pub(super) unavailable: Option<String>,
    /// The problems in the data of the last command.
    pub(super) issues: Vec<FieldIssue>,
}

pub(super) fn key_of(decider: usize, stream: &str) -> String {
    format!("{decider} {stream}")
}

impl LoadedModule {
    /// Returns the decider of a type of command.
    pub(super) fn decider_of(&self, command_type: &str) -> Option<usize> {
        let mut deciders = self.description.deciders.iter();
        deciders.position(|it| it.commands.iter().any(|command| command.name == command_type))
    }

    /// Folds some of the events, which follow the kept state. Returns their number.
    pub(super) fn fold(
        &mut self,
        decider: usize,
        command_type: &str,
        context: &Context<'_>,
        events: &[Event<'_>],
    ) -> Result<usize, DispatchError> {
        let key = key_of(decider, context.stream);
        let before = self.kept.get(&key);
        let events = &events[..events.len().min(FOLD_PAGE)];
        let call = host_call(decider, before.version, context, events)?;
        let count: usize = self.call(call, command_type, context)?.parse().unwrap_or_default();
        let folded = events.get(..count).filter(|folded| !folded.is_empty());
        let folded = folded.ok_or_else(|| undecided(command_type, "no event was folded".into()))?;
        self.keep(key, before.after(folded));
        Ok(count)
    }

    fn decide(
        &mut self,
        decider: usize,
        command_type: &str,
        context: &Context<'_>,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        let key = key_of(decider, context.stream);
        let version = context.version();
        // A repeated key is checked on the stream as it was, and another region's event may belong before others.
        if context.mark(self.kept.get(&key).version).is_none() {
            self.kept.remove(&key);
        }
        let mut folded = self.kept.get(&key).version;
        let mut events = context.events_after(folded)?;
        let last = self.kept.get(&key).after(events);
        let is_lasting = context.mark(version).is_some();
        while FEW_EVENTS < events.len() as u64 {
            let count = self.fold(decider, command_type, context, events)?;
            events = &events[count..];
            folded += count as u64;
        }
        let may_keep = is_lasting && CACHED_FROM <= version;
        let mut call = host_call(decider, folded, context, events)?;
        call.command = Some((command_json(context, command_type, data), may_keep));
        let reply = self.call(call, command_type, context)?;
        if reply.starts_with('+') {
            self.keep(key, last);
        }
        read_decision(command_type, reply.get(1..).unwrap_or_default(), &mut self.issues)
    }

    fn keep(&mut self, key: String, folded: LastFoldedEvent) {
        self.sandbox.forget(self.kept.insert(key, folded, self.head));
    }

    fn call(
        &mut self,
        call: HostCall,
        command_type: &str,
        context: &Context<'_>,
    ) -> Result<String, DispatchError> {
        let decider = &self.description.deciders[call.decider];
        let command = decider.commands.iter().find(|it| it.name == command_type);
        let around =
            command.filter(|_| call.command.is_some()).map_or(decider.evolve, |it| it.place);
        let terms = CallTerms {
            task: command_type,
            around: Some(around),
            timeout: self.timeout,
            row: &|view, question| {
                if self.description.page_views.iter().any(|name| name == view) {
                    context.set_read_hint(read_hint(view));
                }
                rows_json(context, view, question)
            },
        };
        // The call takes the state, and gives it back only if all goes well.
        self.kept.remove(&call.key);
        let start = Instant::now();
        let reply = self.sandbox.call(call, &terms);
        self.spent += start.elapsed();
        self.was_slow |= self.sandbox.was_slow;
        if self.sandbox.is_full {
            self.sandbox.forget(self.kept.drop_all());
        }
        reply.map_err(|error| {
            if let RulesError::Unavailable(problem) = &error {
                self.unavailable = Some(problem.clone());
            }
            undecided(command_type, error.to_string())
        })
    }
}

fn undecided(command_type: &str, problem: String) -> DispatchError {
    DispatchError::Undecided { command_type: command_type.into(), problem }
}

/// Returns a call that folds the events after a version, as the upcasters make them.
fn host_call(
    decider: usize,
    version: u64,
    context: &Context<'_>,
    events: &[Event<'_>],
) -> Result<HostCall, DispatchError> {
    let mut out = String::from("[");
    // With regions, the order of the views is not that of the stored versions.
    for (version, event) in (version + 1..).zip(events) {
        let upcast = context.upcast(event)?;
        let (event_type, data) = upcast
            .as_ref()
            .map_or((event.event_type, &*event.data), |it| (&it.event_type, &it.data));
        out.push_str(if 1 < out.len() { ",{\"type\":" } else { "{\"type\":" });
        quote(event_type, &mut out);
        // Writing to a `String` cannot fail.
        let _ = write!(out, ",\"version\":{version},\"data\":{data}");
        if let Some(time) = event.time {
            let _ = write!(out, ",\"time\":\"{time}\"");
        }
        if let Some(user) = event.caused_by() {
            out.push_str(",\"user\":{\"id\":");
            quote(&user, &mut out);
            out.push('}');
        }
        out.push('}');
    }
    out.push(']');
    let key = key_of(decider, context.stream);
    Ok(HostCall { decider, key, is_new: version == 0, events: out, command: None })
}

fn command_json(context: &Context<'_>, command_type: &str, data: Json<'_>) -> String {
    let mut out = format!("{{\"time\":\"{}\",\"data\":{}", context.time, data.text());
    for (name, text) in [
        ("type", Some(command_type)),
        ("stream", Some(context.stream)),
        ("user", context.metadata("identity").or(Some("$anonymous"))),
        ("reaction", context.metadata("reaction")),
    ] {
        if let Some(text) = text {
            out.extend([",\"", name, "\":"]);
            quote(text, &mut out);
        }
    }
    out.push_str(",\"rights\":{\"role\":");
    match context.metadata("role") {
        Some(role) => quote(role, &mut out),
        None => out.push_str("null"),
    }
    for name in ["groups", "claims"] {
        // A program in Rust may have metadata of its own with such a name.
        if let Some(json) = context.metadata(name).filter(|json| Json::parse(json).is_ok()) {
            out.extend([",\"", name, "\":", json]);
        }
    }
    out + "}}"
}

/// Returns rows with the cells that the npm package gives, in the form of `Natives.row`.
fn rows_json(context: &Context<'_>, view: &str, question: &str) -> Option<String> {
    let mut out = String::from("[");
    for row in context.rows_for_json(view, question)? {
        out.push_str(if 1 < out.len() { ",[" } else { "[" });
        for (index, (column, cell)) in row.columns.iter().zip(&*row.cells).enumerate() {
            out.push_str(if index == 0 { "[" } else { ",[" });
            quote(column, &mut out);
            out.push(',');
            cell.write_exact(row.nested.contains(&index), &mut out);
            out.push(']');
        }
        out.push(']');
    }
    Some(out + "]")
}

fn read_decision(
    command_type: &str,
    reply: &str,
    issues: &mut Vec<FieldIssue>,
) -> Result<DecisionAcross, DispatchError> {
    let failed = |problem: String| undecided(command_type, problem);
    let reply = Json::parse(reply).map_err(|error| failed(format!("its events: {error}")))?;
    if let Some(reason) = RejectionReason::from_script(reply) {
        return Ok(Err(reason[..reason.floor_char_boundary(MAX_REASON_BYTES)].into()));
    }
    let text = |name| reply.get(name)?.as_str().map(|it| super::console::shortened(&it).into());
    if let (Some(field), Some(problem)) = (text("field"), text("problem")) {
        *issues = issues_in(reply);
        let error = MessageError::Invalid { field, problem };
        return Err(DispatchError::InvalidCommand { command_type: command_type.into(), error });
    }
    match reply
        .elements()
        .take(MAX_EVENTS + 1)
        .map(StreamDraft::from_json)
        .collect::<Option<Vec<_>>>()
    {
        Some(drafts) if drafts.len() <= MAX_EVENTS => Ok(Ok(drafts)),
        _ => Err(failed(format!("expected a list of at most {MAX_EVENTS} events"))),
    }
}

/// One of the deciders of a module.
pub(super) struct AppDecider {
    pub(super) loaded: Rc<RefCell<LoadedModule>>,
    pub(super) index: usize,
    pub(super) source: String,
    pub(super) critical: Vec<String>,
}

impl AnyDecider for AppDecider {
    fn command_types(&self) -> Vec<Cow<'static, str>> {
        let loaded = self.loaded.borrow();
        let commands = loaded.description.deciders[self.index].commands.iter();
        commands.map(|command| command.name.clone().into()).collect()
    }

    fn source(&self) -> &str {
        &self.source
    }

    fn decide(
        &self,
        context: &Context<'_>,
        command_type: &str,
        data: Json<'_>,
    ) -> Result<DecisionAcross, DispatchError> {
        self.loaded.borrow_mut().decide(self.index, command_type, context, data)
    }

    fn critical_views(&self) -> Vec<&str> {
        self.critical.iter().map(String::as_str).collect()
    }

    fn crosses_groups(&self, command_type: &str) -> bool {
        self.loaded
            .borrow()
            .description
            .commands()
            .any(|it| it.crosses_groups && it.name == command_type)
    }

    fn is_also_from_users(&self, command_type: &str) -> bool {
        let loaded = self.loaded.borrow();
        loaded.description.commands().any(|it| it.is_also_from_users && it.name == command_type)
    }
}
