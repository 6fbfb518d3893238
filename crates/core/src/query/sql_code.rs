//! The only ways from reading rows into the code for SQL.
//!
//! A selection gets them with its first text in SQL. So the linker drops the parser, the functions and the time zones
//! from a program that only reads whole views.

use alloc::string::String;
use alloc::vec::Vec;
use core::any::Any;
use core::hash::{Hash, Hasher};

use super::filter::QueryFilter;
use super::order_by::terms;
use super::run::ReadSource;
use super::selection::among;
use crate::Value;
use crate::dataflow::{Operand, RowScope, TopKSortKey};
use crate::sql::{EvaluateError, Expr, SqlError};
use crate::stale::StaleSearch;
use crate::value::cell::Dictionary;

/// The code that the texts of a selection need. It follows from them, so all values count as equal.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct SqlCode {
    pub(crate) conditions: Option<&'static ConditionCode>,
    /// The engine's code for a `SELECT`, whose type this module must not know.
    pub(crate) select: Option<&'static (dyn Any + Send + Sync)>,
}

impl PartialEq for SqlCode {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for SqlCode {}

impl Hash for SqlCode {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[derive(Debug)]
pub(crate) struct ConditionCode {
    pub(super) compile:
        fn(&mut QueryFilter, &str, &ReadSource<'_>, &mut Dictionary) -> Result<(), SqlError>,
    pub(super) holds: fn(&Expr<Operand>, &mut RowScope<'_>) -> Result<bool, EvaluateError>,
    pub(super) may_hold: fn(&Expr<Operand>, &[Option<Value>], &mut StaleSearch<'_>) -> bool,
    pub(super) order: fn(&str, &ReadSource<'_>) -> Result<Vec<TopKSortKey>, SqlError>,
    pub(super) among: fn(&str, &[Value]) -> String,
}

pub(crate) static CONDITIONS: ConditionCode = ConditionCode {
    compile: QueryFilter::add_condition,
    holds: |expr, scope| expr.is_true("WHERE", scope),
    may_hold: |expr, row, search| search.may_hold(core::slice::from_ref(expr), row),
    order: terms,
    among,
};

impl SqlCode {
    /// Returns the code for conditions and orders. Every call that gives a selection such a text sets it.
    pub(super) fn conditions(self) -> Result<&'static ConditionCode, SqlError> {
        self.conditions.ok_or_else(|| SqlError::unsupported("SQL in this selection", 0))
    }
}
