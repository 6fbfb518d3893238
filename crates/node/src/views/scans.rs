//! Long queries, which take turns with each other and with all other work of the views.

use std::time::{Duration, Instant};

use everview_core::{AtTime, Engine, Found, ReadError, Scan, ScanStep, Selection};
use tokio::sync::{Mutex, Semaphore};

use super::{NodeStopped, PastEngine, PastError, PastViews, PointInTime, SteppedScan, ViewsHandle};

/// The maximum number of rows that a query looks at in one go.
pub(super) const SHORT_ROWS: usize = 8_192;

/// The rows of a step, and the time after which no more steps are taken in a turn.
const STEP_ROWS: usize = 256;
const TIME_SLICE: Duration = Duration::from_millis(2);

/// The maximum number of scans at a time, since each one keeps the rows that change. Further ones wait.
const MAX_SCANS: usize = 8;

/// Returns the rows that may be read with the present definitions and permissions, if any.
pub(crate) type SelectFn = Box<dyn Fn(&Engine) -> Option<Selection> + Send>;

/// The result of a query, or none if its rows are closed.
type QueryResult = Option<Result<Found, ReadError>>;

/// The limits that all long queries share.
#[derive(Debug)]
pub(super) struct ScanTurns {
    scans: Semaphore,
    /// Held for each turn. With only one in the queue of the views, a short read waits for one at most.
    turn: Mutex<()>,
}

impl Default for ScanTurns {
    fn default() -> Self {
        Self { scans: Semaphore::new(MAX_SCANS), turn: Mutex::default() }
    }
}

impl ViewsHandle {
    /// Finds some of the latest rows. A long query lets other work go on meanwhile. Returns none if
    /// `select` does.
    pub(crate) async fn find(&self, select: SelectFn) -> Result<QueryResult, NodeStopped> {
        let tried = self.run_on_latest(move |engine| (begin(engine, &select, &mut None), select));
        let (found, mut select) = tried.await?;
        if let Some(found) = found {
            return Ok(found);
        }
        let _place = self.scan_turns.scans.acquire().await;
        let scan = SteppedScan::new(self.clone());
        loop {
            let _turn = self.scan_turns.turn.lock().await;
            let found;
            (found, select) =
                scan.step(move |engine, scan| (take_turn(engine, &select, scan), select)).await?;
            if let Some(found) = found {
                return Ok(found);
            }
        }
    }

    /// Finds rows of a view at a point, and for a time also returns what the log has there. Before the window of
    /// the serving engine, a long query lets other work go on meanwhile.
    pub(crate) async fn find_at(
        &self,
        engine: PastEngine,
        point: PointInTime,
        view: String,
        select: SelectFn,
    ) -> Result<(QueryResult, Option<AtTime>), PastError> {
        let turn = move |PastViews { engine, at, scan }: PastViews<'_>| {
            let found = match scan {
                Some(scan) => take_turn(engine, &select, scan)?,
                None => select(engine).map(|selection| engine.find(&selection, None)),
            };
            Some((found, at))
        };
        self.take_turns_at(engine, point, Some(view), turn).await
    }
}

/// Returns the result of a short query, or begins a long one.
fn begin(engine: &mut Engine, select: &SelectFn, scan: &mut Option<Scan>) -> Option<QueryResult> {
    let Some(selection) = select(engine) else { return Some(None) };
    match engine.begin_find(&selection, SHORT_ROWS) {
        Ok(None) => Some(Some(engine.find(&selection, None))),
        Ok(begun) => {
            *scan = begun;
            None
        }
        Err(error) => Some(Some(Err(error))),
    }
}

/// Goes on with a query for a moment, and returns its result once there is one.
fn take_turn(
    engine: &mut Engine,
    select: &SelectFn,
    scan: &mut Option<Scan>,
) -> Option<QueryResult> {
    let Some(running) = scan else { return begin(engine, select, scan) };
    let start = Instant::now();
    loop {
        match engine.find_step(running, STEP_ROWS) {
            Ok(ScanStep::Partly) if start.elapsed() < TIME_SLICE => {}
            Ok(ScanStep::Partly) => return None,
            Ok(ScanStep::Found(found)) => return Some(Some(Ok(*found))),
            Ok(_) => {
                *scan = None;
                return None;
            }
            Err(error) => return Some(Some(Err(error))),
        }
    }
}
