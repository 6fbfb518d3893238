//! Programs of other projects that tests run, from Debian or conda-forge.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::{fmt, fs};

use anyhow::{Context as _, Result, ensure};

use crate::{project, shell};

/// The error for a program that cannot be installed here. It says how to get the program.
#[derive(Debug)]
pub(crate) struct MissingProgram(pub(crate) String);

impl fmt::Display for MissingProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns the path of a program. If it is missing, installs the Debian package that has it.
pub(crate) fn require(program: &str, package: &str) -> Result<PathBuf> {
    if let Some(found) = shell::find(program) {
        return Ok(found);
    }
    install(&[package])?;
    shell::find(program).with_context(|| format!("{package} was installed without {program}"))
}

/// Returns the path of a program. If it is missing, gets it from conda-forge, or returns none if
/// there is no micromamba to do so.
pub(crate) fn from_conda(program: &str, version: &str) -> Result<Option<PathBuf>> {
    if let Some(found) = shell::find(program) {
        return Ok(Some(found));
    }
    from_conda_into(&project::target("tools"), program, program, version)
}

/// Gets a package from conda-forge into a folder of its own below `root`, and returns its program.
/// Returns none if there is no micromamba.
pub(crate) fn from_conda_into(
    root: &Path,
    package: &str,
    program: &str,
    version: &str,
) -> Result<Option<PathBuf>> {
    let folder = root.join(format!("{package}-{version}"));
    let installed = folder.join("bin").join(program);
    if !installed.exists() {
        let Some(micromamba) = shell::find("micromamba") else { return Ok(None) };
        let mut create = shell::command(&micromamba.display().to_string());
        create.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]);
        shell::run(create.arg(&folder).arg(format!("{package}={version}"))).with_context(|| {
            MissingProgram(format!("install {package} {version}, which micromamba cannot fetch"))
        })?;
    }
    Ok(Some(installed))
}

/// Unpacks a package of Debian unstable below `target`, and returns its folder. The system's own
/// packages and lists stay as they are.
pub(crate) fn from_unstable(package: &str) -> Result<PathBuf> {
    let unpacked = project::target("tools").join(package);
    if unpacked.exists() {
        return Ok(unpacked);
    }
    shell::find("apt-get").context("there is no apt-get")?;
    let folder = project::empty_target("tools/apt")?;
    let keys = "/usr/share/keyrings/debian-archive-keyring.gpg";
    fs::write(
        folder.join("sid.list"),
        format!("deb [signed-by={keys}] http://deb.debian.org/debian sid main"),
    )?;
    let script = "mkdir lists && for task in update \"download $0\"; do \
                  apt-get -q -o Dir::Etc::SourceList=\"$PWD/sid.list\" -o Dir::Etc::SourceParts=- \
                  -o Dir::State::Lists=\"$PWD/lists\" -o Dir::Cache=\"$PWD\" $task; \
                  done && dpkg --extract ./*.deb files && mv files \"../$0\"";
    shell::run(shell::command("sh").current_dir(folder).args(["-c", script, package]))?;
    Ok(unpacked)
}

/// Installs Debian packages.
pub(crate) fn install(packages: &[&str]) -> Result<()> {
    let names = packages.join(" ");
    let missing =
        || MissingProgram(format!("install what `apt-get install {names}` installs on Debian"));
    ensure!(has_apt(), missing());
    eprintln!("Installing {names}; this takes about a minute.");
    let mut install = apt_get();
    shell::run(install.args(["install", "--yes", "--no-install-recommends"]).args(packages))
        .with_context(missing)
}

/// Returns true if this user can install Debian packages. The first call updates their lists.
pub(crate) fn has_apt() -> bool {
    static HAS_APT: LazyLock<bool> = LazyLock::new(|| {
        shell::find("apt-get").is_some() && shell::run(apt_get().arg("update")).is_ok()
    });
    *HAS_APT
}

fn apt_get() -> Command {
    let user = shell::try_output(shell::command("id").arg("-u"));
    let is_root = user.is_some_and(|id| id.trim() == "0");
    let mut command = shell::command(if is_root { "apt-get" } else { "sudo" });
    command.args((!is_root).then_some("apt-get")).env("DEBIAN_FRONTEND", "noninteractive");
    command
}
