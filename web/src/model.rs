//! The logic of the page, without side effects and tested without a browser.

pub(crate) mod address;
pub(crate) mod axis;
pub(crate) mod breakpoint;
pub(crate) mod chart;
pub(crate) mod date;
pub(crate) mod fault;
pub(crate) mod figure;
pub(crate) mod form;
pub(crate) mod format;
pub(crate) mod incident;
pub(crate) mod key;
pub(crate) mod line;
pub(crate) mod map;
pub(crate) mod marker;
pub(crate) mod playback;
pub(crate) mod query;
pub(crate) mod quorum;
pub(crate) mod regions;
pub(crate) mod scenario;
pub(crate) mod seek;
pub(crate) mod share;
pub(crate) mod sheet;
pub(crate) mod term;
pub(crate) mod tick;
pub(crate) mod tour;
pub(crate) mod track;
pub(crate) mod tree;
pub(crate) mod window;
pub(crate) mod word;

/// The key of the missing row that stands for all rows of a view that has failed.
pub(crate) const ALL_ROWS: &str = "\0";
