//! The program that `cargo xtask demo` runs: `everview-demo ADDRESS FOLDER`.

use std::env;
use std::error::Error;
use std::path::{Component, Path};
use std::process::ExitCode;

use bytes::Bytes;
use everview_node::DashboardFiles;
use everview_node::server::NodeSettings;
use everview_node::services::example::ExamplePast;

inventory::submit!(DashboardFiles { find });

fn main() -> ExitCode {
    let Err(error) = serve() else { return ExitCode::SUCCESS };
    eprintln!("everview: {error}");
    ExitCode::FAILURE
}

fn serve() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = env::args_os().collect();
    let [_, address, folder] = &arguments[..] else {
        return Err("expected an address and a folder: run `cargo xtask demo`".into());
    };
    let mut settings = NodeSettings::new(folder).with_example_shop(0.5);
    settings.listen = Some(address.to_string_lossy().parse()?);
    settings.example_past = ExamplePast::Days(7);
    let running = settings.start()?;
    running.wait_for_signal();
    running.stop();
    Ok(())
}

/// Reads a file from the working directory, since the demo's node starts before its dashboard is built.
fn find(name: &str) -> Option<Bytes> {
    let file = Path::new(name);
    let is_inside = file.components().all(|part| matches!(part, Component::Normal(_)));
    is_inside.then(|| std::fs::read(file))?.ok().map(Bytes::from)
}
