//! The latest events that changed the value of a measure.

use alloc::string::String;

use everview_core::{Engine, Position};

use super::levels::{Allowance, Columns, Level, Levels, Miss, Sums, float, view};
use super::{Contributor, Divisor, Explanation, Measure};
use crate::inquiry::rows::text;

/// The most events or rows that are listed.
pub(super) const PARTS: usize = 4;

/// The most events that are searched, and the most changes of the view that are looked at.
const SEARCHED: u64 = 20_000;
const CHANGES: usize = 200;

/// Explains the growth of a group, or of all rows, between two positions.
pub(super) fn changes(
    engine: &mut Engine,
    (measure, group, (from, to)): (&Measure, Option<&str>, (u64, u64)),
    levels: &mut Levels,
    allowance: &mut Allowance,
) -> Result<Explanation, Miss> {
    let by = measure.by.clone().filter(|_| group.is_some());
    let measure = &Measure { by, ..measure.clone() };
    let columns = Columns::of(view(engine, &measure.view)?, measure)?;
    let of_group = |level: &Level| {
        let own = level.0.iter().filter(|(name, _)| group.is_none_or(|group| text(name) == group));
        own.fold(Sums::default(), |all, (_, sums)| all.with(*sums, true))
    };
    let (base, to) = (engine.log().base().get(), to.min(engine.head().get()));
    let mut sums = |position: u64| match position {
        0 => Some(Sums::default()),
        _ if position < base => None,
        _ => levels.at(engine, (measure, position), allowance).ok().map(|level| of_group(&level)),
    };
    let grown = sums(to).zip(sums(from.min(to))).map(|(now, before)| now.with(before, false));
    let mut explanation = Explanation {
        sum: grown.and_then(|grown| float(grown.sum)),
        divisor: grown.filter(|_| measure.per != Divisor::One).and_then(|it| float(it.divisor)),
        ..Explanation::default()
    };
    let (floor, mut at) = (from.max(base).max(to.saturating_sub(SEARCHED)), to);
    for _ in 0..CHANGES {
        if at <= floor || explanation.parts.len() == PARTS {
            break;
        }
        // A search back includes the event at its start, unless that is also its end.
        let found =
            engine.next_change(&measure.view, None, Position::new(at), Position::new(floor));
        let Some(position) = found.ok().flatten().filter(|it| floor < it.get()) else { break };
        at = position.get() - 1;
        let mut change = Level::default();
        change.apply(&*levels.diff(engine, &measure.view, (at, at + 1))?, &columns)?;
        let amount = float(of_group(&change).sum).filter(|amount| *amount != 0.0);
        if let (Some(event), Some(_)) = (engine.log().get(position), amount) {
            let name = if event.subject.is_empty() { event.event_type } else { event.subject };
            explanation.parts.push(Contributor {
                name: String::from(name),
                position: Some(position.get()),
                time_ms: event.time.map(everview_core::Timestamp::millis),
                cell: None,
                amount,
            });
        }
    }
    Ok(explanation)
}
