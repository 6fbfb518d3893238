//! Keeps the keys of a view from a limited caller, if the view does not select them.
//!
//! The key of `SELECT team, choice FROM votes` names the voter. So all that such a caller gets depends only
//! on the columns of the rows:
//!
//! - The engine sorts ties by all columns, and takes none of its cursors. The route counts rows instead.
//! - A change names its row by a keyed hash (`KeyHasher`).
//! - The edits of a list are found from its rows alone (`edits`). Those of the engine would tell where a row
//!   stands among equal ones.
//! - Of several errors, none is quoted, since the first one is that of the least key.

use std::collections::HashMap;
use std::ops::Range;

use everview_core::{Columns, Delta, Digest, LeftOut, ListEdit, ListUpdate, Row, Value};

/// Replaces keys by hashes whose secret is drawn for one subscription. Every connection begins with all rows,
/// so no other node needs it, and no two responses can be matched by their keys.
pub(super) struct KeyHasher([u8; blake3::KEY_LEN]);

impl KeyHasher {
    pub(super) fn new() -> Result<Self, getrandom::Error> {
        let mut secret = [0; blake3::KEY_LEN];
        getrandom::fill(&mut secret)?;
        Ok(Self(secret))
    }

    /// Also sorts the changes by their new keys.
    pub(super) fn replace_keys(&self, deltas: &mut [Delta]) {
        let plain = Columns::default();
        for delta in &mut *deltas {
            let mut json = String::new();
            plain.write_array(&delta.key, &mut json);
            let hash = blake3::keyed_hash(&self.0, json.as_bytes()).to_hex();
            delta.key = [Value::text(&hash[..32])].into();
        }
        deltas.sort_unstable_by(|one, other| one.key.cmp(&other.key));
    }
}

/// Keeps the number of rows that a condition cannot compute, but not the reason of the first of several.
pub(super) fn withhold_error(left_out: &mut Option<LeftOut>) {
    if let Some(left_out) = left_out {
        left_out.is_of_view |= 1 < left_out.rows;
    }
}

/// Returns the JSON of a row, and the digest by which [`edits`] knows it.
pub(super) fn encode(columns: &Columns, row: &Row) -> (String, Digest) {
    let mut json = String::new();
    columns.write_exact(row, &mut json);
    let digest = Digest::of(json.as_bytes());
    (json, digest)
}

/// A part of a new list.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum RowEdit {
    /// The rows of the old list at these indexes.
    Keep(Range<usize>),
    /// The row of the new list at this index.
    Insert(usize),
}

/// Returns the edits from one list to another. A row is inserted only if the new list has it more often.
pub(crate) fn edits(before: &[Digest], after: &[Digest]) -> Vec<RowEdit> {
    // Most changes are in one place, and comparing is much quicker than a lookup.
    let is_same = |(one, other): &(&Digest, &Digest)| one == other;
    let head = before.iter().zip(after).take_while(is_same).count();
    let ends = before[head..].iter().rev().zip(after[head..].iter().rev());
    let tail = ends.take_while(is_same).count();
    let mut places: HashMap<Digest, Vec<usize>> = HashMap::new();
    for place in (head..before.len() - tail).rev() {
        places.entry(before[place]).or_default().push(place);
    }
    let mut edits = Vec::new();
    for (index, digest) in after.iter().enumerate() {
        let place = if index < head {
            Some(index)
        } else if after.len() - index <= tail {
            Some(before.len() - (after.len() - index))
        } else {
            places.get_mut(digest).and_then(Vec::pop)
        };
        match (place, edits.last_mut()) {
            (Some(place), Some(RowEdit::Keep(rows))) if rows.end == place => rows.end += 1,
            (Some(place), _) => edits.push(RowEdit::Keep(place..place + 1)),
            (None, _) => edits.push(RowEdit::Insert(index)),
        }
    }
    edits
}

/// The digests of the rows of a live list.
#[derive(Debug, Default)]
pub(super) struct ListDigests(Vec<Digest>);

impl ListDigests {
    /// Applies an update of the engine, and gives it the [`edits`] that have the same result.
    pub(super) fn restate(&mut self, update: &mut ListUpdate) {
        withhold_error(&mut update.left_out);
        let before = if update.is_reset { &[][..] } else { &self.0 };
        let mut after = Vec::with_capacity(before.len());
        let mut inserted = HashMap::new();
        for edit in std::mem::take(&mut update.edits) {
            match edit {
                ListEdit::Keep(rows) => after.extend_from_slice(&before[rows]),
                ListEdit::Insert(row) => {
                    let (_, digest) = encode(&update.columns, &row);
                    after.push(digest);
                    inserted.insert(digest, row);
                }
            }
        }
        let with_row = |edit| match edit {
            RowEdit::Keep(rows) => ListEdit::Keep(rows),
            // The engine keeps each row at most once, so it has inserted those that have become more.
            RowEdit::Insert(index) => ListEdit::Insert(inserted[&after[index]].clone()),
        };
        update.edits = edits(before, &after).into_iter().map(with_row).collect();
        self.0 = after;
    }
}

#[cfg(test)]
mod tests {
    use everview_core::Rng;

    use super::*;

    #[test]
    fn edits_lead_to_the_new_list_and_insert_only_rows_that_have_become_more() {
        let mut rng = Rng::new(1);
        let mut list = || -> Vec<Digest> {
            (0..rng.below(8)).map(|_| Digest::of(&rng.below(3).to_le_bytes())).collect()
        };
        for _ in 0..2_000 {
            let before = list();
            let after = list();
            let count = |list: &[Digest], row| list.iter().filter(|it| **it == row).count();

            let mut made = Vec::new();
            for edit in edits(&before, &after) {
                match edit {
                    RowEdit::Keep(rows) => made.extend_from_slice(&before[rows]),
                    RowEdit::Insert(index) => {
                        assert!(count(&before, after[index]) < count(&after, after[index]));
                        made.push(after[index]);
                    }
                }
            }

            assert_eq!(made, after);
        }
    }
}
