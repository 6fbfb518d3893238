//! The only ways from folding and seeking into the code for SQL.
//!
//! Only calls that take definitions or a selection name [`INTERPRETER`]. So the linker drops the parser, the operators
//! and the time zones from a program whose views are all written in Rust.

use alloc::vec::Vec;

use super::FoldSource;
use crate::dataflow::{Query, QueryState, QueryView};
use crate::engine::define::backfill::Deriving;
use crate::engine::{Program, Subscriptions, ViewState, Views};
use crate::projection::{Declared, EventScope, HeldEvent, Scratch};
use crate::stale::{StaleSearch, WantedRows};
use crate::table::{Recorder, Table};
use crate::{DefineError, Definitions, OverBudget, ProjectError, StaleRow};

#[derive(Debug)]
#[expect(clippy::type_complexity, reason = "these are the signatures of the functions below")]
pub(crate) struct Interpreter {
    pub(crate) compile: fn(&mut Views, &Definitions, &Program) -> Result<(), DefineError>,
    pub(super) fold_flat: fn(&mut Views, usize, usize, FoldSource<'_>) -> Option<usize>,
    pub(crate) fold: fn(
        &Declared,
        usize,
        &mut EventScope<'_>,
        &mut Scratch,
        &mut Recorder<'_>,
    ) -> Result<(), ProjectError>,
    pub(crate) hold: fn(&Declared, HeldEvent, Option<&mut EventScope<'_>>, &mut Table),
    pub(crate) derive: fn(&mut Deriving, &mut Views, &[ViewState], u64) -> bool,
    pub(super) update_derived: fn(&mut Views, usize) -> Result<Option<u64>, OverBudget>,
    pub(crate) checkpoint: fn(&Query) -> QueryState,
    pub(crate) restore: fn(&mut Query, &QueryState),
    pub(crate) stale: fn(
        &Query,
        QueryView<'_>,
        &WantedRows,
        Vec<Vec<StaleRow>>,
        &mut StaleSearch<'_>,
    ) -> Vec<StaleRow>,
    pub(crate) follow: fn(&mut Subscriptions, &mut Views),
    pub(crate) attach: fn(&mut Subscriptions, &mut Views),
    pub(crate) detach: fn(&mut Subscriptions, &mut Views, &dyn Fn(&str) -> bool),
}

pub(crate) static INTERPRETER: Interpreter = Interpreter {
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
