//! Tests that cross crates. All other tests are beside their code.
//!
//! Most modules of this program compare the engine with an independent result:
//!
//! - `laws` tests the replay law, also in WebAssembly, and `timeline` seeks, forks and late events.
//!   `conformance` checks that views are equal on every platform.
//! - `oracle` compares SQL with `SQLite`, and `nursery` has the 22 query shapes of TPC-H.
//!   `table_oracle` compares table views with an interpreter.
//! - `untidy` compares untidy records with recorded results. `unmatched` tests the notices of
//!   snapshots, slices and windows.
//! - `released` opens what earlier releases stored, and `upcasters` earlier snapshots. The npm
//!   package's `upcasters.test.mjs` compares upcasters with the same log in the latest version.
//!
//! Other folders here are suites of their own:
//!
//! - `cluster` starts real nodes and stores, and breaks them: killed processes, damaged folders,
//!   full disks, and bad networks (`faults.mjs`). It also tests the disks of earlier releases, the
//!   least permissions that the docs list (`rights.test.mjs`), the readiness of nodes that close
//!   all slices (`memory.test.mjs`), and nodes inside Rust programs (`mounted.test.mjs`).
//!   `together.mjs` runs all features in one application, with invariants; `CONTRIBUTING.md` says
//!   how to add to it.
//! - `e2e` runs the dashboard, the examples and the tutorial in a browser, also behind nginx on a
//!   slow connection. It compares the pages on failovers and uptime with what a client saw
//!   (`cluster/witness.mjs`).
//! - `lending` uses the Rust crate as a program would, with an embedded node and with followers.
//! - `fuzz` has the targets for hostile bytes. `component` tests the WebAssembly component,
//!   `windows` the command for Windows, and `small` the size of a module without SQL.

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
mod value_types;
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
