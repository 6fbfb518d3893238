//! Parses `AT TIME ZONE`, and the zones in calls.

use alloc::string::String;
use alloc::{format, vec};

use super::state::Parser;
use crate::Value;
use crate::sql::ast::expr::{Expr, Leaf};
use crate::sql::ast::function::Function;
use crate::sql::ast::zone::ZoneStep;
use crate::sql::error::{SqlError, SqlProblem};
use crate::suggest::closest;
use crate::value::time::zone::Zone;

impl Parser<'_> {
    /// Returns true if `AT` and this word come next. Alone, `at` is a name.
    pub(super) fn is_at(&self, second: &str) -> bool {
        self.is_word("AT") && self.is_word_at(1, second)
    }

    /// Parses each `AT TIME ZONE` that follows a time. The caller restores the depth.
    #[inline(never)]
    pub(super) fn at_zones(&mut self, mut time: Expr<Leaf>) -> Result<Expr<Leaf>, SqlError> {
        while self.is_at("TIME") {
            self.skip(2);
            self.expect_word("ZONE")?;
            self.deepen()?;
            let offset = self.offset();
            time = zoned(ZoneStep::Convert, time, self.unary()?, offset)?;
        }
        if self.is_at("LOCAL") {
            let construct = "AT LOCAL; views are equal everywhere, so write AT TIME ZONE '…'";
            return Err(SqlError::unsupported(construct, self.offset()));
        }
        Ok(time)
    }

    /// Parses `timezone(zone, t)`.
    pub(super) fn timezone(&mut self) -> Result<Expr<Leaf>, SqlError> {
        let offset = self.offset();
        let zone = self.expr()?;
        self.expect_symbol(",", "`,`")?;
        let time = self.expr()?;
        self.expect_symbol(")", "`)`")?;
        zoned(ZoneStep::Convert, time, zone, offset)
    }
}

/// Returns a step in a zone, which is at `offset`. A zone in quotes is looked up here, and any
/// other for each row.
#[inline(never)]
pub(super) fn zoned(
    step: ZoneStep,
    time: Expr<Leaf>,
    zone: Expr<Leaf>,
    offset: usize,
) -> Result<Expr<Leaf>, SqlError> {
    let name = match zone {
        Expr::Literal(Value::Text(name)) => name,
        Expr::Literal(Value::Int(_) | Value::Decimal(_) | Value::Bool(_)) | Expr::Negate(_) => {
            let construct = "a number as a time zone; write a name such as 'Europe/Berlin'";
            return Err(SqlError::unsupported(construct, offset));
        }
        zone => return Ok(Expr::Call(Function::Zoned(step, None), vec![time, zone])),
    };
    let Some(zone) = Zone::find(name.as_bytes()) else {
        let problem = SqlProblem::UnknownZone { name: String::from(&*name), hint: hint(&name) };
        return Err(SqlError { offset, problem });
    };
    Ok(Expr::Call(Function::Zoned(step, Some(zone)), vec![time]))
}

/// Returns what to write instead of the name of an unknown zone.
#[cold]
fn hint(name: &str) -> String {
    if name.contains(['+', ':']) || name.starts_with('-') {
        // For PostgreSQL, '+02:00' lies west of Greenwich.
        return "write a name such as 'Europe/Berlin', or add an INTERVAL for a fixed offset"
            .into();
    }
    // The region may be wrong or missing. Without the space, an equal city would not count as close.
    let city = |name: &str| name.rfind('/').unwrap_or(0);
    let wanted = format!("{} ", &name[city(name)..]);
    let mut cities = Zone::names().map(|known| &known[city(known)..]);
    let mut names = Zone::names();
    let near = |name: &str, known: &mut dyn Iterator<Item = &'static str>| closest(name, known);
    let known = near(name, &mut names).or_else(|| {
        let city = near(&wanted, &mut cities)?;
        Zone::names().find(|known| known.ends_with(city))
    });
    match known {
        Some(known) => format!("the closest is '{known}'"),
        None => "write a name such as 'Europe/Berlin'".into(),
    }
}
