//! `cargo xtask demo`: builds and starts a server with its dashboard.

use std::env;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::build::Build;
use crate::{dashboard, project, shell};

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
    let program = build(options.release)?;
    thread::spawn(move || announce(address));
    let mut server = shell::command(&program.display().to_string());
    server.args(["serve", "--example", "0.5", "--example-days", "7"]);
    server.args(["--listen", &address.to_string(), "--data"]);
    shell::run(server.arg(project::target("demo-week")))
}

/// Builds the server with its dashboard, and returns its path.
pub(crate) fn build(is_release: bool) -> Result<PathBuf> {
    let build = if is_release { Build::Published } else { Build::Quick };
    let (profile, folder) = if is_release { ("release", "release") } else { ("dev", "debug") };
    let server = || shell::cargo(&format!("build --package everview-server --profile {profile}"));
    thread::scope(|scope| {
        // Beside the page, since both often keep only one core busy. It says nothing, so that the
        // page's progress can be read; its errors come again in the last part.
        let first = scope.spawn(|| shell::try_output(&mut server()));
        eprintln!("\n== 1/3 the dashboard, and beside it the server; the first time takes minutes");
        dashboard::embed(build, &dashboard::build(build)?)?;
        eprintln!("\n== 2/3 the rest of the server");
        drop(first.join());
        anyhow::Ok(())
    })?;
    eprintln!("\n== 3/3 the server with the dashboard inside");
    shell::run(&mut server())?;
    Ok(project::target(folder).join("everview"))
}

/// Waits until the dashboard answers, then prints its address and opens it.
fn announce(address: SocketAddr) {
    while !dashboard::is_served(address).is_ok_and(|is_served| is_served) {
        thread::sleep(Duration::from_millis(200));
    }
    open(&format!("http://{address}/"));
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
