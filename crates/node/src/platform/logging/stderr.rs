//! The subscribers that write a node's lines to standard error.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{panic, thread};

use tracing::level_filters::LevelFilter;
use tracing::{Dispatch, Metadata, dispatcher};
use tracing_subscriber::filter::{dynamic_filter_fn, filter_fn};
use tracing_subscriber::fmt;
use tracing_subscriber::layer::{Layer as _, SubscriberExt as _};

use super::{eprint_line, printable};

/// The maximum number of lines that wait for a reader of standard error. Further ones are only counted.
const MAX_QUEUED_LINES: usize = 4_096;

/// How long a process that ends waits for that reader.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The lines on their way, and the number of those that found no room.
static QUEUE: OnceLock<SyncSender<QueuedLine>> = OnceLock::new();
static DROPPED: AtomicU64 = AtomicU64::new(0);

/// The form of the lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
pub enum LineFormat {
    Text,
    Json,
}

/// The least important lines that are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
pub enum LineLevel {
    Error,
    Warn,
    Info,
    Debug,
}

enum QueuedLine {
    Line(Vec<u8>),
    /// Dropped when the lines before it are written.
    Mark(SyncSender<()>),
}

/// Takes whole lines. It never waits, since a pipe that nobody reads would stop the node.
struct QueueWriter(LineFormat);

impl Write for QueueWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let line = match self.0 {
            // An error of a library may have several lines.
            LineFormat::Text => {
                (printable(String::from_utf8_lossy(bytes).trim_end()) + "\n").into_bytes()
            }
            LineFormat::Json => bytes.into(),
        };
        if QUEUE.get().is_none_or(|queue| queue.try_send(QueuedLine::Line(line)).is_err()) {
            DROPPED.fetch_add(1, Ordering::Relaxed);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The subscriber of `everview serve`. Dropping this writes the lines that wait.
#[derive(Debug)]
pub struct StderrLogger {
    format: LineFormat,
    level: Arc<AtomicU8>,
}

impl StderrLogger {
    /// Installs the subscriber, unless the program has one.
    pub fn install(format: LineFormat, level: LineLevel) -> io::Result<Self> {
        let (queue, waiting) = sync_channel(MAX_QUEUED_LINES);
        thread::Builder::new().name("lines".into()).spawn(move || {
            for queued in waiting {
                match queued {
                    // Standard error may be closed.
                    QueuedLine::Line(line) => drop(io::stderr().write_all(&line)),
                    QueuedLine::Mark(mark) => drop(mark),
                }
                if let count @ 1.. = DROPPED.swap(0, Ordering::Relaxed) {
                    super::warn!(count, "lines were dropped, since standard error was not read");
                }
            }
        })?;
        QUEUE.get_or_init(|| queue);
        let level = Arc::new(AtomicU8::new(level as u8));
        let least = Arc::clone(&level);
        let filter = dynamic_filter_fn(move |line, _| {
            let levels =
                [LevelFilter::ERROR, LevelFilter::WARN, LevelFilter::INFO, LevelFilter::DEBUG];
            *line.level() <= levels[usize::from(least.load(Ordering::Relaxed))]
        });
        let layer = fmt::layer().with_target(false).with_writer(move || QueueWriter(format));
        let layer = match format {
            LineFormat::Text => layer.boxed(),
            LineFormat::Json => layer.json().flatten_event(true).boxed(),
        };
        let subscriber =
            tracing_subscriber::registry().with(layer).with(filter).with(filter_fn(is_logged));
        if dispatcher::set_global_default(subscriber.into()).is_ok() {
            let usual = panic::take_hook();
            panic::set_hook(Box::new(move |panic| {
                super::error!("{panic}");
                // The process may abort next.
                flush();
                if format == LineFormat::Text {
                    usual(panic);
                }
            }));
        }
        Ok(Self { format, level })
    }

    pub fn set_level(&self, level: LineLevel) {
        self.level.store(level as u8, Ordering::Relaxed);
    }

    /// Writes a line without time and level, for scripts. Among JSON it has no place.
    pub fn write_plain(&self, line: &str) {
        if self.format == LineFormat::Text {
            flush();
            eprint_line(line);
        }
    }
}

impl Drop for StderrLogger {
    fn drop(&mut self) {
        flush();
    }
}

fn flush() {
    let (mark, written) = sync_channel(0);
    if QUEUE.get().is_some_and(|queue| queue.try_send(QueuedLine::Mark(mark)).is_ok()) {
        let _ = written.recv_timeout(TIMEOUT);
    }
}

/// Returns true for the node's own lines, and for those about `OTEL_` variables and dropped spans.
/// Other lines of libraries may have secrets and events, or come with each attempt.
fn is_logged(line: &Metadata<'_>) -> bool {
    let is_about = |word: &str| line.name().contains(word);
    line.target().starts_with("everview")
        || line.target().starts_with("opentelemetry")
            && [".Config.", "Drop"].into_iter().any(is_about)
}

/// Returns the subscriber for a program that has none. It does not queue, since nobody would wait
/// for its lines at the end.
pub(super) fn fallback() -> Dispatch {
    let layer = fmt::layer().with_target(false).with_writer(io::stderr).log_internal_errors(false);
    tracing_subscriber::registry().with(layer).with(LevelFilter::INFO).into()
}
