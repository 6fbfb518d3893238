//! `cargo xtask tracker`: builds and starts the example application.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::build::Build;
use crate::{folder, node, npm, project, shell};

/// The folder of the application.
pub(crate) const FOLDER: &str = "examples/tracker";

/// The address of its page.
pub(crate) const PAGE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 4310);

/// Fails if a port of its node, page, login or receiver is in use.
pub(crate) fn check_ports() -> Result<()> {
    for port in [4300, PAGE.port(), 4311, 4312] {
        TcpListener::bind((PAGE.ip(), port)).with_context(|| {
            format!("the tracker needs port {port}: stop the program that has it")
        })?;
    }
    Ok(())
}

/// Builds the package and the server, starts the application, and waits until it ends.
pub(crate) fn run() -> Result<()> {
    check_ports()?;
    eprintln!("\n== 1/3 the npm package; the first time takes minutes");
    install(&npm::build_as(Build::Quick)?)?;
    eprintln!("\n== 2/3 the server");
    shell::run(&mut shell::cargo("build --package everview-server"))?;
    eprintln!("\n== 3/3 the tracker");
    let mut start = node::command(FOLDER, "npm")?;
    shell::run(start.args(["start", "--silent"]).env("EVERVIEW", project::target("debug/everview")))
}

/// Installs the application's packages. Its manifest cannot name Everview's, which is on no registry.
pub(crate) fn install(package: &Path) -> Result<()> {
    node::install(FOLDER)?;
    folder::mirror(package, &project::path(FOLDER).join("node_modules/everview"))
}
