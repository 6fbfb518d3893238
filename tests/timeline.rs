//! Views at any position are the same as those of an engine that folds the log up to there.

mod capsule;
mod diff;
mod fork;
mod history;
mod late;
mod pending;
mod search;
mod seek;
mod spill;
mod why;

use everview_core::command::{Fields, Message, MessageError, ObjectWriter};
use everview_core::json::Json;
use everview_core::typed::{EventContext, Projected, TableRows, TableView, ViewRow};
use everview_core::{Definitions, Engine, Epoch, Key, Limits, NewEvent, Position, Row, Value};
use everview_sync::definitions;
use proptest::prelude::*;
use serde::{Deserialize, Serialize};

use crate::laws::{Followed, VIEWS};

/// More kinds of derived views than the other laws use.
const DERIVED: &str = r#"
[views.pairs]
sql = "SELECT i.subject, i.part, i.amount, r.n FROM items AS i LEFT JOIN recent AS r ON i.subject = r.subject"

[views.both]
sql = "SELECT label, amount FROM items WHERE amount > 0 UNION ALL SELECT part, amount FROM latest"

[views.everywhere]
sql = "SELECT b.label, COUNT(*) AS n, SUM(p.n) AS total FROM both AS b JOIN pairs AS p ON b.amount = p.amount GROUP BY b.label"

[views.counted_twice]
sql = "SELECT c.subject, c.times + r.n AS times FROM counted AS c JOIN recent AS r ON c.subject = r.subject"
"#;

#[derive(Clone, Copy)]
struct Counted(bool);

impl Message for Counted {
    const TYPES: &'static [&'static str] = &["Added", "Dropped"];

    fn type_name(&self) -> &'static str {
        if self.0 { "Dropped" } else { "Added" }
    }

    fn data(&self) -> String {
        ObjectWriter::new().finish()
    }

    fn read(event_type: &str, data: Json<'_>) -> Result<Self, MessageError> {
        Fields::of(data).text("label")?;
        Ok(Self(event_type == "Dropped"))
    }
}

/// A view that is written in Rust. It refuses events without a label.
#[derive(Default, Serialize, Deserialize)]
struct Counter {
    subject: String,
    times: i64,
}

impl ViewRow for Counter {
    const VIEW: &'static str = "counted";
    const KEY: &'static [&'static str] = &["subject"];
    type Key = (String,);

    fn row_key(&self) -> Self::Key {
        (self.subject.clone(),)
    }

    fn set_row_key(&mut self, key: Self::Key) {
        (self.subject,) = key;
    }
}

fn count(rows: &mut TableRows<'_, Counter>, event: Counted, at: &EventContext<'_>) -> Projected {
    if event.0 { rows.remove(at.stream) } else { rows.update(at.stream, |row| row.times += 1) }
}

fn views() -> Definitions {
    definitions::parse(&[VIEWS, DERIVED].concat()).unwrap()
}

fn empty() -> Engine {
    let limits = Limits { checkpoint_events: 4, ..Limits::default() };
    let mut engine = Engine::new(limits);
    engine.register_table(TableView::new(count)).unwrap();
    engine.define(&views()).unwrap();
    engine
}

/// Events, and a playhead. Some events are appended after the seek to the playhead.
#[derive(Debug, Clone)]
struct World {
    events: Vec<NewEvent>,
    /// The number of events before the seek.
    folded: usize,
    playhead: usize,
}

fn world() -> impl Strategy<Value = World> {
    (crate::laws::events(), 0_usize..70, 0_usize..70).prop_map(|(events, folded, playhead)| World {
        events,
        folded,
        playhead,
    })
}

impl World {
    fn engine(&self) -> Engine {
        let mut engine = empty();
        let (before, after) = self.events.split_at(self.folded.min(self.events.len()));
        for event in before {
            engine.append(Epoch::new(1), event).unwrap();
        }
        engine.seek(at(self.playhead));
        for event in after {
            engine.append(Epoch::new(1), event).unwrap();
        }
        engine
    }

    /// Returns an engine that has only the first `count` events.
    fn folded(&self, count: usize) -> Engine {
        let mut engine = empty();
        for event in &self.events[..count.min(self.events.len())] {
            engine.append(Epoch::new(1), event).unwrap();
        }
        engine
    }

    /// Returns the rows of a view after the first `count` events, by key.
    fn rows(&self, view: &str, count: usize) -> Followed {
        let deltas = self.folded(count).drain_deltas(view);
        deltas.into_iter().filter_map(|delta| Some((delta.key, delta.after?))).collect()
    }
}

fn at(position: usize) -> Position {
    Position::new(position as u64)
}

fn names(engine: &Engine) -> Vec<String> {
    engine.views().map(|view| view.name().to_owned()).collect()
}

/// Returns true if two rows have equal values of the same types.
fn same(a: &Row, b: &Row) -> bool {
    a == b && a.iter().map(Value::kind).eq(b.iter().map(Value::kind))
}

fn is_same(a: &Followed, b: &Followed) -> bool {
    let entry = |((k, a), (l, b)): ((&Key, &Row), (&Key, &Row))| k == l && same(a, b);
    a.len() == b.len() && a.iter().zip(b).all(entry)
}
