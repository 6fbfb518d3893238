//! The signals that make a node reload or stop.

use std::io;

use everview_node::platform::os::stop_signal;
use tokio::runtime::{Builder, Runtime};
#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};

pub(super) struct Signals {
    #[cfg(unix)]
    hangup: Signal,
    runtime: Runtime,
}

impl Signals {
    /// From now on, SIGHUP does not end the process. The others do, as during a long start.
    pub(super) fn new() -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        Ok(Self {
            #[cfg(unix)]
            hangup: runtime.block_on(async { signal(SignalKind::hangup()) })?,
            runtime,
        })
    }

    /// Calls `begin`, and `reload` at each SIGHUP, until Ctrl+C or SIGTERM.
    #[cfg(unix)]
    pub(super) fn wait(mut self, begin: impl FnOnce(), mut reload: impl FnMut()) -> io::Result<()> {
        self.runtime.block_on(async {
            let mut stop = std::pin::pin!(stop_signal()?);
            begin();
            loop {
                tokio::select! {
                    () = &mut stop => return Ok(()),
                    _ = self.hangup.recv() => reload(),
                }
            }
        })
    }

    /// Calls `begin`, and waits for a signal to stop. There is none to reload.
    #[cfg(not(unix))]
    pub(super) fn wait(self, begin: impl FnOnce(), _: impl FnMut()) -> io::Result<()> {
        self.runtime.block_on(async {
            let stop = stop_signal()?;
            begin();
            stop.await;
            Ok(())
        })
    }
}
