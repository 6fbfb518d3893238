//! Answers long queries in steps, so that other work need not wait for them.

use alloc::boxed::Box;
use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem::take;

use crate::reading::{Compiled, ScanState};
use crate::{Access, Answer, AsOf, Engine, Explain, Read, ReadError, Since};

/// A query that is answered in steps by [`Engine::scan`], as of the position at which it began.
#[derive(Debug)]
pub struct Scan {
    read: Read,
    as_of: AsOf,
    /// The views that it reads. Cells and slots of others mean something else.
    identity: Rc<()>,
    state: ScanState,
}

/// The result of one step of a [`Scan`].
#[derive(Debug)]
#[non_exhaustive]
pub enum ScanStep {
    /// More steps are needed.
    Partly,
    /// The answer, which is that of [`Engine::query`] when the scan began.
    Done(Box<Answer>),
    /// The views were replaced, so the query must begin again.
    Outdated,
}

impl Engine {
    /// Begins a query that would look at more than `most` rows. Returns none for any other one, which
    /// [`Engine::query`] answers quickly, and for one that keeps an order that no columns show.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    pub fn begin_scan(&mut self, read: &Read, most: usize) -> Result<Option<Scan>, ReadError> {
        let view = self.views.number(&read.view)?;
        if self.views.all[view].table.len() <= most {
            return Ok(None);
        }
        let state = self.views.with_source(view, |source, dictionary| {
            let compiled = Compiled::new(read, source, dictionary)?;
            let is_long = compiled.is_long(source, (read.after.is_some(), most), dictionary);
            Ok::<_, ReadError>(is_long.then(|| ScanState::new(source.table)))
        })?;
        Ok(state.map(|state| Scan {
            read: read.clone(),
            as_of: self.as_of(view, None),
            identity: Rc::clone(&self.views.identity),
            state,
        }))
    }

    /// Looks at up to this many more rows. Events may be appended between the steps.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::query`].
    pub fn scan(&mut self, scan: &mut Scan, rows: usize) -> Result<ScanStep, ReadError> {
        let Scan { read, as_of, identity, state } = scan;
        if !Rc::ptr_eq(identity, &self.views.identity) {
            return Ok(ScanStep::Outdated);
        }
        self.views.with_source(self.views.number(&read.view)?, |source, dictionary| {
            // The constants of a query leave the dictionary after each step.
            let compiled = Compiled::new(read, source, dictionary)?;
            let after =
                read.after.as_deref().map(|text| compiled.open(text, source)).transpose()?;
            if !compiled.scan(state, (source.table, after.as_ref()), rows.max(1), dictionary) {
                return Ok(ScanStep::Partly);
            }
            let place = (as_of.position, as_of.digest);
            Ok(ScanStep::Done(Box::new(Answer {
                as_of: *as_of,
                columns: Arc::clone(&source.table.columns),
                next: compiled.cursor_after(state, place, source.table, dictionary),
                rows: take(&mut state.rows),
                since: after.map(|cursor| Since {
                    position: cursor.position,
                    has_changed: cursor.digest != as_of.digest,
                }),
                errors: take(&mut state.errors).into_iter().collect(),
                explain: Explain {
                    access: Access::Scan,
                    equal: Vec::new(),
                    range: None,
                    is_filtered: compiled.is_filtered(),
                    is_sorted: false,
                    examined: state.examined,
                },
            })))
        })
    }
}
