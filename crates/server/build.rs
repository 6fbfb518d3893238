//! Embeds the dashboard in the program: the one that was built before, or with the feature
//! `dashboard` a new one.
//!
//! It also finds the commit for `--version`. That is done here, so that a commit does not compile the node again.

use std::env;
use std::error::Error;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The variables by which cargo describes this build. They must not reach that of the dashboard.
const OF_THIS_BUILD: [&str; 5] = [
    "CARGO_BUILD_TARGET",
    "CARGO_ENCODED_RUSTFLAGS",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTFLAGS",
    "TARGET",
];

/// The sources of the dashboard.
const SOURCES: [&str; 8] = [
    "index.html",
    "web",
    "crates/core",
    "crates/cluster",
    "crates/driver",
    "crates/heap",
    "crates/protocol",
    "crates/sync",
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=page");
    let own = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?);
    let out = env::var("OUT_DIR")?;
    let repository = own.ancestors().nth(2).filter(|root| root.join("crates/xtask").is_dir());
    let suffix = repository.and_then(commit).map_or_default(|it| format!(" ({it})"));
    println!("cargo::rustc-env=VERSION_WITH_COMMIT={}{suffix}", env::var("CARGO_PKG_VERSION")?);
    let mut folder = own.join("page");
    if env::var_os("CARGO_FEATURE_DASHBOARD").is_some() {
        match repository {
            Some(root) => folder = build_page(root, Path::new(&out))?,
            // A published crate has its page.
            None if folder.join("index.html.gz").exists() => {}
            None => return Err("the feature `dashboard` needs the whole repository".into()),
        }
    }
    let mut list = String::from("&[\n");
    if folder.is_dir() {
        add(&folder, "", &mut list)?;
    }
    list.push(']');
    fs::write(Path::new(&out).join("page.rs"), list)?;
    Ok(())
}

/// Returns the commit that is checked out at `root`, and has cargo watch for the next one.
fn commit(root: &Path) -> Option<String> {
    let rev_parse = |arguments: [&str; 2]| {
        // Without `--git-dir`, a copy inside another repository would get the commit of that.
        let mut git = Command::new("git");
        git.current_dir(root).args(["--git-dir=.git", "rev-parse"]).args(arguments);
        let output = git.output().ok().filter(|output| output.status.success())?;
        Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    for name in ["HEAD", "refs/heads", "reftable"] {
        let path = root.join(rev_parse(["--git-path", name])?);
        // A missing path would count as changed at every build.
        if path.exists() {
            println!("cargo::rerun-if-changed={}", path.display());
        }
    }
    rev_parse(["--verify", "HEAD"])?.get(..8).map(Into::into)
}

/// Builds the dashboard of the repository at `root`, and returns the folder with its files.
fn build_page(root: &Path, out: &Path) -> Result<PathBuf, Box<dyn Error>> {
    println!("cargo::rerun-if-env-changed=EVERVIEW_PAGE_TARGET");
    for source in SOURCES {
        println!("cargo::rerun-if-changed={}", root.join(source).display());
    }
    // The cargo that runs this has locked its own target folder.
    let target = env::var_os("EVERVIEW_PAGE_TARGET").map_or(out.join("target"), PathBuf::from);
    let folder = out.join("page");
    let mut page = Command::new(env::var("CARGO")?);
    page.current_dir(root).args(["xtask", "page", "--into"]).arg(&folder);
    page.args((env::var("PROFILE")? == "debug").then_some("--quick"));
    // Missing tools are installed for this build only.
    page.env("CARGO_INSTALL_ROOT", target.join("tools"));
    page.env("CARGO_TARGET_DIR", &target).env("CARGO_BUILD_BUILD_DIR", &target);
    for variable in OF_THIS_BUILD {
        page.env_remove(variable);
    }
    // Cargo would read its output as instructions.
    if !page.stdout(std::io::stderr()).status()?.success() {
        return Err("the dashboard could not be built: the lines above say why".into());
    }
    Ok(folder)
}

/// Adds the compressed files of a folder to `list`, each with its path and its bytes.
fn add(folder: &Path, prefix: &str, list: &mut String) -> Result<(), Box<dyn Error>> {
    let mut paths: Vec<_> = fs::read_dir(folder)?
        .map(|entry| Ok(entry?.path()))
        .collect::<Result<_, std::io::Error>>()?;
    paths.sort();
    for path in paths {
        let name = path.file_name().and_then(|name| name.to_str()).ok_or("a name is no text")?;
        if path.is_dir() {
            add(&path, &format!("{prefix}{name}/"), list)?;
        } else if path.extension().is_some_and(|it| it == "gz" || it == "br") {
            let path = path.to_str().ok_or("the folder's name is no text")?;
            writeln!(list, "({:?}, include_bytes!({path:?})),", format!("{prefix}{name}"))?;
        }
    }
    Ok(())
}
