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
    ///
    /// An unknown name in the file of --config is an error with exit code 2, whereas an unknown `EVERVIEW_` variable
    /// only causes a warning. A value may be empty only in the variable for a list or a switch.
    ///
    /// Other commands read some settings from the same places.
    ///
    /// `backup` reads `--data`, and `restore`, `import` and `verify` also read `--log-keys` and `--log-subjects`.
    /// `verify FILE` reads only these two, and `import --node` reads nothing.
    ///
    /// In a cluster, `import` and `verify` read `--log`, with its certificates and credentials, instead of `--data`. So
    /// do `compact` and `retire`, along with `--log-keys` and, for `compact`, `--log-subjects`.
    ///
    /// `source drop` reads `--source`, `--source-name` and `--unguarded`.
    ///
    /// On Windows, Ctrl+C, Ctrl+Break, closing the console or a shutdown stops the server, and there is no reload
    /// signal. It has no metrics for disk space or process memory. The empty `.lock` files beside the subject secrets
    /// need no backup. `restore --replace` fails while another program has a file of the old log open.
    ///
    /// Traces take these variables of OpenTelemetry, each after `OTEL_`. `SDK_DISABLED=true` or `TRACES_EXPORTER=none`
    /// disables them, and `TRACES_EXPORTER=otlp` enables them, to localhost by default. `EXPORTER_OTLP_PROTOCOL` is
    /// `http/protobuf` (the default), `http/json` or `grpc`, and `EXPORTER_OTLP_COMPRESSION` is `gzip` or `none`.
    /// `EXPORTER_OTLP_ENDPOINT`, `_INSECURE`, `_HEADERS` and `_TIMEOUT` are standard. `EXPORTER_OTLP_CERTIFICATE`,
    /// `_CLIENT_CERTIFICATE` and `_CLIENT_KEY` are PEM files for HTTPS, and the system's roots are trusted by default.
    /// `EXPORTER_OTLP_TRACES_…` overrides the matching `EXPORTER_OTLP_…`.
    ///
    /// `SERVICE_NAME` (by default `everview`), `RESOURCE_ATTRIBUTES`, `TRACES_SAMPLER`, `TRACES_SAMPLER_ARG`, `BSP_…`
    /// and `SPAN_…_COUNT_LIMIT` are standard too, except for remote samplers. `PROPAGATORS` supports only
    /// `tracecontext`, and a list without it disables `traceparent`. Unsupported values are ignored with a warning.
    Serve(Box<serve::ServeOptions>),
    Key(auth::NewKey),
    Certificate(certificate::NewCertificate),
    LogKey(backup::NewLogKey),
    Erase(erase::EraseOptions),
    Jobs(jobs::JobsOptions),
    /// Copy the log of a node and its definitions to one file, also while the node runs
    Backup(backup::BackupOptions),
    /// Create a log from a backup
    ///
    /// The log stores no history of definitions above 1 MiB. If `--until` needs such a version, it warns and uses the
    /// latest.
    ///
    /// `--until` cannot restore boards from before an import into a cluster's store.
    ///
    /// The open jobs of reactions wait for an operator, and keep their ids and due times. A webhook that was due before
    /// the restore counts as sent, and is listed with `unconfirmed_since`. Its `idempotency_window` begins at its due
    /// time, but not before the backup's last record of any reaction's work. Beyond that window, a retry of many jobs
    /// makes it `expired` instead of sending it. If the receiver has acted on none, run
    /// `everview jobs retry --undelivered`.
    ///
    /// If the receiver refuses an unconfirmed job with 400, 409 or 422, it may know the id with another body, so the
    /// job fails without `on_failure`.
    Restore(backup::RestoreOptions),
    /// Add event files, a backup or the log of a node to a node or a store
    ///
    /// With two regions, import with `--node`, into the region that runs the reactions. Other imports do not reach the
    /// other region.
    ///
    /// If a cluster's store loses a block of 2,048 subject secrets with its latest events, and then creates a new one
    /// in its place, you cannot recover that block's events.
    ///
    /// The import of a log stops at any damaged event that the target lacks, and cannot read a log that has lost its
    /// header, terms or last page. A damaged page can also hold receipts or metadata records (the server's own state)
    /// from after the backup. The import then copies everything else, and exits with code 1.
    Import(Box<import::ImportOptions>),
    /// Write a new log without the old events that nothing needs, or with only some tenants
    ///
    /// A server that starts in the old folder still takes writes, but warns of the new one. To go back to the old log
    /// for good, delete its file `successor`.
    ///
    /// A dry run writes the new log to `TMPDIR`.
    ///
    /// In a cluster, both logs use the same certificates and credentials. To keep passwords off the command line, put
    /// the URLs into `EVERVIEW_LOG` and `EVERVIEW_TO_LOG`.
    ///
    /// These events always stay: the audit, quarantined and erased events, and those that a reaction has yet to see or
    /// an open job needs. So do the definitions with their versions, boards, uptime and open jobs.
    ///
    /// Even after the cut, past rows of a view that is not keyed by `subject` may lack the effects of dropped streams.
    Compact(Box<compact::CompactOptions>),
    /// Delete the events and secrets of a shared log that a compaction has replaced, but keep its fence
    ///
    /// Without the fence, a node with the old URL would begin an empty log. It refuses a log that has entries and no
    /// fence. It needs more than a node's permissions: `TRUNCATE` on both tables, or the right to delete and create
    /// both streams.
    Retire(Box<retire::RetireOptions>),
    /// Check a log or a backup to its end
    ///
    /// Only `everview verify` checks the whole index and all receipts. Up to 16 MB, startup checks the receipts' page
    /// structure. Reading a stream detects a gap in the index, but not a missing last entry.
    Verify(Box<verify::VerifyOptions>),
    /// Remove what nodes have made in the database of --source
    ///
    /// It only prints the SQL for publications that another role owns, and for idle slots of this name in other
    /// databases, which may belong to another log.
    Source(drop_source::SourceOptions),
    /// Replay event files into views and write the views to standard output
    ///
    /// A date without a year is not a time.
    ///
    /// In a column that was inferred to be numeric, a later `1.10` equals `1.1`, with a notice. `replay` exits with
    /// code 4.
    ///
    /// `replay` computes the views on one core, and parses NDJSON on the others, or on as many as `--threads` says. One
    /// thread parses CSV and JSON arrays.
    ///
    /// It exits with code 2 if no record has a mapped field, a number such as 1.500 is ambiguous, the year of dates
    /// such as 05.02.26 may be first or last, or the rows depend on the order. It exits with code 4 if a record was
    /// rejected or an event quarantined, one of several files lacks a mapped field, a view reads a field that no event
    /// has although a similar one exists, or a view has a warning about its rows.
    ///
    /// The first object decides whether a file's objects are its records or wrap them, and a notice names the list. An
    /// object is a wrapper if the elements of its list have more of the mapped fields than it has. If it has a time of
    /// its own, as an order with line items does, the elements must also have the mapped time. An element of an array
    /// is never a wrapper. A later object without the list is rejected, unless it has the mapped fields. So is a second
    /// list that fits as well.
    ///
    /// The header is the first line of names that is as wide as the rows below it, among the first 30 lines. What
    /// stands above it, such as lines about an account, is left out with a notice. A table without a header is
    /// rejected: its first line has a time above times or a number above numbers. Years, and three or more rising
    /// integers, count as names. If two columns are named `distance`, the second one is `distance_2`. A row with only
    /// numbers, empty cells and a word such as `Total` is rejected.
    ///
    /// In CSV, spaces around a text are part of it, unless the header has a space after every separator. A quote inside
    /// an unquoted field is an ordinary character, and an unclosed quote invalidates only its own line.
    ///
    /// Events with the same time are sorted by `sequence`, which may count per `source` or per stream, and may go
    /// backwards. Without a `sequence`, ties keep their file order, reversed if the whole file is newest first.
    ///
    /// If the ID is from `--map id=…`, or the `source` is the name of the input, as in an export of CSV rows, a record
    /// with a repeated ID but different content is kept, under an ID such as `7~9ae16a3b2f90404f`. Records without IDs
    /// are duplicates only if you read the same file again with the same `source`.
    ///
    /// Files that have an `id` but no `source` may overlap, as two exports do: a record is dropped if an earlier file
    /// has one with the same ID and content. If the content differs, both are kept with their IDs, since each file may
    /// count from 1. `import` compares only the files of one run in this way.
    ///
    /// Formats are inferred from the start of a file. In JSON, a first time that is unambiguous decides alone, so a
    /// feed is not delayed. Otherwise the first 64 KiB decide, or up to 64 MiB while the dates are ambiguous.
    ///
    /// A record is rejected if its time has only the zone `CST`, which is also China's, outside the format of email. So
    /// is a Thai year such as 2569. Unless you pass `--time-format`, so are a mapped time after 2200 and a number that
    /// looks like a time of .NET, Windows or Chrome. Convert these first.
    ///
    /// Without --map, a field under any name is proposed as the type if its few values read like actions, such as
    /// `opened` and `login`, or if nearly all streams begin or end with the same one.
    ///
    /// In `--map time=Date+Time`, both must be top-level fields. The record gains a field `Date+Time` with the joined
    /// text. An empty date gives no time, and an empty clock gives midnight.
    ///
    /// Amounts such as `$12.75`, `12,75 €`, `(12.75)`, `12.75-`, `+12.75` and `−12.75` are numbers, unless their column
    /// begins with several currencies, or has another one than in an earlier file. It then stays text, as does a later
    /// amount in another currency.
    ///
    /// Columns remain strings if they contain identifiers such as `01000`, `+49…`, IP addresses, or both `1.1` and
    /// `1.10`. A column named like `version`, `code`, `id` or `phone` is numeric only if it holds plain integers.
    ///
    /// Beside `method`, `client` and `time`, the fields of an access log are `path`, `query`, `protocol`, `status`,
    /// `bytes`, `user`, `referer` and `user_agent`. A `-` becomes null. `host`, `ident`, `proxies` and `extra`, the
    /// rest of the line, are there only if the line has them. `proxies` has the addresses after the first in a list
    /// such as `X-Forwarded-For`. A request that is not HTTP has the method `-`. The escapes of Apache and nginx are
    /// decoded.
    ///
    /// A pattern in `--time-format` sets the order of day, month and year, and accepts any separators. A year of two
    /// digits is one from 1970 to 2069.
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
