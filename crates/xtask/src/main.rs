//! The developers' commands.
//!
//! | command | what it does |
//! |---|---|
//! | `cargo xtask demo` | starts a server with its dashboard |
//! | `cargo xtask tracker` | starts the example application |
//! | `cargo xtask cluster` | starts a cluster whose processes the dashboard can make fail |
//! | `cargo xtask page` | builds the dashboard into the server |
//! | `cargo xtask lint` | checks the source |
//! | `cargo xtask test` | runs the tests; with `--slow` the slow ones, and with `--full` every check |
//! | `cargo xtask npm` | builds the npm package |
//! | `cargo xtask bench` | measures speed and size |
//! | `cargo xtask fuzz` | searches for inputs that break an invariant |
//! | `cargo xtask simulate` | searches for faults that break a promise |
//! | `cargo xtask api` | checks that everything that a release offered still exists |
//! | `cargo xtask last-release` | builds the last release, for tests that mix releases |
//!
//! Each command fetches the tools that it needs. `programs.rs` explains where they go.
//!
//! `test/step.rs` lists the steps of both `lint` and `test`. Of the project's own checks,
//! `test/tidy.rs` has the rules for files and crates, `test/layers.rs` and `test/package_layers.rs`
//! the direction of imports, and `test/manual.rs` checks the links and error codes in the docs.
//! The files in `api` list the arguments and routes that a release offers.
//!
//! `tool.rs` pins the versions of tools. `npm/platform.rs` builds the npm packages that contain the
//! program, `dashboard/bundle.rs` builds the dashboard, and `bench/visit.rs` measures pages in
//! Chromium.

mod api;
mod bench;
mod build;
mod chromium;
mod cluster;
mod component;
mod dashboard;
mod demo;
mod folder;
mod fuzz;
mod http;
mod last_release;
mod node;
mod npm;
mod packages;
mod page;
mod programs;
mod project;
mod python;
mod server;
mod shell;
mod simulate;
mod test;
mod tool;
mod tracker;

use std::process::ExitCode;

use clap::Parser;

/// Everview's commands for developers.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
enum Task {
    Demo(demo::DemoOptions),
    /// Build and start the example application, an issue tracker.
    Tracker,
    Cluster(cluster::ClusterOptions),
    Page(page::PageOptions),
    Lint(test::LintOptions),
    Test(test::TestOptions),
    Npm(npm::NpmOptions),
    Bench(bench::BenchOptions),
    Fuzz(fuzz::FuzzOptions),
    Simulate(simulate::SimulateOptions),
    Api(api::ApiOptions),
    /// Install trunk, wasm-bindgen and wasm-opt from package registries, for `trunk serve`.
    Tools,
    /// Build the npm package and the command of the last release, and print their paths.
    LastRelease,
}

fn main() -> ExitCode {
    let code = run(Task::parse());
    programs::remove_copies();
    code
}

fn run(task: Task) -> ExitCode {
    let done = match task {
        Task::Demo(options) => demo::run(&options),
        Task::Tracker => tracker::run(),
        Task::Cluster(options) => cluster::run(&options),
        Task::Page(options) => page::run(&options),
        Task::Lint(options) => return test::lint(&options),
        Task::Test(options) => return test::test(&options),
        Task::Npm(options) => npm::run(&options),
        Task::Bench(options) => bench::run(&options),
        Task::Fuzz(options) => fuzz::run(&options),
        Task::Simulate(options) => simulate::run(&options),
        Task::Api(options) => api::run(&options),
        Task::Tools => tool::require_for_trunk(),
        Task::LastRelease => last_release::run(),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
