//! Answers long queries in steps, so that other work need not wait for them.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::vec::Vec;
use core::mem::take;
use core::panic::{RefUnwindSafe, UnwindSafe};

use super::doubt::Shortfall;
use super::source::RowSource;
use crate::engine::ViewSet;
use crate::query::{CompiledQuery, ScanState};
use crate::{
    Access, Answer, AsOf, Engine, Explain, Found, LeftOut, Read, ReadError, Selection, Stale,
};

/// A query that is answered in steps by [`Engine::scan`], as of the position at which it began. A
/// condition with a subquery is answered as of its last step.
#[derive(Debug)]
pub struct Scan {
    selection: Selection,
    as_of: AsOf,
    /// The rows that the view left out when the scan began.
    left_out: Option<LeftOut>,
    stale: usize,
    doubt: Option<Stale>,
    /// The views that it reads. Cells and slots of others mean something else.
    identity: Rc<()>,
    progress: ScanProgress,
}

// A scan only reads the engine's views, so a panic leaves no change of them half done.
impl UnwindSafe for Scan {}
impl RefUnwindSafe for Scan {}

#[derive(Debug)]
enum ScanProgress {
    Rows(Box<ScanState>),
    Subquery(RowSource),
}

/// The result of one step of a [`Scan`].
#[derive(Debug)]
#[non_exhaustive]
pub enum ScanStep {
    /// More steps are needed.
    Partly,
    /// The result, which is that of [`Engine::query`] when the scan began.
    Done(Box<Answer>),
    /// The result, if the last step was one of [`Engine::find_step`].
    Found(Box<Found>),
    /// The views were replaced, so the query must begin again.
    Outdated,
}

impl Engine {
    /// Begins a query that would look at more than `max_rows` rows. Returns none for any other one, which
    /// [`Engine::query`] answers quickly, and for one that keeps an order that no columns show.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    #[doc(hidden)]
    pub fn begin_scan(&mut self, read: &Read, max_rows: usize) -> Result<Option<Scan>, ReadError> {
        self.begin_find(&read.clone().into(), max_rows)
    }

    /// Like [`Engine::begin_scan`], but for a selection. Returns none for a `SELECT`.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::find`].
    #[doc(hidden)]
    pub fn begin_find(
        &mut self,
        selection: &Selection,
        max_rows: usize,
    ) -> Result<Option<Scan>, ReadError> {
        if selection.select.is_some() {
            return Ok(None);
        }
        let view = self.views.number(selection.view())?;
        let mut selection = Cow::Borrowed(selection);
        let progress = if selection.has_subquery() {
            Some(ScanProgress::Subquery(RowSource::of(&selection, &self.views)?))
        } else if self.views.all[view].table.len() <= max_rows {
            None
        } else {
            selection = Cow::Owned(self.resolve_cursor(&selection)?.into_owned());
            self.views.with_source(view, |source, dictionary| {
                let compiled = CompiledQuery::new(&selection, source, dictionary)?;
                let has_cursor = selection.read.after.is_some();
                let is_long = compiled.is_long(source, has_cursor, max_rows, dictionary);
                let begin = || ScanProgress::Rows(ScanState::new(source.table).into());
                Ok::<_, ReadError>(is_long.then(begin))
            })?
        };
        let Some(progress) = progress else { return Ok(None) };
        let selection = &*selection;
        let left_out = self.views.left_out(view, selection);
        let stale = self.count_stale(selection);
        let shortfall = Shortfall { stale, left_out: left_out.as_ref() };
        let doubt = match progress {
            ScanProgress::Rows(_) => {
                self.doubt_once(&mut RowSource::View(view), selection, shortfall)
            }
            ScanProgress::Subquery(_) => None,
        };
        Ok(Some(Scan {
            selection: selection.clone(),
            as_of: AsOf { digest: self.views.digest_of(view), ..self.as_of(None) },
            left_out,
            stale,
            doubt,
            identity: Rc::clone(&self.views.identity),
            progress,
        }))
    }

    /// Looks at up to this many more rows. Events may be appended between the steps.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    #[doc(hidden)]
    pub fn scan(&mut self, scan: &mut Scan, rows: usize) -> Result<ScanStep, ReadError> {
        Ok(match self.find_step(scan, rows)? {
            ScanStep::Found(found) => ScanStep::Done(Box::new((*found).into())),
            step => step,
        })
    }

    /// Like [`Engine::scan`], but ends with [`ScanStep::Found`].
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::find`].
    #[doc(hidden)]
    pub fn find_step(&mut self, scan: &mut Scan, rows: usize) -> Result<ScanStep, ReadError> {
        let Scan { selection, as_of, left_out, stale, doubt, identity, progress } = scan;
        if !Rc::ptr_eq(identity, &self.views.identity) {
            return Ok(ScanStep::Outdated);
        }
        let state = match progress {
            ScanProgress::Rows(state) => state,
            ScanProgress::Subquery(source) => {
                if let RowSource::Select(select) = source
                    && !select.step(&mut self.views, &self.log, rows.max(1))?
                {
                    return Ok(ScanStep::Partly);
                }
                let found = self.find_in(source, selection, None, ViewSet::keys)?;
                return Ok(ScanStep::Found(Box::new(found)));
            }
        };
        let view = self.views.number(selection.view())?;
        let columns = self.views.all[view].columns();
        self.views.with_source(view, |source, dictionary| {
            // The constants of a query leave the dictionary after each step.
            let compiled = CompiledQuery::new(selection, source, dictionary)?;
            let after = compiled.open(selection, source)?;
            if let Some(cells) = compiled.uncopied(state, source.table) {
                selection.check_size(cells, dictionary)?;
            }
            if !compiled.scan(state, source.table, after.as_ref(), rows.max(1), dictionary) {
                return Ok(ScanStep::Partly);
            }
            Ok(ScanStep::Found(Box::new(Found {
                as_of: *as_of,
                columns,
                next: compiled.cursor_after(
                    state,
                    as_of.position,
                    as_of.digest,
                    source,
                    dictionary,
                ),
                keys: take(&mut state.keys),
                rows: take(&mut state.rows),
                matching: compiled.matching(state),
                since: after.map(|cursor| cursor.since(as_of.digest)),
                left_out: LeftOut::of(state.errors.values(), left_out.take()),
                stale: *stale,
                doubt: state.errors.values().next().map(Stale::of_query).or(doubt.take()),
                errors: take(&mut state.errors).into_iter().collect(),
                explain: Explain {
                    access: Access::Scan,
                    equal: Vec::new(),
                    range: None,
                    is_filtered: compiled.is_filtered(),
                    is_sorted: false,
                    examined: state.examined,
                },
                hides_key: selection.hides_key_of(source.query),
            })))
        })
    }
}
