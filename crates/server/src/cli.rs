//! The subcommands of `everview` and their exit codes.
//!
//! `main` parses the arguments with clap, runs one subcommand, and turns its error into a line on
//! standard error and an exit code. The node itself is in `everview-node`.
//!
//! - `serve` makes a `Server` from its options. With `main_with`, a program adds Rust code to it.
//! - `backup`, `verify`, `import`, `compact` and `erase` maintain a log.
//! - `jobs` lists the jobs of reactions that wait for an operator, and decides on them.
//! - `replay` and `capsule` fold files without a node, and `study` simulates clusters.
//!
//! # Settings become arguments
//!
//! `settings` turns environment variables and the settings file into arguments, which clap checks
//! like the command line. With clap's own support for variables, a switch that is `false` would
//! count as given, and a file would need a second set of checks. So a new option of `serve` has its
//! variable and its place in the file without more code.

mod backup;
mod budget;
mod capsule;
mod certificate;
mod compact;
mod dashboard;
mod drop_source;
mod erase;
mod import;
mod input;
mod jobs;
mod mapping;
mod output;
mod progress;
mod replay;
mod report;
mod retire;
mod running_node;
mod selection;
mod serve;
mod settings;
mod source;
mod store;
mod study;
mod verify;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
use everview_client::Server;
use everview_node::auth;
use everview_node::platform::logging::eprint_line;
/// The allocator of the command. That of glibc took a fifth of a request's time.
pub use mimalloc::MiMalloc as Allocator;

/// Read models that stay up.
#[derive(Debug, Parser)]
#[command(name = "everview", version = env!("VERSION_WITH_COMMIT"))]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a node: store events in a log, decide commands, and serve live views
    Serve(Box<serve::ServeOptions>),
    Key(auth::NewKey),
    Certificate(certificate::NewCertificate),
    LogKey(backup::NewLogKey),
    Erase(erase::EraseOptions),
    Jobs(jobs::JobsOptions),
    /// Copy the log of a node and its definitions to one file, also while the node runs
    Backup(backup::BackupOptions),
    /// Create a log from a backup
    Restore(backup::RestoreOptions),
    /// Add event files, a backup or the log of a node to a node or a store
    Import(Box<import::ImportOptions>),
    /// Write a new log without the old events that nothing needs, or with only some tenants
    Compact(Box<compact::CompactOptions>),
    /// Delete the events and secrets of a shared log that a compaction has replaced, but keep its fence
    Retire(Box<retire::RetireOptions>),
    /// Check a log or a backup to its end
    Verify(Box<verify::VerifyOptions>),
    /// Remove what nodes have made in the database of --source
    Source(drop_source::SourceOptions),
    /// Replay event files into views and write the views to standard output
    Replay(replay::ReplayOptions),
    /// Replay a capsule and check that its views are the same, or make one
    Capsule(capsule::CapsuleOptions),
    Dashboard(dashboard::DashboardOptions),
    /// Compare cluster designs over many simulated years of failures
    Study(study::StudyOptions),
}

/// Runs the command that the process was started with, and returns its exit code.
pub fn main() -> ExitCode {
    main_with(|server| server)
}

/// Does the same, and lets `extend` add Rust code to the node of `serve`, and to the views that `compact` compares.
pub fn main_with(extend: fn(Server) -> Server) -> ExitCode {
    let (Arguments { command }, settings) = match settings::read() {
        Ok(read) => read,
        Err(problem) => {
            eprint_line(&problem.to_string());
            return ExitCode::from(2);
        }
    };
    // Huge pages make a large replay quicker. But a small one would take 13 MB more, and a follower 24 KB
    // instead of 15.
    #[cfg(target_os = "linux")]
    if !matches!(&command, Command::Replay(options) if options.is_large()) {
        let _ = rustix::thread::disable_transparent_huge_pages(true);
        // To keep huge pages whole, the allocator would return memory only in blocks of 2 MiB that are entirely free.
        mimalloc::option_set_enabled(mimalloc::sys::mi_option_allow_thp, false);
    }
    let result = match command {
        Command::Serve(options) => return serve::run(*options, &settings, extend),
        Command::Key(options) => match options.run() {
            Ok(key) => {
                println!("{key}");
                Ok(())
            }
            Err(error) => Err((format!("{}: {error}", options.access.display()), 1)),
        },
        Command::Certificate(options) => match options.run() {
            Ok(file) => {
                eprint_line(&format!("everview: the private key is in {}", file.display()));
                Ok(())
            }
            Err(error) => Err((error.to_string(), 1)),
        },
        Command::LogKey(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Erase(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Jobs(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Backup(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Restore(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Import(options) => match options.run() {
            Ok(replay::ReplayOutcome::Clean) => Ok(()),
            Ok(replay::ReplayOutcome::SomeRefused) => return ExitCode::from(4),
            Err(error) => Err((error.to_string(), error.exit_code())),
        },
        Command::Compact(options) => return options.run(extend),
        Command::Retire(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Source(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Verify(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Replay(options) => match replay::run(&options) {
            Ok(replay::ReplayOutcome::Clean) => Ok(()),
            Ok(replay::ReplayOutcome::SomeRefused) => return ExitCode::from(4),
            Err(error) => Err((error.to_string(), error.exit_code())),
        },
        Command::Capsule(options) => match capsule::run(options) {
            Ok(replay::ReplayOutcome::Clean) => Ok(()),
            Ok(replay::ReplayOutcome::SomeRefused) => return ExitCode::from(4),
            Err(error) => Err((error.to_string(), error.exit_code())),
        },
        Command::Dashboard(options) => options.run().map_err(|error| (error.to_string(), 1)),
        Command::Study(options) => {
            study::run(&options).map_err(|error| (error.to_string(), error.exit_code()))
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err((error, code)) => {
            eprint_line(&format!("everview: {error}"));
            ExitCode::from(code)
        }
    }
}
