//! The Leptos components from which the frame and the pages are built.
//!
//! Most of them get signals and call callbacks, and know nothing of the source of their data. A
//! few, such as the header, the search and the explanation of a value, read the `Store` themselves.
//! Computations that need no browser, such as the layout of a chart, are in `model`.

pub(crate) mod badge;
pub(crate) mod chart;
pub(crate) mod command_form;
pub(crate) mod crash;
pub(crate) mod dialog;
pub(crate) mod drawer;
pub(crate) mod editor;
pub(crate) mod encoding;
pub(crate) mod find;
pub(crate) mod grid;
pub(crate) mod header;
pub(crate) mod health;
pub(crate) mod help;
pub(crate) mod history;
pub(crate) mod icon;
pub(crate) mod json_tree;
pub(crate) mod lane;
pub(crate) mod list_line;
pub(crate) mod mapping;
pub(crate) mod minimap;
pub(crate) mod notice;
pub(crate) mod noticed;
pub(crate) mod opener;
pub(crate) mod page_commands;
pub(crate) mod page_status;
pub(crate) mod press_guard;
pub(crate) mod progress;
pub(crate) mod scale;
pub(crate) mod sentence;
pub(crate) mod ticks;
pub(crate) mod time_bar;
pub(crate) mod track;
pub(crate) mod what_if;
pub(crate) mod why;
pub(crate) mod workspaces;
