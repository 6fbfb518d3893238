//! The steps of a paced query, which run on the views thread.

use std::time::{Duration, Instant};

use everview_core::{Digest, Engine, Found, ReadError, Scan, ScanStep, Selection, View};

use super::pacer::PacerTurn;
use super::{MAX_ROWS, MAX_SOURCES, PacedError, ReadPermissions};
use crate::reads::RowsError;
use crate::reads::hidden_keys::withhold_error;

/// The time after which a step looks at no further rows.
const STEP_TIME: Duration = Duration::from_millis(1);

/// The maximum number of rows between two looks at the clock: for a condition that only compares, and for
/// any other.
const MAX_COMPARED_ROWS: usize = 2_048;
const MAX_COMPUTED_ROWS: usize = 16;

/// All that the result of a query depends on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SourceVersion {
    narrowed: Selection,
    redefinitions: u64,
    /// Those of the views behind its views too, since a digest covers neither order nor errors.
    digests: Vec<Digest>,
    stale: usize,
}

pub(super) enum SearchOutcome {
    Partly,
    Unchanged,
    Found(Box<Found>, Box<SourceVersion>),
}

pub(super) struct RowSearch {
    selection: Selection,
    /// The views that only its subqueries read.
    other_views: Vec<String>,
    permissions: ReadPermissions,
    known: Option<SourceVersion>,
    /// The version at which the scan began.
    begun: Option<SourceVersion>,
    redefinitions: u64,
    max_rows: usize,
    /// The time of its steps so far.
    pub(super) work: Duration,
}

impl RowSearch {
    pub(super) fn new(
        selection: Selection,
        permissions: ReadPermissions,
        known: Option<SourceVersion>,
        redefinitions: u64,
    ) -> Result<Self, PacedError> {
        let mut outline = selection.condition_outline();
        if permissions.is_limited() && MAX_SOURCES < outline.sources {
            return Err(PacedError::TooManySources(outline.sources));
        }
        outline.views.retain(|name| name != selection.view());
        let only_compares = outline.operations.is_empty() && !selection.has_subquery();
        Ok(Self {
            selection,
            other_views: outline.views,
            permissions,
            known,
            begun: None,
            redefinitions,
            max_rows: if only_compares { MAX_COMPARED_ROWS } else { MAX_COMPUTED_ROWS },
            work: Duration::ZERO,
        })
    }

    /// Takes a step, and charges its time.
    pub(super) fn step(
        &mut self,
        engine: &mut Engine,
        scan: &mut Option<Scan>,
        turn: PacerTurn,
    ) -> Result<SearchOutcome, PacedError> {
        let start = Instant::now();
        let outcome = self.advance(engine, scan, start);
        self.work += start.elapsed();
        turn.charge(start.elapsed());
        match outcome {
            Ok(SearchOutcome::Found(found, _)) if MAX_ROWS < found.rows.len() => {
                Err(PacedError::TooLarge)
            }
            Err(RowsError::Read(ReadError::TooLarge { .. })) => Err(PacedError::TooLarge),
            other => Ok(other?),
        }
    }

    fn advance(
        &mut self,
        engine: &mut Engine,
        scan: &mut Option<Scan>,
        start: Instant,
    ) -> Result<SearchOutcome, RowsError> {
        let present = self.version(engine)?;
        // With other permissions, the scan begins again.
        let version = match self.begun.take().filter(|begun| begun.narrowed == present.narrowed) {
            Some(begun) => begun,
            None if self.known.as_ref() == Some(&present) => return Ok(SearchOutcome::Unchanged),
            None => {
                *scan = engine.begin_find(&present.narrowed, self.max_rows)?;
                present
            }
        };
        // Nobody knows yet what a row costs, so their number grows slowly.
        let mut rows = 1;
        let mut found = loop {
            let Some(scan) = scan else { break engine.find(&version.narrowed, None)?.into() };
            match engine.find_step(scan, rows)? {
                ScanStep::Found(found) => break found,
                ScanStep::Partly if start.elapsed() < STEP_TIME => {
                    rows = self.max_rows.min(2 * rows);
                }
                ScanStep::Partly => {
                    self.begun = Some(version);
                    return Ok(SearchOutcome::Partly);
                }
                _ => return Ok(SearchOutcome::Partly),
            }
        };
        found.stale = found.stale.max(version.stale);
        if self.permissions.is_limited() {
            found.conceal_digest();
        }
        if found.hides_key {
            withhold_error(&mut found.left_out);
        }
        Ok(SearchOutcome::Found(found, version.into()))
    }

    fn version(&self, engine: &Engine) -> Result<SourceVersion, RowsError> {
        let mut narrowed = self.permissions.narrow(engine, self.selection.clone())?;
        let mut stale = engine.count_stale(&narrowed);
        // The engine refuses the views that are not added here.
        for name in self.other_views.iter().filter(|_| self.permissions.is_limited()) {
            let whole = Selection::new(name).without_sources();
            if let Ok(readable) = self.permissions.narrow(engine, whole) {
                stale += engine.count_stale(&readable);
                narrowed = narrowed.reading(readable);
            }
        }
        let others = self.other_views.iter().map(String::as_str);
        let basis = engine.basis(&others.chain([narrowed.view()]).collect::<Vec<_>>());
        let digests =
            basis.names().filter_map(|name| engine.view(name)).map(View::digest).collect();
        Ok(SourceVersion { narrowed, redefinitions: self.redefinitions, digests, stale })
    }
}
