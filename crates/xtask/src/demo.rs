//! `cargo xtask demo`: builds and starts a server with its dashboard.

use std::env;
use std::io::{self, BufRead as _, BufReader};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Stdio};
use std::thread;

use anyhow::{Context as _, Result, anyhow, bail, ensure};

use crate::build::Build;
use crate::server::{self, ServerBuild};
use crate::{dashboard, project, shell};

/// The words that a node logs once its views have the past orders.
const OPENS: &str = "the example shop opens";

/// Build and start a server with example orders, and open its dashboard.
#[derive(Debug, clap::Args)]
pub(crate) struct DemoOptions {
    /// The port to serve on.
    #[arg(long, default_value_t = 8080)]
    port: u16,
    /// Build small and fast programs, as for a release. This takes minutes longer.
    #[arg(long)]
    release: bool,
}

/// Builds and starts the server, and waits until it ends.
pub(crate) fn run(options: &DemoOptions) -> Result<()> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, options.port));
    TcpListener::bind(address).with_context(|| {
        format!("port {} is not free; choose another with --port", options.port)
    })?;
    let data = project::target("demo-week");
    let node =
        if options.release { start_release(address, &data)? } else { start_quick(address, &data)? };
    open(&format!("http://{address}/"));
    node.wait()
}

fn start_release(address: SocketAddr, data: &Path) -> Result<DemoNode> {
    let mut server = Command::new(server::build(ServerBuild::Release)?);
    server.args(["serve", "--example", "0.5", "--example-days", "7"]);
    DemoNode::start(server.args(["--listen", &address.to_string(), "--data"]).arg(data))
}

/// Builds and fills the node while the dashboard is built, since each often keeps only one core busy.
fn start_quick(address: SocketAddr, data: &Path) -> Result<DemoNode> {
    let page = project::empty_target("demo-page")?;
    eprintln!("\n== Building the dashboard, and a node with a week of orders beside it");
    eprintln!("   The first time, this takes up to 16 minutes on two slow cores.\n");
    thread::scope(|scope| {
        let node = scope.spawn(|| {
            // This profile optimises the engine, and the tests need not build it again.
            let build = "build --quiet --package everview-node --features demo --profile test";
            shell::run(&mut shell::cargo(build))?;
            let mut node = Command::new(project::target("debug/everview-demo"));
            DemoNode::start(node.current_dir(&page).arg(address.to_string()).arg(data))
        });
        let built = dashboard::build(Build::Quick)?;
        dashboard::pack_into(Build::Quick, &built, &page)?;
        if !node.is_finished() {
            eprintln!("\n== The dashboard is built. Waiting for the node and its orders");
        }
        node.join().map_err(|_| anyhow!("starting the node has panicked"))?
    })
}

/// A running node, whose lines are passed on. Dropping it ends the process.
struct DemoNode {
    process: Child,
    lines: BufReader<ChildStderr>,
}

impl DemoNode {
    /// Returns the node once it has its past orders.
    fn start(command: &mut Command) -> Result<Self> {
        let mut process =
            command.stderr(Stdio::piped()).spawn().context("cannot start the node")?;
        let lines = BufReader::new(process.stderr.take().context("the node has no output")?);
        let mut node = Self { process, lines };
        for line in (&mut node.lines).lines() {
            let line = line?;
            eprintln!("{line}");
            if line.contains(OPENS) {
                return Ok(node);
            }
        }
        bail!("the node has ended before it had its orders")
    }

    fn wait(mut self) -> Result<()> {
        io::copy(&mut self.lines, &mut io::stderr())?;
        let status = self.process.wait()?;
        ensure!(status.success(), "the node has failed ({status})");
        Ok(())
    }
}

impl Drop for DemoNode {
    fn drop(&mut self) {
        if let Err(error) = self.process.kill() {
            eprintln!("cannot stop the node, process {}: {error}", self.process.id());
        }
    }
}

/// Prints the address of a dashboard, and opens it if there is a screen.
pub(crate) fn open(address: &str) {
    eprintln!("\nThe dashboard is at {address} (Ctrl+C stops it)\n");
    let is_seen = ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| env::var_os(name).is_some());
    let opener = match env::consts::OS {
        "macos" => "open",
        "windows" => "explorer",
        _ if is_seen => "xdg-open",
        _ => return,
    };
    // The address was printed, so a missing program does no harm.
    let _ = shell::try_output(shell::command(opener).arg(address));
}
