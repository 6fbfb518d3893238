//! Answers the earlier form of questions, [`Question`], with a [`TileReader`].

#![expect(deprecated, reason = "a release offered it")]

use alloc::format;
use alloc::string::ToString as _;
use core::ops::Range;

use everview_core::Engine;

use super::error::TileError;
use super::plan::MeasureFormula;
use super::reader::{ReadPass, STEP_ROWS};
use super::{
    BoardAnswer, BoardRange, Contributor, Divisor, Explanation, Kind, Measure, Question, Reach,
    Reading, TileAnswer, TileFigure, TileQuestion, TileReader, TileSpec, TileTime,
};
use crate::session::WhyPage;

/// The rows that are read for an answer that is wanted at once.
const QUICK_ROWS: u64 = 20_000;

/// The maximum number of events or rows of an explanation.
const MAX_PARTS: usize = 4;

/// The work that a thorough answer may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effort {
    /// Any: the engine has one user.
    Unbounded,
    /// About so many rows are read, since others wait for the engine.
    Rows(u64),
}

/// Answers a [`Question`]. A [`TileReader`] also knows filters, medians, time zones and the clock.
#[derive(Debug, Default)]
#[deprecated(note = "use `TileReader`")]
pub struct BoardReader {
    reader: TileReader,
    /// The last question, if its answer was incomplete.
    unfinished: Option<Question>,
}

impl BoardReader {
    /// Answers a question at the playhead, which stays where it is.
    pub fn answer(
        &mut self,
        engine: &mut Engine,
        question: &Question,
        effort: Effort,
    ) -> BoardAnswer {
        let mut rows = if let Effort::Rows(rows) = effort { rows } else { u64::MAX };
        if matches!(question, Question::Read(query) if !query.is_thorough) {
            rows = rows.min(QUICK_ROWS);
        }
        let answer = self.reader.answer_earlier_form(engine, question, None, &mut || {
            rows = rows.saturating_sub(STEP_ROWS as u64);
            rows == 0
        });
        self.unfinished = (!answer.is_complete()).then(|| question.clone());
        answer
    }

    /// Computes what the last answer lacked, until `is_due` returns true. Returns true if something is left.
    pub fn work(&mut self, engine: &mut Engine, is_due: &mut dyn FnMut() -> bool) -> bool {
        self.unfinished
            .take_if(|it| self.reader.answer_earlier_form(engine, it, None, is_due).is_complete());
        self.unfinished.is_some()
    }

    /// Does the same. Readings at other positions need no preparation.
    pub fn work_ahead(&mut self, engine: &mut Engine, is_due: &mut dyn FnMut() -> bool) -> bool {
        self.work(engine, is_due)
    }
}

impl BoardAnswer {
    /// Returns false if asking again would add to it.
    pub fn is_complete(&self) -> bool {
        match self {
            Self::Reading(reading) => reading.is_complete,
            Self::Problem(problem) => *problem != TileError::Later.to_string(),
            Self::Outline(_) | Self::Explanation(_) => true,
        }
    }
}

impl TileReader {
    /// Does the same as [`TileReader::answer`] for a [`Question`]. `clock_ms` is that of [`BoardRange`].
    pub fn answer_earlier_form(
        &mut self,
        engine: &mut Engine,
        question: &Question,
        clock_ms: Option<i64>,
        is_due: &mut dyn FnMut() -> bool,
    ) -> BoardAnswer {
        let range = BoardRange { clock_ms, ..BoardRange::default() };
        let converted = match question.clone() {
            Question::Outline { is_live } => TileQuestion::Outline { is_live, clock_ms },
            Question::Read(query) => TileQuestion::Read {
                tiles: query.tiles.into_iter().map(Into::into).collect(),
                range: BoardRange {
                    period: query.period,
                    ahead_minutes: query.ahead_minutes,
                    ..range
                },
            },
            Question::Sources { sql, row, column } => TileQuestion::Why {
                tile: TileSpec { kind: Kind::Query, sql, ..TileSpec::default() },
                range,
                figure: TileFigure::Cell { row, column },
            },
            Question::Changes { measure, group, positions: (after, last) } => {
                let pass = self.side_pass(engine, &range, is_due);
                let found = pass
                    .and_then(|mut it| changes(&mut it, measure, group.as_deref(), after..last));
                return found.map_or_else(
                    |it| BoardAnswer::Problem(it.to_string()),
                    BoardAnswer::Explanation,
                );
            }
        };
        match self.answer(engine, &converted, is_due) {
            TileAnswer::Outline(outline) => BoardAnswer::Outline(outline),
            TileAnswer::Reading(reading) => BoardAnswer::Reading(Reading {
                position: reading.position,
                time_ms: reading.now_ms,
                period: reading.period,
                is_complete: reading.is_complete,
                tiles: reading.tiles.into_iter().map(|tile| tile.content).collect(),
            }),
            TileAnswer::Why { why, .. } => BoardAnswer::Explanation(explanation(&why)),
            TileAnswer::Problem(problem) => BoardAnswer::Problem(problem),
            TileAnswer::Later | TileAnswer::Alert { .. } | TileAnswer::Csv(_) => {
                BoardAnswer::Problem(TileError::Later.to_string())
            }
        }
    }
}

/// Explains the change of a measure from the position `between.start` to `between.end`.
fn changes(
    pass: &mut ReadPass<'_>,
    measure: Measure,
    group: Option<&str>,
    between: Range<u64>,
) -> Result<Explanation, TileError> {
    let per = measure.per.clone();
    let mut tile = TileSpec {
        kind: Kind::Bars,
        measure: Measure { per: Divisor::One, ..measure },
        reach: Reach::Period,
        time: Some(TileTime::Events),
        ..TileSpec::default()
    };
    let Range { start, end } = between;
    let plan = pass
        .plan(&tile)?
        .and(Some(format!("change_position > {start} AND change_position <= {end}")));
    let mut plan = pass.of_group(&plan, group)?;
    let mut explanation = explanation(&pass.events_behind(&plan)?);
    explanation.sum = pass.value(&plan)?;
    plan.formula = match per {
        Divisor::One => return Ok(explanation),
        Divisor::Rows => MeasureFormula::Sum("1".into()),
        Divisor::Column(other) => {
            tile.measure.column = Some(other);
            pass.plan(&tile)?.formula
        }
    };
    Ok(Explanation { divisor: pass.value(&plan)?, ..explanation })
}

fn explanation(why: &WhyPage) -> Explanation {
    let number = |text: &str| text.parse::<f64>().ok();
    let events = why.causes.iter().map(|cause| Contributor {
        name: if cause.stream.is_empty() { &cause.event_type } else { &cause.stream }.clone(),
        position: Some(cause.position),
        time_ms: cause.time_ms,
        cell: None,
        amount: number(&cause.after)
            .zip(number(&cause.before))
            .map(|(after, before)| after - before),
    });
    let rows = why.contributions.iter().map(|part| Contributor {
        name: part.rows.first().map(|row| row.key.clone()).unwrap_or_default(),
        cell: part.rows.first().map(|row| (row.view.clone(), row.column.clone())),
        amount: part.amount.as_deref().and_then(number),
        ..Contributor::default()
    });
    let rest = why.rest + why.contributions.len().saturating_sub(MAX_PARTS) as u64;
    Explanation {
        parts: events.chain(rows).take(MAX_PARTS).collect(),
        rest,
        ..Explanation::default()
    }
}
