//! Binds the joins of a SELECT to the columns of its sources, and gives each condition to the first
//! join that can use it.

use alloc::boxed::Box;
use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use super::conditions::{Conjunct, SourceOffsets, bounds, for_each_column};
use super::join_order::JoinGraph;
use super::{SelectBranch, SelectNames, SourceShape, names};
use crate::dataflow::join::{JoinOperator, JoinParts, SideParts};
use crate::dataflow::{JOINED, Operand, ResultPlan};
use crate::sql::{Expr, JoinConstraint, Operator, Select, SqlError};

/// The joins of a SELECT as they are written, over the columns of all its inputs.
pub(super) struct WrittenJoins {
    /// The conditions of ON and USING, each with the source that it joins.
    on: Vec<(usize, Expr<Operand>)>,
    /// For each source, true if its join is not an inner one.
    is_left: Vec<bool>,
    /// The sources whose rows stay without a partner, each with true for a FULL JOIN.
    kept_right: Vec<(usize, bool)>,
    written: usize,
}

/// The conditions that a join may use to find fewer pairs, and those that it has to check.
#[derive(Clone, Default)]
struct AssignedConditions<'a> {
    usable: Vec<&'a Conjunct>,
    /// For each side, the conditions on its rows alone.
    filters: [Vec<&'a Conjunct>; 2],
    checked: Vec<&'a Conjunct>,
}

/// The columns that joins carry.
struct CarriedColumns {
    /// For each column of the sources, the number of times that it is read, and its number in a
    /// joined row.
    uses: Vec<usize>,
    numbers: Vec<usize>,
    /// The columns of a joined row, by their numbers among those of the sources.
    columns: Vec<usize>,
}

impl WrittenJoins {
    pub(super) fn bind(select: &Select, names: &mut SelectNames<'_>) -> Result<Self, SqlError> {
        let mut on = Vec::new();
        let mut is_left = vec![false];
        let mut kept_right = Vec::new();
        let later = names.inputs.split_off(1);
        for (clause, mut input) in select.joins.iter().zip(later) {
            let source = is_left.len();
            let same = match &clause.on {
                JoinConstraint::Using(same) => same.clone(),
                JoinConstraint::Natural => names.shared(&input),
                JoinConstraint::Condition(_) | JoinConstraint::Every => Vec::new(),
            };
            for name in &same {
                let left = names.column(name)?;
                let right = names::find(input.columns, &name.to_string())
                    .ok_or_else(|| SqlError::unknown_column(name, input.columns))?;
                let own = Box::new(Expr::Leaf(Operand::Column(input.start + right)));
                on.push((source, Expr::Binary(Operator::Equal, Box::new(names.merged(left)), own)));
                if clause.is_right {
                    names.stand_ins.push([left, input.start + right]);
                }
                input.merged.push(right);
            }
            names.inputs.push(input);
            if let JoinConstraint::Condition(condition) = &clause.on {
                on.push((source, names.scalar(condition)?));
            }
            is_left.push(clause.is_left || clause.is_right);
            if clause.is_right {
                kept_right.push((source, clause.is_left));
            }
        }
        let written = select.sources().filter(|source| !source.is_helper).count();
        Ok(Self { on, is_left, kept_right, written })
    }

    /// Adds the joins to the branch and renumbers the columns, so that joins carry only the columns
    /// in use.
    pub(super) fn finish(self, branch: &mut SelectBranch, shapes: &[SourceShape<'_>]) {
        let mut starts = Vec::new();
        let mut width = 0;
        for shape in shapes {
            starts.push(width);
            width += shape.columns.len();
        }
        let mut uses = vec![0; width];
        let mut count = |expr: &Expr<Operand>| for_each_column(expr, &mut |at| uses[at] += 1);
        for_each_expr(branch, &mut |expr| count(expr));
        self.on.iter().for_each(|(_, on)| count(on));
        let graph = self.graph(branch, shapes, SourceOffsets(&starts));
        let order = graph.order();
        let mut carried = CarriedColumns { uses, numbers: vec![0; width], columns: Vec::new() };
        branch.places = vec![0; shapes.len()];
        branch.reads = vec![Vec::new(); shapes.len()];
        for (place, &source) in order.iter().enumerate() {
            branch.places[source] = place;
            for column in 0..shapes[source].columns.len() {
                if carried.uses[starts[source] + column] > 0 {
                    branch.reads[source].push(column);
                    carried.numbers[starts[source] + column] = carried.columns.len();
                    carried.columns.push(starts[source] + column);
                }
            }
        }
        if shapes.len() == 1 {
            return;
        }
        for_each_expr(branch, &mut |expr| carried.renumber(expr, 0));
        let mut key = shapes[order[0]].key_width;
        let mut width = branch.reads[order[0]].len();
        let mut key_starts = vec![0; shapes.len()];
        for (place, assigned) in assign(&graph, &order, &branch.places).iter().enumerate().skip(1) {
            let source = order[place];
            let end = width + branch.reads[source].len();
            let mut parts = carried.join(&graph, source, assigned, [0, width, end]);
            parts.sides[0].key_width = key;
            parts.sides[1].key_width = shapes[source].key_width;
            if let Some((_, is_full)) = graph.kept_right.iter().find(|(at, _)| *at == source) {
                parts.is_left = *is_full;
                parts.is_right = true;
                parts.sides[1].key_width += 1;
            }
            parts.stage = JOINED + 3 * u16::try_from(place - 1).unwrap_or(0);
            parts.is_last = place + 1 == order.len();
            key_starts[source] = key;
            key += parts.sides[1].key_width;
            width = end;
            if parts.is_last && !order.is_sorted() {
                // The key of a row has those of its sources as they are written.
                for (start, shape) in key_starts.iter().zip(shapes) {
                    parts.key_order.extend(*start..start + shape.key_width);
                }
            }
            branch.joins.push(JoinOperator::new(parts));
        }
    }

    fn graph<'a>(
        self,
        branch: &SelectBranch,
        shapes: &'a [SourceShape<'a>],
        starts: SourceOffsets<'a>,
    ) -> JoinGraph<'a> {
        let Self { on, mut is_left, kept_right, written } = self;
        let mut conditions = Vec::new();
        for (source, on) in &on {
            starts.add(on, Some(*source), &mut conditions);
        }
        let filter = match &branch.plan {
            ResultPlan::Each(filter) => filter,
            ResultPlan::Unnest(_) => &None,
            ResultPlan::Group(group) => &group.filter,
        };
        if let (Some(filter), 2..) = (filter, shapes.len()) {
            starts.add(filter, None, &mut conditions);
        }
        // A left join is an inner one if WHERE drops its rows without a partner.
        for condition in conditions.iter().filter(|condition| condition.clause.is_none()) {
            for &source in &condition.sources {
                is_left[source] = is_left[source] && !starts.rejects_null(&condition.expr, source);
            }
        }
        for (source, _) in &kept_right {
            is_left[*source] = true;
        }
        JoinGraph { shapes, starts, conditions, is_left, written, kept_right }
    }
}

/// Returns the conditions for the join at each place. The first place has no join.
fn assign<'a>(
    graph: &'a JoinGraph<'_>,
    order: &[usize],
    places: &[usize],
) -> Vec<AssignedConditions<'a>> {
    let mut all = vec![AssignedConditions::default(); order.len() + 1];
    for condition in &graph.conditions {
        let Conjunct { sources, clause, is_written, .. } = condition;
        let last = sources.iter().map(|source| places[*source]).max().unwrap_or(0);
        let source = order[last];
        // Filtering a row out before a right join would make its partners there look unmatched.
        let before = graph.kept_right.partition_point(|(at, _)| clause.is_none_or(|it| *at < it));
        let floor = before.checked_sub(1).map_or(0, |last| graph.kept_right[last].0);
        let is_right = graph.kept_right.get(before).is_some_and(|(at, _)| *at == source);
        if graph.serves(*clause, source) && last > floor {
            if sources.len() == 1 && !is_right {
                all[last].filters[1].push(condition);
            } else if sources.len() > 1 {
                all[last].usable.push(condition);
            }
        }
        let is_of_left = clause.is_some_and(|clause| graph.is_left[clause]);
        if !is_of_left && last >= floor && (sources.len() > 1 || last == 0 || graph.is_left[source])
        {
            all[last + 1].filters[0].push(condition);
        }
        if let (Some(clause), true) = (clause, is_written) {
            // An ON is checked by its own join, or by the first inner one that has its columns.
            let first = last.max(places[*clause]).max(1);
            let place = (first..order.len()).find(|at| graph.serves(Some(*clause), order[*at]));
            all[place.unwrap_or(first)].checked.push(condition);
        }
    }
    all.pop();
    all
}

impl CarriedColumns {
    /// Gives the columns of an expression their numbers in a joined row, counted from `start`.
    fn renumber(&self, expr: &mut Expr<Operand>, start: usize) {
        expr.for_each_leaf_mut(&mut |operand| {
            if let Operand::Column(column) = operand {
                *column = self.numbers[*column] - start;
            }
        });
    }

    /// Returns the join of a source. Its two sides have the columns between the `borders`.
    fn join(
        &self,
        graph: &JoinGraph<'_>,
        source: usize,
        AssignedConditions { usable, filters, checked }: &AssignedConditions<'_>,
        borders: [usize; 3],
    ) -> JoinParts {
        let mut equal = Vec::new();
        let mut others = Vec::new();
        let mut orderings = Vec::new();
        let mut checked = checked.clone();
        for &condition in usable {
            match graph.starts.comparison(&condition.expr, source) {
                Some((Operator::Equal, sides)) => {
                    equal.push(sides);
                    checked.retain(|other| !core::ptr::eq(*other, condition));
                }
                Some(comparison) if comparison.0.is_ordering() => {
                    others.push(comparison);
                    orderings.push(condition);
                }
                _ => {}
            }
        }
        let branches = usable.iter().find_map(|it| graph.starts.branches(&it.expr, source, &equal));
        // With a single partner for each row, ranges would save nothing.
        let ranges = if graph.has_key(&equal, source) {
            Vec::new()
        } else {
            branches.unwrap_or_else(|| bounds(&others).into_iter().collect())
        };
        let single = if ranges.len() == 1 && orderings.len() == 1 { &*orderings } else { &[] };
        let mut sides = [SideParts::default(), SideParts::default()];
        for (side, parts) in sides.iter_mut().enumerate() {
            let own = |expr: &Expr<Operand>| {
                let mut expr = expr.clone();
                self.renumber(&mut expr, borders[side]);
                expr
            };
            let columns = &self.columns[borders[side]..borders[side + 1]];
            let mut uses: Vec<usize> = columns.iter().map(|column| self.uses[*column]).collect();
            for condition in filters[side].iter().chain(single).filter(|it| it.is_written) {
                for_each_column(&condition.expr, &mut |column| {
                    let at = self.numbers[column].checked_sub(borders[side]);
                    at.and_then(|at| uses.get_mut(at)).into_iter().for_each(|uses| *uses -= 1);
                });
            }
            parts.matters = uses.iter().map(|uses| *uses > 0).collect();
            parts.filters = filters[side].iter().map(|filter| own(&filter.expr)).collect();
            parts.equal = equal.iter().map(|sides| own(sides[side])).collect();
            for bounds in &ranges {
                parts.bounds.push([0, 1].map(|end| bounds[side][end].as_ref().map(own)));
            }
        }
        let mut residual = Expr::all_of(checked.iter().map(|it| it.expr.clone()).collect());
        if let Some(residual) = &mut residual {
            self.renumber(residual, 0);
        }
        let is_left = graph.is_left[source];
        let key_order = Vec::new();
        JoinParts { sides, residual, is_left, is_right: false, is_last: false, key_order, stage: 0 }
    }
}

/// Calls `see` with each expression of a branch over the columns of the sources.
fn for_each_expr(branch: &mut SelectBranch, see: &mut dyn FnMut(&mut Expr<Operand>)) {
    match &mut branch.plan {
        ResultPlan::Each(filter) => filter.iter_mut().chain(&mut branch.items.exprs).for_each(see),
        ResultPlan::Unnest(_) => branch.items.exprs.iter_mut().for_each(see),
        ResultPlan::Group(group) => {
            group.filter.iter_mut().chain(&mut group.keys).for_each(&mut *see);
            group.aggregates.arguments().for_each(see);
        }
    }
}
