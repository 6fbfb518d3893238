//! Sentences about mistakes in a domain, for programs without a node.

use alloc::format;
use alloc::string::{String, ToString as _};

use everview_core::{CommandBus, Engine};

/// Returns the notices about the types, the views and the events of a domain.
pub(crate) fn of_domain(engine: &Engine, bus: &CommandBus) -> impl Iterator<Item = String> + use<> {
    let warnings = engine.warnings().into_iter().map(|it| it.to_string());
    bus.notices().into_iter().chain(bus.event_usage().notices(engine, |_| false)).chain(warnings)
}

pub(crate) fn of_quarantine(engine: &Engine) -> impl Iterator<Item = String> {
    let counts = engine.views().map(|view| (view.name(), engine.quarantined(view.name())));
    counts.filter(|(_, count)| 0 < *count).map(|(view, count)| {
        format!("the view `{view}` has stale rows; events in its quarantine: {count}. `Engine::quarantine` has the reasons")
    })
}

/// Returns the notices that are found quickly enough for each step of a connection.
#[cfg(feature = "backend")]
pub(crate) fn of_rows(engine: &Engine) -> impl Iterator<Item = String> {
    of_quarantine(engine).chain(engine.rust_warnings().into_iter().map(|it| it.to_string()))
}
