//! A lending library that uses the crate `everview` from outside. The same rules are written with
//! other crates beside it, and the examples of both READMEs run here.
#![cfg_attr(doctest, doc = include_str!("../../../README.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/everview/README.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/start/tutorial-rust.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/commands.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/projectors.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/testing.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/client.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/rust/server.md"))]

#[cfg(test)]
mod bank;
#[cfg(test)]
mod comparison;
#[cfg(test)]
mod courses;
#[cfg(test)]
mod embedding;
#[cfg(test)]
mod faults;
#[cfg(test)]
mod following;
#[cfg(test)]
mod library;
#[cfg(test)]
mod messages;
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
mod with_disintegrate;
#[cfg(test)]
mod with_eventually;
#[cfg(test)]
mod with_everview;
