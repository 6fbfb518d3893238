//! The questions that a tab without the log asks a node at `GET /inquiry`, and their answers.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::changes::EventChanges;
use crate::session::{
    ChartPage, ChartQuery, DiffPage, DiffQuery, EventDetail, EventRow, Exported, Filter,
    HistoryPage, HistoryQuery, Moment, NodeReport, Onsets, RowsQuery, TypeCount, TypeFields,
    ViewPage, ViewQuery, ViewSummary, WhyPage, WhyQuery,
};

/// The maximum number of rows of a view that a node goes through in one time slice.
pub const SHORT_VIEW: u64 = 20_000;

/// The maximum number of rows or positions in a question.
pub const MOST_ASKED: usize = 1_000;

/// A question for a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Question {
    /// Returns the end of the log, with the latest views.
    Head {
        /// A position that is known. While the views are there, the node waits for up to a second.
        after: Option<u64>,
    },
    /// Returns the views and the event at the position.
    Playhead,
    /// Returns the text of the definitions.
    Definitions,
    /// Returns some rows of a view.
    View(ViewQuery),
    /// Returns a view as a chart.
    Chart(ChartQuery),
    /// Returns all rows of a short view as a file.
    Rows(RowsQuery),
    /// Explains the value of a cell.
    Why(WhyQuery),
    /// Returns changes of a row.
    History(HistoryQuery),
    /// Returns some rows of a view that differ between two positions.
    Diff(DiffQuery),
    /// Returns positions of events that views have refused.
    SetAside {
        /// The position before the first event to look at.
        after: u64,
    },
    /// Returns the events at some positions, as rows of a list.
    Events(Vec<u64>),
    /// Returns the event at a position with its data.
    Event(u64),
    /// Searches a stretch of the log for the events that pass a filter.
    Search {
        /// The filter.
        filter: Filter,
        /// The position before the first event to look at.
        after: u64,
    },
    /// Returns the times of the events at some positions.
    Times(Vec<u64>),
    /// Returns the times of some events, chosen to show idle times.
    Moments {
        /// The first and last position of a stretch of which more events are returned.
        closer: Option<(u64, u64)>,
    },
    /// Returns the position that is some time away from another one.
    Later {
        /// The other position.
        from: u64,
        /// The time; negative for an earlier position.
        milliseconds: i64,
    },
    /// Returns the first part of a stretch as lines of CloudEvents.
    Export {
        /// The position of the first event.
        from: u64,
        /// The position of the last event.
        to: u64,
    },
    /// Returns the fields of the latest events.
    Fields,
    /// Returns what the event at a position did to every view.
    Changes(u64),
}

/// A node's answer to the [`Question`] of the same name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Finding {
    /// The end of the log.
    Head(Box<LogHead>),
    /// The views and the event at the position.
    Playhead(Playhead),
    /// The text of the definitions.
    Definitions(String),
    /// The rows; none if there is no such view.
    View(Option<ViewPage>),
    /// The chart; none if the view has no numbers, or too many rows to draw.
    Chart(Option<ChartPage>),
    /// The file; none if there is no such view.
    Rows(Option<String>),
    /// The explanation.
    Why(WhyPage),
    /// The changes.
    History(HistoryPage),
    /// The rows that differ; none if there is no such view.
    Diff(Option<DiffPage>),
    /// The positions, also for [`Question::Search`].
    Positions(Onsets),
    /// The rows of those events that exist.
    Events(Vec<EventRow>),
    /// The event, if there is one.
    Event(Option<EventDetail>),
    /// The times in milliseconds since 1970, in the order of the question.
    Times(Vec<Option<i64>>),
    /// The events in order.
    Moments(Vec<Moment>),
    /// The position; none if the event has no time.
    Later(Option<u64>),
    /// The lines.
    Export(Exported),
    /// The fields of each type.
    Fields(Vec<TypeFields>),
    /// The changes; none if there is no such event.
    Changes(Option<EventChanges>),
}

/// The end of a node's log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LogHead {
    /// The latest views.
    pub playhead: Playhead,
    /// The event types, the most frequent first.
    pub types: Vec<TypeCount>,
    /// The digest of the text of the definitions; none while they are replaced.
    pub definitions: Option<String>,
    /// An estimate of the bytes that an engine with all events takes.
    pub bytes: u64,
    /// The node; none for a key that opens only some views.
    pub node: Option<NodeReport>,
    /// The reason why the views may lack events, if there is one.
    pub problem: Option<String>,
}

/// The views and the event at a position.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Playhead {
    /// The position.
    pub position: u64,
    /// The event there, if there is one and the key opens it.
    pub event: Option<EventRow>,
    /// The latest time of the events up to there, as far as the engine has them.
    pub latest_ms: Option<i64>,
    /// The epoch there.
    pub epoch: u64,
    /// The digest of all views.
    pub digest: String,
    /// The views, in the order of their definitions.
    pub views: Vec<ViewSummary>,
}
