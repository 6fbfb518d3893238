//! Tests of the writer on a simulated disk.

mod states;

use std::path::Path;
use std::sync::Mutex;

use everview_cluster::{History, Term};
use everview_core::command::{Command, CommandBus, DispatchError, Outcome};
use everview_core::orders::Orders;
use everview_core::{Engine, NewEvent, Position};
use tempfile::TempDir;

use super::*;
use crate::feed::LogChange;
use crate::log::{Draft, IdempotencyRecord, SqliteLog};
use crate::views::{MemoryBudget, ViewArchive};

/// The state of a simulated disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Disk {
    Sound,
    Full,
    Failing,
    /// Answers cannot be looked up, but events can be written.
    Unreadable,
}

/// A log on a simulated disk.
#[derive(Debug)]
struct FaultyLog {
    log: SqliteLog,
    disk: Arc<Mutex<Disk>>,
}

impl FaultyLog {
    fn apply_fault(&mut self) -> Result<(), LogError> {
        let disk = *self.disk.lock().unwrap();
        self.log.set_most_bytes((disk == Disk::Full).then_some(1))?;
        match disk {
            Disk::Failing => Err(LogError::Other("the cable is loose".into())),
            _ => Ok(()),
        }
    }
}

impl EventLog for FaultyLog {
    fn history(&self) -> &History {
        self.log.history()
    }

    fn head(&self) -> Position {
        self.log.head()
    }

    fn lead(&mut self) -> Result<Term, LogError> {
        self.log.lead()
    }

    fn append(&mut self, events: &[Draft], receipts: &[IdempotencyRecord]) -> Result<(), LogError> {
        self.apply_fault()?;
        self.log.append(events, receipts)
    }

    fn can_append(&mut self) -> Result<(), LogError> {
        self.apply_fault()?;
        self.log.can_append()
    }

    fn version(&mut self, stream: &str) -> Result<u64, LogError> {
        self.log.version(stream)
    }

    fn find(&mut self, source: &str, id: &str) -> Result<Option<Position>, LogError> {
        self.log.find(source, id)
    }

    fn answer(&mut self, key: &str) -> Result<Option<String>, LogError> {
        if *self.disk.lock().unwrap() == Disk::Unreadable {
            return Err(LogError::Other("the cable is loose".into()));
        }
        self.log.answer(key)
    }

    fn reader(&self) -> Result<Box<dyn LogReader>, LogError> {
        self.log.reader()
    }
}

/// A writer on a simulated disk, and the positions that it published.
struct TestWriter {
    writer: Writer,
    disk: Arc<Mutex<Disk>>,
    published: mpsc::Receiver<Position>,
    thread: thread::JoinHandle<()>,
}

fn start(folder: &Path) -> TestWriter {
    start_with(folder, |bus| bus.register(Orders).unwrap())
}

fn start_with(
    folder: &Path,
    register: impl FnOnce(&mut CommandBus) + Send + 'static,
) -> TestWriter {
    start_in(folder, None, register)
}

fn start_in(
    folder: &Path,
    region: Option<u8>,
    register: impl FnOnce(&mut CommandBus) + Send + 'static,
) -> TestWriter {
    let mut log = SqliteLog::open(folder).unwrap();
    log.lead().unwrap();
    let disk = Arc::new(Mutex::new(Disk::Sound));
    let archive = ViewArchive::new(
        log.reader().unwrap(),
        log.history(),
        log.head(),
        None,
        None,
        MemoryBudget::new(None),
    );
    let (views, _) = ViewsHandle::start::<LogError>(archive, || Ok(Engine::default())).unwrap();
    let (publish, published) = channel();
    let feed = CommitPublisher::new(TransactionHold::default(), move |change| {
        if let LogChange::Appended(commit) = change {
            publish.send(commit.last()).unwrap();
        }
    });
    let setup = WriterSetup {
        recent: Arc::default(),
        metrics: Metrics::default(),
        region,
        views,
        definitions: Arc::default(),
        module: None,
        hold: feed.holds(),
        guards_tables: true,
    };
    let log = Box::new(FaultyLog { log, disk: Arc::clone(&disk) });
    let (writer, thread) = Writer::start(NodeLog::Own(log), setup, register, feed).unwrap();
    TestWriter { writer, disk, published, thread }
}

impl TestWriter {
    /// Stops the writer and starts another one on the same log.
    fn restart(self, folder: &TempDir) -> Self {
        drop(self.writer);
        self.thread.join().unwrap();
        start(folder.path())
    }
}

/// Returns a request with an event of 1 MB for each id.
fn events(ids: std::ops::Range<u64>) -> AppendRequest {
    let event = |id: u64| {
        let event = NewEvent {
            id: id.to_string(),
            source: "/shop".into(),
            event_type: "Noted".into(),
            subject: "notes".into(),
            time: None,
            data: format!("\"{}\"", "x".repeat(1_000_000)),
            attributes: Vec::new(),
        };
        let json = event.to_json();
        (event, json)
    };
    AppendRequest { events: ids.map(event).collect(), expected: None }
}

fn command(command_type: &str, stream: &str, data: &str, key: &str) -> Command {
    Command::from_json(stream, command_type, data).with_key(key)
}

#[tokio::test]
async fn a_full_disk_is_tried_again_although_reads_never_cease() {
    let folder = tempfile::tempdir().unwrap();
    let TestWriter { writer, disk, .. } = start(folder.path());
    *disk.lock().unwrap() = Disk::Full;
    writer.append(events(0..1)).await.unwrap_err();

    *disk.lock().unwrap() = Disk::Sound;

    let start = Instant::now();
    while let Some(failure) = writer.failure() {
        assert!(start.elapsed() < Duration::from_secs(30), "{failure}");
        writer.stored_outcome("key".into()).await.unwrap();
    }
}

#[tokio::test]
async fn a_disk_error_is_reported_to_clients_until_the_disk_works_again() {
    let folder = tempfile::tempdir().unwrap();
    let TestWriter { writer, disk, published, .. } = start(folder.path());
    assert_eq!(writer.append(events(0..1)).await.unwrap().positions, [Position::new(1)]);
    for (number, (failure, reason)) in
        (1..).zip([(Disk::Full, "the disk is full"), (Disk::Failing, "the cable is loose")])
    {
        *disk.lock().unwrap() = failure;

        let refused = writer.append(events(number..number + 1)).await.unwrap_err();

        assert!(refused.to_string().contains(reason), "{refused}");
        assert!(writer.failure().unwrap().contains(reason));
        // A repeated event is answered from the log, without writing.
        assert!(writer.append(events(0..1)).await.unwrap().is_repeated);
        assert!(writer.failure().unwrap().contains(reason));
        *disk.lock().unwrap() = Disk::Sound;
        writer.failure.clone().wait_for(Option::is_none).await.unwrap();
        let appended = writer.append(events(number..number + 1)).await.unwrap();
        assert_eq!(appended.positions, [Position::new(number + 1)]);
    }
    drop(writer);
    assert!(published.iter().map(Position::get).eq(1..=3));
}

#[tokio::test]
async fn a_command_whose_key_cannot_be_looked_up_leaves_no_receipt() {
    let folder = tempfile::tempdir().unwrap();
    let TestWriter { writer, disk, published, .. } = start(folder.path());
    let place = command("PlaceOrder", "order-1", r#"{"customer":"Ada","region":"north"}"#, "a");
    *disk.lock().unwrap() = Disk::Unreadable;

    let refused = writer.dispatch(place.clone()).await.unwrap_err();

    assert!(matches!(refused, WriteError::Log(_)), "{refused}");
    *disk.lock().unwrap() = Disk::Sound;
    writer.dispatch(place).await.unwrap();
    drop(writer);
    assert!(published.iter().map(Position::get).eq([1]), "the retry appended the event");
}

#[tokio::test]
async fn an_idempotency_key_belongs_to_one_command_in_all_streams() {
    let folder = tempfile::tempdir().unwrap();
    let mut writer_on_log = start(folder.path());
    let place = r#"{"customer":"Ada","region":"north"}"#;
    let item = r#"{"sku":"tea","quantity":1,"price_cents":450}"#;
    let accepted =
        |position, version| Outcome::Accepted { positions: vec![Position::new(position)], version };
    for _ in 0..2 {
        // They are sent together, so later ones are decided from events that are not written yet.
        let writer = &writer_on_log.writer;
        let (placed, refused, added, elsewhere, other) = tokio::join!(
            writer.dispatch(command("PlaceOrder", "order-1", place, "a")),
            writer.dispatch(command("PayOrder", "order-1", r#"{"method":"card"}"#, "b")),
            writer.dispatch(command("AddItem", "order-1", item, "c")),
            writer.dispatch(command("PlaceOrder", "order-2", place, "a")),
            writer.dispatch(command("AddItem", "order-1", place, "a")),
        );
        assert_eq!(placed.unwrap(), accepted(1, 1));
        assert!(matches!(refused.unwrap(), Outcome::Rejected(_)));
        assert_eq!(added.unwrap(), accepted(2, 2));
        for result in [elsewhere, other] {
            let error = result.unwrap_err();
            let WriteError::Command(DispatchError::KeyReused { key }) = &error else {
                unreachable!("{error}");
            };
            assert_eq!(key, "a");
        }
        writer_on_log = writer_on_log.restart(&folder);
    }
    let paid = command("PayOrder", "order-1", r#"{"method":"card"}"#, "d");
    assert_eq!(writer_on_log.writer.dispatch(paid).await.unwrap(), accepted(3, 3));
}

#[tokio::test]
async fn metadata_records_are_added_all_or_none_and_outlive_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let test = start(folder.path());
    let add = |names: &[&str], text: &str| {
        test.writer
            .add_metadata_records(names.iter().map(|name| ((*name).into(), text.into())).collect())
    };
    let added = tokio::join!(add(&["a", "b"], "first"), add(&["c", "b"], "second"));
    assert_eq!([added.0.unwrap(), added.1.unwrap()], [true, false]);

    let test = test.restart(&folder);
    let texts =
        test.writer.metadata_records(["a", "b", "c"].map(String::from).into()).await.unwrap();
    assert_eq!(texts, [Some("first".into()), Some("first".into()), None]);
    assert!(test.published.try_recv().is_err());
}
