//! Unpacks packages of apt into `target/tools`, without root.
//!
//! apt gets lists, a cache and a state of its own, and no script of a package runs. So the system
//! gains no package, user or service.

use std::env::consts::ARCH;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use crate::{project, shell, tool};

/// The keys of Debian's archive, which other systems with apt lack.
pub(crate) const DEBIAN_KEYS: &str = "/usr/share/keyrings/debian-archive-keyring.gpg";

/// The folder of an unpacked package with the scripts that start its programs.
pub(crate) const LAUNCHERS: &str = "launchers";

/// Unpacks a package of the system's own release with all that it depends on.
pub(crate) fn with_dependencies(package: &str) -> Result<()> {
    let state = project::target("tools/apt/system");
    let archives = project::empty_target("tools/apt/system/archives")?;
    // The update also fails for a broken source that has none of these packages.
    drop(shell::run(apt_get(&state)?.arg("update")));
    let options = ["install", "--download-only", "--no-install-recommends"];
    shell::run(apt_get(&state)?.args(options).arg(package))?;
    let files = extract(&archives)?;
    write_launchers(&files)?;
    Ok(fs::rename(files, tool::private_root().join(package))?)
}

/// Unpacks a package of Debian unstable whose programs need no libraries.
pub(crate) fn from_unstable(package: &str) -> Result<()> {
    let state = project::empty_target("tools/apt/unstable")?;
    let list = state.join("sid.list");
    let source = format!("deb [signed-by={DEBIAN_KEYS}] http://deb.debian.org/debian sid main");
    fs::write(&list, source)?;
    for task in [&["update"][..], &["download", package]] {
        let mut apt = apt_get(&state)?;
        apt.arg(format!("-oDir::Etc::SourceList={}", list.display()));
        shell::run(apt.arg("-oDir::Etc::SourceParts=-").args(task))?;
    }
    Ok(fs::rename(extract(&state)?, tool::private_root().join(package))?)
}

/// Returns an `apt-get` that writes only into `state`, and takes no package for installed.
fn apt_get(state: &Path) -> Result<Command> {
    fs::create_dir_all(state.join("lists"))?;
    let folder = state.display();
    // The system's hooks would update its own caches.
    let settings = format!(
        r#"Dir::State "{folder}";
        Dir::State::status "/dev/null";
        Dir::Cache "{folder}";
        Debug::NoLocking "true";
        Acquire::Languages "none";
        #clear APT::Update;
        "#
    );
    fs::write(state.join("apt.conf"), settings)?;
    let mut apt = shell::command("apt-get");
    apt.current_dir(state).args(["-qq", "--config-file", "apt.conf"]);
    Ok(apt)
}

/// Moves the files of all archives in a folder into a new folder, and returns that.
fn extract(archives: &Path) -> Result<PathBuf> {
    let files = project::empty_target("tools/apt/files")?;
    for archive in entries(archives).filter(|it| it.extension().is_some_and(|end| end == "deb")) {
        // The C library has to be that of the system's loader.
        if !archive.file_name().unwrap_or_default().to_string_lossy().starts_with("libc6_") {
            shell::run(shell::command("dpkg-deb").arg("--extract").arg(&archive).arg(&files))?;
        }
        fs::remove_file(archive)?;
    }
    // Dependencies such as `passwd` must not leave programs here that run as their owner.
    shell::run(shell::command("chmod").args(["-R", "ug-s"]).arg(&files))?;
    Ok(files)
}

/// Writes a script for each program, which starts it with the unpacked libraries from any place.
fn write_launchers(root: &Path) -> Result<()> {
    let launchers = root.join(LAUNCHERS);
    fs::create_dir(&launchers)?;
    let libraries = format!("$root/usr/lib/{ARCH}-linux-gnu:$root/lib/{ARCH}-linux-gnu");
    // Those of PostgreSQL come last, and so replace Debian's wrappers of the same names.
    let folders = [root.join("usr/bin"), root.join("usr/sbin")];
    for program in folders.into_iter().chain(postgres_folders(root)).flat_map(|it| entries(&it)) {
        let path = program.strip_prefix(root)?.display();
        let start = format!(r#"LD_LIBRARY_PATH="{libraries}" exec "$root/{path}" "$@""#);
        let script = format!("#!/bin/sh\nroot=\"${{0%/*}}/..\"\n{start}\n");
        fs::write(launchers.join(program.file_name().unwrap_or_default()), script)?;
    }
    shell::run(shell::command("chmod").args(["-R", "a+rx"]).arg(launchers))
}

/// Returns the folders below `root` in which Debian has the programs of each `PostgreSQL`.
pub(crate) fn postgres_folders(root: &Path) -> impl Iterator<Item = PathBuf> {
    entries(&root.join("usr/lib/postgresql")).map(|version| version.join("bin"))
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}
