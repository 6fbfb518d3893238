//! Live lists: the rows of a selection in their order, and the edits that keep a copy of them current.

use alloc::sync::{Arc, Weak};
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use super::doubt::Shortfall;
use super::source::RowSource;
use crate::engine::{Engine, ViewSet, ViewState};
use crate::query::{CompiledQuery, FoundRows, ListState, SlotEdit};
use crate::{
    Access, Columns, Contribution, Explain, Found, Key, LeftOut, Log, OverBudget, Position,
    ReadError, Row, Selection, SqlError, Stale, Value, WhyError,
};

/// A selection that an engine follows until this is dropped.
///
/// ```
/// use everview_core::{Definitions, Engine, ListEdit, Selection, ViewDefinition};
///
/// let views = vec![("answer".into(), ViewDefinition::Query("SELECT 42 AS n".into()))];
/// let mut engine = Engine::default();
/// engine.define(&Definitions { views, ..Definitions::default() })?;
/// let list = engine.open_list(&Selection::new("answer").order("n DESC").limit(50))?;
///
/// let first = engine.poll_list(&list)?.unwrap();
/// assert_eq!(first.edits, [ListEdit::Insert([42.into()].into())]);
/// assert_eq!(engine.poll_list(&list)?, None);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct LiveList {
    number: Arc<u64>,
}

/// The changes of a [`LiveList`] since its last poll.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListUpdate {
    /// The position that the rows reflect.
    pub position: Position,
    /// The columns.
    pub columns: Columns,
    /// True if the edits keep no row: the first time, after an error, and with other columns.
    pub is_reset: bool,
    /// The parts of the new list, in order.
    pub edits: Vec<ListEdit>,
    /// The number of all rows that match, if the selection is [counted](Selection::counted).
    pub matching: Option<usize>,
    /// Present if rows may be missing, because they could not be computed.
    pub left_out: Option<LeftOut>,
    /// The number of [stale source rows](Engine::count_stale). A change of it is an update too.
    pub stale: usize,
    /// The [doubt](Found::doubt) about the rows. A change of it is an update too.
    pub doubt: Option<Stale>,
}

/// The update that gives these rows to a reader who has none.
impl From<Found> for ListUpdate {
    fn from(Found { as_of, columns, rows, matching, left_out, stale, doubt, .. }: Found) -> Self {
        let edits = rows.into_iter().map(ListEdit::Insert).collect();
        let position = as_of.position;
        Self { position, columns, is_reset: true, edits, matching, left_out, stale, doubt }
    }
}

/// A part of a new list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ListEdit {
    /// The rows that the list had at these indexes.
    Keep(Range<usize>),
    /// A row that is new or has changed.
    Insert(Row),
}

/// The lists of an engine, in the order of their numbers.
#[derive(Debug, Clone, Default)]
pub(super) struct OpenLists {
    next: u64,
    all: Vec<OpenList>,
}

#[derive(Debug, Clone)]
struct OpenList {
    number: u64,
    handle: Weak<u64>,
    selection: Selection,
    /// None after the views were replaced, until the list is used again.
    bound: Option<(RowSource, CompiledQuery)>,
    /// A `SELECT` that has outgrown its budget is not tried again with the same views.
    failure: Option<OverBudget>,
    rows: ListState,
    /// The summary that the last poll returned. None if the reader has nothing.
    delivered: Option<ListSummary>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct ListSummary {
    columns: Columns,
    matching: Option<usize>,
    left_out: Option<LeftOut>,
    stale: usize,
    doubt: Option<Stale>,
}

/// A list that is up to date, with the view that has its rows.
struct CurrentList<'a> {
    views: &'a mut ViewSet,
    view: usize,
    query: &'a CompiledQuery,
    selection: &'a Selection,
    rows: &'a mut ListState,
}

impl Engine {
    /// Begins to follow a selection. An event then costs time for the rows that it changes, and the
    /// memory of a view's list follows its limit. No row is read before the first poll.
    ///
    /// # Errors
    ///
    /// Returns an error if the selection is invalid, or begins after a cursor.
    #[doc(hidden)]
    pub fn open_list(&mut self, selection: &Selection) -> Result<LiveList, ReadError> {
        if selection.read.after.is_some() {
            return Err(ReadError::SubscribeAfter);
        }
        let lists = &mut self.subscriptions.opening().lists;
        let number = Arc::new(lists.next);
        let mut list = OpenList {
            number: lists.next,
            handle: Arc::downgrade(&number),
            selection: selection.clone(),
            bound: None,
            failure: None,
            rows: ListState::default(),
            delivered: None,
        };
        list.bound = Some(list.bind(&mut self.views)?);
        lists.drop_closed();
        lists.all.push(list);
        lists.next += 1;
        Ok(LiveList { number })
    }

    /// Returns the changes of a list since its last poll, if there are any. The first poll returns all
    /// rows. Lists go on through seeks, rewinds and new definitions.
    ///
    /// # Errors
    ///
    /// Returns an error if the list belongs to another engine, or while its selection does not fit the views.
    #[doc(hidden)]
    pub fn poll_list(&mut self, list: &LiveList) -> Result<Option<ListUpdate>, ReadError> {
        let position = self.position();
        let summary = self.summarise(list)?;
        self.subscriptions.lists.get(list)?.poll(&mut self.views, position, summary)
    }

    /// Brings a list up to date, and returns what is known of it beside its rows.
    fn summarise(&mut self, list: &LiveList) -> Result<ListSummary, ReadError> {
        let at = self.subscriptions.lists.index(list)?;
        let CurrentList { views, view, selection, rows, .. } =
            self.subscriptions.lists.all[at].refresh(&mut self.views, &self.log)?;
        let columns = views.all[view].columns();
        let left_out = LeftOut::of(rows.errors.values(), views.left_out(view, selection));
        let OpenList { selection, bound, rows, .. } = &self.subscriptions.lists.all[at];
        let stale = self.count_stale(selection);
        let shortfall = Shortfall { stale, left_out: left_out.as_ref() };
        let doubt = bound
            .as_ref()
            .and_then(|(source, query)| self.doubt(source, selection, query, shortfall));
        Ok(ListSummary { columns, matching: rows.matching, left_out, stale, doubt })
    }

    /// Returns the present rows of a list that have these indexes. This does not count as a poll.
    /// [`Explain::examined`] is the number of rows that the list has looked at since it was opened.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::poll_list`].
    #[doc(hidden)]
    pub fn read_list(&mut self, list: &LiveList, part: Range<usize>) -> Result<Found, ReadError> {
        let ListSummary { stale, doubt, .. } = self.summarise(list)?;
        let mut as_of = self.as_of(None);
        let CurrentList { views, view, query, selection, rows } =
            self.subscriptions.lists.get(list)?.current(&mut self.views)?;
        let found = FoundRows {
            slots: rows.slots(query, part),
            following: None,
            matching: rows.matching,
            errors: rows.errors.clone().into_iter().collect(),
            explain: Explain {
                access: Access::View,
                equal: Vec::new(),
                range: None,
                is_filtered: query.is_filtered(),
                is_sorted: true,
                examined: rows.examined,
            },
        };
        as_of.digest = views.digest_of(view);
        let keys = views.keys(view, &found.slots);
        Ok(Found { keys, stale, doubt, ..views.found(view, selection, found, as_of) })
    }

    /// Returns the keys of the rows that a list has at some indexes.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::poll_list`].
    #[doc(hidden)]
    pub fn list_keys(
        &mut self,
        list: &LiveList,
        parts: &[Range<usize>],
    ) -> Result<Vec<Key>, ReadError> {
        let CurrentList { views, view, query, rows, .. } =
            self.subscriptions.lists.get(list)?.refresh(&mut self.views, &self.log)?;
        let slots: Vec<_> = parts.iter().flat_map(|part| rows.slots(query, part.clone())).collect();
        Ok(views.keys(view, &slots))
    }

    /// Lets the `SELECT` of a list take in up to `max_rows` changed rows of each view, so that other work need
    /// not wait for all of them. Returns true if none are left.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::poll_list`].
    #[doc(hidden)]
    pub fn advance_list(&mut self, list: &LiveList, max_rows: usize) -> Result<bool, ReadError> {
        self.subscriptions.lists.get(list)?.advance(&mut self.views, &self.log, max_rows.max(1))
    }

    /// Returns the [contributions](crate::Why::contributions) to a cell of a list, at most `max_count`, and
    /// the number of the others. [`Engine::why`] explains their rows in turn. A `SELECT` must be
    /// [explained](Selection::explained).
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::poll_list`], and an error if there is no such row or column.
    #[doc(hidden)]
    pub fn list_contributions(
        &mut self,
        list: &LiveList,
        key: &[Value],
        column: &str,
        max_count: usize,
    ) -> Result<(Vec<Contribution>, usize), WhyError> {
        let position = self.position();
        let CurrentList { views, view, selection, .. } =
            self.subscriptions.lists.get(list)?.refresh(&mut self.views, &self.log)?;
        if selection.is_computed() && !selection.is_explained {
            let problem = SqlError::unsupported("explaining this SELECT; open it `explained()`", 0);
            return Err(ReadError::Sql { place: "sql", problem }.into());
        }
        Ok(views.contributions(views.locate(view, key, column, position)?, max_count))
    }
}

impl OpenLists {
    fn index(&self, list: &LiveList) -> Result<usize, ReadError> {
        let number = *list.number;
        let is_own = |open: &OpenList| open.handle.as_ptr() == Arc::as_ptr(&list.number);
        let at = self.all.partition_point(|open| open.number < number);
        let is_open = self.all.get(at).is_some_and(is_own);
        is_open.then_some(at).ok_or(ReadError::UnknownSubscription { number })
    }

    fn get(&mut self, list: &LiveList) -> Result<&mut OpenList, ReadError> {
        let at = self.index(list)?;
        Ok(&mut self.all[at])
    }

    fn drop_closed(&mut self) {
        self.all.retain(|list| list.handle.strong_count() > 0);
    }

    /// Returns true if a list needs the changes of a view.
    pub(super) fn reads(&self, view: usize) -> bool {
        self.all
            .iter()
            .any(|list| matches!(list.bound, Some((RowSource::View(it), _)) if it == view))
    }

    /// Takes note of the changes that the last settling found.
    pub(super) fn follow(&mut self, views: &mut ViewSet) {
        if self.all.is_empty() {
            return;
        }
        self.drop_closed();
        for list in &mut self.all {
            if let Some((RowSource::View(view), query)) = &list.bound {
                list.rows.follow_in(views, *view, query);
            }
        }
    }

    /// Makes the lists begin again that have read changes by removed events, which cannot be undone any more.
    pub(super) fn rewind(&mut self, views: &mut ViewSet) {
        for list in &mut self.all {
            if matches!(&list.bound, Some((RowSource::Select(it), _)) if it.is_ahead_of(views)) {
                list.detach(views);
            }
        }
    }

    /// Detaches the lists from views that are about to be replaced.
    pub(super) fn detach(&mut self, views: &mut ViewSet) {
        for list in &mut self.all {
            list.detach(views);
            list.failure = None;
        }
    }

    /// Returns their memory in bytes, roughly.
    pub(super) fn memory(&self) -> usize {
        let of_list = |list: &OpenList| match &list.bound {
            Some((RowSource::Select(select), _)) => list.rows.memory() + select.memory(),
            _ => list.rows.memory(),
        };
        self.all.iter().filter(|list| list.handle.strong_count() > 0).map(of_list).sum()
    }
}

impl ListState {
    fn follow_in(&mut self, views: &mut ViewSet, view: usize, query: &CompiledQuery) {
        let ViewState { table, fold, .. } = &views.all[view];
        let mark = views.dictionary.mark();
        self.follow(query, table, fold.query(), &mut views.dictionary);
        views.dictionary.forget_since(mark);
    }
}

impl OpenList {
    fn bind(&self, engine: &mut ViewSet) -> Result<(RowSource, CompiledQuery), ReadError> {
        if let Some(reason) = self.failure {
            return Err(ReadError::SelectFailed(reason));
        }
        let mut source = RowSource::of(&self.selection, engine)?;
        let (views, view) = source.views(engine);
        let query = views.compile_selection(view, &self.selection)?;
        Ok((source, query))
    }

    fn detach(&mut self, engine: &mut ViewSet) {
        let Some((mut source, _)) = self.bound.take() else { return };
        let (views, view) = source.views(engine);
        if views.all[view].failure.is_some() {
            return self.forget();
        }
        self.rows.detach(&views.all[view].table, &views.dictionary);
    }

    /// Starts again with a reader who has no rows.
    fn forget(&mut self) {
        self.rows = ListState::default();
        self.delivered = None;
    }

    /// Takes a step towards the rows at the playhead. Returns true if it has them.
    fn advance(
        &mut self,
        engine: &mut ViewSet,
        log: &Log,
        max_rows: usize,
    ) -> Result<bool, ReadError> {
        if matches!(&self.bound, Some((RowSource::Select(select), _)) if select.is_wasteful()) {
            self.detach(engine);
        }
        self.step(engine, log, max_rows).inspect_err(|error| {
            self.forget();
            if let ReadError::SelectFailed(reason) = error {
                self.failure = Some(*reason);
            }
        })
    }

    fn step(
        &mut self,
        engine: &mut ViewSet,
        log: &Log,
        max_rows: usize,
    ) -> Result<bool, ReadError> {
        let (mut source, query) = self.bound.take().map_or_else(|| self.bind(engine), Ok)?;
        let is_current = match &mut source {
            RowSource::View(view) => engine.check(*view).map(|()| true)?,
            RowSource::Select(select) => {
                let is_current = select.step(engine, log, max_rows)?;
                let result = select.result();
                self.rows.follow_in(&mut select.views, result, &query);
                is_current
            }
        };
        self.bound = Some((source, query));
        Ok(is_current)
    }

    fn refresh<'a>(
        &'a mut self,
        engine: &'a mut ViewSet,
        log: &Log,
    ) -> Result<CurrentList<'a>, ReadError> {
        while !self.advance(engine, log, usize::MAX)? {}
        let CurrentList { views, view, query, selection, rows } = self.current(engine)?;
        views.with_source(view, |source, dictionary| rows.refresh(query, source, dictionary));
        Ok(CurrentList { views, view, query, selection, rows })
    }

    /// Returns the list as its last refresh has left it.
    fn current<'a>(&'a mut self, engine: &'a mut ViewSet) -> Result<CurrentList<'a>, ReadError> {
        let unknown = ReadError::UnknownSubscription { number: self.number };
        let (source, query) = self.bound.as_mut().ok_or(unknown)?;
        let (views, view) = source.views(engine);
        Ok(CurrentList { views, view, query, selection: &self.selection, rows: &mut self.rows })
    }

    fn poll(
        &mut self,
        engine: &mut ViewSet,
        position: Position,
        summary: ListSummary,
    ) -> Result<Option<ListUpdate>, ReadError> {
        let before = self.delivered.take();
        let CurrentList { views, view, query, rows, .. } = self.current(engine)?;
        let table = &views.all[view].table;
        let dictionary = &views.dictionary;
        let is_reset = before.as_ref().is_none_or(|before| before.columns != summary.columns);
        let mut edits = rows.take_edits(query, table, dictionary);
        if is_reset {
            edits =
                Some(rows.slots(query, 0..usize::MAX).into_iter().map(SlotEdit::Insert).collect());
        } else if edits.is_none() && before.as_ref() != Some(&summary) {
            let all = 0..rows.len(query);
            edits = Some(if all.is_empty() { Vec::new() } else { vec![SlotEdit::Keep(all)] });
        }
        let edit = |edit| match edit {
            SlotEdit::Keep(range) => ListEdit::Keep(range),
            SlotEdit::Insert(slot) => {
                ListEdit::Insert(dictionary.values(table.row(slot).unwrap_or_default()))
            }
        };
        let update = edits.map(|edits| ListUpdate {
            position,
            columns: summary.columns.clone(),
            is_reset,
            edits: edits.into_iter().map(edit).collect(),
            matching: summary.matching,
            left_out: summary.left_out.clone(),
            stale: summary.stale,
            doubt: summary.doubt.clone(),
        });
        self.delivered = Some(summary);
        Ok(update)
    }
}
