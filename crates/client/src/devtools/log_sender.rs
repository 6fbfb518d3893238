//! Keeps the dashboard's copy of a log equal to the page's, and records the views in Rust.

use everview_core::{Definitions, Engine, ForkError, Position, Value};
use everview_sync::definitions::to_toml;
use everview_sync::devtools::{
    LogStart, LogTail, PageMessage, RecordedChange, RecordedRefusal, RecordedView, VERSION,
};
use everview_sync::event_line;
use everview_sync::wire::digests::projected_views;

/// The length at which a message ends.
const MESSAGE_BYTES: usize = 1 << 20;

/// What a dashboard has got so far.
#[derive(Default)]
pub(crate) struct LogSender {
    /// The definitions of the last `start`.
    definitions: Option<Definitions>,
    /// The last event that it has, and the last of them that is confirmed and has stayed.
    sent: Position,
    confirmed: Position,
    /// The lines of the predicted events that were sent after `confirmed`.
    predicted: Vec<String>,
}

impl LogSender {
    /// Notes that a server has replaced the events after a position.
    pub(crate) fn note_rewind(&mut self, position: Position) {
        if position < self.confirmed {
            self.confirmed = position;
            self.predicted.clear();
        }
    }

    /// Returns the messages about all that has changed. The engine and its playhead stay as they are.
    pub(crate) fn update(
        &mut self,
        engine: &mut Engine,
        confirmed: Position,
    ) -> Result<Vec<PageMessage>, ForkError> {
        let mut messages = Vec::new();
        if self.definitions.as_ref() != Some(engine.definitions()) {
            *self = Self { definitions: Some(engine.definitions().clone()), ..Self::default() };
            messages.push(PageMessage::Start(start_of(engine)));
        }
        self.note_rewind(confirmed);
        let pairs = engine.log().after(self.confirmed).zip(&self.predicted);
        let same = pairs.take_while(|(event, line)| event_line(event) == **line).count();
        let after = Position::new(self.confirmed.get() + same as u64);
        if after < engine.head().max(self.sent) {
            messages.extend(tails(engine.fork(&[])?, after).into_iter().map(PageMessage::Events));
        }
        self.sent = engine.head();
        self.confirmed = confirmed;
        self.predicted = engine.log().after(confirmed).map(|event| event_line(&event)).collect();
        Ok(messages)
    }
}

fn start_of(engine: &Engine) -> LogStart {
    let mut start = LogStart::default();
    start.version = VERSION;
    start.definitions = to_toml(engine.definitions());
    for view in projected_views(engine) {
        let (key, columns) = view.columns().split_at(view.key_columns());
        let mut recorded = RecordedView::default();
        recorded.name = view.name().into();
        recorded.key = key.to_vec();
        recorded.columns = columns.to_vec();
        start.recorded.push(recorded);
    }
    start
}

/// Takes a fork through the events after a position, one at a time. Returns at least one message.
fn tails(mut fork: Engine, after: Position) -> Vec<LogTail> {
    let views: Vec<String> = projected_views(&fork).map(|view| view.name().into()).collect();
    fork.seek(after);
    for view in &views {
        fork.drain_deltas(view);
    }
    let mut tails = Vec::new();
    let mut position = after;
    while tails.is_empty() || position < fork.head() {
        let mut tail = LogTail::default();
        tail.after = position.get();
        let mut cell_bytes = 0;
        while position < fork.head() && tail.lines.len() + cell_bytes < MESSAGE_BYTES {
            position = position.next();
            tail.lines.extend(fork.log().get(position).map(|event| event_line(&event)));
            fork.seek(position);
            for view in &views {
                for delta in fork.drain_deltas(view) {
                    let mut change = RecordedChange::default();
                    change.view.clone_from(view);
                    change.position = position.get();
                    change.key = json_of(&delta.key);
                    change.values = delta.after.map(|row| json_of(&row[delta.key.len()..]));
                    cell_bytes += change.key.len() + change.values.as_ref().map_or(0, String::len);
                    tail.changes.push(change);
                }
            }
        }
        tail.last = position.get();
        for refused in fork.quarantine().filter(|it| tail.after < it.position.get()) {
            if refused.behind().is_none() && views.contains(&refused.view) {
                let mut refusal = RecordedRefusal::default();
                refusal.view.clone_from(&refused.view);
                refusal.position = refused.position.get();
                refusal.reason = refused.error.to_string();
                tail.refusals.push(refusal);
            }
        }
        tails.push(tail);
    }
    tails
}

fn json_of(cells: &[Value]) -> String {
    let mut json = String::from("[");
    for (at, cell) in cells.iter().enumerate() {
        json.push_str(if at == 0 { "" } else { "," });
        cell.write_json(false, &mut json);
    }
    json + "]"
}
