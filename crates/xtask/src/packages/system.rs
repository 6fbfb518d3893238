//! Installs packages into the system: as root, or with `sudo` if the user agrees.

use std::io::{self, IsTerminal as _};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Once};

use anyhow::{Result, ensure};

use crate::shell;

/// A run asks for `sudo` only once, since a later prompt would be lost in the output of a build.
static HAS_ASKED: AtomicBool = AtomicBool::new(false);

pub(crate) fn is_root() -> bool {
    static IS_ROOT: LazyLock<bool> = LazyLock::new(|| {
        shell::try_output(shell::command("id").arg("-u")).is_some_and(|id| id.trim() == "0")
    });
    *IS_ROOT
}

/// Returns true if packages can be installed, perhaps after a question.
pub(crate) fn can_install() -> bool {
    let has_terminal = io::stdin().is_terminal() && io::stderr().is_terminal();
    let can_ask =
        has_terminal && !HAS_ASKED.load(Ordering::Relaxed) && shell::find("sudo").is_some();
    shell::find("apt-get").is_some() && (is_root() || can_ask)
}

/// Installs packages. They must not have a server, since Debian would start it at every boot.
pub(crate) fn install(packages: &[&str]) -> Result<()> {
    static UPDATE: Once = Once::new();
    let task = format!("apt-get install {}", packages.join(" "));
    let is_allowed = can_install() && (is_root() || ask(&task));
    ensure!(is_allowed, "`{task}` was not run: it needs root, or your consent at a terminal");
    // The update also fails for a broken source that has none of these packages.
    UPDATE.call_once(|| drop(shell::run(apt_get().arg("update"))));
    let options = ["install", "--yes", "--no-install-recommends", "--no-remove"];
    shell::run(apt_get().args(options).args(packages))
}

fn ask(task: &str) -> bool {
    HAS_ASKED.store(true, Ordering::Relaxed);
    eprint!("Run `sudo apt-get update` and `sudo {task}`? [y/N] ");
    let answer = io::stdin().lines().next().and_then(Result::ok).unwrap_or_default();
    matches!(answer.trim().to_lowercase().as_str(), "y" | "yes")
}

fn apt_get() -> Command {
    let mut command = shell::command(if is_root() { "env" } else { "sudo" });
    command.args(["DEBIAN_FRONTEND=noninteractive", "apt-get", "--quiet"]);
    command
}
