//! Programs of other projects that tests run, from Debian or conda-forge.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};

use crate::{project, shell};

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
        shell::run(create.arg(&folder).arg(format!("{package}={version}")))?;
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
    if shell::find("apt-get").is_none() {
        bail!("install what Debian calls {names}, so that its programs are on the PATH");
    }
    eprintln!("Installing {names}; this takes about a minute.");
    apt_get(&["update"], &names)?;
    apt_get(&[&["install", "--yes", "--no-install-recommends"], packages].concat(), &names)
}

fn apt_get(arguments: &[&str], names: &str) -> Result<()> {
    let user = shell::output(shell::command("id").arg("-u"))?;
    let mut command = if user.trim() == "0" {
        shell::command("apt-get")
    } else if shell::find("sudo").is_some() {
        let mut sudo = shell::command("sudo");
        sudo.arg("apt-get");
        sudo
    } else {
        bail!("run this as root: apt-get install {names}");
    };
    shell::run(command.env("DEBIAN_FRONTEND", "noninteractive").args(arguments))
}
