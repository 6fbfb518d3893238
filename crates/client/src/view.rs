//! A view whose rows are read by name and type.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::typed::{IntoKey, NamedRow};
use everview_core::{Engine, ReadError, Selection, Value, Why};
use serde::de::DeserializeOwned;

use crate::{Error, Everview, Result};

/// The maximum number of source rows that explain a cell of a derived view.
const MAX_CONTRIBUTIONS: usize = 1_000;

/// A view at the position that its [`Everview`] showed: a past one, or always the latest.
#[derive(Debug, Clone)]
pub struct NamedView {
    everview: Everview,
    name: String,
}

impl NamedView {
    pub(crate) fn new(everview: Everview, name: &str) -> Result<Self> {
        let view = Self { everview, name: name.into() };
        view.read(|engine, name| engine.readable_view(name).map(drop))?;
        Ok(view)
    }

    /// Returns the row with a key, if there is one. Fails with [`ReadError::Stale`] if it may be wrong or missing,
    /// and with [`ReadError::KeyLength`] unless the key has all its parts.
    pub fn find(&self, key: impl IntoKey) -> Result<Option<NamedRow>> {
        let key = key.into_key();
        self.read(move |engine, name| certain_row(engine, name, &key))
    }

    /// Returns the row with a key, or [`Error::NoRow`].
    pub fn get(&self, key: impl IntoKey) -> Result<NamedRow> {
        let key = key.into_key();
        self.read(move |engine, name| {
            certain_row(engine, name, &key)?.ok_or_else(|| {
                let key = key.iter().map(Value::to_string).collect::<Vec<_>>().join(", ");
                Error::NoRow { view: name.into(), key }
            })
        })
    }

    /// Returns all rows in order, each as a struct whose fields are named like columns. Fails with
    /// [`ReadError::Stale`] if one may be wrong or missing.
    pub fn rows<T: DeserializeOwned>(&self) -> Result<Vec<T>> {
        // A query would link SQL into programs that have none.
        let rows = self.read(|engine, name| -> Result<Vec<_>, ReadError> {
            engine.check_certain(name, None)?;
            Ok(engine.readable_view(name)?.named_rows().collect())
        })?;
        Ok(rows.iter().map(NamedRow::to).collect::<Result<_, _>>()?)
    }

    /// Returns the number of its [stale source rows](Engine::count_stale). Above 0, its rows may be wrong.
    pub fn stale(&self) -> Result<usize> {
        let selection = Selection::new(&self.name);
        self.everview.read(move |engine| engine.count_stale(&selection))
    }

    /// Returns the events that made a cell.
    pub fn why(&self, key: impl IntoKey, column: &str) -> Result<Why> {
        let key = key.into_key();
        let column = String::from(column);
        let name = self.name.clone();
        let why = move |engine: &mut Engine| engine.why(&name, &key, &column, MAX_CONTRIBUTIONS);
        Ok(self.everview.ask(why)??)
    }

    fn read<T: Send + 'static, E: Into<Error>>(
        &self,
        task: impl FnOnce(&mut Engine, &str) -> Result<T, E> + Send + 'static,
    ) -> Result<T> {
        let name = self.name.clone();
        self.everview.read(move |engine| task(engine, &name).map_err(Into::into))?
    }
}

/// Returns the row with a key, or an error if it may be wrong or missing.
pub(crate) fn certain_row(
    engine: &Engine,
    view: &str,
    key: &[Value],
) -> Result<Option<NamedRow>, ReadError> {
    engine.check_certain(view, Some(key))?;
    engine.named_row(view, key)
}
