//! Writes a route as text, and reads it back.

use core::fmt;

use everview_protocol::board::BoardFilter;
use everview_protocol::session::Sort;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::{
    Bookmark, Breakpoint, ClusterSection, MeasureChoice, Page, RangeChoice, Route, SelectedFigure,
    SelectedRow, SourceLink, ViewForm,
};
use crate::model::axis::AxisKind;

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.page {
            Page::Overview => f.write_str("#/")?,
            Page::Board(name) => write!(f, "#/board/{}", encoded(name))?,
            Page::Streams => f.write_str("#/streams")?,
            Page::Views => f.write_str("#/views")?,
            Page::View(name) => write!(f, "#/views/{}", encoded(name))?,
            Page::Definitions => f.write_str("#/definitions")?,
            Page::Build => f.write_str("#/build")?,
            Page::Commands => f.write_str("#/commands")?,
            Page::Queries => f.write_str("#/queries")?,
            Page::Cluster(ClusterSection::Map) => f.write_str("#/cluster")?,
            Page::Cluster(section) => write!(f, "#/cluster/{}", section.path())?,
            Page::Application => f.write_str("#/application")?,
            Page::Chaos => f.write_str("#/chaos")?,
            Page::Settings => f.write_str("#/settings")?,
        }
        for (index, (name, value)) in self.fields().into_iter().enumerate() {
            let mark = if index == 0 { '?' } else { '&' };
            write!(f, "{mark}{name}={}", encoded(&value))?;
        }
        Ok(())
    }
}

impl Route {
    fn fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = Vec::new();
        let mut add = |name, value: Option<String>| fields.extend(value.map(|value| (name, value)));
        add("src", self.source.as_ref().map(ToString::to_string));
        add("at", self.at.map(|at| at.to_string()));
        add("range", self.board.range.as_ref().map(ToString::to_string));
        add("measure", self.board.measure.as_ref().map(ToString::to_string));
        for filter in &self.board.filters {
            add("where", Some(pair_text(&filter.column, &filter.value)));
        }
        add("figure", self.figure.as_ref().map(ToString::to_string));
        add("fork", self.fork.map(|fork| fork.to_string()));
        add("a", self.marks.a.map(|at| at.to_string()));
        add("b", self.marks.b.map(|at| at.to_string()));
        add("show", self.is_diff.then(|| "diff".into()));
        for event_type in &self.filter.types {
            add("type", Some(event_type.clone()));
        }
        add("stream", self.filter.stream.clone());
        add("q", Some(self.filter.text.clone()).filter(|text| !text.is_empty()));
        add("event", self.event.map(|event| event.to_string()));
        add("sel", self.selected.as_ref().map(|selected| format!("row:{}", selected.key)));
        add("cell", self.selected.as_ref().and_then(|selected| selected.column.clone()));
        add("tab", self.is_explained.then(|| "why".into()));
        for bookmark in &self.bookmarks {
            add("bookmark", Some(format!("{}:{}", bookmark.position, bookmark.name)));
        }
        for Breakpoint { view, condition } in &self.breakpoints {
            add("break", Some(pair_text(view, condition)));
        }
        add("axis", (self.axis != AxisKind::default()).then(|| self.axis.name().into()));
        add("zoom", self.zoom.map(range_text));
        add("sort", self.sort.as_ref().map(sort_text));
        add("rows", Some(self.rows.clone()).filter(|text| !text.is_empty()));
        let form = ViewForm::ALL.into_iter().find(|(form, ..)| *form == self.form);
        let form = form.filter(|_| self.form != ViewForm::default());
        add("incident", self.incident.map(|at| at.to_string()));
        add("view", self.edited.clone());
        add("refused", self.refused.map(|at| at.to_string()));
        add("as", form.map(|(_, name, _)| name.to_owned()));
        fields
    }

    fn set(&mut self, name: &str, value: String) {
        match name {
            "src" => self.source = source_from_text(&value),
            "at" => self.at = value.parse().ok(),
            "range" => self.board.range = RangeChoice::from_text(&value),
            "measure" => self.board.measure = MeasureChoice::from_text(&value),
            "where" => {
                if let Some((column, value)) = value.split_once(':') {
                    self.board.add_filter(BoardFilter::new(&decoded(column), value));
                }
            }
            "figure" => self.figure = SelectedFigure::from_text(&value),
            "fork" => self.fork = value.parse().ok(),
            "a" => self.marks.a = value.parse().ok(),
            "b" => self.marks.b = value.parse().ok(),
            "show" => self.is_diff = value == "diff",
            "type" => self.filter.types.push(value),
            "stream" => self.filter.stream = Some(value),
            "q" => self.filter.text = value,
            "event" => self.event = value.parse().ok(),
            "sel" => self.selected = value.strip_prefix("row:").map(selected_row),
            "cell" => {
                if let Some(selected) = &mut self.selected {
                    selected.column = Some(value);
                }
            }
            // Earlier links name the history, which was a tab of its own.
            "tab" => self.is_explained = matches!(&*value, "why" | "history"),
            "bookmark" => self.add_bookmark(&value),
            "break" => self.breakpoints.extend(breakpoint_from_text(&value)),
            "axis" => self.axis = AxisKind::from_name(&value).unwrap_or_default(),
            "zoom" => self.zoom = range_from_text(&value),
            "sort" => self.sort = Some(sort_from_text(&value)),
            "rows" => self.rows = value,
            "incident" => self.incident = value.parse().ok(),
            "view" => self.edited = Some(value),
            "refused" => self.refused = value.parse().ok(),
            "as" => {
                let form = ViewForm::ALL.into_iter().find(|(_, name, _)| *name == value);
                self.form = form.map_or_else(ViewForm::default, |(form, ..)| form);
            }
            _ => {}
        }
    }
}

impl Route {
    /// Adds a bookmark in its order, unless the position has one.
    fn add_bookmark(&mut self, text: &str) {
        let (position, name) = text.split_once(':').unwrap_or((text, ""));
        let Ok(position) = position.parse() else { return };
        let place = self.bookmarks.binary_search_by_key(&position, |known| known.position);
        if let Err(at) = place {
            self.bookmarks.insert(at, Bookmark { position, name: name.into() });
        }
    }
}

fn selected_row(key: &str) -> SelectedRow {
    SelectedRow { key: key.into(), column: None }
}

fn range_text((from, to): (u64, u64)) -> String {
    format!("{from}..{to}")
}

/// Reads a range of positions, such as `100..200`.
fn range_from_text(text: &str) -> Option<(u64, u64)> {
    let (from, to) = text.split_once("..")?;
    Some((from.parse().ok()?, to.parse().ok()?))
}

/// Joins a name and a text, so that the first colon separates them.
fn pair_text(name: &str, text: &str) -> String {
    format!("{}:{text}", encoded(name).replace(':', "%3A"))
}

fn breakpoint_from_text(text: &str) -> Option<Breakpoint> {
    let (view, condition) = text.split_once(':')?;
    Some(Breakpoint { view: decoded(view), condition: condition.into() })
}

/// Ignores everything that is unknown: a user may have typed the text, or an older version written
/// it.
impl From<&str> for Route {
    fn from(text: &str) -> Self {
        let text = text.trim_start_matches('#').trim_start_matches('/');
        let (path, query) = text.split_once('?').unwrap_or((text, ""));
        let mut route = Self { page: page_from_path(path), ..Self::default() };
        for field in query.split('&') {
            if let Some((name, value)) = field.split_once('=') {
                route.set(name, decoded(value));
            }
        }
        route
    }
}

fn page_from_path(path: &str) -> Page {
    match path.split_once('/').unwrap_or((path, "")) {
        ("board", name) => Page::Board(decoded(name)),
        ("streams", _) => Page::Streams,
        ("views", "") => Page::Views,
        ("views", name) => Page::View(decoded(name)),
        ("definitions", _) => Page::Definitions,
        ("build", _) => Page::Build,
        ("commands", _) => Page::Commands,
        ("queries", _) => Page::Queries,
        ("application", _) | ("cluster", "reactions") => Page::Application,
        ("cluster", path) => {
            let section = ClusterSection::ALL.into_iter().find(|section| section.path() == path);
            Page::Cluster(section.unwrap_or_default())
        }
        ("chaos", _) => Page::Chaos,
        ("settings", _) => Page::Settings,
        _ => Page::Overview,
    }
}

fn sort_text(sort: &Sort) -> String {
    format!("{}{}", if sort.is_descending { "-" } else { "+" }, sort.column)
}

fn sort_from_text(text: &str) -> Sort {
    match text.strip_prefix('-') {
        Some(column) => Sort { column: column.into(), is_descending: true },
        None => {
            Sort { column: text.strip_prefix('+').unwrap_or(text).into(), is_descending: false }
        }
    }
}

impl fmt::Display for SourceLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Simulation(seed) => write!(f, "sim:{seed}"),
            Self::Played(seed, steps) => {
                write!(f, "sim:{seed}")?;
                steps.iter().try_for_each(|(at, text)| write!(f, ";{at}:{text}"))
            }
            Self::Scenario(text) => write!(f, "script:{text}"),
            Self::Url(url) => f.write_str(url),
            Self::Server(url) => write!(f, "server:{url}"),
            Self::File(name) => write!(f, "file:{name}"),
            Self::Capsule(text) => write!(f, "capsule:{text}"),
            Self::Page(origin) => write!(f, "page:{origin}"),
        }
    }
}

fn source_from_text(text: &str) -> Option<SourceLink> {
    if let Some(script) = text.strip_prefix("script:") {
        return Some(SourceLink::Scenario(script.into()));
    }
    if let Some(text) = text.strip_prefix("sim:") {
        let mut parts = text.split(';');
        let seed = parts.next()?.parse().ok()?;
        let step = |part: &str| {
            let (at, text) = part.split_once(':')?;
            Some((at.parse().ok()?, text.to_owned()))
        };
        let steps: Vec<_> = parts.filter_map(step).collect();
        return Some(if steps.is_empty() {
            SourceLink::Simulation(seed)
        } else {
            SourceLink::Played(seed, steps)
        });
    }
    if let Some(url) = text.strip_prefix("server:") {
        return Some(SourceLink::Server(url.into()));
    }
    if let Some(name) = text.strip_prefix("file:") {
        return Some(SourceLink::File(name.into()));
    }
    if let Some(capsule) = text.strip_prefix("capsule:") {
        return Some(SourceLink::Capsule(capsule.into()));
    }
    if let Some(origin) = text.strip_prefix("page:") {
        // These would offer the link to an opener of any origin, or of the dashboard's.
        return (!matches!(origin, "*" | "/")).then(|| SourceLink::Page(origin.into()));
    }
    (!text.is_empty()).then(|| SourceLink::Url(text.into()))
}

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~')
    .remove(b':')
    .remove(b'/')
    .remove(b',')
    .remove(b'@');

/// Percent-encodes characters with a meaning in URLs, and those that are not ASCII.
fn encoded(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).collect()
}

/// Reverses [`encoded`]. Malformed escapes stay as they are.
fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
