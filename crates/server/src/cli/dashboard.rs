//! `everview dashboard`: serves the dashboard without a node.

use std::io;
use std::net::Ipv4Addr;

use tokio::net::TcpListener;

/// Serve the dashboard without a node, on this machine only, for event files and for `inspect`
#[derive(Debug, clap::Args)]
pub(super) struct DashboardOptions {
    /// The port; 0 takes any free one
    #[arg(long, default_value_t = 4300)]
    port: u16,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum DashboardError {
    #[error("this program was built without its dashboard: install it with `--features dashboard`")]
    Missing,
    #[error("cannot listen on port {port}: {source}. Choose another one with --port")]
    Listen { port: u16, source: io::Error },
    #[error(transparent)]
    System(#[from] io::Error),
}

impl DashboardOptions {
    pub(super) fn run(&self) -> Result<(), DashboardError> {
        if !crate::dashboard::is_present() {
            return Err(DashboardError::Missing);
        }
        let port = self.port;
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
            let listener = listener.map_err(|source| DashboardError::Listen { port, source })?;
            println!("The dashboard is at http://localhost:{}", listener.local_addr()?.port());
            Ok(everview_node::serve_dashboard(listener).await?)
        })
    }
}
