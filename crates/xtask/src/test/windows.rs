//! Builds the command for Windows with MinGW, and runs a node under Wine.
//!
//! Wine does not enforce all rules of Windows. Those for locks are in the server's `FileLock`.

use std::env::consts::{ARCH, OS};
use std::fs;

use anyhow::{Result, bail};

use super::count::Runner;
use super::gate::Gate;
use super::step::Skipped;
use crate::programs::Origin::Installed;
use crate::programs::Program;
use crate::{project, shell, tool};

const TARGET: &str = "x86_64-pc-windows-gnu";
pub(super) const MINGW: Program =
    Program::new("x86_64-w64-mingw32-gcc", &[Installed(&["gcc-mingw-w64-x86-64-win32"])]);
pub(super) const WINE: Program = Program::new("wine", &[Installed(&["wine", "wine64"])]);

pub(super) fn run(gate: &mut Gate) -> Result<()> {
    if (OS, ARCH) != ("linux", "x86_64") {
        bail!(Skipped("it needs Linux on x86-64".into()));
    }
    tool::require_target(TARGET)?;
    MINGW.require()?;
    WINE.require()?;
    let mut build =
        shell::cargo("build --package everview-server --config profile.dev.debug=false");
    shell::run(build.args(["--target", TARGET]))?;

    let folder = project::target("wine");
    fs::create_dir_all(&folder)?;
    // A prefix has a link to the root of the file system, which linters would follow from the project.
    let prefix = tempfile::tempdir()?;
    let mut library = shell::command(MINGW.file);
    library.args(["-shared", "tests/windows/bcryptprimitives.c", "-ladvapi32", "-o"]);
    shell::run(library.arg(folder.join("bcryptprimitives.dll")))?;

    let with_wine = |program| {
        let mut command = shell::command(program);
        command.env("WINEPREFIX", prefix.path()).env("WINEPATH", &folder);
        // Wine would offer to download .NET and a browser.
        command.env("WINEDEBUG", "-all").env("WINEDLLOVERRIDES", "mscoree,mshtml=");
        command
    };
    // Wine's own processes would otherwise inherit the pipes of the test, and keep them open.
    shell::run(with_wine("wineserver").arg("--persistent=60"))?;
    shell::run(with_wine("wine").args(["wineboot", "--init"]))?;
    let mut test = with_wine("node");
    test.args(["--test", "--test-reporter=spec", "tests/windows/node.test.mjs"]);
    test.env("WINE", "wine").env("EVERVIEW", project::target(TARGET).join("debug/everview.exe"));
    let outcome = gate.run(Runner::Node, &mut test);
    outcome.and(shell::run(with_wine("wineserver").arg("--kill")))
}
