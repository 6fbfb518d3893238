//! `cargo xtask last-release`: builds the last release from its commit, for tests that mix releases.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use crate::{project, shell};

/// The commit of the last release, defined only here.
const COMMIT: &str = "26a20ce8";

/// The tests give the release few events, so optimising its engine would cost more than it saves.
const CARGO_CONFIG: &str = "profile.demo.package.everview-core.opt-level = 0\n";

/// Says what to do if [`variables`] returns none.
pub(crate) const MISSING: &str =
    "this checkout lacks the commit of the last release; `git fetch --unshallow` gets it";

pub(crate) fn run() -> Result<()> {
    for (name, path) in variables()?.context(MISSING)? {
        println!("{name}={}", path.display());
    }
    Ok(())
}

/// Returns true if the release has been built, or if git has its commit.
pub(crate) fn is_available() -> bool {
    let mut git = shell::command("git");
    cached().exists() || shell::try_output(git.args(["cat-file", "-e", COMMIT])).is_some()
}

/// Returns the variables by which tests find the release's npm package and command. These are built
/// once. Returns none without the commit.
pub(crate) fn variables() -> Result<Option<[(&'static str, PathBuf); 2]>> {
    if !is_available() {
        return Ok(None);
    }
    let folder = cached();
    if !folder.exists() {
        let partial = project::empty_target("last-release/partial")?;
        build_into(&partial)?;
        fs::rename(partial, &folder)?;
    }
    Ok(Some([
        ("RELEASED_PACKAGE", folder.join("package")),
        ("RELEASED_EVERVIEW", folder.join("everview")),
    ]))
}

fn cached() -> PathBuf {
    project::target("last-release").join(COMMIT)
}

fn build_into(folder: &Path) -> Result<()> {
    shell::announce(&format!("the last release, {COMMIT}, without its dashboard"));
    // Cargo adds the settings of all parent folders, so the source must be outside this checkout.
    let parent = tempfile::tempdir()?;
    fs::create_dir(parent.path().join(".cargo"))?;
    fs::write(parent.path().join(".cargo/config.toml"), CARGO_CONFIG)?;
    let source = parent.path().join("everview");
    let mut clone = shell::command("git");
    shell::run(clone.args(["clone", "--quiet", "--shared", "--no-checkout", "."]).arg(&source))?;
    shell::run(shell::command("git").current_dir(&source).args(["checkout", "--quiet", COMMIT]))?;

    let target = project::target("last-release/target");
    for task in ["xtask npm --quick", "build --locked --bin everview"] {
        let mut cargo = shell::cargo(task);
        cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_INCREMENTAL", "0");
        shell::run(cargo.current_dir(&source))?;
    }
    fs::rename(target.join("npm/everview"), folder.join("package"))?;
    fs::copy(target.join("debug/everview"), folder.join("everview"))?;
    Ok(())
}
