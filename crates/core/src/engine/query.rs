//! The engine's calls for reading: single queries, subscriptions and live lists.
//!
//! [`crate::query`] runs a query on one view. This module finds that view ([`RowSource`]), resolves
//! cursors that refer to earlier positions, and adds the position, the digest, the number of stale
//! rows and the [`doubt`] to the result. [`scan`] spreads a long query over steps. [`lookup`] serves deciders,
//! which get an error instead of a row that may be wrong.
//!
//! [`Subscriptions`] has all live queries. Those on a view record its changed rows whenever the
//! views settle, and a reader polls for the net change. Nothing is pushed, so a slow reader causes
//! no queue of updates. When the views are replaced, each live query is detached and compiled
//! again.
//!
//! Invariants:
//!
//! - A reader's own `SELECT` runs in a separate set of views ([`select`]), so it changes no digest
//!   or snapshot, and its memory is freed with it.
//! - A single query removes its constants from the dictionary afterwards
//!   ([`ViewSet::with_source`]). Otherwise every read could make the engine grow.
//! - A query at another position leaves the playhead where it is, and subscriptions see no change.

mod cursors;
mod doubt;
mod lists;
pub(super) mod lookup;
pub(crate) mod lookup_result;
pub(crate) mod row_range;
mod scan;
mod select;
mod source;
mod sql_selection;
mod stale;
mod subscriptions;
pub(super) mod view;

use alloc::string::ToString as _;
use alloc::vec::Vec;

use super::define::nested_columns::nested;
use super::{Engine, ViewSet, ViewState};
use crate::dataflow::SourceShape;
use crate::query::{ReadSource, Subscription, aggregate, bind_aggregates, find};
use crate::table::Slot;
use crate::value::cell::Dictionary;
use crate::{
    Answer, AsOf, Batch, Columns, DefineError, Delta, Digest, Explain, Found, IndexDefinition, Key,
    LeftOut, Position, Read, ReadError, Selection, SqlError, Timestamp, Violation,
};
use doubt::Shortfall;
pub use lists::{ListEdit, ListUpdate, LiveList};
pub use scan::{Scan, ScanStep};
pub(super) use select::CopiedShape;
use source::RowSource;
pub(super) use stale::StaleCache;
pub(super) use subscriptions::Subscriptions;

impl Engine {
    /// Answers a query at the playhead. If `now` is given, the result includes its age.
    /// [`Engine::find`] also reports stale rows.
    ///
    /// ```
    /// use everview::engine::Engine;
    /// use everview::views::{Read, ReadError};
    ///
    /// let read = Read { view: "orders".into(), ..Read::default() };
    /// let refused = Engine::default().query(&read, None);
    /// assert!(matches!(refused, Err(ReadError::UnknownView { .. })));
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the query is invalid or its cursor does not fit.
    #[doc(hidden)]
    pub fn query(&mut self, read: &Read, now: Option<Timestamp>) -> Result<Answer, ReadError> {
        let selection = read.clone().into();
        Ok(self.find_with(&selection, now, |_, _, _| Vec::new())?.into())
    }

    /// Returns the rows of a selection at the playhead. If `now` is given, they come with their age.
    ///
    /// ```
    /// use everview::engine::Engine;
    /// use everview::Selection;
    ///
    /// let found = Engine::default().find(&Selection::select("SELECT 6 * 7 AS n").counted(), None)?;
    /// let mut json = String::new();
    /// found.columns.write_object(&found.rows[0], &mut json);
    /// assert_eq!((&*json, found.matching), (r#"{"n":42}"#, Some(1)));
    /// # Ok::<(), everview_core::ReadError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the selection is invalid, if its cursor does not fit, or if its `SELECT`
    /// outgrows its budget.
    pub fn find(
        &mut self,
        selection: &Selection,
        now: Option<Timestamp>,
    ) -> Result<Found, ReadError> {
        self.find_with(selection, now, ViewSet::keys)
    }

    /// An [`Answer`] has no keys, and making them would double the time of a short query.
    fn find_with(
        &mut self,
        selection: &Selection,
        now: Option<Timestamp>,
        keys: fn(&ViewSet, usize, &[Slot]) -> Vec<Key>,
    ) -> Result<Found, ReadError> {
        let mut source = RowSource::filled(selection, &mut self.views, &self.log)?;
        self.find_in(&mut source, selection, now, keys)
    }

    /// Finds rows in a source that is up to date.
    fn find_in(
        &mut self,
        source: &mut RowSource,
        selection: &Selection,
        now: Option<Timestamp>,
        keys: fn(&ViewSet, usize, &[Slot]) -> Vec<Key>,
    ) -> Result<Found, ReadError> {
        let selection = &*self.resolve_cursor_in(source, selection)?;
        let mut as_of = self.as_of(now);
        let (views, view) = source.views(&mut self.views);
        as_of.digest = views.digest_of(view);
        let (rows, next, since) = views.with_source(view, |source, dictionary| {
            let (compiled, after, rows) = find(selection, source, dictionary)?;
            let table = source.table;
            let cells = |slot: &Slot| [table.key(*slot), table.row(*slot).unwrap_or_default()];
            selection.check_size(rows.slots.iter().map(cells), dictionary)?;
            let next = compiled.cursor(&rows, as_of.position, as_of.digest, source, dictionary);
            Ok::<_, ReadError>((rows, next, after.map(|cursor| cursor.since(as_of.digest))))
        })?;
        let keys = keys(views, view, &rows.slots);
        let found = views.found(view, selection, rows, as_of);
        Ok(self.with_doubt(Found { keys, next, since, ..found }, source, selection))
    }

    /// Adds what is known about stale rows to the result of a single read.
    fn with_doubt(&mut self, found: Found, source: &mut RowSource, selection: &Selection) -> Found {
        let stale = self.count_stale(selection);
        let shortfall = Shortfall { stale, left_out: found.left_out.as_ref() };
        Found { stale, doubt: self.doubt_once(source, selection, shortfall), ..found }
    }

    /// Answers a query at another position. The playhead stays where it is, and subscriptions see
    /// no change. This shows the confirmed state while the views show pending events. A position
    /// outside the log means the nearest one in it.
    ///
    /// ```
    /// # use everview_core::{Engine, Position, Read};
    /// let read = Read { view: "orders".into(), ..Read::default() };
    /// let refused = Engine::default().query_at(Position::START, &read, None).unwrap_err();
    /// assert_eq!(refused.to_string(), "no view `orders`; there are none");
    /// ```
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    #[doc(hidden)]
    pub fn query_at(
        &mut self,
        position: Position,
        read: &Read,
        now: Option<Timestamp>,
    ) -> Result<Answer, ReadError> {
        Ok(self.find_at(position, &read.clone().into(), now)?.into())
    }

    /// Returns the rows of a selection at another position, as [`Engine::query_at`] does.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::find`].
    pub fn find_at(
        &mut self,
        position: Position,
        selection: &Selection,
        now: Option<Timestamp>,
    ) -> Result<Found, ReadError> {
        let playhead = self.timeline.position;
        self.seek(position);
        self.views.settle();
        let found = self.find(selection, now);
        self.seek(playhead);
        self.views.settle();
        found
    }

    /// Returns the way in which a query finds its rows. The query is run for that.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    #[doc(hidden)]
    pub fn explain(&mut self, read: &Read) -> Result<Explain, ReadError> {
        Ok(self.query(read, None)?.explain)
    }

    /// Computes aggregates over the rows that a query finds, such as `COUNT(*) AS orders,
    /// SUM(total) AS revenue`. The result has one row, which is the one of a derived view with
    /// these aggregates.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`], and an error if the aggregates are invalid or
    /// cannot be computed.
    #[doc(hidden)]
    pub fn aggregate(
        &mut self,
        read: &Read,
        aggregates: &str,
        now: Option<Timestamp>,
    ) -> Result<Answer, ReadError> {
        Ok(self.find_aggregates(&read.clone().into(), aggregates, now)?.into())
    }

    /// Like [`Engine::aggregate`], but over the rows of a selection.
    pub fn find_aggregates(
        &mut self,
        selection: &Selection,
        aggregates: &str,
        now: Option<Timestamp>,
    ) -> Result<Found, ReadError> {
        let selection = &*self.resolve_cursor(selection)?;
        let mut as_of = self.as_of(now);
        let mut source = RowSource::filled(selection, &mut self.views, &self.log)?;
        let (views, view) = source.views(&mut self.views);
        as_of.digest = views.digest_of(view);
        let state = &views.all[view];
        let of_view = views.left_out(view, selection);
        let nesting = state.nesting().to_vec();
        let order = state.shape().order.map(<[_]>::to_vec);
        let found = views.with_source(view, |source, dictionary| {
            let (_, _, found) = find(selection, source, dictionary)?;
            let columns = &*source.table.columns;
            let key_width = source.table.key_width();
            let shape = SourceShape {
                columns,
                key_width,
                key_columns: 0,
                identity: 0,
                nesting: &nesting,
                enums: source.enums,
                numbers: source.numbers,
                order: order.as_deref(),
            };
            let (query, names) = bind_aggregates(aggregates, shape, dictionary)?;
            let nested = nested(&query.nesting);
            let made = aggregate(query, names, source.table, &found.slots, dictionary)?;
            let mut errors = found.errors;
            errors.extend(made.errors);
            Ok::<_, ReadError>(Found {
                as_of,
                columns: Columns { names: made.columns, nested, ..Columns::default() },
                keys: alloc::vec![Key::default()],
                rows: alloc::vec![made.row],
                matching: found.matching,
                next: None,
                since: None,
                left_out: LeftOut::of(errors.iter().map(|(_, error)| error), of_view),
                stale: 0,
                doubt: None,
                errors,
                explain: found.explain,
                hides_key: false,
            })
        })?;
        Ok(self.with_doubt(found, &mut source, selection))
    }

    /// Adds an index. It is built when it is first used. It stays when the views are defined again,
    /// as long as its view and columns exist.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view or column. Nothing is changed then.
    pub fn add_index(&mut self, index: &IndexDefinition) -> Result<(), DefineError> {
        self.views.add_index(index)?;
        if !self.indexes.contains(index) {
            self.indexes.push(index.clone());
        }
        Ok(())
    }

    /// Returns the rows of a view at the playhead that violate a unique index, because they are
    /// equal in its columns.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view.
    pub fn violations(&mut self, view: &str) -> Result<Vec<Violation>, ReadError> {
        self.views.with_source(self.views.number(view)?, |source, dictionary| {
            let indexes = source.indexes.iter_mut();
            Ok(indexes.flat_map(|index| index.violations(source.table, dictionary)).collect())
        })
    }

    /// Subscribes to a query. Returns the number to pass to [`Engine::poll`]. The first poll
    /// returns all rows as new.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    #[doc(hidden)]
    pub fn subscribe(&mut self, read: &Read) -> Result<u64, ReadError> {
        self.subscribe_to(&read.clone().into())
    }

    /// Subscribes to a selection of a view. [`Engine::open_list`] also follows the order of its
    /// rows.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`], and an error for a `SELECT`.
    #[doc(hidden)]
    pub fn subscribe_to(&mut self, selection: &Selection) -> Result<u64, ReadError> {
        if selection.read.after.is_some() {
            return Err(ReadError::SubscribeAfter);
        }
        if selection.is_computed() {
            let problem = SqlError::unsupported("a SELECT in a subscription; use a live query", 0);
            return Err(ReadError::Sql { place: "sql", problem });
        }
        let view = self.views.number(selection.view())?;
        let compiled = self.views.compile_selection(view, selection)?;
        let Subscriptions { next, all, .. } = self.subscriptions.opening();
        let number = *next;
        *next += 1;
        all.insert(number, Subscription::new(selection.clone(), view, compiled));
        Ok(number)
    }

    /// Returns the net changes to the rows of a subscription since the last poll. [`Engine::poll_list`] also
    /// reports stale rows.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no subscription with this number, or if its query no longer
    /// fits the current views.
    #[doc(hidden)]
    pub fn poll(&mut self, subscription: u64, now: Option<Timestamp>) -> Result<Batch, ReadError> {
        let (view, followed) = self.subscriptions.polled(subscription, &mut self.views)?;
        let deltas =
            self.views.with_source(view, |source, dictionary| followed.poll(source, dictionary));
        Ok(Batch { as_of: AsOf { digest: self.views.digest_of(view), ..self.as_of(now) }, deltas })
    }

    /// Polls a subscription, and returns only whether its rows changed or moved. That is quicker than
    /// [`Engine::poll`] for a subscriber that then asks the query again.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::poll`].
    #[doc(hidden)]
    pub fn poll_changed(&mut self, subscription: u64) -> Result<bool, ReadError> {
        let (view, followed) = self.subscriptions.polled(subscription, &mut self.views)?;
        let poll = |source: &mut ReadSource<'_>, dictionary: &mut _| {
            followed.poll_changed(source, dictionary)
        };
        Ok(self.views.with_source(view, poll))
    }

    /// Returns the net changes to the rows of a view since the last call. The first call returns
    /// all rows as new. Returns nothing if there is no such view.
    #[doc(hidden)]
    pub fn drain_deltas(&mut self, view: &str) -> Vec<Delta> {
        let Ok(number) = self.views.number(view) else { return Vec::new() };
        if !self.subscriptions.whole.contains_key(view) {
            let all = Selection::new(view);
            let Ok(compiled) = self.views.compile_selection(number, &all) else {
                return Vec::new();
            };
            let followed = Subscription::new(all, number, compiled);
            self.subscriptions.opening().whole.insert(view.to_string(), followed);
        }
        let Some(followed) = self.subscriptions.whole.get_mut(view) else { return Vec::new() };
        self.views.with_source(number, |source, dictionary| followed.poll(source, dictionary))
    }

    /// Returns true if the rows of a subscription may have changed since it was last polled.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no subscription with this number.
    #[doc(hidden)]
    pub fn has_news(&self, subscription: u64) -> Result<bool, ReadError> {
        let unknown = ReadError::UnknownSubscription { number: subscription };
        Ok(self.subscriptions.all.get(&subscription).ok_or(unknown)?.has_news())
    }

    /// Returns the name of the view that a subscription reads, if there is one with this number.
    #[doc(hidden)]
    pub fn subscribed_view(&self, subscription: u64) -> Option<&str> {
        Some(self.subscriptions.all.get(&subscription)?.selection.view())
    }

    /// Ends a subscription. Returns false if there is none with this number.
    #[doc(hidden)]
    pub fn unsubscribe(&mut self, subscription: u64) -> bool {
        self.subscriptions.all.remove(&subscription).is_some()
    }

    /// Returns the playhead with its age. The digest is left to the caller.
    fn as_of(&self, now: Option<Timestamp>) -> AsOf {
        let position = self.position();
        let time = self.log.time(position);
        let age = now.zip(time).map(|(now, time)| now.millis_since(time).max(0).unsigned_abs());
        AsOf {
            position,
            epoch: self.log.epoch_at(position),
            digest: Digest::default(),
            head: self.head(),
            time,
            age_millis: age,
        }
    }
}

impl ViewSet {
    /// Returns the index of a view that can be read.
    pub(super) fn number(&self, name: &str) -> Result<usize, ReadError> {
        let view = self.index(name).ok_or_else(|| {
            if self.absent.iter().any(|absent| absent == name) {
                return ReadError::Absent { view: name.into() };
            }
            let known = self.all.iter().filter(|view| view.outer_view.is_none());
            let known: Vec<&str> = known.map(|view| view.name.as_str()).collect();
            let known = if known.is_empty() { "none".to_string() } else { known.join(", ") };
            ReadError::UnknownView { name: name.to_string(), known }
        })?;
        self.check(view).map(|()| view)
    }

    fn digest_of(&self, view: usize) -> Digest {
        self.all[view].table.digest(&self.dictionary)
    }

    fn keys(&self, view: usize, slots: &[Slot]) -> Vec<Key> {
        slots.iter().map(|slot| self.dictionary.values(self.all[view].table.key(*slot))).collect()
    }

    /// Runs a query on a view, and then removes its constants from the dictionary.
    pub(super) fn with_source<T>(
        &mut self,
        view: usize,
        run: impl FnOnce(&mut ReadSource<'_>, &mut Dictionary) -> T,
    ) -> T {
        let mark = self.dictionary.mark();
        let result = run(&mut self.all[view].source(), &mut self.dictionary);
        self.dictionary.forget_since(mark);
        result
    }
}

impl ViewState {
    fn source(&mut self) -> ReadSource<'_> {
        ReadSource {
            name: &self.name,
            table: &self.table,
            key_columns: self.key_columns,
            query: self.fold.query(),
            enums: self.fold.enums(),
            numbers: self.fold.numbers(),
            indexes: &mut self.indexes,
            references: &mut self.references,
        }
    }
}

#[cfg(test)]
mod tests;
