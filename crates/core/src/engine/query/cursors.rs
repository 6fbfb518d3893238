//! Looks up the row that a cursor refers to: in the cache, in the present rows, or in the view's history.

use alloc::borrow::Cow;

use super::source::RowSource;
use crate::query::{CompiledQuery, RowReference, RowValues};
use crate::{CursorError, Engine, Position, ReadError, Selection};

impl Engine {
    /// Returns the selection with the values of the row that its cursor refers to, so that an engine without
    /// the [position of the cursor](Selection::cursor_position) can read the next page. [`Engine::find`]
    /// does this by itself.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::find`].
    #[doc(hidden)]
    pub fn resolve_cursor<'a>(
        &mut self,
        selection: &'a Selection,
    ) -> Result<Cow<'a, Selection>, ReadError> {
        if selection.cursor_position().is_none() {
            return Ok(Cow::Borrowed(selection));
        }
        let mut rows = RowSource::filled(selection, &mut self.views, &self.log)?;
        self.resolve_cursor_in(&mut rows, selection)
    }

    pub(super) fn resolve_cursor_in<'a>(
        &mut self,
        rows: &mut RowSource,
        selection: &'a Selection,
    ) -> Result<Cow<'a, Selection>, ReadError> {
        let Some((position, reference)) = selection.unresolved_reference() else {
            return Ok(Cow::Borrowed(selection));
        };
        let is_at_position = position == self.position();
        let (views, view) = rows.views(&mut self.views);
        let present = views.with_source(view, |source, dictionary| {
            let compiled = CompiledQuery::new(selection, source, dictionary)?;
            compiled.decode_cursor(selection)?;
            let cached = compiled.cached_reference(position, reference, source, dictionary);
            // A reference notices each change of the row's columns, but not each of its hidden cells.
            if cached.is_none() && (is_at_position || !compiled.has_hidden_order()) {
                return Ok(compiled.find_reference(reference, source, dictionary));
            }
            Ok::<_, ReadError>(cached)
        })?;
        let values = match present {
            Some(values) => values,
            // Computed rows have no history.
            None if selection.is_computed() => {
                return Err(CursorError::RowMissing { position }.into());
            }
            None => self.find_past_reference(view, selection, position, reference)?,
        };
        let mut resolved = selection.clone();
        resolved.last_row = Some(values);
        Ok(Cow::Owned(resolved))
    }

    fn find_past_reference(
        &mut self,
        view: usize,
        selection: &Selection,
        position: Position,
        reference: RowReference,
    ) -> Result<RowValues, ReadError> {
        if self.within_past(position) != position || self.views.all[view].table.history.is_off {
            return Err(CursorError::PositionMissing { position }.into());
        }
        self.fold_up_to(position);
        let values = self.scoped_seek(view, position, |scoped_seek| {
            scoped_seek.seek(position);
            scoped_seek.views.check(view)?;
            scoped_seek.views.with_source(view, |source, dictionary| {
                let compiled = CompiledQuery::new(selection, source, dictionary)?;
                Ok::<_, ReadError>(compiled.find_reference(reference, source, dictionary))
            })
        });
        self.log.check()?;
        Ok(values?.ok_or(CursorError::RowMissing { position })?)
    }
}
