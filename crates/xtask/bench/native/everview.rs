//! Everview, with its views declared or written in Rust.

use std::fs;

use anyhow::{Context as _, Result};
use everview_core::orders::VIEWS;
use everview_core::{Definitions, Engine, Format, Limits, Mapping, Position, Reader, Row, Value};
use everview_sync::definitions;
use serde_json::json;

use super::measure::{Kept, NativeContender, measure};

const CHUNK: usize = 1 << 24;

struct Everview {
    engine: Engine,
    tail: Reader,
    /// True if the input is stored batches instead of JSON.
    is_stored: bool,
}

/// Measures the declared views.
pub(crate) fn declared(events: &str, rows: &str, live: usize) -> Result<()> {
    measure(|| Everview::declared(false), events, rows, live)
}

/// Measures the declared views with stored batches as input.
pub(crate) fn batches(events: &str, rows: &str, live: usize) -> Result<()> {
    measure(|| Everview::declared(true), events, rows, live)
}

/// Writes the events of a file as stored batches.
pub(crate) fn store(events: &str, batches: &str) -> Result<()> {
    let mut engine = Engine::default();
    read(&mut engine, &fs::read(events)?)?;
    fs::write(batches, engine.store(Position::START)).context("cannot write the batches")
}

/// Measures the same views, with the one that reads events as a `TableView`.
pub(crate) fn in_rust(events: &str, rows: &str, live: usize) -> Result<()> {
    let begin = || {
        let mut engine = Engine::default();
        engine.register_table(super::typed::orders())?;
        let mut views = definitions::parse(VIEWS)?.views;
        views.retain(|(name, _)| name != "orders");
        engine.define(&Definitions { views, ..Definitions::default() })?;
        Everview::new(engine)
    };
    measure(begin, events, rows, live)
}

/// Reads a whole file into an engine.
pub(crate) fn read(engine: &mut Engine, bytes: &[u8]) -> Result<()> {
    let mut reader = reader()?;
    for chunk in bytes.chunks(CHUNK) {
        engine.read(&mut reader, chunk);
    }
    engine.finish(&mut reader);
    Ok(())
}

fn reader() -> Result<Reader> {
    let mapping = Mapping::cloud_events();
    Ok(Reader::new(Format::Ndjson, &mapping, "/bench", Limits::default())?)
}

impl Everview {
    fn new(engine: Engine) -> Result<Self> {
        Ok(Self { engine, tail: reader()?, is_stored: false })
    }

    fn declared(is_stored: bool) -> Result<Self> {
        let mut engine = Engine::default();
        engine.define(&definitions::parse(VIEWS)?)?;
        Ok(Self { is_stored, ..Self::new(engine)? })
    }
}

impl NativeContender for Everview {
    fn replay(&mut self, bytes: &[u8]) -> Result<u64> {
        if self.is_stored {
            self.engine.read_stored(bytes)?;
        } else {
            read(&mut self.engine, bytes)?;
        }
        Ok(self.engine.head().get())
    }

    fn complete(&mut self) {
        self.engine.build_past(usize::MAX);
    }

    fn apply(&mut self, line: &[u8]) -> Result<()> {
        self.engine.read(&mut self.tail, line);
        Ok(())
    }

    fn top(&mut self) -> Result<Vec<serde_json::Value>> {
        let view = self.engine.view("top_customers").context("there is no view top_customers")?;
        Ok(view.rows().map(|row| values(&row)).collect())
    }

    fn views(&mut self) -> Result<Vec<(String, serde_json::Value)>> {
        let mut rows = Vec::new();
        for name in ["orders", "revenue_by_region", "top_customers", "orders_per_minute"] {
            let view =
                self.engine.view(name).with_context(|| format!("there is no view {name}"))?;
            rows.extend(view.rows().map(|row| (name.to_owned(), values(&row))));
        }
        Ok(rows)
    }

    fn kept(&self) -> Kept {
        let memory = self.engine.memory();
        Kept { log: memory.log, duplicates: memory.duplicates }
    }
}

fn values(row: &Row) -> serde_json::Value {
    let value = |value: &Value| match value {
        Value::Null => json!(null),
        Value::Bool(bool) => json!(bool),
        Value::Int(int) => json!(int),
        other => json!(other.to_string()),
    };
    row.iter().map(value).collect()
}
