//! Long queries, which take turns with each other and with all other work of the views.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use everview_core::{Engine, Found, ReadError, Scan, ScanStep, Selection};
use tokio::sync::oneshot;

/// The maximum number of rows that a query looks at in one go.
const SHORT_ROWS: usize = 8_192;

/// The rows of a step, and the time after which no more steps are taken in a turn.
const STEP_ROWS: usize = 256;
const TIME_SLICE: Duration = Duration::from_millis(2);

/// The maximum number of scans at a time, since each one keeps the rows that change. Further ones wait.
const MAX_SCANS: usize = 8;

/// Returns the rows that may be read with the present definitions and permissions, if any.
pub(crate) type SelectFn = Box<dyn Fn(&Engine) -> Option<Selection> + Send>;

/// A query of the latest rows.
pub(super) struct LatestQuery {
    pub(super) select: SelectFn,
    pub(super) reply: oneshot::Sender<Option<Result<Found, ReadError>>>,
}

impl LatestQuery {
    fn send(self, result: Option<Result<Found, ReadError>>) {
        // The client may have hung up.
        let _ = self.reply.send(result);
    }
}

/// The long queries that are not answered yet.
#[derive(Default)]
pub(super) struct PendingScans {
    running: VecDeque<(LatestQuery, Scan)>,
    waiting: VecDeque<LatestQuery>,
}

impl PendingScans {
    pub(super) fn is_empty(&self) -> bool {
        self.running.is_empty() && self.waiting.is_empty()
    }

    /// Answers a short query, or begins a long one.
    pub(super) fn begin(&mut self, engine: &mut Engine, query: LatestQuery) {
        let Some(selection) = (query.select)(engine) else { return query.send(None) };
        let result = match engine.begin_find(&selection, SHORT_ROWS) {
            Ok(Some(_)) if MAX_SCANS <= self.running.len() => {
                return self.waiting.push_back(query);
            }
            Ok(Some(scan)) => return self.running.push_back((query, scan)),
            Ok(None) => engine.find(&selection, None),
            Err(error) => Err(error),
        };
        query.send(Some(result));
    }

    /// Goes on with the next scan for a moment.
    pub(super) fn run_time_slice(&mut self, engine: &mut Engine) {
        if self.running.len() < MAX_SCANS
            && let Some(query) = self.waiting.pop_front()
        {
            return self.begin(engine, query);
        }
        let Some((query, mut scan)) = self.running.pop_front() else { return };
        let start = Instant::now();
        while !query.reply.is_closed() {
            let result = match engine.find_step(&mut scan, STEP_ROWS) {
                Ok(ScanStep::Partly) if start.elapsed() < TIME_SLICE => continue,
                Ok(ScanStep::Partly) => return self.running.push_back((query, scan)),
                Ok(ScanStep::Found(found)) => Ok(*found),
                Ok(_) => return self.waiting.push_back(query),
                Err(error) => Err(error),
            };
            return query.send(Some(result));
        }
    }
}
