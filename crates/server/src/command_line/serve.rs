//! `everview serve`: runs a node with a log on disk.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use everview_core::command::CommandBus;
use everview_core::orders::{self, Orders};
use everview_protocol::definitions::span;

use super::budget::BudgetOption;
use super::eprint_line;
use crate::cluster::SharedLog;
use crate::region::Region;
use crate::server::{ServeError, Server};
use crate::traces::Export;

/// The options of `everview serve`.
#[derive(Debug, clap::Args)]
pub(crate) struct ServeOptions {
    /// The folder of the log; it is created if it does not exist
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
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(64..))]
    memory: Option<u32>,

    /// Refuse events that are dated more than this after the node's clock, such as "1 hour"
    #[arg(long, value_name = "SPAN", value_parser = span::parse)]
    max_ahead: Option<Duration>,

    /// Fill the log with orders of a made-up shop, at this many commands a second
    #[arg(long, value_name = "RATE", num_args = 0..=1, default_missing_value = "5", value_parser = rate)]
    example: Option<f64>,

    /// Begin the made-up shop so many days ago; it then reaches its rate only at the busiest hours
    #[arg(long, value_name = "DAYS", requires = "example", value_parser = clap::value_parser!(u16).range(1..=366))]
    example_days: Option<u16>,

    #[arg(long = "allow-origin", value_name = "ORIGIN")]
    #[arg(help = "Allow pages of this origin, such as https://shop.example; may be repeated")]
    origins: Vec<String>,

    /// Accept requests for this host name too, as behind a proxy; may be repeated
    #[arg(long = "allow-host", value_name = "NAME")]
    hosts: Vec<String>,

    /// Allow reactions to post to this host, such as localhost:9000; may be repeated
    #[arg(long = "allow-webhook", value_name = "HOST")]
    webhooks: Vec<String>,

    /// Sign posts with this secret, or with several after commas, instead of the one in the log
    #[arg(long, value_name = "SECRET", value_delimiter = ',')]
    #[arg(env = "EVERVIEW_WEBHOOK_SECRET", hide_env_values = true)]
    webhook_secret: Vec<String>,

    /// How long a post waits for its answer; without it, "15 seconds"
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
    #[arg(long, value_name = "FILE")]
    access: Option<PathBuf>,

    /// Encrypt the log with the keys in this file; `everview log-key` makes them
    #[arg(long, value_name = "FILE")]
    log_keys: Option<PathBuf>,

    /// Listen beyond this machine without --tls or --access, as behind a proxy that has both
    #[arg(long)]
    unguarded: bool,

    #[command(flatten)]
    shared: Option<SharedLog>,

    #[command(flatten)]
    region: Option<Region>,
}

fn rate(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate| (0.01..=10_000.0).contains(rate));
    rate.ok_or_else(|| "expected commands a second, from 0.01 to 10000".into())
}

/// Runs a node until the process receives Ctrl+C or SIGTERM.
pub(crate) fn run(options: ServeOptions) -> Result<(), ServeError> {
    let folder = options.data.unwrap_or_else(usual_folder);
    let mut server = Server::new(&folder).listen(options.listen);
    if let Some(views) = options.views {
        server = server.definitions(views);
    }
    server = options.app.into_iter().fold(server, Server::app);
    server = options.budget.bytes().into_iter().fold(server, Server::view_budget);
    server = options.memory.map(|it| u64::from(it) << 20).into_iter().fold(server, Server::memory);
    server = options.max_ahead.into_iter().fold(server, Server::max_ahead);
    server = options.origins.into_iter().fold(server, Server::allow_origin);
    server = options.hosts.into_iter().fold(server, Server::allow_host);
    server = options.webhooks.into_iter().fold(server, Server::allow_webhook);
    server = options.webhook_secret.into_iter().fold(server, Server::webhook_secret);
    server = options.webhook_timeout.into_iter().fold(server, Server::webhook_timeout);
    server = options.reaction_attempts.into_iter().fold(server, Server::reaction_attempts);
    let mut scheme = "http";
    if let Some([certificate, key]) = options.tls.as_deref() {
        scheme = "https";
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
    let kept = if options.shared.is_some() { "copy of the shared log" } else { "log" };
    server = options.shared.into_iter().fold(server, Server::shared_log);
    server = options.region.into_iter().fold(server, Server::region);
    if options.unguarded {
        server = server.unguarded();
    }
    if let Some(rate) = options.example {
        let register = |bus: &mut CommandBus| {
            bus.register(Orders).unwrap_or_else(|error| unreachable!("the bus is new: {error}"));
        };
        server = server.commands(register).first_definitions(orders::VIEWS).example(rate);
    }
    server = options.example_days.into_iter().fold(server, Server::example_days);
    let traces = Export::start().map_err(ServeError::System)?;
    let running = server.start()?;
    let (address, log) = (running.address(), folder.display());
    eprint_line(&format!("everview: {scheme}://{address} ({kept} in {log})"));
    running.wait_for_signal();
    running.stop();
    traces.into_iter().for_each(Export::stop);
    Ok(())
}

/// Returns the folder that is used without `--data`.
pub(crate) fn usual_folder() -> PathBuf {
    dirs::data_local_dir().unwrap_or_else(|| PathBuf::from(".")).join("everview")
}
