//! `everview serve`: runs a node with a log on disk.

mod signals;

use std::io::Write as _;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use std::{fs, io, process, thread};

use everview_client::Server;
use everview_node::cluster::SharedLog;
use everview_node::platform::logging;
use everview_node::platform::logging::stderr::{LineFormat, LineLevel, StderrLogger};
use everview_node::platform::logging::{eprint_line, printable};
use everview_node::platform::traces::TraceExport;
use everview_node::rules::development;
use everview_node::server::{CheckResult, ServeError};
use everview_node::services::example::ExamplePast;
use everview_node::services::region::Region;
use everview_node::services::sources::Source;
use everview_sync::definitions::span;

use super::budget::BudgetOption;
use super::compact::ScheduleOptions;
use super::settings::{self, ServeSettings};
use super::{Arguments, Command};
use signals::Signals;

/// The options of `everview serve`.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of the command line")]
pub(crate) struct ServeOptions {
    /// The folder of the log; it is created if it does not exist
    ///
    /// A server starts from the latest snapshot of its views, which it writes about every 100,000 events or 32 MiB, and
    /// less often for large views. Older snapshots take at most 128 bytes per event in the log.
    ///
    /// Unless it is one of two regions, the server replays the whole log only if you changed the table views in
    /// `--views`, it missed an erasure, or an update changed how table views are computed. With views or upcasters in
    /// Rust, every update counts. If your Rust views depend on settings, delete `views.snapshots` from the data folder
    /// when those change.
    ///
    /// A start also checks the latest events: at least 4,096 or 16 MiB, and up to about 50 MB or, in a long log, 60 MB
    /// for each million events.
    ///
    /// On Unix, a start restricts world-readable files in the folder, but leaves access that was granted only to a
    /// group.
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,

    /// The address to listen on; port 0 chooses a free port
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:4300")]
    listen: SocketAddr,

    /// The definitions of the views, TOML or JSON; they replace the last ones if the file has changed
    #[arg(long, value_name = "DEFS")]
    views: Option<PathBuf>,

    /// The module of an application, as `npx everview build` writes it; each change is taken
    #[arg(long, value_name = "MODULE", conflicts_with_all = ["views", "example"])]
    app: Option<PathBuf>,

    /// Take each change of the module, which the node also does without this
    #[arg(long, requires = "app")]
    watch: bool,

    #[command(flatten)]
    budget: BudgetOption,

    /// The memory of the node, in MiB, of which the views may take up to half; by default that of the
    /// container or machine
    ///
    /// With full views, the largest requests can exceed a `--memory` below 640 MiB: with `--memory 384`, twelve at once
    /// peaked at 497 MiB. With glibc, also set `MALLOC_MMAP_THRESHOLD_=1048576`, which returns large buffers to the
    /// system.
    ///
    /// The window and the blocks each take at most 1/32 of `--memory`. New clients cost more after an erasure,
    /// compaction, failover or restart, which clear the cached blocks. Batches slow down in logs far beyond 10 million
    /// events.
    ///
    /// Reads by users and limited keys cannot make a view fail for others. If a view was too large at a past position,
    /// only that request fails.
    ///
    /// A request needs about 8 bytes for each byte of its body and 800 for each event, and half as much again if a
    /// limited key appends them. Each value in a command adds 40, each object, array or listed stream 150, and each
    /// punctuation mark in definitions 700.
    ///
    /// Events and query results above 1 MiB wait for memory from a pool of at least 96 MiB. A result needs the size of
    /// its strings, about 50 bytes per cell, and up to 32 MiB for encoding. If that exceeds the request maximum minus
    /// 96 MiB, it gets 400 `rows-too-large`. Rows sent by `/changes` or to the dashboard are not counted, so use a
    /// small `limit` there if rows are very large.
    ///
    /// On Linux, the default is the machine's memory, or the cgroup's `memory.max` or `memory.high`. Other systems have
    /// no default limit.
    ///
    /// Servers that hold all events spill events to disk, but their memory still grows with the number of streams and
    /// strings, and they never collect garbage in their views. With two regions, they write no snapshots either. An
    /// embedded `Everview` without a data folder holds all events in memory.
    ///
    /// The views' memory is an estimate. It includes permissions, pending jobs of reactions and quarantined events (8
    /// bytes each, plus about 500 per affected key). It excludes view indexes, live queries, responses such as
    /// `GET /snapshot`, and the log's caches.
    ///
    /// Requests with a body share the reserve, and wait without a timeout when it is used up. One that needs over half
    /// of it blocks other large requests, but no small ones.
    ///
    /// Rebuilding views or reading a position before the window needs a second engine.
    ///
    /// `at` and `Everview::seek` start from the nearest snapshot, and keep their engine for a minute.
    ///
    /// New or changed table views and upcasters replay the whole log. Derived views need no replay.
    ///
    /// `Everview::ask`, `why` and `project` replay the whole log, and hold all events until a minute after the last
    /// call. Events beyond an eighth of the server's memory spill to disk.
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(64..))]
    memory: Option<u32>,

    /// Refuse events that are dated more than this after the node's clock, such as "2 days"; by default
    /// an hour if a view retains rows by time
    #[arg(long, value_name = "SPAN", value_parser = span::parse)]
    max_ahead: Option<Duration>,

    /// After SIGTERM, fail /readyz and /trafficz for so long, and go on serving meanwhile
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(..=3_600))]
    drain: Option<u64>,

    /// Fill the log with orders of a made-up shop, at this many commands a second. Without a rate, a new node begins with a week of orders and goes on at their pace; any other takes 5
    ///
    /// That pace is at most one command every two seconds. A log with other events, or a server with reactions, `--log`
    /// or `--region`, gets 5 commands per second and no past orders.
    #[arg(long, value_name = "RATE", num_args = 0..=1, value_parser = rate)]
    #[expect(
        clippy::option_option,
        reason = "clap's type for an option whose value may be left out"
    )]
    example: Option<Option<f64>>,

    /// Begin the made-up shop so many days ago; it then reaches its rate only at the busiest hours. 0 writes no past orders
    ///
    /// The shop then also fills in the server's downtime, and is quieter at night and at weekends (UTC).
    #[arg(long, value_name = "DAYS", requires = "example", value_parser = clap::value_parser!(u16).range(0..=366))]
    example_days: Option<u16>,

    /// Serve the built page in this folder at /; the dashboard and the routes are then at /everview/
    ///
    /// The first rule that fits a request applies.
    ///
    /// (1) `/everview`, `/healthz`, `/readyz`, `/trafficz` and `/metrics` belong to the server.
    ///
    /// (2) An exact route of the API, such as `/events`, gets the API, unless a browser navigates there. So put no
    /// image or script at a path such as `/views/sea.jpg`.
    ///
    /// (3) A file is served, and so is a folder's `index.html`, after a redirect to its slash. No part of the path may
    /// begin with a dot, except `.well-known`.
    ///
    /// (4) `/about` gets `about.html`, if there is one.
    ///
    /// (5) A missing file with an extension gets 404, unless a browser navigates there.
    ///
    /// (6) Any other path gets `index.html`.
    ///
    /// Each file has an `ETag` of its content. Text and WebAssembly of up to 8 MiB are compressed with gzip. A `.br` or
    /// `.gz` file beside the original is preferred, so replace both together.
    ///
    /// Browsers cache the files that Vite, SvelteKit, Next.js or Trunk name by their content for a year, and revalidate
    /// all others. Without Vite's manifest, this holds only for scripts, styles and WebAssembly.
    #[arg(long = "static", value_name = "DIR")]
    site: Option<PathBuf>,

    #[arg(long = "allow-origin", value_name = "ORIGIN")]
    #[arg(
        help = "Allow pages of this origin, such as https://shop.example, without * or a path; may be repeated"
    )]
    origins: Vec<String>,

    /// Accept requests for this host name beside localhost and IP addresses, as behind a proxy; may be repeated
    #[arg(long = "allow-host", value_name = "NAME")]
    hosts: Vec<String>,

    /// Allow reactions to post to this host, such as localhost:9000; may be repeated
    #[arg(long = "allow-webhook", value_name = "HOST")]
    webhooks: Vec<String>,

    /// Sign posts with this secret, or with several after commas, instead of the one in the log
    #[arg(long, value_name = "SECRET", value_delimiter = ',')]
    #[arg(env = "EVERVIEW_WEBHOOK_SECRET", hide_env_values = true)]
    webhook_secret: Vec<String>,

    /// The secrets that reactions name in URLs and headers, each with its hosts; a TOML file
    ///
    /// Plain `http` is allowed only for loopback, or for a host listed with its port. Definitions that use a missing
    /// secret, or would send one elsewhere, are rejected.
    ///
    /// A secret needs at least 8 characters. It is inserted unescaped, so it can be a whole URL. If a response repeats
    /// it, or a long token within it, failure reasons and commands show `[secret]` instead.
    #[arg(long, value_name = "FILE")]
    reaction_secrets: Option<PathBuf>,

    /// How long a post waits for its response; without it, "15 seconds"
    #[arg(long, value_name = "SPAN", value_parser = span::parse)]
    webhook_timeout: Option<Duration>,

    /// After this many failures, the work of a reaction waits for an operator; without it, 20
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    reaction_attempts: Option<u32>,

    /// Encrypt connections with TLS 1.3; a certificate and its private key, in PEM
    #[arg(long, num_args = 2, value_names = ["CERTIFICATE", "KEY"])]
    tls: Option<Vec<PathBuf>>,

    /// Accept only clients with a certificate that is in this PEM file, or signed by one in it
    #[arg(long, value_name = "FILE", requires = "tls")]
    tls_clients: Option<PathBuf>,

    /// Accept only the requests that this file allows; `everview key` writes one
    ///
    /// A token without `kid` is checked against at most 32 keys.
    ///
    /// A token with an unknown key waits for a new fetch, up to 5 s longer after three in a row. Once a fetch shows
    /// that a key was withdrawn, its connections end within 2 s.
    ///
    /// A shared secret is never fetched from a URL. Keys for encryption or other algorithms are ignored.
    ///
    /// In a claim, a string counts as a list of one, `null` as an empty list, and a number as a string. `scope`,
    /// `scopes` and `scp` are split at spaces. Times may have fractions of a second.
    ///
    /// Roles can be the keys of an object, as in Zitadel, if their value is `true` or a non-empty object.
    ///
    /// A claim of an address that names users or groups counts only if it is marked as verified. For one such as
    /// `work_email`, the flag is `work_email_verified` or `work_emailVerified`; `email_verified` counts too, unless
    /// `email` has another address.
    ///
    /// A shared secret needs 32 bytes for HS256, 48 for HS384 and 64 for HS512.
    ///
    /// If the issuer is unreachable, the server still starts, and retries every 5 s. Cached keys stay valid until the
    /// server stops, and tokens with other keys get 503 `issuer-unreachable`.
    ///
    /// The dashboard's cookie is `Secure` with `--tls`, or if `Origin`, `X-Forwarded-Proto` or `Forwarded` says
    /// `https`. Behind a proxy, it is restricted to the server's path, but there and with `--static`, every page of the
    /// origin can use it. Logging out (`DELETE /login`) deletes the cookie and the cached events, and every tab asks
    /// for a login again. The key stays valid. A tab does the same once its key is revoked or its token has expired.
    ///
    /// The URL of an issuer's keys needs `https`, except on the server's own machine. Each fetch is limited to 5 s and
    /// 1 MiB, and follows no redirects.
    #[arg(long, value_name = "FILE")]
    access: Option<PathBuf>,

    /// Encrypt the log with the keys in this file; `everview log-key` makes them
    ///
    /// The log records each erasure, so an older secrets file cannot undo it. A restore preserves all erasures in the
    /// backup and in the log that it replaces, but needs `--log-keys` for those of an earlier release. A backup and a
    /// secrets file that both predate an erasure still reveal the subject.
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    /// Keep the secrets of subjects in this file, instead of beside the keys
    ///
    /// Only one data folder, the owner, may destroy a log's secrets. If the owner is gone, as after you move a folder
    /// or lose a log, the next copy that starts or erases takes its place. To replace an owner that still exists, stop
    /// its server and rename its `log` folder.
    ///
    /// A copy wrongly takes a stopped owner for gone if it cannot see the owner's folder, as from another container, or
    /// if only an earlier release has used that folder.
    #[arg(long, value_name = "FILE", requires = "log_keys", conflicts_with = "log")]
    log_subjects: Option<PathBuf>,

    /// Listen beyond this machine without --tls or --access, as behind a proxy that has both
    #[arg(long)]
    unguarded: bool,

    /// The form of the lines on standard error
    ///
    /// With `--log-format json`, each line is an object with `timestamp`, `level`, `message` and further fields, and
    /// scripts wait for the message "the node has started". Invalid options are still reported as text.
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = LineFormat::Text)]
    log_format: LineFormat,

    /// The least important lines that are written; `debug` has one for each request
    ///
    /// Repeated log lines are throttled to one every 15 s, after a burst of 10, or 3 for each status and code of failed
    /// requests. `left_out` counts the skipped lines. `debug` lines are not throttled, and an app's `console` has its
    /// own limit.
    ///
    /// If nothing reads the output, 4,096 lines are buffered, and further ones only counted.
    ///
    /// Metrics and logs are not exported over OTLP, and unlisted `OTEL_` variables have no effect.
    ///
    /// `error` reports a server that is not ready, a store that is unreachable, full or missing events, damage, and a
    /// PostgreSQL source that has stopped or lost its slot. `warn` adds failovers, nodes that are down or have
    /// differing views, rejected, failed or slow requests, quarantined events, notices and unusable files. `info` adds
    /// the start and the stop, new leaders and definitions, reloaded files, recoveries and the `console` of deciders.
    /// `debug` adds every request, including version conflicts, rejected commands and missing files.
    ///
    /// A request is slow if its response takes a second to begin, including the time to receive its body and wait for
    /// `?after=`.
    #[arg(long, value_name = "LEVEL", value_enum, default_value_t = LineLevel::Info)]
    log_level: LineLevel,

    /// Test the settings, keys, certificates, the store and the source, change nothing, and exit
    ///
    /// A `note` marks a missing guarantee or something that was not tested. Any `failed` line makes the exit code 1.
    #[arg(long)]
    check: bool,

    /// For `npx everview dev`: log why commands are not accepted, set the clock to each line of standard input, and end with that
    #[arg(long, hide = true)]
    dev: bool,

    /// For `npx everview dev`: a file with an admin's API key, which the access file need not list
    #[arg(long, hide = true, requires = "dev", value_name = "FILE")]
    dev_key: Option<PathBuf>,

    #[command(flatten)]
    shared: Option<SharedLog>,

    #[command(flatten)]
    region: Option<Region>,

    #[command(flatten)]
    source: Option<Source>,

    #[command(flatten)]
    compaction: ScheduleOptions,
}

/// A rate of commands that is no number or out of range.
#[derive(Debug, thiserror::Error)]
#[error("expected commands a second, from 0.01 to 10000")]
struct InvalidRate;

fn rate(text: &str) -> Result<f64, InvalidRate> {
    let rate = text.parse().ok().filter(|rate| (0.01..=10_000.0).contains(rate));
    rate.ok_or(InvalidRate)
}

/// Runs a node until the process receives Ctrl+C or SIGTERM, or checks its settings.
pub(super) fn run(
    options: ServeOptions,
    settings: &ServeSettings,
    extend: fn(Server) -> Server,
) -> ExitCode {
    let format = options.log_format;
    let Ok(lines) = StderrLogger::install(format, options.log_level) else {
        eprint_line("everview: the system refuses a thread");
        return ExitCode::FAILURE;
    };
    for name in settings::unknown_variables() {
        logging::warn!("the variable {name} is ignored: `everview serve --help` names them all");
    }
    if options.check {
        return check(extend(server(options, settings)), settings);
    }
    let Err(error) = serve(options, settings, &lines, extend) else { return ExitCode::SUCCESS };
    if format == LineFormat::Json {
        logging::error!("{error}");
    }
    lines.write_plain(&format!("everview: {error}"));
    ExitCode::FAILURE
}

fn serve(
    options: ServeOptions,
    settings: &ServeSettings,
    lines: &StderrLogger,
    extend: fn(Server) -> Server,
) -> Result<(), ServeError> {
    let signals = Signals::new().map_err(ServeError::System)?;
    if options.dev {
        let admin_key = options.dev_key.as_ref().map(fs::read_to_string).transpose();
        development::turn_on(admin_key.map_err(ServeError::System)?);
        exit_with_input().map_err(ServeError::System)?;
    }
    let scheme = if options.tls.is_some() { "https" } else { "http" };
    let kept = if options.shared.is_some() { "copy of the shared log" } else { "log" };
    let folder = options.data.clone().unwrap_or_else(usual_folder).display().to_string();
    logging::info!(version = env!("CARGO_PKG_VERSION"), data = folder, "the node starts");
    let _traces = TraceExport::start().map_err(ServeError::System)?;
    let running = extend(server(options, settings)).start()?;
    let begin = || {
        let address = running.address();
        let pulse = running.node_heartbeat();
        let events = pulse.head.get();
        let epoch = pulse.epoch.get();
        logging::info!(%address, scheme, events, epoch, "the node has started");
        lines.write_plain(&format!("everview: {scheme}://{address} ({kept} in {folder})"));
    };
    let waited = signals.wait(begin, || {
        logging::info!("the node reads its files again");
        running.reload();
        reload_settings(settings, lines);
    });
    logging::info!("the node stops");
    running.stop();
    logging::info!("the node has stopped");
    waited.map_err(ServeError::System)
}

/// Ends the process when standard input closes, which happens even if its parent is killed. The log
/// loses nothing, as in a crash.
fn exit_with_input() -> io::Result<()> {
    let waiting = thread::Builder::new().name("input".into()).spawn(|| {
        // An input that cannot be read has ended too.
        for line in io::stdin().lines().map_while(Result::ok) {
            match line.parse() {
                Ok(time) => {
                    everview_node::platform::clock::stop_at(time);
                    logging::unpaced!(INFO, "the clock is set");
                }
                Err(error) => logging::warn!("the clock is not set: {error}"),
            }
        }
        process::exit(0);
    });
    waiting.map(drop)
}

/// Takes the level of the lines from the settings as they are now, and reports other changes.
fn reload_settings(first: &ServeSettings, lines: &StderrLogger) {
    let (Arguments { command }, now) = match settings::read() {
        Ok(read) => read,
        Err(problem) => return logging::warn!("the settings stay as they are: {problem}"),
    };
    if let Command::Serve(options) = command {
        lines.set_level(options.log_level);
    }
    let mut changed = first.differences(&now);
    changed.retain(|name| *name != "log-level");
    if !changed.is_empty() {
        logging::warn!("these options have changed, and need a restart: {}", changed.join(", "));
    }
}

/// Prints a line for each test. Fails if the node would not start, or could not work.
fn check(server: Server, settings: &ServeSettings) -> ExitCode {
    let set = |(name, source)| CheckResult::Passed(format!("--{name} is set by {source}"));
    let mut findings: Vec<_> = settings.sources().map(set).collect();
    findings.extend(server.into_settings().check());
    findings.extend(match TraceExport::start() {
        Ok(None) => None,
        Ok(Some(_)) => Some(CheckResult::Note("the collector of traces was not asked".into())),
        Err(error) => Some(CheckResult::Failed(error.to_string())),
    });
    let mut code = ExitCode::SUCCESS;
    for finding in findings {
        let (kind, text) = match finding {
            CheckResult::Passed(text) => ("ok", text),
            CheckResult::Note(text) => ("note", text),
            CheckResult::Proposed(line) => ("", line),
            CheckResult::Failed(text) => {
                code = ExitCode::FAILURE;
                ("failed", text)
            }
        };
        // The code counts, also if standard output is closed.
        let _ = writeln!(io::stdout(), "{kind:<6}  {}", printable(&text));
    }
    code
}

fn server(options: ServeOptions, settings: &ServeSettings) -> Server {
    let mut server = Server::new(options.data.unwrap_or_else(usual_folder)).listen(options.listen);
    if let Some(views) = options.views {
        server = server.definitions(views);
    }
    server = options.app.into_iter().fold(server, Server::app);
    server = options.budget.bytes().into_iter().fold(server, Server::view_budget);
    server = options.memory.map(|it| u64::from(it) << 20).into_iter().fold(server, Server::memory);
    server = options.max_ahead.into_iter().fold(server, Server::max_ahead);
    server = options.drain.map(Duration::from_secs).into_iter().fold(server, Server::drain);
    server = options.site.into_iter().fold(server, Server::static_files);
    server = server.settings_files(settings.files.clone());
    server = options.origins.into_iter().fold(server, Server::allow_origin);
    server = options.hosts.into_iter().fold(server, Server::allow_host);
    server = options.webhooks.into_iter().fold(server, Server::allow_webhook);
    server = options.webhook_secret.into_iter().fold(server, Server::webhook_secret);
    server = options.reaction_secrets.into_iter().fold(server, Server::reaction_secrets);
    server = options.webhook_timeout.into_iter().fold(server, Server::webhook_timeout);
    server = options.reaction_attempts.into_iter().fold(server, Server::reaction_attempts);
    if let Some([certificate, key]) = options.tls.as_deref() {
        server = match options.tls_clients {
            Some(clients) => server.mutual_tls(certificate, key, clients),
            None => server.tls(certificate, key),
        };
    }
    if let Some(access) = options.access {
        server = server.access(access);
    }
    if let Some(keys) = options.log_keys {
        server = server.log_keys(keys);
    }
    server = options.log_subjects.into_iter().fold(server, Server::log_subjects);
    server = options.shared.into_iter().fold(server, Server::shared_log);
    server = options.region.into_iter().fold(server, Server::region);
    server = options.source.into_iter().fold(server, Server::source);
    server = options.compaction.schedule().into_iter().fold(server, Server::compaction);
    if options.unguarded {
        server = server.unguarded();
    }
    let Some(rate) = options.example else { return server };
    let past = match options.example_days {
        // Scripts name a low rate to get the shop's commands with a log that is nearly empty.
        None if rate.is_none() => ExamplePast::WeekIfNew,
        None | Some(0) => ExamplePast::None,
        Some(days) => ExamplePast::Days(days),
    };
    server.example_shop(rate.unwrap_or(5.0)).example_past(past)
}

/// Returns the folder that is used without `--data`.
pub(crate) fn usual_folder() -> PathBuf {
    dirs::data_local_dir().unwrap_or_else(|| PathBuf::from(".")).join("everview")
}
