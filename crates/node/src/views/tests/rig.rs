//! Views with a small window, beside an engine that keeps everything.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use everview_cluster::History;
use everview_core::{
    BatchProjector, DefineError, Definitions, Engine, Event, Limits, NewEvent, Position,
    ProjectError, Rng, Row, RowChange, Timestamp, Value,
};
use everview_sync::definitions;
use tempfile::TempDir;

use crate::feed::Commit;
use crate::log::{
    Draft, EventLog as _, LogError, LogKeys, LogReader, MemoryLog, Record, erased_json,
};
use crate::platform::traces::Spans;
use crate::views::{
    ErasurePlan, ErasurePreparation, LogEngine, MemoryBudget, ViewArchive, ViewsHandle,
};

pub(super) const VIEWS: &str = r#"
[upcasters.Old]
to = "Set"
rename = { m = "n" }
[views.latest]
key = "data.k"
on.Set.set = { id = "id", n = "data.n", version = "stream_version", at = "time", big = "data.big" }
on.Set.add.sum = "data.n"
on.Bad.add.sum = "data.n"
[views.streams]
key = "subject"
on.Set.set = { version = "stream_version", epoch = "epoch" }
on.Gone.delete = true
retain = { time = "10 minutes", rows = 200 }
[views.totals]
sql = "SELECT n % 5 AS part, COUNT(DISTINCT id) AS ids, MAX(sum) AS most FROM latest GROUP BY 1"
[views.pairs]
sql = "SELECT s.subject, l.id FROM streams s JOIN latest l ON l.k = s.version ORDER BY 1 LIMIT 9"
"#;

/// A view in Rust, which sets whole streams aside.
#[derive(Debug)]
struct Lengths;

impl BatchProjector for Lengths {
    fn key(&self) -> Vec<String> {
        vec!["length".into()]
    }

    fn columns(&self) -> Vec<String> {
        vec!["stream".into(), "version".into()]
    }

    fn reads(&self, _: &str) -> bool {
        true
    }

    fn project(
        &self,
        events: &[Event<'_>],
        _: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        let change = |event: &Event<'_>| {
            let key = vec![Value::Int(event.data.len().try_into().unwrap())];
            let values = Some(vec![event.subject.into(), event.version.cast_signed().into()]);
            let refused = ProjectError::Refused("it is bad".into());
            if event.event_type == "Bad" {
                Err(refused)
            } else {
                Ok(vec![RowChange { key, values }])
            }
        };
        events.iter().map(change).collect()
    }
}

/// Returns the name, the digest, the rows and the number of refused events of each view.
pub(super) fn rows(engine: &Engine) -> Vec<String> {
    let of_view = |view: everview_core::View<'_>| {
        let name = view.name();
        let rows = view.rows().collect::<Vec<_>>();
        format!("{name} {} {} {rows:?}", view.digest(), engine.quarantined(name))
    };
    engine.views().map(of_view).collect()
}

/// A log that can be rewritten, and counts the events that are read.
#[derive(Debug, Clone, Default)]
struct CountedLog(Arc<Mutex<MemoryLog>>, Arc<AtomicU64>);

impl LogReader for CountedLog {
    fn read(&mut self, after: Position, limit: usize) -> Result<Vec<Record>, LogError> {
        let records = self.0.lock().unwrap().read(after, limit)?;
        self.1.fetch_add(records.len() as u64, Ordering::Relaxed);
        Ok(records)
    }

    fn stream(
        &mut self,
        name: &str,
        after: Position,
        limit: usize,
    ) -> Result<Vec<Record>, LogError> {
        self.0.lock().unwrap().stream(name, after, limit)
    }

    fn verify(&mut self) -> Result<(), LogError> {
        self.0.lock().unwrap().verify()
    }

    fn back_up(&mut self, file: &Path) -> Result<(), LogError> {
        self.0.lock().unwrap().back_up(file)
    }
}

pub(crate) struct Rig {
    pub(crate) views: ViewsHandle,
    pub(super) whole: LogEngine,
    pub(super) definitions: Definitions,
    pub(super) budget: MemoryBudget,
    /// Makes the event at a position.
    pub(super) event: fn(&mut Rng, u64) -> NewEvent,
    thread: JoinHandle<()>,
    log: CountedLog,
    keys: Option<Arc<LogKeys>>,
    has_code: bool,
    folder: TempDir,
}

fn engine(definitions: &Definitions, has_code: bool) -> Engine {
    let limits = Limits { duplicate_window: 1, checkpoint_events: 700, ..Limits::default() };
    let mut engine = Engine::new(limits);
    if has_code {
        engine.register_batched("lengths", Lengths).unwrap();
        engine.upcast("Older", "Old", |event| Ok(event.data.to_string())).unwrap();
    }
    engine.define(definitions).unwrap();
    engine
}

/// Returns an event of one of a few long streams, or of many short ones. Some are late.
fn event(rng: &mut Rng, position: u64) -> NewEvent {
    let k = rng.below(100);
    let n = rng.below(100);
    let (event_type, data) = match rng.below(1_000) {
        0 => ("Bad", format!(r#"{{"k":{},"n":"x"}}"#, 90 + k % 10)),
        1..100 => ("Gone", "{}".into()),
        100..150 => ("Old", format!(r#"{{"k":{k},"m":{n}}}"#)),
        150..200 => ("Older", format!(r#"{{"k":{k},"m":{n}.5}}"#)),
        _ => ("Set", format!(r#"{{"k":{k},"n":{n},"big":{}}}"#, (1 << 62) + n)),
    };
    let stream = match rng.below(10) {
        0 => rng.below(20),
        1 => rng.below(position),
        _ => position / 3,
    };
    let second = if rng.below(400) == 0 { rng.below(position + 500) } else { position };
    NewEvent {
        id: format!("{position}-{:032x}", rng.below(u64::MAX)),
        source: "/test".into(),
        event_type: event_type.into(),
        subject: format!("s-{stream}"),
        time: (rng.below(50) > 0).then(|| Timestamp::from_millis(1_000 * second.cast_signed())),
        data,
        attributes: Vec::new(),
    }
}

impl Rig {
    pub(crate) fn new(text: &str, window: u64, is_sealed: bool) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let definitions = definitions::parse(text).unwrap();
        let file = folder.path().join("keys");
        LogKeys::add(&file).unwrap();
        let log = CountedLog::default();
        let budget = MemoryBudget { bytes: 1 << 30, window };
        let idle = ViewArchive::new(
            Box::new(log.clone()),
            &History::default(),
            Position::START,
            None,
            None,
            budget,
        );
        let (views, thread) =
            ViewsHandle::start::<LogError>(idle, || Ok(Engine::default())).unwrap();
        let keys = is_sealed.then(|| Arc::new(LogKeys::read(&file).unwrap()));
        let whole = LogEngine::new(engine(&definitions, true));
        let mut rig = Self {
            views,
            whole,
            definitions,
            budget,
            event,
            thread,
            log,
            keys,
            has_code: true,
            folder,
        };
        rig.restart();
        rig
    }

    pub(super) fn without_code(mut self) -> Self {
        self.has_code = false;
        self.whole = LogEngine::new(engine(&self.definitions, false));
        self.restart();
        self
    }

    /// Stops the views, and starts them in a new term.
    pub(super) fn restart(&mut self) {
        let mut log = self.log.0.lock().unwrap();
        log.lead().unwrap();
        let history = log.history().clone();
        let head = log.head();
        drop(log);
        self.views.messages = std::sync::mpsc::channel().0;
        std::mem::replace(&mut self.thread, std::thread::spawn(|| {})).join().unwrap();
        self.log.1.store(0, Ordering::Relaxed);
        let mut archive = ViewArchive::new(
            Box::new(self.log.clone()),
            &history,
            head,
            Some(self.folder.path()),
            self.keys.as_ref(),
            self.budget,
        );
        archive.spilling.bytes = 256 << 10;
        archive.ahead = vec![Box::new(self.log.clone()), Box::new(self.log.clone())];
        let definitions = self.definitions.clone();
        let has_code = self.has_code;
        (self.views, self.thread) =
            ViewsHandle::start::<LogError>(archive, move || Ok(engine(&definitions, has_code)))
                .unwrap();
    }

    /// Returns the number of events that the views have read from the log since their start.
    pub(super) fn events_read(&self) -> u64 {
        self.log.1.load(Ordering::Relaxed)
    }

    /// Returns the finished files of the views.
    pub(super) fn files(&self) -> Vec<PathBuf> {
        let folders =
            ["views.snapshots", "views.outline"].map(|name| self.folder.path().join(name));
        let entries = folders.into_iter().flat_map(fs::read_dir).flatten();
        let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
        files.retain(|file| file.extension().is_none());
        files.sort();
        files
    }

    /// Returns the position of the last finished snapshot, or 0.
    pub(super) fn last_snapshot(&self) -> u64 {
        let folder = self.folder.path().join("views.snapshots");
        let position = |file: PathBuf| {
            file.strip_prefix(&folder).ok()?.to_str()?.split_once('-')?.0.parse().ok()
        };
        self.files().into_iter().filter_map(position).max().unwrap_or(0)
    }

    pub(super) fn disk_bytes(&self) -> u64 {
        self.files().iter().flat_map(fs::metadata).map(|about| about.len()).sum()
    }

    /// Appends events in one commit.
    pub(super) fn commit(&mut self, rng: &mut Rng, events: u64) {
        self.commit_padded(rng, events, 0);
    }

    /// Does the same with so many more bytes in each event.
    pub(super) fn commit_padded(&mut self, rng: &mut Rng, events: u64, bytes: usize) {
        let mut log = self.log.0.lock().unwrap();
        let after = log.head();
        let mut drafts = Vec::new();
        for position in after.get() + 1..=after.get() + events {
            let mut event = (self.event)(rng, position);
            event.data.insert_str(1, &" ".repeat(bytes));
            let version = log.version(&event.subject).unwrap() + 1;
            drafts.push(Draft { json: event.to_json(), event, version });
            log.append(&drafts[drafts.len() - 1..], &[]).unwrap();
        }
        let term = log.history().last().unwrap();
        self.views.fold(&Arc::new(Commit::new(after, term, drafts, Spans::default())));
        while self.whole.read(&mut *log, usize::MAX).unwrap() {}
    }

    /// Appends events in commits of any size, and waits for the views.
    pub(crate) async fn append(&mut self, rng: &mut Rng, mut events: u64) {
        while events > 0 {
            let count = 1 + rng.below(events.min(400));
            self.commit(rng, count);
            events -= count;
        }
        assert!(self.views.catch_up().await);
    }

    /// Replaces the definitions while events arrive. Returns the error if they are refused.
    pub(super) async fn begin_define(&mut self, text: &str, rng: &mut Rng) -> Option<DefineError> {
        let parsed = definitions::parse(text).unwrap();
        let begun = self.views.run_on_latest(move |engine| engine.begin_define_or_await(&parsed));
        begun.await.unwrap().unwrap();
        self.append(rng, 300).await;
        self.views.states().wait_for(|state| state.building.is_none()).await.unwrap();
        self.views.run_on_latest(|engine| engine.build_error().cloned()).await.unwrap()
    }

    pub(super) async fn define(&mut self, text: &str, rng: &mut Rng) {
        assert_eq!(self.begin_define(text, rng).await, None);
        self.definitions = definitions::parse(text).unwrap();
        self.whole.engine.define(&self.definitions).unwrap();
    }

    /// Gives the log another history, in which the events of a stream have lost their data.
    pub(super) fn erase_in_log(&mut self, stream: &str) {
        let mut log = self.log.0.lock().unwrap();
        let mut erased = MemoryLog::default();
        for Record { position, epoch, version, mut json } in
            log.read(Position::START, usize::MAX).unwrap()
        {
            while erased.history().epoch() < epoch {
                erased.lead().unwrap();
            }
            let mut event = NewEvent::from_json(&json).unwrap();
            if event.subject == stream {
                json = erased_json(position.get(), 0, &event.event_type, event.time);
                event = NewEvent::from_json(&json).unwrap();
            }
            erased.append(&[Draft { event, json, version }], &[]).unwrap();
        }
        assert_eq!(erased.head(), log.head());
        *log = erased;
        self.whole = LogEngine::new(engine(&self.definitions, self.has_code));
        while self.whole.read(&mut *log, usize::MAX).unwrap() {}
    }

    /// Lets the views prepare an erasure.
    pub(super) fn prepare_erasure(&self, stream: &str) -> ErasurePreparation {
        let plan = ErasurePlan { slots: [(stream.into(), 0)].into(), ..ErasurePlan::default() };
        self.views.prepare_erasure(&plan.into(), Box::new(self.log.clone()))
    }

    pub(super) fn erase(&mut self, stream: &str) {
        self.erase_in_log(stream);
        let log = self.log.0.lock().unwrap();
        self.views.rewrite(log.history().clone(), log.head(), ["$erased-0".into()].into());
    }
}
