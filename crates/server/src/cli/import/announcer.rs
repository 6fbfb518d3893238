//! Tells the reactions of a target which events are imported, and the operator what became of their rows.

use everview_core::NewEvent;
use everview_node::log::MovedEvent;
use everview_node::services::reactions::{ImportReceipt, ImportStage, ImportStep};

use super::{EventTarget, ImportError};
use crate::cli::progress::counted;

pub(super) struct ImportAnnouncer {
    /// True if overdue rows are work.
    overdue: bool,
    /// The number of the import, from its first batch on.
    import: Option<u32>,
    /// True once the target has reactions that rest.
    has_paused_reactions: bool,
}

impl ImportAnnouncer {
    pub(super) const fn new(overdue: bool) -> Self {
        Self { overdue, import: None, has_paused_reactions: false }
    }

    /// Announces events that are written next. Returns a line when the reactions begin to rest.
    pub(super) fn announce(
        &mut self,
        target: &mut dyn EventTarget,
        events: &[MovedEvent],
    ) -> Result<Option<&'static str>, ImportError> {
        let Some(first) = events.first() else { return Ok(None) };
        let import = *self.import.get_or_insert_with(|| number_of(&first.event));
        let mut step = ImportStep::new(import, ImportStage::Batch, self.overdue);
        for MovedEvent { event, .. } in events {
            step.add_event(&event.source, &event.id);
        }
        let begins = target.announce(&step)?.has_reactions && !self.has_paused_reactions;
        self.has_paused_reactions |= begins;
        Ok(begins.then_some("the reactions are paused. If you interrupt this, run it again or POST /reactions/resume"))
    }

    /// Lets the reactions go on. Returns the lines that report on them.
    pub(super) fn finish(
        &self,
        target: &mut dyn EventTarget,
        stage: ImportStage,
    ) -> Result<Vec<String>, ImportError> {
        let Some(import) = self.import.filter(|_| self.has_paused_reactions) else {
            let line = "--overdue has no effect, since the target has no reactions yet: define them with old = true";
            return Ok(self
                .import
                .filter(|_| self.overdue)
                .map(|_| line.into())
                .into_iter()
                .collect());
        };
        if self.overdue && stage == ImportStage::Stop {
            return Ok(vec![
                "the reactions stay paused until this import is complete, or until POST /reactions/resume"
                    .into(),
            ]);
        }
        let ImportReceipt { skipped, .. } =
            target.announce(&ImportStep::new(import, stage, self.overdue))?;
        let mut lines = vec![format!(
            "the reactions go on. {}",
            match (self.overdue, &skipped) {
                (true, _) => "The new rows are work, also the overdue ones",
                (false, Some(_)) => "Only new rows whose time is ahead are work",
                (false, None) =>
                    "Only new rows whose time is ahead are work; GET /reactions counts the others as skipped",
            }
        )];
        for (name, count) in skipped.into_iter().flatten().filter(|(_, count)| 0 < *count) {
            lines.push(format!(
                "the reaction `{name}` has {} in all. To have that work done: POST /reactions/retry?reaction={name}&skipped=true",
                counted(count, "skipped row", "skipped rows")
            ));
        }
        Ok(lines)
    }
}

/// Numbers an import by its first event, so that the same command goes on with an interrupted one.
fn number_of(event: &NewEvent) -> u32 {
    let hash = blake3::hash(format!("{}\n{}", event.source, event.id).as_bytes());
    u32::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}
