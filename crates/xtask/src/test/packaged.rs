//! Packages every crate, and installs the command from the packages alone.

use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};

use crate::{folder, project, shell, tool};

/// The folders of the crates that are published.
const CRATES: [&str; 11] = [
    "core", "cluster", "sync", "protocol", "driver", "client", "heap", "derive", "node", "server",
    "everview",
];

/// Returns the folder with the installed command.
pub(super) fn install() -> Result<PathBuf> {
    tool::require_target("x86_64-unknown-none")?;
    let version = project::version()?;
    let folder = project::empty_target("packaging")?;
    let mut patches = String::from("[patch.crates-io]\n");
    for part in CRATES {
        let name = if part == "everview" { part.into() } else { format!("everview-{part}") };
        shell::run(
            shell::cargo(&format!(
                "package --quiet --allow-dirty --no-verify --exclude-lockfile \
             --manifest-path crates/{part}/Cargo.toml --target-dir"
            ))
            .arg(&folder),
        )?;
        let unpacked = format!("{name}-{version}");
        shell::run(
            shell::command("tar")
                .current_dir(&folder)
                .args(["-xf", &format!("package/{unpacked}.crate")]),
        )?;
        for file in ["README.md", "LICENSE-MIT", "LICENSE-APACHE"] {
            ensure!(
                folder.join(&unpacked).join(file).exists(),
                "{name} is packaged without {file}"
            );
        }
        if !matches!(part, "everview" | "heap") {
            writeln!(patches, "{name}.path = \"../{unpacked}\"")?;
        }
    }
    // The tested versions and the same profile, so that the dependencies are not built again.
    let everview = folder.join(format!("everview-{version}"));
    let manifest = fs::read_to_string(everview.join("Cargo.toml"))?;
    let workspace: toml::Table = project::read("Cargo.toml")?.parse()?;
    let dev = workspace.get("profile").and_then(|all| all.get("dev"));
    let dev = dev.context("Cargo.toml has no profile `dev`")?;
    let profile = format!("[profile]\ndev = {dev}\n");
    fs::write(everview.join("Cargo.toml"), [manifest, patches, profile].concat())?;
    // Cargo builds from a copy in which only changed files have a new date.
    fs::remove_dir_all(folder.join("package"))?;
    let sources = project::target("packaged/sources");
    folder::mirror(&folder, &sources)?;
    let everview = sources.join(format!("everview-{version}"));
    fs::copy(project::path("Cargo.lock"), everview.join("Cargo.lock"))?;
    for arguments in [
        "check --no-default-features --target x86_64-unknown-none",
        "install --debug --locked --force --path . --root ../..",
    ] {
        let mut cargo = shell::cargo(arguments);
        shell::run(cargo.current_dir(&everview).env("CARGO_TARGET_DIR", project::target("")))?;
    }
    Ok(project::target("packaged/bin"))
}
