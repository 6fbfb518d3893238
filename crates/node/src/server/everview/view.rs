//! A view of an [`Everview`], whose rows are read by name and type.

use everview_client::missing_row;
use everview_core::typed::{IntoKey, NamedRow};
use everview_core::{Engine, Read, Selection, Value, Why};
use serde::de::DeserializeOwned;

use super::{Everview, Result};

/// The maximum number of source rows that explain a cell of a derived view.
const MAX_CONTRIBUTIONS: usize = 1_000;

/// A view at the position that its [`Everview`] showed: a past one, or always the latest.
#[derive(Debug, Clone)]
pub struct NamedView {
    everview: Everview,
    name: String,
}

impl NamedView {
    pub(super) fn new(everview: Everview, name: &str) -> Result<Self> {
        let read = Read::new(name).limit(1);
        // The engine's error lists the views that there are.
        everview.read(move |engine| {
            if engine.view(&read.view).is_some() { Ok(()) } else { engine.explain(&read).map(drop) }
        })??;
        Ok(Self { everview, name: name.into() })
    }

    /// Returns the row with a key, if there is one.
    ///
    /// # Errors
    ///
    /// When the views cannot follow the log.
    pub fn find(&self, key: impl IntoKey) -> Result<Option<NamedRow>> {
        let name = self.name.clone();
        let key = key.into_key();
        self.everview.read(move |engine| row(engine, &name, &key))?
    }

    /// Returns the row with a key.
    ///
    /// # Errors
    ///
    /// When there is no such row.
    pub fn get(&self, key: impl IntoKey) -> Result<NamedRow> {
        let view = self.name.clone();
        let key = key.into_key();
        self.everview.read(move |engine| {
            row(engine, &view, &key)?.ok_or_else(|| missing_row(engine, &view, &key).into())
        })?
    }

    /// Returns all rows in order, each as a struct whose fields are named like columns.
    ///
    /// # Errors
    ///
    /// When a row is no `T`.
    pub fn rows<T: DeserializeOwned>(&self) -> Result<Vec<T>> {
        self.everview.query(Read::new(&self.name))
    }

    /// Returns the number of its [stale source rows](Engine::count_stale). Above 0, its rows may be wrong.
    ///
    /// # Errors
    ///
    /// When the views cannot follow the log.
    pub fn stale(&self) -> Result<usize> {
        let selection = Selection::new(&self.name);
        self.everview.read(move |engine| engine.count_stale(&selection))
    }

    /// Returns the events that made a cell.
    ///
    /// # Errors
    ///
    /// When there is no such cell.
    pub fn why(&self, key: impl IntoKey, column: &str) -> Result<Why> {
        let name = self.name.clone();
        let key = key.into_key();
        let column = column.to_owned();
        Ok(self
            .everview
            .ask(move |engine| engine.why(&name, &key, &column, MAX_CONTRIBUTIONS))??)
    }
}

fn row(engine: &Engine, name: &str, key: &[Value]) -> Result<Option<NamedRow>> {
    Ok(if engine.view(name).is_some() { engine.named_row(name, key)? } else { None })
}
