//! The program that `cargo xtask demo` runs: `everview-demo ADDRESS FOLDER`. Only crates/demo compiles it.

use std::env;
use std::error::Error;
use std::process::ExitCode;

use crate::platform::logging::eprint_line;
use crate::server::Server;

pub(crate) fn main() -> ExitCode {
    let Err(error) = serve() else { return ExitCode::SUCCESS };
    eprint_line(&format!("everview: {error}"));
    ExitCode::FAILURE
}

fn serve() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = env::args_os().collect();
    let [_, address, folder] = &arguments[..] else {
        return Err("expected an address and a folder: run `cargo xtask demo`".into());
    };
    let server = Server::new(folder).listen(address.to_string_lossy().parse()?);
    let running = server.example_shop(0.5).example_days(7).start()?;
    running.wait_for_signal();
    running.stop();
    Ok(())
}
