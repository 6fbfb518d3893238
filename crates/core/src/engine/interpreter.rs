//! The only ways from folding and seeking into the code for SQL.
//!
//! Only calls that take definitions or a selection name [`INTERPRETER`]. So the linker drops the parser, the operators
//! and the time zones from a program whose views are all written in Rust.

use alloc::vec::Vec;

use super::deriving::Deriving;
use super::fold::FoldSource;
use super::{Program, Subscriptions, ViewState, Views};
use crate::dataflow::{Query, QueryState, QueryView};
use crate::projection::{Declared, EventScope, HeldEvent, Scratch};
use crate::stale::{StaleSearch, WantedRows};
use crate::table::{Recorder, Table};
use crate::{DefineError, Definitions, OverBudget, ProjectError, StaleRow};

#[derive(Debug)]
#[expect(clippy::type_complexity, reason = "these are the signatures of the functions below")]
pub(super) struct Interpreter {
    pub(super) compile: fn(&mut Views, &Definitions, &Program) -> Result<(), DefineError>,
    pub(super) fold_flat: fn(&mut Views, usize, usize, FoldSource<'_>) -> Option<usize>,
    pub(super) fold: fn(
        &Declared,
        usize,
        &mut EventScope<'_>,
        &mut Scratch,
        &mut Recorder<'_>,
    ) -> Result<(), ProjectError>,
    pub(super) hold: fn(&Declared, HeldEvent, Option<&mut EventScope<'_>>, &mut Table),
    pub(super) derive: fn(&mut Deriving, &mut Views, &[ViewState], u64) -> bool,
    pub(super) update_derived: fn(&mut Views, usize) -> Result<Option<u64>, OverBudget>,
    pub(super) checkpoint: fn(&Query) -> QueryState,
    pub(super) restore: fn(&mut Query, &QueryState),
    pub(super) stale: fn(
        &Query,
        QueryView<'_>,
        &WantedRows,
        Vec<Vec<StaleRow>>,
        &mut StaleSearch<'_>,
    ) -> Vec<StaleRow>,
    pub(super) follow: fn(&mut Subscriptions, &mut Views),
    pub(super) attach: fn(&mut Subscriptions, &mut Views),
    pub(super) detach: fn(&mut Subscriptions, &mut Views, &dyn Fn(&str) -> bool),
}

pub(super) static INTERPRETER: Interpreter = Interpreter {
    compile: Views::compile_definitions,
    fold_flat: Views::fold_flat,
    fold: Declared::fold,
    hold: Declared::hold,
    derive: Deriving::advance,
    update_derived: Views::update_derived,
    checkpoint: Query::checkpoint,
    restore: Query::restore,
    stale: Query::stale,
    follow: Subscriptions::follow_all,
    attach: Subscriptions::attach_all,
    detach: Subscriptions::detach_all,
};
