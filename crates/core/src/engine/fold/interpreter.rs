//! The only ways from folding and seeking into the code for SQL.
//!
//! Only calls that take definitions name [`INTERPRETER`]. So the linker drops the parser, the operators
//! and the time zones from a program whose views are all written in Rust.

use alloc::vec::Vec;

use super::FoldSource;
use crate::dataflow::{Dataflow, DataflowState};
use crate::engine::define::backfill::Backfill;
use crate::engine::{Engine, RustCode, ViewSet, ViewState};
use crate::projection::{DeclaredProjection, EventScope, QuarantinedEvent, ScratchBuffers};
use crate::stale::{StaleSearch, WantedRows};
use crate::table::{ChangeRecorder, Table};
use crate::{Breakage, DefineError, Definitions, OverBudget, ProjectError, StaleRow};

#[derive(Debug)]
pub(crate) struct SqlInterpreter {
    pub(crate) compile: fn(&mut ViewSet, &Definitions, &RustCode) -> Result<(), DefineError>,
    pub(super) fold_flat: fn(&mut ViewSet, usize, usize, FoldSource<'_>) -> Option<usize>,
    pub(crate) fold: fn(
        &DeclaredProjection,
        usize,
        &mut EventScope<'_>,
        &mut ScratchBuffers,
        &mut ChangeRecorder<'_>,
    ) -> Result<(), ProjectError>,
    pub(crate) hold:
        fn(&DeclaredProjection, QuarantinedEvent, Option<&mut EventScope<'_>>, &mut Table),
    pub(super) follow_unique: fn(&mut ViewSet),
    pub(super) has_duplicates: fn(&mut ViewSet) -> bool,
    pub(super) new_duplicate: fn(&mut ViewSet) -> Option<Breakage>,
}

pub(crate) static INTERPRETER: SqlInterpreter = SqlInterpreter {
    compile: ViewSet::compile_definitions,
    fold_flat: ViewSet::fold_flat,
    fold: DeclaredProjection::fold,
    hold: DeclaredProjection::hold,
    follow_unique: ViewSet::follow_unique,
    has_duplicates: ViewSet::has_duplicates,
    new_duplicate: ViewSet::new_duplicate,
};

/// The code of derived views, which only compiling a `SELECT` names.
#[derive(Debug)]
pub(crate) struct DataflowCode {
    pub(crate) derive: fn(&mut Backfill, &mut ViewSet, &[ViewState], u64) -> bool,
    pub(super) update_derived: fn(&mut ViewSet, usize) -> Result<Option<u64>, OverBudget>,
    pub(crate) checkpoint: fn(&Dataflow) -> DataflowState,
    pub(crate) restore: fn(&mut Dataflow, &DataflowState),
    pub(crate) stale: fn(&Engine, usize, &WantedRows, &mut StaleSearch<'_>) -> Vec<StaleRow>,
}

pub(crate) static DATAFLOW: DataflowCode = DataflowCode {
    derive: Backfill::advance,
    update_derived: ViewSet::update_derived,
    checkpoint: Dataflow::checkpoint,
    restore: Dataflow::restore,
    stale: Engine::stale_in_derived,
};
