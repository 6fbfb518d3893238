//! A view of a page's code, as the changes that each event has made to it there.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use everview_core::json::Json;
use everview_core::{BatchProjector, Event, ProjectError, Row, RowChange, Value};
use everview_sync::devtools::{RecordedChange, RecordedRefusal, RecordedView};

type EventResult = Result<Vec<RowChange>, ProjectError>;

/// Replays changes by position, so it is valid only for the page's own order of events. Clones
/// share the changes.
#[derive(Debug, Clone)]
pub(super) struct Recording {
    view: RecordedView,
    results: Rc<RefCell<BTreeMap<u64, EventResult>>>,
}

impl Recording {
    pub(super) fn new(view: RecordedView) -> Self {
        Self { view, results: Rc::default() }
    }

    /// Removes the changes of the events after a position.
    pub(super) fn truncate(&self, last: u64) {
        self.results.borrow_mut().split_off(&(last + 1));
    }

    /// Adds a change. Returns false if its cells do not fit the view's columns.
    pub(super) fn add(&self, change: &RecordedChange) -> bool {
        let Some(key) = cells(&change.key, self.view.key.len()) else { return false };
        let values = match change.values.as_ref().map(|it| cells(it, self.view.columns.len())) {
            Some(None) => return false,
            values => values.flatten(),
        };
        let mut results = self.results.borrow_mut();
        if let Ok(changes) = results.entry(change.position).or_insert(Ok(Vec::new())) {
            changes.push(RowChange { key, values });
        }
        true
    }

    pub(super) fn refuse(&self, refusal: &RecordedRefusal) {
        self.results.borrow_mut().insert(refusal.position, Err(refusal.reason.clone().into()));
    }
}

/// Reads a JSON array of so many cells.
fn cells(text: &str, width: usize) -> Option<Vec<Value>> {
    let cells: Option<Vec<_>> = Json::parse(text).ok()?.elements().map(Value::from_json).collect();
    cells.filter(|cells| cells.len() == width)
}

impl BatchProjector for Recording {
    fn key(&self) -> Vec<String> {
        self.view.key.clone()
    }

    fn columns(&self) -> Vec<String> {
        self.view.columns.clone()
    }

    fn reads(&self, event_type: &str) -> bool {
        self.view.events.as_ref().is_none_or(|types| types.iter().any(|it| it == event_type))
    }

    fn takes_rows(&self) -> bool {
        true
    }

    fn ignores_other_versions(&self) -> bool {
        true
    }

    fn project(
        &self,
        events: &[Event<'_>],
        _: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<EventResult> {
        let results = self.results.borrow();
        let result = |event: &Event<'_>| results.get(&event.position.get()).cloned();
        events.iter().map(|event| result(event).unwrap_or(Ok(Vec::new()))).collect()
    }
}
