//! Compiles a selection and runs it on a view.
//!
//! A query normally runs in one call. A long one can run in steps while the view changes:
//! [`ScanState`] then gives the rows as of its first step, and [`TrackedQuery`] as of its last.

mod reference;
mod scan;
mod tracked;

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::{ControlFlow, Range};

use super::cursor::{CursorError, LastRow, PageCursor, checksum};
use super::filter::QueryFilter;
use super::index::{ResumePoint, SecondaryIndex};
use super::interval::IntervalSet;
use super::plan::{Access, Explain, IndexMatch, IndexRequest, ReadOrder};
use super::{ReadError, Selection};
use crate::collections::sort;
use crate::dataflow::{Dataflow, TopKSortKey};
use crate::sql::{EnumLabels, NumberType};
use crate::stale::StaleSearch;
use crate::table::{Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Digest, EvaluateError, Key, Position, Value};
use reference::PageEnd;
pub(crate) use reference::ReferenceCache;
pub(crate) use scan::ScanState;
pub(super) use scan::compare;
pub(crate) use tracked::TrackedQuery;

/// The parts of a view that a query uses.
#[derive(Debug)]
pub(crate) struct ReadSource<'a> {
    pub(crate) name: &'a str,
    pub(crate) table: &'a Table,
    /// The number of columns that show the key. They are the first ones.
    pub(crate) key_columns: usize,
    pub(crate) query: Option<&'a Dataflow>,
    pub(crate) enums: &'a [Option<EnumLabels>],
    pub(crate) numbers: &'a [NumberType],
    pub(crate) indexes: &'a mut [SecondaryIndex],
    pub(crate) references: &'a mut ReferenceCache,
}

impl ReadSource<'_> {
    /// Returns the columns that show the key, or none if they show only a part of it.
    fn key(&self) -> Vec<usize> {
        let is_shown = self.key_columns == self.table.key_width();
        (0..if is_shown { self.key_columns } else { 0 }).collect()
    }
}

/// A query that is bound to the columns of its view.
#[derive(Debug, Clone)]
pub(crate) struct CompiledQuery {
    filter: QueryFilter,
    pub(super) order: ReadOrder,
    /// The columns that the rows are sorted by, among those of [`CompiledQuery::sorted_cells`].
    pub(super) sort_terms: Vec<TopKSortKey>,
    /// True if the query keeps the view's own order.
    is_natural: bool,
    /// True if `sort_terms` ends with all columns, which sort the ties of `order` in place of the key.
    hides_key: bool,
    /// The indexes of the wanted rows among those that match.
    pub(super) range: Range<usize>,
    is_counted: bool,
    /// The fingerprint that a cursor of this query has.
    fingerprint: u64,
}

/// The rows found by a query.
#[derive(Debug)]
pub(crate) struct FoundRows {
    pub(crate) slots: Vec<Slot>,
    /// The row that comes next, if there are more rows.
    pub(crate) following: Option<Slot>,
    /// The number of all rows that match, if the query counts them.
    pub(crate) matching: Option<usize>,
    pub(crate) errors: Vec<(Key, EvaluateError)>,
    pub(crate) explain: Explain,
}

/// Runs a query, starting after its cursor if it has one.
pub(crate) fn find(
    selection: &Selection,
    source: &mut ReadSource<'_>,
    dictionary: &mut Dictionary,
) -> Result<(CompiledQuery, Option<PageCursor>, FoundRows), ReadError> {
    let compiled = CompiledQuery::new(selection, source, dictionary)?;
    let after = compiled.open(selection, source)?;
    let found = compiled.run(source, after.as_ref(), dictionary);
    Ok((compiled, after, found))
}

impl CompiledQuery {
    pub(crate) fn new(
        selection: &Selection,
        source: &ReadSource<'_>,
        dictionary: &mut Dictionary,
    ) -> Result<Self, ReadError> {
        let read = &selection.read;
        let columns = &source.table.columns;
        let place = |place| move |problem| ReadError::Sql { place, problem };
        let filter = QueryFilter::new(selection, source, dictionary).map_err(place("where"))?;
        let mut order = match (&read.order, source.query.filter(|query| query.ordered().is_some()))
        {
            (Some(text), _) => {
                let terms = selection.code.conditions().and_then(|it| (it.order)(text, source));
                ReadOrder::Terms(terms.map_err(place("order by"))?)
            }
            (None, Some(query)) => {
                query.terms().map_or(ReadOrder::View, |terms| ReadOrder::Terms(terms.to_vec()))
            }
            (None, None) => ReadOrder::Terms(Vec::new()),
        };
        let mut identity: Vec<u8> = Vec::new();
        for part in [Some(&read.view), read.filter.as_ref(), read.order.as_ref()]
            .into_iter()
            .chain(columns.iter().chain(&selection.select).chain(&selection.texts).map(Some))
        {
            identity.push(u8::from(part.is_some()));
            Value::encode_text(part.map_or(&[], String::as_bytes), &mut identity);
        }
        for labels in source.enums.iter().flatten() {
            identity.extend_from_slice(labels.as_bytes());
        }
        // The keys of computed rows begin with their columns already.
        let hides_key = selection.hides_key_of(source.query) && !selection.is_computed();
        let mut sort_terms = match &order {
            ReadOrder::Terms(terms) => terms.clone(),
            ReadOrder::View => source.query.map_or_default(Dataflow::all_terms).to_vec(),
        };
        for term in sort_terms.iter().filter(|_| read.order.is_some()) {
            source.table.sorted_columns.add(term.column);
        }
        let mut is_natural = read.order.is_none();
        if hides_key {
            let by = |column| TopKSortKey::new(column, false, None);
            if sort_terms.is_empty() {
                // Otherwise all rows would be one tie, which no index could help with.
                sort_terms.push(by(0));
                order = ReadOrder::Terms(sort_terms.clone());
                is_natural = false;
            }
            sort_terms.extend((0..columns.len()).map(by));
        }
        Ok(Self {
            filter,
            order,
            sort_terms,
            is_natural,
            hides_key,
            range: selection.range(),
            is_counted: selection.is_counted,
            fingerprint: checksum(&identity),
        })
    }

    /// Decodes the cursor of a selection, if it has one, and checks that it belongs to this query.
    pub(crate) fn decode_cursor(
        &self,
        selection: &Selection,
    ) -> Result<Option<PageCursor<LastRow>>, CursorError> {
        match selection.read.after.as_deref().map(PageCursor::decode).transpose()? {
            // With cursors of their own, a reader could search for hidden keys.
            Some(cursor) if cursor.query != self.fingerprint || self.hides_key => {
                Err(CursorError::OtherQuery)
            }
            cursor => Ok(cursor),
        }
    }

    /// Returns the cursor of a selection with the values of its row, if it has a cursor.
    pub(crate) fn open(
        &self,
        selection: &Selection,
        source: &ReadSource<'_>,
    ) -> Result<Option<PageCursor>, CursorError> {
        let Some(PageCursor { query, position, digest, last }) = self.decode_cursor(selection)?
        else {
            return Ok(None);
        };
        let last = match last {
            // With values of their own choice, a reader could search for the hidden ones.
            LastRow::Values(_) if self.has_hidden_order() => {
                return Err(CursorError::NoOrder { view: source.name.into() });
            }
            LastRow::Values(values) => values,
            LastRow::Reference(_) => {
                selection.last_row.clone().ok_or(CursorError::PositionMissing { position })?
            }
        };
        if self.sort_terms.len() != last.terms.len() || source.table.key_width() != last.key.len() {
            return Err(CursorError::OtherQuery);
        }
        Ok(Some(PageCursor { query, position, digest, last }))
    }

    /// Returns the cursor for the page after some rows, if there are more.
    pub(crate) fn cursor(
        &self,
        rows: &FoundRows,
        position: Position,
        digest: Digest,
        source: &mut ReadSource<'_>,
        dictionary: &Dictionary,
    ) -> Option<String> {
        let table = source.table;
        let following = rows.following?;
        let last = *rows.slots.last()?;
        let cells = self.sorted_cells(source, last)?;
        let end = PageEnd { cells, key: table.key(last), following: Some(following) };
        Some(self.cursor_at(end, position, digest, source, dictionary))
    }

    /// Returns true if a row meets the condition.
    pub(crate) fn passes(&self, row: &[Cell], dictionary: &mut Dictionary) -> bool {
        self.test(row, dictionary).unwrap_or(false)
    }

    /// Like [`CompiledQuery::passes`], but returns the error if the condition cannot be computed.
    pub(super) fn test(
        &self,
        row: &[Cell],
        dictionary: &mut Dictionary,
    ) -> Result<bool, EvaluateError> {
        self.filter.passes(row, &[], dictionary)
    }

    /// Returns false if no row with these known values meets the condition.
    pub(crate) fn may_pass(&self, row: &[Option<Value>], search: &mut StaleSearch<'_>) -> bool {
        self.filter.may_pass(row, search)
    }

    pub(crate) const fn is_limited(&self) -> bool {
        self.range.start > 0 || self.range.end < usize::MAX
    }

    /// Returns true if the view sorts the rows by something else than their columns.
    pub(crate) const fn has_hidden_order(&self) -> bool {
        matches!(self.order, ReadOrder::View)
    }

    /// Returns the cells of a row, followed by the hidden ones that it is sorted by.
    pub(super) fn sorted_cells<'a>(
        &self,
        source: &ReadSource<'a>,
        slot: Slot,
    ) -> Option<&'a [Cell]> {
        let row = source.table.row(slot)?;
        if self.has_hidden_order() { source.query?.sorted_cells(slot) } else { Some(row) }
    }

    /// Finds the rows, starting at the first one or after a cursor.
    pub(crate) fn run(
        &self,
        source: &mut ReadSource<'_>,
        after: Option<&PageCursor>,
        dictionary: &mut Dictionary,
    ) -> FoundRows {
        self.run_for(self.range.clone(), source, after, dictionary)
    }

    /// Like [`CompiledQuery::run`], but for another range of the matching rows.
    pub(super) fn run_for(
        &self,
        range: Range<usize>,
        source: &mut ReadSource<'_>,
        after: Option<&PageCursor>,
        dictionary: &mut Dictionary,
    ) -> FoundRows {
        let key = source.key();
        let mut run = QueryRun {
            query: self,
            table: source.table,
            view: source.query,
            key: &key,
            after: after.map(|cursor| CursorRow::of(cursor, dictionary)),
            end: range.end,
            dictionary,
            slots: Vec::new(),
            errors: Vec::new(),
            examined: 0,
        };
        let mut explain = run.find(source);
        let has_all = !explain.is_sorted || after.is_none() && run.slots.len() <= range.end;
        let matching = has_all.then_some(run.slots.len());
        if !explain.is_sorted || self.hides_key {
            run.sort();
            explain.is_sorted |= run.slots.len() < 2;
        }
        let mut slots = core::mem::take(&mut run.slots);
        let matching = self.is_counted.then(|| matching.unwrap_or_else(|| run.count(source)));
        let following = slots.get(range.end).copied();
        slots.truncate(range.end);
        slots.drain(..range.start.min(slots.len()));
        explain.examined = run.examined;
        FoundRows { slots, following, matching, errors: run.errors, explain }
    }
}

/// The row at which a cursor stands.
struct CursorRow {
    terms: Vec<Cell>,
    key: Vec<Cell>,
}

impl CursorRow {
    fn of(cursor: &PageCursor, dictionary: &mut Dictionary) -> Self {
        Self {
            terms: cursor.last.terms.iter().map(|value| dictionary.cell(value)).collect(),
            key: cursor.last.key.iter().map(|value| dictionary.cell(value)).collect(),
        }
    }

    fn is_before(
        &self,
        terms: &[TopKSortKey],
        row: &[Cell],
        key: &[Cell],
        dictionary: &Dictionary,
    ) -> bool {
        let term = |at: usize| (self.terms[at], row[terms[at].column]);
        compare(terms, term, (&self.key, key), dictionary).is_lt()
    }
}

/// The state of a running query.
struct QueryRun<'r> {
    query: &'r CompiledQuery,
    table: &'r Table,
    view: Option<&'r Dataflow>,
    /// The columns that show the key, or none if they show only a part of it.
    key: &'r [usize],
    after: Option<CursorRow>,
    /// The index after the last wanted row.
    end: usize,
    dictionary: &'r mut Dictionary,
    slots: Vec<Slot>,
    errors: Vec<(Key, EvaluateError)>,
    examined: usize,
}

impl<'r> QueryRun<'r> {
    /// Returns the number of rows to read before checking whether they are enough.
    fn batch(&self, is_checked: bool) -> usize {
        const SMALLEST: usize = 64;
        let enough = self.end.saturating_add(1);
        if is_checked { enough.max(SMALLEST) } else { enough }
    }

    /// Returns the number of all rows that match.
    fn count(&mut self, source: &mut ReadSource<'_>) -> usize {
        if !self.query.is_filtered() {
            return self.table.len();
        }
        self.after = None;
        self.end = usize::MAX;
        self.errors.clear();
        self.find(source);
        self.slots.len()
    }

    /// Finds the rows in the fastest way available.
    fn find(&mut self, source: &mut ReadSource<'_>) -> Explain {
        let CompiledQuery { filter, order, is_natural, .. } = self.query;
        let wanted = IndexRequest { filter, order, key: self.key };
        // Only the view itself can order rows by a column that it does not show.
        let may_sort = *order != ReadOrder::View;
        let by_key = wanted.by_key(self.table, self.dictionary);
        let needs_no_order = |slots: &[Slot]| slots.len() < 2 && self.after.is_none();
        if let Some((slots, served)) = by_key.filter(|(slots, _)| may_sort || needs_no_order(slots))
        {
            self.check(&slots, &served);
            let equal = self.names(self.key);
            return Explain { equal, ..self.explain(Access::Key, &served) };
        }
        // A derived view with an order keeps its rows sorted.
        let ordered = source.query.filter(|_| *is_natural).and_then(Dataflow::ordered);
        let is_kept = ordered.is_some() && (self.after.is_none() || !may_sort);
        match wanted.best(source.indexes, self.dictionary) {
            Some(found) if may_sort && (found.narrows() || !is_kept) => {
                self.by_index(wanted, &mut source.indexes[found.index], found)
            }
            _ => {
                let slots: Vec<Slot> = match ordered {
                    Some(slots) if is_kept && self.after.is_some() => {
                        self.after_cursor(slots.collect(), source)
                    }
                    Some(mut slots) if is_kept && filter.parts.is_empty() => {
                        let mut first: Vec<Slot> = slots.by_ref().take(self.batch(false)).collect();
                        while let Some(slot) = slots.next().filter(|it| self.is_tied(&first, *it)) {
                            first.push(slot);
                        }
                        first
                    }
                    Some(slots) => slots.collect(),
                    // Sorting the keys first would be wasted.
                    None if !self.query.sort_terms.is_empty() => {
                        self.table.rows().map(|(slot, ..)| slot).collect()
                    }
                    None => self.table.ordered(self.dictionary).collect(),
                };
                self.check(&slots, &[]);
                if !is_kept {
                    sort::sort(&mut self.errors, |a, b| a.0.cmp(&b.0));
                }
                let access = if is_kept { Access::View } else { Access::Scan };
                Explain { is_sorted: is_kept, ..self.explain(access, &[]) }
            }
        }
    }

    /// Returns the rows after the cursor, from all rows in the order that the view keeps.
    fn after_cursor(&self, mut slots: Vec<Slot>, source: &ReadSource<'_>) -> Vec<Slot> {
        let Some(last) = &self.after else { return slots };
        let terms = &self.query.sort_terms;
        let passed = slots.partition_point(|slot| {
            let cells = self.query.sorted_cells(source, *slot);
            cells
                .is_none_or(|it| !last.is_before(terms, it, self.table.key(*slot), self.dictionary))
        });
        slots.drain(..passed);
        if !self.query.is_filtered() {
            slots.truncate(self.batch(false));
        }
        slots
    }

    fn by_index(
        &mut self,
        wanted: IndexRequest<'_>,
        index: &mut SecondaryIndex,
        mut found: IndexMatch,
    ) -> Explain {
        self.refine(wanted, index, &mut found);
        let IndexMatch { levels, served, points, has_range, is_sorted, .. } = found;
        let is_checked = served.len() < self.query.filter.parts.len();
        let mut batch = if is_sorted { self.batch(is_checked) } else { usize::MAX };
        let last = self.after.as_ref().filter(|_| is_sorted);
        let mut last = last.map(|last| self.after(last, &index.columns));
        let mut slots = Vec::new();
        loop {
            slots.clear();
            let open = index.open(self.table, self.dictionary);
            open.read(&levels, last.as_ref(), &mut |slot| {
                slots.push(slot);
                if slots.len() < batch { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            });
            self.check(&slots, &served);
            match slots.last() {
                Some(slot)
                    if slots.len() == batch
                        && (self.slots.len() <= self.end || self.is_tied(&self.slots, *slot)) =>
                {
                    last = Some(ResumePoint::row(*slot, &index.columns, self.table));
                    batch = batch.saturating_mul(4);
                }
                _ => break,
            }
        }
        Explain {
            equal: self.names(&index.columns[..points]),
            range: self.names(&index.columns[points..][..usize::from(has_range)]).pop(),
            is_sorted,
            ..self.explain(Access::Index(index.name.clone()), &served)
        }
    }

    /// Removes the values that the index does not contain, and checks again whether its order is
    /// the requested one. For example, `1` may occur as a number or as a boolean, but rarely as
    /// both.
    fn refine(&self, wanted: IndexRequest<'_>, index: &mut SecondaryIndex, found: &mut IndexMatch) {
        let open = index.open(self.table, self.dictionary);
        let mut prefix = Vec::new();
        for level in &mut found.levels[..found.points] {
            let IntervalSet(values) = &mut level.intervals;
            values.retain(|value| !open.range(&prefix, *value).is_empty());
            match values.as_slice() {
                [only] => prefix.extend(only.value()),
                _ => break,
            }
        }
        found.is_sorted = wanted.direct(&index.columns, &mut found.levels, IntervalSet::is_single);
    }

    /// Returns the place in an index after the last row. A column that is neither a sort term nor
    /// part of the key has only one value.
    fn after(&self, last: &CursorRow, columns: &[usize]) -> ResumePoint {
        let ReadOrder::Terms(terms) = &self.query.order else {
            return ResumePoint { cells: Vec::new(), key: Vec::new() };
        };
        let cell = |column: &usize| {
            let term = terms.iter().position(|term| term.column == *column);
            let part = || self.key.iter().position(|part| part == column);
            term.map(|at| last.terms[at]).or_else(|| part().map(|at| last.key[at]))
        };
        ResumePoint { cells: columns.iter().map(cell).collect(), key: last.key.clone() }
    }

    /// Keeps the rows that meet the condition.
    fn check(&mut self, slots: &[Slot], served: &[usize]) {
        self.examined += slots.len();
        for &slot in slots {
            let Some(row) = self.table.row(slot) else { continue };
            match self.query.filter.passes(row, served, self.dictionary) {
                Ok(true) => self.slots.push(slot),
                Ok(false) => {}
                Err(error) => {
                    let key = self.dictionary.values(self.table.key(slot));
                    self.errors.push((key, error));
                }
            }
        }
    }

    /// Returns [`CompiledQuery::sorted_cells`] for rows that exist.
    fn sorted_cells(&self) -> impl Fn(Slot) -> &'r [Cell] + use<'r> {
        let table = self.table;
        let hidden = self.view.filter(|_| self.query.has_hidden_order());
        move |slot| {
            hidden.map_or_else(|| table.row(slot), |it| it.sorted_cells(slot)).unwrap_or_default()
        }
    }

    /// Returns true if the key is hidden, and only the columns tell whether a later row belongs before the
    /// last wanted one of some rows in order.
    fn is_tied(&self, found: &[Slot], later: Slot) -> bool {
        let CompiledQuery { sort_terms, hides_key, .. } = self.query;
        let Some(last) = found.get(self.end.wrapping_sub(1)).filter(|_| *hides_key) else {
            return false;
        };
        let terms = &sort_terms[..sort_terms.len() - self.table.columns.len()];
        let [one, other] = [*last, later].map(self.sorted_cells());
        terms.iter().all(|it| it.compare(one[it.column], other[it.column], self.dictionary).is_eq())
    }

    /// Sorts the rows found, without those up to the cursor and those beyond the limit.
    fn sort(&mut self) {
        let terms = &self.query.sort_terms;
        let table = self.table;
        let dictionary = &*self.dictionary;
        let row = self.sorted_cells();
        if let Some(last) = &self.after {
            self.slots
                .retain(|slot| last.is_before(terms, row(*slot), table.key(*slot), dictionary));
        }
        let by = |one: &Slot, other: &Slot| {
            let term = |at: usize| (row(*one)[terms[at].column], row(*other)[terms[at].column]);
            compare(terms, term, (table.key(*one), table.key(*other)), dictionary)
        };
        let enough = self.batch(false);
        if enough < self.slots.len() {
            self.slots.select_nth_unstable_by(enough, by);
            self.slots.truncate(enough);
        }
        sort::sort(&mut self.slots, by);
    }

    fn names(&self, columns: &[usize]) -> Vec<String> {
        columns.iter().map(|column| self.table.columns[*column].clone()).collect()
    }

    fn explain(&self, access: Access, served: &[usize]) -> Explain {
        Explain {
            access,
            equal: Vec::new(),
            range: None,
            is_filtered: served.len() < self.query.filter.parts.len(),
            is_sorted: false,
            examined: 0,
        }
    }
}
