//! The sums of measures at positions of a log.
//!
//! A view is read in full once. Every other sum is the nearest known one, plus the rows that differ
//! between the two positions.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Decimal, Diff, Engine, Position, Row, Value, View};

use super::{Divisor, Measure};

/// The most groups whose sums are kept for many positions.
pub(super) const MOST_GROUPS: usize = 100;

/// The most positions that are kept for a measure.
const MOST_LEVELS: usize = 4_000;

/// The events between a new sum and the nearest known one, from which on it is worth keeping.
const FAR: u64 = 1_000;

/// The most rows of a view that is rather read again.
const FEW_ROWS: u64 = 500;

/// The reason why a sum is not there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Miss {
    /// It takes more effort than is left.
    Later,
    /// The measure has more than [`MOST_GROUPS`].
    Many,
    Problem(String),
}

/// The rows that may still be read for an answer.
#[derive(Debug)]
pub(super) struct Allowance(pub(super) u64);

impl Allowance {
    pub(super) fn spend(&mut self, rows: u64) -> Result<(), Miss> {
        self.0 = self.0.checked_sub(rows).ok_or(Miss::Later)?;
        Ok(())
    }
}

/// The sums of some rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Sums {
    pub(super) sum: Decimal,
    pub(super) divisor: Decimal,
    rows: i64,
}

impl Sums {
    /// Adds other sums, or takes them away. A number beyond 10^309 is not reached in practice: it
    /// leaves the sums as they are.
    pub(super) fn with(self, other: Self, is_added: bool) -> Self {
        let join = |one: Decimal, other: Decimal| {
            if is_added { one.checked_add(other) } else { one.checked_sub(other) }.unwrap_or(one)
        };
        Self {
            sum: join(self.sum, other.sum),
            divisor: join(self.divisor, other.divisor),
            rows: if is_added { self.rows + other.rows } else { self.rows - other.rows },
        }
    }

    /// Returns the value of a measure; none if there is nothing to divide by.
    pub(super) fn value(self, measure: &Measure) -> Option<f64> {
        let value = match measure.per {
            Divisor::One => self.sum,
            Divisor::Rows | Divisor::Column(_) => self.sum.checked_div(self.divisor)?,
        };
        float(value)
    }
}

/// Returns the nearest float.
pub(super) fn float(number: Decimal) -> Option<f64> {
    crate::number::exact_float(number)
        .or_else(|| number.to_string().parse().ok().filter(|float: &f64| float.is_finite()))
}

/// The sums of each group at one position. Without groups, the only one is NULL.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Level(pub(super) BTreeMap<Value, Sums>);

impl Level {
    /// Returns the sums of a group, or of all.
    pub(super) fn of(&self, group: Option<&Value>) -> Sums {
        match group {
            Some(group) => self.0.get(group).copied().unwrap_or_default(),
            None => self.0.values().fold(Sums::default(), |all, sums| all.with(*sums, true)),
        }
    }

    fn count(&mut self, row: &Row, columns: &Columns, is_added: bool) -> Result<(), Miss> {
        let (group, sums) = columns.read(row)?;
        let known = self.0.entry(group).or_default();
        *known = known.with(sums, is_added);
        Ok(())
    }

    /// Reads all rows of a view.
    pub(super) fn scan(view: View<'_>, measure: &Measure) -> Result<Self, Miss> {
        let (mut level, columns) = (Self::default(), Columns::of(view, measure)?);
        view.rows().try_for_each(|row| level.count(&row, &columns, true))?;
        Ok(level)
    }

    /// Goes on by the rows that differ.
    pub(super) fn apply(&mut self, diff: &Diff, columns: &Columns) -> Result<(), Miss> {
        for delta in &diff.deltas {
            delta.before.iter().try_for_each(|row| self.count(row, columns, false))?;
            delta.after.iter().try_for_each(|row| self.count(row, columns, true))?;
        }
        self.0.retain(|_, sums| *sums != Sums::default());
        Ok(())
    }
}

/// The places of a measure's columns in the rows of its view.
#[derive(Debug)]
pub(super) struct Columns {
    summed: Option<(usize, String)>,
    divisor: Option<(usize, String)>,
    by: Option<usize>,
}

impl Columns {
    pub(super) fn of(view: View<'_>, measure: &Measure) -> Result<Self, Miss> {
        let named = |name: &String| Ok((column(view, name)?, name.clone()));
        let divisor = if let Divisor::Column(name) = &measure.per { Some(name) } else { None };
        Ok(Self {
            summed: measure.column.as_ref().map(named).transpose()?,
            divisor: divisor.map(named).transpose()?,
            by: measure.by.as_ref().map(|name| column(view, name)).transpose()?,
        })
    }

    fn read(&self, row: &Row) -> Result<(Value, Sums), Miss> {
        let number = |(index, name): &(usize, String)| match row.get(*index) {
            None | Some(Value::Null) => Ok(None),
            Some(cell) => cell.as_decimal().map(Some).ok_or_else(|| {
                Miss::Problem(format!("The column `{name}` has text, which cannot be added up."))
            }),
        };
        let sum = self.summed.as_ref().map_or(Ok(Some(1.into())), number)?;
        let divisor = self.divisor.as_ref().map_or(Ok(sum.map(|_| 1.into())), number)?;
        let group = self.by.and_then(|by| row.get(by)).cloned().unwrap_or_default();
        let (sum, divisor) = (sum.unwrap_or_default(), divisor.unwrap_or_default());
        Ok((group, Sums { sum, divisor, rows: 1 }))
    }
}

/// Returns a view that has rows to read.
pub(super) fn view<'a>(engine: &'a Engine, name: &str) -> Result<View<'a>, Miss> {
    let view = engine.view(name);
    let view = view.ok_or_else(|| Miss::Problem(format!("There is no view `{name}` any more.")))?;
    match view.failure() {
        Some(reason) => Err(Miss::Problem(format!("The view `{name}` has failed: {reason}."))),
        None => Ok(view),
    }
}

/// Returns the place of a column.
pub(super) fn column(view: View<'_>, name: &str) -> Result<usize, Miss> {
    view.columns().iter().position(|known| known == name).ok_or_else(|| {
        Miss::Problem(format!("The view `{}` has no column `{name}` any more.", view.name()))
    })
}

/// The known levels of one measure.
#[derive(Debug, Default)]
struct Course {
    levels: BTreeMap<u64, Rc<Level>>,
    /// The most rows that the view was seen with. No more differ between two positions.
    rows: u64,
    /// The reason why some position has no level, which then holds for all.
    failure: Option<Miss>,
}

impl Course {
    fn nearest(&self, position: u64) -> Option<(u64, Rc<Level>)> {
        let before = self.levels.range(..=position).next_back();
        let around = before.into_iter().chain(self.levels.range(position..).next());
        let (at, level) = around.min_by_key(|(at, _)| at.abs_diff(position))?;
        Some((*at, Rc::clone(level)))
    }

    fn keep(&mut self, position: u64, level: &Rc<Level>) {
        if MOST_LEVELS <= self.levels.len() {
            self.levels.clear();
        }
        self.levels.insert(position, Rc::clone(level));
    }
}

/// The known levels of all measures.
#[derive(Debug, Default)]
pub(super) struct Levels {
    courses: BTreeMap<Measure, Course>,
    /// The latest differences, since several measures often read one view.
    diffs: Vec<(String, Rc<Diff>)>,
}

impl Levels {
    /// Returns a level that is kept.
    pub(super) fn known(&self, measure: &Measure, position: u64) -> Option<Rc<Level>> {
        self.courses.get(measure)?.levels.get(&position).cloned()
    }

    /// Keeps a level for curves.
    pub(super) fn keep(&mut self, measure: &Measure, position: u64, level: &Rc<Level>) {
        self.courses.entry(measure.clone()).or_default().keep(position, level);
    }

    /// Gives up a measure.
    pub(super) fn fail(&mut self, measure: &Measure, miss: Miss) {
        self.courses.insert(measure.clone(), Course { failure: Some(miss), ..Course::default() });
    }

    /// Forgets the measures that are not wanted any more.
    pub(super) fn retain(&mut self, is_wanted: impl Fn(&Measure) -> bool) {
        self.courses.retain(|measure, _| is_wanted(measure));
    }

    /// Frees the differences, which may be large.
    pub(super) fn forget_diffs(&mut self) {
        self.diffs.clear();
    }

    /// Returns the differences of a view between two positions.
    pub(super) fn diff(
        &mut self,
        engine: &mut Engine,
        view: &str,
        (from, to): (u64, u64),
    ) -> Result<Rc<Diff>, Miss> {
        let (from, to) = (Position::new(from), Position::new(to));
        let is_it = |known: &&(String, Rc<Diff>)| {
            known.0 == view && (known.1.from, known.1.to) == (from, to)
        };
        if let Some((_, diff)) = self.diffs.iter().find(is_it) {
            return Ok(Rc::clone(diff));
        }
        let diff = engine.diff(view, from, to);
        let diff = Rc::new(diff.map_err(|error| Miss::Problem(format!("{error}.")))?);
        self.diffs.push((view.into(), Rc::clone(&diff)));
        Ok(diff)
    }

    /// Computes the level at a position of the engine's log.
    pub(super) fn at(
        &mut self,
        engine: &mut Engine,
        (measure, position): (&Measure, u64),
        allowance: &mut Allowance,
    ) -> Result<Rc<Level>, Miss> {
        let (view, playhead) = (view(engine, &measure.view)?, engine.position().get());
        let (columns, rows) = (Columns::of(view, measure)?, view.len() as u64);
        let course = self.courses.entry(measure.clone()).or_default();
        if let Some(failure) = &course.failure {
            return Err(failure.clone());
        }
        course.rows = course.rows.max(rows);
        let nearest = course.nearest(position);
        let distance = nearest.as_ref().map_or(u64::MAX, |(at, _)| at.abs_diff(position));
        let is_near = rows <= FEW_ROWS && playhead.abs_diff(position) < distance;
        let (from, mut level) = match nearest {
            Some(nearest) if !is_near => nearest,
            _ if measure.column.is_none()
                && measure.per == Divisor::One
                && columns.by.is_none() =>
            {
                let (count, rows) = (rows.cast_signed().into(), rows.cast_signed());
                let sums = Sums { sum: count, divisor: count, rows };
                (playhead, Rc::new(Level([(Value::Null, sums)].into())))
            }
            _ => {
                allowance.spend(rows)?;
                (playhead, Rc::new(Level::scan(view, measure)?))
            }
        };
        if from != position {
            allowance.spend(from.abs_diff(position).min(course.rows))?;
            let diff = self.diff(engine, &measure.view, (from, position))?;
            Rc::make_mut(&mut level).apply(&diff, &columns)?;
        }
        if MOST_GROUPS < level.0.len() {
            self.fail(measure, Miss::Many);
            return Err(Miss::Many);
        }
        if FAR < distance {
            self.keep(measure, position, &level);
        }
        Ok(level)
    }
}
