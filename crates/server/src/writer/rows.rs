//! Reads rows and upcasters for deciders.
//!
//! The views have every event that is written, but not those of the open group. So a row is read only
//! if no event of the group can change its view. Otherwise the group is written first.

use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::Duration;

use everview_core::command::RowAnswer;
use everview_core::{Definitions, Engine, EventStore as _, Key, Stale, Value};
use everview_protocol::definitions;

use super::group::Group;
use crate::views::Views;

/// How long the writer waits for a row. It also renews the lease, so it cannot wait long.
const PATIENCE: Duration = Duration::from_millis(100);

/// Why a command cannot be decided now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NotYet {
    /// The open group may change what the command depends on.
    OpenGroup,
    /// The views are busy, or lack events of the log.
    LateViews,
    /// A quarantined event may change a row that it reads.
    Stale(Stale),
}

/// A row that must be in its view, with these values in some of its columns.
#[derive(Debug)]
pub(crate) struct NeededRow {
    pub(crate) view: String,
    pub(crate) key: Key,
    pub(crate) cells: Vec<(String, Value)>,
}

/// The views as the writer sees them.
pub(super) struct WriterViews {
    pub(super) views: Views,
    /// An engine without views and events, which has the upcasters of the definitions.
    pub(super) upcasters: Engine,
    /// The views of the definitions. In a cluster, the thread of the views learns of them later.
    names: Vec<String>,
    /// The answer that the writer has last waited for in vain. Until it comes, nobody waits.
    missed: Option<Receiver<Result<RowAnswer, NotYet>>>,
}

impl WriterViews {
    pub(super) fn new(views: Views) -> Self {
        Self { views, upcasters: Engine::default(), names: Vec::new(), missed: None }
    }

    /// Takes the upcasters of definitions. Returns true if they are others than before.
    pub(super) fn define(&mut self, text: &str) -> bool {
        // The thread of the views tells what is wrong with definitions, and keeps the last ones too.
        let Ok(Definitions { upcasters, views, .. }) = definitions::parse(text) else {
            return false;
        };
        self.names = views.into_iter().map(|(name, _)| name).collect();
        let definitions = Definitions { upcasters, ..Definitions::default() };
        *self.upcasters.definitions() != definitions && self.upcasters.define(&definitions).is_ok()
    }

    /// Returns true if a row is there after a group.
    pub(super) fn has(&mut self, group: &Group, needed: &NeededRow) -> Result<bool, NotYet> {
        let Ok(Some(row)) = self.row(group, &needed.view, &needed.key)? else { return Ok(false) };
        Ok(needed.cells.iter().all(|(column, value)| row.get(column) == Some(value)))
    }

    /// Returns a row as it is after a group.
    pub(super) fn row(
        &mut self,
        group: &Group,
        view: &str,
        key: &[Value],
    ) -> Result<RowAnswer, NotYet> {
        if self.missed.as_ref().is_some_and(|it| it.try_recv() == Err(TryRecvError::Empty)) {
            return Err(NotYet::LateViews);
        }
        let (after, types): (_, Vec<_>) = (group.after, group.types().map(str::to_owned).collect());
        let (view, key, (answer, answered)) = (view.to_owned(), key.to_vec(), channel());
        let is_defined = self.names.contains(&view);
        self.views.run_detached_on_latest(move |engine| {
            let basis = engine.basis(&[&view]);
            let is_coming =
                (is_defined || engine.building().is_some()) && engine.view(&view).is_none();
            // The writer may have given up.
            let _ = answer.send(if engine.position() != after || is_coming {
                Err(NotYet::LateViews)
            } else if types.iter().any(|event_type| basis.reads(event_type)) {
                Err(NotYet::OpenGroup)
            } else if let Some(stale) =
                engine.stale_row(&view, &key).filter(|it| it.event.is_some())
            {
                Err(NotYet::Stale(stale))
            } else {
                Ok(engine.row(&view, &key))
            });
        });
        let row = answered.recv_timeout(PATIENCE);
        self.missed = row.is_err().then_some(answered);
        row.unwrap_or(Err(NotYet::LateViews))
    }
}
