//! `cargo xtask tracker`: builds and starts the example application.

use std::env;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::build::Build;
use crate::server::{self, ServerBuild};
use crate::{dashboard, folder, node, npm, project, shell};

/// The folder of the application.
pub(crate) const FOLDER: &str = "examples/tracker";

/// The address of its page.
pub(crate) const PAGE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 4310);

/// Fails if a port of its node, page or receiver is in use.
pub(crate) fn check_ports() -> Result<()> {
    for port in [4300, PAGE.port(), 4312] {
        TcpListener::bind((PAGE.ip(), port)).with_context(|| {
            format!("the tracker needs port {port}: stop the program that has it")
        })?;
    }
    Ok(())
}

/// Builds the package and the server, starts the application, and waits until it ends.
pub(crate) fn run() -> Result<()> {
    check_ports()?;
    eprintln!("The first build takes some minutes.");
    let package = npm::build_as(Build::Quick)?;
    let mut programs = server::build(ServerBuild::Debug)?;
    dashboard::copy_embedded(&package)?;
    install(&package)?;
    programs.pop();
    eprintln!("\n== the tracker");
    // Without a platform package, the plugin takes the program from the PATH.
    let others = env::var_os("PATH").unwrap_or_default();
    let path = env::join_paths([programs].into_iter().chain(env::split_paths(&others)))?;
    // Vite cannot see that the package is new, and would use its copy of the last one.
    let mut dev = node::command(FOLDER, "npm")?;
    shell::run(dev.args(["run", "dev", "--silent", "--", "--force"]).env("PATH", path))
}

/// Installs the application's packages. Its manifest cannot name Everview's, which is on no registry.
pub(crate) fn install(package: &Path) -> Result<()> {
    node::install(FOLDER)?;
    folder::mirror(package, &project::path(FOLDER).join("node_modules/everview"))
}
