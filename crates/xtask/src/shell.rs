//! Running other programs.

use std::cell::Cell;
use std::ffi::OsString;
use std::io::{self, BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::time::Instant;
use std::{env, panic, thread};

use anyhow::{Context as _, Result, bail};

use crate::{project, tool};

/// Returns a command that runs at the root of the project and finds the project's tools first.
pub(crate) fn command(program: &str) -> Command {
    let executable = find(program).unwrap_or_else(|| program.into());
    let mut command = Command::new(executable);
    command.current_dir(project::root()).env("PATH", search_path());
    command
}

thread_local! {
    /// True on a thread whose builds get only the time that other programs leave over.
    pub(crate) static IS_BACKGROUND: Cell<bool> = const { Cell::new(false) };
}

/// Returns a `cargo` command. Spaces separate its arguments.
pub(crate) fn cargo(arguments: &str) -> Command {
    let mut cargo = command("cargo");
    if IS_BACKGROUND.get() && find("nice").is_some() {
        cargo = command("nice");
        cargo.args(["-n", "19", "cargo"]);
    }
    if cfg!(target_os = "linux") && env::var_os("MALLOC_CONF").is_none() {
        // With huge pages, the compiler's allocator saves it about a tenth of its time in a virtual machine.
        cargo.env("MALLOC_CONF", "thp:always,metadata_thp:always");
    }
    cargo.args(arguments.split_whitespace());
    cargo
}

/// Prints the part of a long build that begins now, with the time since the first part began.
pub(crate) fn announce(part: &str) {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let seconds = START.elapsed().as_secs();
    eprintln!("\n== {}:{:02} Building {part}", seconds / 60, seconds % 60);
}

/// Runs a command to its end and shows its output.
pub(crate) fn run(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| cannot_start(command))?;
    if !status.success() {
        bail!("`{}` failed ({status})", display(command));
    }
    Ok(())
}

/// Does two jobs side by side, and returns both results.
pub(crate) fn both<A: Send, B>(
    first: impl FnOnce() -> Result<A> + Send,
    second: impl FnOnce() -> Result<B>,
) -> Result<(A, B)> {
    thread::scope(|scope| {
        let first = scope.spawn(first);
        let second = second();
        Ok((first.join().unwrap_or_else(|error| panic::resume_unwind(error))?, second?))
    })
}

/// The stream of a command that is read.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Observed {
    Output,
    Errors,
}

/// Runs a command to its end, and passes each line of one stream to `observe`. The other is shown.
pub(crate) fn run_observed(
    command: &mut Command,
    observed: Observed,
    mut observe: impl FnMut(&str),
) -> Result<()> {
    let (reader, writer) = io::pipe()?;
    match observed {
        Observed::Output => command.stdout(writer),
        Observed::Errors => command.stderr(writer),
    };
    let mut child = command.spawn().with_context(|| cannot_start(command))?;
    // The command keeps its end of the pipe, which would never close.
    command.stdout(Stdio::inherit()).stderr(Stdio::inherit());
    for line in BufReader::new(reader).split(b'\n') {
        let line = line?;
        let line = String::from_utf8_lossy(&line);
        observe(line.trim_end());
    }
    let status = child.wait()?;
    if !status.success() {
        bail!("`{}` failed ({status})", display(command));
    }
    Ok(())
}

/// Returns the standard output of a command, or nothing if it cannot run or fails.
pub(crate) fn try_output(command: &mut Command) -> Option<String> {
    let output = command.stderr(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the standard output of a command.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output =
        command.stderr(Stdio::inherit()).output().with_context(|| cannot_start(command))?;
    if !output.status.success() {
        bail!("`{}` failed ({})", display(command), output.status);
    }
    String::from_utf8(output.stdout)
        .with_context(|| format!("`{}` printed something that is not text", display(command)))
}

/// Returns the path of a program.
pub(crate) fn find(program: &str) -> Option<PathBuf> {
    let names = if cfg!(windows) {
        vec![format!("{program}.exe"), format!("{program}.cmd")]
    } else {
        vec![program.to_owned()]
    };
    env::split_paths(&search_path())
        .flat_map(|folder| names.iter().map(move |name| folder.join(name)).collect::<Vec<_>>())
        .find(|path| path.is_file())
}

/// Returns the command as one would type it.
pub(crate) fn display(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default();
    std::iter::once(program)
        .chain(command.get_args())
        .map(|word| word.to_string_lossy())
        .collect::<Vec<_>>()
        .join(" ")
}

fn cannot_start(command: &Command) -> String {
    format!("cannot start `{}`: is it installed?", display(command))
}

/// Returns the search path: the project's own tools, then cargo's, then the user's.
fn search_path() -> OsString {
    let user = env::var_os("PATH").unwrap_or_default();
    let folders = [tool::private_root().join("bin"), tool::cargo_root().join("bin")];
    env::join_paths(folders.into_iter().chain(env::split_paths(&user))).unwrap_or(user)
}
