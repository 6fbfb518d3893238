//! Tests that cross crates. The laws are tested in WebAssembly too.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

#[cfg(not(target_family = "wasm"))]
mod budget;
#[cfg(not(target_family = "wasm"))]
mod comparisons;
#[cfg(not(target_family = "wasm"))]
mod conformance;
#[cfg(not(target_family = "wasm"))]
mod docs;
#[cfg(not(target_family = "wasm"))]
mod fuzz;
mod laws;
#[cfg(not(target_family = "wasm"))]
mod letters;
#[cfg(not(target_family = "wasm"))]
mod many_types;
#[cfg(not(target_family = "wasm"))]
mod nested_rows;
#[cfg(not(target_family = "wasm"))]
mod nursery;
#[cfg(not(target_family = "wasm"))]
mod oracle;
#[cfg(not(target_family = "wasm"))]
mod postgres_forms;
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
#[cfg(not(target_family = "wasm"))]
mod trial;
#[cfg(not(target_family = "wasm"))]
mod unmatched;
#[cfg(not(target_family = "wasm"))]
mod untidy;
#[cfg(not(target_family = "wasm"))]
mod upcasters;
#[cfg(not(target_family = "wasm"))]
mod zones;

/// Returns how many of so many random cases to try: all if `EVERVIEW_FULL` is set, otherwise a sample.
/// WebAssembly repeats what has run natively, so its sample is smaller.
fn sample(count: u32) -> u32 {
    // WebAssembly has no variables, so there the compiler reads it.
    #[cfg(target_family = "wasm")]
    let (full, divisor) = (option_env!("EVERVIEW_FULL"), 8);
    #[cfg(not(target_family = "wasm"))]
    let (full, divisor) = (std::env::var_os("EVERVIEW_FULL"), 4);
    if full.is_some_and(|value| !value.is_empty()) { count } else { count / divisor }
}

/// Returns the settings for a property with so many cases.
fn cases(count: u32) -> proptest::test_runner::Config {
    proptest::test_runner::Config::with_cases(sample(count))
}
