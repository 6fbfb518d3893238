//! Keeps the aggregates of groups up to date. Each value that was added can be retracted.
//!
//! `SUM`, `AVG` and `COUNT` use exact sums, so a retraction leaves no rounding error. `MIN` and
//! `MAX` need a sorted multiset of all values, since the extreme one may leave. `DISTINCT` counts
//! the occurrences of each value. Lists, percentiles and variances are in [`collector`].

mod collector;
mod list;
mod multiset;
mod percentile;
mod variance;

use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::explain::ContributionOrder;
use super::{Operand, RowScope};
use crate::collections::paged::PagedRows;
use crate::sql::{Aggregation, EvaluateError, Expr};
use crate::table::Slot;
use crate::value::cell::{Cell, Dictionary};
use crate::{Decimal, Value};
use collector::{Collector, CollectorState};
use multiset::{CountedValue, Multiset};

/// The aggregates of a query and their state for each group. Aggregates over the same expression
/// share their state.
#[derive(Debug, Clone, Default)]
pub(super) struct AggregateStates {
    measures: Vec<AggregateFunction>,
    /// The arguments of SUM, AVG and COUNT. The flag is true if the values must be numbers.
    summed: Vec<(Expr<Operand>, bool)>,
    /// The arguments of MIN and MAX.
    min_max_arguments: Vec<Expr<Operand>>,
    /// True once one of these was a text. Until then, no group can have both texts and numbers.
    has_ordered_texts: bool,
    /// The arguments of aggregates with DISTINCT.
    counted: Vec<CountedAggregate>,
    collectors: Vec<Collector>,
    state: AggregateState,
    parts: AggregateInput,
}

#[derive(Debug, Clone)]
struct CountedAggregate {
    expr: Expr<Operand>,
    numbers: ValueNumbers,
    /// True if the values are summed too, and so must be numbers.
    is_summed: bool,
}

/// A number for each value that a group ever had.
type ValueNumbers = HashMap<(Slot, Cell), usize, FixedState>;

/// The state of all groups.
#[derive(Debug, Clone)]
pub(super) struct AggregateState {
    sums: GroupSums,
    multisets: Vec<Multiset>,
    sets: Vec<DistinctCounts>,
    collected: Vec<CollectorState>,
}

impl AggregateState {
    pub(super) fn share(&mut self, other: &Self) {
        self.sums.wholes.share(&other.sums.wholes);
        self.sums.fractions.share(&other.sums.fractions);
        for (multiset, other) in self.multisets.iter_mut().zip(&other.multisets) {
            multiset.share(other);
        }
        for (collected, other) in self.collected.iter_mut().zip(&other.collected) {
            collected.share(other);
        }
        for (set, other) in self.sets.iter_mut().zip(&other.sets) {
            set.times.share(&other.times);
            set.sizes.share(&other.sizes);
            set.sums.wholes.share(&other.sums.wholes);
            set.sums.fractions.share(&other.sums.fractions);
        }
    }
}

impl Default for AggregateState {
    fn default() -> Self {
        Self {
            sums: GroupSums::new(0),
            multisets: Vec::new(),
            sets: Vec::new(),
            collected: Vec::new(),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AggregateFunction {
    Rows,
    Sum(usize, Aggregation),
    Least(usize),
    Greatest(usize),
    Distinct(usize),
    /// SUM or AVG with DISTINCT.
    SumOfDistinct(usize, Aggregation),
    Collected(usize),
}

/// The contribution of one row to the aggregates. The allocation is reused for each row.
#[derive(Debug, Clone, Default)]
struct AggregateInput {
    sums: Vec<ExactSum>,
    /// The values for the multisets, followed by those for the distinct counts.
    cells: Vec<Cell>,
    /// The distinct sums whose values are decimals, which their cells need not show.
    decimal_sums: Vec<usize>,
}

/// A sum, or the contribution of one row to it.
///
/// Whole and fractional parts are summed separately, each with room for 2^32 rows. So no
/// intermediate sum can overflow if the result fits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ExactSum {
    /// The number of values that are not NULL.
    values: i64,
    /// The number of decimals among them. The result is a decimal if there is one.
    decimals: i64,
    whole: i128,
    /// In units of 10^-18.
    fraction: i128,
}

/// The sums of all groups. Whole numbers have no fraction, and then no page of `fractions` is
/// written.
#[derive(Debug, Clone)]
struct GroupSums {
    wholes: PagedRows<WholePart>,
    fractions: PagedRows<SumFraction>,
}

/// Half of an [`ExactSum`]. It is packed because alignment would leave a gap.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[repr(C, packed(8))]
struct WholePart {
    values: i64,
    whole: i128,
}

/// The other half of an [`ExactSum`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct SumFraction {
    decimals: i64,
    fraction: i128,
}

/// The number of times that each value is in its group, by the number of the value, and the number
/// of distinct values in each group.
#[derive(Debug, Clone)]
struct DistinctCounts {
    times: PagedRows<u32>,
    sizes: PagedRows<u32>,
    /// The sums of the distinct values, if they are summed.
    sums: GroupSums,
}

const FRACTION_DIGITS: u32 = 18;
const FRACTION_UNIT: i128 = 10_i128.pow(FRACTION_DIGITS);

/// The limit for the whole part of a summed value, about 10^28.
const MAX_WHOLE: u128 = 1 << 94;

impl AggregateStates {
    /// Returns true if the keys of the rows decide the order in a list.
    pub(super) fn reads_keys(&self) -> bool {
        self.collectors.iter().any(|it| matches!(it.aggregate, Aggregation::List(_)))
    }

    /// Adds an aggregate, unless it is there already, and returns its number.
    pub(super) fn add_measure(
        &mut self,
        aggregate: Aggregation,
        argument: Option<Expr<Operand>>,
    ) -> usize {
        let measure = match (aggregate, argument) {
            (_, None) => AggregateFunction::Rows,
            (Aggregation::Min, Some(expr)) => AggregateFunction::Least(self.multiset(expr)),
            (Aggregation::Max, Some(expr)) => AggregateFunction::Greatest(self.multiset(expr)),
            (Aggregation::CountDistinct, Some(expr)) => {
                AggregateFunction::Distinct(self.set(expr, false))
            }
            (Aggregation::SumDistinct | Aggregation::AverageDistinct, Some(expr)) => {
                AggregateFunction::SumOfDistinct(self.set(expr, true), aggregate)
            }
            (
                Aggregation::List(_) | Aggregation::Percentile(_) | Aggregation::Spread(_),
                Some(expr),
            ) => AggregateFunction::Collected(self.collector(aggregate, expr)),
            (aggregate, Some(expr)) => {
                let summed = (expr, aggregate != Aggregation::Count);
                let known = self.summed.iter().position(|known| *known == summed);
                let index = known.unwrap_or(self.summed.len());
                if known.is_none() {
                    self.summed.push(summed);
                    self.state.sums = GroupSums::new(self.summed.len());
                }
                AggregateFunction::Sum(index, aggregate)
            }
        };
        let known = self.measures.iter().position(|known| *known == measure);
        known.unwrap_or_else(|| {
            self.measures.push(measure);
            self.measures.len() - 1
        })
    }

    /// Returns each measure with its argument.
    pub(super) fn calls(&self) -> impl Iterator<Item = (Aggregation, Option<&Expr<Operand>>)> {
        use AggregateFunction::{Collected, Distinct, Greatest, Least, Rows, Sum, SumOfDistinct};

        self.measures.iter().map(|measure| match *measure {
            Rows => (Aggregation::Count, None),
            Sum(at, aggregate) => (aggregate, Some(&self.summed[at].0)),
            Least(at) => (Aggregation::Min, Some(&self.min_max_arguments[at])),
            Greatest(at) => (Aggregation::Max, Some(&self.min_max_arguments[at])),
            Distinct(at) => (Aggregation::CountDistinct, Some(&self.counted[at].expr)),
            SumOfDistinct(at, aggregate) => (aggregate, Some(&self.counted[at].expr)),
            Collected(at) => (self.collectors[at].aggregate, Some(&self.collectors[at].argument)),
        })
    }

    fn multiset(&mut self, expr: Expr<Operand>) -> usize {
        let known = self.min_max_arguments.iter().position(|known| *known == expr);
        known.unwrap_or_else(|| {
            self.min_max_arguments.push(expr);
            self.state.multisets.push(Multiset::default());
            self.min_max_arguments.len() - 1
        })
    }

    fn set(&mut self, expr: Expr<Operand>, is_summed: bool) -> usize {
        let is_it = |known: &CountedAggregate| known.expr == expr && known.is_summed == is_summed;
        let known = self.counted.iter().position(is_it);
        known.unwrap_or_else(|| {
            self.counted.push(CountedAggregate { expr, numbers: HashMap::default(), is_summed });
            let times = PagedRows::new(1);
            let sizes = PagedRows::new(1);
            self.state.sets.push(DistinctCounts { times, sizes, sums: GroupSums::new(1) });
            self.counted.len() - 1
        })
    }

    fn collector(&mut self, aggregate: Aggregation, expr: Expr<Operand>) -> usize {
        let is_it = |known: &Collector| known.aggregate == aggregate && known.argument == expr;
        self.collectors.iter().position(is_it).unwrap_or_else(|| {
            self.collectors.push(Collector::new(aggregate, expr));
            self.state.collected.push(CollectorState::new(aggregate));
            self.collectors.len() - 1
        })
    }

    pub(super) fn checkpoint(&self) -> AggregateState {
        self.state.clone()
    }

    pub(super) fn restore(&mut self, kept: &AggregateState) {
        self.state.clone_from(kept);
    }

    /// Returns the memory of the state of all groups, roughly, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let AggregateState { sums, multisets, sets, collected } = &self.state;
        let collected = self.collectors.iter().zip(collected).map(|(it, state)| it.bytes(state));
        let multisets =
            multisets.iter().map(|multiset| 2 * multiset.len() * size_of::<CountedValue>());
        let sets = sets.iter().map(|set| set.times.memory() + set.sums.wholes.memory());
        let numbers = self.counted.iter().map(|counted| counted.numbers.allocation_size());
        sums.wholes.memory()
            + sums.fractions.memory()
            + multisets.chain(sets).chain(numbers).chain(collected).sum::<usize>()
    }

    /// Returns the arguments of all aggregates, which are expressions over a row.
    pub(super) fn arguments(&mut self) -> impl Iterator<Item = &mut Expr<Operand>> {
        let summed = self.summed.iter_mut().map(|(expr, _)| expr);
        summed
            .chain(&mut self.min_max_arguments)
            .chain(self.counted.iter_mut().map(|counted| &mut counted.expr))
            .chain(self.collectors.iter_mut().map(|collector| &mut collector.argument))
    }

    /// Returns the number of measures.
    pub(super) const fn count(&self) -> usize {
        self.measures.len()
    }

    /// Returns the argument of a measure, or `None` for `COUNT(*)`.
    pub(super) fn argument(&self, measure: usize) -> Option<&Expr<Operand>> {
        Some(match self.measures[measure] {
            AggregateFunction::Rows => return None,
            AggregateFunction::Sum(index, _) => &self.summed[index].0,
            AggregateFunction::Least(index) | AggregateFunction::Greatest(index) => {
                &self.min_max_arguments[index]
            }
            AggregateFunction::Distinct(index) | AggregateFunction::SumOfDistinct(index, _) => {
                &self.counted[index].expr
            }
            AggregateFunction::Collected(index) => &self.collectors[index].argument,
        })
    }

    /// Returns the order in which the contributions to a measure explain it.
    pub(super) fn ranking(&self, measure: usize) -> ContributionOrder {
        match self.measures[measure] {
            AggregateFunction::Least(_) => ContributionOrder::Ascending,
            AggregateFunction::Greatest(_) => ContributionOrder::Descending,
            _ => ContributionOrder::Magnitude,
        }
    }

    /// Returns the contribution of a row to a measure: 1 to a count and the value to others. NULL
    /// contributes nothing, except to JSON. The row must be the one that was computed last.
    pub(super) fn gives(
        &self,
        measure: usize,
        scope: &mut RowScope<'_>,
    ) -> Result<Option<Cell>, EvaluateError> {
        if let AggregateFunction::Collected(index) = self.measures[measure] {
            return Ok(self.collectors[index].value());
        }
        let argument = self.argument(measure);
        let cell = argument.map_or(Ok(Cell::TRUE), |argument| argument.evaluate(scope))?;
        let counts = matches!(
            self.measures[measure],
            AggregateFunction::Rows | AggregateFunction::Sum(_, Aggregation::Count)
        );
        let amount = if counts { scope.dictionary.integer(1) } else { cell };
        Ok((!cell.is_null()).then_some(amount))
    }

    /// Computes the contribution of a row, for [`AggregateStates::add`].
    pub(super) fn compute(&mut self, scope: &mut RowScope<'_>) -> Result<(), EvaluateError> {
        let sums = &mut self.parts.sums;
        sums.clear();
        for (argument, is_number) in &self.summed {
            sums.push(part(argument.evaluate(scope)?, *is_number, scope.dictionary)?);
        }
        for collector in &mut self.collectors {
            collector.compute(scope)?;
        }
        if self.min_max_arguments.is_empty() && self.counted.is_empty() {
            Ok(())
        } else {
            self.compute_cells(scope)
        }
    }

    #[inline(never)]
    fn compute_cells(&mut self, scope: &mut RowScope<'_>) -> Result<(), EvaluateError> {
        let cells = &mut self.parts.cells;
        cells.clear();
        for argument in &self.min_max_arguments {
            let cell = argument.evaluate(scope)?;
            self.has_ordered_texts |= cell.is_text();
            cells.push(cell);
        }
        self.parts.decimal_sums.clear();
        for (index, CountedAggregate { expr, is_summed, .. }) in self.counted.iter().enumerate() {
            let cell = expr.evaluate(scope)?;
            if *is_summed && 0 < part(cell, true, scope.dictionary)?.decimals {
                self.parts.decimal_sums.push(index);
            }
            cells.push(scope.dictionary.common(cell));
        }
        Ok(())
    }

    /// Adds the computed contribution of the row with this key to a group. With a sign of -1,
    /// removes it.
    pub(super) fn add(&mut self, group: Slot, sign: i64, key: &[Cell], dictionary: &Dictionary) {
        for (collector, state) in self.collectors.iter_mut().zip(&mut self.state.collected) {
            collector.add(state, group, sign, key, dictionary);
        }
        self.state.sums.add(group, sign, &self.parts.sums);
        if !self.parts.cells.is_empty() {
            self.add_cells(group, sign, dictionary);
        }
    }

    #[inline(never)]
    fn add_cells(&mut self, group: Slot, sign: i64, dictionary: &Dictionary) {
        let AggregateState { multisets, sets, .. } = &mut self.state;
        for index in &self.parts.decimal_sums {
            sets[*index].sums.add(group, sign, &[ExactSum { decimals: 1, ..ExactSum::default() }]);
        }
        let mut cells = self.parts.cells.iter().copied();
        for (multiset, cell) in multisets.iter_mut().zip(&mut cells) {
            if !cell.is_null() {
                multiset.count(multiset.place(group, cell, dictionary), group, cell, sign);
            }
        }
        for ((counted, set), cell) in self.counted.iter_mut().zip(sets).zip(cells) {
            if cell.is_null() {
                continue;
            }
            let next = counted.numbers.len();
            let number = *counted.numbers.entry((group, cell)).or_insert(next);
            if set.add(group, number, sign) && counted.is_summed {
                // `compute` has already checked that it is a number.
                let part = part(cell, true, dictionary).unwrap_or_default();
                set.sums.add(group, sign, &[part]);
            }
        }
    }

    /// Appends the results of a group to `row`.
    #[inline(never)]
    pub(super) fn results(
        &self,
        group: Slot,
        rows: u64,
        dictionary: &mut Dictionary,
        row: &mut Vec<Cell>,
    ) -> Result<(), EvaluateError> {
        let AggregateState { sums, multisets, sets, collected } = &self.state;
        for measure in &self.measures {
            row.push(match *measure {
                AggregateFunction::Rows => {
                    dictionary.integer(i64::try_from(rows).unwrap_or(i64::MAX))
                }
                AggregateFunction::Sum(index, aggregate) => {
                    sums.get(group, index).result(aggregate, dictionary)?
                }
                AggregateFunction::Least(index) | AggregateFunction::Greatest(index) => {
                    let multiset = &multisets[index];
                    let is_least = matches!(measure, AggregateFunction::Least(_));
                    if self.has_ordered_texts {
                        multiset.checked_extreme(group, is_least)?
                    } else {
                        multiset.extreme(group, is_least)
                    }
                }
                AggregateFunction::Distinct(index) => {
                    let size = sets[index].sizes.get(group as usize).map(|size| size[0]);
                    dictionary.integer(size.unwrap_or_default().into())
                }
                AggregateFunction::SumOfDistinct(index, aggregate) => {
                    sets[index].sums.get(group, 0).result(aggregate, dictionary)?
                }
                AggregateFunction::Collected(index) => {
                    self.collectors[index].result(&collected[index], group, dictionary)?
                }
            });
        }
        Ok(())
    }
}

impl DistinctCounts {
    /// Adds or removes one occurrence of a value. Returns true if the set of distinct values
    /// changed.
    fn add(&mut self, group: Slot, number: usize, sign: i64) -> bool {
        let times = &mut self.times.get_mut(number)[0];
        let was = *times > 0;
        *times = times.wrapping_add_signed(if sign < 0 { -1 } else { 1 });
        let is = *times > 0;
        if was != is {
            let size = &mut self.sizes.get_mut(group as usize)[0];
            *size = size.wrapping_add_signed(if is { 1 } else { -1 });
        }
        was != is
    }
}

/// Returns the contribution of a value to a sum.
pub(super) fn part(
    cell: Cell,
    is_number: bool,
    dictionary: &Dictionary,
) -> Result<ExactSum, EvaluateError> {
    if cell.is_null() {
        return Ok(ExactSum::default());
    }
    let counted = ExactSum { values: 1, ..ExactSum::default() };
    if !is_number {
        return Ok(counted);
    }
    if let Some(number) = cell.small_integer() {
        return Ok(ExactSum { whole: number.into(), ..counted });
    }
    let value = dictionary.value(cell);
    let Some(number) = value.as_decimal() else {
        return Err(EvaluateError::no_number("SUM", &value));
    };
    let unit = 10_i128.pow(number.scale());
    let whole = number.mantissa() / unit;
    if number.exponent() > 0 || whole.unsigned_abs() >= MAX_WHOLE {
        return Err(EvaluateError::Overflow { operation: "SUM" });
    }
    Ok(ExactSum {
        decimals: i64::from(matches!(value, Value::Decimal(_))),
        whole,
        fraction: number.mantissa() % unit * (FRACTION_UNIT / unit),
        ..counted
    })
}

impl GroupSums {
    const fn new(width: usize) -> Self {
        Self { wholes: PagedRows::new(width), fractions: PagedRows::new(width) }
    }

    fn get(&self, group: Slot, index: usize) -> ExactSum {
        let group = group as usize;
        let WholePart { values, whole } =
            self.wholes.get(group).map_or_else(WholePart::default, |sums| sums[index]);
        let SumFraction { decimals, fraction } =
            self.fractions.get(group).map_or_else(SumFraction::default, |sums| sums[index]);
        ExactSum { values, decimals, whole, fraction }
    }

    fn add(&mut self, group: Slot, sign: i64, parts: &[ExactSum]) {
        let group = group as usize;
        for (sum, part) in self.wholes.get_mut(group).iter_mut().zip(parts) {
            sum.values += sign * part.values;
            // A product of 128 bits is a call in WebAssembly.
            sum.whole += if sign < 0 { -part.whole } else { part.whole };
        }
        if parts.iter().all(|part| part.decimals == 0) {
            return;
        }
        for (sum, part) in self.fractions.get_mut(group).iter_mut().zip(parts) {
            sum.decimals += sign * part.decimals;
            sum.fraction += i128::from(sign) * part.fraction;
        }
    }
}

impl ExactSum {
    /// Adds the contribution of a row. With a sign of -1, removes it.
    pub(super) fn add(&mut self, sign: i64, part: Self) {
        self.values += sign * part.values;
        self.decimals += sign * part.decimals;
        self.whole += i128::from(sign) * part.whole;
        self.fraction += i128::from(sign) * part.fraction;
    }

    pub(super) fn result(
        self,
        aggregate: Aggregation,
        dictionary: &mut Dictionary,
    ) -> Result<Cell, EvaluateError> {
        let overflow = EvaluateError::Overflow { operation: aggregate.name() };
        if aggregate == Aggregation::Count {
            return Ok(dictionary.integer(self.values));
        }
        if self.values == 0 {
            return Ok(Cell::NULL);
        }
        let is_sum = matches!(aggregate, Aggregation::Sum | Aggregation::SumDistinct);
        if self.decimals == 0 && is_sum {
            return i64::try_from(self.whole)
                .map(|whole| dictionary.integer(whole))
                .map_err(|_| overflow);
        }
        let sum = Decimal::new(self.whole, 0)
            .and_then(|whole| whole.checked_add(Decimal::new(self.fraction, FRACTION_DIGITS)?));
        let result = match aggregate {
            _ if is_sum => sum,
            _ => sum.and_then(|sum| sum.checked_div(self.values.into())),
        };
        result.map(|result| dictionary.cell(&Value::Decimal(result))).ok_or(overflow)
    }
}
