//! Properties that must hold for any bytes.
//!
//! Each module is a fuzz target: a function that panics if its property does not hold. libFuzzer
//! runs them for as long as you like (`cargo xtask fuzz`). An ordinary test runs them over the kept
//! inputs and some mutations.
#![allow(unreachable_pub, reason = "the test includes these files as modules of its own")]

pub mod capsule;
pub mod definitions;
pub mod expression;
pub mod records;
pub mod scanner;
mod scene;
pub mod select;
pub mod snapshot;
pub mod stored;
pub mod wire;

/// Panics if the property does not hold for the input.
pub type Check = fn(&[u8]);

/// The targets with their names. The folder of a target's kept inputs has the same name.
pub const TARGETS: &[(&str, Check)] = &[
    ("capsule", capsule::check),
    ("definitions", definitions::check),
    ("expression", expression::check),
    ("records", records::check),
    ("scanner", scanner::check),
    ("select", select::check),
    ("snapshot", snapshot::check),
    ("stored", stored::check),
    ("wire", wire::check),
];
