//! The open log and its forks, one of which is shown.

mod renumbering;

use everview_core::command::{Command, CommandBus, Past};
use everview_core::orders::Orders;
use everview_core::{
    CompareError, DefineError, Diff, DispatchError, Edit, Engine, ForkError, ForkPlan, Forks,
    NewEvent, Outcome, Position, StoredError,
};
use everview_protocol::session::{ForkState, WhatIf};

use renumbering::{Branches, HeldPositions};

/// The source of events that were added to a fork.
const SOURCE: &str = "/what-if";

/// The beginning of the ids of events from commands that were sent in a fork.
const COMMAND: &str = "command/what-if-";

/// An engine with its forks.
#[derive(Debug, Default)]
pub(super) struct ForkSet {
    root: Engine,
    /// A copy of the root without its registered views, if forks must lack these. Forks are then made
    /// from this, and it catches up only for them.
    trunk: Option<Engine>,
    forks: Forks,
    /// The fork that is shown; `None` for the log itself.
    current: Option<u64>,
    /// The number of events and commands that were added to forks, from which their ids are made.
    made_up: u64,
}

/// The reason why a fork cannot be made.
#[derive(Debug, thiserror::Error)]
pub(super) enum WhatIfError {
    /// There is no event at the position.
    #[error("there is no event #{position}")]
    NoEvent { position: u64 },
    /// The log refuses the change.
    #[error(transparent)]
    Fork(#[from] ForkError),
    /// The events cannot be copied.
    #[error(transparent)]
    Copy(#[from] StoredError),
    /// The views cannot be built without the registered ones.
    #[error(transparent)]
    Define(#[from] DefineError),
    /// The command cannot be decided.
    #[error(transparent)]
    Undecided(#[from] DispatchError),
    /// The rules do not allow the command at this position.
    #[error("the command is rejected after #{after}: {reason}")]
    Rejected { after: u64, reason: String },
    /// The command would have no effect at this position.
    #[error("the command has nothing to do after #{after}")]
    Nothing { after: u64 },
}

impl ForkSet {
    /// Creates the set for an engine, without forks.
    pub(super) fn new(root: Engine) -> Self {
        Self { root, ..Self::default() }
    }

    /// Leaves the registered views out of forks, with those that read them. A page's recorded
    /// changes would be wrong for any other events than its own.
    pub(super) fn leave_out_registered_views(&mut self) {
        self.trunk = Some(Engine::new(self.root.limits()));
    }

    /// Notes that the root's events after a position may have been replaced.
    pub(super) fn note_rewind(&mut self, position: Position) {
        if let Some(trunk) = self.trunk.as_mut().filter(|trunk| position < trunk.head()) {
            trunk.rewind(position);
        }
    }

    /// Gives the trunk the views, the events and the playhead of the root.
    fn update_trunk(&mut self) -> Result<(), WhatIfError> {
        let Some(trunk) = &mut self.trunk else { return Ok(()) };
        if trunk.definitions() != self.root.definitions() {
            trunk.expect_server_views(self.root.definitions());
            trunk.define(self.root.definitions())?;
        }
        trunk.read_stored(&self.root.store(trunk.head()))?;
        trunk.seek(self.root.position());
        Ok(())
    }

    /// Returns the engine that is shown.
    pub(super) fn engine(&self) -> &Engine {
        self.current
            .and_then(|number| self.forks.get(number))
            .map_or(&self.root, |fork| &fork.engine)
    }

    pub(super) fn engine_mut(&mut self) -> &mut Engine {
        match self.current.and_then(|number| self.forks.get_mut(number)) {
            Some(fork) => &mut fork.engine,
            None => &mut self.root,
        }
    }

    /// Returns the engine of the log itself.
    pub(super) fn root(&self) -> &Engine {
        &self.root
    }

    pub(super) fn root_mut(&mut self) -> &mut Engine {
        &mut self.root
    }

    /// Returns the fork that is shown.
    pub(super) fn current(&self) -> Option<u64> {
        self.current
    }

    /// Shows a fork or the log itself. Returns false if there is no such fork.
    pub(super) fn show_fork(&mut self, number: Option<u64>) -> bool {
        let is_there = number.is_none_or(|number| self.forks.get(number).is_some());
        if is_there {
            self.current = number;
        }
        is_there
    }

    /// Forks the engine that is shown, and shows the fork.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such event, or the log refuses the change.
    pub(super) fn fork(&mut self, what: &WhatIf) -> Result<(), WhatIfError> {
        let (edit, name) = self.edit(what)?;
        self.update_trunk()?;
        let trunk = self.trunk.as_mut().unwrap_or(&mut self.root);
        let number = self.forks.fork(trunk, self.current, &name, &[edit])?;
        self.current = Some(number);
        Ok(())
    }

    fn edit(&mut self, what: &WhatIf) -> Result<(Edit, String), WhatIfError> {
        let log = self.engine().log();
        let event = |position: u64| {
            log.get(Position::new(position)).ok_or(WhatIfError::NoEvent { position })
        };
        Ok(match what {
            WhatIf::Without { position } => {
                let name = format!("without #{position} {}", event(*position)?.event_type);
                (Edit::drop(Position::new(*position)), name)
            }
            WhatIf::Changed { position, data } => {
                let event = event(*position)?;
                let name = format!("#{position} {} changed", event.event_type);
                let changed = NewEvent { data: data.clone(), ..event.to_new() };
                (Edit::change(Position::new(*position), changed), name)
            }
            WhatIf::Added { after, event_type, stream, data } => {
                // It gets the time of the event before it, as there is no better one.
                let time = log.get(Position::new(*after)).and_then(|event| event.time);
                self.made_up += 1;
                let added = NewEvent {
                    id: self.made_up.to_string(),
                    source: SOURCE.into(),
                    event_type: event_type.clone(),
                    subject: stream.clone(),
                    time,
                    data: data.clone(),
                    attributes: Vec::new(),
                };
                let name = format!("{event_type} after #{after}");
                (Edit::add(Position::new(*after), vec![added]), name)
            }
            WhatIf::Commanded { after, command_type, stream, data } => {
                self.made_up += 1;
                let command = Command {
                    command_type: command_type.clone(),
                    stream: stream.clone(),
                    data: data.clone(),
                    idempotency_key: Some(format!("what-if-{}", self.made_up)),
                    expected_version: None,
                    metadata: Vec::new(),
                };
                let edit = decided(self.engine(), *after, &command)?;
                (edit, format!("{command_type} {stream} after #{after}"))
            }
        })
    }

    /// Deletes a fork and those made from it. If it was shown, its parent is shown instead.
    pub(super) fn discard(&mut self, number: u64) {
        let parent = self.forks.get(number).and_then(|fork| fork.plan.parent);
        self.forks.discard(number);
        if self.current.is_some_and(|current| self.forks.get(current).is_none()) {
            self.current = parent;
        }
    }

    /// Deletes the forks that were made from events after a position, and returns their names.
    pub(super) fn discard_after(&mut self, position: Position) -> Vec<String> {
        let mut plans = self.plans();
        plans.retain(|(_, plan)| plan.parent.is_none() && position < plan.head);
        for (number, _) in &plans {
            self.discard(*number);
        }
        plans.into_iter().map(|(_, plan)| plan.name).collect()
    }

    /// Makes all forks again after the views of the log itself have changed.
    pub(super) fn make_again(&mut self) {
        self.make_from(self.plans());
    }

    /// Replaces all forks by those of some plans.
    pub(super) fn make_from(&mut self, mut plans: Vec<(u64, ForkPlan)>) {
        if !plans.is_empty() && self.update_trunk().is_err() {
            plans.clear();
        }
        self.restore(plans);
    }

    /// Returns the plans from which the forks are made.
    pub(super) fn plans(&self) -> Vec<(u64, ForkPlan)> {
        self.forks.iter().map(|(number, fork)| (number, fork.plan.clone())).collect()
    }

    /// Returns the plan of the fork that is shown, after those of the forks that it was made from.
    pub(super) fn lineage(&self) -> Vec<(u64, ForkPlan)> {
        let plan = |number: Option<u64>| Some((number?, self.forks.get(number?)?.plan.clone()));
        // A parent has a lower number, unless a capsule was tampered with.
        let parent =
            |(number, child): &(u64, ForkPlan)| plan(child.parent.filter(|it| it < number));
        let mut lineage: Vec<_> = std::iter::successors(plan(self.current), parent).collect();
        lineage.reverse();
        lineage
    }

    /// Adds the forks of a lineage, except those that exist already. Returns the number that the
    /// last one has here.
    ///
    /// # Errors
    ///
    /// Returns an error if the log refuses a change. The forks stay as they were.
    pub(super) fn adopt(
        &mut self,
        lineage: Vec<(u64, ForkPlan)>,
    ) -> Result<Option<u64>, WhatIfError> {
        let mut plans = self.plans();
        let known = plans.len();
        let mut parent = None;
        for (wanted, plan) in lineage {
            let plan = ForkPlan { parent, ..plan };
            let existing = plans.iter().find(|(_, other)| *other == plan).map(|it| it.0);
            let next = plans.last().map_or(1, |(last, _)| last + 1);
            let number = existing.unwrap_or(wanted.min(u32::MAX.into()).max(next));
            plans.extend(existing.is_none().then_some((number, plan)));
            parent = Some(number);
        }
        if known < plans.len() {
            self.update_trunk()?;
            self.make(plans)?;
        }
        Ok(parent)
    }

    /// Makes forks from plans. If they belong to another log, there are none.
    pub(super) fn restore(&mut self, plans: Vec<(u64, ForkPlan)>) {
        if self.make(plans).is_err() {
            self.forks = Forks::default();
        }
        self.show_fork(self.current.filter(|number| self.forks.get(*number).is_some()));
    }

    fn make(&mut self, plans: Vec<(u64, ForkPlan)>) -> Result<(), ForkError> {
        let edits = plans.iter().flat_map(|(_, plan)| &plan.edits);
        let made_up = edits.flat_map(|edit| &edit.events).filter_map(number_of).max();
        let trunk = self.trunk.as_mut().unwrap_or(&mut self.root);
        self.forks = Forks::of_plans(trunk, plans)?;
        self.made_up = made_up.unwrap_or_default();
        Ok(())
    }

    /// Returns all forks, each after its parent.
    pub(super) fn states(&self) -> Vec<ForkState> {
        let state = |(number, fork): (u64, &everview_core::Fork)| ForkState {
            number,
            name: fork.plan.name.clone(),
            parent: fork.plan.parent,
            parting: fork.parting().get(),
            head: fork.engine.head().get(),
        };
        self.forks.iter().map(state).collect()
    }

    /// Returns what differs in a view between the parent of the current fork and the fork at a
    /// position. Returns nothing if no fork is shown.
    pub(super) fn diff_with_parent(
        &mut self,
        view: &str,
        position: Position,
    ) -> Option<Result<Diff, CompareError>> {
        let number = self.current?;
        let fork = self.forks.get(number)?;
        let parent = fork.plan.parent;
        let before = before(&fork.plan, position);
        let parting = fork.parting().min(position);
        let edits = fork.plan.edits.clone();
        let held = HeldPositions::of(&fork.engine, view);
        let trunk = self.trunk.as_mut().unwrap_or(&mut self.root);
        let Some(held) = held else {
            return Some(self.forks.diff(trunk, view, (parent, before), (Some(number), position)));
        };
        let mut since_parting =
            |side, to| self.forks.diff(trunk, view, (side, parting), (side, to));
        Some(since_parting(parent, before).and_then(|parent| {
            let fork = since_parting(Some(number), position)?;
            Ok(renumbering::compare(Branches { parent, fork }, &edits, &held))
        }))
    }
}

/// Returns the position in the parent that corresponds to one in the fork.
fn before(plan: &ForkPlan, position: Position) -> Position {
    // The numbers of events that the edits so far dropped and added.
    let mut behind = 0;
    let mut ahead = 0;
    for edit in &plan.edits {
        let begin = edit.after.get() + ahead - behind;
        let Some(inside) = position.get().checked_sub(begin) else { break };
        let added = edit.events.len() as u64;
        if inside < added {
            return Position::new(edit.after.get() + inside.min(edit.dropped));
        }
        behind += edit.dropped;
        ahead += added;
    }
    Position::new((position.get() + behind - ahead).min(plan.head.get()))
}

/// Returns a command's events after a position as an edit, with the time of the event before.
fn decided(engine: &Engine, after: u64, command: &Command) -> Result<Edit, WhatIfError> {
    let log = engine.log();
    let position = Position::new(after);
    let mut bus = CommandBus::new();
    let registered = bus.register(Orders);
    debug_assert_eq!(registered, Ok(()), "there is no other decider");
    let mut past = Past::new(log, position);
    let epoch = log.epoch_at(position);
    let time = log.time(position).unwrap_or_default();
    if let Outcome::Rejected(reason) = bus.dispatch(&mut past, epoch, time, command)? {
        return Err(WhatIfError::Rejected { after, reason });
    }
    let events = past.into_events();
    if events.is_empty() {
        Err(WhatIfError::Nothing { after })
    } else {
        Ok(Edit::add(position, events))
    }
}

/// Returns the number from which the id of an added event was made.
fn number_of(event: &NewEvent) -> Option<u64> {
    if event.source == SOURCE {
        return event.id.parse().ok();
    }
    event.id.strip_prefix(COMMAND)?.split('/').next()?.parse().ok()
}
