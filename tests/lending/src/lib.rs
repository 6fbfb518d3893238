//! A lending library that uses the crate `everview` from outside. The same rules are written with
//! other crates beside it, and the examples of both READMEs run here.
#![cfg_attr(doctest, doc = include_str!("../../../README.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../crates/everview/README.md"))]
#![cfg_attr(doctest, doc = include_str!("../../../docs/following-in-rust.md"))]

#[cfg(test)]
mod comparison;
#[cfg(test)]
mod following;
#[cfg(test)]
mod library;
#[cfg(test)]
mod messages;
#[cfg(test)]
mod portable;
#[cfg(test)]
mod with_cqrs_es;
#[cfg(test)]
mod with_disintegrate;
#[cfg(test)]
mod with_eventually;
#[cfg(test)]
mod with_everview;
