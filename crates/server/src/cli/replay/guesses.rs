//! Refuses event files that could be read only with a guess, and names the option that decides.

use everview_core::{Engine, Notice, NoticeKind, OutOfOrder, Position, View};
use everview_node::platform::logging::printable;
use everview_node::views::PointInTime;

use super::{ReplayError, ReplaySources};

const CHOOSE_ORDER: &str = "pass --by-time to sort the events, or --file-order to keep their order";

/// A question that a file leaves open. No rows or events were written.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Guess {
    #[error("{}{}", printable(&.0.to_string()), remedy(&.0.remark))]
    Reading(Notice),
    #[error(
        "the events are not in order of time, and the view `{0}` has other rows if they are: {CHOOSE_ORDER}"
    )]
    Rows(String),
    #[error("{0}: {CHOOSE_ORDER}")]
    Order(OutOfOrder),
}

/// Names the option that decides a guess, unless its notice does.
const fn remedy(notice: &NoticeKind) -> &'static str {
    match notice {
        NoticeKind::UnclearNumber { .. } => ". Pass --decimal-mark point or comma",
        NoticeKind::UnclearYear { .. } => ". Pass --time-format either way",
        _ => "",
    }
}

/// Returns an error if a number or a date is ambiguous, or so many files lack a mapped field.
pub(crate) fn check_reading(engine: &Engine, files: usize) -> Result<(), Guess> {
    let is_common = |notice: &Notice| {
        let NoticeKind::NoField { field, .. } = &notice.remark else { return true };
        let lacks_it = |it: &&Notice| matches!(&it.remark, NoticeKind::NoField { field: other, .. } if other == field);
        files <= engine.notices().iter().filter(lacks_it).count()
    };
    let guessed = engine.notices().iter().find(|it| it.remark.is_guess() && is_common(it));
    guessed.map_or(Ok(()), |notice| Err(Guess::Reading(notice.clone())))
}

impl ReplaySources {
    /// Returns an error if some views have other rows with the events of files sorted by time, unless an
    /// option has chosen the order. The engine's playhead is at `at`, or else at the head.
    pub(crate) fn check_order(
        &self,
        engine: &Engine,
        names: &[String],
        at: Option<PointInTime>,
    ) -> Result<(), ReplayError> {
        // A log's own order is the truth, whatever the times say.
        if self.reading.has_order() || self.log().is_some() || engine.log().disorder().is_none() {
            return Ok(());
        }
        // The engine may have no history, so its views cannot go back.
        let mut sorted = self.engine(engine.limits());
        sorted.read_stored(&engine.log().store(Position::START))?;
        sorted.order_by_time().map_err(ReplayError::Order)?;
        sorted.define(engine.definitions()).map_err(|error| self.refused(error))?;
        let found = at.map(|at| at.find(sorted.log())).transpose()?;
        sorted.seek(found.map_or(sorted.head(), |(position, _)| position));
        let digest = |engine: &Engine, name: &str| engine.view(name).map(View::digest);
        let differing = names.iter().find(|name| digest(engine, name) != digest(&sorted, name));
        differing.map_or(Ok(()), |name| Err(Guess::Rows(name.clone()).into()))
    }
}
