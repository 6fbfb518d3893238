//! Live lists of typed rows.

use std::ops::{Deref, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use everview_core::typed::RowError;
use everview_core::{
    Engine, Key, LeftOut, ListEdit, ListUpdate, LiveList, ReadError, Selection, Stale,
};
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::Live;
use crate::{Error, Result};

/// The rows of a live query.
#[derive(Debug)]
#[non_exhaustive]
pub struct LiveRows<T> {
    /// The rows in order; none after an error.
    pub rows: Vec<LiveRow<T>>,
    /// True while the follower loads its events. The rows are then none, or the earlier ones.
    pub is_loading: bool,
    /// The reason why there are no rows, such as an unknown view or a row that is no `T`.
    pub error: Option<Error>,
    /// The number of all rows that match, if the selection is counted.
    pub matching: Option<usize>,
    /// Present if rows may be missing, because they could not be computed.
    pub left_out: Option<LeftOut>,
    /// The number of [stale source rows](Engine::count_stale), whatever the conditions are.
    pub stale: usize,
    /// Present if the rows may be wrong, because such a row may meet the conditions.
    pub doubt: Option<Stale>,
}

/// A row of a live query. It derefs to `T`.
#[derive(Debug)]
pub struct LiveRow<T> {
    key: Key,
    version: u64,
    row: Arc<T>,
}

impl<T> LiveRow<T> {
    fn new(key: Key, row: T) -> Self {
        // One count for all lists, since a keyed list on a page outlives a change of its query.
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self { key, version: NEXT.fetch_add(1, Ordering::Relaxed), row: Arc::new(row) }
    }

    /// Returns the key of a row in its view, which stays while the row changes. Call it as `LiveRow::key(&row)`.
    pub fn key(row: &Self) -> Key {
        Key::clone(&row.key)
    }

    /// Returns a number that no other row has, and that stays until the row changes.
    pub const fn version(&self) -> u64 {
        self.version
    }
}

impl<T> Deref for LiveRow<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.row
    }
}

impl<T> Clone for LiveRow<T> {
    fn clone(&self) -> Self {
        Self { key: Self::key(self), version: self.version, row: Arc::clone(&self.row) }
    }
}

impl<T> LiveRows<T> {
    pub(super) fn failed(error: Error) -> Self {
        Self { is_loading: false, error: Some(error), ..Self::default() }
    }
}

/// The rows while they are loading.
impl<T> Default for LiveRows<T> {
    fn default() -> Self {
        Self {
            rows: Vec::new(),
            is_loading: true,
            error: None,
            matching: None,
            left_out: None,
            stale: 0,
            doubt: None,
        }
    }
}

impl<T> Clone for LiveRows<T> {
    fn clone(&self) -> Self {
        Self {
            rows: self.rows.clone(),
            error: self.error.clone(),
            left_out: self.left_out.clone(),
            doubt: self.doubt.clone(),
            ..*self
        }
    }
}

/// A list, whatever the type of its rows.
pub(crate) trait AnyList {
    /// Sends its reader the changed rows, or the reason why the engine cannot be read.
    fn refresh(&mut self, engine: Result<&mut Engine>);

    /// Returns false once its value was dropped.
    fn has_reader(&self) -> bool;

    /// Returns its query, for the dashboard.
    #[cfg(all(feature = "devtools", target_family = "wasm"))]
    fn describe(&self) -> Option<everview_sync::devtools::PageQuery> {
        None
    }
}

pub(crate) type BoxedList = Box<dyn AnyList + Send>;

pub(super) struct TypedList<T> {
    selection: Selection,
    /// None until the views exist.
    list: Option<LiveList>,
    /// A row that is no `T` keeps its place, since later edits count it.
    rows: Vec<Result<LiveRow<T>, RowError>>,
    reader: watch::Sender<LiveRows<T>>,
}

/// Returns a list that has not been filled yet, and the value through which it is read.
pub(crate) fn typed_list<T: DeserializeOwned + Send + Sync + 'static>(
    selection: Selection,
) -> (BoxedList, Live<LiveRows<T>>) {
    let (sender, receiver) = watch::channel(LiveRows::default());
    (Box::new(TypedList::new(selection, sender)), Live(receiver))
}

impl<T: DeserializeOwned> TypedList<T> {
    pub(super) const fn new(selection: Selection, reader: watch::Sender<LiveRows<T>>) -> Self {
        Self { selection, list: None, rows: Vec::new(), reader }
    }

    fn poll(&mut self, engine: &mut Engine) -> Result<Option<LiveRows<T>>> {
        let list = self.list.take().map_or_else(|| engine.open_list(&self.selection), Ok)?;
        let list = self.list.insert(list);
        let update = match engine.poll_list(list) {
            // A node replaces its engine, as for new definitions.
            Err(ReadError::UnknownSubscription { .. }) => {
                *list = engine.open_list(&self.selection)?;
                engine.poll_list(list)?
            }
            update => update?,
        };
        let Some(ListUpdate { columns, edits, matching, left_out, stale, doubt, .. }) = update
        else {
            return Ok(None);
        };
        let mut keys = engine.list_keys(list, &inserted_places(&edits))?.into_iter();
        let before = std::mem::take(&mut self.rows);
        for edit in edits {
            match edit {
                ListEdit::Keep(range) => self.rows.extend_from_slice(&before[range]),
                ListEdit::Insert(row) => {
                    let key = keys.next().unwrap_or_default();
                    self.rows.push(columns.deserialize(row).map(|row| LiveRow::new(key, row)));
                }
            }
        }
        let rows = self.rows.iter().cloned().collect::<Result<_, _>>()?;
        Ok(Some(LiveRows {
            rows,
            is_loading: false,
            error: None,
            matching,
            left_out,
            stale,
            doubt,
        }))
    }
}

/// Returns the indexes that the inserted rows have after some edits.
fn inserted_places(edits: &[ListEdit]) -> Vec<Range<usize>> {
    let mut places: Vec<Range<usize>> = Vec::new();
    let mut length = 0;
    for edit in edits {
        match (edit, places.last_mut()) {
            (ListEdit::Keep(range), _) => {
                length += range.len();
                continue;
            }
            (ListEdit::Insert(_), Some(last)) if last.end == length => last.end += 1,
            (ListEdit::Insert(_), _) => places.push(Range { start: length, end: length + 1 }),
        }
        length += 1;
    }
    places
}

impl<T: DeserializeOwned> AnyList for TypedList<T> {
    fn refresh(&mut self, engine: Result<&mut Engine>) {
        match engine.and_then(|engine| self.poll(engine)) {
            Ok(None) => {}
            Ok(Some(rows)) => drop(self.reader.send_replace(rows)),
            Err(Error::Loading) => {
                self.list = None;
                self.reader.send_if_modified(|rows| !std::mem::replace(&mut rows.is_loading, true));
            }
            Err(error) => {
                self.reader.send_if_modified(|rows| {
                    let is_new = rows.is_loading || rows.error.as_ref() != Some(&error);
                    *rows = LiveRows::failed(error);
                    is_new
                });
            }
        }
    }

    fn has_reader(&self) -> bool {
        !self.reader.is_closed()
    }

    #[cfg(all(feature = "devtools", target_family = "wasm"))]
    fn describe(&self) -> Option<everview_sync::devtools::PageQuery> {
        let (sql, skipped, read) = self.selection.describe();
        let now = self.reader.borrow();
        let mut query = everview_sync::devtools::PageQuery::default();
        query.view = sql.is_none().then_some(read.view);
        query.sql = sql.map(str::to_owned);
        query.condition = read.filter;
        query.order_by = read.order;
        query.offset = (0 < skipped).then_some(skipped as u64);
        query.limit = read.limit.map(|limit| limit as u64);
        query.error = now.error.as_ref().map(Error::to_string);
        query.rows = (!now.is_loading && now.error.is_none()).then(|| now.rows.len() as u64);
        Some(query)
    }
}
