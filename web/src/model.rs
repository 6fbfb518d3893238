//! The logic of the page, as functions and plain data.
//!
//! This folder only computes. It uses neither Leptos nor the browser, so it is tested natively,
//! without a browser. The store and the components pass it values, and draw or send the results.
//!
//! - `place` is the state that a link or capsule holds, and `route` its part that names a screen.
//! - `axis` maps positions of the log to the time bar, and `line` zooms and pans it. `tick`,
//!   `track` and `marker` place the things on it, and `playback` and `seek` pace the playhead.
//! - `chart`, `hour`, `map` and `board/layout` compute geometry.
//! - `column`, `date`, `figure`, `format` and `unit` format values.
//! - `health`, `nodes`, `real_incident` and `uptime` describe real nodes, and `incident` and
//!   `quorum` simulated ones. `release` describes dry runs and versions of the definitions.
//! - `view_text` finds and replaces one view in the definitions, and `view_edit` is the view that the
//!   builder edits.
//! - `form` turns the JSON Schema of a command into fields, and their texts into JSON.
//!   `conflict` reads the conflicts between real regions.

pub(crate) mod axis;
pub(crate) mod board;
pub(crate) mod breakpoint;
pub(crate) mod changes;
pub(crate) mod chart;
pub(crate) mod column;
pub(crate) mod conflict;
pub(crate) mod date;
pub(crate) mod difference;
pub(crate) mod fault;
pub(crate) mod figure;
pub(crate) mod files;
pub(crate) mod form;
pub(crate) mod format;
pub(crate) mod health;
pub(crate) mod hour;
pub(crate) mod incident;
pub(crate) mod inspected;
pub(crate) mod json_tree;
pub(crate) mod line;
pub(crate) mod map;
pub(crate) mod marker;
pub(crate) mod nodes;
pub(crate) mod place;
pub(crate) mod playback;
pub(crate) mod quorum;
pub(crate) mod real_incident;
pub(crate) mod regions;
pub(crate) mod release;
pub(crate) mod route;
pub(crate) mod scenario;
pub(crate) mod seek;
pub(crate) mod share;
pub(crate) mod sheet;
pub(crate) mod shortcut;
pub(crate) mod term;
pub(crate) mod tick;
pub(crate) mod tour;
pub(crate) mod track;
pub(crate) mod unit;
pub(crate) mod uptime;
pub(crate) mod view_edit;
pub(crate) mod view_text;
pub(crate) mod virtual_list;
pub(crate) mod why;
