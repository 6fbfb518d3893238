//! Chooses the order in which the sources of a SELECT are joined.
//!
//! The choice rests on the text and the keys alone, never on rows, so it is the same everywhere. It
//! changes no row and no key of the result.

use alloc::vec::Vec;

use super::SourceShape;
use super::conditions::{ComparedPair, Conjunct, SourceOffsets, bounds};
use crate::dataflow::Operand;
use crate::sql::{Expr, Operator};

/// The maximum number of sources for which an order is chosen. More are joined as they are written.
const MAX_ORDERED: usize = 64;

/// The sources of a SELECT and the conditions between them.
pub(super) struct JoinGraph<'a> {
    pub(super) shapes: &'a [SourceShape<'a>],
    pub(super) starts: SourceOffsets<'a>,
    pub(super) conditions: Vec<Conjunct>,
    /// For each source, true if rows without a partner in it stay.
    pub(super) is_left: Vec<bool>,
    /// The number of sources that are written in FROM. Those after them are the views of subqueries.
    pub(super) written: usize,
    /// The sources whose own rows stay without a partner, each with true for a FULL JOIN. They count
    /// as left joins, and keep all sources in their written order.
    pub(super) kept_right: Vec<(usize, bool)>,
}

/// The way in which a source finds its partners among those before it, from the worst to the best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum JoinLinkage {
    AllPairs,
    Range,
    Equality,
    /// Each of its rows has at most one partner.
    ToTheirKey,
    /// Each row before it has at most one partner.
    ToItsKey,
}

impl JoinGraph<'_> {
    /// Returns the sources in the order in which they are joined. The next one is always the best
    /// linked one, and of those the first in the text.
    pub(super) fn order(&self) -> Vec<usize> {
        let count = self.shapes.len();
        if !(3..=MAX_ORDERED).contains(&count) || !self.kept_right.is_empty() {
            return (0..count).collect();
        }
        let is_linked = |first: &usize| {
            let link = |next| self.link(next, &[*first], None);
            !self.is_left[*first]
                && self.is_ready(*first, &[])
                && (0..count).any(|next| link(next) > Some(JoinLinkage::Range))
        };
        let mut order = self.single_rows();
        if order.is_empty() {
            order.push((0..count).find(is_linked).unwrap_or(0));
        }
        // The source whose key identifies a joined row.
        let mut grain = Some(order[0]);
        while let Some((link, next)) = (0..count)
            .rev()
            .filter_map(|next| Some((self.link(next, &order, grain)?, next)))
            .max_by_key(|(link, _)| *link)
        {
            order.push(next);
            if link != JoinLinkage::ToItsKey {
                grain = (link == JoinLinkage::ToTheirKey).then_some(next);
            }
        }
        order
    }

    /// Returns the sources of one row that a condition compares with another together, as in `v >
    /// (SELECT …) + (SELECT …)`. They are joined first, so that they make one bound.
    fn single_rows(&self) -> Vec<usize> {
        for Conjunct { sources, .. } in &self.conditions {
            let mut single = sources.clone();
            single.retain(|it| {
                self.shapes[*it].key_width == 0 && !self.is_left[*it] && self.is_ready(*it, &[])
            });
            if single.len() > 1 {
                return single;
            }
        }
        Vec::new()
    }

    /// Returns true if the sources that the ON of `source` has to wait for are among `joined`.
    fn is_ready(&self, source: usize, joined: &[usize]) -> bool {
        // The result's key lacks that of a subquery, so a row must never meet two of its rows.
        let is_free = !self.is_left[source] && source < self.written;
        let own = self.conditions.iter().filter(|condition| condition.clause == Some(source));
        own.flat_map(|condition| &condition.sources).all(|other| {
            *other == source || joined.contains(other) || is_free && !self.is_left[*other]
        })
    }

    /// Returns none if the source cannot be the next one.
    fn link(&self, source: usize, joined: &[usize], grain: Option<usize>) -> Option<JoinLinkage> {
        if joined.contains(&source) || !self.is_ready(source, joined) {
            return None;
        }
        let mut equal = Vec::new();
        let mut link = JoinLinkage::AllPairs;
        for Conjunct { expr, sources, clause, .. } in &self.conditions {
            if !self.serves(*clause, source)
                || !sources.contains(&source)
                || !sources.iter().all(|other| *other == source || joined.contains(other))
            {
                continue;
            }
            match self.starts.comparison(expr, source) {
                Some((Operator::Equal, sides)) => equal.push(sides),
                Some(other) if bounds(&[other]).is_some() => link = JoinLinkage::Range,
                None if self.starts.branches(expr, source, &[]).is_some() => {
                    link = JoinLinkage::Range;
                }
                _ => {}
            }
        }
        Some(if self.has_key(&equal, source) {
            JoinLinkage::ToItsKey
        } else if grain.is_some_and(|grain| self.has_key(&equal, grain)) {
            JoinLinkage::ToTheirKey
        } else if equal.is_empty() {
            link
        } else {
            JoinLinkage::Equality
        })
    }

    /// Returns true if the join of `source` may drop what fails a condition of this clause.
    pub(super) fn serves(&self, clause: Option<usize>, source: usize) -> bool {
        clause == Some(source)
            || !self.is_left[source] && clause.is_none_or(|clause| !self.is_left[clause])
    }

    /// Returns true if each column in the key of a source is one side of an equality.
    pub(super) fn has_key(&self, equal: &[ComparedPair<'_>], source: usize) -> bool {
        let start = self.starts.0[source];
        let width = self.shapes[source].key_columns;
        let is_equal = |column| {
            equal.iter().flatten().any(|side| **side == Expr::Leaf(Operand::Column(column)))
        };
        width > 0 && (start..start + width).all(is_equal)
    }
}
