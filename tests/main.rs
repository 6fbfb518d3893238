//! Tests that cross crates. The laws are tested in WebAssembly too.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

#[cfg(not(target_family = "wasm"))]
mod conformance;
#[cfg(not(target_family = "wasm"))]
mod docs;
#[cfg(not(target_family = "wasm"))]
mod fuzz;
mod laws;
#[cfg(not(target_family = "wasm"))]
mod oracle;
#[cfg(not(target_family = "wasm"))]
mod real_logs;
mod records;
#[cfg(not(target_family = "wasm"))]
mod released;
#[cfg(not(target_family = "wasm"))]
mod table_oracle;
#[cfg(not(target_family = "wasm"))]
mod table_views;
mod timeline;

/// Returns the settings for a property with so many cases. WebAssembly repeats what has run natively,
/// so it gets a sample unless `EVERVIEW_FULL` is set.
fn cases(count: u32) -> proptest::test_runner::Config {
    let is_full = option_env!("EVERVIEW_FULL").is_some_and(|value| !value.is_empty());
    let is_sample = cfg!(target_family = "wasm") && !is_full;
    proptest::test_runner::Config::with_cases(if is_sample { count / 8 } else { count })
}
