//! A lending library that uses the crate `everview` from outside. The same rules are written with
//! other crates beside it, and the examples of both READMEs run here.
#![cfg_attr(doctest, doc = include_str!("../../../README.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/everview/README.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/aggregate.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/driver/docs/backend.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/command.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/context.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/decimal.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/domain.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/client/docs/error.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/client/docs/everview.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/client/docs/follower.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/derive/docs/message.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/new-event.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/position.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/derive/docs/rejection.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/client/docs/result.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/selection.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/client/docs/server.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/table-rows.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/core/docs/table-view.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/sync/docs/toml.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/derive/docs/view-row.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/start/rust-in-a-page.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/commands.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/projectors.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/testing.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/client.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/server.md"))]
#![cfg_attr(doctest, doc = include_str!("../../fixtures/released/26a20ce8/programs-rust.md"))]

// As a dependency of the tests alone, it would give a plain build other features, and so a second compilation.
use everview as _;

#[cfg(test)]
mod bank;
#[cfg(test)]
mod comparison;
#[cfg(test)]
mod courses;
#[cfg(test)]
mod domains;
#[cfg(test)]
mod embedding;
#[cfg(test)]
mod faults;
#[cfg(test)]
mod following;
#[cfg(test)]
mod guides;
#[cfg(test)]
mod hosts;
#[cfg(test)]
mod library;
#[cfg(test)]
mod messages;
#[cfg(test)]
mod permissions;
#[cfg(test)]
mod portable;
#[cfg(test)]
mod rejections;
#[cfg(test)]
mod round_trip;
#[cfg(test)]
mod schemas;
#[cfg(test)]
mod tables;
#[cfg(test)]
mod with_cqrs_es;
#[cfg(test)]
#[expect(clippy::manual_swap, reason = "its derive writes one")]
mod with_disintegrate;
#[cfg(test)]
mod with_eventually;
#[cfg(test)]
mod with_everview;

/// Returns an `Everview` without a node, and one with a node.
#[cfg(test)]
fn all_hosts() -> [everview::Everview; 2] {
    [everview::Everview::in_memory(), with_node()]
}

#[cfg(test)]
fn with_node() -> everview::Everview {
    everview::Everview::with_log(everview::log::MemoryLog::default()).unwrap()
}
