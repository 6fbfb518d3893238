//! The native half of the benchmark, which makes the events and folds them.
//!
//! `bench-native make N FILE` writes N events and, beside them, the live events that come next, the
//! same events as stored batches, and the definitions of the views. `bench-native simulator` plays
//! simulated clusters, and `bench-native change` makes its own events. The other modes fold the events.
//! All but `make` and `typed` print their figures as JSON.

mod change;
mod derived;
#[cfg(feature = "peers")]
mod differential;
mod everview;
mod measure;
mod simulator;
#[cfg(feature = "peers")]
mod sqlite;
mod timeline;
mod typed;

use std::collections::HashMap;
use std::env;
use std::fs::{self, File};
use std::io::{BufWriter, Write as _};

use anyhow::{Context as _, Result, bail};
use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{NewEvent, Rng};

const SEED: u64 = 42;

/// The number of live events, which are written to a file of their own.
const LIVE: usize = 20_000;

fn main() -> Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments.as_slice() {
        ["make", count, events] => make(count.parse()?, events),
        ["declared", events, rows, live] => everview::declared(events, rows, live.parse()?),
        ["batches", events, rows, live] => everview::batches(events, rows, live.parse()?),
        ["rust", events, rows, live] => everview::in_rust(events, rows, live.parse()?),
        ["typed", form, batches] => typed::run(form, batches),
        ["timeline", events] => timeline::run(events),
        ["change"] => change::run(),
        ["simulator"] => simulator::run(),
        ["derived", events, batch] => derived::run(events, batch.parse()?),
        #[cfg(feature = "peers")]
        ["differential", events, batch] => differential::run(events, batch.parse()?),
        #[cfg(feature = "peers")]
        ["sqlite", events, rows, live] => sqlite::run(events, rows, live.parse()?),
        _ => bail!("expected a mode that this was built with, and its arguments"),
    }
}

fn make(count: usize, path: &str) -> Result<()> {
    // Real events have ids and streams that cannot be guessed or compressed.
    let mut random = Rng::new(SEED);
    let mut streams = HashMap::new();
    let mut events = OrderStream::new(SEED).events().map(|event| {
        let new_stream = || format!("order-{}", uuid(&mut random));
        let subject = streams.entry(event.subject.clone()).or_insert_with(new_stream).clone();
        let line = NewEvent { id: uuid(&mut random), subject, ..event }.to_json();
        // Python writes times so. With zeros after the milliseconds, Everview's rows would leave these out.
        line.replacen("Z\",", &format!("{:03}+00:00\",", 1 + random.below(999)), 1)
    });
    for (path, count) in [(path.to_owned(), count), (format!("{path}.live"), LIVE)] {
        let mut file = BufWriter::new(File::create(path)?);
        for line in events.by_ref().take(count) {
            writeln!(file, "{line}")?;
        }
        file.flush()?;
    }
    everview::store(path, &format!("{path}.batches"))?;
    fs::write(format!("{path}.views.toml"), VIEWS).context("cannot write the definitions")
}

fn uuid(random: &mut Rng) -> String {
    let bits = [32, 16, 12, 14, 48].map(|bits| random.below(1 << bits));
    format!(
        "{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}",
        bits[0],
        bits[1],
        bits[2],
        bits[3] | 0x8000,
        bits[4]
    )
}
