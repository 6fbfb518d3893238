//! Dry runs of drafts, on two forks of the open log. The log itself goes on meanwhile.

use everview_core::{DefineError, Definitions, Engine};
use everview_protocol::release::{
    Comparison, Mistake, application_warning, check, check_keeps_hidden, check_keeps_rules,
    removed_parts,
};
use everview_protocol::session::{DraftRequest, Reply};
use everview_sync::definitions;

use super::{FOLD_STEP_EVENTS, Session};

/// The rows that are compared between two checks of the clock.
const COMPARISON_STEP_ROWS: usize = 5_000;

/// A dry run that is under way.
pub(super) struct DraftReplay {
    /// The request that waits for it.
    id: u32,
    text: String,
    event: Option<u64>,
    removed: Vec<String>,
    application_warning: Option<Mistake>,
    before: Engine,
    after: Engine,
    comparison: Option<Comparison>,
}

impl Session {
    pub(super) fn handle_draft(&mut self, id: u32, request: DraftRequest) {
        let reply = match request {
            DraftRequest::DryRun { in_use, text, event } => {
                self.end_dry_run();
                let Err(reply) = self.begin_dry_run(id, &in_use, text, event) else { return };
                *reply
            }
            DraftRequest::Preview { edit, sort } => return self.preview(id, edit, sort),
            DraftRequest::Keep(edit) => return self.keep_view(id, &edit),
            DraftRequest::Cancel => {
                self.end_dry_run();
                self.end_preview();
                Reply::Done
            }
        };
        self.reply(id, reply);
    }

    pub(super) fn end_dry_run(&mut self) {
        if let Some(replay) = self.dry_run.take() {
            self.reply(replay.id, Reply::Done);
        }
    }

    /// Begins a dry run, or returns the reply if it needs no replay.
    fn begin_dry_run(
        &mut self,
        id: u32,
        in_use: &str,
        text: String,
        event: Option<u64>,
    ) -> Result<(), Box<Reply>> {
        let impossible = |error: &dyn ToString| Box::new(Reply::Impossible(error.to_string()));
        let wrong = |mistake| Box::new(Reply::DryRun(Err(mistake)));
        let engine = self.fork_set.root_mut();
        let draft = check(engine, &text).map_err(wrong)?;
        if self.mode.server().is_some() {
            check_keeps_hidden(in_use, &text)
                .and_then(|()| check_keeps_rules(in_use, &text))
                .map_err(|it| wrong(Mistake::of_reading(&text, &it)))?;
        }
        let removed = removed_parts(in_use, &text);
        let application_warning = application_warning(in_use, &text);
        let in_use = definitions::parse(in_use).map_err(|error| impossible(&error))?;
        if draft == in_use && draft == *engine.definitions() && engine.position() == engine.head() {
            let mut run = Comparison::of_same(engine, &text, event);
            run.removed = removed;
            run.warnings.extend(application_warning);
            return Err(Reply::DryRun(Ok(run.into())).into());
        }
        let mut fork = |definitions: &Definitions| {
            let mut fork = engine.fork(&[]).map_err(|error| impossible(&error))?;
            fork.seek(fork.head());
            if fork.definitions() != definitions {
                fork.begin_define(definitions).map_err(|error| impossible(&error))?;
            }
            Ok::<_, Box<Reply>>(fork)
        };
        let before = fork(&in_use)?;
        let after = fork(&draft)?;
        let comparison = None;
        let replay = DraftReplay {
            id,
            text,
            event,
            removed,
            application_warning,
            before,
            after,
            comparison,
        };
        self.dry_run = Some(replay.into());
        Ok(())
    }

    /// Goes on with the dry run until `is_due` returns true. Returns true if there is more to do.
    pub(super) fn replay_draft(&mut self, is_due: &mut dyn FnMut() -> bool) -> bool {
        while let Some(replay) = self.dry_run.as_mut().filter(|_| !is_due()) {
            if let Some(reply) = replay.step() {
                let id = replay.id;
                self.dry_run = None;
                self.reply(id, reply);
            }
        }
        self.dry_run.is_some()
    }
}

impl DraftReplay {
    /// Takes a step, and returns the reply after the last.
    fn step(&mut self) -> Option<Reply> {
        let Self { before, after, text, .. } = self;
        if let Some(error) = before.failure().or(after.failure()) {
            return Some(Reply::Impossible(error.to_string()));
        }
        if let Some(error) = before.build_error().map(DefineError::to_string) {
            return Some(Reply::Impossible(error));
        }
        if let Some(error) = after.build_error() {
            return Some(Reply::DryRun(Err(Mistake::of_defining(text, error, None))));
        }
        if before.building().is_some() || after.building().is_some() {
            before.build_step(FOLD_STEP_EVENTS);
            after.build_step(FOLD_STEP_EVENTS);
            return None;
        }
        let mut comparison =
            self.comparison.take().unwrap_or_else(|| Comparison::new(before, after));
        if !comparison.step(before, after, COMPARISON_STEP_ROWS) {
            self.comparison = Some(comparison);
            return None;
        }
        let mut run = comparison.finish((before, after), text, self.event);
        run.removed = std::mem::take(&mut self.removed);
        run.warnings.extend(self.application_warning.take());
        Some(Reply::DryRun(Ok(run.into())))
    }
}
