//! The events by which rows enter a log that lacks the events behind them, as those of an ordinary API do.
//!
//! Such a log begins with an event of [`START_TYPE`]. Each row event names its view in its type, and has one of these
//! as its data:
//!
//! ```text
//! {"key":[7],"row":{…}}                    replaces or adds the row
//! {"key":[7]}                              removes it
//! {"key":[7],"set":{…},"mayInsert":true}   changes some of its fields; only a prediction does that
//! ```
//!
//! They count only in [`ROW_STREAM`], to which a server lets nobody write.

use alloc::string::String;

use super::Log;
use crate::Position;
use crate::encoding::json::Json;

/// The stream of all row events, and of the start.
pub const ROW_STREAM: &str = "$rows";

/// The type of the first event. Its data has `until`, the position of the last event that is a part of the first
/// state, and `hasAllEvents`, which is true if the streams are whole.
pub const START_TYPE: &str = "everview.Start";

const ROW_TYPE: &str = "everview.rows.";

/// Returns the type of a view's row events.
pub fn row_type(view: &str) -> String {
    [ROW_TYPE, view].concat()
}

/// Returns the view that a type of row events names.
pub fn view_of_type(event_type: &str) -> Option<&str> {
    event_type.strip_prefix(ROW_TYPE)
}

impl Log {
    /// Returns the data of its start, if it begins with a state.
    #[doc(hidden)]
    pub fn start(&self) -> Option<String> {
        // Every seek asks, and the first event of a long log may be on disk.
        self.subjects.code(ROW_STREAM)?;
        let first = Position::new(1);
        self.stream_at(first).filter(|stream| *stream == ROW_STREAM)?;
        self.get(first).filter(|it| it.event_type == START_TYPE).map(|it| it.data.into_owned())
    }

    /// Returns the first position at which the rows were ever true. Before it, a first state is only loaded in part.
    #[doc(hidden)]
    pub fn earliest(&self) -> Position {
        let until = |start: String| Json::parse(&start).ok()?.get("until")?.as_i64();
        let until = self.start().and_then(until).map_or(0, i64::unsigned_abs);
        self.base().max(Position::new(until).min(self.head()))
    }

    /// Returns true if any stream may have had events that a first state stands for.
    pub(crate) fn lacks_earlier_events(&self) -> bool {
        let has_all = |start: &str| Json::parse(start).ok()?.get("hasAllEvents")?.as_bool();
        self.start().is_some_and(|start| has_all(&start) != Some(true))
    }
}
