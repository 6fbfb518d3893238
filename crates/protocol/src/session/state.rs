//! The open log: its source, its playhead and its counts.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use serde::{Deserialize, Serialize};

use super::{Bookmark, ForkState, Keeping, ViewSummary};

/// The source of the open events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    /// The simulated cluster of a seed.
    Simulation {
        /// The seed.
        seed: u64,
    },
    /// The simulated cluster of a scenario.
    Scenario {
        /// The scenario's script.
        text: String,
    },
    /// A server.
    Server {
        /// The server's URL.
        url: String,
    },
    /// A file, or the log of a [running page](Source::page).
    File {
        /// The file's name.
        name: String,
        /// The file's URL, if it was opened from one.
        url: Option<String>,
    },
}

/// The beginning of the URL of a running page's log. The page's origin follows.
const PAGE_SCHEME: &str = "page:";

impl Source {
    /// Returns the source for the log of a running page at an origin.
    pub fn of_page(origin: &str) -> Self {
        let name = origin.split_once("://").map_or(origin, |(_, host)| host).into();
        Self::File { name, url: Some([PAGE_SCHEME, origin].concat()) }
    }

    /// Returns the origin of the running page whose log it is.
    pub const fn page(&self) -> Option<&str> {
        let Self::File { url: Some(url), .. } = self else { return None };
        // A constant function can neither compare texts nor call `strip_prefix`.
        match url.as_bytes() {
            [b'p', b'a', b'g', b'e', b':', ..] => Some(url.as_str().split_at(PAGE_SCHEME.len()).1),
            _ => None,
        }
    }

    /// Returns true if it is a simulated cluster.
    pub const fn is_simulated(&self) -> bool {
        matches!(self, Self::Simulation { .. } | Self::Scenario { .. })
    }

    /// Returns true if it adds events by itself, as a server, a simulated cluster or a page does.
    pub const fn goes_on(&self) -> bool {
        self.is_simulated() || matches!(self, Self::Server { .. }) || self.page().is_some()
    }

    /// Returns the title of a scenario: its first line, if that is a comment.
    pub fn title(text: &str) -> &str {
        let about = text.lines().next().and_then(|line| line.strip_prefix('#'));
        about.map_or("a scenario", str::trim)
    }
}

/// The open log and its playhead.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SessionState {
    /// The source of the events.
    pub source: Source,
    /// The position of the snapshot from which the log goes on, without the events up to it; 0 if
    /// the log has all events.
    pub base: u64,
    /// The last position.
    pub head: u64,
    /// The position of the playhead, which the views reflect.
    pub position: u64,
    /// True if the playhead stays at the head.
    pub is_following: bool,
    /// True while the node answers, since the tab lacks the log. The state is then the node's.
    pub is_remote: bool,
    /// The type of the event at the playhead.
    pub event_type: Option<String>,
    /// The time of the event at the playhead, in milliseconds since 1970.
    pub time_ms: Option<i64>,
    /// The time between the previous event and the one at the playhead, in milliseconds.
    pub gap_ms: Option<i64>,
    /// The epoch at the playhead.
    pub epoch: u64,
    /// The digest of all views.
    pub digest: String,
    /// The views, in the order of their definitions.
    pub views: Vec<ViewSummary>,
    /// The views of the source that are not among these, since only the code of its page or node can fold them.
    pub left_out: Vec<String>,
    /// The positions of the events that a page predicts for its waiting commands.
    pub predicted: Range<u64>,
    /// The event types, the most frequent first.
    pub types: Vec<TypeCount>,
    /// The number of streams.
    pub streams: u64,
    /// The numbers of accepted, repeated and refused records.
    pub intake: IntakeState,
    /// A number that grows whenever other views, another source or another fork are shown.
    pub generation: u32,
    /// A number that grows whenever events were removed, since a position may then mean another
    /// event.
    pub rewinds: u32,
    /// The progress of the views that are being built, if there are any.
    pub building: Option<BuildingState>,
    /// True if there are previous definitions to return to.
    pub can_go_back: bool,
    /// Whether the browser keeps the session.
    pub keeping: Keeping,
    /// The bookmarks of the workspace, in order.
    pub bookmarks: Vec<Bookmark>,
    /// A number that grows whenever the workspace has other boards than the page has sent.
    pub boards_version: u32,
    /// The fork that is shown; none for the log itself.
    pub fork: Option<u64>,
    /// The forks, each after the one from which it was made.
    pub forks: Vec<ForkState>,
}

/// The progress of views that are being built.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BuildingState {
    /// The number of events that are folded.
    pub done: u64,
    /// The number of events to fold.
    pub total: u64,
}

/// An event type and its frequency.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TypeCount {
    /// The type.
    pub name: String,
    /// The number of events of this type.
    pub count: u64,
}

/// The numbers of accepted, repeated and refused records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IntakeState {
    /// The number of records that became events.
    pub accepted: u64,
    /// The number of records that were dropped because the log has an event with their source and
    /// id.
    pub duplicates: u64,
    /// The number of records that cannot be read as events.
    pub refused: u64,
    /// The number of gaps and backward steps in the records' own sequence numbers.
    pub gaps: u64,
}
