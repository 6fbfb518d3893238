//! The route: the part of the page's URL after `#`, which has the state of the page.
//!
//! A `Route` names the page, the source, the playhead and the user's selections, so a link leads to
//! the same content. Parsing never fails and ignores what it does not know, since links are typed
//! by users and written by other releases.

use everview_protocol::session::{Filter, Sort, Source};

use super::axis::AxisKind;
pub(crate) use board::{BoardChoice, MeasureChoice, RangeChoice, SelectedFigure};
pub(crate) use everview_protocol::session::Bookmark;

mod board;
#[cfg(test)]
pub(crate) mod tests;
mod text;

/// The state of the page. It is written into the address bar, so a link leads to the same content.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) page: Page,
    /// The playhead; `None` follows the head.
    pub(crate) at: Option<u64>,
    /// The source of the events; `None` is the default.
    pub(crate) source: Option<SourceLink>,
    /// The number of the fork that is shown; `None` is the log itself.
    pub(crate) fork: Option<u64>,
    /// The positions to compare.
    pub(crate) marks: Marks,
    /// True if a view shows the differences between the marks.
    pub(crate) is_diff: bool,
    /// The filter of the list of events.
    pub(crate) filter: Filter,
    /// The event in the drawer.
    pub(crate) event: Option<u64>,
    /// The selected row or cell of the view.
    pub(crate) selected: Option<SelectedRow>,
    /// True if the drawer explains that row.
    pub(crate) is_explained: bool,
    /// The breakpoints, at which playing stops.
    pub(crate) breakpoints: Vec<Breakpoint>,
    /// The bookmarks, in order.
    pub(crate) bookmarks: Vec<Bookmark>,
    /// The kind of axis of the time bar.
    pub(crate) axis: AxisKind,
    /// The part of the log on the time bar; `None` is the whole log.
    pub(crate) zoom: Option<(u64, u64)>,
    /// The sorting of the view's rows.
    pub(crate) sort: Option<Sort>,
    /// The text filter of the view's rows.
    pub(crate) rows: String,
    /// The form in which a view is shown.
    pub(crate) form: ViewForm,
    /// The failover that is shown, by its start in simulated milliseconds.
    pub(crate) incident: Option<u64>,
    /// The view that a draft is about.
    pub(crate) edited: Option<String>,
    /// The refused event that a draft is to repair.
    pub(crate) refused: Option<u64>,
    /// The range, the filters and the measure of the boards.
    pub(crate) board: BoardChoice,
    /// The figure of a board that the drawer explains.
    pub(crate) figure: Option<SelectedFigure>,
}

/// The form in which a view is shown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ViewForm {
    /// As a chart, and as a table below it.
    #[default]
    Both,
    Table,
    Chart,
}

impl ViewForm {
    /// All forms, with their names in routes and on the page.
    pub(crate) const ALL: [(Self, &str, &str); 3] = [
        (Self::Both, "both", "Both"),
        (Self::Table, "table", "Table"),
        (Self::Chart, "chart", "Chart"),
    ];
}

/// A selected row of the view, or a cell of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SelectedRow {
    /// The text of the row's key.
    pub(crate) key: String,
    /// The column of the cell.
    pub(crate) column: Option<String>,
}

/// A breakpoint: playing stops where a row of the view begins to meet the condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Breakpoint {
    /// The view's name.
    pub(crate) view: String,
    /// An SQL expression over its columns.
    pub(crate) condition: String,
}

/// The positions that the user marked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Marks {
    /// The start of the comparison.
    pub(crate) a: Option<u64>,
    /// The end of the comparison; `None` is the playhead.
    pub(crate) b: Option<u64>,
}

/// One of the marks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    /// The start of the comparison.
    A,
    /// The end of the comparison.
    B,
}

impl Marks {
    /// Returns the position of a mark.
    pub(crate) const fn get(self, mark: Mark) -> Option<u64> {
        match mark {
            Mark::A => self.a,
            Mark::B => self.b,
        }
    }

    /// Returns the positions of both marks in order, unless they are equal.
    pub(crate) fn range(self) -> Option<(u64, u64)> {
        let a = self.a?;
        let b = self.b?;
        (a != b).then(|| (a.min(b), a.max(b)))
    }

    /// Sets a mark at a position, or removes it if it is there already.
    pub(crate) fn toggle(&mut self, mark: Mark, position: u64) {
        let place = match mark {
            Mark::A => &mut self.a,
            Mark::B => &mut self.b,
        };
        *place = (*place != Some(position)).then_some(position);
    }
}

/// A page of the dashboard.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Page {
    /// The summary of the open session.
    #[default]
    Overview,
    /// The board with a name; the first one if that is empty.
    Board(String),
    /// The list of events.
    Streams,
    /// The list of views.
    Views,
    /// One view.
    View(String),
    /// The editor of the definitions.
    Definitions,
    /// A view that is built by choosing.
    Build,
    /// The forms for commands.
    Commands,
    /// The live queries and the commands of an inspected page.
    Queries,
    /// The simulated cluster.
    Cluster(ClusterSection),
    /// The commands, users and reactions of a server.
    Application,
    /// Faults in the simulated cluster.
    Chaos,
    /// The kept sessions and the memory budget.
    Settings,
}

/// A part of the cluster page.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ClusterSection {
    /// The nodes in their zones.
    #[default]
    Map,
    /// The nodes as a table.
    Nodes,
    /// The beliefs of each node about the others.
    Beliefs,
    /// The failovers.
    Failovers,
    /// The conflicts between regions with a log each.
    Conflicts,
    /// The availability.
    Availability,
    /// The balancer, which spreads commands over servers.
    Balancer,
    /// The study, which compares designs.
    Study,
    /// The clients of real nodes.
    Followers,
}

impl ClusterSection {
    /// All parts, in order.
    pub(crate) const ALL: [Self; 9] = [
        Self::Map,
        Self::Nodes,
        Self::Beliefs,
        Self::Failovers,
        Self::Conflicts,
        Self::Availability,
        Self::Balancer,
        Self::Study,
        Self::Followers,
    ];

    /// Returns its name in routes.
    pub(crate) const fn path(self) -> &'static str {
        match self {
            Self::Map => "map",
            Self::Nodes => "nodes",
            Self::Beliefs => "beliefs",
            Self::Failovers => "failovers",
            Self::Conflicts => "conflicts",
            Self::Availability => "sla",
            Self::Balancer => "balancer",
            Self::Study => "study",
            Self::Followers => "followers",
        }
    }
}

/// A source of events in a route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SourceLink {
    /// The simulated cluster with a seed.
    Simulation(u64),
    /// The same, with what was done to it: the milliseconds and the text of each step.
    Played(u64, Vec<(u64, String)>),
    /// The simulated cluster of a scenario, with its script.
    Scenario(String),
    /// A file at a URL.
    Url(String),
    /// The server at a URL.
    Server(String),
    /// A session that the browser keeps, with its name.
    File(String),
    /// A capsule, encoded as text.
    Capsule(String),
    /// The running page that has opened the dashboard, with its origin.
    Page(String),
}

impl SourceLink {
    /// Returns true if it leads to a simulated cluster.
    pub(crate) const fn is_simulated(&self) -> bool {
        matches!(self, Self::Simulation(_) | Self::Played(..) | Self::Scenario(_))
    }

    /// Returns true if `open` is the same source, with these steps and maybe later ones.
    pub(crate) fn is_within(&self, open: &Self) -> bool {
        let parts = |link: &Self| match link {
            Self::Simulation(seed) => Some((*seed, Vec::new())),
            Self::Played(seed, steps) => Some((*seed, steps.clone())),
            _ => None,
        };
        match (parts(self), parts(open)) {
            (Some((seed, steps)), Some((other, all))) => seed == other && all.starts_with(&steps),
            _ => self == open,
        }
    }

    /// Returns the link to an open source.
    pub(crate) fn of(source: &Source) -> Self {
        if let Some(origin) = source.page() {
            return Self::Page(origin.into());
        }
        match source {
            Source::Simulation { seed } => Self::Simulation(*seed),
            Source::Scenario { text } => Self::Scenario(text.clone()),
            Source::Server { url } => Self::Server(url.clone()),
            Source::File { url: Some(url), .. } => Self::Url(url.clone()),
            Source::File { name, url: None } => Self::File(name.clone()),
        }
    }
}

impl Route {
    /// Replaces some bookmarks by others. Those at other positions stay, since a link has brought them.
    pub(crate) fn show_bookmarks(&mut self, before: &[Bookmark], now: &[Bookmark]) {
        let is_replaced = |at: u64| before.iter().chain(now).any(|known| known.position == at);
        self.bookmarks.retain(|known| !is_replaced(known.position));
        self.bookmarks.extend_from_slice(now);
        self.bookmarks.sort_by_key(|known| known.position);
    }

    /// Returns the route of another page of the same session.
    pub(crate) fn on(&self, page: Page) -> Self {
        let is_other = self.page != page;
        let mut route = Self { page, event: None, is_explained: false, ..self.clone() };
        if is_other {
            route.sort = None;
            route.rows = String::new();
            route.selected = None;
            route.figure = None;
            route.edited = None;
            route.refused = None;
        }
        route
    }

    /// Returns the route that explains a cell of a view, in the same session.
    pub(crate) fn on_cell(&self, view: &str, key: &str, column: Option<&str>) -> Self {
        let selected = SelectedRow { key: key.into(), column: column.map(Into::into) };
        Self { selected: Some(selected), is_explained: true, ..self.on(Page::View(view.into())) }
    }

    /// Returns the route that compares the last rows of a view between the shown fork and its parent.
    pub(crate) fn on_outcome(&self, view: &str) -> Self {
        Self {
            at: None,
            marks: Marks::default(),
            is_diff: true,
            ..self.on(Page::View(view.into()))
        }
    }

    /// Returns the route of the draft, at the definition of a view.
    pub(crate) fn on_draft(&self, view: &str) -> Self {
        Self { edited: Some(view.into()), refused: None, ..self.on(Page::Definitions) }
    }

    /// Returns the route of the draft, with a refused event. Without a position, the page of the
    /// definitions shows the first one.
    pub(crate) fn on_repair(&self, position: u64) -> Self {
        Self { edited: None, refused: Some(position), ..self.on(Page::Definitions) }
    }

    /// Returns the route of the list of a stream's events.
    pub(crate) fn on_stream(&self, stream: &str) -> Self {
        let filter = Filter { stream: Some(stream.into()), ..Filter::default() };
        Self { filter, ..self.on(Page::Streams) }
    }
}
