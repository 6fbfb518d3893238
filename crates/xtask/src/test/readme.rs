//! Running the commands in README.md and docs/explore/event-files.md.
//!
//! Every block fenced as `sh` must succeed in an empty folder, with an `everview` that is installed
//! from the packaged crates. A line that serves a page runs at the root of the project until that
//! page answers. `cargo xtask test` is left out, since it is running. Blocks with
//! another name, such as `console`, are not run.

use std::io;
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};

use super::gate::Gate;
use super::packaged;
use crate::{dashboard, http, project, shell, tool, tracker};

/// The longest time to build the dashboard on a slow machine.
const PATIENCE: Duration = Duration::from_mins(20);

const TRACKER: &str = "cargo xtask tracker";

pub(super) fn run(_: &mut Gate) -> Result<()> {
    let readme = project::read("README.md")? + &project::read("docs/explore/event-files.md")?;
    let blocks = blocks(&readme);
    ensure!(!blocks.is_empty(), "README.md has no block of commands (```sh)");
    let programs = packaged::install()?;
    let folder = project::empty_target("readme")?;
    for block in blocks {
        let (serving, rest): (Vec<&str>, Vec<&str>) = block
            .lines()
            .filter(|line| !line.starts_with("cargo xtask test"))
            .partition(|line| is_demo(line));
        let script = format!("PATH=\"$PROGRAMS:$PATH\"\n{}", rest.join("\n"));
        shell::run(
            shell::command("bash")
                .current_dir(&folder)
                .env("PROGRAMS", &programs)
                .args(["-euxc", &script]),
        )?;
        for line in serving {
            serve_until_it_answers(line)?;
        }
    }
    serve_until_it_answers(TRACKER)
}

/// Returns the blocks to run.
fn blocks(markdown: &str) -> Vec<&str> {
    markdown
        .split("\n```sh\n")
        .skip(1)
        .filter_map(|rest| rest.split_once("\n```").map(|(block, _)| block))
        .collect()
}

/// Checks that plain `trunk serve` shows the dashboard. It needs no server, and rebuilds the page
/// when it changes.
pub(super) fn trunk(_: &mut Gate) -> Result<()> {
    tool::require_for_trunk()?;
    serve_until_it_answers("trunk serve")
}

/// Installs the last commit from its git address as the README says, and asks for the dashboard.
pub(super) fn install(_: &mut Gate) -> Result<()> {
    let readme = project::read("README.md")?;
    let arguments = install_arguments(&readme).context("README.md installs from no git address")?;
    let root = project::empty_target("installed")?;
    let address = project::root().display();
    // Cargo takes what it has built from a git address for current, even after another commit.
    let own = ["core", "cluster", "sync", "protocol", "client", "node", "server"]
        .map(|it| format!("--package=everview-{it}"));
    shell::run(shell::cargo("clean --profile local").args(own))?;
    let mut install = shell::command("cargo");
    install
        .args(arguments.split(' ').map(|it| it.replace("ADDRESS", &format!("file://{address}"))));
    // Both builds find their dependencies there. They lock the folders of different profiles.
    install.env("CARGO_TARGET_DIR", project::target(""));
    shell::run(install.env("EVERVIEW_PAGE_TARGET", project::target("")).arg("--root").arg(&root))?;
    let address = http::free_address()?;
    let mut serve = Command::new(root.join("bin/everview"));
    serve.args(["serve", "--listen", &address.to_string(), "--data"]).arg(root.join("data"));
    let mut node = in_own_group(&mut serve).spawn()?;
    let answer = wait_for_page(&mut node, || dashboard::is_served(address));
    answer.and(stop(&mut node))
}

/// Returns the arguments of cargo in the command that installs from git.
fn install_arguments(readme: &str) -> Option<&str> {
    let mut commands = readme.split(['`', '\n']).filter_map(|code| code.strip_prefix("cargo "));
    commands.find(|command| command.starts_with("install") && command.contains("--git ADDRESS"))
}

fn is_demo(line: &str) -> bool {
    line.starts_with("cargo xtask demo")
}

/// Counts a node without a dashboard as silent, since that of the demo starts before its dashboard is built.
fn is_demo_served(address: SocketAddr) -> io::Result<bool> {
    if http::ask(address, "GET /")?.contains("built without its dashboard") {
        return Err(io::ErrorKind::NotFound.into());
    }
    dashboard::is_served(address)
}

fn serve_until_it_answers(line: &str) -> Result<()> {
    let line = line.split(" #").next().unwrap_or(line).trim_end();
    println!("+ {line}");
    let (script, address, is_served): (_, _, fn(_) -> _) = if line == TRACKER {
        tracker::check_ports()?;
        let is_served = |address| Ok(http::ask(address, "GET /")?.contains("<title>Tracker"));
        (format!("exec {line}"), tracker::PAGE, is_served)
    } else {
        let address = http::free_address()?;
        let is_served = if is_demo(line) { is_demo_served } else { dashboard::is_served };
        (format!("exec {line} --port {}", address.port()), address, is_served)
    };
    let mut bash = shell::command("bash");
    let mut child = in_own_group(bash.args(["-c", &script]).stdin(Stdio::null())).spawn()?;
    let answer = wait_for_page(&mut child, || is_served(address));
    answer.and(stop(&mut child))
}

fn wait_for_page(child: &mut Child, is_served: impl Fn() -> io::Result<bool>) -> Result<()> {
    let start = Instant::now();
    while start.elapsed() < PATIENCE {
        if let Some(status) = child.try_wait()? {
            bail!("it ended ({status}) before its page answered");
        }
        match is_served() {
            Ok(true) => return Ok(()),
            Ok(false) => bail!("it serves another page"),
            Err(_) => thread::sleep(Duration::from_millis(200)),
        }
    }
    bail!("its page did not answer within {PATIENCE:?}")
}

/// Puts a command into a process group, so that its child processes can be stopped with it.
#[cfg(unix)]
fn in_own_group(command: &mut Command) -> &mut Command {
    std::os::unix::process::CommandExt::process_group(command, 0)
}

#[cfg(unix)]
fn stop(child: &mut Child) -> Result<()> {
    let group = format!("-{}", child.id());
    shell::run(shell::command("bash").args(["-c", &format!("kill -TERM -- {group}")]))?;
    child.wait()?;
    Ok(())
}

#[cfg(not(unix))]
fn in_own_group(command: &mut Command) -> &mut Command {
    command
}

#[cfg(not(unix))]
fn stop(child: &mut Child) -> Result<()> {
    let process = child.id().to_string();
    shell::run(shell::command("taskkill").args(["/T", "/F", "/PID", &process]))?;
    child.wait()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{blocks, install_arguments, is_demo, project};

    #[test]
    fn only_blocks_of_commands_are_run() {
        let readme = "# A\n```sh\ncargo build\nls\n```\n```console\n$ ls\n```\n```sh\nls\n```\n";

        assert_eq!(blocks(readme), ["cargo build\nls", "ls"]);
    }

    #[test]
    fn the_page_without_a_dashboard_names_the_command_of_the_readme() {
        let readme = project::read("README.md").unwrap();
        let page = project::read("crates/node/src/http/routes/dashboard.rs").unwrap();

        assert!(page.contains(install_arguments(&readme).unwrap()));
    }

    #[test]
    fn a_command_that_serves_is_known() {
        assert!(is_demo("cargo xtask demo  # opens the dashboard"));
        assert!(!is_demo("cargo xtask test"));
    }
}
